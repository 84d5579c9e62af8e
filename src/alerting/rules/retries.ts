// Repeats the query of a rule whose problem usually ends within seconds. The rule is then evaluated late, but at its
// original timestamp. A problem that lasts delays its group only once, so that the later alerts of the group keep
// working.
import { PromhiveError, queryFailureOf } from '../../core/base/errors.ts'
import type { QueryFunction } from './querying.ts'

type Clock = Readonly<{ sleep(delayMs: number): Promise<void>; monotonicMs(): number }>
type RetryPolicy = Readonly<{
  isTransient: (thrown: unknown) => boolean
  /** Whether a result with `lacks`, for which some samples could not be read, is retried too. */
  retriesPartial: boolean
  /** The pause before the next attempt; undefined to give up. */
  pauseMs: (attempt: number, waitedMs: number) => number | undefined
}>

/** Together a little longer than senders hold samples back by default (`batch_send_deadline`). */
const duplicatePausesMs = [250, 750, 1_000, 2_000, 2_500]
const failoverPauseMs = 500
/** Longer than nodes take to notice that another one is down. */
const failoverWaitMsMax = 20_000

/**
 * Retries after an error about duplicate series, on a server that receives remote write. A sender divides a scrape
 * among requests, so a series with a changed label may arrive seconds before the staleness marker of its predecessor.
 * `rule_query_offset` avoids this too, but delays all alerts all the time.
 */
export const onDuplicates: RetryPolicy = {
  isTransient: (thrown) => queryFailureOf(thrown) === 'duplicateSeries',
  retriesPartial: false,
  pauseMs: (attempt) => duplicatePausesMs[attempt],
}

/** Retries during a failover in a hive. */
export const onUnavailable: RetryPolicy = {
  isTransient: (thrown) => thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE',
  retriesPartial: false,
  pauseMs: (_, waitedMs) => (waitedMs > failoverWaitMsMax ? undefined : failoverPauseMs),
}

/** Like `onUnavailable`, but also retries after a partial result, which recording rules cannot use. */
export const onIncomplete: RetryPolicy = { ...onUnavailable, retriesPartial: true }

/** The two sets in `withRetries` are cleared when they reach this size. */
const failingMax = 10_000

export function withRetries(query: QueryFunction, policy: RetryPolicy, clock: Clock): QueryFunction {
  /** Expressions for which waiting has not helped. Until they succeed, they fail at once. */
  const failing = new Set<string>()
  /** Evaluation times for which a rule has already waited in vain. The group's other rules then do not wait again. */
  const exhaustedTimes = new Set<number>()
  const giveUp = (key: string, timeMs: number): void => {
    if (failing.size === failingMax) failing.clear()
    if (exhaustedTimes.size === failingMax) exhaustedTimes.clear()
    failing.add(key)
    exhaustedTimes.add(timeMs)
  }

  return async (...request) => {
    const [expr, timeMs, signal, , scope] = request
    // The same expression may fail for one tenant, and succeed for another
    const key = scope === undefined ? expr : JSON.stringify([expr, scope])
    let firstFailureMs: number | undefined
    for (let attempt = 0; ; attempt++) {
      const result = query(...request)
      const hasProblem = await result.then(
        ({ lacks }) => policy.retriesPartial && lacks !== undefined,
        policy.isTransient,
      )
      if (!hasProblem) failing.delete(key)
      if (!hasProblem || failing.has(key) || signal.aborted) return result

      firstFailureMs ??= clock.monotonicMs()
      const pauseMs = policy.pauseMs(attempt, clock.monotonicMs() - firstFailureMs)
      if (pauseMs === undefined || exhaustedTimes.has(timeMs)) {
        giveUp(key, timeMs)
        return result
      }
      await clock.sleep(pauseMs)
    }
  }
}
