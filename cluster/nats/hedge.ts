// Hedged requests: a request is repeated without abandoning its earlier attempts. A timeout alone would have to be
// short to replace a lost request quickly, and then no response of a slow server would ever be in time.
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

/**
 * Starts attempts until one of them succeeds or fails; they need a timeout of their own. The interval doubles each
 * time, because every attempt adds to the load of a slow server.
 */
export async function hedge<T>(clock: Clock, intervalMs: number, attempt: () => Promise<T>): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  let timer: Timer | undefined
  const start = (waitMs: number): void => {
    attempt().then(resolve, reject)
    timer = clock.after(waitMs, () => start(2 * waitMs))
  }

  start(intervalMs)
  try {
    return await promise
  } finally {
    timer?.cancel()
  }
}
