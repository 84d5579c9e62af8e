// The edge, which is the HTTP server of all programs: listeners, TLS, limits for connections, and the routes.
//
//   socket ─▶ listener (http | https | http2) ─▶ Fastify (fastify-app.ts) ─▶ handler ─▶ backend
//
// All listeners share the Fastify application and the connection limit.
import type { IncomingMessage, Server as HttpServer, ServerResponse } from 'node:http'
import type { Http2SecureServer } from 'node:http2'
import type { Server as HttpsServer } from 'node:https'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Tracer } from '../../../core/base/span.ts'
import { noteWork } from '../../../core/base/thread/work.ts'
import { isWildcard, parseAddress, printAddress, splitHostPort, unmapped } from '../../../core/model/net/address.ts'
import { trustAnyOf } from '../../../core/model/tls-as-in-go.ts'
import { listenTcp } from '../../../core/ports/node/net/listen.ts'
import type { AccessSource } from './access/options.ts'
import { RequestMemory, RequestPool } from './request-memory.ts'
import { ResponseMemory } from './response-memory.ts'
import { allowHalfClose } from './half-close.ts'
import { handleRejectedRequests } from './rejected-requests.ts'
import { Connections, type ListenerCounts } from './connections.ts'
import { isUnsafeMethod } from './cross-origin.ts'
import { http2Limits, Http2Sessions, http2WithoutTls, type OnRequest } from './http-two.ts'
import type { EdgeClock, PeerEndpoint, Surface } from './routes.ts'
import type { RouteDependencies } from './routes-plugin.ts'
import type { WebFiles } from './web-options.ts'
import { clientAuthOf, clientProblem, secureContext, WebConfigFile, WebGuard } from './web-security.ts'

/** The addresses and limits of a program's HTTP server. */
export type EdgeOptions = Readonly<{
  /**
   * `host:port`, `[v6]:port` or `:port`, where port 0 selects a free one, or `fd:3` for an open socket that systemd
   * passes. At least one address.
   */
  listenAddresses: readonly string[]
  /** --web.config.file, or null. */
  webConfig: Readonly<{ path: string; files: WebFiles }> | null
  /** Paths that need no authentication, even if the web configuration has users. */
  openPaths?: readonly string[]
  /** The time within which a whole request must arrive; also the limit for idle connections. */
  readTimeoutMs: number
  /** The limit over all listeners; 0 for none. */
  connectionsMax: number
  /** The limit for the total size of all large responses that wait for their clients; 0 for none. */
  responseBytesMax: number
  /** The limit for the memory of all requests that are being served (request-memory.ts). Default: none. */
  requestBytesMax?: number
  /** Runs a full garbage collection, after large requests. */
  collectGarbage?: () => void
  /** Also accepts HTTP/2 without TLS. */
  http2WithoutTls?: boolean
}>

export type EdgeTools = Readonly<{
  clock: EdgeClock
  logger: Logger
  tracer?: Tracer
  /** The metrics of connections. */
  connections?: ListenerCounts
  /** In a hive: serves the requests of other nodes. */
  peers?: PeerEndpoint
  /** --web.access.file. Without it, every caller that the web configuration admits may do everything. */
  access?: AccessSource | null
  /** The route prefix serves as a password, so no other path is served or redirected to it. */
  isPrefixSecret?: boolean
  /** Called after the response to each request whose method can change something. */
  onWrite?: ((write: FinishedWrite) => void) | undefined
}>

/** `client` is the address of the connection. `hasLogin`: the request had credentials, right or wrong. */
export type FinishedWrite = Readonly<{ client: string; path: string; status: number; hasLogin: boolean }>

export interface Api {
  /** `host:port` of every listener, in the order of the options, with the selected ports. */
  readonly addresses: readonly string[]
  /**
   * Accepts no further connections and waits at most `graceMs` for current requests, then disconnects their clients.
   */
  close(graceMs?: number): Promise<void>
}

// An `import` of node:http would load all of fetch and WebSocket for its exports. `makeServer` loads node:https and
// node:http2 in the same way, and only for TLS.
const { createServer: createHttp } = process.getBuiltinModule('node:http')

type Server = HttpServer | HttpsServer | Http2SecureServer

/** The limit for the request line and headers together, as in Go: URLs may contain long lists of matchers. */
const headerBytesMax = 1 << 20

/** `newRequestMemory` lets a request that has arrived in another way share the memory of this server's requests. */
type RunningEdge = Api & Readonly<{ newRequestMemory: () => RequestMemory }>

/**
 * Starts to listen. Throws PromhiveError UNAVAILABLE if an address can't be used, CONFIG_INVALID for an invalid web
 * configuration.
 * @param surfaceOf returns the routes. Its signal aborts when the server begins to close, which must end all open
 * streams.
 */
export async function startEdge(
  options: EdgeOptions,
  surfaceOf: (closing: AbortSignal) => Surface,
  tools: EdgeTools,
): Promise<RunningEdge> {
  const { clock, logger } = tools
  const webConfigFile =
    options.webConfig === null ? null : new WebConfigFile(options.webConfig.path, options.webConfig.files)
  const closing = new AbortController()
  const accessSource = tools.access ?? null
  // With an access file, `AccessGuard` decides who must log in, so `WebGuard` leaves all paths open
  const openPaths = accessSource === null ? new Set(options.openPaths) : 'all'
  const guard = new WebGuard(webConfigFile, clock, logger, openPaths)
  const responseMemory = new ResponseMemory(options.responseBytesMax, clock, logger)

  // Imported here, so that programs that use `promhive/exporter` with their own server do not load Fastify.
  const { buildApp } = await import('./fastify-app.ts')
  const surface = surfaceOf(closing.signal)
  let access: RouteDependencies['access'] = null
  if (accessSource !== null) {
    const { AccessGuard } = await import('./access/guard.ts')
    access = new AccessGuard({ source: accessSource, surface, web: guard, clock, logger })
  }
  const requestPool = new RequestPool(options.requestBytesMax, options.collectGarbage, clock)
  const app = await buildApp(surface, { ...tools, guard, responseMemory, requestPool, access })

  const connections = new Connections(options.connectionsMax, logger, tools.connections)
  const sessions = new Http2Sessions(clock, connections, options.readTimeoutMs)
  const onRequest: OnRequest = (request, response) => {
    dropOrigin(request)
    // Attributes the main thread's time from here on to this request
    noteWork('request', request.url)
    connections.track(request, response)
    if (tools.onWrite !== undefined && isUnsafeMethod(request.method)) reportWrite(request, response, tools.onWrite)
    app.routing(request, response)
  }
  const offerToHttp2 =
    options.http2WithoutTls === true ? http2WithoutTls(headerBytesMax, onRequest, sessions) : undefined
  const lastResponse = (socket: object) => connections.lastResponse(socket)
  const rejectedOptions = { onRequest, clock, headerBytesMax, readTimeoutMs: options.readTimeoutMs, lastResponse }

  const servers: Server[] = []
  try {
    const addresses: string[] = []
    // Single IP addresses are bound first. A wildcard or host name may include them, and then skips those that are
    // taken.
    const rank = (address: string): number => (isSingleIp(address) ? 0 : 1)
    const bindOrder = [...options.listenAddresses.entries()].sort(([, a], [, b]) => rank(a) - rank(b))
    for (const [index, address] of bindOrder) {
      const server = makeServer(options, webConfigFile, onRequest, logger, sessions)
      connections.watch(server)
      const isSecure = 'setSecureContext' in server
      // The HTTP/1 parser rejects the preface of HTTP/2 without TLS, so `offerToHttp2` gets its connections from here
      handleRejectedRequests(server, { ...rejectedOptions, offerToHttp2: isSecure ? undefined : offerToHttp2 })
      // A client may close its sending side, and still wait for the response
      if (!isSecure) allowHalfClose(server, clock, lastResponse)
      servers.push(server)
      addresses[index] = await listen(server, address, addresses)
      logger.info({ address: addresses[index], tls: isSecure }, 'Listening on')
    }
    return {
      addresses,
      newRequestMemory: () => new RequestMemory(requestPool),
      close: async (graceMs = 5_000) => {
        closing.abort()
        await closeAll(servers, sessions, connections, clock, graceMs)
        await app.close()
      },
    }
  } catch (thrown) {
    const noGraceMs = 0
    await closeAll(servers, sessions, connections, clock, noGraceMs)
    await app.close()
    throw thrown
  }
}

function reportWrite(
  { socket, url = '', headers }: IncomingMessage,
  response: ServerResponse,
  onWrite: (write: FinishedWrite) => void,
): void {
  const client = unmapped(socket.remoteAddress ?? '')
  const path = url.split('?')[0]!
  const hasLogin = headers.authorization !== undefined
  response.once('finish', () => onWrite({ client, path, status: response.statusCode, hasLogin }))
}

/**
 * Clients that treat the server as a proxy request `http://host/path`. This leaves the path in the URL and moves the
 * host into the header.
 */
function dropOrigin(request: IncomingMessage): void {
  const url = request.url ?? '/'
  if (url.startsWith('/')) return
  const [origin, host] = /^https?:\/\/([^/?#]*)/i.exec(url) ?? []
  if (origin === undefined) return
  const pathAndQuery = url.slice(origin.length)
  request.url = pathAndQuery.startsWith('/') ? pathAndQuery : `/${pathAndQuery}`
  request.headers.host = host
}

function makeServer(
  options: EdgeOptions,
  webConfigFile: WebConfigFile | null,
  onRequest: OnRequest,
  logger: Logger,
  sessions: Http2Sessions,
): Server {
  const { webConfig } = options
  const webOptions = webConfigFile?.current() ?? null
  const httpOptions = {
    requestTimeout: options.readTimeoutMs,
    headersTimeout: Math.min(options.readTimeoutMs, 60_000),
    keepAliveTimeout: options.readTimeoutMs,
    maxHeaderSize: headerBytesMax,
    connectionsCheckingInterval: Math.min(30_000, Math.max(1_000, options.readTimeoutMs / 2)),
    // Requests without a body emit no events, which saves a fifth of the time that Node takes for a small request.
    // `readableEnded` is true for them
    optimizeEmptyRequests: true,
  }
  // Plain HTTP, unless the web configuration has TLS settings
  const lacksWebConfig = webConfigFile === null || webOptions === null || webConfig === null
  if (lacksWebConfig || webOptions.tls === null) return createHttp({ ...httpOptions, noDelay: true }, onRequest)

  const { tls } = webOptions
  const tlsOptions = { ...secureContext(tls, webConfig.files), ...clientAuthOf(tls) }
  let server: HttpsServer | Http2SecureServer
  if (webOptions.http2) {
    const { createSecureServer } = process.getBuiltinModule('node:http2')
    server = createSecureServer(
      { ...tlsOptions, ...httpOptions, ...http2Limits(headerBytesMax), allowHTTP1: true },
      onRequest as unknown as Parameters<typeof createSecureServer>[1],
    )
    sessions.watch(server)
  } else {
    const { createServer } = process.getBuiltinModule('node:https')
    server = createServer({ ...httpOptions, ...tlsOptions, noDelay: true }, onRequest)
  }

  // As in Go, a client's certificate may also be signed by an intermediate authority in `ca`
  trustAnyOf(tlsOptions.ca, server)

  let loadedVersion = webConfigFile.certificates().version
  // runs before every handshake, so that new certificates are used immediately
  server.prependListener('connection', () => {
    try {
      const certificates = webConfigFile.certificates()
      if (certificates.version === loadedVersion) return
      const context = certificates.context()
      server.setSecureContext(context)
      trustAnyOf(context.ca, server)
      // tls.Server has these properties and reads them for each new connection
      Object.assign(server, clientAuthOf(webConfigFile.current().tls ?? tls))
      loadedVersion = certificates.version
    } catch (thrown) {
      logger.error({ err: messageOf(thrown) }, 'Unable to load the web configuration; the TLS settings before it stay')
    }
  })

  // Checks what Node's handshake cannot, such as the allowed names in a client's certificate
  server.prependListener('secureConnection', (socket: TLSSocket) => {
    let problem: string | null
    try {
      problem = clientProblem(webConfigFile.current().tls ?? tls, socket)
    } catch (thrown) {
      problem = messageOf(thrown)
    }
    if (problem === null) return
    logger.debug({ client: socket.remoteAddress, err: problem }, 'TLS handshake error')
    socket.destroy()
  })
  server.on('tlsClientError', (thrown: Error, socket: TLSSocket) => {
    logger.debug({ client: socket.remoteAddress, err: thrown.message }, 'TLS handshake error')
  })
  return server
}

function isSingleIp(address: string): boolean {
  const { host } = splitHostPort(address)
  return isIP(host) !== 0 && !isWildcard(host)
}

/**
 * Listens on `host:port`, `[v6]:port`, `:port` for all interfaces, or `fd:3` for an open socket. Returns the address
 * with its actual port.
 * @param taken the addresses of earlier listeners, which a wildcard or host name skips.
 */
async function listen(server: Server, address: string, taken: readonly string[]): Promise<string> {
  const [, descriptor] = /^fd:(\d+)$/.exec(address) ?? []
  const endpoint = descriptor === undefined ? parseAddress(address) : { fd: Number(descriptor) }
  if (endpoint === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot listen on ${JSON.stringify(address)}: no port`, { address })
  try {
    return printAddress(await listenTcp(server, endpoint, taken))
  } catch (thrown) {
    throw new PromhiveError('UNAVAILABLE', `cannot listen on ${address}: ${messageOf(thrown)}`, { address }, thrown)
  }
}

const idleCheckMs = 50

async function closeAll(
  servers: readonly Server[],
  sessions: Http2Sessions,
  connections: Connections,
  clock: EdgeClock,
  graceMs: number,
): Promise<void> {
  const serversClosed = servers.map(
    (server) => new Promise<void>((resolve) => (server.listening ? server.close(() => resolve()) : resolve())),
  )

  // Idle connections are closed repeatedly, because a busy one becomes idle later, and its client would keep it open
  const closeIdle = (): void => {
    for (const server of servers) if ('closeIdleConnections' in server) server.closeIdleConnections()
    idleTimer = clock.after(idleCheckMs, closeIdle)
  }
  let idleTimer = null as ReturnType<EdgeClock['after']> | null
  closeIdle()

  sessions.close()
  const deadline = clock.after(graceMs, () => connections.closeAll())
  await Promise.all(serversClosed)
  idleTimer?.cancel()
  deadline.cancel()
}
