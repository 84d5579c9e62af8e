// Retention rules (--storage.retention.file): how long each series is kept. The first rule that matches a series
// decides, and a series without one has the general retention.
import { hourMs } from '../base/time/units.ts'
import { labelValue, type Labels } from './labels.ts'
import { matchersKey, type Matcher } from './matcher.ts'
import { compileMatchers, type CompiledMatcher } from './matching.ts'

export type RetentionRule = Readonly<{
  /** The selector as the user wrote it, for display. A rule for all series has '', and no matchers. */
  match: string
  matchers: readonly Matcher[]
  /** How long the samples of these series are kept. */
  timeMs: number
  /** Set if the server has added the rule (retention/extension.ts). It may exceed the general retention. */
  isExtension?: true
}>

export type RetentionRules = Readonly<{
  rules: readonly RetentionRule[]
  /** How long these rules must have been in force before they remove samples that earlier rules kept. */
  delayMs: number
}>

export const defaultDelayMs = 48 * hourMs

export const noRetentionRules: RetentionRules = { rules: [], delayMs: defaultDelayMs }

/** Equal for the same rules in the same order, whatever their quotes and spaces. Nodes of a hive compare it. */
export function rulesKey(rules: readonly RetentionRule[]): string {
  return JSON.stringify(rules.map(({ matchers, timeMs }) => [matchersKey(matchers), timeMs]))
}

/** Returns a function that gives the index of a series' rule, or null if the series has the general retention. */
export function ruleFinder(rules: readonly Pick<RetentionRule, 'matchers'>[]): (labels: Labels) => number | null {
  const compiled = rules.map(({ matchers }) => compileMatchers(matchers))
  return (labels) => {
    const index = compiled.findIndex((ruleMatchers) =>
      ruleMatchers.every((matcher) => matcher.matches(labelValue(labels, matcher.name))),
    )
    return index < 0 ? null : index
  }
}

/**
 * The rules that have matchers and precede a rule with a shorter time. The first match decides, so each of them may
 * keep series longer than that later rule would.
 */
export function longRules(rules: readonly RetentionRule[]): RetentionRule[] {
  return rules.filter(
    ({ matchers, timeMs }, i) => matchers.length > 0 && rules.slice(i).some((later) => later.timeMs < timeMs),
  )
}

/**
 * Whether every series that `inner` selects is also selected by `outer`. Regular expressions are not compared with each
 * other, so there may be false negatives.
 */
export function selectsAllOf(outer: readonly Matcher[], inner: readonly Matcher[]): boolean {
  const innerMatchers = compileMatchers(inner)
  return compileMatchers(outer).every(
    (wide) => wide.isAllMatch || innerMatchers.some((narrow) => implies(narrow, wide)),
  )
}

/** Whether every series that passes `narrow` certainly passes `wide`. */
function implies(narrow: CompiledMatcher, wide: CompiledMatcher): boolean {
  if (narrow.name !== wide.name) return false
  if (narrow.kind === wide.kind && narrow.value === wide.value) return true

  // `setMatches` is the finite list of values that a matcher accepts, or rejects if it is negative; else null
  const acceptedByNarrow = narrow.isNegative ? null : narrow.setMatches
  if (acceptedByNarrow !== null) return acceptedByNarrow.every(wide.matches)
  const rejectedByWide = wide.isNegative ? wide.setMatches : null
  return rejectedByWide !== null && !rejectedByWide.some(narrow.matches)
}

/**
 * A list of earlier sets of rules that keeps every sample. Until `delayMs` has passed after a change, a sample is
 * removed only if all earlier sets remove it too. This list has one set without rules, which removes nothing.
 */
export const keepEverything: readonly (readonly RetentionRule[])[] = [[]]
