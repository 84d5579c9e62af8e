// The result of decoding a remote-write message, and the code that the decoders for its versions share.
//
// To open a series is to get its handle, the storage's number for it, which stays valid until it is released. The cache
// finds handles by a key: the bytes that describe the series in a message. A scope restricts a request to a tenant.
import type { Appender, AppendResult, SeriesHandle } from '../../src/core/model/appender.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import { copyToSchema } from '../../src/core/model/histogram-arithmetic.ts'
import { checkHistogram } from '../../src/core/model/histogram-check.ts'
import { decodeLabels, labelBytes } from '../../src/core/model/label-bytes.ts'
import { printLabels } from '../../src/core/model/labels.ts'
import type { Metadata } from '../../src/core/model/metadata.ts'
import { origin } from '../../src/core/model/senders/sample-origin.ts'
import type { Scope } from '../../src/core/model/scope.ts'
import { limits } from '../../src/core/base/limits.ts'
import { limitText } from '../../src/core/model/series-limits.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { ProtoReader } from './protobuf.ts'
import { LabelRanges } from './series-labels.ts'
import { SeriesCache, type SeriesCacheOptions } from './series-cache.ts'
import { WriteColumns } from './write-columns.ts'
import { RecentMetrics, type WrittenMetadata } from './written-metadata.ts'

/** How far samples may be ahead of the clock. */
const aheadMaxMs = 10 * 60_000
/** The number of problems that an answer describes; further ones are only counted. */
const problemsMax = 20
/** The number of scopes whose cache partitions are remembered. Series of forgotten ones are opened again. */
const partitionsMax = 10_000

/** A sweep reads the whole cache. So ended series start one only when they are more than this fraction of it. */
const endedPartMax = 1 / 64

const lenient = new TextDecoder()

export const tooFarAhead = 'out of bounds: timestamp is too far in the future'

/**
 * Each message version has its decoder. Columns, cache and scratch memory are reused,
 * so the result of decoding must be appended before the next message is decoded.
 */
export abstract class WriteDecoder {
  readonly columns = new WriteColumns()
  readonly cache: SeriesCache
  /** Receives the metadata of messages; null to ignore it. */
  metadata: WrittenMetadata | null = null
  readonly #recent = new RecentMetrics()
  /** Descriptions of the sender's errors, in order, at most 20. */
  problems: string[] = []
  problemCount = 0
  /**
   * The number of series (v1) or samples (v2) dropped because of invalid labels, and the first such labels with their
   * problem.
   */
  invalidLabels = 0
  firstInvalid = ''
  /** The problem with the labels that `open` rejected last. */
  protected lastFault = ''
  protected readonly appender: Appender
  protected readonly reader = new ProtoReader()
  protected readonly ranges = new LabelRanges()
  protected readonly canonical = new ByteWriter(1024)
  /** Samples after this time are too far in the future. */
  protected timeMaxMs = 0
  /** Handles that the cache does not keep. They are released after the batch is appended. */
  #loose: SeriesHandle[] = []
  #scope: Scope | null = null
  /**
   * The number of each scope's partition of the cache, by the scope's text. Numbers are never reused. Unrestricted
   * requests use partition 0.
   */
  readonly #partitions = new Map<string, number>()
  #partitionLast = 0
  /** Whether the cache may have series that a limit has refused. */
  #hasRefused = false
  /** The series that have got a staleness marker since the last sweep. */
  readonly #ended = new Set<SeriesHandle>()
  #missesAtSweep = 0
  readonly #missesPerSweep: number

  constructor(appender: Appender, cache: Omit<SeriesCacheOptions, 'release'>) {
    this.appender = appender
    this.#missesPerSweep = cache.entriesMax / 8
    this.cache = new SeriesCache({ ...cache, release: (handle) => this.#loose.push(handle) })
  }

  /**
   * Restricts the following messages to a scope. Each scope has its own partition of the cache, because tenants send
   * equal bytes.
   */
  restrictTo(scope: Scope | null): void {
    this.#scope = scope
    this.columns.origin = scope === null ? origin.plain : origin.tenant
    if (scope !== null && !this.#partitions.has(scope.text)) {
      if (this.#partitions.size >= partitionsMax) this.#partitions.delete(this.#partitions.keys().next().value!)
      this.#partitions.set(scope.text, ++this.#partitionLast)
    }
    this.cache.partition = scope === null ? 0 : this.#partitions.get(scope.text)!
  }

  /**
   * Fills the columns from a message in bytes[start, end). After PromhiveError DECODE, the columns must not be used.
   */
  decode(bytes: Uint8Array, view: DataView, end: number, nowMs: number, start = 0): void {
    this.begin(bytes, view, end, nowMs, start)
    this.message()
  }

  /** Prepares for a message: forgets the previous one, and releases the series that are no longer needed. */
  protected begin(bytes: Uint8Array, view: DataView, end: number, nowMs: number, start: number): void {
    this.columns.takeEnded(this.#ended)
    this.columns.clear()
    this.problems = []
    this.problemCount = 0
    this.invalidLabels = 0
    this.firstInvalid = ''
    this.timeMaxMs = nowMs + aheadMaxMs
    // A flood of refused series must not push the others out of the cache
    const isFlooded = this.#hasRefused && this.cache.misses - this.#missesAtSweep > this.#missesPerSweep
    if (isFlooded || this.#ended.size > this.cache.size * endedPartMax) this.sweep(nowMs)
    this.releaseLoose()
    this.cache.begin(nowMs)
    this.#recent.begin(nowMs)
    this.reader.reset(bytes, view, start, end)
  }

  /** Releases handles that the cache removed or never kept. To be called after the batch is appended. */
  releaseLoose(): void {
    if (this.#loose.length === 0) return
    for (const handle of this.#loose) this.appender.release(handle)
    this.#loose = []
  }

  /**
   * Releases ended and idle series, which count towards the series limits until they are released. Also releases
   * refused series, so that they are tried again. Must not be called during decoding.
   */
  sweep(nowMs: number, idleMs?: number): void {
    const ended = this.#ended
    this.columns.takeEnded(ended)
    const hasRefused = this.#hasRefused
    this.#hasRefused = false
    this.#missesAtSweep = this.cache.misses
    this.cache.sweep(
      nowMs,
      (handle) => (ended.size > 0 && ended.has(handle)) || (hasRefused && this.appender.isRefused(handle)),
      idleMs,
    )
    ended.clear()
    this.releaseLoose()
  }

  /**
   * Must be called with the result of each append. Returns the problem for the sender if a limit has refused series,
   * otherwise ''.
   */
  limited({ firstOverLimit }: AppendResult): string {
    if (!firstOverLimit) return ''
    this.#hasRefused = true
    const key = this.cache.bytesOf(firstOverLimit.handle)
    const series = key === null ? '' : this.printKey(key)
    return `series limit: new series were refused, because ${limitText(firstOverLimit.cause)}${series === '' ? '' : `; the first is ${series}`}`
  }

  /** The labels for which the cache has this key, for messages; '' if they cannot be derived from it. */
  protected printKey(_key: Uint8Array): string {
    return ''
  }

  protected abstract message(): void

  /** The handle that the cache has for a key, or −1. */
  protected known(key: ByteWriter): number {
    let entry = this.cache.guess(key.view, 0, key.length)
    if (entry >= 0 && this.cache.lengthOf(entry) !== key.length) {
      this.cache.unguess()
      entry = -1
    }
    if (entry < 0) entry = this.cache.find(key.view, 0, key.length)
    return entry < 0 ? -1 : this.cache.handle(entry)
  }

  /**
   * Opens a series that is not in the cache, and stores its handle under key[start, end). Its labels are the parts of
   * `bytes` that `this.ranges` lists. Returns −1 if they are invalid.
   */
  protected open(bytes: Uint8Array, key: Uint8Array, keyView: DataView, start: number, end: number): number {
    this.canonical.length = 0
    const problem = this.ranges.canonical(bytes, this.canonical)
    if (problem !== '') {
      this.lastFault = problem
      if (this.firstInvalid === '') this.firstInvalid = `${problem}, got ${this.ranges.print(bytes)}`
      return -1
    }
    return this.openBytes(this.canonical.written(), key, keyView, start, end)
  }

  /**
   * Like `open`, for canonical label bytes that are known to be valid. All series of all protocols are opened here.
   * @param isSporadic the series has no samples while its sender is idle, so a pause does not mean that it has ended.
   */
  protected openBytes(
    labels: Uint8Array,
    key: Uint8Array,
    keyView: DataView,
    start: number,
    end: number,
    isSporadic = false,
  ): number {
    const stored = this.#scope === null ? labels : this.#assigned(labels, this.#scope)
    if (stored === null) return -1
    const { appender } = this
    const handle = isSporadic && appender.openSporadic ? appender.openSporadic(stored) : appender.openBytes(stored)
    if (!this.cache.add(key, keyView, start, end, handle)) this.#loose.push(handle)
    return handle
  }

  /** The labels with those that the scope adds; null if the series is refused. */
  #assigned(bytes: Uint8Array, scope: Scope): Uint8Array | null {
    const labels = decodeLabels(bytes)
    const assigned = scope.assign(labels)
    if (assigned === null) this.lastFault = scope.refusal
    else {
      const stored = labelBytes(assigned)
      if (assigned.length <= limits.labelsPerSeriesMax * 2 && stored.length <= limits.labelBytesPerSeriesMax)
        return stored
      this.lastFault = `too many or too long labels with those of ${scope.text}`
    }
    if (this.firstInvalid === '') this.firstInvalid = `${this.lastFault}, got ${printLabels(labels).slice(0, 1_000)}`
    return null
  }

  /** The text of the request's scope; '' if it has none. */
  protected get tenant(): string {
    return this.#scope?.text ?? ''
  }

  /** Whether the metadata of the metric whose name is at [start, end) of the message should be read now. */
  protected wantsMetadata(start: number, end: number): boolean {
    return this.metadata !== null && this.#recent.add(this.cache.partition, this.reader.view, start, end)
  }

  /** A text of the message for metadata. Invalid UTF-8 is replaced, because it must not cost any samples. */
  protected textAt(start: number, end: number): string {
    return lenient.decode(this.reader.bytes.subarray(start, end))
  }

  protected addMetadata(metric: string, metadata: Metadata): void {
    this.metadata?.add(this.#scope, { metric, ...metadata })
  }

  protected refuse(problem: string): void {
    if (this.problemCount++ < problemsMax) this.problems.push(problem)
  }

  /**
   * Checks a histogram and adds it to its series. Returns false if it is invalid.
   * @param series returns the end of an error message, which names the series.
   */
  protected addHistogram(
    handle: number,
    histogram: Histogram,
    timeMs: number,
    startTimeMs: number,
    series: () => string,
  ): boolean {
    if (timeMs > this.timeMaxMs) {
      this.refuse(tooFarAhead + series())
      return false
    }
    let merged = histogram
    let problem: string | null = null
    if (histogram.schema > 8 && histogram.schema <= 52) {
      // such schemas are reserved for finer buckets than the storage supports: after this check, the buckets are merged
      problem = checkHistogram({ ...histogram, schema: 8 })
      const { isFloat, counterReset } = histogram
      if (problem === null) merged = { ...copyToSchema(histogram, 8), isFloat, counterReset }
    } else problem = checkHistogram(histogram)
    if (problem !== null) {
      this.refuse(problem + series())
      return false
    }
    this.columns.histograms.push(
      startTimeMs === 0 ? { handle, timeMs, histogram: merged } : { handle, timeMs, histogram: merged, startTimeMs },
    )
    return true
  }
}
