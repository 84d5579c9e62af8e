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

/** `labels` returns the current external labels, which a reload may change. */
export type ExternalLabels = Readonly<{ labels: () => Labels; replicaLabels: readonly string[] }>
/** A request may replace the server's replica labels by its own. These labels tell redundant servers apart. */
type Request = Readonly<{ bucket?: BucketParameters }>

/** Replica labels select series, but responses do not show them, because the series of all replicas are merged. */
function hiddenFrom({ bucket }: Request, { replicaLabels }: ExternalLabels): readonly string[] {
  return bucket?.replicaLabels ?? replicaLabels
}

function shownTo(request: Request, external: ExternalLabels): Labels {
  return withoutLabels(external.labels(), new Set(hiddenFrom(request, external)))
}

export function labelledQueries(backend: QueryBackend, external: ExternalLabels): QueryBackend {
  const stored = (matchers: readonly Matcher[]): Matcher[] => withoutExternalLabels(matchers, external.labels())
  const labelled = <Q extends QueryOptions>(query: Q): Q & Pick<QueryInput, 'external'> => ({
    ...query,
    ...(query.scope !== undefined && { scope: stored(query.scope) }),
    external: { labels: external.labels(), hidden: hiddenFrom(query, external) },
  })
  return {
    ...backend,
    query: (query, signal) => backend.query(labelled(query), signal),
    queryRange: (query, signal) => backend.queryRange(labelled(query), signal),
    cost: (query, range, signal) => backend.cost(labelled(query), range, signal),
    explain: (query, range, signal) => backend.explain(labelled(query), range, signal),
    changes: (query, signal) => backend.changes(labelled(query), signal),
  }
}

/** Adds the external labels to lists of series, labels and exemplars. */
export function labelledLists(inner: Queryable, external: ExternalLabels): Queryable {
  const stored = (selection: ListSelection): ListSelection => ({
    ...selection,
    matchers: selection.matchers.map((matchers) => withoutExternalLabels(matchers, external.labels())),
  })
  return {
    ...inner,
    // Turns off the fast path in which the storage makes a whole response, because that would lack the labels
    direct: () => null,
    async series(selection, read) {
      const shown = shownTo(selection, external)
      return (await inner.series(stored(selection), read)).map((labels) => withDefaults(labels, shown))
    },
    async exemplars(request, read) {
      const shown = shownTo({}, external)
      const found = (await inner.exemplars(stored(request), read)).flat()
      return [found.map((one) => ({ ...one, seriesLabels: withDefaults(one.seriesLabels, shown) }))]
    },
    async labelTexts(name, selection, read) {
      const shown = shownTo(selection, external)
      const texts = await inner.labelTexts(name, stored(selection), read)
      // Null asks for the names of labels, and otherwise these are the values of the label `name`
      if (name === null)
        return texts.length === 0 ? [] : [...texts, ...Array.from(labelPairs(shown), ([added]) => added)]
      const own = labelValue(shown, name)
      if (own === '') return texts
      if (selection.matchers.length === 0) return [...texts, own]
      // The external value is shown only on series that lack the label, so list it only if such a series is selected
      const matchers = stored(selection).matchers.map((one): Matcher[] => [...one, { name, kind: '=', value: '' }])
      const lacking = await inner.labelTexts(null, { ...selection, matchers, limit: 1 }, read)
      return lacking.length === 0 ? texts : [...texts, own]
    },
  }
}
