// Writes Go's encoding/gob for the few types that Go programs read from Promhive (gob-read.ts describes the format).
import { ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'

export class GobWriter {
  readonly #out = new ByteWriter(64 << 10)

  /** One byte below 128; otherwise the negated number of bytes, and then these bytes, big-endian. */
  uint(value: number): this {
    if (value < 128) return this.#byte(value)
    const bytes: number[] = []
    for (let remaining = value; remaining > 0; remaining = Math.floor(remaining / 256)) bytes.unshift(remaining % 256)
    this.#byte(256 - bytes.length)
    for (const byte of bytes) this.#byte(byte)
    return this
  }

  /** The lowest bit is the sign. */
  int(value: number): this {
    return this.uint(value < 0 ? -value * 2 - 1 : value * 2)
  }

  bytes(value: Uint8Array): this {
    this.uint(value.length)
    this.#out.raw(value)
    return this
  }

  text(value: string): this {
    return this.bytes(utf8Bytes(value))
  }

  /** Writes a message of the stream: its length, then the output of `write`. */
  message(write: (into: GobWriter) => void): this {
    const inner = new GobWriter()
    write(inner)
    return this.bytes(inner.written())
  }

  written(): Uint8Array {
    return this.#out.written()
  }

  #byte(value: number): this {
    this.#out.raw(Uint8Array.of(value))
    return this
  }
}

/** The id of the predefined type `string`. */
export const gobString = 6

/** `key`, `elem` and the `type` of a field are the ids of other types. */
export type GobType =
  | Readonly<{ kind: 'map'; name: string; key: number; elem: number }>
  | Readonly<{ kind: 'struct'; name: string; fields: readonly (readonly [name: string, type: number])[] }>
  /** A type with an encoding of its own. */
  | Readonly<{ kind: 'opaque'; name: string }>

// In a struct, each field is preceded by the increase of its number, and a 0 follows the last one
const nextField = 1
const endOfStruct = 0
/** A type's description is a struct with one field set. This is that field's number for each kind. */
const fieldByKind = { struct: 3, map: 4, opaque: 5 } as const

/**
 * Writes the description of a type.
 * @param id 64 or more, because lower ids are predefined.
 */
export function defineType(out: GobWriter, id: number, type: GobType): void {
  out.message((into) => {
    // A negative id marks a description
    into.int(-id)
    into.uint(fieldByKind[type.kind])
    into.uint(nextField)
    putNameAndId(into, type.name, id)

    if (type.kind === 'map') {
      into.uint(nextField).int(type.key)
      into.uint(nextField).int(type.elem)
    }
    if (type.kind === 'struct') {
      into.uint(nextField).uint(type.fields.length)
      for (const [name, fieldType] of type.fields) putNameAndId(into, name, fieldType)
    }
    // End the struct of the kind, and then the description around it
    into.uint(endOfStruct).uint(endOfStruct)
  })
}

/** Writes a struct of a name and a type id. */
function putNameAndId(out: GobWriter, name: string, id: number): void {
  out.uint(nextField).text(name)
  out.uint(nextField).int(id)
  out.uint(endOfStruct)
}
