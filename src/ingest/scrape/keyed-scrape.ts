// Reads scrape responses series by series, and looks each series up by the fingerprint of its bytes, so that only new
// series have their labels decoded. It is used for protobuf, for the conversion of classic histograms, and for feature
// flags that need more than one line at a time (start times, type and unit labels). LayoutScrape reads the plain text
// formats faster.
//
// Each known series is a row in `#series`. A synthesis (start-synthesis.ts) gives a start time to a counter that has
// none, and subtracts the counter's first value from all later ones.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Steps } from '../../core/base/steps.ts'
import { exemplarFits, type Appender, type SeriesHandle } from '../../core/model/appender.ts'
import { unpooled } from '../../core/model/bucket-pool.ts'
import { counterReset, type Histogram } from '../../core/model/histogram.ts'
import { checkHistogram } from '../../core/model/histogram-check.ts'
import { labelValue } from '../../core/model/labels.ts'
import { sha256Hex } from '../../core/base/digests.ts'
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
  resetCounts,
  type FamilyMetadata,
  type MetadataSize,
  type ScrapeCounts,
  type SeriesCache,
} from './series-cache.ts'
import { sharedMetadata } from './shared-metadata.ts'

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

/** After this many entries of a response, the thread may do other work. */
const entriesPerStep = 256
const noRow = -1
/** Fills the column of handles for a dropped series. */
const noHandle = 0
const noFlags = 0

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
  pendingTracked: 16,
} as const
/** The flags that outlast a scrape. */
const lastingFlags = flag.dropped | flag.tracked | flag.histogram

/** The additional state of a series for start times and for the relabelling of metadata. */
type ExtraState = {
  /** The start time in the last successful scrape; 0 if there was none. */
  startTimeMs: number
  /** The start time in the current scrape. */
  pendingStartTimeMs: number
  /** Null if the target gives a start time, or if the series has none. */
  synthesis: StartSynthesis | null
  metadata: FamilyMetadata | undefined
}
const noHashes: Uint32Array = new Uint32Array(0)

/** `lastScrape` is the number of the last scrape that had the family. */
type Family = { type: MetricType; help: string; unit: string; lastScrape: number }

/** Metadata is kept for this many scrapes after its family has disappeared. */
const metadataScrapesMax = 10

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
  counterReset: counterReset.unknown,
}

export class KeyedScrape implements SeriesCache {
  readonly #sampleLabels: SampleLabels
  readonly #described: DescribedSeries | null
  readonly #appender: Appender
  #rules: KeyedRules
  /** Samples of value 0 at start times, of the current scrape. */
  #startZeros: BatchBuilder | null = null
  readonly #series = new KeyedSeries<ExtraState>()
  readonly #hasExtras: boolean
  readonly #families = new Map<string, Family>()
  /** Identifies the metadata in `#families`; null after a change, until it is requested. */
  #metadataDigest: string | null = null
  /** The name and type in the last `# TYPE` that was read. */
  readonly #currentFamily = { name: '', type: 'unknown' as MetricType }
  #scrapeNumber = 0
  /** False while all series already have their staleness marker, as after a failed scrape. */
  #isLive = false
  /** The handles of ended series, until `releaseVanished` releases them. */
  #vanishedHandles: SeriesHandle[] = []
  /** The number of samples of the current scrape, for the sample limit. */
  #sampleCount = 0
  /** The number of series for which this scrape has memory. */
  #seriesMax = Infinity
  /** Histograms in `#sampleCount` with too many buckets. As in Prometheus, they do not count for the sample limit. */
  #overBucketLimit = 0
  /**
   * Sorted hashes of series that failed scrapes have counted as new, so that the next scrape does not count them again.
   */
  #countedHashes = noHashes

  /** @param described with metadata-relabeling: makes the labels from a series and its metadata. */
  constructor(labels: SampleLabels, appender: Appender, rules: KeyedRules, described: DescribedSeries | null = null) {
    this.#described = described
    this.#sampleLabels = labels
    this.#appender = appender
    this.#rules = rules
    this.#hasExtras = rules.zeroAtStart || rules.synthesizesStarts || described !== null
  }

  *ingest(
    body: Uint8Array,
    format: ExpositionFormat,
    { batch, startZeros, scratch }: ScrapeBuffers,
    nowMs: number,
    counts: ScrapeCounts,
    seriesMax = Infinity,
  ): Steps {
    this.#seriesMax = seriesMax
    this.#startZeros = this.#rules.zeroAtStart ? startZeros : null
    resetCounts(counts)
    this.#scrapeNumber++
    this.#sampleCount = 0
    this.#overBucketLimit = 0

    const previousRowCount = this.#series.length
    let hasSucceeded = false
    try {
      const cursor = openCursor(body, format, this.#rules.reading, scratch.hashSeed, batch.buckets)
      const latestMs = nowMs + aheadMsMax
      while (this.#readStep(cursor, batch, latestMs, counts)) yield
      this.#checkLimits()
      hasSucceeded = true
    } finally {
      if (!hasSucceeded) this.#undo(batch, previousRowCount)
    }

    this.#endMissing(batch, previousRowCount)
    this.#commit(batch)
  }

  #checkLimits(): void {
    const { sampleLimit, bucketLimit } = this.#rules
    if (sampleLimit > 0 && this.#sampleCount - this.#overBucketLimit > sampleLimit)
      throw new PromhiveError('SCRAPE', 'sample limit exceeded', { limit: sampleLimit, samples: this.#sampleCount })
    if (this.#overBucketLimit > 0)
      throw new PromhiveError('SCRAPE', 'histogram bucket limit exceeded', { limit: bucketLimit })
  }

  /** Adds staleness markers for the series that are missing from the response, and removes their rows. */
  #endMissing(batch: BatchBuilder, previousRowCount: number): void {
    const { flags, handles } = this.#series
    let firstMissing = 0
    while (firstMissing < previousRowCount && (flags[firstMissing]! & flag.seen) !== 0) firstMissing++
    if (firstMissing === previousRowCount) return

    for (let row = firstMissing; row < previousRowCount; row++) {
      if ((flags[row]! & (flag.seen | flag.dropped)) !== 0) continue
      if (this.#isLive && (flags[row]! & flag.tracked) !== 0) this.#pushStale(batch, row)
      this.#vanishedHandles.push(handles[row]!)
    }
    this.#series.retain((row) => (flags[row]! & flag.seen) !== 0)
  }

  /** Makes the state of a successful scrape the lasting one, and ends the series that are no longer tracked. */
  #commit(batch: BatchBuilder): void {
    const { flags, extras, length } = this.#series
    for (let row = 0; row < length; row++) {
      const isTracked = (flags[row]! & flag.pendingTracked) !== 0
      const wasTracked = (flags[row]! & flag.tracked) !== 0
      if (wasTracked && !isTracked && this.#isLive) this.#pushStale(batch, row)
      flags[row] = (flags[row]! & (flag.dropped | flag.histogram)) | (isTracked ? flag.tracked : noFlags)
    }

    for (const extra of extras) extra.startTimeMs = extra.pendingStartTimeMs
    this.#families.forEach(({ lastScrape }, name) => {
      if (this.#scrapeNumber - lastScrape <= metadataScrapesMax) return
      this.#families.delete(name)
      this.#metadataDigest = null
    })
    this.#isLive = true
    this.#countedHashes = noHashes
  }

  /** Undoes the changes of a failed or interrupted scrape. */
  #undo(batch: BatchBuilder, previousRowCount: number): void {
    const series = this.#series
    batch.truncate()
    this.#startZeros?.truncate()

    const newRowCount = series.length - previousRowCount
    const newHashes = Uint32Array.from({ length: newRowCount }, (_, i) => series.hashOf(previousRowCount + i))
    this.#countedHashes = mergeHashes(this.#countedHashes, newHashes)

    this.#releaseWhere((row) => row >= previousRowCount)
    for (let row = 0; row < previousRowCount; row++) series.flags[row]! &= lastingFlags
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
    if (!this.#isLive) return
    this.#isLive = false
    const { flags, length } = this.#series
    for (let row = 0; row < length; row++) if ((flags[row]! & flag.tracked) !== 0) this.#pushStale(batch, row)
  }

  releaseVanished(): void {
    for (const handle of this.#vanishedHandles) this.#appender.release(handle)
    this.#vanishedHandles = []
  }

  forgetRefused(): void {
    const { flags, handles } = this.#series
    this.#releaseWhere((row) => (flags[row]! & flag.dropped) === 0 && this.#appender.isRefused(handles[row]!))
  }

  release(): void {
    this.#releaseWhere(() => true)
    this.#families.clear()
    this.#metadataDigest = null
    this.#isLive = false
  }

  metadata(): readonly FamilyMetadata[] {
    if (this.#described !== null) {
      const described = this.#series.extras.flatMap(({ metadata }) => metadata ?? [])
      return [...new Map(described.map((metadata) => [metadata.family, metadata])).values()]
    }
    const read = (): FamilyMetadata[] =>
      Array.from(this.#families, ([family, { type, help, unit }]) => ({ family, type, help, unit }))
    this.#metadataDigest ??= sha256Hex(JSON.stringify(read()))
    return sharedMetadata(this.#metadataDigest, this.#sampleLabels.storedNames, read)
  }

  metadataSize(): MetadataSize {
    let bytes = 0
    for (const { type, help, unit } of this.#families.values()) bytes += type.length + help.length + unit.length
    return { entries: this.#families.size, bytes }
  }

  /**
   * Reads the entries of one step, and returns whether more are to be read.
   * @param latestMs samples after this time are too far in the future.
   */
  #readStep(cursor: ExpositionCursor, batch: BatchBuilder, latestMs: number, counts: ScrapeCounts): boolean {
    const series = this.#series
    for (let entriesLeft = entriesPerStep; entriesLeft > 0; entriesLeft--) {
      const entryKind = cursor.next()
      if (entryKind === 'end') return false
      if (entryKind === 'metadata') {
        this.#recordMetadata(cursor.metadata)
        continue
      }

      counts.scraped++
      this.#described?.extendFingerprint(cursor.fingerprint, cursor.labels())
      let row = series.find(cursor.fingerprint)
      if (row === noRow) row = this.#openSeries(cursor, counts)
      if (row !== noRow) {
        this.#addSample(cursor, row, batch, latestMs, counts)
        continue
      }

      // A new series beyond the sample limit has no row. The scrape will fail, so its sample is only counted.
      counts.kept++
      const { histogram } = cursor
      const isValidHistogram = histogram !== null && checkHistogram(histogram) === null
      if (isValidHistogram && limitHistogram(histogram, this.#rules.schemaMax, this.#rules.bucketLimit) === null)
        this.#overBucketLimit++
      this.#sampleCount++
      if (this.#sampleCount > this.#rules.sampleLimit + countedBeyondLimit) return false
    }
    return true
  }

  /** @returns the row of a new series; `noRow` if it is beyond the sample limit. */
  #openSeries(cursor: ExpositionCursor, counts: ScrapeCounts): number {
    if (counts.scraped > this.#seriesMax)
      throw new PromhiveError(
        'SCRAPE',
        `the response is too large for the memory limit: stopped after ${counts.scraped} series`,
      )

    // `described` is undefined without metadata relabelling. It and `labels` are null if the series is dropped.
    const described = this.#described?.relabel(cursor.labels())
    const labels = described === undefined ? this.#sampleLabels.of(cursor.labels()) : (described?.labels ?? null)
    const { sampleLimit } = this.#rules
    const isAtSampleLimit = sampleLimit > 0 && this.#sampleCount >= sampleLimit
    if (labels !== null && isAtSampleLimit) return noRow

    const series = this.#series
    const row =
      labels === null
        ? series.add(cursor.fingerprint, noHandle, flag.dropped)
        : series.add(cursor.fingerprint, this.#appender.open(labels), noFlags)
    if (this.#hasExtras)
      series.extras.push({
        startTimeMs: 0,
        pendingStartTimeMs: 0,
        synthesis: null,
        metadata: described?.metadata,
      })
    if (labels !== null && !hasHash(this.#countedHashes, series.hashOf(row))) counts.added++
    return row
  }

  #addSample(cursor: ExpositionCursor, row: number, batch: BatchBuilder, latestMs: number, counts: ScrapeCounts): void {
    const rules = this.#rules
    const { flags, handles, extras } = this.#series
    const previousFlags = flags[row]!
    flags[row] = previousFlags | flag.seen
    if ((previousFlags & flag.dropped) !== 0) return
    counts.kept++

    const hasOwnTime = rules.honorTimestamps && cursor.timeMs !== null
    const isRepeated = (previousFlags & flag.seen) !== 0
    if (isRepeated && !hasOwnTime) {
      counts.duplicates++
      return
    }

    const synthesis = rules.synthesizesStarts ? this.#updateSynthesis(cursor, extras[row]!) : null
    // The first sample of a synthesis is only the base for later ones. It is not stored, so it needs no marker and
    // counts for no limit
    const isBase = synthesis?.startTimeMs === 0
    if (!isBase) this.#sampleCount++

    const timeMs = hasOwnTime ? cursor.timeMs : batch.timeMs
    if (timeMs > latestMs) {
      counts.outOfBounds++
      return
    }

    const isTracked = !hasOwnTime || rules.trackTimestampsStaleness || synthesis !== null
    const wasTracked = (previousFlags & flag.tracked) !== 0
    if (isTracked && (!isBase || wasTracked)) flags[row] |= flag.pendingTracked

    const handle = handles[row]!
    // A counter reset changes the synthesis' start time, so `startTimeMs` is read only after the value.
    const startSource = synthesis ?? cursor
    if (cursor.histogram === null) {
      flags[row] &= ~flag.histogram
      const value = synthesis === null ? cursor.value : synthesis.float(cursor.value, timeMs)
      if (value === null) return
      if (hasOwnTime) batch.pushAt(handle, value, timeMs)
      else batch.push(handle, value)
      if (rules.keepsStarts && startSource.startTimeMs > 0) batch.setStartTime(startSource.startTimeMs)
    } else this.#pushHistogram(batch, row, cursor, synthesis, timeMs)
    if (isBase) return

    const storedHistogram = cursor.histogram === null ? null : (batch.histograms.at(-1)?.histogram ?? null)
    if (this.#startZeros !== null)
      pushStartZero(this.#startZeros, handle, extras[row]!, startSource.startTimeMs, timeMs, storedHistogram)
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
    const sinceStart = synthesis === null ? cursor.histogram : synthesis.histogram(unpooled(cursor.histogram!), timeMs)
    if (sinceStart === null) return
    const histogram = limitHistogram(sinceStart, this.#rules.schemaMax, this.#rules.bucketLimit)
    if (histogram === null) {
      this.#overBucketLimit++
      return
    }

    flags[row]! |= flag.histogram
    batch.histograms.push({ handle: handles[row]!, timeMs, histogram, startTimeMs: (synthesis ?? cursor).startTimeMs })
  }

  /** Starts or ends the synthesis of a series, and returns it. A start time from the target ends it. */
  #updateSynthesis(cursor: ExpositionCursor, extra: ExtraState): StartSynthesis | null {
    const { name, type } = this.#currentFamily
    if (cursor.startTimeMs > 0 && this.#rules.reading.startTimes) extra.synthesis = null
    else if (extra.synthesis === null && isCumulative(labelValue(cursor.labels(), '__name__'), name, type))
      extra.synthesis = new StartSynthesis()
    return extra.synthesis
  }

  #pushStale(batch: BatchBuilder, row: number): void {
    const { handles, flags } = this.#series
    const isHistogram = (flags[row]! & flag.histogram) !== 0
    batch.pushStale(handles[row]!, isHistogram ? staleHistogram : null)
  }

  #recordMetadata({ family: name, type, help, unit }: ExpositionCursor['metadata']): void {
    let family = this.#families.get(name)
    if (family === undefined) {
      family = { type: 'unknown', help: '', unit: '', lastScrape: this.#scrapeNumber }
      this.#families.set(name, family)
      this.#metadataDigest = null
    }
    family.lastScrape = this.#scrapeNumber
    const isChanged =
      (type ?? family.type) !== family.type ||
      (help ?? family.help) !== family.help ||
      (unit ?? family.unit) !== family.unit
    if (isChanged) this.#metadataDigest = null

    if (type !== undefined) {
      this.#currentFamily.name = name
      this.#currentFamily.type = type
      family.type = type
    }
    family.help = help ?? family.help
    family.unit = unit ?? family.unit
    this.#described?.beginFamily(name, family)
  }
}

/**
 * Adds a sample of value 0 at the start time of a counter, once for each start time.
 * @param storedHistogram null for a float.
 */
function pushStartZero(
  startZeros: BatchBuilder,
  handle: SeriesHandle,
  extra: ExtraState,
  startTimeMs: number,
  timeMs: number,
  storedHistogram: Histogram | null,
): void {
  extra.pendingStartTimeMs = startTimeMs
  if (startTimeMs <= 0 || startTimeMs >= timeMs) return
  const hasZeroAlready = startTimeMs === extra.startTimeMs
  if (hasZeroAlready) return

  if (storedHistogram === null) return startZeros.pushAt(handle, 0, startTimeMs)
  // An empty histogram with the same kind of buckets. `staleHistogram` supplies the empty counts.
  const { isFloat, schema, zeroThreshold, customBounds, counterReset: resetHint } = storedHistogram
  const histogram = { ...staleHistogram, sum: 0, isFloat, schema, zeroThreshold, customBounds, counterReset: resetHint }
  startZeros.histograms.push({ handle, timeMs: startTimeMs, histogram })
}

function pushExemplars(batch: BatchBuilder, handle: SeriesHandle, cursor: ExpositionCursor, timeMs: number): void {
  const exemplars = cursor.exemplars()
  if (exemplars.length === 0) return
  const fitting = exemplars
    .filter(({ labels }) => exemplarFits(labels))
    .map(({ labels, value, timeMs: exemplarTimeMs }) => ({
      handle,
      labels,
      value,
      timeMs: exemplarTimeMs ?? timeMs,
      hasTime: exemplarTimeMs !== null,
    }))
  fitting.sort((a, b) => a.timeMs - b.timeMs || a.value - b.value)
  for (const exemplar of fitting) batch.exemplars.push(exemplar)
}
