// A graph of an alert's expression and the threshold it is compared with. The periods in which the alert was pending or
// firing are shaded. They come from the recorded incidents.
//
// An incident is one occurrence of an alert: it is pending from `startMs`, and fires from `firedMs` until `endMs`. The
// last two are null until that happens.
import { useMemo, useState } from 'preact/hooks'
import { incidentStates, type IncidentList } from '../../../../protocols/http/incidents.ts'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import type { QueryParts } from '../../../../protocols/http/query-parts.ts'
import { columnsOf } from '../graphs/columns.ts'
import { smallest } from '../graphs/extremes.ts'
import { Plot, type Shade } from '../graphs/plot.tsx'
import { useApi } from '../server/load.ts'
import { durationText, seriesText, timeText, type LabelSet } from '../text.ts'
import { incidentsApi, inSeconds, type Range } from './incident-text.ts'
import { valueText } from '../graphs/values.ts'
import styles from './incident-graph.module.css'

const steps = 500
const linesMax = 20

type Props = Readonly<{
  expr: string
  /** The rule's `for` duration. */
  forMs: number
  labels: LabelSet
  /** Selects the alert by these labels. */
  selector: string
  unit: string
  range: Range
  zoom: (startMs: number, endMs: number) => void
  now: number
}>

export function IncidentGraph({ expr, forMs, labels, selector, unit, range: wanted, zoom, now }: Props) {
  /** The index of the time under the pointer. */
  const [at, setAt] = useState<number | null>(null)
  const parts = useApi<QueryParts>('api/promhive/query_parts', { parameters: { query: expr } }).answer?.data
  const stepMs = Math.ceil((wanted.endMs - wanted.startMs) / steps / 1000) * 1000
  const startMs = Math.floor(wanted.startMs / stepMs) * stepMs
  const endMs = Math.floor(wanted.endMs / stepMs) * stepMs
  // A range may reach into the future, where an active incident must not be drawn
  const activeUntilMs = Math.min(endMs, now)
  const range = inSeconds({ startMs, endMs })
  // If the expression compares a query with a number, only that query is drawn, so that values on both sides of the
  // threshold are visible
  const comparison = parts?.comparison ?? null
  const query = comparison?.text ?? expr
  const times = { ...range, step: String(stepMs / 1000) }
  const lines = useApi<SeriesData>('api/v1/query_range', {
    parameters: { query, limit: '1000' },
    liveParameters: times,
    isEnabled: parts !== undefined,
  }).answer
  const filter = { 'match[]': selector, state: incidentStates, limit: '500' }
  const incidents = useApi<IncidentList>(incidentsApi, { parameters: filter, liveParameters: range }).answer?.data
    .incidents
  const shown = useMemo(() => closestTo(labels, lines?.data.result ?? []), [lines, selector])
  const data = useMemo(
    () =>
      columnsOf(
        shown.map(({ values }) => values ?? []),
        startMs,
        endMs,
        stepMs,
      ),
    [shown, startMs, endMs],
  )
  const shades = useMemo(
    () =>
      (incidents ?? []).flatMap((one): Shade[] => [
        { fromMs: one.startMs, toMs: one.firedMs ?? one.endMs ?? activeUntilMs, kind: 'waiting' },
        ...(one.firedMs === null
          ? []
          : [{ fromMs: one.firedMs, toMs: one.endMs ?? activeUntilMs, kind: 'bad' } as const]),
      ]),
    [incidents, activeUntilMs],
  )
  const names = useMemo(() => shown.map(({ metric }) => seriesText(metric)), [shown])
  const [time, value] = at === null ? [] : [data[0][at], data[1]?.[at]]
  return (
    <>
      <Plot
        {...{ data, startMs, endMs, shades, zoom, unit, names }}
        heightPx={240}
        threshold={comparison?.threshold ?? null}
        pointed={setAt}
        pointedText={
          time === undefined
            ? 'now'
            : `${timeText(time * 1000)}: ${typeof value === 'number' ? valueText(value, unit) : 'no value'}`
        }
        label={`The expression of the alert from ${timeText(startMs)} to ${timeText(endMs)}`}
      />
      <p class={styles.legend}>
        {comparison !== null && (
          <span data-sign="threshold">
            Fires when {comparison.operator} {valueText(comparison.threshold, unit)}
            {forMs > 0 && ` for ${durationText(forMs)}`}
          </span>
        )}
        <span data-sign="pending">Pending</span>
        <span data-sign="firing">Firing</span>
        {shown.length > 1 && <span>{shown.length} series</span>}
        {shown.length === 1 && differences(labels, shown[0]!.metric) > 0 && (
          <span>Closest series: {names[0]!.slice(0, 300)}</span>
        )}
        {lines !== null && shown.length === 0 && <b>No data in this time range</b>}
      </p>
    </>
  )
}

/** The number of a series' labels whose values the alert does not have. */
const differences = (alert: LabelSet, series: LabelSet): number =>
  Object.entries(series).filter(([name, value]) => name !== '__name__' && alert[name] !== value).length

/** A rule may have replaced some labels of its series, so the alert's own series is the one that differs least. */
function closestTo(alert: LabelSet, all: SeriesData['result']): SeriesData['result'] {
  const least = smallest(all.map(({ metric }) => differences(alert, metric)))
  return all.filter(({ metric }) => differences(alert, metric) === least).slice(0, linesMax)
}
