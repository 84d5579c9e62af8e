// Reads matchers and labels from the command line. If the first word has no operator, it is the name of an alert.
import { readMatcher } from '../../alerting/alertmanager/matching/matchers.ts'
import type { MatcherMode } from '../../alerting/alertmanager/matching/matchers.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'

const operator = /=|!~/

/** Converts the words to the parameters `filter` of the API. */
export function filterParameters(words: readonly string[], mode: MatcherMode): (readonly [string, string])[] {
  return matcherTexts(words, mode).map((filter) => ['filter', filter])
}

/** Returns the words as texts of matchers, with `alertname=` before the name of an alert. */
export function matcherTexts(words: readonly string[], mode: MatcherMode): string[] {
  const [first, ...others] = words
  if (first === undefined) return []
  const parsed = readMatcher(first, mode)
  // `matchers` is null if the word does not parse as a matcher
  if (parsed.matchers !== null) return [first, ...others]
  // An invalid matcher must not be used as a name: a silence for an alert with this name would have no effect
  if (operator.test(first)) throw new PromhiveError('BAD_REQUEST', parsed.problem)
  return [`alertname=${quote(first)}`, ...others]
}

export function parseMatchers(words: readonly string[], mode: MatcherMode): Matcher[] {
  return matcherTexts(words, mode).map((word) => parseMatcher(word, mode))
}

function parseMatcher(word: string, mode: MatcherMode): Matcher {
  const parsed = readMatcher(word, mode)
  if (parsed.matchers === null) throw new PromhiveError('BAD_REQUEST', parsed.problem)
  return parsed.matchers[0]!
}

/**
 * Converts `name=value` words to a label set.
 * @param setName name of the set for error messages: `labels`, `annotations`.
 */
export function parsePairs(words: readonly string[], mode: MatcherMode, setName: string): Record<string, string> {
  return Object.fromEntries(
    words.map((word) => {
      const { name, value, kind } = parseMatcher(word, mode)
      if (kind !== '=') throw new PromhiveError('BAD_REQUEST', `${setName} must be specified as key=value pairs`)
      return [name, value]
    }),
  )
}
