// Requests to the server of this page. Addresses are relative, so they work behind any prefix or proxy.
import { ownPageHeader } from '../../../../protocols/http/own-page.ts'
import { caller } from './caller.ts'
import { syncClock } from './clock.ts'

export class ApiFailure extends Error {
  /** The server's `errorType`, or else `unreachable`, `starting`, `unauthorized`, `broken` (cut off) or `error`. */
  readonly kind: string
  constructor(kind: string, message: string) {
    super(message)
    this.kind = kind
  }
}

export const unreachable = 'The server cannot be reached. It may be restarting: this page tries again.'

/** Whether the same request may succeed in a moment. */
export const isTransient = (thrown: unknown): boolean =>
  thrown instanceof ApiFailure && ['unreachable', 'starting'].includes(thrown.kind)
export const retryAfterMs = 3_000

export const messageOf = (thrown: unknown): string => (thrown instanceof Error ? thrown.message : String(thrown))

/**
 * Selects the warnings about missing data, for example because a shard is unresponsive. The other warnings concern the
 * expression or its `limit`.
 */
export const gapsIn = (warnings: readonly string[]): readonly string[] =>
  warnings.filter((text) => !/^PromQL |truncated/.test(text))

export type ApiResponse<T> = Readonly<{
  data: T
  warnings: readonly string[]
  infos: readonly string[]
  tookMs: number
}>

/** The JSON in which the Prometheus API wraps its data or its error. */
export type Envelope<T> = {
  status: string
  data: T
  errorType?: string
  error?: string
  warnings?: string[]
  infos?: string[]
}

/** A list becomes a parameter that is repeated. */
export type Parameters = Readonly<Record<string, string | readonly string[]>>

export type RequestHeaders = Readonly<Record<string, string>>

export function formOf(parameters: Parameters): URLSearchParams {
  const form = new URLSearchParams()
  for (const [name, value] of Object.entries(parameters)) {
    const values = typeof value === 'string' ? [value] : value
    for (const text of values) form.append(name, text)
  }
  return form
}

/** The routes that read samples. Pages accept their incomplete results, because they show what is missing. */
const readsSamples = /^api\/(v1\/(query|query_range|query_exemplars|series|labels|label\/.*)|promhive\/changes)$/

/** Longer parameters do not fit into a URL, and are sent as a POST. */
const queryStringLengthMax = 4000

/** Throws ApiFailure with the error message of the server or, if there is none, with a description. */
export async function callApi<T>(
  path: string,
  parameters: Parameters = {},
  signal?: AbortSignal,
  headers: RequestHeaders = {},
): Promise<ApiResponse<T>> {
  const startMs = performance.now()
  const form = formOf(parameters)
  if (readsSamples.test(path) && !form.has('partial_response')) form.set('partial_response', 'true')
  const queryString = form.toString()
  const isLong = queryString.length > queryStringLengthMax
  const url = isLong || queryString === '' ? path : `${path}?${queryString}`

  const init = { signal: signal ?? null, ...(isLong && { method: 'POST', body: form }) }
  const response = await fetchApi(url, init, headers)
  const parsed = response.status === 204 ? undefined : await read<Envelope<T>>(response, signal)
  const tookMs = performance.now() - startMs

  // An Alertmanager responds with the data itself, without a status
  if (typeof parsed !== 'object' || parsed === null || !['success', 'error'].includes(parsed.status)) {
    if (response.ok) return { data: parsed as T, warnings: [], infos: [], tookMs }
    throw new ApiFailure('error', errorMessageOf(parsed))
  }
  if (parsed.status !== 'success') throw failureIn(parsed)
  // Some routes have further fields beside `data`
  return { ...parsed, warnings: parsed.warnings ?? [], infos: parsed.infos ?? [], tookMs }
}

/** Resolves when the headers of the response have arrived. Throws ApiFailure if none do. */
export async function fetchApi(url: string, init: RequestInit, headers: RequestHeaders = {}): Promise<Response> {
  let response: Response
  try {
    response = await fetch(url, { ...init, headers: { [ownPageHeader]: '1', ...headers } })
  } catch (thrown) {
    if (init.signal?.aborted === true) throw thrown
    throw new ApiFailure('unreachable', unreachable)
  }
  syncClock(response.headers.get('date'))
  return response
}

export const failureIn = (envelope: Envelope<unknown>): ApiFailure =>
  new ApiFailure(envelope.errorType ?? 'error', errorMessageOf(envelope))

/** Alertmanager's errors are a string or `{ message }`, and those of Prometheus are `{ error }`. */
export function errorMessageOf(parsed: unknown): string {
  if (typeof parsed === 'string') return parsed
  const { message, error } = parsed as { message?: unknown; error?: unknown }
  if (typeof error === 'string') return error
  return typeof message === 'string' ? message : JSON.stringify(parsed)
}

/**
 * Reloads the page, so that the server redirects to the login. Does nothing right after a page load, because nodes that
 * disagree about the session would otherwise cause a reload loop.
 */
function signInAgain(): void {
  // A user with unsaved edits is asked before the reload, and may refuse it
  if (hasTriedReload || performance.now() < reloadAfterMs) return
  hasTriedReload = true
  location.reload()
}
let hasTriedReload = false
const reloadAfterMs = 10_000

/** The JSON of a response. Throws ApiFailure if it is not JSON. */
export async function read<T>(response: Response, signal?: AbortSignal): Promise<T> {
  const isText = !response.ok && response.headers.get('content-type')?.startsWith('text/plain') === true
  let errorText = ''
  try {
    if (!isText) return (await response.json()) as T
    errorText = (await response.text()).trim()
  } catch {
    // The body is incomplete or not JSON, so only the status can explain the failure
  }

  if (signal?.aborted === true) throw new DOMException('aborted', 'AbortError')
  if (response.status === 401) {
    if (caller?.credential !== 'session')
      throw new ApiFailure('unauthorized', 'The server no longer accepts your login. Load the page again to sign in.')
    signInAgain()
    throw new ApiFailure('unauthorized', 'The session has ended. Load the page again to sign in.')
  }

  // A proxy in front of a server that is down
  if (response.status === 502) throw new ApiFailure('unreachable', unreachable)
  if (response.status === 503)
    throw new ApiFailure('starting', 'The server is starting or stopping: this page tries again.')
  if (response.ok) throw new ApiFailure('broken', 'The answer was cut off. Try again.')
  throw new ApiFailure('error', errorText || `The server answers ${response.status} ${response.statusText}.`)
}
