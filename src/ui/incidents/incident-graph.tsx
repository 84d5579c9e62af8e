// A graph of an alert's expression and the threshold it is compared with. The times when it was pending or firing are from the record.
import { useMemo } from 'preact/hooks'
import { incidentStates, type IncidentList } from '../../../protocols/http/incidents.ts'
import type { SeriesData } from '../../../protocols/http/prometheus-responses.ts'
import type { QueryParts } from '../../../protocols/http/query-parts.ts'
import { selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { columnsOf } from '../graphs/columns.ts'
import { smallest } from '../graphs/extremes.ts'
import { Button } from '../design/button.tsx'
import { Plot, type Shade } from '../graphs/plot.tsx'
import { useApi } from '../server/load.ts'
import { durationText, seriesText, shortNumber, timeText, type LabelSet } from '../text.ts'
import { incidentsApi, inSeconds, type Range } from './incident-text.ts'

const minuteMs = 60_000
const steps = 500
const linesMax = 20
const lengthMsMin = 10_000

export type GraphProps = Readonly<{
  expr: string
  forMs: number
  labels: LabelSet
  unit: string
  /** The incident, which is shown with the time around it unless the user has chosen a range. */
  around: Readonly<{ startMs: number; endMs: number | null }>
  chosen: Range | null
  choose: (range: Range | null) => void
  now: number
}>

function defaultRange({ startMs, endMs }: GraphProps['around'], now: number): Range {
  const marginMs = ((endMs ?? now) - startMs) / 3
  return { startMs: startMs - Math.max(10 * minuteMs, marginMs), endMs: Math.min(now, (endMs ?? now) + Math.max(5 * minuteMs, marginMs)) }
}

export function IncidentGraph({ expr, forMs, labels, unit, around, chosen, choose, now }: GraphProps) {
  const parts = useApi<QueryParts>('api/promhive/query_parts', { query: expr }).answer?.data
  const wanted = chosen ?? defaultRange(around, now)
  const stepMs = Math.ceil((wanted.endMs - wanted.startMs) / steps / 1000) * 1000
  const [startMs, endMs] = [Math.floor(wanted.startMs / stepMs) * stepMs, Math.floor(wanted.endMs / stepMs) * stepMs]
  const range = inSeconds({ startMs, endMs })
  const comparison = parts?.comparison ?? null
  const query = comparison?.text ?? expr
  const times = { ...range, step: String(stepMs / 1000) }
  const lines = useApi<SeriesData>(parts === undefined ? '' : 'api/v1/query_range', { query, limit: '1000' }, 0, times).answer
  const filter = { 'match[]': selectorOf(labels), state: incidentStates, limit: '500' }
  const incidents = useApi<IncidentList>(incidentsApi, filter, 0, range).answer?.data.incidents
  const shown = useMemo(() => closestTo(labels, lines?.data.result ?? []), [lines, selectorOf(labels)])
  const data = useMemo(() => columnsOf(shown.map(({ values }) => values ?? []), startMs, endMs, stepMs), [shown, startMs, endMs]) // prettier-ignore
  const shades = useMemo(
    () =>
      (incidents ?? []).flatMap((one): Shade[] => [
        { fromMs: one.startMs, toMs: one.firedMs ?? one.endMs ?? endMs, kind: 'waiting' },
        ...(one.firedMs === null ? [] : [{ fromMs: one.firedMs, toMs: one.endMs ?? endMs, kind: 'bad' } as const]),
      ]),
    [incidents, endMs],
  )
  const zoom = (fromMs: number, toMs: number): void => {
    const [lengthMs, lastMs] = [Math.max(lengthMsMin, toMs - fromMs), Math.min(now, toMs)]
    choose({ startMs: Math.round(lastMs - lengthMs), endMs: Math.round(lastMs) })
  }
  const lengthMs = wanted.endMs - wanted.startMs
  const move = (start: number, end: number) => () => zoom(wanted.startMs + start * lengthMs, wanted.endMs + end * lengthMs)
  // Zooming in removes the time around the incident first
  const [beforeMs, afterMs] = [around.startMs - wanted.startMs, wanted.endMs - (around.endMs ?? wanted.endMs)]
  const share = beforeMs > 0 && afterMs >= 0 && beforeMs < lengthMs ? beforeMs / (beforeMs + afterMs) : 0.5
  return (
    <section class="panel">
      <p class="line">
        <code class="name">{query}</code>
        {comparison !== null && (
          <span class="quiet">
            {' '}
            fires where it is {comparison.operator} {shortNumber(comparison.threshold)}
            {forMs > 0 && ` for ${durationText(forMs)}`}
          </span>
        )}
      </p>
      <Plot
        data={data}
        startMs={startMs}
        endMs={endMs}
        heightPx={220}
        threshold={comparison?.threshold ?? null}
        shades={shades}
        zoom={zoom}
        unit={unit}
        label={`The expression of the alert from ${timeText(startMs)} to ${timeText(endMs)}`}
      />
      <div class="bar">
        <span class="quiet name">
          <i class="shade waiting" /> pending <i class="shade bad" /> firing
          {shown.length > 1 && ` – ${shown.length} series`}
          {shown.length === 1 && differences(labels, shown[0]!.metric) > 0 && ` – ${seriesText(shown[0]!.metric).slice(0, 300)}`}
          {lines !== null && shown.length === 0 && ' – the expression has no values in this time'}
        </span>
        <span class="chips push" role="group" aria-label="Time of the graph">
          {chosen !== null && <Button onClick={() => choose(null)}>Reset</Button>}
          <Button aria-label="Earlier" onClick={move(-0.5, -0.5)}>
            ‹
          </Button>
          <Button onClick={move(share / 2, (share - 1) / 2)}>Zoom in</Button>
          <Button onClick={move(-0.5, 0.5)}>Zoom out</Button>
          <Button aria-label="Later" onClick={move(0.5, 0.5)}>
            ›
          </Button>
        </span>
      </div>
    </section>
  )
}

const differences = (alert: LabelSet, series: LabelSet): number =>
  Object.entries(series).filter(([name, value]) => name !== '__name__' && alert[name] !== value).length

/** A rule may have replaced some labels of its series, so the alert's own series is the one that differs least. */
function closestTo(alert: LabelSet, all: SeriesData['result']): SeriesData['result'] {
  const least = smallest(all.map(({ metric }) => differences(alert, metric)))
  return all.filter(({ metric }) => differences(alert, metric) === least).slice(0, linesMax)
}
