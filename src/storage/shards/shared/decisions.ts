// What a shard did with each entry of a record: its floats, then its histograms, then its exemplars. A record is logged
// before the shard decides on it, so remote write needs these decisions to send only what was stored.

export const decision = {
  stored: 0,
  /** Stored, but a receiver without an out-of-order window would refuse it. */
  late: 1,
  /** Rejected, repeated, or covered by the other server of an HA pair. */
  dropped: 2,
} as const
export type Decision = (typeof decision)[keyof typeof decision]

/** By default, a Prometheus refuses samples that are this much older than its newest one. */
export const receiverBoundMs = 3_600_000

/** The decisions on a record, run-length encoded: each number is 4 × the length of a run + its decision. */
export type RecordDecisions = readonly [offset: number, runs: readonly number[]]

/**
 * The decisions on consecutive records up to the offset `until`. `records` omits those whose entries were all `stored`.
 * It is null if the replica does not know the decisions.
 */
export type DecisionRange = Readonly<{ until: number; records: readonly RecordDecisions[] | null }>

export function encodeDecisions(decisions: Uint8Array): number[] {
  const runs: number[] = []
  for (let start = 0, end = 0; start < decisions.length; start = end) {
    while (end < decisions.length && decisions[end] === decisions[start]) end++
    runs.push(4 * (end - start) + decisions[start]!)
  }
  return runs
}

export function decodeDecisions(runs: readonly number[]): Uint8Array {
  const decisions = new Uint8Array(runs.reduce((sum, run) => sum + (run >>> 2), 0))
  let at = 0
  for (const run of runs) for (const end = at + (run >>> 2); at < end; at++) decisions[at] = run & 3
  return decisions
}
