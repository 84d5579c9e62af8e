// The work of a node that has a storage: queries, rules, notifier, discovery, scraping. Its parts are actors of one runtime, and get their work over the Bus. This file
// uses only the ports it is given, so that a simulation runs the same code.
//
//   apply:  alerting ─▶ rule groups ─▶ jobs, each through the node's control plane, which also brings discovered targets
//   stop:   discovery, scraping ─▶ rules ─▶ notifier (sends its queues)
import { messageOf } from '../../base/errors.ts'
import { smallest } from '../../base/extremes.ts'
import type { Logger } from '../../base/logger.ts'
import type { MetricsRegistry } from '../../base/metrics.ts'
import type { Tracer } from '../../base/span.ts'
import { printLabels } from '../../model/labels.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import { namedHttp, type Http } from '../../ports/http.ts'
import type { Keys } from '../../ports/keys.ts'
import type { OpenLineFile } from '../../ports/line-file.ts'
import type { Programs } from '../../ports/programs.ts'
import type { Random } from '../../ports/random.ts'
import type { Resolver } from '../../ports/resolver.ts'
import type { Sockets } from '../../ports/sockets.ts'
import type { Watcher } from '../../ports/watcher.ts'
import { compileRelabel } from '../../relabel/relabel.ts'
import type { RelabelRule } from '../../relabel/rule.ts'
import { DiscoveryManager } from '../../discovery/manager.ts'
import type { DiscoveryPorts } from '../../discovery/mechanism.ts'
import { SharedWatches } from '../../discovery/kubernetes/shared.ts'
import { discoveryMetrics } from '../../discovery/metrics.ts'
import { offsetSeed } from '../../scrape/target.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { questions, type Channel } from '../../../protocols/bus/control.ts'
import type { SentMetadata } from '../../../protocols/remote/write-encode.ts'
import type { Membership, WorkShare } from '../../../actors/membership/membership.ts'
import { assignAlerting, discoveredAlertmanagers } from '../../../actors/notifier/control.ts'
import { Notifier, type NotifierDependencies } from '../../../actors/notifier/notifier.ts'
import { ActiveQueries } from '../../../actors/query/active-queries.ts'
import { QueryLog } from '../../../actors/query/query-log.ts'
import { QueryService } from '../../../actors/query/query-service.ts'
import { assignGroups } from '../../../actors/rule-group/control.ts'
import type { Bus, SentName, VersionedValue } from '../../../cluster/ports.ts'
import { FiringAlerts } from '../../../actors/rule-group/firing-alerts.ts'
import { StoredAlerts } from '../../../actors/rule-group/stored-alerts.ts'
import { RuleManager } from '../../../actors/rule-group/manager.ts'
import { assignDeadlineMs, ControlPlane } from '../../../actors/runtime/control.ts'
import { Pauses } from '../../../actors/runtime/pauses.ts'
import { ActorRuntime } from '../../../actors/runtime/runtime.ts'
import { operations } from '../../../actors/storage-shard/shared/operations.ts'
import type { HistoryQueries } from '../../../actors/history/querying.ts'
import { RemoteRead } from '../../../actors/remote-read/reader.ts'
import { RemoteWrite } from '../../../actors/remote-write/manager.ts'
import { awsClient } from '../../../actors/remote-write/signed-client.ts'
import { assignJobs, discoveredTargets } from '../../../actors/scrape-pool/control.ts'
import { ScrapeManager } from '../../../actors/scrape-pool/manager.ts'
import { buildInfo } from './build-info.ts'
import type { Loaded } from './configuration.ts'
import { failureLogs } from './failure-log.ts'
import type { Settings } from './settings.ts'
import type { AskOwn } from '../hive/ask-everyone.ts'
import type { Storage } from '../storage/storage.ts'

export type RolePorts = Readonly<{
  clock: Clock
  random: Random
  disk: Disk
  http: Http
  /** An HTTP client for requests that are traced; default: requests are not traced. */
  tracedHttp?: Http
  tracer?: Tracer
  resolver: Resolver
  sockets: Sockets
  keys: Keys
  watcher: Watcher
  environment: DiscoveryPorts['environment']
  programs: Programs
  openLineFile: OpenLineFile
  hostname: string
  metrics: MetricsRegistry
  logger: Logger
  /** The hive with which this node shares targets and rule groups; null if it is alone. `work` replaces that of the membership, for the simulator. */
  hive: Readonly<{ membership: Membership; work?: WorkShare; bus: Bus; sent: (name: SentName) => VersionedValue }> | null
  /** Queries samples in a bucket; default: there is no bucket. */
  history?: HistoryQueries
  /** Takes alerts in this process; null if it has no Alertmanager. */
  ownAlertmanager: NotifierDependencies<RelabelRule>['own']
}>

/** The node's name on its internal Bus. Nodes of a hive use another Bus among each other. */
const ownNode = 'local'
const stopDeadlineMs = 10_000

export class Roles {
  readonly runtime: ActorRuntime
  readonly control: ControlPlane
  readonly queries: QueryService
  readonly #logger: Logger
  readonly #queryLog: QueryLog
  readonly #activeQueries: ActiveQueries
  readonly #notifier: Notifier<RelabelRule>
  readonly #rules: RuleManager
  readonly #storedAlerts: StoredAlerts | null
  readonly #scrapes: ScrapeManager
  readonly #scrapeDiscovery: DiscoveryManager
  readonly #notifyDiscovery: DiscoveryManager
  readonly #remoteWrite: Pick<RemoteWrite, 'apply' | 'stop'>
  /** Asks all nodes of a hive. */
  askEveryone: AskOwn | null = null
  readonly discoveryPorts: Omit<DiscoveryPorts, 'trouble'>
  readonly #remoteRead: RemoteRead
  readonly #pauses: Pauses
  readonly #membership: Membership | null
  #loaded: Loaded

  /** @param loaded the configuration that will be applied first. */
  constructor(settings: Settings, storage: Storage, loaded: Loaded, ports: RolePorts) {
    const { flags, features, promql, externalUrl } = settings
    const { clock, random, disk, http, metrics, logger } = ports
    this.#loaded = loaded
    this.#logger = logger
    const bus = embeddedBus(clock, (thrown, subject) =>
      logger.error({ subject, err: thrown instanceof Error ? thrown.stack : String(thrown) }, 'BUG: a message failed'),
    )
    this.runtime = new ActorRuntime({ clock, random, metrics, logger })
    this.control = new ControlPlane({ bus, node: ownNode, logger: logger.child({ component: 'control' }), metrics })
    const shared = { clock, metrics, runtime: this.runtime }
    const userAgent = `Prometheus/${buildInfo.version}`
    const queryLogger = logger.child({ component: 'query engine' })
    this.#queryLog = new QueryLog({ ...shared, logger: queryLogger, open: ports.openLineFile })
    this.#activeQueries = new ActiveQueries(settings.dataDirectory, flags['query.max-concurrency'], {
      disk,
      clock,
      logger: logger.child({ component: 'activeQueryTracker' }),
    })
    const tracedHttp = ports.tracedHttp ?? http
    this.#remoteRead = new RemoteRead({
      clock,
      http: tracedHttp,
      metrics,
      logger: logger.child({ component: 'remote' }),
      userAgent,
      localStartMs: async () => {
        const blocks = (await storage.holders.askAll(operations.blocks, null)).flat()
        // The first block may begin before its samples do. Without blocks, nothing is known to be complete
        return Math.min(clock.nowMs(), smallest(blocks.map((meta) => Number(meta['minTime'])))) + storage.chunkRangeMs * 2
      },
    })
    this.queries = new QueryService({
      ...shared,
      remote: this.#remoteRead,
      ...(ports.history !== undefined && { history: ports.history }),
      log: this.#queryLog,
      active: this.#activeQueries,
      workers: storage.workers,
      holders: storage.holders,
      logger: queryLogger,
      promql,
      timeoutMs: flags['query.timeout'],
      concurrencyMax: flags['query.max-concurrency'],
      samplesMax: flags['query.max-samples'],
      lookbackMs: flags['query.lookback-delta'],
      evaluationIntervalMs: () => this.#loaded.config.global.evaluationIntervalMs,
      costLimits: () => (features.has('query-cost') ? this.#loaded.config.global.queryLimits : null),
    })
    const { queries } = this
    this.#notifier = new Notifier<RelabelRule>({
      ...shared,
      http,
      logger: logger.child({ component: 'notifier' }),
      flags: {
        queueCapacity: flags['alertmanager.notification-queue-capacity'],
        batchSize: flags['alertmanager.notification-batch-size'],
        drainOnShutdown: flags['alertmanager.drain-notification-queue-on-shutdown'],
      },
      compileRelabel: (rules) => {
        const compiled = compileRelabel(rules)
        return (labels) => compiled.apply(labels)
      },
      userAgent,
      signed: (client, sigv4) => awsClient(client, sigv4, http, ports, userAgent),
      own: ports.ownAlertmanager,
    })
    const { hive } = ports
    const pauses = new Pauses({ disk, clock, dataDirectory: settings.dataDirectory, logger })
    this.#pauses = pauses
    this.#membership = hive?.membership ?? null
    const share = { pauses, ...(hive !== null && { share: hive.work ?? hive.membership.work }) }
    const firing = hive === null ? null : new FiringAlerts(hive.bus, clock)
    this.#storedAlerts =
      hive === null || firing === null ? null : new StoredAlerts({ firing, value: hive.sent('alerts'), membership: hive.membership, clock })
    this.#rules = new RuleManager({
      ...shared,
      ...share,
      ...(firing !== null && { firing }),
      query: (expr, timeMs, signal, origin) => queries.ruleQuery(expr, timeMs, signal, origin),
      selectLast: (matchers, startMs, endMs, signal) => queries.selectLast(matchers, startMs, endMs, signal),
      appender: storage.appender,
      send: (alerts) => this.#notifier.send(alerts),
      logger: logger.child({ component: 'rule manager' }),
      ...(ports.tracer !== undefined && { tracer: ports.tracer }),
      flags: {
        externalUrl,
        resendDelayMs: flags['rules.alert.resend-delay'],
        outageToleranceMs: flags['rules.alert.for-outage-tolerance'],
        forGracePeriodMs: flags['rules.alert.for-grace-period'],
        maxConcurrentEvals: flags['rules.max-concurrent-evals'],
        concurrentEvals: features.has('concurrent-rule-eval'),
        // Resources of prometheus-operator arrive after the start, and their alerts must continue then
        restoreNewRuleGroups: flags['kubernetes.monitors'],
        typeAndUnitLabels: features.has('type-and-unit-labels'),
        autoRecordingMetadata: features.has('auto-recording-metadata'),
      },
      features: promql,
    })
    const scrapeLogger = logger.child({ component: 'scrape manager' })
    this.#scrapes = new ScrapeManager({
      ...shared,
      ...share,
      appender: storage.appender.lingering(),
      http,
      logger: scrapeLogger,
      features: {
        createdTimestampZeroIngestion: features.has('created-timestamp-zero-ingestion'),
        startTimes: features.has('st-storage'),
        synthesizesStarts: features.has('st-synthesis'),
        typeAndUnitLabels: features.has('type-and-unit-labels'),
        metadataRelabeling: features.has('metadata-relabeling'),
        zstd: features.has('zstd-scrape'),
        openMetrics2: features.has('openmetrics2'),
        // An agent stores no exemplars, but sends them
        exemplarStorage: features.has('exemplar-storage') || settings.isAgent,
        timestampToleranceMs: timestampToleranceOf(settings),
      },
      offsetSeed: offsetSeed(hive?.membership.table.hive ?? ports.hostname, printLabels(loaded.config.global.externalLabels)),
      hashSeed: random.below(0x7fffffff),
      userAgent,
      openFailureLog: failureLogs(ports.openLineFile, scrapeLogger),
      discoveryReloadIntervalMs: flags['scrape.discovery-reload-interval'],
    })
    hive?.membership.weighBy?.(() => this.#scrapes.workWeights())
    const metadataOf = async (ask: AskOwn): Promise<readonly SentMetadata[]> => {
      const targets = await ask(questions.metadata, '')
      const byMetric = new Map<string, SentMetadata>()
      for (const { entries } of targets)
        for (const { metric, type, help, unit } of entries) byMetric.set(metric, { family: metric, type, help, unit })
      for (const { rules } of this.#loaded.groups)
        for (const rule of rules)
          if (rule.kind === 'record' && rule.metadata !== undefined) byMetric.set(rule.name, { family: rule.name, ...rule.metadata })
      if (!features.has('auto-recording-metadata')) return [...byMetric.values()]
      // The node that evaluates a recording rule knows the metadata of its series
      for (const { rules } of await ask(questions.ruleGroups, null))
        for (const rule of rules)
          if (rule.kind === 'recording' && rule.metadata !== undefined) byMetric.set(rule.name, { family: rule.name, ...rule.metadata })
      return [...byMetric.values()]
    }
    const askOwn: AskOwn = (channel, question) => this.control.ask(channel, question)
    const remoteWrite = {
      metadata: () => metadataOf(askOwn),
      dataDirectory: settings.dataDirectory,
      disk,
      clock,
      http: tracedHttp,
      metrics,
      logger: logger.child({ component: 'remote' }),
      userAgent,
      typeAndUnitLabels: features.has('type-and-unit-labels'),
      environment: ports.environment,
      keys: ports.keys,
      flushDeadlineMs: flags['storage.remote.flush-deadline'],
      ...(settings.isAgent && { ageMsMax: flags['storage.agent.retention.max-time'] }),
    }
    this.#remoteWrite =
      storage.log === null
        ? storage.hive!.remoteWrite(storage.workers, {
            remoteWrite,
            allMetadata: () => metadataOf(this.askEveryone ?? askOwn),
          })
        : new RemoteWrite({
            ...remoteWrite,
            log: storage.log,
            announced: (shard) => storage.workers.askOwner(shard, operations.announced, { shard }),
          })
    const { resolver, sockets, keys, watcher, environment, hostname } = ports
    const log = logger.child({ component: 'discovery manager' })
    const machine = { clock, disk, http, resolver, sockets, keys, watcher, hostname, environment }
    const ofDiscovery = discoveryMetrics(metrics)
    const kubernetes = new SharedWatches(
      { http: namedHttp(http, 'kubernetes_sd'), clock, programs: ports.programs },
      ofDiscovery.kubernetes,
    )
    const discovery = { ...machine, kubernetes, log, metrics: ofDiscovery, userAgent }
    this.discoveryPorts = discovery
    const { control } = this
    this.#scrapeDiscovery = new DiscoveryManager('scrape', discovery, 5_000, (job, groups) =>
      control.tell(discoveredTargets, { job, groups }),
    )
    hive?.membership.unseenBy?.(() => this.#scrapeDiscovery.unseen())
    this.#notifyDiscovery = new DiscoveryManager('notify', discovery, 5_000, (entry, groups) =>
      control.tell(discoveredAlertmanagers, { entry, groups }),
    )
    this.#answer()
  }

  /** Registers handlers for all questions and orders to this node. */
  #answer(): void {
    const { control } = this
    const [scrapes, rules, notifier] = [this.#scrapes, this.#rules, this.#notifier]
    control.answer(assignAlerting, (alerting) => (notifier.apply(alerting), null))
    control.answer(assignGroups, async (groups) => (await rules.apply(groups), null))
    control.answer(assignJobs, (jobs) => (scrapes.applyConfig(jobs), null))
    control.answer(discoveredTargets, ({ job, groups }) => (scrapes.updateTargets(job, groups), null))
    control.answer(discoveredAlertmanagers, ({ entry, groups }) => (notifier.setTargets(entry, groups), null))
    control.answer(questions.activeTargets, () => scrapes.activeTargets())
    control.answer(questions.droppedTargets, () => scrapes.droppedTargets())
    control.answer(questions.droppedCounts, () => scrapes.droppedCounts())
    control.answer(questions.scrapePools, () => scrapes.scrapePools())
    control.answer(questions.discoveryTroubles, () => [
      ...this.#scrapeDiscovery.troubles().map((trouble) => ({ of: 'scrape' as const, ...trouble })),
      ...this.#notifyDiscovery.troubles().map((trouble) => ({ of: 'notify' as const, ...trouble })),
    ])
    control.answer(questions.relabelSteps, ({ pool, labels }) => scrapes.relabelSteps(pool, labels))
    control.answer(questions.metadata, (metric) => scrapes.metadata(metric))
    control.answer(questions.ruleGroups, () => rules.groups())
    control.answer(questions.alertmanagers, () => notifier.alertmanagers())
    control.answer(questions.scrapeNow, (address) => scrapes.scrapeNow(address))
    control.answer(questions.evaluateNow, (address) => rules.evaluateNow(address))
    control.answer(questions.pauseTargets, (order) => scrapes.pause(order))
    control.answer(questions.pauseGroup, (order) => rules.pause(order))
    control.answer(questions.pauses, () => this.#pauses.all())
  }

  /** Applies a configuration to all parts. */
  async apply(loaded: Loaded): Promise<void> {
    const { config } = loaded
    // This comes first: if the file cannot be opened, the configuration is refused, and nothing must have changed
    await this.#queryLog.use(this.#queryLog.open(config.global.queryLogFile))
    // Remote write comes before scraping, so that it sends all new samples
    await this.#remoteWrite.apply(config.remoteWrite, config.global.externalLabels)
    await this.#remoteRead.apply(config.remoteRead, config.global.externalLabels)
    await this.#assign(assignAlerting, config.alerting)
    this.#notifyDiscovery.apply(new Map(config.alertmanagers.map(({ key, discovery }) => [key, discovery])))
    await this.follow(loaded, true)
  }

  /** Applies only rules and targets. Unchanged ones are not interrupted; with `all`, jobs get all their targets again. */
  async follow(loaded: Loaded, all = false): Promise<void> {
    const { config, groups } = loaded
    const { evaluationIntervalMs: intervalMs, ruleQueryOffsetMs: queryOffsetMs, externalLabels } = config.global
    await this.#assign(assignGroups, { groups, intervalMs, queryOffsetMs, externalLabels })
    await this.#assign(
      assignJobs,
      config.scrapeJobs.map((job) => job.options),
    )
    this.#scrapeDiscovery.apply(new Map(config.scrapeJobs.map(({ options, discovery }) => [options.jobName, discovery])), all)
    this.#loaded = loaded
  }

  #assign<Q>(channel: Channel<Q, null>, share: Q): Promise<null> {
    return this.control.ask(channel, share, assignDeadlineMs)
  }

  /** Learns what users have paused while this node was away. Never rejects: the next call learns the same. */
  async learnPauses(): Promise<void> {
    if (this.askEveryone === null) return
    try {
      this.#pauses.take(await this.askEveryone(questions.pauses, null))
    } catch (thrown) {
      this.#logger.warn({ err: messageOf(thrown) }, 'Cannot learn which targets and rule groups are paused')
    }
  }

  /** Starts the evaluation of rules. */
  start(): void {
    this.#rules.start()
  }

  async stop(): Promise<void> {
    this.#membership?.endWork?.()
    this.#scrapeDiscovery.stop()
    this.#notifyDiscovery.stop()
    await this.#scrapes.stop()
    this.#storedAlerts?.stop()
    await this.#rules.stop()
    await Promise.all([this.#notifier.stop(), this.#remoteWrite.stop()])
    const late = await this.runtime.stop(stopDeadlineMs)
    if (late.length > 0) this.#logger.warn({ actors: late }, 'Actors had to be cut short')
  }

  /** To be called after `stop`, when no query is running. */
  async close(): Promise<void> {
    await this.#remoteRead.apply([], [])
    await this.#queryLog.use(null)
    this.#activeQueries.close()
  }
}

/** How far the time of samples may be moved to that of the slot. Targets share slots, so there is no limit unless a flag sets one. */
function timestampToleranceOf({ flags, given }: Settings): number {
  if (!flags['scrape.adjust-timestamps']) return 0
  return given.has('scrape.timestamp-tolerance') ? flags['scrape.timestamp-tolerance'] : Infinity
}
