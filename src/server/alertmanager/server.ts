// `promhive alertmanager` on a machine: files, sockets, the configuration file, and an orderly shutdown.
// `promhive serve` embeds the same class; that server is called the "host" below. AlertmanagerConfigs are Kubernetes
// resources whose routes and receivers are added to those of the configuration file.
//
//   start: configuration ─▶ silences and notification log ─▶ cluster ─▶ accepts alerts ─▶ listens
//   stop:  listeners ─▶ running notifications ─▶ files ─▶ cluster
//
// After the start, notifications wait until the cluster has settled.
import { availableParallelism, hostname } from 'node:os'
import { manualTopics, type ManualTopic } from '../../../protocols/http/manual-topics.ts'
import type { GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import { alertmanagerSurface } from '../../web/api/alertmanager/alertmanager-api.ts'
import type { AlertmanagerBackend } from '../../web/api/alertmanager/backend.ts'
import { hostHandlers } from '../../web/api/alertmanager/host-handlers.ts'
import type { Handler, Route } from '../../web/api/edge/routes.ts'
import { startEdge, type Api, type FinishedWrite } from '../../web/api/edge/server.ts'
import type { Destinations } from '../../alerting/alertmanager/receivers/destinations.ts'
import { alertmanagerVersion } from '../../alerting/alertmanager/version.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { md5 } from '../../core/base/digests.ts'
import { MetricsRegistry } from '../../core/base/metrics.ts'
import { localZone, reloadZones } from '../../core/base/time-zone.ts'
import {
  loadAlertmanagerConfig,
  parseMergedConfig,
  type AlertmanagerConfig,
} from '../../config/alertmanager/alertmanager-config.ts'
import type { DocumentStore } from '../../config/saved/store.ts'
import type { AlertmanagerConfigs } from '../../config/operator/alertmanager-configs.ts'
import { leadsToListener } from '../../alerting/notifier/own-url.ts'
import { nodeClouds } from '../../core/ports/node/clouds/clouds.ts'
import { every, within, type Timer } from '../../core/ports/clock.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { nodeProfiler } from '../../core/ports/node/profiler.ts'
import { nodeRandom } from '../../core/ports/node/random.ts'
import { tracedHttp } from '../tracing/traced-http.ts'
import type { Tracing } from '../tracing/tracing.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import { openAccess } from '../access.ts'
import { hasLogin, hasOpenGossip, openGossipWarning } from './open-gossip.ts'
import { webApplication } from '../assets.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import { fallbackFiles, type FallbackFiles } from '../fallback-files.ts'
import { nodeConfigFiles } from '../prometheus/config-files.ts'
import { processMetrics } from '../prometheus/process-metrics.ts'
import { profilesBackend } from '../prometheus/profiles.ts'
import { webFiles } from '../../config/node/web-files.ts'
import { reloadProblems } from '../reload-problems.ts'
import type { IncidentRecorder } from '../../analysis/incidents/recorder.ts'
import { openTracing } from '../open-tracing.ts'
import type { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import { openAlertmanager, type OpenAlertmanager } from './assemble.ts'
import { alertmanagerBackend } from './backend.ts'
import { ReadRecorder, type AppliedFiles } from './applied-files.ts'
import { openClusterTls } from './cluster-tls.ts'
import { configOrThrow, fingerprintOf, loadTemplates } from './config-file.ts'
import type * as KubernetesModule from './kubernetes-configs.ts'
import { reportLastStall } from '../last-stall.ts'
import { listenAddresses } from '../listen-addresses.ts'
import { SavedRoutes } from './saved-routes.ts'
import type { AlertmanagerSettings } from './settings.ts'
import type { Notices } from '../../alerting/alertmanager/storage-problems.ts'
import { commandLineForApi } from '../../config/serve-flags.ts'
import { requestLimits } from '../request-limits.ts'
import type { AlertmanagerOutside } from '../../core/ports/outside.ts'
import { alertmanagerOutside, type AlertmanagerTrial } from './outside.ts'

/** How long a start waits for AlertmanagerConfigs, so that the first alerts find their routes. */
const configsWaitMs = 10_000
const autoReloadIntervalMsMin = 1_000
/**
 * How long changed files must stay the same before they are reloaded automatically. A half-written file can be valid,
 * with a receiver that sends nothing.
 */
const unchangedMsMin = 500

/**
 * Prometheus closes idle connections after five minutes. If they were closed earlier here, it could lose alerts that it
 * sends at that moment.
 */
const readTimeoutMs = 6 * 60_000

const reloadFailedNotice = 'Configuration reload of the Alertmanager has failed.'

/**
 * The version of Alertmanager whose API this is. amtool, karma and others use it to decide which requests are possible.
 */
const apiVersionInfo = { ...buildInfo, version: alertmanagerVersion, buildUser: `promhive ${buildInfo.version}` }

/** What an embedded Alertmanager gets from the server that contains it. */
export type Host = Readonly<{
  /** Where the server's web application shows problems of this Alertmanager. */
  notices: Notices
  /** The saved configurations, and where their receivers may connect. */
  store: DocumentStore
  destinations: Destinations
  /** Whether the server's access file also applies at the Alertmanager's own address. */
  appliesAccessFile: boolean
  /** If set, other host names are refused (../loopback-only.ts). */
  ownNames: readonly string[] | undefined
  /** Gets the outcome of writes at the Alertmanager's own address. */
  onWrite?: (write: FinishedWrite) => void
  /** Null if the server is alone. */
  hive: GossipHive | null
  incidents: IncidentRecorder
  /** The server's HTTP routes for incidents. They are served here too, because amtool asks the Alertmanager. */
  incidentRoutes: readonly Route[]
}>

export class AlertmanagerServer {
  readonly #settings: AlertmanagerSettings
  readonly #logger: Logger
  readonly #hostAccess: AccessFile | null
  /** Reads configuration files. If they are invalid at the start, it may use a copy of the last valid ones. */
  readonly #files: FallbackFiles
  readonly #reads: ReadRecorder
  /** Null before the start. */
  appliedFiles: AppliedFiles | null = null
  readonly #clock = nodeClock()
  readonly #random = nodeRandom()
  readonly #metrics = new MetricsRegistry()
  /** The ports for disk and network. */
  readonly #ports: AlertmanagerOutside
  /** Set by `promhive try`, which replaces ports and receivers, so that nobody is notified. */
  readonly #trial: AlertmanagerTrial | undefined
  readonly #tracing: Tracing
  readonly #reloadMetrics: ReturnType<typeof reloadMetrics>
  /** The last valid configuration file, without the sections of AlertmanagerConfigs. */
  #fileConfig: AlertmanagerConfig
  #stopAutoReload: (() => void) | null = null
  #checkFiles: (() => void) | null = null
  /** The notices that the web application currently shows, by their texts. `#notices` also passes them to the host. */
  readonly #shownNotices = new Map<string, Readonly<{ details: readonly string[]; manual: ManualTopic | undefined }>>()
  #hostNotices: Notices | undefined
  readonly #notices: Notices = {
    add: (text, details = [], manual) => {
      this.#shownNotices.set(text, { details, manual })
      this.#hostNotices?.add(text, details, manual)
    },
    remove: (text) => {
      this.#shownNotices.delete(text)
      this.#hostNotices?.remove(text)
    },
  }
  /** Null before the start. */
  #running: OpenAlertmanager | null = null
  #api: Api | null = null
  /** The API handlers that the host serves on its own port; see `handler`. */
  #hostHandlers: ReadonlyMap<string, Handler> = new Map()
  /** Applies the routes and receivers that users have saved through the host's API; null without a host. */
  #savedRoutes: SavedRoutes | null = null
  /** Loaded only with --kubernetes.configs. */
  #kubernetesModule: typeof KubernetesModule | null = null
  #kubernetesConfigs: AlertmanagerConfigs | null = null
  /** Whether AlertmanagerConfigs changed during the start, after they were read. Joining a cluster can take seconds. */
  #hasUnappliedConfigs = false

  /**
   * Reads the configuration. Throws CONFIG_INVALID.
   * @param hostAccess the access file of the server that contains this Alertmanager
   */
  constructor(
    settings: AlertmanagerSettings,
    logger: Logger,
    hostAccess: AccessFile | null = null,
    trial?: AlertmanagerTrial,
  ) {
    this.#ports = alertmanagerOutside(this.#metrics, trial)
    this.#trial = trial
    this.#files = fallbackFiles(settings.flags['config.fallback-path'], 'alertmanager', logger)
    this.#reads = new ReadRecorder(this.#files)
    this.#hostAccess = hostAccess
    this.#settings = settings
    this.#logger = logger
    this.#reloadMetrics = reloadMetrics(this.#metrics)
    this.#fileConfig = this.#files.loadFirst(() => {
      const config = this.#loadFile()
      // Check the templates now. `start` would find an invalid one only when it is too late to use the fallback copy
      if (settings.flags['config.fallback-path'] !== '') loadTemplates(config, this.#files, this.#clock)
      return config
    })
    const ports = { clock: this.#clock, random: this.#random, http: this.#ports.http, metrics: this.#metrics, logger }
    this.#tracing = openTracing('alertmanager', alertmanagerVersion, ports)
    this.#metrics.collect(processMetrics(this.#clock.nowMs(), apiVersionInfo, 'alertmanager'))
  }

  /** Null before the start. */
  get silences(): OpenAlertmanager['silences'] | null {
    return this.#running?.silences ?? null
  }

  /** Null before the start. */
  get alertmanager(): Alertmanager | null {
    return this.#running?.alertmanager ?? null
  }

  /**
   * Rejects with CONFIG_INVALID for invalid receivers and templates, and with UNAVAILABLE if it cannot listen at an
   * address.
   */
  async start(host?: Host): Promise<void> {
    this.#hostNotices = host?.notices
    if (this.#trial !== undefined)
      this.#shownNotices.set('This is a trial. It notifies nobody, and keeps nothing when it ends.', {
        details: [],
        manual: manualTopics.trial,
      })

    const { flags } = this.#settings
    // The fingerprint is taken now, because the files may change while the start waits for the cluster
    const fingerprint = flags['config.auto-reload'] ? this.#fingerprint() : null
    const clock = this.#clock
    const logger = this.#logger
    const metrics = this.#metrics
    // The file with the secret for login cookies, unless the access file names one
    const ownSecret = { path: `${this.#settings.dataDirectory}/cookie-secret` }
    const access = this.#hostAccess ?? (await openAccess(flags['web.access.file'], { clock, logger, ownSecret }))
    metrics.collect(() => access?.metrics() ?? [])
    if (hasOpenGossip(flags) && (access !== null || hasLogin(flags)))
      logger.warn({ address: flags['cluster.listen-address'] }, openGossipWarning)

    const config = flags['kubernetes.configs']
      ? await this.#followConfigs({ hasAccessFile: access !== null })
      : this.#fileConfig
    const { disk, sockets, mail, openKafka, openLineFile } = this.#ports
    this.#running = await openAlertmanager(this.#settings, config, {
      clock,
      random: this.#random,
      disk,
      sockets,
      logger,
      metrics,
      notices: this.#notices,
      embedded: host && { hive: host.hive, incidents: host.incidents },
      tenancy: () => ({ label: access?.current().scopeLabel ?? '' }),
      receivers: {
        ...(host && { destinations: host.destinations }),
        http: tracedHttp(this.#ports.http, this.#tracing),
        mail,
        standIn: this.#trial?.standIn,
        files: disk,
        clouds: nodeClouds(),
        environment: process.env,
        templateFiles: this.#reads,
        localZone: localZone(),
      },
      events: {
        openFile: openLineFile,
        openKafka,
        print: (text) => process.stdout.write(text),
        instance: hostname(),
      },
      clusterTls: await openClusterTls(flags['cluster.tls-config'], flags['cluster.secret-file']),
    })
    const { alertmanager, runtime } = this.#running
    this.#noteAppliedFiles()

    // Shows a notice if the previous process was ended because its main thread was stuck. A host does that itself
    if (host === undefined)
      reportLastStall(this.#settings.dataDirectory, { disk, clock, notices: this.#notices, logger })

    const usesFallbackCopy = this.#files.usesCopy()
    await this.#finishApplying(config)
    // After a start with the fallback copy, this reload of the real files is expected to fail. The failure shows the
    // problem in the log, on pages and in metrics
    if (usesFallbackCopy || this.#hasUnappliedConfigs) await this.reload().catch(() => {})
    if (flags['config.auto-reload']) this.#stopAutoReload = this.#reloadOnChanges(fingerprint)

    const backend = alertmanagerBackend(this.#running, clock, () => this.reload(), this.#shownNotices)
    if (host !== undefined) {
      this.#savedRoutes = new SavedRoutes({ ...host, alertmanager, clock, logger, notices: this.#notices })
      this.#hostHandlers = hostHandlers(backend, this.#savedRoutes, apiVersionInfo, clock)
    }

    const listenerAccess = host?.appliesAccessFile === false ? null : access
    this.#api = await this.#listen(backend, runtime, listenerAccess, host)
  }

  /** Starts the HTTP listeners. */
  #listen(
    backend: AlertmanagerBackend,
    runtime: OpenAlertmanager['runtime'],
    access: AccessFile | null,
    host: Host | undefined,
  ): Promise<Api> {
    const hostRoutes = host?.incidentRoutes ?? []
    const { options, flags, routePrefix } = this.#settings
    const clock = this.#clock
    const logger = this.#logger
    const metrics = this.#metrics
    const httpDeps = { clock, logger: logger.child({ component: 'web' }), tracer: this.#tracing }

    const noWorkers = { threads: () => [] }
    const profiles = profilesBackend({
      profiler: nodeProfiler(noWorkers, logger),
      clock,
      version: buildInfo.version,
      actors: () => runtime.list(),
      resources: () => process.getActiveResourcesInfo(),
      // An embedded Alertmanager has the command line of its server
      commandLine: commandLineForApi(process.argv),
    })

    const getRequestsMax = positiveOr(flags['web.get-concurrency'], Math.max(8, availableParallelism()))
    // The "edge" is the HTTP server, and its "surface" the routes that it serves
    return startEdge(
      {
        listenAddresses: listenAddresses(flags),
        webConfig: flags['web.config.file'] === '' ? null : { path: flags['web.config.file'], files: webFiles },
        readTimeoutMs,
        connectionsMax: 0,
        responseBytesMax: 0,
        ...requestLimits(this.#settings.limitBytes),
        http2WithoutTls: true,
      },
      (closing) =>
        alertmanagerSurface(
          {
            externalUrl: options.externalUrl,
            routePrefix,
            corsOrigin: flags['web.cors.origin'],
            ownNames: flags['web.host-name'].length > 0 ? flags['web.host-name'] : host?.ownNames,
            getRequestsMax,
            requestTimeoutMs: flags['web.timeout'],
            rpc: rpcLimits(flags, getRequestsMax),
            versionInfo: apiVersionInfo,
            application: webApplication(),
            profiles,
            hostRoutes,
          },
          backend,
          { ...httpDeps, metrics, gather: () => metrics.gather() },
          closing,
        ),
      { ...httpDeps, access, isPrefixSecret: Boolean(this.#trial), onWrite: host?.onWrite },
    )
  }

  /** Starts to watch AlertmanagerConfigs, and reloads when they change. Returns the configuration to start with. */
  async #followConfigs({ hasAccessFile }: Readonly<{ hasAccessFile: boolean }>): Promise<AlertmanagerConfig> {
    this.#kubernetesModule = await import('./kubernetes-configs.ts')
    const ports = { clock: this.#clock, http: this.#ports.http, metrics: this.#metrics, logger: this.#logger }
    this.#kubernetesConfigs = this.#kubernetesModule.followConfigs(
      { ...this.#settings, hasAccessFile },
      () => this.#fileConfig.text,
      ports,
      () => {
        // reload has logged the error
        if (this.#running !== null) this.reload().catch(() => {})
        else this.#hasUnappliedConfigs = true
      },
    )

    this.#kubernetesConfigs.start()
    // `first` resolves once the resources have been read
    await within(this.#clock, configsWaitMs, this.#kubernetesConfigs.first)
    this.#hasUnappliedConfigs = false
    return this.#mergedConfig()
  }

  /** Reloads when the files change, and at each interval after a failed reload. Returns a stop function. */
  #reloadOnChanges(initialFingerprint: string | null): () => void {
    const intervalMs = Math.max(autoReloadIntervalMsMin, this.#settings.flags['config.auto-reload-interval'])
    let loadedFingerprint = initialFingerprint
    let pendingReload: Timer | undefined
    this.#checkFiles = () => {
      const currentFingerprint = this.#fingerprint()
      const hasReloadFailed = this.#shownNotices.has(reloadFailedNotice)
      if (currentFingerprint === loadedFingerprint && !hasReloadFailed) return

      pendingReload?.cancel()
      pendingReload = this.#clock.after(unchangedMsMin, () => {
        if (this.#fingerprint() !== currentFingerprint) return
        loadedFingerprint = currentFingerprint
        // reload logs its error
        this.reload().catch(() => {})
      })
    }
    const stop = every(this.#clock, intervalMs, () => this.checkFiles())
    return () => {
      stop()
      this.#checkFiles = null
      pendingReload?.cancel()
    }
  }

  /** With --config.auto-reload, looks for changes now instead of at the next interval. */
  checkFiles(): void {
    this.#checkFiles?.()
  }

  #fingerprint(): string | null {
    return fingerprintOf(this.#settings.flags['config.file'], this.#fileConfig, nodeConfigFiles)
  }

  /**
   * Applies the configuration file again. If the file is invalid, rejects with the problems and keeps the present
   * configuration.
   */
  async reload(): Promise<void> {
    const file = this.#settings.flags['config.file']
    try {
      if (this.#running === null) throw new PromhiveError('UNAVAILABLE', 'cannot reload: the server is not ready')
      reloadZones()
      this.#fileConfig = this.#loadFile()
      this.#kubernetesConfigs?.refresh()
      const config = this.#mergedConfig()
      this.#running.alertmanager.apply(config)
      this.#noteAppliedFiles()
      // Works out the windows of scheduled silences anew, because the time zones were read again
      await this.#running.schedules.replan()
      await this.#finishApplying(config)
      this.#notices.remove(reloadFailedNotice)
      this.#logger.info({ file }, 'Completed loading of configuration file')
    } catch (thrown) {
      this.#reloadMetrics.successful.set(0)
      if (this.#running !== null)
        this.#notices.add(reloadFailedNotice, reloadProblems(thrown), manualTopics.reloadFailed)
      this.#logger.error({ file, err: messageOf(thrown) }, 'Loading configuration file failed')
      // The time zones were reloaded before the failure, and the schedules of silences depend on them
      await this.#running?.schedules.replan()
      throw thrown
    }
  }

  /** Reads only the time zones again. Never rejects. */
  async reloadZones(): Promise<void> {
    reloadZones()
    await this.#running?.schedules.replan()
  }

  /** The interface through which the host's rules deliver alerts. Null before the start. */
  get own(): OpenAlertmanager['own'] {
    const alertReceiver = this.#running?.own ?? null
    if (alertReceiver === null) return null

    return {
      ...alertReceiver,
      listensAt: (url) => leadsToListener(url, this.#api?.addresses ?? [], () => this.#machineHosts()),
    }
  }

  #machineHosts(): readonly string[] {
    try {
      return [hostname(), ...this.#ports.sockets.ownAddresses()]
    } catch {
      // A service that may not open netlink sockets cannot list the interfaces
      return [hostname()]
    }
  }

  /**
   * Looks up an API handler that the host serves on its own port.
   * @param key the access right that the route needs, its HTTP method and its path, separated by spaces.
   */
  handler(key: string): Handler | null {
    return this.#hostHandlers.get(key) ?? null
  }

  /** The configuration file with the sections of AlertmanagerConfigs. */
  #mergedConfig(): AlertmanagerConfig {
    const path = this.#settings.flags['config.file']
    const file = this.#fileConfig
    if (this.#kubernetesConfigs === null || this.#kubernetesModule === null) return file
    const text = this.#kubernetesModule.withSections(file.text, this.#kubernetesConfigs.sections())
    if (text === file.text) return file

    const untrusted = this.#kubernetesConfigs.untrustedReceivers()
    const merged = configOrThrow(path, parseMergedConfig(text, path, this.#settings.options.matcherMode, untrusted))
    return { ...merged, warnings: [...file.variables.warnings, ...merged.warnings] }
  }

  #loadFile(): AlertmanagerConfig {
    const path = this.#settings.flags['config.file']
    const env = this.#settings.flags['config.expand-env'] ? this.#files.env : undefined
    const mode = this.#settings.options.matcherMode
    this.#reads.clear()
    return configOrThrow(path, loadAlertmanagerConfig(path, { readFile: this.#reads.readFile, mode, env }))
  }

  #noteAppliedFiles(): void {
    this.appliedFiles = this.#reads.applied(this.#settings.flags['config.file'], this.#fileConfig.text)
  }

  /** Keeps the applied files as the last valid ones, and updates tracing and the metrics of reloads. */
  async #finishApplying(config: AlertmanagerConfig): Promise<void> {
    this.#files.applied()
    await this.#tracing.apply(config.tracing)
    this.#reloadMetrics.successful.set(1)
    this.#reloadMetrics.time.set(this.#clock.nowMs() / 1000)
    this.#reloadMetrics.hash.set(configHash(config.text))
  }

  async stop(): Promise<void> {
    // The clock's timers do not keep the process alive. This one does, until running notifications have been sent
    const neverMs = 2 ** 30
    const keepAlive = setInterval(() => {}, neverMs)
    try {
      this.#stopAutoReload?.()
      this.#kubernetesConfigs?.stop()
      this.#savedRoutes?.stop()
      await this.#api?.close()
      await this.#running?.close()
      await this.#tracing.close()
    } finally {
      clearInterval(keepAlive)
    }
  }
}

/** The limits of the Connect API. */
function rpcLimits(flags: AlertmanagerSettings['flags'], getRequestsMax: number) {
  return {
    unaryMax: positiveOr(flags['api.connect.unary-concurrency'], getRequestsMax),
    streamsMax: positiveOr(flags['api.connect.stream-concurrency'], getRequestsMax),
    timeoutMs: flags['api.connect.unary-timeout'] || flags['web.timeout'],
    streamIdleMs: flags['api.connect.stream-idle-timeout'],
    streamLifetimeMs: flags['api.connect.stream-lifetime'],
    readBytesMax: flags['api.connect.read-max-bytes'],
    sendBytesMax: flags['api.connect.send-max-bytes'],
    bodyBytesMax: flags['api.connect.max-request-body-bytes'],
  }
}

const positiveOr = (value: number, fallback: number): number => (value > 0 ? value : fallback)

function reloadMetrics(metrics: MetricsRegistry) {
  return {
    hash: metrics.gauge(
      'alertmanager_config_hash',
      'Hash of the currently loaded alertmanager configuration. Note that this is not a cryptographically strong hash.',
    ),
    successful: metrics.gauge(
      'alertmanager_config_last_reload_successful',
      'Whether the last configuration reload attempt was successful.',
    ),
    time: metrics.gauge(
      'alertmanager_config_last_reload_success_timestamp_seconds',
      'Timestamp of the last successful configuration reload.',
    ),
  }
}

/** Six bytes of the MD5 hash, as in Alertmanager, so that rules can compare the metric between peers. */
function configHash(text: string): number {
  const littleEndianBytes = md5(utf8Bytes(text)).subarray(0, 6)
  return littleEndianBytes.reduceRight((sum, byte) => sum * 256 + byte, 0)
}
