// An interruptible sleep for the loops of remote write. A wake-up that comes before the sleep is not lost.
import type { Clock, Timer } from '../../core/ports/clock.ts'

/** Lets a loop sleep until `now` is called. */
export class Wake {
  readonly #clock: Clock
  #isWakeUpPending = false
  #resolve: (() => void) | null = null
  #timer: Timer | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Ends the current wait, or the next one. */
  now(): void {
    this.#isWakeUpPending = true
    this.#resolve?.()
  }

  /** Resolves after `ms`, or when `now` is called; immediately if it was called since the last wait. */
  async wait(ms: number): Promise<void> {
    if (!this.#isWakeUpPending) {
      await new Promise<void>((resolve) => {
        this.#resolve = resolve
        if (ms < Infinity) this.#timer = this.#clock.after(ms, resolve)
      })
      this.#resolve = null
      this.#timer?.cancel()
      this.#timer = null
    }
    this.#isWakeUpPending = false
  }
}
