// Limits how fast credentials can be guessed. Only different wrong credentials count: a sender that keeps repeating an
// outdated password is not guessing, and must not lock out others at its address.
//
// Behind a proxy on this machine, each client is counted by the address that the proxy reports. A proxy that passes on
// X-Forwarded-For without adding to it lets a client choose that address. So the clients of such proxies also share a
// wider limit, which spares those that have logged in from their address before.
import type { EdgeClock } from '../routes.ts'

const windowMs = 60_000
/**
 * The number of different wrong credentials within a window: for one user name from one address, and from one address
 * in total.
 */
export const failuresMax = { user: 10, address: 100 } as const
/** The limits that the clients of a proxy share are so many times as high. */
export const sharedFactor = 10
/** If more addresses fail within a window, the oldest one is forgotten. */
const addressesMax = 10_000

/**
 * The failures of one address in the minute after its first one. `endMs` is on the monotonic clock, and `credentials`
 * has the digests of the wrong credentials.
 */
type Window = Readonly<{ endMs: number; credentials: Set<string>; failuresByUser: Map<string, number> }>

/** `isClaimed`: a proxy that is not known to check the address has reported it. */
export type Client = Readonly<{ address: string; isClaimed: boolean }>

export class FailedLogins {
  readonly #own: FailureCounts
  readonly #shared: FailureCounts
  /** The claimed addresses and users with an accepted password, the oldest first. */
  readonly #accepted = new Set<string>()

  constructor(clock: Pick<EdgeClock, 'monotonicMs'>) {
    this.#own = new FailureCounts(clock, 1)
    this.#shared = new FailureCounts(clock, sharedFactor)
  }

  /** The time until this client may try this user's password again; 0 if it may now. */
  blockedForMs({ address, isClaimed }: Client, user: string): number {
    const sharesLimit = isClaimed && !this.#accepted.has(`${address} ${user}`)
    return Math.max(this.#own.blockedForMs(address, user), sharesLimit ? this.#shared.blockedForMs('', user) : 0)
  }

  /**
   * Counts a failed login. Returns false if the client has already sent these credentials in this window.
   * @param digest identifies the credentials.
   */
  record({ address, isClaimed }: Client, user: string, digest: string): boolean {
    if (isClaimed) this.#shared.record('', user, digest)
    return this.#own.record(address, user, digest)
  }

  noteAccepted({ address, isClaimed }: Client, user: string): void {
    if (!isClaimed) return
    this.#accepted.add(`${address} ${user}`)
    if (this.#accepted.size > addressesMax) this.#accepted.delete(this.#accepted.values().next().value!)
  }
}

class FailureCounts {
  readonly #clock: Pick<EdgeClock, 'monotonicMs'>
  /** Multiplies `failuresMax`. */
  readonly #factor: number
  /** By address, the oldest first. */
  readonly #windows = new Map<string, Window>()

  constructor(clock: Pick<EdgeClock, 'monotonicMs'>, factor: number) {
    this.#clock = clock
    this.#factor = factor
  }

  blockedForMs(address: string, user: string): number {
    const window = this.#windows.get(address)
    if (window === undefined) return 0
    const userFailures = window.failuresByUser.get(shortUserName(user)) ?? 0
    const isBlocked =
      window.credentials.size >= failuresMax.address * this.#factor || userFailures >= failuresMax.user * this.#factor
    return isBlocked ? Math.max(0, window.endMs - this.#clock.monotonicMs()) : 0
  }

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
