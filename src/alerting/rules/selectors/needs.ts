// Finds the selectors without whose series an expression has no result.
// A need is a tree of such selectors: `a / b` needs all of its parts, `a or b` needs any of them, and `absent(a)` needs
// nothing. The checks of rules use this to find rules that cannot fire.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { labelValue, metricNameLabel } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { Binary, DurationExpr, Expr, VectorSelector } from '../../../promql/ast.ts'
import { childrenOf } from '../../../promql/walk.ts'
import type { RuleOptions } from '../options.ts'

/** The length of a constant duration. Computed durations are rare, and count as 0. */
export const msOf = (duration: DurationExpr | null): number => (duration?.kind === 'constant' ? duration.ms : 0)

/** `reachMs`: how far its offsets and ranges reach into the past. */
export type SelectorNeed = Readonly<{ kind: 'selector'; matchers: readonly Matcher[]; reachMs: number }>
export type SeriesNeed = SelectorNeed | Readonly<{ kind: 'all' | 'any'; parts: readonly SeriesNeed[] }>

export const vanishedMetricsName = 'promhive_rule_metric_vanished'
export const blindSpotMetricName = 'promhive_blind_spot'

/** Metrics that have series only while something is wrong. */
export const usuallyEmpty: ReadonlySet<string> = new Set([
  'ALERTS',
  'ALERTS_FOR_STATE',
  vanishedMetricsName,
  blindSpotMetricName,
])
/** The need of an expression that can have a result without any series. */
const noNeed: SeriesNeed = { kind: 'all', parts: [] }

/**
 * With the value "false", this annotation says that the metrics of an alerting rule may be missing. With "vanished",
 * they may be missing unless they have vanished from targets that are still up.
 */
export const checkAnnotation = 'promhive_check_selectors'

export function areSelectorsChecked(rule: RuleOptions): boolean {
  return rule.kind === 'record' || labelValue(rule.annotations, checkAnnotation) !== 'false'
}

export function reportsOnlyVanished(rule: RuleOptions): boolean {
  return rule.kind !== 'record' && labelValue(rule.annotations, checkAnnotation) === 'vanished'
}

/** @param reachMs how far the enclosing expressions reach into the past. */
export function needOf(expr: Expr, reachMs = 0): SeriesNeed {
  switch (expr.kind) {
    case 'selector':
      // A selector with @ reads a fixed time, so it needs no current series
      if (expr.at !== null || usuallyEmpty.has(exactName(expr.matchers))) return noNeed
      return { kind: 'selector', matchers: expr.matchers, reachMs: reachMs + msOf(expr.offset) }
    case 'matrix':
      return needOf(expr.selector, reachMs + msOf(expr.range))
    case 'subquery':
      return expr.at === null ? needOf(expr.expr, reachMs + msOf(expr.range) + msOf(expr.offset)) : noNeed
    case 'binary':
      return needOfBinary(expr, needOf(expr.left, reachMs), needOf(expr.right, reachMs))
    case 'call':
      if (expr.func === 'absent' || expr.func === 'absent_over_time') return noNeed
      if (expr.func === 'info') return needOf(expr.args[0]!, reachMs)
  }

  const parts = childrenOf(expr).map((child) => needOf(child, reachMs))
  return parts.length === 1 ? parts[0]! : { kind: 'all', parts }
}

/** A side is optional if the operation has a result without it: with `or`, `unless`, or a `fill` value for the side. */
function needOfBinary({ op, matching }: Binary, left: SeriesNeed, right: SeriesNeed): SeriesNeed {
  const isLeftOptional = op === 'or' || (matching?.fillLeft ?? null) !== null
  const isRightOptional = op === 'or' || op === 'unless' || (matching?.fillRight ?? null) !== null
  if (isLeftOptional !== isRightOptional) return isLeftOptional ? right : left
  return { kind: isLeftOptional ? 'any' : 'all', parts: [left, right] }
}

/** How long a result can outlast the end of its series, besides the lookback; Infinity if it needs no series. */
export function outlastMsOf(need: SeriesNeed): number {
  if (need.kind === 'selector') return need.reachMs
  const partsMs = need.parts.map(outlastMsOf)
  return need.kind === 'all' ? smallest(partsMs) : largest(partsMs)
}

export function selectorNeeds(need: SeriesNeed): SelectorNeed[] {
  return need.kind === 'selector' ? [need] : need.parts.flatMap(selectorNeeds)
}

/**
 * The empty selectors that leave the expression without a result.
 * @param emptyOf describes an empty selector; it returns null for a selector that has series.
 */
export function unmet<T>(need: SeriesNeed, emptyOf: (selector: SelectorNeed) => T | null): T[] {
  if (need.kind === 'selector') {
    const empty = emptyOf(need)
    return empty === null ? [] : [empty]
  }
  const unmetByPart = need.parts.map((part) => unmet(part, emptyOf))
  const isSomePartMet = unmetByPart.some(({ length }) => length === 0)
  return need.kind === 'any' && isSomePartMet ? [] : unmetByPart.flat()
}

/** The metric name that the selector requires with `=`; '' if there is none. */
export function exactName(matchers: VectorSelector['matchers']): string {
  return matchers.find(({ name, kind }) => name === metricNameLabel && kind === '=')?.value ?? ''
}
