// Decides about the next notification to a receiver of a group, from the group's alerts and the notification log.
//
// A flush is one pass of a group through the pipeline. Alertmanager peers take turns in it: each takes a snapshot of
// the group, waits for the peers before it, and takes another. The shared log then shows what these peers have sent.
//
// An alert is "held" if it is not resolved, but no sender or rule confirms that it still fires. It causes no repeats.
//
// Alerts are identified by hashes of their labels, as in the log. A snapshot's `notifiable` alerts are those that
// nothing mutes. A user can acknowledge an alert, which silences it until it resolves.
import { problemAnnotation } from '../../../core/model/alerts/problem.ts'
import { labelValue } from '../../../core/model/labels.ts'
import { isHeld, isResolved, type Alert } from '../alerts/alert.ts'
import type { NotificationReason } from '../notification.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import { reasonToNotify, type LastNotification } from './reason.ts'

/**
 * The result of a flush for an integration.
 * - `settled`: the receiver is up to date.
 * - `earlier`: it is up to date as of the first snapshot; later changes wait for the next flush.
 * - `failed`: it may lack changes, so resolved alerts stay in the group for the next flush.
 */
export type Outcome = 'settled' | 'earlier' | 'failed'

/**
 * Alerts that may have reached a receiver, although the notification has failed: its response was lost, or it has
 * reached only some recipients. The receiver must also be notified if the firing ones end, and if the resolved ones
 * fire again.
 */
export type Unsure = Readonly<{ firing: ReadonlySet<bigint>; resolved: ReadonlySet<bigint>; monotonicMs: number }>

export type DecisionView = Readonly<{
  /** The state of the group before this peer waited for its turn; the same as `snapshot` if it did not wait. */
  first: GroupSnapshot
  /** The current state of the group. */
  snapshot: GroupSnapshot
  /** The receiver's last notification, from any peer; null if the log has none. */
  entry: LastNotification | null
  /** Undefined unless a failed attempt may have reached the receiver. */
  unsure: Unsure | undefined
  /** The firing alerts of this peer's last notification, if other peers may have lacked them because of a partition. */
  unshared?: ReadonlySet<bigint> | undefined
  /** The number of attempts that this flush has already made. */
  attempts: number
  sendResolved: boolean
  repeatIntervalMs: number
  /** Whether this peer has waited for other peers that have the same alerts, and so notifies only if they fail. */
  isBackup?: boolean
  /** Whether the receiver's incident must stay open, because it includes an acknowledged alert that still fires. */
  staysOpen?: boolean
}>

export type Decision =
  | Readonly<{ kind: 'send'; reason: Exclude<NotificationReason, 'none'> }>
  /** The resolution is only written to the notification log, because the receiver does not want resolved alerts. */
  | Readonly<{ kind: 'record'; reason: Exclude<NotificationReason, 'none'> }>
  /** Nothing is sent. `byOther`: another peer has notified the receiver since this peer's first snapshot. */
  | Readonly<{ kind: 'end'; outcome: Outcome; why: string; byOther: boolean }>
  /** Only a repeat is due, and all firing alerts are held. */
  | Readonly<{ kind: 'hold' }>

export function decide(view: DecisionView): Decision {
  const { first, snapshot, entry, attempts, sendResolved } = view
  const byOther = entry !== null && entry.sentMonotonicMs > first.monotonicMs
  const end = (outcome: Outcome, why: string): Decision => ({ kind: 'end', outcome, why, byOther })

  const reason = reasonToSend(view, snapshot)
  if (reason === 'held') return { kind: 'hold' }
  if (reason === 'none') {
    const why = entry === null ? 'resolved before anyone was told' : 'nothing new since the last notification'
    return end('settled', why)
  }

  // If another peer has just notified, this peer's snapshot may be older than what the receiver knows. Sending is then
  // justified only by alerts that the other peer lacks, and only as a first attempt for a group that still fires.
  const mayAddAlerts = attempts === 0 && view.isBackup !== true && reason !== 'all alerts resolved'
  // Alerts from a partition may be known only to this peer, and may have ended by the next flush, so send them now
  const hasNewAlerts = reason === 'first notification' || reason === 'new alerts added'
  const mustAddAlerts = snapshot.hasUnsharedAlerts && hasNewAlerts
  // No attempt has to have failed for this outcome: `failed` keeps the resolved alerts for the next flush
  if (byOther && !mayAddAlerts && !mustAddAlerts)
    return end('failed', 'another peer has sent the notification; further changes wait for the next flush')

  // What was not due before this peer's wait is left to the next flush, in which the earlier peers have their turn.
  const firstReason = first === snapshot ? reason : reasonToSend(view, first)
  if (firstReason === 'none')
    return end('earlier', 'another peer has sent the notification; later changes wait for the next flush')
  if (firstReason === 'held') return end('earlier', 'changes since this peer began to wait follow at the next flush')

  const kind = !sendResolved && hashesOf(snapshot).firing.length === 0 ? 'record' : 'send'
  // The snapshot's notifiable alerts exclude acknowledged ones. While one of those fires, not all are resolved.
  if (reason === 'all alerts resolved' && view.staysOpen === true) return { kind, reason: 'some alerts resolved' }
  return { kind, reason }
}

/** Why the receiver needs a notification of this snapshot. `held`: only a repeat of held alerts is due. */
function reasonToSend(
  { entry, unsure, unshared, sendResolved, repeatIntervalMs }: DecisionView,
  snapshot: GroupSnapshot,
): NotificationReason | 'held' {
  const { firing, resolved } = hashesOf(snapshot)
  const { notifiable, atMs, monotonicMs } = snapshot
  const reasonFromLog = reasonToNotify(entry, firing, resolved, { sendResolved, repeatIntervalMs, monotonicMs })
  const repeatsOnlyHeld =
    reasonFromLog === 'repeat interval elapsed' &&
    notifiable.every((alert) => isResolved(alert, atMs) || isHeld(alert, atMs))
  if (reasonFromLog !== 'none' && !repeatsOnlyHeld) return reasonFromLog

  // An acknowledged alert has resolved and fired again between two flushes. The log still lists it as firing, but the
  // new incident must page.
  if (entry !== null && entry.sentAtMs < snapshot.refiredAtMs) return 'new alerts added'

  // Likewise for an alert that has another problem since
  if (entry !== null && notifiable.some((alert) => hasNewProblem(alert, entry.sentAtMs, atMs)))
    return 'new alerts added'

  // After a partition, a peer that lacked an alert may have replaced the log entry that listed it as firing. The
  // receiver still needs the resolution of that alert.
  const resolution = firing.length === 0 ? 'all alerts resolved' : 'some alerts resolved'
  const lacksResolution = (hash: bigint): boolean =>
    unshared?.has(hash) === true && entry?.resolved.includes(hash) !== true
  if (sendResolved && resolved.some(lacksResolution)) return resolution

  // The log gives no reason, but a failed notification may have left the receiver with an outdated state.
  if (unsure !== undefined && !isReplaced(unsure, entry)) {
    if (firing.some((hash) => unsure.resolved.has(hash))) return 'new alerts added'
    if (resolved.some((hash) => unsure.firing.has(hash))) return resolution
  }
  return repeatsOnlyHeld ? 'held' : 'none'
}

/** A time in the future is ignored: every notification would be older than it, so each flush would page again. */
function hasNewProblem(alert: Alert, sinceMs: number, nowMs: number): boolean {
  const { refiredAtMs = -Infinity, annotations } = alert
  const isRecent = sinceMs < refiredAtMs && refiredAtMs <= nowMs
  return isRecent && !isResolved(alert, nowMs) && labelValue(annotations, problemAnnotation) !== ''
}

/** Whether a later notification has replaced the one whose response was lost. */
function isReplaced(unsure: Unsure, entry: LastNotification | null): boolean {
  return entry !== null && entry.sentMonotonicMs >= unsure.monotonicMs
}

/** Hashes of the alerts that a receiver may believe to be firing. */
export function notifiedHashes(entry: LastNotification | null, unsure: Unsure | undefined): Iterable<bigint> {
  const logged = entry?.firing ?? []
  return unsure === undefined || isReplaced(unsure, entry) ? logged : [...logged, ...unsure.firing]
}

/** The hashes of a snapshot's notifiable alerts, by their state. */
export function hashesOf(
  snapshot: GroupSnapshot,
): Readonly<{ firing: readonly bigint[]; resolved: readonly bigint[] }> {
  const firing: bigint[] = []
  const resolved: bigint[] = []
  for (const alert of snapshot.notifiable) {
    if (isResolved(alert, snapshot.atMs)) resolved.push(alert.identity.hash)
    else firing.push(alert.identity.hash)
  }
  return { firing, resolved }
}
