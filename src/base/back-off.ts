// How long to wait before a failed actor is started again: the wait doubles from failure to failure up to a cap, with
// jitter, so that actors that failed together do not restart together.
import type { Rng } from './rng.ts'

/** After `quietMs` without a failure the next one counts as the first. */
export type RestartPolicy = Readonly<{ firstMs: number; maxMs: number; quietMs: number }>
export const restartDefault: RestartPolicy = { firstMs: 250, maxMs: 60_000, quietMs: 60_000 }

/** Returns between half and all of the doubled wait. @param failures failures in a row before this one. */
export function backOffMs(policy: RestartPolicy, failures: number, random: Pick<Rng, 'next'>): number {
  return Math.min(policy.maxMs, policy.firstMs * 2 ** failures) * (0.5 + random.next() / 2)
}
