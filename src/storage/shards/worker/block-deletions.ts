// Applies the deletions in a shard's log to its blocks, as tombstones. If a crash comes first, the replay of the log
// writes them. A block must not get the same deletion twice, because that would also hide samples appended after it. So
// the manifest stores `deletedUntil`, the first offset whose deletions the blocks may lack.
//
//   record n applied ─▶ tombstones of every block of the shard, durable ─▶ no pending cut of earlier records ─▶ deletedUntil: n + 1
//
// `deletedUntil` must wait for pending cuts. Otherwise a replay could cut a block with samples that record n deletes,
// and then skip the deletion. Blocks cut since startup do not depend on `deletedUntil`, because the offset of their
// last record is known. It must not wait for windows that were still open at n, because their blocks may have samples
// that were appended after n.
//
// A replay may cut a block that the first run did not, before it reaches deletions that count as done. Such a block
// stores the offset of its last record in a hint of its meta.json, so that it still gets those deletions after another
// crash.
//
// In a hive, the foreign blocks (those with series of all shards) get their deletions from the ledger instead: the
// manifest's list of all applied deletions (../shared/ledger.ts). The manifest is a file of each shard. To cut is to
// write head samples as a block, and a window is the time range of such a block.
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

/**
 * The deletions of one record. `isNew`: blocks from before startup may lack them. `isWritten`: their tombstones are
 * durable.
 */
type Waiting = Readonly<{ offset: number; deletions: readonly BatchDeletion[]; closedMs: number; isNew: boolean }> & {
  isWritten: boolean
}

const replayHint = 'replayed-until-'

export class BlockDeletions {
  readonly #deps: BlockDeletionsDependencies
  /** Offset of the last record in blocks that were cut since the start. */
  readonly #cutAt = new WeakMap<BlockReader, number>()
  /** By shard: the deletions that `deletedUntil` does not cover yet, in order. They are already hidden from queries. */
  readonly #waiting = new Map<number, Waiting[]>()

  constructor(deps: BlockDeletionsDependencies) {
    this.#deps = deps
  }

  /** Notes that a newly cut block reflects all records up to `offset`. */
  wasCut(block: BlockReader, offset: number): void {
    this.#cutAt.set(block, offset)
  }

  /**
   * Adds the deletions of a record to the blocks that lack them. Tombstones that cannot be written are tried again by
   * `retry`.
   * @param closedMs later records have no in-order samples before this time.
   */
  apply(shard: number, offset: number, deletions: readonly BatchDeletion[], closedMs: number): void {
    const waiting = this.#waiting.get(shard) ?? []
    assert(
      offset > (waiting.at(-1)?.offset ?? -1),
      `shard ${shard}: the deletions of record ${offset} are out of order`,
    )
    const isNew = offset >= this.#offset(shard)
    waiting.push({ offset, deletions, closedMs, isNew, isWritten: false })
    this.#waiting.set(shard, waiting)
    if (isNew) this.#record(shard, offset, deletions)
    this.retry(shard)
  }

  /** Adds deletions to the ledger, and hides their samples in foreign blocks. */
  #record(shard: number, offset: number, given: readonly BatchDeletion[]): void {
    const { clock, isInHive, manifests, blocks, damage, passOn } = this.#deps
    // A deletion affects the foreign blocks that arrived before its `arrivedBeforeMs`. That time is limited to the
    // present, because it may be missing, and a writer's clock may be ahead
    const latestMs = Math.floor(clock.nowMs()) + 1
    const deletions = given.map((one) => ({
      ...one,
      arrivedBeforeMs: Math.min(one.arrivedBeforeMs ?? Infinity, latestMs),
    }))
    for (const deletion of deletions) manifests.addDeletion(shard, { ...deletion, offset })
    if (!isInHive) return blocks.hide(deletions)
    damage.deleteInForeign(deletions)
    passOn(deletions)
  }

  /** Whether a replay at this offset has yet to reach deletions that count as done. */
  areAhead(shard: number, applied: number): boolean {
    return this.#offset(shard) > applied + 1
  }

  /** The deletions that an earlier run has applied after an offset, without those that are already marked as lost. */
  after(shard: number, applied: number): LedgerEntry[] {
    return this.#deps.manifests.of(shard).ledger.filter(({ offset }) => offset > applied && offset < Infinity)
  }

  /** The hints of a block that reflects all records up to `applied`. */
  hintsFor(shard: number, applied: number): string[] {
    return this.areAhead(shard, applied) ? [`${replayHint}${applied}`] : []
  }

  /** Whether the tombstones of all deletions are durable. */
  get areWritten(): boolean {
    return [...this.#waiting.values()].every((waiting) => waiting.every(({ isWritten }) => isWritten))
  }

  /** Writes outstanding tombstones and updates the manifest. Returns true if nothing is left to do. */
  retry(shard: number): boolean {
    const waiting = this.#waiting.get(shard)
    if (waiting === undefined) return true
    try {
      // every deletion is tried, because it hides its samples in memory even if the disk fails
      let failure: unknown = null
      for (const one of waiting) if (!one.isWritten) failure = this.#write(shard, one) ?? failure
      if (failure !== null) throw failure
      // The number of entries that no pending cut holds up
      const finished = waiting.findLastIndex(({ closedMs }) => !this.#deps.hasCutsAhead(shard, closedMs)) + 1
      const newest = waiting[finished - 1]
      if (newest?.isNew === true) this.#deps.manifests.change(shard, { deletedUntil: newest.offset + 1 })
      if (!this.#deps.manifests.save(shard)) return false
      waiting.splice(0, finished)
      if (waiting.length > 0) return false
    } catch (thrown) {
      this.#deps.log.error(
        { shard, deletions: waiting.length, err: messageOf(thrown) },
        'cannot write tombstones of blocks: it is tried again in a minute',
      )
      return false
    }
    this.#waiting.delete(shard)
    return true
  }

  /**
   * Called when the log has lost its tail. New records reuse the offsets after `last`, but must count as newer than all
   * blocks.
   */
  regress(shard: number, last: number): void {
    for (const block of this.#deps.blocks.of(shard))
      if ((this.#cutAt.get(block) ?? last) > last) this.#cutAt.set(block, last)
    this.#waiting.delete(shard)
    if (this.#offset(shard) > last + 1) this.#deps.manifests.change(shard, { deletedUntil: last + 1 })
    this.lose(shard, last, Infinity)
  }

  /**
   * Marks the ledger's entries between two offsets as lost, by the offset Infinity. The head lacks these deletions, so
   * the shard must not skip them if they are repeated.
   */
  lose(shard: number, after: number, before: number): void {
    const { manifests } = this.#deps
    const { ledger } = manifests.of(shard)
    const isLost = ({ offset }: LedgerEntry): boolean => offset > after && offset < before
    if (ledger.some(isLost))
      manifests.change(shard, { ledger: ledger.map((one) => (isLost(one) ? { ...one, offset: Infinity } : one)) })
    manifests.save(shard)
  }

  forget(shard: number): void {
    this.#waiting.delete(shard)
  }

  /** Returns the last error, or null if all tombstones are durable. */
  #write(shard: number, one: Waiting): unknown {
    let failure: unknown = null
    for (const block of new Set([...this.#deps.blocks.of(shard), ...this.#deps.blocks.foreign()])) {
      const cutAt = this.#cutAt.get(block)
      const isLacking = cutAt === undefined ? one.isNew || replayedUntil(block) < one.offset : cutAt < one.offset
      if (!isLacking || (this.#deps.isInHive && isForeign(block.meta))) continue
      for (const deletion of one.deletions) failure = this.#delete(block, deletion) ?? failure
    }
    one.isWritten = failure === null
    return failure
  }

  /** Returns the error if a retry may succeed, else null. A block that is too damaged for tombstones is set aside. */
  #delete(block: BlockReader, { matchers, startMs, endMs }: BatchDeletion): unknown {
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
  #offset(shard: number): number {
    return this.#deps.manifests.of(shard).deletedUntil
  }
}

/**
 * The offset in a block's replay hint. Infinity without the hint, and for a foreign block, whose hint refers to another
 * log.
 */
function replayedUntil({ meta }: BlockReader): number {
  const hint = meta.compaction.hints.find((one) => one.startsWith(replayHint))
  return hint === undefined || isForeign(meta) ? Infinity : Number(hint.slice(replayHint.length))
}
