// Messages within a page: errors, warnings and information.
import { CircleAlert, CircleCheck, Info, TriangleAlert } from 'lucide'
import type { ComponentChildren } from 'preact'
import { manualLink } from '../../../../protocols/http/manual.ts'
import type { ManualTopic } from '../../../../protocols/http/manual-topics.ts'
import { unreachable } from '../server/api.ts'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'
import styles from './notice.module.css'

const icons = { bad: TriangleAlert, warning: CircleAlert, good: CircleCheck, info: Info }

type Props = Readonly<{
  kind?: keyof typeof icons
  /** Marks a notice that the server cannot be reached, so that a page can show only one such notice. */
  isOutage?: boolean
  /** The section of the manual that says what to do. */
  manual?: ManualTopic | undefined
  class?: string | undefined
  children: ComponentChildren
}>

export const Notice = ({ kind = 'warning', isOutage = false, manual, class: extraClass, children }: Props) => (
  <div
    class={classes(styles.notice, extraClass)}
    role={kind === 'bad' ? 'alert' : undefined}
    data-kind={kind}
    data-outage={isOutage || undefined}
  >
    <Icon of={icons[kind]} />
    <div>{children}</div>
    {manual !== undefined && <a href={manualLink(manual)}>Manual</a>}
  </div>
)

/**
 * Shows an error message, or nothing if `text` is ''.
 * @param waits true until the first response has arrived. "Loading …" then appears after a delay.
 */
export function Problem({ text, waits = false }: { text: string; waits?: boolean }) {
  if (text === '') return waits ? <p class="hint late">Loading …</p> : null
  return (
    <Notice kind="bad" isOutage={text === unreachable}>
      {text}
    </Notice>
  )
}
