// Makes blocks from the results of a recording rule at past times. Source: prometheus cmd/promtool/rules.go.
import type { RecordingRuleOptions, RuleGroup } from '../../../alerting/rules/options.ts'
import { groupPhaseMs, slotBefore } from '../../../alerting/rules/slots.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import {
  labelPairs,
  labelsFrom,
  labelsKey,
  metricNameLabel,
  printSeries,
  type Labels,
} from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import { inOrder } from '../database.ts'
import { BackfillBlocks, type BackfillDependencies, type BackfillOptions, type BackfillSeries } from './blocks.ts'

export type RuleBackfillOptions = BackfillOptions &
  Readonly<{
    /** Start and end are rounded to whole seconds. */
    startMs: number
    endMs: number
    /** --eval-interval, for groups that do not set an interval. */
    evalIntervalMs: number
  }>

/** A series in the result of a range query. */
export type RangeSeries = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  hasHistograms: boolean
}>

type RangeResponse = { series: readonly RangeSeries[]; warnings: readonly string[] }

export type RuleBackfillDependencies = BackfillDependencies &
  Readonly<{
    /** Asks `/api/v1/query_range`, which returns a matrix. Rejects with the error message. */
    queryRange(expr: string, startMs: number, endMs: number, stepMs: number): Promise<RangeResponse>
    onWarning(warning: string): void
    /** The result until this time is written. */
    onWritten(series: number, untilMs: number): void
  }>

/** Returns the blocks. Throws if a query fails, or if its result cannot be stored in full. */
export async function backfillRule(
  group: RuleGroup,
  rule: RecordingRuleOptions,
  options: RuleBackfillOptions,
  deps: RuleBackfillDependencies,
): Promise<BlockMeta[]> {
  const intervalMs = group.intervalMs ?? options.evalIntervalMs
  // The offset of the group's evaluations within the interval, so that samples get the times that a server would use
  const phaseMs = groupPhaseMs(group.file, group.name, intervalMs)
  const blocks = new BackfillBlocks(options, deps)
  const startMs = Math.floor(options.startMs / 1000) * 1000
  const endMs = Math.floor(options.endMs / 1000) * 1000

  // Each block is filled by one range query
  const { blockMs } = blocks
  const firstBlockStartMs = Math.floor(startMs / blockMs) * blockMs
  let hasHistograms = false
  for (let blockStartMs = firstBlockStartMs; blockStartMs <= endMs; blockStartMs += blockMs) {
    const fromMs = Math.max(blockStartMs, startMs)
    // The first scheduled evaluation at or after `fromMs`
    let firstMs = slotBefore(fromMs, intervalMs, phaseMs)
    if (firstMs < fromMs) firstMs += intervalMs
    const lastMs = Math.min(blockStartMs + blockMs - 1, endMs)
    if (lastMs < firstMs) continue

    let response: RangeResponse
    try {
      response = await deps.queryRange(rule.expr, firstMs, lastMs, intervalMs)
    } catch (thrown) {
      throw new PromhiveError('UNAVAILABLE', `query range: ${messageOf(thrown)}`, {}, thrown)
    }

    for (const warning of response.warnings) deps.onWarning(warning)
    hasHistograms ||= response.series.some((series) => series.hasHistograms)
    blocks.write(withRuleLabels(rule, group, response.series))
    deps.onWritten(response.series.length, lastMs)
  }

  // The query API shows the buckets of a native histogram, but not its schema
  if (hasHistograms)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot record the native histograms of ${rule.name}: only floats were written`,
    )
  return blocks.written
}

/** Adds the name and labels of the rule to the series in a query result. Throws if two of them then collide. */
function withRuleLabels(
  rule: RecordingRuleOptions,
  group: RuleGroup,
  response: readonly RangeSeries[],
): BackfillSeries[] {
  const seriesByKey = new Map<string, BackfillSeries>()
  const addedLabels = [...labelPairs(group.labels), ...labelPairs(rule.labels)]
  for (const { labels, times, values } of response) {
    const finalLabels = labelsFrom([...labelPairs(labels), ...addedLabels, [metricNameLabel, rule.name] as const])
    const key = labelsKey(finalLabels)
    const series = seriesByKey.get(key) ?? { labels: finalLabels, columns: new SampleColumns(times.length) }
    seriesByKey.set(key, series)
    times.forEach((time, i) => series.columns.push(time, values[i]!))
  }

  for (const { labels, columns } of seriesByKey.values()) {
    // `inOrder` drops samples with the same time, which only colliding series have
    if (inOrder(columns).length === columns.length) continue
    throw new PromhiveError(
      'PROMQL_EXECUTION',
      `vector contains metrics with the same labelset after applying rule labels: ${printSeries(labels)}`,
    )
  }
  return [...seriesByKey.values()]
}
