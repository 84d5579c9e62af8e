// Keeps the token of a login. Renewal begins early, so that the old token outlasts a short outage of the service that
// issues them.
import type { Clock } from './clock.ts'

/** After a failed renewal, requests use the old token for this long, so that they do not all wait for a timeout. */
const retryMs = 30_000

/** Caches a token of type T, whose `untilMs` is its time of expiry, and renews it `earlyMs` before that. */
export class Renewal<T extends Readonly<{ untilMs: number }>> {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #earlyMs: number
  #token: T | null = null
  #renewAtMs = 0
  /** The login in progress, which concurrent requests share. */
  #login: Promise<T> | null = null

  constructor(clock: Pick<Clock, 'nowMs'>, earlyMs: number) {
    this.#clock = clock
    this.#earlyMs = earlyMs
  }

  /** The token. Calls `logIn` if a renewal is due. If that fails, returns the old token until it expires. */
  async current(logIn: () => Promise<T>): Promise<T> {
    if (this.#token !== null && this.#clock.nowMs() < this.#renewAtMs) return this.#token
    try {
      this.#login ??= logIn().finally(() => {
        this.#login = null
      })
      this.#token = await this.#login
      this.#renewAtMs = this.#token.untilMs - this.#earlyMs
    } catch (thrown) {
      const nowMs = this.#clock.nowMs()
      // The comparison is negated so that an expiry of NaN counts as expired
      if (this.#token === null || !(nowMs < this.#token.untilMs)) throw thrown
      this.#renewAtMs = Math.min(nowMs + retryMs, this.#token.untilMs)
    }
    return this.#token
  }

  /** Discards the token, after a service has rejected it. */
  forget(): void {
    this.#token = null
  }
}
