// Adds the samples in the bucket to reads.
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
    direct: () => null,
    pushdownFromMs: async (query) => Math.max(await inner.pushdownFromMs(query), await history.unreadFromMs(query)),
    async leaves(stage, query, read) {
      // An estimate skips the bucket: it needs only a few series, but all matching ones would be fetched.
      if (query.form === 'cost') return inner.leaves(stage, query, read)
      read.note({ warnings: history.warnings() })
      const bucket = await history.stage(stage.leaves, query)
      const local = await inner.leaves({ ...stage, leaves: bucket.localLeaves }, query, read)
      const gaps = gapsOf(stage.leaves, query, read)
      const past = await bucket.read(
        plainResults(local.results),
        localStorage(holders, stage.remote?.flat() ?? [], gaps, read.signal),
        read.signal,
      )
      if (past === null) return local
      read.note({ ...past, lacks: [...past.lacks, ...gaps.warnings()] })
      return { ...local, overlays: [...past.overlays], hidden: past.hidden }
    },
    async series(selection, read) {
      if (selection.skipsBucket === true) return inner.series(selection, read)
      const [own, past] = await Promise.all([inner.series(selection, read), history.series(selection, read.signal)])
      read.note(past)
      return [...own, ...past.series]
    },
    async labelTexts(name, selection, read) {
      if (selection.skipsBucket === true) return inner.labelTexts(name, selection, read)
      const [own, past] = await Promise.all([
        inner.labelTexts(name, selection, read),
        history.labelTexts(name, selection, read.signal),
      ])
      read.note(past)
      return [...own, ...past.texts]
    },
  }
}
