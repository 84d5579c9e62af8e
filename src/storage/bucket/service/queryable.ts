// Wraps the `Queryable` of the local storage, so that queries, remote read and lists of series and labels also cover
// the bucket. Methods are listed one by one, so that a new one does not compile until it is decided what it reads.
//
// A query's leaves (its selectors, with their work for each series) run on the storage first. The history thread then
// evaluates the steps that need the bucket. Its results are `overlays`, which replace local results at those steps.
// `hidden` are the steps to omit because samples cannot be read, and `lacks` the warnings about those samples.
import type { Queryable, RawSelection, Read } from '../../query/queryable.ts'
import { gapsOf } from '../../query/shards-queryable.ts'
import { Gaps } from '../../shards/shared/gaps.ts'
import type { SeriesColumns, SeriesHolders } from '../../shards/shared/operations.ts'
import { localStorage } from './local-storage.ts'
import type { LocalStorage } from './protocol.ts'
import type { HistoryQueries, OwnSeries } from './querying.ts'
import { plainResults } from '../../shards/shared/query-protocol.ts'

const noRemoteSeries: readonly SeriesColumns[] = []

/** @param holders the workers or nodes with the shards. They serve the steps that need local samples and the bucket. */
export function withBucket(inner: Queryable, history: HistoryQueries, holders: SeriesHolders): Queryable {
  /** Reads this server's series from bucket and storage together. Null if the request does not need the bucket. */
  const readWithBucket = async <Series>(
    { startMs, skipsBucket }: RawSelection,
    read: Read,
    fromHistory: (storage: LocalStorage) => Promise<OwnSeries<Series> | null>,
  ): Promise<(readonly Series[])[] | null> => {
    if (skipsBucket === true) return null

    // Collects the shards that cannot be read
    const gaps = new Gaps({ startMs })
    const response = await fromHistory(localStorage(holders, noRemoteSeries, gaps, read.signal))
    if (response === null) return null
    read.note({ lacks: response.lacks })
    read.noteGaps(gaps)
    return [response.series]
  }

  return {
    // Federation and the restoring of alerts read the newest samples, and must not depend on the bucket
    latest: (request, read) => inner.latest(request, read),
    federate: (request, read) => inner.federate(request, read),
    lastFloats: (request, read) => inner.lastFloats(request, read),
    // These describe the heads, and blocks have no exemplars
    exemplars: (request, read) => inner.exemplars(request, read),
    cardinality: (request, read) => inner.cardinality(request, read),
    statistics: () => inner.statistics(),

    samples: async (request, read) =>
      (await readWithBucket(request, read, (storage) => history.samples(request, storage, read.signal))) ??
      inner.samples(request, read),
    chunks: async (request, read) =>
      (await readWithBucket(request, read, (storage) => history.chunks(request, storage, read.signal))) ??
      inner.chunks(request, read),

    // No query may bypass `leaves`, because it would miss the bucket
    direct: () => null,
    // Shards may evaluate more than leaves only at times for which the bucket adds nothing
    pushdownFromMs: async (query) => Math.max(await inner.pushdownFromMs(query), await history.unreadFromMs(query)),

    async leaves(stage, query, read) {
      // An estimate skips the bucket: it needs only a few series, but all matching ones would be fetched.
      if (query.form === 'cost') return inner.leaves(stage, query, read)

      read.note({ warnings: history.warnings() })
      // A stage is a set of leaves that run together. `localLeaves` are their versions for the storage.
      const bucketStage = await history.stage(stage.leaves, query)
      const local = await inner.leaves({ ...stage, leaves: bucketStage.localLeaves }, query, read)

      const gaps = gapsOf(stage, query, read)
      const storage = localStorage(holders, stage.remote?.flat() ?? noRemoteSeries, gaps, read.signal)
      const fromBucket = await bucketStage.read(plainResults(local.results), storage, read.signal)
      if (fromBucket === null) return local

      read.note(fromBucket)
      read.noteGaps(gaps)
      return { ...local, overlays: [...fromBucket.overlays], hidden: fromBucket.hidden }
    },

    async series(selection, read) {
      if (selection.skipsBucket === true) return inner.series(selection, read)
      const [local, fromBucket] = await Promise.all([
        inner.series(selection, read),
        history.series(selection, read.signal),
      ])
      read.note(fromBucket)
      return [...local, ...fromBucket.series]
    },

    async labelTexts(name, selection, read) {
      if (selection.skipsBucket === true) return inner.labelTexts(name, selection, read)
      const [local, fromBucket] = await Promise.all([
        inner.labelTexts(name, selection, read),
        history.labelTexts(name, selection, read.signal),
      ])
      read.note(fromBucket)
      return [...local, ...fromBucket.texts]
    },
  }
}
