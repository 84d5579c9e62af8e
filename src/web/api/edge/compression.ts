// Compresses a whole response body.
//
// Node keeps a closed compressor until the next full garbage collection. The compressor refers to its buffers and its
// callback, which in turn keeps the request and the body alive. Loading a few dashboards would leave tens of megabytes
// behind, so `takeOutput` removes these references.
import { deflate, gzip, gzipSync, type ZlibOptions } from 'node:zlib'

/** Fast compression: JSON of samples shrinks to about a tenth at any level. */
export const compressionLevel = 1
/** Smaller bodies are compressed on the main thread, which takes about as long as handing them to another thread. */
const threadBytesMin = 32 << 10

export function compressBody(
  body: Uint8Array,
  encoding: 'gzip' | 'deflate',
  done: (error: Error | null, bytes?: Buffer) => void,
): void {
  if (encoding === 'gzip' && body.length < threadBytesMin)
    return done(null, takeOutput(gzipSync(body, optionsForSmall(body.length))))
  const compress = encoding === 'gzip' ? gzip : deflate
  compress(body, { level: compressionLevel, info: true }, (error, result) =>
    error === null ? done(null, takeOutput(result)) : done(error),
  )
}

/** zlib allocates and clears its tables for each body, so they should not be larger than the body. */
function optionsForSmall(bytes: number): ZlibOptions {
  // The window has 2^windowBits bytes, and the hash table 2^(memLevel + 7) entries. The output buffer is a quarter of
  // the body's size. With `info`, zlib returns the compressor too.
  const windowBits = Math.ceil(Math.log2(bytes))
  return { level: compressionLevel, windowBits, memLevel: windowBits - 8, chunkSize: bytes >> 2, info: true }
}

/**
 * Replacements for the compressor's references. Node does not document these fields; if it renames them, memory is only
 * freed later.
 */
const emptyFields = { _outBuffer: Buffer.alloc(0), buffers: null, cb: (): void => {} }

/**
 * Returns the compressed bytes, and removes the references that the compressor (`engine`) holds.
 * @param result what zlib gives with the option `info`, which its types do not describe.
 */
function takeOutput(result: unknown): Buffer {
  const { buffer, engine } = result as { buffer: Buffer; engine: object }
  Object.assign(engine, emptyFields)
  return buffer
}
