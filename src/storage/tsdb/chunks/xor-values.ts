// XOR-compressed floats outside of XOR chunks: the sums of histograms, and all numbers of float histograms.
// The bits are the same as in XOR chunks.
//
// Each float is stored as its XOR with its previous value. The window is the part of that XOR which is written, given
// by its numbers of leading and trailing zeros. The prefix 0 means the same value, 10 the same window, and 11 a new
// one.
import { staleHigh, staleLow } from '../../../core/model/staleness.ts'
import type { BitReader, BitWriter } from './bits.ts'
import type { PackedNumbers } from './packed-numbers.ts'
import { putWindow, trailingZeros } from './xor-append.ts'
import { PromhiveError } from '../../../core/base/errors.ts'

/** In `#leading`: the float has no window yet. */
const noWindow = 0xff
/** What `pack` takes for a float: its 8 bytes, and 2 for its window. */
const packedBytes = 10
const littleEndian = true
/** Enough room for a window of 64 bits at any position. */
export const windowReserveBytes = 12
/** In the high word of a NaN. */
const quietBit = 0x00080000

/**
 * Several floats that change from sample to sample, each with its own window. `i` is the index of one of them. `bits`
 * is the memory of `numbers` as 32-bit words: the low one of float i is at 2 × i, and the high one follows.
 */
export class XorValues {
  readonly numbers: Float64Array
  readonly bits: Uint32Array
  readonly #leading: Uint8Array
  readonly #trailing: Uint8Array

  constructor(count: number, role: 'reader' | 'writer') {
    this.numbers = new Float64Array(count)
    this.bits = new Uint32Array(this.numbers.buffer)
    this.#leading = new Uint8Array(count)
    this.#trailing = new Uint8Array(count)
    // As in Prometheus, a reader starts with the whole number as the window, and a writer without a window
    if (role === 'writer') this.#leading.fill(noWindow)
  }

  /** Writes the first value of float i, uncompressed. */
  putFirst(writer: BitWriter, i: number, value: number): void {
    this.#set(i, value)
    writer.put64(this.bits[i * 2 + 1]!, this.bits[i * 2]!, 64)
  }

  readFirst(reader: BitReader, i: number): void {
    this.#leading[i] = 0
    this.#trailing[i] = 0
    reader.bits64(64)
    this.bits[i * 2] = reader.low
    this.bits[i * 2 + 1] = reader.high
  }

  put(writer: BitWriter, i: number, value: number): void {
    const highBefore = this.bits[i * 2 + 1]!
    const lowBefore = this.bits[i * 2]!
    this.#set(i, value)
    const xorHigh = highBefore ^ this.bits[i * 2 + 1]!
    const xorLow = lowBefore ^ this.bits[i * 2]!
    if ((xorHigh | xorLow) === 0) {
      writer.put(0b0, 1)
      return
    }

    // The format allows at most 31 leading zeros
    const leading = Math.min(31, Math.clz32(xorHigh))
    const trailing = xorLow !== 0 ? trailingZeros(xorLow) : 32 + trailingZeros(xorHigh)
    const fitsWindow = this.#leading[i] !== noWindow && leading >= this.#leading[i]! && trailing >= this.#trailing[i]!
    if (fitsWindow) {
      writer.put(0b10, 2)
    } else {
      // A new window has 5 bits for its leading zeros, and 6 for its size, where 0 means 64
      const size = 64 - leading - trailing
      writer.put((0b11 << 11) | (leading << 6) | (size & 63), 2 + 5 + 6)
      this.#leading[i] = leading
      this.#trailing[i] = trailing
    }

    writer.reserve(windowReserveBytes)
    writer.position = putWindow(
      writer.bytes,
      writer.position,
      xorHigh,
      xorLow,
      this.#trailing[i]!,
      64 - this.#leading[i]! - this.#trailing[i]!,
    )
  }

  read(reader: BitReader, i: number): void {
    const hasChanged = reader.bit() === 1
    if (!hasChanged) return
    const hasNewWindow = reader.bit() === 1
    if (hasNewWindow) readWindow(reader, this.#leading, this.#trailing, i)
    readWithin(reader, this.bits, this.#leading[i]!, this.#trailing[i]!, i)
  }

  /**
   * Saves the first `count` values with their windows. As bits, because a NaN may change when it passes through a
   * number.
   */
  pack(into: PackedNumbers, count: number): void {
    into.reserve(count * 2)
    const { view } = into
    for (let i = 0, { at } = into; i < count; i++, at += packedBytes) {
      view.setUint32(at, this.bits[i * 2]!, littleEndian)
      view.setUint32(at + 4, this.bits[i * 2 + 1]!, littleEndian)
      view.setUint8(at + 8, this.#leading[i]!)
      view.setUint8(at + 9, this.#trailing[i]!)
    }
    into.at += count * packedBytes
  }

  unpack(from: PackedNumbers, count: number): void {
    const { view } = from
    for (let i = 0, { at } = from; i < count; i++, at += packedBytes) {
      this.bits[i * 2] = view.getUint32(at, littleEndian)
      this.bits[i * 2 + 1] = view.getUint32(at + 4, littleEndian)
      this.#leading[i] = view.getUint8(at + 8)
      this.#trailing[i] = view.getUint8(at + 9)
    }
    from.at += count * packedBytes
  }

  /** Stores a value. A staleness marker gets its exact bits back: passing it as a number may have set its quiet bit. */
  #set(i: number, value: number): void {
    this.numbers[i] = value
    if (this.bits[i * 2] !== staleLow) return
    const highWithoutQuietBit = (this.bits[i * 2 + 1]! & ~quietBit) >>> 0
    if (highWithoutQuietBit === staleHigh) this.bits[i * 2 + 1] = staleHigh
  }
}

/** Reads a window: leading zeros <5> and number of bits <6>, where 0 means 64. */
export function readWindow(reader: BitReader, leading: Uint8Array, trailing: Uint8Array, i: number): void {
  const zeros = reader.bits(5)
  const size = reader.bits(6) || 64
  if (zeros + size > 64) {
    throw new PromhiveError(
      'DECODE',
      `cannot decode chunk: ${zeros} leading zeros and ${size} bits before bit ${reader.position}`,
    )
  }
  leading[i] = zeros
  trailing[i] = 64 - zeros - size
}

/** Reads as many bits as the window has, and flips them in value i. */
export function readWithin(reader: BitReader, bits: Uint32Array, leading: number, trailing: number, i: number): void {
  const size = 64 - leading - trailing
  reader.bits64(size)
  const { high, low } = reader
  // Shifts the bits left by `trailing`, across the two words
  if (trailing === 0) {
    bits[i * 2] = bits[i * 2]! ^ low
    bits[i * 2 + 1] = bits[i * 2 + 1]! ^ high
  } else if (trailing >= 32) bits[i * 2 + 1] = bits[i * 2 + 1]! ^ (low << (trailing - 32))
  else {
    bits[i * 2] = bits[i * 2]! ^ (low << trailing)
    bits[i * 2 + 1] = bits[i * 2 + 1]! ^ ((high << trailing) | (low >>> (32 - trailing)))
  }
}
