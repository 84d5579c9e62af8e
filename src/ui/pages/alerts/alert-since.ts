// Finds the start of an alert, and its labels, in the series ALERTS, because the times in rules restart with the server.
import { useMemo } from 'preact/hooks'
import { beginsQuery, finderOf, selectorOf } from '../../alerts/alerts-of-alertmanager.ts'
import { nowMs } from '../../server/clock.ts'
import { useApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'

type Vector = Readonly<{ result: readonly Readonly<{ metric: LabelSet; value: readonly [number, string] }>[] }>

/** Returns a function from an alert's labels and the start time in its rule to the actual start in ms. */
export function useBegins(): (labels: LabelSet, activeAt: string) => number {
  const { answer } = useApi<Vector>('api/v1/query', { query: beginsQuery() }, 300_000)
  return useMemo(() => {
    const find = finderOf(
      (answer?.data.result ?? []).map(({ metric: { __name__: _, ...labels }, value }) => ({ labels, beganMs: Number(value[1]) * 1000 })),
    )
    return (labels, activeAt) => Math.min(Date.parse(activeAt), find(labels)?.beganMs ?? Infinity)
  }, [answer])
}

/**
 * Removes the labels that ALERTS has for no alert of this name, such as the external labels in a link from an Alertmanager.
 * Null while they are loaded.
 */
export function useStoredLabels(labels: LabelSet): LabelSet | null {
  const match = `ALERTS${selectorOf({ alertname: labels['alertname'] ?? '' })}`
  const start = useMemo(() => String(Math.floor(nowMs() / 1000) - 30 * 86_400), [])
  const { state, answer } = useApi<readonly string[]>('api/v1/labels', { 'match[]': match, start })
  if (state === 'loading') return null
  const names = answer?.data ?? []
  return names.length === 0 ? labels : Object.fromEntries(Object.entries(labels).filter(([name]) => names.includes(name)))
}
