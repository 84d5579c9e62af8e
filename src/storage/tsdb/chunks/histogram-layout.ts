// The layout that all samples of a histogram chunk share, written before the first sample.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/histogram_meta.go.
//
//   ┌ zero threshold <1 or 9 bytes> │ schema <varbit int> │ positive spans │ negative spans │ custom bounds, only with schema −53 ┐
//   spans   ┌ count <varbit uint> │ (length <varbit uint> │ offset <varbit int>) … ┐
//
// A varbit is a number of variable width (varbit.ts). The functions `put…` and `read…` handle this format of chunks.
// The functions `pack…` and `unpack…` handle the form in which the head keeps a layout in memory (packed-numbers.ts).
import { PromhiveError } from '../../../core/base/errors.ts'
import { customBucketsSchema, type Histogram, type Span } from '../../../core/model/histogram.ts'
import { reservedSchemaMax } from '../../../core/model/histogram-bounds.ts'
import { bucketCount } from '../../../core/model/histogram-buckets.ts'
import { checkIndexes } from '../../../core/model/histogram-check.ts'
import type { BitReader, BitWriter } from './bits.ts'
import type { PackedNumbers } from './packed-numbers.ts'
import { putVarbitInt, putVarbitUint, readVarbitInt, readVarbitUint } from './varbit.ts'

export type HistogramLayout = Readonly<{
  schema: number
  zeroThreshold: number
  positiveSpans: readonly Span[]
  negativeSpans: readonly Span[]
  customBounds: Float64Array | null
}>

export const emptyLayout: HistogramLayout = {
  schema: 0,
  zeroThreshold: 0,
  positiveSpans: [],
  negativeSpans: [],
  customBounds: null,
}

/** The finest schema that PromQL knows. Histograms of schemas 9 to 52 are converted to it when they are read. */
const schemaMax = 8
const schemaMin = -4

/** A custom bound of whole thousandths, up to this many, is stored as their number + 1. */
const thousandthsMax = 33_554_430
/** Stored in place of the thousandths: the bound follows as a float. */
const boundIsFloat = 0

/** The zero threshold begins with one byte: either of these codes or, for a power of two, its exponent + the bias. */
const thresholdIsZero = 0
const thresholdIsFloat = 255
const thresholdExponentBias = 244
const thresholdExponentMin = -243
const thresholdExponentMax = 10

export function layoutOf(histogram: Histogram): HistogramLayout {
  const { schema, zeroThreshold, positiveSpans, negativeSpans } = histogram
  const customBounds = schema === customBucketsSchema ? (histogram.customBounds ?? new Float64Array(0)) : null
  return { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }
}

/** The indexes of all buckets that the spans cover, ascending. */
export function bucketIndices(spans: readonly Span[]): Int32Array {
  const out = new Int32Array(bucketCount(spans))
  let count = 0
  let index = 0
  for (const span of spans) {
    index += span.offset
    for (let i = 0; i < span.length; i++, index++) out[count++] = index
  }
  return out
}

/** The shortest spans that cover exactly these ascending indexes. */
export function spansOf(indices: ArrayLike<number>): Span[] {
  const spans: { offset: number; length: number }[] = []
  let nextIndex = 0
  for (let i = 0; i < indices.length; i++) {
    const index = indices[i]!
    const last = spans.at(-1)
    if (last !== undefined && index === nextIndex) last.length++
    else spans.push({ offset: index - nextIndex, length: 1 })
    nextIndex = index + 1
  }
  return spans
}

export function packLayout(
  into: PackedNumbers,
  { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }: HistogramLayout,
): void {
  // Schema, zero threshold, and the lengths of the three lists
  const fixedNumbers = 5
  into.reserve(fixedNumbers + 2 * (positiveSpans.length + negativeSpans.length) + (customBounds?.length ?? 0))
  into.put(schema)
  into.put(zeroThreshold)
  packSpans(into, positiveSpans)
  packSpans(into, negativeSpans)
  if (customBounds === null) return
  into.put(customBounds.length)
  for (let i = 0; i < customBounds.length; i++) into.put(customBounds[i]!)
}

export function unpackLayout(from: PackedNumbers): HistogramLayout {
  const schema = from.next()
  const zeroThreshold = from.next()
  const positiveSpans = unpackSpans(from)
  const negativeSpans = unpackSpans(from)
  const customBounds = schema === customBucketsSchema ? new Float64Array(from.next()) : null
  if (customBounds !== null) for (let i = 0; i < customBounds.length; i++) customBounds[i] = from.next()
  return { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }
}

/** Whether `unpackLayout` would give the layout of this histogram. */
export function hasPackedLayout(from: PackedNumbers, histogram: Histogram): boolean {
  const { schema, customBounds } = histogram
  if (from.next() !== schema || from.next() !== histogram.zeroThreshold) return false
  if (!hasPackedSpans(from, histogram.positiveSpans) || !hasPackedSpans(from, histogram.negativeSpans)) return false
  if (schema !== customBucketsSchema) return true
  const boundCount = customBounds?.length ?? 0
  if (from.next() !== boundCount) return false
  for (let i = 0; i < boundCount; i++) if (from.next() !== customBounds![i]) return false
  return true
}

function hasPackedSpans(from: PackedNumbers, spans: readonly Span[]): boolean {
  if (from.next() !== spans.length) return false
  for (let i = 0; i < spans.length; i++)
    if (from.next() !== spans[i]!.offset || from.next() !== spans[i]!.length) return false
  return true
}

function packSpans(into: PackedNumbers, spans: readonly Span[]): void {
  into.put(spans.length)
  for (const { offset, length } of spans) {
    into.put(offset)
    into.put(length)
  }
}

function unpackSpans(from: PackedNumbers): Span[] {
  const spans: Span[] = []
  for (let remaining = from.next(); remaining > 0; remaining--) spans.push({ offset: from.next(), length: from.next() })
  return spans
}

export function putLayout(writer: BitWriter, layout: HistogramLayout): void {
  putZeroThreshold(writer, layout.zeroThreshold)
  putVarbitInt(writer, layout.schema)
  putSpans(writer, layout.positiveSpans)
  putSpans(writer, layout.negativeSpans)
  if (layout.schema !== customBucketsSchema) return
  const bounds = layout.customBounds ?? new Float64Array(0)
  putVarbitUint(writer, bounds.length)
  for (const bound of bounds) {
    const thousandths = Math.round(bound * 1000)
    const isInRange = bound * 1000 >= 0 && bound * 1000 <= thousandthsMax
    if (isInRange && thousandths / 1000 === bound) {
      putVarbitUint(writer, thousandths + 1)
    } else {
      putVarbitUint(writer, boundIsFloat)
      putFloat(writer, bound)
    }
  }
}

/**
 * Throws PromhiveError DECODE if the layout ends early, has an unknown schema, or is larger than the remaining bits
 * allow.
 */
export function readLayout(reader: BitReader): HistogramLayout {
  const zeroThreshold = readZeroThreshold(reader)
  const schema = readVarbitInt(reader)
  const isKnownSchema = schema === customBucketsSchema || (schema >= schemaMin && schema <= reservedSchemaMax)
  if (!isKnownSchema)
    throw new PromhiveError('DECODE', `cannot decode histogram chunk: unknown schema ${schema}`, { schema })
  const positiveSpans = readSpans(reader)
  const negativeSpans = readSpans(reader)
  let customBounds: Float64Array | null = null
  if (schema === customBucketsSchema) {
    customBounds = new Float64Array(boundedCount(reader, readVarbitUint(reader), 'custom bounds'))
    for (let i = 0; i < customBounds.length; i++) {
      const stored = readVarbitUint(reader)
      customBounds[i] = stored === boundIsFloat ? readFloat(reader) : (stored - 1) / 1000
    }
  }
  // Only checks the count
  boundedCount(reader, bucketCount(positiveSpans) + bucketCount(negativeSpans), 'buckets')
  return { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }
}

function putZeroThreshold(writer: BitWriter, threshold: number): void {
  if (threshold === 0) return writer.put(thresholdIsZero, 8)

  // The high word of a float has the sign, 11 bits of exponent + 1023, and 20 bits of the fraction
  scratch[0] = threshold
  const low = scratchBits[0]!
  const high = scratchBits[1]!
  const exponent = ((high >>> 20) & 0x7ff) - 1023
  const hasFraction = low !== 0 || (high & 0xfffff) !== 0
  const isPowerOfTwo = threshold > 0 && !hasFraction

  if (isPowerOfTwo && exponent >= thresholdExponentMin && exponent <= thresholdExponentMax) {
    writer.put(exponent + thresholdExponentBias, 8)
  } else {
    writer.put(thresholdIsFloat, 8)
    putFloat(writer, threshold)
  }
}

function readZeroThreshold(reader: BitReader): number {
  const code = reader.bits(8)
  if (code === thresholdIsZero) return 0
  return code === thresholdIsFloat ? readFloat(reader) : 2 ** (code - thresholdExponentBias)
}

function putSpans(writer: BitWriter, spans: readonly Span[]): void {
  putVarbitUint(writer, spans.length)
  for (const span of spans) {
    putVarbitUint(writer, span.length)
    putVarbitInt(writer, span.offset)
  }
}

function readSpans(reader: BitReader): Span[] {
  const count = boundedCount(reader, readVarbitUint(reader), 'spans')
  const spans: Span[] = []
  for (let i = 0; i < count; i++) {
    const length = readVarbitUint(reader)
    const offset = readVarbitInt(reader)
    spans.push({ offset, length })
  }
  return spans
}

/**
 * Refuses a count that is larger than the number of remaining bits, before memory is allocated for it: every item takes
 * at least one bit.
 */
function boundedCount(reader: BitReader, count: number, itemName: string): number {
  if (count <= reader.end - reader.position) return count
  throw new PromhiveError(
    'DECODE',
    `cannot decode histogram chunk: ${count} ${itemName} in ${reader.end - reader.position} bits`,
  )
}

/** One float, and the same memory as its low and its high 32-bit word. */
const scratch = new Float64Array(1)
const scratchBits = new Uint32Array(scratch.buffer)

function putFloat(writer: BitWriter, value: number): void {
  scratch[0] = value
  writer.put64(scratchBits[1]!, scratchBits[0]!, 64)
}

function readFloat(reader: BitReader): number {
  reader.bits64(64)
  scratchBits[0] = reader.low
  scratchBits[1] = reader.high
  return scratch[0]!
}

/**
 * Returns the function that makes the stored samples of a chunk fit for queries. It gives null for a sample with
 * observations in a bucket whose index does not have 32 bits, which Promhive 0.11 and older releases of Prometheus
 * accepted. The other samples of its chunk have that bucket too, but empty, and are read without it.
 */
export function sampleReader({
  positiveSpans,
  negativeSpans,
}: HistogramLayout): (stored: Histogram) => Histogram | null {
  if (checkIndexes(positiveSpans) === null && checkIndexes(negativeSpans) === null) return withKnownSchema
  return (stored) => {
    const positive = validBuckets(positiveSpans, stored.positiveBuckets)
    const negative = validBuckets(negativeSpans, stored.negativeBuckets)
    if (positive === null || negative === null) return null
    return withKnownSchema(withSides(stored, positive, negative))
  }
}

/** The positive or the negative buckets of a histogram. */
type Side = Readonly<{ spans: Span[]; buckets: Float64Array }>

function withSides(histogram: Histogram, positive: Side, negative: Side): Histogram {
  return {
    ...histogram,
    positiveSpans: positive.spans,
    positiveBuckets: positive.buckets,
    negativeSpans: negative.spans,
    negativeBuckets: negative.buckets,
  }
}

/** Leaves out the buckets whose index has overflowed. Returns null if one of them is not empty. */
function validBuckets(spans: readonly Span[], buckets: Float64Array): Side | null {
  const indices: number[] = []
  const counts: number[] = []
  let index = 0
  let position = 0
  for (const { offset, length } of spans) {
    index += offset
    for (let i = 0; i < length; i++, index++, position++) {
      // Where two layouts were merged, the index has wrapped around and is out of order
      const isValid = (index | 0) === index && index > (indices.at(-1) ?? -Infinity)
      if (isValid) {
        indices.push(index)
        counts.push(buckets[position]!)
      } else if (buckets[position] !== 0) return null
    }
  }
  return { spans: spansOf(indices), buckets: Float64Array.from(counts) }
}

/**
 * Converts a histogram of a schema over 8, which a newer Prometheus has written, to schema 8 by adding up neighbouring
 * buckets. Returns others as they are.
 */
export function withKnownSchema(histogram: Histogram): Histogram {
  if (histogram.schema <= schemaMax) return histogram
  const schemaSteps = histogram.schema - schemaMax
  const positive = mergeBuckets(histogram.positiveSpans, histogram.positiveBuckets, schemaSteps)
  const negative = mergeBuckets(histogram.negativeSpans, histogram.negativeBuckets, schemaSteps)
  return { ...withSides(histogram, positive, negative), schema: schemaMax }
}

/** Merges buckets for a schema that is `schemaSteps` lower. Each step halves the resolution. */
function mergeBuckets(spans: readonly Span[], buckets: Float64Array, schemaSteps: number): Side {
  const sums = new Map<number, number>()
  bucketIndices(spans).forEach((index, i) => {
    // A bucket ends at base^index, so it belongs to the first coarse bucket that ends at or after that
    const target = Math.ceil(index / 2 ** schemaSteps)
    sums.set(target, (sums.get(target) ?? 0) + buckets[i]!)
  })
  return { spans: spansOf([...sums.keys()]), buckets: Float64Array.from(sums.values()) }
}
