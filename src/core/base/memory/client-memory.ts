// Limits the memory that clients can make the process use: for running requests, and for the data that requests store.
// Most servers need little of either, so these are only upper bounds: memory-budget.ts sets nothing aside for them.

/** Each limit as a fraction of the process' memory limit. */
const shares = {
  /**
   * The bodies of all requests to one listen address, and their parsed form. The same limit applies to compiling one
   * query or pattern.
   */
  requests: 1 / 5,
  /** Pushed metrics in `promhive serve`. */
  embeddedPushes: 1 / 5,
  /** Pushed metrics in `promhive pushgateway`. */
  pushes: 1 / 3,
  silences: 1 / 8,
  /** The stored history of incidents. About half of this size is in memory. */
  incidents: 1 / 4,
  /** The documents of one kind that users have saved, such as rule groups or dashboards. */
  documents: 1 / 16,
} as const

/** @param limitBytes the memory limit of the process; Infinity: none. */
export const clientBytes = (limitBytes: number, purpose: keyof typeof shares): number =>
  Math.floor(limitBytes * shares[purpose])

/**
 * The memory for compiling one query or pattern in this thread; `limitThreadCaches` sets it. It is global because
 * parsers have too many callers to take it as a parameter.
 */
export const compileLimit = { bytesMax: Infinity }

/** The reason for a refusal. @param subject what would need the memory: `the request`. */
export function memoryExcess(subject: string, bytesMax: number): string {
  const mebibytes = Number((bytesMax / 2 ** 20).toFixed(1))
  return `${subject} would need more than the ${mebibytes} MiB that the memory limit (GOMEMLIMIT) allows for this`
}
