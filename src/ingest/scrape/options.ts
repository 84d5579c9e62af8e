// The options of a scrape job, from a configuration that has been checked: with all global settings and defaults.
import type { HttpClientOptions } from '../../core/model/http-options.ts'
import type { NameValidation, RelabelRule } from '../relabel/rule.ts'

export const scrapeProtocols = [
  'PrometheusProto',
  'PrometheusText0.0.4',
  'PrometheusText1.0.0',
  'OpenMetricsText0.0.1',
  'OpenMetricsText1.0.0',
  'OpenMetricsText2.0.0',
  'OpenMetricsText2.0.0-rc',
] as const
export type ScrapeProtocol = (typeof scrapeProtocols)[number]

/** How targets are asked to write names with other than the classic characters. */
export const escapingSchemes = ['allow-utf-8', 'underscores', 'dots', 'values'] as const
export type EscapingScheme = (typeof escapingSchemes)[number]

/** An entry of `scrape_configs` without its discovery sections. For all limits, 0 means "no limit". */
export type ScrapeOptions = Readonly<{
  jobName: string
  intervalMs: number
  timeoutMs: number
  metricsPath: string
  scheme: 'http' | 'https'
  params: Readonly<Record<string, readonly string[]>>
  enableCompression: boolean
  /**
   * Sorted by preference; never empty, without duplicates. The default is `defaultScrapeProtocols` or
   * `protoFirstScrapeProtocols`.
   */
  scrapeProtocols: readonly ScrapeProtocol[]
  /** The protocol for responses without a usable Content-Type. '' = none: such responses fail. */
  fallbackScrapeProtocol: ScrapeProtocol | ''
  honorLabels: boolean
  honorTimestamps: boolean
  trackTimestampsStaleness: boolean
  scrapeNativeHistograms: boolean
  alwaysScrapeClassicHistograms: boolean
  convertClassicHistogramsToNhcb: boolean
  /** Size after decompression, in bytes. */
  bodySizeLimit: number
  sampleLimit: number
  targetLimit: number
  labelLimit: number
  labelNameLengthLimit: number
  labelValueLengthLimit: number
  keepDroppedTargets: number
  nativeHistogramBucketLimit: number
  nativeHistogramMinBucketFactor: number
  metricNameValidationScheme: NameValidation
  metricNameEscapingScheme: EscapingScheme
  extraScrapeMetrics: boolean
  /** An absolute path; '' = none. */
  scrapeFailureLogFile: string
  relabelRules: readonly RelabelRule[]
  metricRelabelRules: readonly RelabelRule[]
  http: HttpClientOptions
}>

export const defaultScrapeProtocols: readonly ScrapeProtocol[] = Object.freeze([
  'OpenMetricsText1.0.0',
  'OpenMetricsText0.0.1',
  'PrometheusText1.0.0',
  'PrometheusText0.0.4',
] as const)
export const protoFirstScrapeProtocols: readonly ScrapeProtocol[] = Object.freeze([
  'PrometheusProto',
  ...defaultScrapeProtocols,
] as const)

/** Feature flags and hidden flags that affect all jobs. */
export type ScrapeFeatures = Readonly<{
  /**
   * `created-timestamp-zero-ingestion`: adds a sample of value 0 at the start time of a counter, histogram or summary.
   */
  createdTimestampZeroIngestion: boolean
  /** `st-storage`: stores start times with the samples. */
  startTimes: boolean
  /** `st-synthesis`: counters and histograms without a start time get one, from which they are counted. */
  synthesizesStarts: boolean
  /** `type-and-unit-labels`: `__type__` and `__unit__` labels from # TYPE and # UNIT. */
  typeAndUnitLabels: boolean
  /** `metadata-relabeling`: metric_relabel_configs see the type, unit and help text of metrics. */
  metadataRelabeling: boolean
  /** `zstd-scrape`: targets may respond in zstd. */
  zstd: boolean
  /** `openmetrics2`: responses in OpenMetrics 2.0 are read. */
  openMetrics2: boolean
  /** `exemplar-storage`: without it exemplars are not looked at. */
  exemplarStorage: boolean
  /**
   * Samples get the time for which their scrape was scheduled, if it begins within this tolerance of that time, and
   * within a hundredth of the interval. With Infinity, they always get the scheduled time.
   */
  timestampToleranceMs: number
}>
