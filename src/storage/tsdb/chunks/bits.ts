// Writes and reads bits in byte arrays, most significant first, as all chunk encodings lay them out. Positions are bit
// offsets from the start of the array: `position >>> 3` is the byte, and `position & 7` the bit within it.
//
// JavaScript's bit operations have 32 bits, so a 64-bit number is passed as two halves, `high` and `low`.
import { PromhiveError } from '../../../core/base/errors.ts'

/**
 * Writes the low `count` (0–32) bits of `value` at `position`; the bits there must be zero. Returns the position behind
 * them.
 */
export function putBits(bytes: Uint8Array, position: number, value: number, count: number): number {
  let byteIndex = position >>> 3
  // Bits that are left after the first byte is full; negative if that byte has room to spare
  let remainingBits = count - 8 + (position & 7)
  const bits = count === 32 ? value : value & ((1 << count) - 1)
  if (remainingBits <= 0) {
    bytes[byteIndex] = bytes[byteIndex]! | (bits << -remainingBits)
    return position + count
  }

  // Fills up the first byte, writes whole bytes, and begins a last one
  bytes[byteIndex] = bytes[byteIndex]! | (bits >>> remainingBits)
  while (remainingBits >= 8) {
    remainingBits -= 8
    byteIndex++
    bytes[byteIndex] = bits >>> remainingBits
  }
  if (remainingBits > 0) bytes[byteIndex + 1] = bits << (8 - remainingBits)
  return position + count
}

/** Like `putBits`, for the low `count` (1–64) bits of a 64-bit value. */
export function putBits64(bytes: Uint8Array, position: number, high: number, low: number, count: number): number {
  if (count <= 32) return putBits(bytes, position, low, count)
  return putBits(bytes, putBits(bytes, position, high, count - 32), low, 32)
}

/** Writes an unsigned number as LEB128: 7 bits in each byte, lowest first, with the top bit set if more follow. */
export function putUvarint64(bytes: Uint8Array, position: number, high: number, low: number): number {
  let nextPosition = position
  let remainingHigh = high >>> 0
  let remainingLow = low >>> 0
  while (remainingHigh !== 0 || remainingLow >= 0x80) {
    nextPosition = putBits(bytes, nextPosition, (remainingLow & 0x7f) | 0x80, 8)
    remainingLow = ((remainingLow >>> 7) | (remainingHigh << 25)) >>> 0
    remainingHigh >>>= 7
  }
  return putBits(bytes, nextPosition, remainingLow, 8)
}

/** Writes a signed number as LEB128 of its zig-zag form, in which 0, 1, 2, 3, … stand for 0, −1, 1, −2, … */
export function putVarint64(bytes: Uint8Array, position: number, high: number, low: number): number {
  // Shifts the number left by one bit, and inverts it if it is negative
  const sign = high >> 31
  return putUvarint64(bytes, position, ((high << 1) | (low >>> 31)) ^ sign, (low << 1) ^ sign)
}

/** The upper half (signed) of a safe integer in two's complement; the lower half is `value >>> 0`. */
export function highHalf(value: number): number {
  return Math.floor(value / 2 ** 32) | 0
}

/** A growing bit stream. `bytes` beyond the position are zero. */
export class BitWriter {
  bytes: Uint8Array
  view: DataView
  /** How many bits have been written. */
  position: number

  /** The first `headerBytes` are left free, for the caller to fill in. */
  constructor(headerBytes: number, capacity = 256) {
    this.bytes = new Uint8Array(capacity)
    this.view = new DataView(this.bytes.buffer)
    this.position = headerBytes * 8
  }

  /** Makes room for `count` more bytes. */
  reserve(count: number): void {
    const neededBytes = (this.position >>> 3) + 1 + count
    if (neededBytes <= this.bytes.length) return
    const grown = new Uint8Array(Math.max(neededBytes, this.bytes.length * 2))
    grown.set(this.bytes)
    this.bytes = grown
    this.view = new DataView(grown.buffer)
  }

  put(value: number, count: number): void {
    this.reserve(4)
    this.position = putBits(this.bytes, this.position, value, count)
  }

  put64(high: number, low: number, count: number): void {
    this.reserve(8)
    this.position = putBits64(this.bytes, this.position, high, low, count)
  }

  varint64(high: number, low: number): void {
    this.reserve(10)
    this.position = putVarint64(this.bytes, this.position, high, low)
  }

  uvarint64(high: number, low: number): void {
    this.reserve(10)
    this.position = putUvarint64(this.bytes, this.position, high, low)
  }

  /** Replaces the stream by these bytes, of which `position` bits are used. */
  load(bytes: Uint8Array, position: number): void {
    const oldByteLength = (this.position + 7) >>> 3
    this.bytes.fill(0, bytes.length, oldByteLength)
    this.position = position
    // Makes room up to the new position
    this.reserve(0)
    this.bytes.set(bytes)
  }

  /** Replaces the stream by the first `count` (0–7) bits of a byte. */
  loadByte(byte: number, count: number): void {
    const { bytes } = this
    for (let byteIndex = this.position >>> 3; byteIndex > 0; byteIndex--) bytes[byteIndex] = 0
    const topBitsMask = 0xff00 >> count
    bytes[0] = byte & topBitsMask
    this.position = count
  }

  /** What was written, padded to whole bytes; a copy. */
  written(): Uint8Array {
    return this.bytes.slice(0, (this.position + 7) >>> 3)
  }
}

/**
 * Reads a bit stream; every read is checked against the end. 64-bit reads leave their halves in `high` and `low` (both
 * as signed 32-bit numbers), so that nothing is allocated and no bit is lost.
 */
export class BitReader {
  bytes: Uint8Array = noBytes
  position = 0
  /** The number of bits in `bytes`. */
  end = 0
  high = 0
  low = 0

  reset(bytes: Uint8Array, headerBytes: number): void {
    this.bytes = bytes
    this.position = headerBytes * 8
    this.end = bytes.length * 8
    if (bytes.length < headerBytes) throw this.endOfDataError(headerBytes * 8)
  }

  /** The error for a read of `count` bits beyond the end. */
  endOfDataError(count: number): PromhiveError {
    return new PromhiveError(
      'DECODE',
      `cannot decode chunk: ${count} bits wanted at bit ${this.position} of ${this.end}`,
      {
        bit: this.position,
        bits: this.end,
      },
    )
  }

  bit(): number {
    const position = this.position
    if (position >= this.end) throw this.endOfDataError(1)
    this.position = position + 1
    return (this.bytes[position >>> 3]! >>> (7 - (position & 7))) & 1
  }

  /** 0–32 bits, unsigned. */
  bits(count: number): number {
    let position = this.position
    if (position + count > this.end) throw this.endOfDataError(count)
    let value = 0
    let remainingBits = count
    while (remainingBits > 0) {
      const bitsInByte = 8 - (position & 7)
      const takenBits = remainingBits < bitsInByte ? remainingBits : bitsInByte
      const part = (this.bytes[position >>> 3]! >>> (bitsInByte - takenBits)) & ((1 << takenBits) - 1)
      value = (value << takenBits) | part
      position += takenBits
      remainingBits -= takenBits
    }
    this.position = position
    return value >>> 0
  }

  /** 0–64 bits into `high` and `low`. */
  bits64(count: number): void {
    if (count > 32) {
      this.high = this.bits(count - 32) | 0
      this.low = this.bits(32) | 0
    } else {
      this.high = 0
      this.low = this.bits(count) | 0
    }
  }

  /** Reads a LEB128 number into `high` and `low`. */
  uvarint64(): void {
    let low = 0
    let high = 0
    // 64 bits take at most 10 bytes
    for (let shift = 0; shift < 10 * 7; shift += 7) {
      const byte = this.bits(8)
      const part = byte & 0x7f
      // The 7 bits of the fifth byte are divided between the two halves
      if (shift < 32) low |= part << shift
      if (shift > 32) high |= part << (shift - 32)
      else if (shift + 7 > 32) high |= part >>> (32 - shift)
      if (byte < 0x80) {
        const overflows = shift === 63 && part > 1
        if (overflows) break
        this.high = high
        this.low = low
        return
      }
    }
    throw new PromhiveError('DECODE', `cannot decode chunk: varint overflows 64 bits at bit ${this.position}`, {
      bit: this.position,
    })
  }

  /** Reads a signed zig-zag LEB128 number into `high` and `low`. */
  varint64(): void {
    this.uvarint64()
    const sign = -(this.low & 1)
    const low = (this.low >>> 1) | (this.high << 31)
    this.high = (this.high >>> 1) ^ sign
    this.low = low ^ sign
  }

  /** The last 64-bit read as a signed number; throws DECODE where it is not a safe integer. */
  signed(): number {
    const value = this.high * 2 ** 32 + (this.low >>> 0)
    if (value > Number.MAX_SAFE_INTEGER || value < Number.MIN_SAFE_INTEGER) throw this.tooLargeError()
    return value
  }

  /** The last 64-bit read as an unsigned number; rounded above 2^53. */
  unsigned(): number {
    return (this.high >>> 0) * 2 ** 32 + (this.low >>> 0)
  }

  tooLargeError(): PromhiveError {
    return new PromhiveError('DECODE', `cannot decode chunk: number over 2^53 before bit ${this.position}`, {
      bit: this.position,
    })
  }
}
const noBytes = new Uint8Array(0)
