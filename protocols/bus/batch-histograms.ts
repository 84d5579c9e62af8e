// The native histograms of a write batch. They are a BatchHistogram[] in MessagePack, which every release reads. A general codec would
// take most of the time that a histogram needs from the network to its chunk, so they are written with fixed widths and a fixed order of
// keys, and read without looking at the keys.
//
//   list, spans   array 32        sample   map 32, which tells this form from that of releases before 0.3
//   numbers       float 64        buckets  ext 32, msgpackr's type for a Float64Array, little-endian
import { viewOf } from '../../src/base/byte-ranges.ts'
import { ByteReader, ByteWriter, utf8Bytes } from '../../src/base/bytes.ts'
import { messageOf } from '../../src/base/errors.ts'
import { pooledBuckets } from '../../src/model/bucket-pool.ts'
import type { CounterReset, Span } from '../../src/model/histogram.ts'
import { corrupt } from './batch-columns.ts'
import { unpacked, type BatchHistogram } from './batch-parts.ts'

const tag = { smallMap: 0x80, smallText: 0xa0, nil: 0xc0, false: 0xc2, true: 0xc3, ext: 0xc9, float: 0xcb, array: 0xdd, map: 0xdf } as const
const float64Array = { extension: 0x74, kind: 8 } as const
const listHeadBytes = 5
const keptBytesMax = 256 << 10

/** The constant bytes before a value. */
type Key = Readonly<{ view: DataView; length: number }>

const text = (name: string): number[] => [tag.smallText | name.length, ...utf8Bytes(name)]
const keyOf = (...bytes: number[]): Key => ({ view: viewOf(Uint8Array.from(bytes)), length: bytes.length })
const numberKey = (name: string): Key => keyOf(...text(name), tag.float)

const keys = {
  ref: keyOf(tag.map, 0, 0, 0, 4, ...text('ref'), tag.float),
  timeMs: numberKey('timeMs'),
  startTimeMs: numberKey('startTimeMs'),
  isFloat: keyOf(...text('histogram'), tag.smallMap | 12, ...text('isFloat')),
  schema: numberKey('schema'),
  zeroThreshold: numberKey('zeroThreshold'),
  zeroCount: numberKey('zeroCount'),
  count: numberKey('count'),
  sum: numberKey('sum'),
  positiveSpans: keyOf(...text('positiveSpans'), tag.array),
  negativeSpans: keyOf(...text('negativeSpans'), tag.array),
  offset: keyOf(tag.smallMap | 2, ...text('offset'), tag.float),
  length: numberKey('length'),
  positiveBuckets: keyOf(...text('positiveBuckets')),
  negativeBuckets: keyOf(...text('negativeBuckets')),
  customBounds: keyOf(...text('customBounds')),
  counterReset: keyOf(...text('counterReset')),
}

export class HistogramListWriter {
  #out = new ByteWriter(0)
  count = 0

  get byteLength(): number {
    return this.#out.length
  }

  add({ ref, timeMs, startTimeMs, histogram }: BatchHistogram): void {
    if (this.count === 0) {
      this.#out.u8(tag.array)
      this.#out.u32be(0)
    }
    this.#out.view.setUint32(1, ++this.count)
    this.#number(keys.ref, ref)
    this.#number(keys.timeMs, timeMs)
    this.#number(keys.startTimeMs, startTimeMs)
    this.#key(keys.isFloat).u8(histogram.isFloat ? tag.true : tag.false)
    this.#number(keys.schema, histogram.schema)
    this.#number(keys.zeroThreshold, histogram.zeroThreshold)
    this.#number(keys.zeroCount, histogram.zeroCount)
    this.#number(keys.count, histogram.count)
    this.#number(keys.sum, histogram.sum)
    this.#spans(keys.positiveSpans, histogram.positiveSpans)
    this.#spans(keys.negativeSpans, histogram.negativeSpans)
    this.#floats(keys.positiveBuckets, histogram.positiveBuckets)
    this.#floats(keys.negativeBuckets, histogram.negativeBuckets)
    this.#floats(keys.customBounds, histogram.customBounds)
    this.#key(keys.counterReset).u8(histogram.counterReset)
  }

  /** Empties the list, and returns its bytes, which are valid until the next `add`. */
  take(): Uint8Array {
    const bytes = this.#out.written()
    if (bytes.length > keptBytesMax) this.#out = new ByteWriter(0)
    this.count = this.#out.length = 0
    return bytes
  }

  #key({ view, length }: Key): ByteWriter {
    this.#out.range(view, 0, length)
    return this.#out
  }

  #number(key: Key, value: number): void {
    const out = this.#key(key)
    out.reserve(8)
    out.view.setFloat64(out.length, value)
    out.length += 8
  }

  #spans(key: Key, spans: readonly Span[]): void {
    this.#key(key).u32be(spans.length)
    for (const { offset, length } of spans) {
      this.#number(keys.offset, offset)
      this.#number(keys.length, length)
    }
  }

  #floats(key: Key, floats: Float64Array | null): void {
    const out = this.#key(key)
    if (floats === null) return out.u8(tag.nil)
    out.u8(tag.ext)
    out.u32be(1 + floats.length * 8)
    out.u8(float64Array.extension)
    out.u8(float64Array.kind)
    out.reserve(floats.length * 8)
    const { view, length: at } = out
    for (let i = 0; i < floats.length; i++) view.setFloat64(at + i * 8, floats[i]!, true)
    out.length += floats.length * 8
  }
}

/** The buckets are pooled (src/model/bucket-pool.ts). Throws PromhiveError STORAGE_CORRUPT. */
export function unpackedHistograms(bytes: Uint8Array): readonly BatchHistogram[] {
  if (bytes.length <= listHeadBytes || bytes[0] !== tag.array || bytes[listHeadBytes] !== tag.map) return unpacked(bytes)
  const reader = new ByteReader(bytes, 1)
  const samples: BatchHistogram[] = []
  try {
    for (let left = reader.u32be(); left > 0; left--) samples.push(readSample(reader))
  } catch (thrown) {
    throw corrupt(`the histograms cannot be unpacked: ${messageOf(thrown)}`)
  }
  return samples
}

function readSample(reader: ByteReader): BatchHistogram {
  return {
    ref: readNumber(reader, keys.ref),
    timeMs: readNumber(reader, keys.timeMs),
    startTimeMs: readNumber(reader, keys.startTimeMs),
    histogram: {
      isFloat: behind(reader, keys.isFloat).u8() === tag.true,
      schema: readNumber(reader, keys.schema),
      zeroThreshold: readNumber(reader, keys.zeroThreshold),
      zeroCount: readNumber(reader, keys.zeroCount),
      count: readNumber(reader, keys.count),
      sum: readNumber(reader, keys.sum),
      positiveSpans: readSpans(reader, keys.positiveSpans),
      negativeSpans: readSpans(reader, keys.negativeSpans),
      positiveBuckets: readFloats(reader, keys.positiveBuckets) ?? pooledBuckets(0),
      negativeBuckets: readFloats(reader, keys.negativeBuckets) ?? pooledBuckets(0),
      customBounds: readFloats(reader, keys.customBounds),
      counterReset: behind(reader, keys.counterReset).u8() as CounterReset,
    },
  }
}

function behind(reader: ByteReader, key: Key): ByteReader {
  reader.position += key.length
  return reader
}

function readNumber(reader: ByteReader, key: Key): number {
  behind(reader, key).need(8)
  reader.position += 8
  return reader.view.getFloat64(reader.position - 8)
}

function readSpans(reader: ByteReader, key: Key): Span[] {
  const spans: Span[] = []
  for (let left = behind(reader, key).u32be(); left > 0; left--)
    spans.push({ offset: readNumber(reader, keys.offset), length: readNumber(reader, keys.length) })
  return spans
}

function readFloats(reader: ByteReader, key: Key): Float64Array | null {
  if (behind(reader, key).u8() === tag.nil) return null
  const length = reader.u32be() >>> 3
  const at = (reader.position += 2)
  reader.need(length * 8)
  const floats = pooledBuckets(length)
  for (let i = 0; i < length; i++) floats[i] = reader.view.getFloat64(at + i * 8, true)
  reader.position += length * 8
  return floats
}
