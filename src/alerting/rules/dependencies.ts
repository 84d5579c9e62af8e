// Finds the rules of a group that may read what an earlier rule of the group writes. In doubt, a rule counts as
// dependent.
import { metricNameLabel } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import { compileMatchers } from '../../core/model/matching.ts'
import type { Expr, VectorSelector } from '../../promql/ast.ts'
import { nativeMatchers } from '../../promql/native-as-classic.ts'
import { nodesOf } from '../../promql/walk.ts'
import { selectorsOf } from './expression.ts'

export type DependentRule = Readonly<{ kind: 'record' | 'alert'; name: string; expr: Expr }>

/** Stands for "no rule". It is lower than every index, so that `Math.max` ignores it. */
const noIndex = -1

/**
 * The metrics that alerting rules write. It is a map only so that `lastMatch` can search it; the numbers do not matter.
 */
const alertMetrics = new Map(['ALERTS', 'ALERTS_FOR_STATE'].map((name, i) => [name, i]))

/**
 * Returns a function to call for each rule of the group in order. For a rule, it returns the index of the last earlier
 * rule whose series it may read, or −1.
 */
export function dependencyFinder(): (rule: DependentRule, index: number) => number {
  /** By name, the index of the last rule so far. */
  const earlier = { record: new Map<string, number>(), alert: new Map<string, number>() }
  const lastWriter = (selector: readonly Matcher[]): number => {
    const mayReadAlerts = lastMatch(alertMetrics, selector, metricNameLabel) !== noIndex
    const lastAlertingRule = mayReadAlerts ? lastMatch(earlier.alert, selector, 'alertname') : noIndex
    const lastRecordingRule = lastMatch(earlier.record, selector, metricNameLabel)
    return Math.max(lastAlertingRule, lastRecordingRule)
  }

  return (rule, index) => {
    // info() reads series that no selector names, so it depends on all earlier rules
    const callsInfo = nodesOf(rule.expr).some((node) => node.kind === 'call' && node.func === 'info')
    let last = callsInfo ? index - 1 : noIndex
    for (const selector of selectorsOf(rule.expr)) {
      const matchers = matchersWithName(selector)
      // A selector of classic histograms may also find native ones, which have another name
      for (const variant of [matchers, nativeMatchers(matchers)])
        if (variant !== null) last = Math.max(last, lastWriter(variant))
    }
    earlier[rule.kind].set(rule.name, index)
    return last
  }
}

/** If the selector has a metric name before its braces, that name is the only matcher for `__name__`. */
function matchersWithName({ name, matchers }: VectorSelector): readonly Matcher[] {
  if (name === '') return matchers
  return [equals(metricNameLabel, name), ...matchers.filter((matcher) => matcher.name !== metricNameLabel)]
}

/** The highest index of the names that the selector accepts as a value of `label`; `noIndex` if there is none. */
function lastMatch(indexes: ReadonlyMap<string, number>, selector: readonly Matcher[], label: string): number {
  const labelMatchers = selector.filter(({ name }) => name === label)
  // Generated groups have thousands of rules, so an exact name is looked up
  const exact = labelMatchers.find(({ kind }) => kind === '=')
  if (exact !== undefined) return indexes.get(exact.value) ?? noIndex
  const matchers = compileMatchers(labelMatchers)
  let last = noIndex
  for (const [name, index] of indexes)
    if (index > last && matchers.every((matcher) => matcher.matches(name))) last = index
  return last
}
