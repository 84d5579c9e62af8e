// The fast path of a node whose single storage worker has all series: a lone node, or a node of a hive with a replica
// of every shard. The worker then answers a request from start to end. A result of null makes the caller fall back to
// the general path, which runs a query in stages (query-service.ts).
import { PromhiveError } from '../../core/base/errors.ts'
import { releasePages } from '../../core/base/memory/shared-pages.ts'
import { reservationOf } from '../../core/base/query-memory/reservation.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { unlessLosses } from '../shards/shared/losses.ts'
import { operations, type SeriesHolders } from '../shards/shared/operations.ts'
import type { FinalResponse } from '../shards/shared/query-protocol.ts'
import { LabelLists } from './label-lists.ts'
import type { DirectReads } from './queryable.ts'

const onlyWorker = 0

/** For a node outside a hive. Falls back if the storage has lost samples, because the response then needs a warning. */
export function loneReads(workers: StorageWorkers): DirectReads {
  const lists = new LabelLists(workers)
  return {
    query: (query, { signal }) => unlessLosses(workers.requestOnly(operations.query, query, signal)),
    list: (request, { signal }) => unlessLosses(lists.request(request, signal)),
  }
}

/**
 * For a node of a hive. Falls back if a replica cannot be read: the general path tries other nodes and adds warnings.
 */
export function replicaReads(workers: StorageWorkers, holders: SeriesHolders): DirectReads {
  return {
    async query(query, { signal, acknowledged: { index } }) {
      // Wait until the local replicas have caught up. `verify` later checks that none has moved or split meanwhile
      const localRead = await holders.prepareLocal!({ isolation: query.isolation ?? [], index })
      if (localRead === null) return null

      let response: FinalResponse | null = null
      try {
        response = await workers.requestOnly(operations.query, query, signal, localRead.shards)
        await localRead.verify()
        return response
      } catch (thrown) {
        // If the replicas failed verification after the query, free the response and the worker's unsent rest of it
        if (response !== null && 'data' in response) {
          releasePages(response.data)
          // The worker knows the query by the slot of its memory reservation
          if (!response.isLast)
            await workers.request(onlyWorker, operations.queryDrop, { id: reservationOf(signal)!.slot })
        }

        const isUnreadable = thrown instanceof PromhiveError && ['UNAVAILABLE', 'STORAGE_CORRUPT'].includes(thrown.code)
        if (signal.aborted || !isUnreadable) throw thrown
        return null
      }
    },
    // Unlike a query, a list does not know the log offsets that local replicas must have reached (the read index).
    // Asking the shard leaders for the list is cheaper than fetching these offsets
    list: async () => null,
  }
}
