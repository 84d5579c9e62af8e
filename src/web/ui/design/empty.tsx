// What a page or list shows in place of content: why there is none, and what the user can do.
import { Inbox, type IconNode } from 'lucide'
import type { ComponentChildren } from 'preact'
import styles from './empty.module.css'
import { Icon } from './icon.tsx'

type Props = Readonly<{ icon?: IconNode; title?: string; children?: ComponentChildren }>

export const Empty = ({ icon = Inbox, title, children }: Props) => (
  <div class={styles.empty}>
    <Icon of={icon} />
    {title !== undefined && <b>{title}</b>}
    {children !== undefined && <p>{children}</p>}
  </div>
)
