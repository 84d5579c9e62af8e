// Decompresses zstd. Only scrapes request it, with --enable-feature=zstd-scrape.
import { constants, zstdDecompress } from 'node:zlib'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import { BodyBuffer } from '../../body-buffer.ts'
import { tooLarge } from './errors.ts'

/** Limit of the window that a sender may require: 8 MiB, as in Prometheus. */
const windowLogMax = 23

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
  into: BodyBuffer = new BodyBuffer(),
): Promise<Uint8Array<ArrayBuffer>> {
  into.clear()
  if (body.length === 0) return into.view()
  const options = { maxOutputLength: bytesMax, params: { [constants.ZSTD_d_windowLogMax]: windowLogMax } }
  try {
    const out = await new Promise<Buffer>((resolve, reject) =>
      zstdDecompress(body, options, (error, result) => (error === null ? resolve(result) : reject(error))),
    )
    into.append(out, 0, out.length)
    return into.view()
  } catch (thrown) {
    if ((thrown as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(bytesMax)
    throw new PromhiveError('UNAVAILABLE', `zstd: ${messageOf(thrown)}`, {}, thrown)
  }
}
