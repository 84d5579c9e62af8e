// Serves the API of incidents. They are read from the record, in which the server stores the history of its alerts. For
// the time before the record begins, they are derived from the samples of ALERTS.
import type { LifeBackend } from '../../web/api/prometheus/backend.ts'
import type { IncidentRequest, IncidentsBackend, WithWarnings } from '../../web/api/prometheus/rules/incident-routes.ts'
import type { SeriesBackend } from '../../web/api/prometheus/series-routes.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { DataEndSource } from '../../analysis/incidents/find-data-end.ts'
import type { DeploymentSource } from '../../analysis/incidents/find-deployments.ts'
import type { SampleSource } from '../../analysis/incidents/from-samples.ts'
import { incidentMarkdown } from '../../analysis/incidents/markdown.ts'
import type { IncidentFilter, IncidentReader } from '../../analysis/incidents/reader.ts'
import { selectorsOrAll, equals } from '../../core/model/matcher.ts'
import { metricNameLabel } from '../../core/model/labels.ts'
import type { Queryable } from '../../storage/query/queryable.ts'
import { selectorReads } from '../../storage/query/selector-reads.ts'
import { shardsQueryable } from '../../storage/query/shards-queryable.ts'
import type { Storage } from '../storage/storage.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { Settings } from '../prometheus/settings.ts'
import { exclusionCheck } from '../prometheus/unprotected-parts.ts'
import type { Incidents } from './incidents.ts'

export type IncidentDependencies = Readonly<{
  settings: Settings
  loaded: () => Loaded
  incidents: Incidents
  /** True if another server evaluates the rules. Nothing is recorded here then, so all incidents come from ALERTS. */
  hasOnlySamples?: boolean
  state: LifeBackend['state']
  storage: () => Storage
  queries: () => Readonly<{ queryable: Pick<Queryable, 'statistics'> }>
}>
type Series = Pick<SeriesBackend, 'reserving' | 'samples' | 'labelValues'>

/**
 * Limits the samples that one request reads: those of 100 alerts that are active for 35 days, at an interval of 15 s.
 */
const samplesMax = 20_000_000
/** A gap of this many evaluation intervals in an alert's samples ends the alert, if it also exceeds the lookback. */
const gapIntervals = 1.5

/**
 * Also sets `incidents.sampleSource`, through which the record finds targets that went down, and deployments: changes
 * of the version in their build metrics.
 */
export function incidentsBackend(deps: IncidentDependencies, series: Series): IncidentsBackend {
  if (!deps.settings.isAgent)
    deps.incidents.sampleSource = () => (deps.state() === 'ready' ? sampleSource(deps, series) : null)

  // The server and its embedded Alertmanager both serve incidents, and may have different users. A client of one port
  // must not see the other's data if the other port would refuse its login. Each check takes an Authorization header
  const { 'web.config.file': serverWebConfig, 'alertmanager.web.config.file': alertmanagerWebConfig } =
    deps.settings.flags
  const clockAndLogger = deps.incidents.store.options
  const isRefusedByServer = exclusionCheck(serverWebConfig, alertmanagerWebConfig, clockAndLogger)
  const isRefusedByAlertmanager = exclusionCheck(alertmanagerWebConfig, serverWebConfig, clockAndLogger)

  // Checks the client's access, runs `work` on the incidents that it may see, and collects the warnings. With a filter,
  // this also warns if matching alerts are only in the bucket
  const read = async <T>(
    request: IncidentRequest,
    work: (reader: IncidentReader) => Promise<T>,
    filter?: IncidentFilter,
  ): Promise<WithWarnings<T>> => {
    const login = request.authorization ?? ''
    if (request.port === 'alertmanager' && (await isRefusedByServer(login)))
      throw new PromhiveError(
        'FORBIDDEN',
        'the server has its own users (--web.config.file): request incidents at its address',
      )
    const hidesAlertmanager = request.port === 'server' && (await isRefusedByAlertmanager(login))

    const samples = {
      select: sampleReader(series, request),
      gapMs: alertGapMs(deps),
      // Whether the samples reach the present, so that they can show an active incident
      isLive: deps.hasOnlySamples === true,
    }
    const reader = await deps.incidents.reader({ scope: request.scope, samples, hidesAlertmanager })
    const data = await work(reader)

    const extraWarnings =
      filter === undefined ? [] : await bucketWarnings(deps, series, request, filter, reader.recordedSinceMs)
    return { data, warnings: [...reader.warnings, ...extraWarnings] }
  }

  return {
    list: (request, filter, { limit, after }) => read(request, (reader) => reader.list(filter, limit, after), filter),
    summary: (request, filter, zone) => read(request, (reader) => reader.summary(filter, zone), filter),
    notifications: (request, filter) => read(request, (reader) => reader.notifications(filter)),
    get: (request, id) => read(request, (reader) => reader.get(id)),
    markdown: (request, id, zone) =>
      read(request, async (reader) => {
        // A post-mortem may be exported before the next periodic search for deployments
        await deps.incidents.recordDeployments()
        const incident = await reader.get(id)
        return incidentMarkdown(incident, zone, `${deps.settings.externalUrl}/incident?id=${incident.id}`)
      }),
  }
}

/** Reads the local samples of all tenants. */
function sampleSource({ storage, settings }: IncidentDependencies, series: Series): DeploymentSource & DataEndSource {
  const cancellation = new Cancel()
  return {
    ...selectorReads(shardsQueryable(storage()), cancellation),
    lookbackMs: settings.flags['query.lookback-delta'],
    select: sampleReader(series, { scope: null, cancellation }),
  }
}

/**
 * Warns if the bucket has earlier alerts than the local samples. Incidents are derived only from local samples, because
 * the list must not wait for the bucket, and downsampled points do not show when an alert ended.
 */
async function bucketWarnings(
  { settings: { flags }, queries }: IncidentDependencies,
  series: Series,
  { scope, cancellation }: IncidentRequest,
  filter: IncidentFilter,
  recordedSinceMs: number,
): Promise<readonly string[]> {
  const hasBucket = flags['objstore.config'] !== '' || flags['objstore.config-file'] !== ''
  // Samples say nothing about notifications, so none would match such a filter
  const filtersByNotifications = filter.receiver !== '' || filter.isUndelivered
  const isCoveredByRecord = filter.startMs >= recordedSinceMs
  if (!hasBucket || filtersByNotifications || isCoveredByRecord) return []

  try {
    // The part of the range that precedes both the record and the local samples
    const { oldestMs: oldestLocalMs } = await queries().queryable.statistics()
    const endMs = Math.min(filter.endMs, recordedSinceMs, oldestLocalMs - 1)
    if (filter.startMs > endMs) return []

    const selectors = selectorsOrAll(filter.selectors)
    const matchers = selectors.map((selector) => [equals(metricNameLabel, 'ALERTS'), ...selector])
    const query = {
      matchers,
      startMs: filter.startMs,
      endMs,
      limit: 1,
      ...(scope !== null && { scope: scope.matchers }),
    }
    // Asking for the metric's name shows whether any series matches, without reading samples
    const { values, warnings } = await series.labelValues(metricNameLabel, query, cancellation)
    if (values.length === 0) return warnings
    return ['incidents from before the record are missing if only the bucket has their samples: query ALERTS']
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError)) throw thrown
    return [`incidents from before the record may be missing: ${thrown.message}`]
  }
}

/** Returns a function that selects samples. All its calls together may read `samplesMax`. */
function sampleReader(
  series: Series,
  { scope, cancellation }: Pick<IncidentRequest, 'scope' | 'cancellation'>,
): SampleSource['select'] {
  const advice = 'shorten the range, or add matchers'
  let samplesLeft = samplesMax
  return async (matchers, startMs, endMs) => {
    if (samplesLeft <= 0) throw new PromhiveError('TOO_LARGE', `there are more than ${samplesMax}: ${advice}`)
    const query = {
      matchers,
      startMs,
      endMs,
      samplesMax: samplesLeft,
      skipsBucket: true,
      partialResponse: false,
      ...(scope !== null && { scope: scope.matchers }),
    }
    // `reserving` runs the read within the memory for queries. `advice` goes into the error if that is too little
    const selectedSeries = await series.reserving(cancellation, advice, (reservation) =>
      series.samples(query, reservation),
    )
    for (const { times } of selectedSeries) samplesLeft -= times.length
    return selectedSeries
  }
}

/** The gap between samples that ends an alert: the lookback, or more if a rule group has a long interval. */
function alertGapMs({ settings, loaded }: IncidentDependencies): number {
  const { config, groups } = loaded()
  const longestIntervalMs = groups.reduce(
    (longestMs, group) => Math.max(longestMs, group.intervalMs ?? 0),
    config.global.evaluationIntervalMs,
  )
  return Math.max(settings.flags['query.lookback-delta'], gapIntervals * longestIntervalMs)
}
