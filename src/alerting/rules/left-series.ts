// Writes staleness markers for series left from an earlier run of a rule: its stored record lists them, but its result
// no longer has them. They vanished while the rule was moving between nodes or its server was down, and queries would
// otherwise show them for five more minutes.
import type { Appender } from '../../core/model/appender.ts'
import { metricNameLabel } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import { metadataLabels } from '../../core/model/metadata.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import { resolvedRetentionMs } from './alerting-rule.ts'
import type { SelectLastFunction } from './querying.ts'
import { hashOf } from './records.ts'
import type { Rule } from './rule-state.ts'
import { writeStale, type WrittenSeries } from './written-series.ts'

/** How far from an evaluation the last sample of a series is searched, and so how late its marker may be written. */
const searchRangeMs = resolvedRetentionMs

/** An evaluation that has read all samples, and has written its result at `sampleMs`. */
export type CompleteEvaluation = Readonly<{
  sampleMs: number
  intervalMs: number
  select: SelectLastFunction
  appender: Appender
  signal: AbortSignal
}>

/**
 * Selects all series of a metric that a rule may have written. Labels with templates are left out, because they differ
 * between alerts.
 */
export function writtenMatchers({ options, labels }: Pick<Rule, 'options' | 'labels'>, metric: string): Matcher[] {
  const isAlert = options.kind === 'alert'
  const matchers = [equals(metricNameLabel, metric), ...(isAlert ? [equals('alertname', options.name)] : [])]
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    const value = labels[i + 1]!
    // `__name__`, `__type__`, `__unit__` and an alert's `alertname` are overwritten, whatever the rule's labels say
    const isOverwritten = metadataLabels.has(name) || (isAlert && name === 'alertname')
    const isTemplate = isAlert && value.includes('{{')
    if (!isOverwritten && !isTemplate) matchers.push(equals(name, value))
  }
  return matchers
}

/**
 * Dates each marker one interval after the last sample of its series, as if the rule had run without interruption.
 * Rejects if the selection or the appender does.
 * @param leftoverHashes the hashes of the series to end.
 * @returns the hashes that must be tried again, because their series could not be read, or have later samples.
 */
export async function endLeftSeries(
  rule: Rule,
  leftoverHashes: ReadonlySet<number>,
  evaluation: CompleteEvaluation,
): Promise<Set<number>> {
  const { sampleMs, intervalMs, select, appender, signal } = evaluation
  const postponed = new Set<number>()
  const metrics = rule.alerting === null ? [rule.options.name] : ['ALERTS', 'ALERTS_FOR_STATE']
  for (const metric of metrics) {
    // The range includes later times, because this node may be catching up on missed evaluations
    const startMs = sampleMs - searchRangeMs
    const endMs = sampleMs + searchRangeMs
    const { labels, times, values, lacks } = await select(writtenMatchers(rule, metric), startMs, endMs, signal)
    // Some samples could not be read
    if (lacks !== undefined) return new Set(leftoverHashes)

    // A staleness marker is a special NaN, which only its bits tell from others
    const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
    // The indexes of the series to end that have no marker yet
    const openIndexes = [...labels.keys()].filter((i) => !isStaleAt(bits, i) && leftoverHashes.has(hashOf(labels[i]!)))
    for (const [lastMs, indexes] of Map.groupBy(openIndexes, (i) => times[i]!)) {
      if (lastMs >= sampleMs) {
        for (const i of indexes) postponed.add(hashOf(labels[i]!))
        continue
      }
      const series = indexes.map((i): WrittenSeries => ({ labels: labels[i]!, handle: appender.open(labels[i]!) }))
      const markerMs = Math.min(lastMs + intervalMs, sampleMs)
      const outOfOrderMs = searchRangeMs
      await writeStale(series, markerMs, appender, outOfOrderMs).catch((thrown: unknown) => {
        // `writeStale` releases the handles only if it succeeds
        for (const { handle } of series) appender.release(handle)
        throw thrown
      })
    }
  }
  return postponed
}
