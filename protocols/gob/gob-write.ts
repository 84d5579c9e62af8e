// Writes Go's encoding/gob for the few types that Go programs read from Promhive (gob-read.ts describes the format).
import { ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'

export class GobWriter {
  readonly #out = new ByteWriter(64 << 10)

  /** One byte below 128; otherwise the negated number of bytes, and then these bytes, big-endian. */
  uint(value: number): this {
    if (value < 128) return this.#byte(value)
    const bytes: number[] = []
    for (let rest = value; rest > 0; rest = Math.floor(rest / 256)) bytes.unshift(rest % 256)
    this.#byte(256 - bytes.length)
    for (const byte of bytes) this.#byte(byte)
    return this
  }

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

export type GobType =
  | Readonly<{ kind: 'map'; name: string; key: number; elem: number }>
  | Readonly<{ kind: 'struct'; name: string; fields: readonly (readonly [name: string, type: number])[] }>
  /** A type with an encoding of its own. */
  | Readonly<{ kind: 'opaque'; name: string }>

/**
 * Writes the description of a type, as a gob struct: each `uint(1)` advances to the next field, and each `uint(0)` ends
 * a struct.
 * @param id 64 or more, because lower ids are predefined.
 */
export function defineType(out: GobWriter, id: number, type: GobType): void {
  out.message((into) => {
    // A negative id marks a description. Its field 3 describes a struct, 4 a map, and 5 a type with its own encoding.
    into.int(-id).uint(type.kind === 'map' ? 4 : type.kind === 'struct' ? 3 : 5)
    into.uint(1).uint(1).text(type.name).uint(1).int(id).uint(0)
    if (type.kind === 'map') into.uint(1).int(type.key).uint(1).int(type.elem)
    if (type.kind === 'struct') {
      into.uint(1).uint(type.fields.length)
      for (const [name, field] of type.fields) into.uint(1).text(name).uint(1).int(field).uint(0)
    }
    into.uint(0).uint(0)
  })
}
