// Retries the queries of rules in a hive. If samples are briefly unavailable, as during a failover, a rule waits and is evaluated late, but
// at its original timestamp. If the outage lasts longer than `patienceMs`, queries fail without retries until one succeeds.
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { BatchFunction, QueryFunction } from '../../src/rules/querying.ts'
import type { Reads } from '../../src/rules/owner.ts'

/** Longer than it takes nodes to notice that another one is down. */
const patienceMs = 20_000
const againMs = 500

/** A batch is not retried, because its queries then run alone. Its success ends an outage, like that of any query. */
export function retryingReads(query: QueryFunction, batch: BatchFunction | undefined, clock: Clock): Omit<Reads, 'selectLast'> {
  const [ofAny, ofWhole] = [{ sinceMs: Infinity }, { sinceMs: Infinity }]
  const noting: BatchFunction = async (...request) => {
    const vectors = await batch!(...request)
    if (vectors.length > 0) ofAny.sinceMs = ofWhole.sinceMs = Infinity
    return vectors
  }
  return {
    query: retryingQuery(query, clock, false, ofAny),
    wholeQuery: retryingQuery(query, clock, true, ofWhole),
    ...(batch && { batch: noting }),
  }
}

/**
 * @param isWhole also retries if the result is partial, and returns the partial result when the time is up.
 * @param outage is shared by all rules: those of a group run one after the other, and must not each wait for the whole time.
 */
export function retryingQuery(query: QueryFunction, clock: Clock, isWhole = false, outage = { sinceMs: Infinity }): QueryFunction {
  return async (expr, timeMs, signal, origin, scope) => {
    for (;;) {
      try {
        const found = await query(expr, timeMs, signal, origin, scope)
        if (!isWhole || found.lacks === undefined) {
          outage.sinceMs = Infinity
          return found
        }
        const nowMs = clock.monotonicMs()
        outage.sinceMs = Math.min(outage.sinceMs, nowMs)
        if (signal.aborted || nowMs - outage.sinceMs > patienceMs) return found
      } catch (thrown) {
        const nowMs = clock.monotonicMs()
        const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
        if (isUnavailable) outage.sinceMs = Math.min(outage.sinceMs, nowMs)
        if (!isUnavailable || signal.aborted || nowMs - outage.sinceMs > patienceMs) throw thrown
      }
      await clock.sleep(againMs)
    }
  }
}
