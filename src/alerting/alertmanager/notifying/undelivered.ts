// An alert that was due still pages if it ends before its receiver has got it.
//
// Alertmanager sends the alerts as they were when the flush began, however long it waits for other peers or retries.
// Our pipeline takes a new snapshot after each wait, to see new silences. So it notes which firing alerts each receiver
// lacks, and treats these as firing until one peer has delivered them. Their resolution follows at once.
//
// Like Alertmanager, the next flush forgets those that have ended, unless --notify.retry-for keeps them. Longer flushes
// would not do, because they delay the group's other receivers.
import { hourMs } from '../../../core/base/time/units.ts'
import { momentOf } from '../../../core/model/moment.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import { hashesOf } from './decide.ts'
import type { GroupSnapshot } from './group-snapshot.ts'
import { openHashes, type LastNotification } from './reason.ts'

/**
 * The hashes of the firing alerts that a receiver lacks, and the time of the snapshot that had them. The time of a
 * failure would not do: while a request hangs, another peer may send both the alerts and their resolution.
 */
type Lacked = Readonly<{ hashes: ReadonlySet<bigint>; monotonicMs: number }>

/** A `key` identifies the notifications of one group to one integration. */
export class UndeliveredAlerts {
  readonly #retryForMs: number
  readonly #lacked = new Map<string, Lacked>()

  /** @param retryForMs how long after its end an alert is still due in a new flush. */
  constructor(retryForMs: number) {
    this.#retryForMs = retryForMs
  }

  /**
   * Notes the alerts that are due: those that fire in the snapshot, and those that were due and have ended recently.
   * @param entry the receiver's last notification, from any peer.
   */
  note(key: string, snapshot: GroupSnapshot, entry: LastNotification | null): void {
    const recent = this.#endedAlerts(key, snapshot, entry).filter(
      ({ endsAt }) => snapshot.atMs - endsAt.ms < this.#retryForMs,
    )
    const due = new Set([...hashesOf(snapshot).firing, ...recent.map(({ identity }) => identity.hash)])
    const hashes = due.difference(new Set(entry === null ? [] : openHashes(entry)))
    if (hashes.size === 0) this.forget(key)
    else this.#lacked.set(key, { hashes, monotonicMs: snapshot.monotonicMs })
  }

  forget(key: string): void {
    this.#lacked.delete(key)
  }

  /** The snapshot with the undelivered alerts as firing, unless they are muted. The same object if none has ended. */
  asFiring(key: string, snapshot: GroupSnapshot, entry: LastNotification | null): GroupSnapshot {
    const ended = new Set(this.#endedAlerts(key, snapshot, entry))
    if (ended.size === 0) return snapshot

    // Any time in the future will do, because receivers do not see the end of a firing alert
    const endsAt = momentOf(snapshot.atMs + hourMs)
    const notifiable = snapshot.notifiable.map((alert) => (ended.has(alert) ? { ...alert, endsAt } : alert))
    return { ...snapshot, notifiable }
  }

  #endedAlerts(key: string, { notifiable, atMs }: GroupSnapshot, entry: LastNotification | null): Alert[] {
    const lacked = this.#lacked.get(key)
    if (lacked === undefined || (entry !== null && entry.sentMonotonicMs > lacked.monotonicMs)) return []
    const isSentByPeer = sentAlerts(entry)
    return notifiable.filter(
      (alert) => isResolved(alert, atMs) && lacked.hashes.has(alert.identity.hash) && !isSentByPeer(alert),
    )
  }
}

/**
 * Returns a test for whether the entry shows an ended alert as sent. An entry that is older than a snapshot may still
 * be news, because a partition has delayed it, or because the clock of its peer is behind.
 */
function sentAlerts(entry: LastNotification | null): (alert: Alert) => boolean {
  if (entry === null) return () => false
  const open = new Set(openHashes(entry))
  const resolved = new Set(entry.resolved)
  // A resolution from before the alert's end belongs to an earlier time that it fired
  return ({ identity: { hash }, endsAt }) => open.has(hash) || (resolved.has(hash) && entry.sentAtMs >= endsAt.ms)
}
