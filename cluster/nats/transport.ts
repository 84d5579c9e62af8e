// Connects with NATS' client, but with Promhive's own DNS lookup, sockets and TLS checks. It also corrects two faults
// of the client:
//   - Its first connection never fails if a cluster rejects the client: each server announces the others, which puts
//     failed servers back into the pool.
//   - It ignores a TLS alert after the handshake, which is how TLS 1.3 rejects a client certificate, and reports a
//     timeout later.
//
// A NATS server normally sends a greeting in plain text, after which the client starts TLS. A server with
// `handshake_first` ("TLS first") sends nothing before the handshake.
import { isIP, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { TLSSocket } from 'node:tls'
import {
  AuthorizationError,
  NatsConnectionImpl,
  setTransportFactory,
  type ConnectionOptions,
  type NatsConnection,
  type ReconnectToServerHandler,
  type ServerInfo,
} from '@nats-io/transport-node'
// The package does not export this class, so it is imported by its path. The build bundles it
import { NodeTransport } from '../../node_modules/@nats-io/transport-node/lib/esm/node_transport.js'
import { splitHostPort } from '../../src/core/model/net/address.ts'
import { openSocket } from '../../src/core/ports/node/net/dial.ts'
import { handshake, type TlsConnect } from '../../src/core/ports/node/net/handshake.ts'
import { addressesOf } from '../../src/core/ports/node/net/lookup.ts'

/** The server has rejected the client's certificate, or requires one. */
export class ClientCertificateError extends Error {
  override readonly name = 'ClientCertificateError'
}

/** How long to wait for a greeting before trying whether the server expects TLS first. */
const greetingWaitMs = 500

/** Node's codes for errors of the TLS protocol, and for those of sockets, such as ECONNRESET. */
const protocolOrSocketError = /^(ERR_SSL_|E[A-Z]+$)/
/** Node's codes for the TLS alerts by which a server rejects a client's certificate. */
const certificateAlert = /ALERT_(\w*CERTIFICATE|UNKNOWN_CA)/

export type ConnectOptions = ConnectionOptions &
  Readonly<{
    servers: string[]
    timeout: number
    /** Returns the current certificates and TLS options. It is called for each handshake. */
    tlsSettings: () => TlsConnect
    isTlsFirst?: boolean
    /** Chooses the server for an attempt to reconnect. Without it, the client may begin with the same one. */
    chooseServer?: ReconnectToServerHandler
    /** Gets the first message of the server in each attempt. The client's `info` is soon replaced by later ones. */
    onGreeting?: (greeting: ServerInfo) => void
  }>
/** The client passes its options to every transport, also those that it does not know. */
type TransportOptions = ConnectOptions & Readonly<{ onAttemptFailed: (error: Error) => void }>
/** `gossiped`: the address was announced by another server, and not configured. */
type Server = Readonly<{ hostname: string; port: number; tlsName: string; gossiped?: boolean }>

/**
 * Tries every server once, and rejects if none accepts the connection. An established connection reconnects as
 * `options` say.
 * @param onReconnectFailed is called for every failed attempt to reconnect.
 */
export async function connectToNats(
  options: ConnectOptions,
  onReconnectFailed: (error: Error) => void,
): Promise<NatsConnection> {
  const triedAddresses = new Set<string>()
  const failures: Error[] = []
  let isEstablished = false
  let hasTriedAllServers = false

  // The client calls this to choose the server for each attempt. Null leaves the choice to the client, and an exception
  // ends the attempts.
  const reconnectToServer: ReconnectToServerHandler = (pool, info) => {
    if (isEstablished) return options.chooseServer?.(pool, info) ?? null

    // The first connection tries each server only once. `listen` is a server's address
    const next = pool.find(({ listen }) => !triedAddresses.has(listen))
    hasTriedAllServers = next === undefined
    if (next === undefined) throw new Error('no server has accepted the connection')
    triedAddresses.add(next.listen)
    return next
  }
  const transportOptions: TransportOptions = {
    ...options,
    reconnectToServer,
    onAttemptFailed(error) {
      if (isEstablished) onReconnectFailed(error)
      else failures.push(error)
    },
  }

  // The client cannot parse IPv6 addresses with a zone, such as fe80::1%eth0
  const dnsResolveFn = async (host: string): Promise<string[]> =>
    (await addressesOf(host)).filter((address) => !address.includes('%'))
  setTransportFactory({ factory: () => new Transport(), dnsResolveFn })

  try {
    const connection = await NatsConnectionImpl.connect(transportOptions)
    isEstablished = true
    return connection
  } catch (thrown) {
    // A rejection is more informative than the last failure, which may come from a server that is down.
    const rejection = failures.find(
      (error) => error instanceof AuthorizationError || error instanceof ClientCertificateError,
    )
    // After the last server, `thrown` says only that none is left
    const lastFailure = hasTriedAllServers ? failures.at(-1) : undefined
    throw rejection ?? lastFailure ?? thrown
  }
}

/** Connects to one server, with a single attempt. The connection does not reconnect. */
export function connectOnce(address: string, options: ConnectOptions): Promise<NatsConnection> {
  const singleAttempt = { ...options, servers: [address], reconnect: false, ignoreClusterUpdates: true }
  const ignoreFailedReconnect = (): void => {}
  return connectToNats(singleAttempt, ignoreFailedReconnect)
}

/** One attempt to connect to one server, and then the connection. */
class Transport extends NodeTransport {
  declare options: TransportOptions
  /** The certificate must be valid for one of these names. */
  #certificateNames: readonly string[] = []
  #certificateError: ClientCertificateError | null = null
  /** Aborts the sockets that are still being opened when the attempt ends. */
  readonly #dialAbort = new AbortController()

  override connect(server: Server, options: TransportOptions): Promise<void> {
    // Servers announce each other by IP address, while their certificates often have only the DNS name that clients are
    // configured with.
    const configuredNames = options.servers.map((address) => splitHostPort(address).host).filter((host) => !isIP(host))
    const alternativeNames = server.gossiped === true ? [server.hostname, ...configuredNames] : []
    this.#certificateNames = [server.tlsName || server.hostname, ...alternativeNames]
    return super.connect(server, options)
  }

  /**
   * Opens the socket. If no greeting arrives, the server either expects TLS first or is only slow. So a second socket
   * tries TLS, while the first keeps waiting.
   */
  override async dial({ hostname, port }: Server): Promise<Socket> {
    // The client's own timeout ends the attempt first
    const socketTimeoutMs = 2 * this.options.timeout
    const open = (): Promise<Socket> => openSocket({ host: hostname, port }, socketTimeoutMs, this.#dialAbort.signal)
    const plainSocket = await open()
    if (!this.options.tls) return plainSocket
    if (this.options.isTlsFirst === true) return this.#upgradeToTls(plainSocket)

    const greeted = new Promise<boolean>((resolve) => {
      plainSocket.once('readable', () => resolve(plainSocket.readableLength > 0)).once('close', () => resolve(false))
    })
    const falseAfterWait = sleep(greetingWaitMs, false, { ref: false })
    const hasGreetedInTime = await Promise.race([greeted, falseAfterWait])
    if (hasGreetedInTime) return plainSocket

    try {
      const tlsSocket = await this.#upgradeToTls(await open())
      plainSocket.destroy()
      return tlsSocket
    } catch (thrown) {
      // A server that was only slow has sent its greeting instead of a handshake, which causes a protocol or socket
      // error. Any other error, such as an invalid certificate, shows that the server does begin with TLS.
      const mayBeSlowServer = protocolOrSocketError.test((thrown as NodeJS.ErrnoException).code ?? 'EOF')
      if (mayBeSlowServer && (await greeted)) return plainSocket
      throw thrown
    }
  }

  override async peekInfo(): Promise<ServerInfo> {
    const greeting = await super.peekInfo()
    this.options.onGreeting?.(greeting)
    return greeting
  }

  override async startTLS(): Promise<TLSSocket> {
    return this.socket instanceof TLSSocket ? this.socket : this.#upgradeToTls(this.socket)
  }

  #upgradeToTls(socket: Socket): Promise<TLSSocket> {
    return handshake(socket, this.options.tlsSettings(), this.#certificateNames)
  }

  override setupHandlers(): void {
    super.setupHandlers()
    this.socket.on('error', (error: NodeJS.ErrnoException) => {
      this.#certificateError ??= toCertificateError(error)
      if (this.#certificateError === null) return
      // Put a made-up error of the server into the client's input, and wake its reader. That is the only way to make
      // the client give up an attempt before its timeout.
      this.yields.push(Buffer.from("-ERR 'Authorization Violation'\r\n"))
      this.signal.resolve()
    })
  }

  /** The client passes an error if the attempt has failed. */
  override close(error?: Error): Promise<void> {
    if (error !== undefined) {
      const certificateError = this.#certificateError ?? toCertificateError(error)
      this.options.onAttemptFailed(certificateError ?? error)
    }
    if (!this.connected) this.#dialAbort.abort()
    return super.close(error)
  }
}

function toCertificateError(error: NodeJS.ErrnoException): ClientCertificateError | null {
  return certificateAlert.test(error.code ?? '') ? new ClientCertificateError(error.code, { cause: error }) : null
}
