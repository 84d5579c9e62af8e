// Rules for pages of other origins: the CORS headers that let them read,
// and the check that keeps them from changing anything through a user's browser (CSRF).
//
// A `Surface` describes the routes of a program. Origins that match its pattern `corsOrigin` may read and write. The
// pattern `.*` is an exception: it lets all origins read, but none write. With `corsWrites`, `.*` allows writes too,
// and the program answers preflight requests itself (`preflightRoute`).
import type { IncomingHttpHeaders } from 'node:http'
import { ownPageHeader } from '../../../../protocols/http/own-page.ts'
import { compileRegex } from '../../../core/model/regex.ts'
import { plainError } from './envelope.ts'
import type { Route, Surface } from './routes.ts'

type Headers = readonly (readonly [name: string, value: string])[]

const readOnlyCorsHeaders: Headers = [
  ['Access-Control-Allow-Headers', 'Accept, Authorization, Content-Type, Origin'],
  ['Access-Control-Allow-Methods', 'GET, POST, OPTIONS'],
  ['Access-Control-Expose-Headers', 'Date'],
]

export const crossOriginRefusal = plainError(
  403,
  'pages of other sites may not make changes; --web.cors.origin can allow their origins. Behind a reverse proxy, pass on the Host header or set --web.external-url',
)

export class CrossOriginPolicy {
  /** Matches the origins that may read and write. Null if all origins may read and none may write. */
  readonly #trustedOrigins: Readonly<{ test(origin: string): boolean }> | null
  readonly #fixedHeaders: Headers
  readonly #externalOrigin: string | undefined

  constructor({
    corsOrigin,
    corsWrites = false,
    externalUrl,
  }: Pick<Surface, 'corsOrigin' | 'corsWrites' | 'externalUrl'>) {
    const isReadOnlyForAll = corsOrigin === '.*' && !corsWrites
    this.#trustedOrigins = isReadOnlyForAll ? null : compileRegex(corsOrigin, { anchored: true })
    this.#fixedHeaders = corsWrites ? [] : readOnlyCorsHeaders
    this.#externalOrigin = URL.parse(externalUrl)?.origin
  }

  get isReadableByAll(): boolean {
    return this.#trustedOrigins === null
  }

  /** The CORS headers of a response to a page of this origin. */
  headersFor(origin: string): Headers {
    if (this.#trustedOrigins === null) return [...this.#fixedHeaders, ['Access-Control-Allow-Origin', '*']]
    return this.#trustedOrigins.test(origin)
      ? [...this.#fixedHeaders, ['Access-Control-Allow-Origin', origin]]
      : this.#fixedHeaders
  }

  /**
   * Whether a request may change something: it comes from a program, from a page of this server, or from a page of a
   * trusted origin.
   */
  allowsChange(headers: IncomingHttpHeaders): boolean {
    const { origin = '', 'sec-fetch-site': site } = headers
    if (origin !== '' && this.#trustedOrigins?.test(origin) === true) return true
    // `none` means that the user made the request, such as from a bookmark
    if (site !== undefined) return site === 'same-origin' || site === 'none'

    // Browsers send Sec-Fetch-Site only over HTTPS and to localhost, but Origin with every request that can change
    // something. So a request with neither header comes from a program.
    // Only the server's own pages can send `ownPageHeader`: others would need permission in a preflight request.
    if (origin === '' || headers[ownPageHeader] !== undefined) return true

    // Sandboxed frames and local files have the origin "null", which is not a URL.
    const pageUrl = URL.parse(origin)
    if (pageUrl === null) return false
    // Parsing normalizes case and default ports. The scheme is not compared, because a proxy may terminate TLS.
    const isHostOfPage = (host: string): boolean => URL.parse(`${pageUrl.protocol}//${host}`)?.host === pageUrl.host
    return origin === this.#externalOrigin || requestedHosts(headers).some(isHostOfPage)
  }
}

/** The parameter `host` in a Forwarded header, such as `for=10.0.0.1;host="example.com"`. */
const forwardedHostPattern = /(?:^|[;,]) ?host="?([^";,]+)/gi

/** The headers' candidates for the host that the browser requested. A page of another origin cannot set them. */
function requestedHosts(headers: IncomingHttpHeaders): string[] {
  const forwarded = [...(headers.forwarded ?? '').matchAll(forwardedHostPattern)].map(([, host]) => host)
  const hosts = [
    headers.host,
    headers[':authority'],
    ...String(headers['x-forwarded-host'] ?? '').split(','),
    ...forwarded,
  ]
  return hosts.map((host) => String(host ?? '').trim()).filter((host) => host !== '')
}

/** Whether requests with this method can change something, unless their route says otherwise. */
export const isUnsafeMethod = (method: string | undefined): boolean =>
  method !== 'GET' && method !== 'HEAD' && method !== 'OPTIONS'

/**
 * The route for preflight requests of a surface with `corsWrites`.
 * The HTTP server adds Access-Control-Allow-Origin, which says whether the origin is allowed.
 */
export const preflightRoute = (path: string, allowedMethods: string): Route => ({
  methods: ['OPTIONS'],
  path,
  // Browsers send no credentials with a preflight request.
  right: 'none',
  handler: ({ header }) => {
    const requested = header('access-control-request-headers')
    const headers = {
      'Access-Control-Allow-Methods': allowedMethods,
      ...(requested !== '' && { 'Access-Control-Allow-Headers': requested }),
      'Access-Control-Max-Age': '600',
    }
    return { status: 204, contentType: '', body: '', headers }
  },
  api: true,
})
