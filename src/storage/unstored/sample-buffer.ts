// Holds recent samples in the main thread's memory, by metric name, within a bound.
//
// When the bound is reached, it gives up in this order:
// 1. the metrics that no rule reads, the largest first;
// 2. the oldest samples, down to the last `keepMsMin`;
// 3. the metrics that rules read, the largest first.
//
// A metric is dropped as a whole, because a part of its series would give wrong sums. It stays dropped, and `select`
// names it, so that its absence is not taken for the end of its series.
import type { Selected, Selection, UnstoredSeries } from '../../../protocols/bus/unstored-samples.ts'
import { growTo } from '../../core/base/grow-column.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { SampleBatch, SeriesHandle } from '../../core/model/appender.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { labelsKey, labelValue, metricNameLabel, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { Scope } from '../../core/model/scope.ts'
import { isStale } from '../../core/model/staleness.ts'

export type SampleBufferOptions = Readonly<{
  bytesMax: number
  /** Samples of this age are never given up for being old. */
  keepMsMin: number
  /** Metrics that rules are expected to read. Those that they have read count too. */
  ruleMetrics: ReadonlySet<string>
  nowMs: () => number
}>

type Metric = {
  readonly name: string
  /** By `labelsKey`. */
  readonly series: Map<string, Series>
  bytes: number
  isRead: boolean
  /** How far back rules have read it. */
  reachMs: number
  isDropped: boolean
}

type Series = {
  readonly metric: Metric
  readonly labels: Labels
  readonly labelBytes: number
  /** The number of open handles. */
  holders: number
  length: number
  /** Times and values alternate. */
  samples: Float64Array
  /** By sample; null if all are floats. */
  histograms: (Histogram | null)[] | null
}

/** Estimates of what V8 needs for the objects, besides their texts and numbers. */
const overheadBytes = { metric: 400, series: 400, labelText: 32, histogram: 700 }
/** The names of metrics may take this part of the bound, because they stay when their metrics are dropped. */
const namesShareMax = 0.25
/** Making room frees memory down to this part of the bound, so that it is rarely needed. */
const shareAfterMakingRoom = 0.8
/** Until a rule has read a metric, its ranges are unknown. This covers those of a group that runs once an hour. */
const readKeepMsMin = 2 * hourMs
const initialSamples = 4
const noSamples = new Float64Array(0)

export class SampleBuffer {
  /** An estimate. */
  bytes = 0
  /** Samples before this time may have been given up to make room. */
  shortenedUntilMs = -Infinity
  readonly #options: SampleBufferOptions
  readonly #metrics = new Map<string, Metric>()
  readonly #byHandle = new Map<SeriesHandle, Series>()

  constructor(options: SampleBufferOptions) {
    this.#options = options
  }

  /** Gives a handle its labels. Samples of other handles are ignored. */
  open(handle: SeriesHandle, labels: Labels): void {
    this.release(handle)
    const metric = this.#metricNamed(labelValue(labels, metricNameLabel))
    if (metric === null || metric.isDropped) return

    const key = labelsKey(labels)
    const series = metric.series.getOrInsertComputed(key, () => {
      // The texts are in both the labels and the key
      const labelBytes = overheadBytes.series + labels.length * overheadBytes.labelText + 2 * key.length
      this.#charge(metric, labelBytes)
      return { metric, labels, labelBytes, holders: 0, length: 0, samples: noSamples, histograms: null }
    })
    series.holders++
    this.#byHandle.set(handle, series)
    this.#keepWithinBound()
  }

  release(handle: SeriesHandle): void {
    const series = this.#byHandle.get(handle)
    if (series === undefined) return
    series.holders--
    this.#byHandle.delete(handle)
  }

  releaseAll(): void {
    for (const handle of this.#byHandle.keys()) this.release(handle)
  }

  /** Copies the samples. Like the storage, it ignores a sample that is not newer than the last of its series. */
  add({ length, handles, values, times, timeMs, histograms = [] }: SampleBatch): void {
    for (let i = 0; i < length; i++) {
      const series = this.#byHandle.get(handles[i]!)
      if (series !== undefined) this.#push(series, times === null ? timeMs : times[i]!, values[i]!, null)
    }
    for (const { handle, timeMs: sampleMs, histogram } of histograms) {
      const series = this.#byHandle.get(handle)
      if (series !== undefined) this.#push(series, sampleMs, histogram.sum, isStale(histogram.sum) ? null : histogram)
    }
    this.#keepWithinBound()
  }

  /** Also notes that a rule reads the matching metrics, and how far back. */
  select({ matchers, startMs, endMs }: Selection): Selected {
    const selector = new Scope(matchers)
    const selected: UnstoredSeries[] = []
    const dropped: string[] = []
    for (const metric of this.#metricsMatching(matchers)) {
      if (metric.isDropped) dropped.push(metric.name)

      for (const series of metric.series.values()) {
        if (!selector.includes(series.labels)) continue
        metric.isRead = true
        metric.reachMs = Math.max(metric.reachMs, this.#options.nowMs() - startMs)
        const columns = columnsOf(series, countBefore(series, startMs), countBefore(series, endMs + 1))
        if (columns.times.length > 0) selected.push(columns)
      }
    }
    return { series: selected, dropped }
  }

  /** Removes the samples that rules no longer need, and the series that have ended. To be called regularly. */
  expire(): void {
    const { nowMs, keepMsMin } = this.#options
    for (const metric of this.#metrics.values()) {
      const keepMs = metric.isRead ? Math.max(readKeepMsMin, metric.reachMs + keepMsMin) : keepMsMin
      this.#removeBefore(metric, nowMs() - keepMs)
      if (metric.series.size > 0 || metric.isDropped) continue
      this.#metrics.delete(metric.name)
      this.bytes -= nameBytes(metric.name)
    }
  }

  /** Null if there is no room for another name. */
  #metricNamed(name: string): Metric | null {
    const known = this.#metrics.get(name)
    if (known !== undefined) return known

    const { ruleMetrics, bytesMax } = this.#options
    const isRead = ruleMetrics.has(name)
    if (!isRead && this.#metrics.size * nameBytes(name) > bytesMax * namesShareMax) return null

    const metric: Metric = { name, series: new Map(), bytes: 0, isRead, reachMs: 0, isDropped: false }
    this.#metrics.set(name, metric)
    this.bytes += nameBytes(name)
    return metric
  }

  #metricsMatching(matchers: readonly Matcher[]): Metric[] {
    const nameMatchers = matchers.filter(({ name }) => name === metricNameLabel)
    const exactName = nameMatchers.find(({ kind }) => kind === '=')?.value
    const names = exactName === undefined ? [...this.#metrics.keys()] : [exactName]
    const selector = new Scope(nameMatchers)
    return names
      .filter((name) => selector.includes([metricNameLabel, name]))
      .flatMap((name) => this.#metrics.get(name) ?? [])
  }

  #push(series: Series, timeMs: number, value: number, histogram: Histogram | null): void {
    const { metric } = series
    while (series.length > 0 && timeMs <= lastTimeOf(series)) {
      // The first scrape after the clock was set back still has its old time, and would keep all later ones out
      if (lastTimeOf(series) <= this.#options.nowMs()) return
      series.length--
      this.#charge(metric, -bytesOfHistogram(series.histograms?.pop() ?? null))
    }

    const { length } = series
    if (2 * length === series.samples.length) this.#setSamples(series, growTo(series.samples, 2 * capacityFor(length)))
    series.samples[2 * length] = timeMs
    series.samples[2 * length + 1] = value
    series.length++

    if (histogram === null) return void series.histograms?.push(null)
    series.histograms ??= Array.from({ length }, () => null)
    // The writer reuses the memory of the buckets
    const { positiveBuckets, negativeBuckets } = histogram
    series.histograms.push({
      ...histogram,
      positiveBuckets: positiveBuckets.slice(),
      negativeBuckets: negativeBuckets.slice(),
    })
    this.#charge(metric, bytesOfHistogram(histogram))
  }

  #setSamples(series: Series, samples: Float64Array): void {
    this.#charge(series.metric, samples.byteLength - series.samples.byteLength)
    series.samples = samples
  }

  #charge(metric: Metric, bytes: number): void {
    metric.bytes += bytes
    this.bytes += bytes
  }

  #removeBefore(metric: Metric, timeMs: number): void {
    for (const [key, series] of metric.series) {
      const count = countBefore(series, timeMs)
      if (count > 0) {
        this.#setSamples(series, series.samples.slice(2 * count, 2 * series.length))
        series.length -= count
        for (const histogram of series.histograms?.splice(0, count) ?? [])
          this.#charge(metric, -bytesOfHistogram(histogram))
      }
      if (series.length > 0 || series.holders > 0) continue
      metric.series.delete(key)
      this.#charge(metric, -series.labelBytes - series.samples.byteLength)
    }
  }

  #keepWithinBound(): void {
    const { bytesMax, keepMsMin, nowMs } = this.#options
    if (this.bytes <= bytesMax) return

    const hasRoom = (): boolean => this.bytes <= bytesMax * shareAfterMakingRoom
    const largestFirst = (): Metric[] => [...this.#metrics.values()].sort((a, b) => b.bytes - a.bytes)
    this.expire()
    for (const metric of largestFirst()) if (!metric.isRead && !hasRoom()) this.#drop(metric)

    let keepMs = largestFirst().reduce((longestMs, { reachMs }) => Math.max(longestMs, reachMs), readKeepMsMin)
    while (!hasRoom() && keepMs > keepMsMin) {
      keepMs = Math.max(keepMsMin, keepMs * shareAfterMakingRoom)
      this.shortenedUntilMs = Math.max(this.shortenedUntilMs, nowMs() - keepMs)
      for (const metric of this.#metrics.values()) this.#removeBefore(metric, nowMs() - keepMs)
    }

    for (const metric of largestFirst()) if (!hasRoom()) this.#drop(metric)
    for (const [handle, { metric }] of this.#byHandle) if (metric.isDropped) this.#byHandle.delete(handle)
  }

  #drop(metric: Metric): void {
    metric.isDropped = true
    metric.series.clear()
    this.#charge(metric, -metric.bytes)
  }
}

const lastTimeOf = ({ samples, length }: Series): number => samples[2 * (length - 1)]!
const nameBytes = (name: string): number => overheadBytes.metric + name.length
const capacityFor = (length: number): number => length + Math.max(initialSamples, length >> 2)

function bytesOfHistogram(histogram: Histogram | null): number {
  if (histogram === null) return 0
  return overheadBytes.histogram + histogram.positiveBuckets.byteLength + histogram.negativeBuckets.byteLength
}

/** The number of samples that are older than a time. */
function countBefore({ samples, length }: Series, timeMs: number): number {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (samples[2 * middle]! < timeMs) low = middle + 1
    else high = middle
  }
  return low
}

function columnsOf({ labels, samples, histograms }: Series, from: number, to: number): UnstoredSeries {
  const times = new Float64Array(to - from)
  const values = new Float64Array(to - from)
  for (let i = from; i < to; i++) {
    times[i - from] = samples[2 * i]!
    values[i - from] = samples[2 * i + 1]!
  }
  return { labels, times, values, histograms: histograms?.slice(from, to) ?? null }
}
