// Limits the number of connections over all listeners.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import type { Server, Socket } from 'node:net'
import type { Logger } from '../../../core/base/logger.ts'

/**
 * `key` is from `keyOf`, `requests` counts the requests in progress, and `response` belongs to the newest request; null
 * before the first.
 */
type Connection = { readonly key: string; readonly socket: Socket; requests: number; response: ServerResponse | null }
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
  readonly #all = new Map<string, Connection>()
  /** Connections without a current request, sorted by idle time, the longest first. */
  readonly #idle = new Set<Connection>()
  /** Connections by the object that receives their requests: the socket, the TLS socket, or the HTTP/2 session. */
  readonly #known = new WeakMap<object, Connection>()
  /** Whether the warning about the limit was logged. Reset when the number of connections falls below half of it. */
  #full = false

  /** @param max 0 for no limit. */
  constructor(max: number, logger: Logger, counts?: ListenerCounts) {
    this.#counts = counts
    this.#max = max
    this.#logger = logger
  }

  /** Applies the limit to a listener's connections, and responds to clients that speak plain HTTP to TLS. */
  watch(server: Server): void {
    server.prependListener('connection', (socket: Socket) => this.#admit(socket))
    server.on('tlsClientError', (thrown: { code?: string }, secure: Socket) => {
      const socket = thrown.code === 'ERR_SSL_HTTP_REQUEST' ? this.#all.get(keyOf(secure))?.socket : undefined
      // the TLS handshake has failed, but the socket below it still works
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
    const connection = this.#known.get(transport) ?? this.#all.get(keyOf(request.socket))
    if (connection === undefined) return
    connection.response = response
    if (connection.requests++ === 0) {
      this.#known.set(transport, connection)
      this.#idle.delete(connection)
    }
    response.once('close', () => {
      if (--connection.requests === 0 && !connection.socket.destroyed) this.#idle.add(connection)
    })
  }

  /** The response to the newest request of a connection; null if there was no request. */
  lastResponse(transport: object): ServerResponse | null {
    return (this.#known.get(transport) ?? this.#all.get(keyOf(transport)))?.response ?? null
  }

  /** @returns a function that destroys the connection. */
  destroyer(transport: object): () => void {
    const connection = this.#known.get(transport) ?? this.#all.get(keyOf(transport))
    return () => connection?.socket.destroy()
  }

  closeAll(): void {
    for (const { socket } of this.#all.values()) socket.destroy()
  }

  #admit(socket: Socket): void {
    if (this.#counts !== undefined) {
      this.#counts.accepted()
      socket.once('close', this.#counts.closed)
    }
    if (this.#max > 0 && this.#all.size >= this.#max) {
      const [longest] = this.#idle
      if (!this.#full)
        this.#logger.warn({ max: this.#max }, 'Too many connections; those that are silent the longest are closed')
      this.#full = true
      if (longest === undefined) return void socket.destroy()
      this.#forget(longest)
      longest.socket.destroy()
    } else if (this.#all.size < this.#max / 2) this.#full = false
    const connection = { key: keyOf(socket), socket, requests: 0, response: null }
    this.#all.set(connection.key, connection)
    this.#idle.add(connection)
    this.#known.set(socket, connection)
    socket.once('close', () => this.#forget(connection))
  }

  #forget(connection: Connection): void {
    this.#idle.delete(connection)
    if (this.#all.get(connection.key) === connection) this.#all.delete(connection.key)
  }
}

function keyOf({ remoteAddress, remotePort, localPort }: Peer): string {
  return `${remoteAddress} ${remotePort} ${localPort}`
}
