// Factories for the parts that roles.ts runs: queries, rules, notifier, scraping, discovery, remote read and remote
// write. Each translates flags and ports into the dependencies of one part.
import type { SharedState } from '../../../cluster/shared-state/state.ts'
import { alertBytes } from '../../core/base/memory/memory-budget.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import type { Tracer } from '../../core/base/span.ts'
import { printLabels } from '../../core/model/labels.ts'
import type { Clouds } from '../../core/ports/clouds.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { namedHttp, type Http } from '../../core/ports/http.ts'
import type { Keys } from '../../core/ports/keys.ts'
import type { OpenLineFile } from '../../core/ports/line-file.ts'
import type { Prober } from '../../core/ports/prober.ts'
import type { Programs } from '../../core/ports/programs.ts'
import { randomId, type Random } from '../../core/ports/random.ts'
import type { Resolver } from '../../core/ports/resolver.ts'
import type { Sockets } from '../../core/ports/sockets.ts'
import type { Watcher } from '../../core/ports/watcher.ts'
import { targetMetrics } from '../../core/model/targets/target-series.ts'
import { causeOfRequest } from '../../core/ports/node/probe/request-cause.ts'
import { runCheck } from '../../ingest/checks/run.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import type { RelabelRule } from '../../ingest/relabel/rule.ts'
import type { DiscoveryPorts } from '../../ingest/discovery/mechanism.ts'
import { SharedWatches } from '../../ingest/discovery/kubernetes/shared.ts'
import { discoveryMetrics } from '../../ingest/discovery/metrics.ts'
import { withOwnMetrics } from '../../ingest/scrape/own-metrics.ts'
import { ScrapeMemory } from '../../ingest/scrape/scrape-memory.ts'
import { offsetSeed } from '../../ingest/scrape/target.ts'
import { channels } from '../../../protocols/bus/control.ts'
import type { SentMetadata } from '../../../protocols/remote/write-encode.ts'
import type { Membership, WorkShare } from '../../../actors/membership/membership.ts'
import { Notifier } from '../../../actors/notifier/notifier.ts'
import type { ActiveQueries } from '../../storage/query/active-queries.ts'
import type { QueryLog } from '../../storage/query/query-log.ts'
import { QueryService } from '../../storage/query/query-service.ts'
import type { Bus } from '../../../cluster/ports.ts'
import type { GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import { warmUpAt, type ScrapeIntervals } from '../../alerting/rules/warm-up.ts'
import type { RuleEnvironment, RuleStore } from '../../alerting/rules/environment.ts'
import { RuleManager } from '../../../actors/rule-group/manager.ts'
import type { Pauses } from '../../../actors/runtime/pauses.ts'
import type { ActorRuntime } from '../../../actors/runtime/runtime.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import type { HistoryQueries } from '../../storage/bucket/service/querying.ts'
import { RemoteRead } from '../../storage/query/remote-read/reader.ts'
import { withAgentId } from '../../storage/remote-write/agent-id.ts'
import { RemoteWrite } from '../../storage/remote-write/manager.ts'
import { withUnsentLogs } from '../storage/unsent-logs.ts'
import { awsClient } from '../../storage/remote-write/signed-client.ts'
import { ScrapeManager } from '../../../actors/scrape-pool/manager.ts'
import type { OwnAlertmanager } from '../../../actors/alertmanager/own-alertmanager.ts'
import type { CronStore } from '../cron-store.ts'
import type { Incidents } from '../incidents/incidents.ts'
import { secretReaders } from '../targets/secret-reading.ts'
import { buildInfo } from './build-info.ts'
import type { Loaded } from './configuration.ts'
import { allMetrics } from './control-backend.ts'
import { failureLogs } from './failure-log.ts'
import { listenPort, monitorsItself, type Settings } from './settings.ts'
import type { Unstored } from '../storage/unstored.ts'
import type { DurableRuleStore } from '../rule-store.ts'
import { outlastsGeneral } from '../../core/model/retention/extension.ts'
import { wholeFromMs } from '../../storage/query/remote-read/local-start.ts'
import type { RequestOwn } from '../../replication/peers/request-everyone.ts'
import type { Storage } from '../storage/storage.ts'
import { withBucket } from '../../storage/bucket/service/queryable.ts'
import { selectorReads } from '../../storage/query/selector-reads.ts'
import { shardsQueryable } from '../../storage/query/shards-queryable.ts'
import { withRemoteRead } from '../../storage/query/remote-read/queryable.ts'
import { isolationSource } from '../../replication/reading/isolation-source.ts'
import { onDuplicates, withRetries } from '../../alerting/rules/retries.ts'
import type { QueryFunction } from '../../alerting/rules/querying.ts'
import { tenantsOf } from '../../core/model/scope.ts'
import { limitOfTenant } from '../../config/tenant-limits.ts'
import { batchCostMax } from '../../storage/query/rule-vectors.ts'
import { covers, outageAlerts } from '../../analysis/availability/maintenance/coverage.ts'
import type { MaintenanceWindows } from '../../analysis/availability/maintenance/window.ts'
import { kindOfCheck } from '../../analysis/availability/kinds.ts'
import { deadRule } from '../../alerting/blind-spots/dead-rules.ts'
import type { BlindSpotRecords } from '../../alerting/blind-spots/records.ts'
import type { TargetPorts } from '../../core/ports/outside.ts'
import type { Queryable } from '../../storage/query/queryable.ts'

export type RolePorts = Readonly<{
  clock: Clock
  random: Random
  disk: Disk
  http: Http
  /** An HTTP client for requests that are traced; default: requests are not traced. */
  tracedHttp?: Http
  tracer?: Tracer
  /** Default: targets are found and scraped through the general ports. */
  targets?: TargetPorts
  /** For `promhive try`: adds the samples of the existing Prometheus, in place of `remote_read`. */
  withPast?: ((local: Queryable) => Queryable) | undefined
  /** The label whose values are the tenants; default: there are none. */
  scopeLabel?: () => string
  /** Default: there is none. */
  maintenance?: MaintenanceWindows
  /** The shared state that exists before the roles do, such as the sessions that users have ended. */
  sharedStates?: readonly SharedState[]
  resolver: Resolver
  sockets: Sockets
  keys: Keys
  clouds: Clouds
  watcher: Watcher
  environment: DiscoveryPorts['environment']
  programs: Programs
  /** Default: the scrapes of checks fail. */
  prober?: Prober
  openLineFile: OpenLineFile
  hostname: string
  metrics: MetricsRegistry
  logger: Logger
  /**
   * The hive with which this node shares targets and rule groups; null if it is alone.
   * The simulator sets `work`, which replaces `membership.work`: this node's share of the targets and rule groups.
   */
  hive: Readonly<{ membership: Membership; work?: WorkShare; bus: Bus; gossip: GossipHive }> | null
  /** Queries samples in a bucket; default: there is no bucket. */
  history?: HistoryQueries
  /** Default: incidents are not recorded. */
  incidents?: Pick<Incidents, 'recorder' | 'ruleSlots'>
  /** Null if this process has no Alertmanager. */
  ownAlertmanager: OwnAlertmanager | null
}>

/** What all parts are created from. */
export type RoleContext = Readonly<{
  settings: Settings
  storage: Storage
  ports: RolePorts
  runtime: ActorRuntime
  /** The configuration in use. */
  loaded: () => Loaded
}>

const userAgent = `Prometheus/${buildInfo.version}`
const int32Max = 0x7fffffff

export function createRemoteRead({ storage, ports }: RoleContext): RemoteRead {
  const { clock, metrics, logger } = ports
  return new RemoteRead({
    clock,
    http: ports.tracedHttp ?? ports.http,
    metrics,
    logger: logger.child({ component: 'remote' }),
    userAgent,
    // From this time on, the local storage is complete, so endpoints without `read_recent` are not queried
    localStartMs: async () => {
      const blocks = (await storage.holders.requestAll(operations.blocks, null)).flat()
      const nowMs = clock.nowMs()
      // Without blocks, this is the present time, because nothing is known to be complete
      const blocksStartMs = Math.min(nowMs, wholeFromMs(blocks, nowMs))
      // The first block may begin before its samples do, so two block ranges are added
      const startMs = blocksStartMs + storage.chunkRangeMs * 2
      // Blocks beyond the retention have only the series of availability
      const general = storage.settings.blocks
      return outlastsGeneral(general) ? Math.max(startMs, nowMs - general.retentionMs) : startMs
    },
  })
}

export function createQueries(
  { settings: { flags, features, promql }, storage, ports, loaded }: RoleContext,
  {
    remote,
    log,
    active,
    unstored,
  }: Readonly<{ remote: RemoteRead; log: QueryLog; active: ActiveQueries; unstored: Unstored }>,
): QueryService {
  const { clock, metrics, logger } = ports
  const shards = shardsQueryable(storage)
  const shardsAndBucket = ports.history === undefined ? shards : withBucket(shards, ports.history, storage.holders)
  // Isolation hides an append from queries until all shards have applied their parts of it
  const isolation = isolationSource(
    storage.appender.hidden,
    clock,
    ports.hive && { ...ports.hive, holders: storage.holders, metrics },
  )
  // From now on, the number of storage workers follows the load
  storage.startScaling(isolation)
  return new QueryService({
    clock,
    metrics,
    queryable: ports.withPast?.(shardsAndBucket) ?? withRemoteRead(shardsAndBucket, remote),
    forRules: unstored.forRules,
    isolation,
    log,
    active,
    workers: storage.workers,
    logger: logger.child({ component: 'query engine' }),
    promql,
    timeoutMs: flags['query.timeout'],
    concurrencyMax: flags['query.max-concurrency'],
    samplesMax: flags['query.max-samples'],
    lookbackMs: flags['query.lookback-delta'],
    reusesSteps: flags['query.reuse-steps'],
    evaluationIntervalMs: () => loaded().config.global.evaluationIntervalMs,
    scopeLabel: () => ports.scopeLabel?.() ?? '',
    // The limits on concurrent queries of the scope's tenants. A limit of 0 means none
    quotasOf: (scope) =>
      tenantsOf(scope, ports.scopeLabel?.() ?? '')
        .map((tenant) => ({ tenant, queriesMax: limitOfTenant(loaded().tenantLimits, tenant).queriesMax }))
        .filter(({ queriesMax }) => queriesMax > 0),
    costLimits: () => (features.has('query-cost') ? loaded().config.global.queryLimits : null),
  })
}

export function createNotifier({ settings: { flags }, ports, runtime }: RoleContext): Notifier<RelabelRule> {
  const { clock, http, metrics, logger } = ports
  return new Notifier<RelabelRule>({
    clock,
    metrics,
    runtime,
    http,
    logger: logger.child({ component: 'notifier' }),
    tenantLabel: ports.scopeLabel,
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
}

/** Which targets and rule groups this node works on: those that are not paused, and in a hive only its share. */
function workFilters({ hive }: RolePorts, pauses: Pauses): Readonly<{ pauses: Pauses; share?: WorkShare }> {
  return { pauses, ...(hive !== null && { share: hive.work ?? hive.membership.work }) }
}

type RuleParts = Readonly<{
  queries: QueryService
  notifier: Notifier<RelabelRule>
  pauses: Pauses
  targetPauseEndMs: RuleEnvironment['targetPauseEndMs']
  targets: RuleEnvironment['targets']
  store: RuleStore
  unstored: Unstored
  /** Blind spots are failures of the monitoring itself, such as a rule that can never fire. */
  blindSpots: BlindSpotRecords
  /** Whether an outage might notify nobody. */
  stopsHeartbeat: () => boolean
}>

export function createRules(
  { settings, storage, ports, runtime, loaded }: RoleContext,
  { queries, notifier, pauses, targetPauseEndMs, targets, store, unstored, blindSpots, stopsHeartbeat }: RuleParts,
): RuleManager {
  const { flags, given: givenFlags, features, promql, externalUrl, memory } = settings
  const { clock, metrics, logger } = ports
  const query: QueryFunction = (...request) => queries.ruleQuery(...request)
  const shards = shardsQueryable(storage)
  return new RuleManager({
    clock,
    metrics,
    runtime,
    ...workFilters(ports, pauses),
    targetPauseEndMs,
    targets,
    store,
    // A warm-up is the period after a downtime in which queries still lack recent samples
    warmUpAt: (timeMs) => warmUpAt(timeMs, store.uptime, () => scrapeIntervalsOf(loaded())),
    lookbackMs: flags['query.lookback-delta'],
    ...(ports.ownAlertmanager && { ownAlertmanager: ports.ownAlertmanager }),
    // Remote write may deliver a series before the staleness marker of its predecessor, so a query that fails on
    // duplicate series is retried
    query: flags['web.enable-remote-write-receiver'] ? withRetries(query, onDuplicates, clock) : query,
    batches: { query: (...request) => queries.ruleBatch(...request), costMax: batchCostMax(memory.queryBytes) },
    selectLast: (...request) => queries.selectLast(...request),
    // For the check that finds rules whose selectors match no series
    selectors: {
      reads: (signal) => selectorReads(shards, signal),
      lookbackMs: flags['query.lookback-delta'],
      readsRemote: () => loaded().config.remoteRead.some(({ readRecent }) => readRecent),
      expectAfterMs: flags['blind-spots.expect-after'],
      // Whether a user has dismissed or exempted this finding in the list of blind spots
      isWaived: (group, rule, metric) => blindSpots.isWaived(deadRule(group, rule, { metric })),
    },
    stopsHeartbeat,
    reportsLackOfSamples: () => unstored.samples.lacksSamples,
    appender: unstored.samples.forRules(storage.appender),
    alertBytes: alertBytes(memory),
    tenantLabel: ports.scopeLabel,
    send: (alerts) => notifier.send(alerts),
    logger: logger.child({ component: 'rule manager' }),
    ...(ports.tracer !== undefined && { tracer: ports.tracer }),
    flags: {
      externalUrl,
      resendDelayMs: flags['rules.alert.resend-delay'],
      outageToleranceMs: flags['rules.alert.for-outage-tolerance'],
      // Without the flag, there is no grace period. Prometheus' default would delay an alert by up to ten minutes after
      // each restart, and the alert would never fire if its cause ended meanwhile
      forGracePeriodMs: givenFlags.has('rules.alert.for-grace-period') ? flags['rules.alert.for-grace-period'] : 0,
      maxConcurrentEvals: flags['rules.max-concurrent-evals'],
      concurrentEvals: features.has('concurrent-rule-eval'),
      // Resources of prometheus-operator arrive after the start, and their alerts must continue then
      restoreNewRuleGroups: flags['kubernetes.monitors'],
      typeAndUnitLabels: features.has('type-and-unit-labels'),
      autoRecordingMetadata: features.has('auto-recording-metadata'),
    },
    features: promql,
  })
}

function scrapeIntervalsOf({ config }: Loaded): ScrapeIntervals {
  return {
    globalMs: config.global.scrapeIntervalMs,
    ofJobsMs: config.scrapeJobs.map(({ options }) => options.intervalMs),
  }
}

const detailsByConfiguration = new WeakMap<Loaded, boolean>()

/** Whether a rule needs series that Prometheus does not store: the built-in `TargetDown`, or a user's copy of it. */
function readsScrapeDetails(loaded: Loaded): boolean {
  return detailsByConfiguration.getOrInsertComputed(loaded, ({ groups }) =>
    groups.some(({ rules }) => rules.some(({ expr }) => expr.includes(targetMetrics.cause))),
  )
}

export function createScrapes(
  { settings, storage, ports, runtime, loaded }: RoleContext,
  pauses: Pauses,
  cron: Pick<CronStore, 'judge'>,
  { unstored, store }: Readonly<{ unstored: Unstored; store: Pick<DurableRuleStore, 'noteScrape'> }>,
): ScrapeManager {
  const { flags, features } = settings
  const { clock, random, hive, prober, metrics, logger } = ports
  const scrapeLogger = logger.child({ component: 'scrape manager' })
  const { scrapeHttp, programs } = targetPorts(ports)
  const gatewayPorts = flags['pushgateway.web.listen-address'].map(listenPort)
  const secretReaderFor = secretReaders(settings.configFile, ports.disk)

  return new ScrapeManager({
    clock,
    metrics,
    runtime,
    ...workFilters(ports, pauses),
    isOwnPushgateway: (url) => gatewayPorts.some((port) => url.includes(`:${port}/`)),
    // Scrapes linger: they wait briefly for each other, to share one sync of the log
    appender: unstored.samples.forScrapes(storage.appender.lingering(), (fate) => store.noteScrape(fate)),
    memory: new ScrapeMemory(
      settings.memory,
      () => storage.workers.headBytes,
      () => storage.workers.freeBytes(),
    ),
    http: monitorsItself(flags) ? withOwnMetrics(scrapeHttp, metrics) : scrapeHttp,
    logger: scrapeLogger,
    features: {
      createdTimestampZeroIngestion: features.has('created-timestamp-zero-ingestion'),
      startTimes: features.has('st-storage'),
      synthesizesStarts: features.has('st-synthesis'),
      typeAndUnitLabels: features.has('type-and-unit-labels'),
      metadataRelabeling: features.has('metadata-relabeling'),
      zstd: features.has('zstd-scrape'),
      openMetrics2: features.has('openmetrics2'),
      // An agent sends exemplars without the feature flag
      exemplarStorage: features.has('exemplar-storage') || settings.isAgent,
      timestampToleranceMs: timestampToleranceOf(settings),
    },
    // All nodes of a hive use the hive's id, so a target keeps its scrape times when it moves to another node
    offsetSeed: offsetSeed(
      hive?.membership.table.hive ?? ports.hostname,
      printLabels(loaded().config.global.externalLabels),
    ),
    hashSeed: random.below(int32Max),
    userAgent,
    runCheck:
      prober &&
      ((check, checkSettings) =>
        check.kind === 'cron'
          ? cron.judge(check)
          : runCheck(check, { prober, programs, clock, readSecretFile: secretReaderFor(check) }, checkSettings)),
    isInMaintenance(kind, labels) {
      const windows = ports.maintenance?.list(clock.nowMs(), clock.nowMs() + 1) ?? []
      return windows.some((window) => covers(window, { kind: kindOfCheck(kind), labels }))
    },
    isOutageMutedBroadly(kind, labels) {
      const { externalLabels } = loaded().config.global
      const alerts = outageAlerts({ externalLabels, outageRules: [] }, { kind: kindOfCheck(kind), labels })
      return alerts.some((alert) => ports.ownAlertmanager?.isMutedBroadly(alert))
    },
    causeOfRequest,
    areDetailsWanted: () => readsScrapeDetails(loaded()),
    tenantLabel: ports.scopeLabel,
    openFailureLog: failureLogs(ports.openLineFile, scrapeLogger),
    discoveryReloadIntervalMs: flags['scrape.discovery-reload-interval'],
  })
}

/**
 * How far the timestamps of a scrape may be moved to its scheduled time. Targets share their scheduled times, so there
 * is no limit unless a flag sets one.
 */
function timestampToleranceOf({ flags, given }: Settings): number {
  if (!flags['scrape.adjust-timestamps']) return 0
  return given.has('scrape.timestamp-tolerance') ? flags['scrape.timestamp-tolerance'] : Infinity
}

/** `requestOwn` queries the actors of this node, and `requestAll` those of all nodes of a hive. */
export function createRemoteWrite(
  context: RoleContext,
  requestOwn: RequestOwn,
  requestAll: RequestOwn,
): Pick<RemoteWrite, 'apply' | 'stop'> {
  const { settings, storage, ports } = context
  const { flags, features } = settings
  const { clock, disk, metrics, logger } = ports
  const http = ports.tracedHttp ?? ports.http
  const options = {
    metadata: () => collectMetadata(context, requestOwn),
    dataDirectory: settings.dataDirectory,
    disk,
    clock,
    http: settings.isAgent ? withAgentId(http, randomId(ports.random)) : http,
    metrics,
    logger: logger.child({ component: 'remote' }),
    userAgent,
    typeAndUnitLabels: features.has('type-and-unit-labels'),
    environment: ports.environment,
    keys: ports.keys,
    clouds: ports.clouds,
    flushDeadlineMs: flags['storage.remote.flush-deadline'],
    ...(settings.isAgent && { ageMsMax: flags['storage.agent.retention.max-time'], retriesDenied: true }),
  }

  return withUnsentLogs(options, (deps) => {
    // A node of a hive has no log of its own, and shares the sending with the other nodes
    if (storage.log === null)
      return storage.hive!.remoteWrite(storage.workers, {
        remoteWrite: deps,
        allMetadata: () => collectMetadata(context, requestAll),
      })

    return new RemoteWrite({
      ...deps,
      log: storage.log,
      // The labels of the series to which the records of the log refer by numbers
      announced: (shard) => storage.workers.requestOwner(shard, operations.announced, { shard }),
      // Which samples of the records the shards have accepted
      decisions: storage.workers.decisions,
    })
  })
}

/** The metadata that remote write sends: that of targets and of recording rules. */
async function collectMetadata(
  { settings: { features }, loaded }: RoleContext,
  request: RequestOwn,
): Promise<readonly SentMetadata[]> {
  const targets = await request(channels.metadata, allMetrics)
  const byMetric = new Map<string, SentMetadata>()
  for (const { entries } of targets)
    for (const { metric, type, help, unit } of entries) byMetric.set(metric, { family: metric, type, help, unit })

  // The metadata that rule files declare
  for (const { rules } of loaded().groups)
    for (const rule of rules)
      if (rule.kind === 'record' && rule.metadata !== undefined)
        byMetric.set(rule.name, { family: rule.name, ...rule.metadata })

  if (!features.has('auto-recording-metadata')) return [...byMetric.values()]

  // With this feature, the node that evaluates a recording rule finds the metadata of its series. In the status of a
  // running rule, the kind is 'recording' instead of 'record'
  for (const { rules } of await request(channels.ruleGroups, null))
    for (const rule of rules)
      if (rule.kind === 'recording' && rule.metadata !== undefined)
        byMetric.set(rule.name, { family: rule.name, ...rule.metadata })
  return [...byMetric.values()]
}

function targetPorts({ targets, http, sockets, programs }: RolePorts): TargetPorts {
  return targets ?? { scrapeHttp: http, discoveryHttp: http, kubernetesHttp: http, sockets, programs }
}

export function createDiscoveryPorts(ports: RolePorts): Omit<DiscoveryPorts, 'trouble'> {
  const { discoveryHttp: http, kubernetesHttp, sockets, programs } = targetPorts(ports)
  const { clock, disk, resolver, keys, clouds, watcher, environment, hostname, metrics, logger } = ports
  const log = logger.child({ component: 'discovery manager' })
  const machinePorts = { clock, disk, http, resolver, sockets, keys, clouds, watcher, hostname, environment }
  const mechanismMetrics = discoveryMetrics(metrics)
  const kubernetes = new SharedWatches(
    { http: namedHttp(kubernetesHttp, 'kubernetes_sd'), clock, programs },
    mechanismMetrics.kubernetes,
  )
  return { ...machinePorts, kubernetes, log, metrics: mechanismMetrics, userAgent }
}
