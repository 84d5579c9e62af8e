// Watches "assets": the Secrets and ConfigMaps that resources of prometheus-operator refer to. Each is watched
// separately, so that the service account needs rights only for these.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Collection, RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { Assets, KeyReference } from './resource.ts'

type Values = Readonly<Record<string, string>>
type AssetKind = 'secrets' | 'configmaps'
type Watched = {
  /** An up-to-date copy of the one object, under the key `namespace/name`. */
  readonly collection: Collection<Values>
  /** Whether the API server has answered at least once. */
  isSynced: boolean
  /** Why the API server has not answered yet; null if no request has failed. */
  problem: string | null
}
type RawAsset = RawObject & Readonly<{ data?: Values }>

/** Thrown while a Secret or ConfigMap is still being read, which is no mistake in the resource. */
export class NotReadYet extends Error {}

/** Creates a watch of the objects at the API's `path` that match the field selector `field`. */
export type WatchAsset = (options: {
  path: string
  field: string
  read: (raw: RawObject) => Values
  changed: () => void
  synced: () => void
  failed: (why: string) => void
}) => Collection<Values>

export class AssetWatches {
  /** By id, such as `secrets/namespace/name`. */
  readonly #watched = new Map<string, Watched>()
  readonly #createWatch: WatchAsset
  readonly #onChange: (id: string) => void

  constructor(createWatch: WatchAsset, onChange: (id: string) => void) {
    this.#createWatch = createWatch
    this.#onChange = onChange
  }

  /**
   * Returns the functions with which a resource in the namespace reads Secrets and ConfigMaps.
   * @param usedIds gets the id of each asset that these functions are asked for, to be passed to `stopAllExcept`.
   */
  readerFor(namespace: string, usedIds: Set<string>): Assets {
    return {
      secret: (reference) => this.#readValue('secrets', namespace, reference, usedIds),
      configMap: (reference) => this.#readValue('configmaps', namespace, reference, usedIds),
    }
  }

  stopAllExcept(usedIds: ReadonlySet<string>): void {
    for (const [id, { collection }] of this.#watched) {
      if (usedIds.has(id)) continue
      collection.stop()
      this.#watched.delete(id)
    }
  }

  /** Starts a watch at the first call for an asset, and throws `NotReadYet` until the API server has answered. */
  #readValue(kind: AssetKind, namespace: string, reference: KeyReference | undefined, usedIds: Set<string>): string {
    const { name = '', key = '' } = reference ?? {}
    const kindName = kind === 'secrets' ? 'Secret' : 'ConfigMap'
    if (name === '' || key === '')
      throw new PromhiveError('CONFIG_INVALID', `the name and the key of a ${kindName} are missing`)

    const id = `${kind}/${namespace}/${name}`
    const description = `${kindName} ${namespace}/${name}`
    usedIds.add(id)
    const watched = this.#watched.get(id) ?? this.#watch(id, kind, namespace, name)
    const values = watched.collection.get(`${namespace}/${name}`)

    if (values !== undefined && Object.hasOwn(values, key)) return values[key]!
    if (values !== undefined) throw new PromhiveError('CONFIG_INVALID', `${description} has no key "${key}"`)
    if (watched.problem !== null)
      throw new PromhiveError('CONFIG_INVALID', `cannot read ${description}: ${watched.problem}`)
    if (watched.isSynced) throw new PromhiveError('CONFIG_INVALID', `${description} does not exist`)
    throw new NotReadYet(`${description} is being read`)
  }

  #watch(id: string, kind: AssetKind, namespace: string, name: string): Watched {
    const notify = (): void => this.#onChange(id)
    const watched: Watched = {
      isSynced: false,
      problem: null,
      collection: this.#createWatch({
        path: `api/v1/namespaces/${encodeURIComponent(namespace)}/${kind}`,
        field: `metadata.name=${name}`,
        read: kind === 'secrets' ? readSecret : ({ data = {} }: RawAsset) => data,
        changed: notify,
        synced() {
          watched.isSynced = true
          watched.problem = null
          notify()
        },
        failed(problem) {
          // Content that has been read stays valid while the API server cannot be reached
          if (watched.isSynced || watched.problem === problem) return
          watched.problem = problem
          notify()
        },
      }),
    }
    this.#watched.set(id, watched)
    watched.collection.start()
    return watched
  }
}

function readSecret({ data = {} }: RawAsset): Values {
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]))
}
