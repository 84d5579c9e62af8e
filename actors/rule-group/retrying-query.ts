// Retries the queries of rules in a hive. If samples are briefly unavailable, as during a failover, a rule waits and is evaluated late, but
// at its original timestamp. If the outage lasts longer than `patienceMs`, queries fail without retries until one succeeds.
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { QueryFunction } from '../../src/rules/querying.ts'

/** Longer than it takes nodes to notice that another one is down. */
const patienceMs = 20_000
const againMs = 500

/** @param isWhole also retries if the result is partial, and returns the partial result when the time is up. */
export function retryingQuery(query: QueryFunction, clock: Clock, isWhole = false): QueryFunction {
  /** Shared by all rules: those of a group run one after the other, and must not each wait for the whole time. */
  let failingSinceMs = Infinity
  return async (expr, timeMs, signal, origin, scope) => {
    for (;;) {
      try {
        const found = await query(expr, timeMs, signal, origin, scope)
        if (!isWhole || found.lacks === undefined) {
          failingSinceMs = Infinity
          return found
        }
        const nowMs = clock.monotonicMs()
        failingSinceMs = Math.min(failingSinceMs, nowMs)
        if (signal.aborted || nowMs - failingSinceMs > patienceMs) return found
      } catch (thrown) {
        const nowMs = clock.monotonicMs()
        const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
        if (isUnavailable) failingSinceMs = Math.min(failingSinceMs, nowMs)
        if (!isUnavailable || signal.aborted || nowMs - failingSinceMs > patienceMs) throw thrown
      }
      await clock.sleep(againMs)
    }
  }
}
