// Requests that change something on the server.
//
// Each has `ownPageHeader`, by which the server knows that it comes from its own page and not from another site.
import { ownPageHeader } from '../../../../protocols/http/own-page.ts'
import { ApiFailure, errorMessageOf, read, type Envelope } from './api.ts'

/** The last change, until its response has arrived. */
let pending: Readonly<{ key: string; response: Promise<Response> }> | null = null

/**
 * Sends a request, unless it repeats the pending change: then both get one response. So a second tap or Enter does not
 * act twice while the server is slow.
 */
async function fetchOnce(url: string, init: RequestInit): Promise<Response> {
  if (init.method === 'GET') return fetch(url, init)

  const key = JSON.stringify([url, init])
  if (pending?.key !== key) pending = { key, response: fetch(url, init) }
  const change = pending
  try {
    return (await change.response).clone()
  } finally {
    if (pending === change) pending = null
  }
}

/** Asks the server to change something. The result is '' if the response is empty. */
export async function sendChange<T>(method: 'POST' | 'PUT' | 'DELETE', path: string, body?: unknown): Promise<T> {
  const headers = { [ownPageHeader]: '1', ...(body !== undefined && { 'Content-Type': 'application/json' }) }
  const json = body === undefined ? null : JSON.stringify(body)
  const response = await fetchOnce(path, { method, headers, body: json }).catch(() => {
    throw new ApiFailure('unreachable', 'The server cannot be reached: the change may not have been made.')
  })

  // The Alertmanager confirms the end of a silence with the status 200 and no body
  const mayLackBody = response.ok && method === 'DELETE'
  const isEmpty = response.status === 204 || (mayLackBody && (await response.clone().text()) === '')
  const parsed = isEmpty ? ('' as T) : await read<T>(response)
  if (!response.ok) throw new ApiFailure('error', errorMessageOf(parsed))
  return parsed
}

/**
 * For requests that need their own headers or body. Returns the response's text, with a byte order mark if it has one.
 * Throws ApiFailure.
 */
export async function exchange(
  method: string,
  url: string,
  body: string | null = null,
  headers: Readonly<Record<string, string>> = {},
): Promise<string> {
  const response = await fetchOnce(url, { method, body, headers: { [ownPageHeader]: '1', ...headers } }).catch(() => {
    throw new ApiFailure('unreachable', 'The server cannot be reached. Try again.')
  })
  if (response.ok) return new TextDecoder('utf-8', { ignoreBOM: true }).decode(await response.arrayBuffer())
  const failure = await read<Envelope<unknown>>(response)
  throw new ApiFailure(failure.errorType ?? 'error', errorMessageOf(failure))
}
