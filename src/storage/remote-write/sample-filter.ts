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
    const { sampleAgeLimitMs } = options.queue
    const hasAgeLimit = sampleAgeLimitMs > 0
    this.oldestMs = hasAgeLimit ? nowMs - sampleAgeLimitMs : -Infinity
  }

  /**
   * Why a histogram is not sent; null if it is sent. `unwanted` means that the endpoint takes no native histograms,
   * which does not count as dropping them.
   */
  histogramDropReason(series: number, sample: BatchHistogram): DropReason | 'unwanted' | null {
    const { timeMs, startTimeMs, histogram } = sample
    if (timeMs < this.oldestMs) return 'too_old'
    // `isSent` is false if relabeling has dropped the series
    if (!this.#series.isSent(series)) return 'dropped_series'

    const kind = isStale(histogram.sum) ? 'end' : 'histogram'
    const statelessReason = this.#stateless?.dropReason(series, kind, startTimeMs) ?? null
    if (statelessReason !== null) return statelessReason

    if (this.convertsToClassic(sample)) return null
    if (!this.#options.sendNativeHistograms) return 'unwanted'
    const isVersion1 = this.#options.protobufMessage !== 'io.prometheus.write.v2.Request'
    return isVersion1 && histogram.schema === customBucketsSchema ? 'nhcb_in_rw1_not_supported' : null
  }

  convertsToClassic({ histogram }: BatchHistogram): boolean {
    return this.#options.convertNhcbToClassic && histogram.schema === customBucketsSchema
  }
}
