// Receives remote write, 1.x and 2.0: takes a compressed body and returns a status and headers. It knows HTTP only by
// the names of headers.
//
//   body ──snappy──▶ message ──decoder──▶ columns ──Appender──▶ log
//
// All work before the append is synchronous and uses shared memory, so requests never mix. A long message of version 1
// is handled in parts, and other work of the thread runs between them.
import { threadCaches } from '../../core/base/memory/thread-caches.ts'
import { limits } from '../../core/base/limits.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricFamily, MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { noteWork } from '../../core/base/thread/work.ts'
import { Transaction, type AppendResult, type Appender } from '../../core/model/appender.ts'
import type { Scope } from '../../core/model/scope.ts'
import { electedTargetsMax } from '../ha-pairs/election/elections.ts'
import type { JournalLog } from '../ha-pairs/election/journal.ts'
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

/**
 * `message` is plain text for the response body, without a newline; '' on success. `written` has the counts for the
 * response headers; null if the response must not have them.
 */
export type WriteOutcome = Readonly<{
  status: number
  message: string
  /** The line of `message` that refuses a sample as too old or out of order, if there is one. */
  lateRefusal?: string | undefined
  retryAfterSeconds: number
  written: Readonly<{ samples: number; histograms: number; exemplars: number }> | null
}>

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

const nothing = { samples: 0, histograms: 0, exemplars: 0 }

export class WriteReceiver {
  readonly #options: WriteReceiverOptions
  /** Chooses between the servers of HA pairs; null if they are not recognized. */
  readonly #replicas: PairAppender | null
  readonly #appender: Appender
  readonly #v1: WriteV1Decoder
  readonly #v2: WriteV2Decoder
  /** The buffer for decompressed messages, which requests reuse. */
  #memory = new Uint8Array(1 << 16)
  #view = new DataView(this.#memory.buffer)
  readonly #invalid: Numbers
  readonly #withoutMetadata: Numbers

  constructor(options: WriteReceiverOptions) {
    this.#options = options
    const cache = {
      ...cacheSize({ bytesMax: 512 << 20, entriesMax: options.cacheEntriesMax ?? 4_000_000 }, options.headBytes),
      idleMs: receivedIdleMs,
      seed: options.seed,
    }
    const targetsMax = electedTargetsMax(options.headBytes ?? Infinity)
    this.#replicas = options.replicas
      ? new PairAppender(options.appender, options.replicas, 2 * cache.entriesMax, targetsMax)
      : null
    const appender = (this.#appender = this.#replicas ?? options.appender)
    this.#v1 = new WriteV1Decoder(appender, cache)
    this.#v2 = new WriteV2Decoder(appender, cache, {
      typeAndUnitLabels: options.typeAndUnitLabels,
      startZeros: options.startTimestampZeros,
      startTimes: options.startTimestamps ?? false,
    })
    this.#v1.metadata = this.#v2.metadata = options.metadata ?? null
    const { metrics } = options
    this.#invalid = metrics.counter(
      'prometheus_api_remote_write_invalid_labels_samples_total',
      'The total number of received remote write samples and histogram samples which were rejected due to invalid labels.',
    )
    this.#withoutMetadata = metrics.counter(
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
    const named = messageOfType(contentType === '' ? 'application/x-protobuf' : contentType)
    if (typeof named !== 'string') return refused(415, named.problem)
    if (!this.#options.accepted.includes(named)) {
      return refused(
        415,
        `${named} protobuf message is not accepted by this server; only accepts ${this.#options.accepted.join(', ')}`,
      )
    }
    if (contentEncoding !== '' && contentEncoding !== 'snappy') {
      return refused(
        415,
        `${contentEncoding} encoding (compression) is not accepted by this server; only snappy is acceptable`,
      )
    }
    return named
  }

  /** Never rejects. The caller may reuse `body` as soon as the call returns. */
  receive(message: WriteMessage, body: Uint8Array, scope: Scope | null = null): Promise<WriteOutcome> {
    noteWork('remote write')
    const isV2 = message === 'io.prometheus.write.v2.Request'
    const decoder: WriteDecoder = isV2 ? this.#v2 : this.#v1
    try {
      // Throws UNAVAILABLE if the storage is behind.
      this.#options.appender.admit?.()
      // If the handling of replica labels was switched on or off, all cached series must be opened again.
      if (this.#replicas?.refresh() === true) this.#releaseAll()
      const { length, body: start } = snappyLength(body, limits.remoteWriteDecompressedBytesMax)
      this.#reserve(length + decodeSlackBytes)
      decodeSnappy(body, start, length, this.#memory)
      if (!isV2 && length > wholeBytesMax) return this.#receiveInParts(length, scope)
      this.#restrict(decoder, scope)
      decoder.decode(this.#memory, this.#view, length, this.#options.nowMs())
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError) || thrown.code === 'UNAVAILABLE')
        return Promise.resolve(this.#failed(thrown, isV2 ? 'v2' : 'v1'))
      return Promise.resolve({
        status: 400,
        message: thrown.message,
        retryAfterSeconds: 0,
        written: isV2 ? nothing : null,
      })
    }
    this.#countInvalid(decoder)
    return isV2 ? this.#appendV2() : this.#appendV1()
  }

  #restrict(decoder: WriteDecoder, scope: Scope | null): void {
    decoder.restrictTo(scope)
    if (this.#replicas !== null) this.#replicas.scope = scope
  }

  #countInvalid({ invalidLabels, firstInvalid }: WriteDecoder): void {
    if (invalidLabels === 0) return
    this.#invalid.inc(invalidLabels)
    this.#options.logger.warn({ count: invalidLabels, first: firstInvalid }, 'Invalid labels in remote write request')
  }

  /**
   * Decodes and appends a long message of version 1 in parts, and lets other work run between them.
   * If a part cannot be decoded, the earlier parts are still written, as are the valid samples of any other request.
   */
  async #receiveInParts(length: number, scope: Scope | null): Promise<WriteOutcome> {
    // This request keeps the buffer while it pauses, so other requests get a new one.
    const memory = this.#memory
    const view = this.#view
    this.#memory = new Uint8Array(1 << 16)
    this.#view = new DataView(this.#memory.buffer)
    const appends: Promise<WriteOutcome>[] = []
    // Makes all parts visible to queries together.
    const transaction = new Transaction()
    let broken: WriteOutcome | null = null
    try {
      const nowMs = this.#options.nowMs()
      let start = 0
      for (const end of partEnds(memory, length)) {
        await this.#options.pause?.()
        noteWork('remote write')
        // another request may have used the decoder during the pause
        this.#restrict(this.#v1, scope)
        this.#v1.decode(memory, view, end, nowMs, start)
        this.#countInvalid(this.#v1)
        appends.push(this.#appendV1(transaction))
        start = end
      }
    } catch (thrown) {
      broken = thrown instanceof PromhiveError ? refused(400, thrown.message) : this.#failed(thrown, 'v1')
    }
    transaction.leave()
    const outcomes = await Promise.all(appends)
    if (memory.length > this.#memory.length) {
      this.#memory = memory
      this.#view = view
    }
    // errors after which the sender should retry take precedence over errors of the sender
    const worst =
      outcomes.find(({ status }) => status >= 500) ?? broken ?? outcomes.find(({ status }) => status !== 204)
    return worst ?? outcomes[0]!
  }

  /** Continues the journal of HA pairs. Must be called when the storage is open, before the first request. */
  async resume(log: JournalLog): Promise<void> {
    await this.#replicas?.resume(log)
  }

  /** Releases ended, idle and refused series. Must be called every `refusedRetryMs`. */
  sweep(idleMs?: number): void {
    for (const decoder of [this.#v1, this.#v2]) decoder.sweep(this.#options.nowMs(), idleMs)
  }

  /** Releases all series handles, and stores the samples of HA pairs that still wait for an election. */
  async close(): Promise<void> {
    this.#releaseAll()
    await this.#replicas?.close()
  }

  #releaseAll(): void {
    for (const decoder of [this.#v1, this.#v2]) {
      decoder.cache.clear()
      decoder.releaseLoose()
    }
  }

  async #appendV1(transaction?: Transaction): Promise<WriteOutcome> {
    const { columns, problems, firstInvalid } = this.#v1
    let refusal = problems[0] ?? (firstInvalid === '' ? '' : `invalid labels for series: ${firstInvalid}`)
    let lateRefusal: string | undefined
    const samples = columns.length + columns.histograms.length
    try {
      if (samples + columns.exemplars.length > 0) {
        // one batch, which the log makes durable as a whole
        const appending = this.#appender.append({ ...columns.batch(), transaction })
        // Releases the handles of series that the cache does not keep. The append has copied the batch already.
        this.#v1.releaseLoose()
        const result = await appending
        if (refusal === '' && result.isFirstErrorLate) lateRefusal = result.firstError
        refusal = [refusal || result.firstError, this.#v1.limited(result)].filter((text) => text !== '').join('\n')
        this.#withoutMetadata.inc(result.pending ? samples : result.appended)
      }
    } catch (thrown) {
      return this.#failed(thrown, 'v1')
    }
    if (refusal === '') return { status: 204, message: '', retryAfterSeconds: 0, written: null }
    return { ...refused(400, refusal), lateRefusal }
  }

  async #appendV2(): Promise<WriteOutcome> {
    const { columns, zeros, problems, withoutMetadata } = this.#v2
    const more = this.#v2.problemCount - problems.length
    let lateRefusal: string | undefined
    // The zeros that were added at start times are in the columns too, but the sender has not sent them.
    const written = {
      samples: columns.length - zeros.between,
      histograms: columns.histograms.length - zeros.histogramsBetween,
      exemplars: columns.exemplars.length,
    }
    try {
      const appending = zeros.append(this.#appender, columns)
      this.#v2.releaseLoose()
      const result = await appending
      // Series that a limit has rejected earlier are known even while the append is still pending
      const limited = result === null ? '' : this.#v2.limited(result)
      if (limited !== '') problems.push(limited)
      if (result !== null && (!result.pending || limited !== '')) {
        written.samples -= refusedIn(result) - result.histogramsRefused
        written.histograms -= result.histogramsRefused
        written.exemplars -= result.exemplarsOutOfOrder
        if (result.firstError !== '') problems.push(result.firstError)
        if (result.isFirstErrorLate) lateRefusal = result.firstError
      }
      this.#withoutMetadata.inc(Math.min(withoutMetadata, written.samples + written.histograms))
    } catch (thrown) {
      return this.#failed(thrown, 'v2')
    }
    if (more > 0) problems.push(`and ${more} more`)
    if (problems.length === 0) return { status: 204, message: '', retryAfterSeconds: 0, written }
    return { status: 400, message: problems.join('\n'), lateRefusal, retryAfterSeconds: 0, written }
  }

  #failed(thrown: unknown, version: 'v1' | 'v2'): WriteOutcome {
    const known = thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || thrown.code === 'STORAGE_FULL')
    this.#options.logger.error({ err: messageOf(thrown) }, 'Error while storing a remote write request')
    return {
      status: known ? 503 : 500,
      message: messageOf(thrown),
      retryAfterSeconds: known ? 5 : 0,
      written: version === 'v2' ? nothing : null,
    }
  }

  #reserve(length: number): void {
    const kept = Math.min(8 << 20, threadCaches.spareBytesMax)
    if (length <= this.#memory.length && (this.#memory.length <= kept || length > kept)) return
    // memory grows by doubling, and is released after an unusually large request
    let size = 1 << 16
    while (size < length) size *= 2
    this.#memory = new Uint8Array(size)
    this.#view = new DataView(this.#memory.buffer)
  }
}

/** The ends of a message's parts, each between two fields. Throws PromhiveError DECODE if the fields are invalid. */
function partEnds(bytes: Uint8Array, length: number): number[] {
  const reader = new ProtoReader(bytes, length)
  const ends: number[] = []
  let start = 0
  while (reader.at < length) {
    reader.skip(reader.tag())
    if (reader.at - start < partBytes && reader.at < length) continue
    ends.push(reader.at)
    start = reader.at
  }
  return ends
}

function refused(status: number, message: string): WriteOutcome {
  return { status, message, retryAfterSeconds: 0, written: null }
}

function refusedIn(result: AppendResult): number {
  return result.outOfOrder + result.duplicate + result.outOfBounds + result.tooOld + result.overLimit
}

function messageOfType(contentType: string): WriteMessage | { problem: string } {
  const parts = contentType.trim().split(';')
  if (parts[0]!.trim().toLowerCase() !== 'application/x-protobuf') {
    return { problem: `expected application/x-protobuf as the first (media) part, got ${contentType} content-type` }
  }
  let message: WriteMessage = 'prometheus.WriteRequest'
  for (const part of parts.slice(1)) {
    const pair = part.split('=')
    if (pair.length !== 2) {
      return {
        problem: `as per https://www.rfc-editor.org/rfc/rfc9110#parameter expected parameters to be key-values, got ${part} in ${contentType} content-type`,
      }
    }
    const key = pair[0]!.trim().toLowerCase()
    const name = pair[1]!.trim().replace(/^"(.*)"$/, '$1')
    if (key === 'mode' && !writeModes.includes(name)) {
      return {
        problem: `got ${contentType} content type; unknown remote write mode "${name}", supported: ${writeModes.join(', ')}`,
      }
    }
    if (key !== 'proto') continue
    const known = writeMessages.find((one) => one === name)
    if (known === undefined) {
      return {
        problem: `got ${contentType} content type; unknown type for remote write protobuf message ${name}, supported: ${writeMessages.join(', ')}`,
      }
    }
    message = known
  }
  return message
}

/** The guarantees that senders of version 2 can announce for their series. They make no difference here. */
const writeModes: readonly string[] = ['none', 'stateless', 'stateless-st']
