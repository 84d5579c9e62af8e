// Finds the stored alerts whose notification must wait after a downtime.
//
// An alert may end while its server is down. If it was muted until then, and its silence or time interval has ended
// too, the stored alert would page for an outage that is over. So its group waits until the rule has confirmed or
// resolved the alert.
//
// A stored alert that was not muted does not wait: its page was due, and only the stop has interrupted it.
import { isResolved, type Alert } from '../alerts/alert.ts'
import { matchingSilences } from '../muting/renamed-alerts.ts'
import type { Route } from '../routing/route.ts'
import { timeMute, type GroupSnapshot, type Muting } from './group-snapshot.ts'

/**
 * The longest wait, after which an unconfirmed alert pages. It is one default evaluation interval more than the longest
 * warm-up: the time after a downtime in which rules still lack recent samples.
 */
export const confirmationMsMax = 200_000

/**
 * The alerts that the group waits for. Empty if the group has another alert to page for, which must not be delayed.
 * @param resumedMs when the server started, or resumed after a freeze.
 * @param isNotified whether all of the group's integrations have already been paged for an alert.
 */
export function awaitedAlerts(
  { notifiable, atMs }: GroupSnapshot,
  {
    route,
    resumedMs,
    isNotified,
  }: Readonly<{ route: Route; resumedMs: number; isNotified: (alert: Alert) => boolean }>,
  { silences, intervals }: Muting,
): readonly Alert[] {
  const isAwaited = (alert: Alert): boolean => {
    const { origin } = alert
    // Only alerts of the server's own rules have an origin. `seenAtMs` is when the rule last returned the alert.
    if (origin === undefined) return false
    const { seenAtMs } = origin
    const wasSeenBeforeDowntime = seenAtMs < resumedMs
    if (!wasSeenBeforeDowntime) return false

    const wasMutedByInterval = timeMute(route, intervals, seenAtMs).by.length > 0
    if (wasMutedByInterval) return true

    // Otherwise it was muted if one of its silences has ended since it was seen
    const matching = matchingSilences(alert, silences, { withExpired: true })
    return matching.some(({ endsAtMs }) => seenAtMs < endsAtMs && endsAtMs <= atMs)
  }

  const unnotified = notifiable.filter((alert) => !isResolved(alert, atMs) && !isNotified(alert))
  return unnotified.every(isAwaited) ? unnotified : []
}
