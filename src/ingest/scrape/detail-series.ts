// The series in which a scrape reports what Prometheus does not: why it has failed, and the settings of its target.
import { formerNameMetric } from '../../../protocols/http/targets/changed-targets.ts'
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import {
  labelPairs,
  labelsFromObject,
  labelsKey,
  labelValue,
  mergeLabels,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import { settingLabels } from '../../core/model/targets/setting-labels.ts'
import { infoLabels, targetMetrics, thresholdLabel } from '../../core/model/targets/target-series.ts'
import type { BatchBuilder } from './batch.ts'
import { reportLabels } from './sample-labels.ts'
import type { Target } from './target.ts'

/** `cause` is '' if the scrape has succeeded. `isWanted`: whether rules of this server read such series. */
export type ScrapeDetails = Readonly<{ target: Target; jobIntervalMs: number; cause: string; isWanted: boolean }>
type Sample = Readonly<{ labels: Labels; value: number }>

/** From this interval on, a single success could outlast the usual `keep_firing_for` of a minute. */
const longIntervalMs = 45_000
const isExemptFromSeriesLimits = true

/** A setting that is not valid has no effect, so the target keeps the alerts that all others have. */
function samplesOf({ target, jobIntervalMs, cause, isWanted }: ScrapeDetails): Sample[] {
  const { labels, allLabels, intervalMs, timeoutMs } = target
  const hasOwnLabels = [...labelPairs(allLabels)].some(([name]) => name.startsWith('__promhive_'))
  if (!isWanted && !hasOwnLabels) return []

  const samples: Sample[] = []
  const add = (name: string, value: number, ownLabels = labels): void =>
    void samples.push({ labels: reportLabels(name, ownLabels), value })
  add(targetMetrics.interval, intervalMs / 1000)
  if (cause !== '') add(targetMetrics.cause, 1, withLabel(labels, 'cause', cause))

  for (const [index, { job, instance, untilMs }] of formerNamesOf(allLabels).entries()) {
    // The changes are numbered, because a target may have had one name twice
    const former = labelsFromObject({ change: String(index + 1), former_instance: instance, former_job: job })
    add(formerNameMetric, untilMs / 1000, mergeLabels(labels, former))
  }

  const hasLongInterval = intervalMs > jobIntervalMs || intervalMs >= longIntervalMs
  const info = [
    [infoLabels.downAfter, labelValue(allLabels, settingLabels.downAfter)],
    [infoLabels.severity, labelValue(allLabels, settingLabels.severity)],
    [infoLabels.resultGap, hasLongInterval ? printDuration(intervalMs + timeoutMs) : ''],
  ] as const
  const withInfo = info.reduce((all, [name, value]) => withLabel(all, name, value), labels)
  if (info.some(([, value]) => value !== '')) add(targetMetrics.info, 1, withInfo)

  const addThreshold = (name: string, value: number): void =>
    add(name, value, withLabel(labels, thresholdLabel, String(value)))
  const slowAbove = parseDuration(labelValue(allLabels, settingLabels.slowAbove))
  if (slowAbove.problem === null) addThreshold(targetMetrics.slowAbove, slowAbove.ms / 1000)
  for (const setting of ['diskPercent', 'memoryPercent', 'cpuPercent'] as const) {
    const percent = Number(labelValue(allLabels, settingLabels[setting]))
    if (percent >= 1 && percent <= 100) addThreshold(targetMetrics[setting], Number((percent / 100).toPrecision(10)))
  }
  return samples
}

const areEqual = (a: ScrapeDetails, b: ScrapeDetails): boolean =>
  a.target === b.target && a.jobIntervalMs === b.jobIntervalMs && a.cause === b.cause && a.isWanted === b.isWanted

export class DetailSeries {
  readonly #appender: Appender
  /** What `#live` was made from; null while the series have ended. */
  #details: ScrapeDetails | null = null
  /** By the key of their labels. */
  #live = new Map<string, Readonly<{ handle: SeriesHandle; value: number }>>()
  /** Series whose staleness markers may still be in a batch. */
  #ended: SeriesHandle[] = []

  constructor(appender: Appender) {
    this.#appender = appender
  }

  /** Adds the samples, and ends the series that no longer apply. `releaseEnded` must follow the batch's append. */
  push(batch: BatchBuilder, details: ScrapeDetails): void {
    if (this.#details === null || !areEqual(details, this.#details)) this.#replace(batch, samplesOf(details))
    this.#details = details
    for (const { handle, value } of this.#live.values()) batch.push(handle, value)
  }

  /** Ends all series. `releaseEnded` must follow the batch's append. */
  markStale(batch: BatchBuilder): void {
    this.#replace(batch, [])
    this.#details = null
  }

  #replace(batch: BatchBuilder, samples: readonly Sample[]): void {
    const previous = this.#live
    this.#live = new Map()
    for (const { labels, value } of samples) {
      const key = labelsKey(labels)
      const handle = previous.get(key)?.handle ?? this.#appender.open(labels, isExemptFromSeriesLimits)
      this.#live.set(key, { handle, value })
      previous.delete(key)
    }

    for (const { handle } of previous.values()) {
      batch.pushStale(handle)
      this.#ended.push(handle)
    }
  }

  releaseEnded(): void {
    for (const handle of this.#ended.splice(0)) this.#appender.release(handle)
  }

  release(): void {
    this.releaseEnded()
    for (const { handle } of this.#live.values()) this.#appender.release(handle)
    this.#live.clear()
  }
}
