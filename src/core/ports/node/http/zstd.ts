// Decompresses zstd. Only scrapes request it, with --enable-feature=zstd-scrape.
import { constants, createZstdDecompress } from 'node:zlib'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { BodyBuffer } from '../../body-buffer.ts'
import type { Deadline } from './exchange.ts'
import { tooLarge } from '../net/errors.ts'

/** The base-2 logarithm of the largest window that a sender may require: 8 MiB, as in Prometheus. */
const windowLogMax = 23
const pieceBytes = 64 << 10

/** Whether a Content-Encoding is one of the supported compressions: gzip or zstd. */
export function isCompressed(encoding: string | undefined): boolean {
  return encoding !== undefined && (encoding.toLowerCase() === 'gzip' || isZstd(encoding))
}

export function isZstd(encoding: string | undefined): boolean {
  return encoding?.toLowerCase() === 'zstd'
}

/**
 * Decompresses all frames of a body into `into`, and returns a view of it. Throws TOO_LARGE if the result exceeds
 * `bytesMax`, UNAVAILABLE for invalid data, and `deadline.error` once the request has timed out or was cancelled.
 */
export async function decompressZstd(
  body: Uint8Array<ArrayBuffer>,
  bytesMax: number,
  deadline: Pick<Deadline, 'error'>,
  into: BodyBuffer = new BodyBuffer(),
): Promise<Uint8Array<ArrayBuffer>> {
  into.clear()
  // Node takes an empty input for a truncated frame
  if (body.length === 0) return into.view()
  try {
    const decompressor = createZstdDecompress({
      chunkSize: pieceBytes,
      params: { [constants.ZSTD_d_windowLogMax]: windowLogMax },
      rejectGarbageAfterEnd: true,
    })
    for await (const piece of decompressor.end(body) as AsyncIterable<Buffer>) {
      if (deadline.error !== null) throw deadline.error
      if (into.length + piece.length > bytesMax) throw tooLarge(bytesMax)
      into.append(piece, 0, piece.length)
      if (!into.accepts(into.length)) throw tooLarge(bytesMax)
    }
    return into.view()
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw thrown
    throw new PromhiveError('UNAVAILABLE', `zstd: ${messageOf(thrown)}`, {}, thrown)
  }
}
