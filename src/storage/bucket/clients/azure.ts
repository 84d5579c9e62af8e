// A container in Azure Blob Storage. Source: learn.microsoft.com "Blob service REST API".
import type { Cancellation } from '../../../core/base/cancel.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { md5 } from '../../../core/base/digests.ts'
import type { AzureOptions } from '../../../config/objstore/clouds.ts'
import { azureTokens, type AzureIdentity } from '../../../core/cloud/azure.ts'
import { readXml } from '../../../core/cloud/xml.ts'
import type { HttpResponse } from '../../../core/ports/http.ts'
import { azureSignature } from './azure-signature.ts'
import { BucketClient } from './client.ts'
import {
  serviceClockAheadMs,
  bucketItself,
  displayPath,
  encodeKey,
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
import { withoutPrefix, listPages, parseSize, type Page } from './listing.ts'

const serviceVersion = '2021-12-02'
/** Larger objects are uploaded in parts of this size. Azure calls them blocks; they are not TSDB blocks. */
const blockBytes = 4 << 20
/** A larger difference to Azure's clock is corrected for. Azure refuses signatures whose time is 15 minutes off. */
const toleratedSkewMs = 5 * 60_000

export class AzureBucket implements Bucket {
  readonly name: string
  readonly #options: AzureOptions
  readonly #prefix: string
  readonly #ports: BucketPorts
  readonly #client: BucketClient
  /** Returns the headers with an OAuth token, for requests without an account key or a shared access signature. */
  readonly #tokenHeaders: () => Promise<Record<string, string>>
  /** How far Azure's clock is ahead of this machine's. */
  #aheadMs = 0

  constructor(options: AzureOptions & Readonly<{ prefix: string }>, ports: BucketPorts) {
    this.name = nameWithPrefix(`azure://${options.account}/${options.container}`, options.prefix)
    this.#options = options
    this.#prefix = options.prefix
    this.#ports = ports
    this.#client = new BucketClient(options, ports)
    const authorize = azureTokens(
      identityOf(options),
      `${options.resource}/.default`,
      'https://login.microsoftonline.com',
      ports,
    )
    const logins = loginApi(ports, options.http)
    this.#tokenHeaders = () => authorize(logins)
  }

  async *list(prefix: string, signal?: Cancellation): AsyncIterable<readonly BucketObject[]> {
    const query = { restype: 'container', comp: 'list', prefix: this.#prefix + prefix }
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
    const headers = rangeHeader(range, 'x-ms-range')
    const { body } = await this.#perform('read', { method: 'GET', key, headers, bytesMax: range?.length ?? 0, signal })
    return requireFullRange(body, range, `${this.name}/${key}`)
  }

  async put(key: string, source: UploadSource, signal?: Cancellation): Promise<void> {
    const { timeoutMs } = this.#options
    const write = async (
      body: Uint8Array,
      query: Readonly<Record<string, string>>,
      extraHeaders: Readonly<Record<string, string>> = {},
    ) => {
      const headers = {
        'content-md5': Buffer.from(md5(body)).toString('base64'),
        'content-type': 'application/octet-stream',
        ...extraHeaders,
      }
      await this.#perform('write', { method: 'PUT', key, query, headers, body, signal, timeoutMs })
    }

    if (source.sizeBytes <= blockBytes)
      return write(
        source.read(0, source.sizeBytes),
        {},
        { 'x-ms-blob-type': 'BlockBlob', ...servedHeaders(source, 'x-ms-blob-cache-control') },
      )

    // A failed upload needs no cleanup: after a week, Azure removes blocks that were never committed
    const blockElements: string[] = []
    for (let offset = 0; offset < source.sizeBytes; offset += blockBytes) {
      // The IDs of an object's blocks must have the same length
      const blockNumber = String(blockElements.length).padStart(6, '0')
      const blockid = Buffer.from(blockNumber).toString('base64')
      const body = source.read(offset, Math.min(blockBytes, source.sizeBytes - offset))
      await write(body, { comp: 'block', blockid })
      blockElements.push(`<Latest>${blockid}</Latest>`)
    }
    const blockList = `<?xml version="1.0" encoding="utf-8"?><BlockList>${blockElements.join('')}</BlockList>`
    await write(utf8Bytes(blockList), { comp: 'blocklist' })
  }

  async remove(key: string): Promise<void> {
    await this.#perform('remove', { method: 'DELETE', key, headers: { 'x-ms-delete-snapshots': 'include' } })
  }

  close(): Promise<void> {
    return this.#client.close()
  }

  /** @param verb for messages: `cannot ‹verb› azure://…`. */
  #perform(verb: string, request: ObjectRequest): Promise<HttpResponse> {
    const what = displayPath(this.name, request.key)
    return this.#client.run({
      verb,
      what,
      request,
      send: () => this.#send(request),
      recover: (code, response) => this.#recover(code, response),
    })
  }

  /** Creates a missing container, or corrects the time of signatures. Returns whether to send the request again. */
  async #recover(code: string, response: HttpResponse): Promise<boolean> {
    if (code === 'ContainerNotFound' && this.#options.createsContainer) {
      const { status } = await this.#send({ method: 'PUT', key: bucketItself, query: { restype: 'container' } })
      // 409: the container exists by now
      return status === 201 || status === 409
    }
    if (response.status !== 403 || this.#options.accountKey.isEmpty) return false
    const aheadMs = serviceClockAheadMs(response, this.#ports.clock)
    const isSkewed = Math.abs(aheadMs - this.#aheadMs) > toleratedSkewMs
    if (isSkewed) this.#aheadMs = aheadMs
    return isSkewed
  }

  /** Signs the request, and makes one attempt. */
  async #send(request: ObjectRequest): Promise<HttpResponse> {
    const { method, key, headers, body } = request
    const { url: container, account, accountKey, signedQuery } = this.#options
    const { clock, userAgent } = this.#ports
    const url = key === bucketItself ? container : `${container}/${encodeKey(this.#prefix + key)}`
    const query = [queryText(request.query), signedQuery.reveal()].filter((part) => part !== '').join('&')
    const allHeaders: Record<string, string> = {
      ...headers,
      'user-agent': userAgent,
      'x-ms-date': new Date(clock.nowMs() + this.#aheadMs).toUTCString(),
      'x-ms-version': serviceVersion,
    }

    // Authenticate with the account key, or by the shared access signature in `signedQuery`, or else with a token
    const signed = {
      method,
      url: query === '' ? url : `${url}?${query}`,
      headers: allHeaders,
      bodyBytes: body?.length ?? 0,
    }
    if (!accountKey.isEmpty) allHeaders['authorization'] = azureSignature(signed, account, accountKey.reveal())
    else if (signedQuery.isEmpty) Object.assign(allHeaders, await this.#tokenHeaders())
    return this.#client.request(toHttpRequest(url, query, allHeaders, request))
  }
}

function decodePage(body: Uint8Array): Page<BucketObject> {
  const result = readXml(body, 'EnumerationResults')
  // Both are empty, not missing, if there are no objects or no further pages
  for (const name of ['Blobs', 'NextMarker']) if (!result.get(name).exists) throw new Error(`a page has no <${name}>`)
  const objects = result
    .get('Blobs')
    .all('Blob')
    // accounts with a hierarchical namespace list directories as well
    .filter((blob) => blob.get('Properties', 'ResourceType').text !== 'directory')
    .map((blob) => ({
      key: blob.get('Name').text,
      sizeBytes: parseSize(blob.get('Properties', 'Content-Length').text),
      modifiedMs: Date.parse(blob.get('Properties', 'Last-Modified').text),
    }))
  const marker = result.get('NextMarker').text
  return { objects, next: marker === '' ? null : { marker } }
}

/** Without a secret or a managed identity, `sdk` looks for credentials as Azure's SDK does. */
function identityOf({ tenantId, clientId, clientSecret, machineClientId }: AzureOptions): AzureIdentity {
  if (!clientSecret.isEmpty) return { kind: 'secret', tenantId, clientId, secret: clientSecret.reveal() }
  return machineClientId === '' ? { kind: 'sdk', tenantId: '' } : { kind: 'machine', clientId: machineClientId }
}
