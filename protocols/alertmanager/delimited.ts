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
 * Finds the messages without decoding them. Unlike protodelim, it accepts messages above 4 MiB, because refusing one
 * would lose all later ones too.
 * @returns the end of the last complete message; the bytes after it are an incomplete message or damaged.
 */
export function splitDelimited(bytes: Uint8Array, onMessage: (message: Delimited) => void): number {
  const reader = new protobuf.Reader(bytes)
  let start = 0
  try {
    while (start < bytes.length) {
      const message = reader.bytes()
      onMessage({ whole: bytes.subarray(start, reader.pos), message })
      start = reader.pos
    }
  } catch {
    // The message at `start` is incomplete or damaged
  }
  return start
}

/** Copies the parts of one message, preceded by its length, into new memory. */
export function encodeDelimited(...parts: readonly Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const sharesWriterMemory = true
  const prefix = new protobuf.Writer().uint32(length).finish(sharesWriterMemory)

  const whole = new Uint8Array(prefix.length + length)
  let writeOffset = 0
  for (const part of [prefix, ...parts]) {
    whole.set(part, writeOffset)
    writeOffset += part.length
  }
  return whole
}
