import type { TlsOptions } from '../model/http-options.ts'
import { PromhiveError } from '../base/errors.ts'
import { printAddress, type Address } from '../model/net/address.ts'
import type { Clock } from './clock.ts'

/**
 * Streams (TCP, TLS) and datagrams (UDP), for gossip and ZooKeeper. Adapters: node/sockets.ts (the machine's sockets),
 * simulated/sockets.ts (a virtual network with delays, losses and partitions). test/conformance/sockets.ts is the
 * contract. Errors are PromhiveError UNAVAILABLE with Go's messages:
 * `dial tcp 10.0.0.1:25: connect: connection refused`.
 */
export interface Sockets {
  /** Opens a stream. The host is a name or an address. If a name has several addresses, each is tried. */
  connect(options: ConnectOptions): Promise<Stream>
  /**
   * Calls `accept` for each stream that is opened to `at`; port 0 uses a free one. Resolves when others can connect.
   */
  listen(at: Address, accept: (stream: Stream) => void, tls?: () => TlsServing): Promise<Listener>
  /** Calls `receive` for each packet to `at`. Resolves when the socket is bound. */
  datagrams(at: Address, receive: (packet: Uint8Array, from: Address) => void): Promise<Datagrams>
  /**
   * The addresses of a host, including those in the hosts file, IPv4 first. An address returns itself. [] if there are
   * none.
   */
  lookUp(host: string): Promise<readonly string[]>
  /** The addresses at which other machines may reach this one, without loopback and link-local addresses. */
  ownAddresses(): readonly string[]
}

export { printAddress, type Address }

export type ConnectOptions = Address &
  Readonly<{
    timeoutMs: number
    /** Uses TLS from the start. Files are read for each connection. */
    tls?: TlsOptions | undefined
  }>

/**
 * Certificate and key of a listener in PEM, and its requirements for clients. The names are those of Node's secure
 * contexts.
 */
export type TlsServing = Readonly<{
  cert: string | Uint8Array
  key: string | Uint8Array
  /** Authorities that sign the certificates of clients. */
  ca?: string | Uint8Array
  requestCert?: boolean
  /** Whether clients without a trusted certificate are refused. */
  rejectUnauthorized?: boolean
  minVersion?: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3'
  maxVersion?: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3'
  ciphers?: string
  ecdhCurve?: string
  honorCipherOrder?: boolean
  /** The reason why a client is refused after its handshake; null if it is accepted. */
  clientProblem?: (client: TlsClient) => string | null
}>

/** The result of a client's handshake, with the names of Node's sockets. */
export type TlsClient = Readonly<{
  /** Whether its certificate is signed by a trusted authority. */
  authorized: boolean
  authorizationError: unknown
  /** An empty object if the client has no certificate. */
  getPeerCertificate: () => Readonly<{ subjectaltname?: string | undefined }>
}>

export interface Stream {
  readonly remote: Address
  /** Whether the stream uses TLS. */
  readonly secure: boolean
  /**
   * The next bytes, at least one; null at the end. Only one read at a time. Rejects if the connection is broken or was
   * closed here.
   */
  read(): Promise<Uint8Array | null>
  /**
   * Resolves when the bytes have been passed to the system. Until then, they must not be changed, and the caller should
   * not write much more.
   */
  write(bytes: Uint8Array): Promise<void>
  /** Ends writing. The other side may continue. */
  end(): void
  /**
   * Switches the client's side of the stream to TLS, as after STARTTLS.
   * Nothing may be read or written meanwhile, and this stream must not be used afterwards.
   */
  startTls(tls: TlsOptions, serverName: string): Promise<Stream>
  /** Closes the stream at once in both directions. Waiting calls reject. May be repeated. */
  close(): void
}

export interface Listener {
  readonly address: Address
  /** Accepts no more streams. Open ones continue. */
  close(): Promise<void>
}

export interface Datagrams {
  readonly address: Address
  /** Sends a packet. There is no way to know whether it arrives. */
  send(packet: Uint8Array, to: Address): void
  close(): Promise<void>
}

/** The error of a connection that was not established in time, with Go's text. */
export function dialTimeout(to: Address, timeoutMs: number): PromhiveError {
  return new PromhiveError('QUERY_TIMEOUT', `dial tcp ${printAddress(to)}: i/o timeout`, { timeoutMs })
}

/** Closes the stream if `work` takes longer than the deadline. Then rejects with QUERY_TIMEOUT. */
export async function withDeadline<T>(
  clock: Clock,
  stream: Readonly<{ close: () => void }>,
  timeoutMs: number,
  work: Promise<T>,
): Promise<T> {
  let hasTimedOut = false
  const timer = clock.after(timeoutMs, () => {
    hasTimedOut = true
    stream.close()
  })
  try {
    return await work
  } catch (thrown) {
    throw hasTimedOut ? new PromhiveError('QUERY_TIMEOUT', 'i/o timeout', { timeoutMs }, thrown) : thrown
  } finally {
    timer.cancel()
  }
}
