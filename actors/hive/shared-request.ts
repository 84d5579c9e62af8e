// Lets many callers share one expensive request without giving any of them a response that is older than its call.
import type { Clock } from '../../src/ports/clock.ts'

/** Returns a function whose callers all get the response of the next request. Requests start at least `gapMs` apart. */
export function sharedRequest<T>(clock: Clock, gapMs: number, request: () => Promise<T>): () => Promise<T> {
  let next: Promise<T> | null = null
  let startedMs = -Infinity
  const start = (): Promise<T> => {
    next = null
    startedMs = clock.monotonicMs()
    return request()
  }
  return () => (next ??= clock.sleep(Math.max(0, startedMs + gapMs - clock.monotonicMs())).then(start))
}
