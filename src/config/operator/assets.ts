// Watches "assets": the Secrets and ConfigMaps that resources of prometheus-operator refer to. Each is watched
// separately, so that the service account needs rights only for these.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Collection, RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { Assets, KeyOf } from './resource.ts'

type Values = Readonly<Record<string, string>>
/** `synced`: the API server has answered at least once. `problem`: why it has not. */
type Watched = { readonly collection: Collection<Values>; synced: boolean; problem: string | null }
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
  /** By `secrets/namespace/name`. */
  readonly #watched = new Map<string, Watched>()
  readonly #open: WatchAsset
  readonly #changed: (id: string) => void

  constructor(open: WatchAsset, changed: (id: string) => void) {
    this.#open = open
    this.#changed = changed
  }

  /**
   * Returns the functions with which a resource in the namespace reads Secrets and ConfigMaps.
   * @param used collects the ids of all that they are asked for, to be passed to `keep`.
   */
  of(namespace: string, used: Set<string>): Assets {
    return {
      secret: (of) => this.#value('secrets', namespace, of, used),
      configMap: (of) => this.#value('configmaps', namespace, of, used),
    }
  }

  /** Stops watching all Secrets and ConfigMaps except the `used` ones. */
  keep(used: ReadonlySet<string>): void {
    for (const [id, { collection }] of this.#watched) {
      if (used.has(id)) continue
      collection.stop()
      this.#watched.delete(id)
    }
  }

  #value(kind: 'secrets' | 'configmaps', namespace: string, of: KeyOf | undefined, used: Set<string>): string {
    const { name = '', key = '' } = of ?? {}
    if (name === '' || key === '')
      throw new PromhiveError(
        'CONFIG_INVALID',
        `the name and the key of a ${kind === 'secrets' ? 'Secret' : 'ConfigMap'} are missing`,
      )
    const id = `${kind}/${namespace}/${name}`
    const what = `${kind === 'secrets' ? 'Secret' : 'ConfigMap'} ${namespace}/${name}`
    used.add(id)
    const watched = this.#watched.get(id) ?? this.#watch(id, kind, namespace, name)
    const values = watched.collection.get(`${namespace}/${name}`)
    if (values !== undefined && Object.hasOwn(values, key)) return values[key]!
    if (values !== undefined) throw new PromhiveError('CONFIG_INVALID', `${what} has no key "${key}"`)
    if (watched.problem !== null) throw new PromhiveError('CONFIG_INVALID', `cannot read ${what}: ${watched.problem}`)
    if (watched.synced) throw new PromhiveError('CONFIG_INVALID', `${what} does not exist`)
    throw new NotReadYet(`${what} is being read`)
  }

  #watch(id: string, kind: 'secrets' | 'configmaps', namespace: string, name: string): Watched {
    const notify = (): void => this.#changed(id)
    const watched: Watched = {
      synced: false,
      problem: null,
      collection: this.#open({
        path: `api/v1/namespaces/${encodeURIComponent(namespace)}/${kind}`,
        field: `metadata.name=${name}`,
        read: kind === 'secrets' ? readSecret : ({ data = {} }: RawAsset) => data,
        changed: notify,
        synced() {
          watched.synced = true
          watched.problem = null
          notify()
        },
        failed(why) {
          // known content stays valid while the API server cannot be reached
          if (watched.synced || watched.problem === why) return
          watched.problem = why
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
