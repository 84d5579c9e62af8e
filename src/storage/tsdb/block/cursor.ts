// Reads numbers from some bytes of a file, and checks their bounds.
// One cursor is used again and again, so that reading a series allocates nothing.
import { viewOf } from '../../../core/base/byte-ranges.ts'
import { corrupt } from './corrupt.ts'

export class Cursor {
  bytes: Uint8Array = noBytes
  /** The index of the next byte in `bytes`. */
  at = 0
  /** The index at which the readable bytes end. */
  end = 0
  #path = ''
  #offset = 0
  #view: DataView | null = null

  /** @param offset where the bytes are in the file, for errors. */
  reset(bytes: Uint8Array, path: string, offset: number): void {
    if (bytes !== this.bytes) this.#view = null
    this.bytes = bytes
    this.at = 0
    this.end = bytes.length
    this.#path = path
    this.#offset = offset
  }

  /** A view of `bytes`. */
  get view(): DataView {
    this.#view ??= viewOf(this.bytes)
    return this.#view
  }

  get remaining(): number {
    return this.end - this.at
  }

  /** Returns the error for damage at the present position. The caller throws it. */
  fail(why: string): Error {
    return corrupt(this.#path, this.#offset + this.at, why)
  }

  skip(count: number): void {
    if (count < 0 || this.at + count > this.end) throw this.fail(`${count} bytes wanted, ${this.end - this.at} left`)
    this.at += count
  }

  u8(): number {
    if (this.at >= this.end) throw this.fail('the entry ends early')
    return this.bytes[this.at++]!
  }

  u32be(): number {
    this.skip(4)
    const { bytes, at } = this
    return ((bytes[at - 4]! << 24) | (bytes[at - 3]! << 16) | (bytes[at - 2]! << 8) | bytes[at - 1]!) >>> 0
  }

  /** Reads an integer of at most 2^53 − 1. Each byte has 7 of its bits, and its top bit set if another byte follows. */
  uvarint(): number {
    // Fast path: up to four bytes, in integer arithmetic
    const { bytes } = this
    let { at } = this
    if (at + 4 > this.end) return this.#longUvarint()
    let byte = bytes[at++]!
    let value = byte & 0x7f
    for (let shift = 7; byte >= 0x80; shift += 7) {
      if (shift === 4 * 7) return this.#longUvarint()
      byte = bytes[at++]!
      value |= (byte & 0x7f) << shift
    }
    this.at = at
    return value
  }

  #longUvarint(): number {
    let value = 0
    let scale = 1
    for (;;) {
      if (this.at >= this.end) throw this.fail('the entry ends early')
      const byte = this.bytes[this.at++]!
      value += (byte & 0x7f) * scale
      if (byte < 0x80) break
      scale *= 128
      if (scale > 2 ** 63) throw this.fail('a number has more than 10 bytes')
    }
    if (value > Number.MAX_SAFE_INTEGER) throw this.fail('a number is over 2^53')
    return value
  }

  /** Reads a signed variable-length integer within ±2^53. */
  varint(): number {
    const value = this.uvarint()
    // Zig-zag encoding: 0, 1, 2, 3, … stand for 0, −1, 1, −2, …
    const half = Math.floor(value / 2)
    return value === half * 2 ? half : -half - 1
  }

  /** Reads a length, then returns a view of as many bytes. */
  blob(): Uint8Array {
    const length = this.uvarint()
    this.skip(length)
    return this.bytes.subarray(this.at - length, this.at)
  }
}

const noBytes = new Uint8Array(0)

const shortTextBytesMax = 32
const asciiEnd = 0x80
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/**
 * Decodes UTF-8; null if the bytes are invalid. Short ASCII text, as nearly all labels are, does not need the decoder.
 */
export function textOf(bytes: Uint8Array): string | null {
  const { length } = bytes
  if (length <= shortTextBytesMax) {
    let i = 0
    while (i < length && bytes[i]! < asciiEnd) i++
    if (i === length) return String.fromCharCode.apply(null, bytes as unknown as number[])
  }
  try {
    return strictDecoder.decode(bytes)
  } catch {
    return null
  }
}

export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const commonLength = Math.min(a.length, b.length)
  for (let i = 0; i < commonLength; i++) if (a[i] !== b[i]) return a[i]! - b[i]!
  return a.length - b.length
}
