// Finds the ends of Zstandard frames, without decompressing them.
import type { ByteReader } from '../../base/bytes.ts'
import { PromhiveError } from '../../base/errors.ts'

const frameMagic = 0xfd2fb528
/** The magic number of a skippable frame. The lowest four bits may have any value. */
const skippableMagic = 0x184d2a50
/** The type of a block that has one byte, which is repeated. */
const runLengthBlock = 1

/**
 * Reads the next frame (RFC 8878 §3.1). Throws DECODE if it is incomplete. This is needed because Node's decompressor
 * ignores all frames but the first, and that of Node 22 accepts a truncated one.
 */
export function readZstdFrame(reader: ByteReader): Uint8Array {
  const start = reader.position
  const magic = reader.u32()
  if ((magic & ~0xf) === skippableMagic) skip(reader, reader.u32())
  else if (magic === frameMagic) skipFrameAfterMagic(reader)
  else throw new PromhiveError('DECODE', 'magic number mismatch')
  return reader.bytes.subarray(start, reader.position)
}

function skipFrameAfterMagic(reader: ByteReader): void {
  // The bits of the descriptor say which optional fields the frame has
  const descriptor = reader.u8()
  const dictionaryIdFlag = descriptor & 0b11
  const hasChecksum = (descriptor & 0b100) !== 0
  const isSingleSegment = (descriptor & 0b10_0000) !== 0
  const contentSizeFlag = descriptor >> 6

  const windowBytes = isSingleSegment ? 0 : 1
  const dictionaryIdBytes = [0, 1, 2, 4][dictionaryIdFlag]!
  const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][contentSizeFlag]!
  skip(reader, windowBytes + dictionaryIdBytes + contentSizeBytes)

  let isLastBlock = false
  while (!isLastBlock) {
    // A block's header: 1 bit for the last block, 2 bits of type, 21 bits of size
    const header = reader.u8() | (reader.u8() << 8) | (reader.u8() << 16)
    isLastBlock = (header & 1) === 1
    const type = (header >> 1) & 0b11
    const size = header >> 3
    // The next read or skip checks the bounds
    reader.position += type === runLengthBlock ? 1 : size
  }

  const checksumBytes = hasChecksum ? 4 : 0
  skip(reader, checksumBytes)
}

function skip(reader: ByteReader, bytes: number): void {
  reader.need(bytes)
  reader.position += bytes
}
