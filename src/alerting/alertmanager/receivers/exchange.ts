// Shared parts of integrations that use HTTP: sending a request, judging its response, and writing JSON as Go does.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { utf8Bytes, utf8Length } from '../../../core/base/bytes.ts'
import { escapeJson } from '../../../core/base/escapes.ts'
import { decodeText } from '../../../core/base/text-file.ts'
import { PromhiveError, messageOf } from '../../../core/base/errors.ts'
import { retryAfterMs } from '../../../core/base/retry-after.ts'
import type { Secret } from '../../../core/base/secret.ts'
import { sha256Hex } from '../../../core/base/digests.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import type { HttpClient, HttpRequest } from '../../../core/ports/http.ts'
import { isUnsent } from '../../../core/ports/http-request.ts'
import { lossyRedirectOf } from '../../../core/ports/lossy-redirect.ts'
import type { FailureReason, Notification } from '../notification.ts'
import { alertmanagerVersion } from '../version.ts'
import { redactorFor } from './redaction.ts'
import { ReceiverResponse } from './response.ts'
import { SendFailure } from './failure.ts'
import type { ReceiverDependencies } from './dependencies.ts'
import type { SizeLimit } from './size-limit.ts'

/** Receivers see the User-Agent of Prometheus' Alertmanager, for which they were made. */
export const userAgent = `Alertmanager/${alertmanagerVersion}`
/** Only a safeguard, because the pipeline ends an attempt much earlier. */
const attemptMsMax = hourMs
const responseBytesMax = 16 << 20
/** How much of a response an error message quotes. */
const detailsLengthMax = 2_000
const requestTimeoutStatus = 408
const quotedUrl = /"[a-z]+:\/\/[^"]*"/gi

export type Post = Readonly<{
  url: string
  method?: HttpRequest['method']
  /** A body that is sent as Go's JSON encoder writes it, with a line break at its end. */
  json?: unknown
  /** A body that is sent unchanged. */
  body?: string
  headers?: Readonly<Record<string, string>>
  /** 0 = no timeout of its own. */
  timeoutMs?: number
  /** Whether only the request's arrival matters. */
  isHeartbeat?: boolean
}>

/**
 * Sends a request and resolves to the response, whatever its status. Connection errors may be retried.
 * Messages never contain the URL, which is secret for most services.
 */
export async function exchange(client: HttpClient, post: Post, signal: Cancellation): Promise<ReceiverResponse> {
  const body = post.json === undefined ? post.body : jsonText(post.json)
  const timeoutMs = post.timeoutMs ?? 0
  try {
    const response = await client.request({
      method: post.method ?? 'POST',
      url: post.url,
      headers: {
        'User-Agent': userAgent,
        ...(body !== undefined && { 'Content-Type': 'application/json' }),
        ...post.headers,
      },
      ...(body !== undefined && { body: utf8Bytes(body) }),
      timeoutMs: timeoutMs > 0 ? timeoutMs : attemptMsMax,
      bodyBytesMax: responseBytesMax,
      // Resend at once if a kept-alive connection turns out to be closed. The pipeline would wait half a second.
      repeatable: true,
      isHeartbeat: post.isHeartbeat ?? false,
      signal,
    })
    return new ReceiverResponse(post.url, response.status, response.headers, response.body)
  } catch (thrown) {
    // A few services redirect after they have accepted the message, so it may have arrived
    const redirect = lossyRedirectOf(thrown)
    if (redirect !== null) throw new SendFailure(redirect.message, { retry: false, unsure: true, isRedirected: true })

    // Quoted URLs may also be those of redirects, proxies and OAuth2
    const withoutUrls = messageOf(thrown).replaceAll(post.url, '<redacted>').replace(quotedUrl, '"<redacted>"')
    // This message must name the host that is to be allowed
    if (thrown instanceof PromhiveError && thrown.code === 'FORBIDDEN')
      throw new SendFailure(withoutUrls, { retry: false, reason: 'configError' })
    const why = redactorFor(post.url)(withoutUrls)

    // The error has a status if the response had begun. The status is then returned, and reading the body throws.
    const status = thrown instanceof PromhiveError ? thrown.detail['status'] : undefined
    if (typeof status === 'number') {
      const failure = new SendFailure(`cannot read the answer: ${why}`, {
        retry: true,
        reason: 'other',
        unsure: status < 300,
      })
      const noHeaders = {}
      return new ReceiverResponse(post.url, status, noHeaders, failure)
    }

    // Unless no connection was established, the notification may have arrived
    const isUnsure = !isUnsent(thrown)
    if (signal.aborted) throw new SendFailure(why, { retry: true, reason: 'contextCanceled', unsure: isUnsure })
    // The HTTP client reports its timeouts with the code QUERY_TIMEOUT
    const isTimeout = thrown instanceof PromhiveError && thrown.code === 'QUERY_TIMEOUT'
    const message = isTimeout && timeoutMs > 0 ? `${why}: configured timeout reached (${timeoutMs}ms)` : why
    throw new SendFailure(message, { retry: true, reason: 'requestError', unsure: isUnsure })
  }
}

/** JSON as Go's json.Encoder writes it. */
export function jsonText(value: unknown): string {
  return `${escapeJson(JSON.stringify(value))}\n`
}

/**
 * A size limit for a text that applies to the whole JSON body, in which an escaped character takes up to six bytes.
 * @param bodyOf puts the text into the body
 */
export const wholeBodyLimit = (max: number, bodyOf: (text: string) => object): SizeLimit => ({
  max,
  sizeOf: (text) => utf8Length(jsonText(bodyOf(text))),
})

/** Removes the fields that Go's `omitempty` omits. */
export function omitEmpty(object: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)))
}

const emptyValues: readonly unknown[] = ['', undefined, null, false, 0]

function isEmpty(value: unknown): boolean {
  return Array.isArray(value) ? value.length === 0 : emptyValues.includes(value)
}

/** How a service differs from the usual meanings of HTTP statuses. */
export type StatusRules = Readonly<{
  /** Another status that the service uses for its rate limit, besides 429. */
  limitStatus?: number
  /** Matches the body that the service sends for its rate limit, if it does not use status 429. */
  limit?: RegExp
  /** Statuses of 4xx that are temporary, besides rate limits. Default: 408, Request Timeout. */
  temporary?: readonly number[]
  /** Statuses that mean that the content was refused, so that plain text is tried. Default: `contentStatuses`. */
  content?: readonly number[]
  /** Extracts the names of the refused fields from the body of an error response. */
  fields?: (body: string) => readonly string[]
  /** The part of a refusal's body that goes into the message; by default all of it. */
  details?: (status: number, body: string) => string
  /** Prefix of the message. */
  prefix?: string
}>

/** Bad Request, Content Too Large, URI Too Long and Unprocessable Content. */
export const contentStatuses: readonly number[] = [400, 413, 414, 422]

export function failureReasonOf(status: number): FailureReason {
  if (status === 401 || status === 403) return 'authError'
  if (status === 429) return 'rateLimited'
  if (status >= 400 && status < 500) return 'clientError'
  if (status >= 500 && status < 600) return 'serverError'
  return 'other'
}

/**
 * How long the service asks to wait. A date is compared with the service's own clock.
 * 0 if the service does not say.
 */
export function requestedWaitMs({ headers }: ReceiverResponse): number {
  const serviceNowMs = Date.parse(headers['date'] ?? '')
  return retryAfterMs(headers['retry-after'] ?? '', serviceNowMs) || 0
}

/** Throws unless the status is a 2xx. Rate limits and 5xx are retried, after the wait that the service asks for. */
export function throwUnlessAccepted(response: ReceiverResponse, statusRules: StatusRules = {}): void {
  const { status } = response
  if (status >= 200 && status < 300) return

  const { errorBody } = response
  const details = statusRules.details?.(status, errorBody) ?? errorBody
  const suffix = details === '' ? '' : `: ${details.slice(0, detailsLengthMax)}`
  const message = `${statusRules.prefix ?? ''}unexpected status code ${status}${suffix}`

  const isRateLimit = status === statusRules.limitStatus || statusRules.limit?.test(errorBody) === true
  const reason = isRateLimit ? 'rateLimited' : failureReasonOf(status)
  const { temporary = [requestTimeoutStatus], content = contentStatuses } = statusRules
  const retry = reason === 'rateLimited' || reason === 'serverError' || temporary.includes(status)
  const isContent = !retry && content.includes(status)
  throw new SendFailure(message, {
    retry,
    reason,
    waitMs: requestedWaitMs(response),
    isContent,
    fields: statusRules.fields?.(errorBody) ?? [],
  })
}

/** Sends a request and throws unless the response is a 2xx. */
export async function post(
  client: HttpClient,
  request: Post,
  signal: Cancellation,
  statusRules: StatusRules = {},
): Promise<ReceiverResponse> {
  const response = await exchange(client, request, signal)
  throwUnlessAccepted(response, statusRules)
  return response
}

/**
 * A secret from the configuration, or the current content of its file.
 * @param name the key of the file in the configuration, for the error message
 */
export function readSecret(
  value: Secret | string,
  file: string,
  files: ReceiverDependencies['files'],
  name: string,
): string {
  const text = typeof value === 'string' ? value : value.reveal()
  if (text !== '' || file === '') return text
  try {
    return decodeText(files.read(file)).trim()
  } catch (thrown) {
    throw new SendFailure(`read ${name}: ${messageOf(thrown)}`, { retry: false, reason: 'fileReadError' })
  }
}

/** The address of an incoming webhook is its password. */
export function readWebhookUrl(
  options: Readonly<{ webhook_url: Secret; webhook_url_file: string }>,
  { files }: Pick<ReceiverDependencies, 'files'>,
): string {
  return readSecret(options.webhook_url, options.webhook_url_file, files, 'webhook_url_file')
}

/** Options of the HTTP client that send a bearer token, which is given directly or in a file. */
export const bearer = (credentials: string, credentialsFile: string) => ({
  authorization: { type: 'Bearer', credentials, credentialsFile },
})

/** A short name of a group, for services that limit the length of names. */
export function groupHash(notification: Notification): string {
  return sha256Hex(notification.groupKey)
}
