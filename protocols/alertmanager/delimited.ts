// A sequence of messages, each preceded by its length as a varint:
// Alertmanager keeps its state in files and sends it in this form (Go's protodelim).
import protobuf from 'protobufjs'

/** One message and its length. */
export type Delimited = Readonly<{
  /** The length, then the message. */
  whole: Uint8Array
  message: Uint8Array
}>

/**
 * Finds the messages without decoding them. Unlike protodelim, it accepts messages above 4 MiB, or all later ones would
 * be lost too.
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

/** Copies the parts of one message, preceded by its length, into new memory. */
export function encodeDelimited(...parts: readonly Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const prefix = new protobuf.Writer().uint32(length).finish(true)
  const whole = new Uint8Array(prefix.length + length)
  let at = 0
  for (const part of [prefix, ...parts]) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}
