// Sends a request once and interprets the response. Source: prometheus storage/remote/client.go.
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { retryAfterMs } from '../../core/base/retry-after.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'

export type PostDependencies = Readonly<{
  options: RemoteWriteOptions
  client: HttpClient
  clock: Clock
  userAgent: string
  /** Whether a request is retried after one of `deniedStatuses`. Set for agents, which have no other copy. */
  retriesDenied?: boolean | undefined
}>

export type Outcome =
  /** The receiver has accepted the request. */
  | Readonly<{ kind: 'taken' }>
  /** The receiver has rejected the request for good. */
  | Readonly<{ kind: 'refused'; status: number; reason: string }>
  /** `retryAfterMs` is the wait that the receiver asks for; 0 for none. `isDenied`: see `deniedStatuses`. */
  | Readonly<{ kind: 'retry'; reason: string; retryAfterMs: number; isDenied: boolean }>

/** These statuses mean a wrong login, right or URL. They say nothing about the samples, and end with a repair. */
const deniedStatuses = [401, 403, 404, 405]

/** Receivers send only short responses. */
const responseBytesMax = 1 << 20
/** So much of a response's body is quoted in errors at most. */
const shownBytes = 512

/**
 * Never rejects.
 * @param attempt 0 for the first attempt.
 */
export async function post(
  { options, client, clock, userAgent, retriesDenied = false }: PostDependencies,
  protocol: Readonly<{ contentType: string; version: string }>,
  body: Uint8Array,
  attempt: number,
  signal: Cancellation,
): Promise<Outcome> {
  const headers: Record<string, string> = {
    ...options.headers,
    'content-encoding': 'snappy',
    'content-type': options.mode === 'none' ? protocol.contentType : `${protocol.contentType};mode=${options.mode}`,
    'user-agent': userAgent,
    'x-prometheus-remote-write-version': protocol.version,
  }
  if (attempt > 0) headers['retry-attempt'] = String(attempt)

  let status: number
  let retryAfter = ''
  let writtenCount = 0
  let firstBodyLine = ''
  try {
    const request = {
      method: 'POST',
      url: options.url,
      headers,
      body,
      timeoutMs: options.timeoutMs,
      bodyBytesMax: responseBytesMax,
    } as const
    const response = await client.request({ ...request, signal })
    status = response.status
    retryAfter = response.headers['retry-after'] ?? ''
    for (const kind of ['samples', 'histograms', 'exemplars'])
      writtenCount += Number(response.headers[`x-prometheus-remote-write-${kind}-written`] ?? 0)
    const bodyStart = new TextDecoder().decode(response.body.subarray(0, shownBytes))
    firstBodyLine = bodyStart.split('\n')[0]!
  } catch (thrown) {
    // A response whose body is too large still has a status, which counts
    const isTooLarge = thrown instanceof PromhiveError && thrown.code === 'TOO_LARGE'
    const responseStatus = isTooLarge ? thrown.detail['status'] : undefined
    if (typeof responseStatus !== 'number')
      return { kind: 'retry', reason: messageOf(thrown), retryAfterMs: 0, isDenied: false }
    status = responseStatus
  }

  if (status >= 200 && status < 300) {
    const isVersion2 = protocol.version.startsWith('2')
    if (!isVersion2 || writtenCount > 0) return { kind: 'taken' }
    // A 2.0 receiver must say how much it has written. Source: remote write 2.0, "Required Written Response Headers".
    return {
      kind: 'refused',
      status,
      reason: `server returned HTTP status ${status}, but does not confirm that it has written anything: it may only support version 1`,
    }
  }

  const reason = `server returned HTTP status ${status}: ${firstBodyLine}`
  const isDenied = retriesDenied && deniedStatuses.includes(status)
  const isRetriable = isDenied || status >= 500 || (status === 429 && options.queue.retryOnRateLimit)
  if (!isRetriable) return { kind: 'refused', status, reason }
  return { kind: 'retry', reason, retryAfterMs: retryAfterMs(retryAfter, clock.nowMs()), isDenied }
}
