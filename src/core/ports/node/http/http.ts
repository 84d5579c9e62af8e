// The HTTP client of the program, with all options of Prometheus' clients: credentials, TLS, proxies, headers,
// redirects.
//
//   request ─ deadline ─▶ credentials (files, OAuth2) ─▶ route (proxy, TLS) ─▶ connection (pool.ts) ─▶ gunzip ─▶ response
//                └─────────── redirect, at most 10 (http-request.ts) ◀────────────────────┘
//
// Connections are handled here, and not by Node's HTTP client, because responses must be read like in Go, for which
// Prometheus' targets are made, and because scrapes must be cheap.
// For repeated requests, everything that depends only on their headers is prepared once.
import { limits } from '../../../base/limits.ts'
import { PromhiveError } from '../../../base/errors.ts'
import type { HttpClientOptions, OAuth2Options } from '../../../model/http-options.ts'
import type { Http, HttpResponse, HttpClient, HttpRequest } from '../../http.ts'
import {
  asUnsent,
  follow,
  isRedirect,
  requestError,
  requestHeaders,
  type Hop,
  type RequestHeaders,
} from '../../http-request.ts'
import { parseHttpUrl } from '../../http-url.ts'
import type { TlsConnect } from '../net/handshake.ts'
import { countedDial, type DialCounts } from './counts.ts'
import { failureReason, isConnectFailure } from '../net/errors.ts'
import type { Proxy, Route } from './connect.ts'
import { Deadline, ExchangeError, type RawResponse, type WireRequest } from './exchange.ts'
import { CredentialFiles } from '../net/files.ts'
import { decompress } from './gunzip.ts'
import { TokenSource } from './oauth2.ts'
import { machineNames, type HostLookup } from '../net/lookup.ts'
import { ConnectionPool } from './pool.ts'
import { proxyAuthorization, proxyRule, type ProxyRule } from './proxy-rules.ts'
import { rootsOf, TlsSource, type Roots } from '../net/tls.ts'
import { hostOf, wireRequest } from './wire.ts'
import { decompressZstd, isZstd } from './zstd.ts'

export type NodeHttpOptions = Readonly<{
  /** For `proxy_from_environment`. */
  environment: Readonly<Record<string, string | undefined>>
  /** The User-Agent of requests that do not set one. */
  userAgent: string
  /** Replaces the lookup of names by the system. */
  lookup?: HostLookup
  /** Returns the counters for connections of clients with this name. */
  countsOf?: (name: string) => DialCounts
}>

/** What all clients share. */
type Shared = Readonly<{ node: NodeHttpOptions; files: CredentialFiles; roots: Roots; lookup: HostLookup }>

export function nodeHttp(options: NodeHttpOptions): Http {
  const lookup = options.lookup ?? machineNames
  const shared: Shared = { node: options, files: new CredentialFiles(), roots: rootsOf(options.environment), lookup }
  return { client: (clientOptions, name = 'default') => new NodeHttpClient(clientOptions, shared, name) }
}

/** Rotates the addresses of a name, so that any of them may be the first. */
function anyFirst(lookup: HostLookup): HostLookup {
  return async (host) => {
    const addresses = await lookup(host)
    const first = Math.floor(Math.random() * addresses.length)
    return [...addresses.slice(first), ...addresses.slice(0, first)]
  }
}

/** A request that is prepared once, for repeated use. `text` is its URL as the caller gave it. */
type Prepared = Readonly<{
  hop: Hop
  text: string
  compression: boolean | undefined
  unixSocket: string | undefined
  route: Route
  wire: WireRequest
}>

class NodeHttpClient implements HttpClient {
  readonly #options: HttpClientOptions
  readonly #userAgent: string
  readonly #files: CredentialFiles
  readonly #tls: TlsSource
  readonly #proxy: ProxyRule | null
  readonly #tokens: TokenSource | null
  readonly #tokenClient: HttpClient | null
  readonly #pool: ConnectionPool
  /** Changes whenever the certificates do. It is part of a route's key, so that old connections are not reused. */
  #tlsVersion = 0
  /**
   * Prepared requests by their headers object, because callers pass the same object for repeated requests.
   * Not stored if files or tokens may change the headers.
   */
  readonly #prepared = new WeakMap<object, Prepared>()
  /** False if the headers or the route may differ between equal requests, so that none is kept in `#prepared`. */
  readonly #preparable: boolean
  #closed = false

  constructor(options: HttpClientOptions, shared: Shared, name: string) {
    const { node, files, roots, lookup } = shared
    this.#options = options
    this.#userAgent = node.userAgent
    this.#files = files
    this.#tls = new TlsSource(options.tls, files, roots)
    this.#pool = new ConnectionPool(
      countedDial(options.roundRobinDns === true ? anyFirst(lookup) : lookup, node.countsOf?.(name)),
      options.connections,
    )
    this.#proxy = proxyRule(options, node.environment)
    this.#tokenClient =
      options.oauth2 === undefined
        ? null
        : new NodeHttpClient(tokenClientOptions(options.oauth2, options), shared, name)
    this.#tokens = options.oauth2 === undefined ? null : new TokenSource(options.oauth2, files, this.#tokenClient!)
    this.#preparable = this.#proxy === null && this.#tokens === null && !this.#tls.usesFiles && !usesFiles(options)
  }

  async request(request: HttpRequest): Promise<HttpResponse> {
    const deadline = new Deadline(request.timeoutMs, request.signal)
    const prepared = this.#preparedFor(request)
    try {
      // A prepared request is sent at once. If it is redirected, `follow` gets this response for its first hop
      const first = prepared === undefined ? undefined : await this.#hop(request, prepared.hop, prepared, deadline)
      const response =
        first !== undefined && !isRedirect(first.status)
          ? first
          : await follow(
              request,
              this.#options.followRedirects,
              (hop) =>
                first !== undefined && hop.url === prepared?.hop.url
                  ? Promise.resolve(first)
                  : this.#hop(request, hop, undefined, deadline),
              prepared?.hop.url,
            )
      return await this.#finish(request, response, deadline)
    } finally {
      deadline.done()
    }
  }

  async close(): Promise<void> {
    this.#closed = true
    await Promise.all([this.#pool.close(), this.#tokenClient?.close()])
  }

  #preparedFor(request: HttpRequest): Prepared | undefined {
    if (request.headers === undefined) return undefined
    const known = this.#prepared.get(request.headers)
    const same =
      known?.text === request.url &&
      known.compression === request.compression &&
      known.unixSocket === request.unixSocket &&
      request.method === 'GET' &&
      request.body === undefined
    return same ? known : undefined
  }

  /** Sends one request of a chain of redirects. `hop.foreign` means that the chain has left the first host. */
  async #hop(request: HttpRequest, hop: Hop, prepared: Prepared | undefined, deadline: Deadline): Promise<RawResponse> {
    const { method, url } = hop
    try {
      if (deadline.over !== null) throw deadline.over
      if (this.#closed) throw new PromhiveError('UNAVAILABLE', 'http: client closed')
      this.#options.checkUrl?.(url)
      if (prepared !== undefined) return await this.#send(request, prepared, deadline)
      const headers = requestHeaders(request, hop, this.#options, this.#userAgent, this.#files)
      if (this.#tokens !== null && !hop.foreign && !headers.authorized)
        headers.list.push('authorization', await deadline.within(this.#tokens.authorization(request.timeoutMs)))
      const isDirect = request.isDirect === true || request.unixSocket !== undefined
      const proxy = isDirect ? null : (this.#proxy?.(url) ?? null)
      if (proxy !== null) this.#options.checkUrl?.(proxy)
      return await this.#send(request, this.#prepare(request, hop, headers, proxy), deadline)
    } catch (thrown) {
      if (!(thrown instanceof ExchangeError)) throw transportError(method, url, thrown)
      const { cause, status } = thrown
      // If time or size is exceeded in the middle of the body, Go's error has no URL
      if (status > 0 && cause instanceof PromhiveError) throw withStatus(cause, status)
      throw withStatus(transportError(method, url, cause), status)
    }
  }

  #prepare(request: HttpRequest, hop: Hop, { list }: RequestHeaders, proxy: URL | null): Prepared {
    const { method, url, body, foreign } = hop
    // Unreadable certificates are an error of the client, even for a request without TLS
    const tls = this.#options.tls === undefined && url.protocol === 'http:' ? null : this.#currentTls()
    const { text, unixSocket, headers, compression } = { ...request, text: request.url }
    const route = this.#route(url, unixSocket, proxy, tls)
    // For plain HTTP through a proxy, the request line has the whole URL
    const whole = route.layers?.proxy?.tunnel === false
    const authorization = whole ? proxyAuthorization(proxy!) : null
    if (authorization !== null) list.push('proxy-authorization', authorization)
    const wire = wireRequest(method, url, whole, list, body)
    const prepared = { hop, text, compression, unixSocket, route, wire }
    if (
      this.#preparable &&
      !foreign &&
      headers !== undefined &&
      method === 'GET' &&
      parseHttpUrl(text)?.href === url.href
    )
      this.#prepared.set(headers, prepared)
    return prepared
  }

  #currentTls(): TlsConnect {
    const { version, options } = this.#tls.current()
    if (version !== this.#tlsVersion) {
      // Certificates have changed: running requests are finished on their old connections
      this.#tlsVersion = version
      this.#pool.retire(({ layers }) => layers !== null && layers.tls !== options)
    }
    return options
  }

  #route(url: URL, unixSocket: string | undefined, proxy: URL | null, tls: TlsConnect | null): Route {
    const target = hostOf(url)
    const endpoint = unixSocket !== undefined ? { path: unixSocket } : proxy === null ? target : hostOf(proxy)
    const secure = url.protocol === 'https:' ? tls : null
    const isClear = this.#options.http2Clear === true && secure === null && proxy === null
    if (isClear) return { key: `h2c ${url.host}`, endpoint, layers: { target, tls: null, http2: true, proxy: null } }
    if (secure === null && proxy === null)
      return { key: unixSocket === undefined ? url.host : `unix:${unixSocket}`, endpoint, layers: null }
    // HTTPS and SOCKS need a tunnel. Plain HTTP is sent to an HTTP proxy itself
    const tunnel = proxy !== null && (secure !== null || !proxy.protocol.startsWith('http'))
    // The client's TLS options also apply to the proxy, except for the name of the target
    const { servername: _, ...proxyTls } =
      proxy?.protocol === 'https:' ? (tls ?? this.#currentTls()) : { servername: '' }
    const through: Proxy | null =
      proxy === null
        ? null
        : {
            url: proxy,
            tunnel,
            tls: 'secureContext' in proxyTls ? proxyTls : null,
            headers: this.#options.proxyConnectHeader ?? {},
          }
    return {
      key: `${tunnel || proxy === null ? url.origin : ''} ${unixSocket ?? proxy?.href ?? ''} ${this.#tlsVersion}`,
      endpoint,
      layers: { target, tls: secure, http2: this.#options.enableHttp2 && secure !== null, proxy: through },
    }
  }

  #send(request: HttpRequest, { route, wire }: Prepared, deadline: Deadline): Promise<RawResponse> {
    return this.#pool.exchange(route, wire, bodyBytesMax(request), request.into, deadline, {
      repeatable: wire.method === 'GET' || request.repeatable === true,
      beforeSend: request.beforeSend,
    })
  }

  /** Decompresses the body if it is compressed. `packed` is then the pooled buffer that holds it. */
  async #finish(request: HttpRequest, response: RawResponse, deadline: Deadline): Promise<HttpResponse> {
    const { status, headers, packed } = response
    const wireBytes = response.body.length
    if (packed === undefined) return { status, headers, body: response.body, wireBytes }
    const unpack = isZstd(headers['content-encoding']) ? decompressZstd : decompress
    try {
      return {
        status,
        headers,
        body: await unpack(response.body, bodyBytesMax(request), deadline, request.into),
        wireBytes,
      }
    } catch (thrown) {
      throw thrown instanceof PromhiveError ? withStatus(thrown, status) : thrown
    } finally {
      packed.free()
    }
  }
}

/** Adds the status of a response that had begun to the error. 0 means that none had. */
function withStatus(error: PromhiveError, status: number): PromhiveError {
  return status === 0 ? error : new PromhiveError(error.code, error.message, { ...error.detail, status }, error.cause)
}

function transportError(method: string, url: URL, cause: unknown): PromhiveError {
  const error = requestError(method, url.href, failureReason(cause), cause)
  return isConnectFailure(cause) ? asUnsent(error) : error
}

function bodyBytesMax(request: HttpRequest): number {
  return request.bodyBytesMax > 0
    ? Math.min(request.bodyBytesMax, limits.scrapeBodyBytesMax)
    : limits.scrapeBodyBytesMax
}

function usesFiles({ basicAuth, authorization, httpHeaders }: HttpClientOptions): boolean {
  if (basicAuth !== undefined && (basicAuth.usernameFile !== '' || basicAuth.passwordFile !== '')) return true
  if (authorization !== undefined && authorization.credentialsFile !== '') return true
  return Object.values(httpHeaders ?? {}).some(({ files }) => files.length > 0)
}

function tokenClientOptions(o: OAuth2Options, { checkUrl }: HttpClientOptions): HttpClientOptions {
  return {
    checkUrl,
    followRedirects: true,
    enableHttp2: false,
    ...(o.tls === undefined ? {} : { tls: o.tls }),
    ...(o.proxyUrl === undefined ? {} : { proxyUrl: o.proxyUrl }),
    ...(o.noProxy === undefined ? {} : { noProxy: o.noProxy }),
    ...(o.proxyFromEnvironment === undefined ? {} : { proxyFromEnvironment: o.proxyFromEnvironment }),
    ...(o.proxyConnectHeader === undefined ? {} : { proxyConnectHeader: o.proxyConnectHeader }),
  }
}
