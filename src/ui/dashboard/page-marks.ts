// Finds restarts, new versions and firing alerts for all panels of a page, with one query for each kind.
// Each panel shows those that concern it.
import { useEffect, useState } from 'preact/hooks'
import type { SeriesData } from '../../../protocols/http/prometheus-responses.ts'
import type { PanelKind } from '../../../protocols/http/dashboards.ts'
import { callApi, gapsIn } from '../server/api.ts'
import { levelOf, rankOf } from '../alerts/severity.ts'
import type { LabelSet } from '../text.ts'
import type { Mark } from './marks.ts'
import type { PanelRequest, Shown } from './queries.ts'
import { useLoad } from '../server/load.ts'

export type PageMark = Mark & Readonly<{ labels: LabelSet }>
export type PageMarks = readonly PageMark[]
/** `gaps` are the server's warnings that data is missing. */
type FoundMarks = Readonly<{ marks: PageMarks; gaps: readonly string[] }>

const marksMax = 20

/** Begins after the panels have loaded. */
export function usePageMarks(shown: Shown, isOn: boolean): FoundMarks {
  const [isDue, setDue] = useState(false)
  useEffect(() => void setTimeout(() => setDue(true), 1_000), [])
  const stepMs = Math.max(15_000, Math.ceil((shown.endMs - shown.startMs) / 250 / 1000) * 1000)
  const [startMs, endMs] = [shown.startMs, shown.endMs].map((ms) => Math.floor(ms / stepMs) * stepMs) as [number, number]
  const load = async (signal: AbortSignal): Promise<FoundMarks> => {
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
  return useLoad(isOn && isDue ? 'marks' : null, load, { tick: `${startMs} ${endMs}` }).answer ?? { marks: [], gaps: [] }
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

const placeLabels = ['job', 'instance', 'namespace', 'cluster'] as const

export type PanelMarks = Readonly<{
  marks: readonly Mark[]
  /** There are too many to distinguish: only their number is shown. */ count: number
}>

/** The marks for the jobs, instances, namespaces and clusters in the expressions of a panel. */
export function marksFor(marks: PageMarks, requests: readonly PanelRequest[], kind: PanelKind): PanelMarks {
  if (kind !== 'graph' || marks.length === 0) return none
  const key = requests.map(({ expr }) => expr).join('\0')
  const before = known.get(key)
  if (before?.of === marks) return before.own
  const wanted = placeLabels.flatMap((label) => {
    const values = Array.from(key.matchAll(new RegExp(`\\b${label}\\s*=~?\\s*"([^"]+)"`, 'g')), ([, value]) => value!)
    if (values.length === 0 || values.some((value) => /^\.[*+]$/.test(value))) return []
    return [
      {
        label,
        values: new Set(
          values.flatMap((value) =>
            value
              .replace(/^\(|\)$/g, '')
              .replaceAll('\\\\', '')
              .split('|'),
          ),
        ),
      },
    ]
  })
  const found =
    wanted.length === 0 ? [] : marks.filter(({ labels }) => wanted.every(({ label, values }) => values.has(labels[label] ?? '')))
  const own = found.length === 0 ? none : found.length > marksMax ? { marks: none.marks, count: found.length } : { marks: found, count: 0 }
  if (known.size > 1000) known.clear()
  known.set(key, { of: marks, own })
  return own
}

const none: PanelMarks = { marks: [], count: 0 }
/** Returns the same list for the same marks, because a graph is redrawn when it gets another list. */
const known = new Map<string, Readonly<{ of: PageMarks; own: PanelMarks }>>()
