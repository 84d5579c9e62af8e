// How queries read samples: a `SeriesSource` selects a `SeriesSet`, whose series are read into `SampleColumns`.
import { growTo } from '../base/grow-column.ts'
import type { ReusedBuckets } from './bucket-pool.ts'
import type { Histogram } from './histogram.ts'
import type { Labels } from './labels.ts'
import type { Matcher } from './matcher.ts'

/**
 * Samples of one series in columns, sorted by time. One object is reused for many series, so that nothing is allocated
 * for each sample.
 *
 * - `times`: whole milliseconds since the epoch.
 * - `values`: the float values. Staleness markers must be recognized by `bits`.
 * - `histograms`: entry i is set if sample i is a native histogram, and `values[i]` is then its sum or StaleNaN. Null
 * if there are no histograms.
 * - `startTimes`: start (created) times in ms, 0 = unknown. Null if all are unknown.
 */
export class SampleColumns {
  length = 0
  times: Float64Array
  values: Float64Array
  /** The memory of `values`, as two words for each sample. */
  bits: Uint32Array
  histograms: (Histogram | null)[] | null = null
  startTimes: Float64Array | null = null
  /** For downsampled points, the number of raw samples of which each is the mean; null if all samples are raw. */
  weights: Float64Array | null = null
  /**
   * The number of samples that the source has counted but not returned, as the hints `countsOnly` and `summary` allow.
   */
  omitted = 0
  /** For `changes()`: how many more changes of the value there would be with the omitted samples. */
  omittedChanges = 0
  /**
   * Memory that decoders may reuse for the buckets of histograms. A reader that sets it must copy each histogram that
   * it wants to keep.
   */
  reusedBuckets: ReusedBuckets | null = null
  /** Keeps the array of `weights` across `clear`, so that it is not allocated again for each series. */
  #spareWeights: Float64Array | null = null

  constructor(capacity = 256) {
    this.times = new Float64Array(capacity)
    this.values = new Float64Array(capacity)
    this.bits = new Uint32Array(this.values.buffer)
  }

  clear(): void {
    this.length = 0
    this.histograms = null
    this.startTimes = null
    this.weights = null
    this.omitted = 0
    this.omittedChanges = 0
  }

  /** Whether the samples have nothing but times and float values. */
  get hasPlainFloats(): boolean {
    return this.histograms === null && this.startTimes === null && this.weights === null
  }

  /** Makes room for further samples. This may replace the arrays. */
  reserve(extraSamples: number): void {
    const neededLength = this.length + extraSamples
    if (neededLength <= this.times.length) return
    const capacity = Math.max(neededLength, this.times.length * 2)
    this.times = growTo(this.times, capacity)
    // Copied as bits: a staleness marker that is copied as a number may lose its signalling bit
    this.bits = growTo(this.bits, capacity * 2)
    this.values = new Float64Array(this.bits.buffer)
    if (this.startTimes !== null) this.startTimes = growTo(this.startTimes, capacity)
    if (this.weights !== null) this.weights = growTo(this.weights, capacity).fill(1, this.length)
  }

  push(time: number, value: number, histogram: Histogram | null = null, startTime = 0): void {
    if (this.length === this.times.length) this.reserve(1)
    const i = this.length++
    this.times[i] = time
    this.values[i] = value

    // The optional columns are created by the first sample that needs them
    if (histogram !== null && this.histograms === null) this.histograms = new Array<Histogram | null>(i).fill(null)
    if (this.histograms !== null) this.histograms[i] = histogram
    if (startTime !== 0 && this.startTimes === null) this.startTimes = new Float64Array(this.times.length)
    if (this.startTimes !== null) this.startTimes[i] = startTime
  }

  /** Sets how many raw samples the one at `index` stands for. */
  weigh(index: number, weight: number): void {
    if (this.weights === null && weight === 1) return
    if (this.weights === null) {
      if (this.#spareWeights?.length !== this.times.length) this.#spareWeights = new Float64Array(this.times.length)
      this.weights = this.#spareWeights.fill(1)
    }
    this.weights[index] = weight
  }
}

/** How many unused `SampleColumns` are pooled. A selector needs one, and merging the parts of its series another. */
const sparesMax = 2
/** Longer columns are not pooled, but left to the garbage collector. Columns of this capacity take 512 KiB. */
const spareCapacityMax = 1 << 15
const spares: SampleColumns[] = []

/**
 * Returns empty columns, from the pool if possible. For a selector with few series, allocating and growing new ones
 * takes longer than decoding.
 */
export function takeColumns(): SampleColumns {
  return spares.pop() ?? new SampleColumns()
}

/** Offers columns for reuse, which is optional. Nothing may refer to their arrays afterwards. */
export function returnColumns(columns: SampleColumns): void {
  if (spares.length === sparesMax || columns.times.length > spareCapacityMax) return
  columns.clear()
  columns.reusedBuckets = null
  spares.push(columns)
}

/** The closed ranges [end − widthMs, end] that the steps of a query look at, with end = firstEndMs + k · stepMs. */
export type StepWindows = Readonly<{ firstEndMs: number; stepMs: number; widthMs: number }>

/**
 * Which samples a function needs besides the first and the last: those around counter resets, or the smallest and the
 * largest.
 */
export type SummaryKind = 'resets' | 'extremes'

/** What a query does not need. A source may use this to save work, or ignore it. */
export type SelectHints = Readonly<{
  /** Whether only the newest sample of each series is needed, so that `read` may omit the others. */
  newestOnly?: boolean
  /**
   * Whether only the number of samples is needed, so that `read` may give one that stands for many, and count the
   * others as omitted.
   */
  countsOnly?: boolean
  /**
   * Set if a function reads the whole range as one window. `read` may then return only the first and last samples and
   * those of this kind, and count the others as omitted.
   */
  summary?: SummaryKind | null
  /** Only samples within these windows are needed, so that `read` may omit those between them. */
  windows?: StepWindows | null
  /** Whether the series may be in any order, because sorting them takes time. */
  inAnyOrder?: boolean
  /** Names of all labels that are needed; `labels` may omit the others. */
  names?: readonly string[] | null
}>

export type SelectQuery = SelectHints &
  Readonly<{
    matchers: readonly Matcher[]
    /** Closed range in ms. */
    startMs: number
    endMs: number
    /**
     * Called with the amount of work while labels are searched, which may take long. It throws if the result is not
     * needed any more. With `mayPause`, the thread may apply new samples and run other queries within the call.
     */
    tick?: (work: number, mayPause: boolean) => void
    /**
     * Called with the size of the copies of labels that the set keeps, also while it is read. It throws if there is no
     * room for them.
     */
    reserve?: (bytes: number) => void
  }>

/** The start of the first window that ends at or after a time. */
export function nextWindowStart({ firstEndMs, stepMs, widthMs }: StepWindows, timeMs: number): number {
  return firstEndMs + Math.ceil((timeMs - firstEndMs) / stepMs) * stepMs - widthMs
}

/** The end of the last window that starts at or before a time. */
export function lastWindowEnd({ firstEndMs, stepMs, widthMs }: StepWindows, timeMs: number): number {
  return firstEndMs + Math.floor((timeMs + widthMs - firstEndMs) / stepMs) * stepMs
}

/** Columns with an entry for each run (runs/sample-runs.ts), sorted by time. Each NaN is a run of its own. */
export type Runs = Readonly<{
  firstTimes: Float64Array
  lastTimes: Float64Array
  counts: Float64Array
  values: Float64Array
}>

/**
 * The series that a selector has found, without duplicates, in the order of their creation if this is known.
 * Valid until the next `select` on the same source.
 */
export interface SeriesSet {
  readonly length: number
  labels(index: number): Labels
  /** When a series was created, in microseconds. If it is null or missing, this is unknown for all series. */
  createdUs?(index: number): number | null
  /** Whether the series are in the order of their creation even if this was not asked for. */
  readonly isInCreationOrder?: boolean
  /** Replaces the content of `into` by the samples of a series within the range of the query. */
  read(index: number, into: SampleColumns): void
  /** A fast path for `readRuns` (runs/sample-runs.ts). Null if it does not apply to this series. */
  runs?(index: number, scratch: SampleColumns): Runs | null
  /** Frees the set's memory before its query ends. It must not be read afterwards. */
  close?(): void
}

/** Copies a sample, bit for bit, to an earlier index of the same columns. */
export function moveSample(
  { times, bits, histograms, startTimes, weights }: SampleColumns,
  from: number,
  to: number,
): void {
  if (from === to) return
  times[to] = times[from]!
  bits[to * 2] = bits[from * 2]!
  bits[to * 2 + 1] = bits[from * 2 + 1]!
  if (histograms !== null) histograms[to] = histograms[from]!
  if (startTimes !== null) startTimes[to] = startTimes[from]!
  if (weights !== null) weights[to] = weights[from]!
}

/**
 * Data that PromQL can query: the head and blocks of a shard, or memory in tests. It is synchronous, because queries
 * run next to the data.
 */
export interface SeriesSource {
  select(query: SelectQuery): SeriesSet
  /** Null if the source cannot tell without reading samples. */
  outline?(query: SelectQuery): SeriesOutline | null
}

/** What the indexes say about the series that a selector finds. */
export type SeriesOutline = Readonly<{
  /** The number of series in the head or block that has the most, whatever their times. 0 only if there are none. */
  series: number
  /** True only if it is certain that none has a histogram in the range. */
  hasOnlyFloats: boolean
}>

/** Up to this size, the log and the chunks can store the differences between start times exactly. */
const startMsMax = 2 ** 50

/** A start time that is out of range, for example in nanoseconds, counts as unknown (0), and its sample is kept. */
export function storableStartTime(startMs: number): number {
  return Math.abs(startMs) <= startMsMax ? Math.trunc(startMs) : 0
}
