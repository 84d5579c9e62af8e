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
}>

/** `taken`: accepted. `refused`: rejected for good. `afterMs` is the wait that the receiver asks for; 0 for none. */
export type Outcome =
  | Readonly<{ kind: 'taken' }>
  | Readonly<{ kind: 'refused'; status: number; why: string }>
  | Readonly<{ kind: 'retry'; why: string; afterMs: number }>

/** Receivers send only short responses. */
const responseBytesMax = 1 << 20
const shownBytes = 512

/** Never rejects. */
export async function post(
  { options, client, clock, userAgent }: PostDependencies,
  message: Readonly<{ contentType: string; version: string }>,
  body: Uint8Array,
  attempt: number,
  signal: Cancellation,
): Promise<Outcome> {
  const headers: Record<string, string> = {
    ...options.headers,
    'content-encoding': 'snappy',
    'content-type': options.mode === 'none' ? message.contentType : `${message.contentType};mode=${options.mode}`,
    'user-agent': userAgent,
    'x-prometheus-remote-write-version': message.version,
  }
  if (attempt > 0) headers['retry-attempt'] = String(attempt)
  let status: number
  let retryAfter = ''
  let written = 0
  let text = ''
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
      written += Number(response.headers[`x-prometheus-remote-write-${kind}-written`] ?? 0)
    text = new TextDecoder().decode(response.body.subarray(0, shownBytes)).split('\n')[0]!
  } catch (thrown) {
    // A response whose body is too large still has a status, which counts
    const answered =
      thrown instanceof PromhiveError && thrown.code === 'TOO_LARGE' ? thrown.detail['status'] : undefined
    if (typeof answered !== 'number') return { kind: 'retry', why: messageOf(thrown), afterMs: 0 }
    status = answered
  }
  if (status >= 200 && status < 300) {
    if (!message.version.startsWith('2') || written > 0) return { kind: 'taken' }
    // A 2.0 receiver must say how much it has written. Source: remote write 2.0, "Required Written Response Headers".
    return {
      kind: 'refused',
      status,
      why: `server returned HTTP status ${status}, but does not confirm that it has written anything: it may only support version 1`,
    }
  }
  const why = `server returned HTTP status ${status}: ${text}`
  if (status < 500 && !(status === 429 && options.queue.retryOnRateLimit)) return { kind: 'refused', status, why }
  return { kind: 'retry', why, afterMs: retryAfterMs(retryAfter, clock.nowMs()) }
}
