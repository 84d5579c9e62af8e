// Dashboards in ConfigMaps, which other charts provide for the sidecar of Grafana's chart.
// They are found by the same label, and their folder by the same annotation.
import { kubernetesAccess, type Access } from '../../ingest/discovery/kubernetes/access.ts'
import { Collection, type RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import { compareText } from '../../core/model/labels.ts'

export type DashboardMapOptions = Readonly<{
  /** Label selector as in `kubectl --selector`: `grafana_dashboard`, or `grafana_dashboard=1`. */
  selector: string
  /** Namespaces to watch; empty = all. */
  namespaces: readonly string[]
  /** '' to use the service account of the pod that the program runs in. */
  kubeconfigFile: string
}>
/**
 * One ConfigMap. If all ConfigMaps together would be too large, the texts in `files` are empty and `bytes` is 0.
 * `version` is a counter of this process, and changes whenever the ConfigMap is read anew.
 */
type DashboardMap = Readonly<{
  folder: string
  createdAt: string
  version: number
  files: Readonly<Record<string, string>>
  bytes: number
}>
type Listed = Readonly<{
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
  #versions = 0
  #bytes = 0

  /** @param bytesMax limit for all ConfigMaps together, so that nobody can fill the memory by writing ConfigMaps. */
  constructor(
    { selector, namespaces, kubeconfigFile }: DashboardMapOptions,
    ports: Omit<DiscoveryPorts, 'trouble'>,
    bytesMax: number = 64 << 20,
  ) {
    this.#ports = ports
    this.#bytesMax = bytesMax
    const everywhere = { ownNamespace: false, names: [] }
    this.#access = kubernetesAccess(
      { apiServer: '', kubeconfigFile, http: defaultHttpClientOptions, namespaces: everywhere },
      ports,
    )
    const { clock, log, userAgent } = ports
    const client = ports.kubernetes.client(this.#access)
    // One watch for each namespace, where '' stands for all of them. Its keys are `namespace/name`.
    this.#collections = (namespaces.length === 0 ? [''] : namespaces).map((namespace) => {
      const within = namespace === '' ? '' : `namespaces/${encodeURIComponent(namespace)}/`
      return new Collection<DashboardMap>({
        client,
        clock,
        log,
        userAgent,
        url: `${this.#access.server}/api/v1/${within}configmaps`,
        selector: { label: selector, field: '' },
        metadataOnly: false,
        read: (raw) => this.#read(raw),
        changed: (_, __, before, now) => {
          this.#bytes += (now?.bytes ?? 0) - (before?.bytes ?? 0)
        },
        synced: () => void this.#problems.delete(namespace),
        recovered: () => void this.#problems.delete(namespace),
        failed: (why) => void this.#problems.set(namespace, why),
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
  list(): readonly Listed[] {
    const [problem] = this.#problems.values()
    const found = this.#collections.flatMap((collection) => [...collection.entries()])
    if (problem !== undefined && found.length === 0) throw new Error(problem)
    // Oldest first: if several dashboards have the same uid, the oldest keeps it, on all nodes and after a restart
    found.sort(([a, one], [b, other]) => compareText(one.createdAt, other.createdAt) || compareText(a, b))
    return found.flatMap(([key, { folder, version, files, bytes }]) =>
      Object.entries(files).map(([name, text]) => ({
        path: `${prefix}${key}/${name}`,
        namespace: key.slice(0, key.indexOf('/')),
        folder,
        sizeBytes: text.length,
        version: String(version),
        ...(bytes === 0 && { problem: `ConfigMaps with dashboards have more than ${this.#bytesMax} bytes together` }),
      })),
    )
  }

  read(path: string): string | null {
    const [, key = '', name = ''] = /^ConfigMap ([^/]+\/[^/]+)\/(.+)$/.exec(path) ?? []
    const files = this.#get(key)?.files ?? {}
    return Object.hasOwn(files, name) ? files[name]! : null
  }

  #get(key: string): DashboardMap | undefined {
    return this.#collections.map((collection) => collection.get(key)).find((map) => map !== undefined)
  }

  #read({ metadata, data = {} }: RawConfigMap): DashboardMap {
    const files = Object.fromEntries(Object.entries(data).filter(([name]) => /\.json$/i.test(name)))
    const bytes = Object.values(files).reduce((sum, text) => sum + text.length, 0)
    const replaced = this.#get(`${metadata?.namespace}/${metadata?.name}`)
    const isKept = this.#bytes - (replaced?.bytes ?? 0) + bytes <= this.#bytesMax
    return {
      folder: metadata?.annotations?.['grafana_folder'] ?? '',
      createdAt: metadata?.creationTimestamp ?? '',
      version: ++this.#versions,
      files: isKept ? files : Object.fromEntries(Object.keys(files).map((name) => [name, ''])),
      bytes: isKept ? bytes : 0,
    }
  }
}

const prefix = 'ConfigMap '
