// CRC-32 as in zlib, PNG and Ethernet (reflected polynomial 0xEDB88320). For files in formats of Promhive itself.
// tidy: node: only Node's function uses the processor's instructions
import { crc32 as zlibCrc32 } from 'node:zlib'

/**
 * @param crc the checksum so far (0 at the start), so that parts can be added one after the other.
 * @returns an unsigned 32-bit number.
 */
export function crc32(bytes: Uint8Array, crc = 0): number {
  return zlibCrc32(bytes, crc)
}
