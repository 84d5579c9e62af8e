// A connection with HTTP/1.1, which handles one request at a time. Most requests of a monitoring server use it.
//
// All plain sockets of the process read into the same buffer, and the data is processed before the next read.
// So a scrape allocates neither buffers nor streams, and its body is written directly into the memory that the caller
// provides.
//
// An exchange is a request with its deadline and the callbacks for its result. `deadline.error` is null until the time
// is over or the caller cancels. A reader parses one response, and `hasHead` once it has the status and headers. It
// reads a compressed body into the pooled buffer `compressed`, which must be freed.
import type * as net from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { ConnectionLimits } from '../../../model/http-options.ts'
import { BodyBuffer } from '../../body-buffer.ts'
import { ResponseReader } from './response-parser.ts'
import { connect, reset, type Route } from './connect.ts'
import type { Dial } from './counts.ts'
import {
  compressedBodyMemory,
  ExchangeError,
  isConnectionClosed,
  noStatus,
  type Exchange,
  type RawResponse,
} from './exchange.ts'
import { EofError } from '../net/errors.ts'
import { ReadPacer } from '../net/read-pacer.ts'

/** How long idle connections are kept, as in Prometheus: longer than any usual scrape interval. */
const idleMsMax = 300_000
/** Longer than usual scrape timeouts, so that the request's own deadline comes first. */
const connectTimeoutMs = 30_000
/** A server that announces how long it keeps a connection may close it this much earlier. */
const keepAliveMarginMs = 1_000
/** Size of the buffer for reads. A smaller buffer would need more system calls. */
const readBufferBytes = 256 << 10
let sharedBuffer: Buffer | null = null

/** The pool of the connection; see pool.ts. */
export interface Http1Owner {
  readonly dial: Dial
  readonly limits: ConnectionLimits
  /** Called when a new connection is ready for its first request, in either version of HTTP. */
  readonly onConnected: ((socket: net.Socket) => void) | null
  /** Called when a connection has finished a request. */
  release(connection: Http1Connection, state: 'usable' | 'unusable'): void
  /** Called when an idle connection was closed. */
  forget(connection: Http1Connection): void
  /** Sends a request again on a new connection. */
  retry(exchange: Exchange): void
  /**
   * Hands a socket that speaks HTTP/2 and its unsent request over to the pool, in place of the connection that opened
   * it. One such socket serves many requests at once, so the pool closes it if it already has one.
   */
  adoptHttp2Socket(replaced: Http1Connection, socket: TLSSocket, exchange: Exchange): void
}

export class Http1Connection {
  readonly route: Route
  /** performance.now() after which the connection is not used again. */
  idleUntilMs = 0
  readonly #pool: Http1Owner
  #socket: net.Socket | null = null
  #pacer: ReadPacer | null = null
  /** Cancels the connection attempt; null when there is none. */
  #cancelConnecting: (() => void) | null
  #exchange: Exchange | null = null
  #reader: ResponseReader | null = null
  /** Whether the connection has delivered a response before. */
  #hasResponded = false

  /** Only begins to connect. The pool must call `start` with the same exchange at once. */
  constructor(pool: Http1Owner, exchange: Exchange) {
    this.#pool = pool
    this.route = exchange.route
    sharedBuffer ??= Buffer.allocUnsafeSlow(readBufferBytes)
    const onread: net.OnReadOpts = { buffer: sharedBuffer, callback: (length) => this.#onData(sharedBuffer!, length) }

    const timeoutMs = Math.min(connectTimeoutMs, pool.limits.connectTimeoutMs)
    const expiresAtMs = Math.min(exchange.deadline.expiresAtMs, performance.now() + timeoutMs)
    this.#cancelConnecting = connect(
      this.route,
      pool.dial,
      onread,
      { expiresAtMs, handshakeMs: pool.limits.handshakeTimeoutMs },
      (error, socket) => {
        this.#cancelConnecting = null
        if (error !== null) this.fail(error)
        else if (exchange.beforeSend === undefined) this.#onConnected(socket!)
        else void this.#awaitBeforeSend(exchange.beforeSend, socket!)
      },
    )
  }

  /** Until `beforeSend` has resolved, the connection counts as connecting. */
  async #awaitBeforeSend(beforeSend: () => Promise<void>, socket: net.Socket): Promise<void> {
    const fail = (error: Error): void => this.fail(error)
    this.#cancelConnecting = () => socket.destroy()
    socket.on('error', fail)
    await beforeSend().catch(fail)
    if (this.#exchange === null) return // the request has failed meanwhile
    if (socket.destroyed) return this.fail(eofError)

    socket.off('error', fail)
    this.#cancelConnecting = null
    this.#onConnected(socket)
  }

  start(exchange: Exchange): void {
    this.#exchange = exchange
    exchange.connection = this
    this.#reader = new ResponseReader(
      exchange.bytesMax,
      exchange.into ?? new BodyBuffer(),
      compressedBodyMemory.buffer(),
    )
    if (this.#socket === null) return // the request is sent when the connection is established
    this.#socket.ref()
    this.#send(this.#socket, exchange)
  }

  /** An idle connection does not keep the process alive. */
  unref(): void {
    this.#socket!.unref()
  }

  destroy(): void {
    this.#cancelConnecting?.()
    this.#cancelConnecting = null
    this.#socket?.destroy()
  }

  /** Closes the connection, and rejects or retries its request. */
  fail(reason: Error): void {
    const exchange = this.#exchange
    this.#exchange = null

    if (exchange === null) {
      this.destroy()
      return this.#pool.forget(this)
    }
    const { deadline } = exchange
    const reader = this.#reader!
    const isTimedOutOrCancelled = deadline.error === reason

    // Discard the unsent bytes of a request that was given up. Otherwise, when the network returns, a firing alert
    // could reach a pager after its resolution, and stay open there.
    const mayHaveUnsentBody = exchange.request.body !== undefined && !reader.hasReceivedBytes
    if (isTimedOutOrCancelled && mayHaveUnsentBody && this.#socket !== null) reset(this.#socket)
    this.destroy()
    exchange.connection = null

    // The server may have closed the idle connection just as it was reused
    const wasClosedAtReuse = this.#hasResponded && !reader.hasReceivedBytes && isConnectionClosed(reason)
    if (wasClosedAtReuse && exchange.repeatable && deadline.error === null) {
      this.#pool.release(this, 'unusable')
      return this.#pool.retry(exchange)
    }

    deadline.onError = null
    reader.body.clear()
    if (reader.hasHead) reader.compressed.free()
    this.#pool.release(this, 'unusable')

    if (reader.hasHead) exchange.reject(new ExchangeError(reason, reader.status))
    else if (deadline.error === reason) exchange.reject(reason)
    else exchange.reject(new ExchangeError(reason, noStatus))
  }

  #onConnected(socket: net.Socket): void {
    const exchange = this.#exchange!
    const { layers } = this.route
    this.#pool.onConnected?.(socket)
    // HTTP/2 is negotiated in the TLS handshake. Without TLS, it is used if the route asks for it.
    const isHttp2WithoutTls = layers?.http2 === true && layers.tls === null
    if ((socket as TLSSocket).alpnProtocol === 'h2' || isHttp2WithoutTls) {
      this.#exchange = null
      return this.#pool.adoptHttp2Socket(this, socket as TLSSocket, exchange)
    }

    this.#socket = socket
    this.#pacer = new ReadPacer(socket)
    socket.on('error', (error) => this.fail(error))
    socket.on('end', () => this.#onClosedByServer())
    socket.on('close', () => this.#onClosedByServer())
    // A socket with layers (TLS or a proxy) does not read into the shared buffer
    if (this.route.layers !== null) socket.on('data', (bytes: Buffer) => this.#onData(bytes, bytes.length)).resume()
    this.#send(socket, exchange)
  }

  #send(socket: net.Socket, { request }: Exchange): void {
    if (request.body === undefined) return void socket.write(request.head)
    socket.cork()
    socket.write(request.head)
    socket.write(request.body)
    socket.uncork()
  }

  /** The server has closed the connection. That completes a body without a declared length, and fails any other. */
  #onClosedByServer(): void {
    if (this.#exchange === null) return this.fail(eofError)
    try {
      this.#reader!.end()
    } catch (thrown) {
      return this.fail(thrown as Error)
    }
    this.#complete(this.#exchange, this.#reader!, { isReusable: false })
  }

  /** Returns false to stop the socket's reading. */
  #onData(bytes: Buffer, length: number): boolean {
    const exchange = this.#exchange
    if (exchange === null) {
      // Data without a request: the next response could not be distinguished from it, so the connection is closed
      this.fail(eofError)
      return false
    }
    const reader = this.#reader!
    let consumedBytes: number
    try {
      consumedBytes = reader.feed(bytes, length)
    } catch (thrown) {
      this.fail(thrown as Error)
      return false
    }

    this.#pacer!.count(reader.piecesOfLastFeed)

    // The connection is reusable only without surplus bytes of the response
    if (reader.done) this.#complete(exchange, reader, { isReusable: reader.keepAlive && consumedBytes === length })
    return true
  }

  #complete(
    exchange: Exchange,
    { status, headers, body, compressed }: ResponseReader,
    { isReusable }: Readonly<{ isReusable: boolean }>,
  ): void {
    this.#exchange = null
    this.#reader = null
    this.#hasResponded = true
    exchange.connection = null
    exchange.deadline.onError = null
    if (isReusable) {
      const idleMs = Math.min(keepAliveIdleMs(headers['keep-alive']), this.#pool.limits.idleMs)
      this.idleUntilMs = performance.now() + idleMs
    }

    const response: RawResponse = { status, headers, body: body.view() }
    // The receiver decompresses the body, and then frees the buffer
    if (body === compressed) response.compressed = compressed

    // Unsent bytes of the request rule out a reuse. TLS reports a write as done only at the end of the event loop's
    // turn, which can be after a quick response.
    if (isReusable && this.#socket!.writableLength > 0)
      setImmediate(() => this.#release(exchange, response, this.#isDrained))
    else this.#release(exchange, response, isReusable)
  }

  get #isDrained(): boolean {
    return !this.#socket!.destroyed && this.#socket!.writableLength === 0
  }

  #release(exchange: Exchange, response: RawResponse, isReusable: boolean): void {
    this.#pool.release(this, isReusable ? 'usable' : 'unusable')
    exchange.resolve(response)
  }
}

const eofError = new EofError()

/** Cache for the last Keep-Alive header, because servers always send the same. */
let lastKeepAlive = ''
let lastIdleMs = idleMsMax

/** How long the connection may stay idle according to a header such as `Keep-Alive: timeout=5`. */
function keepAliveIdleMs(header: string | undefined): number {
  if (header === undefined) return idleMsMax
  if (header === lastKeepAlive) return lastIdleMs

  const [, seconds] = /(?:^|[,; ])timeout=(\d{1,9})/i.exec(header) ?? []
  const announcedMs = seconds === undefined ? Infinity : Number(seconds) * 1000
  lastKeepAlive = header
  lastIdleMs = Math.min(idleMsMax, Math.max(0, announcedMs - keepAliveMarginMs))
  return lastIdleMs
}
