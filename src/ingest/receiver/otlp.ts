// Receives metrics over OTLP: takes a body and returns an outcome.
// The valid part of a request is written, and the response describes the rest.
//
//   JSON ─▶ protobuf ──decoder, in slices──▶ columns ──Appender──▶ log
import { limits } from '../../core/base/limits.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { takeSlice, type SliceClock } from '../../core/base/slices.ts'
import { noteWork } from '../../core/base/thread/work.ts'
import type { Appender } from '../../core/model/appender.ts'
import type { Scope } from '../../core/model/scope.ts'
import { cacheSize, receivedIdleMs } from '../../../protocols/remote/series-cache.ts'
import type { WrittenMetadata } from '../../../protocols/remote/written-metadata.ts'
import { DeltaStreams } from '../../../protocols/otlp/delta-streams.ts'
import { otlpTypes, type OtlpOutcome } from '../../../protocols/otlp/response.ts'
import { OtlpDecoder, type OtlpOptions } from '../../../protocols/otlp/decoder.ts'
import { protobufOfJson } from '../../../protocols/otlp/json.ts'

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
const refused = (message: string): OtlpOutcome => ({ ...accepted, status: 400, message })

export class OtlpReceiver {
  readonly #deps: OtlpReceiverDependencies
  readonly #warnings: Numbers
  readonly #exemplarsOutOfOrder: Numbers
  /**
   * Outlives the decoders, so that a reload does not reset the totals. It holds the running totals that turn OTLP's
   * delta metrics into cumulative ones.
   */
  readonly #streams = new DeltaStreams()
  #decoder: OtlpDecoder | null = null
  #options: OtlpOptions | null = null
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
  }

  /**
   * Never rejects. The body must not change until the promise resolves. `scope` restricts the request to the series of
   * a tenant; null for no restriction.
   */
  async receive(contentType: string, body: Uint8Array, scope: Scope | null = null): Promise<OtlpOutcome> {
    if (contentType !== json && contentType !== protobuf) {
      return refused(`unsupported content type: ${contentType}, supported: [${json}, ${protobuf}]`)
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
    let appending: Promise<OtlpOutcome>
    try {
      // Throws UNAVAILABLE if the storage is behind.
      this.#deps.appender.admit?.()
      const bytes = contentType === json ? protobufOfJson(body) : body
      const decoder = this.#current()
      decoder.restrictTo(scope)
      const { clock } = this.#deps
      const steps = decoder.steps(bytes, clock.nowMs())
      while (takeSlice(steps, clock) === null) await clock.sleep(0)
      this.#warn(decoder)
      appending = this.#append(decoder)
    } catch (thrown) {
      appending = Promise.resolve(
        thrown instanceof PromhiveError && thrown.code !== 'UNAVAILABLE'
          ? refused(thrown.message)
          : this.#failed(thrown),
      )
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
  #current(): OtlpDecoder {
    const options = this.#deps.options()
    if (this.#decoder === null || options !== this.#options) {
      this.close()
      const size = cacheSize({ bytesMax: 256 << 20, entriesMax: 2_000_000 }, this.#deps.headBytes)
      const cache = { ...size, idleMs: receivedIdleMs, seed: this.#deps.seed }
      this.#decoder = new OtlpDecoder(this.#deps.appender, cache, options, this.#streams)
      this.#decoder.metadata = this.#deps.metadata ?? null
      this.#options = options
    }
    return this.#decoder
  }

  async #append(decoder: OtlpDecoder): Promise<OtlpOutcome> {
    const { problems, points, pointsTaken } = decoder
    let rejected = points - pointsTaken
    // The message about the first refused sample, if that was too old or out of order.
    let lateRefusal: string | undefined
    const more = decoder.problemCount - problems.length
    try {
      const { appender } = this.#deps
      // Batches of one resource may arrive in any order, so the storage often has a newer sample of target_info and
      // rejects this one.
      const infos = decoder.infos.isEmpty ? null : appender.append(decoder.infos.batch())
      // Appends the samples, together with the zeros that were added at the start times of counters.
      const appending = decoder.zeros.append(appender, decoder.columns)
      // Releases the handles of series that the cache does not keep. The append has copied the batch already.
      decoder.releaseLoose()
      const [result, ofInfos] = await Promise.all([appending, infos])
      // `limited` gives the message for the sender if a series limit has refused series, otherwise ''.
      const limited = [result, ofInfos]
        .map((one) => (one === null ? '' : decoder.limited(one)))
        .find((text) => text !== '')
      if (limited !== undefined) problems.push(limited)
      if (result !== null && (result.firstError !== '' || result.overLimit > 0)) {
        if (result.firstError !== '') problems.push(result.firstError)
        if (result.isFirstErrorLate) lateRefusal = result.firstError
        // the counts are of rejected samples, of which a histogram may have many
        const { outOfOrder, duplicate, outOfBounds, tooOld, overLimit } = result
        // A request of which anything was stored must not count as wholly rejected, which would give status 400.
        const rejectedMax = result.appended > 0 ? points - 1 : points
        rejected = Math.min(
          rejectedMax,
          rejected + Math.max(1, outOfOrder + duplicate + outOfBounds + tooOld + overLimit),
        )
      }
      this.#exemplarsOutOfOrder.inc(result?.exemplarsOutOfOrder ?? 0)
    } catch (thrown) {
      return this.#failed(thrown)
    }
    if (more > 0) problems.push(`and ${more} more`)
    const message = problems.join('\n')
    const outcome = rejected === points && points > 0 ? refused(message) : { ...accepted, message, rejected }
    return { ...outcome, lateRefusal }
  }

  #warn({ naming, emptyWithSum, emptyMetrics, emptyName, infiniteBounds }: OtlpDecoder): void {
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
    if (warnings.length > 0) this.#deps.logger.warn({ warnings }, 'Warnings translating OTLP metrics')
  }

  #failed(thrown: unknown): OtlpOutcome {
    const isKnown = thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || thrown.code === 'STORAGE_FULL')
    this.#deps.logger.error({ err: messageOf(thrown) }, 'Error while storing OTLP metrics')
    // not 500, because senders discard the data after that
    return { ...accepted, status: 503, message: messageOf(thrown), retryAfterSeconds: isKnown ? 5 : 30 }
  }
}
