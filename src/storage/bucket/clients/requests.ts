// The parts of requests and responses that all kinds of object storage share. client.ts sends them.
import { Cancel, type Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { Api } from '../../../core/cloud/api.ts'
import type { LoginPorts } from '../../../core/cloud/login-ports.ts'
import type { HttpClientOptions } from '../../../core/model/http-options.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Http, HttpResponse, HttpRequest } from '../../../core/ports/http.ts'
import type { Bucket, BucketObject, ByteRange } from './bucket.ts'

/** A request to the service that has the bucket. */
export type ObjectRequest = Readonly<{
  method: HttpRequest['method']
  /** '' = the bucket itself. */
  key: string
  query?: Readonly<Record<string, string>>
  headers?: Readonly<Record<string, string>>
  body?: Uint8Array
  /** The expected size of the response, which raises the limit `responseBytesMax`. */
  bytesMax?: number
  signal?: Cancellation | undefined
  timeoutMs?: number
}>

export type BucketPorts = LoginPorts & Readonly<{ http: Http; userAgent: string; logger?: Logger }>

/** Longest wait for a part of an object: a query waits for it, and a quick error is better than a late one. */
export const readTimeoutMs = 15_000
/** Largest response, except for objects whose size is known. */
export const responseBytesMax = 16 << 20
const loginTimeoutMs = 10_000

/** The request as the HTTP port takes it. @param query after `?`; '' = none. */
export function requestTo(
  url: string,
  query: string,
  headers: Readonly<Record<string, string>>,
  { method, body, bytesMax = 0, signal, timeoutMs = readTimeoutMs }: ObjectRequest,
): HttpRequest {
  return {
    method,
    url: query === '' ? url : `${url}?${query}`,
    headers,
    ...(body !== undefined && { body }),
    timeoutMs,
    bodyBytesMax: Math.max(bytesMax, responseBytesMax),
    compression: false,
    // each of these requests may be repeated safely: a repeated one creates the same object again
    repeatable: true,
    signal,
  }
}

/** With spaces as %20, which all signatures expect. */
export function queryText(query: Readonly<Record<string, string>> = {}): string {
  return new URLSearchParams(query).toString().replaceAll('+', '%20')
}

/** The part of an object that was asked for. Throws UNAVAILABLE if another length has come. */
export function wholePart(body: Uint8Array, range: ByteRange | undefined, path: string): Uint8Array {
  if (range === undefined || body.length === range.length) return body
  throw new PromhiveError(
    'UNAVAILABLE',
    `cannot read ${path}: ${range.length} bytes requested, ${body.length} received`,
  )
}

/** The header that asks for a part of an object. */
export function rangeHeader(range: ByteRange | undefined, name = 'range'): Record<string, string> {
  return range === undefined ? {} : { [name]: `bytes=${range.offset}-${range.offset + range.length - 1}` }
}

/** Client for the services that issue credentials. */
export function loginApi({ http, clock, userAgent }: BucketPorts, options: HttpClientOptions): Api {
  return new Api(http.client(options), clock, loginTimeoutMs, userAgent, new Cancel())
}

/** How far the clock of a service is ahead of this machine's: services refuse signatures that are minutes off. */
export function aheadMsOf({ headers }: HttpResponse, clock: Clock): number {
  const theirs = Date.parse(headers['date'] ?? '')
  return Number.isFinite(theirs) ? theirs - clock.nowMs() : 0
}

/** The details of an error response; '' for those that it lacks. */
export function errorIn({ body }: HttpResponse): { code: string; message: string; region: string } {
  const text = new TextDecoder().decode(body.subarray(0, 4096))
  // Oracle answers in JSON, the others in XML
  const member = (name: string): string =>
    (new RegExp(`<${name}>([^<]*)</${name}>`).exec(text) ??
      new RegExp(`"${name.toLowerCase()}"\\s*:\\s*"([^"]*)"`).exec(text))?.[1] ?? ''
  // Azure adds lines with the id and time of the request
  return { code: member('Code'), message: member('Message').split('\n')[0]!, region: member('Region') }
}

/**
 * Waits for the request that completes an upload in parts. If its response was lost, the retry finds no such upload any
 * more: then the object itself shows whether it succeeded.
 */
export async function completed(
  completing: Promise<unknown>,
  bucket: Bucket,
  { key, sizeBytes }: BucketObject,
): Promise<void> {
  try {
    await completing
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND')) throw thrown
    for await (const page of bucket.list(key))
      if (page.some((one) => one.key === key && one.sizeBytes === sizeBytes)) return
    throw thrown
  }
}
