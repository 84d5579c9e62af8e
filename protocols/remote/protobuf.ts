// Reads and writes protobuf field by field, without generated code and without an object per message.
// Every read is checked against the end of the message; problems throw PromhiveError DECODE with the offset. Protobuf's
// deprecated groups are rejected. There is no recursion, so deeply nested messages do no harm.
// This code is for paths that handle samples; all others use protocols/proto-file.ts.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'

// The wire types. Each field begins with a tag, which is the field number * 8 + the wire type.
const wireVarint = 0
const wire64Bit = 1
const wireDelimited = 2
const wire32Bit = 5

export const fieldNumber = (tag: number): number => tag >>> 3

/**
 * A position in a buffer. `end` is the end of the message; the buffer may be longer. To read a nested message, callers
 * set `end` to the result of `readFieldEnd`, and restore it afterwards.
 */
export class ProtoReader {
  bytes: Uint8Array
  view: DataView
  /** The offset of the next byte to read. */
  at = 0
  end = 0

  constructor(bytes: Uint8Array = new Uint8Array(0), end = bytes.length) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.end = end
  }
  reset(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    this.bytes = bytes
    this.view = view
    this.at = start
    this.end = end
  }

  /** Reads a tag. Tags below 8 are illegal, because there is no field 0. */
  tag(): number {
    const byte = this.bytes[this.at]!
    if (byte < 0x80 && this.at < this.end) {
      this.at++
      if (byte < 8) throw this.#tagProblem(`illegal tag ${byte}`)
      return byte
    }
    const tag = this.uint32()
    if (tag < 8) throw this.#tagProblem(`illegal tag ${tag}`)
    return tag
  }

  /** Reads a varint and returns its low 32 bits, unsigned. */
  uint32(): number {
    let at = this.at
    let value = 0
    for (let shift = 0; shift < 70; shift += 7) {
      if (at >= this.end) throw this.truncatedError()
      const byte = this.bytes[at++]!
      if (shift < 32) value |= (byte & 0x7f) << shift
      if (byte < 0x80) {
        this.at = at
        return value >>> 0
      }
    }
    throw this.problem('varint of more than 10 bytes')
  }

  /** Reads a zig-zag encoded 32-bit integer. */
  sint32(): number {
    const value = this.uint32()
    return (value >>> 1) ^ -(value & 1)
  }

  /** Reads a signed 64-bit varint as a number: exact up to 2^53, rounded beyond. */
  int64(): number {
    // The loop is unrolled for up to six bytes. `low` takes the first 28 bits, so that shifts stay within 32 bits.
    // `high` takes the following bits, and so is multiplied by 2^28, which is 0x10000000.
    const bytes = this.bytes
    let at = this.at
    let byte = bytes[at++]!
    let low = byte & 0x7f
    if (byte >= 0x80) {
      byte = bytes[at++]!
      low |= (byte & 0x7f) << 7
      if (byte >= 0x80) {
        byte = bytes[at++]!
        low |= (byte & 0x7f) << 14
        if (byte >= 0x80) {
          byte = bytes[at++]!
          low |= (byte & 0x7f) << 21
          if (byte >= 0x80) {
            byte = bytes[at++]!
            let high = byte & 0x7f
            if (byte >= 0x80) {
              byte = bytes[at++]!
              high |= (byte & 0x7f) << 7
              if (byte >= 0x80) return this.#int64Long(low, high, at)
            }
            if (at > this.end) throw this.truncatedError()
            this.at = at
            return low + high * 0x10000000
          }
        }
      }
    }
    if (at > this.end) throw this.truncatedError()
    this.at = at
    return low
  }

  /** Continues from the seventh byte: `low` holds 28 bits, `middle` 14. */
  #int64Long(low: number, middle: number, from: number): number {
    let at = from
    let high = middle
    let top = 0
    for (let i = 6; i < 10; i++) {
      if (at >= this.end) throw this.truncatedError()
      const byte = this.bytes[at++]!
      if (i < 8) high |= (byte & 0x7f) << (7 * (i - 4))
      else top |= (byte & 0x7f) << (7 * (i - 8))
      if (byte < 0x80) {
        this.at = at
        // `low`, `high` and `top` have 28, 28 and 8 bits, and the highest bit of `top` is the sign. Negative numbers
        // are computed from their complement, so that small ones are exact.
        top &= 0xff
        if (top < 0x80) return low + high * 0x10000000 + top * 2 ** 56
        return -((low ^ 0xfffffff) + (high ^ 0xfffffff) * 0x10000000 + (top ^ 0xff) * 2 ** 56 + 1)
      }
    }
    throw this.problem('varint of more than 10 bytes')
  }

  /** Reads an unsigned 64-bit varint as a number: exact up to 2^53, rounded beyond. */
  uint64(): number {
    const value = this.int64()
    return value < 0 ? value + 2 ** 64 : value
  }

  /** Reads a zig-zag encoded 64-bit varint as a number: exact up to 2^52, rounded beyond. */
  sint64(): number {
    // The sign is the lowest bit, which rounding would lose
    const isNegative = (this.bytes[this.at]! & 1) === 1
    const value = this.uint64()
    return isNegative ? -(value + 1) / 2 : value / 2
  }

  double(): number {
    const at = this.at
    if (at + 8 > this.end) throw this.truncatedError()
    this.at = at + 8
    return this.view.getFloat64(at, true)
  }

  /** Reads the length of a length-delimited field. @returns its end; `at` is its start. */
  readFieldEnd(): number {
    const byte = this.bytes[this.at]!
    if (byte < 0x80 && this.at < this.end) {
      const fieldEnd = ++this.at + byte
      if (fieldEnd > this.end) throw this.truncatedError()
      return fieldEnd
    }
    const length = this.uint64()
    const fieldEnd = this.at + length
    if (fieldEnd > this.end) throw this.problem(`field of ${length} bytes where ${this.end - this.at} are left`)
    return fieldEnd
  }

  /** Skips the value of an unknown field. */
  skip(tag: number): void {
    switch (tag & 7) {
      case wireVarint:
        this.int64()
        return
      case wire64Bit:
        this.at += 8
        break
      case wireDelimited:
        this.at = this.readFieldEnd()
        return
      case wire32Bit:
        this.at += 4
        break
      default:
        throw this.#tagProblem(`illegal wire type ${tag & 7}`)
    }
    if (this.at > this.end) throw this.truncatedError()
  }

  /** Reads the UTF-8 text of a length-delimited field. Invalid sequences become U+FFFD. */
  text(): string {
    const fieldEnd = this.readFieldEnd()
    const text = utf8.decode(this.bytes.subarray(this.at, fieldEnd))
    this.at = fieldEnd
    return text
  }

  /** The error for a known field that has the wrong wire type. */
  wrongType(tag: number): PromhiveError {
    return this.#tagProblem(`wrong wire type ${tag & 7} for field ${fieldNumber(tag)}`)
  }

  /** The error for the tag that was just read. */
  #tagProblem(description: string): PromhiveError {
    const bytesBack = 1
    return this.problem(description, bytesBack)
  }

  /** The error for a problem that is `bytesBack` bytes before the current position. */
  problem(description: string, bytesBack = 0): PromhiveError {
    const offset = Math.max(0, this.at - bytesBack)
    return new PromhiveError('DECODE', `proto: ${description} at offset ${offset}`, { offset: this.at })
  }

  /** The error for a message that ends within a field. */
  truncatedError(): PromhiveError {
    return new PromhiveError('DECODE', `proto: unexpected end of message at offset ${Math.min(this.at, this.end)}`, {
      offset: this.at,
    })
  }
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Writes protobuf sequentially. Zero and empty values are omitted, as in proto3, except by `doubleAlways`, `data` and
 * `message`.
 */
export class ProtoWriter extends ByteWriter {
  int64(field: number, value: number): void {
    if (value === 0) return
    this.uvarint(field * 8 + wireVarint)
    this.varint64(value)
  }
  uint64(field: number, value: number): void {
    this.int64(field, value)
  }
  sint64(field: number, value: number): void {
    if (value === 0) return
    this.uvarint(field * 8 + wireVarint)
    this.varint(value)
  }
  double(field: number, value: number): void {
    if (value === 0 && !Object.is(value, -0)) return
    this.doubleAlways(field, value)
  }
  doubleAlways(field: number, value: number): void {
    this.uvarint(field * 8 + wire64Bit)
    this.f64(value)
  }
  string(field: number, value: string): void {
    if (value === '') return
    this.uvarint(field * 8 + wireDelimited)
    this.text(value)
  }
  data(field: number, value: Uint8Array): void {
    this.uvarint(field * 8 + wireDelimited)
    this.uvarint(value.length)
    this.raw(value)
  }
  /** Writes a message whose fields `body` writes. */
  message(field: number, body: () => void): void {
    const start = this.beginMessage(field)
    body()
    this.endMessage(start)
  }
  /** Returns the offset of the message's fields. The caller writes them, and passes the offset to `endMessage`. */
  beginMessage(field: number): number {
    this.uvarint(field * 8 + wireDelimited)
    // Room for the length, which takes one byte in most messages
    this.u8(0)
    return this.length
  }
  endMessage(start: number): void {
    const size = this.length - start
    if (size < 0x80) {
      this.bytes[start - 1] = size
      return
    }

    // Moves the fields forward by the further bytes of the length, and writes the length into the gap
    let furtherBytes = 0
    for (let n = size; n >= 0x80; n = Math.floor(n / 128)) furtherBytes++
    this.reserve(furtherBytes)
    this.bytes.copyWithin(start + furtherBytes, start, this.length)
    this.length = start - 1
    this.uvarint(size)
    this.length = start + furtherBytes + size
  }
  packedDoubles(field: number, values: ArrayLike<number>): void {
    if (values.length === 0) return
    this.uvarint(field * 8 + wireDelimited)
    this.uvarint(values.length * 8)
    for (let i = 0; i < values.length; i++) this.f64(values[i]!)
  }
  packedSint64(field: number, values: ArrayLike<number>): void {
    if (values.length === 0) return
    this.message(field, () => {
      for (let i = 0; i < values.length; i++) this.varint(values[i]!)
    })
  }
  packedUint32(field: number, values: ArrayLike<number>): void {
    if (values.length === 0) return
    this.message(field, () => {
      for (let i = 0; i < values.length; i++) this.uvarint(values[i]!)
    })
  }
  /** Writes negative numbers as their two's complement, in ten bytes. */
  varint64(value: number): void {
    if (value >= 0) {
      this.uvarint(value)
      return
    }
    let remainingBits = BigInt.asUintN(64, BigInt(value))
    this.reserve(10)
    while (remainingBits >= 0x80n) {
      this.bytes[this.length++] = Number(remainingBits & 0x7fn) | 0x80
      remainingBits >>= 7n
    }
    this.bytes[this.length++] = Number(remainingBits)
  }
}
