// Appends to open XOR chunks. Their state is in columns, so that a head with a million series needs no object for each
// of them.
//
//   state of chunk i   counts u16 │ positions u32 (bits from the chunk's start) │ times f64 │ deltas f64 │ values u32 high, low │ windows u16 (leading << 8 | trailing)
//
// `times` and `values` are those of the newest sample, and `deltas` its distance from the one before. A value is stored
// as its XOR with the previous one. The window is the part of that XOR which is written, given by its numbers of
// leading and trailing zeros. xor.ts has the format.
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

export class XorStates {
  counts: Uint16Array
  positions: Uint32Array
  times: Float64Array
  deltas: Float64Array
  /** Two per chunk: high, low. */
  values: Uint32Array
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
  /** Empties chunk i. */
  clear(i: number): void {
    this.counts[i] = 0
    this.positions[i] = 0
    this.times[i] = 0
    this.deltas[i] = 0
    this.values[i * 2] = 0
    this.values[i * 2 + 1] = 0
    this.windows[i] = noWindow
  }
  /** Size of chunk i in bytes, including its header. */
  byteLength(i: number): number {
    return Math.max(2, (this.positions[i]! + 7) >>> 3)
  }
}

/**
 * Appends the sample at `index` of the columns to chunk i, which begins at `base` in `bytes`.
 * The bytes behind the chunk must be zero, with room for xorSampleBytesMax more (2 more for the first sample).
 * Also updates the sample count in the header. Writes the same bits as Prometheus' appender; the staleness marker keeps
 * its exact bits.
 * @param times ms, integers within ±chunkTimeMax. @param bits two numbers for each value, the lower half first.
 */
export function appendXor(
  states: XorStates,
  i: number,
  bytes: Uint8Array,
  base: number,
  times: Float64Array,
  bits: Uint32Array,
  index: number,
): void {
  const count = states.counts[i]!
  const time = times[index]!
  assert(count < 0xffff, 'XOR chunk is full')
  assert(time <= chunkTimeMax && time >= -chunkTimeMax, 'time is too large for a chunk')
  const valueHigh = highAt(bits, index)
  const low = bits[index * 2]!
  const start = base * 8
  let at = start + states.positions[i]!
  if (count > 1) {
    const delta = time - states.times[i]!
    const change = delta - states.deltas[i]!
    // A zero bit needs no write. Other changes get the prefix 10, 110, 1110 or 1111, for 14, 17, 20 or 64 bits.
    if (change === 0) at++
    else if (change >= -0x1fff && change <= 0x2000) at = putBits(bytes, at, 0x8000 | (change & 0x3fff), 16)
    else if (change >= -0xffff && change <= 0x10000) at = putBits(bytes, at, 0xc0000 | (change & 0x1ffff), 20)
    else if (change >= -0x7ffff && change <= 0x80000) at = putBits(bytes, at, 0xe00000 | (change & 0xfffff), 24)
    else at = putBits64(bytes, putBits(bytes, at, 15, 4), highHalf(change), change >>> 0, 64)
    states.deltas[i] = delta
  } else if (count === 0) {
    at = putVarint64(bytes, start + 16, highHalf(time), time >>> 0)
    at = putBits64(bytes, at, valueHigh, low, 64)
  } else {
    const delta = time - states.times[i]!
    at = putUvarint64(bytes, at, highHalf(delta), delta >>> 0)
    states.deltas[i] = delta
  }
  if (count > 0) {
    const changeHigh = states.values[i * 2]! ^ valueHigh
    const changeLow = states.values[i * 2 + 1]! ^ low
    if ((changeHigh | changeLow) === 0) at++
    else {
      const leading = Math.min(31, Math.clz32(changeHigh))
      const trailing = changeLow !== 0 ? trailingZeros(changeLow) : 32 + trailingZeros(changeHigh)
      const window = states.windows[i]!
      const windowLeading = window >>> 8
      const windowTrailing = window & 0xff
      if (window !== noWindow && leading >= windowLeading && trailing >= windowTrailing) {
        // The prefix 10: the window stays
        at = putBits(bytes, at, 2, 2)
        at = putWindow(bytes, at, changeHigh, changeLow, windowTrailing, 64 - windowLeading - windowTrailing)
      } else {
        // The prefix 11, then a new window: 5 bits for its leading zeros, and 6 for its size
        const size = 64 - leading - trailing
        at = putBits(bytes, at, 0x1800 | (leading << 6) | (size & 63), 13)
        at = putWindow(bytes, at, changeHigh, changeLow, trailing, size)
        states.windows[i] = (leading << 8) | trailing
      }
    }
  }
  states.positions[i] = at - start
  states.times[i] = time
  states.values[i * 2] = valueHigh
  states.values[i * 2 + 1] = low
  const next = count + 1
  states.counts[i] = next
  bytes[base] = next >>> 8
  bytes[base + 1] = next & 0xff
}

/** Writes `size` bits of (high, low) >> trailing. */
export function putWindow(
  bytes: Uint8Array,
  at: number,
  high: number,
  low: number,
  trailing: number,
  size: number,
): number {
  if (trailing === 0) return putBits64(bytes, at, high, low, size)
  if (trailing >= 32) return putBits(bytes, at, high >>> (trailing - 32), size)
  return putBits64(bytes, at, high >>> trailing, (low >>> trailing) | (high << (32 - trailing)), size)
}

/** Number of zeros at the end of a non-zero 32-bit number. */
export function trailingZeros(value: number): number {
  return 31 - Math.clz32(value & -value)
}
