// `mode: stateless` of remote write guarantees that the metadata of every series is complete, so receivers need not
// remember earlier requests. Samples without this metadata are not sent. Source: prometheus
// storage/remote/queue_manager.go.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import { isMetricType, metricTypeLabel, type Metadata } from '../../core/model/metadata.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { DropReason } from './metrics.ts'

/** The series that the server itself writes for scrapes and alerts. No target reports their metadata. */
const ownNames: ReadonlySet<string> = new Set([
  'up', 'scrape_duration_seconds', 'scrape_samples_scraped', 'scrape_samples_post_metric_relabeling',
  'scrape_series_added', 'scrape_timeout_seconds', 'scrape_sample_limit', 'scrape_body_size_bytes', 'ALERTS',
  'ALERTS_FOR_STATE',
]) // prettier-ignore

export class StatelessSeries {
  readonly #metadataOf: (name: string) => Partial<Metadata> | null
  readonly #wantsStart: boolean
  /** For each series, the type in its labels, or else `=` and the metric's name. */
  readonly #known: string[] = []
  /** Series whose names end with _sum or _count. */
  readonly #totals = new Set<number>()

  /** @param wantsStart `mode: stateless-st`: counters and other cumulative samples require a start time. */
  constructor(wantsStart: boolean, metadataOf: (name: string) => Partial<Metadata> | null = () => null) {
    this.#wantsStart = wantsStart
    this.#metadataOf = metadataOf
  }

  add(series: number, labels: Labels): void {
    const type = labelValue(labels, metricTypeLabel)
    const name = metricName(labels)
    this.#known[series] = type !== 'unknown' && isMetricType(type) ? type : `=${name}`
    if (/_(sum|count)$/.test(name)) this.#totals.add(series)
    else this.#totals.delete(series)
  }

  /**
   * Whether a record has a sample to send whose metadata is missing, but may be reported yet.
   * @param seriesOf maps the number by which the record names a series (its ref) to `series` + 1; 0 if it is unknown.
   */
  lacksMetadata(
    { length, refs, histograms }: WriteBatch,
    seriesOf: Uint32Array,
    isSent: (series: number) => boolean,
  ): boolean {
    const lacks = (ref: number): boolean => {
      const series = (seriesOf[ref] ?? 0) - 1
      if (series < 0 || !isSent(series) || !this.#known[series]!.startsWith('=')) return false
      const name = this.#known[series]!.slice(1)
      return !ownNames.has(name) && this.#metadataOf(name) === null
    }
    return refs.subarray(0, length).some(lacks) || histograms.some(({ ref }) => lacks(ref))
  }

  /**
   * Returns the reason for dropping a sample, or null if it may be sent.
   * @param kind `end` is a staleness marker, which may be a float even for a native histogram.
   * @param startTimeMs 0 if unknown.
   */
  refuses(series: number, kind: 'float' | 'histogram' | 'end', startTimeMs: number): DropReason | null {
    const known = this.#known[series] ?? '='
    const type = known.startsWith('=') ? (this.#metadataOf(known.slice(1))?.type ?? 'unknown') : known
    const isOfHistogram = type === 'histogram' || type === 'gaugehistogram'
    if (kind === 'histogram' ? !isOfHistogram : type === 'unknown') return 'missing_metadata_type'
    if (kind === 'end') return null
    if (kind === 'float' && isOfHistogram) return 'classic_histogram_not_allowed'
    const isCounted = type === 'counter' || type === 'histogram' || (type === 'summary' && this.#totals.has(series))
    return this.#wantsStart && startTimeMs === 0 && isCounted ? 'missing_start_timestamp' : null
  }
}
