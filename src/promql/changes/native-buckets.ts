// Presents a native histogram as a few classic buckets. "What changed" can then search both kinds of histograms in the
// same way for a growing share of large observations (tails.ts).
import { usesCustomBuckets } from '../../core/model/histogram-arithmetic.ts'
import { BucketList } from '../../core/model/histogram-buckets.ts'
import type { Histogram } from '../../core/model/histogram.ts'

const boundsMax = 16
/** Reused for all histograms. `fill` lists a histogram's buckets in it, with their bounds and counts. */
const buckets = new BucketList()

/**
 * Chooses the bounds of the classic buckets, in ascending order: the highest lower bounds of non-empty native buckets.
 * Exponential bounds are rounded down to powers of two.
 */
export function upperBoundsOf(histogram: Histogram): number[] {
  const bounds = new Set<number>()
  buckets.fill(histogram)
  for (let i = 0; i < buckets.length; i++) {
    const lower = buckets.lower[i]!
    const isUsable = lower > 0 && lower < Infinity && buckets.counts[i]! > 0
    if (!isUsable) continue
    bounds.add(usesCustomBuckets(histogram) ? lower : 2 ** Math.floor(Math.log2(lower)))
  }
  return [...bounds].slice(-boundsMax)
}

/** For each of the `bounds`, writes the number of observations up to it to `into[offset + boundIndex * stride]`. */
export function writeCumulativeCounts(
  histogram: Histogram,
  bounds: readonly number[],
  into: Float64Array,
  offset: number,
  stride: number,
): void {
  buckets.fill(histogram)
  let count = 0
  let i = 0
  for (let boundIndex = 0; boundIndex < bounds.length; boundIndex++) {
    for (; i < buckets.length && buckets.upper[i]! <= bounds[boundIndex]!; i++) count += buckets.counts[i]!
    into[offset + boundIndex * stride] = count
  }
}
