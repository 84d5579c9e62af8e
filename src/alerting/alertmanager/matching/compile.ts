// Compiles matchers as Alertmanager does. Its `.` matches no line break, while that of PromQL does.
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatcher, type CompiledMatcher } from '../../../core/model/matching.ts'
import { compileRegex } from '../../../core/model/regex.ts'

/** @throws PromhiveError BAD_REQUEST if the pattern is invalid. */
export function compileAlertMatcher(matcher: Matcher): CompiledMatcher {
  const compiled = compileMatcher(matcher)
  // A matcher with a finite list of values, such as `="a"` or `=~"a|b"`, has no `.` that could differ
  if (compiled.setMatches !== null) return compiled
  // Both dialects agree on values without a line break, so these keep the fast paths of PromQL's matchers.
  const matches = (value: string): boolean => {
    if (!value.includes('\n')) return compiled.matches(value)
    const matchesPattern = compileRegex(`^(?:${matcher.value})$`).test(value)
    return compiled.isNegative ? !matchesPattern : matchesPattern
  }
  // `isAllMatch` says that a matcher accepts every value. Here not even `=~".*"` does, because of line breaks.
  return { ...compiled, matches, isAllMatch: false }
}
