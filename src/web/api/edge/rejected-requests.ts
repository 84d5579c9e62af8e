// Handles the requests that Node's parser rejects. Go's server accepts some of them, which come from scripts and old
// clients. To accept them too, their request line and headers (the "head") are rewritten into valid HTTP
// (request-head.ts). A parser cannot continue after an error, so a second server gets the connection, beginning with
// the rewritten bytes. Valid requests never reach this code.
import type { RequestListener, ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import { allowHalfClose } from './half-close.ts'
import { RequestHead, requestLine } from './request-head.ts'
import type { EdgeClock } from './routes.ts'

/** What Node adds to a parser's error: llhttp's code, the rejected packet, and the position of the error in it. */
type Rejection = Readonly<{ code?: string; rawPacket?: Buffer; bytesParsed?: number }>
type ParserError = Error & Rejection

const { createServer } = process.getBuiltinModule('node:http')
const { Duplex } = process.getBuiltinModule('node:stream')

const rewritableCodes: ReadonlySet<string> = new Set([
  // A missing CR: after the version, after a header, and in the empty line
  'HPE_INVALID_VERSION',
  'HPE_CR_EXPECTED',
  'HPE_INVALID_HEADER_TOKEN',
  // Unencoded letters
  'HPE_INVALID_URL',
  // A repeated length
  'HPE_UNEXPECTED_CONTENT_LENGTH',
])
/** A method and the beginning of a path. */
const unfinishedRequestLine = /^[A-Z]+ \/[!-~\x80-\xff]*$/
const statusByErrorCode: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  HPE_CHUNK_EXTENSIONS_OVERFLOW: '413 Payload Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
}

export type RejectedRequestOptions = Readonly<{
  onRequest: RequestListener
  clock: EdgeClock
  headerBytesMax: number
  /** 0: no limit. */
  readTimeoutMs: number
  /** Returns the last response on a connection; null if there was no request. */
  lastResponse: (socket: object) => ServerResponse | null
  /**
   * Offers a rejected connection to the server for HTTP/2 without TLS. `rest` is the unparsed part of the packet.
   * Returns whether the connection was taken.
   */
  offerToHttp2: ((code: string, rest: Uint8Array, socket: Socket) => boolean) | undefined
}>

export function handleRejectedRequests(server: Server, options: RejectedRequestOptions): void {
  const { onRequest, clock, headerBytesMax, readTimeoutMs, lastResponse, offerToHttp2 } = options

  // This server has no port: it gets connections that the other server has accepted
  const secondServer = createServer({ maxHeaderSize: headerBytesMax }, withReadTimeout(onRequest, clock, readTimeoutMs))
  secondServer.on('clientError', ({ code = '' }: ParserError, stream) => refuse(stream, code, lastResponse(stream)))
  allowHalfClose(secondServer, clock, lastResponse)

  /**
   * Sockets that were passed to `secondServer` or to HTTP/2. `server` may still report a timeout of the rejected
   * request, which must be ignored.
   */
  const handedOver = new WeakSet<Socket>()
  server.on('clientError', ({ bytesParsed = 0, code = '', rawPacket }: ParserError, socket: Socket) => {
    if (handedOver.has(socket)) return
    const response = lastResponse(socket)

    if (rawPacket !== undefined && isRewritable({ code, rawPacket, bytesParsed }, response)) {
      handedOver.add(socket)
      readHead(socket, rawPacket, options, (request) => secondServer.emit('connection', replayStream(socket, request)))
      return
    }

    const isNewConnection = response === null
    if (rawPacket !== undefined && isNewConnection) {
      const isTaken = offerToHttp2?.(code, rawPacket.subarray(bytesParsed), socket) === true
      if (isTaken) return void handedOver.add(socket)
    }
    refuse(socket, code, response)
  })
}

/**
 * Whether rewriting may fix the error, and the packet begins with the rejected request.
 * @param previous the last response on the connection; null on a new one
 */
function isRewritable({ code, rawPacket, bytesParsed }: Required<Rejection>, previous: ServerResponse | null): boolean {
  if (!rewritableCodes.has(code)) return false
  const text = rawPacket.toString('latin1')
  const [line] = requestLine.exec(text) ?? []

  // On a new connection, the beginning of a request line is enough, because a long URL may continue in the next packet
  if (previous === null) return line !== undefined || unfinishedRequestLine.test(text)

  // On a used connection, the packet may begin with an earlier request or its body, which must not be replayed. Only an
  // invalid URL in the packet's first line proves that it does not.
  const isErrorInFirstLine = line !== undefined && bytesParsed < line.length
  return previous.writableFinished && code === 'HPE_INVALID_URL' && isErrorInFirstLine
}

/** Takes the socket from the parser, and reads the rest of the request's head. */
function readHead(
  socket: Socket,
  firstPacket: Buffer,
  options: RejectedRequestOptions,
  onRewritten: (request: Buffer) => void,
): void {
  const { clock, readTimeoutMs, headerBytesMax } = options
  const head = new RequestHead()
  const timer = readTimeoutMs === 0 ? null : clock.after(readTimeoutMs, () => fail('ERR_HTTP_REQUEST_TIMEOUT'))

  function stopReading(): void {
    timer?.cancel()
    socket.off('data', onPacket).off('end', fail)
  }
  function fail(code = ''): void {
    stopReading()
    refuse(socket, code, null)
  }
  function onPacket(packet: Buffer): void {
    const request = head.add(packet)
    if (request === 'invalid') fail()
    else if (request === 'incomplete') {
      if (head.length > headerBytesMax) fail('HPE_HEADER_OVERFLOW')
    } else {
      stopReading()
      onRewritten(request)
    }
  }

  for (const event of ['data', 'end', 'error', 'drain', 'timeout']) socket.removeAllListeners(event)
  socket.on('error', () => socket.destroy())
  socket.on('data', onPacket).on('end', fail).on('close', stopReading)
  onPacket(firstPacket)
}

/**
 * Sends the status for a parser's error, and closes the connection. An unknown or empty `code` gives 400.
 * @param response the last response on the connection; null if there was no request.
 */
function refuse(socket: InstanceType<typeof Duplex>, code: string, response: ServerResponse | null): void {
  // The client has sent more bytes after a request with `Connection: close`. That request is still valid, and its
  // response will close the connection.
  if (code === 'HPE_CLOSED_CONNECTION') return

  // Like Node's default handler: a response in progress must not be mixed with another one
  const isResponding = response !== null && response.headersSent && !response.writableFinished
  if (socket.writable && !isResponding)
    socket.write(`HTTP/1.1 ${statusByErrorCode[code] ?? '400 Bad Request'}\r\nConnection: close\r\n\r\n`)
  socket.end(() => socket.destroy())
}

/** Ends requests whose body does not arrive in time. Node does this only for servers that listen on a port. */
function withReadTimeout(onRequest: RequestListener, clock: EdgeClock, timeoutMs: number): RequestListener {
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

/** A stream over the same connection that begins with these bytes. */
function replayStream(socket: Socket, request: Buffer): InstanceType<typeof Duplex> {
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
  socket.on('close', () => stream.destroy())
  stream.push(request)
  return stream
}
