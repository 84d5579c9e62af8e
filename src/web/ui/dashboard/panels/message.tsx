// What a panel shows in place of data. Unlike the empty state of a page, it must fit into any size.
import type { IconNode } from 'lucide'
import { Icon } from '../../design/icon.tsx'
import styles from './panel-frame.module.css'

type Props = Readonly<{ icon?: IconNode; title?: string; children?: string | null }>

export const Message = ({ icon, title, children }: Props) => (
  // A message with an explanation can take the focus, so that keyboard users can scroll it in a small panel
  <div class={styles.message} tabIndex={children ? 0 : undefined} title={children ?? undefined}>
    {icon && <Icon of={icon} />}
    {title !== undefined && <b>{title}</b>}
    {children && <span>{children}</span>}
  </div>
)
