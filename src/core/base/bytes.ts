// Conversions of UTF-8, and the writer and reader of numbers and texts on which the binary formats are built.
import { copyRange } from './byte-ranges.ts'
import { PromhiveError } from './errors.ts'

const encoder = new TextEncoder()
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export function utf8Bytes(text: string): Uint8Array {
  return encoder.encode(text)
}

/** Throws a TypeError if the bytes are not UTF-8. */
export function utf8Text(bytes: Uint8Array): string {
  return strictDecoder.decode(bytes)
}

/** Length in UTF-8, in bytes. */
export function utf8Length(text: string): number {
  return Buffer.byteLength(text)
}

export function hasBytesAt(bytes: Uint8Array, offset: number, expected: Uint8Array): boolean {
  for (let i = 0; i < expected.length; i++) if (bytes[offset + i] !== expected[i]) return false
  return true
}

export function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')
}

/** A buffer that grows as it is written. Numbers are little-endian unless a method says otherwise. */
export class ByteWriter {
  bytes: Uint8Array
  view: DataView
  /** The number of bytes written. The rest of `bytes` is spare capacity. */
  length = 0
  constructor(capacity = 256) {
    this.bytes = new Uint8Array(capacity)
    this.view = new DataView(this.bytes.buffer)
  }
  /** Makes room for `extraBytes` further bytes. This may replace `bytes` and `view`. */
  reserve(extraBytes: number): void {
    const neededBytes = this.length + extraBytes
    if (neededBytes <= this.bytes.length) return
    const grown = new Uint8Array(Math.max(neededBytes, this.bytes.length * 2))
    grown.set(this.bytes.subarray(0, this.length))
    this.bytes = grown
    this.view = new DataView(grown.buffer)
  }
  u8(value: number): void {
    this.reserve(1)
    this.bytes[this.length++] = value
  }
  u32(value: number): void {
    this.reserve(4)
    this.view.setUint32(this.length, value, true)
    this.length += 4
  }
  u32be(value: number): void {
    this.reserve(4)
    this.view.setUint32(this.length, value)
    this.length += 4
  }
  f64(value: number): void {
    this.reserve(8)
    this.view.setFloat64(this.length, value, true)
    this.length += 8
  }
  /** Unsigned LEB128 of a safe integer ≥ 0. */
  uvarint(value: number): void {
    this.reserve(10)
    let remaining = value
    // Each byte holds the lowest seven bits, and 0x80 if more bytes follow. `|` gets the low bits of any safe integer;
    // `%` would be a slow call for numbers beyond 32 bits
    for (; remaining >= 0x80; remaining = Math.floor(remaining / 128)) this.bytes[this.length++] = remaining | 0x80
    this.bytes[this.length++] = remaining
  }
  /** Zig-zag LEB128 of a safe integer: 0, -1, 1, -2 are written as 0, 1, 2, 3. */
  varint(value: number): void {
    this.uvarint(Math.abs(value) * 2 - (value < 0 ? 1 : 0))
  }
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length)
    this.bytes.set(bytes, this.length)
    this.length += bytes.length
  }
  /** Appends bytes[start, end) one by one. For a few bytes, that is faster than creating a subarray. */
  part(bytes: Uint8Array, start: number, end: number): void {
    this.reserve(end - start)
    const out = this.bytes
    let to = this.length
    for (let from = start; from < end; from++) out[to++] = bytes[from]!
    this.length = to
  }
  /** Appends the bytes [start, end) of a view. */
  range(view: DataView, start: number, end: number): void {
    this.reserve(end - start)
    copyRange(view, start, this.view, this.length, end - start)
    this.length += end - start
  }
  /** Appends a text in UTF-8, with its length before it. */
  text(value: string): void {
    const length = value.length
    // A short ASCII text needs no encoder, and its length takes one byte
    if (length < 128) {
      this.reserve(length + 1)
      const textStart = this.length + 1
      let i = 0
      for (; i < length; i++) {
        const code = value.charCodeAt(i)
        if (code >= 128) break
        this.bytes[textStart + i] = code
      }
      if (i === length) {
        this.bytes[textStart - 1] = length
        this.length = textStart + length
        return
      }
    }
    const encoded = encoder.encode(value)
    this.uvarint(encoded.length)
    this.raw(encoded)
  }
  /** The bytes written so far; shares memory with the writer. */
  written(): Uint8Array {
    return this.bytes.subarray(0, this.length)
  }
}

/**
 * Decodes a zig-zag number. Has no branches, because V8 would discard optimized code at the first negative number in a
 * column.
 */
export function unZigZag(value: number): number {
  // The second factor is the sign: 1 for even values, and -1 for odd ones
  return Math.ceil(value / 2) * (1 - (value % 2) * 2)
}

/**
 * Reads what a ByteWriter has written, or untrusted bytes. Every read checks the bounds, and throws PromhiveError
 * DECODE with the position.
 */
export class ByteReader {
  readonly bytes: Uint8Array
  readonly view: DataView
  position: number
  readonly end: number
  constructor(bytes: Uint8Array, position = 0, end = bytes.length) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.position = position
    this.end = end
  }
  remaining(): number {
    return this.end - this.position
  }
  /** Throws unless `count` more bytes can be read. */
  need(count: number): void {
    if (count < 0 || this.position + count > this.end) throw this.short(count)
  }
  /** The error for a read of `count` bytes that would pass the end. */
  short(count: number): PromhiveError {
    return new PromhiveError(
      'DECODE',
      `cannot decode: ${count} bytes wanted at offset ${this.position}, ${this.end - this.position} left`,
      {
        offset: this.position,
      },
    )
  }
  u8(): number {
    this.need(1)
    return this.bytes[this.position++]!
  }
  u32(): number {
    this.need(4)
    const value = this.view.getUint32(this.position, true)
    this.position += 4
    return value
  }
  u32be(): number {
    this.need(4)
    const value = this.view.getUint32(this.position)
    this.position += 4
    return value
  }
  f64(): number {
    this.need(8)
    const value = this.view.getFloat64(this.position, true)
    this.position += 8
    return value
  }
  /** Refuses values over 2^53 − 1 and more than 10 bytes. */
  uvarint(): number {
    let value = 0
    let scale = 1
    for (let i = 0; i < 10; i++) {
      const byte = this.u8()
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break
        return value
      }
      scale *= 128
    }
    throw new PromhiveError('DECODE', `cannot decode: number too large at offset ${this.position}`, {
      offset: this.position,
    })
  }
  varint(): number {
    return unZigZag(this.uvarint())
  }
  /** Returns a view, not a copy. */
  raw(count: number): Uint8Array {
    this.need(count)
    const part = this.bytes.subarray(this.position, this.position + count)
    this.position += count
    return part
  }
  text(): string {
    return utf8Text(this.raw(this.uvarint()))
  }
  align(size: number): void {
    while (this.position % size !== 0) this.u8()
  }
}
