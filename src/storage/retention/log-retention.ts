// Keeps the log of a single server short, because it shares the size limit with the blocks. Only whole files of the log
// can be removed, so a new one begins every half hour, at a checkpoint. A file goes when the head snapshots and remote
// write no longer need it.
//
//   checkpoints  ──●────●────●────●────●────●────●────●────●──▶ now
//   a backlog      └ free room only ┘└── may displace blocks ──┘
//
// A backlog is the part of the log that remote write has yet to send. Its last three hours may displace blocks within
// the size limit, and older parts stay only while there is room.
//
// Time is measured by the clock or by the samples, whichever is faster: a sender that catches up writes days in
// minutes.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { freeBytesOf, spareBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Backlog } from '../shards/shared/backlog.ts'
import type { LogAppender } from '../shards/main/appender.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { operations } from '../shards/shared/operations.ts'
import { snapshotOffsets } from '../shards/shared/shard-files.ts'

export interface OwnLog {
  readonly bytes: number
  /** The last offset of each shard when the server started. */
  readonly endsAtOpen: readonly number[]
  /** Null until remote write has started. */
  readonly backlog: Backlog | null
  first(shard: ShardId): number
  end(shard: ShardId): number
  /** The size that would remain if each shard released its records up to and including its offset. */
  bytesAfter(offsets: readonly number[]): number
  /** Notes that the shard's snapshots need no record before this offset. */
  trim(shard: ShardId, before: number): Promise<void>
  beginSegment(): Promise<void>
  /** The shards whose snapshots need older records than remote write does. */
  heldBySnapshots(): ShardId[]
  /** Resolves when the files that nobody needs are removed. */
  whenTrimmed(): Promise<void>
}

export type LogRetentionDependencies = Readonly<{
  log: OwnLog
  options: Readonly<{ dataDirectory: string; chunkRangeMs: number }>
  disk: Disk
  clock: Clock
  logger: Logger
  workers: Pick<StorageWorkers, 'requestOwner'>
  appender: Pick<LogAppender, 'barrier' | 'bytesAppended'>
}>

export type LogRoom = Readonly<{
  /** The size limit; Infinity if there is none. */
  limitBytes: number
  headBytes: number
  /** The size of the blocks that retention keeps beside a log of this size. */
  keptBlockBytes: (logBytes: number) => number
}>

/** A point in time by the clock, and by the newest sample. */
type Moment = Readonly<{ clockMs: number; sampleMs: number }>

const intervalMsMax = 30 * 60_000
/** A backlog of so many intervals may displace blocks: three hours, about as much as the log of a Prometheus has. */
const protectedIntervals = 6
/** During a backlog, checkpoints are this share of the size limit apart, which bounds the number of files. */
const backlogStepShare = 0.01
/** Caps that distance, so that a backlog can be dropped in parts if a limit is set or lowered during the outage. */
const backlogStepBytesMax = 4 << 20
/** A larger log gets a checkpoint right after a start, so that frequent restarts cannot put it off. */
const bytesAtStartMax = 1 << 20

/**
 * An agent has neither blocks nor a size limit, so its backlog may grow until the disk's reserve is reached. On a disk
 * that is that full anyway, it may take half of the space that other files leave.
 */
export function agentRoom(disk: Disk, dataDirectory: string, logBytes: number): LogRoom {
  const limitBytes = (logBytes + freeBytesOf(disk, dataDirectory)) / 2
  return { limitBytes, headBytes: 0, keptBlockBytes: () => 0 }
}

export class LogRetention {
  readonly #deps: LogRetentionDependencies
  readonly #intervalMs: number
  /** The most recent checkpoints, oldest first. */
  #checkpoints: readonly Moment[] = []
  /** When the present interval began; null before the first run. */
  #intervalStart: Moment | null = null
  /** The last offset of each shard when the present interval began. */
  #intervalStartOffsets: readonly number[]
  #appendedAtCheckpointBytes = 0

  constructor(deps: LogRetentionDependencies) {
    this.#deps = deps
    this.#intervalMs = Math.min(intervalMsMax, deps.options.chunkRangeMs / 4)
    this.#intervalStartOffsets = deps.log.endsAtOpen
  }

  /**
   * Never rejects, because the retention of blocks must also run on a full disk.
   * @param room null if the size of the log cannot cause samples to be lost, as with a bucket.
   */
  async run(newestSampleMs: number, room: LogRoom | null): Promise<void> {
    const { log, clock, logger } = this.#deps
    const clockMs = clock.nowMs()
    const now = { clockMs, sampleMs: Math.min(clockMs, newestSampleMs) }
    const logFailure = (thrown: unknown): void =>
      logger.warn({ err: messageOf(thrown) }, 'cannot shorten the log: it is tried again')

    const startsInterval =
      this.#intervalStart === null
        ? log.bytes > bytesAtStartMax
        : elapsedMs(this.#intervalStart, now) >= this.#intervalMs
    const stepBytes = room === null ? Infinity : Math.min(room.limitBytes * backlogStepShare, backlogStepBytesMax)
    if (startsInterval) await this.#beginInterval(now, stepBytes).catch(logFailure)
    this.#intervalStart ??= now

    if (room === null || room.limitBytes === Infinity) return
    const emptyLogBytes = 0
    const bytesBesideBlocks = room.limitBytes - room.headBytes - room.keptBlockBytes(emptyLogBytes)
    await this.#releaseEarlierRuns(bytesBesideBlocks).catch(logFailure)
    await this.#fitBacklog(now, room).catch(logFailure)
  }

  /** @param stepBytes during a backlog, the log must have grown by this much to get another checkpoint. */
  async #beginInterval(now: Moment, stepBytes: number): Promise<void> {
    const { log, appender } = this.#deps
    const grownBytes = appender.bytesAppended - this.#appendedAtCheckpointBytes
    const hasBacklog = log.backlog?.isBehind === true
    if (!hasBacklog || grownBytes >= stepBytes) {
      await log.beginSegment()
      // A base is a point from which remote write can start to read, so that the log before it can be released
      await log.backlog?.addBases(now.clockMs)
      this.#checkpoints = [...this.#checkpoints.slice(-protectedIntervals), now]
      this.#appendedAtCheckpointBytes = appender.bytesAppended
    }
    this.#intervalStart = now

    // The shards that have had no record in the whole interval, and so would get no new snapshot by themselves
    const idleShards = this.#intervalStartOffsets.flatMap((end, shard) =>
      end > 0 && end === log.end(shard) ? [shard] : [],
    )
    await this.#renewSnapshots(idleShards)
    this.#intervalStartOffsets = this.#intervalStartOffsets.map((_, shard) => log.end(shard))
  }

  /**
   * Lets shards release all their present records. A shard needs the log after the older of its two snapshots, and only
   * a new record gives it a new snapshot. So each shard gets an empty record between two saves. Returns whether all
   * snapshots were written.
   */
  async #renewSnapshots(shards: readonly ShardId[]): Promise<boolean> {
    const { log, workers, appender } = this.#deps
    if (shards.length === 0) return true
    const save = async (): Promise<boolean> => {
      let areSaved = true
      for (const shard of shards) {
        const isSaved = await workers.requestOwner(shard, operations.save, { shard })
        if (!isSaved) areSaved = false
      }
      return areSaved
    }

    await save()
    // Appends the empty record, and waits until it is applied
    await appender.barrier((shard) => shards.includes(shard))
    const areSaved = await save()
    await log.whenTrimmed()
    return areSaved
  }

  /**
   * After a start, a shard holds its whole log until its next snapshot, even a backlog that is no longer needed.
   * If the log does not fit, this releases those records before blocks are removed in their place.
   */
  async #releaseEarlierRuns(roomBytes: number): Promise<void> {
    const { log, disk, options } = this.#deps
    if (this.#fits(roomBytes)) return

    // This step writes nothing, so it also works on a full disk
    for (const [shard, end] of log.endsAtOpen.entries()) {
      const [newestSnapshot = 0, olderSnapshot = 0] = snapshotOffsets(disk, options.dataDirectory, shard)
      // A snapshot beyond the log's end at startup may be from a lost log, whose offsets new records reuse
      if (newestSnapshot <= end) await log.trim(shard, olderSnapshot + 1)
    }

    if (this.#fits(roomBytes)) return
    const hasEarlierRecords = (shard: ShardId): boolean => log.first(shard) <= log.endsAtOpen[shard]!
    await this.#renewSnapshots(log.heldBySnapshots().filter(hasEarlierRecords))
  }

  #fits(roomBytes: number): boolean {
    const { log } = this.#deps
    const backlogBaseBytes = log.backlog?.isBehind === true ? log.backlog.baseBytes() : 0
    return log.bytes + backlogBaseBytes <= roomBytes
  }

  /** Drops the oldest parts of a backlog until the log fits, but none of the protected intervals. */
  async #fitBacklog(now: Moment, room: LogRoom): Promise<void> {
    const { log } = this.#deps
    const { backlog } = log
    if (backlog?.isBehind !== true) return

    const protectedMs = protectedIntervals * this.#intervalMs
    const lastUnprotected = this.#checkpoints.findLast((checkpoint) => elapsedMs(checkpoint, now) >= protectedMs)
    const droppableUntilMs = Math.max(now.clockMs - protectedMs, lastUnprotected?.clockMs ?? -Infinity)
    const protectedBytes = log.bytesAfter(backlog.droppableOffsets(droppableUntilMs))
    const roomBytes = this.#backlogRoom(room, protectedBytes)

    while (backlog.isBehind && !this.#fits(roomBytes)) {
      const hasDropped = await backlog.dropOldest(droppableUntilMs)
      if (!hasDropped) return
      // While snapshots hold the same files, dropping more would free nothing
      const areRenewed = await this.#renewSnapshots(log.heldBySnapshots())
      if (!areRenewed) return
    }
  }

  /**
   * The size that the log may have before retention removes a block to make room for it. Blocks that do not even fit
   * beside the protected intervals do not count, because they are removed whatever is dropped.
   */
  #backlogRoom({ limitBytes, headBytes, keptBlockBytes }: LogRoom, protectedBytes: number): number {
    const { log, disk, options } = this.#deps
    const blockBytes = keptBlockBytes(protectedBytes)
    // On a file system without sizes, only the limit keeps the disk from filling
    if (blockBytes > 0 || disk.space(options.dataDirectory) === null) return limitBytes - headBytes - blockBytes

    // No block can be kept, but the size limit must still keep the disk from filling
    return Math.max(limitBytes - headBytes, log.bytes + spareBytes(disk, options.dataDirectory))
  }
}

function elapsedMs(from: Moment, to: Moment): number {
  // An empty storage has no newest sample, and a clock may be set back
  const bySamplesMs = to.sampleMs > from.sampleMs ? to.sampleMs - from.sampleMs : 0
  return Math.max(Math.abs(to.clockMs - from.clockMs), bySamplesMs)
}
