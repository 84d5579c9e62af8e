// The menus of a panel: its own, and the data links of a value. Loaded when a menu is first opened.
//
// A data link is one that the dashboard defines for a series or a table cell. `followed` fills its URL from the
// dashboard's variables (`scope`), the time range and the clicked value (`row`).
import { BellPlus, ChartLine, Download, ExternalLink, LayoutDashboard, Maximize2 } from 'lucide'
import type { LinkData, PanelData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { download } from '../../browser/download.ts'
import { MenuItem, MenuItems, MenuRule } from '../../design/menu.tsx'
import { Popover } from '../../design/popover.tsx'
import { queryLink } from '../../text.ts'
import { csvOf, type Drawn } from '../csv.ts'
import type { Shown } from '../queries.ts'
import { followed, type Row } from '../links.ts'
import { CopyLink } from '../menus.tsx'
import { readable } from '../variables/variables.ts'
import type { PanelAnswer } from './data.ts'
import { linkAttributes, type LinkChoice, type Linking } from './data-links.tsx'
import styles from './panel-menu.module.css'

type MenuProps = Readonly<{
  title: string
  /** The requests and results of the panel's queries. Null until they have loaded. */
  answer: PanelAnswer | null
  /** Returns what the panel shows of that answer. */
  drawn: () => Drawn
  panel: PanelData
  linking: Linking
  /** The panel's time range. */
  shown: Shown
  /** Returns a URL that shows this panel alone. */
  link: () => string
  /** Null if the page shows no other panels. */
  maximize: (() => void) | null
  close: () => void
}>

/** Limits the items "Draft an alert". For further queries, users can go through the query page. */
const draftsMax = 4
const tooltipLengthMax = 500
const urlLengthMax = 60
const nameLengthMax = 200

export function PanelMenu({ title, answer, drawn, panel, linking, shown, link, maximize, close }: MenuProps) {
  const exprs = [...new Set((answer?.requests ?? []).map(({ expr }) => expr.trim()))]
  const items = answer?.items ?? []
  /** The letter of the first query that has this expression. */
  const queryLetter = (expr: string): string =>
    answer!.requests.find((request) => request.expr.trim() === expr)!.query.ref

  return (
    <MenuItems>
      {maximize !== null && (
        <MenuItem icon={Maximize2} onClick={() => (close(), maximize())}>
          Maximize
        </MenuItem>
      )}
      {exprs.length > 0 && (
        <MenuItem
          icon={ChartLine}
          href={`${queryLink(exprs, panel.kind === 'table' ? 'table' : 'graph')}&${timeRangeParameters(shown)}`}
        >
          Open as a query
        </MenuItem>
      )}
      {exprs.slice(0, draftsMax).map((expr) => (
        <MenuItem key={expr} icon={BellPlus} href={`draft?${new URLSearchParams({ expr }).toString()}`}>
          <span title={expr.slice(0, tooltipLengthMax)}>
            Draft an alert
            {exprs.length > 1 && ` from ${queryLetter(expr)}`}
          </span>
        </MenuItem>
      ))}
      {(maximize !== null || exprs.length > 0) && <MenuRule />}
      <CopyLink link={link} close={close} />
      {items.length > 0 && (
        <MenuItem
          icon={Download}
          onClick={() => (download(csvOf(drawn()), 'text/csv', `${title || 'panel'}.csv`), close())}
        >
          Download CSV
        </MenuItem>
      )}
      {panel.links.length > 0 && <MenuRule />}
      <LinkList links={panel.links} linking={linking} close={close} />
    </MenuItems>
  )
}

type LinksProps = Readonly<{ linking: Linking; close: () => void }>

/** A link that leads neither to a dashboard nor to a web address is listed as text, and cannot be opened. */
function LinkList({
  links,
  row,
  linking: { scope, time },
  close,
}: LinksProps & Readonly<{ links: readonly LinkData[]; row?: Row }>) {
  return links.map((link, i) => {
    const target = followed(link, scope, time, row)
    return target === null ? (
      <p key={i} class={styles.text}>
        not shown: the link to {link.url.slice(0, urlLengthMax)}
      </p>
    ) : (
      <MenuItem
        key={i}
        icon={target.isElsewhere ? ExternalLink : LayoutDashboard}
        {...linkAttributes(target)}
        onClick={close}
      >
        {readable(target.title, scope)}
      </MenuItem>
    )
  })
}

/** The menu with the data links of a clicked value. */
export const ChosenLinks = ({
  choice,
  anchor,
  ...others
}: LinksProps & Readonly<{ choice: LinkChoice; anchor: HTMLElement }>) => (
  <Popover anchor={{ current: anchor }} label="Links" close={others.close}>
    <MenuItems>
      <p class={styles.text}>{choice.row.name?.slice(0, nameLengthMax)}</p>
      <LinkList {...choice} {...others} />
    </MenuItems>
  </Popover>
)

/** The time range of the panel, in the form that /query has in its address. */
function timeRangeParameters({ startMs, endMs, isRelative }: Shown): string {
  const range = `${Math.max(1, Math.round((endMs - startMs) / 1000))}s`
  const end = new Date(endMs).toISOString().slice(0, 'YYYY-MM-DDThh:mm:ss'.length).replace('T', ' ')

  const parameters = new URLSearchParams({ 'g0.range_input': range })
  if (!isRelative) parameters.set('g0.end_input', end)
  return parameters.toString()
}
