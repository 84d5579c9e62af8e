// Applies the deletions in a shard's log to its blocks, as tombstones. If a crash comes first, the replay of the log
// writes them. A block must not get the same deletion twice, because that would also hide samples appended after it. So
// the manifest, a file of each shard, stores `deletedUntil`: the first offset whose deletions the blocks may lack.
//
// To cut is to write head samples as a block, and a window is the time range of such a block.
//
//   record n applied ─▶ tombstones of every block of the shard, durable ─▶ no pending cut of earlier records ─▶ deletedUntil: n + 1
//
// `deletedUntil` must wait for pending cuts. Otherwise a replay could cut a block with samples that record n deletes,
// and then skip the deletion. But `deletedUntil` must not wait for windows that were still open at n, because their
// blocks may have samples that were appended after n. Blocks cut since startup do not depend on `deletedUntil`, because
// the offset of their last record is known.
//
// A replay may cut a block that the first run did not, before it reaches deletions that count as done. Such a block
// stores the offset of its last record in a hint of its meta.json, so that it still gets those deletions after another
// crash.
//
// In a hive, the foreign blocks (those with series of all shards) get their deletions from the ledger instead: the
// manifest's list of all applied deletions (../shared/ledger.ts).
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import { isForeign } from './block-owners.ts'
import type { WorkerBlocks } from './blocks.ts'
import type { Manifests } from './repair/manifests.ts'
import type { BlockDamage } from './repair/block-damage.ts'
import { damagedFileOf } from '../../tsdb/block/corrupt.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { LedgerEntry } from '../shared/manifest-file.ts'
import { assert } from '../../../core/base/assert.ts'

export type BlockDeletionsDependencies = Readonly<{
  isInHive: boolean
  clock: Pick<Clock, 'nowMs'>
  log: Logger
  blocks: Pick<WorkerBlocks, 'of' | 'foreign' | 'hide'>
  manifests: Manifests
  damage: BlockDamage
  /** Passes deletions to the worker that manages the foreign blocks, which in a hive may have no shard. */
  passOn: (deletions: readonly BatchDeletion[]) => void
  /** Whether stale series, or a window that ends by `closedMs`, are still waiting to be cut into blocks. */
  hasCutsAhead: (shard: number, closedMs: number) => boolean
}>

/** A record with deletions that `deletedUntil` does not cover yet. */
type PendingRecord = {
  readonly offset: number
  readonly deletions: readonly BatchDeletion[]
  /** Later records have no in-order samples before this time. */
  readonly closedMs: number
  /** Whether blocks from before startup may lack these deletions. */
  readonly isNew: boolean
  /** Whether the tombstones are durable. */
  isWritten: boolean
}

/** The offset of a ledger entry whose record the log has lost. */
const lostOffset = Infinity
const replayHintPrefix = 'replayed-until-'

export class BlockDeletions {
  readonly #deps: BlockDeletionsDependencies
  /** Offset of the last record in blocks that were cut since the start. */
  readonly #lastOffsetByBlock = new WeakMap<BlockReader, number>()
  /** In the order of the log. The deleted samples are already hidden from queries. */
  readonly #pendingByShard = new Map<number, PendingRecord[]>()

  constructor(deps: BlockDeletionsDependencies) {
    this.#deps = deps
  }

  /** Notes that a newly cut block reflects all records up to `offset`. */
  wasCut(block: BlockReader, offset: number): void {
    this.#lastOffsetByBlock.set(block, offset)
  }

  /**
   * Adds the deletions of a record to the blocks that lack them. Tombstones that cannot be written are tried again by
   * `retry`.
   * @param closedMs later records have no in-order samples before this time.
   */
  apply(shard: number, offset: number, deletions: readonly BatchDeletion[], closedMs: number): void {
    const pending = this.#pendingByShard.get(shard) ?? []
    const previousOffset = pending.at(-1)?.offset ?? -1
    assert(offset > previousOffset, `shard ${shard}: the deletions of record ${offset} are out of order`)

    const isNew = offset >= this.#deletedUntil(shard)
    pending.push({ offset, deletions, closedMs, isNew, isWritten: false })
    this.#pendingByShard.set(shard, pending)
    if (isNew) this.#addToLedger(shard, offset, deletions)
    this.retry(shard)
  }

  /** Adds deletions to the ledger, and hides their samples in foreign blocks. */
  #addToLedger(shard: number, offset: number, requested: readonly BatchDeletion[]): void {
    const { clock, isInHive, manifests, blocks, damage, passOn } = this.#deps
    // A deletion affects the foreign blocks that arrived before its `arrivedBeforeMs`. That time is limited to the
    // present, because it may be missing, and a writer's clock may be ahead
    const latestMs = Math.floor(clock.nowMs()) + 1
    const deletions = requested.map((deletion) => ({
      ...deletion,
      arrivedBeforeMs: Math.min(deletion.arrivedBeforeMs ?? Infinity, latestMs),
    }))
    for (const deletion of deletions) manifests.addDeletion(shard, { ...deletion, offset })

    if (!isInHive) return blocks.hide(deletions)
    damage.deleteInForeign(deletions)
    passOn(deletions)
  }

  /** Whether a replay at this offset has yet to reach deletions that count as done. */
  areAhead(shard: number, applied: number): boolean {
    return this.#deletedUntil(shard) > applied + 1
  }

  /** The deletions that an earlier run has applied after an offset, without those that are already marked as lost. */
  after(shard: number, applied: number): LedgerEntry[] {
    return this.#deps.manifests.of(shard).ledger.filter(({ offset }) => offset > applied && offset < lostOffset)
  }

  /** The hints of a block that reflects all records up to `applied`. */
  hintsFor(shard: number, applied: number): string[] {
    return this.areAhead(shard, applied) ? [`${replayHintPrefix}${applied}`] : []
  }

  /** Whether the tombstones of all deletions are durable. */
  get areWritten(): boolean {
    return [...this.#pendingByShard.values()].every((pending) => pending.every(({ isWritten }) => isWritten))
  }

  /** Writes outstanding tombstones and updates the manifest. Returns true if nothing is left to do. */
  retry(shard: number): boolean {
    const pending = this.#pendingByShard.get(shard)
    if (pending === undefined) return true
    try {
      // every deletion is tried, because it hides its samples in memory even if the disk fails
      let failure: unknown = null
      for (const record of pending) if (!record.isWritten) failure = this.#writeTombstones(shard, record) ?? failure
      if (failure !== null) throw failure

      // A record is finished when no pending cut holds it up
      const finishedCount = pending.findLastIndex(({ closedMs }) => !this.#deps.hasCutsAhead(shard, closedMs)) + 1
      const lastFinished = pending[finishedCount - 1]
      if (lastFinished?.isNew === true) this.#deps.manifests.change(shard, { deletedUntil: lastFinished.offset + 1 })
      if (!this.#deps.manifests.save(shard)) return false

      pending.splice(0, finishedCount)
      if (pending.length > 0) return false
    } catch (thrown) {
      this.#deps.log.error(
        { shard, deletions: pending.length, err: messageOf(thrown) },
        'cannot write tombstones of blocks: it is tried again in a minute',
      )
      return false
    }
    this.#pendingByShard.delete(shard)
    return true
  }

  /**
   * Called when the log has lost its tail. New records reuse the offsets after `last`, but must count as newer than all
   * blocks.
   */
  regress(shard: number, last: number): void {
    for (const block of this.#deps.blocks.of(shard)) {
      const lastOffset = this.#lastOffsetByBlock.get(block)
      if (lastOffset !== undefined && lastOffset > last) this.#lastOffsetByBlock.set(block, last)
    }
    this.#pendingByShard.delete(shard)
    if (this.#deletedUntil(shard) > last + 1) this.#deps.manifests.change(shard, { deletedUntil: last + 1 })
    this.lose(shard, last, Infinity)
  }

  /**
   * Marks the ledger's entries between two offsets as lost. The head lacks these deletions, so the shard must not skip
   * them if they are repeated.
   */
  lose(shard: number, after: number, before: number): void {
    const { manifests } = this.#deps
    const { ledger } = manifests.of(shard)
    const isLost = ({ offset }: LedgerEntry): boolean => offset > after && offset < before
    if (ledger.some(isLost)) {
      const marked = ledger.map((entry) => (isLost(entry) ? { ...entry, offset: lostOffset } : entry))
      manifests.change(shard, { ledger: marked })
    }
    manifests.save(shard)
  }

  forget(shard: number): void {
    this.#pendingByShard.delete(shard)
  }

  /** Returns the last error, or null if all tombstones are durable. */
  #writeTombstones(shard: number, record: PendingRecord): unknown {
    let failure: unknown = null
    for (const block of new Set([...this.#deps.blocks.of(shard), ...this.#deps.blocks.foreign()])) {
      if (!this.#lacksDeletions(block, record)) continue
      // In a hive, foreign blocks get their deletions from the ledger
      if (this.#deps.isInHive && isForeign(block.meta)) continue
      for (const deletion of record.deletions) failure = this.#deleteInBlock(block, deletion) ?? failure
    }
    record.isWritten = failure === null
    return failure
  }

  #lacksDeletions(block: BlockReader, { offset, isNew }: PendingRecord): boolean {
    const lastOffset = this.#lastOffsetByBlock.get(block)
    if (lastOffset !== undefined) return lastOffset < offset
    // The block is from before startup, or from a merge
    return isNew || replayedUntil(block) < offset
  }

  /** Returns the error if a retry may succeed, else null. A block that is too damaged for tombstones is set aside. */
  #deleteInBlock(block: BlockReader, { matchers, startMs, endMs }: BatchDeletion): unknown {
    if (endMs < block.meta.minTime || startMs >= block.meta.maxTime) return null
    try {
      block.delete(matchers, startMs, endMs)
      return null
    } catch (thrown) {
      if (damagedFileOf(thrown) === null) return thrown
      this.#deps.damage.discard(block, thrown)
      return null
    }
  }

  /** The first offset whose deletions the blocks may lack. */
  #deletedUntil(shard: number): number {
    return this.#deps.manifests.of(shard).deletedUntil
  }
}

/**
 * The offset in a block's replay hint. Infinity without the hint, and for a foreign block, whose hint refers to another
 * log.
 */
function replayedUntil({ meta }: BlockReader): number {
  const hint = meta.compaction.hints.find((text) => text.startsWith(replayHintPrefix))
  return hint === undefined || isForeign(meta) ? Infinity : Number(hint.slice(replayHintPrefix.length))
}
