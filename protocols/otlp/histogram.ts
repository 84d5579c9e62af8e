// Converts histograms of OpenTelemetry to native histograms.
//
//   exponential   scale, zero bucket, offset and counts of each side ─▶ the same schema, at most 8: finer buckets are merged
//   explicit      bounds and counts ─▶ custom buckets
import { counterReset, customBucketsSchema, type CounterReset, type Histogram } from '../../src/core/model/histogram.ts'
import { exponentialSchemaMax } from '../../src/core/model/histogram-bounds.ts'
import { noBuckets, noSpans, spansOf } from '../../src/core/model/histogram-buckets.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'

/** One side of an exponential histogram: bucket `offset + i` has counts[i]. */
export type SideCounts = Readonly<{ offset: number; counts: readonly number[] }>

export type ExponentialPoint = Readonly<{
  scale: number
  count: number
  sum: number
  zeroCount: number
  /** 0 if the sender gives none. */
  zeroThreshold: number
  positive: SideCounts
  negative: SideCounts
}>
export type ExplicitPoint = Readonly<{
  count: number
  sum: number
  bounds: readonly number[]
  counts: readonly number[]
}>

/** For senders that give no zero threshold. */
const zeroThresholdDefault = 1e-128

export function exponentialHistogram(point: ExponentialPoint, isDelta: boolean): Histogram {
  const schema = Math.min(exponentialSchemaMax, point.scale)
  const positive = side(point.positive, point.scale - schema)
  const negative = side(point.negative, point.scale - schema)
  return {
    isFloat: false,
    schema,
    zeroThreshold: point.zeroThreshold || zeroThresholdDefault,
    zeroCount: point.zeroCount,
    count: point.count,
    sum: point.sum,
    positiveSpans: positive.spans,
    negativeSpans: negative.spans,
    positiveBuckets: positive.buckets,
    negativeBuckets: negative.buckets,
    customBounds: null,
    counterReset: resetOf(isDelta),
  }
}

export function customHistogram({ count, sum, bounds, counts }: ExplicitPoint, isDelta: boolean): Histogram {
  // `side` adds 1 to each index, so the offset −1 makes the first bucket number 0
  const { spans, buckets } = side({ offset: -1, counts }, 0)
  return {
    isFloat: false,
    schema: customBucketsSchema,
    zeroThreshold: 0,
    zeroCount: 0,
    count,
    sum,
    positiveSpans: spans,
    negativeSpans: noSpans,
    positiveBuckets: buckets,
    negativeBuckets: noBuckets,
    customBounds: Float64Array.from(bounds),
    counterReset: resetOf(isDelta),
  }
}

/** The stale marker for a series of histograms. */
export function staleHistogram({ schema, customBounds, zeroThreshold }: Histogram): Histogram {
  const none = {
    zeroCount: 0,
    count: 0,
    positiveSpans: noSpans,
    negativeSpans: noSpans,
    positiveBuckets: noBuckets,
    negativeBuckets: noBuckets,
  }
  return { isFloat: false, schema, zeroThreshold, sum: staleNaN, customBounds, counterReset: 0, ...none }
}

/** Marks deltas as gauge histograms. Otherwise each of their samples would look like a counter reset. */
function resetOf(isDelta: boolean): CounterReset {
  return isDelta ? counterReset.gauge : counterReset.unknown
}

/**
 * Converts the positive or the negative buckets. Bucket i of OpenTelemetry is bucket i + 1 of Prometheus.
 * @param down by how much the scale is reduced. Each step merges pairs of neighbouring buckets.
 */
function side(
  { offset, counts }: SideCounts,
  down: number,
): Readonly<{ spans: Histogram['positiveSpans']; buckets: Float64Array }> {
  const indexes = new Int32Array(counts.length)
  const buckets = new Float64Array(counts.length)
  let length = 0
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    // after 31 merges, only two buckets can remain
    const index = ((offset + i) >> Math.min(31, down)) + 1
    if (length > 0 && indexes[length - 1] === index) buckets[length - 1]! += counts[i]!
    else {
      indexes[length] = index
      buckets[length++] = counts[i]!
    }
  }
  if (length === 0) return { spans: noSpans, buckets: noBuckets }
  return { spans: spansOf(indexes, length), buckets: buckets.slice(0, length) }
}
