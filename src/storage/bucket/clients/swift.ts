// A container in OpenStack's object storage. Source: docs.openstack.org "Object Storage API".
//
// A large object is a manifest that refers to its parts: a static one lists them, and a dynamic one names their prefix.
// The parts are objects as well, below `segments/` or in a container of their own.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { md5 } from '../../../core/base/digests.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { count, list, object, text, type Shape } from '../../../core/base/shape.ts'
import { parseJsonText } from '../../../core/base/text-file.ts'
import type { SwiftOptions } from '../../../config/objstore/oci-swift.ts'
import type { HttpResponse } from '../../../core/ports/http.ts'
import { BucketClient } from './client.ts'
import {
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
import { inParallel } from '../../../core/base/concurrency-limit.ts'
import { withoutPrefix, listPages, type Page } from './listing.ts'
import { swiftLogin, type SwiftLogin } from './swift-login.ts'

const partsFolder = 'segments/'
const pageObjects = 1_000

/** The list of an object's parts is no larger than this. */
const manifestBytesMax = 2 << 20
const sizeRequestsAtOnce = 8

const textOrEmpty: Shape<string> = (value, path) => text(value ?? '', path)
const pageShape = list(
  object({ name: text, bytes: count, hash: textOrEmpty, last_modified: textOrEmpty, slo_etag: textOrEmpty }),
)

/**
 * `version` changes with the content. `isSizeExact`: the listed size is that of the whole object, and not that of its
 * manifest. Only servers that list the right size of a static large object list `slo_etag`.
 */
type Listed = BucketObject & Readonly<{ modifiedMs: number; version: string; isSizeExact: boolean }>

function decodePage({ status, body }: HttpResponse): Page<Listed> {
  const entries = status === 204 ? [] : pageShape(parseJsonText(new TextDecoder().decode(body)), '')
  const objects = entries.map(({ name, bytes, hash, last_modified: time, slo_etag }) => ({
    key: name,
    sizeBytes: bytes,
    // Swift lists times in UTC, without saying so
    modifiedMs: Date.parse(time.replace(/(?<=\d)$/, 'Z')),
    version: `${bytes} ${hash} ${time}`,
    isSizeExact: slo_etag !== '',
  }))
  // servers may have smaller pages than were asked for, so only an empty one is the last
  return { objects, next: objects.length === 0 ? null : { marker: objects.at(-1)!.key } }
}

/** Content-Range ends with the size of the whole object. A server that ignores the range sends the whole body. */
function wholeObjectSize({ headers, body }: HttpResponse): number {
  const [, size] = /\/(\d+)$/.exec(headers['content-range'] ?? '') ?? []
  return Number(size ?? body.length)
}

export class SwiftBucket implements Bucket {
  readonly name: string
  readonly address: string
  readonly #options: SwiftOptions
  readonly #prefix: string
  readonly #ports: BucketPorts
  readonly #client: BucketClient
  readonly #login: SwiftLogin
  /** By key: the real sizes of objects that may be manifests. */
  readonly #cachedSizes = new Map<string, Readonly<{ version: string; sizeBytes: number }>>()
  /** The last token was rejected, so the next request logs in again. */
  #isTokenRejected = false

  constructor(options: SwiftOptions & Readonly<{ prefix: string }>, ports: BucketPorts) {
    this.name = nameWithPrefix(`swift://${options.container}`, options.prefix)
    this.address = `${this.name} at ${URL.parse(options.authUrl)?.host ?? ''}`
    this.#options = options
    this.#prefix = options.prefix
    this.#ports = ports
    this.#client = new BucketClient(options, ports)
    this.#login = swiftLogin(options, ports)
  }

  async *list(prefix: string, signal?: Cancellation): AsyncIterable<readonly BucketObject[]> {
    // The cached sizes of objects that this list does not show are dropped at its end
    const staleKeys = new Set([...this.#cachedSizes.keys()].filter((key) => key.startsWith(prefix)))
    for await (const page of this.#pages(this.#options.container, this.#prefix + prefix, signal)) {
      const wholeObjects = page.filter(({ key }) => !key.startsWith(partsFolder))
      const listed = withoutPrefix(this.#prefix, wholeObjects)
      const sizes = new Map<string, number | null>()
      await inParallel(listed, sizeRequestsAtOnce, async (object) =>
        sizes.set(object.key, await this.#fetchSize(object, signal)),
      )
      for (const { key } of listed) staleKeys.delete(key)

      const existing = listed.filter(({ key }) => sizes.get(key) !== null)
      yield existing.map(({ key, modifiedMs }) => ({ key, sizeBytes: sizes.get(key)!, modifiedMs }))
    }
    for (const key of staleKeys) this.#cachedSizes.delete(key)
  }

  #pages(container: string, prefix: string, signal?: Cancellation): AsyncIterable<readonly Listed[]> {
    const query = { format: 'json', limit: String(pageObjects), prefix }
    return listPages({
      name: this.name,
      prefix,
      request: (position) =>
        this.#perform(
          'list',
          { method: 'GET', key: bucketItself, query: { ...query, ...position }, signal },
          container,
        ),
      decode: decodePage,
    })
  }

  /**
   * Ceph lists a static large object with the size of its manifest, and all servers list a dynamic one as empty.
   * So the size of an object that may be a manifest is requested, once for each version. Descriptions and marks of
   * blocks are never large. Null if the object is gone.
   */
  async #fetchSize(
    { key, sizeBytes: bytes, version, isSizeExact }: Listed,
    signal?: Cancellation,
  ): Promise<number | null> {
    if (bytes > manifestBytesMax || isSizeExact || key.endsWith('.json')) return bytes
    const cached = this.#cachedSizes.get(key)
    if (cached?.version === version) return cached.sizeBytes
    const firstByte = await this.#requestFirstByte(key, signal)
    if (firstByte === 'missing') return null
    const sizeBytes = firstByte === 'empty' ? 0 : wholeObjectSize(firstByte)
    this.#cachedSizes.set(key, { version, sizeBytes })
    return sizeBytes
  }

  /** Requests an object's first byte, to get its headers. An empty object has none, which gives status 416. */
  async #requestFirstByte(key: string, signal?: Cancellation): Promise<HttpResponse | 'missing' | 'empty'> {
    try {
      return await this.#perform('read', { method: 'GET', key, headers: { range: 'bytes=0-0' }, signal })
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND') return 'missing'
      if (thrown instanceof PromhiveError && thrown.detail['status'] === 416) return 'empty'
      throw thrown
    }
  }

  async get(key: string, range?: ByteRange, signal?: Cancellation): Promise<Uint8Array> {
    const { body } = await this.#perform('read', {
      method: 'GET',
      key,
      headers: rangeHeader(range),
      bytesMax: range?.length ?? 0,
      signal,
    })
    return requireFullRange(body, range, `${this.name}/${key}`)
  }

  async put(key: string, source: UploadSource, signal?: Cancellation): Promise<void> {
    const { partBytes, partsContainer: container, isDynamic, timeoutMs } = this.#options
    const write = async (path: string, body: Uint8Array, query = {}): Promise<string> => {
      const etag = md5(body).toHex()
      // The server verifies the etag. A manifest is sent without one, because its etag is not the MD5 of its body
      const isManifest = 'multipart-manifest' in query
      const headers = {
        'content-type': 'application/octet-stream',
        ...servedHeaders(source),
        ...(!isManifest && { etag }),
      }
      await this.#perform('write', { method: 'PUT', key, query, headers, body, signal, timeoutMs }, path)
      return etag
    }

    const path = `${this.#options.container}/${this.#prefix}${key}`
    if (source.sizeBytes <= partBytes) {
      await write(path, source.read(0, source.sizeBytes))
      return
    }

    // A large object: first its parts
    const partsPrefix = `${partsFolder}${this.#prefix}${key}/`
    // parts of an earlier, longer upload would become the end of the object
    if (isDynamic) await this.#removeParts(key, container, partsPrefix)
    const parts: Readonly<{ path: string; etag: string; size_bytes: number }>[] = []
    for (let offset = 0; offset < source.sizeBytes; offset += partBytes) {
      const body = source.read(offset, Math.min(partBytes, source.sizeBytes - offset))
      const part = `${container}/${partsPrefix}${String(parts.length).padStart(8, '0')}`
      const etag = await write(part, body)
      parts.push({ path: `/${part}`, etag, size_bytes: body.length })
    }

    // Then its manifest
    if (isDynamic) {
      const headers = { 'x-object-manifest': encodeKey(`${container}/${partsPrefix}`) }
      await this.#perform('write', { method: 'PUT', key, headers, body: new Uint8Array(0), signal, timeoutMs })
    } else {
      await write(path, utf8Bytes(JSON.stringify(parts)), { 'multipart-manifest': 'put' })
    }
  }

  async remove(key: string): Promise<void> {
    // the headers tell whether the object has parts, which are removed with it
    const firstByte = await this.#requestFirstByte(key)
    const headers = firstByte === 'missing' || firstByte === 'empty' ? {} : firstByte.headers
    const isStatic = headers['x-static-large-object']?.toLowerCase() === 'true'
    await this.#perform('remove', {
      method: 'DELETE',
      key,
      ...(isStatic && { query: { 'multipart-manifest': 'delete' } }),
    })

    // The header of a dynamic large object names its parts as `container/prefix`
    const [container, ...prefixSteps] = decodeURIComponent(headers['x-object-manifest'] ?? '').split('/')
    const partsPrefix = prefixSteps.join('/')
    // Parts are removed only from where Promhive and Thanos put them. Another prefix may also match other objects
    const isUsualPrefix = partsPrefix.startsWith(partsFolder) && prefixSteps.length > 2
    if (isUsualPrefix) await this.#removeParts(key, container!, `${partsPrefix.replace(/\/$/, '')}/`)
  }

  async #removeParts(key: string, container: string, prefix: string): Promise<void> {
    for await (const page of this.#pages(container, prefix))
      for (const part of page) await this.#perform('remove', { method: 'DELETE', key }, `${container}/${part.key}`)
  }

  close(): Promise<void> {
    return this.#client.close()
  }

  /**
   * @param verb for messages: `cannot ‹verb› swift://…`.
   * @param path container and object; default: those of the key.
   */
  #perform(verb: string, request: ObjectRequest, path?: string): Promise<HttpResponse> {
    const { key } = request
    const what = displayPath(this.name, key)
    const { container } = this.#options
    const objectPath = path ?? (key === bucketItself ? container : `${container}/${this.#prefix}${key}`)
    const send = async (): Promise<HttpResponse> => {
      const { url, token } = await this.#login(this.#isTokenRejected)
      this.#isTokenRejected = false
      const headers = { 'user-agent': this.#ports.userAgent, ...request.headers, 'x-auth-token': token }
      return this.#client.request(
        toHttpRequest(`${url}/${encodeKey(objectPath)}`, queryText(request.query), headers, request),
      )
    }
    // A token can be revoked before it expires, so a 401 is retried with a new one
    const recover = (_: string, { status }: HttpResponse): boolean => {
      this.#isTokenRejected = status === 401
      return this.#isTokenRejected
    }
    return this.#client.run({ verb, what, request, send, recover })
  }
}
