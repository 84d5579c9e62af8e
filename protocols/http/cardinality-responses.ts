// The responses of /api/promhive/cardinality/*: what has grown in the head, and who uses a metric. A metric's
// observed time is how long its reads have been tracked, without the times in which the server was stopped.

/** A metric name or label value. `value` is the present number of its series, of which `added` are new. */
export type Grown = Readonly<{ name: string; added: number; value: number }>

/** Each list has the entries with the most additions first. */
export type GrowthData = Readonly<{
  /** Series that were created at this time or later are new. */
  sinceMs: number
  addedSeries: number
  seriesByMetricName: readonly Grown[]
  /** By the values of the label that the request names in `focusLabel`. */
  seriesByFocusLabelValue: readonly Grown[]
  /** For each label, the number of values that the new series have. */
  newValuesByLabelName: readonly Readonly<{ name: string; value: number }>[]
  /**
   * The metric with the most new series, the job with most of them, and the label with the most values among them; null
   * if none is new.
   */
  cause: Readonly<{ metric: string; job: string; label: string; labelValues: number }> | null
}>

export type MetricUse = Readonly<{
  name: string
  /** Names of the rules, and titles of the dashboards, that read the metric. */
  rules: readonly string[]
  dashboards: readonly string[]
  /** When a query, federation or remote read last selected the metric; null if no such read is known. */
  queriedMs: number | null
  /**
   * Whether the server writes the metric itself, like `up` and the results of rules, so that relabelling cannot drop
   * it.
   */
  isGenerated: boolean
  /** Whether it is in the list of unused metrics. */
  isUnused: boolean
  /** For how long reads of the metric have been tracked. Time in which the server was stopped does not count. */
  observedMs: number
  /** Whether an instant query would find it now. */
  isArriving: boolean
  /** The endpoints of remote write that do not drop it by its name. */
  sentTo: readonly string[]
}>

/** `queriesSinceMs` is the present time minus the shortest `observedMs`. */
export type MetricUseData = Readonly<{ queriesSinceMs: number; metrics: readonly MetricUse[] }>

/** A metric, or a whole histogram or summary. */
export type UnusedMetric = Readonly<{
  name: string
  /** The names of its series, such as `…_bucket`, `…_count` and `…_sum`. */
  names: readonly string[]
  /** In a hive, only the series on this node are counted. `bytes` is an estimate. */
  series: number
  bytes: number
  /** The observed time in which nobody has read it. */
  unusedMs: number
  /** Whether a rule records it, so that relabelling cannot drop it. */
  isRecorded: boolean
  /** The endpoints of remote write that do not drop it by its name. */
  sentTo: readonly string[]
}>

export type UnusedMetricsData = Readonly<{
  /** The longest time for which a metric has been observed. */
  observedMs: number
  /** No metric is listed before it has been observed for this long. */
  observedMsMin: number
  /**
   * The time to suggest for a retention rule that removes these metrics early. Null with a bucket, or if the general
   * retention is as short.
   */
  shortRetentionDays: number | null
  /** The largest first. */
  metrics: readonly UnusedMetric[]
}>
