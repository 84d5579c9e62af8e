// The connections of one client. An exchange is a request with its deadline and the callbacks for its result. A route
// is the way to a target, with proxy and TLS; connections are reused only for the same route.
//
//   exchange ─▶ a shared connection (HTTP/2) | an idle one (HTTP/1.1) | a new one, which turns out to be either ─▶ response
//                                                         └─ was closed by the other side meanwhile ─▶ sent again on a new one
import type { TLSSocket } from 'node:tls'
import { PromhiveError } from '../../../base/errors.ts'
import type { ConnectionLimits } from '../../../model/http-options.ts'
import type { BodyBuffer } from '../../body-buffer.ts'
import type { Route } from './connect.ts'
import type { Dial } from './counts.ts'
import type { Deadline, Exchange, RawResponse, WireRequest } from './exchange.ts'
import { Connection, type ConnectionOwner } from './http1.ts'
import { SharedConnection, type SharedOwner } from './http2.ts'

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

export class ConnectionPool implements ConnectionOwner, SharedOwner {
  readonly dial: Dial
  readonly limits: ConnectionLimits
  /** Idle connections by the key of their route. The one that was used last is at the end. */
  readonly #idle = new Map<string, Connection[]>()
  #idleCount = 0
  readonly #shared = new Map<string, SharedConnection[]>()
  readonly #busy = new Set<Connection | SharedConnection>()
  #sweeper: NodeJS.Timeout | null = null
  /** Null until `close` is called. Resolves when no connection is busy any more. */
  #closed: PromiseWithResolvers<void> | null = null

  constructor(dial: Dial, limits = noLimits) {
    this.dial = dial
    this.limits = limits
  }

  /**
   * Sends a request and returns its response.
   * @param into memory for the body; undefined: new memory. A compressed body is returned compressed, in memory that
   *   the caller frees with `response.packed`.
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
      if (this.#closed !== null) return reject(new PromhiveError('UNAVAILABLE', 'http: client closed'))
      if (deadline.over !== null) return reject(deadline.over)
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
        repeated: false,
      }
      deadline.onOver = (why) => exchange.connection?.fail(why)
      if (beforeSend === undefined) this.#start(exchange, { mayUseIdle: true })
      else this.#startOn(new Connection(this, exchange), exchange)
    })
  }

  /** Closes idle connections at once, and the others after their responses. */
  close(): Promise<void> {
    this.#closed ??= Promise.withResolvers()
    this.retire(() => true)
    this.#completeClose()
    return this.#closed.promise
  }

  /** Stops using connections of these routes. Running requests are finished on them. */
  retire(which: (route: Route) => boolean): void {
    for (const [key, connections] of this.#idle) {
      if (!which(connections[0]!.route)) continue
      this.#idle.delete(key)
      this.#idleCount -= connections.length
      for (const connection of connections) connection.destroy()
    }
    if (this.#idleCount === 0) this.#stopSweeping()
    for (const [key, connections] of this.#shared) {
      if (!which(connections[0]!.route)) continue
      this.#shared.delete(key)
      for (const connection of connections) connection.close()
    }
  }

  release(connection: Connection, state: 'usable' | 'unusable'): void {
    this.#busy.delete(connection)
    if (this.#closed !== null || state === 'unusable' || this.#idleCount >= idleMax) connection.destroy()
    else this.#keep(connection)
    this.#completeClose()
  }

  /** Removes a connection from the idle ones, without closing it. */
  forget(connection: Connection): void {
    const { key } = connection.route
    const connections = this.#idle.get(key)
    const at = connections?.indexOf(connection) ?? -1
    if (at < 0) return
    connections!.splice(at, 1)
    if (connections!.length === 0) this.#idle.delete(key)
    this.#idleCount--
    if (this.#idleCount === 0) this.#stopSweeping()
  }

  retry(exchange: Exchange): void {
    this.#start(exchange, { mayUseIdle: false })
  }

  /** Takes over the socket of the new connection `first`, which has turned out to speak HTTP/2. */
  share(first: Connection, socket: TLSSocket, exchange: Exchange): void {
    this.#busy.delete(first)
    const { route } = exchange
    let shared = this.#sharedFor(route)
    if (shared !== null) socket.destroy()
    else {
      shared = new SharedConnection(this, route, socket)
      const others = this.#shared.get(route.key)
      if (others === undefined) this.#shared.set(route.key, [shared])
      else others.push(shared)
    }
    shared.start(exchange)
  }

  onStateChange(connection: SharedConnection, state: 'busy' | 'idle' | 'ended'): void {
    if (state === 'busy') return void this.#busy.add(connection)
    this.#busy.delete(connection)
    if (state === 'ended') {
      const { key } = connection.route
      const others = this.#shared.get(key)?.filter((each) => each !== connection) ?? []
      if (others.length === 0) this.#shared.delete(key)
      else this.#shared.set(key, others)
    } else if (this.#closed !== null) connection.close()
    this.#completeClose()
  }

  /** Completes a pending `close` if no connection is busy. */
  #completeClose(): void {
    if (this.#busy.size === 0) this.#closed?.resolve()
  }

  #start(exchange: Exchange, { mayUseIdle }: Readonly<{ mayUseIdle: boolean }>): void {
    const shared = exchange.route.layers?.http2 === true ? this.#sharedFor(exchange.route) : null
    if (shared !== null) return shared.start(exchange)
    const connection = (mayUseIdle ? this.#takeIdle(exchange.route) : null) ?? new Connection(this, exchange)
    this.#startOn(connection, exchange)
  }

  #startOn(connection: Connection, exchange: Exchange): void {
    this.#busy.add(connection)
    connection.start(exchange)
  }

  #sharedFor({ key }: Route): SharedConnection | null {
    return this.#shared.get(key)?.find((connection) => connection.usable) ?? null
  }

  #keep(connection: Connection): void {
    const { key } = connection.route
    const connections = this.#idle.get(key)
    if ((connections?.length ?? 0) >= Math.min(idlePerRouteMax, this.limits.idlePerHostMax)) return connection.destroy()
    if (connections === undefined) this.#idle.set(key, [connection])
    else connections.push(connection)
    this.#idleCount++
    connection.unref()
    this.#sweeper ??= setInterval(() => this.#sweep(), sweepEveryMs).unref()
  }

  #takeIdle({ key }: Route): Connection | null {
    const connections = this.#idle.get(key)
    if (connections === undefined) return null
    const now = performance.now()
    let found: Connection | null = null
    while (found === null) {
      const connection = connections.pop()
      if (connection === undefined) break
      this.#idleCount--
      if (connection.idleUntilMs > now) found = connection
      else connection.destroy()
    }
    if (connections.length === 0) this.#idle.delete(key)
    if (this.#idleCount === 0) this.#stopSweeping()
    return found
  }

  #sweep(): void {
    const now = performance.now()
    for (const connections of this.#idle.values()) {
      for (const connection of connections.filter(({ idleUntilMs }) => idleUntilMs <= now)) {
        this.forget(connection)
        connection.destroy()
      }
    }
  }

  #stopSweeping(): void {
    if (this.#sweeper !== null) clearInterval(this.#sweeper)
    this.#sweeper = null
  }
}
