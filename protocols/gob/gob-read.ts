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
  | number
  | string
  | boolean
  | Uint8Array
  | GobStruct
  | Map<GobValue, GobValue>
  | readonly GobValue[]
export type GobStruct = { readonly [field: string]: GobValue }

type StructField = Readonly<{ name: string; type: number }>
/** `elem`, `key` and the `type` of a field are the ids of other types. */
type Type =
  | Readonly<{ kind: 'bool' | 'int' | 'uint' | 'float' | 'bytes' | 'string' }>
  | Readonly<{ kind: 'list'; elem: number }>
  | Readonly<{ kind: 'map'; key: number; elem: number }>
  | Readonly<{ kind: 'struct'; fields: readonly StructField[] }>

// A type's description is a struct with one field set, whose number gives the kind. The last three kinds are types with
// an encoding of their own.
const wireKind = { array: 1, slice: 2, struct: 3, map: 4, gobEncoder: 5, binaryMarshaler: 6, textMarshaler: 7 } as const
/** The field numbers within the description of each kind. `common` has the type's name and id. */
const descriptionField = { common: 1, listElement: 2, mapKey: 2, mapElement: 3 } as const
/** The common part and each field of a struct are described by a name, in this field, and a type id, in the next. */
const nameField = 1

const depthMax = 100
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
const builtIn: readonly (readonly [id: number, type: Type])[] = [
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
    const values = [reader.nextValue()]
    while (reader.offset < bytes.length) values.push(reader.nextValue())
    return values
  } catch (thrown) {
    if (thrown instanceof RangeError)
      throw new PromhiveError('DECODE', `cannot read gob: ${thrown.message} (offset ${reader.offset})`, {}, thrown)
    throw thrown
  }
}

class GobReader {
  readonly #bytes: Uint8Array
  readonly #types = new Map<number, Type>(builtIn)
  offset = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  /** Reads the next value, and before it the descriptions of types, which have negative ids. */
  nextValue(): GobValue {
    for (;;) {
      const messageBytes = this.#length()
      const end = this.offset + messageBytes
      const id = this.#int()
      if (id >= 0) {
        const type = this.#type(id)
        // values other than structs are preceded by a zero
        if (type.kind !== 'struct' && this.#uint() !== 0) throw new RangeError('value without its zero')
        return this.#value(type, 0)
      }
      this.#types.set(-id, this.#wireType())
      if (this.offset !== end) throw new RangeError('type reaches over the end of its message')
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
        let index = -1
        for (let step = this.#uint(); step !== 0; step = this.#uint()) {
          index += step
          const field = type.fields[index]
          if (field === undefined) throw new RangeError(`field ${index} is not known`)
          struct[field.name] = this.#value(this.#type(field.type), depth + 1)
        }
        return struct
      }
    }
  }

  /** Reads the description of a type. */
  #wireType(): Type {
    const type = this.#description(this.#uint())
    // The struct around the description must end here
    if (type === null || this.#uint() !== 0) throw new RangeError('a type of an unknown kind')
    return type
  }

  #description(kind: number): Type | null {
    switch (kind) {
      case wireKind.array:
      case wireKind.slice:
        return { kind: 'list', elem: this.#typeIds()[descriptionField.listElement] ?? 0 }
      case wireKind.struct:
        return { kind: 'struct', fields: this.#structFields() }
      case wireKind.map: {
        const ids = this.#typeIds()
        return { kind: 'map', key: ids[descriptionField.mapKey] ?? 0, elem: ids[descriptionField.mapElement] ?? 0 }
      }
      case wireKind.gobEncoder:
      case wireKind.binaryMarshaler:
      case wireKind.textMarshaler:
        this.#typeIds()
        return { kind: 'bytes' }
      default:
        return null
    }
  }

  /** Reads a description that has only integers after its common part. Returns them by field number. */
  #typeIds(): number[] {
    const ids: number[] = []
    this.#eachField((field) => {
      if (field === descriptionField.common) this.#nameAndId()
      else ids[field] = this.#int()
    })
    return ids
  }

  /** Reads the description of a struct. */
  #structFields(): StructField[] {
    const fields: StructField[] = []
    this.#eachField((field) => {
      if (field === descriptionField.common) this.#nameAndId()
      else for (let count = this.#length(); count > 0; count--) fields.push(this.#nameAndId())
    })
    return fields
  }

  #nameAndId(): StructField {
    const result = { name: '', type: 0 }
    this.#eachField((field) => {
      if (field === nameField) result.name = utf8.decode(this.#raw(this.#length()))
      else result.type = this.#int()
    })
    return result
  }

  /** Calls `read` for each field of a struct, with its number from 1. `read` must consume the field's value. */
  #eachField(read: (field: number) => void): void {
    let field = 0
    for (let step = this.#uint(); step !== 0; step = this.#uint()) {
      field += step
      read(field)
    }
  }

  /** Reads a length or count. Each item takes at least one byte, so it must not exceed the remaining bytes. */
  #length(): number {
    const length = this.#uint()
    if (length > this.#bytes.length - this.offset)
      throw new RangeError(`length ${length}, ${this.#bytes.length - this.offset} bytes left`)
    return length
  }

  #raw(length: number): Uint8Array {
    if (this.offset + length > this.#bytes.length) throw new RangeError('the end is missing')
    const start = this.offset
    this.offset += length
    return this.#bytes.subarray(start, this.offset)
  }

  /** Reads an unsigned integer, exact up to 2^53. */
  #uint(): number {
    const first = this.#raw(1)[0]!
    if (first < 128) return first
    const byteCount = 256 - first
    return this.#raw(byteCount).reduce((sum, byte) => sum * 256 + byte, 0)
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
    for (const [i, byte] of raw.entries()) bytes[raw.length - 1 - i] = byte
    return new DataView(bytes.buffer).getFloat64(0)
  }
}
