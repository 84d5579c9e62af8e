// The responses of /api/promhive/cardinality/*: what has grown in the head, and who uses a metric.

/** `value` is the present number, of which `added` are new. */
export type Grown = Readonly<{ name: string; added: number; value: number }>

/** Each list has the entries with the most additions first. */
export type GrowthData = Readonly<{
  /** Series that were created at this time or later are new. */
  sinceMs: number
  addedSeries: number
  seriesByMetricName: readonly Grown[]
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
  /** When a query, federation or remote read last selected the metric; null if none has since `queriesSinceMs`. */
  queriedMs: number | null
  /**
   * Whether the server writes the metric itself, like `up` and the results of rules, so that relabelling cannot drop
   * it.
   */
  isGenerated: boolean
}>

export type MetricUseData = Readonly<{ queriesSinceMs: number; metrics: readonly MetricUse[] }>
