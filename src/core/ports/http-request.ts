// What all Http adapters have in common: request headers from the options of a client, and redirects as in Go's
// http.Client.
import { PromhiveError } from '../base/errors.ts'
import type { HttpClientOptions } from '../model/http-options.ts'
import { redactUrl } from '../model/net/url.ts'
import type { HttpRequest } from './http.ts'
import { parseHttpUrl } from './http-url.ts'

/**
 * Returns a secret from the configuration, or from a file. The result has one character for each byte: secrets in files
 * are sent byte for byte, whatever their encoding, and text of the configuration as UTF-8.
 */
export interface Secrets {
  /**
   * Returns `text` unless it is '', otherwise the content of the file at `path`; '' if neither is given.
   * @param purpose name of the secret in error messages, such as `authorization credentials`. Throws PromhiveError
   * CONFIG_INVALID.
   */
  secret(text: string, path: string, purpose: string): string
}

/** Converts text to UTF-8 with one character for each byte, as headers need it. */
export function byteText(text: string): string {
  return notAscii.test(text) ? Buffer.from(text, 'utf8').toString('latin1') : text
}
const notAscii = /[^\0-\x7f]/

/** A request in a chain of redirects. `foreign`: the chain has left the first host, so credentials are not sent. */
export type Hop = Readonly<{ method: HttpRequest['method']; url: URL; body: Uint8Array | undefined; foreign: boolean }>

/** An error like Go's url.Error, `Get "url": why`, without the password in the URL. */
export function requestError(method: string, url: string, why: string, cause?: unknown): PromhiveError {
  const shown = redactUrl(url)
  const known = cause instanceof PromhiveError ? cause : null
  const message = `${method[0]}${method.slice(1).toLowerCase()} "${shown}": ${why}`
  return new PromhiveError(known?.code ?? 'UNAVAILABLE', message, { ...known?.detail, method, url: shown }, cause)
}

/** Marks the failure of a request for which no connection was established, so that the server has received nothing. */
export function asUnsent({ code, message, detail, cause }: PromhiveError): PromhiveError {
  return new PromhiveError(code, message, { ...detail, isUnsent: true }, cause)
}

/** False if the request may have arrived. */
export function isUnsent(thrown: unknown): boolean {
  return thrown instanceof PromhiveError && thrown.detail['isUnsent'] === true
}

const redirectsMax = 10
const redirectStatuses: ReadonlySet<number> = new Set([301, 302, 303, 307, 308])

export function isRedirect(status: number): boolean {
  return redirectStatuses.has(status)
}

/**
 * Sends a request with `once`, and follows redirects if the options allow it: 301, 302 and 303 are followed with GET,
 * 307 and 308 repeat the request.
 * @param once throws errors with complete messages (see requestError).
 * @param parsed the parsed URL, if the caller has it.
 */
export async function follow<A extends Readonly<{ status: number; headers: Readonly<Record<string, string>> }>>(
  request: HttpRequest,
  redirects: boolean,
  once: (hop: Hop) => Promise<A>,
  parsed?: URL,
): Promise<A> {
  const first = parsed ?? parseHttpUrl(withLocalHost(request.url))
  if (first === null) {
    const url = redactUrl(request.url)
    const why = /^https?:\/\//i.test(url) ? 'its host or port is not valid' : 'a URL begins with http:// or https://'
    throw new PromhiveError('BAD_REQUEST', `cannot request "${url}": ${why}`, { url })
  }
  let hop: Hop = { method: request.method, url: first, body: request.body, foreign: false }
  for (let count = 0; ; count++) {
    const { method, url } = hop
    if (url.protocol !== 'http:' && url.protocol !== 'https:')
      throw asUnsent(requestError(method, url.href, `unsupported protocol scheme "${url.protocol.slice(0, -1)}"`))
    const response = await once(hop)
    const location = response.headers['location']
    if (!redirects || location === undefined || !redirectStatuses.has(response.status)) return response
    if (count === redirectsMax) throw requestError(method, url.href, `stopped after ${redirectsMax} redirects`)
    const next = parseHttpUrl(location, url)
    if (next === null) throw requestError(method, url.href, `failed to parse Location header "${location}"`)
    const repeat = response.status >= 307 || method === 'GET'
    hop = {
      method: repeat ? method : 'GET',
      url: next,
      body: repeat ? hop.body : undefined,
      foreign: hop.foreign || !isDomainOrSubdomain(next.hostname, first.hostname),
    }
  }
}

/** As in Go, an address that is only a port means this machine. */
const withLocalHost = (url: string): string =>
  url.replace(/^(https?:\/\/(?:[^/?#]*@)?)(?=:\d+(?:[/?#]|$))/i, '$1localhost')

/** Go's rule for sending credentials after a redirect: only to the same host or a subdomain. */
function isDomainOrSubdomain(name: string, parent: string): boolean {
  return name === parent || (!/[:%]/.test(name) && name.endsWith(`.${parent}`))
}

const sensitive: ReadonlySet<string> = new Set([
  'authorization',
  'www-authenticate',
  'cookie',
  'cookie2',
  'proxy-authorization',
  'proxy-authenticate',
])

/** `list` has names and values alternately. `authorized` and `host` say whether it has Authorization and Host. */
export type RequestHeaders = { list: string[]; authorized: boolean; host: boolean }

/**
 * Headers of the request come first, then `http_headers` and credentials. The request's own Authorization header wins.
 */
export function requestHeaders(
  request: HttpRequest,
  hop: Hop,
  options: HttpClientOptions,
  userAgent: string,
  secrets: Secrets,
): RequestHeaders {
  const headers: RequestHeaders = { list: [], authorized: false, host: false }
  const { list } = headers
  const droppedBody = hop.body === undefined && request.body !== undefined
  // Whether the request has its own User-Agent and Accept-Encoding
  let agent = false
  let encoding = false
  for (const name in request.headers) {
    const lower = name.toLowerCase()
    if (hop.foreign && sensitive.has(lower)) continue
    if (droppedBody && lower.startsWith('content-')) continue
    if (lower === 'authorization') headers.authorized = true
    else if (lower === 'user-agent') agent = true
    else if (lower === 'accept-encoding') encoding = true
    else if (lower === 'host') headers.host = true
    list.push(name, byteText(request.headers[name]!))
  }
  if (!agent) list.push('user-agent', userAgent)
  if (!encoding && request.compression !== false) list.push('accept-encoding', 'gzip')
  for (const name in options.httpHeaders) {
    if (hop.foreign && sensitive.has(name.toLowerCase())) continue
    const { values, secrets: hidden, files } = options.httpHeaders[name]!
    for (const value of values) list.push(name, byteText(value))
    for (const value of hidden) list.push(name, byteText(value))
    for (const path of files) list.push(name, secrets.secret('', path, 'headers file'))
  }
  if (!headers.authorized && !hop.foreign) {
    const value = credentials(hop.url, options, secrets)
    if (value !== null) {
      list.push('authorization', value)
      headers.authorized = true
    }
  }
  return headers
}

/** The Authorization header, from the user in the URL, basic_auth or authorization, in this order. */
function credentials(url: URL, { basicAuth, authorization }: HttpClientOptions, secrets: Secrets): string | null {
  const basic = (user: string, password: string): string =>
    `Basic ${Buffer.from(`${user}:${password}`, 'latin1').toString('base64')}`
  if (url.username !== '' || url.password !== '') return basic(unescaped(url.username), unescaped(url.password))
  if (basicAuth !== undefined) {
    const user = secrets.secret(basicAuth.username, basicAuth.usernameFile, 'basic auth username')
    return basic(user, secrets.secret(basicAuth.password, basicAuth.passwordFile, 'basic auth password'))
  }
  if (authorization === undefined) return null
  return `${byteText(authorization.type)} ${secrets.secret(authorization.credentials, authorization.credentialsFile, 'authorization credentials')}`
}

/** Decodes escapes such as `%C3%BC` to bytes. Other percent signs are kept. */
export function unescaped(text: string): string {
  return text.replace(/%([0-9a-f]{2})/gi, (_, digits: string) => String.fromCharCode(parseInt(digits, 16)))
}
