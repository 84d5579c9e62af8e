// Recovers head snapshots after a downgrade. The first builds of 0.1.0 take a snapshot of a newer format for a damaged
// one and rename it to `damaged-snapshot-…`, even if they then refuse to start. The log no longer has the samples in
// it, up to three hours. For each such file with a valid checksum:
//
// - If it is still the shard's newest snapshot, and the log continues where it ends, it gets its name back.
// - Otherwise a server has run without it, so its samples become blocks beside what that server has stored.
// - If that server may have deleted series that the snapshot still has, serving those blocks could undo the deletion.
//   They go to ‹data›/promhive/recovered/ instead, and the operator decides.
//
// The file is removed last, and the names of the blocks depend only on it, so a crash at any point is followed by the
// same steps.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { finishSteps } from '../../core/base/steps.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import { BlockCut } from '../shards/worker/block-cut.ts'
import { BlockMetrics } from '../shards/worker/block-metrics.ts'
import { SetAsideSnapshot, type ShardLog } from '../shards/worker/older-snapshot.ts'
import { newestSnapshotOffset, setAsideNames, shardDirectory, takeBackSnapshot } from '../shards/shared/shard-files.ts'
import { loadManifest } from '../shards/shared/manifest-file.ts'

type RecoveryOptions = Readonly<{
  dataDirectory: string
  samplesPerChunk: number
  chunkRangeMs: number
  blockSegmentBytesMax: number
  /** True in agent mode, which has no blocks. */
  forgetsChunks?: boolean | undefined
}>

export type RecoveryDependencies = Readonly<{
  disk: Disk
  clock: Clock
  logger: Logger
  /** Null in a hive, whose log is not available yet. */
  log: ShardLog | null
  /** The hive's identity, which new blocks record; missing on a single server. */
  hive?: string | undefined
}>

/** The offset of the first record that a log ever gets. */
const firstLogOffset = 1

/**
 * To be called before the storage workers start. A failure, such as a full disk, is logged and leaves the files for the
 * next start.
 */
export async function recoverSnapshots(
  options: RecoveryOptions,
  shards: readonly number[],
  deps: RecoveryDependencies,
): Promise<void> {
  for (const shard of shards) {
    try {
      await recoverShard(options, shard, deps)
    } catch (thrown) {
      deps.logger.error(
        { shard, err: messageOf(thrown) },
        'cannot recover a head snapshot that an older version has renamed: the next start tries again',
      )
    }
  }
}

async function recoverShard(options: RecoveryOptions, shardId: number, deps: RecoveryDependencies): Promise<void> {
  const { disk, logger, log } = deps
  const { dataDirectory, samplesPerChunk, chunkRangeMs } = options
  const directory = shardDirectory(dataDirectory, shardId)

  // The names come newest first. This is the newer snapshot that has already got its name back, if any.
  let takenBack: SetAsideSnapshot | null = null
  for (const name of setAsideNames(disk, dataDirectory, shardId)) {
    const snapshot = SetAsideSnapshot.load(disk, directory, name, { samplesPerChunk, chunkRangeMs })
    if (snapshot?.shard.id !== shardId) continue
    const path = `${directory}/${name}`

    // `lacksUntilMs` changes when a shard skips records. If it is equal, no server has skipped any between the two
    // files, so this is simply the predecessor of the snapshot that got its name back.
    if (takenBack?.shard.lacksUntilMs === snapshot.shard.lacksUntilMs) {
      takeBackSnapshot(disk, dataDirectory, shardId, name)
      continue
    }

    // The log, if it continues where the snapshot ends
    const continuingLog = log !== null && (await snapshot.isContinuedBy(log)) ? log : null
    const isNewest = snapshot.offset > newestSnapshotOffset(disk, dataDirectory, shardId)
    const isLogBroken = log !== null && continuingLog === null
    if (isNewest && snapshot.chunksLost === 0 && !isLogBroken) {
      takeBackSnapshot(disk, dataDirectory, shardId, name)
      takenBack = snapshot
      logger.info(
        { shard: shardId, path },
        'a head snapshot that an older version has renamed is valid, and is used again',
      )
      continue
    }

    // If the log still has its first record, the server has replayed all samples of the snapshot from there
    const isLogComplete = continuingLog?.first(shardId) === firstLogOffset
    if (!isLogComplete && options.forgetsChunks !== true) await writeBlocks(options, snapshot, continuingLog, deps)
    disk.remove(path)
    disk.syncDirectory(directory)
  }
}

/** Writes the snapshot's samples as blocks: in the data directory if that undoes no deletion, else in recovered/. */
async function writeBlocks(
  { dataDirectory, chunkRangeMs, blockSegmentBytesMax: segmentBytesMax }: RecoveryOptions,
  snapshot: SetAsideSnapshot,
  continuingLog: ShardLog | null,
  { disk, clock, logger, log, hive }: RecoveryDependencies,
): Promise<void> {
  const { shard, offset, chunksLost } = snapshot

  let isManifestDamaged = false
  const onDamaged = (): void => {
    isManifestDamaged = true
  }
  // The shard has finished the deletions before the offset `deletedUntil` (0 if there were none), and will not repeat
  // them for the new blocks. Later deletions reach all blocks when the log is replayed.
  const { deletedUntil } = loadManifest(disk, shardDirectory(dataDirectory, shard.id), onDamaged)
  const hasCaughtUp = continuingLog !== null && (await snapshot.catchUp(continuingLog))

  // A log that begins after the snapshot was only trimmed, so its offsets are comparable with the snapshot's. Any other
  // log may have been removed and begun again at offset 1: then any deletion may be newer than the snapshot.
  const areOffsetsComparable = log === null || log.first(shard.id) > offset
  const lastDeletionOffset = deletedUntil - 1
  const mayLackDeletion = areOffsetsComparable ? lastDeletionOffset > offset : deletedUntil > 0
  // A snapshot that has caught up has applied the rest of the log, including its deletions
  const hasAllDeletions = hasCaughtUp || (!isManifestDamaged && !mayLackDeletion)

  const directory = hasAllDeletions ? dataDirectory : `${dataDirectory}/promhive/recovered`
  makeDurableDirectory(disk, directory)
  const cut = new BlockCut({ disk, clock, metrics: new BlockMetrics(), segmentBytesMax, hive })
  const blocks = finishSteps(cut.recovered(shard, offset, directory, chunkRangeMs))
  logger.warn(
    { shard: shard.id, directory, blocks, chunksLost },
    hasAllDeletions
      ? 'samples of a head snapshot that an older version has renamed are recovered as blocks'
      : 'samples of a head snapshot that an older version has renamed may include series that were deleted since: to serve them, move these blocks to the data directory',
  )
}
