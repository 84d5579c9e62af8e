// Spaces out the attempts at a notification that its receiver redirects.
//
// Such a notification has failed, because a login page looks the same as a success. But a few services redirect after
// they have accepted a message, and would get it again at every flush. So an unchanged notification waits half as long
// as it has been failing. A changed one is sent at once, and any delivery or a reload ends the waits.
import { minuteMs } from '../../../core/base/time/units.ts'
import { hashesOf } from './decide.ts'
import type { GroupSnapshot } from './group-snapshot.ts'

/** The longest wait of a notification with firing alerts. */
const pageWaitMsMax = 15 * minuteMs

/** `content` identifies the alerts and their states. Times are on the monotonic clock. */
type Redirected = Readonly<{ content: string; sinceMs: number; nextMs: number }>

export class RedirectBackoff {
  /** By group key. */
  readonly #redirected = new Map<string, Redirected>()

  /** @param isFiring whether any of the alerts still fires. */
  add(groupKey: string, snapshot: GroupSnapshot, repeatIntervalMs: number, isFiring: boolean): void {
    const { monotonicMs } = snapshot
    const sinceMs = this.#find(groupKey, snapshot)?.sinceMs ?? monotonicMs
    const waitMsMax = isFiring ? pageWaitMsMax : Infinity
    // The next repeat must not be delayed: it may be a heartbeat, which arrives without its content too
    const waitMs = Math.min((monotonicMs - sinceMs) / 2, waitMsMax, repeatIntervalMs)
    this.#redirected.set(groupKey, { content: contentOf(snapshot), sinceMs, nextMs: monotonicMs + waitMs })
  }

  /** Whether the group's last attempt was redirected. */
  has(groupKey: string): boolean {
    return this.#redirected.has(groupKey)
  }

  isWaiting(groupKey: string, snapshot: GroupSnapshot): boolean {
    const redirected = this.#find(groupKey, snapshot)
    return redirected !== undefined && snapshot.monotonicMs < redirected.nextMs
  }

  delivered(): void {
    this.#redirected.clear()
  }

  forget(groupKey: string): void {
    this.#redirected.delete(groupKey)
  }

  #find(groupKey: string, snapshot: GroupSnapshot): Redirected | undefined {
    const redirected = this.#redirected.get(groupKey)
    return redirected !== undefined && redirected.content === contentOf(snapshot) ? redirected : undefined
  }
}

function contentOf(snapshot: GroupSnapshot): string {
  const { firing, resolved } = hashesOf(snapshot)
  return `${firing.join()} ${resolved.join()}`
}
