// Limits the notifications that one integration sends at a time: more if the receiver is slow, none while the receiver
// asks for a pause.
//
// A notification enters the gate before it is sent, and leaves it afterwards. A 429 or a Retry-After header closes the
// gate. When it reopens, the limit is twice the number of notifications that the receiver accepted before the pause.
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import { assert } from '../../../core/base/assert.ts'
import { doubledWaitMs } from '../../../core/base/back-off.ts'

/** The usual limit of concurrent notifications, so that a thousand due groups do not open a thousand connections. */
const usualLimit = 64
/**
 * A notification that has waited this long for a slow receiver may exceed the usual limit, up to `slowLimit`.
 * Otherwise the next peers would assume that this peer has failed, and notify too.
 */
const slowAfterMs = 250
const slowLimit = 1_024
/** The longest pause that a receiver can ask for. It is limited because people wait for the notifications. */
const pauseMsMax = 300_000
/** The first pause if the receiver gives no length. It doubles, up to `defaultPauseMsMax`, until a send succeeds. */
const defaultPauseMsFirst = 500
const defaultPauseMsMax = 30_000

/** A notification that waits to enter since `sinceMs`. `endWait` is null once it has been called. */
type Waiting = { readonly sinceMs: number; endWait: ((mayEnter: boolean) => void) | null }

export class Gate {
  readonly #clock: Clock
  readonly #stopSignal: Cancellation
  #inFlight = 0
  /** The current limit. A pause lowers it, and each accepted notification raises it by one, up to the usual limit. */
  #limit = usualLimit
  #closedUntilMs = -Infinity
  #isClosed = false
  /** Notifications that the receiver accepted since the gate last opened. */
  #acceptedSinceOpening = 0
  /** How often in a row the gate closed before a notification was accepted. */
  #consecutivePauses = 0
  /**
   * Waiting notifications, in order. Entries that timed out have no `endWait`, and are dropped when it is their turn.
   */
  readonly #waiting: Waiting[] = []
  #timer: Timer | null = null

  /** @param stopSignal aborts when no more notifications may be sent */
  constructor(clock: Clock, stopSignal: Cancellation) {
    this.#clock = clock
    this.#stopSignal = stopSignal
    stopSignal.addEventListener('abort', () => {
      this.#timer?.cancel()
      for (const { endWait } of this.#waiting.splice(0)) endWait?.(false)
    })
  }

  /**
   * Whether the receiver has asked for a pause, and does not yet accept the usual number of notifications at a time
   * again.
   */
  get isLimited(): boolean {
    return this.#isClosed || this.#limit < usualLimit
  }

  /**
   * Resolves to whether the notification may be sent. If so, `leave` must be called afterwards.
   * @param untilMs the deadline of the wait, on the monotonic clock
   * @param isRetry whether the notification has failed before. It then goes ahead of those that are waiting.
   */
  async enter(untilMs: number, isRetry: boolean): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs()
    if (this.#stopSignal.aborted || nowMs >= untilMs || this.#closedUntilMs >= untilMs) return false

    if (this.#waiting.length === 0 && this.#hasCapacity(nowMs, { sinceMs: nowMs })) {
      this.#inFlight++
      return true
    }

    return new Promise((resolve) => {
      const timer = this.#clock.after(untilMs - nowMs, () => waiting.endWait?.(false))
      const waiting: Waiting = {
        sinceMs: nowMs,
        endWait: (mayEnter) => {
          waiting.endWait = null
          timer.cancel()
          resolve(mayEnter)
        },
      }
      if (isRetry) this.#waiting.unshift(waiting)
      else this.#waiting.push(waiting)
      this.#admit()
    })
  }

  /** @param passed whether the receiver has accepted the notification */
  leave({ passed }: Readonly<{ passed: boolean }>): void {
    assert(this.#inFlight > 0, 'a notification left a gate that it had not entered')
    this.#inFlight--
    if (passed) {
      this.#acceptedSinceOpening++
      this.#consecutivePauses = 0
      if (!this.#isClosed && this.#limit < usualLimit) this.#limit++
    }
    this.#admit()
  }

  /** The receiver asks for a pause. @param pauseMs length of the pause; null if the receiver does not say. */
  close(pauseMs: number | null): void {
    const defaultPauseMs = doubledWaitMs(
      { firstMs: defaultPauseMsFirst, maxMs: defaultPauseMsMax },
      this.#consecutivePauses,
    )
    const untilMs = this.#clock.monotonicMs() + Math.min(pauseMsMax, pauseMs ?? defaultPauseMs)
    this.#closedUntilMs = Math.max(this.#closedUntilMs, untilMs)
    if (!this.#isClosed && this.#acceptedSinceOpening === 0) this.#consecutivePauses++
    this.#isClosed = true
  }

  /** Whether a notification that has waited since `sinceMs` may enter. Also reopens the gate if its pause is over. */
  #hasCapacity(nowMs: number, { sinceMs }: Pick<Waiting, 'sinceMs'>): boolean {
    if (this.#isClosed) {
      if (nowMs < this.#closedUntilMs) return false
      this.#reopen()
    }
    const isSlow = nowMs - sinceMs >= slowAfterMs && this.#limit === usualLimit
    return this.#inFlight < (isSlow ? slowLimit : this.#limit)
  }

  #reopen(): void {
    this.#isClosed = false
    this.#limit = Math.min(usualLimit, Math.max(1, 2 * this.#acceptedSinceOpening))
    this.#acceptedSinceOpening = 0
  }

  /** Admits the notifications that may be sent now, and sets a timer for the next one. */
  #admit(): void {
    const nowMs = this.#clock.monotonicMs()
    this.#timer?.cancel()
    this.#timer = null
    for (;;) {
      const first = this.#waiting[0]
      if (first === undefined) return
      if (first.endWait !== null) {
        if (!this.#hasCapacity(nowMs, first)) break
        this.#inFlight++
        first.endWait(true)
      }
      this.#waiting.shift()
    }

    const nextMs = this.#isClosed ? this.#closedUntilMs : this.#waiting[0]!.sinceMs + slowAfterMs
    // If that time has passed, no timer is needed: the next `leave` admits a notification
    if (nextMs > nowMs) this.#timer = this.#clock.after(nextMs - nowMs, () => this.#admit())
  }
}
