// Creates, configures and stops the "roles" of a node whose storage is open: queries, rules, notifier, discovery,
// scraping, and remote read and write. The actors among them share one runtime, and get their work as messages on the
// node's internal bus (the "control plane"). This file uses only the ports it is given, so that a simulation runs the
// same code.
//
//   apply:  alerting ─▶ rule groups ─▶ jobs
//   stop:   discovery, scraping ─▶ rules ─▶ notifier (sends its queues)
import { countTargets, metadataOfJobs, selectTargets } from '../../web/api/prometheus/target-selection.ts'
import { turnedOffRules } from '../../config/built-in-rules/selection.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { TargetLookup } from '../../core/model/targets/lookup.ts'
import type { RelabelRule } from '../../ingest/relabel/rule.ts'
import { DiscoveryManager } from '../../ingest/discovery/manager.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { StateRegistry } from '../../../cluster/shared-state/registry.ts'
import { channels, type Channel } from '../../../protocols/bus/control.ts'
import { allSupport } from '../../../protocols/bus/protocol.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { assignAlerting, discoveredAlertmanagers } from '../../../actors/notifier/control.ts'
import type { AlertmanagerConnection, Notifier } from '../../../actors/notifier/notifier.ts'
import { ActiveQueries } from '../../storage/query/active-queries.ts'
import { QueryLog } from '../../storage/query/query-log.ts'
import type { QueryService } from '../../storage/query/query-service.ts'
import { assignGroups } from '../../../actors/rule-group/control.ts'
import type { RuleManager } from '../../../actors/rule-group/manager.ts'
import { assignDeadlineMs, ControlPlane } from '../../../actors/runtime/control.ts'
import { Pauses } from '../../../actors/runtime/pauses.ts'
import { ActorRuntime } from '../../../actors/runtime/runtime.ts'
import type { RemoteRead } from '../../storage/query/remote-read/reader.ts'
import type { RemoteWrite } from '../../storage/remote-write/manager.ts'
import { assignJobs, discoveredTargets } from '../../../actors/scrape-pool/control.ts'
import type { ScrapeManager } from '../../../actors/scrape-pool/manager.ts'
import { ReachCheck } from '../../../actors/scrape-pool/reach-check.ts'
import type { Loaded } from './configuration.ts'
import {
  createDiscoveryPorts,
  createNotifier,
  createQueries,
  createRemoteRead,
  createRemoteWrite,
  createRules,
  createScrapes,
  type RoleContext,
  type RolePorts,
} from './role-parts.ts'
import { createUnstored, type Unstored } from '../storage/unstored.ts'
import type { Discovered } from '../../replication/setup/node-setup.ts'
import { ruleSlots } from '../../analysis/incidents/rule-slots.ts'
import { BlindSpotChecks, type CheckedParts } from '../blind-spots/checks.ts'
import { BlindSpots } from '../blind-spots/list.ts'
import { AnnotationStore } from '../annotations.ts'
import { CronStore } from '../cron-store.ts'
import { DurableRuleStore } from '../rule-store.ts'
import { DeletionTimes } from '../targets/deletion-times.ts'
import type { Settings } from './settings.ts'
import type { RequestOwn } from '../../replication/peers/request-everyone.ts'
import type { Storage } from '../storage/storage.ts'

/** The node's name on its internal Bus. Nodes of a hive use another Bus among each other. */
const ownNode = 'local'
const stopDeadlineMs = 10_000
/** The interval at which discovery passes on changes. */
const discoveryUpdateMs = 5_000

export class Roles {
  readonly runtime: ActorRuntime
  /** Carries typed requests to this node's parts over the Bus; see `#registerHandlers`. */
  readonly control: ControlPlane
  readonly queries: QueryService
  readonly #logger: Logger
  readonly #queryLog: QueryLog
  readonly #activeQueries: ActiveQueries
  readonly #notifier: Notifier<RelabelRule>
  readonly #rules: RuleManager
  /** Keeps the alerts of rules across restarts and moves between nodes. */
  readonly ruleStore: DurableRuleStore
  /** The list of failures of the monitoring itself, such as a sender that has stopped or a job without targets. */
  readonly blindSpots: BlindSpots
  /** Null in an agent, which cannot read its samples. */
  readonly blindSpotChecks: BlindSpotChecks | null
  readonly registry: Pick<StateRegistry, 'isMember' | 'minoritySinceMs' | 'catchingUp'>
  readonly cron: CronStore
  readonly annotations: AnnotationStore
  readonly #scrapes: ScrapeManager
  /** Finds jobs whose targets other nodes reach and this one does not; null outside a hive. */
  readonly #reachCheck: ReachCheck | null
  readonly #scrapeDiscovery: DiscoveryManager
  readonly #notifyDiscovery: DiscoveryManager
  readonly #remoteWrite: Pick<RemoteWrite, 'apply' | 'stop'>
  /** Sends a request to all nodes of a hive. Set after construction; null outside a hive. */
  requestEveryone: RequestOwn | null = null
  readonly discoveryPorts: Omit<DiscoveryPorts, 'trouble'>
  readonly #unstored: Unstored
  readonly #remoteRead: RemoteRead
  /** The targets and rule groups that users have paused. */
  readonly #pauses: Pauses
  readonly #membership: Membership | null
  readonly #ownAlertmanager: RolePorts['ownAlertmanager']
  #loaded: Loaded
  #isStopped = false

  /** @param loaded the configuration that will be applied first. */
  constructor(settings: Settings, storage: Storage, loaded: Loaded, ports: RolePorts) {
    const { clock, random, disk, hive, metrics, logger } = ports
    this.#loaded = loaded
    this.#logger = logger
    this.#ownAlertmanager = ports.ownAlertmanager

    const bus = embeddedBus(clock, (thrown, subject) =>
      logger.error({ subject, err: thrown instanceof Error ? thrown.stack : String(thrown) }, 'BUG: a message failed'),
    )
    this.runtime = new ActorRuntime({ clock, random, metrics, logger })
    this.control = new ControlPlane({ bus, node: ownNode, logger: logger.child({ component: 'control' }), metrics })
    const { runtime, control } = this
    const context: RoleContext = { settings, storage, ports, runtime, loaded: () => this.#loaded }

    const queryLogger = logger.child({ component: 'query engine' })
    this.#queryLog = new QueryLog({ clock, metrics, logger: queryLogger, open: ports.openLineFile })
    this.#activeQueries = new ActiveQueries(settings.dataDirectory, settings.flags['query.max-concurrency'], {
      disk,
      clock,
      logger: logger.child({ component: 'activeQueryTracker' }),
    })
    this.#remoteRead = createRemoteRead(context)
    const unstored = createUnstored(context, () => this.ruleStore)
    this.#unstored = unstored
    this.queries = createQueries(context, {
      remote: this.#remoteRead,
      log: this.#queryLog,
      active: this.#activeQueries,
      unstored,
    })

    this.#notifier = createNotifier(context)
    this.#pauses = new Pauses({ disk, clock, dataDirectory: settings.dataDirectory, logger })
    this.#membership = hive?.membership ?? null
    this.blindSpots = new BlindSpots(context)
    const { records } = this.blindSpots.store
    const registry = new StateRegistry(hive?.gossip ?? null, clock)
    this.registry = registry
    this.cron = new CronStore({
      clock,
      disk,
      logger: logger.child({ component: 'scrape manager' }),
      dataDirectory: settings.dataDirectory,
      isInHive: hive !== null,
      ruleStore: () => this.ruleStore,
      registry,
      jobsNamed: (name) => this.#scrapes.cronJobsNamed(name),
      knowsJobs: () => this.knowsTargets,
    })
    const store = new DurableRuleStore({
      ...ports,
      logger: logger.child({ component: 'rule manager' }),
      dataDirectory: settings.dataDirectory,
      incidents: ports.incidents?.recorder,
      registry,
      needsUptime: () => !this.cron.jobs.isEmpty,
      hasReceivers: settings.flags['web.enable-remote-write-receiver'] || settings.flags['web.enable-otlp-receiver'],
      // `unseen` lists the jobs whose discovery has not reported yet, or keeps failing
      hasTargets: () => this.#scrapeDiscovery.unseen().length === 0,
    })
    this.ruleStore = store
    this.annotations = new AnnotationStore({ ...ports, registry, dataDirectory: settings.dataDirectory })

    // The kinds of state that the nodes of a hive share. A new kind is registered here
    registry.register(store)
    registry.register(this.blindSpots.store)
    registry.register(this.cron)
    registry.register(this.annotations.records)
    registry.register(this.#pauses.orders)
    for (const state of ports.sharedStates ?? []) registry.register(state)

    // `slots` gives the time of each rule's last recorded evaluation, by which the record of incidents finds rules
    // that no longer run
    const slots = ruleSlots(store, clock)
    if (ports.incidents !== undefined) ports.incidents.ruleSlots = () => slots

    const deletions = new DeletionTimes(disk, clock, loaded.config.file)
    this.#rules = createRules(context, {
      queries: this.queries,
      notifier: this.#notifier,
      pauses: this.#pauses,
      targetPauseEndMs: (labels, dataMs) => this.#scrapes.paused?.pauseEndMs(labels, dataMs) ?? null,
      targets: {
        lookup: () => this.targets,
        isComplete: () => this.knowsTargets,
        deletedAtMs: (instance) => deletions.deletedAtMs(instance),
      },
      store,
      unstored,
      blindSpots: records,
      stopsHeartbeat: () => this.blindSpots.stopsHeartbeat,
    })
    this.#scrapes = createScrapes(context, this.#pauses, this.cron, { unstored, store })
    const checkedParts: CheckedParts = {
      records,
      clients: this.blindSpots.clients,
      queries: this.queries,
      rules: this.#rules,
      scrapes: this.#scrapes,
      ruleStore: store,
      storageHealth: unstored.metrics,
      send: (alerts) => this.#notifier.send(alerts),
    }
    this.blindSpotChecks = settings.isAgent ? null : new BlindSpotChecks(context, checkedParts)

    const requestOwn: RequestOwn = (channel, request) => this.control.request(channel, request)
    const requestAll: RequestOwn = (channel, request) => (this.requestEveryone ?? requestOwn)(channel, request)
    this.#remoteWrite = createRemoteWrite(context, requestOwn, requestAll)

    const discovery = createDiscoveryPorts(ports)
    this.discoveryPorts = discovery
    this.#scrapeDiscovery = new DiscoveryManager('scrape', discovery, discoveryUpdateMs, (job, groups) =>
      control.notify(discoveredTargets, { job, groups }),
    )

    this.#reachCheck =
      hive && new ReachCheck({ scrapes: this.#scrapes, membership: hive.membership, bus: hive.bus, clock, logger })
    // Tells the hive which work this node knows and can do, so that the work can be divided among the nodes
    hive?.membership.offerWork?.({
      targets: () => this.#scrapes.workItems(),
      groups: () => this.#rules.workItems(),
      costs: () => ({ groups: this.#rules.costs(), targets: this.#scrapes.costs() }),
      failingJobs: () => [...this.#scrapeDiscovery.unseen(), ...(this.#reachCheck?.jobs ?? [])],
      scrapeTrouble: () => this.#reachCheck?.trouble,
    })

    this.#notifyDiscovery = new DiscoveryManager('notify', discovery, discoveryUpdateMs, (entry, groups) =>
      control.notify(discoveredAlertmanagers, { entry, groups }),
    )
    this.#registerHandlers()
  }

  /** Registers handlers for all requests and orders to this node. */
  #registerHandlers(): void {
    const { control } = this
    const scrapes = this.#scrapes
    const rules = this.#rules
    const notifier = this.#notifier

    // The configuration, and the results of discovery
    control.handle(assignAlerting, (alerting) => {
      notifier.apply(alerting)
      return null
    })
    control.handle(assignGroups, async (groups) => {
      await rules.apply(groups)
      return null
    })
    control.handle(assignJobs, async (jobs) => {
      await scrapes.applyConfig(jobs)
      return null
    })
    control.handle(discoveredTargets, ({ job, groups }) => {
      scrapes.updateTargets(job, groups)
      return null
    })
    control.handle(discoveredAlertmanagers, ({ entry, groups }) => {
      notifier.setTargets(entry, groups)
      return null
    })

    // Requests for status
    control.handle(channels.activeTargets, (selection) =>
      selectTargets(scrapes.activeTargets(selection?.pool), selection ?? {}),
    )
    control.handle(channels.targetCounts, (filter) => countTargets(scrapes.activeTargets(filter.pool), filter))
    control.handle(channels.droppedTargets, (pool) => scrapes.droppedTargets(pool))
    control.handle(channels.droppedCounts, () => scrapes.droppedCounts())
    control.handle(channels.scrapePools, () => scrapes.scrapePools())
    control.handle(channels.discoveryTroubles, () => [
      ...this.#scrapeDiscovery.troubles().map((trouble) => ({ of: 'scrape' as const, ...trouble })),
      ...this.#notifyDiscovery.troubles().map((trouble) => ({ of: 'notify' as const, ...trouble })),
    ])
    control.handle(channels.relabelSteps, ({ pool, labels }) => scrapes.relabelSteps(pool, labels))
    control.handle(channels.metadata, (metric) => scrapes.metadata(metric))
    control.handle(channels.jobMetadata, async (metric) => metadataOfJobs(await scrapes.metadata(metric)))
    control.handle(channels.ruleGroups, (selection) => rules.groups(selection ?? {}))
    control.handle(channels.alertmanagers, () => notifier.alertmanagers())

    // Orders from users
    control.handle(channels.scrapeNow, (address) => scrapes.scrapeNow(address))
    control.handle(channels.evaluateNow, (address) => rules.evaluateNow(address))
    control.handle(channels.pauseTargets, (order) => scrapes.pause(order))
    control.handle(channels.pauseGroup, (order) => rules.pause(order))
    control.handle(channels.pauses, () => [...this.#pauses.orders.values()])
  }

  /** Whether the pools have all targets that discovery has found. A discovery that keeps failing is not waited for. */
  get knowsTargets(): boolean {
    if (this.#isStopped || !this.ruleStore.hasDiscovered) return false
    const failingJobs = this.#scrapeDiscovery.unseen()
    return this.#scrapes.unsyncedPools().every((job) => failingJobs.includes(job))
  }

  get targets(): TargetLookup {
    return this.#scrapes.targets
  }

  alertmanagerConnections(): AlertmanagerConnection[] {
    return this.#notifier.connections()
  }

  discovered(): Discovered {
    return { targets: this.#scrapes.workItems(), alertmanagers: this.#notifier.connections() }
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
    await this.applyJobsAndRules(loaded, { resendsAllTargets: true })
  }

  /**
   * Applies only rule groups and jobs, without interrupting unchanged ones.
   * @param resendsAllTargets makes discovery report the targets of unchanged jobs again too.
   */
  async applyJobsAndRules(loaded: Loaded, { resendsAllTargets = false } = {}): Promise<void> {
    const { config, groups } = loaded
    const { evaluationIntervalMs: intervalMs, ruleQueryOffsetMs: queryOffsetMs, externalLabels } = config.global
    const turnedOff = turnedOffRules(config)
    await this.#assign(assignGroups, { groups, intervalMs, queryOffsetMs, externalLabels, turnedOff })
    await this.#assign(
      assignJobs,
      config.scrapeJobs.map((job) => job.options),
    )
    this.#scrapeDiscovery.apply(
      new Map(config.scrapeJobs.map(({ options, discovery }) => [options.jobName, discovery])),
      { all: resendsAllTargets },
    )
    this.#loaded = loaded
  }

  /**
   * Sends a part its share of the configuration. Rejects if the node has stopped meanwhile, so that the caller starts
   * no discovery.
   */
  async #assign<Q>(channel: Channel<Q, null>, share: Q): Promise<void> {
    await this.control.request(channel, share, assignDeadlineMs)
    if (this.#isStopped) throw new PromhiveError('UNAVAILABLE', 'the server is stopping')
  }

  /**
   * Fetches the pauses of nodes that do not share them by themselves, because this node may have missed such orders.
   * Never rejects, since the next call makes up for a failure.
   */
  async learnPauses(): Promise<void> {
    if (this.requestEveryone === null || allSupport(this.#membership!.table, 'sharedPauses')) return
    try {
      this.#pauses.take(await this.requestEveryone(channels.pauses, null))
    } catch (thrown) {
      this.#logger.warn({ err: messageOf(thrown) }, 'Cannot learn which targets and rule groups are paused')
    }
  }

  /** Starts the evaluation of rules. */
  start(): void {
    this.ruleStore.start()
    this.#rules.start()
    this.blindSpotChecks?.start()
    this.#ownAlertmanager?.rulesStarted(this.#loaded.config.global.evaluationIntervalMs)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#membership?.endWork?.()
    this.#reachCheck?.stop()
    this.blindSpotChecks?.stop()
    this.#scrapeDiscovery.stop()
    this.#notifyDiscovery.stop()
    this.ruleStore.endWork()
    await this.#scrapes.stop()
    await this.#rules.stop()
    this.#unstored.samples.stop()
    // Closed first, so that it accepts no report which could not be sent to the other nodes any more
    await this.cron.close()
    await this.ruleStore.close()
    await this.blindSpots.store.close()
    await Promise.all([this.#notifier.stop(), this.#remoteWrite.stop()])
    const lateActors = await this.runtime.stop(stopDeadlineMs)
    if (lateActors.length > 0) this.#logger.warn({ actors: lateActors }, 'Actors had to be cut short')
  }

  /** To be called after `stop`, when no query is running. */
  async close(): Promise<void> {
    // An empty configuration closes the clients of remote read, and null closes the query log
    await this.#remoteRead.apply([], [])
    await this.#queryLog.use(null)
    this.#activeQueries.close()
  }
}
