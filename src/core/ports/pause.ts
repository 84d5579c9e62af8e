import type { Cancellation } from '../base/cancel.ts'
import type { Clock } from './clock.ts'

/** Waits for this time, or until the signal aborts. */
export function pause(clock: Clock, ms: number, signal: Cancellation): Promise<void> {
  if (ms <= 0 || signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const done = (): void => {
      timer.cancel()
      signal.removeEventListener('abort', done)
      resolve()
    }
    const timer = clock.after(ms, done)
    signal.addEventListener('abort', done)
  })
}
