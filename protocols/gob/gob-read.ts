// Reads the part of Go's encoding/gob that files of Go programs use: a stream describes its types, then contains
// values.
// Source: pkg.go.dev/encoding/gob.
//
//   stream   (length, type id < 0, wire type)… (length, type id, value)
//   uint     one byte below 128, else the negated number of bytes, then these bytes, big-endian
//   struct   (increase of the field number, value)… 0        Fields with a zero value are omitted.
import { PromhiveError } from '../../src/core/base/errors.ts'

/** Structs are objects, maps are Maps. Types with an encoding of their own, such as times, are bytes. */
export type GobValue =
  number | string | boolean | Uint8Array | GobStruct | Map<GobValue, GobValue> | readonly GobValue[]
export type GobStruct = { readonly [field: string]: GobValue }

type Type =
  | Readonly<{ kind: 'bool' | 'int' | 'uint' | 'float' | 'bytes' | 'string' }>
  | Readonly<{ kind: 'list'; elem: number }>
  | Readonly<{ kind: 'map'; key: number; elem: number }>
  | Readonly<{ kind: 'struct'; fields: readonly Readonly<{ name: string; type: number }>[] }>

const depthMax = 100
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
const builtIn: readonly (readonly [number, Type])[] = [
  [1, { kind: 'bool' }],
  [2, { kind: 'int' }],
  [3, { kind: 'uint' }],
  [4, { kind: 'float' }],
  [5, { kind: 'bytes' }],
  [6, { kind: 'string' }],
]

/**
 * Reads the values of a stream, at least one. Throws PromhiveError DECODE if it is invalid or of an unsupported kind.
 */
export function readGob(bytes: Uint8Array): GobValue[] {
  const reader = new GobReader(bytes)
  try {
    const values = [reader.stream()]
    while (reader.at < bytes.length) values.push(reader.stream())
    return values
  } catch (thrown) {
    if (thrown instanceof RangeError)
      throw new PromhiveError('DECODE', `cannot read gob: ${thrown.message} (offset ${reader.at})`, {}, thrown)
    throw thrown
  }
}

class GobReader {
  readonly #bytes: Uint8Array
  readonly #types = new Map<number, Type>(builtIn)
  at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  /** Reads the next value, and before it the descriptions of types, which have negative ids. */
  stream(): GobValue {
    for (;;) {
      const end = this.#length() + this.at
      const id = this.#int()
      if (id >= 0) {
        const type = this.#type(id)
        // values other than structs are preceded by a zero
        if (type.kind !== 'struct' && this.#uint() !== 0) throw new RangeError('value without its zero')
        return this.#value(type, 0)
      }
      this.#types.set(-id, this.#wireType())
      if (this.at !== end) throw new RangeError('type reaches over the end of its message')
    }
  }

  #type(id: number): Type {
    const type = this.#types.get(id)
    if (type === undefined) throw new RangeError(`type ${id} is not known`)
    return type
  }

  #value(type: Type, depth: number): GobValue {
    if (depth > depthMax) throw new RangeError('too deep')
    switch (type.kind) {
      case 'bool':
        return this.#uint() !== 0
      case 'int':
        return this.#int()
      case 'uint':
        return this.#uint()
      case 'float':
        return this.#float()
      case 'bytes':
        return this.#raw(this.#length()).slice()
      case 'string':
        return utf8.decode(this.#raw(this.#length()))
      case 'list':
        return Array.from({ length: this.#length() }, () => this.#value(this.#type(type.elem), depth + 1))
      case 'map': {
        const map = new Map<GobValue, GobValue>()
        for (let count = this.#length(); count > 0; count--) {
          const key = this.#value(this.#type(type.key), depth + 1)
          map.set(key, this.#value(this.#type(type.elem), depth + 1))
        }
        return map
      }
      case 'struct': {
        const struct: Record<string, GobValue> = {}
        for (let field = -1, step = this.#uint(); step !== 0; step = this.#uint()) {
          const known = type.fields[(field += step)]
          if (known === undefined) throw new RangeError(`field ${field} is not known`)
          struct[known.name] = this.#value(this.#type(known.type), depth + 1)
        }
        return struct
      }
    }
  }

  /**
   * Reads the description of a type. The kinds are 1 array, 2 slice, 3 struct, 4 map, and 5 to 7 for types with an
   * encoding of their own. Field 1 of each kind has the type's name and id, which `common` skips.
   */
  #wireType(): Type {
    const kind = this.#uint()
    let type: Type | null = null
    const fields = (read: (field: number) => void): void => {
      for (let field = 0, step = this.#uint(); step !== 0; step = this.#uint()) read((field += step))
    }
    const common = (): void =>
      fields((field) => {
        if (field === 1) this.#raw(this.#length())
        else this.#int()
      })
    // By field number: the type id of a list's element (2), or of a map's key (2) and element (3)
    const ids: number[] = []
    const plain = (field: number): void => {
      if (field === 1) common()
      else ids[field] = this.#int()
    }
    if (kind === 1 || kind === 2) {
      fields(plain)
      type = { kind: 'list', elem: ids[2] ?? 0 }
    } else if (kind === 3) {
      const found: { name: string; type: number }[] = []
      fields((field) => {
        if (field === 1) return common()
        for (let count = this.#length(); count > 0; count--) {
          const one = { name: '', type: 0 }
          fields((part) => {
            if (part === 1) one.name = utf8.decode(this.#raw(this.#length()))
            else one.type = this.#int()
          })
          found.push(one)
        }
      })
      type = { kind: 'struct', fields: found }
    } else if (kind === 4) {
      fields(plain)
      type = { kind: 'map', key: ids[2] ?? 0, elem: ids[3] ?? 0 }
    } else if (kind >= 5 && kind <= 7) {
      fields(plain)
      type = { kind: 'bytes' }
    }
    if (type === null || this.#uint() !== 0) throw new RangeError('a type of an unknown kind')
    return type
  }

  /** Reads a length or count. Each item takes at least one byte, so it must not exceed the remaining bytes. */
  #length(): number {
    const length = this.#uint()
    if (length > this.#bytes.length - this.at)
      throw new RangeError(`length ${length}, ${this.#bytes.length - this.at} bytes left`)
    return length
  }

  #raw(length: number): Uint8Array {
    if (this.at + length > this.#bytes.length) throw new RangeError('the end is missing')
    return this.#bytes.subarray(this.at, (this.at += length))
  }

  /** Reads an unsigned integer, exact up to 2^53. */
  #uint(): number {
    const first = this.#raw(1)[0]!
    if (first < 128) return first
    return this.#raw(256 - first).reduce((sum, byte) => sum * 256 + byte, 0)
  }

  /** Reads a signed integer, whose lowest bit is the sign. */
  #int(): number {
    const value = this.#uint()
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  }

  /** Reads a double, whose bytes are reversed and written as an unsigned integer. */
  #float(): number {
    const first = this.#raw(1)[0]!
    const raw = first < 128 ? Uint8Array.of(first) : this.#raw(256 - first)
    const bytes = new Uint8Array(8)
    raw.forEach((byte, i) => (bytes[raw.length - 1 - i] = byte))
    return new DataView(bytes.buffer).getFloat64(0)
  }
}
