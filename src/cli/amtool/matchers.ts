// Reads matchers and labels from the command line. If the first word has no operator, it is the name of an alert.
import { readMatcher } from '../../alerting/alertmanager/matching/matchers.ts'
import type { MatcherMode } from '../../alerting/alertmanager/matching/matchers.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'

const operator = /=|!~/

/** Converts the words to filters for the API. */
export function filtersOf(words: readonly string[], mode: MatcherMode): string[] {
  const [first, ...others] = words
  if (first === undefined) return []
  const read = readMatcher(first, mode)
  // `matchers` is null if the word does not parse as a matcher
  if (read.matchers !== null) return [first, ...others]
  // An invalid matcher must not be used as a name: a silence for an alert with this name would have no effect
  if (operator.test(first)) throw new PromhiveError('BAD_REQUEST', read.problem)
  return [`alertname=${quote(first)}`, ...others]
}

export function matchersOf(words: readonly string[], mode: MatcherMode): Matcher[] {
  return filtersOf(words, mode).map((word) => oneMatcher(word, mode))
}

function oneMatcher(word: string, mode: MatcherMode): Matcher {
  const read = readMatcher(word, mode)
  if (read.matchers === null) throw new PromhiveError('BAD_REQUEST', read.problem)
  return read.matchers[0]!
}

/**
 * Converts `name=value` words to a label set.
 * @param what name of the set for error messages: `labels`, `annotations`.
 */
export function pairsOf(words: readonly string[], mode: MatcherMode, what: string): Record<string, string> {
  return Object.fromEntries(
    words.map((word) => {
      const { name, value, kind } = oneMatcher(word, mode)
      if (kind !== '=') throw new PromhiveError('BAD_REQUEST', `${what} must be specified as key=value pairs`)
      return [name, value]
    }),
  )
}
