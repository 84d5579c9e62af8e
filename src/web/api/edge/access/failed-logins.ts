// Limits how fast credentials can be guessed. Only different wrong credentials count: a sender that keeps repeating an
// outdated password is not guessing, and must not lock out others at its address.
import type { EdgeClock } from '../routes.ts'

const windowMs = 60_000
/**
 * The number of different wrong credentials within a window: for one user name from one address, and from one address
 * in total.
 */
export const failuresMax = { user: 10, address: 100 } as const
/** If more addresses fail within a window, the oldest one is forgotten. */
const addressesMax = 10_000

/**
 * The failures of one address in the minute after its first one. `endMs` is on the monotonic clock, and `credentials`
 * has the digests of the wrong credentials.
 */
type Window = Readonly<{ endMs: number; credentials: Set<string>; failuresByUser: Map<string, number> }>

export class FailedLogins {
  readonly #clock: Pick<EdgeClock, 'monotonicMs'>
  /** By address, the oldest first. */
  readonly #windows = new Map<string, Window>()

  constructor(clock: Pick<EdgeClock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** The time until this address may try this user's password again; 0 if it may now. */
  blockedForMs(address: string, user: string): number {
    const window = this.#windows.get(address)
    if (window === undefined) return 0
    const userFailures = window.failuresByUser.get(shortUserName(user)) ?? 0
    const isBlocked = window.credentials.size >= failuresMax.address || userFailures >= failuresMax.user
    return isBlocked ? Math.max(0, window.endMs - this.#clock.monotonicMs()) : 0
  }

  /**
   * Counts a failed login. Returns false if the address has already sent these credentials in this window.
   * @param digest identifies the credentials.
   */
  record(address: string, user: string, digest: string): boolean {
    const nowMs = this.#clock.monotonicMs()
    // Drops the windows that have ended, and the oldest one if a new address needs its place
    for (const [oldestAddress, { endMs }] of this.#windows) {
      const hasRoom = this.#windows.size < addressesMax || this.#windows.has(address)
      if (endMs > nowMs && hasRoom) break
      this.#windows.delete(oldestAddress)
    }

    let window = this.#windows.get(address)
    if (window === undefined) {
      window = { endMs: nowMs + windowMs, credentials: new Set(), failuresByUser: new Map() }
      this.#windows.set(address, window)
    }

    if (window.credentials.has(digest)) return false
    window.credentials.add(digest)
    const userKey = shortUserName(user)
    window.failuresByUser.set(userKey, (window.failuresByUser.get(userKey) ?? 0) + 1)
    return true
  }
}

/**
 * A user name may be as long as a header, so only its beginning is kept. The Buffer makes a copy, because a slice would
 * keep the whole string in memory.
 */
const shortUserName = (user: string): string => Buffer.from(user.slice(0, 64)).toString()
