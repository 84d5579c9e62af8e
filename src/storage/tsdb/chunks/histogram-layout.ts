// The layout that all samples of a histogram chunk share, written before the first sample.
// Source: prometheus tsdb/docs/format/chunks.md, chunkenc/histogram_meta.go.
//
//   ┌ zero threshold <1 or 9 bytes> │ schema <varbit int> │ positive spans │ negative spans │ custom bounds, only with schema −53 ┐
//   spans   ┌ count <varbit uint> │ (length <varbit uint> │ offset <varbit int>) … ┐
import { PromhiveError } from '../../../core/base/errors.ts'
import { customBucketsSchema, type Histogram, type Span } from '../../../core/model/histogram.ts'
import { bucketCount } from '../../../core/model/histogram-buckets.ts'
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
const schemaReservedMax = 52
const schemaMin = -4

export function layoutOf(histogram: Histogram): HistogramLayout {
  const { schema, zeroThreshold, positiveSpans, negativeSpans } = histogram
  const customBounds = schema === customBucketsSchema ? (histogram.customBounds ?? new Float64Array(0)) : null
  return { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }
}

/** The indexes of all buckets that the spans cover, ascending. */
export function bucketIndices(spans: readonly Span[]): Int32Array {
  const out = new Int32Array(bucketCount(spans))
  let n = 0
  let index = 0
  for (const span of spans) {
    index += span.offset
    for (let i = 0; i < span.length; i++) out[n++] = index++
  }
  return out
}

/** The shortest spans that cover exactly these ascending indexes. */
export function spansOf(indices: ArrayLike<number>): Span[] {
  const spans: { offset: number; length: number }[] = []
  let next = 0
  for (let i = 0; i < indices.length; i++) {
    const index = indices[i]!
    const last = spans.at(-1)
    if (last !== undefined && index === next) last.length++
    else spans.push({ offset: index - next, length: 1 })
    next = index + 1
  }
  return spans
}

/** Saves a layout in the form in which the head keeps it in memory. `putLayout` writes that of chunks. */
export function packLayout(
  into: PackedNumbers,
  { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }: HistogramLayout,
): void {
  into.reserve(5 + 2 * (positiveSpans.length + negativeSpans.length) + (customBounds?.length ?? 0))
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
  const bounds = customBounds?.length ?? 0
  if (from.next() !== bounds) return false
  for (let i = 0; i < bounds; i++) if (from.next() !== customBounds![i]) return false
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
  for (let left = from.next(); left > 0; left--) spans.push({ offset: from.next(), length: from.next() })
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
    // A bound of whole thousandths is stored as their number + 1. Any other is a 0, followed by the float.
    const thousandths = Math.round(bound * 1000)
    if (bound * 1000 >= 0 && bound * 1000 <= 33_554_430 && thousandths / 1000 === bound)
      putVarbitUint(writer, thousandths + 1)
    else {
      writer.put(0, 1)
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
  const known = schema === customBucketsSchema || (schema >= schemaMin && schema <= schemaReservedMax)
  if (!known) throw new PromhiveError('DECODE', `cannot decode histogram chunk: unknown schema ${schema}`, { schema })
  const positiveSpans = readSpans(reader)
  const negativeSpans = readSpans(reader)
  let customBounds: Float64Array | null = null
  if (schema === customBucketsSchema) {
    customBounds = new Float64Array(boundedCount(reader, readVarbitUint(reader), 'custom bounds'))
    for (let i = 0; i < customBounds.length; i++) {
      const stored = readVarbitUint(reader)
      customBounds[i] = stored === 0 ? readFloat(reader) : (stored - 1) / 1000
    }
  }
  boundedCount(reader, bucketCount(positiveSpans) + bucketCount(negativeSpans), 'buckets')
  return { schema, zeroThreshold, positiveSpans, negativeSpans, customBounds }
}

/** One byte: 0 for zero, the exponent + 244 for a power of two, or 255, which the whole float follows. */
function putZeroThreshold(writer: BitWriter, threshold: number): void {
  scratch[0] = threshold
  const exponent = ((scratchBits[1]! >>> 20) & 0x7ff) - 1023
  if (threshold === 0) writer.put(0, 8)
  else if (
    threshold > 0 &&
    scratchBits[0] === 0 &&
    (scratchBits[1]! & 0xfffff) === 0 &&
    exponent >= -243 &&
    exponent <= 10
  ) {
    writer.put(exponent + 244, 8)
  } else {
    writer.put(255, 8)
    putFloat(writer, threshold)
  }
}

function readZeroThreshold(reader: BitReader): number {
  const code = reader.bits(8)
  if (code === 0) return 0
  return code === 255 ? readFloat(reader) : 2 ** (code - 244)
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
  let index = 0
  for (let i = 0; i < count; i++) {
    const length = readVarbitUint(reader)
    const offset = readVarbitInt(reader)
    index += offset + length
    if (length > 0x7fffffff || Math.abs(index) > 0x7fffffff) {
      throw new PromhiveError('DECODE', `cannot decode histogram chunk: span ${i} reaches bucket ${index}`)
    }
    spans.push({ offset, length })
  }
  return spans
}

/**
 * Refuses a count that is larger than the number of remaining bits, before memory is allocated for it: every item takes
 * at least one bit.
 */
function boundedCount(reader: BitReader, count: number, what: string): number {
  if (count <= reader.end - reader.position) return count
  throw new PromhiveError(
    'DECODE',
    `cannot decode histogram chunk: ${count} ${what} in ${reader.end - reader.position} bits`,
  )
}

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
 * Converts a histogram of a schema over 8, which a newer Prometheus has written, to schema 8 by adding up neighbouring
 * buckets. Returns others as they are.
 */
export function withKnownSchema(histogram: Histogram): Histogram {
  if (histogram.schema <= schemaMax) return histogram
  const by = histogram.schema - schemaMax
  const positive = coarser(histogram.positiveSpans, histogram.positiveBuckets, by)
  const negative = coarser(histogram.negativeSpans, histogram.negativeBuckets, by)
  return {
    ...histogram,
    schema: schemaMax,
    positiveSpans: positive.spans,
    positiveBuckets: positive.buckets,
    negativeSpans: negative.spans,
    negativeBuckets: negative.buckets,
  }
}

/** Merges buckets for a schema that is lower `by` this much. */
function coarser(spans: readonly Span[], buckets: Float64Array, by: number): { spans: Span[]; buckets: Float64Array } {
  const sums = new Map<number, number>()
  bucketIndices(spans).forEach((index, i) => {
    const target = Math.ceil(index / 2 ** by) // bucket i ends at base^i, so it belongs to the coarse bucket that ends there or next
    sums.set(target, (sums.get(target) ?? 0) + buckets[i]!)
  })
  return { spans: spansOf([...sums.keys()]), buckets: Float64Array.from(sums.values()) }
}
