// HTTP/2 with or without TLS: limits for its connections, and closing them.
//
//   busy (with requests) ──no bytes for a minute──▶ ping ──no response for 15 s──▶ disconnected
//   idle ──for `readTimeoutMs`, as with HTTP/1.1──▶ asked to close ──5 s──▶ disconnected
//
// Node itself limits headers, invalid frames, and the rate at which a client may cancel requests.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Http2SecureServer, Http2Server, ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import type { Connections } from './connections.ts'
import type { EdgeClock } from './routes.ts'

/** A busy connection gets a ping if no bytes have arrived for this long. */
const inactiveMsMax = 60_000
/** The time that a client has to respond to a ping. */
const pingMsMax = 15_000
const closeGraceMs = 5_000
/** The same limit as in Go. */
const streamsMax = 250

export type OnRequest = (request: IncomingMessage, response: ServerResponse) => void

/** @param headerBytesMax the limit for the headers of one request. */
export function http2Limits(headerBytesMax: number): {
  settings: { maxHeaderListSize: number; maxConcurrentStreams: number }
} {
  return { settings: { maxHeaderListSize: headerBytesMax, maxConcurrentStreams: streamsMax } }
}

type SessionState = {
  readonly session: ServerHttp2Session
  /** Destroys the connection, even if it has requests. */
  readonly destroy: () => void
  /** The open streams, each with the time at which it began. */
  readonly streams: Map<ServerHttp2Stream, number>
  /** The socket's count of bytes at the last check. */
  bytesRead: number
  /** The time of the last check that found new bytes. */
  lastReadMs: number
  idleSinceMs: number
  /** Destroys the connection unless it closes or answers a ping in time; null if neither is awaited. */
  closeTimer: { cancel(): void } | null
}

/** The HTTP/2 connections of all listeners. */
export class Http2Sessions {
  readonly #clock: EdgeClock
  readonly #connections: Connections
  readonly #readTimeoutMs: number
  readonly #states = new Map<ServerHttp2Session, SessionState>()
  #checkTimer: { cancel(): void } | null = null

  /**
   * @param readTimeoutMs the time within which a whole request must arrive or its response must begin; also the limit
   * for idle connections.
   */
  constructor(clock: EdgeClock, connections: Connections, readTimeoutMs: number) {
    this.#clock = clock
    this.#connections = connections
    this.#readTimeoutMs = readTimeoutMs
  }

  watch(server: Http2Server | Http2SecureServer): void {
    server.on('session', (session: ServerHttp2Session) => this.#add(session))
    server.on('stream', (stream: ServerHttp2Stream) => {
      const state = stream.session === undefined ? undefined : this.#states.get(stream.session as ServerHttp2Session)
      if (state === undefined) return
      state.streams.set(stream, this.#clock.monotonicMs())
      stream.once('close', () => {
        state.streams.delete(stream)
        state.idleSinceMs = this.#clock.monotonicMs()
      })
    })
  }

  /** Asks all clients to send no further requests. Connections end after the last response. */
  close(): void {
    this.#checkTimer?.cancel()
    for (const { session } of this.#states.values()) session.close()
  }

  #add(session: ServerHttp2Session): void {
    const nowMs = this.#clock.monotonicMs()
    const destroy = this.#connections.destroyer(session.socket)
    const state: SessionState = {
      session,
      destroy,
      streams: new Map(),
      bytesRead: 0,
      lastReadMs: nowMs,
      idleSinceMs: nowMs,
      closeTimer: null,
    }
    this.#states.set(session, state)
    // errors of a client end its session and have no further consequences
    session.on('error', () => {})
    session.once('close', () => {
      state.closeTimer?.cancel()
      this.#states.delete(session)
    })
    // One timer checks all sessions, and runs only while there are any
    if (this.#states.size === 1) this.#scheduleCheck()
  }

  #scheduleCheck(): void {
    this.#checkTimer?.cancel()
    this.#checkTimer = this.#clock.after(Math.min(pingMsMax, this.#readTimeoutMs / 2), () => {
      for (const state of this.#states.values()) this.#check(state)
      if (this.#states.size > 0) this.#scheduleCheck()
    })
  }

  #check(state: SessionState): void {
    const { session, streams } = state
    if (session.closed || session.destroyed || state.closeTimer !== null) return
    const nowMs = this.#clock.monotonicMs()
    const { bytesRead } = session.socket
    if (bytesRead !== state.bytesRead) state.lastReadMs = nowMs
    state.bytesRead = bytesRead

    if (streams.size === 0) {
      if (nowMs - state.idleSinceMs < this.#readTimeoutMs) return
      session.close()
      state.closeTimer = this.#clock.after(closeGraceMs, state.destroy)
      return
    }

    // Cancels the requests that take too long to arrive
    const { NGHTTP2_ENHANCE_YOUR_CALM, NGHTTP2_STREAM_STATE_OPEN } = process.getBuiltinModule('node:http2').constants
    for (const [stream, sinceMs] of streams) {
      // The response has not begun, and the client has not finished sending its request
      const isArriving = !stream.headersSent && stream.state.state === NGHTTP2_STREAM_STATE_OPEN
      if (isArriving && nowMs - sinceMs >= this.#readTimeoutMs) stream.close(NGHTTP2_ENHANCE_YOUR_CALM)
    }

    if (nowMs - state.lastReadMs < inactiveMsMax) return
    state.closeTimer = this.#clock.after(pingMsMax, state.destroy)
    session.ping((thrown) => {
      if (thrown !== null) return
      state.closeTimer?.cancel()
      state.closeTimer = null
    })
  }
}

/** The bytes with which every HTTP/2 connection begins. */
const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')

/**
 * Serves connections that begin with HTTP/2 without negotiating it over TLS, which clients of gRPC do.
 * The parser of HTTP/1.1 detects the HTTP/2 preface and stops there, so other connections have no additional cost.
 * @returns a function that serves such a connection, and returns false for others. `code` is that of the parser's
 * error, and `rest` is the bytes after the preface.
 */
export function http2WithoutTls(
  headerBytesMax: number,
  onRequest: OnRequest,
  sessions: Http2Sessions,
): (code: string, rest: Uint8Array, socket: Socket) => boolean {
  let server: Http2Server | null = null
  return (code, rest, socket) => {
    if (code !== 'HPE_PAUSED_H2_UPGRADE') return false
    if (server === null) {
      // this server has no port: it gets connections that another one has accepted
      server = process.getBuiltinModule('node:http2').createServer(http2Limits(headerBytesMax), onRequest as never)
      sessions.watch(server)
    }

    // Adding a listener makes the parser of HTTP/1.1 release the socket
    socket.on('data', () => {}).pause()
    for (const event of ['data', 'end', 'error', 'drain', 'timeout']) socket.removeAllListeners(event)
    socket.unshift(Buffer.concat([preface, rest]))
    server.emit('connection', socket)
    return true
  }
}
