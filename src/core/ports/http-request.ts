// What all Http adapters have in common: request headers from the options of a client, and redirects as in Go's
// http.Client.
import { PromhiveError } from '../base/errors.ts'
import type { HttpClientOptions } from '../model/http-options.ts'
import { redactUrl } from '../model/net/url.ts'
import type { HttpRequest } from './http.ts'
import { parseHttpUrl } from './http-url.ts'
import { isResultPage, LossyRedirect, mayBeLoginPage } from './lossy-redirect.ts'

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
  const redacted = redactUrl(url)
  const promhiveCause = cause instanceof PromhiveError ? cause : null
  const capitalizedMethod = `${method[0]}${method.slice(1).toLowerCase()}`
  const message = `${capitalizedMethod} "${redacted}": ${why}`
  return new PromhiveError(
    promhiveCause?.code ?? 'UNAVAILABLE',
    message,
    { ...promhiveCause?.detail, method, url: redacted },
    cause,
  )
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

export class TooManyRedirects extends Error {
  constructor() {
    super(`stopped after ${redirectsMax} redirects`)
  }
}

export function isRedirect(status: number): boolean {
  return redirectStatuses.has(status)
}

/**
 * Sends a request with `sendOnce`, and follows redirects if `followsRedirects` is set: 301, 302 and 303 are followed
 * with GET, 307 and 308 repeat the request. A request that was turned into a GET fails (lossy-redirect.ts).
 * @param sendOnce throws errors with complete messages (see requestError).
 * @param parsedUrl the request's URL, if the caller has already parsed it.
 */
export async function follow<A extends Readonly<{ status: number; headers: Readonly<Record<string, string>> }>>(
  request: HttpRequest,
  followsRedirects: boolean,
  sendOnce: (hop: Hop) => Promise<A>,
  parsedUrl?: URL,
): Promise<A> {
  const firstUrl = parsedUrl ?? parseHttpUrl(withLocalHost(request.url))
  if (firstUrl === null) {
    const url = redactUrl(request.url)
    const why = /^https?:\/\//i.test(url) ? 'its host or port is not valid' : 'a URL begins with http:// or https://'
    throw new PromhiveError('BAD_REQUEST', `cannot request "${url}": ${why}`, { url })
  }

  let lastUrl = firstUrl
  const sendFrom = async (hop: Hop, redirectCount: number): Promise<A> => {
    const { method, url } = hop
    lastUrl = url
    if (url.protocol !== 'http:' && url.protocol !== 'https:')
      throw asUnsent(requestError(method, url.href, `unsupported protocol scheme "${url.protocol.slice(0, -1)}"`))
    const response = await sendOnce(hop)
    const location = response.headers['location']
    if (!followsRedirects || location === undefined || !redirectStatuses.has(response.status)) return response

    if (redirectCount === redirectsMax) {
      const cause = new TooManyRedirects()
      throw requestError(method, url.href, cause.message, cause)
    }
    const nextUrl = parseHttpUrl(location, url)
    if (nextUrl === null) throw requestError(method, url.href, `failed to parse Location header "${location}"`)
    const keepsMethod = response.status >= 307 || method === 'GET'
    const nextHop: Hop = {
      method: keepsMethod ? method : 'GET',
      url: nextUrl,
      body: keepsMethod ? hop.body : undefined,
      foreign: hop.foreign || !isDomainOrSubdomain(nextUrl.hostname, firstUrl.hostname),
    }
    const lastResponse = sendFrom(nextHop, redirectCount + 1)
    if (keepsMethod || isResultPage(nextUrl)) return lastResponse

    if (request.isHeartbeat === true) {
      const { headers } = await lastResponse
      if (!mayBeLoginPage(firstUrl, lastUrl, headers['content-type'] ?? '')) return lastResponse
      const cause = new LossyRedirect(response.status, firstUrl, lastUrl, 'may be a login page')
      throw requestError(method, firstUrl.href, cause.message, cause)
    }

    // The GET is sent all the same, for a heartbeat with another name. Its result says nothing about the request.
    await lastResponse.catch(() => {})
    const cause = new LossyRedirect(response.status, firstUrl, nextUrl, "drops the request's content")
    throw requestError(method, firstUrl.href, cause.message, cause)
  }
  return sendFrom({ method: request.method, url: firstUrl, body: request.body, foreign: false }, 0)
}

/** As in Go, an empty host means this machine: `http://:9090/` becomes `http://localhost:9090/`. */
const withLocalHost = (url: string): string =>
  url.replace(/^(https?:\/\/(?:[^/?#]*@)?)(?=:\d+(?:[/?#]|$))/i, '$1localhost')

/** Go's rule for sending credentials after a redirect: only to the same host or a subdomain. */
export function isDomainOrSubdomain(name: string, parent: string): boolean {
  if (name === parent) return true
  const isIpv6 = /[:%]/.test(name)
  return !isIpv6 && name.endsWith(`.${parent}`)
}

/** Whether a URL has the origin of another, or its host with HTTPS in place of HTTP, both on their default ports. */
function isOriginOrUpgrade(url: URL, first: URL): boolean {
  return url.origin === first.origin || (url.protocol === 'https:' && url.port === '' && url.host === first.host)
}

const sensitiveHeaders: ReadonlySet<string> = new Set([
  'authorization',
  'www-authenticate',
  'cookie',
  'cookie2',
  'proxy-authorization',
  'proxy-authenticate',
])

const noInlineSecret = ''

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
  const isBodyDropped = hop.body === undefined && request.body !== undefined
  let hasUserAgent = false
  let hasAcceptEncoding = false
  const isConfined = request.confinesHeaders === true
  const sendsOwnHeaders = !isConfined || isOriginOrUpgrade(hop.url, new URL(request.url))
  for (const name in sendsOwnHeaders ? request.headers : undefined) {
    const lowerName = name.toLowerCase()
    if (hop.foreign && sensitiveHeaders.has(lowerName)) continue
    if (isBodyDropped && lowerName.startsWith('content-')) continue
    if (lowerName === 'authorization') headers.authorized = true
    else if (lowerName === 'user-agent') hasUserAgent = true
    else if (lowerName === 'accept-encoding') hasAcceptEncoding = true
    else if (lowerName === 'host') headers.host = true
    list.push(name, byteText(request.headers![name]!))
  }
  if (!hasUserAgent) list.push('user-agent', userAgent)
  if (!hasAcceptEncoding && request.compression !== false) list.push('accept-encoding', 'gzip')

  for (const name in options.httpHeaders) {
    if (hop.foreign && sensitiveHeaders.has(name.toLowerCase())) continue
    const { values, secrets: secretValues, files } = options.httpHeaders[name]!
    for (const value of values) list.push(name, byteText(value))
    if (isConfined && hop.foreign) continue
    for (const value of secretValues) list.push(name, byteText(value))
    for (const path of files) list.push(name, secrets.secret(noInlineSecret, path, 'headers file'))
  }

  if (!headers.authorized && !hop.foreign) {
    const value = authorizationHeader(hop.url, options, secrets)
    if (value !== null) {
      list.push('authorization', value)
      headers.authorized = true
    }
  }
  return headers
}

/** The Authorization header, from the user in the URL, basic_auth or authorization, in this order. */
function authorizationHeader(
  url: URL,
  { basicAuth, authorization }: HttpClientOptions,
  secrets: Secrets,
): string | null {
  const basic = (user: string, password: string): string =>
    `Basic ${Buffer.from(`${user}:${password}`, 'latin1').toString('base64')}`
  if (url.username !== '' || url.password !== '') return basic(unescaped(url.username), unescaped(url.password))
  if (basicAuth !== undefined) {
    const user = secrets.secret(basicAuth.username, basicAuth.usernameFile, 'basic auth username')
    return basic(user, secrets.secret(basicAuth.password, basicAuth.passwordFile, 'basic auth password'))
  }
  if (authorization === undefined) return null
  const { type, credentials, credentialsFile } = authorization
  return `${byteText(type)} ${secrets.secret(credentials, credentialsFile, 'authorization credentials')}`
}

/** Decodes escapes such as `%C3%BC` to bytes. Other percent signs are kept. */
export function unescaped(text: string): string {
  return text.replace(/%([0-9a-f]{2})/gi, (_, digits: string) => String.fromCharCode(parseInt(digits, 16)))
}
