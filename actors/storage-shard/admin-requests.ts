// The handlers of a storage worker for statistics, upkeep, backups and replication.
// src/storage/shards/shared/operations.ts describes each operation.
import { TemporaryHead } from '../../src/storage/shards/worker/hints/temporary-head.ts'
import { ChunkStore } from '../../src/storage/tsdb/head/chunk-store.ts'
import { smallest } from '../../src/core/base/extremes.ts'
import { limitUsage } from '../../src/storage/shards/worker/limit-usage.ts'
import type { Handlers, WorkerState } from '../../src/storage/shards/worker/state.ts'
import type { CompiledMatcher } from '../../src/core/model/matching.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { cardinality } from '../../src/storage/tsdb/head/cardinality.ts'
import type { Head } from '../../src/storage/tsdb/head/head.ts'
import { selectSeries } from '../../src/storage/tsdb/head/select.ts'
import { endedSeries, histogramCounts, openChunks, staleSeries } from '../../src/storage/tsdb/head/series-counts.ts'
import type { WorkerStatus, MaintainResponse } from '../../src/storage/shards/shared/worker-protocol.ts'
import { announcedSeries } from '../../src/storage/shards/worker/announced-series.ts'
import type { Shard } from '../../src/storage/shards/worker/shard.ts'
import { linkChild, narrowShard } from '../../src/storage/shards/worker/shard-split.ts'
import { readTombstones } from '../../src/storage/tsdb/block/tombstones.ts'
import { isForeign } from '../../src/storage/shards/worker/block-owners.ts'
import { linkShardFiles } from '../../src/storage/shards/shared/shard-files.ts'
import type { Operations, RequestOf, ResponseOf } from '../../src/storage/shards/shared/operations.ts'
import type { StepCache } from '../../src/storage/query/reuse/step-cache.ts'
import type { QueryOperation } from '../../src/storage/query/worker-query.ts'
import { replicaSizes } from '../../src/storage/shards/worker/replica-sizes.ts'
import { beginsWithGap, gapsIn } from '../../src/storage/shards/shared/losses.ts'
import { writeManifest } from '../../src/storage/shards/shared/manifest-file.ts'
import type { CopiedFile } from '../../protocols/bus/peer-message.ts'
import { uncutSamples } from '../../src/storage/shards/worker/window-block.ts'
import { assert } from '../../src/core/base/assert.ts'
import type { SeriesOperation } from './series-requests.ts'

type AdminOperation = Exclude<keyof Operations, SeriesOperation | QueryOperation>

/** The response of a handler that has nothing to report. */
const emptyResponse = { body: null }
/** The memory for counting the series of each label pair. A fingerprint takes memory here and in the main thread. */
const cardinalityBytes = { perSeries: 5, perPair: 4, perPairWithFingerprint: 32 }

/** @param mask has a 1 for each shard that a request reads; null means all shards. */
const isSelected = (mask: Uint8Array | null, shard: number): boolean => mask === null || mask[shard] === 1

export function adminRequests(state: WorkerState, stepCache: StepCache): Handlers<AdminOperation> {
  const { head, blocks, cuts, compaction, deletions, shards } = state
  const countCardinality: Handlers['cardinality'] = (request, context) => {
    const { perSeries, perPair, perPairWithFingerprint } = cardinalityBytes
    const pairBytes = request.withFingerprints === true ? perPairWithFingerprint : perPair
    context.memory.reserve(head.count * perSeries + head.pairs.count * pairBytes)
    return { body: cardinality(head, request, context.shards) }
  }
  return {
    status: (request, context) => ({ body: requestedStatus(state, request, context.shards) }),
    cardinality: countCardinality,
    // The same handler under a new name, so that older nodes fail the request instead of ignoring the tenant's scope
    scopedCardinality: countCardinality,
    queriedMetrics: (metrics) => ({ body: state.queried.lastReads(head, metrics) }),
    // The number of series that count for the series limits
    activeSeries: ({ shard }) => ({ body: shards.get(shard)?.limiter.usage.countOnce() ?? 0 }),
    limitUsage: (limits) => ({ body: limitUsage(head, shards, limits) }),
    // Moves ended series to blocks if the shard takes more than `bytesMax`; all series if that is not enough and no
    // writer is left (`isAlone`)
    shrinkHead: ({ shard, bytesMax, isAlone }) => ({ body: cuts.shrink(shards.get(shard)!, bytesMax, isAlone) }),
    // The shards that have skipped records, and so may lack samples before `lacksUntilMs`
    lacking(_, context) {
      const skipped = shards
        .values()
        .filter(({ id, lacksUntilMs }) => lacksUntilMs > -Infinity && isSelected(context.shards, id))
      const body = Array.from(skipped, ({ id, lacksUntilMs }) => {
        const gaps = gapsIn(state.manifests.losses, id)
        const hasSamplesBeforeGaps = gaps.length > 0 && !beginsWithGap(gaps)
        return [id, lacksUntilMs, hasSamplesBeforeGaps] as const
      })
      return { body }
    },
    blocks: (_, context) => ({ body: blocks.metas(context.shards) }),
    resizeExemplars: ({ capacity }) => {
      state.exemplars.resize(capacity)
      return emptyResponse
    },
    setBlockOptions: (options) => {
      cuts.setOptions(options)
      compaction.options = options
      blocks.expired.configure(options)
      return emptyResponse
    },
    snapshotTo: async ({ directory, skipHead }) => {
      // The snapshot of the admin API. It includes the hinted records, whose files are held until it is done
      const hints = state.hinted.hold()
      try {
        const shardsWithHead = skipHead ? [] : [...shards.values()]
        await cuts.snapshotTo(directory, shardsWithHead, skipHead ? { ...hints, heads: [] } : hints)
      } finally {
        hints.release()
      }
      return emptyResponse
    },
    // Hinted records are refused unless the replica has the earlier records that `after` lists
    addHints: ({ shard, after, records }) => {
      const replica = shards.get(shard)
      if (replica === undefined || !after.every((id) => state.hinted.has(replica, id))) return { body: false }
      for (const record of records) state.hinted.apply(replica, record)
      return { body: true }
    },
    // Writes the samples of records that the replica has not applied as a block
    async sealRecords({ shard, records, directory, ignoresReplica = false }) {
      // These chunks stay in memory, so they need no directory
      const noDirectory = (): string => ''
      const inMemory = new ChunkStore(state.ports.disk, noDirectory)
      const replica = ignoresReplica ? undefined : shards.get(shard)
      const unapplied = new TemporaryHead(shard, replica, inMemory, state.head.options)
      for (const record of records) unapplied.apply(record)
      await cuts.writeHeads(directory, [unapplied.shard])
      return emptyResponse
    },
    linkShard: (request) => ({ body: linkShard(state, request) }),
    // The time range of the samples received after an offset. If its start is unknown, it begins at the oldest sample.
    since({ shard, offset }) {
      const { maxTime, cutUntil, minTime } = shards.get(shard)!
      const oldestSinceMs = shards.get(shard)!.oldestSince(offset)
      const oldestStoredMs = Math.min(minTime, smallest(blocks.parts().map((part) => part.minTime)))
      const isStartKnown = oldestSinceMs !== -Infinity
      const hasSamples = maxTime !== -Infinity
      return { body: { fromMs: isStartKnown ? oldestSinceMs : oldestStoredMs, toMs: hasSamples ? maxTime : cutUntil } }
    },
    save: ({ shard }) => ({ body: state.save(shards.get(shard)!) }),
    split: (request) => ({ body: split(state, request) }),
    // Writes the snapshot that makes a split durable
    saveSplit({ shard }) {
      const isSaved = saveNow(state, shards.get(shard)!)
      if (isSaved) compaction.unsavedSplits.delete(shards.get(shard)!)
      return { body: isSaved }
    },
    // For remote write: the series that each writer has announced. Later records name them only by their numbers
    announced: ({ shard }) => ({ body: announcedSeries(shards.get(shard)!) }),
    // For remote write: which entries the shard has accepted from an offset on; null if it has not got that far
    decisions({ shard: id, from }) {
      const shard = shards.get(id)
      if (shard === undefined || from > shard.applied) return { body: null }
      return { body: shard.decisions!.read(from, shard.applied) }
    },
    // Periodic upkeep: frees spare memory, reloads blocks, retries deletions and starts compaction. The response has
    // what retention and uploads need to know.
    maintain: () => {
      state.pages.trim()
      state.head.trim()
      state.blocks.trim()
      state.queryMemory.trim()
      state.changes.update()
      stepCache.trim()
      state.queryMemory.shrinkAfterBurst(() => blocks.clearCache())
      blocks.reload()
      state.scrub.recheck()
      for (const shard of shards.keys()) deletions.retry(shard)
      for (const shard of shards.values()) state.hinted.maintain(shard, state.manifests.of(shard.id).expiredMs)
      compaction.start()

      const response: MaintainResponse = {
        hasArrivals: blocks.arrivals.all().length > 0,
        blocks: blocks.inOrder().map((block) => ({ meta: block.meta, sizeBytes: blocks.sizeOf(block) })),
        heads: Array.from(shards.values(), (shard) => ({
          shard: shard.id,
          fromMs: uncutFromMs(shard),
          newestMs: shard.maxTime,
        })),
        headBytes: head.chunks.chunkBytes,
        series: head.live,
        staleSeries: endedSeries(head),
        cutIsNear: [...shards.values()].some((shard) => shard.cutIsNear),
        diskWait: compaction.diskWait ?? undefined,
      }
      return { body: response }
    },
    ...rewriteRequests(state),
    replicaSizes: () => ({ body: replicaSizes(state) }),
    // Writes copies of the blocks, merged into one for each window, for tools that reject overlapping blocks
    writeWholeBlocks: ({ directory, plan }) => {
      compaction.startWholeBlocks(directory, plan)
      return emptyResponse
    },
    writeHeads: async ({ directory, shards: ids }) => {
      const selected = [...shards.values()].filter(({ id }) => ids.includes(id))
      return { body: await cuts.writeHeads(directory, selected) }
    },
    writeWindow: async (request, { shards: mask }) => {
      const selected = [...shards.values()].filter(({ id }) => isSelected(mask, id))
      return { body: await cuts.writeWindow(request, selected) }
    },
    dropBlocks: ({ beyondTime, beyondSize }) => {
      blocks.drop(beyondTime, 'time')
      blocks.drop(beyondSize, 'size')
      return emptyResponse
    },
    mergeTombstones: ({ ulid, from }) => {
      blocks.get(ulid)?.addTombstones(readTombstones(state.ports.disk, from))
      return emptyResponse
    },
    cleanTombstones: async () => {
      await compaction.cleanTombstones()
      return emptyResponse
    },
  }
}

/** The worker's statistics, with the further parts that a request asks for. */
function requestedStatus(
  state: WorkerState,
  request: RequestOf<Operations['status']>,
  mask: Uint8Array | null,
): ResponseOf<Operations['status']> {
  const { head, shards } = state

  // `uncut` describes the head samples of the shards that have no recent samples
  const idleBeforeMs = request?.idleBeforeMs ?? -Infinity
  const idleShards = [...shards.values()].filter(({ id, maxTime }) => maxTime < idleBeforeMs && isSelected(mask, id))
  const uncut = idleShards.flatMap(uncutSamples)

  // A ledger lists the applied deletions
  const ledgerPart = request?.withLedger === true && { ledger: state.manifests.ledger(mask) }

  // `since` has the oldest sample that one shard has received after an offset
  const { shard: id, offset = 0 } = request?.since ?? {}
  const shard = id !== undefined && isSelected(mask, id) ? shards.get(id) : undefined
  const sincePart = shard && { since: { oldestMs: shard.oldestSince(offset), ledger: shard.ledger() } }

  return {
    ...workerStatus(state),
    ...(mask !== null && countSeriesAndChunks(head, mask)),
    ...ledgerPart,
    ...sincePart,
    uncut,
  }
}

/** Links a shard's files into a directory, from which another node copies the replica. */
function linkShard(state: WorkerState, { shard, directory }: RequestOf<Operations['linkShard']>): CopiedFile[] {
  const { ports, setup, blocks, manifests } = state
  const files = [
    ...linkShardFiles(ports.disk, setup.dataDirectory, shard, directory),
    ...blocks.linkTo(shard, directory),
  ]
  const bytes = writeManifest(ports.disk, `${directory}/shard`, manifests.of(shard))
  return [...files, { name: 'shard/manifest', bytes }]
}

/**
 * Splits a shard, which has the series whose hash modulo its modulus equals its number. With the doubled `modulus`, it
 * keeps half of them, and the rest belong to the new shard `child`. Returns whether the child's files were created,
 * which a null `child` skips.
 */
function split(state: WorkerState, { shard: id, modulus, child }: RequestOf<Operations['split']>): boolean {
  const { shards, blocks, hinted, ports, setup } = state
  assert(child === null || child === id + modulus / 2, `shard ${child} is not the child of ${id} at modulus ${modulus}`)
  const shard = shards.get(id)
  if (shard === undefined) throw new PromhiveError('UNAVAILABLE', `cannot split shard ${id}: it has been dropped`)
  if (!saveNow(state, shard))
    throw new PromhiveError('UNAVAILABLE', `cannot split shard ${id}: its snapshot cannot be written`)

  const ownBlocks = [...blocks.of(id)].filter(({ meta }) => !isForeign(meta))
  // A replica that replays a split from an older snapshot may have blocks that already lack the child's series. A
  // block's `generation` is the shard's modulus when the block was written.
  const createsChild = child !== null && ownBlocks.every(({ meta }) => meta.shard!.generation < modulus)
  if (createsChild) {
    const parent = { shard: id, blocks: ownBlocks, manifest: state.manifests.of(id), hive: setup.hive }
    linkChild(ports.disk, setup.dataDirectory, parent, child)
  }

  // Until `saveSplit`, a crash would undo the split, so compaction must keep the child's series
  state.compaction.unsavedSplits.add(shard)
  narrowShard(shard, modulus)
  hinted.narrow(shard)
  return createsChild
}

/** Writes a snapshot, after finishing the cuts that would hold it up; false if this fails. */
function saveNow({ cuts, save }: WorkerState, shard: Shard): boolean {
  cuts.finish(shard)
  return save(shard)
}

/**
 * The start of the oldest window that has samples in the head. Late samples, which are cut after the rest of their
 * window, move it back by one window at most, so that a backfill does not stop all uploads.
 */
function uncutFromMs({ id, head, minTime, windowStart }: Shard): number {
  const isHeadEmpty = minTime === Infinity
  if (isHeadEmpty) return Infinity
  const hasLateSamples = head.outOfOrder.oldestTime(id) < windowStart
  return hasLateSamples ? windowStart - head.options.chunkRangeMs : windowStart
}

/** The number of series and chunks in the given shards. In a hive, other nodes report the remaining shards. */
function countSeriesAndChunks(head: Head, shards: Uint8Array): Pick<WorkerStatus, 'series' | 'chunks'> {
  const noMatchers: readonly CompiledMatcher[] = []
  const selected = selectSeries(head, noMatchers, shards)
  let chunks = 0
  for (const series of selected) {
    // The chunk that is still being appended to, if the series has one
    if (head.openFrom(series) < Infinity) chunks++
    // A link is the index of a chunk plus 1, and 0 ends the list
    for (let link = head.newestChunk[series]!; link !== 0; link = head.chunks.previous[link - 1]!) chunks++
  }
  return { series: selected.length, chunks }
}

export function workerStatus(state: WorkerState): WorkerStatus {
  const { head, exemplars: ring, shards, blocks } = state
  return {
    series: head.live,
    seriesCreated: head.seriesCreated,
    seriesRemoved: head.seriesRemoved,
    staleSeries: staleSeries(head),
    ...histogramCounts(head),
    chunks: head.chunks.live + openChunks(head),
    chunksCreated: head.chunksCreated,
    chunksRemoved: head.chunksRemoved,
    minTime: smallest(Array.from(shards.values(), (shard) => shard.minTime)),
    blocksFromMs: smallest(blocks.parts().map((part) => part.minTime)),
    maxTime: head.maxTime,
    ...state.counters,
    replicaChanges: head.replicas.changes,
    headMemory: head.memory,
    chunkBytes: head.chunks.chunkBytes,
    labelPairs: head.pairs.size,
    exemplars: ring.size,
    exemplarSeries: ring.series,
    exemplarsAppended: ring.appended,
    exemplarsOutOfOrder: ring.outOfOrder,
    exemplarCapacity: ring.capacity,
    exemplarsFromMs: ring.oldestMs,
    applied: Array.from(shards, ([shard, { applied }]) => ({ shard, applied })),
    filesDamaged: state.damage.found + state.manifests.filesDamaged,
    families: [...blocks.metrics(), ...state.families()],
  }
}

type RewriteOperation =
  | 'rewriteHold'
  | 'startRewrite'
  | 'startExpiryCheck'
  | 'rewriteState'
  | 'expiringBlocks'
  | 'dropExpiredBlock'
  | 'countArrivals'

/**
 * The handlers for rewriting blocks, one at a time: to convert them to the more compact (dense) format, or drop expired
 * samples.
 */
function rewriteRequests({ blocks, compaction: { rewrites } }: WorkerState): Handlers<RewriteOperation> {
  return {
    // Why the block cannot be rewritten now; null if it can
    rewriteHold: (rewrite) => ({ body: rewrites.holdOf(rewrite) }),
    startRewrite: (rewrite) => {
      rewrites.start(rewrite)
      return emptyResponse
    },
    startExpiryCheck: () => {
      rewrites.startCheck()
      return emptyResponse
    },
    rewriteState: () => ({ body: rewrites.state }),
    expiringBlocks: () => ({ body: rewrites.expiring() }),
    dropExpiredBlock: ({ ulid, ...options }) => ({ body: rewrites.dropExpired(ulid, options) }),
    // Arrivals are blocks from a join, backfill, import or restore, which retention rules spare until a delay has
    // passed. `announcement` says for how long the operator has been told of them. If it is null, this only lists them
    countArrivals: (announcement) => {
      const { arrivals } = blocks
      if (announcement !== null) arrivals.count(announcement)
      const waiting = arrivals.all().map(({ startMs, endMs, announced }) => ({ startMs, endMs, announced }))
      const settled = blocks.foreign().filter(({ meta }) => !arrivals.isWaiting(meta))
      return { body: { waiting, settledForeignBlocks: settled.map(({ meta }) => meta.ulid) } }
    },
  }
}
