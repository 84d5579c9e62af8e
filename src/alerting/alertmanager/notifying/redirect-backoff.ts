// Spaces out the attempts at a notification that its receiver redirects.
//
// Such a notification has failed, because a login page looks the same as a success. But a few services redirect after
// they have accepted a message, and would get it again at every flush. So an unchanged notification waits half as long
// as it has been failing. A changed one is sent at once, and any delivery or a reload ends the waits.
import { minuteMs } from '../../../core/base/time/units.ts'
import type { Receiver } from '../notification.ts'
import { hashesOf } from './decide.ts'
import type { GroupSnapshot } from './group-snapshot.ts'

/** The longest wait of a notification with firing alerts. */
const pageWaitMsMax = 15 * minuteMs

/** `content` identifies the alerts and their states. Times are on the monotonic clock. */
type Redirected = Readonly<{ content: string; sinceMs: number; nextMs: number }>

export class RedirectBackoff {
  /** By receiver and group key. */
  readonly #redirected = new Map<Receiver, Map<string, Redirected>>()

  /** @param isFiring whether any of the alerts still fires. */
  add(
    receiver: Receiver,
    groupKey: string,
    snapshot: GroupSnapshot,
    repeatIntervalMs: number,
    isFiring: boolean,
  ): void {
    const { monotonicMs } = snapshot
    const sinceMs = this.#find(receiver, groupKey, snapshot)?.sinceMs ?? monotonicMs
    const waitMsMax = isFiring ? pageWaitMsMax : Infinity
    // The next repeat must not be delayed: it may be a heartbeat, which arrives without its content too
    const waitMs = Math.min((monotonicMs - sinceMs) / 2, waitMsMax, repeatIntervalMs)

    const groups = this.#redirected.getOrInsertComputed(receiver, () => new Map())
    groups.set(groupKey, { content: contentOf(snapshot), sinceMs, nextMs: monotonicMs + waitMs })
  }

  /** Whether the group's last attempt was redirected. */
  has(receiver: Receiver, groupKey: string): boolean {
    return this.#redirected.get(receiver)?.has(groupKey) === true
  }

  isWaiting(receiver: Receiver, groupKey: string, snapshot: GroupSnapshot): boolean {
    const redirected = this.#find(receiver, groupKey, snapshot)
    return redirected !== undefined && snapshot.monotonicMs < redirected.nextMs
  }

  delivered(receiver: Receiver): void {
    this.#redirected.delete(receiver)
  }

  forget(receiver: Receiver, groupKey: string): void {
    this.#redirected.get(receiver)?.delete(groupKey)
  }

  #find(receiver: Receiver, groupKey: string, snapshot: GroupSnapshot): Redirected | undefined {
    const redirected = this.#redirected.get(receiver)?.get(groupKey)
    return redirected !== undefined && redirected.content === contentOf(snapshot) ? redirected : undefined
  }
}

function contentOf(snapshot: GroupSnapshot): string {
  const { firing, resolved } = hashesOf(snapshot)
  return `${firing.join()} ${resolved.join()}`
}
