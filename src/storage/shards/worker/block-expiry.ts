// Removes the samples that retention rules no longer keep from the blocks of a storage worker. Its jobs wait in the
// same queue as merges, so the two never run at once. The main thread sets the cutoffs, and chooses the next block
// (src/storage/retention/rules/).
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import { stepsWhile, type Steps } from '../../../core/base/steps.ts'
import type { Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { lacksRoom } from '../../../core/ports/disk-reserve.ts'
import { hasOtherLinks } from '../../tsdb/block/directory.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { ulidFrom } from '../../tsdb/block/ulid.ts'
import { findExpired, nothingExpired, writeUnexpired, type ExpiredPart } from '../../tsdb/compact/expire.ts'
import type { ExpiringBlock, ExpiryHold, ExpiryStatus } from '../shared/expiry.ts'
import type { BlockConversionDependencies } from './block-conversion.ts'
import type { MergeRoom } from './merge-room.ts'
import type { Manifests } from './repair/manifests.ts'

export type BlockExpiryDependencies = BlockConversionDependencies &
  Readonly<{ clock: Clock; manifests: Manifests; room: MergeRoom }>

const job = 'retention rules'
/** A failure is likely to recur, and each attempt may write the whole block. */
const retryFailureMs = 3_600_000
/** The share of the disk that must stay free after a rewrite that frees nothing. */
const freeShareBesideLinks = 0.2

const holds = {
  damaged: { reason: 'damage', why: 'a damaged block must be repaired first' },
  foreign: { reason: 'busy', why: 'the hive has yet to import the block' },
  wide: { reason: 'busy', why: 'the block has yet to be divided after a split of its shard' },
  deleting: { reason: 'busy', why: 'the log is being replayed, or a deletion is not stored yet' },
  unrecorded: { reason: 'space', why: 'the manifest of the shard cannot be written' },
  linked: {
    reason: 'space',
    why:
      'the block shares its files with a snapshot or with the directory of a Prometheus, so a rewrite would fill the ' +
      'disk further: remove the snapshot, or run `promhive migrate --finish`',
  },
} as const satisfies Record<string, ExpiryHold>

export class BlockExpiry {
  readonly #deps: BlockExpiryDependencies
  /** How the last check or rewrite of a block ended, unless it succeeded. */
  readonly #failed = new WeakMap<BlockReader, Readonly<{ hold: ExpiryHold; retryMs: number }>>()
  #freed = { series: 0, bytes: 0 }

  constructor(deps: BlockExpiryDependencies) {
    this.#deps = deps
  }

  status(): ExpiryStatus {
    const { blocks, jobs } = this.#deps
    const expiring = blocks.inOrder().flatMap((block): ExpiringBlock[] => {
      const part = blocks.expired.partOf(block)
      const isListed = part === null ? block.isDamaged || this.#failed.has(block) : part.series > 0
      if (!isListed) return []
      const hold = this.#holdOf(block) ?? this.#failed.get(block)?.hold ?? null
      return [{ meta: block.meta, isAll: part?.isAll ?? false, hold }]
    })

    const freed = this.#freed
    this.#freed = { series: 0, bytes: 0 }
    return { isRunning: jobs.has(job), blocks: expiring, freed }
  }

  /** Begins a round: checks the blocks that are new, or that a cutoff has reached since their last check. */
  startCheck(): void {
    const { blocks, clock } = this.#deps
    for (const block of blocks.all())
      if (clock.monotonicMs() >= (this.#failed.get(block)?.retryMs ?? Infinity)) this.#failed.delete(block)
    this.#start((cutoffs) => this.#check(cutoffs))
  }

  /** Does nothing unless this worker manages the block. */
  startRewrite(ulid: string): void {
    if (this.#deps.blocks.get(ulid) !== undefined) this.#start((cutoffs) => this.#rewrite(ulid, cutoffs))
  }

  /**
   * Deletes a block that has only expired samples. Unlike the general retention, this says nothing of other blocks of
   * its time. Returns false if this worker does not manage it, or if it must stay.
   */
  drop(ulid: string): boolean {
    const { blocks } = this.#deps
    const block = blocks.get(ulid)
    const part = block === undefined ? null : blocks.expired.partOf(block)
    if (block === undefined || part?.isAll !== true || !this.#mayChange(block)) return false

    this.#count(part, block.sizeBytes)
    blocks.remove(block)
    return true
  }

  /** The job ends as soon as the cutoffs change, because a new rule may keep what it is about to remove. */
  #start(stepsOf: (cutoffs: Cutoffs) => Steps): void {
    const { blocks, jobs, memory } = this.#deps
    const { cutoffs } = blocks.expired
    if (cutoffs === null) return

    const isCurrent = (): boolean => blocks.expired.cutoffs === cutoffs
    const steps = function* (): Steps {
      if (isCurrent()) yield* stepsWhile(stepsOf(cutoffs), isCurrent)
    }
    jobs.start(job, memory.limitingBuffers(steps()), { urgent: false })
  }

  /** Includes the foreign blocks that another worker manages, because queries filter a block until it is checked. */
  *#check(cutoffs: Cutoffs): Steps {
    const { blocks } = this.#deps
    for (const block of blocks.all()) {
      if (!blocks.isOpen(block) || block.isDamaged || this.#failed.has(block)) continue
      if (blocks.expired.partOf(block) !== null) continue
      try {
        const found = yield* stepsWhile(findExpired(block, cutoffs), () => blocks.isOpen(block))
        if (found !== null) blocks.expired.note(block, found.value)
      } catch (thrown) {
        this.#fail(block, thrown)
      }
      yield
    }
  }

  *#rewrite(ulid: string, cutoffs: Cutoffs): Steps {
    const { disk, setup, blocks, room, log } = this.#deps
    // Other jobs may have run since the start
    const block = blocks.get(ulid)
    const part = block === undefined ? null : blocks.expired.partOf(block)
    if (block === undefined || part === null || part.series === 0 || !this.#mayChange(block)) return

    try {
      const { sizeBytes } = block
      if (this.#wouldCrowdDisk(block, part)) return void this.#failed.set(block, { hold: holds.linked, retryMs: 0 })

      const options = { cutoffs, segmentBytesMax: setup.blockSegmentBytesMax }
      const writing = writeUnexpired(disk, setup.dataDirectory, block, options)
      const made = yield* blocks.whileUnchanged([block], room.run([block], 1 - part.share, writing))
      if (made === null) return
      if (made.value === null) return blocks.expired.note(block, { ...part, isAll: true })

      const rest = blocks.addWritten(made.value.ulid)
      blocks.expired.note(rest, nothingExpired)
      blocks.remove(block)
      this.#disown(rest, block)
      this.#count(part, sizeBytes - rest.sizeBytes)
      log.info(
        {
          original: ulid,
          original_bytes: sizeBytes,
          block: rest.meta.ulid,
          bytes: rest.sizeBytes,
          series: part.series,
        },
        'Retention rules have removed samples from a block',
      )
    } catch (thrown) {
      this.#fail(block, thrown)
    }
  }

  /**
   * A block that another one names as its parent is deleted when it is found. But an operator who regrets a rule may
   * copy the original back from a snapshot. So the parent gets a name that no block has. An empty list would not do,
   * because only a block with a parent keeps its key.
   */
  #disown(rest: BlockReader, original: BlockReader): void {
    const { disk, setup, log } = this.#deps
    const { meta } = rest
    try {
      if (disk.exists(original.path)) return
      disk.syncDirectory(setup.dataDirectory)
      const parents = meta.compaction.parents.map((one) => ({ ...one, ulid: ulidFrom(0, `removed ${one.ulid}`) }))
      rest.rewriteMeta({ ...meta, compaction: { ...meta.compaction, parents } })
    } catch (thrown) {
      log.warn({ block: meta.ulid, err: messageOf(thrown) }, 'cannot record that the original of a block is gone')
    }
  }

  /** Removing a block frees nothing while its files have other links, so its rewrite only takes space. */
  #wouldCrowdDisk({ path, sizeBytes }: BlockReader, { share }: ExpiredPart): boolean {
    const { disk, setup } = this.#deps
    const space = disk.space(setup.dataDirectory)
    if (space === null || !hasOtherLinks(disk, path)) return false
    return space.freeBytes - (1 - share) * sizeBytes < freeShareBesideLinks * space.totalBytes
  }

  #holdOf(block: BlockReader): ExpiryHold | null {
    const { blocks, deletions, isReplaying, awaitsImport } = this.#deps
    if (block.isDamaged) return holds.damaged
    if (awaitsImport(block)) return holds.foreign
    if (blocks.ownerOfWide(block) !== null) return holds.wide
    return isReplaying() || !deletions.areWritten ? holds.deleting : null
  }

  /** A replica must have recorded its cutoffs before it lacks samples, or a comparison would report a loss. */
  #mayChange(block: BlockReader): boolean {
    const { blocks, manifests } = this.#deps
    if (this.#holdOf(block) !== null) return false
    if (block.meta.shard === null || manifests.saveCutoffs(block.meta.shard.shard, blocks.expired.cutoffs!)) return true

    this.#failed.set(block, { hold: holds.unrecorded, retryMs: 0 })
    return false
  }

  #count({ series }: ExpiredPart, bytes: number): void {
    this.#freed.series += series
    this.#freed.bytes += Math.max(0, bytes)
  }

  #fail(block: BlockReader, thrown: unknown): void {
    const { clock, damage, metrics, log } = this.#deps
    const why = messageOf(thrown)
    if (damage.note(thrown)) return
    if (lacksRoom(thrown)) return void this.#failed.set(block, { hold: { reason: 'space', why }, retryMs: 0 })
    if (isShortage(thrown)) return void this.#failed.set(block, { hold: { reason: 'busy', why }, retryMs: 0 })

    // The usual alert about failing compactions reports this too
    metrics.compactionFailures++
    log.error({ block: block.meta.ulid, err: why }, 'cannot apply retention rules to a block: it stays as it is')
    this.#failed.set(block, { hold: { reason: 'failure', why }, retryMs: clock.monotonicMs() + retryFailureMs })
  }
}
