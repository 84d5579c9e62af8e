// Orders the updates of an alert, so that all nodes of a hive keep the same one in whichever order they arrive.
// A version is the time at which the sender observed the alert's state, or one more than the previous version if that
// is later.
//
// Only alerts of the server's own rules have an `origin`; its `seenAtMs` is the last evaluation that returned the
// alert. `confirmedUntilMs` is the time until which an alert is known to fire. Its `endsAt` can be later.
import { hasOtherProblem } from '../../../core/model/alerts/problem.ts'
import { labelsEqual } from '../../../core/model/labels.ts'
import { confirmedUntilMs, incidentStartMs, isResolved, latestStartMs, type Alert } from './alert.ts'

/**
 * Whether the alert was over at its last update. Otherwise `endsAt` is only the time at which it expires without
 * further updates.
 */
export const hasEnded = ({ endsAt, updatedAtMs }: Alert): boolean => endsAt.ms <= updatedAtMs

export const versionOf = ({ version, updatedAtMs }: Alert): number => version ?? updatedAtMs

/** When the sender saw the state that the alert reports. For an alert that was posted, that is when it arrived. */
function observedAtMs(alert: Alert): number {
  if (alert.origin === undefined) return alert.updatedAtMs
  return hasEnded(alert) ? alert.endsAt.ms : alert.origin.seenAtMs
}

/**
 * Gives a sender's update its version. Null if the update is outdated: while a rule moves between nodes, one of them
 * may report a state that the other has already seen change.
 */
export function nextVersion(before: Alert | undefined, update: Alert): Alert | null {
  const observedMs = observedAtMs(update)
  if (before === undefined) return { ...update, version: observedMs }

  const changesState = hasEnded(before) !== hasEnded(update)
  // An observation from the future comes from a wrong clock, and must not block updates
  const isBeforePlausible = observedAtMs(before) <= update.updatedAtMs
  const isOlder = isBeforePlausible && observedMs <= observedAtMs(before)
  const areBothFromRules = update.origin !== undefined && before.origin !== undefined
  if (areBothFromRules && changesState && isOlder) return null

  // Senders repeat resolutions, and post each update to all nodes
  const isRepeated =
    !changesState && before.endsAt.ms === update.endsAt.ms && labelsEqual(before.annotations, update.annotations)
  const confirmedMs = confirmedAfter(before, update)
  const isConfirmed = !hasEnded(update) && confirmedMs > confirmedUntilMs(before)
  const addsOrigin = update.origin !== undefined && before.origin === undefined
  const addsNothing = isRepeated && !isConfirmed && !addsOrigin
  const version = addsNothing ? versionOf(before) : Math.max(observedMs, versionOf(before) + 1)

  // Keep the origin with the newer observation. A node that extends an alert before it has evaluated the rule does not
  // know when the alert was last seen.
  const origin = isOlder ? (before.origin ?? update.origin) : (update.origin ?? before.origin)
  const areBothFiring = !hasEnded(before) && !hasEnded(update)
  const isNewProblem = areBothFiring && !isOlder && hasOtherProblem(before.annotations, update.annotations)
  const refiredAtMs = isNewProblem ? update.updatedAtMs : refiredAfter(before, update)
  return {
    ...update,
    version,
    origin,
    confirmedUntilMs: confirmedMs,
    ...(refiredAtMs !== undefined && { refiredAtMs }),
    ...(isNewProblem && { latestStartMs: update.updatedAtMs }),
  }
}

/** The alert's `refiredAtMs` after an update. */
function refiredAfter(before: Alert, update: Alert): number | undefined {
  if (hasEnded(update)) return undefined
  if (!hasEnded(before)) return before.refiredAtMs
  // An earlier start continues the incident: its sender has not seen the resolution
  return update.startsAt.ms >= before.endsAt.ms ? update.startsAt.ms : undefined
}

/**
 * Adds to a firing alert that it has fired again, if only another node's version of it says so. Versions cannot decide
 * this: a node that has missed a resolution goes on confirming the old incident. Otherwise returns the same object.
 */
export function withRefireOf(other: Alert, alert: Alert): Alert {
  const { refiredAtMs } = other
  if (refiredAtMs === undefined || hasEnded(other) || hasEnded(alert)) return alert
  if (refiredAtMs <= incidentStartMs(alert)) return alert
  return { ...alert, refiredAtMs, latestStartMs: Math.max(latestStartMs(alert), refiredAtMs) }
}

/**
 * The alert's `confirmedUntilMs` after an update. A rule that does not know the state of an alert repeats it with the
 * same `seenAtMs`, and such an update does not count as a confirmation.
 */
function confirmedAfter(before: Alert, update: Alert): number {
  if (hasEnded(before) || hasEnded(update)) return confirmedUntilMs(update)
  const isUnconfirmed = update.origin !== undefined && update.origin.seenAtMs === before.origin?.seenAtMs
  return Math.max(confirmedUntilMs(before), isUnconfirmed ? -Infinity : confirmedUntilMs(update))
}

/**
 * Whether the alert was resolved by `untilMs`, and can be forgotten. A version above `untilMs` comes from before the
 * clock was set back, and must be remembered. Otherwise the alert's next incident would get a lower version, and lose
 * against the old resolution on another node.
 */
export const maySweep = (alert: Alert, untilMs: number): boolean =>
  isResolved(alert, untilMs) && (alert.version ?? -Infinity) <= untilMs

/**
 * Compares versions; if they are equal, an ended alert is newer than a firing one. An alert keeps its version when it
 * expires, so that any update from its sender replaces the expiry.
 */
export function isNewer(alert: Alert, stored: Alert): boolean {
  if (versionOf(alert) > versionOf(stored)) return true
  if (versionOf(alert) < versionOf(stored)) return false
  return hasEnded(alert) && !hasEnded(stored)
}
