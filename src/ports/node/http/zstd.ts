// Decompresses zstd. Only scrapes request it, with --enable-feature=zstd-scrape.
import { constants, createZstdDecompress } from 'node:zlib'
import { ByteReader } from '../../../base/bytes.ts'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { BodyBuffer } from '../../body-buffer.ts'
import type { Deadline } from './exchange.ts'
import { tooLarge } from './errors.ts'

/** Limit of the window that a sender may require: 8 MiB, as in Prometheus. */
const windowLogMax = 23
const pieceBytes = 64 << 10

/** Whether a Content-Encoding is supported. */
export function isPacked(encoding: string | undefined): boolean {
  return encoding !== undefined && (encoding.toLowerCase() === 'gzip' || isZstd(encoding))
}

export function isZstd(encoding: string | undefined): boolean {
  return encoding?.toLowerCase() === 'zstd'
}

/** Like `decompress` for gzip. */
export async function decompressZstd(
  body: Uint8Array<ArrayBuffer>,
  bytesMax: number,
  deadline: Pick<Deadline, 'over'>,
  into: BodyBuffer = new BodyBuffer(),
): Promise<Uint8Array<ArrayBuffer>> {
  into.clear()
  try {
    const reader = new ByteReader(body)
    while (reader.remaining() > 0) {
      if (deadline.over !== null) throw deadline.over
      const frame = readFrame(reader)
      const decompressor = createZstdDecompress({ chunkSize: pieceBytes, params: { [constants.ZSTD_d_windowLogMax]: windowLogMax } })
      for await (const piece of decompressor.end(frame) as AsyncIterable<Buffer>) {
        if (deadline.over !== null) throw deadline.over
        if (into.length + piece.length > bytesMax) throw tooLarge(bytesMax)
        into.append(piece, 0, piece.length)
        if (!into.accepts(into.length)) throw tooLarge(bytesMax)
      }
    }
    return into.view()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.code !== 'DECODE') throw thrown
    throw new PromhiveError('UNAVAILABLE', `zstd: ${messageOf(thrown)}`, {}, thrown)
  }
}

const frameMagic = 0xfd2fb528
/** Its lowest four bits may have any value. */
const skippableMagic = 0x184d2a50
const runLengthBlock = 1

/**
 * The next frame (RFC 8878 §3.1). Throws if it is incomplete. Node's decompressor ignores all frames but the first, and that of Node 22
 * accepts a truncated one.
 */
function readFrame(reader: ByteReader): Uint8Array {
  const start = reader.position
  const magic = reader.u32()
  if ((magic & ~15) === skippableMagic) reader.raw(reader.u32())
  else {
    if (magic !== frameMagic) throw new Error('magic number mismatch')
    const descriptor = reader.u8()
    const windowBytes = descriptor & 32 ? 0 : 1
    const dictionaryBytes = [0, 1, 2, 4][descriptor & 3]!
    const sizeBytes = [1 - windowBytes, 2, 4, 8][descriptor >> 6]!
    const checksumBytes = descriptor & 4 ? 4 : 0
    reader.raw(windowBytes + dictionaryBytes + sizeBytes)
    for (let isLast = false; !isLast;) {
      const block = reader.u8() | (reader.u8() << 8) | (reader.u8() << 16)
      isLast = (block & 1) === 1
      // The next read checks the bounds
      reader.position += ((block >> 1) & 3) === runLengthBlock ? 1 : block >> 3
    }
    reader.raw(checksumBytes)
  }
  return reader.bytes.subarray(start, reader.position)
}
