// Finds restarts, new versions and firing alerts, with one query for each kind.
import type { SeriesData } from '../../../protocols/http/prometheus-responses.ts'
import { levelOf, rankOf } from '../alerts/severity.ts'
import { callApi, gapsIn } from '../server/api.ts'
import type { LabelSet } from '../text.ts'
import type { Mark } from './marks.ts'

export type PageMarks = readonly (Mark & Readonly<{ labels: LabelSet }>)[]
/** `gaps` are the server's warnings that data is missing. */
type FoundMarks = Readonly<{ marks: PageMarks; gaps: readonly string[] }>

export async function findMarks(startMs: number, endMs: number, stepMs: number, signal: AbortSignal): Promise<FoundMarks> {
  const over = (query: string) =>
    callApi<SeriesData>(
      'api/v1/query_range',
      { query, start: String(startMs / 1000), end: String(endMs / 1000), step: String(stepMs / 1000), limit: '500' },
      signal,
    )
  const [starts, versions, alerts] = await Promise.all([
    over('max by (job, instance, namespace, cluster) (process_start_time_seconds)'),
    over('group by (job, instance, namespace, cluster, version) ({__name__=~".+_build_info", version!=""})'),
    over('ALERTS{alertstate="firing"}'),
  ])
  return {
    marks: [
      ...restarts(starts.data.result, startMs),
      ...newVersions(versions.data.result, startMs, stepMs),
      ...firing(alerts.data.result, stepMs),
    ],
    gaps: gapsIn([starts, versions, alerts].flatMap(({ warnings }) => warnings)),
  }
}

const where = ({ job = '', instance = '' }: LabelSet): string => [job, instance].filter((part) => part !== '').join(' ')

function restarts(series: SeriesData['result'], startMs: number): PageMarks {
  return series.flatMap(({ metric, values = [] }) =>
    [...new Set(values.map(([, text]) => Number(text) * 1000))]
      .filter((ms) => ms >= startMs)
      .map((ms) => ({ kind: 'restart' as const, fromMs: ms, toMs: ms, text: `${where(metric)} started`, labels: metric })),
  )
}

/** Versions that replaced another one of the same program. */
function newVersions(series: SeriesData['result'], startMs: number, stepMs: number): PageMarks {
  return series.flatMap(({ metric, values = [] }) => {
    const ms = (values[0]?.[0] ?? 0) * 1000
    const isNew =
      ms > startMs + stepMs &&
      series.some(
        (other) =>
          other.metric['version'] !== metric['version'] &&
          where(other.metric) === where(metric) &&
          (other.values?.[0]?.[0] ?? Infinity) * 1000 < ms,
      )
    return isNew
      ? [{ kind: 'version' as const, fromMs: ms, toMs: ms, text: `${where(metric)}: version ${metric['version'] ?? ''}`, labels: metric }]
      : []
  })
}

/** The worst alerts come last, so that they are drawn over the others. */
function firing(series: SeriesData['result'], stepMs: number): PageMarks {
  return series
    .toSorted((a, b) => rankOf(b.metric) - rankOf(a.metric))
    .flatMap(({ metric, values = [] }) => {
      const spans: { fromMs: number; toMs: number }[] = []
      for (const [seconds] of values) {
        const last = spans.at(-1)
        if (last !== undefined && seconds * 1000 - last.toMs <= stepMs) last.toMs = seconds * 1000
        else spans.push({ fromMs: seconds * 1000, toMs: seconds * 1000 })
      }
      return spans.map((span) => ({
        ...span,
        kind: 'firing' as const,
        level: levelOf(metric),
        text: `${metric['alertname'] ?? ''} fires`,
        labels: metric,
      }))
    })
}
