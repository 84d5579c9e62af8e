// The innermost Queryable: it sends each read to the `holders` of the shards. On a single server, the holders are this
// node's storage workers (`holders === workers`); in a hive, they are the nodes with replicas. Samples that cannot be
// read are collected as gaps, and become warnings.
import { largest, smallest } from '../../core/base/extremes.ts'
import { copiedBytes } from '../../core/base/query-memory/estimate.ts'
import { reservationOf } from '../../core/base/query-memory/reservation.ts'
import { unpackLabels } from '../../core/model/packed-labels.ts'
import { Gaps } from '../shards/shared/gaps.ts'
import { operations, type Operation, type SeriesHolders } from '../shards/shared/operations.ts'
import {
  chunksPacking,
  exemplarsPacking,
  samplesPacking,
  unpacked,
  type Packed,
  type Packing,
} from '../shards/shared/packed-reads.ts'
import type { LeavesRequest, QueryRequest } from '../shards/shared/query-protocol.ts'
import type { Queryable, Read } from './queryable.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { loneReads, replicaReads } from './direct-reads.ts'

/** The estimated memory for unpacking label sets into arrays and sorting them: per name or value, and per series. */
const bytesPerLabelText = 20
const bytesPerSeries = 120

export function shardsQueryable({
  workers,
  holders,
}: Readonly<{ workers: StorageWorkers; holders: SeriesHolders }>): Queryable {
  const requestAll = async <Q, A>(operation: Operation<Q, A>, request: Q, gaps: Gaps, read: Read): Promise<A[]> => {
    const responses = await holders.requestAll(operation, request, read.signal, gaps, read.acknowledged)
    read.noteGaps(gaps)
    read.note({ infos: gaps.infos() })
    return responses
  }
  const readRange = <Q extends Readonly<{ startMs: number }>, A>(
    operation: Operation<Q, A>,
    request: Q,
    read: Read,
  ): Promise<A[]> =>
    requestAll(operation, request, new Gaps({ startMs: request.startMs, isOfRule: read.isOfRule }), read)
  const readPacked = async <Q extends Readonly<{ startMs: number }>, Series, P extends Packed>(
    operation: Operation<Q, readonly Series[]>,
    packing: Packing<Series, P>,
    request: Q,
    read: Read,
  ): Promise<(readonly Series[])[]> => {
    const responses = await readRange(operation, { ...request, mayPack: true }, read)
    return responses.map((response) => unpacked(response, packing))
  }

  const isSingleServer = holders === workers
  const directReads = isSingleServer ? loneReads(workers) : replicaReads(workers, holders)

  return {
    latest: (request, read) => readRange(operations.latest, request, read),
    federate: (request, read) => readRange(operations.federate, request, read),
    lastFloats: (request, read) => readRange(operations.lastFloats, request, read),
    samples: (request, read) => readPacked(operations.samples, samplesPacking, request, read),
    chunks: (request, read) => readPacked(operations.chunks, chunksPacking, request, read),
    exemplars: (request, read) => readPacked(operations.exemplars, exemplarsPacking, request, read),
    // The fast path, on which a single worker with all shards answers a whole request
    direct() {
      if (workers.count !== 1) return null
      const hasAllShards = isSingleServer || holders.holdsAll?.() === true
      return hasAllShards ? directReads : null
    },
    // Joins and label functions may run on the shards for all times
    pushdownFromMs: async () => -Infinity,
    async leaves(stage, query, read) {
      return {
        results: await requestAll(operations.runLeaves, stage, gapsOf(stage, query, read), read),
        // Only wrappers replace steps of the results, or hide steps that lack samples
        overlays: [],
        hidden: [],
      }
    },
    async series(selection, read) {
      const responses = await readRange(operations.series, selection, read)
      // Packed labels have an entry in `refs` for each name and value, and one in `ends` for each series
      for (const { strings, refs, ends } of responses)
        reservationOf(read.signal)?.reserve(
          copiedBytes(strings) + refs.length * bytesPerLabelText + ends.length * bytesPerSeries,
        )
      return responses.flatMap(unpackLabels)
    },
    async labelTexts(name, selection, read) {
      const responses =
        name === null
          ? readRange(operations.labelNames, selection, read)
          : readRange(operations.labelValues, { ...selection, name }, read)
      return (await responses).flat()
    },
    cardinality({ scope, ...request }, { signal }) {
      const isUnscoped = scope.matchers.length === 0 && scope.focusLabel === '' && scope.createdFromMs === undefined
      if (isUnscoped) return holders.requestAll(operations.cardinality, request, signal)
      // Nodes of older versions would ignore a scope. So a scoped request uses a separate operation, which they refuse
      return holders.requestAll(operations.scopedCardinality, { ...request, scope }, signal)
    },
    async statistics() {
      const statuses = await holders.requestAll(operations.status, null)
      const total = (field: 'series' | 'labelPairs' | 'chunks'): number =>
        statuses.reduce((sum, status) => sum + status[field], 0)
      const minTimeMs = smallest(statuses.map(({ minTime }) => minTime))
      const maxTimeMs = largest(statuses.map(({ maxTime }) => maxTime))
      return {
        oldestMs: smallest(statuses.flatMap(({ minTime, blocksFromMs }) => [minTime, blocksFromMs])),
        totals: {
          series: total('series'),
          labelPairs: total('labelPairs'),
          chunks: total('chunks'),
          minTimeMs,
          maxTimeMs,
        },
      }
    },
  }
}

/** Whether a leaf needs more than the newest sample of each series. */
export function readsRange({ work, grid }: LeavesRequest['leaves'][number]): boolean {
  const isInstantSelector = work.kind === 'lookback'
  return !isInstantSelector || grid.steps > 1
}

/**
 * Returns a collector for the data that the leaves (the parts of a query that read samples) cannot read. For a rule, a
 * range is unreadable if any part of it is.
 */
export function gapsOf({ leaves, changes }: LeavesRequest, { form }: QueryRequest, { isOfRule }: Read): Gaps {
  return new Gaps({
    isOfRule,
    // Reused steps are not read, but their gaps belong to the response
    startMs: changes?.startMs ?? smallest(leaves.map(({ startMs }) => startMs)),
    // Rules request the form `vector`. A range function or subquery over part of its samples would give a wrong value
    needsWholeRange: form === 'vector' && leaves.some(readsRange),
  })
}
