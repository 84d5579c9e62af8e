// Warns of retention rules that remove samples which a recording or alerting rule still reads. The recording or
// alerting rule would not fail, but silently compute its result from a shorter window.
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { Steps } from '../../core/base/steps.ts'
import { printDuration } from '../../core/model/duration.ts'
import { labelPairs } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'
import { selectsAllOf, type RetentionRule } from '../../core/model/retention-rules.ts'
import type { DurationExpr, Expr, PromqlFeatures } from '../../promql/ast.ts'
import { durationValue } from '../../promql/duration-value.ts'
import { parseExpr } from '../../promql/parse/parse.ts'
import { childrenOf } from '../../promql/walk.ts'

/** A selector, and how far back it is read. */
type Window = Readonly<{ matchers: readonly Matcher[]; reachMs: number }>
/** A recording or alerting rule, and how far back it reads. */
type ReadingRule = Readonly<{ name: string; reachMs: number }>

/**
 * At most one warning for each retention rule. Compares selectors instead of stored series, so that the warning comes
 * before any sample is lost.
 */
export function* shortWindowWarnings(
  rules: readonly RetentionRule[],
  groups: readonly RuleGroup[],
  features: PromqlFeatures,
): Steps<string[]> {
  if (rules.length === 0) return []
  // For each retention rule: the recording and alerting rules that read further back than it keeps
  const readersByRule = rules.map((): ReadingRule[] => [])
  for (const group of groups) {
    // A tenant's group reads only the series that have the labels of its `owner`
    const ownerMatchers = Array.from(labelPairs(group.owner ?? []), ([name, value]) => equals(name, value))
    for (const { name, expr: text } of group.rules) {
      yield
      const { expr } = parseExpr(text, features)
      if (expr === null) continue
      for (const { matchers, reachMs } of windowsOf(expr, group.queryOffsetMs ?? 0)) {
        const window = { matchers: [...matchers, ...ownerMatchers], reachMs }
        for (const index of shorterRules(rules, window)) readersByRule[index]!.push({ name, reachMs })
      }
    }
  }

  return rules.flatMap((rule, index) => warningFor(rule, readersByRule[index]!) ?? [])
}

/** Names the reader that reaches furthest back, and counts the others. Null if there are no readers. */
function warningFor({ match, timeMs }: RetentionRule, readers: readonly ReadingRule[]): string | null {
  const [longest] = readers.toSorted((a, b) => b.reachMs - a.reachMs)
  if (longest === undefined) return null

  const warning =
    `the rule for ${match === '' ? 'all series' : match} keeps ${printDuration(timeMs)}, but ${longest.name} may ` +
    `read ${printDuration(longest.reachMs)} of its series`
  const otherCount = new Set(readers.map(({ name }) => name)).size - 1
  if (otherCount === 0) return warning
  return `${warning} (and ${otherCount} more ${otherCount === 1 ? 'rule reads' : 'rules read'} too far back)`
}

/** @param outerMs how far back the ranges and offsets around the expression already reach. */
function windowsOf(expr: Expr, outerMs: number): Window[] {
  // A rule is an instant query, so `step()` and `range()` are 0
  const instantQuery = { stepMs: 0, rangeMs: 0 }
  const mayBeNegative = true
  const msOf = (duration: DurationExpr | null): number =>
    duration === null ? 0 : durationValue(duration, instantQuery, mayBeNegative).ms

  switch (expr.kind) {
    case 'selector':
      return [{ matchers: expr.matchers, reachMs: outerMs + msOf(expr.offset) }]
    case 'matrix':
      return windowsOf(expr.selector, outerMs + msOf(expr.range))
    case 'subquery':
      return windowsOf(expr.expr, outerMs + msOf(expr.range) + msOf(expr.offset))
    default:
      return childrenOf(expr).flatMap((child) => windowsOf(child, outerMs))
  }
}

/** The indexes of the rules that may apply to a series of the window, and keep less than it needs. */
function shorterRules(rules: readonly RetentionRule[], { matchers, reachMs }: Window): number[] {
  if (rules.every(({ timeMs }) => timeMs >= reachMs)) return []

  // A series follows the first rule that matches it, so an earlier rule may take all the series in question
  const mayApply = (rule: RetentionRule, index: number): boolean => {
    const combinedMatchers = [...matchers, ...rule.matchers]
    if (isContradictory(combinedMatchers)) return false
    const earlierRules = rules.slice(0, index)
    return !earlierRules.some((earlier) => selectsAllOf(earlier.matchers, combinedMatchers))
  }
  return rules.flatMap((rule, index) => (rule.timeMs < reachMs && mayApply(rule, index) ? [index] : []))
}

/** Whether no series can match, because one matcher accepts only a fixed set of values and others reject them all. */
function isContradictory(matchers: readonly Matcher[]): boolean {
  const compiled = compileMatchers(matchers)
  const passesAll = ({ name }: CompiledMatcher, value: string): boolean =>
    compiled.every((other) => other.name !== name || other.matches(value))
  return compiled.some((matcher) => {
    // `setMatches` lists the values that a positive matcher accepts, if they are a fixed set
    if (matcher.isNegative || matcher.setMatches === null) return false
    return matcher.setMatches.every((value) => !passesAll(matcher, value))
  })
}
