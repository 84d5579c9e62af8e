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

export type RuleBackfillDependencies = BackfillDependencies &
  Readonly<{
    /** Asks `/api/v1/query_range`, which returns a matrix. Rejects with the error message. */
    queryRange(
      expr: string,
      startMs: number,
      endMs: number,
      stepMs: number,
    ): Promise<{ series: readonly RangeSeries[]; warnings: readonly string[] }>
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
  let hasHistograms = false
  for (
    let blockStart = Math.floor(startMs / blocks.blockMs) * blocks.blockMs;
    blockStart <= endMs;
    blockStart += blocks.blockMs
  ) {
    const from = Math.max(blockStart, startMs)
    // The first scheduled evaluation at or after `from`
    let first = slotBefore(from, intervalMs, phaseMs)
    if (first < from) first += intervalMs
    const last = Math.min(blockStart + blocks.blockMs - 1, endMs)
    if (last < first) continue
    let response: Awaited<ReturnType<RuleBackfillDependencies['queryRange']>>
    try {
      response = await deps.queryRange(rule.expr, first, last, intervalMs)
    } catch (thrown) {
      throw new PromhiveError('UNAVAILABLE', `query range: ${messageOf(thrown)}`, {}, thrown)
    }
    for (const warning of response.warnings) deps.onWarning(warning)
    hasHistograms ||= response.series.some((series) => series.hasHistograms)
    blocks.write(recorded(rule, group, response.series))
    deps.onWritten(response.series.length, last)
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
function recorded(rule: RecordingRuleOptions, group: RuleGroup, response: readonly RangeSeries[]): BackfillSeries[] {
  const out = new Map<string, BackfillSeries>()
  const own: [string, string][] = []
  for (const pairs of [group.labels, rule.labels])
    for (let i = 0; i < pairs.length; i += 2) own.push([pairs[i]!, pairs[i + 1]!])
  for (const { labels, times, values } of response) {
    const named = labelsFrom([...labelPairs(labels), ...own, [metricNameLabel, rule.name] as const])
    const key = labelsKey(named)
    const series = out.get(key) ?? { labels: named, columns: new SampleColumns(times.length) }
    out.set(key, series)
    times.forEach((time, i) => series.columns.push(time, values[i]!))
  }
  for (const { labels, columns } of out.values()) {
    // `inOrder` drops samples with the same time, which only colliding series have
    if (inOrder(columns).length === columns.length) continue
    throw new PromhiveError(
      'PROMQL_EXECUTION',
      `vector contains metrics with the same labelset after applying rule labels: ${printSeries(labels)}`,
    )
  }
  return [...out.values()]
}
