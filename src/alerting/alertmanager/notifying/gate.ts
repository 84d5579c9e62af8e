// Limits the notifications that one integration sends at a time: more if the receiver is slow, none while the receiver
// asks for a pause.
//
//   open ──429 or Retry-After──▶ closed for as long as asked ──▶ open for twice as many as were accepted before
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import { assert } from '../../../core/base/assert.ts'
import { doubledWaitMs } from '../../../core/base/back-off.ts'

/** The usual limit of concurrent notifications, so that a thousand due groups do not open a thousand connections. */
const inFlightMax = 64
/**
 * A notification that has waited this long for a slow receiver may exceed the usual limit, up to `inFlightMaxSlow`.
 * Otherwise the next peers would assume that this peer has failed, and notify too.
 */
const slowAfterMs = 250
const inFlightMaxSlow = 1_024
/** The longest pause that a receiver can ask for. It is limited because people wait for the notifications. */
const closedMsMax = 300_000
/** The first pause if the receiver gives no length. It doubles, up to `closedMsOwnMax`, until a send succeeds. */
const closedMsFirst = 500
const closedMsOwnMax = 30_000

/** A notification that waits to enter since `sinceMs`. `decide` ends its wait, and is null afterwards. */
type Waiting = { readonly sinceMs: number; decide: ((mayEnter: boolean) => void) | null }

export class Gate {
  readonly #clock: Clock
  #inFlight = 0
  /** The current limit. A pause lowers it, and each accepted notification raises it by one, up to the usual limit. */
  #inFlightMax = inFlightMax
  #closedUntilMs = -Infinity
  #isClosed = false
  /** Notifications that the receiver accepted since the gate last opened. */
  #passed = 0
  /** How often in a row the gate closed before a notification was accepted. */
  #consecutivePauses = 0
  /** Whether the pipeline has stopped, so that nothing may enter any more. */
  #isOver: boolean
  /**
   * Waiting notifications, in order. Entries that timed out have no `decide`, and are dropped when it is their turn.
   */
  readonly #waiting: Waiting[] = []
  #timer: Timer | null = null

  /** @param over aborts when no more notifications may be sent */
  constructor(clock: Clock, over: Cancellation) {
    this.#clock = clock
    this.#isOver = over.aborted
    over.addEventListener('abort', () => {
      this.#isOver = true
      this.#timer?.cancel()
      for (const { decide } of this.#waiting.splice(0)) decide?.(false)
    })
  }

  /**
   * Whether the receiver has asked for a pause, and does not yet accept the usual number of notifications at a time
   * again.
   */
  get isLimited(): boolean {
    return this.#isClosed || this.#inFlightMax < inFlightMax
  }

  /**
   * Resolves to whether the notification may be sent. If so, `leave` must be called afterwards.
   * @param untilMs on the monotonic clock
   * @param again the receiver has refused this notification before, so it goes ahead of those that wait for the first
   * time
   */
  async enter(untilMs: number, again: boolean): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs()
    if (this.#isOver || nowMs >= untilMs || this.#closedUntilMs >= untilMs) return false
    if (this.#waiting.length === 0 && this.#hasCapacity(nowMs, nowMs)) {
      this.#inFlight++
      return true
    }
    return new Promise((resolve) => {
      const timer = this.#clock.after(untilMs - nowMs, () => waiting.decide?.(false))
      const waiting: Waiting = {
        sinceMs: nowMs,
        decide: (mayEnter) => {
          waiting.decide = null
          timer.cancel()
          resolve(mayEnter)
        },
      }
      if (again) this.#waiting.unshift(waiting)
      else this.#waiting.push(waiting)
      this.#admit()
    })
  }

  /** @param passed whether the receiver has accepted the notification */
  leave({ passed }: Readonly<{ passed: boolean }>): void {
    assert(this.#inFlight > 0, 'a notification left a gate that it had not entered')
    this.#inFlight--
    if (passed) {
      this.#passed++
      this.#consecutivePauses = 0
      if (!this.#isClosed && this.#inFlightMax < inFlightMax) this.#inFlightMax++
    }
    this.#admit()
  }

  /** The receiver asks for a pause. @param forMs length of the pause; null if the receiver does not say. */
  close(forMs: number | null): void {
    const ownMs = doubledWaitMs({ firstMs: closedMsFirst, maxMs: closedMsOwnMax }, this.#consecutivePauses)
    const untilMs = this.#clock.monotonicMs() + Math.min(closedMsMax, forMs ?? ownMs)
    this.#closedUntilMs = Math.max(this.#closedUntilMs, untilMs)
    if (!this.#isClosed && this.#passed === 0) this.#consecutivePauses++
    this.#isClosed = true
  }

  /** Whether a notification that has waited since `sinceMs` may enter. Also reopens the gate if its pause is over. */
  #hasCapacity(nowMs: number, sinceMs: number): boolean {
    if (this.#isClosed) {
      if (nowMs < this.#closedUntilMs) return false
      this.#isClosed = false
      this.#inFlightMax = Math.min(inFlightMax, Math.max(1, 2 * this.#passed))
      this.#passed = 0
    }
    const isSlow = nowMs - sinceMs >= slowAfterMs && this.#inFlightMax === inFlightMax
    return this.#inFlight < (isSlow ? inFlightMaxSlow : this.#inFlightMax)
  }

  /** Admits the notifications that may be sent now, and sets a timer for the next one. */
  #admit(): void {
    const nowMs = this.#clock.monotonicMs()
    this.#timer?.cancel()
    this.#timer = null
    for (;;) {
      const first = this.#waiting[0]
      if (first === undefined) return
      if (first.decide !== null) {
        if (!this.#hasCapacity(nowMs, first.sinceMs)) break
        this.#inFlight++
        first.decide(true)
      }
      this.#waiting.shift()
    }
    const nextMs = this.#isClosed ? this.#closedUntilMs : this.#waiting[0]!.sinceMs + slowAfterMs
    // If that time has passed, no timer is needed: the next `leave` admits a notification
    if (nextMs > nowMs) this.#timer = this.#clock.after(nextMs - nowMs, () => this.#admit())
  }
}
