// Watches the AlertmanagerConfigs on the API server, and provides the sections that they add to alertmanager.yml.
// An unusable one is left out and reported.
import { messageOf } from '../../core/base/errors.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { kubernetesAccess, type Access } from '../../ingest/discovery/kubernetes/access.ts'
import { Collection, type CollectionOptions, type RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import { compareText } from '../../core/model/labels.ts'
import type { Timer } from '../../core/ports/clock.ts'
import {
  alertmanagerSections,
  type AlertmanagerConfigSpec,
  type AlertmanagerSections,
} from './alertmanager-sections.ts'
import { AssetWatches, NotReadYet } from './assets.ts'
import { reportRejected, type EventPorts } from './events.ts'
import { checkFileAccess, type FileAccess } from './file-access.ts'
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
  /** The last reported problem, with the resource's `metadata.generation`. */
  reported: string | null
  /** The last logged warning that the resource names files of the pod (file-access.ts). */
  fileWarning: string | null
  /** Secrets and ConfigMaps that the resource names. */
  assets: ReadonlySet<string>
}
type RawConfig = RawObject & Readonly<{ metadata?: Readonly<{ generation?: number }>; spec?: AlertmanagerConfigSpec }>

const kind = 'AlertmanagerConfig'
/** The delay after a change, so that a burst of changes is handled at once. */
const settleMs = 200

export class AlertmanagerConfigs {
  readonly #options: AlertmanagerConfigOptions
  readonly #ports: AlertmanagerConfigPorts
  /** Checks sections together with the configuration file. Returns the problem, or null. */
  readonly #check: (sections: readonly AlertmanagerSections[]) => string | null
  readonly #changed: () => void
  readonly #access: Access
  readonly #eventPorts: EventPorts
  readonly #assets: AssetWatches
  readonly #entries = new Map<string, Entry>()
  readonly #lists: Collection<Entry['resource']>[] = []
  readonly #gauge: Numbers
  readonly #first = Promise.withResolvers<void>()
  /** Namespaces whose list has not been read yet, and whether a request for it has failed. */
  readonly #unread = new Map<string, 'pending' | 'failed'>()
  #timer: Timer | null = null
  /** The sections at the last call of `#changed`, as JSON; null if they have changed since. */
  #reported: string | null = null

  constructor(
    options: AlertmanagerConfigOptions,
    ports: AlertmanagerConfigPorts,
    check: (sections: readonly AlertmanagerSections[]) => string | null,
    changed: () => void,
  ) {
    this.#options = options
    this.#ports = ports
    this.#check = check
    this.#changed = changed
    const everywhere = { ownNamespace: false, names: [] }
    const { kubeconfigFile } = options
    this.#access = kubernetesAccess(
      { apiServer: '', kubeconfigFile, http: defaultHttpClientOptions, namespaces: everywhere },
      ports,
    )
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
      ({ path, field, ...rest }) => this.#collection(path, { ...rest, selector: { label: '', field } }),
      () => this.#schedule(),
    )
    const help = 'Resources of prometheus-operator that were found, by what became of them: used, rejected, waiting.'
    this.#gauge = ports.registry.gauge('promhive_kubernetes_monitors', help, ['kind', 'state'])
  }

  start(): void {
    const { version, plural } = resourcePaths[kind]
    const { namespaces, selector } = this.#options
    // The namespace '' stands for all of them
    for (const namespace of namespaces.length === 0 ? [''] : namespaces) {
      const within = namespace === '' ? '' : `namespaces/${encodeURIComponent(namespace)}/`
      this.#unread.set(namespace, 'pending')
      // `maybeUnknown`: a cluster without this kind of resource counts as having none. `now` is undefined for a
      // deleted resource.
      const list = this.#collection<Entry['resource']>(`apis/${version}/${within}${plural}`, {
        selector: { label: selector, field: '' },
        read: readConfig,
        maybeUnknown: true,
        changed: (_, key, __, now) => {
          const known = this.#entries.get(key)
          if (now === undefined) this.#entries.delete(key)
          else if (known !== undefined) known.resource = now
          else
            this.#entries.set(key, {
              resource: now,
              sections: null,
              state: 'waiting',
              reported: null,
              fileWarning: null,
              assets: new Set(),
            })
          this.#schedule()
        },
        synced: () => {
          this.#unread.delete(namespace)
          this.#schedule()
        },
        failed: () => {
          // A namespace without permissions must not hold back the others
          if (this.#unread.get(namespace) !== 'pending') return
          this.#unread.set(namespace, 'failed')
          this.#schedule()
        },
      })
      this.#lists.push(list)
      list.start()
    }
  }

  /** Resolves when all resources have been read for the first time. */
  get first(): Promise<void> {
    return this.#first.promise
  }

  /** Sections of all usable resources, in the order of their names. */
  sections(): readonly AlertmanagerSections[] {
    return [...this.#entries].sort(([a], [b]) => compareText(a, b)).flatMap(([, { sections }]) => sections ?? [])
  }

  /** Checks all resources again, because the configuration file has changed. */
  refresh(): void {
    for (const [, entry] of [...this.#entries].sort(([a], [b]) => compareText(a, b))) this.#derive(entry)
    if (JSON.stringify(this.sections()) !== this.#reported) this.#reported = null
    // Stops watching the Secrets and ConfigMaps that no resource names any more
    this.#assets.keep(new Set(Array.from(this.#entries.values(), ({ assets }) => [...assets]).flat()))
    for (const state of ['used', 'rejected', 'waiting'] as const)
      this.#gauge.labels(kind, state).set([...this.#entries.values()].filter((entry) => entry.state === state).length)
  }

  stop(): void {
    this.#timer?.cancel()
    for (const list of this.#lists) list.stop()
    this.#assets.keep(new Set())
    this.#ports.kubernetes.release(this.#access)
  }

  #schedule(): void {
    if ([...this.#unread.values()].includes('pending')) return
    this.#timer ??= this.#ports.clock.after(settleMs, () => {
      this.#timer = null
      this.refresh()
      if (this.#reported === null) {
        this.#reported = JSON.stringify(this.sections())
        this.#changed()
      }
      if (this.#unread.size === 0 && ![...this.#entries.values()].some(({ state }) => state === 'waiting'))
        this.#first.resolve()
    })
  }

  /** Converts a resource, sets its state, and reports a new problem. While it waits, it keeps its old sections. */
  #derive(entry: Entry): void {
    const { resource, sections: before } = entry
    const { namespace, name } = resource
    const assets = new Set<string>()
    entry.state = 'used'
    let why: string | null = null
    try {
      const warning = checkFileAccess(resource, this.#options.fileAccess)
      if (warning !== null && warning !== entry.fileWarning)
        this.#ports.log.warn({ kind, namespace, name, warning }, 'A resource names files')
      entry.fileWarning = warning
      const sections = alertmanagerSections(resource, this.#options.isEnforced, this.#assets.of(namespace, assets))
      why = this.#check([sections])
      entry.sections = why === null ? sections : null
    } catch (thrown) {
      const isWaiting = thrown instanceof NotReadYet
      entry.sections = isWaiting ? before : null
      if (isWaiting) entry.state = 'waiting'
      else why = messageOf(thrown)
    }
    entry.assets = assets
    if (why !== null) entry.state = 'rejected'
    const rejection = why === null ? null : `${resource.generation} ${why}`
    if (why !== null && rejection !== entry.reported) {
      this.#ports.log.warn({ kind, namespace, name, err: why }, 'Cannot use a resource of prometheus-operator')
      void reportRejected({ kind, ...resource }, why, this.#eventPorts)
    }
    if (entry.state !== 'waiting') entry.reported = rejection
  }

  #collection<T>(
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

function readConfig(raw: RawObject): Entry['resource'] {
  const { metadata, spec = {} } = raw as RawConfig
  const { namespace = '', name = '', uid = '', generation = 0 } = metadata ?? {}
  return { namespace, name, uid, generation, spec }
}
