// With --notify.retry-for, an alert still pages if it ends while its receiver is down.
//
// Alertmanager retries a notification until the next flush of its group, and then forgets the alerts that have ended.
// So a short `group_interval` shortens the outage of a receiver that a page survives. Longer flushes would not do,
// because they delay the group's other receivers. Instead, later flushes treat such alerts as still firing, for the
// receiver that lacks them. The flush after the delivery sends their resolution.
import { momentOf } from '../../../core/model/moment.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import { hashesOf } from './decide.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import { openHashes, type LastNotification } from './reason.ts'

/**
 * The hashes of the firing alerts that a receiver lacks, and the time of the snapshot that had them. The time of the
 * failure would not do: while a request hangs, another peer may send both the alerts and their resolution.
 */
type Failure = Readonly<{ undelivered: ReadonlySet<bigint>; monotonicMs: number }>

/** A `key` identifies the notifications of one group to one integration. */
export class UndeliveredAlerts {
  readonly #retryForMs: number
  readonly #failures = new Map<string, Failure>()

  /** @param retryForMs how long after its end an alert is still sent as firing. */
  constructor(retryForMs: number) {
    this.#retryForMs = retryForMs
  }

  /** Records a failure that a later attempt may overcome, or a peer's request that may hang. */
  add(key: string, snapshot: GroupSnapshot, entry: LastNotification | null): void {
    if (this.#retryForMs === 0) return
    const { firing } = hashesOf(this.asFiring(key, snapshot, entry))
    const undelivered = new Set(firing).difference(new Set(entry === null ? [] : openHashes(entry)))
    this.#failures.set(key, { undelivered, monotonicMs: snapshot.monotonicMs })
  }

  forget(key: string): void {
    this.#failures.delete(key)
  }

  /**
   * The snapshot with the undelivered alerts as firing, unless they are muted. The same object if none has ended.
   * @param entry the receiver's last notification, from any peer.
   */
  asFiring(key: string, snapshot: GroupSnapshot, entry: LastNotification | null): GroupSnapshot {
    const failure = this.#failures.get(key)
    if (failure === undefined || (entry !== null && entry.sentMonotonicMs > failure.monotonicMs)) return snapshot

    const { notifiable, atMs } = snapshot
    const isSentByPeer = sentAlerts(entry)
    const isDue = (alert: Alert): boolean =>
      failure.undelivered.has(alert.identity.hash) &&
      isResolved(alert, atMs) &&
      atMs - alert.endsAt.ms < this.#retryForMs &&
      !isSentByPeer(alert)
    if (!notifiable.some(isDue)) return snapshot

    const endsAt = momentOf(atMs + this.#retryForMs)
    return { ...snapshot, notifiable: notifiable.map((alert) => (isDue(alert) ? { ...alert, endsAt } : alert)) }
  }
}

/**
 * Returns a test for whether the entry shows an ended alert as sent. An entry that is older than a failure may still be
 * news, because a partition has delayed it, or because the clock of its peer is behind.
 */
function sentAlerts(entry: LastNotification | null): (alert: Alert) => boolean {
  if (entry === null) return () => false
  const open = new Set(openHashes(entry))
  const resolved = new Set(entry.resolved)
  // A resolution from before the alert's end belongs to an earlier time that it fired
  return ({ identity: { hash }, endsAt }) => open.has(hash) || (resolved.has(hash) && entry.sentAtMs >= endsAt.ms)
}
