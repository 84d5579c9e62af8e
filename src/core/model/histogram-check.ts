// Validates native histograms. Source: prometheus model/histogram Validate, whose error texts are used.
import { customBucketsSchema, type Histogram, type Span } from './histogram.ts'
import { exponentialSchemaMin, isExponentialSchema, reservedSchemaMax } from './histogram-bounds.ts'

/** Bucket indexes and the offsets of spans have 32 bits, in the wire formats and in queries. */
const bucketIndexMax = 2 ** 31 - 1
/** The most buckets, spans and custom bounds of one histogram together. It keeps each chunk below the head's 16 MiB. */
export const histogramPartsMax = 400_000

/** Returns null, or an error message if the histogram is invalid. */
export function checkHistogram(histogram: Histogram): string | null {
  const isCustom = histogram.schema === customBucketsSchema
  const problem = isCustom ? checkCustom(histogram) : checkExponential(histogram)
  if (problem !== null) return problem
  if (histogram.count < 0) return `observation count is  ${histogram.count}: histogram's observation count is negative`

  const { positiveBuckets, negativeBuckets } = histogram
  let bucketsTotal = histogram.zeroCount
  // `| 0` lets V8 treat the length as a 32-bit integer
  for (let i = 0, length = positiveBuckets.length | 0; i < length; i++) {
    const count = positiveBuckets[i]!
    if (count < 0) return `positive side: ${checkNoNegativeCount(positiveBuckets)}`
    bucketsTotal += count
  }

  // Only integer counts must add up exactly
  if (histogram.isFloat) return null
  for (let i = 0; i < negativeBuckets.length; i++) bucketsTotal += negativeBuckets[i]!
  if (!Number.isInteger(histogram.zeroCount))
    return `zero bucket has observation count of ${histogram.zeroCount}: integer histogram has a count that is no integer`

  // Observations of NaN are in the count, but in no bucket
  if (Number.isNaN(histogram.sum)) {
    if (bucketsTotal > histogram.count)
      return countMismatch(bucketsTotal, histogram, 'be at least the number of observations found in the buckets')
  } else if (bucketsTotal !== histogram.count) {
    const rule = 'equal the number of observations found in the buckets (in absence of NaN)'
    return countMismatch(bucketsTotal, histogram, rule)
  }
  return null
}

/**
 * The part of `checkHistogram` without which a histogram could not be read back. It does not read the counts, so the
 * storage can afford it for samples that other programs, or other releases, have accepted by their own rules.
 */
export function checkStorable(histogram: Histogram): string | null {
  const { schema, positiveSpans, negativeSpans, positiveBuckets, negativeBuckets, customBounds } = histogram
  const buckets = positiveBuckets.length + negativeBuckets.length
  const parts = buckets + positiveSpans.length + negativeSpans.length + (customBounds?.length ?? 0)
  if (parts > histogramPartsMax)
    return `histogram has ${parts} buckets, spans and custom bounds, and at most ${histogramPartsMax} can be stored`
  const isReadableSchema = schema >= exponentialSchemaMin && schema <= reservedSchemaMax
  if (!isReadableSchema && schema !== customBucketsSchema)
    return `histogram has an unknown schema, got schema ${schema}`
  return (
    prefixed(
      'positive side: ',
      checkSpans(positiveSpans, positiveBuckets.length, 'signed') ?? checkIndexes(positiveSpans),
    ) ??
    prefixed(
      'negative side: ',
      checkSpans(negativeSpans, negativeBuckets.length, 'signed') ?? checkIndexes(negativeSpans),
    )
  )
}

const indexOutOfRange = 'histogram has a span whose bucket index is out of range'

/** Returns an error message unless the spans ascend, and all their offsets and indexes have 32 bits. */
export function checkIndexes(spans: readonly Span[]): string | null {
  let end = 0
  for (let i = 0; i < spans.length; i++) {
    const { offset, length } = spans[i]!
    const start = end + offset
    end = start + length
    if (end - 1 > bucketIndexMax) return `span number ${i + 1} ends at bucket index ${end - 1}: ${indexOutOfRange}`
    const offsetMin = i === 0 ? -bucketIndexMax : 0
    if (offset < offsetMin || offset > bucketIndexMax)
      return `span number ${i + 1} starts at bucket index ${start}: ${indexOutOfRange}`
  }
  return null
}

function countMismatch(bucketsTotal: number, { count }: Histogram, rule: string): string {
  const finding = `${bucketsTotal} observations found in buckets, but the Count field is ${count}`
  return `${finding}: histogram's observation count should ${rule}`
}

function checkExponential(histogram: Histogram): string | null {
  if (!isExponentialSchema(histogram.schema))
    return `histogram has an invalid schema, which must be between -4 and 8 for exponential buckets, or -53 for custom buckets, got schema ${histogram.schema}`
  const problem =
    checkStorable(histogram) ?? prefixed('negative side: ', checkNoNegativeCount(histogram.negativeBuckets))
  if (problem !== null) return problem
  if (histogram.zeroCount < 0)
    return `zero bucket has observation count of ${histogram.zeroCount}: histogram has a bucket whose observation count is negative`
  return histogram.customBounds !== null ? 'histogram with exponential schema must not have custom bounds' : null
}

function checkCustom(histogram: Histogram): string | null {
  const bounds = histogram.customBounds ?? new Float64Array(0)
  for (let i = 0; i < bounds.length; i++) {
    if (Number.isNaN(bounds[i])) return 'custom buckets: histogram custom bounds must not be NaN'
    if (i > 0 && bounds[i]! <= bounds[i - 1]!)
      return `custom buckets: previous bound is ${bounds[i - 1]!.toFixed(6)} and current is ${bounds[i]!.toFixed(6)}: histogram custom bounds must be in strictly increasing order`
  }
  if (bounds[bounds.length - 1] === Infinity)
    return 'custom buckets: last +Inf bound must not be explicitly defined: histogram custom bounds must be finite'

  const problem = prefixed(
    'custom buckets: ',
    checkSpans(histogram.positiveSpans, histogram.positiveBuckets.length, 'unsigned'),
  )
  if (problem !== null) return problem
  let covered = 0
  for (const span of histogram.positiveSpans) covered += span.offset + span.length
  if (bounds.length + 1 < covered)
    return `custom buckets: only ${bounds.length} custom bounds defined which is insufficient to cover total span length of ${covered}: histogram custom bounds are too few`

  if (histogram.zeroCount !== 0) return 'custom buckets: must have zero count of 0'
  if (histogram.zeroThreshold !== 0) return 'custom buckets: must have zero threshold of 0'
  if (histogram.negativeSpans.length > 0) return 'custom buckets: must not have negative spans'
  if (histogram.negativeBuckets.length > 0) return 'custom buckets: must not have negative buckets'
  return checkStorable(histogram)
}

function prefixed(prefix: string, problem: string | null): string | null {
  return problem === null ? null : prefix + problem
}

/** Only the first span may have a negative offset, and only if `firstOffset` is 'signed'. */
function checkSpans(spans: readonly Span[], bucketCount: number, firstOffset: 'signed' | 'unsigned'): string | null {
  let needed = 0
  for (let i = 0; i < spans.length; i++) {
    const { offset, length } = spans[i]!
    const mayBeNegative = i === 0 && firstOffset === 'signed'
    if (offset < 0 && !mayBeNegative)
      return `span number ${i + 1} with offset ${offset}: histogram has a span whose offset is negative`
    needed += length
  }
  return needed === bucketCount
    ? null
    : `spans need ${needed} buckets, have ${bucketCount} buckets: histogram spans specify different number of buckets than provided`
}

function checkNoNegativeCount(counts: Float64Array): string | null {
  for (let i = 0; i < counts.length; i++)
    if (counts[i]! < 0)
      return `bucket number ${i + 1} has observation count of ${counts[i]}: histogram has a bucket whose observation count is negative`
  return null
}
