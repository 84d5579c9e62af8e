// A small Kubernetes API server on the simulated network: lists in pages, watches with bookmarks, versions that it
// forgets, connections that break.
import { parseSelector } from '../../../src/config/operator/selector-text.ts'
import { selects } from '../../../src/config/operator/selector.ts'
import type { ServedResponse, ServedRequest } from '../../../src/core/ports/simulated/http.ts'

export type KubernetesObject = {
  metadata: {
    name: string
    namespace?: string
    labels?: Readonly<Record<string, string>> | undefined
    resourceVersion?: string
  }
  [field: string]: unknown
}
type Stored = { kind: string; version: number; object: KubernetesObject }
type Event = { version: number; kind: string; namespace: string; line: string; object: KubernetesObject }

export class KubernetesApi {
  readonly #pageMax: number
  /** @param pageMax objects of one answer, however many are asked for. */
  constructor(pageMax = 3) {
    this.#pageMax = pageMax
  }
  readonly requests: ServedRequest[] = []
  /** What the next requests are answered instead. */
  refusal: ServedResponse | null = null
  /** Kinds whose definitions are not installed. */
  readonly unknown = new Set<string>()
  /** What requests for one kind are answered instead, or for `namespace/kind`. */
  readonly refusals = new Map<string, ServedResponse>()
  #version = 100
  #forgotten = 0
  readonly #objects = new Map<string, Stored>()
  #events: Event[] = []
  readonly #watches = new Set<{ wake: () => void; broken: boolean }>()

  get watches(): number {
    return this.#watches.size
  }

  /** `kind` as in the path: pods, services, … */
  put(kind: string, object: KubernetesObject): void {
    const { name, namespace = '' } = object.metadata
    const key = `${kind}/${namespace}/${name}`
    const version = ++this.#version
    const stored = structuredClone(object)
    stored.metadata.resourceVersion = String(version)
    this.#tell(kind, this.#objects.has(key) ? 'MODIFIED' : 'ADDED', stored, version)
    this.#objects.set(key, { kind, version, object: stored })
  }

  remove(kind: string, key: string): void {
    const found = this.#objects.get(`${kind}/${key}`)!
    this.#objects.delete(`${kind}/${key}`)
    const version = ++this.#version
    const object = structuredClone(found.object)
    object.metadata.resourceVersion = String(version)
    this.#tell(kind, 'DELETED', object, version)
  }

  /** Breaks all watches. */
  cut(): void {
    for (const watch of this.#watches) {
      watch.broken = true
      watch.wake()
    }
  }

  /** Forgets all that has happened so far. */
  compact(): void {
    this.#forgotten = ++this.#version
    this.#events = []
  }

  readonly handler = (request: ServedRequest): ServedResponse => {
    this.requests.push(request)
    const patched = /\/namespaces\/([^/]+)\/([a-z]+)\/([^/]+)\/status$/.exec(request.url.pathname)
    if (request.method === 'PATCH' && patched !== null) return this.#apply(patched.slice(1).join('/'), request.body)
    if (this.refusal !== null) return this.refusal
    const match = /^\/(?:api\/v1|apis\/[^/]+\/v1[a-z0-9]*)\/(?:namespaces\/([^/]+)\/)?([a-z]+)$/.exec(
      request.url.pathname,
    )
    if (match === null) return status(404, 'the server could not find the requested resource')
    const [, namespace = '', kind] = match
    if (request.method === 'POST') return this.#create(namespace, kind!, request.body)
    const refused = this.refusals.get(kind!) ?? this.refusals.get(`${namespace}/${kind}`)
    if (refused !== undefined) return refused
    if (this.unknown.has(kind!)) return status(404, 'the server could not find the requested resource')
    const { searchParams } = request.url
    const labels = searchParams.get('labelSelector') ?? ''
    const fields = searchParams.get('fieldSelector') ?? ''
    const selector = parseSelector(labels)
    const wanted = (object: KubernetesObject): boolean =>
      (namespace === '' || object.metadata.namespace === namespace) &&
      (labels === '' || selects(selector, object.metadata.labels ?? {})) &&
      (fields === '' ||
        fields.split(',').every((field) => {
          const [path, value] = field.split('=')
          return (
            path!
              .split('.')
              .reduce<unknown>((at, part) => (at as Record<string, unknown> | undefined)?.[part], object) === value
          )
        }))
    // as a server whose storage cannot do that: clients go on with a list and a watch
    if (searchParams.get('sendInitialEvents') === 'true') {
      const object = {
        kind: 'Status',
        status: 'Failure',
        reason: 'InternalError',
        code: 500,
        message: 'RequestWatchProgress is disabled',
      }
      return json(200, { type: 'ERROR', object })
    }
    if (searchParams.get('watch') === 'true') {
      const from = Number(searchParams.get('resourceVersion'))
      return { status: 200, stream: this.#stream(kind!, from, wanted) }
    }
    const all = [...this.#objects.values()]
      .filter((one) => one.kind === kind && wanted(one.object))
      .map(({ object }) => object)
    const at = Number(searchParams.get('continue') ?? 0)
    const end = at + Math.min(Number(searchParams.get('limit') ?? Infinity), this.#pageMax)
    const metadata = { resourceVersion: String(this.#version), ...(end < all.length && { continue: String(end) }) }
    return json(200, { metadata, items: all.slice(at, end) })
  }

  /** A server-side apply of a status, as if all that is there were of the same manager. */
  #apply(path: string, body: Uint8Array | undefined): ServedResponse {
    const [namespace, kind, name] = path.split('/')
    const stored = this.#objects.get(`${kind}/${namespace}/${name}`)
    if (stored === undefined) return status(404, `${kind} "${name}" not found`)
    const { status: given } = JSON.parse(new TextDecoder().decode(body)) as { status: unknown }
    this.put(kind!, { ...stored.object, status: given })
    return json(200, stored.object)
  }

  #create(namespace: string, kind: string, body: Uint8Array | undefined): ServedResponse {
    const object = JSON.parse(new TextDecoder().decode(body)) as KubernetesObject
    if (this.#objects.has(`${kind}/${namespace}/${object.metadata.name}`))
      return status(409, `${kind} "${object.metadata.name}" already exists`)
    this.put(kind, object)
    return json(201, object)
  }

  /** Objects of a kind, as they are now. */
  all(kind: string): KubernetesObject[] {
    return [...this.#objects.values()].filter((one) => one.kind === kind).map(({ object }) => object)
  }

  #tell(kind: string, type: string, object: KubernetesObject, version: number): void {
    this.#events.push({
      version,
      kind,
      namespace: object.metadata.namespace ?? '',
      object,
      line: `${JSON.stringify({ type, object })}\n`,
    })
    for (const watch of this.#watches) watch.wake()
  }

  async *#stream(
    kind: string,
    from: number,
    wanted: (object: KubernetesObject) => boolean,
  ): AsyncGenerator<Uint8Array> {
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
    if (from < this.#forgotten) {
      const object = {
        kind: 'Status',
        code: 410,
        reason: 'Expired',
        message: `too old resource version: ${from} (${this.#forgotten})`,
      }
      yield bytes(`${JSON.stringify({ type: 'ERROR', object })}\n`)
      return
    }
    const watch = { wake: () => {}, broken: false }
    this.#watches.add(watch)
    try {
      let seen = from
      while (true) {
        if (watch.broken) throw new Error('read: connection reset by peer')
        const news = this.#events.filter(({ version }) => version > seen)
        for (const event of news) {
          seen = event.version
          if (event.kind !== kind || !wanted(event.object)) continue
          const line = bytes(event.line)
          yield line.subarray(0, 7) // as networks do
          yield line.subarray(7)
        }
        if (news.length > 0)
          yield bytes(
            `${JSON.stringify({ type: 'BOOKMARK', object: { metadata: { resourceVersion: String(seen) } } })}\n`,
          )
        else await new Promise<void>((resolve) => (watch.wake = resolve))
      }
    } finally {
      this.#watches.delete(watch)
    }
  }
}

function json(code: number, value: unknown): ServedResponse {
  return {
    status: code,
    headers: { 'Content-Type': 'application/json' },
    body: new TextEncoder().encode(`${JSON.stringify(value)}\n`),
  }
}

export function status(code: number, message: string): ServedResponse {
  return json(code, { kind: 'Status', status: 'Failure', message, code })
}
