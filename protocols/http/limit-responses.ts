// The response of /api/promhive/limits: the memory budget of a node, and how near its series are to their limits.

export type LimitsResponse = Readonly<{
  /** All in bytes; null without a memory limit. `headUsedBytes` is an estimate. */
  memory: Readonly<{
    limitBytes: number
    runtimeBytes: number
    headBytes: number
    scrapeBytes: number
    queryBytes: number
    cacheBytes: number
    headUsedBytes: number
  }> | null
  /**
   * The memory for queries. `limitBytes` includes what they may borrow from the head, and `reservedBytes` is in use.
   * The other fields count the queries that are waiting for memory now, that have waited, and that were refused.
   */
  queries: Readonly<{ limitBytes: number; reservedBytes: number; waiting: number; waits: number; refusals: number }>
  /** The series in memory, including ended ones, at the moment at which `limits` were counted. */
  series: number
  /** Whether this node has only some shards, from which the numbers of series are projected. */
  isEstimate: boolean
  /** The fullest first. */
  limits: readonly LimitUse[]
  /** The newest first. */
  refusals: readonly LimitRefusal[]
}>

/** The response for a request that is restricted to tenants. A limit of 0 means none; `rules` counts the saved ones. */
export type TenantLimitsResponse = Pick<LimitsResponse, 'limits' | 'refusals'> &
  Readonly<{
    tenants: readonly Readonly<{
      tenant: string
      rules: number
      rulesMax: number
      ruleIntervalMsMin: number
      queriesMax: number
    }>[]
  }>

/** How much of one series limit is used. */
export type LimitUse = Readonly<{
  // A label name, for the limit on the series with one value of that label. `__total__` stands for the limit on all
  // series, and `__memory__` for what the memory allows
  by: string
  // The value of that label; '' for the two other limits
  value: string
  // Numbers of series. In a hive, they are estimated from this node's shards
  limit: number
  used: number
  // Only an enforced limit refuses series
  enforced: boolean
}>

/**
 * Counts the samples that this node has written and that a limit has refused. `by` and `value` name the limit, as in
 * `LimitUse`. `metric` and `label` name the main source of the refused series, or are ''.
 */
export type LimitRefusal = Readonly<{
  by: string
  value: string
  samples: number
  lastMs: number
  message: string
  metric: string
  label: string
}>
