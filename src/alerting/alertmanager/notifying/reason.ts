// Decides whether a receiver must be notified of a group,
// by comparing the group's alerts with the receiver's last entry in the notification log.
// Source: alertmanager notify/dedup_stage.go.
//
// A flush is one such check of a group, which happens every `group_interval`.
import type { NotificationReason } from '../notification.ts'

type Intervals = Readonly<{ repeatIntervalMs: number; groupIntervalMs: number }>

/**
 * Time after which alerts that still fire are sent again: `repeat_interval`, or earlier if the entry of the
 * notification log would expire.
 */
export function repeatMs({ repeatIntervalMs }: Pick<Intervals, 'repeatIntervalMs'>, retentionMs: number): number {
  return Math.min(repeatIntervalMs, retentionMs)
}

/** How late a flush may be, because receivers are slow or this peer waits for others. */
const lateMsMax = 600_000

/**
 * How long the notification log keeps an entry. As with Alertmanager, this is twice the repeat interval or the
 * retention; but at least until the first flush after the repeat interval, or the end of the alerts would not be sent.
 */
export function logKeepMs(route: Intervals, retentionMs: number): number {
  const untilRepeatFlushMs = repeatMs(route, retentionMs) + nextFlushMsMax(route)
  const alertmanagerKeepMs = Math.min(2 * route.repeatIntervalMs, retentionMs)
  return Math.max(untilRepeatFlushMs, alertmanagerKeepMs)
}

/** The time within which a group is certainly flushed again. */
export function nextFlushMsMax({ groupIntervalMs }: Pick<Intervals, 'groupIntervalMs'>): number {
  return 2 * groupIntervalMs + lateMsMax
}

/** The part of a log entry that the comparison needs. `firing` and `resolved` are hashes of alerts. */
export type LastNotification = Readonly<{
  firing: BigUint64Array
  resolved: BigUint64Array
  sentAtMs: number
  sentMonotonicMs: number
}>

/** `firing` and `resolved` are the hashes of the group's current alerts. Returns `none` if nothing is due. */
export function reasonToNotify(
  last: LastNotification | null,
  firing: readonly bigint[],
  resolved: readonly bigint[],
  options: Readonly<{ sendResolved: boolean; repeatIntervalMs: number; monotonicMs: number }>,
): NotificationReason {
  if (last === null) return firing.length > 0 ? 'first notification' : 'none'

  const alreadyPaged = openHashes(last)
  if (!isSubset(firing, alreadyPaged)) return alreadyPaged.length === 0 ? 'first notification' : 'new alerts added'

  // Only alerts that the receiver believes to be firing count: another peer may have sent their end and then another
  // notification, whose entry no longer shows that end.
  const hasNewlyResolved = intersects(resolved, last.firing)
  // This also applies to receivers without `send_resolved`: the log must no longer list the alerts as firing,
  // or there would be no notification when they fire again
  if (firing.length === 0) return hasNewlyResolved ? 'all alerts resolved' : 'none'
  if (options.sendResolved && hasNewlyResolved) return 'some alerts resolved'

  const isRepeatDue = last.sentMonotonicMs < options.monotonicMs - options.repeatIntervalMs
  return isRepeatDue ? 'repeat interval elapsed' : 'none'
}

/**
 * The alerts of an entry that need no further page: those that it lists as firing, but not as resolved.
 * With --silences.send-resolved, a silenced alert that the notification has left out is in both lists. So the receiver
 * still gets its resolution, but the alert pages again when its silence ends, as in Alertmanager.
 */
export function openHashes({ firing, resolved }: Pick<LastNotification, 'firing' | 'resolved'>): BigUint64Array {
  if (resolved.length === 0) return firing
  const resolvedSet = new Set(resolved)
  return firing.filter((hash) => !resolvedSet.has(hash))
}

/** For fewer hashes, a linear search is cheaper than building a set. */
const hashesForSetMin = 8

function isSubset(hashes: readonly bigint[], superset: BigUint64Array): boolean {
  if (hashes.length > superset.length) return false
  if (hashes.length < hashesForSetMin) return hashes.every((hash) => superset.includes(hash))
  const lookup = new Set(superset)
  return hashes.every((hash) => lookup.has(hash))
}

function intersects(hashes: readonly bigint[], others: BigUint64Array): boolean {
  if (hashes.length < hashesForSetMin) return hashes.some((hash) => others.includes(hash))
  const lookup = new Set(others)
  return hashes.some((hash) => lookup.has(hash))
}
