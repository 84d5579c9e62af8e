// Finds the rules of a group that may read what an earlier rule of the group writes. In doubt, a rule counts as
// dependent.
import { metricNameLabel } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import { compileMatchers } from '../../core/model/matching.ts'
import type { Expr } from '../../promql/ast.ts'
import { nativeMatchers } from '../../promql/native-as-classic.ts'
import { nodesOf } from '../../promql/walk.ts'
import { selectorsOf } from './expression.ts'

export type DependentRule = Readonly<{ kind: 'record' | 'alert'; name: string; expr: Expr }>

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
    // The last alerting rule that the selector may read; −1 if it cannot select these metrics at all
    const alert =
      lastMatch(alertMetrics, selector, metricNameLabel) < 0 ? -1 : lastMatch(earlier.alert, selector, 'alertname')
    return Math.max(alert, lastMatch(earlier.record, selector, metricNameLabel))
  }
  return (rule, i) => {
    // info() reads series that no selector names
    let last = nodesOf(rule.expr).some((node) => node.kind === 'call' && node.func === 'info') ? i - 1 : -1
    for (const { name, matchers } of selectorsOf(rule.expr)) {
      const own =
        name === ''
          ? matchers
          : [equals(metricNameLabel, name), ...matchers.filter((one) => one.name !== metricNameLabel)]
      // A selector of classic histograms may also find native ones, which have another name
      for (const selector of [own, nativeMatchers(own)])
        if (selector !== null) last = Math.max(last, lastWriter(selector))
    }
    earlier[rule.kind].set(rule.name, i)
    return last
  }
}

/** The highest index of the names that the selector accepts as a value of `label`; −1 if there is none. */
function lastMatch(indexes: ReadonlyMap<string, number>, selector: readonly Matcher[], label: string): number {
  const own = selector.filter(({ name }) => name === label)
  // Generated groups have thousands of rules, so an exact name is looked up
  const exact = own.find(({ kind }) => kind === '=')
  if (exact !== undefined) return indexes.get(exact.value) ?? -1
  const matchers = compileMatchers(own)
  let last = -1
  for (const [name, index] of indexes)
    if (index > last && matchers.every((matcher) => matcher.matches(name))) last = index
  return last
}
