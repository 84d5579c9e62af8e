// Reads responses with a map from exposed series to handles, and an object for each series.
// This is for protobuf, for conversion of classic histograms, and for feature flags that need more than one line at a time (start times,
// type and unit labels). LayoutScrape reads plain formats faster.
import { PromhiveError } from '../base/errors.ts'
import type { Steps } from '../base/steps.ts'
import type { Appender, SeriesHandle } from '../model/appender.ts'
import type { Histogram } from '../model/histogram.ts'
import { checkHistogram } from '../model/histogram-check.ts'
import { labelValue } from '../model/labels.ts'
import type { MetricType } from '../model/metadata.ts'
import { staleNaN } from '../model/staleness.ts'
import type { HistogramEntry, MetricEntry, ReadOptions, SampleEntry } from '../../protocols/exposition/entries.ts'
import type { ExpositionFormat } from '../../protocols/exposition/formats.ts'
import { readEntries } from '../../protocols/exposition/read.ts'
import type { BatchBuilder } from './batch.ts'
import type { ScrapeBuffers } from './buffers.ts'
import type { DescribedSeries } from './described-series.ts'
import { limitHistogram } from './histogram-limits.ts'
import { labelsIdentity } from './identity.ts'
import type { SampleLabels } from './sample-labels.ts'
import { isCumulative, StartSynthesis } from './start-synthesis.ts'
import {
  aheadMsMax,
  countedBeyondLimit,
  exemplarFits,
  type FamilyMetadata,
  type MetadataSize,
  type ScrapeCounts,
  type SeriesCache,
} from './series-cache.ts'

export type KeyedRules = Readonly<{
  honorTimestamps: boolean
  trackTimestampsStaleness: boolean
  sampleLimit: number
  exemplars: boolean
  /** The finest schema that native histograms may have. */
  schemaMax: number
  bucketLimit: number
  reading: ReadOptions
  /** Whether samples of value 0 are added at start times. */
  zeroAtStart: boolean
  /** Whether start times are stored. */
  keepsStarts: boolean
  /** Whether counters without a start time get one, from which they are counted. */
  synthesizesStarts: boolean
}>

/** Entries read in one step. */
const stepLength = 256

type Series = {
  readonly handle: SeriesHandle
  readonly dropped: boolean
  /** Identifies the labels, because the same series may have another key in a later scrape. */
  readonly identity: number
  /** Number of the last scrape with this series. */
  round: number
  /** Whether its last sample had the time of the scrape, so that the series gets a staleness marker when it ends. */
  tracked: boolean
  /** The value for `tracked` once the scrape has succeeded. */
  trackedNow: boolean
  histogram: boolean
  startTimeMs: number
  startTimeMsNow: number
  /** Null if the target gives a start time, or if the series has none. */
  synthesis: StartSynthesis | null
}
type Family = { type: MetricType; help: string; unit: string; round: number }

/** Metadata is kept for this many scrapes after its family has disappeared. */
const metadataRoundsMax = 10

const staleHistogram: Histogram = {
  isFloat: false,
  schema: 0,
  zeroThreshold: 0,
  zeroCount: 0,
  count: 0,
  sum: staleNaN,
  positiveSpans: [],
  negativeSpans: [],
  positiveBuckets: new Float64Array(0),
  negativeBuckets: new Float64Array(0),
  customBounds: null,
  counterReset: 0,
}

export class KeyedScrape implements SeriesCache {
  readonly #labels: SampleLabels
  readonly #described: DescribedSeries | null
  readonly #appender: Appender
  readonly #rules: KeyedRules
  /** Samples of value 0 at start times, of the current scrape. */
  #starts: BatchBuilder | null = null
  readonly #series = new Map<string, Series>()
  readonly #families = new Map<string, Family>()
  /** The current family. */
  #lastType: Readonly<{ name: string; type: MetricType }> = { name: '', type: 'unknown' }
  #round = 0
  #live = false
  #vanished: SeriesHandle[] = []
  #taken = 0
  #objectsMax = Infinity
  /** Keys of series that failed scrapes have counted as new, so that the next scrape does not count them again. */
  #counted = new Set<string>()

  /** @param described with metadata-relabeling: makes the labels from a series and its metadata. */
  constructor(labels: SampleLabels, appender: Appender, rules: KeyedRules, described: DescribedSeries | null = null) {
    this.#described = described
    this.#labels = labels
    this.#appender = appender
    this.#rules = rules
  }

  *ingest(
    body: Uint8Array,
    format: ExpositionFormat,
    { batch, starts }: ScrapeBuffers,
    nowMs: number,
    counts: ScrapeCounts,
    objectsMax = Infinity,
  ): Steps {
    this.#objectsMax = objectsMax
    this.#starts = this.#rules.zeroAtStart ? starts : null
    counts.scraped = counts.kept = counts.added = counts.duplicates = counts.outOfBounds = 0
    this.#round++
    this.#taken = 0
    const fresh: string[] = []
    let good = false
    try {
      yield* this.#read(readEntries(body, format, this.#rules.reading), batch, nowMs, counts, fresh)
      good = true
    } finally {
      if (!good) this.#undo(batch, fresh)
    }
    const written = new Set<number>()
    for (const key of fresh) {
      const { identity, trackedNow } = this.#series.get(key)!
      if (trackedNow) written.add(identity)
    }
    for (const [key, series] of this.#series) {
      if (series.round === this.#round) {
        if (series.tracked && !series.trackedNow && this.#live) this.#pushStale(batch, series)
        series.tracked = series.trackedNow
        series.startTimeMs = series.startTimeMsNow
        continue
      }
      this.#series.delete(key)
      this.#described?.forget(key)
      if (series.dropped) continue
      if (this.#live && series.tracked && !written.has(series.identity)) this.#pushStale(batch, series)
      this.#vanished.push(series.handle)
    }
    for (const [name, family] of this.#families) if (this.#round - family.round > metadataRoundsMax) this.#families.delete(name)
    this.#live = true
    this.#counted.clear()
  }

  /** Undoes the changes of a failed or interrupted scrape. */
  #undo(batch: BatchBuilder, fresh: readonly string[]): void {
    batch.truncate()
    this.#starts?.truncate()
    for (const key of fresh) {
      const series = this.#series.get(key)!
      if (!series.dropped) this.#appender.release(series.handle)
      this.#series.delete(key)
      this.#described?.forget(key)
    }
    if (this.#counted.size > fresh.length * 2 + 1000) this.#counted.clear()
    for (const key of fresh) this.#counted.add(key)
  }

  markStale(batch: BatchBuilder): void {
    if (!this.#live) return
    this.#live = false
    for (const series of this.#series.values()) if (series.tracked) this.#pushStale(batch, series)
  }

  releaseVanished(): void {
    for (const handle of this.#vanished) this.#appender.release(handle)
    this.#vanished = []
  }

  forgetRefused(): void {
    for (const [key, { dropped, handle }] of this.#series) {
      if (dropped || !this.#appender.isRefused(handle)) continue
      this.#appender.release(handle)
      this.#series.delete(key)
      this.#described?.forget(key)
    }
  }

  release(): void {
    for (const series of this.#series.values()) if (!series.dropped) this.#appender.release(series.handle)
    this.#series.clear()
    this.#families.clear()
    this.#live = false
  }

  metadata(): readonly FamilyMetadata[] {
    if (this.#described !== null) return this.#described.metadata()
    const families = Array.from(this.#families, ([family, { type, help, unit }]) => ({ family, type, help, unit }))
    return this.#labels.names?.apply(families) ?? families
  }

  metadataSize(): MetadataSize {
    let bytes = 0
    for (const { type, help, unit } of this.#families.values()) bytes += type.length + help.length + unit.length
    return { entries: this.#families.size, bytes }
  }

  get bytes(): number {
    return this.#series.size * 300
  }

  *#read(entries: Iterable<MetricEntry>, batch: BatchBuilder, nowMs: number, counts: ScrapeCounts, fresh: string[]): Steps {
    const { honorTimestamps, trackTimestampsStaleness, sampleLimit } = this.#rules
    const latestMs = nowMs + aheadMsMax
    let bucketLimitHit = false
    let left = stepLength
    const described = this.#described
    for (const item of entries) {
      if (--left === 0) {
        left = stepLength
        yield
      }
      if (item.kind !== 'sample' && item.kind !== 'histogram') {
        this.#describe(item)
        continue
      }
      counts.scraped++
      const own = honorTimestamps && item.timeMs !== null
      const key = described === null ? item.key : described.keyOf(item)
      let series = this.#series.get(key)
      if (series === undefined) {
        if (counts.scraped > this.#objectsMax)
          throw new PromhiveError('SCRAPE', `the response is too large for the memory limit: stopped after ${counts.scraped} series`)
        const labels = described === null ? this.#labels.of(item.labels) : described.of(item, key)
        const overLimit = sampleLimit > 0 && this.#taken >= sampleLimit
        if (labels !== null && overLimit) {
          counts.kept++
          if (++this.#taken > sampleLimit + countedBeyondLimit) break
          continue
        }
        series = {
          handle: labels === null ? 0 : this.#appender.open(labels),
          dropped: labels === null,
          identity: labels === null ? 0 : labelsIdentity(labels),
          round: 0,
          tracked: false,
          trackedNow: false,
          histogram: false,
          startTimeMs: 0,
          startTimeMsNow: 0,
          synthesis: null,
        }
        this.#series.set(key, series)
        fresh.push(key)
        if (labels !== null && !this.#counted.has(key)) counts.added++
      }
      const again = series.round === this.#round
      series.round = this.#round
      if (series.dropped) continue
      counts.kept++
      if (again && !own) {
        counts.duplicates++
        continue
      }
      if (item.startTimeMs > 0) series.synthesis = null
      else if (this.#rules.synthesizesStarts && series.synthesis === null && this.#countsUp(item)) series.synthesis = new StartSynthesis()
      const { synthesis } = series
      series.trackedNow = !own || trackTimestampsStaleness || synthesis !== null || (again && series.trackedNow)
      this.#taken++
      const timeMs = own ? item.timeMs! : batch.timeMs
      if (timeMs > latestMs) {
        counts.outOfBounds++
        continue
      }
      if (item.kind === 'sample') {
        series.histogram = false
        const value = synthesis === null ? item.value : synthesis.float(item.value, timeMs)
        if (value === null) continue
        if (own) batch.pushAt(series.handle, value, timeMs)
        else batch.push(series.handle, value)
        const startTimeMs = synthesis === null ? item.startTimeMs : synthesis.startTimeMs
        if (startTimeMs > 0 && this.#rules.keepsStarts) batch.startedAt(startTimeMs)
      } else if (!this.#pushHistogram(batch, series, item, timeMs)) bucketLimitHit = true
      this.#pushStart(series, item, timeMs)
      this.#pushExemplars(batch, series.handle, item, timeMs)
    }
    if (sampleLimit > 0 && this.#taken > sampleLimit)
      throw new PromhiveError('SCRAPE', 'sample limit exceeded', { limit: sampleLimit, samples: this.#taken })
    if (bucketLimitHit) throw new PromhiveError('SCRAPE', 'histogram bucket limit exceeded', { limit: this.#rules.bucketLimit })
  }

  /** @returns false if the histogram cannot be brought within the bucket limit. */
  #pushHistogram(batch: BatchBuilder, series: Series, item: HistogramEntry, timeMs: number): boolean {
    const problem = checkHistogram(item.histogram)
    if (problem !== null) throw new PromhiveError('SCRAPE', problem)
    const histogram = limitHistogram(item.histogram, this.#rules.schemaMax, this.#rules.bucketLimit)
    if (histogram === null) return false
    series.histogram = true
    const { synthesis } = series
    const counted = synthesis === null ? histogram : synthesis.histogram(histogram, timeMs)
    const startTimeMs = synthesis === null ? item.startTimeMs : synthesis.startTimeMs
    if (counted !== null) batch.histograms.push({ handle: series.handle, timeMs, histogram: counted, startTimeMs })
    return true
  }

  #countsUp({ labels }: SampleEntry | HistogramEntry): boolean {
    const { name, type } = this.#lastType
    return isCumulative(labelValue(labels, '__name__'), name, type)
  }

  /** Adds a sample of value 0 at the start time of a counter, once for each start time. */
  #pushStart(series: Series, item: SampleEntry | HistogramEntry, timeMs: number): void {
    const { startTimeMs } = item
    series.startTimeMsNow = startTimeMs
    const starts = this.#starts
    if (starts === null || startTimeMs <= 0 || startTimeMs >= timeMs || startTimeMs === series.startTimeMs) return
    if (item.kind === 'sample') starts.pushAt(series.handle, 0, startTimeMs)
    else {
      const { isFloat, schema, zeroThreshold, customBounds, counterReset } = item.histogram
      const histogram = { ...staleHistogram, sum: 0, isFloat, schema, zeroThreshold, customBounds, counterReset }
      starts.histograms.push({ handle: series.handle, timeMs: startTimeMs, histogram })
    }
  }

  #pushExemplars(batch: BatchBuilder, handle: SeriesHandle, item: SampleEntry | HistogramEntry, timeMs: number): void {
    if (!this.#rules.exemplars || item.exemplars.length === 0) return
    const taken = item.exemplars
      .filter(({ labels }) => exemplarFits(labels))
      .map(({ labels, value, timeMs: at }) => ({ handle, labels, value, timeMs: at ?? timeMs, hasTime: at !== null }))
    for (const exemplar of taken.sort((a, b) => a.timeMs - b.timeMs || a.value - b.value)) batch.exemplars.push(exemplar)
  }

  #pushStale(batch: BatchBuilder, series: Series): void {
    if (series.histogram) batch.histograms.push({ handle: series.handle, timeMs: batch.timeMs, histogram: staleHistogram })
    else batch.pushStale(series.handle)
  }

  #describe(item: Exclude<MetricEntry, SampleEntry | HistogramEntry>): void {
    let family = this.#families.get(item.family)
    if (family === undefined) this.#families.set(item.family, (family = { type: 'unknown', help: '', unit: '', round: 0 }))
    family.round = this.#round
    if (item.kind === 'type') {
      family.type = item.type
      this.#lastType = { name: item.family, type: item.type }
    } else if (item.kind === 'help') family.help = item.help
    else family.unit = item.unit
    this.#described?.enter(item.family, family)
  }
}
