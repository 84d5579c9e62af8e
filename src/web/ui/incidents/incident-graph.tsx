// A graph of an alert's expression and the threshold it is compared with. The periods in which the alert was pending or
// firing are shaded. They come from the recorded incidents.
import { useMemo, useState } from 'preact/hooks'
import { incidentStates, type IncidentList, type ListedIncident } from '../../../../protocols/http/incidents.ts'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import type { QueryParts } from '../../../../protocols/http/query-parts.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { columnsOf } from '../graphs/columns.ts'
import { Plot, type Shade } from '../graphs/plot.tsx'
import { usePostedMarks } from '../graphs/posted-annotations.ts'
import { useApi } from '../server/load.ts'
import { durationText, seriesText, timeText, type LabelSet } from '../text.ts'
import { incidentsApi, inSeconds, type Range } from './incident-text.ts'
import { valueText } from '../graphs/values.ts'
import styles from './incident-graph.module.css'

const steps = 500
const linesMax = 20
const nameLengthMax = 300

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

export function IncidentGraph({ expr, forMs, labels, selector, unit, range: requestedRange, zoom, now }: Props) {
  /** The index of the time under the pointer. */
  const [pointedIndex, setPointedIndex] = useState<number | null>(null)
  const parts = useApi<QueryParts>('api/promhive/query_parts', { parameters: { query: expr } }).answer?.data

  // The step is a whole number of seconds, and both ends are multiples of it
  const stepMs = Math.ceil((requestedRange.endMs - requestedRange.startMs) / steps / 1000) * 1000
  const startMs = Math.floor(requestedRange.startMs / stepMs) * stepMs
  const endMs = Math.floor(requestedRange.endMs / stepMs) * stepMs
  // A range may reach into the future, where an active incident must not be drawn
  const activeUntilMs = Math.min(endMs, now)
  const range = inSeconds({ startMs, endMs })

  // If the expression compares a query with a number, only that query is drawn, so that values on both sides of the
  // threshold are visible
  const comparison = parts?.comparison ?? null
  const query = comparison?.text ?? expr
  const times = { ...range, step: String(stepMs / 1000) }
  const response = useApi<SeriesData>('api/v1/query_range', {
    parameters: { query, limit: '1000' },
    liveParameters: times,
    isEnabled: parts !== undefined,
  }).answer

  const filter = { 'match[]': selector, state: incidentStates, limit: '500' }
  const incidentList = useApi<IncidentList>(incidentsApi, { parameters: filter, liveParameters: range })
  const incidents = incidentList.answer?.data.incidents

  const marks = usePostedMarks({ startMs, endMs })

  const drawnSeries = useMemo(() => closestTo(labels, response?.data.result ?? []), [response, selector])
  const data = useMemo(() => {
    const lines = drawnSeries.map(({ values }) => values ?? [])
    return columnsOf(lines, startMs, endMs, stepMs)
  }, [drawnSeries, startMs, endMs])
  const shades = useMemo(
    () => (incidents ?? []).flatMap((incident) => shadesOf(incident, activeUntilMs)),
    [incidents, activeUntilMs],
  )
  const names = useMemo(() => drawnSeries.map(({ metric }) => seriesText(metric)), [drawnSeries])

  /** For screen readers: the time under the pointer, and the value of the first line there. */
  const pointedText = (): string => {
    if (pointedIndex === null) return 'now'
    const [pointTimes, firstLine] = data
    const seconds = pointTimes[pointedIndex]
    if (seconds === undefined) return 'now'

    const value = firstLine?.[pointedIndex]
    return `${timeText(seconds * 1000)}: ${typeof value === 'number' ? valueText(value, unit) : 'no value'}`
  }

  return (
    <>
      <Plot
        {...{ data, startMs, endMs, shades, marks, zoom, unit, names }}
        heightPx={240}
        threshold={comparison?.threshold ?? null}
        pointed={setPointedIndex}
        pointedText={pointedText()}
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
        {drawnSeries.length > 1 && <span>{drawnSeries.length} series</span>}
        {drawnSeries.length === 1 && countDifferingLabels(labels, drawnSeries[0]!.metric) > 0 && (
          <span>Closest series: {names[0]!.slice(0, nameLengthMax)}</span>
        )}
        {response !== null && drawnSeries.length === 0 && <b>No data in this time range</b>}
      </p>
    </>
  )
}

/** A shade for the period in which an incident was pending, and another if it then fired. */
function shadesOf({ startMs, firedMs, endMs }: ListedIncident, activeUntilMs: number): Shade[] {
  const lastMs = endMs ?? activeUntilMs
  if (firedMs === null) return [{ fromMs: startMs, toMs: lastMs, kind: 'waiting' }]
  return [
    { fromMs: startMs, toMs: firedMs, kind: 'waiting' },
    { fromMs: firedMs, toMs: lastMs, kind: 'bad' },
  ]
}

/** The number of a series' labels whose values the alert does not have. */
const countDifferingLabels = (alert: LabelSet, series: LabelSet): number =>
  Object.entries(series).filter(([name, value]) => name !== '__name__' && alert[name] !== value).length

/** A rule may have replaced some labels of its series, so the alert's own series is the one that differs least. */
function closestTo(alert: LabelSet, allSeries: SeriesData['result']): SeriesData['result'] {
  const fewestDifferences = smallest(allSeries.map(({ metric }) => countDifferingLabels(alert, metric)))
  return allSeries.filter(({ metric }) => countDifferingLabels(alert, metric) === fewestDifferences).slice(0, linesMax)
}
