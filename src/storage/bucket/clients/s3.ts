// A bucket in S3, or in another service with its protocol. Source: docs.aws.amazon.com "Amazon S3 API reference".
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { md5 } from '../../../core/base/digests.ts'
import type { S3Options } from '../../../config/objstore/s3.ts'
import { readXml } from '../../../core/cloud/xml.ts'
import type { HttpRequest, HttpResponse } from '../../../core/ports/http.ts'
import { BucketClient } from './client.ts'
import {
  awaitCompletion,
  parseErrorBody,
  bucketItself,
  displayPath,
  encodeKey,
  nameWithPrefix,
  queryText,
  rangeHeader,
  toHttpRequest,
  requireFullRange,
  type BucketPorts,
  type ObjectRequest,
} from './requests.ts'
import { servedHeaders, type Bucket, type BucketObject, type ByteRange, type UploadSource } from './bucket.ts'
import { withoutPrefix, listPages, parseSize, type Page } from './listing.ts'
import { S3Signer } from './s3-signer.ts'

/** Differences between the services that speak S3's protocol. */
export type S3Dialect = Readonly<{
  /** Name of the bucket in messages: `s3://name`. */
  name: string
  /** The host as it is configured. Stored deletions of series name their bucket by it, so it does not follow `url`. */
  host: string
  /** URL of the bucket, with a slash at its end. It may change when the region is discovered. */
  url: () => string
  client: BucketClient
  /** Longest wait for the answer to an upload. */
  timeoutMs: number
  /** Larger objects are uploaded in parts of this size; 0: never in parts. */
  partBytes: number
  /** Headers of the requests that create an object. */
  putHeaders: Readonly<Record<string, string>>
  /** Headers of all requests that read or write the content of an object. */
  contentHeaders: Readonly<Record<string, string>>
  /** Whether lists are asked for by version 1 of the API: each page begins after a key, not at a token. */
  listsByMarker: boolean
  /** Headers with the checksum of a body, which the service verifies. */
  checksumHeaders: (body: Uint8Array) => Readonly<Record<string, string>>
  /** Signs the request, and makes one attempt. */
  send: (request: HttpRequest) => Promise<HttpResponse>
  /** Tries to remove the cause of an error response. Returns whether to send the request again. */
  recover: (code: string, response: HttpResponse) => boolean | Promise<boolean>
}>

export class S3Bucket implements Bucket {
  readonly name: string
  readonly address: string
  readonly #dialect: S3Dialect
  readonly #prefix: string

  /** @param prefix '' or a path that ends with a slash. */
  constructor(dialect: S3Dialect, prefix: string) {
    this.name = nameWithPrefix(dialect.name, prefix)
    this.address = `${this.name} at ${dialect.host}`
    this.#dialect = dialect
    this.#prefix = prefix
  }

  async *list(prefix: string, signal?: Cancellation): AsyncIterable<readonly BucketObject[]> {
    const { listsByMarker } = this.#dialect
    const query = { ...(!listsByMarker && { 'list-type': '2' }), prefix: this.#prefix + prefix }
    const pages = listPages({
      name: this.name,
      prefix: query.prefix,
      request: (position) =>
        this.#perform('list', { method: 'GET', key: bucketItself, query: { ...query, ...position }, signal }),
      decode: ({ body }) => decodePage(body, listsByMarker),
    })
    for await (const page of pages) yield withoutPrefix(this.#prefix, page)
  }

  async get(key: string, range?: ByteRange, signal?: Cancellation): Promise<Uint8Array> {
    const headers = { ...this.#dialect.contentHeaders, ...rangeHeader(range) }
    const { body } = await this.#perform('read', { method: 'GET', key, headers, bytesMax: range?.length ?? 0, signal })
    return requireFullRange(body, range, `${this.name}/${key}`)
  }

  async put(key: string, source: UploadSource, signal?: Cancellation): Promise<void> {
    const { partBytes, putHeaders, contentHeaders, checksumHeaders, timeoutMs } = this.#dialect
    if (partBytes > 0 && source.sizeBytes > partBytes) return this.#putInParts(key, source, partBytes, signal)
    const body = source.read(0, source.sizeBytes)
    await this.#perform('write', {
      method: 'PUT',
      key,
      headers: { ...putHeaders, ...contentHeaders, ...servedHeaders(source), ...checksumHeaders(body) },
      body,
      signal,
      timeoutMs,
    })
  }

  async remove(key: string): Promise<void> {
    await this.#perform('remove', { method: 'DELETE', key })
  }

  close(): Promise<void> {
    return this.#dialect.client.close()
  }

  async #putInParts(key: string, source: UploadSource, partBytes: number, signal?: Cancellation): Promise<void> {
    const { putHeaders, contentHeaders, checksumHeaders, timeoutMs } = this.#dialect
    const headers = { ...putHeaders, ...contentHeaders }
    const created = await this.#perform('write', { method: 'POST', key, query: { uploads: '' }, headers, signal })
    const uploadId = readXml(created.body, 'InitiateMultipartUploadResult').get('UploadId').text
    try {
      const parts: string[] = []
      for (let offset = 0, partNumber = 1; offset < source.sizeBytes; offset += partBytes, partNumber++) {
        const body = source.read(offset, Math.min(partBytes, source.sizeBytes - offset))
        const query = { partNumber: String(partNumber), uploadId }
        const partHeaders = { ...contentHeaders, ...checksumHeaders(body) }
        const response = await this.#perform('write', {
          method: 'PUT',
          key,
          query,
          headers: partHeaders,
          body,
          signal,
          timeoutMs,
        })
        const tag = response.headers['etag'] ?? ''
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${tag}</ETag></Part>`)
      }
      const body = utf8Bytes(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`)
      const completing = this.#perform('write', {
        method: 'POST',
        key,
        query: { uploadId },
        headers: contentHeaders,
        body,
        signal,
        timeoutMs,
      })
      // If the response was lost, `awaitCompletion` looks whether the object exists
      await awaitCompletion(completing, this, { key, sizeBytes: source.sizeBytes })
    } catch (thrown) {
      // parts of an unfinished upload cost money until the upload is aborted
      await this.#perform('remove', { method: 'DELETE', key, query: { uploadId } }).catch(() => {})
      throw thrown
    }
  }

  /** @param verb for messages: `cannot ‹verb› s3://…`. */
  #perform(verb: string, request: ObjectRequest): Promise<HttpResponse> {
    const what = displayPath(this.name, request.key)
    const { client, recover } = this.#dialect
    return client.run({ verb, what, request, send: () => this.#send(request), recover })
  }

  async #send(request: ObjectRequest): Promise<HttpResponse> {
    const { method, key, headers = {} } = request
    const { url: bucketUrl, send } = this.#dialect
    const url = key === bucketItself ? bucketUrl() : bucketUrl() + encodeKey(this.#prefix + key)
    const response = await send(toHttpRequest(url, queryText(request.query), headers, request))
    // Completing an upload takes long, so S3 sends the status 200 at once, and reports a failure only in the body
    const hasFailed = method === 'POST' && response.status === 200 && parseErrorBody(response).code !== ''
    return hasFailed ? { ...response, status: 500 } : response
  }
}

function decodePage(body: Uint8Array, listsByMarker: boolean): Page<BucketObject> {
  const result = readXml(body, 'ListBucketResult')
  const objects = result.all('Contents').map((entry) => ({
    key: entry.get('Key').text,
    sizeBytes: parseSize(entry.get('Size').text),
    modifiedMs: Date.parse(entry.get('LastModified').text),
  }))

  // 'true' if more pages follow, and '' if the service does not say
  const truncated = result.get('IsTruncated').text.trim().toLowerCase()
  if (truncated === 'false') return { objects, next: null }
  if (truncated !== 'true' && truncated !== '') throw new Error('IsTruncated is neither true nor false')

  const lastKey = objects.at(-1)?.key ?? ''
  const nextPosition = listsByMarker
    ? result.get('NextMarker').text || lastKey
    : result.get('NextContinuationToken').text
  const positionParameter = listsByMarker ? 'marker' : 'continuation-token'
  if (nextPosition !== '') return { objects, next: { [positionParameter]: nextPosition } }

  // If a service does not say whether more follows, only an empty page proves the end
  if (truncated === '') return { objects, next: lastKey === '' ? null : { 'start-after': lastKey } }
  if (listsByMarker) throw new Error('a truncated page has neither objects nor a NextMarker')
  throw new Error(
    'a truncated page has no NextContinuationToken. If the service knows only the older API, set list_objects_version: v1',
  )
}

/** Throws CONFIG_INVALID if the key for SSE-C (encryption with the customer's key) cannot be used. */
export function s3Bucket(options: S3Options & Readonly<{ prefix: string }>, ports: BucketPorts): S3Bucket {
  const contentHeaders = options.customerKeyFile === '' ? {} : customerKeyHeaders(options.customerKeyFile, ports)
  const client = new BucketClient({ ...options, http: { ...options.http, followRedirects: false } }, ports)
  const signer = new S3Signer(options, ports, client)
  const dialect: S3Dialect = {
    ...options,
    host: URL.parse(options.url)?.host ?? '',
    url: () => signer.endpoint.url,
    client,
    contentHeaders,
    checksumHeaders: (body) => (options.checksum === 'md5' ? { 'content-md5': base64(md5(body)) } : {}),
    send: (request) => signer.send(request),
    recover: (code, response) => signer.recover(code, response),
  }
  return new S3Bucket(dialect, options.prefix)
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')

const aes256KeyBytes = 32

function customerKeyHeaders(path: string, { disk }: BucketPorts): Record<string, string> {
  const key = disk.exists(path) ? disk.read(path) : null
  if (key?.length !== aes256KeyBytes) {
    const why = key === null ? 'there is no such file' : `it has ${key.length} bytes, not ${aes256KeyBytes}`
    throw new PromhiveError('CONFIG_INVALID', `cannot use ${path} as the key for SSE-C: ${why}`, { path })
  }
  const name = 'x-amz-server-side-encryption-customer'
  return { [`${name}-algorithm`]: 'AES256', [`${name}-key`]: base64(key), [`${name}-key-md5`]: base64(md5(key)) }
}
