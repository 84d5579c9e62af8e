// The labels that an alert has in its rule.
import { useMemo } from 'preact/hooks'
import { selectorOf } from '../../alerts/alerts-of-alertmanager.ts'
import { nowMs } from '../../server/clock.ts'
import { useApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'

/**
 * Removes the labels that ALERTS has for no alert of this name, such as the external labels in a link from an
 * Alertmanager. Null while they are loaded.
 */
export function useStoredLabels(labels: LabelSet): LabelSet | null {
  const match = `ALERTS${selectorOf({ alertname: labels['alertname'] ?? '' })}`
  const start = useMemo(() => String(Math.floor(nowMs() / 1000) - 30 * 86_400), [])
  const { state, answer } = useApi<readonly string[]>('api/v1/labels', { 'match[]': match, start })
  if (state === 'loading') return null
  const names = answer?.data ?? []
  return names.length === 0
    ? labels
    : Object.fromEntries(Object.entries(labels).filter(([name]) => names.includes(name)))
}
