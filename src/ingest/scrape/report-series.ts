// The series in which a scrape reports about itself: `up`, its duration, and its numbers of samples.
// With `extra_scrape_metrics`, also the limits.
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import type { BatchBuilder } from './batch.ts'
import { reportLabels } from './sample-labels.ts'
import type { ScrapeCounts } from './series-cache.ts'
import type { Target } from './target.ts'

const names = [
  'up',
  'scrape_duration_seconds',
  'scrape_samples_scraped',
  'scrape_samples_post_metric_relabeling',
  'scrape_series_added',
]
const extraNames = ['scrape_timeout_seconds', 'scrape_sample_limit', 'scrape_body_size_bytes']

export class ReportSeries {
  readonly #appender: Appender
  /** Handles in the order of `names` and `extraNames`. The first scrape that needs them opens them. */
  #handles: SeriesHandle[] = []
  /** Whether the series have had samples since their last staleness markers. */
  #isLive = false

  constructor(appender: Appender) {
    this.#appender = appender
  }

  push(batch: BatchBuilder, target: Target, ok: boolean, durationMs: number, counts: ScrapeCounts): void {
    this.#open(names, 0, target)
    const [up, duration, scraped, kept, added] = this.#handles
    batch.push(up!, ok ? 1 : 0)
    batch.push(duration!, durationMs / 1000)
    batch.push(scraped!, counts.scraped)
    batch.push(kept!, counts.kept)
    batch.push(added!, counts.added)
    this.#isLive = true
  }

  /** To be called after `push`. @param bodyBytes −1 for a body over its limit. */
  pushExtra(batch: BatchBuilder, target: Target, sampleLimit: number, bodyBytes: number): void {
    this.#open(extraNames, names.length, target)
    const [timeout, limit, body] = this.#handles.slice(names.length)
    batch.push(timeout!, target.timeoutMs / 1000)
    batch.push(limit!, sampleLimit)
    batch.push(body!, bodyBytes)
  }

  /** Opens those of these series that are not open yet. `from` is the index in `#handles` of the first of them. */
  #open(wanted: readonly string[], from: number, target: Target): void {
    // `true` exempts the series from series limits.
    for (let i = this.#handles.length - from; i < wanted.length; i++)
      this.#handles.push(this.#appender.open(reportLabels(wanted[i]!, target.labels), true))
  }

  /** Adds staleness markers for all report series, unless they have them already. */
  markStale(batch: BatchBuilder): void {
    if (this.#isLive) for (const handle of this.#handles) batch.pushStale(handle)
    this.#isLive = false
  }

  /** Ends the extra series, if there are any. `releaseExtra` must follow when the batch has been appended. */
  markExtraStale(batch: BatchBuilder): void {
    for (let i = names.length; i < this.#handles.length; i++) batch.pushStale(this.#handles[i]!)
  }

  releaseExtra(): void {
    for (const handle of this.#handles.splice(names.length)) this.#appender.release(handle)
  }

  release(): void {
    for (const handle of this.#handles) this.#appender.release(handle)
    this.#handles = []
  }
}
