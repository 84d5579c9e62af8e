// The fast path of a node whose single storage worker has all series: a lone node, or a node of a hive with a replica
// of every shard.
import { PromhiveError } from '../base/errors.ts'
import { releasePages } from '../base/memory/shared-pages.ts'
import { reservationOf } from '../base/query-memory/reservation.ts'
import type { StorageWorkers } from '../storage/main/workers.ts'
import { unlessLosses } from '../storage/shared/losses.ts'
import { operations, type SeriesHolders } from '../storage/shared/operations.ts'
import type { FinalResponse } from '../storage/shared/query-protocol.ts'
import { LabelLists } from './label-lists.ts'
import type { DirectReads } from './queryable.ts'

export function loneReads(workers: StorageWorkers): DirectReads {
  const lists = new LabelLists(workers)
  return {
    query: (query, { signal }) => unlessLosses(workers.requestOnly(operations.query, query, signal)),
    list: (request, { signal }) => unlessLosses(lists.request(request, signal)),
  }
}

/** Whatever is wrong with the replicas is left to the path in stages, which tries other nodes and adds warnings. */
export function replicaReads(workers: StorageWorkers, holders: SeriesHolders): DirectReads {
  return {
    async query(query, { signal, index }) {
      const read = await holders.prepareLocal!({ isolation: query.isolation ?? [], index })
      if (read === null) return null
      let response: FinalResponse | null = null
      try {
        response = await workers.requestOnly(operations.query, query, signal, read.shards)
        await read.verify()
        return response
      } catch (thrown) {
        if (response !== null && 'data' in response) {
          releasePages(response.data)
          if (!response.isLast) await workers.request(0, operations.queryDrop, { id: reservationOf(signal)!.slot })
        }
        if (
          signal.aborted ||
          !(thrown instanceof PromhiveError) ||
          !['UNAVAILABLE', 'STORAGE_CORRUPT'].includes(thrown.code)
        )
          throw thrown
        return null
      }
    },
    // A list has no read index, so it is cheaper to ask the leaders
    list: async () => null,
  }
}
