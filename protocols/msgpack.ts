// MessagePack for records, snapshots and messages between nodes. Use this file instead of msgpackr itself, which writes
// −0 as the integer 0. PromQL tells them apart, for example in the sum of a histogram. Here −0 is written as an
// ordinary float, which every decoder reads.
import { addExtension, Packr } from 'msgpackr/pack'
import { freeColumn } from '../src/core/base/short-lived-columns.ts'

export type Msgpack = Readonly<{ pack(value: unknown): Uint8Array; unpack(bytes: Uint8Array): unknown }>

/** msgpackr never shrinks its buffer, so the buffer is replaced after a message that is larger than this. */
const bufferBytesMax = 1024 * 1024
const newBufferBytes = 8192

/** @param sharesObjects an object that occurs several times in a value is written once. */
export function msgpackCodec({ sharesObjects = false } = {}): Msgpack {
  // `moreTypes` keeps the type of arrays: without it, each bucket of a histogram would be written as one byte
  const codec = new Packr({ useRecords: false, moreTypes: true, structuredClone: sharesObjects })
  return {
    pack(value) {
      const bytes = codec.pack(wrapNegativeZeros(value))
      if (bytes.length > bufferBytesMax) codec.useBuffer(Buffer.allocUnsafeSlow(newBufferBytes))
      return bytes
    },
    unpack: (bytes) => codec.unpack(bytes) as unknown,
  }
}

/**
 * Frees a large result of `pack` at once, unless earlier results share its buffer. The result must not be used
 * afterwards.
 */
export function freePacked(bytes: Uint8Array): void {
  if (bytes.length > bufferBytesMax && bytes.byteOffset === 0) freeColumn(bytes)
}

/** Stands for −0 in a value that is being packed, because msgpackr lets only classes have their own encoding. */
class NegativeZero {
  readonly value = -0
}

type Allocate = (bytes: number) => Readonly<{ targetView: DataView; position: number }>
// In MessagePack, a 64-bit float is this marker and eight bytes
const float64Marker = 0xcb
const markedFloat64Bytes = 9

addExtension({
  Class: NegativeZero,
  // Required, but never written or read, because `pack` writes the bytes itself
  type: 0x2d,
  unpack: () => -0,
  pack({ value }: NegativeZero, allocate: Allocate): void {
    const { targetView, position } = allocate(markedFloat64Bytes)
    targetView.setUint8(position, float64Marker)
    targetView.setFloat64(position + 1, value)
  },
} as unknown as Parameters<typeof addExtension>[0])

/** Replaces each −0 in arrays and plain objects. Only the parts that contain one are copied. */
function wrapNegativeZeros(value: unknown): unknown {
  if (!hasNegativeZero(value)) return value
  if (typeof value === 'number') return new NegativeZero()
  if (Array.isArray(value)) return value.map(wrapNegativeZeros)
  return Object.fromEntries(Object.entries(value as object).map(([key, field]) => [key, wrapNegativeZeros(field)]))
}

function hasNegativeZero(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return Object.is(value, -0)
  if (Array.isArray(value)) return value.some(hasNegativeZero)
  if (ArrayBuffer.isView(value)) return false
  // Not Object.values, which would allocate an array for each histogram and span of a record
  for (const key in value) if (hasNegativeZero((value as Record<string, unknown>)[key])) return true
  return false
}
