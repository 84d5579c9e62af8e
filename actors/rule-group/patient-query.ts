// Queries of rules in a hive. If samples cannot be read for a moment, rules wait, and are evaluated a little later, but for their own times. If this lasts longer,
// they fail at once, like those of a lone node.
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { QueryFunction } from '../../src/rules/querying.ts'

/** Longer than it takes nodes to notice that another one is gone. */
const patienceMs = 20_000
const againMs = 500

/** @param isWhole also waits if only some of the samples can be read, and returns these after a while. */
export function patientQuery(query: QueryFunction, clock: Clock, isWhole = false): QueryFunction {
  /** Shared by all rules: those of a group run one after the other, and must not each wait for the whole time. */
  let failingSinceMs = Infinity
  return async (expr, timeMs, signal, origin) => {
    for (;;) {
      try {
        const found = await query(expr, timeMs, signal, origin)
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
