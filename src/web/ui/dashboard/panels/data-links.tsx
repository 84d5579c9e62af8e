// Data links are links that a dashboard defines for a series or a table cell. Their URLs may contain its name, labels
// and value.
import type { ComponentChildren } from 'preact'
import type { LinkData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { Button } from '../../design/button.tsx'
import type { Item } from '../fields.ts'
import { followed, type Followed, type Row } from '../links.ts'
import type { Cell } from '../reduce.ts'
import { readable, type Scope } from '../variables/variables.ts'
import styles from './panel-frame.module.css'

/** The links of a clicked value, and the data that is filled into their URLs. */
export type LinkChoice = Readonly<{ links: readonly LinkData[]; row: Row }>
/**
 * `time` is `from=…&to=…`. `choose` opens a list of links, below `anchor` or the panel's title. `scope` has the values
 * of the dashboard's variables.
 */
export type Linking = Readonly<{
  scope: Scope
  time: string
  choose: (choice: LinkChoice, anchor?: HTMLElement) => void
}>

/** The links of one value of a series or column. @param more adds to the data for their URLs, such as a time. */
export const choiceOf = (
  { display, field, name }: Item,
  value: Cell | undefined,
  more: Partial<Row> = {},
): LinkChoice => ({
  links: display.links ?? [],
  row: { value: String(value ?? ''), name, labels: field.labels, cells: [], ...more },
})

export const linkAttributes = ({ href, isElsewhere }: Followed) => ({
  href,
  ...(isElsewhere && { target: '_blank', rel: 'noopener noreferrer' }),
})

type LinkedProps = Readonly<{ choice: LinkChoice; linking: Linking; label?: string; children: ComponentChildren }>

/** Makes its content a link, or a button that lists the links if there are several. */
export function Linked({ choice, linking: { scope, time, choose }, label, children }: LinkedProps) {
  const { links, row } = choice
  if (links.length === 0) return <>{children}</>
  // `followed` fills in the URL. It returns null for a link that must not be opened, which the list then shows as text
  const only = links.length === 1 ? followed(links[0]!, scope, time, row) : null
  return only === null ? (
    <Button kind="link" class={styles.link} aria-label={label} onClick={(event) => choose(choice, event.currentTarget)}>
      {children}
    </Button>
  ) : (
    <a class={styles.link} aria-label={label} title={readable(only.title, scope)} {...linkAttributes(only)}>
      {children}
    </a>
  )
}
