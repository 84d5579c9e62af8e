// Lets many callers share one expensive request. A caller never joins a request that has already started, because the
// response could then show a state from before the call.
import type { Clock } from '../../core/ports/clock.ts'

/**
 * Wraps `request` so that all calls made before its next start share that one response. Starts are at least `gapMs`
 * apart.
 */
export function sharedRequest<T>(clock: Clock, gapMs: number, request: () => Promise<T>): () => Promise<T> {
  let next: Promise<T> | null = null
  let startedMs = -Infinity
  const start = (): Promise<T> => {
    next = null
    startedMs = clock.monotonicMs()
    return request()
  }

  return () => {
    if (next === null) {
      const waitMs = Math.max(0, startedMs + gapMs - clock.monotonicMs())
      next = clock.sleep(waitMs).then(start)
    }
    return next
  }
}
