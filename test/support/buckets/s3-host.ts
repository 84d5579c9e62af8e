// S3 on the simulated network, as far as buckets ask for it: signed requests, pages of a list, ranges, uploads in
// parts.
import { md5 } from '../../../src/core/base/digests.ts'
import type { HostHandler, ServedResponse, ServedRequest } from '../../../src/core/ports/simulated/http.ts'

export type S3Host = Readonly<{
  objects: Map<string, Uint8Array>
  handler: HostHandler
  /** Requests so far: `GET key`. */
  requests: string[]
  /** What happens to a request instead of an answer; null: it is answered. */
  faults: { answer: ((request: ServedRequest) => ServedResponse | null) | null; bytesMax: number }
}>

const pageObjects = 10

const xml = (name: string, inner: string): Uint8Array =>
  new TextEncoder().encode(`<?xml version="1.0"?><${name}>${inner}</${name}>`)
const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')

/** @param isInHost the bucket stands before the host of a URL, not in its path. */
export function s3Host(bucket: string, accessKey = 'key', isInHost = false): S3Host {
  const objects = new Map<string, Uint8Array>()
  const parts = new Map<string, Uint8Array[]>()
  const requests: string[] = []
  const faults: S3Host['faults'] = { answer: null, bytesMax: Infinity }
  const refuse = (status: number, code: string): ServedResponse => ({
    status,
    body: xml('Error', `<Code>${code}</Code><Message>no</Message>`),
  })
  const handler: HostHandler = (request) => {
    const { method, url, headers, body = new Uint8Array(0) } = request
    const [, named, ...rest] =
      `${isInHost ? `/${url.hostname.split('.')[0]}` : ''}${decodeURIComponent(url.pathname)}`.split('/')
    const key = rest.join('/')
    requests.push(`${method} ${key}`)
    const fault = faults.answer?.(request) ?? null
    if (fault !== null) return fault
    if (!headers['authorization']?.includes(`Credential=${accessKey}/`)) return refuse(403, 'InvalidAccessKeyId')
    if (named !== bucket) return refuse(404, 'NoSuchBucket')
    const { searchParams: query } = url
    const upload = query.get('uploadId') ?? ''
    if (method === 'GET' && key === '') {
      const prefix = query.get('prefix') ?? ''
      const after = query.get(query.get('list-type') === '2' ? 'continuation-token' : 'marker') ?? ''
      const found = [...objects.keys()].filter((one) => one.startsWith(prefix) && one > after).sort()
      const page = found.slice(0, pageObjects)
      const contents = page.map(
        (one) => `<Contents><Key>${escaped(one)}</Key><Size>${objects.get(one)!.length}</Size></Contents>`,
      )
      const isTruncated = found.length > page.length
      const next =
        isTruncated && query.has('list-type')
          ? `<NextContinuationToken>${escaped(page.at(-1)!)}</NextContinuationToken>`
          : ''
      return {
        status: 200,
        body: xml('ListBucketResult', `<IsTruncated>${isTruncated}</IsTruncated>${next}${contents.join('')}`),
      }
    }
    if (method === 'GET') {
      const object = objects.get(key)
      if (object === undefined) return refuse(404, 'NoSuchKey')
      const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(headers['range'] ?? '') ?? []
      return from === undefined
        ? { status: 200, body: object }
        : { status: 206, body: object.slice(Number(from), Number(to) + 1) }
    }
    if (method === 'POST' && query.has('uploads')) {
      const id = String(parts.size + 1)
      parts.set(id, [])
      return { status: 200, body: xml('InitiateMultipartUploadResult', `<UploadId>${id}</UploadId>`) }
    }
    const sum = headers['content-md5']
    if (sum !== undefined && sum !== Buffer.from(md5(body)).toString('base64')) return refuse(400, 'BadDigest')
    const stored = [...objects.values()].reduce((sum, { length }) => sum + length, 0)
    if (method === 'PUT' && stored + body.length > faults.bytesMax) return refuse(507, 'XMinioStorageFull')
    if (method === 'PUT' && upload !== '') parts.get(upload)![Number(query.get('partNumber')) - 1] = body.slice()
    else if (method === 'PUT') objects.set(key, body.slice())
    else if (method === 'POST') objects.set(key, Uint8Array.from(Buffer.concat(parts.get(upload)!)))
    else objects.delete(key)
    return { status: method === 'DELETE' ? 204 : 200, headers: { etag: '"1"' }, body: xml('Result', '') }
  }
  return { objects, handler, requests, faults }
}
