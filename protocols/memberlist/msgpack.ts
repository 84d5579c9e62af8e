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

const depthMax = 8
const decoder = new TextDecoder()

/** Reads consecutive values. */
export class MsgpackReader {
  readonly bytes: Uint8Array
  readonly #view: DataView
  at: number
  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.at = at
  }

  /** Advances by `count` bytes, and returns the offset of the first one. */
  #take(count: number): number {
    const from = this.at
    if (from + count > this.bytes.length) throw new ShortError(from + count)
    this.at = from + count
    return from
  }
  raw(count: number): Uint8Array {
    const from = this.#take(count)
    return this.bytes.subarray(from, from + count)
  }

  /** Reads a map of fields. @throws ShortError, PromhiveError DECODE */
  fields(): Fields {
    const value = this.value(0)
    if (!(value instanceof Map)) throw new PromhiveError('DECODE', `cannot decode message: no map at offset ${this.at}`)
    return value
  }

  value(depth: number): Field {
    if (depth > depthMax) throw new PromhiveError('DECODE', 'cannot decode message: nested too deeply')
    const type = this.bytes[this.#take(1)]!
    // The first byte gives the type. Small integers, and the sizes of small maps, lists and texts, are part of it.
    if (type < 0x80) return type
    if (type < 0x90) return this.#map(type & 15, depth)
    if (type < 0xa0) return this.#list(type & 15, depth)
    if (type < 0xc0) return this.raw(type & 31)
    if (type >= 0xe0) return type - 256
    const view = this.#view
    switch (type) {
      case 0xc0:
        return null
      case 0xc2:
      case 0xc3:
        return type === 0xc3
      case 0xc4:
      case 0xd9:
        return this.raw(view.getUint8(this.#take(1)))
      case 0xc5:
      case 0xda:
        return this.raw(view.getUint16(this.#take(2)))
      case 0xc6:
      case 0xdb:
        return this.raw(view.getUint32(this.#take(4)))
      case 0xca:
        return view.getFloat32(this.#take(4))
      case 0xcb:
        return view.getFloat64(this.#take(8))
      case 0xcc:
        return view.getUint8(this.#take(1))
      case 0xcd:
        return view.getUint16(this.#take(2))
      case 0xce:
        return view.getUint32(this.#take(4))
      case 0xcf:
        return Number(view.getBigUint64(this.#take(8)))
      case 0xd0:
        return view.getInt8(this.#take(1))
      case 0xd1:
        return view.getInt16(this.#take(2))
      case 0xd2:
        return view.getInt32(this.#take(4))
      case 0xd3:
        return Number(view.getBigInt64(this.#take(8)))
      case 0xdc:
        return this.#list(view.getUint16(this.#take(2)), depth)
      case 0xde:
        return this.#map(view.getUint16(this.#take(2)), depth)
      default:
        throw new PromhiveError('DECODE', `cannot decode message: type 0x${type.toString(16)} at offset ${this.at - 1}`)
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

/** The field's value, or 0 if it is missing or of another type. */
export function numberOf(fields: Fields, name: string): number {
  const value = fields.get(name)
  return typeof value === 'number' ? value : 0
}
export function bytesOf(fields: Fields, name: string): Uint8Array {
  const value = fields.get(name)
  return value instanceof Uint8Array ? value : new Uint8Array(0)
}
export function textOf(fields: Fields, name: string): string {
  return decoder.decode(bytesOf(fields, name))
}

/** The encoded names of fields. There are about twenty. */
const names = new Map<string, Uint8Array>()

/** Writes a map of fields, with texts and bytes in the raw form. */
export function writeFields(
  writer: ByteWriter,
  fields: Readonly<Record<string, string | number | boolean | Uint8Array>>,
): void {
  const entries = Object.entries(fields)
  // The header of a map with at most 15 entries
  writer.u8(0x80 | entries.length)
  for (const [name, value] of entries) {
    let encoded = names.get(name)
    if (encoded === undefined) names.set(name, (encoded = utf8Bytes(name)))
    writeRaw(writer, encoded)
    if (typeof value === 'boolean') writer.u8(value ? 0xc3 : 0xc2)
    else if (typeof value === 'number') writeNumber(writer, value)
    else writeRaw(writer, typeof value === 'string' ? utf8Bytes(value) : value)
  }
}

function writeNumber(writer: ByteWriter, value: number): void {
  if (value < 0x80) writer.u8(value)
  else {
    writer.u8(0xce)
    writer.u32be(value)
  }
}

function writeRaw(writer: ByteWriter, bytes: Uint8Array): void {
  const { length } = bytes
  if (length < 32) writer.u8(0xa0 | length)
  else if (length < 0x10000) {
    writer.u8(0xda)
    writer.u8(length >> 8)
    writer.u8(length & 0xff)
  } else {
    writer.u8(0xdb)
    writer.u32be(length)
  }
  writer.raw(bytes)
}
