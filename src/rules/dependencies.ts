// Finds the rules of a group that may read what an earlier rule of the group writes. In doubt, a rule counts as dependent.
import { metricNameLabel } from '../model/labels.ts'
import { equals, type Matcher } from '../model/matcher.ts'
import { compileMatchers } from '../model/matching.ts'
import type { Expr } from '../promql/ast.ts'
import { nativeMatchers } from '../promql/native-as-classic.ts'
import { nodesOf, selectorsOf } from './expression.ts'

export type DependentRule = Readonly<{ kind: 'record' | 'alert'; name: string; expr: Expr }>

/** For each rule, the index of the last earlier rule whose series it may read; −1 if there is none. */
export function lastDependencies(rules: readonly DependentRule[]): number[] {
  return rules.map(({ expr }, i) => {
    // info() reads series that no selector names
    if (nodesOf(expr).some((node) => node.kind === 'call' && node.func === 'info')) return i - 1
    const tests = selectorsOf(expr).flatMap(({ name, matchers }) => {
      const own = name === '' ? matchers : [equals(metricNameLabel, name), ...matchers.filter((one) => one.name !== metricNameLabel)]
      // A selector of classic histograms may also find native ones, which have another name
      return [own, nativeMatchers(own)].filter((selector) => selector !== null).map(readsFrom)
    })
    return rules.findLastIndex((other, j) => j < i && tests.some((reads) => reads(other)))
  })
}

function readsFrom(selector: readonly Matcher[]): (rule: DependentRule) => boolean {
  const testOf = (label: string): ((value: string) => boolean) => {
    const matchers = compileMatchers(selector.filter(({ name }) => name === label))
    return (value) => matchers.every((matcher) => matcher.matches(value))
  }
  const [isMetric, isAlert] = [testOf(metricNameLabel), testOf('alertname')]
  const readsAlerts = isMetric('ALERTS') || isMetric('ALERTS_FOR_STATE')
  return ({ kind, name }) => (kind === 'record' ? isMetric(name) : readsAlerts && isAlert(name))
}
