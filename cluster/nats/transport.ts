// Connects with NATS' client, and corrects three of its faults:
//   - For an IP address it verifies the certificate against the name "localhost".
//   - Its first connection never fails if a cluster rejects the client: each server announces the others, which puts failed
//     servers back into the pool.
//   - It ignores a TLS alert after the handshake, which is how TLS 1.3 rejects a client certificate, and reports a timeout later.
import { isIP } from 'node:net'
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls'
import {
  AuthorizationError,
  NatsConnectionImpl,
  setTransportFactory,
  type ConnectionOptions,
  type NatsConnection,
  type ReconnectToServerHandler,
} from '@nats-io/transport-node'
import { NodeTransport, nodeResolveHost } from '@nats-io/transport-node/lib/node_transport.js'

/** The server has rejected the client's certificate, or requires one. */
export class ClientCertificateError extends Error {
  override readonly name = 'ClientCertificateError'
}

/** The client passes its options to every transport, also those that it does not know. */
type TransportOptions = ConnectionOptions & Readonly<{ servers: string[]; onAttemptFailed: (error: Error) => void }>
type Server = Readonly<{ hostname: string; port: number; tlsName: string; gossiped?: boolean }>

/**
 * Tries every server once, and rejects if none accepts the connection. An established connection reconnects as `options` say.
 * @param onReconnectFailed is called for every failed attempt to reconnect.
 */
export async function connectToNats(
  options: ConnectionOptions & Readonly<{ servers: string[] }>,
  onReconnectFailed: (error: Error) => void,
): Promise<NatsConnection> {
  const tried = new Set<string>()
  const failures: Error[] = []
  let isEstablished = false
  let isExhausted = false
  const reconnectToServer: ReconnectToServerHandler = (pool) => {
    if (isEstablished) return null
    const next = pool.find(({ listen }) => !tried.has(listen))
    isExhausted = next === undefined
    if (next === undefined) throw new Error('no server has accepted the connection')
    tried.add(next.listen)
    return next
  }
  const extended: TransportOptions = {
    ...options,
    reconnectToServer,
    onAttemptFailed: (error) => (isEstablished ? onReconnectFailed(error) : void failures.push(error)),
  }
  setTransportFactory({ factory: () => new Transport(), dnsResolveFn: nodeResolveHost })
  try {
    const connection = await NatsConnectionImpl.connect(extended)
    isEstablished = true
    return connection
  } catch (thrown) {
    // A rejection is more informative than the last failure, which may come from a server that is down.
    const rejection = failures.find((error) => error instanceof AuthorizationError || error instanceof ClientCertificateError)
    throw rejection ?? (isExhausted ? failures.at(-1) : undefined) ?? thrown
  }
}

/** One attempt to connect to one server, and then the connection. */
class Transport extends NodeTransport {
  declare options: TransportOptions
  /** The certificate must be valid for one of these names. */
  #names: readonly string[] = []
  #certificateError: ClientCertificateError | null = null

  override connect(server: Server, options: TransportOptions): Promise<void> {
    // Servers announce each other by IP address, while their certificates often have only the DNS name that clients are configured with.
    const configuredNames = options.servers
      .map((address) => address.replace(/:\d+$/, ''))
      .filter((host) => !isIP(host) && !host.startsWith('['))
    this.#names = [server.tlsName || server.hostname, ...(server.gossiped === true ? [server.hostname, ...configuredNames] : [])]
    return super.connect(server, options)
  }

  override startTLS(): Promise<TLSSocket> {
    const verify = (_: string, certificate: PeerCertificate): Error | undefined => {
      const errors = this.#names.map((name) => checkServerIdentity(name, certificate))
      return errors.includes(undefined) ? undefined : errors[0]
    }
    // Setting this earlier would make the client require TLS. The client's type lacks the option, but it is passed on to Node.
    const identity: object = { checkServerIdentity: verify }
    this.options = { ...this.options, tls: { ...this.options.tls, ...identity } }
    return super.startTLS()
  }

  override setupHandlers(): void {
    super.setupHandlers()
    this.socket.on('error', (error: NodeJS.ErrnoException) => {
      if (!/ALERT_(\w*CERTIFICATE|UNKNOWN_CA)/.test(error.code ?? '')) return
      this.#certificateError = new ClientCertificateError(error.code, { cause: error })
      // This protocol message is the only way to make the client give up an attempt before its timeout.
      this.yields.push(Buffer.from("-ERR 'Authorization Violation'\r\n"))
      this.signal.resolve()
    })
  }

  /** The client passes an error if the attempt has failed. */
  override close(error?: Error): Promise<void> {
    if (error !== undefined) this.options.onAttemptFailed(this.#certificateError ?? error)
    return super.close(error)
  }
}
