// The open blocks of one storage worker: those that its shards have cut, and foreign ones that other programs left in
// the data directory. `reload` detects blocks that were added or removed. head-cuts.ts creates blocks, and
// block-compaction.ts merges them.
//
// All workers read a foreign block, but only `foreignBlocksWorker` manages it: changes or removes its files. Reads
// filter foreign and wide blocks by series hash.
//
// In a hive, each shard imports its series from a foreign block, and then stops reading that block. A damaged block is
// open, but reads skip parts of it; a broken one could not be opened.
import type { Logger } from '../../../core/base/logger.ts'
import { cacheBytes, memoryBudget } from '../../../core/base/memory/memory-budget.ts'
import type { Borrower } from '../../../core/base/query-memory/cache-loan.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { stepsWhile, type Steps } from '../../../core/base/steps.ts'
import { utf8Text } from '../../../core/base/bytes.ts'
import { rangeOf } from '../../../core/base/time/closed-ranges.ts'
import { selectorsOrAll } from '../../../core/model/matcher.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { canLink, deleteBlock, setAsideBlock, visitBlocks } from '../../tsdb/block/directory.ts'
import { namesInBlocks, valuesInBlocks } from '../../tsdb/block/label-lists.ts'
import {
  encodeMeta,
  isDense,
  isOfOtherStorage,
  isOfStaleSeries,
  readMeta,
  repairHint,
  type BlockMeta,
} from '../../tsdb/block/meta.ts'
import { PageCache } from '../../tsdb/block/pages.ts'
import { BlockReader } from '../../tsdb/block/reader.ts'
import { needsIndexRepair, repairIndexVersion } from '../../tsdb/block/repair.ts'
import type { ReadViews } from '../../tsdb/head/read-view.ts'
import type { SeriesPart } from '../../tsdb/query/merged-source.ts'
import type { CopiedFile } from '../../../../protocols/bus/peer-message.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import { byRank, byStart, cutUntil, importKey, isForeign, isWide, shardOf } from './block-owners.ts'
import { BlockArrivals } from './block-arrivals.ts'
import type { BlockMetrics } from './block-metrics.ts'
import { ExpiredSamples } from './expired-samples.ts'
import { filteredPart, ForeignBlocks, hashFilterOf, type BlockPart, type HashFilter } from './foreign-blocks.ts'
import { foreignBlocksWorker, type WorkerSetup } from '../shared/worker-protocol.ts'
import type { Shard } from './shard.ts'
import { linkBlocks } from '../shared/shard-files.ts'
import type { SeriesSet } from '../../../core/model/samples.ts'
import type { Manifests } from './repair/manifests.ts'
import { overlaps } from '../shared/losses.ts'

const pageCacheBytes = 64 << 20

type Selectors = readonly (readonly CompiledMatcher[])[]
/** Has a 1 at the index of each shard that is read. Null means all shards. */
type ShardMask = Uint8Array | null

const includesShard = (mask: ShardMask, shard: number): boolean => mask === null || mask[shard] === 1

export type WorkerBlocksDependencies = Readonly<{
  disk: Disk
  /** The running reads, which must be notified before a block is closed. */
  views: ReadViews
  setup: Pick<WorkerSetup, 'dataDirectory' | 'shardsTotal' | 'worker' | 'memory' | 'workers' | 'hive' | 'ruleDelay'>
  log: Logger
  metrics: BlockMetrics
  shards: ReadonlyMap<number, Shard>
  /** Called when a block was added or removed. */
  onChange: () => void
  onReload: () => void
  manifests: Manifests
  /** The temporary blocks of records that arrived while NATS was down. Lists of labels and series include them. */
  hinted?: Readonly<{ blocks(): readonly BlockReader[] }>
}>

export class WorkerBlocks {
  readonly #disk: Disk
  readonly #views: ReadViews
  readonly #setup: WorkerBlocksDependencies['setup']
  readonly #log: Logger
  readonly #metrics: BlockMetrics
  readonly #shards: ReadonlyMap<number, Shard>
  readonly #onChange: () => void
  readonly #onReload: () => void
  readonly #manifests: Manifests
  readonly #hinted: WorkerBlocksDependencies['hinted']
  readonly #cache: PageCache
  /** Lets the page cache borrow memory beyond its own share. */
  readonly borrower: Borrower
  /** The blocks that this worker manages, by ULID. */
  readonly #blocks = new Map<string, BlockReader>()
  /** The foreign blocks that another worker manages. */
  readonly #foreign: ForeignBlocks
  /** Increases whenever the result of `parts` changes: when blocks change, or what retention rules hide in them. */
  revision = 0
  /** Cached for `parts`; null after a change. */
  #parts: readonly BlockPart[] | null = null
  /** Blocks that could not be opened, with the error and, if that is readable, their meta.json. */
  readonly broken = new Map<string, Readonly<{ why: string; meta: BlockMeta | null }>>()
  /** Tracks the imported or restored blocks, which retention rules leave alone for a delay. */
  readonly arrivals: BlockArrivals
  /** Hides the samples that retention rules no longer keep, until their blocks are rewritten. */
  readonly expired = new ExpiredSamples({
    onChange: () => this.#noteChange(),
    // Null for a block that another worker manages
    isWaiting: ({ meta }) => (this.#blocks.has(meta.ulid) ? this.arrivals.isWaiting(meta) : null),
  })

  constructor({
    disk,
    views,
    setup,
    log,
    metrics,
    shards,
    onChange,
    onReload,
    manifests,
    hinted,
  }: WorkerBlocksDependencies) {
    this.#disk = disk
    this.#views = views
    this.#setup = setup
    this.#log = log
    this.#metrics = metrics
    this.#shards = shards
    this.#onChange = onChange
    this.#onReload = onReload
    this.#manifests = manifests
    this.#hinted = hinted
    this.arrivals = new BlockArrivals({ setup, shards, manifests, onChange: () => this.#noteChange() })

    const { memory = memoryBudget(Infinity), workers = 1 } = setup
    const ownBytes = cacheBytes(memory, 'blockPages', pageCacheBytes * workers) / workers
    this.#cache = new PageCache(ownBytes)
    this.borrower = { cache: this.#cache, ownBytes, wantedBytes: pageCacheBytes }

    this.#foreign = new ForeignBlocks({
      disk,
      cache: this.#cache,
      directory: setup.dataDirectory,
      log,
      beforeClosing: () => views.beforeRemoval(),
    })
  }

  close(): void {
    this.#views.beforeRemoval()
    for (const block of this.#blocks.values()) block.close()
    this.#blocks.clear()
    this.#foreign.close()
    this.#noteChange()
  }

  /** To be called now and then: frees the cached summaries of chunks that no query has used lately. */
  trim(): void {
    this.#cache.summaries.trim()
  }

  clearCache(): void {
    this.#cache.clear()
  }

  /** Opens a block that shares the cache, but is not part of the storage. The caller closes it. */
  openTemporary(path: string): BlockReader {
    return BlockReader.open(this.#disk, this.#cache, path)
  }

  get(ulid: string): BlockReader | undefined {
    return this.#blocks.get(ulid)
  }

  isOpen(block: BlockReader): boolean {
    return this.#blocks.get(block.meta.ulid) === block || this.#foreign.blocks().some((other) => other === block)
  }

  /** Runs steps that rewrite blocks. Cancels them, and returns null, if one is closed or gets tombstones or damage. */
  whileUnchanged<T>(blocks: readonly BlockReader[], steps: Steps<T>): Steps<Readonly<{ value: T }> | null> {
    const before = blocks.map((block) => ({ block, tombstones: block.tombstones, isDamaged: block.isDamaged }))
    return stepsWhile(steps, () =>
      before.every(
        ({ block, tombstones, isDamaged }) =>
          this.get(block.meta.ulid) === block && block.tombstones === tombstones && block.isDamaged === isDamaged,
      ),
    )
  }

  /** The blocks that a shard has cut. Foreign blocks count as those of shard 0, here and wherever `shardOf` is used. */
  *of(shard: number): Generator<BlockReader> {
    for (const block of this.#blocks.values()) if (shardOf(block.meta) === shard) yield block
  }

  /** The foreign blocks, if this worker manages them. */
  foreign(): BlockReader[] {
    return [...this.#blocks.values()].filter(({ meta }) => isForeign(meta))
  }

  /**
   * The blocks of all this worker's shards, as in `of`, oldest first. So in a hive, only replicas of shard 0 list
   * foreign blocks.
   */
  ofShards(): BlockReader[] {
    return this.inOrder().filter(({ meta }) => this.#shards.has(shardOf(meta)))
  }

  /** The blocks that this worker manages, oldest first. */
  inOrder(): BlockReader[] {
    return [...this.#blocks.values()].sort(byStart)
  }

  /** All blocks, including the foreign ones that another worker manages. */
  all(): BlockReader[] {
    return [...this.#blocks.values(), ...this.#foreign.blocks()]
  }

  /**
   * Like `all`, for callers that use the blocks' paths. Reloads first if another worker has replaced a foreign block,
   * because that block is still open here although its files are gone.
   */
  onDisk(): BlockReader[] {
    if (this.#foreign.blocks().some(({ path }) => !this.#disk.exists(path))) this.reload()
    return this.all()
  }

  /** The blocks in the order in which queries merge them. */
  parts(shards: ShardMask = null): readonly SeriesPart[] {
    this.#parts ??= this.all()
      .sort(byRank)
      .map((block): BlockPart => ({
        shard: isForeign(block.meta) ? null : shardOf(block.meta),
        block,
        minTime: block.meta.minTime,
        maxTime: block.meta.maxTime - 1,
        isRetired: isOfStaleSeries(block.meta),
        select: (matchers, startMs, endMs, hints) => block.selectCompiled(matchers, startMs, endMs, hints),
        outline: (matchers) => block.outlineCompiled(matchers),
      }))
      .flatMap((part) => this.expired.visibleParts(part))

    // The only worker of a single server reads all series of all blocks, so it needs no filters. A shard's modulus,
    // the power of two by which it selects series hashes, is 1 until the shard splits
    const { shardsTotal } = this.#setup
    const readsAllShards = shards === null && this.#shards.size === shardsTotal
    const readsAllSeries = readsAllShards && this.#shards.values().every(({ modulus }) => modulus === 1)
    if (readsAllSeries && this.#setup.hive === undefined) return this.#parts

    return this.#parts.flatMap((part) => {
      // A foreign block
      if (part.shard === null) {
        const readers = this.#shardsReading(part.block).filter(({ id }) => includesShard(shards, id))
        return readers.length === 0 ? [] : [filteredPart(part, hashFilterOf(readers, shardsTotal))]
      }

      const owner = this.#shards.get(part.shard)
      if (owner === undefined || !includesShard(shards, owner.id)) return []
      return [isWide(part.block.meta, owner) ? filteredPart(part, hashFilterOf([owner], shardsTotal)) : part]
    })
  }

  /** The shards that read a foreign block, because they have not imported it. */
  #shardsReading({ meta }: BlockReader): Shard[] {
    return [...this.#shards.values()].filter(({ id }) => !this.#manifests.of(id).imported.includes(importKey(meta)))
  }

  /** Selects the series of this worker's shards. */
  hashFilter(shards: ShardMask): HashFilter {
    const selected = [...this.#shards.values()].filter(({ id }) => includesShard(shards, id))
    return hashFilterOf(selected, this.#setup.shardsTotal)
  }

  /** The shard of a block that is wide (shard-split.ts); null for other blocks. */
  ownerOfWide({ meta }: BlockReader): Shard | null {
    const owner = this.#shards.get(shardOf(meta))
    return owner !== undefined && isWide(meta, owner) ? owner : null
  }

  /**
   * The size of a block for retention. A wide block counts in part, because its files are shared and it is about to
   * shrink.
   */
  sizeOf(block: BlockReader): number {
    if (block.meta.compaction.hints.includes(repairHint)) return this.#bytesAddedByRepair(block)

    const owner = this.ownerOfWide(block)
    if (owner === null) return block.sizeBytes
    // `generation` is the modulus that the shard had when the block was written
    const modulusAtWrite = Math.max(this.#setup.shardsTotal, block.meta.shard!.generation)
    return Math.ceil((block.sizeBytes * modulusAtWrite) / owner.modulus)
  }

  /**
   * A block from a repair counts only by what it adds to the blocks that it overlaps. Duplicates that compaction is
   * about to remove must not make retention delete history.
   */
  #bytesAddedByRepair(block: BlockReader): number {
    const overlapping = [...this.of(shardOf(block.meta))].filter(
      (other) => other !== block && overlaps(rangeOf(other.meta), rangeOf(block.meta)),
    )
    const bytesRepeatedFrom = (other: BlockReader): number => {
      // The samples of a dense block (Promhive's own format) take more space in a plain one (that of Prometheus)
      const isOtherDenser = isDense(other.meta) && !isDense(block.meta)
      if (!isOtherDenser) return other.sizeBytes
      return Math.ceil((block.sizeBytes * other.meta.stats.numSamples) / block.meta.stats.numSamples)
    }
    const duplicateBytes = overlapping.reduce((sum, other) => sum + bytesRepeatedFrom(other), 0)
    return Math.max(0, block.sizeBytes - duplicateBytes)
  }

  /** Hides deleted samples in foreign blocks until the worker that manages them has written the tombstones. */
  hide(deletions: readonly BatchDeletion[]): void {
    this.#foreign.hide(deletions)
  }

  /**
   * Hard-links the files of a shard's blocks and of the foreign blocks that it reads. Returns them with their sizes.
   */
  linkTo(shard: number, directory: string): CopiedFile[] {
    const isRead = (block: BlockReader): boolean =>
      isForeign(block.meta) ? this.#shardsReading(block).some(({ id }) => id === shard) : shardOf(block.meta) === shard
    const blocks = this.onDisk().filter((block) => isRead(block) && canLink(this.#disk, block))
    return linkBlocks(this.#disk, blocks, directory)
  }

  /** Closes the blocks of a shard, and deletes their files unless `keepsFiles` is set. Damaged ones are set aside. */
  abandon(shard: number, keepsFiles: boolean): void {
    const damagedUlids = this.#manifests.of(shard).losses.flatMap(({ block }) => block ?? [])
    this.#manifests.close(shard)
    for (const ulid of damagedUlids) this.setAside(ulid)
    for (const block of this.of(shard)) {
      // blocks of other programs have series of other shards, too
      if (keepsFiles || isForeign(block.meta)) this.#closeManaged(block)
      else this.remove(block)
    }
  }

  #noteChange(): void {
    this.revision++
    this.#parts = null
    this.#onChange()
  }

  /** Whether the time range of any block overlaps the closed range. */
  overlap(startMs: number, endMs: number): boolean {
    return this.parts().some((part) => part.minTime <= endMs && part.maxTime >= startMs)
  }

  /**
   * The end of the newest window that this shard has written to a block. A shard that has lost its snapshot resumes
   * from there.
   */
  cutUntil(shard: number): number {
    return cutUntil(this.#blocks.values(), shard)
  }

  /**
   * Whether the block, or one compacted from it, is open. A damaged block is renamed, so that it can be written again
   * from the head.
   */
  isPresent(ulid: string): boolean {
    // Only a cut asks for its block by name, so this block has not arrived from elsewhere
    const openBlock = this.#blocks.get(ulid)
    if (openBlock !== undefined) this.arrivals.removeIfCutHere(openBlock.meta)
    for (const { meta } of this.#blocks.values())
      if (meta.ulid === ulid || meta.compaction.sources.includes(ulid)) return true

    const path = `${this.#setup.dataDirectory}/${ulid}`
    if (!this.#disk.exists(path)) return false
    this.add(ulid)
    if (this.#blocks.has(ulid)) return true

    setAsideBlock(this.#disk, this.#setup.dataDirectory, ulid)
    this.#log.error({ block: ulid }, 'a damaged block is renamed, and written again from the head')
    return false
  }

  /** Deletes blocks that retention does not keep. */
  drop(ulids: readonly string[], reason: 'time' | 'size'): void {
    for (const ulid of ulids) {
      const block = this.#blocks.get(ulid)
      if (block === undefined) continue
      if (!isForeign(block.meta)) this.#manifests.expire(shardOf(block.meta), block.meta.maxTime)
      this.remove(block, { isExpired: true })
      if (reason === 'time') this.#metrics.timeRetentions++
      else this.#metrics.sizeRetentions++
    }
  }

  /** Stops serving a block and deletes its files. A damaged one is set aside, unless its retention has ended. */
  remove(block: BlockReader, { isExpired = false } = {}): void {
    const { ulid } = block.meta
    if (block.isDamaged && !isExpired) return this.setAside(ulid)
    this.#closeManaged(block)
    this.#manifests.unlist(ulid)
    try {
      deleteBlock(this.#disk, this.#setup.dataDirectory, ulid)
      this.arrivals.forgetDeleted(block.meta)
      this.#log.info({ block: ulid }, 'Deleting obsolete block')
    } catch (thrown) {
      this.#log.error({ block: ulid, err: messageOf(thrown) }, 'cannot delete a block: it is tried again')
    }
  }

  /** Stops serving a block that may be open, broken or missing, and keeps its files under another name. */
  setAside(ulid: string): void {
    const { dataDirectory, worker } = this.#setup
    // Every worker closes the block, but only one that manages it renames the files. A broken block whose meta.json
    // names a shard may be renamed by any worker
    const belongsToOwnShard =
      this.#blocks.has(ulid) ||
      this.#shards.keys().some((id) => this.#manifests.of(id).blocks.some((listed) => listed.ulid === ulid))
    const shardOfBroken = this.broken.get(ulid)?.meta?.shard ?? null
    const mayRename = belongsToOwnShard || worker === foreignBlocksWorker || shardOfBroken !== null

    this.#closeAny(ulid)
    this.#manifests.unlist(ulid)
    if (!mayRename || !this.#disk.exists(`${dataDirectory}/${ulid}`)) return
    try {
      setAsideBlock(this.#disk, dataDirectory, ulid)
      this.#disk.syncDirectory(dataDirectory)
      this.#log.warn({ path: `${dataDirectory}/damaged-${ulid}` }, 'a damaged block is set aside')
    } catch (thrown) {
      this.#log.error({ block: ulid, err: messageOf(thrown) }, 'cannot set a damaged block aside')
    }
  }

  reopen(ulid: string): void {
    this.#closeAny(ulid)
    this.reload()
  }

  /** Stops serving a block, whether it is managed here, managed by another worker, or broken. */
  #closeAny(ulid: string): void {
    const block = this.#blocks.get(ulid)
    if (block !== undefined) this.#closeManaged(block)
    this.#foreign.forget(ulid)
    this.broken.delete(ulid)
    this.#noteChange()
  }

  /** Stops serving a block that this worker manages. */
  #closeManaged(block: BlockReader): void {
    this.#views.beforeRemoval()
    block.close()
    this.#blocks.delete(block.meta.ulid)
    this.#noteChange()
  }

  /** Sorted and distinct. */
  labelNames(selectors: Selectors, startMs: number, endMs: number): readonly string[] {
    return namesInBlocks({ blocks: this.#blocksForLists(startMs, endMs), selectors })
  }

  /** Sorted and distinct. @param onCount is told the number of values, and may throw to end the read. */
  labelValues(
    name: string,
    selectors: Selectors,
    startMs: number,
    endMs: number,
    onCount?: (values: number) => void,
  ): readonly string[] {
    return valuesInBlocks(name, { blocks: this.#blocksForLists(startMs, endMs), selectors }, onCount)
  }

  selectEach(selectors: Selectors, startMs: number, endMs: number, use: (set: SeriesSet) => void): void {
    for (const block of this.#blocksForLists(startMs, endMs))
      for (const matchers of selectorsOrAll(selectors)) use(block.selectCompiled(matchers, startMs, endMs))
  }

  /** The blocks that lists of labels and series read for a range. */
  #blocksForLists(startMs: number, endMs: number): BlockReader[] {
    // In a hive, shard 0 may have imported a foreign block that other shards still read.
    const isListed = (block: BlockReader): boolean =>
      isForeign(block.meta) && this.#setup.hive !== undefined
        ? this.#shardsReading(block).length > 0
        : this.#shards.has(shardOf(block.meta))
    const isInRange = ({ meta }: BlockReader): boolean => endMs >= meta.minTime && startMs < meta.maxTime
    const candidates = [...this.all(), ...(this.#hinted?.blocks() ?? [])]
    return candidates.filter((block) => isInRange(block) && isListed(block))
  }

  /** meta.json of every block, oldest first. */
  metas(shards: ShardMask): Readonly<Record<string, unknown>>[] {
    return this.ofShards()
      .filter(({ meta }) => includesShard(shards, shardOf(meta)))
      .map(({ meta }) => JSON.parse(utf8Text(encodeMeta(meta))) as Record<string, unknown>)
  }

  metrics(): MetricFamily[] {
    let bytes = 0
    for (const block of this.#blocks.values()) bytes += block.sizeBytes
    return this.#metrics.families(this.#blocks.size, bytes)
  }

  /**
   * Opens blocks that were added to the directory, and closes removed ones. Must also be called when the worker gains
   * or loses a shard.
   */
  reload(): void {
    this.#metrics.reloads++
    const present = new Set(visitBlocks(this.#disk, this.#setup.dataDirectory, (ulid) => this.add(ulid)))
    for (const [ulid, block] of this.#blocks) if (!present.has(ulid)) this.#closeManaged(block)
    for (const ulid of this.broken.keys()) if (!present.has(ulid)) this.broken.delete(ulid)

    const metas = Array.from(this.#blocks.values(), ({ meta }) => meta)
    this.arrivals.reconcile(metas, present)
    this.#removeCompacted()

    // Closes the foreign blocks that the managing worker has removed
    const managedElsewhere = new Set([...present].filter((ulid) => !this.#blocks.has(ulid)))
    const hasClosedAny = this.#foreign.closeAllExcept(managedElsewhere)
    if (hasClosedAny) this.#noteChange()
    this.#onReload()
  }

  /**
   * Deletes blocks that are marked as deletable, and the sources that a crash has left beside a compaction's result.
   */
  #removeCompacted(): void {
    // The sources of a damaged result are kept
    const intact = [...this.#blocks.values()].filter(
      ({ meta }) => !this.#manifests.losses.some(({ block }) => block === meta.ulid),
    )
    const parents = new Set(intact.flatMap(({ meta }) => meta.compaction.parents.map(({ ulid }) => ulid)))
    for (const block of this.#blocks.values()) {
      if (parents.has(block.meta.ulid) || block.meta.compaction.deletable) this.remove(block)
    }
    for (const ulid of this.broken.keys()) {
      if (!parents.has(ulid)) continue
      deleteBlock(this.#disk, this.#setup.dataDirectory, ulid)
      this.broken.delete(ulid)
    }
  }

  /**
   * Reads a block's meta.json. An old Prometheus wrote wrong version numbers, which only worker 0 corrects. Until it
   * has, the other workers return null.
   */
  #readAndRepairMeta(path: string): BlockMeta | null {
    try {
      return readMeta(this.#disk, path)
    } catch (thrown) {
      if (this.#setup.worker > 0) return needsIndexRepair(this.#disk, path) ? null : readMeta(this.#disk, path)

      const isRepaired = repairIndexVersion(this.#disk, path)
      if (!isRepaired) throw thrown
      this.#log.warn({ path }, 'corrected the versions in a block of an old Prometheus')
      return readMeta(this.#disk, path)
    }
  }

  /**
   * Opens a block that this worker has just written. If that fails, deletes it and throws, so that the caller keeps the
   * source of its samples. Left on disk, the block would be opened later, without the deletions in between.
   */
  addWritten(ulid: string): BlockReader {
    this.add(ulid)
    const block = this.#blocks.get(ulid)
    if (block !== undefined) {
      const parents = block.meta.compaction.parents.flatMap((parent) => this.#blocks.get(parent.ulid)?.meta ?? [])
      this.arrivals.addWritten(block.meta, parents)
      return block
    }

    const why = this.broken.get(ulid)?.why ?? 'its meta.json is unreadable'
    deleteBlock(this.#disk, this.#setup.dataDirectory, ulid)
    this.broken.delete(ulid)
    throw new PromhiveError('UNAVAILABLE', `cannot open the new block ${ulid}: ${why}`)
  }

  /** Opens a block. If it can't be read, it is ignored and logged; all others are served. */
  add(ulid: string): void {
    if (this.#blocks.has(ulid)) return
    const path = `${this.#setup.dataDirectory}/${ulid}`
    let meta: BlockMeta | null = null
    try {
      meta = this.#readAndRepairMeta(path)
      if (meta === null) return
      // A block that another hive or server wrote is skipped until the main thread has turned it into a foreign block
      // (src/replication/repair/block-origins.ts)
      if (isOfOtherStorage(meta, this.#setup.hive)) {
        this.broken.delete(ulid)
        return
      }

      const isManagedHere = isForeign(meta)
        ? this.#setup.worker === foreignBlocksWorker
        : this.#shards.has(shardOf(meta))
      if (!isManagedHere) {
        const hasOpened = isForeign(meta) && this.#foreign.open(ulid)
        if (hasOpened) this.#noteChange()
        this.broken.delete(ulid)
        return
      }

      const block = BlockReader.open(this.#disk, this.#cache, path)
      this.#blocks.set(ulid, block)
      this.#manifests.list(meta)
      this.#noteChange()
      this.broken.delete(ulid)
    } catch (thrown) {
      const why = messageOf(thrown)
      // another worker has deleted it
      if (!this.#disk.exists(path)) return
      this.#metrics.reloadFailures++
      if (this.broken.get(ulid)?.why !== why)
        this.#log.error({ block: ulid, err: why }, 'cannot open a block: it is left alone and not served')
      this.broken.set(ulid, { why, meta })
    }
  }
}
