// After the clock was set back, the storage has the old samples until the end of the repeated time, and the new ones
// from then on. At this seam, a counter gains in one step all that it has counted while the time was repeated.
import type { Period } from '../../../protocols/bus/rule-records.ts'
import type { LeavesRequest } from '../shards/shared/query-protocol.ts'

type Leaf = LeavesRequest['leaves'][number]

/** Functions that relate a change of the value to the time that has passed. Others read true values on both sides. */
const slopeFunctions = new Set(['rate', 'irate', 'increase', 'delta', 'idelta', 'deriv', 'predict_linear'])
/** A range of this many times the repeated time is off by a tenth at most. Waiting would cost hours of alerts. */
const toleratedRangeFactor = 10

/**
 * The ends of the repeated times that would distort the leaf's result.
 * @param marginMs how much newer than such an end the last old sample may be.
 */
export function distortingSeams(
  { work, startMs, endMs }: Leaf,
  repeated: readonly Period[],
  marginMs: number,
): number[] {
  if (work.kind !== 'range' || !slopeFunctions.has(work.call.func)) return []
  return repeated
    .filter(([fromMs, toMs]) => work.call.rangeMs < toleratedRangeFactor * (toMs - fromMs))
    .map(([, seamMs]) => seamMs)
    .filter((seamMs) => startMs <= seamMs + marginMs && endMs > seamMs)
}

/** Whether `distortingSeams` may find one for a range that ends now. */
export function hasRecentSeam(repeated: readonly Period[], marginMs: number, nowMs: number): boolean {
  return repeated.some(([fromMs, toMs]) => nowMs <= toMs + marginMs + toleratedRangeFactor * (toMs - fromMs))
}
