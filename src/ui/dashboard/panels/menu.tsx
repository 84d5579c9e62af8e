// The items in the menu of a panel. Loaded when a menu is first opened.
import type { PanelData } from '../../../../protocols/http/dashboards.ts'
import { download } from '../../browser/download.ts'
import { Button } from '../../design/button.tsx'
import { inputTime } from '../../time/times.ts'
import { queryLink } from '../../text.ts'
import { csvOf } from '../csv.ts'
import type { Shown } from '../queries.ts'
import { CopyLink } from '../share.tsx'
import type { PanelAnswer } from './data.ts'
import { LinkList, type Linking } from './data-links.tsx'

export type MenuProps = Readonly<{
  title: string
  answer: PanelAnswer | null
  panel: PanelData
  linking: Linking
  shown: Shown
  /** Returns a URL that shows this panel alone. */
  link: () => string
  /** Null if the page has no other panels. */
  view: (() => void) | null
  isAlone: boolean
}>

/** Further queries are reached through the query page. */
const draftsMax = 4

export function MenuItems({
  title,
  answer,
  panel,
  linking,
  shown,
  link,
  view,
  isAlone,
  close,
}: MenuProps & Readonly<{ close: () => void }>) {
  const exprs = [...new Set((answer?.requests ?? []).map(({ expr }) => expr.trim()))]
  const items = answer?.items ?? []
  return (
    <span class="choices">
      {exprs.length > 0 && (
        <a href={`${queryLink(exprs, panel.kind === 'table' ? 'table' : 'graph')}&${whenText(shown)}`}>Open as a query</a>
      )}
      {exprs.slice(0, draftsMax).map((expr) => (
        <a key={expr} href={`draft?${new URLSearchParams({ expr }).toString()}`} title={expr.slice(0, 500)}>
          Draft an alert{exprs.length > 1 && ` from ${answer!.requests.find((one) => one.expr.trim() === expr)!.query.ref}`}
        </a>
      ))}
      {view !== null && <Button onClick={() => (close(), view())}>{isAlone ? 'Show all panels' : 'Show alone'}</Button>}
      <CopyLink link={link} />
      {items.length > 0 && <Button onClick={() => download(csvOf(items), 'text/csv', `${title || 'panel'}.csv`)}>Download CSV</Button>}
      <LinkList links={panel.links} scope={linking.scope} time={linking.time} />
    </span>
  )
}

/** The time range of the panel, in the form that /query has in its address. */
function whenText({ startMs, endMs, isRelative }: Shown): string {
  const range = `${Math.max(1, Math.round((endMs - startMs) / 1000))}s`
  return new URLSearchParams([
    ['g0.range_input', range],
    ...(isRelative ? [] : [['g0.end_input', inputTime(endMs)] as [string, string]]),
  ]).toString()
}
