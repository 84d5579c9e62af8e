// Passes an ApiResponse to Fastify, as one buffer or as a stream of its parts, and compresses it.
import { pipeline, Readable } from 'node:stream'
import { constants, createDeflate, createGzip } from 'node:zlib'
import type { FastifyReply, onSendHookHandler } from 'fastify'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { compressBody, compressionLevel } from './compression.ts'
import type { ApiResponse } from './envelope.ts'
import type { Progress } from './response-memory.ts'

/** Smaller bodies are sent uncompressed, because they fit into one or two packets anyway. */
const compressBytesMin = 1_400
/**
 * Larger bodies are streamed in slices of this size, so that they are not copied and other work can run between the
 * slices.
 */
const sliceBytes = 256 << 10
const streamingZlibOptions = {
  level: compressionLevel,
  // Larger than Node's default, because in a busy process each chunk waits for a turn of the event loop
  chunkSize: 64 << 10,
  // The client can use each part of a response without waiting for the next
  flush: constants.Z_SYNC_FLUSH,
}

/**
 * Sends the response's `body`, and then its `rest`: further parts that are produced while the client reads.
 * @param progress is updated while the client reads a streamed body.
 */
export function send(reply: FastifyReply, response: ApiResponse, progress: Progress = { takenBytes: 0 }): void {
  const { status, contentType, body, rest, headers = {} } = response
  const parts = partsOf(body)
  const bytes = byteLength(parts)

  // `reply.header` would write names in lower case, and scripts search for the spelling of Go's servers.
  const { raw } = reply.code(status)
  for (const name in headers) raw.setHeader(name, headers[name]!)
  if (contentType !== '') raw.setHeader('Content-Type', contentType)
  if (status !== 204 && rest === undefined) raw.setHeader('Content-Length', bytes)

  if (bytes >= sliceBytes || rest !== undefined)
    reply.send(Readable.from(slices(parts, rest, progress), { highWaterMark: 1 }))
  else if (bytes === 0) reply.send()
  else reply.send(joined(parts))
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  // Fastify does not recognize shared memory as bytes, so a part in shared memory is copied even if it is the only one.
  const canSendAsItIs = parts.length === 1 && parts[0]!.buffer instanceof ArrayBuffer
  return canSendAsItIs ? parts[0]! : Buffer.concat(parts)
}

function partsOf(body: ApiResponse['body']): readonly Uint8Array[] {
  if (typeof body !== 'string') return body
  return body === '' ? [] : [utf8Bytes(body)]
}

export function byteLength(parts: readonly Uint8Array[]): number {
  return parts.reduce((bytes, part) => bytes + part.length, 0)
}

/** Yields the whole body in slices. A slice counts in `progress` once the stream asks for the next one. */
async function* slices(
  parts: readonly Uint8Array[],
  rest: ApiResponse['rest'],
  progress: Progress,
): AsyncGenerator<Uint8Array> {
  function* sliced(part: Uint8Array): Generator<Uint8Array> {
    for (let offset = 0; offset < part.length; offset += sliceBytes) {
      const slice = part.subarray(offset, offset + sliceBytes)
      const { length } = slice
      yield slice
      progress.takenBytes += length
    }
  }

  for (const part of parts) yield* sliced(part)

  // Short texts are collected until they fill a slice, or until bytes follow.
  let text = ''
  for await (const piece of rest ?? []) {
    if (typeof piece === 'string') {
      text += piece
      if (text.length < sliceBytes) continue
    }
    yield* sliced(utf8Bytes(text))
    text = ''
    if (typeof piece !== 'string') yield* sliced(piece)
  }
  yield* sliced(utf8Bytes(text))
}

/** Uses the first of gzip and deflate that the client lists, like Prometheus. */
export const compress: onSendHookHandler = (request, reply, payload, next) => {
  const isLarge = payload instanceof Readable || (payload instanceof Uint8Array && payload.length >= compressBytesMin)
  if (!isLarge || request.routeOptions.config.compress !== true || reply.hasHeader('Content-Encoding')) return next()

  const acceptedEncodings = (request.headers['accept-encoding'] ?? '').split(',').map((name) => name.trim())
  const encoding = acceptedEncodings.find((name) => name === 'gzip' || name === 'deflate')
  if (encoding === undefined) return next()

  reply.removeHeader('Content-Length').raw.setHeader('Content-Encoding', encoding)
  if (!(payload instanceof Readable)) return compressBody(payload, encoding, next)

  const compressor = encoding === 'gzip' ? createGzip(streamingZlibOptions) : createDeflate(streamingZlibOptions)
  // The pipeline passes errors on to the compressor, where Fastify handles them.
  pipeline(payload, compressor, () => {})
  next(null, compressor)
}
