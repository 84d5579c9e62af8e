// When queries last read each metric, so that unused metrics can be listed. Nodes exchange these rows, and each stores
// them in a file.

/**
 * The durations are observed time: they count only while the server ran and recorded all reads. So neither a downtime
 * nor a step of the clock makes a metric look unused.
 */
export type MetricUseRow = Readonly<{
  name: string
  /** How long the metric has been observed. */
  observedMs: number
  /**
   * A storage worker remembers a bounded number of selectors, and forgets some reads if there are more. This is the
   * observed time since that last happened; null if it never has.
   */
  sinceLossMs: number | null
  /** How long the metric has been missing from the heads of the shards; 0 while they have it. */
  absentMs: number
  /** The last read: its wall time, and the observed time since then. Null if there has been none. */
  lastUse: Readonly<{ atMs: number; idleMs: number }> | null
}>
