// Decides which samples the settings of an endpoint exclude, and which histograms it converts to classic ones.
import type { BatchHistogram } from '../../../protocols/bus/batch-parts.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { customBucketsSchema } from '../../core/model/histogram.ts'
import { isStale } from '../../core/model/staleness.ts'
import type { DropReason } from './metrics.ts'
import type { SentSeries } from './sent-series.ts'
import type { StatelessSeries } from './stateless.ts'

export class SampleFilter {
  readonly #options: RemoteWriteOptions
  readonly #series: SentSeries
  /** With `mode: stateless`, refuses the samples whose metadata is incomplete. Otherwise null. */
  readonly #stateless: StatelessSeries | null
  /** Samples before this time exceed `sample_age_limit`. */
  readonly oldestMs: number

  constructor(options: RemoteWriteOptions, series: SentSeries, stateless: StatelessSeries | null, nowMs: number) {
    this.#options = options
    this.#series = series
    this.#stateless = stateless
    this.oldestMs = options.queue.sampleAgeLimitMs > 0 ? nowMs - options.queue.sampleAgeLimitMs : -Infinity
  }

  /** Why a sample is dropped; null if it is sent. The kind `end` is a staleness marker. */
  #drops(series: number, kind: 'float' | 'histogram' | 'end', timeMs: number, startTimeMs: number): DropReason | null {
    if (timeMs < this.oldestMs) return 'too_old'
    // `isSent` is false if relabeling has dropped the series
    return this.#series.isSent(series)
      ? (this.#stateless?.refuses(series, kind, startTimeMs) ?? null)
      : 'dropped_series'
  }

  /**
   * As `#drops`. A histogram that is `unwanted`, because the endpoint takes no native histograms, is not counted as
   * dropped.
   */
  dropsHistogram(series: number, sample: BatchHistogram): DropReason | 'unwanted' | null {
    const { timeMs, startTimeMs, histogram } = sample
    const why = this.#drops(series, isStale(histogram.sum) ? 'end' : 'histogram', timeMs, startTimeMs)
    if (why !== null || this.converts(sample)) return why
    if (!this.#options.sendNativeHistograms) return 'unwanted'
    const isV1 = this.#options.protobufMessage !== 'io.prometheus.write.v2.Request'
    return isV1 && histogram.schema === customBucketsSchema ? 'nhcb_in_rw1_not_supported' : null
  }

  converts({ histogram }: BatchHistogram): boolean {
    return this.#options.convertNhcbToClassic && histogram.schema === customBucketsSchema
  }
}
