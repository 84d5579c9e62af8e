// /query: panels with one or more expressions each. URLs are compatible with Prometheus: g0.expr, g0.tab,
// g0.range_input, g0.end_input …; a panel with several expressions repeats g0.expr.
import { Link, Plus } from 'lucide'
import { useRef } from 'preact/hooks'
import { largest } from '../../../core/base/extremes.ts'
import { go, useAddress } from '../navigation/address.ts'
import { useLaterIf } from '../navigation/later.ts'
import { Panel } from './query/query-panel.tsx'
import { defaultRange, fixedValues, rangeValues, readRange, type PanelValues, type Times } from './query/query-range.ts'
import { Button } from '../design/button.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { CopyButton } from '../parts/copy-button.tsx'
import { nowMs } from '../server/clock.ts'
import { resolveRange } from '../time/range.ts'

const navigations = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[]
const wasRedirected = navigations.some(({ redirectCount }) => redirectCount > 0)
/** The expression, if the server redirected here from a URL of Prometheus 2, which notifications contain. Else null. */
const linkedExpr = wasRedirected ? new URLSearchParams(location.search).get('g0.expr') : null

const rangeIn = (parameters: URLSearchParams, panel: number) =>
  readRange((name) => parameters.get(`g${panel}.${name}`) ?? '')

/** Sets parameters of one panel. A list is a repeated parameter, and null removes one. */
function writePanel(parameters: URLSearchParams, panel: number, values: PanelValues): void {
  for (const [name, value] of Object.entries(values)) {
    parameters.delete(`g${panel}.${name}`)
    for (const item of [value ?? []].flat()) parameters.append(`g${panel}.${name}`, item)
  }
}

export default function QueryPage() {
  const { parameters } = useAddress()
  // If a notification has led here, the incidents of its alert are shown above the query
  const isLinked = linkedExpr !== null && parameters.get('g0.expr') === linkedExpr
  const OfAlert = useLaterIf(isLinked, async () => (await import('./query/query-of-alert.tsx')).OfAlert)

  // A panel is identified by the number in its parameters
  const panelsInUrl = new Set<number>()
  for (const name of parameters.keys()) {
    const [, panel] = /^g(\d+)\./.exec(name) ?? []
    if (panel !== undefined) panelsInUrl.add(Number(panel))
  }
  const panels = panelsInUrl.size === 0 ? [0] : [...panelsInUrl].sort((a, b) => a - b)

  /** @param replace replaces the present entry in the browser's history. */
  const updatePanel = (panel: number, values: PanelValues, replace = false): void => {
    const next = new URLSearchParams(location.search)
    // The empty panel of a new page is not in the URL yet
    if (panelsInUrl.size === 0 && panel > 0) next.set('g0.expr', '')
    writePanel(next, panel, values)
    // Pins other panels without a range to the default. They would otherwise adopt the range just chosen for this one
    if ('range_input' in values && !replace)
      for (const other of panels)
        if (rangeIn(next, other) === null) writePanel(next, other, rangeValues(defaultRange, nowMs()))
    go('query', next, { replace })
  }
  const removePanel = (panel: number): void => {
    const next = new URLSearchParams(
      [...new URLSearchParams(location.search)].filter(([name]) => !name.startsWith(`g${panel}.`)),
    )
    go('query', next)
  }
  /** By panel: the times of the results that it shows; null if it has none. */
  const shownTimes = useRef(new Map<number, Times | null>()).current
  const lastPanel = largest(panels)
  const addPanel = (): void => {
    const range = rangeIn(parameters, lastPanel) ?? defaultRange
    updatePanel(lastPanel + 1, { expr: '', ...rangeValues(range, nowMs()) })
  }

  return (
    <>
      <PageHeader title="Query">
        <CopyButton
          icon={Link}
          title="A link with the absolute time range"
          text={() => sharedLink(panels, shownTimes)}
          children="Copy link"
        />
      </PageHeader>
      {isLinked && OfAlert !== null && <OfAlert expr={linkedExpr} />}
      {panels.map((panel) => (
        <Panel
          key={panel}
          parameters={parameters}
          prefix={`g${panel}.`}
          set={(values, replace) => updatePanel(panel, values, replace)}
          reportTimes={(times) => shownTimes.set(panel, times)}
          remove={panels.length > 1 ? () => removePanel(panel) : null}
        />
      ))}
      <Button icon={Plus} onClick={addPanel}>
        Add panel
      </Button>
    </>
  )
}

/** The URL with the times of the results, because `now` would change until someone opens it. */
function sharedLink(panels: readonly number[], shownTimes: ReadonlyMap<number, Times | null>): string {
  const url = new URL(location.href)
  for (const panel of panels) {
    const range = rangeIn(url.searchParams, panel) ?? defaultRange
    writePanel(url.searchParams, panel, fixedValues(shownTimes.get(panel) ?? resolveRange(range, nowMs())))
  }
  return url.href
}
