// A Prometheus server: its HTTP server, its storage, and the parts that use the storage (roles.ts).
// Starts these, applies configurations, and stops them in order.
//
//   start: configuration ─▶ storage (replay) and listeners (status 503 until ready) ─▶ ready ─▶ rules, notifier, discovery, scraping
//   stop:  discovery, scraping ─▶ rules ─▶ notifier (drains) ─▶ listeners ─▶ storage (snapshots)
import { hostname } from 'node:os'
import { hasLeft } from '../../../protocols/http/node-states.ts'
import { commandLineForApi } from '../../config/serve-flags.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { budgetMetrics } from '../../base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../base/metrics.ts'
import type { AccessFile } from '../../access/access-file.ts'
import { listenerMetrics } from '../connection-metrics.ts'
import { limitThreadCaches } from '../../base/memory/thread-caches.ts'
import { startApi, type PrometheusApi } from '../../api/prometheus/prometheus-api.ts'
import { Notifications, notices } from '../../api/prometheus/notifications.ts'
import type { DiscoveryPorts } from '../../discovery/mechanism.ts'
import { refusedRetryMs } from '../../model/appender.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { Compute } from '../../ports/compute.ts'
import type { Profiler } from '../../ports/profiler.ts'
import { nodeClock } from '../../ports/node/clock.ts'
import { LoopWatch } from '../../ports/node/loop-watch.ts'
import type { LogLevel } from '../../ports/node/logger.ts'
import { nodeKeys } from '../../ports/node/keys.ts'
import { nodeRandom } from '../../ports/node/random.ts'
import { nodeResolver } from '../../ports/node/resolver.ts'
import { nodeWatcher } from '../../ports/node/watcher.ts'
import { decompressors } from '../storage/decompressors.ts'
import type { EmbeddedAlertmanager } from '../alertmanager/embedded.ts'
import { handleRouteChannels } from '../alertmanager/route-channels.ts'
import { actorSubjects } from '../hive/actor-subjects.ts'
import { Admin, type AdminDependencies } from './admin.ts'
import { apiBackend, type BackendDependencies } from './backend.ts'
import { DeletedSeries } from './deleted-series.ts'
import { apiOptions } from './api-options.ts'
import { buildInfo } from './build-info.ts'
import { loadConfigurationSteps, sharedChecksumOf, type Loaded } from './configuration.ts'
import { ConfigurationInUse, type Configuration } from './configuration-in-use.ts'
import { openPairLog } from '../storage/pair-log.ts'
import { Receiving } from './receiving.ts'
import { processMetrics } from './process-metrics.ts'
import { profilesBackend } from './profiles.ts'
import { Roles } from './roles.ts'
import { SavedDocuments } from './saved-documents.ts'
import type { DashboardMaps } from '../../monitors/dashboard-maps.ts'
import type { Settings } from './settings.ts'
import { unprotectedPartsCheck } from './unprotected-parts.ts'
import type { OtlpReceiver } from '../../write-receiver/otlp.ts'
import { requestEveryone } from '../../replication/peers/request-everyone.ts'
import type { HiveNode } from '../hive/open.ts'
import type { SetupWarnings } from '../hive/setup-warnings.ts'
import type { ServerHistory } from '../history.ts'
import type { HistoryOverview } from '../../../protocols/http/history-responses.ts'
import { storageSettings, type OpeningStorage } from '../storage/node-storage.ts'
import type { Storage } from '../storage/storage.ts'
import type { Tracing } from '../../tracing/tracing.ts'
import { tracedHttp } from '../../tracing/traced-http.ts'
import { openTracing } from '../tracing.ts'
import { agentMetrics } from '../storage/agent-metrics.ts'
import { limitMetrics, limitStatus } from '../storage/limit-status.ts'
import { storageMetrics } from '../storage/storage-metrics.ts'
import { allRead, recordFormats } from '../../../protocols/bus/older-members.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import { channels } from '../../../protocols/bus/control.ts'
import { takeOver } from '../../data-directory/takeover.ts'
import { incidentRoutes } from '../../api/prometheus/rules/incident-routes.ts'
import type { Route } from '../../api/edge/routes.ts'
import { Incidents } from '../incidents/incidents.ts'
import { SavedGroups } from '../../ruler/saved-groups.ts'
import { TeamRules } from '../../ruler/team-rules.ts'
import { ruleChecks } from './rule-checks.ts'
import type { FallbackFiles } from '../fallback-files.ts'
import { randomId } from '../../ports/random.ts'
import { noteRunWithoutBucket } from '../../data-directory/origin.ts'
import type { ServerOutside } from '../../ports/outside.ts'
import { serverOutside, type ServerTrial } from './outside.ts'

export type ServerDependencies = Readonly<{
  loaded: Loaded
  /** The files from which `loaded` was read. */
  configFiles: FallbackFiles
  /** The storage, which may still be opening. The server closes it. */
  opening: OpeningStorage
  /** The node's part in a hive; null outside a hive. */
  member: HiveNode | null
  /** The embedded Alertmanager, which is started before the rules and stopped after them. */
  alertmanager: EmbeddedAlertmanager | null
  /** Returns the groups of the embedded Pushgateway for a backup. */
  pushedGroups: AdminDependencies['pushedGroups']
  /** Null without --web.access.file. */
  access: AccessFile | null
  compute: Compute
  profiler: Profiler
  onQuit: () => void
  /** Applies `runtime.log_level`. */
  setLogLevel: (level: LogLevel) => void
  trial?: ServerTrial
}>

const learnPausesEveryMs = 60_000
const maintainDocumentsEveryMs = 60_000
const checkScopeLabelEveryMs = 2_000
const checkProtectionEveryMs = 10_000

/** The parts that exist once the storage is open. */
type Opened = Readonly<{
  storage: Storage
  roles: Roles
  history: ServerHistory | null
  admin: Admin
  /** Asks all nodes of a hive; null outside a hive. */
  everyone: ReturnType<typeof requestEveryone> | null
}>

export class Server {
  readonly #settings: Settings
  readonly #logger: Logger
  readonly #deps: ServerDependencies
  readonly #clock: Clock = nodeClock()
  readonly #random = nodeRandom()
  readonly #metrics = new MetricsRegistry()
  readonly #outside: ServerOutside
  readonly #tracing: Tracing
  readonly #receiving: Receiving
  readonly #notifications: Notifications
  readonly #startTimeMs = this.#clock.nowMs()
  readonly #watch: LoopWatch
  readonly #documents: SavedDocuments
  readonly #teamRules: TeamRules
  readonly #incidents: Incidents
  readonly #scopeLabel = (): string => this.#deps.access?.current().scopeLabel ?? ''
  readonly #configuration: ConfigurationInUse
  #state: 'starting' | 'ready' | 'stopping' = 'starting'
  #opened: Opened | null = null
  /** Known before `#opened`, so that a failed start also releases its claim in the bucket. */
  #history: ServerHistory | null = null
  #dashboardMaps: DashboardMaps | null = null
  #endSubjects: (() => void) | null = null
  #incidentRoutes: readonly Route[] = []
  #api: PrometheusApi | null = null
  #deleted: DeletedSeries | null = null
  #otlp: OtlpReceiver | null = null
  #setupWarnings: SetupWarnings | null = null
  #timers: Timer[] = []

  constructor(settings: Settings, logger: Logger, deps: ServerDependencies) {
    this.#settings = settings
    this.#logger = logger
    this.#deps = deps
    const clock = this.#clock
    const metrics = this.#metrics
    const { disk, http } = (this.#outside = serverOutside(metrics, deps.trial))
    this.#receiving = new Receiving(clock, deps.member?.hive ?? null, settings.memory.headBytes)
    this.#watch = new LoopWatch(logger)
    const ports = { disk, clock, random: this.#random, logger: logger.child({ component: 'documents' }) }
    this.#documents = new SavedDocuments(settings.dataDirectory, {
      ...ports,
      hive: deps.member?.hive ?? null,
      limitBytes: settings.memory.limitBytes,
    })
    const hive = deps.member?.storage.incidentGossip ?? null
    this.#incidents = new Incidents(settings, { ...ports, logger, hive, scopeLabel: this.#scopeLabel })
    if (!settings.isAgent) metrics.collect(() => this.#incidents.metrics())
    this.#tracing = openTracing('prometheus', buildInfo.version, { clock, random: this.#random, http, metrics, logger })
    this.#notifications = new Notifications(
      () => clock.nowMs(),
      settings.flags['web.max-notifications-subscribers'],
      metrics,
    )
    this.#teamRules = new TeamRules({
      saved: new SavedGroups(this.#documents.store('rules'), ruleChecks(settings.promql), clock, logger),
      scopeLabel: this.#scopeLabel,
      unrestricted: settings.flags['kubernetes.monitors.unrestricted-rule-namespaces'].filter((name) => name !== ''),
      notices: this.#notifications,
      logger,
    })
    this.#configuration = new ConfigurationInUse({
      loaded: deps.loaded,
      read: (before) => deps.trial?.read(before) ?? loadConfigurationSteps(settings, before, deps.configFiles),
      apply: (now, before) => this.#apply(now, before).then(() => deps.configFiles.applied()),
      follow: async (effective) => {
        await opened(this.#opened).roles.follow(effective)
        deps.member?.hive.membership.configure(sharedChecksumOf(effective, settings))
      },
      complete: (loaded) =>
        this.#teamRules.addTo(deps.trial?.withoutSkippedJobs(loaded) ?? deps.member?.managed?.adapt(loaded) ?? loaded),
      file: settings.configFile,
      clock,
      metrics,
      notifications: this.#notifications,
      logger,
    })
  }

  get addresses(): readonly string[] {
    return this.#api?.addresses ?? []
  }

  /** Starts to listen. Until `start` has completed, requests get the response that the server is starting. */
  async listen(): Promise<void> {
    const logger = this.#logger
    this.#metrics.collect(processMetrics(this.#startTimeMs, buildInfo))
    this.#metrics.collect(() => budgetMetrics(this.#settings.memory))
    this.#watch.start()
    this.#metrics.collect(() => this.#watch.metrics())
    this.#metrics.collect(() => this.#deps.access?.metrics() ?? [])
    this.#notifications.add(notices.starting)
    if (this.#settings.flags['web.enable-otlp-receiver']) {
      const { otlpReceiver } = await import('./otlp.ts')
      this.#otlp = otlpReceiver({ ...this.#backendDependencies(), logger: logger.child({ component: 'web' }) })
    }
    const backend = (this.#deps.trial?.backend ?? apiBackend)(this.#backendDependencies())
    this.#incidentRoutes = incidentRoutes(backend, 'alertmanager')
    this.#api = await startApi(apiOptions(this.#settings, this.#random), backend, {
      clock: this.#clock,
      logger: logger.child({ component: 'web' }),
      tracer: this.#tracing,
      metrics: this.#metrics,
      connections: listenerMetrics(this.#metrics),
      notifications: this.#notifications,
      access: this.#deps.access,
      ...(this.#deps.member?.managed === null && {
        peers: this.#deps.member.storage.endpoint(this.#settings.routePrefix),
      }),
    })
  }

  /** Waits for the storage, then starts all other parts. */
  async start(): Promise<void> {
    const { flags, dataDirectory, features } = this.#settings
    const { alertmanager, opening, loaded } = this.#deps
    const hive = this.#deps.member?.storage.gossip ?? null
    if (alertmanager === null) hive?.serve(() => ({ name: '', parts: [] }))
    const ofIncidents = { incidents: this.#incidents.recorder, incidentRoutes: this.#incidentRoutes }
    await alertmanager?.start({
      ...ofIncidents,
      notices: this.#notifications,
      store: this.#documents.store('alertmanager'),
      hive,
    })
    const storage = await opening.storage
    this.#incidents.open()
    await this.#deps.member?.clockChecked
    const { roles } = (this.#opened = await this.#open(storage))
    await this.#documents.start()
    this.#followSavedGroups()
    await this.#configuration.apply()
    if (flags['web.remote-write-receiver.replica-label'].length > 0)
      await this.#api!.resumePairs(
        await openPairLog(dataDirectory, { disk: this.#outside.disk, clock: this.#clock, logger: this.#logger }),
      )
    roles.start()
    if (flags['kubernetes.dashboards'] !== '') await this.#followDashboards(roles.discoveryPorts)
    if (flags['kubernetes.monitors']) await this.#followMonitors(roles.discoveryPorts)
    this.#serveSubjects()
    if (this.#deps.member !== null) await this.#watchSetup(this.#deps.member, roles)
    this.#state = 'ready'
    this.#configuration.begin()
    this.#notifications.remove(notices.starting)
    this.#documents.maintain(this.#notifications)
    this.#every(maintainDocumentsEveryMs, async () => this.#documents.maintain(this.#notifications))
    if (this.#deps.access !== null)
      this.#every(checkScopeLabelEveryMs, async () => this.#teamRules.isOutdated && this.#configuration.refresh())
    const checkProtection = unprotectedPartsCheck(flags, this.#notifications, this.#logger)
    if (checkProtection !== null) {
      checkProtection()
      this.#every(checkProtectionEveryMs, async () => checkProtection())
    }
    this.#logger.info(
      {
        address: this.addresses.join(', '),
        data: dataDirectory,
        config: this.#settings.configFile,
        shards: storage.shards,
        storage_workers: storage.workers.count,
        jobs: loaded.config.scrapeJobs.length,
        rule_groups: loaded.groups.length,
        replayed_records: storage.workers.replay.done,
        opened_in: `${Math.round(storage.openedMs)}ms`,
      },
      'Server is ready: main thread runs web, scraping, rules and notifier; storage workers run shards and queries',
    )
    if (this.#deps.member !== null) {
      void roles.learnPauses()
      // a node that was cut off for a while has missed orders
      this.#every(learnPausesEveryMs, () => roles.learnPauses())
    }
    if (this.#otlp !== null) this.#every(refusedRetryMs, async () => this.#otlp?.sweep())
    this.#every(flags['storage.tsdb.block-reload-interval'], () => storage.maintain())
    if (flags['config.auto-reload'] || features.has('auto-reload-config'))
      this.#every(flags['config.auto-reload-interval'], this.#configuration.reloaderOfChanges())
  }

  /** Creates the parts that use the storage. */
  async #open(storage: Storage): Promise<Opened> {
    const { isAgent, hasHistory, dataDirectory } = this.#settings
    const logger = this.#logger
    const { member, alertmanager, loaded, compute } = this.#deps
    const disk = this.#outside.disk
    const clock = this.#clock
    const metrics = this.#metrics
    const random = this.#random
    // data of a Prometheus must be imported before newer samples are appended
    const taken = isAgent
      ? null
      : await takeOver(dataDirectory, {
          appender: storage.appender,
          disk,
          decompress: decompressors,
          logger: logger.child({ component: 'tsdb' }),
          chunkRangeMs: storage.chunkRangeMs,
        })
    storage.filesDamaged += taken?.damages ?? 0
    this.#receiving.start(storage.appender.receiving())
    metrics.collect(async () => {
      const families = await storageMetrics(storage)
      return isAgent ? [...families, ...agentMetrics(families, storage.appender.exemplarsAppended)] : families
    })
    if (!isAgent) metrics.collect(async () => limitMetrics(await limitStatus(storage, this.#settings.memory)))
    if (member !== null) metrics.collect(() => [...member.hive.metrics(), ...member.storage.metrics()])
    let history: ServerHistory | null = null
    if (hasHistory) {
      const { openHistory } = await import('../history.ts')
      const ports = {
        compute,
        disk,
        clock,
        random,
        metrics,
        notices: this.#notifications,
        logger: logger.child({ component: 'history' }),
      }
      history = this.#history = await openHistory(
        this.#settings,
        loaded.config.global.externalLabels,
        storage,
        ports,
        member,
      )
    } else if (!isAgent)
      noteRunWithoutBucket(
        { disk, dataDirectory: this.#settings.dataDirectory },
        member?.hive.membership.table.hive ?? randomId(random),
        logger,
      )
    const roles = new Roles(this.#settings, storage, loaded, {
      clock,
      random,
      ...this.#outside,
      withPast: this.#deps.trial?.withPast,
      tracedHttp: tracedHttp(this.#outside.http, this.#tracing),
      tracer: this.#tracing,
      resolver: nodeResolver(),
      keys: nodeKeys(),
      watcher: nodeWatcher(),
      environment: process.env,
      scopeLabel: this.#scopeLabel,
      hostname: hostname(),
      metrics,
      logger,
      hive: member && { ...member.hive, gossip: member.storage.ruleGossip },
      ...(history !== null && { history: history.queries }),
      incidents: this.#incidents,
      ownAlertmanager: alertmanager?.own() ?? null,
    })
    this.#receiving.onSamples = () => roles.ruleStore.noteReceived()
    const { workers, appender } = storage
    limitThreadCaches(this.#settings.memory, workers.count)
    const orderOthers = member === null ? null : member.storage.order.bind(member.storage)
    const deleted = (this.#deleted = new DeletedSeries(clock, member?.hive.bus ?? null, (idleMs) => {
      this.#api?.releaseIdle(idleMs)
      void this.#otlp?.sweep(idleMs)
    }))
    const catchUp = member?.storage.catchUp.bind(member.storage)
    const alertmanagerDirectory = this.#settings.flags['alertmanager.storage.path']
    const admin = new Admin({
      history,
      workers,
      holders: storage.holders,
      appender,
      disk,
      clock,
      random,
      dataDirectory,
      alertmanagerDirectory,
      pushedGroups: this.#deps.pushedGroups,
      isDrained: () => member !== null && hasLeft(nodeOf(member.hive.membership.table, member.hive.membership.number)),
      catchUp,
      orderOthers,
      repair: member?.storage.repair,
      onDeleted: () => deleted.notifyAll(),
    })
    if (member === null) return { storage, roles, history, admin, everyone: null }
    const { control } = roles
    member.storage.obey = (order) => admin.obey(order)
    control.handle(channels.writtenMetadata, (metric) => this.#receiving.metadata.list(metric))
    control.handle(channels.shardReplicas, () => member.storage.replicas())
    control.handle(channels.historyWork, async () => (await history?.work()) ?? [])
    handleRouteChannels(control, alertmanager?.running() ?? null, member.hive.name, this.#clock)
    const everyone = requestEveryone({
      ...member.hive,
      request: (channel, request) => control.request(channel, request),
      logger,
    })
    roles.requestEveryone = everyone.request
    return { storage, roles, history, admin, everyone }
  }

  /**
   * Loads the configuration file again and applies it, after the start if that is still in progress.
   * Rejects if the file is invalid; then the current configuration is kept.
   */
  reload(): Promise<void> {
    return this.#configuration.reload()
  }

  async stop(): Promise<void> {
    if (this.#state === 'stopping') return
    const { member, alertmanager, opening } = this.#deps
    if (this.#state === 'ready') await member?.leave()
    this.#state = 'stopping'
    this.#notifications.add(notices.stopping)
    for (const timer of this.#timers) timer.cancel()
    this.#opened?.everyone?.close()
    this.#endSubjects?.()
    this.#setupWarnings?.stop()
    this.#deleted?.stop()
    this.#configuration.end()
    this.#teamRules.saved.stop()
    this.#dashboardMaps?.stop()
    this.#documents.stop()
    await this.#opened?.roles.stop()
    await alertmanager?.stop()
    await this.#incidents.close()
    await this.#api?.close()
    this.#otlp?.close()
    try {
      // if the start has failed, the storage may still be opening
      await (await opening.storage.catch(() => null))?.close()
      await this.#opened?.roles.close()
    } finally {
      // otherwise the next start would wait for minutes, to rule out that this server is still running
      await this.#history?.close()
    }
    await member?.hive.close()
    await this.#tracing.close()
    this.#watch.stop()
  }

  /** Applies a configuration to all parts. Unsupported sections were rejected before. */
  async #apply({ files, effective }: Configuration, before: Loaded): Promise<void> {
    const { storage, roles, history } = opened(this.#opened)
    const { member, setLogLevel } = this.#deps
    await roles.apply(effective)
    await history?.identify(effective.config.global.externalLabels)
    await this.#tracing.apply(effective.config.tracing)
    member?.hive.membership.configure(sharedChecksumOf(effective, this.#settings))
    setLogLevel(files.config.logLevel || this.#settings.logLevel)
    // the storage was opened with the first configuration
    if (files === before) return
    const { exemplarsMax } = files.config.storage
    if (before.config.storage.exemplarsMax !== exemplarsMax && this.#settings.features.has('exemplar-storage')) {
      await storage.workers.resizeExemplars(Math.max(0, exemplarsMax))
    }
    await storage.configure(storageSettings(this.#settings, files))
  }

  async #followMonitors(discovery: Omit<DiscoveryPorts, 'trouble'>): Promise<void> {
    const { followMonitors } = await import('./monitors.ts')
    const ports = {
      ...discovery,
      log: this.#logger.child({ component: 'monitors' }),
      registry: this.#metrics,
      hostname: hostname(),
      countFailure: () => discovery.metrics.kubernetes.failures.inc(),
    }
    this.#configuration.followMonitors((loaded, onChange) => followMonitors(this.#settings, loaded, ports, onChange))
  }

  async #watchSetup({ hive: { membership, bus } }: HiveNode, roles: Roles): Promise<void> {
    const { SetupWarnings: Warnings, hasFilesystemBucket } = await import('../hive/setup-warnings.ts')
    this.#setupWarnings = new Warnings({
      settings: this.#settings,
      isBucketDirectory: await hasFilesystemBucket(this.#settings, this.#outside.disk),
      config: () => this.#configuration.effective.config,
      discovered: () => roles.discovered(),
      membership,
      bus,
      clock: this.#clock,
      logger: this.#logger,
    })
  }

  #serveSubjects(): void {
    const { member } = this.#deps
    const { everyone } = opened(this.#opened)
    if (member === null || everyone === null) return
    const deps = {
      ...this.#backendDependencies(),
      request: everyone.request,
      options: apiOptions(this.#settings, this.#random),
    }
    this.#endSubjects = member.hive.serve(actorSubjects(deps))
    member.managed?.ready(() => everyone.request(channels.activeTargets, { health: ['up'] }))
  }

  #followSavedGroups(): void {
    const failed = (thrown: unknown): void =>
      this.#logger.error({ err: messageOf(thrown) }, 'Cannot apply the saved rule groups')
    this.#documents.store('rules').onChange(() => void this.#configuration.refresh().catch(failed))
    if (!this.#settings.isAgent)
      this.#metrics.collect(() => [...this.#teamRules.metrics(), ...this.#documents.metrics()])
  }

  async #followDashboards(discovery: Omit<DiscoveryPorts, 'trouble'>): Promise<void> {
    const { DashboardMaps: Maps } = await import('../../monitors/dashboard-maps.ts')
    const { flags } = this.#settings
    const options = {
      selector: flags['kubernetes.dashboards'],
      namespaces: flags['kubernetes.monitors.namespaces'].filter((name) => name !== ''),
      kubeconfigFile: flags['kubernetes.monitors.kubeconfig-file'],
    }
    this.#dashboardMaps = new Maps(options, { ...discovery, log: this.#logger.child({ component: 'dashboards' }) })
    this.#dashboardMaps.start()
  }

  /** Repeats a task at this interval, also after a failure, which is logged. */
  #every(intervalMs: number, task: () => Promise<unknown>): void {
    const slot = this.#timers.length
    const next = (): void => {
      this.#timers[slot] = this.#clock.after(intervalMs, () => {
        task()
          .catch((thrown: unknown) => this.#logger.error({ err: messageOf(thrown) }, 'a periodic task failed'))
          .finally(() => {
            if (this.#state === 'ready') next()
          })
      })
    }
    next()
  }

  /** The embedded Alertmanager for users of this server. Null if the Alertmanager has users of its own. */
  #shownAlertmanager(): BackendDependencies['alertmanager'] {
    const { flags } = this.#settings
    const own = this.#deps.alertmanager
    return own !== null && ['', flags['web.config.file']].includes(flags['alertmanager.web.config.file'])
      ? own.handler
      : null
  }

  async #historyOverview(): Promise<HistoryOverview | null> {
    const { history = null, everyone = null } = this.#opened ?? {}
    return history?.overview((await everyone?.request(channels.historyWork, null)) ?? []) ?? null
  }

  #backendDependencies(): BackendDependencies {
    const { member, profiler, opening, onQuit } = this.#deps
    const configuration = this.#configuration
    const request: BackendDependencies['request'] = async (channel, request, warnings) => {
      const { everyone, roles } = opened(this.#opened)
      if (everyone === null) return roles.control.request(channel, request)
      // Once a node counts as dead, the others do its work
      const warning = 'partial response: a node of the hive has not responded, so its targets and alerts are missing'
      return everyone.request(channel, request, (_, isAlive) => isAlive && warnings?.add(warning))
    }
    return {
      settings: this.#settings,
      disk: this.#outside.disk,
      clock: this.#clock,
      random: this.#random,
      metrics: this.#metrics,
      appender: this.#receiving.appender,
      pairs: this.#receiving.pairs,
      metadata: this.#receiving.metadata,
      isMetadataShared: () => member !== null && this.#receiving.isMetadataShared,
      allCountTargets: () => member === null || allRead(member.hive.membership.table, recordFormats.targetCounts),
      startTimeMs: this.#startTimeMs,
      state: () => this.#state,
      reload: () => this.reload(),
      quit: onQuit,
      loaded: () => configuration.effective,
      history: () => this.#historyOverview(),
      monitors: () => this.#teamRules.withRejections(configuration.monitors()),
      savedGroups: this.#teamRules.saved,
      scopeLabel: this.#scopeLabel,
      refreshRules: () => configuration.refresh(),
      dashboardMaps: () => this.#dashboardMaps,
      documents: this.#documents,
      incidents: this.#incidents,
      logger: this.#logger,
      lastConfigMs: () => configuration.appliedMs,
      reloadSucceeded: () => configuration.isReloaded,
      storage: () => opened(this.#opened).storage,
      replay: () => opening.replay,
      queries: () => opened(this.#opened).roles.queries,
      admin: () => opened(this.#opened).admin,
      cluster: member?.backend(request, () => this.#setupWarnings?.list ?? []) ?? null,
      alertmanager: this.#shownAlertmanager(),
      ownAlertmanagerConfig: () => this.#deps.alertmanager?.running() ?? null,
      alertmanagerConnections: () => opened(this.#opened).roles.alertmanagerConnections(),
      otlp: this.#otlp,
      profiles: profilesBackend({
        profiler,
        clock: this.#clock,
        version: buildInfo.version,
        actors: () => this.#opened?.roles.runtime.list() ?? [],
        resources: () => process.getActiveResourcesInfo(),
        commandLine: commandLineForApi(process.argv),
      }),
      request,
    }
  }
}

function opened(deps: Opened | null): Opened {
  if (deps === null) throw new PromhiveError('UNAVAILABLE', 'the server is starting')
  return deps
}
