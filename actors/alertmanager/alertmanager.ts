// The core of the Alertmanager: it takes alerts, notifies, and applies configurations. It reaches the outside only
// through ports; src/server/ adds sockets, files and signals.
//
//   POST alerts ─▶ store (merged) ─▶ inhibitor ─▶ routing tree ─▶ groups ─▶ pipeline ─▶ receivers
//
// This class has everything that survives a change of the configuration: alerts, silences, the notification log, the
// connection to peers, and the record of recent notification decisions.
//
// Each configuration that users have saved runs beside the configuration file, with its own routing tree and pipeline.
// Merging the configurations would need less code, but then tenants would share templates and credentials, and each
// save would interrupt the retries of all tenants. A configuration is identified by its owner: `fileOwner`, the tenant
// that has saved it, or `noTenant`.
import { compareGroups, Dispatcher } from '../route/dispatcher.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import type { TestResult } from '../../protocols/http/deliveries.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import { AlertStore, isRefusal } from '../../src/alerting/alertmanager/alerts/alert-store.ts'
import {
  compareAlerts,
  isResolved,
  type Alert,
  type AlertIdentity,
} from '../../src/alerting/alertmanager/alerts/alert.ts'
import { afterClockStep, ClockSteps } from '../../src/alerting/alertmanager/alerts/clock-steps.ts'
import { checkAlert, completeAlert, type PostedAlert } from '../../src/alerting/alertmanager/alerts/posted-alert.ts'
import { isNewer, maySweep, nextVersion } from '../../src/alerting/alertmanager/alerts/versions.ts'
import type { MatcherMode } from '../../src/alerting/alertmanager/matching/matchers.ts'
import { silencesOf } from '../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { DependencyInhibitor } from '../../src/alerting/alertmanager/muting/dependency-inhibitor.ts'
import { Inhibitor, type Inhibition } from '../../src/alerting/alertmanager/muting/inhibition.ts'
import { TimeIntervals } from '../../src/alerting/alertmanager/muting/time-intervals.ts'
import { alertCreated } from '../../src/alerting/alertmanager/events/event-data.ts'
import { recordedSilences } from '../../src/alerting/alertmanager/events/recorded-silences.ts'
import type { EventRecorder } from '../../src/alerting/alertmanager/events/recorder.ts'
import { Decisions } from '../../src/alerting/alertmanager/notifying/decisions.ts'
import { DeliveryLog } from '../../src/alerting/alertmanager/notifying/delivery-log.ts'
import type { NotificationRecorder } from '../../src/alerting/alertmanager/notifying/dependencies.ts'
import { mutingIntervals } from '../../src/alerting/alertmanager/notifying/group-snapshot.ts'
import type { NotificationMetrics } from '../../src/alerting/alertmanager/notifying/notification-metrics.ts'
import { Pipeline, type PipelineOptions } from '../../src/alerting/alertmanager/notifying/pipeline.ts'
import { notifiedAlert } from '../../src/alerting/alertmanager/notifying/notified-alerts.ts'
import { runReceiverTest, type ReceiverTest } from '../../src/alerting/alertmanager/notifying/receiver-test.ts'
import type { RunningSends } from '../../src/alerting/alertmanager/notifying/running-sends.ts'
import { UndeliveredAlerts } from '../../src/alerting/alertmanager/notifying/undelivered.ts'
import type { AlertGroup } from '../../src/alerting/alertmanager/routing/alert-group.ts'
import type { Route } from '../../src/alerting/alertmanager/routing/route.ts'
import {
  effectiveRouting,
  noTenancy,
  type ConfigOwner,
  type Tenancy,
} from '../../src/alerting/alertmanager/routing/tenancy.ts'
import type { NotificationLog, Peer, Silences } from '../../src/alerting/alertmanager/shared-state.ts'
import type { AlertmanagerConfig } from '../../src/config/alertmanager/alertmanager-config.ts'
import { printGoDuration } from '../../src/core/model/go-duration.ts'
import { labelValue, type Labels } from '../../src/core/model/labels.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import { AlertmanagerMetrics } from './metrics.ts'

export type AlertmanagerOptions = Readonly<{
  matcherMode: MatcherMode
  /** Without a slash at the end. */
  externalUrl: string
  /** Peers notify in a fixed order. A peer waits this long for each peer that precedes it. */
  peerTimeoutMs: number
  /** No notification is sent until this time after the start. */
  startDelayMs: number
  /** How often resolved alerts are removed. */
  sweepIntervalMs: number
  /** Limit of alerts with the same name; 0: no limit. */
  alertsPerNameMax: number
  /** Limit of the memory of all alerts; default: none. */
  alertsBytesMax?: number
  groupKeysInMetrics: boolean
  /** Entries of the notification log also name muted alerts. */
  mutedInLog?: boolean
  alertNamesInMetrics: boolean
  /** Receivers that were notified of an alert get its resolution even if it is silenced. */
  sendsSilencedResolved?: boolean
  /** How long an alert that has ended stays due for a failing receiver. Default: 0. */
  retryForMs?: number
}>

/** Receivers of a configuration, and a function that evaluates the templates in the labels of its routes. */
export type OpenedReceivers = Pick<PipelineOptions, 'receivers' | 'routeLabels'>

export type AlertmanagerDependencies = Readonly<{
  clock: Clock
  random: Pick<Rng, 'next'>
  logger: Logger
  metrics: MetricsRegistry
  notificationMetrics: NotificationMetrics
  runtime: ActorRuntime
  silences: Silences
  log: NotificationLog
  peer: Peer
  /** The notifications that peers are still sending. Absent without peers. */
  sends?: RunningSends | undefined
  /** Null if events are not recorded. */
  events: EventRecorder | null
  incidents?: NotificationRecorder | undefined
  /** Throws if a receiver or a template file is invalid. */
  openReceivers: (config: AlertmanagerConfig, usedReceivers: ReadonlySet<string>) => OpenedReceivers
  /** Changes with the access file. Default: no tenants. */
  tenancy?: () => Tenancy
  /** Only for an embedded Alertmanager, whose alerts outlive its process. */
  durability?: Readonly<{
    /** Takes new versions of alerts, and resolves when they are durable. */
    save: (alerts: readonly Alert[]) => Promise<void>
    /** Alerts that were resolved until this time may be swept, which removes them from the store. */
    sweepUntilMs: () => number
    onSwept: () => void
  }>
}>

/**
 * The parts that are replaced with each configuration. To stop them, `pipeline.leave()` ends waits and retries, and
 * `pipeline.cut()` also aborts running requests.
 */
type RunningConfig = Readonly<{
  config: AlertmanagerConfig
  routeLabels: OpenedReceivers['routeLabels']
  inhibitor: Inhibitor
  intervals: TimeIntervals
  pipeline: Pipeline
  dispatcher: Dispatcher
  receivers: OpenedReceivers['receivers']
}>

/** The progress of one request with alerts. */
class PostRequest {
  /** The stored alerts that must be routed, including mere repetitions. */
  readonly stored: Alert[] = []
  /** The alerts of which this request has stored a new version. */
  readonly changed: Alert[] = []
  /** An error message for each invalid alert. */
  readonly problems: string[] = []
  /** The names of the alerts for which there was no memory. */
  readonly namesOverMemory: string[] = []
  /** Keys of the alerts that later requests updated while this request paused, which makes its versions outdated. */
  readonly superseded = new Set<string>()
}

/** The owner of the configuration file. */
const fileOwner = null
/** The tenant of an alert that has none, and the owner of a configuration that was saved without a tenant. */
const noTenant = ''

const alertsPerSlice = 1_000
const mebibyte = 2 ** 20
/** How much of an alert's name an error message quotes. */
const quotedCharactersMax = 100

const notSuppressed = Object.freeze({ silencedBy: Object.freeze([]), inhibitedBy: Object.freeze([]) })

/** How long notifications that are being sent may take at shutdown, and when a configuration is replaced. */
const sendingMsMax = 10_000

const withoutMerging = (_stored: Alert, update: Alert): Alert => update

export class Alertmanager {
  readonly options: AlertmanagerOptions
  readonly silences: Silences
  readonly peer: Peer
  readonly store: AlertStore
  readonly decisions = new Decisions()
  readonly deliveries: DeliveryLog
  readonly undelivered: UndeliveredAlerts
  readonly startedMs: number
  readonly #startedMonotonicMs: number
  readonly #deps: AlertmanagerDependencies
  /** Detects steps (jumps) of the wall clock. */
  readonly #clockSteps: ClockSteps
  readonly #pipelineClock: Clock
  readonly #metrics: AlertmanagerMetrics
  readonly #configsByOwner = new Map<ConfigOwner, RunningConfig>()
  /** Also has replaced routes, whose groups a response may still be listing. */
  readonly #partsOfRoute = new WeakMap<Route, Pick<RunningConfig, 'routeLabels' | 'intervals' | 'receivers'>>()
  /** The inhibit rules of all configurations. */
  readonly #inhibitor: PipelineOptions['inhibitor'] = {
    inhibitionOf: (alert, nowMs) => this.#findInhibition(alert, nowMs),
  }
  readonly #dependencies: DependencyInhibitor
  #tenancy = noTenancy
  #sweepTimer: Timer | null = null
  /** Replaced configurations whose last notifications are still being sent. */
  readonly #retiring = new Set<Promise<void>>()
  /** Unfinished calls of `postInSlices`, the oldest first. */
  readonly #unfinishedPosts = new Set<PostRequest>()

  constructor(options: AlertmanagerOptions, deps: AlertmanagerDependencies) {
    this.options = options
    // The pipeline reads the time through `nowMs`, which first adjusts the times of alerts if the clock has stepped
    const { clock } = deps
    this.#pipelineClock = {
      nowMs: () => this.nowMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, task) => clock.after(delayMs, task),
      sleep: (delayMs) => clock.sleep(delayMs),
    }
    this.#deps = deps
    this.deliveries = new DeliveryLog(clock)
    deps.metrics.collect(() => this.deliveries.metrics())
    this.undelivered = new UndeliveredAlerts(options.retryForMs ?? 0, deps.logger)
    this.#clockSteps = new ClockSteps(clock)
    this.silences = deps.events === null ? deps.silences : recordedSilences(deps.silences, deps.events)
    this.#dependencies = new DependencyInhibitor({
      inhibitor: this.#inhibitor,
      silences: this.silences,
      isMutedByTime: (route, nowMs) => this.#mutingIntervals(route, nowMs).length > 0,
      tenantOf: (labels) => this.#tenantOf(labels),
    })
    this.peer = deps.peer
    this.startedMs = deps.clock.nowMs()
    this.#startedMonotonicMs = deps.clock.monotonicMs()
    this.store = new AlertStore({ perNameMax: options.alertsPerNameMax, bytesMax: options.alertsBytesMax ?? Infinity })
    this.#metrics = new AlertmanagerMetrics(deps.metrics, {
      alertsPerNameMax: options.alertsPerNameMax,
      groups: () => this.#allGroups(),
      nowMs: () => this.nowMs(),
      hasGroupKeyLabel: options.groupKeysInMetrics,
      hasAlertNameLabel: options.alertNamesInMetrics,
    })
    this.#scheduleSweep()
  }

  get config(): AlertmanagerConfig {
    const file = this.#configsByOwner.get(fileOwner)
    if (file === undefined) throw new Error('BUG: an Alertmanager is used before it has a configuration')
    return file.config
  }
  /** The saved configurations by their owners. */
  get saved(): ReadonlyMap<string, AlertmanagerConfig> {
    const configs = new Map<string, AlertmanagerConfig>()
    for (const [owner, { config }] of this.#configsByOwner) if (owner !== fileOwner) configs.set(owner, config)
    return configs
  }
  get tenancy(): Tenancy {
    return this.#tenancy
  }

  /** The wall time. If the clock has stepped, the times of all alerts are moved first. */
  nowMs(): number {
    const { nowMs, stepMs } = this.#clockSteps.read()
    if (stepMs === 0) return nowMs
    const moved = this.retained().map((alert) => afterClockStep(alert, stepMs, nowMs))
    this.replace(moved.filter((alert) => alert !== this.store.get(alert.identity)))
    return nowMs
  }

  routes(): Route[] {
    return [...this.#configsByOwner.values()].flatMap(({ dispatcher }) => [...dispatcher.tree.all()])
  }
  /** The routes that get an alert with these labels. */
  routesOf(labels: Labels): Route[] {
    return this.#configsFor(this.#tenantOf(labels)).flatMap(({ dispatcher }) => dispatcher.tree.match(labels))
  }
  /** Whether any of these routes has a receiver with an integration. */
  reachesIntegration(labels: Labels): boolean {
    return this.routesOf(labels).some((route) => this.#hasIntegration(route))
  }
  #hasIntegration(route: Route): boolean {
    return (this.#partsOfRoute.get(route)!.receivers.get(route.receiver)?.length ?? 0) > 0
  }
  /** Whether any receiver was paged for the alert, and not yet for its end. */
  hasPaged(alert: Alert): boolean {
    return this.#configsFor(this.#tenantOf(alert.identity.labels)).some(({ dispatcher, pipeline }) =>
      dispatcher.groupsOf(alert).some((group) => pipeline.hasPaged(group, alert)),
    )
  }
  #tenantOf(labels: Labels): string {
    return labelValue(labels, this.#tenancy.label)
  }
  /** The configurations that apply to the alerts of a tenant. */
  #configsFor(tenant: string): RunningConfig[] {
    const owners = tenant === noTenant ? [fileOwner, noTenant] : [fileOwner, noTenant, tenant]
    return owners.map((owner) => this.#configsByOwner.get(owner)).filter((running) => running !== undefined)
  }
  #findInhibition(alert: AlertIdentity, nowMs: number): Inhibition | null {
    for (const { inhibitor } of this.#configsFor(this.#tenantOf(alert.labels))) {
      const inhibition = inhibitor.inhibitionOf(alert, nowMs)
      if (inhibition !== null) return inhibition
    }
    return null
  }

  /**
   * Applies a configuration. Groups of unchanged routes keep their schedule. Throws if a receiver is invalid, and then
   * changes nothing.
   */
  apply(config: AlertmanagerConfig, owner: ConfigOwner = fileOwner): void {
    this.#followTenancy()
    this.#startConfig(config, owner)
    if (owner === fileOwner) this.#deps.events?.apply(config.eventOutputs)
  }

  /** Stops a saved configuration. */
  remove(owner: string): void {
    const removed = this.#configsByOwner.get(owner)
    if (removed === undefined) return
    this.#configsByOwner.delete(owner)
    // The owner no longer has receivers
    this.deliveries.configure(owner, new Map())
    removed.pipeline.leave()
    this.#retire(removed)
  }

  /** Restarts all configurations if the label that names an alert's tenant has changed. */
  #followTenancy(): void {
    const tenancy = this.#deps.tenancy?.() ?? noTenancy
    if (tenancy.label === this.#tenancy.label) return
    this.#tenancy = tenancy
    this.store.setTenantLabel(tenancy.label)
    for (const [owner, { config }] of this.#configsByOwner) {
      try {
        this.#startConfig(config, owner)
      } catch (thrown) {
        this.#deps.logger.error(
          { err: messageOf(thrown) },
          'Routes do not follow the new scope_label until the next successful reload',
        )
      }
    }
  }

  /** Starts a configuration, which takes over the alerts and groups of the owner's previous one. */
  #startConfig(config: AlertmanagerConfig, owner: ConfigOwner): void {
    const { clock, random, runtime, log, peer, sends, notificationMetrics, events } = this.#deps
    const { externalUrl, mutedInLog = false, sendsSilencedResolved = false, peerTimeoutMs, startDelayMs } = this.options
    const logger = owner === fileOwner ? this.#deps.logger : this.#deps.logger.child({ tenant: owner })
    const { tree, inhibitRules } = effectiveRouting(config, owner, this.#tenancy)
    const usedReceivers = new Set(Array.from(tree.all(), ({ receiver }) => receiver))
    const opened = this.#deps.openReceivers(config, usedReceivers)
    for (const warning of config.warnings) logger.warn({}, warning)
    this.#warnAboutRoutes(tree, logger)

    const previous = this.#configsByOwner.get(owner)
    const inhibitor = new Inhibitor(inhibitRules)
    const intervals = new TimeIntervals(config.timeIntervals)
    const { receivers } = opened
    const parts = { routeLabels: opened.routeLabels, intervals, receivers }
    for (const route of tree.all()) this.#partsOfRoute.set(route, parts)
    const { decisions, deliveries, undelivered } = this
    deliveries.configure(owner, opened.receivers)
    const pipelineDeps = {
      random,
      logger,
      log,
      peer,
      sends,
      peerTimeoutMs,
      decisions,
      events,
      externalUrl,
      mutedInLog,
      retryForMs: this.options.retryForMs ?? 0,
      deliveries,
      undelivered,
      clock: this.#pipelineClock,
      metrics: notificationMetrics,
      incidents: this.#deps.incidents,
    }
    const pipelineOptions: PipelineOptions = {
      inhibitor: this.#inhibitor,
      dependencies: {
        // An empty receiver is spared nothing, so its group records what happens to the alert elsewhere
        inhibitionOf: (alert, route, nowMs) =>
          this.#hasIntegration(route)
            ? this.#dependencies.inhibitionOf(alert, route, nowMs)
            : this.#inhibitionByParent(alert, nowMs),
        awaitsParent: (alert, nowMs) => this.#dependencies.awaitsParent(alert, nowMs),
      },
      intervals,
      silences: this.silences,
      sendsSilencedResolved,
      ...opened,
    }
    const pipeline = new Pipeline(pipelineDeps, pipelineOptions, previous?.pipeline)

    const alerts = this.retained(previous?.dispatcher.all() ?? [])
    for (const alert of alerts) inhibitor.add(alert)
    previous?.pipeline.leave()

    // The earliest time of a notification
    const startMs = this.#startedMonotonicMs + startDelayMs
    const dispatcher = new Dispatcher(
      tree,
      { runtime, clock, pipeline, decisions, events, startMs },
      previous?.dispatcher ?? null,
    )
    dispatcher.add(alerts)
    dispatcher.forgetPrevious()

    notificationMetrics.configured(opened.receivers)
    this.#configsByOwner.set(owner, { ...parts, config, inhibitor, pipeline, dispatcher })
    if (owner === fileOwner)
      this.#metrics.setConfigured({
        receivers: usedReceivers.size,
        integrations: [...receivers.values()].flat().length,
        inhibitionRules: config.inhibitRules.length,
      })
    if (previous !== undefined) this.#retire(previous)
  }

  #warnAboutRoutes(tree: Route, logger: Logger): void {
    const { log } = this.#deps
    for (const { key, parent, repeatIntervalMs } of tree.all()) {
      const isInherited = repeatIntervalMs === parent?.repeatIntervalMs
      if (repeatIntervalMs <= log.retentionMs || isInherited) continue
      logger.warn(
        { route: key, repeatInterval: printGoDuration(repeatIntervalMs), retention: printGoDuration(log.retentionMs) },
        'repeat_interval exceeds --data.retention: notifications repeat after the retention already',
      )
    }
  }

  /** All alerts in the store, plus resolved alerts that the store has removed but a group has yet to notify. */
  retained(groups = this.#allGroups()): Alert[] {
    const alerts = new Map<string, Alert>()
    for (const group of groups) for (const alert of group.alerts()) alerts.set(alert.identity.key, alert)
    for (const alert of this.store.all()) alerts.set(alert.identity.key, alert)
    return [...alerts.values()]
  }

  /** Lets running notifications finish for up to `sendingMsMax`, then aborts the rest and closes the receivers. */
  #retire({ dispatcher, pipeline, receivers }: RunningConfig): void {
    const retirement = (async () => {
      await dispatcher.stop(sendingMsMax)
      pipeline.cut()
      await Promise.all([...receivers.values()].flat().map((receiver) => receiver.close()))
    })().catch((thrown: unknown) => this.#deps.logger.warn({ err: messageOf(thrown) }, 'Closing receivers failed'))
    this.#retiring.add(retirement)
    void retirement.then(() => this.#retiring.delete(retirement))
  }

  /** Stores the valid alerts of a request. Returns an error message for each of the others. */
  post(posted: readonly PostedAlert[]): string[] {
    this.#followTenancy()
    const request = new PostRequest()
    for (const alert of posted) this.#accept(alert, request)
    void this.#deps.durability?.save(request.changed)
    return this.#dispatch(request)
  }

  /**
   * Like `post`, with pauses for other work, because there may be a hundred thousand alerts.
   * Nothing is notified before all of them are stored.
   */
  async postInSlices(posted: readonly PostedAlert[]): Promise<string[]> {
    this.#followTenancy()
    const request = new PostRequest()
    this.#unfinishedPosts.add(request)
    try {
      for (const [i, alert] of posted.entries()) {
        if (i > 0 && i % alertsPerSlice === 0) await this.#deps.clock.sleep(0)
        this.#accept(alert, request)
      }
    } finally {
      this.#unfinishedPosts.delete(request)
    }
    const problems = this.#dispatch(request)
    await this.#deps.durability?.save(request.changed)
    return problems
  }

  /**
   * Stores and routes versions of alerts that need no merging, such as those of another node. Returns the ones that fit
   * the limits.
   */
  replace(alerts: readonly Alert[]): readonly Alert[] {
    const nowMs = this.nowMs()
    const request = new PostRequest()
    for (const alert of alerts) {
      const before = this.store.get(alert.identity)
      const stored = this.store.put(alert, nowMs, withoutMerging)
      if (isRefusal(stored)) {
        this.#metrics.countLimited(alert.identity.name)
        continue
      }
      request.changed.push(stored)
      // No need to route the alert again: its groups have already sent the resolution, or are about to
      if (before !== undefined && isResolved(before, nowMs) && isResolved(stored, nowMs)) continue
      request.stored.push(stored)
      for (const earlierRequest of this.#unfinishedPosts) earlierRequest.superseded.add(alert.identity.key)
    }
    if (request.stored.length > 0) this.#dispatch(request)
    return request.changed
  }

  /** Forgets all alerts without notifying anyone. */
  discard(): void {
    const matchesEveryAlert = (): boolean => true
    this.store.sweep(this.nowMs(), matchesEveryAlert)
    this.#dependencies.sweep(Infinity)
    for (const { inhibitor, dispatcher } of this.#configsByOwner.values()) {
      // An inhibitor forgets the alerts that are resolved at the given time
      inhibitor.sweep(Infinity)
      dispatcher.discard()
    }
  }

  /** Validates and stores one alert, and notes the outcome in the request. */
  #accept(posted: PostedAlert, request: PostRequest): void {
    const { problems, namesOverMemory, superseded } = request
    const { logger, events, durability } = this.#deps

    // The `resolve_timeout` in a tenant's saved configuration takes precedence over that of the file
    const tenantConfig = this.#configsByOwner.get(this.#tenantOf(posted.labels))?.config.saved
    const resolveTimeoutMs = tenantConfig?.resolveTimeoutMs ?? this.config.resolveTimeoutMs
    const nowMs = this.nowMs()
    const alert = completeAlert(posted, {
      nowMs,
      resolveTimeoutMs,
      identityOf: (labels) => this.store.identityOf(labels),
    })
    this.#metrics.countReceived(isResolved(alert, nowMs))

    const problem = checkAlert(alert, this.options.matcherMode)
    if (problem !== null) {
      this.#metrics.countInvalid()
      problems.push(problem)
      return
    }
    if (superseded.has(alert.identity.key)) return

    const before = this.store.get(alert.identity)
    // Durable alerts get a version, which orders their updates across nodes. Null means that this update is outdated
    const update = durability === undefined ? alert : nextVersion(before, alert)
    if (update === null) return
    const stored = this.store.put(update, nowMs)
    if (isRefusal(stored)) {
      this.#metrics.countLimited(alert.identity.name)
      if (stored === 'memory') namesOverMemory.push(alert.identity.name)
      else logger.warn({ alertname: alert.identity.name }, 'An alert is rejected: there are too many with its name')
      return
    }

    request.stored.push(stored)
    if (before === undefined || isNewer(stored, before)) request.changed.push(stored)
    for (const earlierRequest of this.#unfinishedPosts) {
      if (earlierRequest === request) break
      earlierRequest.superseded.add(alert.identity.key)
    }
    if (before === undefined) events?.record(alertCreated(stored, nowMs))
  }

  /**
   * Passes a request's alerts to the inhibitors and then to the routes, so that inhibited alerts are not notified.
   * Returns the request's error messages.
   */
  #dispatch({ stored, problems, namesOverMemory, superseded }: PostRequest): string[] {
    const { clock } = this.#deps
    const startedMs = clock.monotonicMs()
    const current = stored.filter(({ identity }) => !superseded.has(identity.key))
    const byOwner = Map.groupBy(current, ({ identity }): ConfigOwner => this.#tenantOf(identity.labels))
    // The file and the configuration saved without a tenant get all alerts
    byOwner.set(fileOwner, current).set(noTenant, current)

    for (const alert of current) this.#dependencies.add(alert)
    for (const [owner, alerts] of byOwner)
      for (const alert of alerts) this.#configsByOwner.get(owner)?.inhibitor.add(alert)
    for (const [owner, alerts] of byOwner) this.#configsByOwner.get(owner)?.dispatcher.add(alerts)
    this.#metrics.observeProcessing(current.length, (clock.monotonicMs() - startedMs) / 1000)

    if (namesOverMemory.length > 0) {
      const limit = `${Math.round(this.options.alertsBytesMax! / mebibyte)} MiB`
      const example = JSON.stringify(namesOverMemory[0]!.slice(0, quotedCharactersMax))
      problems.push(
        `cannot store ${namesOverMemory.length} new alerts such as ${example}: ` +
          `the ${this.store.size} known ones fill the limit of ${limit} (--alerts.max-memory)`,
      )
    }
    return problems
  }

  /** Alerts that are not resolved. */
  *alerts(): Generator<Alert> {
    const nowMs = this.nowMs()
    for (const alert of this.store.all()) if (alert.endsAt.ms >= nowMs) yield alert
  }
  groups(): AlertGroup[] {
    return this.#allGroups().sort(compareGroups)
  }
  #allGroups(): AlertGroup[] {
    return [...this.#configsByOwner.values()].flatMap(({ dispatcher }) => dispatcher.all())
  }
  /** Flushes a group now. Returns false if there is no group with this key. */
  async flushNow(key: string): Promise<boolean> {
    const flushes = Array.from(this.#configsByOwner.values(), ({ dispatcher }) => dispatcher.flushNow(key))
    const wasFound = await Promise.all(flushes)
    return wasFound.includes(true)
  }
  /** Sends a test notification. Rejects with NOT_FOUND if no route uses the receiver. */
  async testReceiver(owner: ConfigOwner, test: ReceiverTest): Promise<TestResult[]> {
    const integrations = this.#configsByOwner.get(owner)?.receivers.get(test.receiver)
    if (integrations === undefined)
      throw new PromhiveError('NOT_FOUND', `no route uses a receiver named ${JSON.stringify(test.receiver)}`)
    const { externalUrl } = this.options
    return runReceiverTest(test, integrations, { clock: this.#deps.clock, deliveries: this.deliveries, externalUrl })
  }
  /** The labels of the group's route, evaluated for its present alerts. */
  routeLabels(group: AlertGroup): Labels {
    const nowMs = this.nowMs()
    if (Object.keys(group.route.labels).length === 0) return []
    return this.#partsOfRoute.get(group.route)!.routeLabels(
      group,
      [...group.alerts()].sort(compareAlerts).map((alert) => notifiedAlert(alert, nowMs)),
    )
  }
  /** Names of the time intervals that mute a group now. */
  mutedBy({ route }: AlertGroup): readonly string[] {
    return this.#mutingIntervals(route, this.nowMs())
  }
  #mutingIntervals(route: Route, nowMs: number): readonly string[] {
    return mutingIntervals(route, this.#partsOfRoute.get(route)!.intervals, nowMs)
  }
  /** The time until a group's next flush. */
  untilDueMs(group: AlertGroup): number {
    return group.dueMs - this.#deps.clock.monotonicMs()
  }
  /** The silences and alerts that suppress an alert now. */
  suppressionOf(alert: Alert): Readonly<{ silencedBy: readonly string[]; inhibitedBy: readonly string[] }> {
    const nowMs = this.nowMs()
    const inhibition = this.#findInhibition(alert.identity, nowMs) ?? this.#inhibitionByParent(alert, nowMs)
    const silencedBy = silencesOf(alert, this.silences, nowMs).ids
    if (inhibition === null && silencedBy.length === 0) return notSuppressed
    return { silencedBy, inhibitedBy: inhibition === null ? [] : [inhibition.source.fingerprint] }
  }
  /** Null if any receiver is still notified of the alert. */
  #inhibitionByParent(alert: Alert, nowMs: number): Inhibition | null {
    if (!alert.origin?.dependency?.parents.length) return null
    const routes = this.routesOf(alert.identity.labels)
    const notifying = routes.filter((route) => this.#hasIntegration(route))
    const deciding = notifying.length > 0 ? notifying : routes
    const inhibitions = deciding.map((route) => this.#dependencies.inhibitionOf(alert, route, nowMs))
    return inhibitions.includes(null) ? null : (inhibitions[0] ?? null)
  }

  /** Removes resolved alerts once in every `sweepIntervalMs`. */
  #scheduleSweep(): void {
    const { clock, durability } = this.#deps
    this.#sweepTimer = clock.after(this.options.sweepIntervalMs, () => {
      const nowMs = this.nowMs()
      this.store.sweep(durability?.sweepUntilMs() ?? nowMs, maySweep)
      durability?.onSwept()
      for (const { inhibitor } of this.#configsByOwner.values()) inhibitor.sweep(nowMs)
      this.#dependencies.sweep(nowMs)
      this.#scheduleSweep()
    })
  }

  /** Stops notifying. Resolves when notifications that are being sent have been answered, or have timed out. */
  async stop(): Promise<void> {
    this.#sweepTimer?.cancel()
    for (const running of this.#configsByOwner.values()) {
      running.pipeline.leave()
      this.#retire(running)
    }
    await Promise.all(this.#retiring)
  }
}
