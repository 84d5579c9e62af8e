// A client for the query API of a server, like client_golang's api/prometheus/v1, which promtool uses.
import { unescape } from 'node:querystring'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { parseRfc3339 } from '../../web/api/prometheus/time-text.ts'
import { parseHttpClientConfig } from '../../config/http-client-file.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { defaultHttpClientOptions, type HttpClientOptions } from '../../core/model/http-options.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import { parseGoFloat } from '../../core/model/number-text.ts'
import type { Http, HttpClient, HttpResponse } from '../../core/ports/http.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import type { CheckIo } from './check/io.ts'
import { loginAdvice, withServiceLogin } from '../init/local-service.ts'

export type ApiResponse = Readonly<{ data: unknown; warnings: readonly string[] }>
export type ApiServer = Readonly<{
  url: string
  /** --http.config.file, '' = none. */
  httpConfigFile: string
  headers: Readonly<Record<string, string>>
  /** The server is reached through this socket, instead of the URL's host. */
  unixSocket?: string
}>
/** A server as the command line names it. Its URL may lack the scheme, and its headers are optional. */
type GivenServer = Pick<ApiServer, 'url' | 'httpConfigFile'> & Partial<ApiServer>

const defaultTimeoutMs = 120_000
/** How many characters of an unexpected response an error shows. */
const detailLengthMax = 4096

export class ApiClient {
  readonly #baseUrl: string
  readonly #client: HttpClient
  readonly #headers: Readonly<Record<string, string>>
  readonly #route: Pick<ApiServer, 'unixSocket'>

  /** The URL may have credentials. Throws PromhiveError CONFIG_INVALID. */
  constructor(server: ApiServer, http: Http, io: Pick<CheckIo, 'readFile'>) {
    const { base, options } = serverOf(server, io)
    this.#baseUrl = base
    this.#client = http.client(options)
    this.#headers = server.headers
    this.#route = server.unixSocket === undefined ? {} : { unixSocket: server.unixSocket }
  }

  /** @throws PromhiveError with the message that promtool prints behind `query error: `. */
  async request(
    method: 'GET' | 'POST',
    path: string,
    parameters: Iterable<readonly [string, string]> = [],
    timeoutMs = defaultTimeoutMs,
  ): Promise<ApiResponse> {
    const form = new URLSearchParams(
      Array.from(parameters, ([name, value]): [string, string] => [name, value]),
    ).toString()
    const url = `${this.#baseUrl}${path}`
    const common = { ...this.#route, headers: this.#headers, timeoutMs, bodyBytesMax: 0 }
    const sendGet = (): Promise<HttpResponse> =>
      this.#client.request({ ...common, method: 'GET', url: form === '' ? url : `${url}?${form}` })
    if (method === 'GET') return decodeResponse(await sendGet())

    const headers = { ...this.#headers, 'Content-Type': 'application/x-www-form-urlencoded' }
    const response = await this.#client.request({ ...common, method: 'POST', url, headers, body: utf8Bytes(form) })
    // Some servers and proxies allow only GET
    const isPostRefused = response.status === 405 || response.status === 501
    return decodeResponse(isPostRefused ? await sendGet() : response)
  }

  /** Like `request`, with a body of JSON. */
  async postJson(path: string, body: unknown): Promise<ApiResponse> {
    const response = await this.#client.request({
      ...this.#route,
      method: 'POST',
      url: `${this.#baseUrl}${path}`,
      headers: { ...this.#headers, 'Content-Type': 'application/json' },
      body: utf8Bytes(JSON.stringify(body)),
      timeoutMs: defaultTimeoutMs,
      bodyBytesMax: 0,
    })
    return decodeResponse(response)
  }

  /** Like `request`, for an action that responds without content. */
  async post(path: string, parameters: readonly [string, string][]): Promise<void> {
    const response = await this.#client.request({
      ...this.#route,
      method: 'POST',
      url: `${this.#baseUrl}${path}`,
      headers: { ...this.#headers, 'Content-Type': 'application/x-www-form-urlencoded' },
      body: utf8Bytes(new URLSearchParams([...parameters]).toString()),
      timeoutMs: defaultTimeoutMs,
      bodyBytesMax: 0,
    })
    // Decoded only to throw the server's error
    if (response.status !== 204) decodeResponse(response)
  }

  /** Like `request`, for a response that is not JSON. */
  async download(path: string, parameters: Readonly<Record<string, string>>): Promise<Uint8Array> {
    const url = `${this.#baseUrl}${path}?${new URLSearchParams(parameters).toString()}`
    const response = await this.#client.request({
      ...this.#route,
      method: 'GET',
      url,
      headers: this.#headers,
      timeoutMs: defaultTimeoutMs,
      bodyBytesMax: 0,
    })
    // Decoded only to throw the server's error
    if (response.status !== 200) decodeResponse(response)
    return response.body
  }

  close(): Promise<void> {
    return this.#client.close()
  }
}

/** The error prefix that client_golang uses for a response that is not in the API's format. */
function failureKindOf(status: number): string {
  if (status >= 500) return 'server_error: server error'
  if (status >= 400) return 'client_error: client error'
  return 'bad_response: bad response code'
}

/** Throws if the response is an error. */
function decodeResponse(response: HttpResponse): ApiResponse {
  const text = new TextDecoder().decode(response.body)
  let json: {
    status?: unknown
    data?: unknown
    errorType?: unknown
    error?: unknown
    warnings?: unknown
    infos?: unknown
  } | null
  try {
    json = JSON.parse(text) as typeof json
  } catch {
    json = null
  }

  if (json === null || (json.status !== 'success' && json.status !== 'error')) {
    const kind = failureKindOf(response.status)
    const detail = text.trim() === '' ? '' : ` (detail: ${text.trim().slice(0, detailLengthMax)})`
    const message = `${kind}: ${response.status}${detail}${loginAdvice(response.status)}`
    throw new PromhiveError('UNAVAILABLE', message, { httpStatus: response.status })
  }
  if (json.status === 'error')
    throw new PromhiveError('UNAVAILABLE', `${String(json.errorType)}: ${String(json.error)}`, {
      httpStatus: response.status,
      errorType: json.errorType,
      error: json.error,
    })
  return { data: json.data, warnings: Array.isArray(json.warnings) ? json.warnings.map(String) : [] }
}

/** For routes that release 0.11 lacks. An upgrade of the program leaves its server running until a restart. */
export function explainMissingRoute(thrown: unknown): never {
  if (!(thrown instanceof PromhiveError) || thrown.detail['httpStatus'] !== 404) throw thrown
  const advice = 'Check --url, or upgrade the server and restart it'
  throw new PromhiveError('UNAVAILABLE', `the server does not know this request (status 404). ${advice}`)
}

/** Adds a missing scheme, and the login for the service on this machine unless another is given. */
export function withServerDefaults(server: GivenServer, io: Pick<CheckIo, 'readFile'>): GivenServer {
  const url = server.url.includes('://') ? server.url : `http://${server.url}`
  const hasLogin =
    server.httpConfigFile !== '' || Object.keys(server.headers ?? {}).some((name) => /^authorization$/i.test(name))
  return hasLogin ? { ...server, url } : withServiceLogin(url, io)
}

/** The base URL without credentials, and the client options with the login. Throws PromhiveError CONFIG_INVALID. */
export function serverOf(
  server: GivenServer,
  io: Pick<CheckIo, 'readFile'>,
): { base: string; options: HttpClientOptions } {
  const { url, httpConfigFile } = withServerDefaults(server, io)
  const parsed = parseHttpUrl(url)
  if (parsed === null) {
    const advice = url.includes('@') ? '. In a password, write / as %2F, ? as %3F and # as %23' : ''
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use ${JSON.stringify(redactUrl(server.url))}: it is not a URL${advice}`,
    )
  }

  let options = defaultHttpClientOptions
  if (httpConfigFile !== '') {
    if (parsed.username !== '') {
      throw new PromhiveError(
        'CONFIG_INVALID',
        'cannot set basic auth in the server URL and use a http.config.file at the same time',
      )
    }
    const file = parseHttpClientConfig(httpConfigFile, io)
    if (file.options === null) throw new PromhiveError('CONFIG_INVALID', file.problems.map(printProblem).join('\n'))
    options = file.options
  } else if (parsed.username !== '') {
    const username = unescape(parsed.username)
    const password = unescape(parsed.password)
    options = { ...options, basicAuth: { username, usernameFile: '', password, passwordFile: '' } }
  }
  return { base: `${parsed.origin}${parsed.pathname}`.replace(/\/+$/, ''), options }
}

/** Converts Unix seconds or RFC 3339 to milliseconds. Throws PromhiveError. */
export function readTime(text: string): number {
  const seconds = parseGoFloat(text)
  const ms = seconds === null ? parseRfc3339(text) : Math.trunc(seconds * 1000)
  if (ms === null || !Number.isFinite(ms))
    throw new PromhiveError('BAD_REQUEST', `cannot parse ${JSON.stringify(text)} to a valid timestamp`)
  return ms
}

/** Like readTime, with the name of the time in the error message. */
export function readNamedTime(name: string, text: string): number {
  try {
    return readTime(text)
  } catch (thrown) {
    throw new PromhiveError('BAD_REQUEST', `error parsing ${name} time: ${messageOf(thrown)}`, {}, thrown)
  }
}

/** Unix seconds, as the API expects them. */
export function secondsText(ms: number): string {
  return String(ms / 1000)
}
