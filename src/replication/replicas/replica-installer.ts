// Moves a downloaded replica from its staging directory (replica-fetcher.ts) into the data directory, in place of this
// node's old replica of the shard. Where the new replica has a loss, a time range in which it may lack samples, the
// blocks of the old replica are kept.
import type { TimeSpan } from '../../../protocols/bus/repair-messages.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { rangeOf } from '../../core/base/time/closed-ranges.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { isGap, overlaps } from '../../storage/shards/shared/losses.ts'
import { loadManifest, type Manifest } from '../../storage/shards/shared/manifest-file.ts'
import { repairOperations } from '../../storage/shards/shared/repair-operations.ts'
import { isBlockOf, removeReplicaFiles, shardDirectory } from '../../storage/shards/shared/shard-files.ts'
import { blockNames, isDamaged, linkBlock, setAsideBlock } from '../../storage/tsdb/block/directory.ts'
import {
  blockHints,
  isOfLateRecords,
  newCompaction,
  readMeta,
  repairHint,
  writeMeta,
  type BlockMeta,
} from '../../storage/tsdb/block/meta.ts'
import { derivedUlid, lateBlockUlid, nextUlid, offsetBeforeLog } from '../../storage/tsdb/block/ulid.ts'

/** `hive` is the hive's identity, which tells its blocks from those of another Promhive. */
type Dependencies = Readonly<{ disk: Disk; dataDirectory: string; hive: string; workers: StorageWorkers }>

export class ReplicaInstaller {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /**
   * Replaces the old replica by the staged one.
   * @param manifest the staged replica's list of blocks and losses; null if its source has sent none.
   * @param dropOld drops the old replica, but leaves its blocks.
   * @param reusesBlocks whether blocks of the old replica may join the new one.
   */
  async install(
    shard: ShardId,
    staging: string,
    manifest: Manifest | null,
    dropOld: () => Promise<void>,
    reusesBlocks: boolean,
  ): Promise<void> {
    const { disk, dataDirectory } = this.#deps
    // Blocks of the old replica may join the new one only if they have missed no deletion. So both must have applied
    // deletions up to the same offset. The offset of the source, the node that was copied, is 0 if it knows of no
    // deletion, as after it has lost its history
    const oldManifest = loadManifest(disk, shardDirectory(dataDirectory, shard))
    const sourceOffset = loadManifest(disk, `${staging}/shard`).deletedUntil
    const hasAllDeletions = sourceOffset === 0 || sourceOffset === oldManifest.deletedUntil

    // A gap is a loss from missed records. The old head may have samples that the source has missed. Write the head
    // as blocks, because `#rescue` keeps only blocks
    if (manifest?.losses.some(isGap) === true)
      await this.#deps.workers.requestOwner(shard, repairOperations.saveHead, {
        shard,
        directory: `${staging}/head`,
      })

    await dropOld()
    const mayJoin = reusesBlocks && hasAllDeletions
    const oldGaps = oldManifest.losses.filter(isGap)
    const rescuedBlocks = manifest === null ? [] : this.#rescue(shard, staging, manifest, { mayJoin, oldGaps })
    this.#place(shard, staging, rescuedBlocks)
  }

  /**
   * Keeps the blocks of the old replica in time ranges where the new replica has a loss, because they may be the only
   * intact copy. The blocks join the new replica if `mayJoin`, and are otherwise set aside.
   * `oldGaps` are the times in which the old replica has missed records.
   * @returns the names of the blocks that join. They stay in the data directory, because a later attempt would remove
   * them from the staging directory.
   */
  #rescue(
    shard: ShardId,
    staging: string,
    { losses }: Manifest,
    { mayJoin, oldGaps }: Readonly<{ mayJoin: boolean; oldGaps: readonly TimeSpan[] }>,
  ): string[] {
    const { disk, dataDirectory } = this.#deps
    const rescuedBlocks: string[] = []
    if (losses.length === 0) return rescuedBlocks

    for (const name of blockNames(disk, dataDirectory)) {
      const path = `${dataDirectory}/${name}`
      if (!isBlockOf(disk, path, shard, this.#deps.hive) || isDamaged(disk, path)) continue
      const meta = readMeta(disk, path)
      const span = rangeOf(meta)
      // The samples of a pending import are safe in the block that is being imported
      const overlapsLoss = losses.some((loss) => loss.isImport !== true && overlaps(loss, span))
      if (!overlapsLoss) continue

      if (!mayJoin) {
        const asidePath = `${dataDirectory}/outdated-${name}`
        disk.remove(asidePath)
        disk.rename(path, asidePath)
        continue
      }

      const staged = `${staging}/blocks/${name}`
      const oldHasGap = oldGaps.some((gap) => overlaps(gap, span))
      const sourceHasGap = losses.some((loss) => isGap(loss) && overlaps(loss, span))
      const stagedSamples = unlessUnusable(() => readMeta(disk, staged))?.stats.numSamples
      const mayDiffer = oldHasGap || (sourceHasGap && stagedSamples !== meta.stats.numSamples)
      if (mayDiffer) {
        rescuedBlocks.push(this.#linkAsRepair(shard, staging, meta))
        continue
      }

      const isIntactAtSource = disk.exists(staged) && !losses.some(({ block }) => block === name)
      if (isIntactAtSource) continue
      disk.remove(staged)
      rescuedBlocks.push(name)
    }
    return rescuedBlocks
  }

  /**
   * Links a block of the old replica like one from a repair: under a new name, and without its ancestry. Returns that
   * name.
   *
   * Replicas name a block after its time window, even if one of them has missed records. With its old name or ancestry,
   * the block would pass for the new replica's block of that window, which would then be deleted or never be cut.
   */
  #linkAsRepair(shard: ShardId, staging: string, meta: BlockMeta): string {
    const { disk, dataDirectory } = this.#deps
    // The first letters of the name decide between samples of the same time, so late samples keep theirs
    const precedence = isOfLateRecords(meta)
      ? meta.compaction.sources[0]!
      : lateBlockUlid(shard, meta.minTime, meta.maxTime, offsetBeforeLog)
    let ulid = derivedUlid(precedence, `rescued ${meta.ulid} ${meta.stats.numSamples}`)
    while (disk.exists(`${dataDirectory}/${ulid}`) || disk.exists(`${staging}/blocks/${ulid}`)) ulid = nextUlid(ulid)

    const unfinished = `${dataDirectory}/${ulid}.tmp`
    disk.remove(unfinished)
    linkBlock(disk, `${dataDirectory}/${meta.ulid}`, unfinished)
    writeMeta(disk, unfinished, { ...meta, ulid, compaction: newCompaction(ulid, [blockHints.outOfOrder, repairHint]) })
    disk.rename(unfinished, `${dataDirectory}/${ulid}`)
    disk.syncDirectory(dataDirectory)
    return ulid
  }

  /** Moves the staged replica into place. The shard's directory comes last, because a restart opens any that exists. */
  #place(shard: ShardId, staging: string, rescuedBlocks: readonly string[]): void {
    const { disk, dataDirectory, hive } = this.#deps
    removeReplicaFiles(disk, dataDirectory, shard, hive, rescuedBlocks)
    this.#placeBlocks(staging)

    const shardPath = shardDirectory(dataDirectory, shard)
    makeDurableDirectory(disk, `${dataDirectory}/promhive/shards`)
    disk.rename(`${staging}/shard`, shardPath)
    disk.syncDirectory(`${dataDirectory}/promhive/shards`)
    disk.remove(staging)
  }

  /** Moves downloaded blocks into the data directory. */
  #placeBlocks(staging: string): void {
    const { disk, dataDirectory } = this.#deps
    for (const name of disk.list(`${staging}/blocks`)) {
      const path = `${dataDirectory}/${name}`
      if (disk.exists(path) && isDamaged(disk, path)) setAsideBlock(disk, dataDirectory, name)
      // A foreign block, such as one that Prometheus wrote, belongs to all shards, so the transfer of another shard may
      // have placed it already.
      if (!disk.exists(path)) disk.rename(`${staging}/blocks/${name}`, path)
    }
    disk.syncDirectory(dataDirectory)
  }
}
