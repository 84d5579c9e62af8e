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
  /** The key of an object, or `bucketItself`. */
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
const errorBodyBytesMax = 4096

/** The key of a request that is about the bucket itself, and not about an object. */
export const bucketItself = ''

/** For messages: the bucket's name, followed by the key of the object if there is one. */
export function displayPath(bucketName: string, key: string): string {
  return key === bucketItself ? bucketName : `${bucketName}/${key}`
}

/** For messages: the bucket's name, followed by its configured prefix, which is '' or ends with a slash. */
export function nameWithPrefix(bucketName: string, prefix: string): string {
  return prefix === '' ? bucketName : `${bucketName}/${prefix.slice(0, -1)}`
}

/** Escapes a key for the path of a URL, and keeps its slashes. */
export function encodeKey(key: string): string {
  return key.split('/').map(encodeURIComponent).join('/')
}

/** The request as the HTTP port takes it. @param query after `?`; '' = none. */
export function toHttpRequest(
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

/** Returns the body of a response. Throws UNAVAILABLE if its length is not that of the requested range. */
export function requireFullRange(body: Uint8Array, range: ByteRange | undefined, path: string): Uint8Array {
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
export function serviceClockAheadMs({ headers }: HttpResponse, clock: Clock): number {
  const serviceTimeMs = Date.parse(headers['date'] ?? '')
  return Number.isFinite(serviceTimeMs) ? serviceTimeMs - clock.nowMs() : 0
}

/** The details of an error response; '' for those that it lacks. */
export function parseErrorBody({ body }: HttpResponse): { code: string; message: string; region: string } {
  const text = new TextDecoder().decode(body.subarray(0, errorBodyBytesMax))
  // Oracle answers in JSON, the others in XML
  const member = (name: string): string => {
    const xmlElement = new RegExp(`<${name}>([^<]*)</${name}>`)
    const jsonMember = new RegExp(`"${name.toLowerCase()}"\\s*:\\s*"([^"]*)"`)
    const [, value = ''] = xmlElement.exec(text) ?? jsonMember.exec(text) ?? []
    return value
  }
  // Azure adds lines with the id and time of the request
  return { code: member('Code'), message: member('Message').split('\n')[0]!, region: member('Region') }
}

/**
 * Waits for the request that completes an upload in parts. If its response was lost, the retry finds no such upload any
 * more: then the object itself shows whether it succeeded.
 */
export async function awaitCompletion(
  completing: Promise<unknown>,
  bucket: Bucket,
  { key, sizeBytes }: BucketObject,
): Promise<void> {
  try {
    await completing
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND')) throw thrown
    for await (const page of bucket.list(key))
      if (page.some((object) => object.key === key && object.sizeBytes === sizeBytes)) return
    throw thrown
  }
}
