// Oracle's object storage on the simulated network, as far as buckets ask for it: the namespace, pages of a list,
// ranges, uploads in parts.
import type { HostHandler, ServedResponse } from '../../../src/core/ports/simulated/http.ts'

const pageObjects = 10

/** @param keyId of the only user: tenancy, user and fingerprint. */
export function ociHost(bucket: string, keyId: string): HostHandler {
  const objects = new Map<string, Uint8Array>()
  const uploads = new Map<string, Uint8Array[]>()
  const json = (value: unknown, status = 200): ServedResponse => ({
    status,
    body: new TextEncoder().encode(JSON.stringify(value)),
  })
  const refuse = (status: number, code: string): ServedResponse => json({ code, message: 'no' }, status)
  return ({ method, url, headers, body = new Uint8Array(0) }) => {
    if (!headers['authorization']?.includes(`keyId="${keyId}"`)) return refuse(401, 'NotAuthenticated')
    if (url.pathname === '/n/') return json('space')
    const [, , space, , named, folder, escaped = ''] = url.pathname.split('/')
    if (space !== 'space' || decodeURIComponent(named!) !== bucket) return refuse(404, 'BucketNotFound')
    const key = decodeURIComponent(escaped)
    const { searchParams: query } = url
    const upload = query.get('uploadId') ?? ''
    if (folder === 'u') {
      if (method === 'PUT') {
        uploads.get(upload)![Number(query.get('uploadPartNum')) - 1] = body.slice()
        return { status: 200, headers: { etag: 'tag' } }
      }
      if (upload !== '') objects.set(key, Uint8Array.from(Buffer.concat(uploads.get(upload)!)))
      else uploads.set(String(uploads.size + 1), [])
      return json({ uploadId: String(uploads.size) })
    }
    if (key === '') {
      const prefix = query.get('prefix') ?? ''
      const start = query.get('start') ?? ''
      const found = [...objects.keys()].filter((one) => one.startsWith(prefix) && one >= start).sort()
      const page = found.slice(0, pageObjects).map((name) => ({ name, size: objects.get(name)!.length }))
      return json({ objects: page, nextStartWith: found[pageObjects] ?? null })
    }
    if (method === 'PUT') {
      objects.set(key, body.slice())
      return { status: 200 }
    }
    const object = objects.get(key)
    if (object === undefined) return refuse(404, 'ObjectNotFound')
    if (method === 'DELETE') return { status: objects.delete(key) ? 204 : 500 }
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(headers['range'] ?? '') ?? []
    return from === undefined
      ? { status: 200, body: object }
      : { status: 206, body: object.slice(Number(from), Number(to) + 1) }
  }
}
