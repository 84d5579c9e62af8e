import type { Clock } from './clock.ts'

/**
 * Measures the time since a periodic task last ran. Much more than its interval means that the process has stalled.
 * It reads both clocks, because the monotonic one stops while a machine sleeps. It reads them when asked, because
 * after a stall other work may run before the task's timer.
 */
export class StallDetector {
  readonly #clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  #wallMs = -Infinity
  #monotonicMs = -Infinity

  constructor(clock: Pick<Clock, 'nowMs' | 'monotonicMs'>) {
    this.#clock = clock
  }

  /** To be called by each run of the task. The time before the first call counts as a stall. */
  mark(): void {
    this.#wallMs = this.#clock.nowMs()
    this.#monotonicMs = this.#clock.monotonicMs()
  }

  /** A wall clock that was set forward counts too, because it cannot be told from a sleep. */
  hasStalled(thresholdMs: number): boolean {
    return Math.max(this.#clock.nowMs() - this.#wallMs, this.#clock.monotonicMs() - this.#monotonicMs) > thresholdMs
  }

  /** Also true if the wall clock was set back, for callers that compare the timestamps of samples with it. */
  hasStalledOrJumped(thresholdMs: number): boolean {
    return this.hasStalled(thresholdMs) || this.#wallMs - this.#clock.nowMs() > thresholdMs
  }
}
