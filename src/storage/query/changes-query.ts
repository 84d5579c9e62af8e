// The query behind "what changed" (src/promql/changes/). It plans a range selector for each of its selectors, so it
// uses the same sources and limits as every other query. But its leaves return profiles (summaries of each series)
// instead of samples, and the coordinator (the worker that combines the leaves) ranks the profiles instead of
// evaluating an expression.
import type { Changes, SeriesChange } from '../../../protocols/http/changes.ts'
import type { Steps } from '../../core/base/steps.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import type { JsonBytes } from '../../core/model/json-bytes.ts'
import { labelsToObject, labelValue, metricNameLabel, withoutLabels, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import { comparisonOf, endOfStep, type Comparison } from '../../promql/changes/comparison.ts'
import { declaredTypesOf, type Declaration } from '../../promql/changes/declared-types.ts'
import { commonLabels, groupsOf } from '../../promql/changes/grouping.ts'
import type { Profiles } from '../../promql/changes/profiles.ts'
import { rankingSteps, type Change } from '../../promql/changes/ranking.ts'
import { withReplacements } from '../../promql/changes/replacements.ts'
import type { Budget, LeafResult, Plan } from '../../promql/engine.ts'
import { withDefaults } from '../../promql/external-labels.ts'
import { printMatcher } from '../../promql/print.ts'
import type { RankingRequest, QueryRequest } from '../shards/shared/query-protocol.ts'

const everySeries: readonly Matcher[] = [{ name: metricNameLabel, kind: '=~', value: '.+' }]
const withoutAlerts: Matcher = { name: metricNameLabel, kind: '!~', value: 'ALERTS|ALERTS_FOR_STATE' }
/** Leaves out the buckets of classic histograms, except `+Inf`, which stands in for a missing `_count` series. */
const withoutBuckets = matcherOfValues('le', ['', '+Inf'])
/**
 * The size limit of the metric types that all leaves carry together, because the leaves must fit into one message
 * between nodes. That is enough for about 8,000 metrics.
 */
const typeCharactersMax = 400_000
/** The estimated memory of a response's entry, as objects and as text: per value, and per label name or value. */
const bytesPerValue = 64
const bytesPerLabelText = 128

type ChangesInput = Omit<RankingRequest, 'comparison' | 'profileOptions'> &
  Pick<Comparison, 'startMs' | 'endMs' | 'baselineMs'> &
  Readonly<{ declarations: readonly Declaration[]; comparesBuckets: boolean }>

/** Returns the fields that turn an instant query into a query for changes. */
export function changesQuery(
  input: ChangesInput,
): Readonly<{ query: string; timeMs: number; ranking: RankingRequest }> {
  const { selectors, isGrouped, lastTargets, comparesBuckets } = input
  const charactersPerLeaf = typeCharactersMax / Math.max(1, selectors.length)
  const types = declaredTypesOf(input.declarations, charactersPerLeaf)
  const profileOptions = { types, comparesBuckets }
  const ranking = { selectors, isGrouped, lastTargets, profileOptions, comparison: comparisonOf(input) }
  const query = ['# What changed', ...changesSelectors(ranking)].join('\n')
  return { query, timeMs: input.endMs, ranking }
}

/** The range selectors that the query reads, as PromQL. */
function changesSelectors({ selectors, comparison, profileOptions }: RankingRequest): string[] {
  const comparedSeries = profileOptions.comparesBuckets ? [withoutAlerts] : [withoutAlerts, withoutBuckets]
  const rangeMs = comparison.endMs - comparison.startMs + comparison.baselineMs
  return (selectors.length === 0 ? [everySeries] : selectors).map((selector) => {
    const matchers = [...selector, ...comparedSeries].map((matcher) => printMatcher(matcher))
    return `{${matchers.join(', ')}}[${rangeMs}ms]`
  })
}

/** One plan with the leaves of all selectors. Its root is never evaluated. */
export function changesPlan(ranking: RankingRequest, planQuery: (query: string) => Plan): Plan {
  const plans = changesSelectors(ranking).map(planQuery)
  const { comparison, profileOptions } = ranking
  const leaves = plans
    .flatMap((plan) => plan.leaves)
    .map((planned) => ({ ...planned, leaf: { ...planned.leaf, comparison, profileOptions } }))
  // A stage lists the indexes of the leaves that run together
  const onlyStage = [...leaves.keys()]
  return { ...plans[0]!, leaves, stages: [onlyStage] }
}

/** Ranks the series in the results of the leaves, and builds the response. A `limit` of 0 means all series. */
export function* changesSteps(
  { limit, external }: QueryRequest,
  { comparison, isGrouped, lastTargets }: RankingRequest,
  results: readonly LeafResult[],
  budget: Budget,
): Steps<Changes> {
  const profiles: Profiles[] = results.flatMap((result) => result.profiles ?? [])
  const changes = yield* rankingSteps(profiles, comparison, budget)
  // `withReplacements` merges a series that has ended with the one that replaces it, as after a change of a version
  const toGroups = (ranked: Change[]) =>
    isGrouped ? groupsOf(withReplacements(ranked)) : ranked.map((change) => [change])
  // The series of `lastTargets`, which belong to the monitoring itself, come after all others
  const isOfMonitoring = makeTargetTest(lastTargets)
  const ordinaryChanges = changes.filter((change) => !isOfMonitoring(change))
  const monitoringChanges = changes.filter(isOfMonitoring)
  const groups = [...toGroups(ordinaryChanges), ...toGroups(monitoringChanges)]

  const externalLabels = external === undefined ? [] : withoutLabels(external.labels, new Set(external.hidden))
  const responseLabels = (labels: Labels): Record<string, string> =>
    labelsToObject(withDefaults(labels, externalLabels))
  const result: SeriesChange[] = []
  const shownGroups = limit === 0 ? groups : groups.slice(0, limit)
  for (const group of shownGroups) {
    // The first series of a group represents it
    const change = group[0]!
    budget.reserve(comparison.steps * bytesPerValue + change.labels.length * bytesPerLabelText)
    const entry = {
      metric: responseLabels(change.labels),
      ...responseFields(change),
      ...(isOfMonitoring(change) && { isOfMonitoring: true }),
    }
    if (group.length === 1) result.push(entry)
    else result.push({ ...entry, group: { series: group.length, labels: responseLabels(commonLabels(group)) } })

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

function makeTargetTest(targets: RankingRequest['lastTargets']): (change: Change) => boolean {
  const byJob = Map.groupBy(targets, ({ job }) => job)
  return ({ labels }) => {
    const jobTargets = byJob.get(labelValue(labels, 'job'))
    if (jobTargets === undefined) return false
    return jobTargets.some(({ instance }) => instance === labelValue(labels, 'instance'))
  }
}

/** Writes the response as JSON, one entry at a time, because all entries together may be too long for a string. */
export function* changesJsonSteps({ result, ...otherFields }: Changes, out: JsonBytes, budget: Budget): Steps<void> {
  const withoutClosingBrace = JSON.stringify(otherFields).slice(0, -1)
  out.ascii(`${withoutClosingBrace},"result":[`)
  for (const [i, entry] of result.entries()) {
    const bytes = utf8Bytes(`${i === 0 ? '' : ','}${JSON.stringify(entry)}`)
    out.raw(bytes, 0, bytes.length)
    budget.tick(bytes.length)
    if (budget.takePause()) yield
  }
  out.ascii(']}')
}

function responseFields(change: Change): Omit<SeriesChange, 'metric'> {
  const { score, before, during, quantity, presence, levels, bound, replaced } = change
  const values = Array.from(levels, (level) => (Number.isNaN(level) ? null : level))
  return {
    score,
    before,
    during,
    quantity,
    presence,
    values,
    ...(bound !== undefined && { bound }),
    ...(replaced && { replaced: Object.fromEntries(replaced) }),
  }
}
