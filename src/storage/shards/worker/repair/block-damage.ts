// Turns damaged and missing blocks into losses (docs/internals/repair.md). A damaged block stays in use without its
// unreadable series until its loss ends. If it were set aside at once, and no other replica had its samples, one
// flipped bit would cost days of all series.
//
// In a hive, each replica imports its series from a foreign block, and the pending import counts as a loss. This file
// also applies the deletions that came after a foreign block's arrival.
//
// An import key identifies a foreign block in the manifests. To set a block aside is to stop serving it, and to keep
// its files under another name.
import type { ForeignBlock, ImportedBlock, Loss, TimeSpan } from '../../../../../protocols/bus/repair-messages.ts'
import { messageOf, PromhiveError } from '../../../../core/base/errors.ts'
import { largest, smallest } from '../../../../core/base/extremes.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { rangeOf } from '../../../../core/base/time/closed-ranges.ts'
import type { Disk } from '../../../../core/ports/disk.ts'
import { damagedFileOf } from '../../../tsdb/block/corrupt.ts'
import { linkForeignCopy } from '../../../tsdb/block/foreign.ts'
import { readMeta, type BlockMeta } from '../../../tsdb/block/meta.ts'
import type { BlockReader } from '../../../tsdb/block/reader.ts'
import type { Tombstones } from '../../../tsdb/block/tombstones.ts'
import { derivedUlid, ulidTimeMs } from '../../../tsdb/block/ulid.ts'
import { overlaps } from '../../shared/losses.ts'
import type { ListedBlock } from '../../shared/manifest-file.ts'
import { foreignBlocksWorker, type WorkerSetup } from '../../shared/worker-protocol.ts'
import { importKey, isForeign, shardOf } from '../block-owners.ts'
import type { WorkerBlocks } from '../blocks.ts'
import type { Manifests } from './manifests.ts'
import type { Shard } from '../shard.ts'
import type { BatchDeletion } from '../../../../../protocols/bus/batch-parts.ts'
import { deletionsFor, precedes } from '../../shared/ledger.ts'
import { integer, object, text } from '../../../../core/base/shape.ts'
import type { Clock } from '../../../../core/ports/clock.ts'
import { readState, writeState } from '../../../../core/ports/state-file.ts'

export type BlockDamageDependencies = Readonly<{
  disk: Disk
  clock: Pick<Clock, 'nowMs'>
  setup: Pick<WorkerSetup, 'dataDirectory' | 'hive' | 'worker'>
  log: Logger
  shards: ReadonlyMap<number, Shard>
  blocks: WorkerBlocks
  manifests: Manifests
}>

const arrivalFormat = { shape: object({ hive: text, arrivedMs: integer }) }
/** In place of a block's shard: the block is foreign, or its shard is unknown. */
const anyShard = null

export class BlockDamage {
  readonly #deps: BlockDamageDependencies
  /** How often an open block was found damaged. */
  found = 0
  /** For each foreign block, the deletions that `deleteInForeign` has applied, as JSON. */
  readonly #appliedDeletions = new WeakMap<BlockReader, Set<string>>()
  readonly #arrivalMsCache = new WeakMap<BlockMeta, number>()
  /** For each foreign block that has arrived since the start: the tombstones that it came with. */
  readonly #tombstonesAtArrival = new WeakMap<BlockReader, Tombstones>()

  constructor(deps: BlockDamageDependencies) {
    this.#deps = deps
  }

  /**
   * Notes the damage that an error shows. Returns whether it concerns an open block, which from now on skips what it
   * cannot read.
   */
  note(thrown: unknown): boolean {
    const { blocks, log } = this.#deps
    const file = damagedFileOf(thrown)
    // The path may be that of a hard link in another directory.
    const block = blocks.all().find(({ meta }) => file?.includes(`/${meta.ulid}/`))
    if (block === undefined) return false
    if (block.isDamaged) return true
    const isNotFound = thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND'
    if (isNotFound && !this.#lacksFile(block, file!)) return false

    block.isDamaged = true
    this.found++
    log.error(
      { file, err: messageOf(thrown) },
      'a file of a block is damaged: reads use another replica, or get a warning',
    )
    const { meta } = block
    this.#addLoss(isForeign(meta) ? anyShard : shardOf(meta), meta.ulid, rangeOf(meta), messageOf(thrown))
    this.#saveManifests()
    return true
  }

  /**
   * Whether a file that was not found is really missing from the block. Making a hard link fails with the same error if
   * the target directory is gone, or if another worker has just replaced a foreign block.
   */
  #lacksFile(block: BlockReader, file: string): boolean {
    const { disk, blocks } = this.#deps
    const { ulid } = block.meta
    const isReplacedByOtherWorker = blocks.get(ulid) !== block && !disk.exists(block.path)
    if (isReplacedByOtherWorker) return false

    const pathInBlock = file.slice(file.lastIndexOf(ulid) + ulid.length)
    return !disk.exists(block.path + pathInBlock)
  }

  /** Sets a block aside in which a deletion has failed, because other queries might still find the deleted samples. */
  discard(block: BlockReader, thrown: unknown): void {
    this.note(thrown)
    this.#deps.blocks.setAside(block.meta.ulid)
  }

  /** Compares the blocks with the manifests. To be called after each reload. */
  reconcile(): void {
    const { setup, shards, blocks, manifests } = this.#deps
    this.#noteMissingBlocks()

    // Blocks that could not be opened
    for (const [ulid, { meta, why }] of blocks.broken) {
      if (meta !== null) this.#addLoss(meta.shard?.shard ?? anyShard, ulid, rangeOf(meta), why)
      else this.#addLoss(anyShard, ulid, this.#guessSpan(ulid), why)
    }

    // Blocks with a known loss
    for (const { shard, id, block } of manifests.losses) {
      if (block === undefined) continue
      if (setup.hive === undefined && !this.#mayBeReadHere(block)) manifests.removeLoss(shard, id)
      else this.#treatAsDamaged(shard, block)
    }

    if (setup.hive !== undefined) for (const shard of shards.keys()) this.expectImports(shard, this.foreignBlocks())
    this.deleteInForeign(manifests.ledger())
    this.#saveManifests()
  }

  /** Records a loss for each block that a manifest lists, but that is neither open nor compacted into another. */
  #noteMissingBlocks(): void {
    const { log, shards, blocks, manifests } = this.#deps
    for (const shard of shards.keys()) {
      for (const listed of manifests.of(shard).blocks) {
        const { ulid, startMs, endMs } = listed
        if (blocks.get(ulid) !== undefined) continue
        if (this.#wasCompacted(shard, listed)) {
          manifests.unlist(ulid)
          continue
        }

        const cause = blocks.broken.get(ulid)?.why ?? `block ${ulid} is missing or unreadable`
        const isNewLoss = this.#addLoss(shard, ulid, { startMs, endMs }, cause)
        if (isNewLoss)
          log.error({ shard, block: ulid }, 'a replica lacks a block: reads use another replica, or get a warning')
      }
    }
  }

  /**
   * Outside a hive, whether a block's loss still concerns this worker. It does not if the operator has removed the
   * block, and so accepted the loss. Nor does it if an unreadable meta.json has been restored and names a shard of
   * another worker, because no scrub of this worker would ever end that loss.
   */
  #mayBeReadHere(ulid: string): boolean {
    const { disk, setup, shards } = this.#deps
    const path = `${setup.dataDirectory}/${ulid}`
    try {
      const meta = readMeta(disk, path)
      return isForeign(meta) || shards.has(shardOf(meta))
    } catch {
      return disk.exists(path)
    }
  }

  /**
   * In a hive, applies each deletion to the foreign blocks that arrived before it. Callers pass the same deletions
   * again and again, which also retries a failed write.
   */
  deleteInForeign(deletions: readonly BatchDeletion[]): void {
    const { blocks, setup, log } = this.#deps
    if (setup.hive === undefined) return

    for (const block of blocks.all().filter(({ meta }) => isForeign(meta))) {
      const foreign = { key: importKey(block.meta), arrivedMs: this.#findOrRecordArrivalMs(block.meta) }
      const applied = this.#appliedDeletions.get(block) ?? new Set()
      for (const deletion of deletions) {
        if (!precedes(foreign, deletion) || !blocks.isOpen(block)) continue
        const deletionKey = JSON.stringify([deletion.matchers, deletion.startMs, deletion.endMs])
        try {
          if (!applied.has(deletionKey)) this.#delete(block, deletion)
          applied.add(deletionKey)
          this.#appliedDeletions.set(block, applied)
        } catch (thrown) {
          if (damagedFileOf(thrown) !== null) this.discard(block, thrown)
          else
            log.debug({ block: block.meta.ulid, err: messageOf(thrown) }, 'cannot write tombstones of a foreign block')
        }
      }
    }
  }

  /** Applies deletions to the blocks with these import keys. Throws if the tombstones cannot be written. */
  deleteInBlocks(keys: ReadonlySet<string>, deletions: readonly BatchDeletion[]): void {
    for (const block of this.#deps.blocks.all().filter(({ meta }) => keys.has(importKey(meta)))) {
      try {
        for (const deletion of deletions) this.#delete(block, deletion)
      } catch (thrown) {
        if (damagedFileOf(thrown) === null) throw thrown
        this.discard(block, thrown)
      }
    }
  }

  /**
   * When this node first saw a foreign block. The time is stored in the block's directory, so that it lasts as long as
   * this copy.
   */
  #findOrRecordArrivalMs(meta: BlockMeta): number {
    const { disk, setup, blocks, log } = this.#deps
    if (this.#arrivalMsCache.has(meta)) return this.#arrivalMsCache.get(meta)!

    const path = `${setup.dataDirectory}/${meta.ulid}/arrival.json`
    const hive = setup.hive ?? ''
    const stored = readState(disk, path, arrivalFormat).value
    // A damaged file does not count, nor does a time from another hive
    const isStored = stored?.hive === hive
    const arrivedMs = isStored ? stored.arrivedMs : this.#newArrivalMs()

    try {
      if (!isStored && setup.worker === foreignBlocksWorker) writeState(disk, path, arrivalFormat, { hive, arrivedMs })
    } catch (thrown) {
      log.warn(
        { path, err: messageOf(thrown) },
        'cannot note the arrival of a foreign block: it counts as new after a restart',
      )
    }
    this.#arrivalMsCache.set(meta, arrivedMs)
    const block = blocks.get(meta.ulid)
    if (!isStored && block !== undefined) this.#tombstonesAtArrival.set(block, block.tombstones)
    return arrivedMs
  }

  /** The present time, or a later one if the clock has been set back: no known deletion may affect a new arrival. */
  #newArrivalMs(): number {
    const { clock, manifests } = this.#deps
    const deletionTimes = manifests.ledger().flatMap(({ arrivedBeforeMs }) => arrivedBeforeMs ?? [])
    return Math.max(largest(deletionTimes), Math.floor(clock.nowMs()))
  }

  /**
   * Links a foreign block under a new name, and returns that name; null if the block is not open here. The link gets
   * the tombstones with which the block arrived. The block may have got more since, from deletions that were meant for
   * an earlier copy with the same import key.
   */
  linkAsNew(ulid: string): string | null {
    const { disk, setup, blocks } = this.#deps
    const block = blocks.get(ulid)
    if (block === undefined) return null

    const name = derivedUlid(ulid, `arrived ${this.#findOrRecordArrivalMs(block.meta)}`)
    const tombstones = this.#tombstonesAtArrival.get(block) ?? block.tombstones
    linkForeignCopy(disk, setup.dataDirectory, { from: ulid, to: name, tombstones })
    return name
  }

  /**
   * Finds foreign blocks whose files were copied over the open original after a deletion, and links them under new
   * names, so that they are imported again. The replicas have already imported the originals, so the copies would
   * otherwise be removed without their samples being read.
   */
  linkOverwrittenAsNew(): void {
    const { disk, clock, setup, blocks, log } = this.#deps
    for (const block of blocks.foreign()) {
      const { ulid } = block.meta
      try {
        const tombstones = block.overwrittenTombstones()
        if (tombstones === null) continue

        const name = derivedUlid(ulid, `overwritten ${clock.nowMs()}`)
        linkForeignCopy(disk, setup.dataDirectory, { from: ulid, to: name, tombstones })
        // Restores the tombstones of the original, so that this copy is linked only once
        block.addTombstones(tombstones)
        log.info({ block: ulid, as: name }, 'A block that was imported before is imported again')
        blocks.reload()
      } catch (thrown) {
        log.debug({ block: ulid, err: messageOf(thrown) }, 'cannot link a foreign block that may still be being copied')
      }
    }
  }

  /** Only the worker that manages a block writes its tombstones. The others hide the samples in memory. */
  #delete(block: BlockReader, { matchers, startMs, endMs }: BatchDeletion): void {
    if (this.#deps.blocks.get(block.meta.ulid) === block) block.delete(matchers, startMs, endMs)
    else block.hide(matchers, startMs, endMs)
  }

  /** The foreign blocks that this worker reads, and those that it cannot open. */
  foreignBlocks(): ForeignBlock[] {
    const { blocks } = this.#deps
    const open = blocks.all().map(({ meta, isDamaged }) => ({ meta, isDamaged }))
    const broken = [...blocks.broken.values()].flatMap(({ meta }) => (meta === null ? [] : [{ meta, isDamaged: true }]))
    return [...open, ...broken]
      .filter(({ meta }) => isForeign(meta))
      .map(({ meta, isDamaged }) => ({
        ...rangeOf(meta),
        key: importKey(meta),
        ulid: meta.ulid,
        bytes: blocks.get(meta.ulid)?.sizeBytes ?? 0,
        isDamaged,
        arrivedMs: this.#findOrRecordArrivalMs(meta),
        isNew: this.#hasArrivedSinceStart(meta.ulid),
      }))
  }

  #hasArrivedSinceStart(ulid: string): boolean {
    const block = this.#deps.blocks.get(ulid)
    return block !== undefined && this.#tombstonesAtArrival.has(block)
  }

  /** Notes that a replica must import its series from these blocks, unless it has done so. */
  expectImports(shard: number, foreign: readonly (ImportedBlock & Readonly<{ ulid?: string }>)[]): void {
    const { manifests } = this.#deps
    for (const { key, ulid = key, startMs, endMs, arrivedMs } of foreign)
      manifests.addLoss(shard, {
        id: key,
        startMs,
        endMs,
        arrivedMs,
        isImport: true,
        cause: `block ${ulid} has yet to be imported`,
      })
  }

  /** Whether the block's shard has yet to import samples of the block's time. */
  expectsImportInto(meta: BlockMeta): boolean {
    return this.#deps.manifests.losses.some(
      (loss) => loss.isImport === true && loss.shard === meta.shard?.shard && overlaps(loss, rangeOf(meta)),
    )
  }

  /**
   * Called when a damaged block has passed a scrub, because its files were restored or have now been copied completely.
   */
  heal({ meta: { ulid } }: BlockReader): void {
    const { blocks, manifests, log } = this.#deps
    blocks.reopen(ulid)
    const block = blocks.all().find(({ meta }) => meta.ulid === ulid)
    if (block === undefined) return
    block.isDamaged = false
    for (const loss of manifests.losses) if (loss.block === ulid) manifests.removeLoss(loss.shard, loss.id)
    this.#saveManifests()
    log.info({ block: ulid }, 'a block that was damaged is intact again')
  }

  /** Ends a loss that is repaired, accepted or beyond the retention, and sets its block aside. */
  end({ shard, id, block, isImport }: Loss): void {
    const { blocks, manifests } = this.#deps
    if (block !== undefined) blocks.setAside(block)
    if (isImport === true) manifests.addImported(shard, id)
    manifests.removeLoss(shard, id)
    manifests.save(shard)
  }

  /**
   * Records the loss of a block's samples, and returns whether it is new.
   * @param shard `anyShard` if the block may have series of all shards. In a hive, nothing is recorded then,
   * because the shards' pending imports already stand for the loss.
   */
  #addLoss(shard: number | null, ulid: string, span: TimeSpan, cause: string): boolean {
    const { setup, shards, manifests } = this.#deps
    if (shard === anyShard && setup.hive !== undefined) return false

    const affectedShards = shard === anyShard ? [...shards.keys()] : [shard]
    let isNew = false
    for (const id of affectedShards) {
      const isAdded = manifests.addLoss(id, { ...span, id: ulid, block: ulid, cause })
      if (isAdded) isNew = true
    }
    return isNew
  }

  /**
   * For a block with a recorded loss that has just been opened: marks it as damaged until a scrub finds it intact, and
   * applies the deletions that it may have missed. The ledger lists all deletions of the shard.
   */
  #treatAsDamaged(shard: number, ulid: string): void {
    const { blocks, manifests } = this.#deps
    const block = blocks.all().find(({ meta }) => meta.ulid === ulid)
    if (block === undefined || block.isDamaged) return
    block.isDamaged = true
    try {
      const { losses, ledger } = manifests.of(shard)
      const missedDeletions = losses.filter((loss) => loss.block === ulid).flatMap((loss) => deletionsFor(loss, ledger))
      for (const deletion of missedDeletions) this.#delete(block, deletion)
    } catch (thrown) {
      this.discard(block, thrown)
    }
  }

  /**
   * Whether an open block has replaced the listed one. The manifest misses a compaction if the disk was full, or if an
   * older release has used the directory since.
   */
  #wasCompacted(shard: number, { source, startMs, endMs }: ListedBlock): boolean {
    return this.#deps.blocks
      .of(shard)
      .some(({ meta }) => meta.minTime <= startMs && meta.maxTime > endMs && meta.compaction.sources.includes(source))
  }

  /**
   * Without its meta.json, all that is known of a block is that it ends before the time in its name, and normally
   * before the heads.
   */
  #guessSpan(ulid: string): TimeSpan {
    const headsFromMs = smallest(this.#deps.shards.values().map(({ minTime }) => minTime))
    return { startMs: -Infinity, endMs: Math.min(ulidTimeMs(ulid), headsFromMs) - 1 }
  }

  /**
   * Saves the manifests. First marks the pending imports whose foreign block is intact here as covered, because queries
   * can still read their samples from that block.
   */
  #saveManifests(): void {
    const { shards, blocks, manifests } = this.#deps
    const intactForeignBlocks = blocks.all().filter(({ meta, isDamaged }) => isForeign(meta) && !isDamaged)
    manifests.setIntactForeignBlocks(new Set(intactForeignBlocks.map(({ meta }) => importKey(meta))))
    for (const shard of shards.keys()) manifests.save(shard)
  }
}
