// Replaces damaged blocks by their samples in the bucket, on a single server and where no replica can (docs/internals/repair.md).
// That the bucket has a block's time does not prove that it has all its samples, and the proof needs the block's meta.json. So it is
// recorded while the block is intact.
import type { Loss } from '../../protocols/bus/repair-messages.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { Serial } from '../../src/base/serial.ts'
import type { LocalBlock } from '../../src/history/coverage.ts'
import type { HistoryStatus } from '../../src/history/history.ts'
import { intersection, rangeOf, union } from '../../src/history/ranges.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../src/ports/disk.ts'
import { blockNames } from '../../src/tsdb/block/directory.ts'
import type { BlockShard } from '../../src/tsdb/block/meta.ts'
import type { HistoryClient } from '../history/client.ts'
import type { HistoryState, UploadedBlock } from '../history/state.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import { printSpan } from '../storage-shard/shared/losses.ts'
import { operations } from '../storage-shard/shared/operations.ts'
import { repairOperations } from '../storage-shard/shared/repair-operations.ts'

type StoredBlock = LocalBlock & Readonly<{ shard: BlockShard | null }>

export type BucketRepairDependencies = Readonly<{
  workers: StorageWorkers
  client: Pick<HistoryClient, 'call'>
  state: HistoryState
  status: () => HistoryStatus
  /** Those of the storage's blocks whose samples are all in the bucket. */
  uploaded: (blocks: readonly StoredBlock[]) => StoredBlock[]
  /** Fetches the deletions that other nodes know; null on a single server. */
  pull: (() => Promise<void>) | null
  /** The number of shards before any split. */
  firstShards: number
  directory: string
  disk: Disk
  clock: Clock
  logger: Logger
}>

/** Another replica is the cheaper source, so it gets this much time. */
const replicaFirstMs = 20_000
const retryMs = 5 * 60_000

export class BucketRepair {
  readonly #deps: BucketRepairDependencies
  readonly #serial = new Serial()
  /** By damaged block: the time of the next attempt. */
  #dueMs = new Map<string, number>()
  #isStopped = false

  constructor(deps: BucketRepairDependencies) {
    this.#deps = deps
    deps.disk.remove(deps.directory)
  }

  /** Makes the attempts that are due, or with `isUrgent` all. Failures are logged, and leave their losses. */
  run(isUrgent: boolean): Promise<void> {
    const { clock, logger, pull } = this.#deps
    const warn = (block?: string) => (thrown: unknown) =>
      void (this.#isStopped || logger.warn({ block, err: messageOf(thrown) }, 'Cannot repair from the bucket now: retrying'))
    return this.#serial.run(async () => {
      if (this.#isStopped) return
      await this.#recordUploads().catch(warn())
      const damaged = this.#damaged()
      const firstMs = clock.monotonicMs() + (pull === null ? 0 : replicaFirstMs)
      this.#dueMs = new Map(damaged.map(({ ulid }) => [ulid, this.#dueMs.get(ulid) ?? firstMs]))
      for (const block of damaged) {
        if (this.#isStopped || (!isUrgent && clock.monotonicMs() < this.#dueMs.get(block.ulid)!)) continue
        await this.#repair(block).catch(warn(block.ulid))
        this.#dueMs.set(block.ulid, clock.monotonicMs() + retryMs)
      }
    })
  }

  stop(): void {
    this.#isStopped = true
  }

  #lossesOf(ulid: string): Loss[] {
    return this.#deps.workers.losses.all.filter(({ id }) => id === ulid)
  }

  #damaged(): UploadedBlock[] {
    return this.#deps.state.uploaded.filter(({ ulid }) => this.#lossesOf(ulid).length > 0)
  }

  async #recordUploads(): Promise<void> {
    const { workers, state, status, uploaded } = this.#deps
    const metas = (await workers.requestAll(operations.blocks, null)).flat() as (LocalBlock & Readonly<{ promhive?: BlockShard }>)[]
    const needed = new Set([...metas.map(({ ulid }) => ulid), ...workers.losses.all.map(({ id }) => id)])
    const kept = state.uploaded.filter(({ ulid }) => needed.has(ulid))
    const known = new Set(kept.map(({ ulid }) => ulid))
    const inBucket = union(status().ownBlocks.map(rangeOf))
    const added = uploaded(metas.map((meta) => ({ ...meta, shard: meta.promhive ?? null })))
      .filter(({ ulid }) => !known.has(ulid))
      .map((meta) => ({ ulid: meta.ulid, shard: meta.shard?.shard ?? null, ranges: intersection([rangeOf(meta)], inBucket), meta }))
      // The bucket's own retention may have removed the beginning
      .filter(({ ranges, meta }) => ranges.length > 0 && inBucket[0]!.startMs <= meta.minTime)
      .map(({ meta: _, ...block }) => block)
    if (added.length > 0 || kept.length < state.uploaded.length) state.noteUploaded([...kept, ...added])
  }

  async #repair(block: UploadedBlock): Promise<void> {
    const { workers, client, pull, firstShards, logger } = this.#deps
    const { ulid: id, ranges } = block
    await pull?.()
    await client.call('list', null)
    const [loss] = this.#lossesOf(id)
    if (loss === undefined) return
    const span = { startMs: ranges[0]!.startMs, endMs: ranges.at(-1)!.endMs }
    for (const shard of block.shard === null ? Array.from({ length: firstShards }, (_, i) => i) : [block.shard]) {
      // A single server does not know the shard of a block without meta.json, so the loss may be noted for other shards
      if (pull === null) await workers.requestOwner(shard, repairOperations.addLoss, { shard, id, span, cause: loss.cause })
      await this.#fill(shard, block, loss)
    }
    // The end of the first loss sets the block aside, so all shards must have their samples by then
    for (const { shard } of this.#lossesOf(id))
      await workers.requestOwner(shard, repairOperations.install, { shard, id, path: null, rest: null })
    await workers.requestAll(operations.maintain, null)
    logger.info({ block: id, range: printSpan(span) }, 'A block is repaired from the bucket')
  }

  async #fill(shard: number, { ulid: id, ranges }: UploadedBlock, { startMs, endMs }: Loss): Promise<void> {
    const { workers, client, state, firstShards, directory, disk } = this.#deps
    const { deletions, target } = state
    const modulus = workers.modulusOf(shard)
    if (modulus === null) throw new PromhiveError('UNAVAILABLE', `shard ${shard} is splitting or moving`)
    makeDurableDirectory(disk, directory)
    try {
      await client.call('extract', { shard, modulus, generation: modulus > firstShards ? modulus : 1, ranges, directory })
      // The loss collects the deletions since it began, but the replica may have been replaced meanwhile
      if (state.deletions !== deletions || state.target !== target)
        throw new PromhiveError('UNAVAILABLE', 'samples were deleted, or the external labels have changed')
      for (const name of blockNames(disk, directory))
        await workers.requestOwner(shard, repairOperations.install, { shard, id, path: `${directory}/${name}`, rest: { startMs, endMs } })
    } finally {
      if (!this.#isStopped) disk.remove(directory)
    }
  }
}
