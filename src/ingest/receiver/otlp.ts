// Receives metrics over OTLP: takes a body and returns an outcome.
// The valid part of a request is written, and the response describes the rest.
//
//   JSON ─▶ protobuf ──decoder, in slices──▶ columns ──Appender──▶ log
import { limits } from '../../core/base/limits.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { inSlices, takeSlice, type SliceClock } from '../../core/base/slices.ts'
import { noteWork } from '../../core/base/thread/work.ts'
import type { Appender } from '../../core/model/appender.ts'
import type { Scope } from '../../core/model/scope.ts'
import { cacheSize, receivedIdleMs } from '../../../protocols/remote/series-cache.ts'
import type { WrittenMetadata } from '../../../protocols/remote/written-metadata.ts'
import { DeltaStreams } from '../../../protocols/otlp/delta-streams.ts'
import { otlpTypes, type OtlpOutcome } from '../../../protocols/otlp/response.ts'
import { OtlpDecoder, type OtlpOptions } from '../../../protocols/otlp/decoder.ts'
import { protobufStepsOfJson } from '../../../protocols/otlp/json.ts'

export type OtlpReceiverDependencies = Readonly<{
  appender: Appender
  clock: SliceClock & Readonly<{ nowMs: () => number }>
  logger: Logger
  metrics: MetricsRegistry
  /** Called for every request. Must return the same object while the options are unchanged. */
  options: () => OtlpOptions
  /** Keeps the metadata that senders send. By default, it is ignored. */
  metadata?: WrittenMetadata
  /** The seed of the series cache's hash. Must be random. */
  seed: number
  /** The memory for series, which also bounds the cache. Default: no limit. */
  headBytes?: number
}>

const { json, protobuf } = otlpTypes
const accepted: OtlpOutcome = { status: 200, message: '', rejected: 0, retryAfterSeconds: 0 }
const badRequest = (message: string): OtlpOutcome => ({ ...accepted, status: 400, message })

/** The size of the series cache, unless the memory for series is small. */
const usualCacheSize = { bytesMax: 256 << 20, entriesMax: 2_000_000 }
const retrySecondsAfterExpectedError = 5
const retrySecondsAfterOtherError = 30

export class OtlpReceiver {
  readonly #deps: OtlpReceiverDependencies
  readonly #warnings: Numbers
  readonly #exemplarsOutOfOrder: Numbers
  readonly #samplesWithoutMetadata: Numbers
  /**
   * Outlives the decoders, so that a reload does not reset the totals. It holds the running totals that turn OTLP's
   * delta metrics into cumulative ones.
   */
  readonly #streams = new DeltaStreams()
  #decoder: OtlpDecoder | null = null
  #decoderOptions: OtlpOptions | null = null
  /** Messages are handled one at a time, because they share the decoder's columns. */
  #lock: Promise<void> | null = null

  constructor(deps: OtlpReceiverDependencies) {
    this.#deps = deps
    const { metrics } = deps
    this.#warnings = metrics.counter(
      'prometheus_api_otlp_translation_warnings_total',
      'The total number of warnings produced while translating OTLP metrics to the Prometheus model, by category.',
      ['category'],
    )
    this.#exemplarsOutOfOrder = metrics.counter(
      'prometheus_api_otlp_out_of_order_exemplars_total',
      'The total number of received OTLP exemplars which were rejected because they were out of order.',
    )
    this.#samplesWithoutMetadata = metrics.counter(
      'prometheus_api_otlp_appended_samples_without_metadata_total',
      'The total number of samples ingested from OTLP without corresponding metadata.',
    )
  }

  /**
   * Never rejects. The body must not change until the promise resolves. `scope` restricts the request to the series of
   * a tenant; null for no restriction.
   */
  async receive(contentType: string, body: Uint8Array, scope: Scope | null = null): Promise<OtlpOutcome> {
    if (contentType !== json && contentType !== protobuf) {
      return badRequest(`unsupported content type: ${contentType}, supported: [${json}, ${protobuf}]`)
    }
    if (contentType === json && body.length > limits.otlpJsonBytesMax) {
      return {
        ...accepted,
        status: 413,
        message: `a request in JSON may have ${limits.otlpJsonBytesMax} bytes, and this one has ${body.length}`,
      }
    }

    while (this.#lock !== null) await this.#lock
    noteWork('otlp')
    const lock = Promise.withResolvers<void>()
    this.#lock = lock.promise

    // The lock is held until the append has started, and not until it is durable.
    let appending: Promise<OtlpOutcome>
    try {
      // Throws UNAVAILABLE if the storage is behind.
      this.#deps.appender.admit?.()
      const { clock } = this.#deps
      const bytes = contentType === json ? await inSlices(protobufStepsOfJson(body), clock) : body
      const decoder = this.#currentDecoder()
      decoder.restrictTo(scope)

      // Decodes in slices of time, between which other work can run.
      const steps = decoder.steps(bytes, clock.nowMs())
      while (takeSlice(steps, clock) === null) await clock.sleep(0)

      this.#reportWarnings(decoder)
      appending = this.#append(decoder)
    } catch (thrown) {
      const isSendersFault = thrown instanceof PromhiveError && thrown.code !== 'UNAVAILABLE'
      appending = Promise.resolve(isSendersFault ? badRequest(thrown.message) : this.#storageFailure(thrown))
    } finally {
      this.#lock = null
      lock.resolve()
    }
    return appending
  }

  /** Releases ended, idle and refused series. Must be called every `refusedRetryMs`. */
  async sweep(idleMs?: number): Promise<void> {
    while (this.#lock !== null) await this.#lock
    this.#decoder?.sweep(this.#deps.clock.nowMs(), idleMs)
  }

  /** Makes the totals of all deltas restart at zero. */
  forgetTotals(): void {
    this.#streams.clear()
  }

  /** Releases all series handles. */
  close(): void {
    this.#decoder?.cache.clear()
    this.#decoder?.releaseLoose()
    this.#decoder = null
  }

  /**
   * The decoder for the current configuration. Another configuration converts the same data to other series, so it
   * needs a new decoder.
   */
  #currentDecoder(): OtlpDecoder {
    const options = this.#deps.options()
    if (this.#decoder === null || options !== this.#decoderOptions) {
      this.close()
      const size = cacheSize(usualCacheSize, this.#deps.headBytes)
      const cache = { ...size, idleMs: receivedIdleMs, seed: this.#deps.seed }
      this.#decoder = new OtlpDecoder(this.#deps.appender, cache, options, this.#streams)
      this.#decoder.metadata = this.#deps.metadata ?? null
      this.#decoderOptions = options
    }
    return this.#decoder
  }

  async #append(decoder: OtlpDecoder): Promise<OtlpOutcome> {
    // `points` counts the request's data points, and `pointsTaken` those that the decoder has converted to samples.
    const { problems, points, pointsTaken, samplesWithoutMetadata } = decoder
    const invalidTemporalityPoints = decoder.invalidTemporality.points
    let rejectedPoints = points - pointsTaken
    // The message about the first refused sample, if that was too old or out of order.
    let lateRefusal: string | undefined
    const unlistedProblems = decoder.problemCount - problems.length
    const targetIds = this.#deps.appender.targetsIn?.(decoder.columns) ?? []

    try {
      const { appender } = this.#deps
      // The samples of target_info are appended separately, so that their rejection is not reported. Batches of one
      // resource may arrive in any order, so the storage often has a newer sample of that series.
      const appendingInfos = decoder.infos.isEmpty ? null : appender.append(decoder.infos.batch())
      // Appends the samples, together with the zeros that were added at the start times of counters.
      const appending = decoder.zeros.append(appender, decoder.columns)
      // Releases the handles of series that the cache does not keep. The append has copied the batch already.
      decoder.releaseLoose()
      const [result, infosResult] = await Promise.all([appending, appendingInfos])

      // The decoder must see each result. It returns a message if a limit has refused series.
      const limitMessages = [result, infosResult]
        .filter((appendResult) => appendResult !== null)
        .map((appendResult) => decoder.noteLimitRefusal(appendResult))
      const limitMessage = limitMessages.find((text) => text !== null)
      if (limitMessage !== undefined) problems.push(limitMessage)

      if (result !== null && (result.firstError !== null || result.overLimit > 0)) {
        if (result.firstError !== null) problems.push(result.firstError)
        if (result.isFirstErrorLate) lateRefusal = result.firstError ?? undefined
        // the counts are of rejected samples, of which a histogram may have many
        const { outOfOrder, duplicate, outOfBounds, tooOld, overLimit } = result
        const rejectedSamples = outOfOrder + duplicate + outOfBounds + tooOld + overLimit
        // A request of which anything was stored must not count as wholly rejected, which would give status 400.
        const rejectedMax = result.appended > 0 ? points - 1 : points
        rejectedPoints = Math.min(rejectedMax, rejectedPoints + Math.max(1, rejectedSamples))
      }
      this.#exemplarsOutOfOrder.inc(result?.exemplarsOutOfOrder ?? 0)
      this.#samplesWithoutMetadata.inc(Math.min(samplesWithoutMetadata, result?.appended ?? 0))
    } catch (thrown) {
      return this.#storageFailure(thrown)
    }

    if (unlistedProblems > 0) problems.push(`and ${unlistedProblems} more`)
    const message = problems.join('\n')
    // As in Prometheus, a temporality that is not accepted never fails the request. The response still reports it
    const isWhollyRejected = rejectedPoints === points && points > invalidTemporalityPoints
    const outcome = isWhollyRejected ? badRequest(message) : { ...accepted, message, rejected: rejectedPoints }
    return { ...outcome, lateRefusal, ...(targetIds.length > 0 && { targetIds }) }
  }

  #reportWarnings(decoder: OtlpDecoder): void {
    const { naming, emptyWithSum, emptyMetrics, emptyName, infiniteBounds, invalidTemporality } = decoder
    const warnings = [...naming.collisions.values()]
    if (warnings.length > 0) this.#warnings.labels('label_name_collision').inc(warnings.length)
    if (emptyWithSum > 0) {
      this.#warnings.labels('histogram_zero_count_non_zero_sum').inc(emptyWithSum)
      warnings.push(`${emptyWithSum} histogram data points have zero count, but non-zero sum`)
    }
    if (emptyMetrics > 0) {
      this.#warnings.labels('empty_data_points').inc(emptyMetrics)
      warnings.push(`${emptyMetrics} metrics have no data points, the first of them is ${emptyName}`)
    }
    if (infiniteBounds > 0) {
      this.#warnings.labels('histogram_plus_inf_bound').inc(infiniteBounds)
      warnings.push(
        `${infiniteBounds} histogram data points have an explicit +Inf bound, le="+Inf" is taken from count`,
      )
    }
    if (invalidTemporality.names.size > 0) {
      const { names } = invalidTemporality
      const [firstName] = names
      this.#warnings.labels('invalid_temporality').inc(names.size)
      warnings.push(`${names.size} metrics have an invalid temporality, the first of them is ${firstName}`)
    }
    if (warnings.length > 0) this.#deps.logger.warn({ warnings }, 'Warnings translating OTLP metrics')
  }

  #storageFailure(thrown: unknown): OtlpOutcome {
    const isExpected =
      thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || thrown.code === 'STORAGE_FULL')
    this.#deps.logger.error({ err: messageOf(thrown) }, 'Error while storing OTLP metrics')
    const retryAfterSeconds = isExpected ? retrySecondsAfterExpectedError : retrySecondsAfterOtherError
    // The status is not 500, because senders discard the data after a 500.
    return { ...accepted, status: 503, message: messageOf(thrown), retryAfterSeconds }
  }
}
