// Establishes connections: TCP or a Unix socket, then proxies and TLS.
//
//   dial ─▶ TLS to the proxy ─▶ tunnel (CONNECT | SOCKS5) ─▶ TLS to the target, which selects HTTP/2 or HTTP/1.1
import type * as net from 'node:net'
import { PromhiveError } from '../../../base/errors.ts'
import { printAddress, type Address } from '../../../model/net/address.ts'
import { unescaped } from '../../http-request.ts'
import { handshake, type TlsConnect } from '../net/handshake.ts'
import type { Dial } from './counts.ts'
import type { Dialed, Endpoint } from '../net/dial.ts'
import { ProxyConnectError } from '../net/errors.ts'
import { proxyAuthorization } from './proxy-rules.ts'

/** Limit of a proxy's response to CONNECT. */
const proxyResponseBytesMax = 64 << 10

/** How a request reaches its target: the endpoint to dial, and the proxy and TLS layers. */
export type Route = Readonly<{
  /** Identifies the route. A connection is reused only for the same key. */
  key: string
  endpoint: Endpoint
  /** Null if only a TCP connection is needed. */
  layers: Layers | null
}>
export type Layers = Readonly<{
  target: Address
  /** TLS to the target; null for plain HTTP. */
  tls: TlsConnect | null
  http2: boolean
  proxy: Proxy | null
}>
export type Proxy = Readonly<{
  url: URL
  /** Whether requests go through a tunnel to the target, or to the proxy itself. */
  tunnel: boolean
  tls: TlsConnect | null
  /** Headers for CONNECT. */
  headers: Readonly<Record<string, readonly string[]>>
}>

/**
 * `dueMs`: performance.now() at which dialing fails. `handshakeMs`: the time for TLS and tunnels after that; Infinity:
 * no limit.
 */
type Timeouts = Readonly<{ dueMs: number; handshakeMs: number }>

/** The TCP connection below each socket with layers. */
const transports = new WeakMap<net.Socket, net.Socket>()

/**
 * Aborts a connection with a TCP reset, which discards the bytes that the peer has not received. After an ordinary
 * close, the kernel keeps sending them for minutes.
 */
export function reset(socket: net.Socket): void {
  const transport = transports.get(socket) ?? socket
  const isOpenTcp = socket.writable && transport.localPort !== undefined
  if (isOpenTcp) transport.resetAndDestroy()
}

/**
 * @param dial opens the TCP or Unix socket, and returns a function that cancels the attempt.
 * @param onread receives the data of a route without layers. With layers, the socket is handed over paused, and the
 * caller reads its `data` events.
 * @param done called once, never before this function returns, with a socket that is ready for HTTP.
 * @returns a function that cancels the connection. `done` is then not called.
 */
export function connect(
  route: Route,
  dial: Dial,
  onread: net.OnReadOpts,
  { dueMs, handshakeMs }: Timeouts,
  done: Dialed,
): () => void {
  const { endpoint, layers } = route
  if (layers === null) return dial(endpoint, onread, dueMs, done)

  let cancelled = false
  // Cancels the dialing at first, and the handshakes once there is a socket
  let cancel = dial(endpoint, undefined, dueMs, (failed, socket) => {
    if (failed !== null) return done(layers.proxy === null ? failed : new ProxyConnectError(failed), null)
    socket!.on('error', () => {}) // prevents an unhandled error between two steps
    const fail = (thrown: unknown): void => {
      cancel()
      if (!cancelled) done(thrown as Error, null)
      cancelled = true
    }

    // No timer for Infinity or other delays beyond 31 bits, for which `setTimeout` would fire at once
    const timer =
      handshakeMs < 2 ** 31
        ? setTimeout(() => fail(new Error('net/http: TLS handshake timeout')), handshakeMs)
        : undefined
    cancel = () => {
      clearTimeout(timer)
      socket!.destroy()
    }

    addLayers(socket!, layers).then((ready) => {
      clearTimeout(timer)
      transports.set(ready, socket!)
      return cancelled ? ready.destroy() : done(null, ready)
    }, fail)
  })
  return () => {
    cancelled = true
    cancel()
  }
}

async function addLayers(first: net.Socket, { target, tls, http2, proxy }: Layers): Promise<net.Socket> {
  let socket = first
  if (proxy !== null) {
    if (proxy.tls !== null) {
      socket = await handshake(socket, proxy.tls, [proxy.url.hostname], ['http/1.1']).catch((thrown: unknown) => {
        throw new ProxyConnectError(thrown as Error)
      })
    }
    if (proxy.tunnel) await openTunnel(socket, proxy.url, target, proxy.headers)
  }
  return tls === null ? socket : handshake(socket, tls, [target.host], http2 ? ['h2', 'http/1.1'] : ['http/1.1'])
}

/** Makes the proxy at the other end of the socket connect it to the target. */
export function openTunnel(socket: net.Socket, proxy: URL, target: Address, headers: Proxy['headers']): Promise<void> {
  return proxy.protocol.startsWith('socks5')
    ? socksTunnel(socket, proxy, target)
    : connectTunnel(socket, proxy, target, headers)
}

async function connectTunnel(
  socket: net.Socket,
  proxy: URL,
  target: Address,
  headers: Proxy['headers'],
): Promise<void> {
  const authority = printAddress(target)
  let head = `CONNECT ${authority} HTTP/1.1\r\nHost: ${authority}\r\n`
  for (const [name, values] of Object.entries(headers))
    for (const value of values) head += `${name}: ${value.replace(/[\r\n]/g, ' ')}\r\n`
  const authorization = proxyAuthorization(proxy)
  if (authorization !== null && !Object.keys(headers).some((name) => name.toLowerCase() === 'proxy-authorization'))
    head += `Proxy-Authorization: ${authorization}\r\n`

  socket.write(head + '\r\n', 'latin1')
  const response = await readUntil(socket, (bytes) => {
    const end = bytes.indexOf('\r\n\r\n')
    return end < 0 ? -1 : end + 4
  })
  const [, status, reason] = /^HTTP\/1\.[01] (\d{3}) ?(.*)/.exec(response.toString('latin1')) ?? []
  if (status === undefined) throw new Error('malformed HTTP response from the proxy')
  if (!status.startsWith('2'))
    throw new PromhiveError('UNAVAILABLE', reason || `proxy answered ${status}`, { status: Number(status) })
}

/** RFC 1928 with RFC 1929 names and passwords. The proxy resolves the target's name, as in Go. */
async function socksTunnel(socket: net.Socket, proxy: URL, { host, port }: Address): Promise<void> {
  const user = Buffer.from(unescaped(proxy.username), 'latin1')
  const password = Buffer.from(unescaped(proxy.password), 'latin1')
  const withPassword = user.length > 0
  if (user.length > 255 || password.length > 255) throw new Error('socks: name or password too long')

  // Version 5, the number of methods, and the methods: 0 is no authentication, 2 is name and password
  socket.write(Buffer.from(withPassword ? [5, 2, 0, 2] : [5, 1, 0]))
  const [version, method] = await readUntil(socket, (bytes) => (bytes.length < 2 ? -1 : 2))
  if (version !== 5) throw new Error(`socks: unexpected protocol version ${version}`)
  if (method === 2 && withPassword) {
    socket.write(Buffer.concat([Buffer.from([1, user.length]), user, Buffer.from([password.length]), password]))
    const response = await readUntil(socket, (bytes) => (bytes.length < 2 ? -1 : 2))
    if (response[1] !== 0) throw new Error('socks: username/password authentication failed')
  } else if (method !== 0) throw new Error('socks: no acceptable authentication methods')

  const name = Buffer.from(host)
  if (name.length > 255) throw new Error('socks: host name too long')
  // Version 5, the command CONNECT, a reserved byte, and address type 3, which is a host name
  socket.write(Buffer.concat([Buffer.from([5, 1, 0, 3, name.length]), name, Buffer.from([port >> 8, port & 255])]))

  const reply = await readUntil(socket, (bytes) => {
    if (bytes.length < 5) return -1
    // Four bytes, an address and a port. Address type 1 is IPv4, and 4 is IPv6; a name begins with its length.
    const addressBytes = bytes[3] === 1 ? 4 : bytes[3] === 4 ? 16 : 1 + bytes[4]!
    return bytes.length < 6 + addressBytes ? -1 : 6 + addressBytes
  })
  if (reply[1] !== 0) throw new Error(`socks connect: ${socksFailures[reply[1]!] ?? `unknown code ${reply[1]}`}`)
}

const socksFailures: Readonly<Record<number, string>> = {
  1: 'general SOCKS server failure',
  2: 'connection not allowed by ruleset',
  3: 'network unreachable',
  4: 'host unreachable',
  5: 'connection refused',
  6: 'TTL expired',
  7: 'command not supported',
  8: 'address type not supported',
}

/** Reads until `complete` returns a length ≥ 0. Bytes after this length are put back. */
function readUntil(socket: net.Socket, complete: (bytes: Buffer) => number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let bytes = Buffer.alloc(0)
    const settle = (action: () => void): void => {
      socket.off('data', onData).off('end', onEnd).off('error', onError).off('close', onEnd)
      socket.pause()
      action()
    }
    const onData = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk])
      const length = complete(bytes)
      if (length >= 0)
        return settle(() => {
          if (length < bytes.length) socket.unshift(bytes.subarray(length))
          resolve(bytes.subarray(0, length))
        })
      if (bytes.length > proxyResponseBytesMax) settle(() => reject(new Error('answer of the proxy too long')))
    }
    const onEnd = (): void => settle(() => reject(new Error('unexpected EOF')))
    const onError = (error: Error): void => settle(() => reject(error))
    socket.on('data', onData).on('end', onEnd).on('error', onError).on('close', onEnd)
    socket.resume()
  })
}
