// Watches that several jobs share: if two jobs need the same objects of one API server, these are listed, watched and
// stored once. A collection (collection.ts) is the watched copy of such objects.
import type { Access } from './access.ts'
import { Collection, type Change, type CollectionOptions } from './collection.ts'
import { LoginClient, type LoginPorts } from './login.ts'
import { countedClient, type KubernetesMetrics } from './metrics.ts'
import type { HttpClient } from '../../../core/ports/http.ts'

/** The callbacks of one job, which are those of `CollectionOptions`. */
type Listener<T> = Readonly<{
  changed: CollectionOptions<T>['changed']
  synced: () => void
  failed: (why: string) => void
  recovered: () => void
}>
/** What a job wants to watch. `access` is the server and credentials, and `path` is for example `api/v1/pods`. */
type WatchRequest<T> = Readonly<{ access: Access; path: string }> &
  Pick<CollectionOptions<T>, 'selector' | 'metadataOnly' | 'read' | 'clock' | 'log' | 'userAgent'>

/** A job's access to a shared watch. */
export interface Watch<T> {
  get(key: string): T | undefined
  keysIn(namespace: string): string[]
  /** Reports all objects that are already known, then changes. */
  start(): void
  stop(): void
}

type SharedWatch = {
  readonly collection: Collection<unknown>
  readonly listeners: Set<Listener<unknown>>
  /** Whether the collection has been started, which the first job to start does. */
  isStarted: boolean
  /** Whether the first list of all objects is complete. */
  isSynced: boolean
  /** Description of the current problem; null if there is none. */
  failure: string | null
  /** The number of `watch` calls whose result has not been stopped. At 0, the collection stops. */
  users: number
}

export class SharedWatches {
  readonly #ports: LoginPorts
  readonly #clients = new Map<string, { client: HttpClient; users: number }>()
  readonly #watches = new Map<string, SharedWatch>()

  readonly #metrics: KubernetesMetrics | null

  /** @param metrics about the requests of all clients; null for none. */
  constructor(ports: LoginPorts, metrics: KubernetesMetrics | null = null) {
    this.#ports = ports
    this.#metrics = metrics
  }

  /** `request.read` must be the same function for the same path, because its results are shared. */
  watch<T>(request: WatchRequest<T>, listener: Listener<T>): Watch<T> {
    const { access, path, selector, metadataOnly } = request
    const id = JSON.stringify([access, path, selector, metadataOnly])
    const shared = this.#watches.get(id) ?? this.#open(id, request as WatchRequest<unknown>)
    const { listeners } = shared
    const collection = shared.collection as Collection<T>
    shared.users++
    return {
      get: (key) => collection.get(key),
      keysIn: (namespace) => collection.keysIn(namespace),
      start() {
        listeners.add(listener as Listener<unknown>)
        if (!shared.isStarted) collection.start()
        shared.isStarted = true
        for (const [key, value] of collection.entries()) listener.changed('add', key, undefined, value)
        if (shared.isSynced) listener.synced()
        if (shared.failure !== null) listener.failed(shared.failure)
      },
      stop: () => {
        listeners.delete(listener as Listener<unknown>)
        shared.users--
        if (shared.users > 0) return
        collection.stop()
        this.#watches.delete(id)
        this.release(access)
      },
    }
  }

  #open(id: string, { access, path, ...options }: WatchRequest<unknown>): SharedWatch {
    const listeners = new Set<Listener<unknown>>()
    const shared: SharedWatch = {
      listeners,
      isStarted: false,
      isSynced: false,
      failure: null,
      users: 0,
      collection: new Collection({
        ...options,
        client: this.client(access),
        url: `${access.server}/${path}`,
        changed(change: Change, key, before, now) {
          for (const listener of listeners) listener.changed(change, key, before, now)
        },
        synced() {
          shared.isSynced = true
          for (const listener of listeners) listener.synced()
        },
        failed(reason) {
          shared.failure = reason
          for (const listener of listeners) listener.failed(reason)
        },
        recovered() {
          shared.failure = null
          for (const listener of listeners) listener.recovered()
        },
      }),
    }
    this.#watches.set(id, shared)
    return shared
  }

  /** The client that all requests with these credentials to this server share. The caller must release it. */
  client(access: Access): HttpClient {
    const id = JSON.stringify(access)
    let entry = this.#clients.get(id)
    if (entry === undefined) {
      const client = createClient(access, this.#ports)
      entry = {
        client: this.#metrics === null ? client : countedClient(client, this.#ports.clock, this.#metrics),
        users: 0,
      }
      this.#clients.set(id, entry)
    }
    entry.users++
    return entry.client
  }

  release(access: Access): void {
    const id = JSON.stringify(access)
    const entry = this.#clients.get(id)!
    entry.users--
    if (entry.users > 0) return
    this.#clients.delete(id)
    void entry.client.close()
  }
}

function createClient({ http, login }: Access, ports: LoginPorts): HttpClient {
  return login === null ? ports.http.client(http) : new LoginClient(login, http, ports)
}
