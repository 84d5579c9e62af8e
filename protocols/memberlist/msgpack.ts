// The part of MessagePack that memberlist uses: maps of named fields. Its encoder writes both texts and bytes in the
// old "raw" form, so both are read as bytes, and the readers of text fields decode them.
//
// msgpackr cannot take this file's place: it would read that form as UTF-8, and so damage addresses and other bytes.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { utf8Bytes, type ByteWriter } from '../../src/core/base/bytes.ts'

export type Field = Uint8Array | number | boolean | null | readonly Field[] | Fields
export type Fields = ReadonlyMap<string, Field>

/**
 * Thrown if the input ends within a value. `needed` is the least length that the input must have. The reader of a
 * stream then waits for more bytes.
 */
export class ShortError extends Error {
  readonly needed: number
  constructor(needed: number) {
    super(`${needed} bytes wanted`)
    this.needed = needed
  }
}

/** The first byte of each type. The `fix…` types keep a small value or size in the low bits of that byte. */
const format = {
  fixmap: 0x80, fixarray: 0x90, fixstr: 0xa0, nil: 0xc0, false: 0xc2, true: 0xc3, bin8: 0xc4, bin16: 0xc5, bin32: 0xc6,
  float32: 0xca, float64: 0xcb, uint8: 0xcc, uint16: 0xcd, uint32: 0xce, uint64: 0xcf, int8: 0xd0, int16: 0xd1,
  int32: 0xd2, int64: 0xd3, str8: 0xd9, str16: 0xda, str32: 0xdb, array16: 0xdc, map16: 0xde, negativeFixint: 0xe0,
} as const // prettier-ignore
/** An integer below this is its own first byte. */
const fixintLimit = 0x80
const fixstrBytesMax = 31
const str16BytesMax = 0xffff

const depthMax = 8
const decoder = new TextDecoder()

/** Reads consecutive values. */
export class MsgpackReader {
  readonly bytes: Uint8Array
  readonly #view: DataView
  offset: number

  constructor(bytes: Uint8Array, offset = 0) {
    this.bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.offset = offset
  }

  /** Advances by `count` bytes, and returns the offset of the first one. */
  #take(count: number): number {
    const from = this.offset
    if (from + count > this.bytes.length) throw new ShortError(from + count)
    this.offset = from + count
    return from
  }

  /** Reads the next bytes as a view. */
  raw(count: number): Uint8Array {
    const from = this.#take(count)
    return this.bytes.subarray(from, from + count)
  }

  /** Reads a map of fields. @throws ShortError, PromhiveError DECODE */
  fields(): Fields {
    const value = this.value()
    if (!(value instanceof Map))
      throw new PromhiveError('DECODE', `cannot decode message: no map at offset ${this.offset}`)
    return value
  }

  value(depth = 0): Field {
    if (depth > depthMax) throw new PromhiveError('DECODE', 'cannot decode message: nested too deeply')
    const type = this.bytes[this.#take(1)]!
    if (type < fixintLimit) return type
    if (type < format.fixarray) return this.#map(type - format.fixmap, depth)
    if (type < format.fixstr) return this.#list(type - format.fixarray, depth)
    if (type < format.nil) return this.raw(type - format.fixstr)
    if (type >= format.negativeFixint) return type - 256

    const view = this.#view
    switch (type) {
      case format.nil:
        return null
      case format.false:
        return false
      case format.true:
        return true
      case format.bin8:
      case format.str8:
        return this.raw(view.getUint8(this.#take(1)))
      case format.bin16:
      case format.str16:
        return this.raw(view.getUint16(this.#take(2)))
      case format.bin32:
      case format.str32:
        return this.raw(view.getUint32(this.#take(4)))
      case format.float32:
        return view.getFloat32(this.#take(4))
      case format.float64:
        return view.getFloat64(this.#take(8))
      case format.uint8:
        return view.getUint8(this.#take(1))
      case format.uint16:
        return view.getUint16(this.#take(2))
      case format.uint32:
        return view.getUint32(this.#take(4))
      case format.uint64:
        return Number(view.getBigUint64(this.#take(8)))
      case format.int8:
        return view.getInt8(this.#take(1))
      case format.int16:
        return view.getInt16(this.#take(2))
      case format.int32:
        return view.getInt32(this.#take(4))
      case format.int64:
        return Number(view.getBigInt64(this.#take(8)))
      case format.array16:
        return this.#list(view.getUint16(this.#take(2)), depth)
      case format.map16:
        return this.#map(view.getUint16(this.#take(2)), depth)
      default:
        throw new PromhiveError(
          'DECODE',
          `cannot decode message: type 0x${type.toString(16)} at offset ${this.offset - 1}`,
        )
    }
  }

  #list(count: number, depth: number): Field[] {
    const out: Field[] = []
    for (let i = 0; i < count; i++) out.push(this.value(depth + 1))
    return out
  }

  #map(count: number, depth: number): Fields {
    const out = new Map<string, Field>()
    for (let i = 0; i < count; i++) {
      const name = this.value(depth + 1)
      const value = this.value(depth + 1)
      if (name instanceof Uint8Array) out.set(decoder.decode(name), value)
    }
    return out
  }
}

// These functions return 0, no bytes or '' for a field that is missing or of another type.

export function numberField(fields: Fields, name: string): number {
  const value = fields.get(name)
  return typeof value === 'number' ? value : 0
}
export function bytesField(fields: Fields, name: string): Uint8Array {
  const value = fields.get(name)
  return value instanceof Uint8Array ? value : new Uint8Array(0)
}
export function textField(fields: Fields, name: string): string {
  return decoder.decode(bytesField(fields, name))
}

/** A cache for the names of fields, of which there are about twenty. */
const encodedNames = new Map<string, Uint8Array>()

/** Writes a map of fields, with texts and bytes in the raw form. */
export function writeFields(
  writer: ByteWriter,
  fields: Readonly<Record<string, string | number | boolean | Uint8Array>>,
): void {
  const entries = Object.entries(fields)
  // No message has more than the 15 entries that a fixmap can hold
  writer.u8(format.fixmap | entries.length)
  for (const [name, value] of entries) {
    let encoded = encodedNames.get(name)
    if (encoded === undefined) {
      encoded = utf8Bytes(name)
      encodedNames.set(name, encoded)
    }
    writeRaw(writer, encoded)
    if (typeof value === 'boolean') writer.u8(value ? format.true : format.false)
    else if (typeof value === 'number') writeNumber(writer, value)
    else writeRaw(writer, typeof value === 'string' ? utf8Bytes(value) : value)
  }
}

function writeNumber(writer: ByteWriter, value: number): void {
  if (value < fixintLimit) writer.u8(value)
  else {
    writer.u8(format.uint32)
    writer.u32be(value)
  }
}

function writeRaw(writer: ByteWriter, bytes: Uint8Array): void {
  const { length } = bytes
  if (length <= fixstrBytesMax) writer.u8(format.fixstr | length)
  else if (length <= str16BytesMax) {
    writer.u8(format.str16)
    writer.u8(length >> 8)
    writer.u8(length & 0xff)
  } else {
    writer.u8(format.str32)
    writer.u32be(length)
  }
  writer.raw(bytes)
}
