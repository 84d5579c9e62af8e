// A Prometheus server: its HTTP server, its storage, and the parts that use the storage (roles.ts).
// Starts these, applies configurations, and stops them in order. The files in startup/ create and connect the parts.
//
//   start: configuration ─▶ storage (replay) and listeners (status 503 until ready) ─▶ ready ─▶ rules, notifier, discovery, scraping
//   stop:  discovery, scraping ─▶ rules ─▶ notifier (drains) ─▶ listeners ─▶ storage (snapshots)
//
// Terms:
//   trial       a run of `promhive try`, which replaces some parts
//   member      this node's part in a hive; null on a single server
//   effective   the configuration of the files, plus Kubernetes resources and saved rule groups
//   documents   the dashboards, rule groups and routes that users save through the API
//   history     the samples in an object storage bucket
//   outside     the ports to disk and network
//   managed     a hive that runs its own NATS servers, instead of using external ones
import { hostname } from 'node:os'
import { expireTargetOwners } from '../../../actors/membership/work/target-owners.ts'
import type { SilenceRecorder } from '../../analysis/availability/maintenance/silence-recorder.ts'
import { commandLineForApi } from '../../config/serve-flags.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { budgetMetrics } from '../../core/base/memory/memory-budget.ts'
import { listenerMetrics } from '../connection-metrics.ts'
import { limitThreadCaches } from '../../core/base/memory/thread-caches.ts'
import { startApi, type PrometheusApi } from '../../web/api/prometheus/prometheus-api.ts'
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import { recordRetention } from '../storage/record-retention.ts'
import { reportLastStall } from '../last-stall.ts'
import { RetentionNotices } from '../storage/retention-notices.ts'
import { showStorageProblems } from '../storage/storage-notices.ts'
import { notices } from '../../web/api/prometheus/notifications.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { refusedRetryMs } from '../../core/model/appender.ts'
import { nodeRouteTester } from '../../core/ports/node/http/route-tester.ts'
import { LoopWatch } from '../../core/ports/node/loop-watch.ts'
import { actorSubjects } from '../hive/actor-subjects.ts'
import type { Admin } from './admin.ts'
import { apiBackend, type BackendDependencies, type ServerBackend } from './backend.ts'
import { DeletedSeries } from './deleted-series.ts'
import { apiOptions } from './api-options.ts'
import { buildInfo } from './build-info.ts'
import { loadConfigurationSteps, sharedChecksumOf, type Loaded } from './configuration.ts'
import { ConfigurationInUse, type Configuration } from './configuration-in-use.ts'
import { openPairLog } from '../storage/pair-log.ts'
import { migrationReminder } from './migration-reminder.ts'
import { processMetrics } from './process-metrics.ts'
import { profilesBackend } from './profiles.ts'
import type { Roles } from './roles.ts'
import type { DashboardMaps } from '../../config/operator/dashboard-maps.ts'
import { hasSeparateAlertmanagerUsers, type Settings } from './settings.ts'
import { recordSilences } from '../maintenance/silence-recording.ts'
import { LazyStatusPage } from '../status-page/lazy-page.ts'
import { RefusedSenders } from '../refused-senders.ts'
import { orphanedRoutesCheck } from '../alertmanager/orphaned-routes.ts'
import { unprotectedPartsCheck } from './unprotected-parts.ts'
import type { OtlpReceiver } from '../../ingest/receiver/otlp.ts'
import type { requestEveryone } from '../../replication/peers/request-everyone.ts'
import type { HiveNode } from '../hive/open.ts'
import type { SetupWarnings } from '../../replication/setup/setup-warnings.ts'
import type { ServerHistory } from '../history.ts'
import type { HistoryOverview } from '../../../protocols/http/history-responses.ts'
import { storageSettings } from '../storage/node-storage.ts'
import { collectUseEveryMs, type UseRecorder } from '../../storage/metric-use/use-recorder.ts'
import type { Storage } from '../storage/storage.ts'
import { channels } from '../../../protocols/bus/control.ts'
import { incidentRoutes } from '../../web/api/prometheus/rules/incident-routes.ts'
import type { Route } from '../../web/api/edge/routes.ts'
import { PeriodicTasks } from './startup/periodic-tasks.ts'
import { createSharedParts, type ServerDependencies, type SharedParts } from './startup/shared-parts.ts'
import {
  collectStorageMetrics,
  connectToHive,
  createAdmin,
  createRoles,
  createUseRecorder,
  importPrometheusData,
  openHistoryIfConfigured,
} from './startup/storage-users.ts'

const checkTargetOwnersEveryMs = 600_000
const learnPausesEveryMs = 60_000
const maintainDocumentsEveryMs = 60_000
const checkScopeLabelEveryMs = 2_000
const checkMigrationEveryMs = 60_000
const checkProtectionEveryMs = 10_000

/** The parts that exist once the storage is open. */
type Opened = Readonly<{
  storage: Storage
  roles: Roles
  history: ServerHistory | null
  admin: Admin
  /** Records which metrics are read. */
  useRecorder: UseRecorder
  /** Sends requests to all nodes of a hive; null outside a hive. */
  everyone: ReturnType<typeof requestEveryone> | null
}>

export class Server {
  readonly #settings: Settings
  readonly #logger: Logger
  readonly #deps: ServerDependencies
  /** The parts that need no storage. Their `notifications` are notices in the web application, not those of alerts. */
  readonly #shared: SharedParts
  /** Reports work that blocks the event loop. */
  readonly #loopWatch: LoopWatch
  readonly #tasks: PeriodicTasks
  readonly #configuration: ConfigurationInUse
  /** Those of the embedded Alertmanager and Pushgateway. */
  readonly refusedSenders: RefusedSenders
  #state: 'starting' | 'ready' | 'stopping' = 'starting'
  #opened: Opened | null = null
  /** Set before `#opened`, so that `stop` releases this server's claim in the bucket even after a failed start. */
  #history: ServerHistory | null = null
  /** Dashboards from Kubernetes ConfigMaps; null without --kubernetes.dashboards. */
  #dashboardMaps: DashboardMaps | null = null
  /** Stops what `#serveSubjects` has started. */
  #stopServingSubjects: (() => void) | null = null
  /** The API of incidents, for the port of the embedded Alertmanager. */
  #incidentRoutes: readonly Route[] = []
  #api: PrometheusApi | null = null
  /** Null until the server listens. */
  #retentionNotices: RetentionNotices | null = null
  /** Records marked silences as maintenance windows; null without an embedded Alertmanager. */
  #silenceRecorder: SilenceRecorder | null = null
  /** The configuration whose settings the storage has. */
  #appliedFiles: Loaded
  /** Null in an agent and in a trial. */
  #statusPage: LazyStatusPage | null = null
  #deletedSeries: DeletedSeries | null = null
  #otlp: OtlpReceiver | null = null
  /** Warnings about mistakes in the setup of a hive; null outside a hive. */
  #setupWarnings: SetupWarnings | null = null

  constructor(settings: Settings, logger: Logger, deps: ServerDependencies) {
    this.#settings = settings
    this.#logger = logger
    this.#deps = deps
    this.#appliedFiles = deps.loaded
    this.#shared = createSharedParts(settings, logger, deps)

    const { clock, metrics } = this.#shared
    this.#loopWatch = new LoopWatch(logger)
    this.#tasks = new PeriodicTasks(clock, logger)
    this.refusedSenders = new RefusedSenders({
      notices: this.#shared.notifications,
      monotonicMs: () => clock.monotonicMs(),
    })
    this.#configuration = new ConfigurationInUse({
      loaded: deps.loaded,
      read: (before) => deps.trial?.read(before) ?? loadConfigurationSteps(settings, before, deps.configFiles),
      apply: (next, before) => this.#apply(next, before).then(() => deps.configFiles.applied()),
      applyJobsAndRules: async (effective) => {
        await requireOpened(this.#opened).roles.applyJobsAndRules(effective)
        // Tells the hive the checksum by which nodes compare their configurations
        deps.member?.hive.membership.configure(sharedChecksumOf(effective, settings))
      },
      // The last step to the effective configuration: adapts the jobs to a trial or this machine, and adds saved groups
      complete: (loaded) => {
        const adapted = deps.trial?.withoutSkippedJobs(loaded) ?? deps.member?.managed?.adapt(loaded) ?? loaded
        return this.#shared.teamRules.addTo(adapted)
      },
      file: settings.configFile,
      clock,
      metrics,
      notifications: this.#shared.notifications,
      logger,
    })
  }

  get addresses(): readonly string[] {
    return this.#api?.addresses ?? []
  }

  /** Throws until `start` has opened the storage. */
  get admin(): Admin {
    return requireOpened(this.#opened).admin
  }

  get keptAvailability(): SharedParts['keptAvailability'] {
    return this.#shared.keptAvailability
  }

  /** Starts to listen. Until `start` has completed, requests get the response that the server is starting. */
  async listen(): Promise<void> {
    const logger = this.#logger
    this.#shared.metrics.collect(processMetrics(this.#shared.startTimeMs, buildInfo))
    this.#shared.metrics.collect(() => budgetMetrics(this.#settings.memory))
    this.#loopWatch.start()
    this.#shared.metrics.collect(() => this.#loopWatch.metrics())
    this.#shared.metrics.collect(() => this.#deps.access?.metrics() ?? [])
    this.#shared.notifications.add(notices.starting)

    // Any node of a hive may have to add up the deltas that others receive
    const takesForwardedDeltas = Boolean(this.#deps.member?.storage.deltaForwarder)
    if (this.#settings.flags['web.enable-otlp-receiver'] || takesForwardedDeltas) {
      const { otlpReceiver } = await import('./receiving/otlp.ts')
      this.#otlp = otlpReceiver({
        ...this.#backendDependencies(),
        hive: this.#deps.member?.hive ?? null,
        logger: logger.child({ component: 'web' }),
      })
    }

    const backend = this.#deps.trial?.backend(this.#backendDependencies()) ?? this.#createBackend()
    this.#incidentRoutes = incidentRoutes(backend, 'alertmanager')
    this.#retentionNotices = new RetentionNotices({
      clock: this.#shared.clock,
      logger,
      notifications: this.#shared.notifications,
      status: () => requireOpened(this.#opened).storage.retentionRules.status(),
      usage: this.#settings.retentionFile === '' ? null : (signal) => backend.storage.usage(signal),
    })

    this.#api = await startApi(apiOptions(this.#settings, this.#shared.random), backend, {
      clock: this.#shared.clock,
      logger: logger.child({ component: 'web' }),
      tracer: this.#shared.tracing,
      metrics: this.#shared.metrics,
      connections: listenerMetrics(this.#shared.metrics),
      notifications: this.#shared.notifications,
      access: this.#deps.access,
      isPrefixSecret: this.#deps.trial !== undefined,
      // With external NATS, other nodes use the web port. With managed NATS, they have a port of their own
      ...(this.#deps.member?.managed === null && {
        peers: this.#deps.member.storage.endpoint(this.#settings.routePrefix),
      }),
    })
  }

  /** Also creates the status page, which reads through the backend. */
  #createBackend(): ServerBackend {
    const backend = apiBackend(this.#backendDependencies())
    const roles = (): Roles => requireOpened(this.#opened).roles
    const membership = this.#deps.member?.hive.membership ?? null
    if (!this.#settings.isAgent) this.#statusPage = new LazyStatusPage({ ...this.#shared, backend, roles, membership })
    return backend
  }

  /** Waits for the storage, then starts all other parts. */
  async start(): Promise<void> {
    const { flags, dataDirectory } = this.#settings
    const { alertmanager, opening } = this.#deps

    // The Alertmanagers of a hive exchange their state through `gossip`
    const gossip = this.#deps.member?.storage.gossip ?? null
    // An empty name tells the other nodes that this one runs no Alertmanager
    if (alertmanager === null) gossip?.serve(() => ({ name: '', parts: [] }))
    await alertmanager?.start({
      incidents: this.#shared.incidents.recorder,
      incidentRoutes: this.#incidentRoutes,
      notices: this.#shared.notifications,
      store: this.#shared.documents.store('alertmanager'),
      hive: gossip,
      onWrite: (write) => this.refusedSenders.note('alertmanager', write),
    })

    const storage = await opening.storage
    this.#shared.incidents.open()
    await this.#deps.member?.clockChecked
    this.#opened = await this.#open(storage)
    const { roles } = this.#opened

    await this.#shared.documents.start()
    this.#followSavedGroups()
    await this.#configuration.apply()
    await this.#shared.keptAvailability.start({
      settings: () => storage.settings,
      configure: () => this.#configureStorage(this.#appliedFiles),
      sharesState: () => roles.registry.isMember,
    })
    // Restores which sender of each HA pair the remote-write receiver had elected
    if (flags['web.remote-write-receiver.replica-label'].length > 0) {
      const ports = { disk: this.#shared.outside.disk, clock: this.#shared.clock, logger: this.#logger }
      await this.#api!.resumePairs(await openPairLog(dataDirectory, ports))
    }

    roles.start()
    this.#silenceRecorder = recordSilences(this.#deps.alertmanager, () => this.#configuration.effective, this.#shared)
    if (flags['kubernetes.dashboards'] !== '') await this.#followDashboards(roles.discoveryPorts)
    if (flags['kubernetes.monitors']) await this.#followMonitors(roles.discoveryPorts)
    this.#serveSubjects()
    if (this.#deps.member !== null) await this.#watchSetup(this.#deps.member, roles)
    await this.#deps.member?.managed?.catchUpWithChanges()

    this.#state = 'ready'
    this.#api!.startForwarding()
    // Runs the reloads that were queued during the start
    this.#configuration.begin()
    this.#shared.notifications.remove(notices.starting)
    const { outside, clock, notifications } = this.#shared
    reportLastStall(dataDirectory, { disk: outside.disk, clock, notices: notifications, logger: this.#logger })
    this.#startChecks()
    this.#logReady(storage)
    this.#startHousekeeping(this.#opened)
    this.#statusPage?.start()
    this.#retentionNotices?.update()
  }

  /** Starts the periodic checks of saved documents, of an unfinished migration and of access control. */
  #startChecks(): void {
    const { flags } = this.#settings
    this.#shared.documents.maintain(this.#shared.notifications)
    this.#tasks.every(maintainDocumentsEveryMs, async () => this.#shared.documents.maintain(this.#shared.notifications))

    const remind = migrationReminder(this.#settings.dataDirectory, {
      disk: this.#shared.outside.disk,
      notices: this.#shared.notifications,
      logger: this.#logger,
    })
    this.#tasks.every(checkMigrationEveryMs, async () => remind())

    // The rules of tenants depend on the scope label, which can change with the access file
    const { access } = this.#deps
    if (access !== null) {
      const { teamRules, documents, notifications: notices } = this.#shared
      this.#tasks.every(checkScopeLabelEveryMs, async () => {
        if (teamRules.isOutdated) await this.#configuration.refresh()
      })
      const grants = () => access.current().grants
      const checkRoutes = orphanedRoutesCheck({ documents, grants, notices, logger: this.#logger })
      this.#tasks.every(checkProtectionEveryMs, async () => checkRoutes())
    }

    this.#tasks.every(checkProtectionEveryMs, async () => this.refusedSenders.forgetOld())
    const checkProtection = unprotectedPartsCheck(flags, this.#shared.notifications, this.#logger)
    if (checkProtection !== null) {
      checkProtection()
      this.#tasks.every(checkProtectionEveryMs, async () => checkProtection())
    }
  }

  #logReady(storage: Storage): void {
    const { dataDirectory } = this.#settings
    const { loaded } = this.#deps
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
  }

  #startHousekeeping({ storage, roles, useRecorder }: Opened): void {
    const { flags, features } = this.#settings
    if (this.#deps.member !== null) {
      void roles.learnPauses()
      this.#tasks.every(learnPausesEveryMs, () => roles.learnPauses())
    }
    if (this.#deps.member === null) this.#tasks.every(checkTargetOwnersEveryMs, async () => this.#expireTargetOwners())
    if (!this.#settings.isAgent) this.#tasks.every(collectUseEveryMs, () => useRecorder.maintain())
    // Releases the ended, idle and refused series of the OTLP receiver
    if (this.#otlp !== null) this.#tasks.every(refusedRetryMs, async () => this.#otlp?.sweep())
    this.#tasks.every(flags['storage.tsdb.block-reload-interval'], () => this.#maintainStorage(storage))
    if (flags['config.auto-reload'] || features.has('auto-reload-config')) {
      // A new rule may come with a new route, so its alerts must not meet the old routes
      const reloadOnChange = this.#configuration.reloaderOfChanges(() => this.#deps.alertmanager?.checkFiles())
      this.#tasks.every(flags['config.auto-reload-interval'], reloadOnChange)
    }
  }

  /**
   * A hive's backup has a file that says to which node each target on loopback belongs. A single server that was
   * restored from such a backup removes the file after a while.
   */
  #expireTargetOwners(): void {
    const { outside, clock } = this.#shared
    if (expireTargetOwners(outside.disk, this.#settings.dataDirectory, clock.nowMs()))
      this.#logger.info({}, 'If this restored server founds a hive, targets on loopback will stay on its machine')
  }

  async #maintainStorage(storage: Storage): Promise<void> {
    const { notifications } = this.#shared
    await storage.maintain().finally(() => showStorageProblems(storage.problems(), notifications))
    this.#retentionNotices?.update()
    // `diskWait` describes the work that waits for free disk space
    if (storage.diskWait === null) notifications.remove(notices.diskWait)
    else notifications.add(notices.diskWait, [storage.diskWait], manualTopics.diskReserve)
    const restoreWait = storage.restoreWait()
    if (restoreWait === null) notifications.remove(notices.restoreWait)
    else notifications.add(notices.restoreWait, [restoreWait], manualTopics.retentionAfterRestore)
  }

  /** Creates the parts that use the storage. */
  async #open(storage: Storage): Promise<Opened> {
    const context = { ...this.#shared, ...this.#deps, storage }
    const { settings, receiverAppender, clock, member } = context

    if (!settings.isAgent) await importPrometheusData(context)
    receiverAppender.connect(storage.appender.receiving())
    collectStorageMetrics(context)

    const history = await openHistoryIfConfigured(context)
    this.#history = history

    const roles = createRoles(context, history)
    receiverAppender.onSamples = () => roles.ruleStore.noteReceived()
    receiverAppender.onSeries = (labels) => roles.blindSpotChecks?.noteReceived(labels) ?? null
    // Sizes this thread's caches, now that the number of workers is known
    limitThreadCaches(settings.memory, storage.workers.count)

    // After a deletion, the receivers release idle series, so that deleted ones stop counting against the limits
    this.#deletedSeries = new DeletedSeries(clock, member?.hive.bus ?? null, (idleMs) => {
      this.#api?.releaseIdle(idleMs)
      void this.#otlp?.sweep(idleMs)
    })
    const admin = createAdmin(context, history, this.#deletedSeries)

    const everyone = connectToHive(context, { roles, admin, history })
    const useRecorder = createUseRecorder(context, roles, everyone)
    return { storage, roles, history, admin, everyone, useRecorder }
  }

  /**
   * Loads the configuration file again and applies it, after the start if that is still in progress.
   * Rejects if the file is invalid; then the current configuration is kept.
   */
  async reload(): Promise<void> {
    // A mistake in the hive's secret file must not keep the configuration from being loaded, nor the reverse
    const results = await Promise.allSettled([
      this.#configuration.reload(),
      this.#deps.member?.managed?.reloadSecrets(),
    ])
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async stop(): Promise<void> {
    if (this.#state === 'stopping') return
    const { member, alertmanager, opening } = this.#deps
    // Does nothing unless this node's pod was removed by scaling down
    if (this.#state === 'ready') await member?.leave()

    this.#state = 'stopping'
    member?.storage.forwarder?.stop()
    member?.storage.deltaForwarder?.stop()
    this.#shared.notifications.add(notices.stopping)
    this.#tasks.stop()
    this.#opened?.everyone?.close()
    this.#stopServingSubjects?.()
    this.#setupWarnings?.stop()
    this.#deletedSeries?.stop()
    this.#configuration.end()
    this.#shared.teamRules.saved.stop()
    this.#dashboardMaps?.stop()
    this.#shared.documents.stop()

    this.#silenceRecorder?.close()
    await this.#statusPage?.stop()
    await this.#opened?.roles.stop()
    await alertmanager?.stop()
    await this.#shared.incidents.close()
    await this.#api?.close()
    this.#otlp?.close()
    if (!this.#settings.isAgent) await this.#opened?.useRecorder.close()

    try {
      // If the start has failed, the storage may still be opening
      const storage = await opening.storage.catch(() => null)
      await storage?.close()
      await this.#opened?.roles.close()
    } finally {
      // Releases the claim in the bucket. Otherwise the next start would wait for minutes, to rule out that this server
      // is still running
      await this.#history?.close()
    }

    await member?.hive.close()
    await this.#shared.tracing.close()
    this.#loopWatch.stop()
  }

  /** Applies a configuration to all parts. Unsupported sections were rejected before. */
  async #apply({ files, effective }: Configuration, before: Loaded): Promise<void> {
    const { storage, roles, history } = requireOpened(this.#opened)
    const { member, setLogLevel } = this.#deps

    await roles.apply(effective)
    await history?.identify(effective.config.global.externalLabels)
    await this.#shared.tracing.apply(effective.config.tracing)
    member?.hive.membership.configure(sharedChecksumOf(effective, this.#settings))
    setLogLevel(files.config.logLevel || this.#settings.logLevel)

    this.#appliedFiles = files
    if (!this.#settings.flags.agent) this.#recordRetention(files)

    // True at the start, when the storage has just been opened with these settings
    if (files === before) return

    const { exemplarsMax } = files.config.storage
    if (before.config.storage.exemplarsMax !== exemplarsMax && this.#settings.features.has('exemplar-storage')) {
      await storage.workers.resizeExemplars(Math.max(0, exemplarsMax))
    }
    await this.#configureStorage(files)
  }

  async #configureStorage(files: Loaded): Promise<void> {
    const { storage } = requireOpened(this.#opened)
    if (!this.#settings.flags.agent) this.#recordRetention(files)
    await storage.configure(storageSettings(this.#settings, files, this.#shared.keptAvailability.extension))
    if (this.#state === 'ready') this.#retentionNotices?.reloaded()
  }

  #recordRetention(files: Loaded): void {
    const { outside, keptAvailability } = this.#shared
    const facts = { isMember: this.#deps.member !== null, keepsAvailability: keptAvailability.extension !== undefined }
    recordRetention(this.#settings, files, facts, { disk: outside.disk, logger: this.#logger })
  }

  async #followMonitors(discovery: Omit<DiscoveryPorts, 'trouble'>): Promise<void> {
    const { followMonitors } = await import('./monitors.ts')
    const ports = {
      ...discovery,
      log: this.#logger.child({ component: 'monitors' }),
      registry: this.#shared.metrics,
      hostname: hostname(),
      countFailure: () => discovery.metrics.kubernetes.failures.inc(),
    }
    this.#configuration.followMonitors((loaded, onChange) => followMonitors(this.#settings, loaded, ports, onChange))
  }

  async #watchSetup({ hive: { membership, bus }, managed }: HiveNode, roles: Roles): Promise<void> {
    const { watchSetup } = await import('../hive/watch-setup.ts')
    const tester = nodeRouteTester(process.env)
    const { warnings, receivers } = await watchSetup({
      disk: this.#shared.outside.disk,
      tester,
      settings: this.#settings,
      alertmanager: this.#deps.alertmanager,
      access: this.#deps.access,
      loaded: () => this.#configuration.effective,
      discovered: () => roles.discovered(),
      membership,
      bus,
      clock: this.#shared.clock,
      logger: this.#logger,
    })
    this.#setupWarnings = warnings
    this.#shared.metrics.collect(() => warnings.metrics())

    const { everyone } = requireOpened(this.#opened)
    managed?.compareRoutes(() => this.#deps.alertmanager?.appliedFiles()?.content ?? null)
    // From now on, a machine that joins can learn which targets and receivers it must be able to reach
    managed?.ready({
      targets: () => everyone!.request(channels.activeTargets, { health: ['up'] }),
      jobs: () => this.#configuration.effective.config.scrapeJobs.map(({ options }) => options),
      receivers: () => receivers.reachable(),
      tester,
    })
  }

  /** In a hive, serves the status of actors, and orders to them, to other programs on NATS. */
  #serveSubjects(): void {
    const { member } = this.#deps
    const { everyone } = requireOpened(this.#opened)
    if (member === null || everyone === null) return
    const deps = {
      ...this.#backendDependencies(),
      request: everyone.request,
      options: apiOptions(this.#settings, this.#shared.random),
    }
    this.#stopServingSubjects = member.hive.serve(actorSubjects(deps))
  }

  #followSavedGroups(): void {
    const logFailure = (thrown: unknown): void =>
      this.#logger.error({ err: messageOf(thrown) }, 'Cannot apply the saved rule groups')
    this.#shared.documents.store('rules').onChange(() => void this.#configuration.refresh().catch(logFailure))
    if (!this.#settings.isAgent)
      this.#shared.metrics.collect(() => [...this.#shared.teamRules.metrics(), ...this.#shared.documents.metrics()])
  }

  async #followDashboards(discovery: Omit<DiscoveryPorts, 'trouble'>): Promise<void> {
    const { DashboardMaps: Maps } = await import('../../config/operator/dashboard-maps.ts')
    const { flags } = this.#settings
    const options = {
      selector: flags['kubernetes.dashboards'],
      namespaces: flags['kubernetes.monitors.namespaces'].filter((name) => name !== ''),
      kubeconfigFile: flags['kubernetes.monitors.kubeconfig-file'],
    }
    this.#dashboardMaps = new Maps(options, { ...discovery, log: this.#logger.child({ component: 'dashboards' }) })
    this.#dashboardMaps.start()
  }

  /** The embedded Alertmanager for users of this server. Null if the Alertmanager has users of its own. */
  #shownAlertmanager(): BackendDependencies['alertmanager'] {
    const { alertmanager } = this.#deps
    if (alertmanager === null || hasSeparateAlertmanagerUsers(this.#settings.flags)) return null
    return alertmanager.handler
  }

  async #historyOverview(): Promise<HistoryOverview | null> {
    const { history = null, everyone = null } = this.#opened ?? {}
    if (history === null) return null

    const workOfNodes = await everyone?.request(channels.historyWork, null)
    return history.overview(workOfNodes ?? [])
  }

  #backendDependencies(): BackendDependencies {
    const { member, profiler, opening, onQuit } = this.#deps
    const configuration = this.#configuration
    const request: BackendDependencies['request'] = async (channel, request, warnings) => {
      const { everyone, roles } = requireOpened(this.#opened)
      if (everyone === null) return roles.control.request(channel, request)
      // Warns only of nodes that count as alive. The work of a dead node has moved to the others, so nothing is missing
      const warning = 'partial response: a node of the hive has not responded, so its targets and alerts are missing'
      return everyone.request(channel, request, (_node, absence) => {
        if (absence !== 'down') warnings?.add(warning)
      })
    }

    const { clock, random } = this.#shared
    const { disk, http, prober, programs } = this.#shared.outside
    return {
      settings: this.#settings,
      disk,
      clock,
      random,
      trialPorts: { http, clock, random, checks: { prober, programs, clock } },
      metrics: this.#shared.metrics,
      appender: this.#shared.receiverAppender,
      forwarder: member?.storage.forwarder ?? null,
      deltaForwarder: member?.storage.deltaForwarder ?? null,
      pairs: this.#shared.pairs,
      metadata: this.#shared.writtenMetadata,
      isHive: member !== null,
      startTimeMs: this.#shared.startTimeMs,
      state: () => this.#state,
      reload: async () => {
        // This also reloads the time zones, which the whole process shares. The Alertmanager's configuration is not
        // reloaded, because it has a reload route on its own port
        await this.#deps.alertmanager?.reloadZones()
        await this.reload()
      },
      quit: onQuit,
      loaded: () => configuration.effective,
      history: () => this.#historyOverview(),
      monitors: () => this.#shared.teamRules.withRejections(configuration.monitors()),
      savedGroups: this.#shared.teamRules.saved,
      scopeLabel: this.#shared.scopeLabel,
      refreshRules: () => configuration.refresh(),
      dashboardMaps: () => this.#dashboardMaps,
      documents: this.#shared.documents,
      incidents: this.#shared.incidents,
      maintenance: this.#shared.maintenance,
      statusPage: () => this.#statusPage?.open() ?? Promise.reject(noStatusPage()),
      keptAvailability: this.#shared.keptAvailability,
      sharesState: () => requireOpened(this.#opened).roles.registry.isMember,
      logger: this.#logger,
      lastConfigMs: () => configuration.appliedMs,
      reloadSucceeded: () => configuration.isReloaded,
      storage: () => requireOpened(this.#opened).storage,
      replay: () => opening.replay,
      queries: () => requireOpened(this.#opened).roles.queries,
      blindSpots: () => requireOpened(this.#opened).roles.blindSpots,
      knownTargets: () => requireOpened(this.#opened).roles.targets,
      cron: { report: (...report) => requireOpened(this.#opened).roles.cron.report(...report) },
      annotations: () => requireOpened(this.#opened).roles.annotations,
      admin: () => requireOpened(this.#opened).admin,
      useRecorder: () => requireOpened(this.#opened).useRecorder,
      cluster: member?.backend(request, () => this.#setupWarnings) ?? null,
      alertmanager: this.#shownAlertmanager(),
      matchingSilences: (labels) => this.#deps.alertmanager?.silences()?.matching(labels) ?? [],
      embeddedAlerts: () => this.#deps.alertmanager?.running()?.alerts() ?? [],
      ownAlertmanagerConfig: () => this.#deps.alertmanager?.running() ?? null,
      alertmanagerConnections: () => requireOpened(this.#opened).roles.alertmanagerConnections(),
      otlp: this.#otlp,
      profiles: profilesBackend({
        profiler,
        clock: this.#shared.clock,
        version: buildInfo.version,
        actors: () => this.#opened?.roles.runtime.list() ?? [],
        resources: () => process.getActiveResourcesInfo(),
        commandLine: commandLineForApi(process.argv),
      }),
      request,
      requestAll: () => requireOpened(this.#opened).everyone?.request ?? null,
    }
  }
}

const noStatusPage = (): Error => new PromhiveError('UNAVAILABLE', 'a trial has no status page')

function requireOpened(parts: Opened | null): Opened {
  if (parts === null) throw new PromhiveError('UNAVAILABLE', 'the server is starting')
  return parts
}
