// Hedged requests: a request is repeated without abandoning its earlier attempts. A timeout alone would have to be
// short to replace a lost request quickly, and then no response of a slow server would ever be in time.
import type { Clock, Timer } from '../../src/ports/clock.ts'

/** Starts an attempt at each interval, until one of them succeeds or fails. Attempts need a timeout of their own. */
export async function hedge<T>(clock: Clock, intervalMs: number, attempt: () => Promise<T>): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  let timer: Timer | undefined
  const start = (): void => {
    attempt().then(resolve, reject)
    timer = clock.after(intervalMs, start)
  }

  start()
  try {
    return await promise
  } finally {
    timer?.cancel()
  }
}
