// A client for the HTTP APIs of clouds and other services: rate limits, retries, pages and JSON.
import { appendAll } from '../base/append-all.ts'
import type { Cancellation } from '../base/cancel.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import { limits } from '../base/limits.ts'
import { retryAfterMs } from '../base/retry-after.ts'
import { parseJsonText } from '../base/text-file.ts'
import type { Clock } from '../ports/clock.ts'
import type { HttpResponse, HttpClient, HttpRequest } from '../ports/http.ts'
import { redactUrl } from '../model/net/url.ts'
import { pause } from '../ports/pause.ts'
import { doubledWaitMs, retry } from '../base/back-off.ts'

/** The options of a request that a caller may override. */
type RequestOverrides = Partial<
  Pick<HttpRequest, 'method' | 'headers' | 'body' | 'unixSocket' | 'isDirect' | 'timeoutMs'>
>

/** The limits for repeating rate-limited requests: their number, and the wait that a server may ask for. */
const retriesMax = 4
const retryWaitMsMax = 60_000
const backOff = { firstMs: 500 }
/** How much of an error response is quoted in the message. */
const quotedBytesMax = 500

/**
 * The client of one API for one task, such as a refresh of service discovery. If the API limits the rate, it waits for
 * the requested time and repeats the request.
 */
export class Api {
  readonly #client: HttpClient
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #userAgent: string
  readonly #signal: Cancellation

  constructor(client: HttpClient, clock: Clock, timeoutMs: number, userAgent: string, signal: Cancellation) {
    this.#client = client
    this.#clock = clock
    this.#timeoutMs = timeoutMs
    this.#userAgent = userAgent
    this.#signal = signal
  }

  /** For every status except 2xx, throws a DISCOVERY error with the server's message, and `detail.status`. */
  async request(url: string, overrides: RequestOverrides = {}): Promise<HttpResponse> {
    const response = await this.exchange(url, overrides)
    const { status } = response
    if (status >= 200 && status <= 299) return response

    const serverMessage = new TextDecoder().decode(response.body.subarray(0, quotedBytesMax)).trim()
    const reason = serverMessage === '' ? '' : `: ${serverMessage}`
    throw new PromhiveError('DISCOVERY', `${redactUrl(url)} answered ${status}${reason}`, { status })
  }

  /** Like `request`, but returns a response of any status. */
  async exchange(url: string, overrides: RequestOverrides): Promise<HttpResponse> {
    for (let retries = 0; ; retries++) {
      const response = await this.#send(url, overrides)
      const waitMs = retries === retriesMax ? null : retryWaitMs(response, retries, this.#clock.nowMs())
      // In discovery, the timeout is the refresh interval, so a longer wait would last beyond the next refresh
      if (waitMs === null || waitMs > this.#timeoutMs) return response
      await pause(this.#clock, waitMs, this.#signal)
    }
  }

  #send(url: string, overrides: RequestOverrides): Promise<HttpResponse> {
    return this.#client.request({
      method: 'GET',
      url,
      timeoutMs: this.#timeoutMs,
      bodyBytesMax: limits.configBytesMax,
      signal: this.#signal,
      ...overrides,
      headers: { 'user-agent': this.#userAgent, ...overrides.headers },
    })
  }

  /** Returns the response as JSON without checking that it is a T: the caller must handle missing fields. */
  async json<T>(url: string, overrides: RequestOverrides = {}): Promise<T> {
    const response = await this.request(url, {
      ...overrides,
      headers: { accept: 'application/json', ...overrides.headers },
    })
    return parseJson<T>(response.body, url)
  }
}

/**
 * The wait before the request is repeated; null if it must not be repeated. Some services of Azure give the wait in
 * milliseconds.
 */
function retryWaitMs({ status, headers }: HttpResponse, retries: number, nowMs: number): number | null {
  if (status !== 429 && status !== 503) return null
  const waitMs =
    Number(headers['retry-after-ms'] ?? headers['x-ms-retry-after-ms'] ?? 0) ||
    retryAfterMs(headers['retry-after'] ?? '', nowMs)
  if (waitMs > retryWaitMsMax) return null
  if (waitMs > 0) return waitMs
  return status === 429 ? doubledWaitMs(backOff, retries) : null
}

/** Parses a response as JSON without checking that it is a T. Throws DISCOVERY, with `url` in the message. */
export function parseJson<T>(body: Uint8Array, url: string): T {
  try {
    return parseJsonText(new TextDecoder().decode(body)) as T
  } catch (thrown) {
    throw new PromhiveError('DISCOVERY', `the answer of ${redactUrl(url)} is no JSON: ${messageOf(thrown)}`, {}, thrown)
  }
}

const attemptsMax = 3

/** Retries with increasing waits after a 5xx, or after a 400 whose message says that the request was throttled. */
export function withRetries<T>(clock: Clock, attempt: () => Promise<T>): Promise<T> {
  return retry(clock, attempt, (thrown, failures) => {
    const status = thrown instanceof PromhiveError ? Number(thrown.detail['status'] ?? 0) : 0
    const isThrottled = status === 400 && /throttl|too ?many ?requests/i.test(messageOf(thrown))
    const isBusy = status >= 500 || isThrottled
    return isBusy && failures + 1 < attemptsMax ? doubledWaitMs(backOff, failures) : null
  })
}

/** `next` is the token of the following page. */
type Page<T> = Readonly<{ items: readonly T[] | null | undefined; next: string | null | undefined }>

/**
 * Returns the items of all pages.
 * @param page requests a page: the first with '', then each with the `next` of the page before, until that is missing.
 */
export async function allPages<T>(page: (token: string) => Promise<Page<T>>): Promise<T[]> {
  const allItems: T[] = []
  let token = ''
  for (;;) {
    const { items, next } = await page(token)
    appendAll(allItems, listOf(items))
    if (next === undefined || next === null || next === '') return allItems
    if (next === token) throw new PromhiveError('DISCOVERY', 'the server gives the same page again and again')
    token = next
  }
}

/**
 * Returns the list with this name. Throws DISCOVERY if the response lacks it, because the URL may then lead to another
 * program than the expected API.
 */
export function listIn<T>(response: unknown, name: string): readonly T[] {
  const list = (response as Readonly<Record<string, readonly T[] | null>> | null)?.[name]
  if (list === undefined)
    throw new PromhiveError(
      'DISCOVERY',
      `the answer has no "${name}": ${String(JSON.stringify(response)).slice(0, 100)}`,
    )
  return listOf(list)
}

/** Returns a list from a response; null and undefined are empty lists, as in Go. Throws DISCOVERY for other values. */
export function listOf<T>(value: readonly T[] | null | undefined): readonly T[] {
  if (value === null || value === undefined) return []
  if (!Array.isArray(value))
    throw new PromhiveError('DISCOVERY', `expected a list, found ${JSON.stringify(value).slice(0, 100)}`)
  return value as readonly T[]
}
