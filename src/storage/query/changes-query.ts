// The query for "what changed" (src/promql/changes/). It plans a range selector for each of its selectors, so
// it reads what any query reads, within the same limits. But its leaves return profiles instead of samples, and the
// coordinator ranks these instead of evaluating an expression.
import type { Changes, SeriesChange } from '../../../protocols/http/changes.ts'
import type { Steps } from '../../core/base/steps.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import type { JsonBytes } from '../../core/model/json-bytes.ts'
import { labelsToObject, metricNameLabel, withoutLabels, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import { comparisonOf, endOfStep, type Comparison } from '../../promql/changes/comparison.ts'
import { commonLabels, groupsOf } from '../../promql/changes/grouping.ts'
import { asSeriesSet } from '../../promql/changes/older-results.ts'
import { profileSteps, type Profiles } from '../../promql/changes/profiles.ts'
import { rankingSteps, type Change } from '../../promql/changes/ranking.ts'
import type { Budget, LeafResult, Plan } from '../../promql/engine.ts'
import { withDefaults } from '../../promql/external-labels.ts'
import { printMatcher } from '../../promql/print.ts'
import type { RankingRequest, QueryRequest } from '../shards/shared/query-protocol.ts'

const everySeries: readonly Matcher[] = [{ name: metricNameLabel, kind: '=~', value: '.+' }]
/** Leaves out the series of alerts. Of a histogram's buckets, it keeps the last, which stands for a missing count. */
const comparedSeries: readonly Matcher[] = [
  { name: metricNameLabel, kind: '!~', value: 'ALERTS|ALERTS_FOR_STATE' },
  matcherOfValues('le', ['', '+Inf']),
]
/** The memory of an entry of the response, as objects and as text: for each of its values, and for each label text. */
const bytesPerValue = 64
const bytesPerLabelText = 128

type ChangesInput = Omit<RankingRequest, 'comparison'> & Pick<Comparison, 'startMs' | 'endMs' | 'baselineMs'>

/** What makes an instant query one for changes. */
export function changesQuery(
  input: ChangesInput,
): Readonly<{ query: string; timeMs: number; ranking: RankingRequest }> {
  const ranking = { selectors: input.selectors, isGrouped: input.isGrouped, comparison: comparisonOf(input) }
  return { query: ['# What changed', ...changesSelectors(ranking)].join('\n'), timeMs: input.endMs, ranking }
}

/** The range selectors that the query reads, as PromQL. */
function changesSelectors({ selectors, comparison }: RankingRequest): string[] {
  const rangeMs = comparison.endMs - comparison.startMs + comparison.baselineMs
  return (selectors.length === 0 ? [everySeries] : selectors).map((selector) => {
    const matchers = [...selector, ...comparedSeries].map((matcher) => printMatcher(matcher))
    return `{${matchers.join(', ')}}[${rangeMs}ms]`
  })
}

/** One plan with the leaves of all selectors. Its root is never evaluated. */
export function changesPlan(ranking: RankingRequest, planOf: (query: string) => Plan): Plan {
  const plans = changesSelectors(ranking).map(planOf)
  const leaves = plans
    .flatMap((plan) => plan.leaves)
    .map((planned) => ({ ...planned, leaf: { ...planned.leaf, comparison: ranking.comparison } }))
  return { ...plans[0]!, leaves, stages: [[...leaves.keys()]] }
}

export function* changesSteps(
  { limit, external }: QueryRequest,
  { comparison, isGrouped }: RankingRequest,
  results: readonly LeafResult[],
  budget: Budget,
): Steps<Changes> {
  const profiles: Profiles[] = results.flatMap((result) => result.profiles ?? [])
  for (const { raw } of results)
    if (raw !== null) profiles.push(yield* profileSteps(asSeriesSet(raw), comparison, new Float64Array(1), budget))

  const changes = yield* rankingSteps(profiles, comparison, budget)
  const groups = isGrouped ? groupsOf(changes) : changes.map((change) => [change])

  const externalLabels = external === undefined ? [] : withoutLabels(external.labels, new Set(external.hidden))
  const shown = (labels: Labels): Record<string, string> => labelsToObject(withDefaults(labels, externalLabels))
  const result: SeriesChange[] = []
  for (const group of limit === 0 ? groups : groups.slice(0, limit)) {
    const change = group[0]!
    budget.reserve(comparison.steps * bytesPerValue + change.labels.length * bytesPerLabelText)
    const entry = { metric: shown(change.labels), ...figuresOf(change) }
    result.push(
      group.length === 1 ? entry : { ...entry, group: { series: group.length, labels: shown(commonLabels(group)) } },
    )

    budget.tick(comparison.steps * bytesPerValue)
    if (budget.takePause()) yield
  }

  return {
    result,
    total: groups.length,
    compared: profiles.reduce((sum, { compared }) => sum + compared, 0),
    startMs: comparison.startMs,
    endMs: comparison.endMs,
    baselineMs: comparison.baselineMs,
    timesMs: Array.from({ length: comparison.steps }, (_, step) => endOfStep(comparison, step)),
  }
}

/** Writes one entry at a time, because all of them may be too long for a string. */
export function* changesJsonSteps({ result, ...rest }: Changes, out: JsonBytes, budget: Budget): Steps<void> {
  out.ascii(`${JSON.stringify(rest).slice(0, -1)},"result":[`)
  for (const [i, entry] of result.entries()) {
    const bytes = utf8Bytes(`${i === 0 ? '' : ','}${JSON.stringify(entry)}`)
    out.raw(bytes, 0, bytes.length)
    budget.tick(bytes.length)
    if (budget.takePause()) yield
  }
  out.ascii(']}')
}

function figuresOf({ score, before, during, quantity, presence, levels }: Change): Omit<SeriesChange, 'metric'> {
  const values = Array.from(levels, (level) => (Number.isNaN(level) ? null : level))
  return { score, before, during, quantity, presence, values }
}
