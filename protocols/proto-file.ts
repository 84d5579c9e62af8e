// Protobuf messages for paths that are not hot: protobufjs encodes and decodes them from their definitions. It makes an
// object for each message and each 64-bit number, so code that handles samples uses remote/protobuf.ts instead.
import protobuf, { type Root } from 'protobufjs'
import { messageOf, PromhiveError } from '../src/core/base/errors.ts'

/** A decoded 64-bit integer. */
export type Int64 = Readonly<{ toBigInt(): bigint }>

export type MessageType<Decoded> = Readonly<{
  /**
   * Field names are in camel case. A 64-bit integer may be a number, a bigint or a string. The result has its own
   * memory.
   */
  encode: (message: object) => Uint8Array
  /**
   * Missing fields have their defaults, which is null for messages. Bytes are views of the input, and so are the
   * unknown fields in `$unknowns`. @throws PromhiveError DECODE
   */
  decode: (bytes: Uint8Array) => Decoded
}>

/** Like proto3, but invalid UTF-8 is read as U+FFFD: older programs have stored such strings. */
const header = 'edition = "2023"; option features.field_presence = IMPLICIT; option features.utf8_validation = NONE;'

/** protobufjs would write a lone surrogate as invalid UTF-8, for which Go rejects the whole message. */
class WellFormedWriter extends protobuf.Writer {
  override string(value: string): protobuf.Writer {
    return super.string(value.toWellFormed())
  }
}

/**
 * Returns a function that gives the encoder and decoder of a message by its name.
 * @param definitions messages and enums in the syntax of a .proto file. They are parsed on first use, not at the start.
 */
export function protoFile(definitions: string): <Decoded = never>(name: string) => MessageType<Decoded> {
  let root: Root | null = null
  const lookUpType = (name: string): protobuf.Type => {
    root ??= protobuf.parse(header + definitions).root.resolveAll().root
    return root.lookupType(name)
  }

  return <Decoded>(name: string) => {
    let cachedType: protobuf.Type | null = null
    const type = (): protobuf.Type => {
      cachedType ??= lookUpType(name)
      return cachedType
    }

    return {
      encode(message) {
        const writer = type().encode(type().fromObject(message), new WellFormedWriter())
        // `finish` need not copy the bytes, because the constructor does
        const sharesWriterMemory = true
        return new Uint8Array(writer.finish(sharesWriterMemory))
      },
      decode(bytes) {
        const reader = new protobuf.Reader(bytes)
        reader.discardUnknown = false
        try {
          return type().decode(reader) as Decoded
        } catch (thrown) {
          throw new PromhiveError('DECODE', `proto: ${messageOf(thrown)}`, { offset: reader.pos }, thrown)
        }
      },
    }
  }
}
