// Adds the series of the servers in `remote_read` to reads. Like Prometheus, it does not ask them for names and values
// of labels.
import type { AskedQuery } from '../../../../protocols/remote/read-client.ts'
import { nativeMatchers } from '../../../promql/native-as-classic.ts'
import type { LeavesRequest } from '../../shards/shared/query-protocol.ts'
import type { Queryable } from '../queryable.ts'
import { hintsOf } from './hints.ts'
import type { RemoteRead } from './reader.ts'

/** The selectors to request for a leaf: its own, and one for the native histograms that it shows as classic ones. */
export function selectorsOf(leaf: LeavesRequest['leaves'][number]): AskedQuery[] {
  const { matchers, startMs, endMs, features } = leaf
  const leafQuery = { matchers, startMs, endMs, ...hintsOf(leaf) }
  const histogramMatchers = features.nativeAsClassic === true ? nativeMatchers(matchers) : null
  if (histogramMatchers === null) return [leafQuery]
  return [leafQuery, { matchers: histogramMatchers, startMs, endMs, stepMs: leafQuery.stepMs }]
}

export function withRemoteRead(inner: Queryable, remote: Pick<RemoteRead, 'isOn' | 'read'>): Queryable {
  return {
    ...inner,
    direct: () => (remote.isOn ? null : inner.direct()),
    pushdownFromMs: async (query) => (remote.isOn ? Infinity : inner.pushdownFromMs(query)),
    async leaves(stage, query, read) {
      if (!remote.isOn) return inner.leaves(stage, query, read)

      const queries = stage.leaves.map(selectorsOf)
      const { series, warnings } = await remote.read(queries.flat(), read.signal, read.span)
      read.note({ warnings })

      // `series` has a list for each selector. Regroup the lists by leaf
      let nextList = 0
      const seriesByLeaf = queries.map((leafQueries, i) => {
        const lists = series.slice(nextList, nextList + leafQueries.length)
        nextList += leafQueries.length
        // An outer wrapper may have added series to the stage already
        return lists.flat().concat(stage.remote?.[i] ?? [])
      })
      return inner.leaves({ ...stage, remote: seriesByLeaf }, query, read)
    },
    async series(selection, read) {
      if (!remote.isOn) return inner.series(selection, read)

      const { startMs, endMs } = selection
      const queries = selection.matchers.map((matchers) => ({ matchers, startMs, endMs, stepMs: 0, func: 'series' }))
      const [local, { series, warnings }] = await Promise.all([
        inner.series(selection, read),
        remote.read(queries, read.signal),
      ])
      read.note({ warnings })
      return [...local, ...series.flat().map(({ labels }) => labels)]
    },
  }
}
