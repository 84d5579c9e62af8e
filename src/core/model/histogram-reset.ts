// Detects counter resets between native histograms. Source: prometheus FloatHistogram.DetectReset.
import { counterReset, type Histogram } from './histogram.ts'
import { boundsMatch, commonBounds, dropWithinZero, usesCustomBuckets, zeroCountFor } from './histogram-arithmetic.ts'
import { noBuckets, polarities, reduceSide, sideCounts, sideOf, sideSpans, spansAlike } from './histogram-buckets.ts'
import type { SampleColumns } from './samples.ts'

/**
 * Whether the counter was reset between `previous` and `current`. Unless the hint of `current` decides, it was reset if
 * a count fell, a populated bucket disappeared, the resolution rose, or the zero bucket shrank.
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
  if (current.zeroThreshold < previous.zeroThreshold) return true
  if (current.zeroThreshold === previous.zeroThreshold) {
    if (current.zeroCount < previous.zeroCount) return true
  } else {
    // Widens the previous zero bucket to the current threshold. It becomes wider if that would cut a populated bucket
    const wider = zeroCountFor(previous, null, current.zeroThreshold)
    if (wider.threshold !== current.zeroThreshold || current.zeroCount < wider.count) return true
  }
  for (const polarity of polarities) {
    const now = sideCounts(current, polarity)
    const before = sideCounts(previous, polarity)
    const nowSpans = sideSpans(current, polarity)
    const beforeSpans = sideSpans(previous, polarity)
    if (
      current.schema === previous.schema &&
      current.zeroThreshold === previous.zeroThreshold &&
      now.length === before.length &&
      spansAlike(nowSpans, beforeSpans)
    ) {
      for (let i = 0; i < now.length; i++) if (now[i]! < before[i]!) return true
      continue
    }
    // The layouts differ. Compares the buckets outside the current zero bucket, at the current resolution
    const a = dropWithinZero(sideOf(current, polarity), current.schema, current.zeroThreshold)
    const b = dropWithinZero(
      reduceSide(sideOf(previous, polarity), previous.schema, current.schema),
      current.schema,
      current.zeroThreshold,
    )
    for (let i = 0, j = 0; j < b.indexes.length; j++) {
      while (i < a.indexes.length && a.indexes[i]! < b.indexes[j]!) i++
      if (i < a.indexes.length && a.indexes[i] === b.indexes[j]) {
        if (a.counts[i]! < b.counts[j]!) return true
      } else if (b.counts[j] !== 0) return true
    }
  }
  return false
}

/** For different custom bounds: whether a count fell between two bounds that both histograms have. */
function fellOnCommonBounds(current: Histogram, previous: Histogram): boolean {
  const bounds = commonBounds(current.customBounds, previous.customBounds)
  const now = plainSums(current, bounds)
  const before = plainSums(previous, bounds)
  for (let i = 0; i < now.length; i++) if (now[i]! < before[i]!) return true
  return false
}

/** The histogram's counts, added up into the coarser buckets of `bounds`, without Kahan summation. */
function plainSums(histogram: Histogram, bounds: Float64Array): Float64Array {
  const side = sideOf(histogram, 'positive')
  const own = histogram.customBounds ?? noBuckets
  const out = new Float64Array(bounds.length + 1)
  let at = 0
  for (let i = 0; i < side.indexes.length; i++) {
    const upper = side.indexes[i]! < own.length ? own[side.indexes[i]!]! : Infinity
    while (at < bounds.length && bounds[at]! < upper) at++
    out[at]! += side.counts[i]!
  }
  return out
}

/**
 * Removes hints about counter resets after samples were inserted, because the hints refer to the previous sample.
 * Hints for gauges are kept.
 */
export function forgetResets({ histograms, length }: SampleColumns, from: number): void {
  if (histograms === null) return
  for (let i = from; i < length; i++) {
    const histogram = histograms[i] ?? null
    if (
      histogram === null ||
      histogram.counterReset === counterReset.unknown ||
      histogram.counterReset === counterReset.gauge
    )
      continue
    histograms[i] = { ...histogram, counterReset: counterReset.unknown }
  }
}
