// How long to wait before another attempt: the wait doubles from failure to failure, up to a cap.
import type { Rng } from './rng.ts'

/** Without `maxMs`, the caller limits the attempts or their total time. */
export type BackOff = Readonly<{ firstMs: number; maxMs?: number }>

/** After `quietMs` without a failure, the back-off starts again at `firstMs`. */
export type RestartPolicy = Readonly<{ firstMs: number; maxMs: number; quietMs: number }>
export const restartDefault: RestartPolicy = { firstMs: 250, maxMs: 60_000, quietMs: 60_000 }

/** The wait without jitter. @param failures failures in a row before this one. */
export function doubledWaitMs({ firstMs, maxMs = Infinity }: BackOff, failures: number): number {
  return Math.min(maxMs, firstMs * 2 ** failures)
}

/** For callers that keep the last wait instead of a count, for example because a `Retry-After` may replace it. */
export function nextWaitMs(lastMs: number, maxMs = Infinity): number {
  return Math.min(maxMs, lastMs * 2)
}

/** Adds jitter: between half and all of `doubledWaitMs`, so that actors that failed together do not retry together. */
export function backOffMs(policy: BackOff, failures: number, random: Pick<Rng, 'next'>): number {
  return doubledWaitMs(policy, failures) * (0.5 + random.next() / 2)
}

/**
 * Repeats an attempt until it succeeds, or else throws its last error.
 * @param waitMsAfter gives the wait before the next attempt, or null to give up. `failures` is 0 for the first error.
 */
export async function retry<T>(
  clock: Readonly<{ sleep(delayMs: number): Promise<void> }>,
  attempt: () => Promise<T>,
  waitMsAfter: (thrown: unknown, failures: number) => number | null,
): Promise<T> {
  for (let failures = 0; ; failures++) {
    try {
      return await attempt()
    } catch (thrown) {
      const waitMs = waitMsAfter(thrown, failures)
      if (waitMs === null) throw thrown
      await clock.sleep(waitMs)
    }
  }
}
