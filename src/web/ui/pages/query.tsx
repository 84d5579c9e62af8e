// /query: panels with one or more expressions each. URLs are compatible with Prometheus: g0.expr, g0.tab,
// g0.range_input, g0.end_input …; a panel with several expressions repeats g0.expr.
import { Link, Plus } from 'lucide'
import { go, useAddress } from '../navigation/address.ts'
import { largest } from '../graphs/extremes.ts'
import { useLaterIf } from '../navigation/later.ts'
import { Panel } from './query/query-panel.tsx'
import { defaultRange, fixedRange, rangeValues, readRange, type PanelValues } from './query/query-range.ts'
import { Button } from '../design/button.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { CopyButton } from '../parts/copy-button.tsx'
import { nowMs } from '../server/clock.ts'

/** The expression, if the server redirected here from a URL of Prometheus 2, which notifications contain. Else null. */
const linkedExpr = performance
  .getEntriesByType('navigation')
  .some((entry) => (entry as PerformanceNavigationTiming).redirectCount > 0)
  ? new URLSearchParams(location.search).get('g0.expr')
  : null

const rangeIn = (parameters: URLSearchParams, panel: number) =>
  readRange((name) => parameters.get(`g${panel}.${name}`) ?? '')

/** Sets parameters of one panel. A list is a repeated parameter, and null removes one. */
function write(parameters: URLSearchParams, panel: number, values: PanelValues): void {
  for (const [name, value] of Object.entries(values)) {
    parameters.delete(`g${panel}.${name}`)
    for (const one of [value ?? []].flat()) parameters.append(`g${panel}.${name}`, one)
  }
}

export default function QueryPage() {
  const { parameters } = useAddress()
  // If a notification has led here, the incidents of its alert are shown above the query
  const isLinked = linkedExpr !== null && parameters.get('g0.expr') === linkedExpr
  const OfAlert = useLaterIf(isLinked, async () => (await import('./query/query-of-alert.tsx')).OfAlert)
  const numbers = new Set<number>()
  for (const name of parameters.keys()) {
    const found = /^g(\d+)\./.exec(name)
    if (found !== null) numbers.add(Number(found[1]))
  }
  const panels = numbers.size === 0 ? [0] : [...numbers].sort((a, b) => a - b)
  const set = (panel: number, values: PanelValues, replace = false): void => {
    const next = new URLSearchParams(location.search)
    // The empty panel of a new page is not in the URL yet
    if (numbers.size === 0 && panel > 0) next.set('g0.expr', '')
    write(next, panel, values)
    // Pins other panels without a range to the default. They would otherwise adopt the range just chosen for this one
    if ('range_input' in values && !replace)
      for (const other of panels)
        if (rangeIn(next, other) === null) write(next, other, rangeValues(defaultRange, nowMs()))
    go('query', next, { replace })
  }
  const remove = (panel: number): void => {
    const next = new URLSearchParams(
      [...new URLSearchParams(location.search)].filter(([name]) => !name.startsWith(`g${panel}.`)),
    )
    go('query', next)
  }
  const last = largest(panels)
  const add = (): void =>
    set(last + 1, { expr: '', ...rangeValues(rangeIn(parameters, last) ?? defaultRange, nowMs()) })
  return (
    <>
      <PageHeader title="Query">
        <CopyButton
          icon={Link}
          title="A link with the absolute time range"
          text={() => sharedLink(panels)}
          children="Copy link"
        />
      </PageHeader>
      {isLinked && OfAlert !== null && <OfAlert expr={linkedExpr} />}
      {panels.map((panel) => (
        <Panel
          key={panel}
          parameters={parameters}
          prefix={`g${panel}.`}
          set={(values, replace) => set(panel, values, replace)}
          remove={panels.length > 1 ? () => remove(panel) : null}
        />
      ))}
      <Button icon={Plus} onClick={add}>
        Add panel
      </Button>
    </>
  )
}

/** The URL with the displayed time, because `now` would change until someone opens it. */
function sharedLink(panels: readonly number[]): string {
  const url = new URL(location.href)
  const now = nowMs()
  for (const panel of panels)
    write(url.searchParams, panel, rangeValues(fixedRange(rangeIn(url.searchParams, panel) ?? defaultRange, now), now))
  return url.href
}
