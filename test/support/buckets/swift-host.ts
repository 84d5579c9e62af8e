// OpenStack's object storage on the simulated network, with the services that give tokens, as far as buckets ask for
// them.
import { md5 } from '../../../src/core/base/digests.ts'
import type { HostHandler, ServedResponse } from '../../../src/core/ports/simulated/http.ts'

const token = 'good'
const pageObjects = 10

/**
 * @param host where it is. Objects are by container and name.
 * @param listsManifests as Ceph does: a static large object has the size of its manifest.
 */
export function swiftHost(
  host: string,
  container: string,
  password: string,
  { listsManifests = false } = {},
): { objects: Map<string, Uint8Array>; handler: HostHandler } {
  const objects = new Map<string, Uint8Array>()
  /** Parts of large objects. */
  const manifests = new Map<string, string[]>()
  /** Bodies of large objects, as they were uploaded. */
  const listed = new Map<string, Uint8Array>()
  const prefixes = new Map<string, string>()
  let writes = 0
  const versions = new Map<string, number>()
  const account = `http://${host}/v1/AUTH_me`
  const json = (value: unknown, more: Partial<ServedResponse> = {}): ServedResponse => ({
    status: 200,
    body: new TextEncoder().encode(JSON.stringify(value)),
    ...more,
  })
  const handler: HostHandler = ({ method, url, headers, body = new Uint8Array(0) }) => {
    if (url.pathname === '/v3/auth/tokens') {
      const { auth } = JSON.parse(new TextDecoder().decode(body)) as {
        auth: { identity: { password: { user: { password: string } } } }
      }
      if (auth.identity.password.user.password !== password) return { status: 401 }
      const catalog = [{ type: 'object-store', endpoints: [{ interface: 'public', region: 'one', url: account }] }]
      return json(
        { token: { expires_at: '2100-01-01T00:00:00Z', catalog } },
        { status: 201, headers: { 'x-subject-token': token } },
      )
    }
    if (url.pathname === '/v2.0/tokens') {
      if (JSON.parse(new TextDecoder().decode(body)).auth.passwordCredentials.password !== password)
        return { status: 401 }
      return json({
        access: {
          token: { id: token },
          serviceCatalog: [{ type: 'object-store', endpoints: [{ publicURL: account }] }],
        },
      })
    }
    if (url.pathname === '/auth/v1.0')
      return headers['x-auth-key'] === password
        ? { status: 200, headers: { 'x-storage-url': account, 'x-auth-token': token } }
        : { status: 401 }
    if (headers['x-auth-token'] !== token) return { status: 401 }
    const path = decodeURIComponent(url.pathname.slice('/v1/AUTH_me/'.length))
    const { searchParams: query } = url
    if (path.split('/')[0] !== container) return { status: 404 }
    if (path === container) {
      const prefix = query.get('prefix') ?? ''
      const marker = query.get('marker') ?? ''
      const names = [...objects.keys()]
        .map((key) => key.slice(container.length + 1))
        .filter((name) => name.startsWith(prefix) && name > marker)
      return json(
        names
          .sort()
          .slice(0, pageObjects)
          .map((name) => ({
            name,
            bytes: (listed.get(`${container}/${name}`) ?? objects.get(`${container}/${name}`)!).length,
            last_modified: `${versions.get(`${container}/${name}`)}`,
          })),
      )
    }
    const object = objects.get(path)
    if (method === 'PUT') versions.set(path, ++writes)
    if (method === 'PUT' && headers['x-object-manifest'] !== undefined) {
      const prefix = decodeURIComponent(headers['x-object-manifest'])
      prefixes.set(path, headers['x-object-manifest'])
      listed.set(path, body)
      objects.set(path, Buffer.concat([...objects].filter(([name]) => name.startsWith(prefix)).map(([, part]) => part)))
      return { status: 201 }
    }
    if (method === 'PUT' && query.get('multipart-manifest') === 'put') {
      const parts = (JSON.parse(new TextDecoder().decode(body)) as { path: string }[]).map((part) => part.path.slice(1))
      manifests.set(path, parts)
      if (listsManifests) listed.set(path, body)
      objects.set(path, Uint8Array.from(Buffer.concat(parts.map((part) => objects.get(part)!))))
      return { status: 201 }
    }
    if (method === 'PUT') {
      if (headers['etag'] !== md5(body).toHex()) return { status: 422 }
      objects.set(path, body.slice())
      return { status: 201 }
    }
    if (object === undefined) return { status: 404 }
    if (method === 'DELETE') {
      if (query.get('multipart-manifest') === 'delete') for (const part of manifests.get(path)!) objects.delete(part)
      objects.delete(path)
      return { status: 204 }
    }
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(headers['range'] ?? '') ?? []
    const large = {
      headers: manifests.has(path)
        ? { 'x-static-large-object': 'True' }
        : prefixes.has(path)
          ? { 'x-object-manifest': prefixes.get(path)! }
          : {},
    }
    if (from === undefined) return { status: 200, body: object, ...large }
    return object.length === 0
      ? { status: 416 }
      : {
          status: 206,
          body: object.slice(Number(from), Number(to) + 1),
          headers: { ...large.headers, 'content-range': `bytes ${from}-${to}/${object.length}` },
        }
  }
  return { objects, handler }
}
