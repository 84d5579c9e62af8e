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

/** n floats, each with its own window of significant bits. `numbers` and `bits` are views of the same memory. */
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
  /** Writes the first number of value i, uncompressed. */
  putFirst(writer: BitWriter, i: number, value: number): void {
    this.#set(i, value)
    writer.put64(this.bits[i * 2 + 1]!, this.bits[i * 2]!, 64)
  }
  readFirst(reader: BitReader, i: number): void {
    this.#leading[i] = this.#trailing[i] = 0
    reader.bits64(64)
    this.bits[i * 2] = reader.low
    this.bits[i * 2 + 1] = reader.high
  }
  put(writer: BitWriter, i: number, value: number): void {
    const highBefore = this.bits[i * 2 + 1]!
    const lowBefore = this.bits[i * 2]!
    this.#set(i, value)
    const high = highBefore ^ this.bits[i * 2 + 1]!
    const low = lowBefore ^ this.bits[i * 2]!
    if ((high | low) === 0) {
      writer.put(0, 1)
      return
    }
    const leading = Math.min(31, Math.clz32(high))
    const trailing = low !== 0 ? trailingZeros(low) : 32 + trailingZeros(high)
    if (this.#leading[i] !== noWindow && leading >= this.#leading[i]! && trailing >= this.#trailing[i]!)
      writer.put(2, 2)
    else {
      writer.put(0x1800 | (leading << 6) | ((64 - leading - trailing) & 63), 13)
      this.#leading[i] = leading
      this.#trailing[i] = trailing
    }
    writer.reserve(12)
    writer.position = putWindow(
      writer.bytes,
      writer.position,
      high,
      low,
      this.#trailing[i]!,
      64 - this.#leading[i]! - this.#trailing[i]!,
    )
  }
  read(reader: BitReader, i: number): void {
    if (reader.bit() === 0) return
    if (reader.bit() === 1) readWindow(reader, this.#leading, this.#trailing, i)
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
      view.setUint32(at, this.bits[i * 2]!, true)
      view.setUint32(at + 4, this.bits[i * 2 + 1]!, true)
      view.setUint8(at + 8, this.#leading[i]!)
      view.setUint8(at + 9, this.#trailing[i]!)
    }
    into.at += count * packedBytes
  }
  unpack(from: PackedNumbers, count: number): void {
    const { view } = from
    for (let i = 0, { at } = from; i < count; i++, at += packedBytes) {
      this.bits[i * 2] = view.getUint32(at, true)
      this.bits[i * 2 + 1] = view.getUint32(at + 4, true)
      this.#leading[i] = view.getUint8(at + 8)
      this.#trailing[i] = view.getUint8(at + 9)
    }
    from.at += count * packedBytes
  }
  /** Restores the exact bits of a staleness marker, whose quiet bit may have been set as it passed through a number. */
  #set(i: number, value: number): void {
    this.numbers[i] = value
    if (this.bits[i * 2] === staleLow && (this.bits[i * 2 + 1]! & ~0x00080000) >>> 0 === staleHigh)
      this.bits[i * 2 + 1] = staleHigh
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
  if (trailing === 0) {
    bits[i * 2] = bits[i * 2]! ^ low
    bits[i * 2 + 1] = bits[i * 2 + 1]! ^ high
  } else if (trailing >= 32) bits[i * 2 + 1] = bits[i * 2 + 1]! ^ (low << (trailing - 32))
  else {
    bits[i * 2] = bits[i * 2]! ^ (low << trailing)
    bits[i * 2 + 1] = bits[i * 2 + 1]! ^ ((high << trailing) | (low >>> (32 - trailing)))
  }
}
