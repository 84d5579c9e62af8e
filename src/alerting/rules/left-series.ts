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
    // The rule's own values of `__name__`, `__type__`, `__unit__` and an alert's `alertname` are not those that it
    // writes
    if (!metadataLabels.has(name) && !(isAlert && (name === 'alertname' || value.includes('{{'))))
      matchers.push(equals(name, value))
  }
  return matchers
}

/**
 * Dates each marker one interval after the last sample of its series, as if the rule had run without interruption.
 * Rejects if the selection or the appender does.
 * @param left the hashes of the series to end.
 * @returns the hashes that must be tried again, because their series could not be read, or have later samples.
 */
export async function endLeftSeries(
  rule: Rule,
  left: ReadonlySet<number>,
  evaluation: CompleteEvaluation,
): Promise<Set<number>> {
  const { sampleMs, intervalMs, select, appender, signal } = evaluation
  const later = new Set<number>()
  for (const metric of rule.alerting === null ? [rule.options.name] : ['ALERTS', 'ALERTS_FOR_STATE']) {
    // While this node makes up for missed slots, the last sample may be in a later one
    const startMs = sampleMs - resolvedRetentionMs
    const endMs = sampleMs + resolvedRetentionMs
    const { labels, times, values, lacks } = await select(writtenMatchers(rule, metric), startMs, endMs, signal)
    // Some samples could not be read
    if (lacks !== undefined) return new Set(left)
    // A staleness marker is a special NaN, which only its bits tell from others
    const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
    // The indexes of the series to end that have no marker yet
    const open = [...labels.keys()].filter((i) => !isStaleAt(bits, i) && left.has(hashOf(labels[i]!)))
    for (const [lastMs, indexes] of Map.groupBy(open, (i) => times[i]!)) {
      if (lastMs >= sampleMs) {
        for (const i of indexes) later.add(hashOf(labels[i]!))
        continue
      }
      const series = indexes.map((i): WrittenSeries => ({ labels: labels[i]!, handle: appender.open(labels[i]!) }))
      // The last argument lets the storage accept the markers out of order. A successful write releases the handles.
      await writeStale(series, Math.min(lastMs + intervalMs, sampleMs), appender, resolvedRetentionMs).catch(
        (thrown: unknown) => {
          for (const { handle } of series) appender.release(handle)
          throw thrown
        },
      )
    }
  }
  return later
}
