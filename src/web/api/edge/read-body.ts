// Reads bodies of requests from the socket into reusable buffers.
import type { IncomingMessage } from 'node:http'
import { createGunzip, createZstdDecompress } from 'node:zlib'
import { threadCaches } from '../../../core/base/memory/thread-caches.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { freeColumn as freeAtOnce } from '../../../core/base/short-lived-columns.ts'
import { smallBytesMax, type RequestMemory } from './request-memory.ts'

/** A request, and its reservation in the memory that all requests share. */
export type BodySource = Readonly<{ raw: IncomingMessage; memory: RequestMemory }>
/** `bytes` must not be used after `release`, which lets another request reuse their buffer. */
export type Body = Readonly<{ bytes: Uint8Array; release: () => void }>

/** Reusable buffers for bodies that arrive in several chunks. A request uses one only while its body arrives. */
const spareBuffers: Buffer[] = []
/** The number of buffers that are kept. */
const spareBuffersMax = 16
/** The size of the largest buffer that is kept. `threadCaches.spareBytesMax` limits all of them together. */
const spareBytesMax = 4 << 20
const bufferBytesMin = 64 << 10
const releaseNothing = (): void => {}

/**
 * Returns the whole body in one piece, or null if it exceeds `bytesMax`; the rest of such a body is discarded.
 * A single chunk is returned without a copy. Several are copied into a reusable buffer, which `release` gives back.
 * Memory is reserved as the body arrives, so that a client cannot take it by only announcing a large body.
 * Rejects if the client disconnects, and with MemoryRefusal.
 */
export async function readBody(source: BodySource, bytesMax: number): Promise<Body | null> {
  const { raw, memory } = source
  // NaN if the client announces no length, so that all comparisons with it are false
  const announcedBytes = Number(raw.headers['content-length'] ?? NaN)
  const dropRemainingChunks = (): void => void raw.on('data', (chunk: Buffer) => dropChunk(chunk, source))
  if (announcedBytes > bytesMax) return null
  // Throws if a body of this size could never fit. It reserves nothing yet
  if (announcedBytes > 0) memory.expect(announcedBytes)
  if (raw.aborted) throw clientGone(0)
  if (raw.readableEnded) return { bytes: Buffer.alloc(0), release: releaseNothing }

  return new Promise((resolve, reject) => {
    let firstChunk: Buffer | null = null
    // Null until a second chunk arrives
    let buffer: Buffer | null = null
    let length = 0

    const settle = (outcome: Body | null): void => {
      raw.off('data', onData).off('end', onEnd).off('error', onAbort).off('close', onAbort)
      resolve(outcome)
    }

    const onData = (chunk: Buffer): void => {
      if (length + chunk.length > bytesMax) {
        if (buffer !== null) releaseBuffer(buffer)
        dropRemainingChunks()
        settle(null)
        return
      }

      try {
        // Without an announced length, the buffer grows by doubling, so it may take twice the size of the body
        memory.reserveBody(announcedBytes > 0 ? chunk.length : 2 * chunk.length)
      } catch (refusal) {
        dropRemainingChunks()
        return fail(refusal)
      }

      if (firstChunk === null) firstChunk = chunk
      else {
        if (buffer === null) {
          buffer = takeBuffer(announcedBytes > 0 ? announcedBytes : (length + chunk.length) * 2)
          buffer.set(firstChunk, 0)
        }
        if (buffer.length < length + chunk.length) {
          const larger = takeBuffer(Math.max(buffer.length * 2, length + chunk.length))
          larger.set(buffer.subarray(0, length), 0)
          releaseBuffer(buffer)
          buffer = larger
        }
        buffer.set(chunk, length)
      }
      length += chunk.length

      // All chunks after the first have been copied into `buffer`, so their own memory is no longer needed
      const isLargeBody = announcedBytes > smallBytesMax || length > smallBytesMax
      if (chunk !== firstChunk && isLargeBody) dropChunk(chunk, source)
    }

    const onEnd = (): void => {
      // Node also ends an HTTP/2 request whose stream is reset with NO_ERROR in the middle of the body.
      if (raw.aborted) return onAbort()
      const filledBuffer = buffer
      if (filledBuffer !== null)
        settle({ bytes: filledBuffer.subarray(0, length), release: () => releaseBuffer(filledBuffer) })
      else settle({ bytes: firstChunk ?? Buffer.alloc(0), release: releaseNothing })
    }

    const onAbort = (): void => fail(clientGone(length))
    const fail = (thrown: unknown): void => {
      raw.off('data', onData).off('end', onEnd).off('error', onAbort).off('close', onAbort)
      if (buffer !== null) releaseBuffer(buffer)
      reject(thrown)
    }

    raw.on('data', onData).on('end', onEnd).on('error', onAbort).on('close', onAbort)
  })
}

/**
 * Frees a chunk of a large body at once. If the chunks waited for a garbage collection, the allocator would keep their
 * memory afterwards. Chunks of HTTP/2 are views of their session's buffer, so they can only be counted as garbage.
 */
function dropChunk(chunk: Buffer, { raw, memory }: BodySource): void {
  const ownsItsMemory = raw.httpVersionMajor === 1 && chunk.length === chunk.buffer.byteLength
  if (ownsItsMemory) freeAtOnce(chunk)
  else memory.discard(chunk.length)
}

const clientGone = (bytes: number): PromhiveError =>
  new PromhiveError('QUERY_CANCELED', 'cannot read the request body: the client has gone', { bytes })

/** Returns a spare or new buffer of at least this size. */
function takeBuffer(size: number): Buffer {
  for (let i = spareBuffers.length - 1; i >= 0; i--) {
    if (spareBuffers[i]!.length >= size) return spareBuffers.splice(i, 1)[0]!
  }
  let capacity = bufferBytesMin
  while (capacity < size) capacity *= 2
  return Buffer.allocUnsafeSlow(capacity)
}

/** Keeps a buffer as a spare one, or frees its memory. */
function releaseBuffer(buffer: Buffer): void {
  const totalBytes = spareBuffers.reduce((sum, { length }) => sum + length, buffer.length)
  const hasRoom = spareBuffers.length < spareBuffersMax && totalBytes <= threadCaches.spareBytesMax
  if (hasRoom && buffer.length <= spareBytesMax) spareBuffers.push(buffer)
  else freeAtOnce(buffer)
}

/**
 * Decompresses outside the main thread, and stops as soon as the limit is exceeded. Throws DECODE, TOO_LARGE or
 * MemoryRefusal.
 */
export async function decompress(
  encoding: 'gzip' | 'zstd',
  bytes: Uint8Array,
  bytesMax: number,
  memory: RequestMemory,
): Promise<Uint8Array> {
  // Node takes an empty input for a truncated frame
  if (encoding === 'zstd' && bytes.length === 0) return bytes

  const parts: Buffer[] = []
  let length = 0
  await new Promise((resolve, reject) => {
    const stream = encoding === 'gzip' ? createGunzip() : createZstdDecompress({ rejectGarbageAfterEnd: true })
    stream.on('data', (part: Buffer) => {
      length += part.length
      parts.push(part)
      try {
        if (length > bytesMax)
          throw new PromhiveError('TOO_LARGE', `${encoding}: more than ${bytesMax} bytes after decompression`, {
            bytesMax,
          })
        // For the part, and for its copy in the result
        memory.reserve(2 * part.length)
      } catch (thrown) {
        stream.destroy()
        reject(thrown)
      }
    })
    stream.on('end', resolve)
    stream.on('error', (thrown) =>
      reject(new PromhiveError('DECODE', `${encoding}: ${thrown.message}`, { bytes: bytes.length }, thrown)),
    )
    stream.end(bytes)
  })
  return Buffer.concat(parts)
}
