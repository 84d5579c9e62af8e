// A node ends only series that it has written itself. If a series leaves the result of a rule while the group moves, nobody would end it:
// queries would show it for five more minutes,
// and a later node that cannot read all samples would take an alert that has ended for one that still fires.
import type { Appender } from '../model/appender.ts'
import { labelsKey } from '../model/labels.ts'
import type { Matcher } from '../model/matcher.ts'
import { isStaleAt } from '../model/staleness.ts'
import { resolvedRetentionMs } from './alerting-rule.ts'
import type { SelectLastFunction } from './querying.ts'
import { writeStale, type WrittenSeries } from './written-series.ts'

/** An evaluation that has read all samples, and has written its result. */
export type CompleteEvaluation = Readonly<{
  /** The time of the samples that it wrote. */
  sampleMs: number
  intervalMs: number
  /** Series whose last sample is older than this are left alone. */
  reachMs: number
  /** Whether the group writes the series with this labelsKey now. */
  isWritten: (key: string) => boolean
  select: SelectLastFunction
  appender: Appender
  signal: AbortSignal
}>

/**
 * Ends the matching series that the group wrote on another node and does not write any more.
 * Each marker gets the slot after the last sample, as on a lone node.
 * @returns false if this is to be done again: not all series could be read, or some have samples of later slots.
 *   Rejects as the selection and the appender do.
 */
export async function endLeftSeries(matchers: readonly Matcher[], evaluation: CompleteEvaluation): Promise<boolean> {
  const { sampleMs, intervalMs, reachMs, isWritten, select, appender, signal } = evaluation
  // while this node makes up for missed slots, the other node's last sample may be in a later one
  const { labels, times, values, lacks } = await select(matchers, sampleMs - reachMs, sampleMs + resolvedRetentionMs, signal)
  if (lacks !== undefined) return false
  const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
  // other groups and other servers may write series of the same name, but each group has slots of its own
  const isOfGroup = (i: number): boolean => (sampleMs - times[i]!) % intervalMs === 0
  const left = [...labels.keys()].filter((i) => isOfGroup(i) && !isStaleAt(bits, i) && !isWritten(labelsKey(labels[i]!)))
  const ended = left.filter((i) => times[i]! < sampleMs)
  for (const [lastMs, indexes] of Map.groupBy(ended, (i) => times[i]!)) {
    const series = indexes.map((i): WrittenSeries => ({ labels: labels[i]!, handle: appender.open(labels[i]!) }))
    await writeStale(series, lastMs + intervalMs, appender, resolvedRetentionMs).catch((thrown: unknown) => {
      for (const { handle } of series) appender.release(handle)
      throw thrown
    })
  }
  return ended.length === left.length
}
