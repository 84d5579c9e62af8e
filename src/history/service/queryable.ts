// Wraps the `Queryable` of the local storage, so that queries and lists of series and labels also cover the bucket.
//
// A query's leaves (its selectors, with their work for each series) run on the storage first. The history thread then
// evaluates the steps that need the bucket. Its results are `overlays`, which replace local results at those steps.
// `hidden` are the steps to omit because samples cannot be read, and `lacks` the warnings about those samples.
import type { Queryable } from '../../query/queryable.ts'
import { gapsOf } from '../../query/shards-queryable.ts'
import type { SeriesHolders } from '../../storage/shared/operations.ts'
import { localStorage } from './local-storage.ts'
import type { HistoryQueries } from './querying.ts'
import { plainResults } from '../../storage/shared/query-protocol.ts'

/** @param holders serve local samples for the steps that need both them and the bucket. */
export function withBucket(inner: Queryable, history: HistoryQueries, holders: SeriesHolders): Queryable {
  return {
    ...inner,
    // No query may bypass `leaves`, because it would miss the bucket
    direct: () => null,
    // Shards may evaluate more than leaves only at times for which the bucket adds nothing
    pushdownFromMs: async (query) => Math.max(await inner.pushdownFromMs(query), await history.unreadFromMs(query)),

    async leaves(stage, query, read) {
      // An estimate skips the bucket: it needs only a few series, but all matching ones would be fetched.
      if (query.form === 'cost') return inner.leaves(stage, query, read)

      read.note({ warnings: history.warnings() })
      const bucketStage = await history.stage(stage.leaves, query)
      const local = await inner.leaves({ ...stage, leaves: bucketStage.localLeaves }, query, read)

      const gaps = gapsOf(stage.leaves, query, read)
      const fromBucket = await bucketStage.read(
        plainResults(local.results),
        localStorage(holders, stage.remote?.flat() ?? [], gaps, read.signal),
        read.signal,
      )
      if (fromBucket === null) return local
      read.note({ ...fromBucket, lacks: [...fromBucket.lacks, ...gaps.warnings()] })
      return { ...local, overlays: [...fromBucket.overlays], hidden: fromBucket.hidden }
    },

    async series(selection, read) {
      if (selection.skipsBucket === true) return inner.series(selection, read)
      const [own, fromBucket] = await Promise.all([
        inner.series(selection, read),
        history.series(selection, read.signal),
      ])
      read.note(fromBucket)
      return [...own, ...fromBucket.series]
    },

    async labelTexts(name, selection, read) {
      if (selection.skipsBucket === true) return inner.labelTexts(name, selection, read)
      const [own, fromBucket] = await Promise.all([
        inner.labelTexts(name, selection, read),
        history.labelTexts(name, selection, read.signal),
      ])
      read.note(fromBucket)
      return [...own, ...fromBucket.texts]
    },
  }
}
