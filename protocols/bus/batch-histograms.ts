// The native histograms of a write batch. They are a BatchHistogram[] in msgpackr's dialect of MessagePack, which every
// release reads. A general codec would take most of the time that a histogram needs from the network to its chunk, so
// only these forms are written:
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
import { unpacked, type BatchHistogram } from './batch-parts.ts'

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
const listHeadBytes = 5
const floatsHeadBytes = 7
/** Upper bounds for a sample with all definitions but without the items of its lists, and for a span. */
const sampleBytesMax = 512
const spanBytesMax = 19
/** A larger buffer is not reused for the next list. */
const keptBytesMax = 256 << 10

/** The first object of a structure begins with `definition`, and later ones with `id`. `bit` is for `#defined`. */
type Structure = Readonly<{ id: number; bit: number; definition: Uint8Array }>

function structureOf(index: number, keys: readonly string[]): Structure {
  const id = tag.firstStructure + index
  const texts = keys.flatMap((key) => [tag.smallText | key.length, ...utf8Bytes(key)])
  const definition = Uint8Array.from([tag.smallExt, extension.structure, id, tag.smallArray | keys.length, ...texts])
  return { id, bit: 1 << index, definition }
}

const structures = {
  sample: structureOf(0, ['ref', 'timeMs', 'startTimeMs', 'histogram']),
  histogram: structureOf(1, [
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
  span: structureOf(2, ['offset', 'length']),
}

export class HistogramListWriter {
  #out = new ByteWriter(0)
  /** The bits of the structures that the list has defined. */
  #defined = 0
  count = 0

  get byteLength(): number {
    return this.#out.length
  }

  add({ ref, timeMs, startTimeMs, histogram }: BatchHistogram): void {
    const { positiveSpans, negativeSpans, positiveBuckets, negativeBuckets, customBounds } = histogram
    const out = this.#out
    const floats = positiveBuckets.length + negativeBuckets.length + (customBounds?.length ?? 0)
    out.reserve(sampleBytesMax + (positiveSpans.length + negativeSpans.length) * spanBytesMax + floats * 8)
    const { view } = out
    // The head of the list is rewritten with each sample, because it has their number
    view.setUint8(0, tag.array)
    view.setUint32(1, ++this.count)
    let at = this.#putStructure(Math.max(out.length, listHeadBytes), structures.sample)
    at = putNumber(view, at, ref)
    at = putFloat(view, at, timeMs)
    at = putNumber(view, at, startTimeMs)
    at = this.#putStructure(at, structures.histogram)
    view.setUint8(at++, histogram.isFloat ? tag.true : tag.false)
    at = putNumber(view, at, histogram.schema)
    at = putFloat(view, at, histogram.zeroThreshold)
    at = putNumber(view, at, histogram.zeroCount)
    at = putFloat(view, at, histogram.count)
    at = putFloat(view, at, histogram.sum)
    at = this.#putSpans(at, positiveSpans)
    at = this.#putSpans(at, negativeSpans)
    at = putFloats(view, at, positiveBuckets)
    at = putFloats(view, at, negativeBuckets)
    if (customBounds === null) view.setUint8(at++, tag.nil)
    else at = putFloats(view, at, customBounds)
    view.setUint8(at++, histogram.counterReset)
    out.length = at
  }

  /** Empties the list, and returns its bytes, which are valid until the next `add`. */
  take(): Uint8Array {
    const bytes = this.#out.written()
    if (bytes.length > keptBytesMax) this.#out = new ByteWriter(0)
    this.count = this.#defined = this.#out.length = 0
    return bytes
  }

  #putStructure(at: number, { id, bit, definition }: Structure): number {
    if ((this.#defined & bit) !== 0) {
      this.#out.bytes[at] = id
      return at + 1
    }
    this.#defined |= bit
    this.#out.bytes.set(definition, at)
    return at + definition.length
  }

  #putSpans(from: number, spans: readonly Span[]): number {
    const { view } = this.#out
    const isSmall = spans.length <= smallArrayMax
    view.setUint8(from, isSmall ? tag.smallArray | spans.length : tag.array)
    if (!isSmall) view.setUint32(from + 1, spans.length)
    let at = from + (isSmall ? 1 : listHeadBytes)
    for (let i = 0; i < spans.length; i++) {
      at = this.#putStructure(at, structures.span)
      at = putNumber(view, at, spans[i]!.offset)
      at = putNumber(view, at, spans[i]!.length)
    }
    return at
  }
}

// The `put…` functions write into reserved bytes, and return the offset after the value.

function putNumber(view: DataView, at: number, value: number): number {
  if ((value | 0) !== value || Object.is(value, -0)) return putFloat(view, at, value)
  if (value >= 0 && value < tag.firstStructure) {
    view.setUint8(at, value)
    return at + 1
  }
  view.setUint8(at, tag.int)
  view.setInt32(at + 1, value)
  return at + 5
}

function putFloat(view: DataView, at: number, value: number): number {
  view.setUint8(at, tag.float)
  view.setFloat64(at + 1, value)
  return at + 9
}

function putFloats(view: DataView, from: number, floats: Float64Array): number {
  const { length } = floats
  view.setUint8(from, tag.ext)
  view.setUint32(from + 1, 1 + length * 8)
  view.setUint8(from + 5, extension.typedArray)
  view.setUint8(from + 6, float64Kind)
  let at = from + floatsHeadBytes
  for (let i = 0; i < length; i++, at += 8) view.setFloat64(at, floats[i]!, true)
  return at
}

/**
 * Throws PromhiveError STORAGE_CORRUPT.
 * @param reused receives the buckets; without it, they are pooled (src/core/model/bucket-pool.ts).
 */
export function unpackedHistograms(bytes: Uint8Array, reused: ReusedBuckets | null = null): readonly BatchHistogram[] {
  // An empty list, or one that `HistogramListWriter` has not written, goes to the general codec
  if (bytes.length <= listHeadBytes || bytes[0] !== tag.array || bytes[listHeadBytes] !== tag.smallExt)
    return unpacked(bytes)
  const reader = new ByteReader(bytes, 1)
  const samples: BatchHistogram[] = []
  reused?.reset()
  try {
    for (let left = reader.u32be(); left > 0; left--) samples.push(readSample(reader, reused))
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
  const first = reader.view.getUint8(reader.position)
  if (first === tag.float) return readFloat(reader)
  reader.position += first === tag.int ? 5 : 1
  return first === tag.int ? reader.view.getInt32(reader.position - 4) : first
}

function readFloat(reader: ByteReader): number {
  reader.position += 9
  return reader.view.getFloat64(reader.position - 8)
}

function readSpans(reader: ByteReader): readonly Span[] {
  const first = readByte(reader)
  const length = first === tag.array ? reader.u32be() : first & smallArrayMax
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
  let at = (reader.position = position + floatsHeadBytes)
  reader.need(length * 8)
  const floats = reused?.take(length) ?? pooledBuckets(length)
  for (let i = 0; i < length; i++, at += 8) floats[i] = view.getFloat64(at, true)
  reader.position = at
  return floats
}
