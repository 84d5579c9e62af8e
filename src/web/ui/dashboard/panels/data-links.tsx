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
/** What a panel needs to open data links. */
export type Linking = Readonly<{
  /** The values of the dashboard's variables. */
  scope: Scope
  /** The time range, as `from=…&to=…`. */
  time: string
  /** Opens a menu of the links, below `anchor` or else below the panel's title. */
  openMenu: (choice: LinkChoice, anchor?: HTMLElement) => void
}>

/** The links of one value of a series or column. @param extraData further data for their URLs, such as a time. */
export const dataLinksFor = (
  { display, field, name }: Item,
  value: Cell | undefined,
  extraData: Partial<Row> = {},
): LinkChoice => ({
  links: display.links ?? [],
  row: { value: String(value ?? ''), name, labels: field.labels, cells: [], ...extraData },
})

export const linkAttributes = ({ href, isElsewhere }: Followed) => ({
  href,
  ...(isElsewhere && { target: '_blank', rel: 'noopener noreferrer' }),
})

type LinkedProps = Readonly<{ choice: LinkChoice; linking: Linking; label?: string; children: ComponentChildren }>

/** Makes its content a link, or a button that lists the links if there are several. */
export function Linked({ choice, linking: { scope, time, openMenu }, label, children }: LinkedProps) {
  const { links, row } = choice
  if (links.length === 0) return <>{children}</>

  // `followed` fills in the URL. It returns null for a link that must not be opened, which the menu then shows as text
  const singleLink = links.length === 1 ? followed(links[0]!, scope, time, row) : null
  return singleLink === null ? (
    <Button
      kind="link"
      class={styles.link}
      aria-label={label}
      onClick={(event) => openMenu(choice, event.currentTarget)}
    >
      {children}
    </Button>
  ) : (
    <a class={styles.link} aria-label={label} title={readable(singleLink.title, scope)} {...linkAttributes(singleLink)}>
      {children}
    </a>
  )
}
