// CRC-32C (Castagnoli). Records of the log, chunks, sections of indexes, and tombstone files have such a checksum.
// tidy: node: a checksum depends only on its arguments
import * as zlib from 'node:zlib'

declare module 'node:zlib' {
  /** Node has this function, but `@types/node` lacks it. */
  function crc32c(data: NodeJS.ArrayBufferView, value?: number): number
}

/**
 * @param crc the checksum so far (0 at the start), so that parts can be added one after the other.
 * @returns an unsigned 32-bit number.
 */
export function crc32c(bytes: Uint8Array | DataView, start = 0, end = bytes.byteLength, crc = 0): number {
  // The range may come from a damaged file, and must then give a mismatch instead of an exception
  const length = Math.min(end, bytes.byteLength) - start
  return length > 0 ? zlib.crc32c(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length), crc) : crc
}
