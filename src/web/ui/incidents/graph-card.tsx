// An alert's expression with its graph and the time picker. The code of the graph loads after the page, whose text is
// more urgent.
import { ChartLine, Crosshair } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { Button, LinkButton } from '../design/button.tsx'
import { Summary } from '../design/disclosure.tsx'
import { Long } from '../design/labels.tsx'
import { useLater } from '../navigation/later.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { rangeBetween, resolveRange, useTimeRange, type ResolvedRange } from '../time/range.ts'
import { TimePicker } from '../time/time-picker.tsx'
import { durationOf } from '../time/times.ts'
import { queryLink, type LabelSet } from '../text.ts'
import styles from './incident-graph-card.module.css'
import { rangeAround } from './ranges.ts'

/** The shortest range to which dragging zooms. */
const lengthMsMin = 10_000
/** A longer expression is folded away, because its many lines would distract from the summary and the graph. */
const unfoldedLengthMax = 200
/** A longer expression is cut, so that the graph stays in view. */
const expressionLengthMax = 1_000

type Props = Readonly<{
  expr: string
  /** The rule's `for` duration. */
  forMs: number
  labels: LabelSet
  unit: string
  /**
   * The incident, which is shown with the time around it unless the user has chosen a range. An incident is one
   * occurrence of the alert; its `endMs` is null while it lasts. Without one, the last hour is shown.
   */
  around: Readonly<{ startMs: number; endMs: number | null }> | undefined
  /**
   * The page of an alert takes over the time range of the previous page. Its URL parameters are the alert's labels, so
   * those of the range get the prefix `__`.
   */
  page: 'alert' | 'incident'
  now: number
  /** Further links, below the graph. */
  children?: ComponentChildren
}>

export function GraphCard({ around, page, now, children, ...graph }: Props) {
  const Graph = useLater(async () => (await import('./incident-graph.tsx')).IncidentGraph)
  const Highlighted = useLater(async () => (await import('../parts/source-code.tsx')).Highlighted)

  // The default range ignores changes of `now`, or the time picker would offer to go back to each earlier value
  const defaultRange = useMemo(() => rangeAround(around, now), [around?.startMs, around?.endMs])
  const takesPreviousRange = page === 'alert'
  const parameterPrefix = page === 'alert' ? '__' : ''
  const [range, setRange] = useTimeRange(defaultRange, takesPreviousRange, parameterPrefix)
  const isDefaultRange = range.from === defaultRange.from && range.to === defaultRange.to
  const resolved = resolveRange(range, now)
  const zoom = (fromMs: number, toMs: number): void =>
    setRange(rangeBetween(Math.min(fromMs, toMs - lengthMsMin), toMs))

  const expression = (
    <code class={styles.expression}>
      {Highlighted === null || graph.expr.length > expressionLengthMax ? (
        <Long text={graph.expr} />
      ) : (
        <Highlighted text={graph.expr} language="promql" />
      )}
    </code>
  )
  return (
    <section class="box">
      <div class={styles.head}>
        <h2>Expression</h2>
        {around !== undefined && !isDefaultRange && (
          <Button icon={Crosshair} label="Show the time of the incident" onClick={() => setRange(defaultRange)} />
        )}
        <TimePicker key={defaultRange} range={range} set={setRange} />
      </div>
      {graph.expr.length <= unfoldedLengthMax ? (
        expression
      ) : (
        <details class={styles.fold}>
          <Summary>Show the query</Summary>
          {expression}
        </details>
      )}
      <div class={styles.graph}>
        <LoadBoundary>
          {Graph !== null && (
            <Graph {...graph} selector={selectorOf(graph.labels)} range={resolved} now={now} zoom={zoom} />
          )}
        </LoadBoundary>
      </div>
      <div class={styles.links}>
        <LinkButton icon={ChartLine} isSmall href={queryLinkAt(graph.expr, resolved, { endsNow: range.to === 'now' })}>
          Open in Query
        </LinkButton>
        {children}
      </div>
    </section>
  )
}

function queryLinkAt(
  expr: string,
  { startMs, endMs }: ResolvedRange,
  { endsNow }: Readonly<{ endsNow: boolean }>,
): string {
  const lengthSeconds = Math.ceil((endMs - startMs) / 1000)
  const range = new URLSearchParams({ 'g0.range_input': durationOf(lengthSeconds * 1000) })
  if (!endsNow) {
    const end = new Date(endMs).toISOString().slice(0, 'YYYY-MM-DDThh:mm:ss'.length)
    range.set('g0.end_input', end.replace('T', ' '))
  }
  return `${queryLink(expr)}&${range.toString()}`
}
