// Lets a selection pause while it tests a pattern on label values, of which there may be millions.
//
// During a pause, the worker applies records and serves other requests. Additions do no harm: blocks never change, and
// the head reads its posting lists after the last pause. But a removal closes blocks, and frees the numbers of series
// and label pairs for others. The selection is then aborted as soon as the pause ends, before it can read or cache
// anything, and starts over.
import { compileMatchers, type CompiledMatcher } from '../../../core/model/matching.ts'
import type { SelectQuery } from '../../../core/model/samples.ts'
import type { ReadView } from '../head/read-view.ts'

/** A match of a pattern costs as much as this many reads of samples. */
const workPerMatch = 16
/**
 * After this many attempts, a selection no longer pauses, so that frequent removals cannot starve a query. It can still
 * be cancelled.
 */
const pausingAttemptsMax = 2

class RemovedDuringPause extends Error {}

/**
 * Calls `select` with matchers that may pause, and again if data was removed during a pause. The query's `tick` counts
 * work, and pauses when there has been enough. A query without `tick` never pauses.
 * @param view counts removals; null if there are none during the query.
 */
export function selectWithPauses<T>(
  { matchers, tick }: SelectQuery,
  view: ReadView | null,
  select: (matchers: readonly CompiledMatcher[]) => T,
): T {
  const compiled = compileMatchers(matchers)
  if (tick === undefined) return select(compiled)

  for (let attempt = 0; ; attempt++) {
    const removalsAtStart = view?.removals
    const mayPause = attempt < pausingAttemptsMax
    const beforeMatch = (): void => {
      tick(workPerMatch, mayPause)
      if (view?.removals !== removalsAtStart) throw new RemovedDuringPause()
    }

    try {
      return select(compiled.map((matcher) => withPauses(matcher, beforeMatch)))
    } catch (thrown) {
      if (!(thrown instanceof RemovedDuringPause)) throw thrown
    }
  }
}

/** Adds `beforeMatch` to a matcher, unless it lists its values: these are looked up, not tested, and need no pauses. */
function withPauses(matcher: CompiledMatcher, beforeMatch: () => void): CompiledMatcher {
  if (matcher.setMatches !== null && !matcher.isNegative) return matcher
  const matches = (value: string): boolean => {
    beforeMatch()
    return matcher.matches(value)
  }
  return { ...matcher, matches }
}
