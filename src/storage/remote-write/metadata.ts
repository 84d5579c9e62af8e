// Periodically sends the types and help texts of scraped metrics in separate requests, as remote write 1.0 does.
// Metadata is not in the log; if a request fails, the next round makes up for it. Source: prometheus
// storage/remote/metadata_watcher.go.
import { Cancel } from '../../core/base/cancel.ts'
import type { Logger } from '../../core/base/logger.ts'
import { encodeSnappy } from '../../../protocols/remote/snappy.ts'
import { encodeWriteV1, type SentMetadata } from '../../../protocols/remote/write-encode.ts'
import type { EndpointMetrics } from './endpoint-metrics.ts'
import { post, type PostDependencies } from './post.ts'
import { Wake } from './wake.ts'
import { nextWaitMs } from '../../core/base/back-off.ts'

export type MetadataDependencies = PostDependencies &
  Readonly<{
    /** Returns one entry per metric. */
    metadata: () => Promise<readonly SentMetadata[]>
    logger: Logger
    metrics: EndpointMetrics
  }>

const version1 = { contentType: 'application/x-protobuf', version: '0.1.0' }

export class MetadataSender {
  readonly #deps: MetadataDependencies
  readonly #wake: Wake
  readonly #cancel = new Cancel()
  readonly #ended: Promise<void>

  constructor(deps: MetadataDependencies) {
    this.#deps = deps
    this.#wake = new Wake(deps.clock)
    this.#ended = this.#run()
  }

  async #run(): Promise<void> {
    const { options, metadata, logger } = this.#deps
    const { sendIntervalMs } = options.metadata
    const entriesMax = Math.max(1, options.metadata.maxSamplesPerSend)
    for (;;) {
      await this.#wake.wait(sendIntervalMs)
      if (this.#cancel.aborted) return
      try {
        const entries = await metadata()
        for (let from = 0; from < entries.length && !this.#cancel.aborted; from += entriesMax)
          await this.#send(entries.slice(from, from + entriesMax))
      } catch (thrown) {
        logger.error({ err: String(thrown) }, 'cannot collect metadata: it is tried again')
      }
    }
  }

  async #send(entries: readonly SentMetadata[]): Promise<void> {
    const { options, metrics, logger, clock } = this.#deps
    const { families } = metrics
    const { minBackoffMs, maxBackoffMs } = options.queue
    const body = encodeSnappy(encodeWriteV1([], entries))
    // Retries end at the next round, which has newer metadata.
    const deadlineMs = clock.monotonicMs() + options.metadata.sendIntervalMs
    let backOffMs = Math.max(1, minBackoffMs)
    for (let attempt = 0; !this.#cancel.aborted; attempt++) {
      const outcome = await post(this.#deps, version1, body, attempt, this.#cancel)
      metrics.series(families.metadataBytes).inc(body.length)
      if (outcome.kind === 'taken') {
        metrics.series(families.metadata).inc(entries.length)
        return
      }
      if (outcome.kind === 'refused' || clock.monotonicMs() > deadlineMs) {
        metrics.series(families.metadataFailed).inc(entries.length)
        logger.error({ count: entries.length, err: outcome.reason }, 'non-recoverable error while sending metadata')
        return
      }

      metrics.series(families.metadataRetried).inc(entries.length)
      // The receiver may ask for a certain wait
      const waitMs = outcome.retryAfterMs > 0 ? outcome.retryAfterMs : backOffMs
      await this.#wake.wait(waitMs)
      backOffMs = nextWaitMs(waitMs, maxBackoffMs)
    }
  }

  stop(): Promise<void> {
    this.#cancel.cancel()
    this.#wake.now()
    return this.#ended
  }
}
