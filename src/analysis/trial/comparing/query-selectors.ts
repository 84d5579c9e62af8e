// A trial runs Promhive beside a Prometheus. It compares a query in two ways: whether both engines give the same result
// on the samples of Prometheus, and whether its selectors find the same series in the storages of both servers. This
// file lists the selectors of each query, and combines the two verdicts.
import type { RuleGroupStatus } from '../../../../protocols/bus/status.ts'
import { isDifference, type Outcome } from '../../../../protocols/http/trial.ts'
import { allFeatures, parseExpr } from '../../../promql/parse/parse.ts'
import { selectorsOf } from '../../../alerting/rules/expression.ts'
import { exactName, usuallyEmpty } from '../../../alerting/rules/selectors/needs.ts'
import type { Selector } from '../../../alerting/rules/selectors/stored-series.ts'

/**
 * The selectors of each query, preceded by those of the recording rules that it reads. In a trial, such a rule also
 * reads samples that Prometheus stored before the trial began. If Promhive lacked one of its inputs, the rule's output
 * would not show that until its range had passed.
 */
export function selectorsByQuery(
  queries: readonly string[],
  groups: readonly RuleGroupStatus[],
): Map<string, Selector[]> {
  const recording = groups.flatMap(({ rules }) => rules.filter(({ kind }) => kind === 'recording'))
  const byName = Map.groupBy(recording, ({ name }) => name)

  const collect = (query: string, visited: Set<string>): Selector[] => {
    if (visited.has(query)) return []
    visited.add(query)

    const { expr } = parseExpr(query, allFeatures)
    const selectors = expr === null ? [] : selectorsOf(expr).map(({ matchers }) => matchers)
    const inputs = selectors
      .flatMap((matchers) => byName.get(exactName(matchers)) ?? [])
      .flatMap((rule) => collect(rule.query, visited))
    // Metrics such as ALERTS are left out, because they have series only while something is wrong
    return [...inputs, ...selectors.filter((matchers) => !usuallyEmpty.has(exactName(matchers)))]
  }
  return new Map(queries.map((query) => [query, collect(query, new Set())]))
}

/** A query is equal only if the engines agree, and each of its selectors finds the same series. */
export function combinedOutcome(engineOutcome: Outcome, selectorOutcomes: readonly Outcome[]): Outcome {
  // Both `different` and `version`, which a change between versions of Prometheus explains, are differences
  const difference = selectorOutcomes.find(isDifference)
  if (difference !== undefined) {
    if (!isDifference(engineOutcome)) return difference
    return {
      ...engineOutcome,
      verdict: difference.verdict === 'different' ? 'different' : engineOutcome.verdict,
      detail: `${difference.detail} The engines also differ. ${engineOutcome.detail}`,
      remedy: [difference.remedy, engineOutcome.remedy].join(' ').trim(),
    }
  }

  // A selector without series proves nothing. A counter of errors may appear only with the first error, and then under
  // another name on each server.
  const lacksMetric = selectorOutcomes.some(({ series: seriesCount }) => seriesCount === 0)
  const doubt = lacksMetric
    ? 'It reads a metric that neither server stores at present.'
    : selectorOutcomes.find(({ verdict }) => verdict === 'unknown')?.detail
  if (doubt === undefined || engineOutcome.verdict !== 'equal') return engineOutcome
  return { ...engineOutcome, verdict: 'unknown', detail: `The engines agree. ${doubt}` }
}
