// Watches the AlertmanagerConfigs on the API server, and provides the sections that they add to alertmanager.yml.
// An unusable one is left out and reported. Assets are the Secrets and ConfigMaps that a resource names. A `Collection`
// keeps an up-to-date copy of the objects at one path of the API.
import { messageOf } from '../../core/base/errors.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import type { Access } from '../../ingest/discovery/kubernetes/access.ts'
import { Collection, type CollectionOptions, type RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { compareText } from '../../core/model/labels.ts'
import type { Timer } from '../../core/ports/clock.ts'
import {
  alertmanagerSections,
  type AlertmanagerConfigSpec,
  type AlertmanagerSections,
} from './alertmanager-sections.ts'
import { apiServerAccess, namespacePath, namespacesToWatch } from './api-server.ts'
import { AssetWatches, NotReadYet } from './assets.ts'
import { reportRejected, type EventPorts } from './events.ts'
import { checkFileAccess, isUntrusted, type FileAccess } from './file-access.ts'
import { resourcePaths } from './kinds.ts'

export type AlertmanagerConfigOptions = Readonly<{
  /** '' to use the service account of the pod that the program runs in. */
  kubeconfigFile: string
  /** Namespaces to watch; empty = all. */
  namespaces: readonly string[]
  /** Label selector as in `kubectl --selector`; '' = all. */
  selector: string
  /** Whether routes match only alerts of their resource's namespace. */
  isEnforced: boolean
  fileAccess: FileAccess
}>
export type AlertmanagerConfigPorts = Pick<
  DiscoveryPorts,
  'clock' | 'disk' | 'environment' | 'kubernetes' | 'log' | 'userAgent'
> &
  Readonly<{ registry: MetricsRegistry; hostname: string }>

/** `waiting`: a Secret or ConfigMap that the resource names is still being read. */
type State = 'used' | 'rejected' | 'waiting'
type Entry = {
  resource: Readonly<{ namespace: string; name: string; uid: string; generation: number; spec: AlertmanagerConfigSpec }>
  sections: AlertmanagerSections | null
  state: State
  /** The last reported problem, preceded by the resource's `metadata.generation`, so that each is reported once. */
  reportedRejection: string | null
  /** The last logged warning that the resource names files of the pod (file-access.ts). */
  fileWarning: string | null
  /** Secrets and ConfigMaps that the resource names. */
  assets: ReadonlySet<string>
}
type RawConfig = RawObject & Readonly<{ metadata?: Readonly<{ generation?: number }>; spec?: AlertmanagerConfigSpec }>

/** Returns the problems of the sections, or null. */
type SectionsCheck = (
  sections: readonly AlertmanagerSections[],
  untrustedReceivers: ReadonlySet<string>,
) => string | null

const kind = 'AlertmanagerConfig'
/** The delay after a change, so that a burst of changes is handled at once. */
const settleMs = 200

export class AlertmanagerConfigs {
  readonly #options: AlertmanagerConfigOptions
  readonly #ports: AlertmanagerConfigPorts
  /** Checks sections together with the configuration file. Returns the problem, or null. */
  readonly #checkSections: SectionsCheck
  readonly #onChange: () => void
  readonly #access: Access
  readonly #eventPorts: EventPorts
  readonly #assets: AssetWatches
  readonly #entries = new Map<string, Entry>()
  readonly #lists: Collection<Entry['resource']>[] = []
  readonly #gauge: Numbers
  readonly #firstRead = Promise.withResolvers<void>()
  /** Namespaces whose list has not been read yet, and whether a request for it has failed. */
  readonly #unreadNamespaces = new Map<string, 'pending' | 'failed'>()
  #timer: Timer | null = null
  /** The sections at the last call of `#onChange`, as JSON; null if they have changed since. */
  #announcedJson: string | null = null

  constructor(
    options: AlertmanagerConfigOptions,
    ports: AlertmanagerConfigPorts,
    check: SectionsCheck,
    onChange: () => void,
  ) {
    this.#options = options
    this.#ports = ports
    this.#checkSections = check
    this.#onChange = onChange

    this.#access = apiServerAccess(options.kubeconfigFile, ports)
    const { clock, log, userAgent, hostname: reporter } = ports
    this.#eventPorts = {
      client: ports.kubernetes.client(this.#access),
      server: this.#access.server,
      clock,
      log,
      userAgent,
      reporter,
    }
    this.#assets = new AssetWatches(
      ({ path, field, ...callbacks }) => this.#createCollection(path, { ...callbacks, selector: { label: '', field } }),
      () => this.#scheduleRefresh(),
    )

    const help = 'Resources of prometheus-operator that were found, by what became of them: used, rejected, waiting.'
    this.#gauge = ports.registry.gauge('promhive_kubernetes_monitors', help, ['kind', 'state'])
  }

  start(): void {
    const { version, plural } = resourcePaths[kind]
    const { namespaces, selector } = this.#options
    for (const namespace of namespacesToWatch(namespaces)) {
      this.#unreadNamespaces.set(namespace, 'pending')
      const list = this.#createCollection<Entry['resource']>(`apis/${version}/${namespacePath(namespace)}${plural}`, {
        selector: { label: selector, field: '' },
        read: readConfig,
        // A cluster without this kind of resource counts as having none
        maybeUnknown: true,
        // `resource` is undefined if it was deleted
        changed: (_change, key, _previous, resource) => {
          const entry = this.#entries.get(key)
          if (resource === undefined) this.#entries.delete(key)
          else if (entry !== undefined) entry.resource = resource
          else this.#entries.set(key, newEntry(resource))
          this.#scheduleRefresh()
        },
        synced: () => {
          this.#unreadNamespaces.delete(namespace)
          this.#scheduleRefresh()
        },
        failed: () => {
          // A namespace without permissions must not hold back the others
          if (this.#unreadNamespaces.get(namespace) !== 'pending') return
          this.#unreadNamespaces.set(namespace, 'failed')
          this.#scheduleRefresh()
        },
      })
      this.#lists.push(list)
      list.start()
    }
  }

  /** Resolves when all resources have been read for the first time. */
  get first(): Promise<void> {
    return this.#firstRead.promise
  }

  /** Sections of all usable resources, in the order of their names. */
  sections(): readonly AlertmanagerSections[] {
    return this.#sortedEntries().flatMap(({ sections }) => sections ?? [])
  }

  /** The receivers among these sections that inherit the credentials in `global` only for its own servers. */
  untrustedReceivers(): ReadonlySet<string> {
    return new Set(
      this.#sortedEntries().flatMap(({ resource, sections }) => this.#untrustedIn(resource.namespace, sections)),
    )
  }

  #untrustedIn(namespace: string, sections: AlertmanagerSections | null): string[] {
    if (sections === null || !isUntrusted(namespace, this.#options.fileAccess)) return []
    return sections.receivers.map((receiver) => receiver['name'] as string)
  }

  /** Checks all resources again, because the configuration file has changed. */
  refresh(): void {
    for (const entry of this.#sortedEntries()) this.#convert(entry)
    if (JSON.stringify(this.sections()) !== this.#announcedJson) this.#announcedJson = null

    const namedAssets = [...this.#entries.values()].flatMap(({ assets }) => [...assets])
    this.#assets.stopAllExcept(new Set(namedAssets))

    for (const state of ['used', 'rejected', 'waiting'] as const)
      this.#gauge.labels(kind, state).set(this.#countInState(state))
  }

  stop(): void {
    this.#timer?.cancel()
    for (const list of this.#lists) list.stop()
    this.#assets.stopAllExcept(new Set())
    this.#ports.kubernetes.release(this.#access)
  }

  #sortedEntries(): Entry[] {
    return [...this.#entries].sort(([a], [b]) => compareText(a, b)).map(([, entry]) => entry)
  }

  #countInState(state: State): number {
    return [...this.#entries.values()].filter((entry) => entry.state === state).length
  }

  /** Refreshes after a delay, and calls `#onChange` if the sections have changed. Waits for the first lists. */
  #scheduleRefresh(): void {
    if ([...this.#unreadNamespaces.values()].includes('pending')) return
    this.#timer ??= this.#ports.clock.after(settleMs, () => {
      this.#timer = null
      this.refresh()
      if (this.#announcedJson === null) {
        this.#announcedJson = JSON.stringify(this.sections())
        this.#onChange()
      }
      if (this.#unreadNamespaces.size === 0 && this.#countInState('waiting') === 0) this.#firstRead.resolve()
    })
  }

  /** Converts a resource, sets its state, and reports a new problem. While it waits, it keeps its old sections. */
  #convert(entry: Entry): void {
    const { resource, sections: previousSections } = entry
    const { namespace, name } = resource
    const assets = new Set<string>()
    entry.state = 'used'
    let problem: string | null = null

    try {
      const warning = checkFileAccess(resource, this.#options.fileAccess)
      if (warning !== null && warning !== entry.fileWarning)
        this.#ports.log.warn({ kind, namespace, name, warning }, 'A resource names files')
      entry.fileWarning = warning

      // The reader adds the id of each Secret and ConfigMap that it is asked for to `assets`
      const assetReader = this.#assets.readerFor(namespace, assets)
      const sections = alertmanagerSections(resource, this.#options.isEnforced, assetReader)
      problem = this.#checkSections([sections], new Set(this.#untrustedIn(namespace, sections)))
      entry.sections = problem === null ? sections : null
    } catch (thrown) {
      const isWaiting = thrown instanceof NotReadYet
      entry.sections = isWaiting ? previousSections : null
      if (isWaiting) entry.state = 'waiting'
      else problem = messageOf(thrown)
    }
    entry.assets = assets
    if (problem !== null) entry.state = 'rejected'

    const rejection = problem === null ? null : `${resource.generation} ${problem}`
    if (problem !== null && rejection !== entry.reportedRejection) {
      this.#ports.log.warn({ kind, namespace, name, err: problem }, 'Cannot use a resource of prometheus-operator')
      void reportRejected({ kind, ...resource }, problem, this.#eventPorts)
    }
    if (entry.state !== 'waiting') entry.reportedRejection = rejection
  }

  #createCollection<T>(
    path: string,
    options: Pick<CollectionOptions<T>, 'selector' | 'read' | 'synced' | 'failed'> & Partial<CollectionOptions<T>>,
  ) {
    const { clock, log, userAgent } = this.#ports
    const { client, server } = this.#eventPorts
    return new Collection<T>({
      client,
      clock,
      log,
      userAgent,
      url: `${server}/${path}`,
      metadataOnly: false,
      changed: () => {},
      ...options,
    })
  }
}

function newEntry(resource: Entry['resource']): Entry {
  return { resource, sections: null, state: 'waiting', reportedRejection: null, fileWarning: null, assets: new Set() }
}

function readConfig(raw: RawObject): Entry['resource'] {
  const { metadata, spec = {} } = raw as RawConfig
  const { namespace = '', name = '', uid = '', generation = 0 } = metadata ?? {}
  return { namespace, name, uid, generation, spec }
}
