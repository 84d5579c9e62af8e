// Reads scrape responses series by series, and looks each series up by the fingerprint of its bytes, so that only new
// series have their labels decoded. It is used for protobuf, for the conversion of classic histograms, and for feature
// flags that need more than one line at a time (start times, type and unit labels). LayoutScrape reads the plain text
// formats faster.
// Each known series is a row in `#series`. A synthesis gives a start time to a counter that has none, and counts from
// its first sample.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Steps } from '../../core/base/steps.ts'
import { exemplarFits, type Appender, type SeriesHandle } from '../../core/model/appender.ts'
import { unpooled } from '../../core/model/bucket-pool.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { checkHistogram } from '../../core/model/histogram-check.ts'
import { labelValue } from '../../core/model/labels.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import { staleNaN } from '../../core/model/staleness.ts'
import type { ExpositionCursor } from '../../../protocols/exposition/cursor.ts'
import type { ReadOptions } from '../../../protocols/exposition/entries.ts'
import type { ExpositionFormat } from '../../../protocols/exposition/formats.ts'
import { openCursor } from '../../../protocols/exposition/read.ts'
import type { BatchBuilder } from './batch.ts'
import type { ScrapeBuffers } from './buffers.ts'
import type { DescribedSeries } from './described-series.ts'
import { limitHistogram } from './histogram-limits.ts'
import { KeyedSeries } from './keyed-series.ts'
import { hasHash, mergeHashes } from './sorted-hashes.ts'
import type { SampleLabels } from './sample-labels.ts'
import { isCumulative, StartSynthesis } from './start-synthesis.ts'
import {
  aheadMsMax,
  countedBeyondLimit,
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

const flag = {
  /** Metric relabelling has dropped the series, or it is too large. It has no handle. */
  dropped: 1,
  /** Its last sample had the time of the scrape, so the series gets a staleness marker when it ends. */
  tracked: 2,
  /** Its last sample was a native histogram, so its staleness marker must be one too. */
  histogram: 4,
  /** The current response has the series. */
  seen: 8,
  /** The value for `tracked` once the current scrape has succeeded. */
  trackedNow: 16,
} as const
const lastingFlags = flag.dropped | flag.tracked | flag.histogram

/**
 * The additional state of a series for start times and for the relabelling of metadata. `startTimeMs` is the start time
 * in the last successful scrape, or 0 for none.
 */
type Extra = {
  startTimeMs: number
  /** The start time in the current scrape. */
  startTimeMsNow: number
  /** Null if the target gives a start time, or if the series has none. */
  synthesis: StartSynthesis | null
  metadata: FamilyMetadata | undefined
}
const noHashes: Uint32Array = new Uint32Array(0)

/** `round` is the number of the last scrape that had the family. */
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
  #rules: KeyedRules
  /** Samples of value 0 at start times, of the current scrape. */
  #starts: BatchBuilder | null = null
  readonly #series = new KeyedSeries<Extra>()
  readonly #hasExtras: boolean
  readonly #families = new Map<string, Family>()
  /** The current family. */
  readonly #lastType = { name: '', type: 'unknown' as MetricType }
  /** The number of the current scrape. */
  #round = 0
  /** False while all series already have their staleness marker, as after a failed scrape. */
  #live = false
  /** The handles of ended series, until `releaseVanished` releases them. */
  #vanished: SeriesHandle[] = []
  /** The number of samples of the current scrape that count for the sample limit. */
  #taken = 0
  /** The number of series for which this scrape has memory. */
  #seriesMax = Infinity
  /** Histograms in `#taken` that have too many buckets. As in Prometheus, they do not count for the sample limit. */
  #overBucketLimit = 0
  /**
   * Sorted hashes of series that failed scrapes have counted as new, so that the next scrape does not count them again.
   */
  #counted = noHashes

  /** @param described with metadata-relabeling: makes the labels from a series and its metadata. */
  constructor(labels: SampleLabels, appender: Appender, rules: KeyedRules, described: DescribedSeries | null = null) {
    this.#described = described
    this.#labels = labels
    this.#appender = appender
    this.#rules = rules
    this.#hasExtras = rules.zeroAtStart || rules.synthesizesStarts || described !== null
  }

  *ingest(
    body: Uint8Array,
    format: ExpositionFormat,
    { batch, starts, scratch }: ScrapeBuffers,
    nowMs: number,
    counts: ScrapeCounts,
    seriesMax = Infinity,
  ): Steps {
    this.#seriesMax = seriesMax
    this.#starts = this.#rules.zeroAtStart ? starts : null
    counts.scraped = counts.kept = counts.added = counts.duplicates = counts.outOfBounds = 0
    this.#round++
    this.#taken = 0
    this.#overBucketLimit = 0
    const known = this.#series.length
    let good = false
    try {
      const cursor = openCursor(body, format, this.#rules.reading, scratch.hashSeed, batch.buckets)
      while (this.#readSome(cursor, batch, nowMs + aheadMsMax, counts)) yield
      this.#checkLimits()
      good = true
    } finally {
      if (!good) this.#undo(batch, known)
    }
    this.#endMissing(batch, known)
    this.#commit(batch)
  }

  #checkLimits(): void {
    const { sampleLimit, bucketLimit } = this.#rules
    if (sampleLimit > 0 && this.#taken - this.#overBucketLimit > sampleLimit)
      throw new PromhiveError('SCRAPE', 'sample limit exceeded', { limit: sampleLimit, samples: this.#taken })
    if (this.#overBucketLimit > 0)
      throw new PromhiveError('SCRAPE', 'histogram bucket limit exceeded', { limit: bucketLimit })
  }

  /**
   * Adds staleness markers for the series that are missing from the response, and removes their rows.
   * @param known the number of rows before this scrape.
   */
  #endMissing(batch: BatchBuilder, known: number): void {
    const { flags, handles } = this.#series
    let first = 0
    while (first < known && (flags[first]! & flag.seen) !== 0) first++
    if (first === known) return
    for (let row = first; row < known; row++) {
      if ((flags[row]! & (flag.seen | flag.dropped)) !== 0) continue
      if (this.#live && (flags[row]! & flag.tracked) !== 0) this.#pushStale(batch, row)
      this.#vanished.push(handles[row]!)
    }
    this.#series.retain((row) => (flags[row]! & flag.seen) !== 0)
  }

  /** Makes the state of a successful scrape the lasting one, and ends the series that are no longer tracked. */
  #commit(batch: BatchBuilder): void {
    const { flags, extras, length } = this.#series
    for (let row = 0; row < length; row++) {
      const isTracked = (flags[row]! & flag.trackedNow) !== 0
      if (!isTracked && (flags[row]! & flag.tracked) !== 0 && this.#live) this.#pushStale(batch, row)
      flags[row] = (flags[row]! & (flag.dropped | flag.histogram)) | (isTracked ? flag.tracked : 0)
    }
    for (const extra of extras) extra.startTimeMs = extra.startTimeMsNow
    this.#families.forEach(({ round }, name) => this.#round - round > metadataRoundsMax && this.#families.delete(name))
    this.#live = true
    this.#counted = noHashes
  }

  /** Undoes the changes of a failed or interrupted scrape. @param known the number of rows before it. */
  #undo(batch: BatchBuilder, known: number): void {
    const series = this.#series
    batch.truncate()
    this.#starts?.truncate()
    this.#counted = mergeHashes(
      this.#counted,
      Uint32Array.from({ length: series.length - known }, (_, i) => series.hashOf(known + i)),
    )
    this.#releaseWhere((row) => row >= known)
    for (let row = 0; row < known; row++) series.flags[row]! &= lastingFlags
  }

  #releaseWhere(isReleased: (row: number) => boolean): void {
    const { flags, handles } = this.#series
    this.#series.retain((row) => {
      if (!isReleased(row)) return true
      if ((flags[row]! & flag.dropped) === 0) this.#appender.release(handles[row]!)
      return false
    })
  }

  limitSamples(sampleLimit: number): void {
    this.#rules = { ...this.#rules, sampleLimit }
  }

  markStale(batch: BatchBuilder): void {
    if (!this.#live) return
    this.#live = false
    const { flags, length } = this.#series
    for (let row = 0; row < length; row++) if ((flags[row]! & flag.tracked) !== 0) this.#pushStale(batch, row)
  }

  releaseVanished(): void {
    for (const handle of this.#vanished) this.#appender.release(handle)
    this.#vanished = []
  }

  forgetRefused(): void {
    const { flags, handles } = this.#series
    this.#releaseWhere((row) => (flags[row]! & flag.dropped) === 0 && this.#appender.isRefused(handles[row]!))
  }

  release(): void {
    this.#releaseWhere(() => true)
    this.#families.clear()
    this.#live = false
  }

  metadata(): readonly FamilyMetadata[] {
    if (this.#described !== null) {
      const described = this.#series.extras.flatMap(({ metadata }) => metadata ?? [])
      return [...new Map(described.map((one) => [one.family, one])).values()]
    }
    const families = Array.from(this.#families, ([family, { type, help, unit }]) => ({ family, type, help, unit }))
    return this.#labels.names?.apply(families) ?? families
  }

  metadataSize(): MetadataSize {
    let bytes = 0
    for (const { type, help, unit } of this.#families.values()) bytes += type.length + help.length + unit.length
    return { entries: this.#families.size, bytes }
  }

  /** Reads for one step. @returns whether more is to be read. */
  #readSome(cursor: ExpositionCursor, batch: BatchBuilder, latestMs: number, counts: ScrapeCounts): boolean {
    const series = this.#series
    for (let left = stepLength; left > 0; left--) {
      const found = cursor.next()
      if (found === 'end') return false
      if (found === 'metadata') {
        this.#describe(cursor.metadata)
        continue
      }
      counts.scraped++
      this.#described?.extend(cursor.fingerprint, cursor.labels())
      let row = series.find(cursor.fingerprint)
      if (row < 0) row = this.#open(cursor, counts)
      // A new series beyond the sample limit has no row. The scrape will fail, so its sample is only counted.
      if (row >= 0) this.#take(cursor, row, batch, latestMs, counts)
      else {
        counts.kept++
        const { histogram } = cursor
        const isSound = histogram !== null && checkHistogram(histogram) === null
        if (isSound && limitHistogram(histogram, this.#rules.schemaMax, this.#rules.bucketLimit) === null)
          this.#overBucketLimit++
        if (++this.#taken > this.#rules.sampleLimit + countedBeyondLimit) return false
      }
    }
    return true
  }

  /** @returns the row of a new series; −1 if it is beyond the sample limit. */
  #open(cursor: ExpositionCursor, counts: ScrapeCounts): number {
    if (counts.scraped > this.#seriesMax)
      throw new PromhiveError(
        'SCRAPE',
        `the response is too large for the memory limit: stopped after ${counts.scraped} series`,
      )
    const series = this.#series
    const { sampleLimit } = this.#rules
    const described = this.#described?.of(cursor.labels())
    const labels = described === undefined ? this.#labels.of(cursor.labels()) : (described?.labels ?? null)
    if (labels !== null && sampleLimit > 0 && this.#taken >= sampleLimit) return -1
    const row =
      labels === null
        ? series.add(cursor.fingerprint, 0, flag.dropped)
        : series.add(cursor.fingerprint, this.#appender.open(labels), 0)
    if (this.#hasExtras)
      series.extras.push({ startTimeMs: 0, startTimeMsNow: 0, synthesis: null, metadata: described?.metadata })
    if (labels !== null && !hasHash(this.#counted, series.hashOf(row))) counts.added++
    return row
  }

  #take(cursor: ExpositionCursor, row: number, batch: BatchBuilder, latestMs: number, counts: ScrapeCounts): void {
    const rules = this.#rules
    const { flags, handles, extras } = this.#series
    const before = flags[row]!
    flags[row] = before | flag.seen
    if ((before & flag.dropped) !== 0) return
    counts.kept++
    // Whether the sample has a timestamp of its own.
    const own = rules.honorTimestamps && cursor.timeMs !== null
    if ((before & flag.seen) !== 0 && !own) return void counts.duplicates++
    const synthesis = rules.synthesizesStarts ? this.#synthesisOf(cursor, extras[row]!) : null
    // The first sample of a synthesis is only the base for later ones. It is not stored, so it needs no marker and
    // counts for no limit
    const isBase = synthesis?.startTimeMs === 0
    if (!isBase) this.#taken++
    const timeMs = own ? cursor.timeMs : batch.timeMs
    if (timeMs > latestMs) return void counts.outOfBounds++
    const isTracked = !own || rules.trackTimestampsStaleness || synthesis !== null
    if (isTracked && (!isBase || (before & flag.tracked) !== 0)) flags[row] |= flag.trackedNow
    const handle = handles[row]!
    if (cursor.histogram === null) {
      flags[row] &= ~flag.histogram
      const value = synthesis === null ? cursor.value : synthesis.float(cursor.value, timeMs)
      if (value === null) return
      if (own) batch.pushAt(handle, value, timeMs)
      else batch.push(handle, value)
      if (rules.keepsStarts && (synthesis ?? cursor).startTimeMs > 0) batch.startedAt((synthesis ?? cursor).startTimeMs)
    } else this.#pushHistogram(batch, row, cursor, synthesis, timeMs)
    if (isBase) return
    const histogram = cursor.histogram && (batch.histograms.at(-1)?.histogram ?? null)
    if (this.#starts !== null)
      pushStart(this.#starts, handle, extras[row]!, (synthesis ?? cursor).startTimeMs, timeMs, histogram)
    if (rules.exemplars) pushExemplars(batch, handle, cursor, timeMs)
  }

  #pushHistogram(
    batch: BatchBuilder,
    row: number,
    cursor: ExpositionCursor,
    synthesis: StartSynthesis | null,
    timeMs: number,
  ): void {
    const problem = checkHistogram(cursor.histogram!)
    if (problem !== null) throw new PromhiveError('SCRAPE', problem)
    const { flags, handles } = this.#series
    const counted = synthesis === null ? cursor.histogram : synthesis.histogram(unpooled(cursor.histogram!), timeMs)
    if (counted === null) return
    const histogram = limitHistogram(counted, this.#rules.schemaMax, this.#rules.bucketLimit)
    if (histogram === null) return void this.#overBucketLimit++
    flags[row]! |= flag.histogram
    batch.histograms.push({ handle: handles[row]!, timeMs, histogram, startTimeMs: (synthesis ?? cursor).startTimeMs })
  }

  #synthesisOf(cursor: ExpositionCursor, extra: Extra): StartSynthesis | null {
    const { name, type } = this.#lastType
    if (cursor.startTimeMs > 0 && this.#rules.reading.startTimes) extra.synthesis = null
    else if (extra.synthesis === null && isCumulative(labelValue(cursor.labels(), '__name__'), name, type))
      extra.synthesis = new StartSynthesis()
    return extra.synthesis
  }

  #pushStale(batch: BatchBuilder, row: number): void {
    const { handles, flags } = this.#series
    batch.pushStale(handles[row]!, (flags[row]! & flag.histogram) === 0 ? null : staleHistogram)
  }

  #describe({ family: name, type, help, unit }: ExpositionCursor['metadata']): void {
    let family = this.#families.get(name)
    if (family === undefined) this.#families.set(name, (family = { type: 'unknown', help: '', unit: '', round: 0 }))
    family.round = this.#round
    if (type !== undefined) {
      this.#lastType.name = name
      this.#lastType.type = family.type = type
    }
    family.help = help ?? family.help
    family.unit = unit ?? family.unit
    this.#described?.enter(name, family)
  }
}

/**
 * Adds a sample of value 0 at the start time of a counter, once for each start time.
 * @param stored null for a float.
 */
function pushStart(
  starts: BatchBuilder,
  handle: SeriesHandle,
  extra: Extra,
  startTimeMs: number,
  timeMs: number,
  stored: Histogram | null,
): void {
  extra.startTimeMsNow = startTimeMs
  if (startTimeMs <= 0 || startTimeMs >= timeMs || startTimeMs === extra.startTimeMs) return
  if (stored === null) return starts.pushAt(handle, 0, startTimeMs)
  const { isFloat, schema, zeroThreshold, customBounds, counterReset } = stored
  const histogram = { ...staleHistogram, sum: 0, isFloat, schema, zeroThreshold, customBounds, counterReset }
  starts.histograms.push({ handle, timeMs: startTimeMs, histogram })
}

function pushExemplars(batch: BatchBuilder, handle: SeriesHandle, cursor: ExpositionCursor, timeMs: number): void {
  const exemplars = cursor.exemplars()
  if (exemplars.length === 0) return
  const taken = exemplars
    .filter(({ labels }) => exemplarFits(labels))
    .map(({ labels, value, timeMs: at }) => ({ handle, labels, value, timeMs: at ?? timeMs, hasTime: at !== null }))
  for (const exemplar of taken.sort((a, b) => a.timeMs - b.timeMs || a.value - b.value)) batch.exemplars.push(exemplar)
}
