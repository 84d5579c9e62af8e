// `mode: stateless` of remote write guarantees that the metadata of every series is complete, so receivers need not
// remember earlier requests. Samples without this metadata are not sent. Source: prometheus
// storage/remote/queue_manager.go.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import { isMetricType, metricTypeLabel, type Metadata } from '../../core/model/metadata.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import type { DropReason } from './metrics.ts'

/** The series that the server itself writes for scrapes and alerts. No target reports their metadata. */
const generatedNames: ReadonlySet<string> = new Set([
  'up', 'scrape_duration_seconds', 'scrape_samples_scraped', 'scrape_samples_post_metric_relabeling',
  'scrape_series_added', 'scrape_timeout_seconds', 'scrape_sample_limit', 'scrape_body_size_bytes', 'ALERTS',
  'ALERTS_FOR_STATE',
]) // prettier-ignore

export class StatelessSeries {
  readonly #metadataOf: (name: string) => Partial<Metadata> | null
  readonly #needsStartTimes: boolean
  /** By series: the type that its labels state; null if they state none. */
  readonly #labeledTypes: (string | null)[] = []
  /** By series: the metric name by which its type must be looked up; null if its labels state the type. */
  readonly #lookupNames: (string | null)[] = []
  /** Series whose names end with _sum or _count. */
  readonly #sumsAndCounts = new Set<number>()

  /** @param needsStartTimes true for `mode: stateless-st`, in which cumulative samples require a start time. */
  constructor(needsStartTimes: boolean, metadataOf: (name: string) => Partial<Metadata> | null = () => null) {
    this.#needsStartTimes = needsStartTimes
    this.#metadataOf = metadataOf
  }

  add(series: number, labels: Labels): void {
    const type = labelValue(labels, metricTypeLabel)
    const name = metricName(labels)
    const hasType = type !== 'unknown' && isMetricType(type)
    this.#labeledTypes[series] = hasType ? type : null
    this.#lookupNames[series] = hasType ? null : name

    if (/_(sum|count)$/.test(name)) this.#sumsAndCounts.add(series)
    else this.#sumsAndCounts.delete(series)
  }

  /**
   * Whether a record has a sample to send whose metadata is missing, but may be reported yet.
   * @param seriesByRef maps the number by which the record names a series (its ref) to `series` + 1; 0 if unknown.
   */
  lacksMetadata(
    { length: floatCount, refs, histograms }: WriteBatch,
    seriesByRef: Uint32Array,
    isSent: (series: number) => boolean,
  ): boolean {
    const isMissing = (ref: number): boolean => {
      const series = (seriesByRef[ref] ?? 0) - 1
      if (series < 0 || !isSent(series)) return false
      const name = this.#lookupNames[series] ?? null
      return name !== null && !generatedNames.has(name) && this.#metadataOf(name) === null
    }
    return refs.subarray(0, floatCount).some(isMissing) || histograms.some(({ ref }) => isMissing(ref))
  }

  /**
   * Returns the reason for dropping a sample, or null if it may be sent.
   * @param kind `end` is a staleness marker, which may be a float even for a native histogram.
   * @param startTimeMs 0 if unknown.
   */
  dropReason(series: number, kind: 'float' | 'histogram' | 'end', startTimeMs: number): DropReason | null {
    const name = this.#lookupNames[series] ?? ''
    const type = this.#labeledTypes[series] ?? this.#metadataOf(name)?.type ?? 'unknown'
    const isHistogramType = type === 'histogram' || type === 'gaugehistogram'
    const hasFittingType = kind === 'histogram' ? isHistogramType : type !== 'unknown'
    if (!hasFittingType) return 'missing_metadata_type'
    if (kind === 'end') return null
    if (kind === 'float' && isHistogramType) return 'classic_histogram_not_allowed'

    const isSummaryTotal = type === 'summary' && this.#sumsAndCounts.has(series)
    const isCumulative = type === 'counter' || type === 'histogram' || isSummaryTotal
    const lacksStartTime = this.#needsStartTimes && startTimeMs === 0
    return isCumulative && lacksStartTime ? 'missing_start_timestamp' : null
  }
}
