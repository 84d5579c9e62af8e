// Implements --query.external-labels: API clients see this server's external labels on its series, and can select by
// them, although they are not stored. Dashboards that were written for Thanos' querier, with matchers such as
// `cluster="eu"`, then work unchanged. Rules, federation and remote read see only the stored labels, as in Prometheus.
import type { BucketParameters } from '../../web/api/prometheus/parameters.ts'
import type { QueryBackend, QueryOptions } from '../../web/api/prometheus/query-routes.ts'
import { labelPairs, labelValue, withoutLabels, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { withDefaults, withoutExternalLabels } from '../../promql/external-labels.ts'
import type { QueryInput } from '../../storage/query/query-service.ts'
import type { ListSelection, Queryable } from '../../storage/query/queryable.ts'

export type ExternalLabels = Readonly<{
  /** Returns the current external labels, which a reload may change. */
  labels: () => Labels
  /** The names of the labels that tell redundant servers apart. */
  replicaLabels: readonly string[]
}>
/** A request may replace the server's replica labels. They are among its parameters for an object storage bucket. */
type Request = Readonly<{ bucket?: BucketParameters }>

/** Replica labels select series, but responses do not show them, because the series of all replicas are merged. */
function hiddenLabelNames({ bucket }: Request, { replicaLabels }: ExternalLabels): readonly string[] {
  return bucket?.replicaLabels ?? replicaLabels
}

function shownLabels(request: Request, external: ExternalLabels): Labels {
  return withoutLabels(external.labels(), new Set(hiddenLabelNames(request, external)))
}

export function labelledQueries(backend: QueryBackend, external: ExternalLabels): QueryBackend {
  const toStored = (matchers: readonly Matcher[]): Matcher[] => withoutExternalLabels(matchers, external.labels())
  const withExternalLabels = <Q extends QueryOptions>(query: Q): Q & Pick<QueryInput, 'external'> => ({
    ...query,
    ...(query.scope !== undefined && { scope: toStored(query.scope) }),
    external: { labels: external.labels(), hidden: hiddenLabelNames(query, external) },
  })
  return {
    ...backend,
    query: (query, signal) => backend.query(withExternalLabels(query), signal),
    queryRange: (query, signal) => backend.queryRange(withExternalLabels(query), signal),
    cost: (query, range, signal) => backend.cost(withExternalLabels(query), range, signal),
    explain: (query, range, signal) => backend.explain(withExternalLabels(query), range, signal),
    changes: (query, signal) => backend.changes(withExternalLabels(query), signal),
  }
}

/** Adds the external labels to lists of series, labels and exemplars. */
export function labelledLists(inner: Queryable, external: ExternalLabels): Queryable {
  const toStored = (selection: ListSelection): ListSelection => ({
    ...selection,
    matchers: selection.matchers.map((matchers) => withoutExternalLabels(matchers, external.labels())),
  })
  return {
    ...inner,
    // Turns off the fast path in which the storage makes the whole response, which would lack the external labels
    direct: () => null,
    async series(selection, read) {
      const shown = shownLabels(selection, external)
      return (await inner.series(toStored(selection), read)).map((labels) => withDefaults(labels, shown))
    },
    async exemplars(request, read) {
      // A request for exemplars cannot replace the replica labels
      const shown = shownLabels({}, external)
      const responses = await inner.exemplars(toStored(request), read)
      const mergedResponse = responses
        .flat()
        .map((series) => ({ ...series, seriesLabels: withDefaults(series.seriesLabels, shown) }))
      return [mergedResponse]
    },
    // Lists the values of the label `name` or, for null, the names of labels
    async labelTexts(name, selection, read) {
      const shown = shownLabels(selection, external)
      const texts = await inner.labelTexts(name, toStored(selection), read)
      if (name === null) {
        if (texts.length === 0) return []
        const externalNames = Array.from(labelPairs(shown), ([externalName]) => externalName)
        return [...texts, ...externalNames]
      }

      const externalValue = labelValue(shown, name)
      if (externalValue === '') return texts
      if (selection.matchers.length === 0) return [...texts, externalValue]

      // The external value is shown only on series that lack the label, so list it only if such a series is selected
      const lacksLabel: Matcher = { name, kind: '=', value: '' }
      const matchers = toStored(selection).matchers.map((selector) => [...selector, lacksLabel])
      const labelNames = await inner.labelTexts(null, { ...selection, matchers, limit: 1 }, read)
      const hasSeriesWithoutLabel = labelNames.length > 0
      return hasSeriesWithoutLabel ? [...texts, externalValue] : texts
    },
  }
}
