// Writes and reads the native histograms of a write batch (one record of a shard's log). They are a BatchHistogram[] in
// msgpackr's dialect of MessagePack, which every release reads. msgpackr itself would take most of the time that the
// ingestion of a histogram needs, so this file does the work by hand, and uses only these forms:
//
//   list      array 32                                 spans     fixarray or array 32
//   numbers   fixint below 64, int 32 or float 64      buckets   ext 32, msgpackr's type for a Float64Array, little-endian
//   objects   msgpackr's records: the id of a structure (a list of keys), then the values. The first object of each
//             structure in the list also has the keys
//
// Releases before 0.3 wrote objects as maps. Their lists are left to the general codec.
import { ByteReader, ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { pooledBuckets, type ReusedBuckets } from '../../src/core/model/bucket-pool.ts'
import { noBuckets, noSpans } from '../../src/core/model/histogram-buckets.ts'
import type { CounterReset, Span } from '../../src/core/model/histogram.ts'
import { corrupt } from './batch-columns.ts'
import { unpackList, type BatchHistogram } from './batch-parts.ts'

/** The first bytes of MessagePack's types. In msgpackr's dialect, the ids of structures begin at 0x40. */
const tag = {
  firstStructure: 0x40,
  smallArray: 0x90,
  smallText: 0xa0,
  nil: 0xc0,
  false: 0xc2,
  true: 0xc3,
  ext: 0xc9,
  float: 0xcb,
  int: 0xd2,
  smallExt: 0xd4,
  array: 0xdd,
} as const
/** msgpackr's types of ext values. */
const extension = { structure: 0x72, typedArray: 0x74 } as const
/** The first byte of a typed array's data, which says that it is a Float64Array. */
const float64Kind = 8
const smallArrayMax = 15
// The sizes of encoded numbers, including their tags
const intBytes = 5
const floatBytes = 9
/** The tag and the 32-bit length of an array. */
const listHeadBytes = 5
/** The tag, the 32-bit size, the extension type and `float64Kind`. */
const floatsHeadBytes = 7
/** An upper bound for a sample with the definitions of all structures, but without its spans and buckets. */
const sampleBytesMax = 512
const spanBytesMax = 19
/** A larger buffer is not reused for the next list. */
const reusedBytesMax = 256 << 10

/**
 * The first object of a structure begins with `definition`, and later ones with `id`. `bit` stands for the structure in
 * the writer's `#definedBits`.
 */
type Structure = Readonly<{ id: number; bit: number; definition: Uint8Array }>

function defineStructure(index: number, keys: readonly string[]): Structure {
  const id = tag.firstStructure + index
  const texts = keys.flatMap((key) => [tag.smallText | key.length, ...utf8Bytes(key)])
  const definition = Uint8Array.from([tag.smallExt, extension.structure, id, tag.smallArray | keys.length, ...texts])
  return { id, bit: 1 << index, definition }
}

const structures = {
  sample: defineStructure(0, ['ref', 'timeMs', 'startTimeMs', 'histogram']),
  histogram: defineStructure(1, [
    'isFloat',
    'schema',
    'zeroThreshold',
    'zeroCount',
    'count',
    'sum',
    'positiveSpans',
    'negativeSpans',
    'positiveBuckets',
    'negativeBuckets',
    'customBounds',
    'counterReset',
  ]),
  span: defineStructure(2, ['offset', 'length']),
}

export class HistogramListWriter {
  #out = new ByteWriter(0)
  /** The bits of the structures that the list has defined. */
  #definedBits = 0
  count = 0

  get byteLength(): number {
    return this.#out.length
  }

  add({ ref, timeMs, startTimeMs, histogram }: BatchHistogram): void {
    const { positiveSpans, negativeSpans, positiveBuckets, negativeBuckets, customBounds } = histogram
    const out = this.#out
    const floatCount = positiveBuckets.length + negativeBuckets.length + (customBounds?.length ?? 0)
    const spanCount = positiveSpans.length + negativeSpans.length
    out.reserve(sampleBytesMax + spanCount * spanBytesMax + floatCount * 8)

    const { view } = out
    // The head of the list is rewritten with each sample, because it has their number
    view.setUint8(0, tag.array)
    this.count++
    view.setUint32(1, this.count)

    let offset = this.#putStructure(Math.max(out.length, listHeadBytes), structures.sample)
    offset = putNumber(view, offset, ref)
    offset = putFloat(view, offset, timeMs)
    offset = putNumber(view, offset, startTimeMs)
    offset = this.#putStructure(offset, structures.histogram)
    view.setUint8(offset++, histogram.isFloat ? tag.true : tag.false)
    offset = putNumber(view, offset, histogram.schema)
    offset = putFloat(view, offset, histogram.zeroThreshold)
    offset = putNumber(view, offset, histogram.zeroCount)
    offset = putFloat(view, offset, histogram.count)
    offset = putFloat(view, offset, histogram.sum)
    offset = this.#putSpans(offset, positiveSpans)
    offset = this.#putSpans(offset, negativeSpans)
    offset = putFloats(view, offset, positiveBuckets)
    offset = putFloats(view, offset, negativeBuckets)
    if (customBounds === null) view.setUint8(offset++, tag.nil)
    else offset = putFloats(view, offset, customBounds)
    view.setUint8(offset++, histogram.counterReset)
    out.length = offset
  }

  /** Empties the list, and returns its bytes, which are valid until the next `add`. */
  take(): Uint8Array {
    const bytes = this.#out.written()
    if (bytes.length > reusedBytesMax) this.#out = new ByteWriter(0)
    this.#out.length = 0
    this.#definedBits = 0
    this.count = 0
    return bytes
  }

  #putStructure(offset: number, { id, bit, definition }: Structure): number {
    if ((this.#definedBits & bit) !== 0) {
      this.#out.bytes[offset] = id
      return offset + 1
    }
    this.#definedBits |= bit
    this.#out.bytes.set(definition, offset)
    return offset + definition.length
  }

  #putSpans(from: number, spans: readonly Span[]): number {
    const { view } = this.#out
    const isSmall = spans.length <= smallArrayMax
    view.setUint8(from, isSmall ? tag.smallArray | spans.length : tag.array)
    if (!isSmall) view.setUint32(from + 1, spans.length)
    let offset = from + (isSmall ? 1 : listHeadBytes)
    for (let i = 0; i < spans.length; i++) {
      offset = this.#putStructure(offset, structures.span)
      offset = putNumber(view, offset, spans[i]!.offset)
      offset = putNumber(view, offset, spans[i]!.length)
    }
    return offset
  }
}

// The `put…` functions write into reserved bytes, and return the offset after the value.

function putNumber(view: DataView, offset: number, value: number): number {
  const isInt32 = (value | 0) === value && !Object.is(value, -0)
  if (!isInt32) return putFloat(view, offset, value)
  if (value >= 0 && value < tag.firstStructure) {
    view.setUint8(offset, value)
    return offset + 1
  }
  view.setUint8(offset, tag.int)
  view.setInt32(offset + 1, value)
  return offset + intBytes
}

function putFloat(view: DataView, offset: number, value: number): number {
  view.setUint8(offset, tag.float)
  view.setFloat64(offset + 1, value)
  return offset + floatBytes
}

function putFloats(view: DataView, from: number, floats: Float64Array): number {
  const { length } = floats
  view.setUint8(from, tag.ext)
  view.setUint32(from + 1, 1 + length * 8)
  view.setUint8(from + 5, extension.typedArray)
  view.setUint8(from + 6, float64Kind)
  let offset = from + floatsHeadBytes
  for (let i = 0; i < length; i++, offset += 8) view.setFloat64(offset, floats[i]!, true)
  return offset
}

/**
 * Decodes the histograms of a batch. Throws PromhiveError STORAGE_CORRUPT.
 * @param reused receives the buckets; without it, they are pooled (src/core/model/bucket-pool.ts).
 */
export function unpackHistograms(bytes: Uint8Array, reused: ReusedBuckets | null = null): readonly BatchHistogram[] {
  const isFromListWriter =
    bytes.length > listHeadBytes && bytes[0] === tag.array && bytes[listHeadBytes] === tag.smallExt
  // An empty list, or one of an older release, goes to the general codec
  if (!isFromListWriter) return unpackList(bytes)

  const reader = new ByteReader(bytes, 1) // After the tag of the array
  const samples: BatchHistogram[] = []
  reused?.reset()
  try {
    for (let remaining = reader.u32be(); remaining > 0; remaining--) samples.push(readSample(reader, reused))
  } catch (thrown) {
    throw corrupt(`the histograms cannot be unpacked: ${messageOf(thrown)}`)
  }
  return samples
}

// The reader's view ends with the list, so the `read…` functions throw if they read too far.

function readSample(reader: ByteReader, reused: ReusedBuckets | null): BatchHistogram {
  return {
    ref: readNumber(skipStructure(reader, structures.sample)),
    timeMs: readFloat(reader),
    startTimeMs: readNumber(reader),
    histogram: {
      isFloat: readByte(skipStructure(reader, structures.histogram)) === tag.true,
      schema: readNumber(reader),
      zeroThreshold: readFloat(reader),
      zeroCount: readNumber(reader),
      count: readFloat(reader),
      sum: readFloat(reader),
      positiveSpans: readSpans(reader),
      negativeSpans: readSpans(reader),
      positiveBuckets: readFloats(reader, reused) ?? noBuckets,
      negativeBuckets: readFloats(reader, reused) ?? noBuckets,
      // Not in reused memory, because code that keeps a histogram copies only its buckets (`unpooled`)
      customBounds: readFloats(reader, null),
      counterReset: readByte(reader) as CounterReset,
    },
  }
}

function readByte(reader: ByteReader): number {
  return reader.view.getUint8(reader.position++)
}

/** Skips the id of a structure, or its definition at its first use. Returns the same reader. */
function skipStructure(reader: ByteReader, { id, definition }: Structure): ByteReader {
  if (readByte(reader) !== id) reader.position += definition.length - 1
  return reader
}

function readNumber(reader: ByteReader): number {
  const typeTag = reader.view.getUint8(reader.position)
  if (typeTag === tag.float) return readFloat(reader)
  if (typeTag === tag.int) {
    reader.position += intBytes
    return reader.view.getInt32(reader.position - 4)
  }
  // A small integer is its own tag
  reader.position += 1
  return typeTag
}

function readFloat(reader: ByteReader): number {
  reader.position += floatBytes
  return reader.view.getFloat64(reader.position - 8)
}

function readSpans(reader: ByteReader): readonly Span[] {
  const typeTag = readByte(reader)
  const length = typeTag === tag.array ? reader.u32be() : typeTag & smallArrayMax
  if (length === 0) return noSpans
  reader.need(length)
  const spans = new Array<Span>(length)
  for (let i = 0; i < length; i++)
    spans[i] = { offset: readNumber(skipStructure(reader, structures.span)), length: readNumber(reader) }
  return spans
}

function readFloats(reader: ByteReader, reused: ReusedBuckets | null): Float64Array | null {
  const { view, position } = reader
  if (readByte(reader) === tag.nil) return null
  // The size is 1 + 8 × length, so the shift drops the byte of `float64Kind`
  const length = view.getUint32(position + 1) >>> 3
  let offset = position + floatsHeadBytes
  reader.position = offset
  reader.need(length * 8)
  const floats = reused?.take(length) ?? pooledBuckets(length)
  for (let i = 0; i < length; i++, offset += 8) floats[i] = view.getFloat64(offset, true)
  reader.position = offset
  return floats
}
