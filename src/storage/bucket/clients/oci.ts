// A bucket in Oracle's cloud. Source: docs.oracle.com "Object Storage Service API".
import type { Cancellation } from '../../../core/base/cancel.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { md5 } from '../../../core/base/digests.ts'
import { Secret } from '../../../core/base/secret.ts'
import { count, list, object, text, type Shape } from '../../../core/base/shape.ts'
import { decodeText, parseJsonText } from '../../../core/base/text-file.ts'
import type { OciOptions } from '../../../config/objstore/oci-swift.ts'
import { OciLogin, type OciIdentity } from '../../../core/cloud/oci.ts'
import { ociUrl } from '../../../core/cloud/oci-regions.ts'
import type { Api } from '../../../core/cloud/api.ts'
import type { HttpResponse } from '../../../core/ports/http.ts'
import { BucketClient } from './client.ts'
import {
  serviceClockAheadMs,
  awaitCompletion,
  bucketItself,
  displayPath,
  loginApi,
  nameWithPrefix,
  queryText,
  rangeHeader,
  toHttpRequest,
  requireFullRange,
  type BucketPorts,
  type ObjectRequest,
} from './requests.ts'
import { servedHeaders, type Bucket, type BucketObject, type ByteRange, type UploadSource } from './bucket.ts'
import { withoutPrefix, listPages, type Page } from './listing.ts'

/** A larger difference to Oracle's clock is corrected for. Oracle refuses signatures whose time is five minutes off. */
const toleratedSkewMs = 2 * 60_000

/** The segments of the API's paths under which objects and unfinished uploads lie. */
const folders = { objects: 'o', uploads: 'u' } as const
type Folder = keyof typeof folders

const parseJsonBody = (body: Uint8Array): unknown => parseJsonText(new TextDecoder().decode(body))

const textOrEmpty: Shape<string> = (value, path) => text(value ?? '', path)
const pageShape = object({
  objects: list(object({ name: text, size: count, timeModified: textOrEmpty })),
  nextStartWith: textOrEmpty,
})

function decodePage(body: Uint8Array): Page<BucketObject> {
  const { objects, nextStartWith: start } = pageShape(parseJsonBody(body), '')
  return {
    objects: objects.map(({ name, size, timeModified }) => ({
      key: name,
      sizeBytes: size,
      modifiedMs: Date.parse(timeModified),
    })),
    next: start === '' ? null : { start },
  }
}

export class OciBucket implements Bucket {
  readonly name: string
  readonly #options: OciOptions
  readonly #prefix: string
  readonly #ports: BucketPorts
  readonly #client: BucketClient
  readonly #login: OciLogin
  /** The HTTP client for the services that issue credentials. */
  readonly #logins: Api
  /** '' if none is configured; the login then finds it out. */
  readonly #region: string
  /** URL of the bucket, without a slash at its end; null: not known yet. */
  #url: string | null = null

  /** Throws as reading the profile of Oracle's tools does. */
  constructor(options: OciOptions & Readonly<{ prefix: string }>, ports: BucketPorts) {
    this.name = nameWithPrefix(`oci://${options.bucket}`, options.prefix)
    this.#options = options
    this.#prefix = options.prefix
    this.#ports = ports
    this.#client = new BucketClient(options, ports)
    this.#logins = loginApi(ports, options.http)
    const { identity, region } = resolveIdentity(options, ports)
    this.#login = new OciLogin(identity, ports)
    this.#region = region
  }

  async *list(prefix: string, signal?: Cancellation): AsyncIterable<readonly BucketObject[]> {
    const query = { prefix: this.#prefix + prefix, fields: 'name,size,timeModified', limit: '1000' }
    const pages = listPages({
      name: this.name,
      prefix: query.prefix,
      request: (position) =>
        this.#perform('list', { method: 'GET', key: bucketItself, query: { ...query, ...position }, signal }),
      decode: ({ body }) => decodePage(body),
    })
    for await (const page of pages) yield withoutPrefix(this.#prefix, page)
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
    const { partBytes, timeoutMs } = this.#options
    const write = (
      body: Uint8Array,
      query: Readonly<Record<string, string>>,
      folder?: Folder,
    ): Promise<HttpResponse> => {
      const headers = {
        'content-md5': Buffer.from(md5(body)).toString('base64'),
        'content-type': 'application/octet-stream',
        ...servedHeaders(source),
      }
      return this.#perform('write', { method: 'PUT', key, query, headers, body, signal, timeoutMs }, folder)
    }

    if (source.sizeBytes <= partBytes) {
      await write(source.read(0, source.sizeBytes), {})
      return
    }

    // A larger object is uploaded in parts, which are then committed
    const object = this.#prefix + key
    const { uploadId } = await this.#json<Readonly<{ uploadId: string }>>(
      'write',
      { method: 'POST', key: bucketItself, body: utf8Bytes(JSON.stringify({ object })), signal },
      'uploads',
    )
    try {
      const partsToCommit: Readonly<{ partNum: number; etag: string }>[] = []
      for (let offset = 0, partNum = 1; offset < source.sizeBytes; offset += partBytes, partNum++) {
        const body = source.read(offset, Math.min(partBytes, source.sizeBytes - offset))
        const { headers } = await write(body, { uploadId, uploadPartNum: String(partNum) }, 'uploads')
        partsToCommit.push({ partNum, etag: headers['etag'] ?? '' })
      }
      const body = utf8Bytes(JSON.stringify({ partsToCommit }))
      const committing = this.#perform(
        'write',
        { method: 'POST', key, query: { uploadId }, body, signal, timeoutMs },
        'uploads',
      )
      // If the response was lost, `awaitCompletion` looks whether the object exists
      await awaitCompletion(committing, this, { key, sizeBytes: source.sizeBytes })
    } catch (thrown) {
      // parts of an unfinished upload cost money until the upload is aborted
      await this.#perform('remove', { method: 'DELETE', key, query: { uploadId } }, 'uploads').catch(() => {})
      throw thrown
    }
  }

  async remove(key: string): Promise<void> {
    await this.#perform('remove', { method: 'DELETE', key })
  }

  close(): Promise<void> {
    return this.#client.close()
  }

  async #json<T>(verb: string, request: ObjectRequest, folder: Folder): Promise<T> {
    const { body } = await this.#perform(verb, request, folder)
    return parseJsonBody(body) as T
  }

  /** @param verb for messages: `cannot ‹verb› oci://…`. */
  async #perform(verb: string, request: ObjectRequest, folder: Folder = 'objects'): Promise<HttpResponse> {
    const object = request.key === bucketItself ? '' : `/${encodeURIComponent(this.#prefix + request.key)}`
    const url = `${await this.#bucketUrl()}/${folders[folder]}${object}`
    const what = displayPath(this.name, request.key)
    return this.#client.run({
      verb,
      what,
      request,
      send: () => this.#send(url, request),
      recover: (_, response) => this.#recover(response),
    })
  }

  async #send(url: string, request: ObjectRequest): Promise<HttpResponse> {
    const { method, headers, body } = request
    const query = queryText(request.query)
    const signed = await this.#login.headers(
      this.#logins,
      method,
      query === '' ? url : `${url}?${query}`,
      method === 'POST' ? body : undefined,
    )
    const allHeaders = { 'user-agent': this.#ports.userAgent, accept: '*/*', ...headers, ...signed }
    return this.#client.request(toHttpRequest(url, query, allHeaders, request))
  }

  /** Buckets are in the namespace of their tenancy, which the service reports. */
  async #bucketUrl(): Promise<string> {
    if (this.#url === null) {
      const region = this.#region || (await this.#login.region(this.#logins))
      const service = `${ociUrl('objectstorage', region, this.#ports.environment)}/n`
      const request = { method: 'GET', key: bucketItself } as const
      const send = (): Promise<HttpResponse> => this.#send(`${service}/`, request)
      const { body } = await this.#client.run({
        verb: 'find',
        what: this.name,
        request,
        send,
        recover: (_, response) => this.#recover(response),
      })
      const namespace = parseJsonBody(body) as string
      this.#url = `${service}/${encodeURIComponent(namespace)}/b/${encodeURIComponent(this.#options.bucket)}`
    }
    return this.#url
  }

  /** After a 401, forgets the login and corrects the time of signatures. Returns whether to send the request again. */
  #recover(response: HttpResponse): boolean {
    if (response.status !== 401) return false
    this.#login.forget()
    const aheadMs = serviceClockAheadMs(response, this.#ports.clock)
    if (Math.abs(aheadMs - this.#login.aheadMs) > toleratedSkewMs) this.#login.aheadMs = aheadMs
    return true
  }
}

function resolveIdentity(options: OciOptions, ports: BucketPorts): Readonly<{ identity: OciIdentity; region: string }> {
  const { provider, tenancy, user, fingerprint, key, passphrase, region } = options
  const files = { keyFile: '', keyPassphraseFile: '' }
  if (provider === 'default') return readDefaultProfile(ports, region)
  const auth = provider === 'raw' ? 'api_key' : 'instance_principal'
  return { identity: { auth, tenancy, user, fingerprint, key, keyPassphrase: passphrase, ...files }, region }
}

/** The lines `[section]` and `name = value` of an INI file. */
const sectionLine = /^\s*\[(.+)\]\s*$/
const settingLine = /^\s*([a-z_]+)\s*=\s*(.*?)\s*$/

/** The profile DEFAULT of ~/.oci/config, which Oracle's own tools use. */
function readDefaultProfile(
  { disk, environment }: BucketPorts,
  region: string,
): Readonly<{ identity: OciIdentity; region: string }> {
  const home = environment['HOME'] ?? ''
  const path = environment['OCI_CONFIG_FILE'] || `${home}/.oci/config`
  const settings = new Map<string, string>()
  let section = 'DEFAULT'
  for (const line of decodeText(disk.read(path)).split(/\r?\n/)) {
    const [, newSection] = sectionLine.exec(line) ?? []
    section = newSection ?? section
    const [, name, value] = settingLine.exec(line) ?? []
    if (section === 'DEFAULT' && name !== undefined) settings.set(name, value!)
  }

  const setting = (name: string): string => settings.get(name) ?? ''
  for (const name of ['tenancy', 'user', 'fingerprint', 'key_file'])
    if (setting(name) === '')
      throw new PromhiveError('CONFIG_INVALID', `cannot use the profile DEFAULT of ${path}: it has no ${name}`, {
        path,
      })
  return {
    identity: {
      auth: 'api_key',
      tenancy: setting('tenancy'),
      user: setting('user'),
      fingerprint: setting('fingerprint'),
      keyFile: setting('key_file').replace(/^~/, home),
      keyPassphrase: new Secret(setting('pass_phrase')),
      keyPassphraseFile: '',
    },
    region: region || setting('region'),
  }
}
