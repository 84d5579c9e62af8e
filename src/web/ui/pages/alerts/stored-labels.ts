// Reduces the labels in a link to those with which the alert is stored. A link from an Alertmanager also has external
// labels, with which queries would find nothing.
import { useMemo } from 'preact/hooks'
import { selectorOf } from '../../alerts/alerts-of-alertmanager.ts'
import { nowMs } from '../../server/clock.ts'
import { useApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'

const thirtyDaysInSeconds = 30 * 86_400

/**
 * Keeps the labels whose names occurred in the ALERTS series of this alert name in the last 30 days, or all labels if
 * there is no such series. Null while the names are loaded.
 */
export function useStoredLabels(labels: LabelSet): LabelSet | null {
  const match = `ALERTS${selectorOf({ alertname: labels['alertname'] ?? '' })}`
  const start = useMemo(() => String(Math.floor(nowMs() / 1000) - thirtyDaysInSeconds), [])
  const { state, answer } = useApi<readonly string[]>('api/v1/labels', { parameters: { 'match[]': match, start } })
  if (state === 'loading') return null

  const names = answer?.data ?? []
  return names.length === 0
    ? labels
    : Object.fromEntries(Object.entries(labels).filter(([name]) => names.includes(name)))
}
