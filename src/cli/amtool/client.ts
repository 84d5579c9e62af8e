// The client by which the commands of `promhive amtool` call API v2 of an Alertmanager, separate or embedded.
import { alertmanagerVersion } from '../../alerting/alertmanager/version.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import { fail, list, object, text, type Shape } from '../../core/base/shape.ts'
import type { Http } from '../../core/ports/http.ts'
import { serverOf } from '../tool/api-client.ts'
import type { CheckIo } from '../tool/check/io.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'
import { loginAdvice } from '../init/local-service.ts'

export type Matcher = Readonly<{ name: string; value: string; isRegex: boolean; isEqual?: boolean }>
export type SilenceToPost = Readonly<{
  id?: string
  matchers: readonly Matcher[]
  startsAt: string
  endsAt: string
  createdBy: string
  comment: string
  annotations?: Readonly<Record<string, string>>
}>
export type Silence = SilenceToPost & Readonly<{ id: string; updatedAt: string; status: Readonly<{ state: string }> }>
export type ListedAlert = Readonly<{
  labels: Readonly<Record<string, string>>
  annotations: Readonly<Record<string, string>>
  fingerprint: string
  startsAt: string
  endsAt: string
  generatorURL?: string
  status: Readonly<{ state: string }>
}>
export type Status = Readonly<{
  cluster: Readonly<{ name?: string; status: string; peers?: readonly Readonly<{ name: string; address: string }>[] }>
  config: Readonly<{ original: string }>
  uptime: string
  versionInfo: Readonly<Record<string, string>>
}>
/** The query parameters of a request, as pairs of name and value. */
export type Parameters = readonly (readonly [string, string])[]

export interface Client {
  get<T>(path: string, parameters?: Parameters): Promise<T>
  post<T>(path: string, body: unknown, parameters?: Parameters): Promise<T>
  /** Null if the response is empty. */
  delete<T>(path: string): Promise<T | null>
}

// A shape is a function that returns its value, or throws if the value lacks a part
function anyObject(value: unknown, path: string): unknown {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value)
  return isObject ? value : fail(path, 'not an object')
}
const statusShape = object({ state: text })
const silenceShape = object({
  id: text,
  matchers: list(object({ name: text, value: text })),
  startsAt: text,
  endsAt: text,
  status: statusShape,
})
/** The parts of responses that the commands need. Servers of other kinds or versions may respond differently. */
const responseShapes: Readonly<Record<string, Shape<unknown>>> = {
  '/api/v2/alerts': list(
    object({ labels: anyObject, annotations: anyObject, startsAt: text, endsAt: text, status: statusShape }),
  ),
  '/api/v2/silences': list(silenceShape),
  '/api/v2/silence': silenceShape,
  '/api/v2/status': object({
    cluster: object({ status: text }),
    config: object({ original: text }),
    versionInfo: anyObject,
  }),
  '/api/promhive/decisions': object({ groups: list(object({ decisions: list(anyObject) })) }),
}

/** Throws if the response to a GET request lacks a part that the commands need. */
function checkShape(path: string, response: unknown): void {
  const pathWithoutSilenceId = path.replace(/(?<=\/silence)\/.*/, '')
  const shape = responseShapes[pathWithoutSilenceId]
  const wholeDocument = ''
  shape?.(response, wholeDocument)
}

/** An error response of the server, with its status. */
export class Refusal extends PromhiveError {
  readonly status: number
  constructor(status: number, message: string) {
    super('UNAVAILABLE', message)
    this.status = status
  }
}

/** `httpConfigFile` is the value of --http.config.file, or '' if it is not given. */
export type Server = Readonly<{
  url: string
  httpConfigFile: string
  timeoutMs: number
  /** Whether to warn if the server has another version than this tool. */
  checksVersion: boolean
  /** Whether to print each request. */
  isVerbose: boolean
}>

/** Paths are relative to the URL of the server: `/api/v2/alerts`. */
export function connect(server: Server, http: Http, io: Pick<CheckIo, 'readFile' | 'printError'>): Client {
  const { base, options } = serverOf(server, io)
  const client = http.client(options)

  const send = async (
    method: 'GET' | 'POST' | 'DELETE',
    path: string,
    parameters: Parameters = [],
    body?: unknown,
  ): Promise<unknown> => {
    const query = new URLSearchParams(parameters.map(([name, value]): [string, string] => [name, value])).toString()
    const url = `${base}${path}${query === '' ? '' : `?${query}`}`
    const startedMs = performance.now()
    const response = await client.request({
      method,
      url,
      headers: { Accept: 'application/json', ...(body !== undefined && { 'Content-Type': 'application/json' }) },
      ...(body !== undefined && { body: utf8Bytes(JSON.stringify(body)) }),
      timeoutMs: server.timeoutMs,
      bodyBytesMax: 0, // only the HTTP adapter's limit
    })
    if (server.isVerbose) {
      const took = `${Math.round(performance.now() - startedMs)} ms`
      io.printError(`${method} ${withoutCredentials(url)}: ${response.status}, ${response.body.length} bytes, ${took}`)
    }

    const content = new TextDecoder().decode(response.body)
    if (response.status >= 300)
      throw new Refusal(
        response.status,
        `[${method} ${path}][${response.status}] ${errorMessageOf(content)}${loginAdvice(response.status)}`,
      )
    try {
      return content.trim() === '' ? null : (JSON.parse(content) as unknown)
    } catch {
      throw new PromhiveError('UNAVAILABLE', `[${method} ${path}] the answer is not JSON: is this an Alertmanager?`)
    }
  }

  // The flags of `promhive serve`; empty for a separate Alertmanager, which lacks this path
  const serverFlags = onFirstUse(async () => {
    const response = await send('GET', '/api/v1/status/flags').catch(() => null)
    return (response as Readonly<{ data?: Readonly<Record<string, string>> }> | null)?.data ?? {}
  })

  /**
   * Like `send`, but the URL may also be that of `promhive serve`. If the path is unknown, and the server's flags show
   * an embedded Alertmanager, the request is repeated below /alertmanager.
   */
  const request: typeof send = async (method, path, ...otherArguments) => {
    try {
      return await send(method, path, ...otherArguments)
    } catch (thrown) {
      const isUnknownPath = thrown instanceof Refusal && thrown.message.endsWith('404 page not found')
      if (!isUnknownPath) throw thrown

      const flags = await serverFlags()
      const hasEmbeddedAlertmanager = (flags['alertmanager.config.file'] ?? '') !== ''
      if (!hasEmbeddedAlertmanager) throw thrown

      // The server offers /alertmanager only if the Alertmanager has no separate web configuration
      const webConfigFile = flags['alertmanager.web.config.file']
      if (webConfigFile !== '' && webConfigFile !== flags['web.config.file'])
        throw new PromhiveError(
          'FORBIDDEN',
          'the Alertmanager of this server has its own users: give its address as --alertmanager.url',
        )
      return send(method, `/alertmanager${path}`, ...otherArguments)
    }
  }

  /** Compares the versions. A server that does not report its version is used without a warning. */
  const compareVersions = onFirstUse(async () => {
    const status = await request('GET', '/api/v2/status').catch(() => null)
    const serverVersion = (status as Status | null)?.versionInfo?.['version'] ?? ''
    if (serverVersion !== '' && minorOf(serverVersion) !== minorOf(alertmanagerVersion)) {
      io.printError(
        `Warning: amtool version (${alertmanagerVersion}) and alertmanager version (${serverVersion}) are different.`,
      )
    }
  })

  const checkedRequest: typeof request = async (...args) => {
    if (server.checksVersion) await compareVersions()
    return request(...args)
  }

  return {
    async get<T>(path: string, parameters: Parameters = []) {
      const response = await checkedRequest('GET', path, parameters)
      try {
        checkShape(path, response)
      } catch (thrown) {
        throw new PromhiveError(
          'UNAVAILABLE',
          `[GET ${path}] cannot read the answer: ${messageOf(thrown)}: is this an Alertmanager?`,
        )
      }
      return response as T
    },
    post: <T>(path: string, body: unknown, parameters: Parameters = []) =>
      checkedRequest('POST', path, parameters, body) as Promise<T>,
    delete: <T>(path: string) => checkedRequest('DELETE', path) as Promise<T | null>,
  }
}

/** `0.28.1` gives `0.28`. */
const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.')

const errorCharactersMax = 1_000

/** The text of an error response, which is plain text or an object with a text. */
function errorMessageOf(text: string): string {
  try {
    const content = JSON.parse(text) as string | { message?: string }
    return typeof content === 'string' ? content : (content.message ?? text)
  } catch {
    return text.trim().slice(0, errorCharactersMax)
  }
}
