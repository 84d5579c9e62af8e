// Rules for pages of other origins: the CORS headers that let them read,
// and the check that keeps them from changing anything through a user's browser (CSRF).
//
// A surface describes the routes of a program. Its `corsOrigin` is the pattern for trusted origins. `.*` lets all
// origins only read, unless `corsWrites` is set: then they may write too, and the surface has its own preflight routes.
import type { IncomingHttpHeaders } from 'node:http'
import { ownPageHeader } from '../../../../protocols/http/own-page.ts'
import { compileRegex } from '../../../core/model/regex.ts'
import { plainError } from './envelope.ts'
import type { Route, Surface } from './routes.ts'

type Headers = readonly (readonly [name: string, value: string])[]

const readHeaders: Headers = [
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
  readonly #trusted: Readonly<{ test(origin: string): boolean }> | null
  readonly #fixedHeaders: Headers
  readonly #externalOrigin: string | undefined

  constructor({
    corsOrigin,
    corsWrites = false,
    externalUrl,
  }: Pick<Surface, 'corsOrigin' | 'corsWrites' | 'externalUrl'>) {
    this.#trusted = corsOrigin === '.*' && !corsWrites ? null : compileRegex(corsOrigin, { anchored: true })
    this.#fixedHeaders = corsWrites ? [] : readHeaders
    this.#externalOrigin = URL.parse(externalUrl)?.origin
  }

  /** The CORS headers of a response to a page of this origin. */
  headersFor(origin: string): Headers {
    if (this.#trusted === null) return [...this.#fixedHeaders, ['Access-Control-Allow-Origin', '*']]
    return this.#trusted.test(origin)
      ? [...this.#fixedHeaders, ['Access-Control-Allow-Origin', origin]]
      : this.#fixedHeaders
  }

  /**
   * Whether a request may change something: it comes from a program, from a page of this server, or from a page of a
   * trusted origin.
   */
  allowsChange(headers: IncomingHttpHeaders): boolean {
    const { origin = '', 'sec-fetch-site': site } = headers
    if (origin !== '' && this.#trusted?.test(origin) === true) return true
    // `none` means that the user made the request, such as from a bookmark
    if (site !== undefined) return site === 'same-origin' || site === 'none'
    // Browsers send Sec-Fetch-Site only over HTTPS and to localhost, but Origin with every request that can change
    // something.
    // Only the server's own pages can send `ownPageHeader`: others would need permission in a preflight request.
    if (origin === '' || headers[ownPageHeader] !== undefined) return true
    // Sandboxed frames and local files have the origin "null", which is not a URL.
    const page = URL.parse(origin)
    if (page === null) return false
    // Parsing normalizes case and default ports. The scheme is not compared, because a proxy may terminate TLS.
    return (
      origin === this.#externalOrigin ||
      requestedHosts(headers).some((host) => URL.parse(`${page.protocol}//${host}`)?.host === page.host)
    )
  }
}

/** The headers' candidates for the host that the browser requested. A page of another origin cannot set them. */
function requestedHosts(headers: IncomingHttpHeaders): string[] {
  const forwarded = [...(headers.forwarded ?? '').matchAll(/(?:^|[;,]) ?host="?([^";,]+)/gi)].map((match) => match[1])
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
