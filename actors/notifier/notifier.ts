// Delivers the alerts of rules to Alertmanagers. It follows the entries of `alerting.alertmanagers` and their
// discovery, and keeps a queue (send-queue.ts) for each Alertmanager, so that a slow one does not delay the others.
import { relabelAlerts } from '../../src/alerting/notifier/alert-relabel.ts'
import type { OutgoingAlert } from '../../src/alerting/notifier/alert.ts'
import { alertmanagerTargets } from '../../src/alerting/notifier/alertmanager-targets.ts'
import { NotifierMetrics } from '../../src/alerting/notifier/notifier-metrics.ts'
import type {
  AlertingOptions,
  AlertmanagerOptions,
  NotifierFlags,
  Relabel,
} from '../../src/alerting/notifier/options.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { SigV4Options } from '../../src/core/model/http-options.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import { emptyLabels } from '../../src/core/model/labels.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Http, HttpClient } from '../../src/core/ports/http.ts'
import type { OwnAlertmanager } from '../alertmanager/own-alertmanager.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import { SendQueue } from './send-queue.ts'

/** `R` is the type of one relabel config, which the notifier only passes to `compileRelabel`. */
export type NotifierDependencies<R> = Readonly<{
  runtime: ActorRuntime
  http: Http
  clock: Clock
  logger: Logger
  metrics: MetricsRegistry
  flags: NotifierFlags
  /** Compiles a list of relabel_configs. */
  compileRelabel: (configs: readonly R[]) => Relabel
  userAgent: string
  /** The label whose values are the tenants. Default: none. */
  tenantLabel?: (() => string) | undefined
  /** Signs requests for AWS. */
  signed: (client: HttpClient, sigv4: SigV4Options) => HttpClient
  /** The Alertmanager in this process, which gets alerts even if no entry names it; null if there is none. */
  own: Pick<OwnAlertmanager, 'take' | 'listensAt'> | null
}>

/** The label `alertmanager` in the metrics of the Alertmanager in this process. */
const embeddedLabelValue = 'embedded'

/** How to reach one separate Alertmanager. `relabel` is its entry's alert_relabel_configs; null if there are none. */
export type AlertmanagerConnection = Readonly<{
  /** The options of `client`. */
  http: AlertmanagerOptions['http']
  url: string
  client: HttpClient
  timeoutMs: number
  relabel: Relabel | null
}>

/** An entry of `alerting.alertmanagers`, with the Alertmanagers that discovery has found. */
type Entry<R> = {
  options: AlertmanagerOptions<R>
  /** The options without the key. If they are the same after a reload, the entry keeps its Alertmanagers and queues. */
  readonly definition: string
  readonly client: HttpClient
  /** `relabel_configs`, for the discovered Alertmanagers. */
  readonly relabel: Relabel
  /** The entry's `alert_relabel_configs`, for the alerts; null if there are none. */
  readonly relabelAlerts: Relabel | null
  /** By the URL of the Alertmanager. */
  readonly queues: Map<string, SendQueue>
  /** The URLs that lead to the Alertmanager in this process. They have no queue, or it would get each alert twice. */
  ownUrls: readonly string[]
  /** The URLs that `relabel` has dropped. */
  dropped: readonly string[]
}

/** An entry's options as text that is easy to compare. The key is left out, because a reload may change it. */
function describeDefinition<R>(options: AlertmanagerOptions<R>): string {
  // Secrets are masked in JSON, so the AWS key is revealed to detect a change of it
  return JSON.stringify({ ...options, key: '', secretKey: options.sigv4?.secretKey.reveal() })
}

/**
 * Sends alerts to every Alertmanager of every entry. Source: prometheus notifier/manager.go, alertmanagerset.go.
 *
 *   alerts ──external labels, global relabelling──▶ per entry: relabelling ──▶ per Alertmanager: queue ──▶ POST
 */
export class Notifier<R> {
  readonly #deps: NotifierDependencies<R>
  readonly #metrics: NotifierMetrics
  /** By `options.key`, under which discovery reports an entry's targets. */
  #entries = new Map<string, Entry<R>>()
  #externalLabels: Labels = emptyLabels
  /** The global `alert_relabel_configs`. */
  #relabel: Relabel = (labels) => labels
  #isStopped = false
  /** Alertmanagers and clients that are finishing their work. `stop` waits for them. */
  readonly #closing = new Set<Promise<void>>()

  constructor(deps: NotifierDependencies<R>) {
    this.#deps = deps
    this.#metrics = new NotifierMetrics(deps.metrics, deps.flags.queueCapacity)
    if (deps.own !== null) this.#metrics.add(embeddedLabelValue)
  }

  /**
   * Applies a configuration. Unchanged entries keep their Alertmanagers and queues; new ones have no Alertmanagers
   * until `setTargets`.
   */
  apply(options: AlertingOptions<R>): void {
    if (this.#isStopped) return
    const relabel = this.#deps.compileRelabel(options.alertRelabelConfigs)
    const previousEntries = [...this.#entries.values()]
    const entries = new Map<string, Entry<R>>()
    const reusedEntries = new Set<Entry<R>>()
    for (const entryOptions of options.alertmanagers) {
      const definition = describeDefinition(entryOptions)
      const unchanged = previousEntries.find(
        (previous) => previous.definition === definition && !reusedEntries.has(previous),
      )
      if (unchanged !== undefined) {
        reusedEntries.add(unchanged)
        unchanged.options = entryOptions
      }
      entries.set(entryOptions.key, unchanged ?? this.#open(entryOptions, definition))
    }

    for (const previous of previousEntries) if (!reusedEntries.has(previous)) this.#close(previous)
    this.#entries = entries
    this.#externalLabels = options.externalLabels
    this.#relabel = relabel
    this.#updateDiscoveredGauge()
  }

  /**
   * Sets all targets that discovery has found for an entry. Ignores unknown keys, because the configuration may have
   * changed meanwhile.
   */
  setTargets(key: string, groups: readonly TargetGroup[]): void {
    const entry = this.#entries.get(key)
    if (entry === undefined || this.#isStopped) return
    const { active, dropped, problems } = alertmanagerTargets(groups, entry.options, entry.relabel)
    for (const problem of problems)
      this.#deps.logger.error({ entry: key, err: problem }, 'Creating discovered Alertmanagers failed')
    entry.dropped = dropped
    entry.ownUrls = active.filter((url) => this.#deps.own?.listensAt?.(url) === true)

    const wantedUrls = new Set(active).difference(new Set(entry.ownUrls))
    for (const url of wantedUrls) if (!entry.queues.has(url)) entry.queues.set(url, this.#connect(entry, url))
    for (const [url, queue] of entry.queues) {
      if (wantedUrls.has(url)) continue
      entry.queues.delete(url)
      void this.#retire(queue)
    }
    this.#updateDiscoveredGauge()
  }

  /** Queues alerts for all Alertmanagers, and returns at once. After `stop`, alerts are lost. */
  send(alerts: readonly OutgoingAlert[]): void {
    if (this.#isStopped || alerts.length === 0) return
    const relabelled = relabelAlerts(alerts, this.#externalLabels, this.#relabel)
    if (relabelled.length === 0) return
    this.#sendToOwn(relabelled)

    // An expired alert is one that its rule has not confirmed for long. Separate Alertmanagers have resolved it by
    // timeout, and would fire it anew. So only the embedded one gets it, which merely extends the alert if it is still
    // firing there.
    const unexpired = relabelled.filter(({ hasExpired }) => hasExpired !== true)
    for (const entry of this.#entries.values()) {
      const entryAlerts =
        entry.relabelAlerts === null ? unexpired : relabelAlerts(unexpired, emptyLabels, entry.relabelAlerts)
      if (entryAlerts.length > 0) for (const queue of entry.queues.values()) queue.add(entryAlerts)
    }
  }

  /**
   * Sends alerts to the Alertmanager in this process. If entries name it, their alert relabelling applies, as it would
   * for a separate Alertmanager.
   */
  #sendToOwn(alerts: readonly OutgoingAlert[]): void {
    const { own, clock } = this.#deps
    if (own === null) return

    const noRelabelling = null
    const namingEntries = [...this.#entries.values()].filter(({ ownUrls }) => ownUrls.length > 0)
    // Because this is a set, several entries without relabelling send the alerts only once
    const relabellings = new Set(namingEntries.map((entry) => entry.relabelAlerts))
    if (relabellings.size === 0) relabellings.add(noRelabelling)

    for (const relabel of relabellings) {
      const batch = relabel === noRelabelling ? alerts : relabelAlerts(alerts, emptyLabels, relabel)
      if (batch.length === 0) continue

      const startedMs = clock.monotonicMs()
      const isAccepted = own.take(batch)
      if (isAccepted) this.#metrics.observeLatency(embeddedLabelValue, (clock.monotonicMs() - startedMs) / 1000)
      const counter = isAccepted ? this.#metrics.sent : this.#metrics.errors
      counter.labels(embeddedLabelValue).inc(batch.length)
    }
  }

  /** For the API: URLs to which alerts are sent, and URLs that relabelling has dropped. */
  alertmanagers(): Readonly<{ active: readonly string[]; dropped: readonly string[] }> {
    const entries = [...this.#entries.values()]
    return {
      active: entries.flatMap((entry) => [...entry.ownUrls, ...entry.queues.keys()]),
      dropped: entries.flatMap((entry) => entry.dropped),
    }
  }

  /**
   * The separate Alertmanagers to which alerts are sent, for callers that send them other requests. Each `url` is the
   * endpoint to which alerts are posted.
   */
  connections(): AlertmanagerConnection[] {
    return [...this.#entries.values()].flatMap(({ queues, client, options, relabelAlerts: relabel }) =>
      Array.from(queues.keys(), (url) => ({
        url,
        client,
        http: options.http,
        timeoutMs: options.timeoutMs,
        relabel,
      })),
    )
  }

  /**
   * Accepts no more alerts. Resolves when the queues are drained (or dropped, depending on the flag) and connections
   * are closed.
   */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const entry of this.#entries.values()) this.#close(entry)
    this.#entries.clear()
    await Promise.all(this.#closing)
  }

  #open(options: AlertmanagerOptions<R>, definition: string): Entry<R> {
    const { http, compileRelabel, signed } = this.#deps
    const client = http.client(options.http, 'alertmanager')
    return {
      options,
      definition,
      client: options.sigv4 === null ? client : signed(client, options.sigv4),
      relabel: compileRelabel(options.relabelConfigs),
      relabelAlerts: options.alertRelabelConfigs.length === 0 ? null : compileRelabel(options.alertRelabelConfigs),
      queues: new Map(),
      ownUrls: [],
      dropped: [],
    }
  }

  #connect(entry: Entry<R>, url: string): SendQueue {
    const { runtime, flags, clock, logger, userAgent } = this.#deps
    const { timeoutMs } = entry.options
    return new SendQueue({
      runtime,
      url,
      client: entry.client,
      timeoutMs,
      flags,
      clock,
      logger,
      metrics: this.#metrics,
      userAgent,
      tenantLabel: this.#deps.tenantLabel,
    })
  }

  #close(entry: Entry<R>): void {
    const stops = Array.from(entry.queues.values(), (queue) => this.#retire(queue))
    entry.queues.clear()
    void this.#trackClosing(Promise.all(stops).then(() => entry.client.close()))
  }

  /** Stops a queue, and then removes its metrics. */
  #retire(queue: SendQueue): Promise<void> {
    return this.#trackClosing(
      queue.stop().then(() => {
        // Another entry may send to the same URL
        const isUsed = [...this.#entries.values()].some((entry) => entry.queues.has(queue.url))
        if (!isUsed) this.#metrics.remove(queue.url)
      }),
    )
  }

  #trackClosing(done: Promise<void>): Promise<void> {
    const settled = done.catch((thrown: unknown) =>
      this.#deps.logger.warn({ err: String(thrown) }, 'Closing an Alertmanager failed'),
    )
    this.#closing.add(settled)
    void settled.then(() => this.#closing.delete(settled))
    return settled
  }

  #updateDiscoveredGauge(): void {
    let count = this.#deps.own === null ? 0 : 1
    for (const entry of this.#entries.values()) count += entry.queues.size
    this.#metrics.discovered.set(count)
  }
}
