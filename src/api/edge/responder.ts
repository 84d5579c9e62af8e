// Sends an Response over a socket: compressed if the client accepts this and it is worthwhile, with a length, without copying parts.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createDeflate, createGzip, deflate, gzip } from 'node:zlib'
import { utf8Bytes } from '../../base/bytes.ts'
import type { Progress } from './response-memory.ts'
import type { ApiResponse } from './envelope.ts'

/** Smaller bodies are sent uncompressed, because they fit into one or two packets anyway. */
const compressBytesMin = 1_400
/** Larger bodies are compressed as a stream, so that sending begins early and little memory is needed. */
const streamBytesMin = 256 << 10
/** The number of bytes that are written before a slow client has read them. */
const waitingBytesMax = 1 << 20
/** Parts with up to this total size are joined before sending. */
const joinBytesMax = 64 << 10
/** Fast compression: JSON of samples shrinks to about a tenth at any level. */
const level = 1
/** While the process is busy, each chunk waits for its turn, so chunks are larger than Node's default. */
const streaming = { level, chunkSize: 64 << 10 }

/** The first of gzip and deflate in the client's header, the same choice as in Prometheus. '' for neither. */
function encodingOf(acceptEncoding: string): 'gzip' | 'deflate' | '' {
  for (const part of acceptEncoding.split(',')) {
    const name = part.trim()
    if (name === 'gzip' || name === 'deflate') return name
  }
  return ''
}

/**
 * Sends a response with additional `headers`. Resolves when it is handed over or the client has disconnected; never rejects.
 * @returns the number of bytes of the body that were sent.
 */
export async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  answer: ApiResponse,
  compress: boolean,
  headers: Record<string, string | number> = {},
  progress: Progress = { takenBytes: 0 },
): Promise<number> {
  const parts = typeof answer.body === 'string' ? (answer.body === '' ? [] : [utf8Bytes(answer.body)]) : answer.body
  let bytes = 0
  for (const part of parts) bytes += part.length
  if (answer.headers !== undefined) Object.assign(headers, answer.headers)
  if (answer.contentType !== '') headers['Content-Type'] = answer.contentType
  const { rest } = answer
  const isWorthIt = headers['Content-Encoding'] === undefined && (bytes >= compressBytesMin || rest !== undefined)
  const encoding = compress && isWorthIt ? encodingOf(String(request.headers['accept-encoding'] ?? '')) : ''
  if (encoding === '') {
    if (answer.status !== 204 && rest === undefined) headers['Content-Length'] = bytes
    response.writeHead(answer.status, headers)
    if (bytes <= joinBytesMax && rest === undefined) {
      response.end(parts.length === 1 ? parts[0] : parts.length === 0 ? undefined : Buffer.concat(parts))
      return bytes
    }
    for (const part of parts) {
      // waits for the client, so that its progress is known
      if (!response.write(part) && response.writableLength > waitingBytesMax) await drained(response)
      progress.takenBytes += part.length
      if (response.destroyed) return progress.takenBytes
    }
    if (rest !== undefined) {
      for await (const text of rest) {
        if (!response.write(text) && response.writableLength > waitingBytesMax) await drained(response)
        bytes += Buffer.byteLength(text)
        if (response.destroyed) return bytes
      }
    }
    response.end()
    return bytes
  }
  headers['Content-Encoding'] = encoding
  if (bytes < streamBytesMin && rest === undefined) {
    const whole = parts.length === 1 ? parts[0]! : Buffer.concat(parts)
    const packed = await new Promise<Buffer>((resolve, reject) => {
      const done = (thrown: Error | null, result: Buffer): void => (thrown === null ? resolve(result) : reject(thrown))
      if (encoding === 'gzip') gzip(whole, { level }, done)
      else deflate(whole, { level }, done)
    })
    if (response.destroyed) return 0
    headers['Content-Length'] = packed.length
    response.writeHead(answer.status, headers)
    response.end(packed)
    return packed.length
  }
  response.writeHead(answer.status, headers)
  const packer = encoding === 'gzip' ? createGzip(streaming) : createDeflate(streaming)
  let sent = 0
  packer.on('data', (chunk: Buffer) => (sent += chunk.length))
  try {
    await pipeline(Readable.from(slices(parts, progress, rest)), packer, response)
  } catch {
    // the client has disconnected
  }
  return sent
}

function drained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done).off('close', done)
      resolve()
    }
    response.on('drain', done).on('close', done)
  })
}

/** Divides parts into small pieces, between which the compressor lets other work run. */
async function* slices(parts: readonly Uint8Array[], progress: Progress, rest: ApiResponse['rest']): AsyncGenerator<Uint8Array | string> {
  for (const part of parts) {
    for (let at = 0; at < part.length; at += streamBytesMin) {
      yield part.subarray(at, at + streamBytesMin)
      progress.takenBytes += streamBytesMin
    }
  }
  if (rest === undefined) return
  let text = ''
  for await (const piece of rest) {
    text += piece
    if (text.length < streamBytesMin) continue
    yield text
    text = ''
  }
  if (text !== '') yield text
}
