// An alert keeps its labels when its target is renamed, but pages and messages show the new name. So a silence applies
// if it matches the alert under either name. The target's next outage is another alert, which has the new labels.
import { overrideLabels } from '../../../core/model/label-changes.ts'
import { labelsKey, type Labels } from '../../../core/model/labels.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import type { Silence, Silences } from '../shared-state.ts'

/** Null unless the alert's target was changed. */
function newLabelsOf({ identity, origin }: Alert): Labels | null {
  const changes = origin?.targetChanges
  return changes === undefined ? null : overrideLabels(identity.labels, changes)
}

/** A silence must match one of these. */
export function silencedLabelsOf(alert: Alert): Labels[] {
  return [alert.identity.labels, newLabelsOf(alert)].filter((labels) => labels !== null)
}

export function matchingSilences(
  alert: Alert,
  silences: Pick<Silences, 'matching'>,
  options?: Parameters<Silences['matching']>[1],
): readonly Silence[] {
  const own = silences.matching(alert.identity.labels, options)
  const newLabels = newLabelsOf(alert)
  return newLabels === null ? own : [...new Set([...own, ...silences.matching(newLabels, options)])]
}

/** The resolved ones among the alerts whose targets fire again under their new names. */
export function supersededAlerts(alerts: readonly Alert[], nowMs: number): ReadonlySet<Alert> {
  const ended = alerts.filter((alert) => alert.origin?.targetChanges !== undefined && isResolved(alert, nowMs))
  if (ended.length === 0) return new Set()
  const firingKeys = new Set(alerts.filter((alert) => !isResolved(alert, nowMs)).map(({ identity }) => identity.key))
  return new Set(ended.filter((alert) => firingKeys.has(labelsKey(newLabelsOf(alert)!))))
}
