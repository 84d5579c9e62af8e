// Accepts requests whose lines end with LF alone, from scripts and old clients. Go's server accepts them, Node's parser rejects them.
// Only a connection that begins with such a request has a cost: the parser returns the rejected bytes, the head of the request is written
// again with CRLF, and the connection is served a second time. The connection ends after the response, so that bytes after the request
// can't be interpreted as another request.
import type { RequestListener, ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import type { EdgeClock } from './routes.ts'

type ParserError = Error & Readonly<{ code?: string; rawPacket?: Buffer; bytesParsed?: number }>

const { createServer } = process.getBuiltinModule('node:http')
const { Duplex } = process.getBuiltinModule('node:stream')

/** The parser's error codes for a missing CR: after the version, after a header, and in the empty line. */
const bareLineCodes: ReadonlySet<string> = new Set(['HPE_INVALID_VERSION', 'HPE_CR_EXPECTED', 'HPE_INVALID_HEADER_TOKEN'])
const badStatus: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  HPE_CHUNK_EXTENSIONS_OVERFLOW: '413 Payload Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
}

/**
 * @param lastResponse returns the last response on this connection; null if there was no request.
 * @param takeOther tries to serve a connection that the parser rejected for another reason; `rest` is not parsed yet.
 */
export function takeBareLines(
  server: Server,
  onRequest: RequestListener,
  lastResponse: (socket: object) => ServerResponse | null,
  takeOther: (code: string, rest: Uint8Array, socket: Socket) => boolean = () => false,
): void {
  // this server has no port: it gets connections that the other server has accepted
  const second = createServer(onRequest)
  /** Sockets that the second server serves. The first one still has a timer for the rejected request. */
  const handedOver = new WeakSet<Socket>()
  server.on('clientError', (thrown: ParserError, socket: Socket) => {
    if (handedOver.has(socket)) return
    const { bytesParsed = 0, code = '', rawPacket } = thrown
    const response = lastResponse(socket)
    const isFirst = rawPacket !== undefined && response === null
    const request = isFirst && bareLineCodes.has(code) ? withWholeLines(rawPacket) : null
    if (request !== null) second.emit('connection', servedAgain(socket, request))
    if (request !== null || (isFirst && takeOther(code, rawPacket.subarray(bytesParsed), socket))) {
      handedOver.add(socket)
      return
    }
    // like Node's default handler: a response in progress must not be mixed with another one
    if (socket.writable && (response === null || response.writableFinished || !response.headersSent))
      socket.write(`HTTP/1.1 ${badStatus[code] ?? '400 Bad Request'}\r\nConnection: close\r\n\r\n`)
    socket.destroySoon()
  })
}

/** Ends requests whose body does not arrive in time. Node does this only for servers that listen on a port. */
export function withReadTimeout(onRequest: RequestListener, clock: EdgeClock, timeoutMs: number): RequestListener {
  if (timeoutMs === 0) return onRequest
  return (request, response) => {
    const { socket } = request
    const timer = clock.after(timeoutMs, () => {
      if (request.complete) return
      if (!response.headersSent) socket.write('HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n')
      socket.destroy()
    })
    socket.once('close', () => timer.cancel())
    onRequest(request, response)
  }
}

/** Returns the request with CRLF line ends; null if its head is incomplete, or already has them. */
function withWholeLines(packet: Buffer): Buffer | null {
  const text = packet.toString('latin1')
  const end = /\n\r?\n/.exec(text)
  if (end === null) return null
  const head = text.slice(0, end.index).replace(/\r$/, '')
  const lines = head.split(/\r?\n/)
  if (!/^[A-Z]+ \S+ HTTP\/1\.[01]$/.test(lines[0]!) || lines.some((line) => line.includes('\r'))) return null
  const kept = lines.filter((line) => !/^connection[ \t]*:/i.test(line))
  return Buffer.concat([
    Buffer.from(`${kept.join('\r\n')}\r\nConnection: close\r\n\r\n`, 'latin1'),
    packet.subarray(end.index + end[0].length),
  ])
}

/** A stream over the same connection that begins with these bytes. */
function servedAgain(socket: Socket, request: Buffer): InstanceType<typeof Duplex> {
  // the rejecting parser must not receive further bytes
  for (const event of ['data', 'end', 'error', 'drain']) socket.removeAllListeners(event)
  const stream = new Duplex({
    read: () => void socket.resume(),
    write: (chunk: Buffer, _encoding, done) => void socket.write(chunk, done),
    final: (done) => void socket.end(done),
    destroy: (thrown, done) => {
      socket.destroy()
      done(thrown)
    },
  })
  for (const name of ['remoteAddress', 'remotePort', 'localPort', 'encrypted'] as const)
    Object.defineProperty(stream, name, { value: (socket as unknown as Record<string, unknown>)[name] })
  socket.on('data', (chunk: Buffer) => {
    if (!stream.push(chunk)) socket.pause()
  })
  socket.on('end', () => stream.push(null))
  socket.on('error', () => stream.destroy())
  socket.on('close', () => stream.destroy())
  stream.push(request)
  return stream
}
