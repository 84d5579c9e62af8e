// A trial runs Promhive beside a Prometheus in production. All its requests to that Prometheus pass this client, which
// sends few at a time, and pauses when Prometheus is slow or overloaded.
import { Cancel } from '../../../core/base/cancel.ts'
import { Semaphore } from '../../../core/base/semaphore.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { HttpClient } from '../../../core/ports/http.ts'
import { pause } from '../../../core/ports/pause.ts'

const concurrencyMax = 2
/** A response that takes this long is slow. It is also the shortest pause. */
const slowMs = 2_000
const pauseMsMax = 30_000

export function gentleClient(client: HttpClient, clock: Clock, onPause: (pauseMs: number) => void): HttpClient {
  const permits = new Semaphore(concurrencyMax)
  // The end of the present pause, on the monotonic clock
  let resumeMs = 0
  return {
    async request(request) {
      const { signal = new Cancel() } = request
      const release = await permits.take(signal)
      while (resumeMs > clock.monotonicMs() && !signal.aborted)
        await pause(clock, resumeMs - clock.monotonicMs(), signal)

      const startMs = clock.monotonicMs()
      let isOverloaded = false
      try {
        const response = await client.request(request)
        isOverloaded = response.status === 429 || response.status === 503
        return response
      } finally {
        const tookMs = clock.monotonicMs() - startMs
        if (isOverloaded || tookMs >= slowMs) {
          // All requests pause for about as long as this one took
          const pauseMs = Math.min(Math.max(tookMs, slowMs), pauseMsMax)
          resumeMs = Math.max(resumeMs, clock.monotonicMs() + pauseMs)
          onPause(pauseMs)
        }
        release()
      }
    },
    close: () => client.close(),
  }
}
