// Limits the number of connections over all listeners.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import type { Server, Socket } from 'node:net'
import type { Logger } from '../../../core/base/logger.ts'

type Connection = {
  /** The client's address and both ports (`keyOf`). */
  readonly key: string
  readonly socket: Socket
  activeRequests: number
  /** The response to the newest request; null before the first. */
  response: ServerResponse | null
}
/** Addresses and ports, which the plain socket and its TLS socket have in common. */
type Peer = Readonly<{
  remoteAddress?: string | undefined
  remotePort?: number | undefined
  localPort?: number | undefined
}>

/** Go's response to plain HTTP on a port for TLS. */
const httpOnTls = 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n'
/** How long a client may take to read the response and close the connection. */
const closeGraceMs = 5_000

/** Called for every accepted connection, and when it is closed. */
export type ListenerCounts = Readonly<{ accepted: () => void; closed: () => void }>

/**
 * At the limit, closes the connection that has been idle longest, so that idle clients block nobody. If all connections
 * have requests, closes the new one: unlike Go, Node can't leave it waiting in the kernel's queue.
 */
export class Connections {
  readonly #max: number
  readonly #logger: Logger
  readonly #counts: ListenerCounts | undefined
  readonly #byKey = new Map<string, Connection>()
  /** Connections without a current request, sorted by idle time, the longest first. */
  readonly #idle = new Set<Connection>()
  /** A transport is the object that receives a connection's requests: the socket, TLS socket or HTTP/2 session. */
  readonly #byTransport = new WeakMap<object, Connection>()
  /** Whether the warning about the limit was logged. Reset when the number of connections falls below half of it. */
  #hasWarnedOfLimit = false

  /** @param max 0 for no limit. */
  constructor(max: number, logger: Logger, counts?: ListenerCounts) {
    this.#counts = counts
    this.#max = max
    this.#logger = logger
  }

  /** Applies the limit to a listener's connections, and responds to clients that speak plain HTTP to TLS. */
  watch(server: Server): void {
    server.prependListener('connection', (socket: Socket) => this.#admit(socket))
    server.on('tlsClientError', (thrown: { code?: string }, tlsSocket: Socket) => {
      if (thrown.code !== 'ERR_SSL_HTTP_REQUEST') return
      // The TLS handshake has failed, but the plain socket below it still works
      const socket = this.#byKey.get(keyOf(tlsSocket))?.socket
      socket
        ?.setTimeout(closeGraceMs, () => socket.destroy())
        .resume()
        .end(httpOnTls)
    })
  }

  /** Registers a request, which lasts until its response is closed. */
  track(request: IncomingMessage, response: ServerResponse): void {
    const { stream } = request as { stream?: ServerHttp2Stream }
    const transport = stream?.session ?? request.socket
    const connection = this.#byTransport.get(transport) ?? this.#byKey.get(keyOf(request.socket))
    if (connection === undefined) return

    connection.response = response
    connection.activeRequests++
    if (connection.activeRequests === 1) {
      this.#byTransport.set(transport, connection)
      this.#idle.delete(connection)
    }
    response.once('close', () => {
      connection.activeRequests--
      if (connection.activeRequests === 0 && !connection.socket.destroyed) this.#idle.add(connection)
    })
  }

  /** The response to the newest request of a connection; null if there was no request. */
  lastResponse(transport: object): ServerResponse | null {
    return this.#find(transport)?.response ?? null
  }

  /** @returns a function that destroys the connection. */
  destroyer(transport: object): () => void {
    const connection = this.#find(transport)
    return () => connection?.socket.destroy()
  }

  closeAll(): void {
    for (const { socket } of this.#byKey.values()) socket.destroy()
  }

  #find(transport: object): Connection | undefined {
    return this.#byTransport.get(transport) ?? this.#byKey.get(keyOf(transport))
  }

  #admit(socket: Socket): void {
    if (this.#counts !== undefined) {
      this.#counts.accepted()
      socket.once('close', this.#counts.closed)
    }

    if (this.#max > 0 && this.#byKey.size >= this.#max) {
      const [longestIdle] = this.#idle
      if (!this.#hasWarnedOfLimit)
        this.#logger.warn({ max: this.#max }, 'Too many connections; those that are silent the longest are closed')
      this.#hasWarnedOfLimit = true
      if (longestIdle === undefined) return void socket.destroy()
      this.#forget(longestIdle)
      longestIdle.socket.destroy()
    } else if (this.#byKey.size < this.#max / 2) this.#hasWarnedOfLimit = false

    const connection = { key: keyOf(socket), socket, activeRequests: 0, response: null }
    this.#byKey.set(connection.key, connection)
    this.#idle.add(connection)
    this.#byTransport.set(socket, connection)
    socket.once('close', () => this.#forget(connection))
  }

  #forget(connection: Connection): void {
    this.#idle.delete(connection)
    if (this.#byKey.get(connection.key) === connection) this.#byKey.delete(connection.key)
  }
}

function keyOf({ remoteAddress, remotePort, localPort }: Peer): string {
  return `${remoteAddress} ${remotePort} ${localPort}`
}
