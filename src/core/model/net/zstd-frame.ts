// Finds the ends of Zstandard frames, without decompressing them.
import type { ByteReader } from '../../base/bytes.ts'
import { PromhiveError } from '../../base/errors.ts'

const frameMagic = 0xfd2fb528
/** The magic number of a skippable frame. The lowest four bits may have any value. */
const skippableMagic = 0x184d2a50
const runLengthBlock = 1

/**
 * Reads the next frame (RFC 8878 §3.1). Throws DECODE if it is incomplete. This is needed because Node's decompressor
 * ignores all frames but the first, and that of Node 22 accepts a truncated one.
 */
export function readZstdFrame(reader: ByteReader): Uint8Array {
  const start = reader.position
  const magic = reader.u32()
  if ((magic & ~15) === skippableMagic) reader.raw(reader.u32())
  else {
    if (magic !== frameMagic) throw new PromhiveError('DECODE', 'magic number mismatch')
    // The bits of the descriptor give the sizes of the optional fields. `reader.raw` is used to skip bytes
    const descriptor = reader.u8()
    const windowBytes = descriptor & 32 ? 0 : 1
    const dictionaryBytes = [0, 1, 2, 4][descriptor & 3]!
    const sizeBytes = [1 - windowBytes, 2, 4, 8][descriptor >> 6]!
    const checksumBytes = descriptor & 4 ? 4 : 0
    reader.raw(windowBytes + dictionaryBytes + sizeBytes)
    for (let isLast = false; !isLast;) {
      // A block's header: 1 bit for the last block, 2 bits of type, 21 bits of size. A run-length block has one byte
      const block = reader.u8() | (reader.u8() << 8) | (reader.u8() << 16)
      isLast = (block & 1) === 1
      // The next read checks the bounds
      reader.position += ((block >> 1) & 3) === runLengthBlock ? 1 : block >> 3
    }
    reader.raw(checksumBytes)
  }
  return reader.bytes.subarray(start, reader.position)
}
