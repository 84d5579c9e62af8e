// Dashboards in ConfigMaps, which other charts provide for the sidecar of Grafana's chart.
// They are found by the same label, and their folder by the same annotation.
import type { Access } from '../../ingest/discovery/kubernetes/access.ts'
import { Collection, type RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { compareText } from '../../core/model/labels.ts'
import { apiServerAccess, namespacePath, namespacesToWatch } from './api-server.ts'

const bytesMaxDefault = 64 * 2 ** 20
/** Begins the path of each listed file. */
const pathPrefix = 'ConfigMap '

export type DashboardMapOptions = Readonly<{
  /** Label selector as in `kubectl --selector`: `grafana_dashboard`, or `grafana_dashboard=1`. */
  selector: string
  /** Namespaces to watch; empty = all. */
  namespaces: readonly string[]
  /** '' to use the service account of the pod that the program runs in. */
  kubeconfigFile: string
}>
/**
 * One ConfigMap. `version` is a counter of this process, and changes whenever the ConfigMap is read anew.
 */
type DashboardMap = Readonly<{
  folder: string
  createdAt: string
  version: number
  files: Readonly<Record<string, string>>
  bytes: number
  /** False if all ConfigMaps together would be too large. The texts in `files` are then dropped, and count no bytes. */
  fitsLimit: boolean
}>
type ListedFile = Readonly<{
  path: string
  namespace: string
  folder: string
  sizeBytes: number
  version: string
  problem?: string
}>
type RawConfigMap = RawObject &
  Readonly<{ metadata?: Readonly<{ creationTimestamp?: string }>; data?: Readonly<Record<string, string>> }>

export class DashboardMaps {
  /** Names this source of dashboards in messages. */
  readonly name = '--kubernetes.dashboards'
  readonly #access: Access
  readonly #ports: Omit<DiscoveryPorts, 'trouble'>
  readonly #collections: readonly Collection<DashboardMap>[]
  /** Why ConfigMaps cannot be read, by namespace. */
  readonly #problems = new Map<string, string>()
  readonly #bytesMax: number
  #lastVersion = 0
  #totalBytes = 0

  /** @param bytesMax limit for all ConfigMaps together, so that nobody can fill the memory by writing ConfigMaps. */
  constructor(
    { selector, namespaces, kubeconfigFile }: DashboardMapOptions,
    ports: Omit<DiscoveryPorts, 'trouble'>,
    bytesMax: number = bytesMaxDefault,
  ) {
    this.#ports = ports
    this.#bytesMax = bytesMax
    this.#access = apiServerAccess(kubeconfigFile, ports)
    const { clock, log, userAgent } = ports
    const client = ports.kubernetes.client(this.#access)

    // A `Collection` watches the API server, and keeps a copy of each ConfigMap under the key `namespace/name`
    this.#collections = namespacesToWatch(namespaces).map((namespace) => {
      return new Collection<DashboardMap>({
        client,
        clock,
        log,
        userAgent,
        url: `${this.#access.server}/api/v1/${namespacePath(namespace)}configmaps`,
        selector: { label: selector, field: '' },
        metadataOnly: false,
        read: (raw) => this.#toDashboardMap(raw),
        changed: (_change, _key, previous, current) => {
          this.#totalBytes += (current?.bytes ?? 0) - (previous?.bytes ?? 0)
        },
        synced: () => void this.#problems.delete(namespace),
        recovered: () => void this.#problems.delete(namespace),
        failed: (problem) => void this.#problems.set(namespace, problem),
      })
    })
  }

  start(): void {
    for (const collection of this.#collections) collection.start()
  }

  stop(): void {
    for (const collection of this.#collections) collection.stop()
    this.#ports.kubernetes.release(this.#access)
  }

  /**
   * One file for each key: `ConfigMap shop/dashboards/orders.json`.
   * Throws if no ConfigMaps are known because the API server does not respond.
   */
  list(): readonly ListedFile[] {
    const [problem] = this.#problems.values()
    const maps = this.#collections.flatMap((collection) => [...collection.entries()])
    if (problem !== undefined && maps.length === 0) throw new Error(problem)

    // Oldest first: if several dashboards have the same uid, the oldest keeps it, on all nodes and after a restart
    maps.sort(([keyA, a], [keyB, b]) => compareText(a.createdAt, b.createdAt) || compareText(keyA, keyB))
    return maps.flatMap(([key, { folder, version, files, fitsLimit }]) =>
      Object.entries(files).map(([name, text]) => ({
        path: `${pathPrefix}${key}/${name}`,
        namespace: key.slice(0, key.indexOf('/')),
        folder,
        sizeBytes: text.length,
        version: String(version),
        ...(!fitsLimit && { problem: `ConfigMaps with dashboards have more than ${this.#bytesMax} bytes together` }),
      })),
    )
  }

  /** The text of a file, by the path that `list` gave it. Null if there is no such file. */
  read(path: string): string | null {
    const [, key = '', name = ''] = /^ConfigMap ([^/]+\/[^/]+)\/(.+)$/.exec(path) ?? []
    const files = this.#findMap(key)?.files ?? {}
    return Object.hasOwn(files, name) ? files[name]! : null
  }

  #findMap(key: string): DashboardMap | undefined {
    return this.#collections.map((collection) => collection.get(key)).find((map) => map !== undefined)
  }

  #toDashboardMap({ metadata, data = {} }: RawConfigMap): DashboardMap {
    const files = Object.fromEntries(Object.entries(data).filter(([name]) => /\.json$/i.test(name)))
    const bytes = Object.values(files).reduce((sum, text) => sum + text.length, 0)
    const replaced = this.#findMap(`${metadata?.namespace}/${metadata?.name}`)
    const otherMapsBytes = this.#totalBytes - (replaced?.bytes ?? 0)
    const fitsLimit = otherMapsBytes + bytes <= this.#bytesMax
    this.#lastVersion++
    return {
      folder: metadata?.annotations?.['grafana_folder'] ?? '',
      createdAt: metadata?.creationTimestamp ?? '',
      version: this.#lastVersion,
      files: fitsLimit ? files : Object.fromEntries(Object.keys(files).map((name) => [name, ''])),
      bytes: fitsLimit ? bytes : 0,
      fitsLimit,
    }
  }
}
