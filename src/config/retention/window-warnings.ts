// Warns of retention rules that remove samples which a recording or alerting rule still reads. The recording or
// alerting rule would not fail, but silently compute its result from a shorter window.
import type { RuleGroup } from '../../alerting/rules/options.ts'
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
type Reader = Readonly<{ name: string; reachMs: number }>

/**
 * At most one warning for each retention rule. Compares selectors instead of stored series, so that the warning comes
 * before any sample is lost.
 */
export function shortWindowWarnings(
  rules: readonly RetentionRule[],
  groups: readonly RuleGroup[],
  features: PromqlFeatures,
): string[] {
  if (rules.length === 0) return []
  // For each retention rule: the recording and alerting rules that read further back than it keeps
  const readers = rules.map((): Reader[] => [])
  for (const group of groups) {
    // A tenant's group reads only the series that have the labels of its `owner`
    const ofOwner = Array.from(labelPairs(group.owner ?? []), ([name, value]) => equals(name, value))
    for (const { name, expr: text } of group.rules) {
      const { expr } = parseExpr(text, features)
      for (const { matchers, reachMs } of expr === null ? [] : windowsOf(expr, group.queryOffsetMs ?? 0))
        for (const index of shorterRules(rules, { matchers: [...matchers, ...ofOwner], reachMs }))
          readers[index]!.push({ name, reachMs })
    }
  }

  return rules.flatMap(({ match, timeMs }, index) => {
    const [longest] = readers[index]!.toSorted((a, b) => b.reachMs - a.reachMs)
    if (longest === undefined) return []
    const others = new Set(readers[index]!.map(({ name }) => name)).size - 1
    return (
      `the rule for ${match === '' ? 'all series' : match} keeps ${printDuration(timeMs)}, but ${longest.name} may ` +
      `read ${printDuration(longest.reachMs)} of its series` +
      (others === 0 ? '' : ` (and ${others} more ${others === 1 ? 'rule reads' : 'rules read'} too far back)`)
    )
  })
}

/** @param outerMs how far back the ranges and offsets around the expression already reach. */
function windowsOf(expr: Expr, outerMs: number): Window[] {
  // A rule is an instant query, so `step()` and `range()` are 0. `true` allows negative offsets.
  const msOf = (duration: DurationExpr | null): number =>
    duration === null ? 0 : durationValue(duration, { stepMs: 0, rangeMs: 0 }, true).ms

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
    const both = [...matchers, ...rule.matchers]
    return !isContradictory(both) && !rules.slice(0, index).some((earlier) => selectsAllOf(earlier.matchers, both))
  }
  return rules.flatMap((rule, index) => (rule.timeMs < reachMs && mayApply(rule, index) ? index : []))
}

/** Whether no series can match, because one matcher accepts only a fixed set of values and others reject them all. */
function isContradictory(matchers: readonly Matcher[]): boolean {
  const compiled = compileMatchers(matchers)
  const passesAll = ({ name }: CompiledMatcher, value: string): boolean =>
    compiled.every((other) => other.name !== name || other.matches(value))
  return compiled.some((one) => !one.isNegative && one.setMatches?.every((value) => !passesAll(one, value)))
}
