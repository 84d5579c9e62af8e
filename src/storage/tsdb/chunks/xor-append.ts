// Appends to open XOR chunks. Their state is in columns, so that a head with a million series needs no object for each
// of them. A parameter `chunk` is an index into these columns.
//
// A time is stored as the change of its distance from the previous one, the delta of deltas. A value is stored as its
// XOR with the previous one. The window is the part of that XOR which is written, given by its numbers of leading and
// trailing zeros. xor.ts has the format.
import { assert } from '../../../core/base/assert.ts'
import { lengthen } from '../../../core/base/grow-column.ts'
import { highAt } from '../../../core/model/staleness.ts'
import { highHalf, putBits, putBits64, putUvarint64, putVarint64 } from './bits.ts'

/** The most bytes that one sample takes: 4 + 64 bits for the time and 13 + 64 for the value. */
export const xorSampleBytesMax = 20
/** Times lie within ± this limit, so that differences of their differences are exact. 2^51 ms are 71,000 years. */
export const chunkTimeMax = 2 ** 51
/** The window of a chunk that has none yet. */
export const noWindow = 0xffff
/** The header is the number of samples, in 16 bits. */
const headerBytes = 2
const samplesMax = 0xffff

export class XorStates {
  /** The number of samples. */
  counts: Uint16Array
  /** The number of bits that are written, including the header. */
  positions: Uint32Array
  /** The time of the newest sample, and its distance from the one before. */
  times: Float64Array
  deltas: Float64Array
  /** The newest value, as two words for each chunk: high, low. */
  values: Uint32Array
  /** The present window, as leading zeros << 8 | trailing zeros. */
  windows: Uint16Array

  constructor(capacity: number) {
    this.counts = new Uint16Array(capacity)
    this.positions = new Uint32Array(capacity)
    this.times = new Float64Array(capacity)
    this.deltas = new Float64Array(capacity)
    this.values = new Uint32Array(capacity * 2)
    this.windows = new Uint16Array(capacity)
  }

  /** Makes room for more chunks, and keeps the existing ones. */
  grow(capacity: number): void {
    this.counts = lengthen(this.counts, capacity)
    this.positions = lengthen(this.positions, capacity)
    this.times = lengthen(this.times, capacity)
    this.deltas = lengthen(this.deltas, capacity)
    this.values = lengthen(this.values, capacity * 2)
    this.windows = lengthen(this.windows, capacity)
  }

  /** Empties a chunk. */
  clear(chunk: number): void {
    this.counts[chunk] = 0
    this.positions[chunk] = 0
    this.times[chunk] = 0
    this.deltas[chunk] = 0
    this.values[chunk * 2] = 0
    this.values[chunk * 2 + 1] = 0
    this.windows[chunk] = noWindow
  }

  /** Size of a chunk in bytes, including its header. */
  byteLength(chunk: number): number {
    return Math.max(headerBytes, (this.positions[chunk]! + 7) >>> 3)
  }
}

/**
 * Appends the sample at `index` of the columns to a chunk, which begins at `chunkOffset` in `bytes`.
 * The bytes behind the chunk must be zero, with room for xorSampleBytesMax more (2 more for the first sample).
 * Also updates the sample count in the header. Writes the same bits as Prometheus' appender; the staleness marker keeps
 * its exact bits.
 * @param times ms, integers within ±chunkTimeMax. @param bits two numbers for each value, the lower half first.
 */
export function appendXor(
  states: XorStates,
  chunk: number,
  bytes: Uint8Array,
  chunkOffset: number,
  times: Float64Array,
  bits: Uint32Array,
  index: number,
): void {
  const count = states.counts[chunk]!
  const time = times[index]!
  assert(count < samplesMax, 'XOR chunk is full')
  assert(time <= chunkTimeMax && time >= -chunkTimeMax, 'time is too large for a chunk')
  const valueHigh = highAt(bits, index)
  const valueLow = bits[index * 2]!
  const startBit = chunkOffset * 8
  let position = startBit + states.positions[chunk]!

  // The time. The first sample also has its whole value here
  if (count > 1) {
    const delta = time - states.times[chunk]!
    const deltaOfDelta = delta - states.deltas[chunk]!
    // A zero bit needs no write. Any other number gets a prefix, and the first of 14, 17, 20 or 64 bits that fits it
    if (deltaOfDelta === 0) {
      position++
    } else if (deltaOfDelta >= 1 - 2 ** 13 && deltaOfDelta <= 2 ** 13) {
      position = putBits(bytes, position, (0b10 << 14) | (deltaOfDelta & (2 ** 14 - 1)), 2 + 14)
    } else if (deltaOfDelta >= 1 - 2 ** 16 && deltaOfDelta <= 2 ** 16) {
      position = putBits(bytes, position, (0b110 << 17) | (deltaOfDelta & (2 ** 17 - 1)), 3 + 17)
    } else if (deltaOfDelta >= 1 - 2 ** 19 && deltaOfDelta <= 2 ** 19) {
      position = putBits(bytes, position, (0b1110 << 20) | (deltaOfDelta & (2 ** 20 - 1)), 4 + 20)
    } else {
      position = putBits(bytes, position, 0b1111, 4)
      position = putBits64(bytes, position, highHalf(deltaOfDelta), deltaOfDelta >>> 0, 64)
    }
    states.deltas[chunk] = delta
  } else if (count === 0) {
    position = putVarint64(bytes, startBit + headerBytes * 8, highHalf(time), time >>> 0)
    position = putBits64(bytes, position, valueHigh, valueLow, 64)
  } else {
    const delta = time - states.times[chunk]!
    position = putUvarint64(bytes, position, highHalf(delta), delta >>> 0)
    states.deltas[chunk] = delta
  }

  // The value. An unchanged one is a zero bit
  if (count > 0) {
    const xorHigh = states.values[chunk * 2]! ^ valueHigh
    const xorLow = states.values[chunk * 2 + 1]! ^ valueLow
    if ((xorHigh | xorLow) === 0) position++
    else {
      // The format allows at most 31 leading zeros
      const leading = Math.min(31, Math.clz32(xorHigh))
      const trailing = xorLow !== 0 ? trailingZeros(xorLow) : 32 + trailingZeros(xorHigh)
      const window = states.windows[chunk]!
      const windowLeading = window >>> 8
      const windowTrailing = window & 0xff
      if (window !== noWindow && leading >= windowLeading && trailing >= windowTrailing) {
        // The prefix 10: the window stays
        position = putBits(bytes, position, 0b10, 2)
        position = putWindow(bytes, position, xorHigh, xorLow, windowTrailing, 64 - windowLeading - windowTrailing)
      } else {
        // The prefix 11, then a new window: 5 bits for its leading zeros, and 6 for its size (0 means 64)
        const size = 64 - leading - trailing
        position = putBits(bytes, position, (0b11 << 11) | (leading << 6) | (size & 63), 2 + 5 + 6)
        position = putWindow(bytes, position, xorHigh, xorLow, trailing, size)
        states.windows[chunk] = (leading << 8) | trailing
      }
    }
  }

  states.positions[chunk] = position - startBit
  states.times[chunk] = time
  states.values[chunk * 2] = valueHigh
  states.values[chunk * 2 + 1] = valueLow
  const newCount = count + 1
  states.counts[chunk] = newCount
  bytes[chunkOffset] = newCount >>> 8
  bytes[chunkOffset + 1] = newCount & 0xff
}

/** Writes the window of a 64-bit number: the `size` bits above its `trailing` zeros. Returns the position after it. */
export function putWindow(
  bytes: Uint8Array,
  position: number,
  high: number,
  low: number,
  trailing: number,
  size: number,
): number {
  if (trailing === 0) return putBits64(bytes, position, high, low, size)
  if (trailing >= 32) return putBits(bytes, position, high >>> (trailing - 32), size)
  return putBits64(bytes, position, high >>> trailing, (low >>> trailing) | (high << (32 - trailing)), size)
}

/** Number of zeros at the end of a non-zero 32-bit number. */
export function trailingZeros(value: number): number {
  return 31 - Math.clz32(value & -value)
}
