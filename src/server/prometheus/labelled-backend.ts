// Shows clients the external labels of this server on its samples (--query.external-labels): dashboards that ask Thanos' querier for
// `cluster="eu"` go on as they are.
// Rules, federation and remote read see what is stored, as in Prometheus.
import type { BucketParameters } from '../../api/prometheus/parameters.ts'
import type { Found, QueryResponse, QueryBackend, QueryOptions } from '../../api/prometheus/query-routes.ts'
import type { ListQuery, SeriesBackend, SeriesQuery } from '../../api/prometheus/series-routes.ts'
import { releasePages } from '../../base/shared-pages.ts'
import type { Cancellation } from '../../base/cancel.ts'
import { compareText, labelPairs, labelsFrom, labelsKey, labelValue, withoutLabels, type Labels } from '../../model/labels.ts'
import { JsonBytes } from '../../model/json-bytes.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { withExternalLabels, withoutExternalLabels } from '../../promql/external-labels.ts'
import { parseExpr } from '../../promql/parse/parse.ts'
import { printExpr } from '../../promql/print.ts'
import { writeLabelSets } from '../../../actors/storage-shard/shared/label-sets-json.ts'
import { reservationOf } from '../../base/query-memory/reservation.ts'

/** `labels`: the external labels now; a reload may change them. */
export type ExternalLabels = Readonly<{ labels: () => Labels; replicaLabels: readonly string[] }>
type Request = Readonly<{ bucket?: BucketParameters }>

/** Replica labels select series, but responses do not show them, because the series of all replicas are merged. */
function hiddenFrom({ bucket }: Request, { replicaLabels }: ExternalLabels): Set<string> {
  return new Set(bucket?.replicaLabels ?? replicaLabels)
}

export function labelledQueries(backend: QueryBackend, external: ExternalLabels, features: PromqlFeatures): QueryBackend {
  const rewritten = <Q extends QueryOptions>(asked: Q): Q => {
    // a wrong query is refused as it was written
    const { expr } = parseExpr(asked.query, features)
    const scope = asked.scope === undefined ? {} : { scope: withoutExternalLabels(asked.scope, external.labels()) }
    return expr === null
      ? asked
      : { ...asked, ...scope, query: printExpr(withExternalLabels(expr, external.labels(), hiddenFrom(asked, external))) }
  }
  return {
    ...backend,
    query: (query, signal) => backend.query(rewritten(query), signal),
    queryRange: (query, signal) => backend.queryRange(rewritten(query), signal),
    cost: (query, range, signal) => backend.cost(rewritten(query), range, signal),
    explain: (query, range, signal) => backend.explain(rewritten(query), range, signal),
  }
}

export function labelledSeries(backend: SeriesBackend, external: ExternalLabels): SeriesBackend {
  const shown = (query: Request): Labels => withoutLabels(external.labels(), hiddenFrom(query, external))
  const stored = <Q extends SeriesQuery>(query: Q): Q => ({
    ...query,
    matchers: query.matchers.map((matchers) => withoutExternalLabels(matchers, external.labels())),
  })
  const labelNames = async (query: SeriesQuery, signal: Cancellation): Promise<Found<string>> => {
    const { values, warnings } = await backend.labelNames(stored(query), signal)
    const added = values.length === 0 ? [] : Array.from(labelPairs(shown(query)), ([name]) => name)
    return { values: distinctTexts([...values, ...added]), warnings }
  }
  const labelValues = async (name: string, query: SeriesQuery, signal: Cancellation): Promise<Found<string>> => {
    const { values, warnings } = await backend.labelValues(name, stored(query), signal)
    const own = labelValue(shown(query), name)
    if (own === '') return { values, warnings }
    // the label stands for its absence, so some series must lack it
    const absent = { name, kind: '=', value: '' } as const
    const matchers = query.matchers.length === 0 ? [[{ name: '__name__', kind: '=~', value: '.+' } as const]] : stored(query).matchers
    const lacking = await backend.labelNames({ ...query, matchers: matchers.map((one) => [...one, absent]), limit: 1 }, signal)
    return { values: distinctTexts([...values, ...(lacking.values.length === 0 ? [] : [own])]), warnings }
  }
  const listed = async (query: ListQuery, signal: Cancellation): Promise<QueryResponse> => {
    const { kind, name, limit } = query
    const out = new JsonBytes()
    if (kind !== 'series') {
      const { values, warnings } = await (kind === 'labelNames' ? labelNames(query, signal) : labelValues(name, query, signal))
      const truncated = limit > 0 && values.length > limit
      out.strings(truncated ? values.slice(0, limit) : values)
      return { data: out.parts(), truncated, warnings, infos: [] }
    }
    const response = await backend.listed(stored(query), signal)
    const text = Buffer.concat(response.data).toString()
    releasePages(response.data)
    // For the label sets as objects, arrays, keys and text again
    reservationOf(signal)?.reserve(text.length * 10)
    const sets = JSON.parse(text) as readonly Readonly<Record<string, string>>[]
    const labelled = sets.map((set) => labelsFrom([...labelPairs(shown(query)), ...Object.entries(set)]))
    writeLabelSets([...new Map(labelled.map((set) => [labelsKey(set), set])).values()], 0, out)
    return { ...response, data: out.parts() }
  }
  return { ...backend, labelNames, labelValues, listed }
}

function distinctTexts(texts: readonly string[]): string[] {
  return [...new Set(texts)].sort(compareText)
}
