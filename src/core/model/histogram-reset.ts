// Detects counter resets between native histograms. Source: prometheus FloatHistogram.DetectReset.
import { counterReset, type Histogram } from './histogram.ts'
import {
  boundsMatch,
  commonBounds,
  dropWithinZero,
  noCompensation,
  usesCustomBuckets,
  zeroCountFor,
} from './histogram-arithmetic.ts'
import { noBuckets, polarities, reduceSide, sideCounts, sideOf, sideSpans, spansAlike } from './histogram-buckets.ts'
import type { SampleColumns } from './samples.ts'

/** What Prometheus before 3.17, and Promhive before 0.12, stored for OTLP's zero threshold of 0. */
export const formerOtlpThreshold = 1e-128

/**
 * Whether the counter was reset between `previous` and `current`. Unless `current.counterReset` says so itself,
 * it was reset if a count fell, a populated bucket disappeared, the resolution rose, or the zero bucket shrank.
 */
export function detectReset(current: Histogram, previous: Histogram): boolean {
  if (current.counterReset === counterReset.reset) return true
  if (current.counterReset === counterReset.notReset) return false
  if (current.count < previous.count) return true

  if (usesCustomBuckets(current)) {
    if (!usesCustomBuckets(previous)) return true
    if (!boundsMatch(current.customBounds, previous.customBounds)) return fellOnCommonBounds(current, previous)
  } else if (usesCustomBuckets(previous)) return true
  if (current.schema > previous.schema) return true

  // Prometheus takes that change for a reset, so that rates jump by the counter's whole value after an upgrade
  const isAfterUpgrade = current.zeroThreshold === 0 && previous.zeroThreshold === formerOtlpThreshold
  const previousThreshold = isAfterUpgrade ? 0 : previous.zeroThreshold
  if (current.zeroThreshold < previousThreshold) return true
  if (current.zeroThreshold === previousThreshold) {
    if (current.zeroCount < previous.zeroCount) return true
  } else {
    // Widens the previous zero bucket to the current threshold. If that threshold lies within a populated bucket, the
    // result has a higher one, which counts as a reset
    const wider = zeroCountFor(previous, noCompensation, current.zeroThreshold)
    if (wider.threshold !== current.zeroThreshold || current.zeroCount < wider.count) return true
  }

  for (const polarity of polarities) {
    const currentCounts = sideCounts(current, polarity)
    const previousCounts = sideCounts(previous, polarity)
    const currentSpans = sideSpans(current, polarity)
    const previousSpans = sideSpans(previous, polarity)
    const hasSameLayout =
      current.schema === previous.schema &&
      current.zeroThreshold === previous.zeroThreshold &&
      currentCounts.length === previousCounts.length &&
      spansAlike(currentSpans, previousSpans)
    if (hasSameLayout) {
      for (let i = 0; i < currentCounts.length; i++) if (currentCounts[i]! < previousCounts[i]!) return true
      continue
    }

    // The layouts differ. Compares the buckets outside the current zero bucket, at the current resolution
    const currentSide = dropWithinZero(sideOf(current, polarity), current.schema, current.zeroThreshold)
    const previousSide = dropWithinZero(
      reduceSide(sideOf(previous, polarity), previous.schema, current.schema),
      current.schema,
      current.zeroThreshold,
    )
    for (let i = 0, j = 0; j < previousSide.indexes.length; j++) {
      while (i < currentSide.indexes.length && currentSide.indexes[i]! < previousSide.indexes[j]!) i++
      if (i < currentSide.indexes.length && currentSide.indexes[i] === previousSide.indexes[j]) {
        if (currentSide.counts[i]! < previousSide.counts[j]!) return true
      } else if (previousSide.counts[j] !== 0) return true
    }
  }
  return false
}

/** For different custom bounds: whether a count fell between two bounds that both histograms have. */
function fellOnCommonBounds(current: Histogram, previous: Histogram): boolean {
  const bounds = commonBounds(current.customBounds, previous.customBounds)
  const currentCounts = plainSums(current, bounds)
  const previousCounts = plainSums(previous, bounds)
  for (let i = 0; i < currentCounts.length; i++) if (currentCounts[i]! < previousCounts[i]!) return true
  return false
}

/** The histogram's counts, added up into the coarser buckets of `bounds`, without Kahan summation. */
function plainSums(histogram: Histogram, bounds: Float64Array): Float64Array {
  const side = sideOf(histogram, 'positive')
  const histogramBounds = histogram.customBounds ?? noBuckets
  const sums = new Float64Array(bounds.length + 1)
  let bucket = 0
  for (let i = 0; i < side.indexes.length; i++) {
    const index = side.indexes[i]!
    const upper = index < histogramBounds.length ? histogramBounds[index]! : Infinity
    while (bucket < bounds.length && bounds[bucket]! < upper) bucket++
    sums[bucket]! += side.counts[i]!
  }
  return sums
}

/**
 * Removes hints about counter resets after samples were inserted, because the hints refer to the previous sample.
 * Hints for gauges are kept.
 */
export function forgetResets({ histograms, length }: SampleColumns, from: number): void {
  if (histograms === null) return
  for (let i = from; i < length; i++) {
    const histogram = histograms[i] ?? null
    if (histogram === null) continue
    if (histogram.counterReset === counterReset.unknown || histogram.counterReset === counterReset.gauge) continue
    histograms[i] = { ...histogram, counterReset: counterReset.unknown }
  }
}
