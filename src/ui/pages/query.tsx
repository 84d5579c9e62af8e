// /query: panels with one or more expressions each. URLs are compatible with Prometheus: g0.expr, g0.tab, g0.range_input, g0.end_input …; a
// panel with several expressions repeats g0.expr.
import { go, useAddress } from '../navigation/address.ts'
import { largest } from '../graphs/extremes.ts'
import { useLater } from '../navigation/later.ts'
import { Panel, type PanelValues } from './query/query-panel.tsx'
import { Button } from '../design/button.tsx'

/** Whether the server redirected here from a URL of Prometheus 2, which notifications contain. */
const linkedExpr = performance.getEntriesByType('navigation').some((entry) => (entry as PerformanceNavigationTiming).redirectCount > 0)
  ? new URLSearchParams(location.search).get('g0.expr')
  : null

export default function QueryPage() {
  const { parameters } = useAddress()
  const isLinked = linkedExpr !== null && parameters.get('g0.expr') === linkedExpr
  const OfAlert = useLater(isLinked, async () => (await import('./query/query-of-alert.tsx')).OfAlert)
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
    for (const [name, value] of Object.entries(values)) {
      next.delete(`g${panel}.${name}`)
      if (value !== null) for (const one of typeof value === 'string' ? [value] : value) next.append(`g${panel}.${name}`, one)
    }
    go('query', next, replace)
  }
  const remove = (panel: number): void => {
    const next = new URLSearchParams([...new URLSearchParams(location.search)].filter(([name]) => !name.startsWith(`g${panel}.`)))
    go('query', next)
  }
  return (
    <>
      <h1 class="unseen">Query</h1>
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
      <Button onClick={() => set(largest(panels) + 1, { expr: '' })}>+ Add a panel</Button>
    </>
  )
}
