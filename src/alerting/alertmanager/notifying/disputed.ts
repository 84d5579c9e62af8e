// Finds the alerts whose notification must wait after a partition, because the other side has sent their resolution.
//
//   this side    firing ─────────────────────────────────────┬─ a scrape, an evaluation, keep_firing_for ─▶ resolved
//   other side   firing ── a cron job succeeds ── resolved ──┘
//                                                  the partition ends
//
// The side that has missed the recovery keeps confirming the alert, so its version wins, and would page again until the
// rule has seen the merged state. An alert waits only if its rule asks for that, and if it began before the resolution.
// It pages again if it still fires afterwards.
import { trustsResolutionAnnotation } from '../../../core/model/alerts/trusted-resolution.ts'
import { labelValue } from '../../../core/model/labels.ts'
import { incidentStartMs, isResolved, type Alert } from '../alerts/alert.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import { openHashes, type LastNotification } from './reason.ts'

/** The longest wait. It covers a minute of `keep_firing_for` at the usual intervals of 15 s, with a margin. */
export const disputeMsMax = 120_000

/**
 * The alerts that the group waits for. Empty if the group has another alert to page for, which must not be delayed.
 * @param entries the last notification of each integration.
 */
export function disputedAlerts(
  { notifiable, atMs }: GroupSnapshot,
  entries: readonly (LastNotification | null)[],
): readonly Alert[] {
  const lastSent = entries.map((entry) => ({
    firing: new Set(entry === null ? [] : openHashes(entry)),
    resolved: new Set(entry?.resolved),
    sentAtMs: entry?.sentAtMs ?? -Infinity,
  }))
  const isNotified = (alert: Alert): boolean =>
    lastSent.every(({ firing, sentAtMs }) => firing.has(alert.identity.hash) && incidentStartMs(alert) <= sentAtMs)
  const isDisputed = (alert: Alert): boolean =>
    labelValue(alert.annotations, trustsResolutionAnnotation) === 'true' &&
    lastSent.every(({ resolved, sentAtMs }) => resolved.has(alert.identity.hash) && incidentStartMs(alert) < sentAtMs)

  const unnotified = notifiable.filter((alert) => !isResolved(alert, atMs) && !isNotified(alert))
  return unnotified.every(isDisputed) ? unnotified : []
}
