// Converts histograms of OpenTelemetry to native histograms.
//
// An exponential histogram keeps its scale as the schema. If its scale is above the highest schema, 8, its buckets are
// merged. A histogram with explicit bounds becomes one with custom buckets.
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

/** Indexes have 32 bits, so after this many halvings of the resolution only two buckets can remain. */
const scaleReductionMax = 31
const keepScale = 0

export function exponentialHistogram(point: ExponentialPoint, isDelta: boolean): Histogram {
  const schema = Math.min(exponentialSchemaMax, point.scale)
  const positive = convertSide(point.positive, point.scale - schema)
  const negative = convertSide(point.negative, point.scale - schema)
  return {
    isFloat: false,
    schema,
    zeroThreshold: point.zeroThreshold,
    zeroCount: point.zeroCount,
    count: point.count,
    sum: point.sum,
    positiveSpans: positive.spans,
    negativeSpans: negative.spans,
    positiveBuckets: positive.buckets,
    negativeBuckets: negative.buckets,
    customBounds: null,
    counterReset: counterResetHint(isDelta),
  }
}

export function customHistogram({ count, sum, bounds, counts }: ExplicitPoint, isDelta: boolean): Histogram {
  // `convertSide` adds 1 to each index, so the offset −1 makes the first bucket number 0
  const { spans, buckets } = convertSide({ offset: -1, counts }, keepScale)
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
    counterReset: counterResetHint(isDelta),
  }
}

/** The stale marker for a series of histograms. */
export function staleHistogram({ schema, customBounds, zeroThreshold }: Histogram): Histogram {
  const emptyFields = {
    zeroCount: 0,
    count: 0,
    positiveSpans: noSpans,
    negativeSpans: noSpans,
    positiveBuckets: noBuckets,
    negativeBuckets: noBuckets,
  }
  return {
    isFloat: false,
    schema,
    zeroThreshold,
    sum: staleNaN,
    customBounds,
    counterReset: counterReset.unknown,
    ...emptyFields,
  }
}

/** Marks deltas as gauge histograms. Otherwise each of their samples would look like a counter reset. */
function counterResetHint(isDelta: boolean): CounterReset {
  return isDelta ? counterReset.gauge : counterReset.unknown
}

/**
 * Converts the positive or the negative buckets. Bucket i of OpenTelemetry is bucket i + 1 of Prometheus.
 * @param scaleReduction each step of it merges pairs of neighbouring buckets.
 */
function convertSide(
  { offset, counts }: SideCounts,
  scaleReduction: number,
): Readonly<{ spans: Histogram['positiveSpans']; buckets: Float64Array }> {
  // The indexes are floats, so that one beyond 32 bits is refused later instead of wrapping around
  const indexes = new Float64Array(counts.length)
  const buckets = new Float64Array(counts.length)
  const mergedBuckets = 2 ** Math.min(scaleReductionMax, scaleReduction)
  let length = 0
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    const index = Math.floor((offset + i) / mergedBuckets) + 1
    const joinsPrevious = length > 0 && indexes[length - 1] === index
    if (joinsPrevious) buckets[length - 1]! += counts[i]!
    else {
      indexes[length] = index
      buckets[length++] = counts[i]!
    }
  }
  if (length === 0) return { spans: noSpans, buckets: noBuckets }
  return { spans: spansOf(indexes, length), buckets: buckets.slice(0, length) }
}
