// The connections of one client. An exchange is a request with its deadline and the callbacks for its result. A route
// is the way to a target, with proxy and TLS; connections are reused only for the same route.
//
//   exchange ─▶ an HTTP/2 connection | an idle HTTP/1.1 one | a new one, which turns out to be either ─▶ response
//                                         └─ was closed by the other side meanwhile ─▶ sent again on a new one
import type { TLSSocket } from 'node:tls'
import { PromhiveError } from '../../../base/errors.ts'
import { pushTo } from '../../../base/multi-map.ts'
import type { ConnectionLimits } from '../../../model/http-options.ts'
import type { BodyBuffer } from '../../body-buffer.ts'
import type { Route } from './connect.ts'
import type { Dial } from './counts.ts'
import type { Deadline, Exchange, RawResponse, WireRequest } from './exchange.ts'
import { Http1Connection, type Http1Owner } from './http1.ts'
import { Http2Connection, type Http2Owner } from './http2.ts'

/** How often idle connections that have expired are closed. */
const sweepEveryMs = 15_000
/** Limits of idle connections: for a client, and for one target. */
const idleMax = 20_000
const idlePerRouteMax = 1_000
const noLimits: ConnectionLimits = {
  idleMs: Infinity,
  idlePerHostMax: Infinity,
  connectTimeoutMs: Infinity,
  handshakeTimeoutMs: Infinity,
}

export class ConnectionPool implements Http1Owner, Http2Owner {
  readonly dial: Dial
  readonly limits: ConnectionLimits
  onConnected: Http1Owner['onConnected'] = null
  /** Idle HTTP/1.1 connections by the key of their route. The one that was used last is at the end. */
  readonly #idle = new Map<string, Http1Connection[]>()
  #idleCount = 0
  /** By the key of their route. Each serves many requests at once, so it stays here while it is busy. */
  readonly #http2Connections = new Map<string, Http2Connection[]>()
  readonly #busy = new Set<Http1Connection | Http2Connection>()
  #sweepTimer: NodeJS.Timeout | null = null
  /** Null until `close` is called. Resolves when no connection is busy any more. */
  #closing: PromiseWithResolvers<void> | null = null

  constructor(dial: Dial, limits = noLimits) {
    this.dial = dial
    this.limits = limits
  }

  /**
   * Sends a request and returns its response.
   * @param into memory for the body; undefined: new memory. A compressed body is returned compressed, in memory that
   *   the caller frees with `response.compressed`.
   * @throws PromhiveError TOO_LARGE or that of the deadline, an error of the socket, or ExchangeError with one of them.
   */
  exchange(
    route: Route,
    request: WireRequest,
    bytesMax: number,
    into: BodyBuffer | undefined,
    deadline: Deadline,
    { repeatable, beforeSend }: Pick<Exchange, 'repeatable' | 'beforeSend'>,
  ): Promise<RawResponse> {
    return new Promise((resolve, reject) => {
      if (this.#closing !== null) return reject(new PromhiveError('UNAVAILABLE', 'http: client closed'))
      if (deadline.error !== null) return reject(deadline.error)
      into?.clear()
      const exchange: Exchange = {
        route,
        request,
        bytesMax,
        into,
        deadline,
        repeatable,
        beforeSend,
        resolve,
        reject,
        connection: null,
        wasRetried: false,
      }
      deadline.onError = (reason) => exchange.connection?.fail(reason)
      if (beforeSend === undefined) this.#start(exchange, { mayUseIdle: true })
      else this.#startOn(new Http1Connection(this, exchange), exchange)
    })
  }

  /** Closes idle connections at once, and the others after their responses. */
  close(): Promise<void> {
    this.#closing ??= Promise.withResolvers()
    this.retire(() => true)
    this.#completeClose()
    return this.#closing.promise
  }

  /** Stops using connections of these routes. Running requests are finished on them. */
  retire(shouldRetire: (route: Route) => boolean): void {
    for (const [key, connections] of this.#idle) {
      if (!shouldRetire(connections[0]!.route)) continue
      this.#idle.delete(key)
      this.#idleCount -= connections.length
      for (const connection of connections) connection.destroy()
    }
    if (this.#idleCount === 0) this.#stopSweeping()
    for (const [key, connections] of this.#http2Connections) {
      if (!shouldRetire(connections[0]!.route)) continue
      this.#http2Connections.delete(key)
      for (const connection of connections) connection.close()
    }
  }

  release(connection: Http1Connection, state: 'usable' | 'unusable'): void {
    this.#busy.delete(connection)
    if (this.#closing !== null || state === 'unusable' || this.#idleCount >= idleMax) connection.destroy()
    else this.#addIdle(connection)
    this.#completeClose()
  }

  /** Removes a connection from the idle ones, without closing it. */
  forget(connection: Http1Connection): void {
    const { key } = connection.route
    const connections = this.#idle.get(key)
    const index = connections?.indexOf(connection) ?? -1
    if (index < 0) return
    connections!.splice(index, 1)
    if (connections!.length === 0) this.#idle.delete(key)
    this.#idleCount--
    if (this.#idleCount === 0) this.#stopSweeping()
  }

  retry(exchange: Exchange): void {
    this.#start(exchange, { mayUseIdle: false })
  }

  /** Takes over the socket of the new connection `replaced`, which has turned out to speak HTTP/2. */
  adoptHttp2Socket(replaced: Http1Connection, socket: TLSSocket, exchange: Exchange): void {
    this.#busy.delete(replaced)
    const { route } = exchange
    let http2 = this.#usableHttp2Connection(route)
    if (http2 !== null) socket.destroy()
    else {
      http2 = new Http2Connection(this, route, socket)
      pushTo(this.#http2Connections, route.key, http2)
    }
    http2.start(exchange)
  }

  onStateChange(connection: Http2Connection, state: 'busy' | 'idle' | 'ended'): void {
    if (state === 'busy') return void this.#busy.add(connection)
    this.#busy.delete(connection)
    if (state === 'ended') {
      const { key } = connection.route
      const others = this.#http2Connections.get(key)?.filter((other) => other !== connection) ?? []
      if (others.length === 0) this.#http2Connections.delete(key)
      else this.#http2Connections.set(key, others)
    } else if (this.#closing !== null) connection.close()
    this.#completeClose()
  }

  /** Completes a pending `close` if no connection is busy. */
  #completeClose(): void {
    if (this.#busy.size === 0) this.#closing?.resolve()
  }

  #start(exchange: Exchange, { mayUseIdle }: Readonly<{ mayUseIdle: boolean }>): void {
    const http2 = exchange.route.layers?.http2 === true ? this.#usableHttp2Connection(exchange.route) : null
    if (http2 !== null) return http2.start(exchange)
    const idleConnection = mayUseIdle ? this.#takeIdle(exchange.route) : null
    this.#startOn(idleConnection ?? new Http1Connection(this, exchange), exchange)
  }

  #startOn(connection: Http1Connection, exchange: Exchange): void {
    this.#busy.add(connection)
    connection.start(exchange)
  }

  #usableHttp2Connection({ key }: Route): Http2Connection | null {
    return this.#http2Connections.get(key)?.find((connection) => connection.usable) ?? null
  }

  #addIdle(connection: Http1Connection): void {
    const { key } = connection.route
    const connections = this.#idle.get(key)
    const connectionsMax = Math.min(idlePerRouteMax, this.limits.idlePerHostMax)
    if ((connections?.length ?? 0) >= connectionsMax) return connection.destroy()

    if (connections === undefined) this.#idle.set(key, [connection])
    else connections.push(connection)
    this.#idleCount++
    connection.unref()
    this.#sweepTimer ??= setInterval(() => this.#sweep(), sweepEveryMs).unref()
  }

  /** Takes the idle connection that was used last, and closes expired ones on the way. */
  #takeIdle({ key }: Route): Http1Connection | null {
    const connections = this.#idle.get(key)
    if (connections === undefined) return null
    const nowMs = performance.now()
    let found: Http1Connection | null = null
    while (found === null) {
      const connection = connections.pop()
      if (connection === undefined) break
      this.#idleCount--
      if (connection.idleUntilMs > nowMs) found = connection
      else connection.destroy()
    }
    if (connections.length === 0) this.#idle.delete(key)
    if (this.#idleCount === 0) this.#stopSweeping()
    return found
  }

  /** Closes the idle connections that have expired. */
  #sweep(): void {
    const nowMs = performance.now()
    for (const connections of this.#idle.values()) {
      for (const connection of connections.filter(({ idleUntilMs }) => idleUntilMs <= nowMs)) {
        this.forget(connection)
        connection.destroy()
      }
    }
  }

  #stopSweeping(): void {
    if (this.#sweepTimer !== null) clearInterval(this.#sweepTimer)
    this.#sweepTimer = null
  }
}
