// Answers the requests of the HTTP API (src/web/api/prometheus/backend.ts). Each request goes to the actor that owns
// the data. Methods that need the storage are called only when it is ready; src/web/api sees to that.
import type { Alert } from '../../alerting/alertmanager/alerts/alert.ts'
import type { AvailabilityService } from '../../analysis/availability/service.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import { metricNameLabel } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import { noLimit } from '../../web/api/prometheus/parameters.ts'
import { labelLookups } from '../../web/api/prometheus/dashboards/label-lookups.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import { withoutExternalLabels } from '../../promql/external-labels.ts'
import { Gaps } from '../../storage/shards/shared/gaps.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { channels } from '../../../protocols/bus/control.ts'
import { queryLanguage } from './language.ts'
import { userAssets, webApplication } from '../assets.ts'
import type { DashboardFiles } from '../../web/dashboards/library.ts'
import { dashboards, type DashboardDependencies } from './dashboards.ts'
import { consoles } from './pages.ts'
import { largest } from '../../core/base/extremes.ts'
import type { CardinalityBackend } from '../../web/api/prometheus/usage/cardinality-routes.ts'
import { seriesGrowth } from './cardinality-backend.ts'
import type { MetricUseDependencies } from './metric-use-backend.ts'
import type { BacktestDependencies } from './backtests.ts'
import { allMetrics, rulesBackend, targetsBackend, type ControlDependencies } from './control-backend.ts'
import { diagnoseQuery } from './diagnosis-backend.ts'
import { queryCostsBackend, type QueryCostsDependencies } from './query-costs-backend.ts'
import { readBackends, withCountMemory, type ReadDependencies } from './read-backend.ts'
import { statusBackend, type StatusDependencies } from './status-backend.ts'
import type { ChangedTargets } from '../../../protocols/http/targets/changed-targets.ts'
import type { TargetLookup } from '../../core/model/targets/lookup.ts'
import { changedTargets } from '../targets/changed-targets.ts'
import type { TargetEditingDependencies } from '../targets/api-editor.ts'
import { incidentsBackend, type IncidentDependencies } from '../incidents/backend.ts'
import { availabilityBackend, type AvailabilityDependencies } from '../availability/backend.ts'
import { objectivesBackend } from '../availability/objectives.ts'
import { maintenanceBackend, type MaintenanceDependencies } from '../maintenance/backend.ts'
import type { AvailabilityRetention } from '../storage/availability-retention.ts'
import { withExtension } from '../../core/model/retention/extension.ts'
import { silencesOfAlerts, type AlertSilencesDependencies } from '../alertmanager/alert-silences.ts'
import { rulerBackend, type RulerDependencies } from '../saved-rules/ruler.ts'

/** Each part of the backend declares what it needs. The members here serve dashboards, or are passed on as they are. */
export type BackendDependencies = ReadDependencies &
  ControlDependencies &
  StatusDependencies &
  BacktestDependencies &
  RulerDependencies &
  AlertSilencesDependencies &
  IncidentDependencies &
  MaintenanceDependencies &
  AvailabilityDependencies &
  QueryCostsDependencies &
  TargetEditingDependencies &
  ApiBackend['life'] &
  Pick<
    ApiBackend,
    | 'appender'
    | 'forwarder'
    | 'deltaForwarder'
    | 'pairs'
    | 'metadata'
    | 'otlp'
    | 'profiles'
    | 'cluster'
    | 'alertmanager'
    | 'statusPage'
  > &
  Readonly<{
    disk: Disk
    random: Random
    logger: DashboardDependencies['logger']
    /** The dashboards in ConfigMaps; null without --kubernetes.dashboards. */
    dashboardMaps: () => DashboardFiles | null
    documents: DashboardDependencies['documents']
    admin: () => ApiBackend['admin']
    /** The list of failures of the monitoring itself, such as a job without targets. */
    blindSpots: () => ApiBackend['blindSpots']
    knownTargets: () => TargetLookup
    /** The unresolved alerts of the embedded Alertmanager, also if `alertmanager` hides it from the server's users. */
    embeddedAlerts: () => Iterable<Alert>
    cron: ApiBackend['cron']
    keptAvailability: AvailabilityRetention
    annotations: ApiBackend['annotations']
    /** The record of which metrics queries have used. */
    useRecorder: () => MetricUseDependencies['recorder']
  }>

/**
 * On a new server, all series are new. So the report of series growth ignores the settling time, until all targets have
 * been scraped once: the time for discovery plus the longest scrape interval. The interval is capped, because jobs with
 * long intervals are small.
 */
const settlingMsMax = 120_000
const discoveryMs = 5_000

/** The status page needs more of the reports than their routes do. */
export type ServerBackend = ApiBackend & Readonly<{ availability: AvailabilityService }>

export function apiBackend(deps: BackendDependencies): ServerBackend {
  const { settings } = deps
  const { queries, series } = readBackends(deps)
  const storage = storageBackend(deps, series)
  const incidents = incidentsBackend(deps, series)
  const dashboardsBackend = dashboards({
    directory: settings.flags['web.dashboards'],
    dataDirectory: settings.dataDirectory,
    allowsEditing: settings.flags['web.enable-dashboard-editing'],
    isReady: () => deps.state() === 'ready',
    configMaps: deps.dashboardMaps,
    documents: deps.documents,
    scopeLabel: deps.scopeLabel,
    disk: deps.disk,
    logger: deps.logger.child({ component: 'dashboards' }),
    clock: deps.clock,
    scrapeIntervalMs: () => deps.loaded().config.global.scrapeIntervalMs,
    ruleGroups: () => deps.request(channels.ruleGroups, null),
    ...labelLookups(series),
    metadata: () => targetsBackend(deps).jobMetadata(allMetrics),
  })

  return {
    life: { state: deps.state, reload: deps.reload, quit: deps.quit },
    language: queryLanguage(settings.promql),
    queries,
    queryCosts: queryCostsBackend(deps),
    series,
    targets: targetsBackend(deps),
    targetEditing: targetEditingBackend(deps),
    changedTargets: () => listChangedTargets(deps, series),
    rules: rulesBackend(deps),
    silencesOfAlerts: (alerts) => silencesOfAlerts(deps, alerts),
    ruler: rulerBackend(deps),
    documents: deps.documents,
    backtests: backtestBackend(deps),
    diagnose: (request, signal) => diagnoseQuery(deps, request, signal),
    incidents,
    availability: availabilityBackend(deps, { series, incidents }),
    objectives: objectivesBackend(deps),
    maintenance: maintenanceBackend(deps, series),
    keptAvailability: deps.keptAvailability,
    statusPage: deps.statusPage,
    blindSpots: {
      list: (scope) => deps.blindSpots().list(scope),
      dismiss: (id, scope) => deps.blindSpots().dismiss(id, scope),
      noteSource: (client, targetIds, isAccepted) => deps.blindSpots().noteSource(client, targetIds, isAccepted),
    },
    cron: deps.cron,
    annotations: deps.annotations,
    status: statusBackend(deps),
    admin: {
      deleteSeries: (selectors, startMs, endMs) => {
        // With this flag, queries accept matchers for external labels, which stored series lack. A deletion must treat
        // them alike, so that a selector deletes the series that it shows
        const storedSelectors = settings.flags['query.external-labels']
          ? selectors.map((matchers) => withoutExternalLabels(matchers, deps.loaded().config.global.externalLabels))
          : selectors
        return deps.admin().deleteSeries(storedSelectors, startMs, endMs)
      },
      cleanTombstones: () => deps.admin().cleanTombstones(),
      snapshot: (skipHead) => deps.admin().snapshot(skipHead),
      startBackup: (allowsGaps) => deps.admin().startBackup(allowsGaps),
      readBackup: (name, node, path, position) => deps.admin().readBackup(name, node, path, position),
      endBackup: (name) => deps.admin().endBackup(name),
      verify: (action) => deps.admin().verify(action),
    },
    appender: deps.appender,
    forwarder: deps.forwarder,
    deltaForwarder: deps.deltaForwarder,
    pairs: deps.pairs,
    metadata: deps.metadata,
    otlp: deps.otlp,
    consoles: consoles({
      templates: settings.flags['web.console.templates'],
      libraries: settings.flags['web.console.libraries'],
      externalUrl: settings.externalUrl,
      externalLabels: () => deps.loaded().config.global.externalLabels,
      async query(expr, timeMs, signal, origin) {
        const result = await deps.queries().ruleQuery(expr, timeMs, signal, origin)
        // `lacks` has warnings about samples that could not be read. A console page cannot show warnings, so it fails
        if (result.lacks !== undefined) throw new PromhiveError('UNAVAILABLE', result.lacks.join('; '))
        return result
      },
      nowMs: () => deps.clock.nowMs(),
      monotonicMs: () => deps.clock.monotonicMs(),
    }),
    ui: webApplication(),
    userAssets: userAssets(settings.flags['web.user-assets']),
    dashboards: dashboardsBackend,
    cardinality: cardinalityBackend(deps, {
      dashboards: dashboardsBackend.showing,
      sizes: (signal) => storage.metrics(signal),
    }),
    storage,
    profiles: deps.profiles,
    cluster: deps.cluster,
    alertmanager: deps.alertmanager,
    postedAlerts() {
      const alerts = deps.alertmanager === null ? [] : [...deps.embeddedAlerts()]
      return alerts.filter(({ origin }) => origin === undefined).map(({ identity }) => identity.labels)
    },
  }
}

/** Reports where the number of series grows, and where metrics are used. */
function cardinalityBackend(
  deps: BackendDependencies,
  { dashboards, sizes }: Pick<MetricUseDependencies, 'dashboards' | 'sizes'>,
): CardinalityBackend {
  const reports = onFirstUse(async () => {
    const { MetricUseReports } = await import('./metric-use-backend.ts')
    return new MetricUseReports({
      recorder: deps.useRecorder(),
      // With `Gaps`, a shard without a live replica is noted there instead of failing the request. The notes are not
      // needed, because the recorder already warns of the nodes that are down
      workerReads: (metrics, signal) =>
        deps.storage().holders.requestAll(operations.queriedMetrics, metrics, signal, new Gaps({ startMs: -Infinity })),
      queryable: deps.queries().queryable,
      clock: deps.clock,
      lookbackMs: deps.settings.flags['query.lookback-delta'],
      language: queryLanguage(deps.settings.promql),
      ruleGroups: () => deps.loaded().groups,
      endpoints: () => deps.loaded().config.remoteWrite,
      // A server with a bucket cannot have retention rules
      retentionMs: () => (deps.settings.hasHistory ? null : deps.storage().settings.blocks.retentionMs),
      retentionRules() {
        const { blocks } = deps.storage().settings
        const ofOthers = { match: '', matchers: [], timeMs: blocks.retentionMs || Infinity }
        const rules = withExtension(deps.loaded().retention?.rules ?? [], blocks)
        return rules.some(({ isExtension }) => isExtension) ? [...rules, ofOthers] : rules
      },
      dashboards,
      sizes,
    })
  })
  return {
    growth(query, windowMs, signal) {
      const { global, scrapeJobs } = deps.loaded().config
      const jobIntervalsMs = scrapeJobs.map(({ options }) => options.intervalMs)
      const longestIntervalMs = scrapeJobs.length === 0 ? global.scrapeIntervalMs : largest(jobIntervalsMs)
      const times = {
        fromMs: deps.clock.nowMs() - windowMs,
        settlingMs: Math.min(longestIntervalMs, settlingMsMax) + discoveryMs,
      }
      return withCountMemory(deps, signal, (reservation) =>
        seriesGrowth(deps.queries().queryable, query, times, reservation),
      )
    },
    use: async (metrics, signal) => (await reports()).use(metrics, signal),
    unused: async (signal) => (await reports()).unused(signal),
  }
}

/** Imports the code that measures the disk when it is first needed. */
function storageBackend(deps: BackendDependencies, series: ApiBackend['series']): ApiBackend['storage'] {
  const load = onFirstUse(async () => (await import('./storage-backend.ts')).usageReports(deps, series))
  return {
    usage: async (signal) => (await load()).usage(signal),
    preview: async (file, signal) => (await load()).preview(file, signal),
    metrics: async (signal) => (await load()).metrics(signal),
    contents: async ({ scope = [] }, signal) => (await load()).contents(scope, signal),
  }
}

function listChangedTargets(deps: BackendDependencies, series: ApiBackend['series']): Promise<ChangedTargets> {
  const nowMs = deps.clock.nowMs()
  const scrapedInstances = async (startMs: number): Promise<readonly string[]> => {
    const matchers = [[equals(metricNameLabel, 'up')]]
    const query = { matchers, startMs, endMs: nowMs, limit: noLimit, skipsBucket: true }
    return (await series.labelValues('instance', query, new Cancel())).values
  }
  return changedTargets({ config: deps.loaded().config, targets: deps.knownTargets(), scrapedInstances }, nowMs)
}

/** Imports the code that adds targets when it is first needed. */
function targetEditingBackend(deps: BackendDependencies): ApiBackend['targetEditing'] {
  if (!deps.settings.flags['web.enable-target-editing']) return null
  return onFirstUse(async () => new (await import('../targets/api-editor.ts')).TargetEditor(deps))
}

/** Imports the code of backtests when the first one is requested. */
function backtestBackend(deps: BackendDependencies): ApiBackend['backtests'] {
  const load = onFirstUse(async () => {
    const { ServerBacktests } = await import('./backtests.ts')
    return new ServerBacktests(deps)
  })
  return {
    run: async (request, range, signal) => (await load()).run(request, range, signal),
    unitTest: async (request, firing, signal) => (await load()).unitTest(request, firing, signal),
  }
}
