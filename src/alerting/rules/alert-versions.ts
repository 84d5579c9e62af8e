// Reconciles versions of one alert that come from different nodes, or from before the clock was set.
import type { Alert, RuleRecord } from '../../../protocols/bus/rule-records.ts'
import { labelsKey } from '../../core/model/labels.ts'

/** `beganAtMs` is not among them, because it identifies the incident. */
const shiftedFields = [
  'activeAtMs',
  'seenAtMs',
  'firedAtMs',
  'resolvedAtMs',
  'lastSentAtMs',
  'validUntilMs',
  'keepFiringSinceMs',
] as const

/** A copy of an alert with its times moved. */
export function shifted(alert: Alert, byMs: number): Alert {
  const copy = { ...alert, replaced: alert.replaced && shifted(alert.replaced, byMs) }
  for (const field of shiftedFields) if (copy[field] !== null) copy[field] += byMs
  copy.renamed &&= { ...copy.renamed, settledMs: copy.renamed.settledMs + byMs }
  return copy
}

/** Of two states that different nodes have for an alert, whether the first is the current one. */
export function supersedes(alert: Alert, other: Alert): boolean {
  const resolvedAtMs = (version: Alert): number => (version.replaced ?? version).resolvedAtMs ?? -Infinity
  // A resolution wins if it is later than the last time that the other node saw the alert
  if (resolvedAtMs(alert) > other.seenAtMs && resolvedAtMs(alert) > resolvedAtMs(other)) return true
  if (resolvedAtMs(other) > alert.seenAtMs) return false
  // Otherwise firing wins, because a node that has not heard of the alert begins with a pending one
  if (alert.state !== other.state && [alert.state, other.state].includes('firing')) return alert.state === 'firing'
  return alert.seenAtMs > other.seenAtMs
}

/**
 * The winning record with the firing alerts of the losing one; null if it lacks none of them.
 *
 * During a partition, both sides may evaluate a rule, and only one of their records remains afterwards. An alert that
 * has fired only on the other side would then have no rule to resolve it, and would stay open at the pager until it
 * expires.
 */
export function withLostAlerts(winner: RuleRecord, loser: RuleRecord): RuleRecord | null {
  const alerts = new Map(winner.alerts.map((alert) => [labelsKey(alert.labels), alert]))
  const lost = loser.alerts.filter((alert) => {
    // The alert has timed out in the Alertmanagers by the winner's last evaluation (`slotMs`), or was never sent
    const hasExpired = (alert.validUntilMs ?? -Infinity) <= winner.slotMs
    if (alert.state !== 'firing' || hasExpired) return false

    // If the winner has the alert as pending or resolved, `supersedes` decides which state is the current one
    const winning = alerts.get(labelsKey(alert.labels))
    return winning === undefined || (winning.state !== 'firing' && supersedes(alert, winning))
  })
  if (lost.length === 0) return null

  for (const alert of lost) alerts.set(labelsKey(alert.labels), alert)
  // With the hashes of their series, the rule also ends these alerts in ALERTS
  const series = Float64Array.from(new Set([...winner.series, ...loser.series]))
  return { ...winner, alerts: [...alerts.values()], series }
}
