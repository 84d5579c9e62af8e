// Repeats the query of a rule that fails on duplicate series, on a server that receives remote write. A sender divides a scrape among
// requests, so a series with a changed label may arrive seconds before the staleness marker of its predecessor. The protocol does not say
// when a scrape is complete. `rule_query_offset` avoids this too, but delays all alerts all the time.
import { messageOf } from '../base/errors.ts'
import type { QueryFunction } from './querying.ts'

/** Together a little longer than senders hold samples back by default (`batch_send_deadline`). */
const pausesMs = [250, 750, 1_000, 2_000, 2_500]
const duplicateError = /found duplicate series|multiple matches for labels|metrics with the same labelset/
const failingMax = 10_000

export function withDuplicateRetries(query: QueryFunction, clock: Readonly<{ sleep(delayMs: number): Promise<void> }>): QueryFunction {
  /** Expressions for which waiting has not helped. Until they succeed, they fail at once, and do not hold up their groups. */
  const failing = new Set<string>()
  /** Evaluation times whose samples have had the whole wait to arrive. The other rules of the group do not wait for them again. */
  const awaitedTimes = new Set<number>()
  return async (...request) => {
    const [expr, timeMs, signal, , scope] = request
    // The same expression may fail for one tenant, and succeed for another
    const key = scope === undefined ? expr : JSON.stringify([expr, scope])
    for (let attempt = 0; ; attempt++) {
      try {
        const result = await query(...request)
        failing.delete(key)
        return result
      } catch (thrown) {
        if (!duplicateError.test(messageOf(thrown)) || failing.has(key) || signal.aborted) throw thrown
        if (attempt === pausesMs.length || awaitedTimes.has(timeMs)) {
          if (failing.size === failingMax) failing.clear()
          if (awaitedTimes.size === failingMax) awaitedTimes.clear()
          failing.add(key)
          awaitedTimes.add(timeMs)
          throw thrown
        }
        await clock.sleep(pausesMs[attempt]!)
      }
    }
  }
}
