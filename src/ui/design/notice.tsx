// Messages within a page: errors, warnings and information.
import { CircleAlert, CircleCheck, Info, TriangleAlert } from 'lucide'
import type { ComponentChildren } from 'preact'
import { unreachable } from '../server/api.ts'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'
import styles from './notice.module.css'

const icons = { bad: TriangleAlert, warning: CircleAlert, good: CircleCheck, info: Info }

type Props = Readonly<{
  kind?: keyof typeof icons
  /** It says that the server cannot be reached, which a page should say only once. */
  isOutage?: boolean
  class?: string | undefined
  children: ComponentChildren
}>

export const Notice = ({ kind = 'warning', isOutage = false, class: own, children }: Props) => (
  <div
    class={classes(styles.notice, own)}
    role={kind === 'bad' ? 'alert' : undefined}
    data-kind={kind}
    data-outage={isOutage || undefined}
  >
    <Icon of={icons[kind]} />
    <div>{children}</div>
  </div>
)

/**
 * Shows an error, if there is one.
 * @param waits true while the first response is missing, which is shown if it takes long.
 */
export function Problem({ text, waits = false }: { text: string; waits?: boolean }) {
  if (text === '') return waits ? <p class="hint late">Loading …</p> : null
  return (
    <Notice kind="bad" isOutage={text === unreachable}>
      {text}
    </Notice>
  )
}
