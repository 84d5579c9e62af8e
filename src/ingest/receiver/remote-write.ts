// Receives remote write, 1.x and 2.0: takes a compressed body and returns a status and headers. It knows HTTP only by
// the names of headers.
//
//   body ──snappy──▶ message ──decoder──▶ columns ──Appender──▶ log
//
// All work before the append is synchronous and uses shared memory, so requests never mix. A long message of version 1
// is handled in parts, and other work of the thread runs between them.
import type { WriteResponse } from '../../../protocols/remote/write-response.ts'
import { threadCaches } from '../../core/base/memory/thread-caches.ts'
import { limits } from '../../core/base/limits.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricFamily, MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { noteWork } from '../../core/base/thread/work.ts'
import { Transaction, type AppendResult, type Appender } from '../../core/model/appender.ts'
import type { Scope } from '../../core/model/scope.ts'
import { electedTargetsMax } from '../ha-pairs/election/elections.ts'
import type { JournalLog } from '../ha-pairs/election/journal.ts'
import { commonLabelHashes } from '../../../protocols/remote/common-labels.ts'
import { ProtoReader } from '../../../protocols/remote/protobuf.ts'
import { PairAppender, type PairOptions } from '../ha-pairs/election/pair-appender.ts'
import { cacheSize, receivedIdleMs, type SeriesCache } from '../../../protocols/remote/series-cache.ts'
import { decodeSlackBytes, decodeSnappy, snappyLength } from '../../../protocols/remote/snappy.ts'
import type { WriteDecoder } from '../../../protocols/remote/write-decoder.ts'
import { WriteV1Decoder } from '../../../protocols/remote/write-v1.ts'
import { WriteV2Decoder } from '../../../protocols/remote/write-v2.ts'
import type { WrittenMetadata } from '../../../protocols/remote/written-metadata.ts'

export const writeMessages = ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'] as const
export type WriteMessage = (typeof writeMessages)[number]

export type WriteReceiverOptions = Readonly<{
  appender: Appender
  nowMs: () => number
  logger: Logger
  metrics: MetricsRegistry
  /** The accepted message versions, in the order in which rejections name them. */
  accepted: readonly WriteMessage[]
  /** --enable-feature=type-and-unit-labels. */
  typeAndUnitLabels: boolean
  /** --enable-feature=created-timestamp-zero-ingestion. */
  startTimestampZeros: boolean
  /** --enable-feature=st-storage. Off by default. */
  startTimestamps?: boolean
  /** How series of HA pairs are recognized. By default, they are not. */
  replicas?: PairOptions
  /** Keeps the metadata that senders send. By default, it is ignored. */
  metadata?: WrittenMetadata
  /** The seed of the series cache's hash. Must be random. */
  seed: number
  /** Waits while other work of the thread runs. By default, does not wait. */
  pause?: () => Promise<void>
  /** The number of series that are cached for the senders' next requests, per version. */
  cacheEntriesMax?: number
  /** The memory for series, which also bounds the caches. Default: no limit. */
  headBytes?: number
}>

export type WriteOutcome = WriteResponse

/**
 * The size of the parts into which long messages of version 1 are divided.
 * Decoding a part takes a few milliseconds if all its series are new.
 */
const partBytes = 128 << 10
/**
 * Messages up to this size are decoded as a whole. A normal request has a few thousand series, which are slow to decode
 * only the first time, whereas dividing it would add a cost to every request.
 */
export const wholeBytesMax = 1 << 20

const initialBufferBytes = 1 << 16
/** A larger buffer is released when the next request does not need it. */
const keptBufferBytesMax = 8 << 20
/** The size of each version's series cache, unless the memory for series is small. */
const usualCacheBytes = 512 << 20
const usualCacheEntries = 4_000_000
const retrySecondsWhenUnavailable = 5

const nothingWritten = { samples: 0, histograms: 0, exemplars: 0 }

export class WriteReceiver {
  readonly #options: WriteReceiverOptions
  /** Chooses between the servers of HA pairs; null if they are not recognized. */
  readonly #pairAppender: PairAppender | null
  readonly #appender: Appender
  readonly #v1: WriteV1Decoder
  readonly #v2: WriteV2Decoder
  /** The buffer for decompressed messages, which requests reuse. */
  #buffer = new Uint8Array(initialBufferBytes)
  #view = new DataView(this.#buffer.buffer)
  /** The body that `commonLabels` has left in the buffer, so that `receive` need not decompress it again. */
  #bufferedBody: Uint8Array | null = null
  readonly #invalidLabelsCounter: Numbers
  readonly #withoutMetadataCounter: Numbers

  constructor(options: WriteReceiverOptions) {
    this.#options = options
    const usualSize = { bytesMax: usualCacheBytes, entriesMax: options.cacheEntriesMax ?? usualCacheEntries }
    const cache = { ...cacheSize(usualSize, options.headBytes), idleMs: receivedIdleMs, seed: options.seed }

    const heldSamplesMax = 2 * cache.entriesMax
    const targetsMax = electedTargetsMax(options.headBytes ?? Infinity)
    this.#pairAppender = options.replicas
      ? new PairAppender(options.appender, options.replicas, heldSamplesMax, targetsMax)
      : null
    this.#appender = this.#pairAppender ?? options.appender

    this.#v1 = new WriteV1Decoder(this.#appender, cache)
    this.#v2 = new WriteV2Decoder(this.#appender, cache, {
      typeAndUnitLabels: options.typeAndUnitLabels,
      startZeros: options.startTimestampZeros,
      startTimes: options.startTimestamps ?? false,
    })
    this.#v1.metadata = options.metadata ?? null
    this.#v2.metadata = options.metadata ?? null

    const { metrics } = options
    this.#invalidLabelsCounter = metrics.counter(
      'prometheus_api_remote_write_invalid_labels_samples_total',
      'The total number of received remote write samples and histogram samples which were rejected due to invalid labels.',
    )
    this.#withoutMetadataCounter = metrics.counter(
      'prometheus_api_remote_write_without_metadata_appended_samples_total',
      'The total number of received remote write samples (and histogram samples) which were ingested without corresponding metadata.',
    )
    const caches = [
      { version: '1', cache: this.#v1.cache },
      { version: '2', cache: this.#v2.cache },
    ]
    const gauge = (name: string, help: string, value: (cache: SeriesCache) => number): MetricFamily => ({
      name,
      help,
      kind: 'gauge',
      samples: caches.map(({ version, cache }) => ({ suffix: '', labels: ['version', version], value: value(cache) })),
    })
    metrics.collect(() => [
      gauge(
        'promhive_remote_write_cached_series',
        'Series whose labels remote write need not read again.',
        (cache) => cache.size,
      ),
      gauge(
        'promhive_remote_write_cached_series_bytes',
        'Memory that the labels of cached series take.',
        (cache) => cache.bytes,
      ),
    ])
  }

  /**
   * Returns the message version that the headers announce, or the error response if it is not accepted. Missing headers
   * mean version 1 and snappy.
   */
  accept(contentType: string, contentEncoding: string): WriteMessage | WriteOutcome {
    const { value: message, problem } = parseContentType(contentType === '' ? 'application/x-protobuf' : contentType)
    if (problem !== null) return errorOutcome(415, problem)
    if (!this.#options.accepted.includes(message)) {
      return errorOutcome(
        415,
        `${message} protobuf message is not accepted by this server; only accepts ${this.#options.accepted.join(', ')}`,
      )
    }
    if (contentEncoding !== '' && contentEncoding !== 'snappy') {
      return errorOutcome(
        415,
        `${contentEncoding} encoding (compression) is not accepted by this server; only snappy is acceptable`,
      )
    }
    return message
  }

  get cachedSeries(): number {
    return this.#v1.cache.size + this.#v2.cache.size
  }

  /** The hashes of the labels that the series of a request share; null if it has no series, or is invalid. */
  commonLabels(message: WriteMessage, body: Uint8Array): number[] | null {
    try {
      this.#bufferedBody = null
      const length = this.#decompress(body)
      this.#bufferedBody = body
      return commonLabelHashes(message === 'prometheus.WriteRequest' ? 1 : 2, this.#buffer, length)
    } catch (thrown) {
      if (thrown instanceof PromhiveError) return null
      throw thrown
    }
  }

  /** Fills the buffer, and returns the length of the message. */
  #decompress(body: Uint8Array): number {
    const isBuffered = body === this.#bufferedBody
    this.#bufferedBody = null
    const { length, body: compressedStart } = snappyLength(body, limits.remoteWriteDecompressedBytesMax)
    if (isBuffered) return length

    this.#reserve(length + decodeSlackBytes)
    decodeSnappy(body, compressedStart, length, this.#buffer)
    return length
  }

  /** Never rejects. The caller may reuse `body` as soon as the call returns. */
  receive(message: WriteMessage, body: Uint8Array, scope: Scope | null = null): Promise<WriteOutcome> {
    noteWork('remote write')
    const isV2 = message === 'io.prometheus.write.v2.Request'
    const decoder: WriteDecoder = isV2 ? this.#v2 : this.#v1
    try {
      // Throws UNAVAILABLE if the storage is behind.
      this.#options.appender.admit?.()

      const length = this.#decompress(body)
      if (!isV2 && length > wholeBytesMax) return this.#receiveInParts(length, scope)
      this.#restrictToScope(decoder, scope)
      decoder.decode(this.#buffer, this.#view, length, this.#options.nowMs())
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError) || thrown.code === 'UNAVAILABLE')
        return Promise.resolve(this.#storageFailure(thrown, isV2 ? 'v2' : 'v1'))
      return Promise.resolve({
        status: 400,
        message: thrown.message,
        retryAfterSeconds: 0,
        written: isV2 ? nothingWritten : null,
      })
    }

    this.#countInvalid(decoder)
    const targetIds = this.#targetsIn(decoder)
    const appending = isV2 ? this.#appendV2() : this.#appendV1()
    return targetIds.length === 0 ? appending : appending.then((outcome) => ({ ...outcome, targetIds }))
  }

  #targetsIn({ columns }: WriteDecoder): string[] {
    return this.#options.appender.targetsIn?.(columns) ?? []
  }

  #restrictToScope(decoder: WriteDecoder, scope: Scope | null): void {
    decoder.restrictTo(scope)
    if (this.#pairAppender !== null) this.#pairAppender.scope = scope
  }

  #countInvalid({ invalidLabels, firstInvalid }: WriteDecoder): void {
    if (invalidLabels === 0) return
    this.#invalidLabelsCounter.inc(invalidLabels)
    this.#options.logger.warn({ count: invalidLabels, first: firstInvalid }, 'Invalid labels in remote write request')
  }

  /**
   * Decodes and appends a long message of version 1 in parts, and lets other work run between them.
   * If a part cannot be decoded, the earlier parts are still written, as are the valid samples of any other request.
   */
  async #receiveInParts(length: number, scope: Scope | null): Promise<WriteOutcome> {
    // This request keeps the buffer while it pauses, so other requests get a new one.
    const buffer = this.#buffer
    const view = this.#view
    this.#buffer = new Uint8Array(initialBufferBytes)
    this.#view = new DataView(this.#buffer.buffer)

    const appends: Promise<WriteOutcome>[] = []
    const targetsOfParts: string[][] = []
    // Makes all parts visible to queries together.
    const transaction = new Transaction()
    let decodeFailure: WriteOutcome | null = null
    try {
      const nowMs = this.#options.nowMs()
      let start = 0
      for (const end of partEnds(buffer, length)) {
        await this.#options.pause?.()
        noteWork('remote write')
        // another request may have used the decoder during the pause
        this.#restrictToScope(this.#v1, scope)
        this.#v1.decode(buffer, view, end, nowMs, start)
        this.#countInvalid(this.#v1)
        targetsOfParts.push(this.#targetsIn(this.#v1))
        appends.push(this.#appendV1(transaction))
        start = end
      }
    } catch (thrown) {
      decodeFailure =
        thrown instanceof PromhiveError ? errorOutcome(400, thrown.message) : this.#storageFailure(thrown, 'v1')
    }
    transaction.leave()

    const outcomes = await Promise.all(appends)
    if (buffer.length > this.#buffer.length) {
      this.#buffer = buffer
      this.#view = view
      this.#bufferedBody = null
    }

    // Errors after which the sender should retry take precedence over errors of the sender.
    const serverError = outcomes.find(({ status }) => status >= 500)
    const firstError = outcomes.find(({ status }) => status !== 204)
    const outcome = serverError ?? decodeFailure ?? firstError ?? outcomes[0]!
    const targetIds = targetsOfParts.flat()
    return targetIds.length === 0 ? outcome : { ...outcome, targetIds }
  }

  /** Continues the journal of HA pairs. Must be called when the storage is open, before the first request. */
  async resume(log: JournalLog): Promise<void> {
    await this.#pairAppender?.resume(log)
  }

  /** Releases ended, idle and refused series. Must be called every `refusedRetryMs`. */
  sweep(idleMs?: number): void {
    for (const decoder of [this.#v1, this.#v2]) decoder.sweep(this.#options.nowMs(), idleMs)
  }

  /** Releases all series handles, and stores the samples of HA pairs that still wait for an election. */
  async close(): Promise<void> {
    this.#releaseAll()
    await this.#pairAppender?.close()
  }

  #releaseAll(): void {
    for (const decoder of [this.#v1, this.#v2]) {
      decoder.cache.clear()
      decoder.releaseLoose()
    }
  }

  async #appendV1(transaction?: Transaction): Promise<WriteOutcome> {
    const { columns, problems, firstInvalid } = this.#v1
    // The decoder's messages are '' if it has found no problem.
    const invalidLabelsMessage = firstInvalid === '' ? '' : `invalid labels for series: ${firstInvalid}`
    let refusal = problems[0] ?? invalidLabelsMessage
    let lateRefusal: string | undefined
    const sampleCount = columns.length + columns.histograms.length

    try {
      if (sampleCount > 0 || columns.exemplars.length > 0) {
        // one batch, which the log makes durable as a whole
        const appending = this.#appender.append({ ...columns.batch(), transaction })
        // Releases the handles of series that the cache does not keep. The append has copied the batch already.
        this.#v1.releaseLoose()
        const result = await appending
        if (refusal === '' && result.isFirstErrorLate) lateRefusal = result.firstError ?? undefined
        const firstProblem = refusal || result.firstError
        const limitMessage = this.#v1.noteLimitRefusal(result)
        refusal = [firstProblem, limitMessage].filter((text) => text !== null && text !== '').join('\n')
        this.#withoutMetadataCounter.inc(result.pending ? sampleCount : result.appended)
      }
    } catch (thrown) {
      return this.#storageFailure(thrown, 'v1')
    }

    if (refusal === '') return { status: 204, message: '', retryAfterSeconds: 0, written: null }
    return { ...errorOutcome(400, refusal), lateRefusal }
  }

  async #appendV2(): Promise<WriteOutcome> {
    const { columns, zeros, problems, withoutMetadata } = this.#v2
    const unlistedProblems = this.#v2.problemCount - problems.length
    let lateRefusal: string | undefined
    // The columns also have zeros that were inserted at start times (`between`), which the sender has not sent.
    const written = {
      samples: columns.length - zeros.between,
      histograms: columns.histograms.length - zeros.histogramsBetween,
      exemplars: columns.exemplars.length,
    }

    try {
      const appending = zeros.append(this.#appender, columns)
      this.#v2.releaseLoose()
      const result = await appending

      const limitMessage = result === null ? null : this.#v2.noteLimitRefusal(result)
      if (limitMessage !== null) problems.push(limitMessage)
      // A pending append has no counts yet, except those of series that a limit has rejected earlier.
      const hasCounts = result !== null && (!result.pending || limitMessage !== null)
      if (hasCounts) {
        written.samples -= refusedSampleCount(result) - result.histogramsRefused
        written.histograms -= result.histogramsRefused
        written.exemplars -= result.exemplarsOutOfOrder
        if (result.firstError !== null) problems.push(result.firstError)
        if (result.isFirstErrorLate) lateRefusal = result.firstError ?? undefined
      }
      this.#withoutMetadataCounter.inc(Math.min(withoutMetadata, written.samples + written.histograms))
    } catch (thrown) {
      return this.#storageFailure(thrown, 'v2')
    }

    if (unlistedProblems > 0) problems.push(`and ${unlistedProblems} more`)
    if (problems.length === 0) return { status: 204, message: '', retryAfterSeconds: 0, written }
    return { status: 400, message: problems.join('\n'), lateRefusal, retryAfterSeconds: 0, written }
  }

  #storageFailure(thrown: unknown, version: 'v1' | 'v2'): WriteOutcome {
    const isTemporary =
      thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || thrown.code === 'STORAGE_FULL')
    this.#options.logger.error({ err: messageOf(thrown) }, 'Error while storing a remote write request')
    return {
      status: isTemporary ? 503 : 500,
      message: messageOf(thrown),
      retryAfterSeconds: isTemporary ? retrySecondsWhenUnavailable : 0,
      written: version === 'v2' ? nothingWritten : null,
    }
  }

  /** Makes room in the buffer. It grows by doubling, and shrinks again after an unusually large request. */
  #reserve(length: number): void {
    const keptBytesMax = Math.min(keptBufferBytesMax, threadCaches.spareBytesMax)
    const isNeedlesslyLarge = this.#buffer.length > keptBytesMax && length <= keptBytesMax
    if (length <= this.#buffer.length && !isNeedlesslyLarge) return

    let size = initialBufferBytes
    while (size < length) size *= 2
    this.#buffer = new Uint8Array(size)
    this.#view = new DataView(this.#buffer.buffer)
  }
}

/** The ends of a message's parts, each between two fields. Throws PromhiveError DECODE if the fields are invalid. */
function partEnds(bytes: Uint8Array, length: number): number[] {
  const reader = new ProtoReader(bytes, length)
  const ends: number[] = []
  let start = 0
  while (reader.at < length) {
    reader.skip(reader.tag())
    const isPartComplete = reader.at - start >= partBytes || reader.at >= length
    if (!isPartComplete) continue
    ends.push(reader.at)
    start = reader.at
  }
  return ends
}

/** The outcome of a request that the sender should repeat. */
export function unavailableOutcome(message: WriteMessage, why: string): WriteOutcome {
  const written = message === 'prometheus.WriteRequest' ? null : nothingWritten
  return { status: 503, message: why, retryAfterSeconds: retrySecondsWhenUnavailable, written }
}

function errorOutcome(status: number, message: string): WriteOutcome {
  return { status, message, retryAfterSeconds: 0, written: null }
}

function refusedSampleCount(result: AppendResult): number {
  return result.outOfOrder + result.duplicate + result.outOfBounds + result.tooOld + result.overLimit
}

function parseContentType(contentType: string): Result<WriteMessage> {
  const [mediaType, ...parameters] = contentType.trim().split(';')
  if (mediaType!.trim().toLowerCase() !== 'application/x-protobuf') {
    return failure(`expected application/x-protobuf as the first (media) part, got ${contentType} content-type`)
  }

  let message: WriteMessage = 'prometheus.WriteRequest'
  for (const parameter of parameters) {
    const pair = parameter.split('=')
    if (pair.length !== 2) {
      return failure(
        'as per https://www.rfc-editor.org/rfc/rfc9110#parameter expected parameters to be key-values, ' +
          `got ${parameter} in ${contentType} content-type`,
      )
    }
    const [rawKey, rawValue] = pair
    const key = rawKey!.trim().toLowerCase()
    const value = rawValue!.trim().replace(/^"(.*)"$/, '$1')

    if (key === 'mode' && !writeModes.includes(value)) {
      return failure(
        `got ${contentType} content type; unknown remote write mode "${value}", supported: ${writeModes.join(', ')}`,
      )
    }
    if (key !== 'proto') continue

    const announced = writeMessages.find((candidate) => candidate === value)
    if (announced === undefined) {
      return failure(
        `got ${contentType} content type; unknown type for remote write protobuf message ${value}, ` +
          `supported: ${writeMessages.join(', ')}`,
      )
    }
    message = announced
  }
  return success(message)
}

/** The guarantees that senders of version 2 can announce for their series. They make no difference here. */
const writeModes: readonly string[] = ['none', 'stateless', 'stateless-st']
