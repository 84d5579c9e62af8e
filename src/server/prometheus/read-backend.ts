// Answers the API's queries and its requests for series and labels, from the sources that the query service has.
import type { Cancellation } from '../../core/base/cancel.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { ApiBackend } from '../../web/api/prometheus/backend.ts'
import type { QueryBackend, Scoped } from '../../web/api/prometheus/query-routes.ts'
import type { SeriesBackend } from '../../web/api/prometheus/series-routes.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { withoutExternalLabels } from '../../promql/external-labels.ts'
import { changesQuery } from '../../storage/query/changes-query.ts'
import type { QueryService } from '../../storage/query/query-service.ts'
import type { Loaded } from './configuration.ts'
import { labelledQueries, labelledLists } from './labelled-backend.ts'
import { selectExemplars, seriesBackend } from './series-backend.ts'
import type { Settings } from './settings.ts'
import type { Storage } from '../storage/storage.ts'
import { priorities } from '../../core/base/query-memory/pool.ts'
import type { Reservation } from '../../core/base/query-memory/reservation.ts'
import type { Queryable } from '../../storage/query/queryable.ts'

export type ReadDependencies = Readonly<{
  settings: Settings
  clock: Clock
  loaded: () => Loaded
  storage: () => Storage
  queries: () => QueryService
  /** The source in which diagnosis-backend.ts looks for series, to explain an empty result. Default: the shards. */
  diagnosed?: () => Queryable
}>

export function readBackends(deps: ReadDependencies): Pick<ApiBackend, 'queries' | 'series'> {
  const { settings } = deps
  const externalLabels = {
    labels: (): Labels => deps.loaded().config.global.externalLabels,
    replicaLabels: settings.flags['query.replica-label'],
  }
  const showsExternalLabels = settings.flags['query.external-labels']

  // These two are functions, because the query service exists only once the storage is open
  const currentQueryable = (): Queryable =>
    showsExternalLabels ? labelledLists(deps.queries().queryable, externalLabels) : deps.queries().queryable
  const currentSeriesBackend = (): ReturnType<typeof seriesBackend> => seriesBackend(currentQueryable(), deps.clock)

  // A tenant's scope may match on an external label, which is not stored. Resolve such matchers for remote read too,
  // so that the tenant gets the same series as by queries
  const withStoredScope = <Query extends Scoped>(query: Query): Query =>
    showsExternalLabels && query.scope !== undefined
      ? { ...query, scope: withoutExternalLabels(query.scope, externalLabels.labels()) }
      : query

  const queries: QueryBackend = {
    query: (query, signal) => deps.queries().instant(query, signal),
    queryRange: (query, signal) => deps.queries().range(query, signal),
    cost: (query, range, signal) => deps.queries().cost(query, range, signal),
    explain: (query, range, signal) => deps.queries().explain(query, range, signal),
    // Ranks the series that have changed most
    changes: (query, signal) => deps.queries().instant({ ...query, ...changesQuery(query) }, signal),
    exemplars: (query, signal) => selectExemplars(currentQueryable(), query, signal),
    // The running queries of clients, and the slowest ones of the last hour
    known: () => deps.queries().running.list(deps.clock.nowMs()),
    stop: (id) => deps.queries().running.stop(id),
    lookbackMs: settings.flags['query.lookback-delta'],
  }

  const lists: SeriesBackend = {
    // Runs `work` with a reservation from the memory for queries. `advice` goes into the error if that is too little
    reserving: (signal, advice, work) => {
      const demand = { priority: priorities.client, signal, advice, timeoutMs: settings.flags['query.timeout'] }
      return deps.storage().workers.queryMemory.run(demand, work)
    },
    labelNames: (query, signal) => currentSeriesBackend().labelNames(query, signal),
    labelValues: (name, query, signal) => currentSeriesBackend().labelValues(name, query, signal),
    listed: (query, signal) => currentSeriesBackend().listed(query, signal),
    latest: (query, signal) => currentSeriesBackend().latest(query, signal),
    federate: (query, signal) => currentSeriesBackend().federate(query, signal),
    samples: (query, signal) => currentSeriesBackend().samples(withStoredScope(query), signal),
    chunks: (query, signal) => currentSeriesBackend().chunks(withStoredScope(query), signal),
  }
  return { queries: showsExternalLabels ? labelledQueries(queries, externalLabels) : queries, series: lists }
}

/**
 * Runs a count of series with a reservation from the memory for queries. It has the priority of rules, above that of
 * clients, because operators need the counts most while the server is overloaded.
 */
export function withCountMemory<T>(
  deps: Pick<ReadDependencies, 'settings' | 'storage'>,
  signal: Cancellation,
  count: (reservation: Reservation) => Promise<T>,
): Promise<T> {
  const demand = {
    priority: priorities.rule,
    signal,
    advice: 'drop series',
    timeoutMs: deps.settings.flags['query.timeout'],
  }
  return deps.storage().workers.queryMemory.run(demand, count)
}
