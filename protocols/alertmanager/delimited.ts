// A sequence of messages, each preceded by its length as a varint:
// Alertmanager keeps its state in files and sends it in this form (Go's protodelim).
import protobuf from 'protobufjs'

/** The largest message that Go's protodelim accepts. Larger ones are read here, or all messages after them would be lost. */
export const messageBytesMax = 4 << 20

/** One message and its length. */
export type Delimited = Readonly<{
  /** The length, then the message. */
  whole: Uint8Array
  message: Uint8Array
}>

/**
 * Finds the messages without decoding them.
 * @returns the end of the last complete one; the bytes after it are an incomplete message or damaged.
 */
export function splitDelimited(bytes: Uint8Array, each: (message: Delimited) => void): number {
  const reader = new protobuf.Reader(bytes)
  let start = 0
  try {
    for (; start < bytes.length; start = reader.pos) {
      const message = reader.bytes()
      each({ whole: bytes.subarray(start, reader.pos), message })
    }
  } catch {
    // the message at `start` is incomplete or damaged
  }
  return start
}

/** Copies a message, preceded by its length, into new memory. */
export const encodeDelimited = (message: Uint8Array): Uint8Array => new Uint8Array(new protobuf.Writer().bytes(message).finish(true))
