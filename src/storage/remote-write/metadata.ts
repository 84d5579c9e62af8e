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

const message = { contentType: 'application/x-protobuf', version: '0.1.0' }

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
        const all = await metadata()
        for (let from = 0; from < all.length && !this.#cancel.aborted; from += entriesMax)
          await this.#send(all.slice(from, from + entriesMax))
      } catch (thrown) {
        logger.error({ err: String(thrown) }, 'cannot collect metadata: it is tried again')
      }
    }
  }

  async #send(entries: readonly SentMetadata[]): Promise<void> {
    const { options, metrics, logger, clock } = this.#deps
    const { all } = metrics
    const { minBackoffMs, maxBackoffMs } = options.queue
    const body = encodeSnappy(encodeWriteV1([], entries))
    // Retries end at the next round, which has newer metadata.
    const untilMs = clock.monotonicMs() + options.metadata.sendIntervalMs
    let backOffMs = Math.max(1, minBackoffMs)
    for (let attempt = 0; !this.#cancel.aborted; attempt++) {
      const outcome = await post(this.#deps, message, body, attempt, this.#cancel)
      metrics.of(all.metadataBytes).inc(body.length)
      // `taken`: accepted. `refused`: rejected for good. Otherwise it is retried, after the wait that the receiver asks
      // for, if any
      if (outcome.kind === 'taken') return metrics.of(all.metadata).inc(entries.length)
      if (outcome.kind === 'refused' || clock.monotonicMs() > untilMs) {
        metrics.of(all.metadataFailed).inc(entries.length)
        return logger.error({ count: entries.length, err: outcome.why }, 'non-recoverable error while sending metadata')
      }
      metrics.of(all.metadataRetried).inc(entries.length)
      const waitMs = outcome.afterMs > 0 ? outcome.afterMs : backOffMs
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
