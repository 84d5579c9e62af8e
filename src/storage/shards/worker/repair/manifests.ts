// The manifests of a storage worker's shards (../../shared/manifest-file.ts). A change takes effect at once, even on a
// full disk. `save` makes it durable, and must succeed before anything that would hide a loss from the next start, such
// as a head snapshot.
//
// A manifest lists a replica's blocks, its losses (time ranges that may lack samples), its ledger (the deletions that
// it has applied), and the foreign blocks (those with series of all shards) from which it has imported its series.
import type { Loss } from '../../../../../protocols/bus/repair-messages.ts'
import { messageOf } from '../../../../core/base/errors.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { rangeOf } from '../../../../core/base/time/closed-ranges.ts'
import type { Cutoffs } from '../../../../core/model/retention/cutoffs.ts'
import type { Disk } from '../../../../core/ports/disk.ts'
import type { BlockMeta } from '../../../tsdb/block/meta.ts'
import {
  emptyManifest,
  loadManifest,
  writeManifest,
  type LedgerEntry,
  type Manifest,
  type StoredLoss,
} from '../../shared/manifest-file.ts'
import { shardDirectory } from '../../shared/shard-files.ts'
import type { WorkerSetup } from '../../shared/worker-protocol.ts'
import { distinct, withoutImplied } from '../../shared/ledger.ts'
import { removeOlderProgress } from '../../shared/older-manifests.ts'
import { assert } from '../../../../core/base/assert.ts'

export type ManifestsDependencies = Readonly<{
  disk: Disk
  setup: Pick<WorkerSetup, 'dataDirectory' | 'hive'>
  log: Logger
  /** Called with all losses of the worker when they have changed. */
  onLosses: (losses: readonly Loss[]) => void
}>

export class Manifests {
  readonly #deps: ManifestsDependencies
  readonly #manifests = new Map<number, Manifest>()
  readonly #unsaved = new Set<number>()
  /** The keys of intact foreign blocks. A pending import of one is a loss that does not affect reads. */
  #intactForeignKeys: ReadonlySet<string> = new Set()
  /** The losses of all shards. */
  losses: readonly Loss[] = []
  filesDamaged = 0

  constructor(deps: ManifestsDependencies) {
    this.#deps = deps
  }

  open(shard: number): void {
    this.#manifests.set(shard, this.#read(shard))
    this.#publishLosses()
  }

  /** Closes a shard's manifest. The file stays, so that a replica whose removal is interrupted knows what it lacks. */
  close(shard: number): void {
    this.#manifests.delete(shard)
    this.#unsaved.delete(shard)
    this.#publishLosses()
  }

  of(shard: number): Manifest {
    return this.#manifests.get(shard) ?? emptyManifest
  }

  change(shard: number, change: Partial<Manifest>): void {
    if (!this.#manifests.has(shard)) return
    this.#manifests.set(shard, { ...this.of(shard), ...change })
    const { losses, ledger } = this.of(shard)
    assert(
      losses.every(({ ledgerLength }) => ledgerLength <= ledger.length),
      `shard ${shard}: the ledger has shrunk during a loss`,
    )
    this.#unsaved.add(shard)
    if (change.losses !== undefined) this.#publishLosses()
  }

  /** Returns whether all changes are durable. */
  save(shard: number): boolean {
    const { disk, setup, log } = this.#deps
    if (!this.#unsaved.has(shard)) return true
    try {
      writeManifest(disk, shardDirectory(setup.dataDirectory, shard), this.of(shard))
      removeOlderProgress(disk, shardDirectory(setup.dataDirectory, shard))
      this.#unsaved.delete(shard)
      return true
    } catch (thrown) {
      log.error({ shard, err: messageOf(thrown) }, 'cannot write the manifest of a shard: it is tried again')
      return false
    }
  }

  /** Writes the file again if it is damaged or missing. */
  verify(shard: number): void {
    // `#read` returns `emptyManifest` itself for a damaged or missing file
    const isFileLost = this.of(shard) !== emptyManifest && this.#read(shard) === emptyManifest
    if (isFileLost) this.#unsaved.add(shard)
    this.save(shard)
  }

  /** Adds a block to its shard's manifest. Only a hive lists blocks, in order to notice missing ones. */
  list(meta: BlockMeta): void {
    if (meta.shard === null || this.#deps.setup.hive === undefined) return
    const { ulid, compaction } = meta
    const { blocks } = this.of(meta.shard.shard)
    if (blocks.some((block) => block.ulid === ulid)) return
    this.change(meta.shard.shard, {
      blocks: [...blocks, { ulid, source: compaction.sources[0] ?? ulid, ...rangeOf(meta) }],
    })
  }

  /** In a hive: records that retention has removed a shard's samples up to this time. */
  expire(shard: number, untilMs: number): void {
    if (this.#deps.setup.hive !== undefined && untilMs > this.of(shard).expiredMs)
      this.change(shard, { expiredMs: untilMs })
  }

  /** Records the times before which retention rules remove samples. Returns whether they are durable or not needed. */
  saveCutoffs(shard: number, cutoffs: Cutoffs): boolean {
    if (this.#deps.setup.hive === undefined) return true
    if (JSON.stringify(this.of(shard).cutoffs) !== JSON.stringify(cutoffs)) this.change(shard, { cutoffs })
    return this.save(shard)
  }

  /**
   * Must be called before a block is removed on purpose. Its losses stay, because a block that was compacted from it
   * lacks the same samples.
   */
  unlist(ulid: string): void {
    const withoutBlock = ({ block: _, ...loss }: StoredLoss): StoredLoss => loss
    for (const [shard, { blocks, losses }] of this.#manifests) {
      if (blocks.some((block) => block.ulid === ulid))
        this.change(shard, { blocks: blocks.filter((block) => block.ulid !== ulid) })
      if (losses.some(({ block }) => block === ulid))
        this.change(shard, { losses: losses.map((loss) => (loss.block === ulid ? withoutBlock(loss) : loss)) })
      this.save(shard)
    }
  }

  /** Returns false if the loss is known, or is that of a foreign block that has been imported. */
  addLoss(shard: number, loss: Omit<StoredLoss, 'ledgerLength' | 'deletions'>): boolean {
    const { losses, imported, ledger } = this.of(shard)
    if (imported.includes(loss.id) || losses.some(({ id }) => id === loss.id)) return false
    this.change(shard, { losses: [...losses, { ...loss, ledgerLength: ledger.length, deletions: [] }] })
    return true
  }

  /** Lists the block of a pending import as imported. */
  addImported(shard: number, key: string): void {
    const { losses, imported, importedBlocks = [] } = this.of(shard)
    const added = losses
      .filter(({ id }) => id === key)
      .map(({ startMs, endMs, arrivedMs }) => ({ key, startMs, endMs, arrivedMs }))
    this.change(shard, { imported: [...imported, key], importedBlocks: [...importedBlocks, ...added] })
  }

  removeLoss(shard: number, id: string): void {
    this.change(shard, { losses: this.of(shard).losses.filter((loss) => loss.id !== id) })
  }

  addDeletion(shard: number, added: LedgerEntry): void {
    const { ledger, losses } = this.of(shard)
    // Redundant entries are only dropped while there are no losses, because losses refer to positions in the ledger
    const remaining = losses.length > 0 ? ledger : withoutImplied(ledger, added)
    this.change(shard, { ledger: [...remaining, added] })
  }

  /** Stops announcing these imports to replicas that may have missed them. They remain listed as imported. */
  stopAnnouncingImports(shard: number, keys: ReadonlySet<string>): void {
    const { importedBlocks = [] } = this.of(shard)
    const remaining = importedBlocks.filter(({ key }) => !keys.has(key))
    if (remaining.length < importedBlocks.length) this.change(shard, { importedBlocks: remaining })
  }

  /** Forgets foreign blocks that no node has any more. */
  forgetImports(shard: number, keys: readonly string[]): void {
    const { imported, ledger } = this.of(shard)
    const isKept = (key: string): boolean => !keys.includes(key)
    const isUnaffected = imported.every(isKept) && ledger.every(({ imports = [] }) => imports.every(isKept))
    if (isUnaffected) return

    const narrowed = ledger.map(({ imports = [], ...deletion }) => ({ ...deletion, imports: imports.filter(isKept) }))
    this.change(shard, { imported: imported.filter(isKept), ledger: narrowed })
  }

  /** The deletions of some shards, each once. @param shards has a 1 for each wanted shard; null: all. */
  ledger(shards: Uint8Array | null = null): LedgerEntry[] {
    const selected = [...this.#manifests].filter(([shard]) => shards === null || shards[shard] === 1)
    return distinct(selected.flatMap(([, { ledger }]) => ledger))
  }

  /** Sets the keys of the intact foreign blocks that this worker reads. */
  setIntactForeignBlocks(keys: ReadonlySet<string>): void {
    this.#intactForeignKeys = keys
    this.#publishLosses()
  }

  #publishLosses(): void {
    const hadLosses = this.losses.length > 0
    this.losses = [...this.#manifests].flatMap(([shard, { losses }]) =>
      losses.map(({ deletions: _, ledgerLength: __, ...loss }) => ({
        ...loss,
        shard,
        isCovered: this.#intactForeignKeys.has(loss.id),
      })),
    )
    if (hadLosses || this.losses.length > 0) this.#deps.onLosses(this.losses)
  }

  #read(shard: number): Manifest {
    const { disk, setup, log } = this.#deps
    return loadManifest(disk, shardDirectory(setup.dataDirectory, shard), (path, problem) => {
      this.filesDamaged++
      this.#unsaved.add(shard)
      log.error({ shard, path, problem }, 'the manifest of a shard is damaged, and is written again')
    })
  }
}
