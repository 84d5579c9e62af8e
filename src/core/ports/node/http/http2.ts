// A connection with HTTP/2, which handles many requests at once.
//
//   usable ──a minute without data | a request timed out, and no data came meanwhile──▶ pinged ───ack────▶ usable
//                                                                           └──15 s──▶ closed, with all its requests
//
// If a connection is dead (because a firewall dropped it, or the machine disappeared), writes succeed and no data
// arrives. Without pings, all requests would wait until the kernel gives up.
//
// An exchange is a request with its deadline and the callbacks for its result. `deadline.error` is null until the time
// is over or the caller cancels.
import type { ClientHttp2Session, ClientHttp2Stream, OutgoingHttpHeaders } from 'node:http2'
import type { TLSSocket } from 'node:tls'
import { BodyBuffer } from '../../body-buffer.ts'
import { contentLength, firstReservationBytesMax, headerText, noHeaders } from './response-parser.ts'
import type { Route } from './connect.ts'
import { EofError, tooLarge } from '../net/errors.ts'
import { ReadPacer } from '../net/read-pacer.ts'
import { compressedBodyMemory, ExchangeError, isConnectionClosed, noStatus, type Exchange } from './exchange.ts'
import { isCompressed } from './zstd.ts'

/** After this time without data, a ping is sent. As in Prometheus: ReadIdleTimeout of Go's HTTP/2 client. */
const silenceMsMax = 60_000
/** How long the answer to a ping may take: Go's PingTimeout. */
const pingMsMax = 15_000
/** How long a connection without requests is kept. */
const idleMsMax = 300_000
const idleCheckEveryMs = 5_000
/** Applies until the server has announced its own limit of simultaneous requests. */
const defaultStreamsMax = 100
/** Number of bytes that the other side may send before they are processed. Larger than most bodies. */
const windowBytes = 4 << 20
/**
 * Node counts unsent request bodies as memory of the session, and resets streams while that exceeds 10 MB. Callers
 * limit their bodies, and the window and the header limit bound what is received.
 */
const sessionMegabytesMax = 1 << 16
/** Stream ids are never reused. At a thousand requests a second, they last for 12 days. */
const lastStreamId = 2 ** 31 - 1
/** Error codes of RST_STREAM. `refused`: the server has not processed the request. */
const resetCodes = { noError: 0, refused: 7, cancel: 8 } as const
/** Headers of HTTP/1.1 that concern the connection. */
const hopByHopHeaders: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'transfer-encoding',
  'upgrade',
  'http2-settings',
])

/** The pool of the connection; see pool.ts. */
export interface Http2Owner {
  /** Called when a connection begins its first request, finishes its last one, or is closed. */
  onStateChange(connection: Http2Connection, state: 'busy' | 'idle' | 'ended'): void
  /** Sends a request again on any connection. */
  retry(exchange: Exchange): void
}

export class Http2Connection {
  readonly route: Route
  readonly #pool: Http2Owner
  readonly #socket: TLSSocket
  readonly #pacer: ReadPacer
  readonly #session: ClientHttp2Session
  readonly #idleCheckTimer: NodeJS.Timeout
  readonly #streams = new Set<RequestStream>()
  /** Number of bytes that the socket had read at the last check, and time of the last change. */
  #bytesRead = 0
  #lastReadMs = performance.now()
  #idleSinceMs = performance.now()
  #pingTimer: NodeJS.Timeout | null = null
  /** Whether the connection takes no new requests. */
  #isDraining = false
  #hasEnded = false

  constructor(pool: Http2Owner, route: Route, socket: TLSSocket) {
    this.#pool = pool
    this.route = route
    this.#socket = socket
    this.#pacer = new ReadPacer(socket)
    const http2 = process.getBuiltinModule('node:http2')
    const options = {
      createConnection: () => socket,
      maxSessionMemory: sessionMegabytesMax,
      maxHeaderListPairs: 10_000,
      strictSingleValueFields: false, // configured headers are sent unchanged
      settings: { enablePush: false, initialWindowSize: windowBytes, maxHeaderListSize: 10 << 20 },
    }
    // The URL is a placeholder: the socket is already connected, and each request names its host
    const session = http2.connect('https://connected', options)
    this.#session = session
    session.on('connect', () => {
      if (!session.destroyed) session.setLocalWindowSize(windowBytes)
    })
    session.on('goaway', () => (this.#isDraining = true))
    session.on('error', (error: Error) => this.#end(error))
    session.on('close', () => this.#end(new EofError()))
    this.#idleCheckTimer = setInterval(() => this.#checkIdle(), idleCheckEveryMs).unref()
  }

  get usable(): boolean {
    const { closed, destroyed, remoteSettings } = this.#session
    return (
      !this.#isDraining &&
      this.#pingTimer === null &&
      !closed &&
      !destroyed &&
      this.#streams.size < (remoteSettings.maxConcurrentStreams ?? defaultStreamsMax)
    )
  }

  start(exchange: Exchange): void {
    this.#updateLastRead()
    let stream: ClientHttp2Stream
    try {
      stream = this.#open(exchange)
    } catch (thrown) {
      exchange.deadline.onError = null
      if (this.#streams.size === 0) this.#pool.onStateChange(this, 'idle')
      return exchange.reject(thrown as Error)
    }

    if (this.#streams.size === 0) {
      this.#session.ref()
      this.#pool.onStateChange(this, 'busy')
    }
    if (stream.id === lastStreamId) this.#isDraining = true

    const startedMs = performance.now()
    const request = new RequestStream(exchange, stream, (outcome) => {
      this.#streams.delete(request)
      this.#idleSinceMs = performance.now()
      this.#updateLastRead()
      if (outcome === 'expired' && this.#lastReadMs <= startedMs) this.#ping()
      if (this.#streams.size === 0 && !this.#session.destroyed) {
        this.#session.unref()
        this.#pool.onStateChange(this, 'idle')
      }
      if (outcome === 'refused') this.#pool.retry(exchange)
    })
    this.#streams.add(request)
    stream.on('data', () => this.#pacer.count(1))
    if (exchange.request.body !== undefined) stream.end(exchange.request.body)
  }

  /** Finishes running requests, and accepts no more. */
  close(): void {
    this.#isDraining = true
    this.#session.close()
  }

  #open(exchange: Exchange): ClientHttp2Stream {
    return this.#session.request(http2Headers(exchange), { endStream: exchange.request.body === undefined })
  }

  /** Sets `#lastReadMs` to now if data has arrived since the last call. */
  #updateLastRead(): void {
    const { bytesRead } = this.#socket
    if (bytesRead === this.#bytesRead) return
    this.#bytesRead = bytesRead
    this.#lastReadMs = performance.now()
  }

  #checkIdle(): void {
    this.#updateLastRead()
    const nowMs = performance.now()
    if (this.#streams.size === 0 && nowMs - this.#idleSinceMs >= idleMsMax) this.close()
    else if (nowMs - this.#lastReadMs >= silenceMsMax) this.#ping()
  }

  #ping(): void {
    if (this.#pingTimer !== null || this.#session.destroyed) return
    this.#pingTimer = setTimeout(() => this.#end(new Error('http2: client connection lost')), pingMsMax).unref()
    this.#session.ping((error) => {
      if (error !== null || this.#pingTimer === null) return
      clearTimeout(this.#pingTimer)
      this.#pingTimer = null
    })
  }

  #end(reason: Error): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    clearInterval(this.#idleCheckTimer)
    if (this.#pingTimer !== null) clearTimeout(this.#pingTimer)
    this.#isDraining = true
    for (const request of this.#streams) request.fail(reason)
    this.#session.destroy()
    this.#socket.destroy()
    this.#pool.onStateChange(this, 'ended')
  }
}

/** `expired`: timed out or was cancelled. `refused`: got no response, and is sent again. */
type Outcome = 'done' | 'failed' | 'expired' | 'refused'

/** One request on an HTTP/2 connection. */
class RequestStream {
  readonly #exchange: Exchange
  readonly #stream: ClientHttp2Stream
  readonly #onOutcome: (outcome: Outcome) => void
  #status = noStatus
  readonly #headers = noHeaders()
  #body: BodyBuffer
  /** Set if the body is compressed. It is then the same pooled buffer as `#body`, and must be freed. */
  #compressed: BodyBuffer | undefined
  #isSettled = false
  #hasSeenEndStream = false

  constructor(exchange: Exchange, stream: ClientHttp2Stream, onOutcome: (outcome: Outcome) => void) {
    this.#exchange = exchange
    this.#stream = stream
    this.#onOutcome = onOutcome
    this.#body = exchange.into ?? new BodyBuffer()
    exchange.connection = this
    onEndStream(stream, () => (this.#hasSeenEndStream = true))
    stream.on('response', (headers, _, rawHeaders?: unknown) =>
      this.#guarded(() => this.#readHeaders(headers, rawHeaders)),
    )
    stream.on('data', (bytes: Buffer) => this.#guarded(() => this.#appendToBody(bytes)))
    stream.on('trailers', (headers) => this.#addTrailers(headers))
    stream.on('end', () => this.#finish())
    stream.on('error', (error) => this.fail(error))
    stream.on('close', () => this.fail(this.#status === noStatus ? new EofError() : new Error('unexpected EOF')))
  }

  fail(reason: Error): void {
    if (this.#isSettled) return
    const { deadline, reject, repeatable } = this.#exchange
    const hasResponseBegun = this.#status !== noStatus
    const isRefused = this.#stream.rstCode === resetCodes.refused || (repeatable && isConnectionClosed(reason))
    const mayRetry = !hasResponseBegun && deadline.error === null && !this.#exchange.wasRetried

    this.#settle()
    this.#compressed?.free()
    this.#body.clear()
    this.#stream.close(resetCodes.cancel)

    if (isRefused && mayRetry) {
      this.#exchange.wasRetried = true
      return this.#onOutcome('refused')
    }
    deadline.onError = null
    this.#onOutcome(deadline.error === reason ? 'expired' : 'failed')
    reject(deadline.error === reason && !hasResponseBegun ? reason : new ExchangeError(reason, this.#status))
  }

  /**
   * Handles an event of a running request. An exception fails the request, because in a listener it would end the
   * process.
   */
  #guarded(handle: () => void): void {
    if (this.#isSettled) return
    try {
      handle()
    } catch (thrown) {
      this.fail(thrown as Error)
    }
  }

  #readHeaders(headers: Readonly<Record<string, unknown>>, rawHeaders: unknown): void {
    this.#status = Number(headers[':status'])
    // Uses the raw headers, to find the first value of a repeated one
    const namesAndValues = Array.isArray(rawHeaders)
      ? (rawHeaders as string[])
      : Object.entries(headers).flatMap(([name, value]) => [name, String(value)])
    for (let i = 0; i < namesAndValues.length; i += 2) {
      const name = namesAndValues[i]!
      if (!name.startsWith(':') && this.#headers[name] === undefined)
        this.#headers[name] = headerText(String(namesAndValues[i + 1]))
    }
    this.#body.onHead?.({
      status: this.#status,
      httpVersion: 2,
      headers: this.#headers,
      valuesOf: (name) => [headers[name] ?? []].flat().map((value) => headerText(String(value))),
    })

    const { bytesMax } = this.#exchange
    const lengthHeader = this.#headers['content-length']
    const announcedBytes = lengthHeader === undefined ? null : contentLength([lengthHeader])
    if (announcedBytes !== null && announcedBytes > bytesMax) return this.fail(tooLarge(bytesMax))
    if (isCompressed(this.#headers['content-encoding']) && !this.#body.takesCompressed) {
      this.#body = compressedBodyMemory.buffer()
      this.#compressed = this.#body
    }
    if (announcedBytes !== null && announcedBytes > 0)
      this.#body.reserve(Math.min(announcedBytes, firstReservationBytesMax))
  }

  /** Headers after the body are added to those before it. */
  #addTrailers(headers: Readonly<Record<string, unknown>>): void {
    for (const name in headers) if (!name.startsWith(':')) this.#headers[name] ??= headerText(String(headers[name]))
  }

  #appendToBody(bytes: Buffer): void {
    const { bytesMax } = this.#exchange
    if (this.#body.length + bytes.length > bytesMax) return this.fail(tooLarge(bytesMax))
    this.#body.append(bytes, 0, bytes.length)
    if (this.#exchange.into?.accepts(this.#body.length) === false) this.fail(tooLarge(this.#body.length))
  }

  #finish(): void {
    if (this.#isSettled || this.#status === noStatus) return
    if (!this.#hasSeenEndStream) {
      // With another code, an error or close event follows
      if (this.#stream.rstCode === resetCodes.noError) this.fail(new Error('unexpected EOF'))
      return
    }

    const { deadline, resolve } = this.#exchange
    this.#settle()
    // A server that responds early may never read the rest of the request, which would occupy the stream forever
    if (this.#stream.writableLength > 0) this.#stream.close(resetCodes.cancel)
    deadline.onError = null
    this.#onOutcome('done')
    const response = { status: this.#status, headers: this.#headers, body: this.#body.view() }
    resolve(this.#compressed === undefined ? response : { ...response, compressed: this.#compressed })
  }

  #settle(): void {
    this.#isSettled = true
    this.#exchange.connection = null
  }
}

/**
 * Calls `listener` when a frame with END_STREAM arrives. Node has no event for this: it emits `end` for
 * RST_STREAM(NO_ERROR) too, which may cut a body anywhere. Only END_STREAM ends the readable side before the stream is
 * closed.
 */
function onEndStream(stream: ClientHttp2Stream, listener: () => void): void {
  const push = stream.push.bind(stream)
  stream.push = (chunk: unknown) => {
    if (chunk === null && !stream.closed) listener()
    return push(chunk)
  }
}

function http2Headers(exchange: Exchange): OutgoingHttpHeaders {
  const { request } = exchange
  const headers: Record<string, string | string[]> = {
    ':method': request.method,
    ':path': request.target,
    ':scheme': exchange.route.layers?.tls === null ? 'http' : 'https',
    ':authority': request.host,
  }
  for (let i = 0; i < request.headers.length; i += 2) {
    const name = request.headers[i]!.toLowerCase()
    const value = request.headers[i + 1]!
    // gRPC requires this header, which announces support for trailers
    const announcesTrailers = name === 'te' && value === 'trailers'
    if (hopByHopHeaders.has(name) && !announcesTrailers) continue
    const earlierValue = headers[name]
    headers[name] = earlierValue === undefined ? value : [earlierValue, value].flat()
  }
  if (request.body !== undefined) headers['content-length'] = String(request.body.length)
  return headers
}
