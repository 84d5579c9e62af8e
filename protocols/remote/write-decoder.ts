// The result of decoding a remote-write message, and the code that the decoders for its versions share.
//
// To open a series is to get its handle, the storage's number for it, which stays valid until it is released. The cache
// finds handles by a key: the bytes that describe the series in a message. A sweep removes series from the cache and
// releases them. A series has ended if it got a staleness marker. A scope restricts a request to a tenant.
import type { Appender, AppendResult, SeriesHandle } from '../../src/core/model/appender.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import { copyToSchema } from '../../src/core/model/histogram-arithmetic.ts'
import { reservedSchemaMax } from '../../src/core/model/histogram-bounds.ts'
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
const endedShareMax = 1 / 64

/** The partition of the cache for requests without a scope. */
const unrestrictedPartition = 0
/** How much of a label set an error message shows. */
const printedCharsMax = 1_000

/** The finest schema of native histograms that the storage supports. */
const finestSchema = 8

/** Returned instead of a handle. Callers test `handle < 0`. */
export const noHandle = -1

const lenientDecoder = new TextDecoder()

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
  readonly #recentMetrics = new RecentMetrics()
  /** Descriptions of the sender's errors, in order, at most `problemsMax`. */
  problems: string[] = []
  problemCount = 0
  /** The number of series (v1) or samples (v2) that were dropped because of invalid labels. */
  invalidLabels = 0
  /** Describes the first invalid labels of the message; '' if there are none. */
  firstInvalid = ''
  /** The problem with the labels that `open` rejected last. */
  protected lastFault = ''
  protected readonly appender: Appender
  protected readonly reader = new ProtoReader()
  /** Where the names and values of the series to be opened are. */
  protected readonly ranges = new LabelRanges()
  /** The labels of that series in the storage's encoding. */
  protected readonly canonical = new ByteWriter(1024)
  /** Samples after this time are too far in the future. */
  protected timeMaxMs = 0
  /** Handles that the cache does not keep. They are released after the batch is appended. */
  #uncachedHandles: SeriesHandle[] = []
  #scope: Scope | null = null
  /** The number of each scope's partition of the cache, by the scope's text. Numbers are never reused. */
  readonly #partitions = new Map<string, number>()
  #lastPartition = unrestrictedPartition
  /** Whether the cache may have series that a limit has refused. */
  #hasRefused = false
  /** The series that have got a staleness marker since the last sweep. */
  readonly #endedHandles = new Set<SeriesHandle>()
  #missesAtSweep = 0
  readonly #missesPerSweep: number

  constructor(appender: Appender, cache: Omit<SeriesCacheOptions, 'release'>) {
    this.appender = appender
    this.columns.origin = origin.received
    this.#missesPerSweep = cache.entriesMax / 8
    this.cache = new SeriesCache({ ...cache, release: (handle) => this.#uncachedHandles.push(handle) })
  }

  /**
   * Restricts the following messages to a scope. Each scope has its own partition of the cache, because tenants send
   * equal bytes.
   */
  restrictTo(scope: Scope | null): void {
    this.#scope = scope
    if (scope !== null && !this.#partitions.has(scope.text)) {
      if (this.#partitions.size >= partitionsMax) {
        const [oldestScope] = this.#partitions.keys()
        this.#partitions.delete(oldestScope!)
      }
      this.#partitions.set(scope.text, ++this.#lastPartition)
    }
    this.cache.partition = scope === null ? unrestrictedPartition : this.#partitions.get(scope.text)!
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
    this.columns.takeEnded(this.#endedHandles)
    this.columns.clear()
    this.problems = []
    this.problemCount = 0
    this.invalidLabels = 0
    this.firstInvalid = ''
    this.timeMaxMs = nowMs + aheadMaxMs

    // A flood of refused series must not push the others out of the cache
    const isFlooded = this.#hasRefused && this.cache.misses - this.#missesAtSweep > this.#missesPerSweep
    const hasManyEnded = this.#endedHandles.size > this.cache.size * endedShareMax
    if (isFlooded || hasManyEnded) this.sweep(nowMs)
    this.releaseLoose()

    this.cache.begin(nowMs)
    this.#recentMetrics.begin(nowMs)
    this.reader.reset(bytes, view, start, end)
  }

  /** Releases handles that the cache removed or never kept. To be called after the batch is appended. */
  releaseLoose(): void {
    if (this.#uncachedHandles.length === 0) return
    for (const handle of this.#uncachedHandles) this.appender.release(handle)
    this.#uncachedHandles = []
  }

  /**
   * Releases ended and idle series, which count towards the series limits until they are released. Also releases
   * refused series, so that they are tried again. Must not be called during decoding.
   */
  sweep(nowMs: number, idleMs?: number): void {
    const ended = this.#endedHandles
    this.columns.takeEnded(ended)
    const hasRefused = this.#hasRefused
    this.#hasRefused = false
    this.#missesAtSweep = this.cache.misses
    const isUnwanted = (handle: SeriesHandle): boolean => {
      if (ended.size > 0 && ended.has(handle)) return true
      return hasRefused && this.appender.isRefused(handle)
    }
    this.cache.sweep(nowMs, isUnwanted, idleMs)
    ended.clear()
    this.releaseLoose()
  }

  /**
   * Must be called with the result of each append. Returns the problem for the sender if a limit has refused series,
   * otherwise null.
   */
  noteLimitRefusal({ firstOverLimit }: AppendResult): string | null {
    if (!firstOverLimit) return null
    this.#hasRefused = true
    const key = this.cache.bytesOf(firstOverLimit.handle)
    const series = key === null ? '' : this.printKey(key)
    const example = series === '' ? '' : `; the first is ${series}`
    return `series limit: new series were refused, because ${limitText(firstOverLimit.cause)}${example}`
  }

  /** The labels for which the cache has this key, for messages; '' if they cannot be derived from it. */
  protected printKey(_key: Uint8Array): string {
    return ''
  }

  /** Reads the message at `this.reader` into the columns. */
  protected abstract message(): void

  /** The handle that the cache has for a key, or `noHandle`. */
  protected cachedHandle(key: ByteWriter): number {
    // The cache first predicts the series from the order of earlier requests. That may match only a prefix of the key.
    let entry = this.cache.guess(key.view, 0, key.length)
    if (entry >= 0 && this.cache.lengthOf(entry) !== key.length) {
      this.cache.unguess()
      entry = -1
    }
    if (entry < 0) entry = this.cache.find(key.view, 0, key.length)
    return entry < 0 ? noHandle : this.cache.handle(entry)
  }

  /**
   * Opens a series that is not in the cache, and stores its handle under key[start, end). Its labels are the parts of
   * `bytes` that `this.ranges` lists. Returns `noHandle` if they are invalid.
   */
  protected open(bytes: Uint8Array, key: Uint8Array, keyView: DataView, start: number, end: number): number {
    this.canonical.length = 0
    const problem = this.ranges.writeCanonical(bytes, this.canonical)
    if (problem !== null) {
      this.lastFault = problem
      if (this.firstInvalid === '') this.firstInvalid = `${problem}, got ${this.ranges.print(bytes)}`
      return noHandle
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
    const stored = this.#scope === null ? labels : this.#withScopeLabels(labels, this.#scope)
    if (stored === null) return noHandle
    const { appender } = this
    const handle = isSporadic && appender.openSporadic ? appender.openSporadic(stored) : appender.openBytes(stored)
    const isCached = this.cache.add(key, keyView, start, end, handle)
    if (!isCached) this.#uncachedHandles.push(handle)
    return handle
  }

  /** The labels with those that the scope adds; null if the series is refused. */
  #withScopeLabels(bytes: Uint8Array, scope: Scope): Uint8Array | null {
    const labels = decodeLabels(bytes)
    const assigned = scope.assign(labels)
    if (assigned === null) this.lastFault = scope.refusal
    else {
      const stored = labelBytes(assigned)
      const labelCount = assigned.length / 2
      if (labelCount <= limits.labelsPerSeriesMax && stored.length <= limits.labelBytesPerSeriesMax) return stored
      this.lastFault = `too many or too long labels with those of ${scope.text}`
    }
    if (this.firstInvalid === '')
      this.firstInvalid = `${this.lastFault}, got ${printLabels(labels).slice(0, printedCharsMax)}`
    return null
  }

  /** The text of the request's scope; '' if it has none. */
  protected get tenant(): string {
    return this.#scope?.text ?? ''
  }

  /** Whether the metadata of the metric whose name is at [start, end) of the message should be read now. */
  protected wantsMetadata(start: number, end: number): boolean {
    return this.metadata !== null && this.#recentMetrics.add(this.cache.partition, this.reader.view, start, end)
  }

  /** A text of the message for metadata. Invalid UTF-8 is replaced, because it must not cost any samples. */
  protected textAt(start: number, end: number): string {
    return lenientDecoder.decode(this.reader.bytes.subarray(start, end))
  }

  protected addMetadata(metric: string, metadata: Metadata): void {
    this.metadata?.add(this.#scope, { metric, ...metadata })
  }

  /** Records an error of the sender, for the response. */
  protected refuse(problem: string): void {
    if (this.problemCount < problemsMax) this.problems.push(problem)
    this.problemCount++
  }

  /**
   * Checks a histogram and adds it to its series. Returns false if it is invalid.
   * @param startTimeMs 0 if unknown.
   * @param seriesSuffix returns the end of an error message, which names the series.
   */
  protected addHistogram(
    handle: number,
    histogram: Histogram,
    timeMs: number,
    startTimeMs: number,
    seriesSuffix: () => string,
  ): boolean {
    if (timeMs > this.timeMaxMs) {
      this.refuse(tooFarAhead + seriesSuffix())
      return false
    }

    const isTooFine = histogram.schema > finestSchema && histogram.schema <= reservedSchemaMax
    const problem = checkHistogram(isTooFine ? { ...histogram, schema: finestSchema } : histogram)
    if (problem !== null) {
      this.refuse(problem + seriesSuffix())
      return false
    }

    const { isFloat, counterReset } = histogram
    const stored = isTooFine ? { ...copyToSchema(histogram, finestSchema), isFloat, counterReset } : histogram
    this.columns.histograms.push(
      startTimeMs === 0 ? { handle, timeMs, histogram: stored } : { handle, timeMs, histogram: stored, startTimeMs },
    )
    return true
  }
}
