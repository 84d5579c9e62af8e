// Replaces a block of a storage worker by a dense one, or by one without the samples that retention rules no longer
// keep. The job waits in the same queue as merges, so the two never run at once. The main thread chooses the block
// (src/storage/retention/rewrite-driver.ts).
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { ThreadMemory } from '../../../core/base/query-memory/account.ts'
import { stepsWhile, type Steps } from '../../../core/base/steps.ts'
import type { Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import { checkRoom, lacksRoom, withinRoom } from '../../../core/ports/disk-reserve.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { hasOtherLinks } from '../../tsdb/block/directory.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { ulidFrom } from '../../tsdb/block/ulid.ts'
import { convertBlock } from '../../tsdb/compact/convert.ts'
import { findExpired, nothingExpired, writeUnexpired, type ExpiredPart } from '../../tsdb/compact/expire.ts'
import type { Rewrite, RewriteHold, RewriteOutcome, RewriteState } from '../shared/rewrites.ts'
import type { WorkerSetup } from '../shared/worker-protocol.ts'
import type { BlockDeletions } from './block-deletions.ts'
import type { BlockMetrics } from './block-metrics.ts'
import type { WorkerBlocks } from './blocks.ts'
import type { WorkerJobs } from './jobs.ts'
import type { MergeRoom } from './merge-room.ts'
import type { BlockDamage } from './repair/block-damage.ts'
import type { Manifests } from './repair/manifests.ts'

export type BlockRewritesDependencies = Readonly<{
  disk: Disk
  jobs: WorkerJobs
  memory: ThreadMemory
  setup: WorkerSetup
  log: Logger
  metrics: BlockMetrics
  blocks: WorkerBlocks
  deletions: BlockDeletions
  damage: BlockDamage
  manifests: Manifests
  room: MergeRoom
  isReplaying: () => boolean
  awaitsImport: (block: BlockReader) => boolean
}>

/**
 * The share of the disk that must stay free if retention rules rewrite a block whose files have other hard links, so
 * that removing the original frees nothing.
 */
const freeShareBesideLinks = 0.2

/** The time in a made-up ULID. */
const placeholderTimeMs = 0

const idle = { kind: 'idle' } as const
const held = (hold: RewriteHold): RewriteOutcome => ({ kind: 'held', hold })

const holds = {
  damaged: { reason: 'damage', why: 'a damaged block must be repaired first' },
  foreign: { reason: 'import', why: 'the hive has yet to import the block' },
  wide: { reason: 'busy', why: 'the block has yet to be divided after a split of its shard' },
  deleting: { reason: 'busy', why: 'the log is being replayed, or a deletion is not stored yet' },
  changed: { reason: 'busy', why: 'the block changed while it was rewritten' },
  unrecorded: { reason: 'space', why: 'the manifest of the shard cannot be written' },
  linked: {
    reason: 'links',
    why:
      'the block shares its files with a snapshot or with the directory of a Prometheus, so a rewrite would cost ' +
      'space: remove the snapshot, or run `promhive migrate --finish`',
  },
} as const satisfies Record<string, RewriteHold>

export class BlockRewrites {
  readonly #deps: BlockRewritesDependencies
  /** The state of the last `start` or `startCheck`. */
  state: RewriteState = idle

  constructor(deps: BlockRewritesDependencies) {
    this.#deps = deps
  }

  /** Why a rewrite must wait. Null if it can begin, or if this worker does not manage the block. */
  holdOf({ kind, ulid }: Rewrite): RewriteHold | null {
    const { disk, setup, blocks, deletions, isReplaying, awaitsImport } = this.#deps
    const block = blocks.get(ulid)
    if (block === undefined) return null
    if (block.isDamaged) return holds.damaged
    if (awaitsImport(block)) return holds.foreign
    if (blocks.ownerOfWide(block) !== null) return holds.wide
    if (isReplaying() || !deletions.areWritten) return holds.deleting
    // The space that an expiry needs is known only after the check of the block
    if (kind === 'expiry') return null

    try {
      if (hasOtherLinks(disk, block.path)) return holds.linked
      // Room for the full size is needed, because a block of histograms does not shrink at all
      checkRoom(disk, setup.dataDirectory, { kind: 'rewrite', bytes: block.sizeBytes })
      return null
    } catch (thrown) {
      return this.#handleFailure(thrown)
    }
  }

  start(rewrite: Rewrite): void {
    if (this.#deps.blocks.get(rewrite.ulid) === undefined) this.state = idle
    else this.#run(this.#rewriteSteps(rewrite))
  }

  /**
   * Begins to look for expired samples in new blocks, and in those whose cutoffs have changed since their last check.
   */
  startCheck(): void {
    this.#run(this.#checkAll())
  }

  /** The blocks that this worker manages and that have expired samples, or could not be checked. */
  expiring(): BlockMeta[] {
    const { blocks } = this.#deps
    const mayHaveExpired = (block: BlockReader): boolean => {
      // Null for an unchecked block
      const expiredPart = blocks.expired.partOf(block)
      return expiredPart === null || expiredPart.series !== 0
    }
    return blocks
      .inOrder()
      .filter(mayHaveExpired)
      .map(({ meta }) => meta)
  }

  /**
   * Deletes a block that has only expired samples. Unlike the general retention, this does not imply that other blocks
   * of its time have expired. Returns false if this worker does not manage the block, or if it must stay.
   * @param isForced also deletes one with other samples, and on a disk that is too full to record the cutoffs.
   */
  dropExpired(ulid: string, { isForced = false } = {}): boolean {
    const { blocks } = this.#deps
    const block = blocks.get(ulid)
    if (block === undefined || this.holdOf({ kind: 'expiry', ulid }) !== null) return false

    const isExpired = blocks.expired.partOf(block)?.isAll === true
    const mayGo = isForced || (isExpired && this.#saveCutoffs(block, blocks.expired.cutoffs!))
    if (!mayGo) return false
    blocks.remove(block)
    return true
  }

  #run(steps: Steps<RewriteOutcome>): void {
    const { jobs, memory } = this.#deps
    this.state = { kind: 'running' }
    jobs.start('rewrite', memory.limitingBuffers(this.#recordingOutcome(steps)), { urgent: false })
  }

  *#recordingOutcome(steps: Steps<RewriteOutcome>): Steps {
    try {
      this.state = yield* steps
    } catch (thrown) {
      this.state = held(this.#handleFailure(thrown))
    }
  }

  *#rewriteSteps(rewrite: Rewrite): Steps<RewriteOutcome> {
    // Other jobs may have run since `start`
    const block = this.#deps.blocks.get(rewrite.ulid)
    if (block === undefined) return idle
    const hold = this.holdOf(rewrite)
    if (hold !== null) return held(hold)

    if (rewrite.kind === 'dense') return yield* this.#convert(block)
    const outcome = yield* this.#whileCutoffsStay((cutoffs) => this.#expire(block, cutoffs))
    return outcome ?? idle
  }

  *#convert(block: BlockReader): Steps<RewriteOutcome> {
    const { disk, setup, blocks } = this.#deps
    const converting = convertBlock(disk, setup.dataDirectory, block, setup.blockSegmentBytesMax)
    const steps = withinRoom(disk, setup.dataDirectory, { kind: 'rewrite', bytes: block.sizeBytes }, converting)
    const result = yield* blocks.whileUnchanged([block], steps)
    if (result === null) return held(holds.changed)

    // There is no new block if all samples are deleted
    const successor = result.value === null ? null : blocks.addWritten(result.value.ulid)
    return this.#replace(block, successor, { expiredSeries: 0, message: 'A block is converted to a dense one' })
  }

  *#expire(block: BlockReader, cutoffs: Cutoffs): Steps<RewriteOutcome> {
    const { disk, setup, blocks, room } = this.#deps
    const expiredPart = yield* this.#check(block, cutoffs)
    if (expiredPart === null || expiredPart.series === 0) return idle
    if (!this.#saveCutoffs(block, cutoffs)) return held(holds.unrecorded)
    const expired = { kind: 'expired', freed: { series: expiredPart.series, bytes: block.sizeBytes } } as const
    if (expiredPart.isAll) return expired
    if (this.#wouldCrowdDisk(block, expiredPart)) return held(holds.linked)

    const options = { cutoffs, segmentBytesMax: setup.blockSegmentBytesMax }
    const writing = writeUnexpired(disk, setup.dataDirectory, block, options)
    const keptShare = 1 - expiredPart.share
    const result = yield* blocks.whileUnchanged([block], room.run([block], keptShare, writing))
    if (result === null) return held(holds.changed)
    if (result.value === null) {
      // Nothing is left, because tombstones cover all samples that have not expired
      blocks.expired.note(block, { ...expiredPart, isAll: true })
      return expired
    }

    const successor = blocks.addWritten(result.value.ulid)
    blocks.expired.note(successor, nothingExpired)
    const outcome = this.#replace(block, successor, {
      expiredSeries: expiredPart.series,
      message: 'Retention rules have removed samples from a block',
    })
    this.#obscureParent(successor, block)
    return outcome
  }

  /** Removes the original, and logs `message`. `expiredSeries` is the number of series that have lost samples. */
  #replace(
    original: BlockReader,
    successor: BlockReader | null,
    { expiredSeries, message }: Readonly<{ expiredSeries: number; message: string }>,
  ): RewriteOutcome {
    const { blocks, log } = this.#deps
    const originalBytes = original.sizeBytes
    const bytes = successor?.sizeBytes ?? 0
    blocks.remove(original)
    log.info(
      {
        original: original.meta.ulid,
        original_bytes: originalBytes,
        block: successor?.meta.ulid ?? null,
        bytes,
        ...(expiredSeries > 0 && { series: expiredSeries }),
      },
      message,
    )
    const block = successor && { meta: successor.meta, sizeBytes: blocks.sizeOf(successor) }
    return { kind: 'replaced', block, freed: { series: expiredSeries, bytes: originalBytes - bytes } }
  }

  /** Cancels the steps, and returns null, when the cutoffs change: a new rule may keep what they would remove. */
  *#whileCutoffsStay<T>(stepsOf: (cutoffs: Cutoffs) => Steps<T>): Steps<T | null> {
    const { expired } = this.#deps.blocks
    const { cutoffs } = expired
    if (cutoffs === null) return null
    const result = yield* stepsWhile(stepsOf(cutoffs), () => expired.cutoffs === cutoffs)
    return result?.value ?? null
  }

  /**
   * Checks all blocks for expired samples. Foreign blocks that another worker manages are included, because queries
   * must filter a block until it has been checked.
   */
  *#checkAll(): Steps<RewriteOutcome> {
    const { blocks, log } = this.#deps
    for (const block of blocks.all()) {
      if (!blocks.isOpen(block) || block.isDamaged) continue
      const isChecked = blocks.expired.partOf(block) !== null
      if (isChecked) continue
      try {
        yield* this.#whileCutoffsStay((cutoffs) => this.#check(block, cutoffs))
      } catch (thrown) {
        // The rewrite of the block repeats the check, and reports the failure
        log.debug({ block: block.meta.ulid, err: messageOf(thrown) }, 'Cannot check a block for expired samples')
      }
      yield
    }
    return idle
  }

  /** Returns null if the block is closed meanwhile. */
  *#check(block: BlockReader, cutoffs: Cutoffs): Steps<ExpiredPart | null> {
    const { blocks } = this.#deps
    if (blocks.expired.partOf(block) === null) {
      const found = yield* stepsWhile(findExpired(block, cutoffs), () => blocks.isOpen(block))
      if (found === null) return null
      blocks.expired.note(block, found.value)
    }
    return blocks.expired.partOf(block)
  }

  /**
   * Changes the parent's name in the meta.json of a rewritten block to a name that no block has.
   *
   * An operator who regrets a rule must be able to copy the original back from a snapshot. But a reload deletes every
   * block that another block names as its parent. The list of parents cannot simply be emptied, because only a block
   * with a parent keeps the key by which imports identify it.
   */
  #obscureParent(successor: BlockReader, original: BlockReader): void {
    const { disk, setup, log } = this.#deps
    const { meta } = successor
    try {
      if (disk.exists(original.path)) return
      disk.syncDirectory(setup.dataDirectory)
      const parents = meta.compaction.parents.map((parent) => ({
        ...parent,
        ulid: ulidFrom(placeholderTimeMs, `removed ${parent.ulid}`),
      }))
      successor.rewriteMeta({ ...meta, compaction: { ...meta.compaction, parents } })
    } catch (thrown) {
      log.warn({ block: meta.ulid, err: messageOf(thrown) }, 'cannot record that the original of a block is gone')
    }
  }

  /**
   * Whether a rewrite would leave too little free space. While a block's files have other links, removing the original
   * frees nothing.
   */
  #wouldCrowdDisk({ path, sizeBytes }: BlockReader, { share }: ExpiredPart): boolean {
    const { disk, setup } = this.#deps
    const space = disk.space(setup.dataDirectory)
    if (space === null || !hasOtherLinks(disk, path)) return false
    const successorBytes = (1 - share) * sizeBytes
    return space.freeBytes - successorBytes < freeShareBesideLinks * space.totalBytes
  }

  /**
   * Stores the cutoffs in the shard's manifest, and returns false if that fails. This must happen before samples are
   * removed. Otherwise the comparison of a shard's replicas would report them as lost.
   */
  #saveCutoffs({ meta }: BlockReader, cutoffs: Cutoffs): boolean {
    return meta.shard === null || this.#deps.manifests.saveCutoffs(meta.shard.shard, cutoffs)
  }

  /** Records the damage or failure that an error shows, and returns the hold that it causes. */
  #handleFailure(thrown: unknown): RewriteHold {
    if (lacksRoom(thrown)) return { reason: 'space', why: thrown.message }
    if (this.#deps.damage.note(thrown)) return holds.damaged
    if (isShortage(thrown)) return { reason: 'busy', why: messageOf(thrown) }

    // The usual alert about failing compactions reports this too
    this.#deps.metrics.compactionFailures++
    return { reason: 'failure', why: messageOf(thrown) }
  }
}
