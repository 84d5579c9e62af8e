// Streams and datagrams of the machine. A socket is read only when a caller waits for data, so that slow readers slow
// down the sender.
import * as net from 'node:net'
import { networkInterfaces } from 'node:os'
import { createServer as createTlsServer, TLSSocket, type TlsOptions as TlsServerOptions } from 'node:tls'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { TlsOptions } from '../../model/http-options.ts'
import { unmapped } from '../../model/net/address.ts'
import { trustAnyOf } from '../../model/tls-as-in-go.ts'
import {
  dialTimeout,
  printAddress,
  type Address,
  type ConnectOptions,
  type Datagrams,
  type Listener,
  type Sockets,
  type Stream,
  type TlsServing,
} from '../sockets.ts'
import { openSocket } from './net/dial.ts'
import { failureReason } from './net/errors.ts'
import { CredentialFiles } from './net/files.ts'
import { handshake } from './net/handshake.ts'
import { listenTcp, listenUdp } from './net/listen.ts'
import { addressesOf } from './net/lookup.ts'
import { TlsSource } from './net/tls.ts'
import { nextTurn } from './turn.ts'

const linkLocal = /^(fe80:|169\.254\.)/i

export function nodeSockets(): Sockets {
  const files = new CredentialFiles()
  return {
    connect: (options) => connect(options, files),
    listen: (localAddress, accept, serving) => listen(localAddress, accept, serving, files),
    datagrams,
    lookUp: (host) => addressesOf(host).catch(() => []),
    ownAddresses: () =>
      Object.values(networkInterfaces())
        .flatMap((list) => list ?? [])
        .filter(({ internal, address }) => !internal && !linkLocal.test(address))
        .map(({ address }) => address),
  }
}

function toUnavailableError(thrown: unknown): PromhiveError {
  return thrown instanceof PromhiveError ? thrown : new PromhiveError('UNAVAILABLE', failureReason(thrown), {}, thrown)
}

async function connect(options: ConnectOptions, files: CredentialFiles): Promise<Stream> {
  const { host, port, timeoutMs } = options
  const tls = options.tls === undefined ? null : new TlsSource(options.tls, files).current().options
  const deadline = new AbortController()
  const timer = setTimeout(() => deadline.abort(), timeoutMs)
  try {
    // The dialer gets an extra second, so that the timer above, which also covers TLS, always fires first
    const socket = await openSocket({ host, port }, timeoutMs + 1_000, deadline.signal)
    return new NodeStream(tls === null ? socket : await handshake(socket, tls, [host]), files)
  } catch (thrown) {
    if (deadline.signal.aborted) throw dialTimeout(options, timeoutMs)
    throw toUnavailableError(thrown)
  } finally {
    clearTimeout(timer)
  }
}

class NodeStream implements Stream {
  readonly remote: Address
  readonly secure: boolean
  readonly #socket: net.Socket
  readonly #files: CredentialFiles
  #failure: PromhiveError | null = null
  /** Resumes the `read` that is waiting for data. */
  #wake: (() => void) | null = null
  #hasEnded = false

  constructor(socket: net.Socket, files: CredentialFiles) {
    this.#socket = socket
    this.#files = files
    this.secure = socket instanceof TLSSocket
    this.remote = { host: unmapped(socket.remoteAddress ?? ''), port: socket.remotePort ?? 0 }
    socket.on('error', this.#onError).on('readable', this.#wakeReader).on('end', this.#onEnd).on('close', this.#onClose)
  }
  readonly #onError = (thrown: Error): void => {
    this.#failure ??= toUnavailableError(thrown)
  }
  readonly #wakeReader = (): void => {
    const wake = this.#wake
    this.#wake = null
    wake?.()
  }
  readonly #onEnd = (): void => {
    this.#hasEnded = true
    this.#wakeReader()
  }
  readonly #onClose = (): void => {
    if (!this.#hasEnded) this.#failure ??= new PromhiveError('UNAVAILABLE', 'use of closed network connection')
    this.#wakeReader()
  }

  async read(): Promise<Uint8Array | null> {
    for (;;) {
      const bytes = this.#socket.read() as Buffer | null
      if (bytes !== null) return bytes
      if (this.#failure !== null) throw this.#failure
      if (this.#hasEnded) return null
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }
  write(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (thrown) =>
        thrown === undefined || thrown === null ? resolve() : reject(this.#failure ?? toUnavailableError(thrown)),
      )
    })
  }
  end(): void {
    this.#socket.end()
  }
  async startTls(options: TlsOptions, serverName: string): Promise<Stream> {
    const tls = new TlsSource(options, this.#files).current().options
    this.#socket
      .off('error', this.#onError)
      .off('readable', this.#wakeReader)
      .off('end', this.#onEnd)
      .off('close', this.#onClose)
    const socket = await handshake(this.#socket, tls, [serverName]).catch((thrown: unknown) =>
      Promise.reject(toUnavailableError(thrown)),
    )
    return new NodeStream(socket, this.#files)
  }
  close(): void {
    this.#failure ??= new PromhiveError('UNAVAILABLE', 'use of closed network connection')
    this.#socket.destroy()
    this.#wakeReader()
  }
}

async function listen(
  localAddress: Address,
  accept: (stream: Stream) => void,
  getTlsServing: (() => TlsServing) | undefined,
  files: CredentialFiles,
): Promise<Listener> {
  const options = { noDelay: true, allowHalfOpen: true, pauseOnConnect: false }
  const acceptSocket = (socket: net.Socket): void => accept(new NodeStream(socket, files))
  let server: net.Server
  if (getTlsServing === undefined) server = net.createServer(options, acceptSocket)
  else {
    let current = getTlsServing()
    const tlsServer = createTlsServer({ ...options, ...toNodeTlsOptions(current) }, (socket) => {
      const problem = current.clientProblem?.(socket) ?? null
      // Data of refused clients is ignored
      if (problem === null) acceptSocket(socket)
      else socket.on('error', () => {}).destroy()
    })
    // As in Go, any certificate in `ca` may sign a client's certificate, also that of an intermediate authority
    trustAnyOf(current.ca, tlsServer)
    // Errors of refused clients are not reported
    tlsServer.on('tlsClientError', () => {})
    // Checks for renewed certificates before the handshake of each connection
    tlsServer.prependListener('connection', () => {
      const latest = getTlsServing()
      if (latest === current) return
      tlsServer.setSecureContext(toNodeTlsOptions(latest))
      trustAnyOf(latest.ca, tlsServer)
      current = latest
    })
    server = tlsServer
  }

  const address = await listenTcp(server, localAddress).catch((thrown: unknown) => {
    throw new PromhiveError('UNAVAILABLE', `listen tcp ${printAddress(localAddress)}: ${messageOf(thrown)}`, {}, thrown)
  })
  // Errors of accepting, such as too many open files, are ignored. Clients wait until the cause has passed
  server.on('error', () => {})
  server.unref()
  return {
    address,
    async close() {
      // Does not wait for the callback, because it comes only after all streams have ended
      server.close()
      await nextTurn()
    },
  }
}

function toNodeTlsOptions(serving: TlsServing): TlsServerOptions {
  const pem = (text: string | Uint8Array): string | Buffer => (typeof text === 'string' ? text : Buffer.from(text))
  const { cert, key, ca, clientProblem: _, ...otherOptions } = serving
  return {
    requestCert: false,
    rejectUnauthorized: false,
    ...otherOptions,
    cert: pem(cert),
    key: pem(key),
    ...(ca !== undefined && { ca: pem(ca) }),
  }
}

async function datagrams(
  localAddress: Address,
  receive: (packet: Uint8Array, from: Address) => void,
): Promise<Datagrams> {
  const socket = await listenUdp(localAddress).catch((thrown: unknown) => {
    throw new PromhiveError('UNAVAILABLE', `listen udp ${printAddress(localAddress)}: ${messageOf(thrown)}`, {}, thrown)
  })
  socket.on('message', (packet, { address, port }) => receive(packet, { host: unmapped(address), port }))
  // Packets may be lost, so errors of sending are ignored
  socket.on('error', () => {})
  socket.unref()
  const { address, port } = socket.address()
  const isV6 = net.isIPv6(address)
  let isOpen = true
  return {
    address: { host: address, port },
    send(packet, to) {
      // Peers announce their ports, and Node throws for an invalid one
      const isPortValid = to.port > 0 && to.port < 65_536
      if (!isOpen || !isPortValid) return
      // An IPv6 socket reaches an IPv4 peer by its mapped address
      const host = isV6 && net.isIPv4(to.host) ? `::ffff:${to.host}` : to.host
      socket.send(packet, to.port, host, () => {})
    },
    close: () =>
      new Promise((resolve) => {
        if (!isOpen) return resolve()
        isOpen = false
        socket.close(() => resolve())
      }),
  }
}
