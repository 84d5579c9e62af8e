// Watches the resources of prometheus-operator on the API server, and provides the scrape jobs and rule groups that
// they define.
//
//   Prometheus resource or flags ─▶ settings ─┐
//   namespaces ──────────────────────────────▶ which are selected ─▶ derive, each by itself ─▶ jobs and groups of all
//   ServiceMonitors, …, Secrets they name ───┘                              └▶ what is wrong: status, metric, event
//
// After a change, only the resources that it affects are converted again.
//
// To derive is to convert a resource. Assets are the Secrets and ConfigMaps that it names. A binding is the entry in
// its status that says whether this program uses it. The namespace '' of a watch stands for all namespaces.
import { messageOf } from '../../core/base/errors.ts'
import type { MetricsRegistry, Numbers } from '../../core/base/metrics.ts'
import { sameValue } from '../../core/base/secret.ts'
import type { ScrapeJob } from '../scrape-config.ts'
import { kubernetesAccess, type Access } from '../../ingest/discovery/kubernetes/access.ts'
import { Collection, type CollectionOptions, type RawObject } from '../../ingest/discovery/kubernetes/collection.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { defaultHttpClientOptions } from '../../core/model/http-options.ts'
import { compareText } from '../../core/model/labels.ts'
import type { Timer } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { MonitorsStatus, MonitorStatus } from '../../../protocols/http/monitor-responses.ts'
import { AssetWatches, NotReadYet } from './assets.ts'
import { Bindings, readBinding, type Workload } from './bindings.ts'
import { derive, type Derived, type DeriveOptions } from './derive.ts'
import { reportRejected, type EventPorts } from './events.ts'
import { checkFileAccess, type FileAccess } from './file-access.ts'
import { resourcePaths } from './kinds.ts'
import { monitorKinds, readResource, type MonitorKind, type Resource, type Section } from './resource.ts'
import type { LabelSelector } from './selector.ts'
import { globalSection, selectionOf, whyUnselected, type MonitorSettings, type PrometheusSpec } from './settings.ts'

export type MonitorOptions = Readonly<{
  /** '' to use the service account of the pod that the program runs in. */
  kubeconfigFile: string
  /** Namespaces to watch; empty = all. */
  namespaces: readonly string[]
  namespaceSelector: LabelSelector
  selector: LabelSelector
  /** `namespace/name` of a Prometheus resource whose selectors and settings are used; '' = the selectors above. */
  prometheus: string
  fileAccess: FileAccess
}>

/** The jobs and groups of all resources. Unchanged ones stay the same objects. */
export type MonitorWork = Readonly<{ jobs: readonly ScrapeJob[]; groups: readonly RuleGroup[]; yaml: string }>

export type MonitorPorts = Omit<DiscoveryPorts, 'metrics' | 'trouble'> &
  Readonly<{
    registry: MetricsRegistry
    hostname: string
    /** Identifies this program in the status of resources if no Prometheus resource is named. */
    workload: Workload
    /** Called when a list or watch request fails. */
    countFailure: () => void
  }>

type Entry = {
  resource: Resource
  /** Its jobs and groups; null if it is not used. While it waits for a Secret, the previous ones. */
  derived: Derived | null
  state: MonitorStatus['state']
  reason: string
  /** The resource's generation and the message of the last Kubernetes event about it; '' if it is not rejected. */
  reported: string
  /** The last logged warning that the resource names files of the pod (file-access.ts). */
  fileWarning: string | null
  /** Secrets and ConfigMaps that the resource names. */
  assets: ReadonlySet<string>
}

/** The delay after a change, because changes come in bursts when a chart is installed or a namespace is deleted. */
const settleMs = 100
const retryMs = 5_000
/** How long resources are converted before the event loop gets a turn. */
const sliceMs = 5

/** States in the order of the status page. */
const states: readonly MonitorStatus['state'][] = ['rejected', 'waiting', 'used', 'unselected']

export class Monitors {
  readonly #options: MonitorOptions
  readonly #ports: MonitorPorts
  readonly #checks: Omit<DeriveOptions, 'settings' | 'global'>
  readonly #changed: (work: MonitorWork) => Promise<void>
  readonly #client: HttpClient
  readonly #access: Access
  readonly #assets: AssetWatches
  readonly #workload: Workload
  readonly #eventPorts: EventPorts
  readonly #bindings: Bindings
  readonly #entries = new Map<string, Entry>()
  /** The ids of the resources that have to be converted again. */
  readonly #dirty = new Set<string>()
  readonly #watches: Collection<unknown>[] = []
  /** By kind and namespace: why a list cannot be read. The key '' is for a missing Prometheus resource. */
  readonly #problems = new Map<string, MonitorsStatus['problems'][number]>()
  /** The labels of each namespace. They are only watched once a selector needs them. */
  #namespaces: Collection<Readonly<Record<string, string>>> | null = null
  #settings: MonitorSettings | null = null
  #fileGlobal: Section
  /** Number of lists that have not been read yet. No jobs or groups are provided before all have been read. */
  #waitingFor = 0
  readonly #gauge: Numbers
  #timer: Timer | null = null
  #working = false
  /** Whether there are changes that have not been passed to `#changed` yet. */
  #unsent = true
  #stopped = false

  /**
   * @param global the `global` section of the configuration file, which jobs inherit where no Prometheus resource is
   * named.
   */
  constructor(
    options: MonitorOptions,
    global: Section,
    checks: Omit<DeriveOptions, 'settings' | 'global'>,
    ports: MonitorPorts,
    changed: (work: MonitorWork) => Promise<void>,
  ) {
    this.#options = options
    this.#fileGlobal = global
    this.#checks = checks
    this.#ports = ports
    this.#changed = changed
    const { kubeconfigFile } = options
    const namespaces = { ownNamespace: false, names: [] }
    const access = kubernetesAccess(
      { apiServer: '', kubeconfigFile, http: defaultHttpClientOptions, namespaces },
      ports,
    )
    this.#client = ports.kubernetes.client(access)
    this.#access = access
    const { clock, log, userAgent, hostname: reporter } = ports
    this.#eventPorts = { client: this.#client, server: access.server, clock, log, userAgent, reporter }
    const [namespace = '', name = ''] = options.prometheus.split('/')
    this.#workload = options.prometheus === '' ? ports.workload : { namespace, name }
    this.#bindings = new Bindings(this.#workload, this.#eventPorts)
    this.#assets = new AssetWatches(
      ({ path, field, ...rest }) => this.#collection(path, { ...rest, selector: { label: '', field } }),
      (id) => this.#touch((entry) => entry.assets.has(id)),
    )
    this.#gauge = ports.registry.gauge(
      'promhive_kubernetes_monitors',
      'Resources of prometheus-operator that were found, by what became of them: used, rejected, unselected, waiting.',
      ['kind', 'state'],
    )
  }

  start(): void {
    const { prometheus, selector, namespaceSelector } = this.#options
    for (const kind of monitorKinds) this.#watchKind(kind)
    if (prometheus !== '') this.#watchPrometheus(prometheus)
    else {
      const kinds = ['serviceMonitor', 'podMonitor', 'probe', 'scrapeConfig', 'rule'] as const
      const spec = Object.fromEntries(
        kinds.flatMap((kind) => [
          [`${kind}Selector`, selector],
          [`${kind}NamespaceSelector`, namespaceSelector],
        ]),
      )
      // The selectors of the flags take the form of a Prometheus resource. The namespace '' says that there is none.
      this.#applySettings(spec as PrometheusSpec, '')
    }
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    this.#bindings.stop()
    for (const watch of this.#watches) watch.stop()
    this.#assets.keep(new Set())
    this.#ports.kubernetes.release(this.#access)
  }

  /** Takes the `global` section of a reloaded configuration file. If it has changed, converts all resources again. */
  inherit(global: Section): void {
    if (JSON.stringify(global) === JSON.stringify(this.#fileGlobal)) return
    this.#fileGlobal = global
    this.#touch(() => true)
  }

  /** Status of all resources, without the numbers of targets, which only the scrape pools know. */
  status(): MonitorsStatus {
    const resources = Array.from(this.#entries.values(), ({ resource, derived, state, reason }): MonitorStatus => ({
      kind: resource.kind,
      namespace: resource.namespace,
      name: resource.name,
      state,
      reason,
      scrapePools: (derived?.jobs ?? []).map(({ options }) => options.jobName),
      targets: 0,
      ruleGroups: derived?.groups.length ?? 0,
    }))
    const key = (of: MonitorStatus): string => `${states.indexOf(of.state)} ${of.kind} ${of.namespace}/${of.name}`
    return { problems: [...this.#problems.values()], resources: resources.sort((a, b) => compareText(key(a), key(b))) }
  }

  /** Updates the metrics with the current number of resources. */
  #count(): void {
    const counts = new Map<string, number>()
    for (const { resource, state } of this.#entries.values()) {
      const key = `${resource.kind} ${state}`
      counts.set(key, (counts.get(key) ?? 0) + 1)
    }
    for (const kind of monitorKinds) {
      for (const state of states) this.#gauge.labels(kind, state).set(counts.get(`${kind} ${state}`) ?? 0)
    }
  }

  #collection<T>(
    path: string,
    options: Pick<CollectionOptions<T>, 'selector' | 'read' | 'synced' | 'failed'> & Partial<CollectionOptions<T>>,
  ) {
    const { clock, log, userAgent, countFailure } = this.#ports
    return new Collection<T>({
      client: this.#client,
      clock,
      log,
      userAgent,
      url: `${this.#access.server}/${path}`,
      metadataOnly: false,
      changed: () => {},
      ...options,
      failed: (why) => {
        countFailure()
        options.failed(why)
      },
    })
  }

  /** Watches a list. No jobs or groups are provided until the list has been read or has failed. */
  #list<T>(
    kind: string,
    namespace: string,
    path: string,
    options: Pick<CollectionOptions<T>, 'read' | 'changed'> & Partial<CollectionOptions<T>>,
  ): Collection<T> {
    this.#waitingFor++
    let waiting = true
    const done = (): void => {
      if (waiting) this.#waitingFor--
      waiting = false
      this.#schedule(settleMs)
    }
    const id = `${kind} ${namespace}`
    const collection = this.#collection<T>(path, {
      selector: { label: '', field: '' },
      ...options,
      synced: () => {
        this.#problems.delete(id)
        options.synced?.()
        done()
      },
      recovered: () => void this.#problems.delete(id),
      failed: (message) => {
        this.#problems.set(id, { kind, namespace, message })
        done()
      },
    })
    this.#watches.push(collection as Collection<unknown>)
    collection.start()
    return collection
  }

  #watchKind(kind: MonitorKind): void {
    const { version, plural } = resourcePaths[kind]
    const { namespaces } = this.#options
    for (const namespace of namespaces.length === 0 ? [''] : namespaces) {
      const within = namespace === '' ? '' : `namespaces/${encodeURIComponent(namespace)}/`
      // `maybeUnknown`: a cluster without this kind of resource counts as having none. `now` is undefined for a
      // deleted resource.
      this.#list<Resource>(kind, namespace, `apis/${version}/${within}${plural}`, {
        read: (raw) => readResource(kind, raw, (status) => readBinding(status, this.#workload)),
        maybeUnknown: true,
        changed: (_, key, __, now) => {
          const id = `${kind}/${key}`
          const known = this.#entries.get(id)
          if (
            known !== undefined &&
            now !== undefined &&
            !this.#dirty.has(id) &&
            differsOnlyInStatus(known.resource, now)
          ) {
            // Usually this program's own status write, which needs no new conversion
            known.resource = now
            return this.#updateBinding(id, known)
          }
          if (now === undefined) {
            this.#entries.delete(id)
            this.#bindings.forget(id)
          } else if (known !== undefined) known.resource = now
          else
            this.#entries.set(id, {
              resource: now,
              derived: null,
              state: 'waiting',
              reason: '',
              reported: '',
              fileWarning: null,
              assets: new Set(),
            })
          this.#dirty.add(id)
          this.#schedule(settleMs)
        },
      })
    }
  }

  #watchPrometheus(id: string): void {
    const [namespace = '', name = ''] = id.split('/')
    const take = (spec: PrometheusSpec | undefined): void => {
      if (spec === undefined)
        this.#problems.set('', { kind: 'Prometheus', namespace, message: `${id} does not exist: nothing is selected` })
      else this.#problems.delete('')
      this.#applySettings(spec ?? {}, namespace)
    }
    const path = `apis/monitoring.coreos.com/v1/namespaces/${encodeURIComponent(namespace)}/prometheuses`
    const collection = this.#list<PrometheusSpec>('Prometheus', namespace, path, {
      selector: { label: '', field: `metadata.name=${name}` },
      maybeUnknown: true,
      read: (raw) => (raw as RawObject & { spec?: PrometheusSpec }).spec ?? {},
      changed: (_, __, ___, now) => take(now),
      synced: () => {
        if (collection.size === 0) take(undefined)
      },
    })
  }

  #applySettings(prometheus: PrometheusSpec, namespace: string): void {
    const { kubeconfigFile } = this.#options
    this.#settings = { prometheus, namespace, access: kubeconfigFile === '' ? {} : { kubeconfig_file: kubeconfigFile } }
    const selectors = monitorKinds.map((kind) => selectionOf(kind, this.#settings!)?.namespaces ?? {})
    const byLabels = selectors.some(
      ({ matchLabels = {}, matchExpressions = [] }) => Object.keys(matchLabels).length + matchExpressions.length > 0,
    )
    if (byLabels && this.#namespaces === null) {
      this.#namespaces = this.#list('Namespace', '', 'api/v1/namespaces', {
        metadataOnly: true,
        read: ({ metadata }) => metadata?.labels ?? {},
        changed: (_, changed) => this.#touch(({ resource }) => resource.namespace === changed),
      })
    }
    this.#touch(() => true)
  }

  /** Schedules the affected resources to be converted again. */
  #touch(isAffected: (entry: Entry) => boolean): void {
    for (const [id, entry] of this.#entries) if (isAffected(entry)) this.#dirty.add(id)
    this.#schedule(settleMs)
  }

  #schedule(afterMs: number): void {
    if (this.#stopped || this.#working || this.#waitingFor > 0 || this.#settings === null) return
    this.#timer ??= this.#ports.clock.after(afterMs, () => {
      this.#timer = null
      void this.#work()
    })
  }

  async #work(): Promise<void> {
    const { clock, log } = this.#ports
    this.#working = true
    let failed = false
    try {
      let sliceEndMs = clock.monotonicMs() + sliceMs
      // Resources that change during the loop wait for the next round, or a steady stream of changes would hold back
      // all results
      for (const id of Array.from(this.#dirty)) {
        // New settings have started a watch of the namespaces. The next round begins when that list has been read
        if (this.#waitingFor > 0) break
        this.#dirty.delete(id)
        if (this.#refresh(id)) this.#unsent = true
        if (clock.monotonicMs() < sliceEndMs) continue
        await clock.sleep(0)
        if (this.#stopped) return
        sliceEndMs = clock.monotonicMs() + sliceMs
      }
      // Stops watching the Secrets and ConfigMaps that no resource names any more
      this.#assets.keep(new Set(Array.from(this.#entries.values(), ({ assets }) => [...assets]).flat()))
      this.#count()
      if (this.#unsent && this.#waitingFor === 0) {
        this.#unsent = false
        await this.#changed(this.#result())
      }
    } catch (thrown) {
      failed = true
      this.#unsent = true
      log.error({ err: messageOf(thrown) }, 'Cannot apply the configuration from the resources of prometheus-operator')
    }
    this.#working = false
    if (this.#dirty.size > 0 || this.#unsent) this.#schedule(failed ? retryMs : settleMs)
  }

  #result(): MonitorWork {
    // sorted, so that all nodes of a hive have the same jobs in the same order
    const all = [...this.#entries].sort(([a], [b]) => compareText(a, b)).flatMap(([, { derived }]) => derived ?? [])
    return {
      jobs: all.flatMap(({ jobs }) => jobs),
      groups: all.flatMap(({ groups }) => groups),
      yaml: all.map(({ yaml }) => yaml).join(''),
    }
  }

  /** Converts a resource again. Returns whether the result has changed. */
  #refresh(id: string): boolean {
    const entry = this.#entries.get(id)
    if (entry === undefined) return true
    const { resource, derived: before } = entry
    const settings = this.#settings!
    const assets = new Set<string>()
    entry.state = 'used'
    entry.reason = ''
    entry.derived = null
    try {
      const unselected = whyUnselected(resource, settings, (namespace) => this.#namespaces?.get(namespace) ?? {})
      entry.reason = unselected
      if (unselected !== '') entry.state = 'unselected'
      else {
        if (resource.kind !== 'PrometheusRule') this.#checkFiles(entry)
        const global = settings.namespace === '' ? this.#fileGlobal : globalSection(settings.prometheus)
        const now = derive(resource, this.#assets.of(resource.namespace, assets), { ...this.#checks, settings, global })
        entry.derived = before !== null && sameValue(before, now) ? before : now
      }
    } catch (thrown) {
      entry.reason = messageOf(thrown)
      entry.state = thrown instanceof NotReadYet ? 'waiting' : 'rejected'
      if (entry.state === 'waiting') entry.derived = before
    }
    entry.assets = assets
    this.#updateBinding(id, entry)
    // a new event for each generation of the resource, because Kubernetes deletes events after an hour
    const rejection = entry.state === 'rejected' ? `${resource.generation} ${entry.reason}` : ''
    if (rejection !== '' && rejection !== entry.reported) this.#report(resource, entry.reason)
    if (entry.state !== 'waiting') entry.reported = rejection
    return entry.derived !== before
  }

  #updateBinding(id: string, { resource, state, reason }: Entry): void {
    if (state !== 'waiting') this.#bindings.want(id, resource, state === 'unselected' ? null : reason)
  }

  /** Throws if the resource names files and may not. */
  #checkFiles(entry: Entry): void {
    const { kind, namespace, name } = entry.resource
    const warning = checkFileAccess(entry.resource, this.#options.fileAccess)
    if (warning !== null && warning !== entry.fileWarning)
      this.#ports.log.warn({ kind, namespace, name, warning }, 'A resource names files')
    entry.fileWarning = warning
  }

  #report(resource: Resource, why: string): void {
    const { kind, namespace, name } = resource
    this.#ports.log.warn({ kind, namespace, name, err: why }, 'Cannot use a resource of prometheus-operator')
    void reportRejected(resource, why, this.#eventPorts)
  }
}

function differsOnlyInStatus(a: Resource, b: Resource): boolean {
  return sameValue({ ...a, binding: null }, { ...b, binding: null })
}
