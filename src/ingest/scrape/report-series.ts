// The series in which a scrape reports about itself: `up`, its duration, and its numbers of samples.
// With `extra_scrape_metrics`, also the limits.
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import type { BatchBuilder } from './batch.ts'
import { reportLabels } from './sample-labels.ts'
import type { ScrapeCounts } from './series-cache.ts'
import type { Target } from './target.ts'

const reportNames = [
  'up',
  'scrape_duration_seconds',
  'scrape_samples_scraped',
  'scrape_samples_post_metric_relabeling',
  'scrape_series_added',
]
const extraNames = ['scrape_timeout_seconds', 'scrape_sample_limit', 'scrape_body_size_bytes']
const allNames = [...reportNames, ...extraNames]
const isExemptFromSeriesLimits = true

export class ReportSeries {
  readonly #appender: Appender
  /** Handles in the order of `reportNames` and `extraNames`. The first scrape that needs them opens them. */
  #handles: SeriesHandle[] = []
  /** Whether the series have had samples since their last staleness markers. */
  #isLive = false

  constructor(appender: Appender) {
    this.#appender = appender
  }

  push(batch: BatchBuilder, target: Target, isUp: boolean, durationMs: number, counts: ScrapeCounts): void {
    this.#open(reportNames, target)
    const [upHandle, durationHandle, scrapedHandle, keptHandle, addedHandle] = this.#handles
    batch.push(upHandle!, isUp ? 1 : 0)
    batch.push(durationHandle!, durationMs / 1000)
    batch.push(scrapedHandle!, counts.scraped)
    batch.push(keptHandle!, counts.kept)
    batch.push(addedHandle!, counts.added)
    this.#isLive = true
  }

  /**
   * To be called after `push`.
   * @param bodyBytes −1 for a body over its limit, as in Prometheus.
   */
  pushExtra(batch: BatchBuilder, target: Target, sampleLimit: number, bodyBytes: number): void {
    this.#open(allNames, target)
    const [timeoutHandle, limitHandle, bodySizeHandle] = this.#handles.slice(reportNames.length)
    batch.push(timeoutHandle!, target.timeoutMs / 1000)
    batch.push(limitHandle!, sampleLimit)
    batch.push(bodySizeHandle!, bodyBytes)
  }

  /** Opens the series with these names, except those that `#handles` already has. */
  #open(names: readonly string[], target: Target): void {
    for (let i = this.#handles.length; i < names.length; i++)
      this.#handles.push(this.#appender.open(reportLabels(names[i]!, target.labels), isExemptFromSeriesLimits))
  }

  /** Adds staleness markers for all report series, unless they have them already. */
  markStale(batch: BatchBuilder): void {
    if (this.#isLive) for (const handle of this.#handles) batch.pushStale(handle)
    this.#isLive = false
  }

  /** Ends the extra series, if there are any. `releaseExtra` must follow when the batch has been appended. */
  markExtraStale(batch: BatchBuilder): void {
    for (let i = reportNames.length; i < this.#handles.length; i++) batch.pushStale(this.#handles[i]!)
  }

  releaseExtra(): void {
    for (const handle of this.#handles.splice(reportNames.length)) this.#appender.release(handle)
  }

  release(): void {
    for (const handle of this.#handles) this.#appender.release(handle)
    this.#handles = []
  }
}
