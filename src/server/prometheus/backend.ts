// Answers the requests of the HTTP API (src/api/prometheus/backend.ts). Each request goes to the actor that owns the data.
// Methods that need the storage are called only when it is ready; src/api sees to that.
import { hostname } from 'node:os'
import { parse, stringify } from 'yaml'
import { Cancel, type Cancellation } from '../../base/cancel.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { MetricsRegistry } from '../../base/metrics.ts'
import { printDuration } from '../../model/duration.ts'
import type { Appender } from '../../model/appender.ts'
import type { Labels } from '../../model/labels.ts'
import { maxTimeMs, minTimeMs } from '../../api/prometheus/parameters.ts'
import type { ApiBackend } from '../../api/prometheus/backend.ts'
import type { ClusterBackend } from '../../api/prometheus/cluster-routes.ts'
import type { QueryBackend } from '../../api/prometheus/query-routes.ts'
import type { SeriesBackend } from '../../api/prometheus/series-routes.ts'
import type { StatusBackend } from '../../api/prometheus/status-routes.ts'
import type { TargetsBackend } from '../../api/prometheus/target-routes.ts'
import type { ProfilesBackend } from '../../api/edge/profiles.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import type { Random } from '../../ports/random.ts'
import { flagsForApi, serveFlagDefaults } from '../../config/serve-flags.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { AlertmanagerConnection } from '../../../actors/notifier/notifier.ts'
import type { QueryService } from '../../../actors/query/query-service.ts'
import { channels, type Channel, type Pause } from '../../../protocols/bus/control.ts'
import type { HistoryOverview } from '../../../protocols/http/history-responses.ts'
import type { MonitorsStatus } from '../../../protocols/http/monitor-responses.ts'
import { apiBuildInfo } from './build-info.ts'
import type { Loaded } from './configuration.ts'
import { featureList } from './feature-list.ts'
import { countTargets, countTargetsOnce, selectTargets } from '../../api/prometheus/target-selection.ts'
import { labelledQueries, labelledSeries } from './labelled-backend.ts'
import { queryLanguage } from './language.ts'
import { userAssets, webApplication } from '../assets.ts'
import type { DashboardFiles } from '../../dashboards/library.ts'
import { dashboards, type DashboardDependencies } from './dashboards.ts'
import { withTargets } from './monitor-targets.ts'
import { maxBlockMs } from '../storage/node-storage.ts'
import { consoles } from './pages.ts'
import { selectExemplars, seriesBackend } from './series-backend.ts'
import type { Settings } from './settings.ts'
import type { ReplayProgress } from '../../../actors/storage-shard/main/workers.ts'
import { operations } from '../../../actors/storage-shard/shared/operations.ts'
import { limitStatus } from '../storage/limit-status.ts'
import type { Storage } from '../storage/storage.ts'
import { priorities } from '../../base/query-memory/pool.ts'
import { largest } from '../../base/extremes.ts'
import type { CardinalityBackend } from '../../api/prometheus/cardinality-routes.ts'
import { metricUse, seriesGrowth, tsdbStatus, type MetricUseDependencies } from './cardinality-backend.ts'
import type { Reservation } from '../../base/query-memory/reservation.ts'

export type BackendDependencies = Readonly<{
  settings: Settings
  disk: Disk
  clock: Clock
  random: Random
  metrics: MetricsRegistry
  appender: Appender
  takesReplicaTags: () => boolean
  /** Whether all nodes can send counts of their targets, and metadata by job. */
  allCountTargets: () => boolean
  startTimeMs: number
  state: () => 'starting' | 'ready' | 'stopping'
  reload: () => Promise<void>
  quit: () => void
  loaded: () => Loaded
  /** Null without a bucket. */
  history: () => Promise<HistoryOverview | null>
  /** Null without --kubernetes.monitors. */
  monitors: () => MonitorsStatus | null
  /** Null without --kubernetes.dashboards. */
  dashboardMaps: () => DashboardFiles | null
  dashboardReplication: DashboardDependencies['replication']
  logger: DashboardDependencies['logger']
  /** When a configuration was last applied; 0 if never. */
  lastConfigMs: () => number
  reloadSucceeded: () => boolean
  storage: () => Storage
  /** Progress of the storage's start. */
  replay: () => Readonly<ReplayProgress>
  queries: () => QueryService
  otlp: ApiBackend['otlp']
  profiles: ProfilesBackend
  admin: () => ApiBackend['admin']
  cluster: ClusterBackend | null
  alertmanager: ApiBackend['alertmanager']
  /** Null without an embedded Alertmanager. */
  ownAlertmanagerConfig: () => AlertmanagerConfig | null
  alertmanagerConnections: () => readonly AlertmanagerConnection[]
  /** Asks this node's control plane. */
  request: <Q, A>(channel: Channel<Q, A>, request: Q) => Promise<A>
}>

/** A new server has scraped all targets after one interval, and the time that discovery takes. Jobs with long intervals are small. */
const settlingMsMax = 120_000
const discoveryMs = 5_000

export function apiBackend(deps: BackendDependencies): ApiBackend {
  const { settings } = deps
  let madeFor: Storage | null = null
  let made: ReturnType<typeof seriesBackend> | null = null
  const series = (): ReturnType<typeof seriesBackend> => {
    const storage = deps.storage()
    if (made === null || madeFor !== storage) {
      madeFor = storage
      made = seriesBackend(
        storage,
        () => deps.queries().remote,
        () => deps.queries().history,
      )
    }
    return made
  }
  const queries: QueryBackend = {
    query: (query, signal) => deps.queries().instant(query, signal),
    queryRange: (query, signal) => deps.queries().range(query, signal),
    cost: (query, range, signal) => deps.queries().cost(query, range, signal),
    explain: (query, range, signal) => deps.queries().explain(query, range, signal),
    exemplars: (query, signal) => selectExemplars(deps.storage().holders, query, signal),
    known: () => deps.queries().running.list(deps.clock.nowMs()),
    stop: (id) => deps.queries().running.stop(id),
    lookbackMs: settings.flags['query.lookback-delta'],
  }
  const lists: SeriesBackend = {
    reserving: (signal, advice, work) =>
      deps
        .storage()
        .workers.queryMemory.run({ priority: priorities.client, signal, advice, timeoutMs: settings.flags['query.timeout'] }, work),
    labelNames: (query, signal) => series().labelNames(query, signal),
    labelValues: (name, query, signal) => series().labelValues(name, query, signal),
    listed: (query, signal) => series().listed(query, signal),
    latest: (query, signal) => series().latest(query, signal),
    samples: (query, signal) => series().samples(query, signal),
    chunks: (query, signal) => series().chunks(query, signal),
  }
  const library = dashboards({
    directory: settings.flags['web.dashboards'],
    dataDirectory: settings.dataDirectory,
    allowsEditing: settings.flags['web.enable-dashboard-editing'],
    isReady: () => deps.state() === 'ready',
    maps: deps.dashboardMaps,
    replication: deps.dashboardReplication,
    disk: deps.disk,
    logger: deps.logger.child({ component: 'dashboards' }),
    clock: deps.clock,
    scrapeIntervalMs: () => deps.loaded().config.global.scrapeIntervalMs,
    ruleGroups: () => deps.request(channels.ruleGroups, null),
    labelValues: async (label, matchers) => {
      const everything = { matchers: matchers.length === 0 ? [] : [matchers], startMs: minTimeMs, endMs: maxTimeMs, limit: 0 }
      return (await series().labelValues(label, everything, new Cancel())).values
    },
    metadata: () => targetsBackend(deps).jobMetadata(''),
  })
  const external = {
    labels: (): Labels => deps.loaded().config.global.externalLabels,
    replicaLabels: settings.flags['query.replica-label'],
  }
  const areShown = settings.flags['query.external-labels']
  return {
    life: { state: deps.state, reload: deps.reload, quit: deps.quit },
    language: queryLanguage(settings.promql),
    queries: areShown ? labelledQueries(queries, external, settings.promql) : queries,
    series: areShown ? labelledSeries(lists, external) : lists,
    targets: targetsBackend(deps),
    rules: {
      groups: () => deps.request(channels.ruleGroups, null),
      evaluateNow: (address) => deps.request(channels.evaluateNow, address),
      pause: (address, forMs) =>
        deps.request(channels.pauseGroup, orderAt(deps.clock, { kind: 'group', of: address.name, one: address.file }, forMs)),
    },
    backtests: backtestBackend(deps),
    status: statusBackend(deps),
    admin: {
      deleteSeries: (matchers, startMs, endMs) => deps.admin().deleteSeries(matchers, startMs, endMs),
      cleanTombstones: () => deps.admin().cleanTombstones(),
      snapshot: (skipHead) => deps.admin().snapshot(skipHead),
      startBackup: () => deps.admin().startBackup(),
      readBackup: (name, node, path, position) => deps.admin().readBackup(name, node, path, position),
      endBackup: (name) => deps.admin().endBackup(name),
    },
    appender: deps.appender,
    takesReplicaTags: deps.takesReplicaTags,
    otlp: deps.otlp,
    consoles: consoles({
      templates: settings.flags['web.console.templates'],
      libraries: settings.flags['web.console.libraries'],
      externalUrl: settings.externalUrl,
      externalLabels: () => deps.loaded().config.global.externalLabels,
      async query(expr, timeMs, signal, origin) {
        const found = await deps.queries().ruleQuery(expr, timeMs, signal, origin)
        // A console page cannot show a warning, so it fails
        if (found.lacks !== undefined) throw new PromhiveError('UNAVAILABLE', found.lacks.join('; '))
        return found
      },
      nowMs: () => deps.clock.nowMs(),
      monotonicMs: () => deps.clock.monotonicMs(),
    }),
    ui: webApplication(),
    userAssets: userAssets(settings.flags['web.user-assets']),
    dashboards: library,
    cardinality: cardinalityBackend(deps, library.showing),
    profiles: deps.profiles,
    cluster: deps.cluster,
    alertmanager: deps.alertmanager,
  }
}

/**
 * Counts series within the memory for queries. It gets memory before clients do, because it is needed most while the server is overloaded.
 */
function counting<T>(deps: BackendDependencies, signal: Cancellation, count: (reservation: Reservation) => Promise<T>): Promise<T> {
  const demand = { priority: priorities.rule, signal, advice: 'drop series', timeoutMs: deps.settings.flags['query.timeout'] }
  return deps.storage().workers.queryMemory.run(demand, count)
}

function cardinalityBackend(deps: BackendDependencies, dashboards: MetricUseDependencies['dashboards']): CardinalityBackend {
  const language = queryLanguage(deps.settings.promql)
  const ruleGroups: MetricUseDependencies['ruleGroups'] = () => deps.request(channels.ruleGroups, null)
  return {
    growth(query, windowMs, signal) {
      const { global, scrapeJobs } = deps.loaded().config
      const intervalMs = scrapeJobs.length === 0 ? global.scrapeIntervalMs : largest(scrapeJobs.map(({ options }) => options.intervalMs))
      const times = { fromMs: deps.clock.nowMs() - windowMs, settlingMs: Math.min(intervalMs, settlingMsMax) + discoveryMs }
      return counting(deps, signal, (reservation) => seriesGrowth(deps.storage().holders, query, times, reservation))
    },
    use: (metrics, signal) => metricUse({ holders: deps.storage().holders, language, ruleGroups, dashboards }, metrics, signal),
  }
}

/** Loads the code of backtests with the first one. */
function backtestBackend(deps: BackendDependencies): ApiBackend['backtests'] {
  let backend: Promise<ApiBackend['backtests']> | null = null
  const open = (): Promise<ApiBackend['backtests']> =>
    (backend ??= import('../backtest/server-backtests.ts').then(({ ServerBacktests }) => new ServerBacktests(deps)))
  return {
    run: async (request, range, signal) => (await open()).run(request, range, signal),
    unitTest: async (request, firing, signal) => (await open()).unitTest(request, firing, signal),
  }
}

function orderAt(clock: Clock, what: Pick<Pause, 'kind' | 'of' | 'one'>, forMs: number): Pause {
  const orderedMs = Math.round(clock.nowMs())
  return { ...what, untilMs: orderedMs + forMs, orderedMs }
}

function targetsBackend({ request, loaded, clock, allCountTargets }: BackendDependencies): TargetsBackend {
  return {
    // Limits must hold for the targets of all nodes together, and older nodes send all of theirs
    active: async (selection = {}) => selectTargets(await request(channels.activeTargets, selection), selection),
    counts: async (filter) =>
      allCountTargets()
        ? countTargetsOnce((counting) => request(channels.targetCounts, counting), filter)
        : countTargets(await request(channels.activeTargets, null), filter),
    dropped: (pool = '') => request(channels.droppedTargets, pool),
    droppedCounts: () => request(channels.droppedCounts, null),
    scrapePools: () => request(channels.scrapePools, null),
    discoveryTroubles: () => request(channels.discoveryTroubles, null),
    scrapePoolConfig(pool) {
      const { scrape_configs: jobs } = parse(loaded().config.yaml) as { scrape_configs?: readonly { job_name: string }[] }
      const job = jobs?.find(({ job_name: name }) => name === pool)
      if (job === undefined) throw new PromhiveError('NOT_FOUND', `unable to find a scrape config with the name ${JSON.stringify(pool)}`)
      return stringify(job)
    },
    relabelSteps: (pool, labels) => request(channels.relabelSteps, { pool, labels }),
    metadata: (metric) => request(channels.metadata, metric),
    jobMetadata: (metric) => request(allCountTargets() ? channels.jobMetadata : channels.metadata, metric),
    alertmanagers: () => request(channels.alertmanagers, null),
    scrapeNow: (address) => request(channels.scrapeNow, address),
    pause: (address, forMs) =>
      request(channels.pauseTargets, orderAt(clock, { kind: 'target', of: address.scrapePool, one: address.scrapeUrl }, forMs)),
  }
}

function statusBackend(deps: BackendDependencies): StatusBackend {
  const { settings } = deps
  /** Values of flags that follow from other flags and the configuration. */
  const worked = (): Partial<Settings['flags']> => {
    const address = { 'web.route-prefix': settings.routePrefix, 'web.external-url': settings.externalUrl }
    if (settings.isAgent) return address
    const { retentionTimeMs, retentionSizeBytes } = deps.loaded().config.storage
    return {
      ...address,
      'storage.tsdb.retention.time': retentionTimeMs,
      'storage.tsdb.retention.size': retentionSizeBytes,
      'storage.tsdb.max-block-duration': maxBlockMs(settings.flags, retentionTimeMs),
    }
  }
  return {
    configYaml: () => deps.loaded().config.yaml,
    history: () => deps.history(),
    async monitors() {
      const found = deps.monitors()
      return found === null ? null : withTargets(found, deps.loaded().config.scrapeJobs, targetsBackend(deps))
    },
    flags: () => flagsForApi(settings.flags, worked()),
    flagDefaults: () => {
      const defaults = serveFlagDefaults()
      // A calculated value is shown only if the flag was not given
      const unset = Object.entries(worked()).filter(([name]) => !settings.given.has(name as keyof typeof defaults))
      return flagsForApi(defaults, Object.fromEntries(unset))
    },
    limits: () => limitStatus(deps.storage(), settings.memory),
    buildInfo: () => apiBuildInfo,
    runtimeInfo: () => ({
      startTimeMs: deps.startTimeMs,
      workingDirectory: process.cwd(),
      hostname: hostname(),
      serverTimeMs: deps.clock.nowMs(),
      reloadConfigSuccess: deps.reloadSucceeded(),
      lastConfigTimeMs: deps.lastConfigMs(),
      corruptionCount: deps.storage().logFiles.damage.length,
      goroutineCount: process.getActiveResourcesInfo().length,
      maxProcs: deps.storage().workers.count + 1,
      memoryLimitBytes: Math.min(settings.memory.limitBytes, Number.MAX_SAFE_INTEGER),
      gogc: String(deps.loaded().config.gogc),
      godebug: '',
      storageRetention: retentionText(deps.loaded().config.storage),
    }),
    tsdb: (query, signal) => counting(deps, signal, (reservation) => tsdbStatus(deps.storage().holders, query, reservation)),
    async blocks() {
      return (await deps.storage().holders.requestAll(operations.blocks, null))
        .flat()
        .sort((a, b) => Number(a['minTime']) - Number(b['minTime']))
    },
    walReplay() {
      const { total, done } = deps.replay()
      return { min: 0, max: total, current: done }
    },
    externalLabels: () => deps.loaded().config.global.externalLabels,
    features: () => featureList(settings),
    metrics: () => deps.metrics.gather(),
  }
}

function retentionText({ retentionTimeMs, retentionSizeBytes }: Loaded['config']['storage']): string {
  const words: string[] = []
  if (retentionTimeMs > 0) words.push(printDuration(retentionTimeMs))
  if (retentionSizeBytes > 0) words.push(sizeText(retentionSizeBytes))
  return words.join(' or ')
}

function sizeText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB']
  let unit = 0
  let value = bytes
  while (value >= 1024 && value % 1024 === 0 && unit < units.length - 1) {
    value /= 1024
    unit++
  }
  return `${value}${units[unit]}`
}
