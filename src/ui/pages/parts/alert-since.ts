// Finds the start of an alert, or its last occurrence, in the series ALERTS, because the times in rules restart with the server.
import { useMemo } from 'preact/hooks'
import { alertsSelector, beginsQuery, finderOf } from '../../alerts/alerts-of-alertmanager.ts'
import { nowMs } from '../../server/clock.ts'
import { useApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'

type Vector = Readonly<{ result: readonly Readonly<{ metric: LabelSet; value: readonly [number, string] }>[] }>

/**
 * Returns a function from an alert's labels and the start time in its rule to the actual start in ms.
 * @param selector selects the alerts; null for none yet.
 */
export function useBegins(selector: string | null): (labels: LabelSet, activeAt: string) => number {
  const { answer } = useApi<Vector>(selector === null ? '' : 'api/v1/query', { query: beginsQuery(selector ?? '') }, 300_000)
  return useMemo(() => {
    const find = finderOf(
      (answer?.data.result ?? []).map(({ metric: { __name__: _, ...labels }, value }) => ({ labels, beganMs: Number(value[1]) * 1000 })),
    )
    return (labels, activeAt) => Math.min(Date.parse(activeAt), find(labels)?.beganMs ?? Infinity)
  }, [answer])
}

/** Removes the labels that ALERTS has for no alert of this name, such as the external labels in a link from an Alertmanager. */
export function useStoredLabels(labels: LabelSet): LabelSet {
  const match = alertsSelector({ alertname: labels['alertname'] ?? '' })
  const start = useMemo(() => String(Math.floor(nowMs() / 1000) - 30 * 86_400), [])
  const names = useApi<readonly string[]>('api/v1/labels', { 'match[]': match, start }).answer?.data ?? []
  return names.length === 0 ? labels : Object.fromEntries(Object.entries(labels).filter(([name]) => names.includes(name)))
}

/**
 * The last time in ms when a resolved alert was active; null if not within the last day.
 * @param labels null if the alert is not resolved.
 */
export function useLastActive(labels: LabelSet | null): number | null {
  const query = `max_over_time(max(timestamp(${alertsSelector(labels ?? {})}))[1d:1m])`
  const found = useApi<Vector>(labels === null ? '' : 'api/v1/query', { query }).answer?.data.result[0]
  return found === undefined ? null : Number(found.value[1]) * 1000
}
