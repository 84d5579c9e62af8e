// `tsdb create-blocks-from rules`: evaluates recording rules for past times through the API of a Prometheus.
// Source: prometheus cmd/promtool/rules.go.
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
import type { RecordingRuleOptions, RuleGroup } from '../../../alerting/rules/options.ts'
import { groupPhaseMs, slotBefore } from '../../../alerting/rules/slots.ts'
import { inOrder } from '../../../storage/offline/database.ts'
import { timeText } from './table.ts'
import { BackfillBlocks, type BackfillSeries, type CreateBlocksIo, type CreateBlocksOptions } from './create-blocks.ts'

export type CreateRulesOptions = CreateBlocksOptions &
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

export type CreateRulesIo = CreateBlocksIo &
  Readonly<{
    printError(line: string): void
    /** Asks `/api/v1/query_range`, which returns a matrix. Rejects with the error message. */
    queryRange(
      expr: string,
      startMs: number,
      endMs: number,
      stepMs: number,
    ): Promise<{ series: readonly RangeSeries[]; warnings: readonly string[] }>
  }>

/**
 * Skips alerting rules. Prints errors, and continues with the other rules. Returns whether there were none. Throws if
 * the range is empty.
 */
export async function createBlocksFromRules(
  groups: readonly RuleGroup[],
  options: CreateRulesOptions,
  io: CreateRulesIo,
): Promise<boolean> {
  if (options.startMs >= options.endMs) throw new PromhiveError('BAD_REQUEST', 'start time is not before end time')
  io.disk.makeDirectory(options.outputDirectory)
  let failures = 0
  for (const group of groups) {
    if (!options.quiet) io.printError(`processing group ${group.file};${group.name}`)
    for (const [i, rule] of group.rules.entries()) {
      if (rule.kind !== 'record') continue
      if (!options.quiet) io.printError(`processing rule ${i} ${rule.name}`)
      try {
        await importRule(group, rule, options, io)
      } catch (thrown) {
        failures++
        io.printError(`rule importer error: ${messageOf(thrown)}`)
      }
    }
  }
  if (failures > 0) io.printError('error importing rules')
  return failures === 0
}

async function importRule(
  group: RuleGroup,
  rule: RecordingRuleOptions,
  options: CreateRulesOptions,
  io: CreateRulesIo,
): Promise<void> {
  const intervalMs = group.intervalMs ?? options.evalIntervalMs
  const phaseMs = groupPhaseMs(group.file, group.name, intervalMs)
  const blocks = new BackfillBlocks({ ...options, quiet: true }, io)
  const startMs = Math.floor(options.startMs / 1000) * 1000
  const endMs = Math.floor(options.endMs / 1000) * 1000
  let hasHistograms = false
  for (
    let blockStart = Math.floor(startMs / blocks.blockMs) * blocks.blockMs;
    blockStart <= endMs;
    blockStart += blocks.blockMs
  ) {
    const from = Math.max(blockStart, startMs)
    let first = slotBefore(from, intervalMs, phaseMs)
    if (first < from) first += intervalMs
    const last = Math.min(blockStart + blocks.blockMs - 1, endMs)
    if (last < first) continue
    let response: Awaited<ReturnType<CreateRulesIo['queryRange']>>
    try {
      response = await io.queryRange(rule.expr, first, last, intervalMs)
    } catch (thrown) {
      throw new PromhiveError('UNAVAILABLE', `query range: ${messageOf(thrown)}`, {}, thrown)
    }
    for (const warning of response.warnings) io.printError(`Range query returned warnings. warnings=${warning}`)
    hasHistograms ||= response.series.some((series) => series.hasHistograms)
    blocks.write(recorded(rule, group, response.series))
    io.progress?.(() => `${rule.name}: ${response.series.length} series until ${timeText(last, true)}`)
  }
  // The query API shows the buckets of a native histogram, but not its schema
  if (hasHistograms)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot record the native histograms of ${rule.name}: only floats were written`,
    )
  if (blocks.written.length === 0)
    io.printError(`WARNING: ${rule.name} has no result in this time, so no block was written`)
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
    if (inOrder(columns).length === columns.length) continue
    throw new PromhiveError(
      'PROMQL_EXECUTION',
      `vector contains metrics with the same labelset after applying rule labels: ${printSeries(labels)}`,
    )
  }
  return [...out.values()]
}
