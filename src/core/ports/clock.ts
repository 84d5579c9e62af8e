/**
 * Time and timers. Adapters: node/clock.ts (the machine's clock),
 * simulated/clock.ts (virtual time). test/conformance/clock.ts is the contract.
 */
export interface Clock {
  /** The wall clock in milliseconds since the epoch. It may jump. */
  nowMs(): number
  /** Milliseconds since an arbitrary start, with fractions. Never goes back. */
  monotonicMs(): number
  /** Runs `task` once after `delayMs`. Timers do not keep the process alive. */
  after(delayMs: number, task: () => void): Timer
  sleep(delayMs: number): Promise<void>
}
export interface Timer {
  /** Has no effect after the task has run. */
  cancel(): void
}

/**
 * Time until the wall clock reaches a multiple of `everyMs`. If threads and nodes do their periodic work at the same
 * moments, they wake each other and their servers less often.
 */
export function untilMark(clock: Clock, everyMs: number): number {
  return everyMs - (clock.nowMs() % everyMs)
}

/**
 * Adjusts a delay so that it ends at the nearest whole second of the wall clock, so that periodic tasks share one
 * wake-up. Delays below a second are unchanged.
 */
export function untilSecond(clock: Clock, delayMs: number): number {
  const nowMs = clock.nowMs()
  return delayMs < 1000 ? delayMs : Math.round((nowMs + delayMs) / 1000) * 1000 - nowMs
}

/** Settles like `work`, or resolves to undefined after `timeoutMs`. The work itself continues. Leaves no timer. */
export function within<T>(clock: Pick<Clock, 'after'>, timeoutMs: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(timeoutMs, () => resolve(undefined))
    void work.then(resolve, reject).finally(() => timer.cancel())
  })
}

/** Runs a task after each interval, until the returned function is called. */
export function every(clock: Clock, intervalMs: number, task: () => void): () => void {
  const run = (): void => {
    timer = clock.after(untilSecond(clock, intervalMs), run)
    task()
  }
  let timer = clock.after(intervalMs, run)
  return () => timer.cancel()
}
