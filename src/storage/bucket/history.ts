// A server's access to its bucket, in the history thread: keeps the list of blocks up to date, reads series for
// queries, uploads blocks and deletions, and starts compactions. "The storage" is the server's local data.
//
// Blocks and deletions are filed under external labels. The server's standing says whether it holds the claim on its
// labels, and so what it may write (identity/standing.ts).
//
// An extent is the time range of one server's blocks.
import type { HistoryOverview } from '../../../protocols/http/history-responses.ts'
import type { Deletion } from '../../../protocols/bus/history-messages.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { rangeOf, touches } from '../../core/base/time/closed-ranges.ts'
import { labelsEqual, type Labels } from '../../core/model/labels.ts'
import { within, type Clock, type Timer } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { blockNames } from '../tsdb/block/directory.ts'
import type { BlockMeta } from '../tsdb/block/meta.ts'
import type { Bucket } from './clients/bucket.ts'
import { type Catalog, CatalogReader, withRecords, type Records } from './catalog.ts'
import type { UsedBuckets } from './catalog-file.ts'
import { FetchedFiles } from './fetched-files.ts'
import { Fetcher } from './fetcher.ts'
import { GuardedBucket } from './clients/guarded.ts'
import { withMountCheck } from './clients/mounted.ts'
import { Maintenance, type MaintenanceOptions } from './maintenance.ts'
import { isMadeForBucket } from './older-addresses.ts'
import { groupsOf, overlaps } from './overview.ts'
import { Uploader } from './uploader.ts'
import { prepareUpload, type CollectedWindow } from './window.ts'
import type { BlockAccess } from './window-difference.ts'
import { HistoryReader } from './open-blocks.ts'
import type { Reading, ReadScope, Unlisted } from './query-access.ts'
import { kindOf, type HistoryIdentity } from './sources.ts'
import { withPresentOwner } from './identity/own-deletions.ts'
import { openQuestions, possibleDuplicates, type Duplicate } from './identity/questions.ts'
import { lineageOf } from './identity/lineage.ts'
import { holding, type Standing } from './identity/standing.ts'
import { storedLabelsOf, type HistoryBlock } from './blocks/description.ts'
import { isPatch, withPatches } from './blocks/patches.ts'
import { checkBlock, type CheckRequest, type CheckResult } from './blocks/check.ts'
import { noRemovals, removeBlocks } from './blocks/remove.ts'
import type { Comparison } from './coverage.ts'
import { putDeletion } from './deletions.ts'
import { unlistedBlocks } from './unlisted.ts'
import { extractShard, type BucketExtraction } from './extract.ts'
import { deletionsForStorage, emptyView, endOfBlocksMs, ownBlocksOf, viewOf } from './identity/catalog-view.ts'
import { SavedCatalog } from './saved-catalog.ts'
import type { HistoryStatus } from './status.ts'

export type HistoryOptions = Readonly<{
  /** Directory for data read from the bucket, and for blocks that wait for their upload. */
  directory: string
  /** Disk space for the cache of fetched data. */
  cacheBytes: number
  /** Memory for pages of indexes. */
  pageCacheBytes?: number
  /** How often the bucket is listed. */
  listEveryMs: number
  identity: HistoryIdentity
  /** In a hive: the name of this node, because several nodes may upload and merge the same samples. */
  node?: string
  /** What this server does to its blocks in the bucket. Default: nothing. */
  maintenance?: MaintenanceOptions
}>
export type HistoryDependencies = Readonly<{
  bucket: Bucket
  disk: Disk
  clock: Clock
  logger: Logger
  /** Called before blocks are marked or removed. Throws if this server may not do that now. */
  requireClaim?: () => Promise<void>
  /** Called each time after the bucket was listed, or could not be listed. */
  listed?: (status: HistoryStatus) => void
}>

/** Where blocks wait for their upload. */
export function waitingDirectory(directory: string): string {
  return `${directory}/waiting`
}

/**
 * A list that is overdue by this long is outdated: it may lack blocks that other nodes of a hive have uploaded, and
 * have since removed from their disks.
 */
export const outdatedMs = 60_000
/** Wait before the bucket is listed again after a failure. */
const retryMs = 15_000
/** How long a query waits for the first list. */
const firstListWaitMs = 10_000
const readAttemptsMax = 2

export class History {
  readonly #options: HistoryOptions
  readonly #deps: HistoryDependencies
  readonly #bucket: GuardedBucket
  readonly #catalogReader: CatalogReader
  readonly #fileCache: FetchedFiles
  readonly #reader: HistoryReader
  readonly #uploader: Uploader
  /** Counters for the status, which everything that marks or removes blocks updates. */
  readonly #removals = noRemovals()
  /** The blocks that a comparison or a repair could not read, and that await a check. */
  readonly #unreadable = new Set<string>()
  readonly #blockAccess: BlockAccess = {
    open: (block) => this.#reader.open(block),
    onUnreadable: (ulid) => this.#unreadable.add(ulid),
  }
  #identity: HistoryIdentity
  #standing: Standing
  /**
   * When this data directory began a new history in the bucket without a known origin; 0 if it did not. It may be a
   * backup of a server that had stopped by then, which is reported in `#duplicates`.
   */
  #unknownOriginMs = 0
  /**
   * The last list in three forms: `listed` as the bucket has it, `catalog` with all changes of labels applied, for
   * reading, and `confirmed` with only the final ones, for changing the bucket.
   */
  #view = emptyView()
  /** Deletions, renames and claims that were read or written during the running listing, which may have missed them. */
  #addedDuringListing: Records[] = []
  /** Messages about changes of labels that the operator has to confirm. */
  #questions: readonly string[] = []
  /** Servers whose blocks may repeat this one's samples. These are guesses, so they raise no alert. */
  #duplicates: readonly Duplicate[] = []
  /** When the last listing succeeded; null before the first one of this process. */
  #listedMs: number | null = null
  /** The last list on disk. After a restart, it shows which servers had blocks even if the bucket is down. */
  readonly #savedCatalog: SavedCatalog
  /** The storage's deletions, which the last list may lack. */
  #storageDeletions: readonly Deletion[] = []
  readonly #maintenance: Maintenance
  /** Why the last upload failed; null if it did not. */
  #uploadFailure: string | null = null
  #listing: Promise<void> | null = null
  #timer: Timer | null = null
  #isClosed = false

  constructor(options: HistoryOptions, deps: HistoryDependencies) {
    const { clock, disk } = deps
    this.#options = options
    this.#deps = deps

    // A directory that had blocks and is empty now counts as not mounted
    const hadBlocks = (): boolean => this.#savedCatalog.servers?.bucket === deps.bucket.name
    this.#bucket = new GuardedBucket(withMountCheck(withPatches(deps.bucket), hadBlocks), clock)
    this.#catalogReader = new CatalogReader(this.#bucket, clock, options.maintenance?.deleteDelayMs, deps.bucket)
    this.#savedCatalog = new SavedCatalog(options.directory, this.#catalogReader, deps)
    this.#fileCache = new FetchedFiles(disk, `${options.directory}/fetched`, options.cacheBytes)

    this.#identity = options.identity
    this.#standing = holding(options.identity.externalLabels)
    this.#maintenance = new Maintenance(options.maintenance ?? { compacts: 'off' }, {
      ...deps,
      bucket: this.#bucket,
      removals: this.#removals,
      directory: `${options.directory}/compacting`,
      ...(options.node !== undefined && { node: options.node }),
    })
    this.#reader = new HistoryReader(
      new Fetcher(this.#bucket, this.#fileCache),
      options.identity,
      options.pageCacheBytes,
    )
    this.#uploader = new Uploader({
      disk,
      clock,
      logger: deps.logger,
      bucket: this.#bucket,
      removals: this.#removals,
      directory: waitingDirectory(options.directory),
      labelsOf: (meta) => this.#labelsForUpload(meta),
      list: () => this.#listUploaded(),
    })
  }

  #labelsForUpload(meta: BlockMeta): Labels {
    // A patch can only be merged into a block with the same labels
    const patched = this.#view.confirmed.blocks.find(
      (block) => this.#isOwn(block) && touches([rangeOf(block)], rangeOf(meta)),
    )
    return isPatch(meta.ulid) && patched !== undefined ? storedLabelsOf(patched) : this.#identity.externalLabels
  }

  /** Lists the bucket, and returns which blocks it already has, by name or as sources of merged blocks. */
  async #listUploaded(): Promise<{ names: Set<string>; sources: Set<number> }> {
    await this.listAgain()
    const rawBlocks = ownBlocksOf(this.#view, this.#identity).filter(
      ({ resolutionMs, state }) => resolutionMs === 0 && state !== 'damaged',
    )
    const names = this.#view.catalog.entries.map(({ block }) => block.ulid)
    return { names: new Set(names), sources: new Set(rawBlocks.flatMap(({ sources }) => [...sources])) }
  }

  get hasWaitingBlocks(): boolean {
    return blockNames(this.#deps.disk, waitingDirectory(this.#options.directory)).length > 0
  }

  /** Uploads the blocks that wait in the directory. Throws as the bucket does; the next call tries again. */
  async upload(): Promise<void> {
    try {
      await this.#uploader.run()
      this.#uploadFailure = null
    } catch (thrown) {
      this.#uploadFailure = messageOf(thrown)
      throw thrown
    }
  }

  /**
   * Compares the storage's samples of one block range (a window) with the bucket's listed blocks, and uploads those
   * that are missing. Throws as the bucket and the disk do.
   * The result says whether the storage has all samples of the bucket there.
   */
  async ship(window: CollectedWindow): Promise<Comparison> {
    const { directory, node = '' } = this.#options
    const comparison = await prepareUpload(
      { ...window, deletions: this.#withPresentOwners(window.deletions) },
      waitingDirectory(directory),
      {
        ...this.#deps,
        catalog: this.#view.catalog,
        ...this.#blockAccess,
        labels: this.#identity.externalLabels,
        node,
        deletionsInBucket: this.#splitByBucket(window.deletions).thisBucket,
      },
    )
    await this.upload()
    await this.#checkUnreadable()
    return comparison
  }

  /**
   * Checks the blocks that could not be read, which marks the damaged ones. A failure here must not change the outcome
   * of the work that met them.
   */
  async #checkUnreadable(): Promise<void> {
    for (const ulid of this.#unreadable) {
      this.#unreadable.delete(ulid)
      // With an age of 0, no earlier result counts, so the block is downloaded
      await this.check({ ulid, ageMsMax: 0 }).catch((thrown: unknown) =>
        this.#deps.logger.warn({ ulid, err: messageOf(thrown) }, 'an unreadable block in the bucket cannot be checked'),
      )
    }
  }

  /** Marks a damaged block for deletion after its samples were uploaded again. Throws as the bucket does. */
  async discard(ulid: string): Promise<void> {
    const damage = this.#view.confirmed.damaged.find(({ block }) => block.ulid === ulid && this.#isOwn(block))?.why
    if (damage === undefined) return
    await removeBlocks({ ...this.#deps, bucket: this.#bucket, removals: this.#removals }, [
      { ulid, reason: 'replaced', damage },
    ])
    await this.listAgain()
  }

  /**
   * Downloads a block and compares its checksums. If it is damaged, the status says so afterwards. Throws as the bucket
   * does.
   */
  async check({ ulid, ageMsMax }: CheckRequest): Promise<CheckResult> {
    // Uses the unchanged list, because in the other views an inherited block may be cut to a part of its time
    const block = this.#view.listed.entries.find((entry) => entry.block.ulid === ulid)?.block
    if (block === undefined) return { kind: 'unknown' }

    const isOwn =
      this.#standing.state === 'held' &&
      labelsEqual(this.#view.lineage.currentLabelsOf(block.labels), this.#identity.externalLabels)
    const result = await checkBlock(block, { ageMsMax, isOwn }, { ...this.#deps, bucket: this.#bucket })
    if (result.kind === 'damaged') await this.listAgain()
    return result
  }

  /**
   * Writes a shard's samples from the bucket as a local block, to replace a damaged one. Leaves out those that this
   * server has deleted. Throws as the bucket and the disk do.
   */
  async extract(request: BucketExtraction): Promise<void> {
    const labels = this.#identity.externalLabels
    // Deletions of other servers do not apply to the storage, so they must not apply to this block either
    const deletions = this.#reader.deletions.map((deletion) => ({ ...deletion, ofAllServers: false }))
    try {
      await extractShard(request, {
        ...this.#deps,
        catalog: this.#view.catalog,
        ...this.#blockAccess,
        labels,
        deletions,
      })
    } finally {
      await this.#checkUnreadable()
    }
  }

  /** Applies the storage's deletions to all further reads. */
  hide(deletions: readonly Deletion[]): void {
    this.#storageDeletions = deletions
    this.#hideDeleted()
  }

  /** Gives the reader the bucket's deletions, and those of the storage that the bucket lacks. */
  #hideDeleted(): void {
    const ownLabels = this.#identity.externalLabels
    // A deletion counts as stored only under this server's labels. Under those of the original, or of another node of
    // the hive, it may not apply to this server's blocks.
    const stored = new Set(
      this.#view.catalog.deletions.flatMap(({ id, owner }) => (labelsEqual(owner, ownLabels) ? [id] : [])),
    )
    this.#reader.deletions = [
      ...this.#view.catalog.deletions,
      ...this.#splitByBucket(this.#storageDeletions).thisBucket.filter(({ id }) => !stored.has(id)),
    ]
  }

  /** The storage's deletions that have yet to be written to the bucket. Inherited ones are never written. */
  unlistedDeletions(): Deletion[] {
    const listed = new Set(this.#view.catalog.deletions.map(({ id }) => id))
    return this.#splitByBucket(this.#storageDeletions).thisBucket.filter(
      ({ id, isInherited }) => !listed.has(id) && isInherited !== true,
    )
  }

  /** The storage's deletions from before it used this bucket, if it has blocks of their times here. */
  earlierDeletions(): Deletion[] {
    const ranges = ownBlocksOf(this.#view, this.#identity).map(rangeOf)
    return this.#splitByBucket(this.#storageDeletions).otherBuckets.filter((deletion) => touches(ranges, deletion))
  }

  /** The bucket's deletions of the servers with these labels that the storage has not applied. */
  unappliedDeletions(servers: readonly Labels[]): Deletion[] {
    // `currentLabelsOf` maps former labels to the present ones of the same server
    const { currentLabelsOf } = lineageOf(this.#view.listed, this.#deps.clock.nowMs())
    const owners = new Set(servers.map(currentLabelsOf))
    // Comparing ids is not enough: the storage forgets a deletion when a later one (with a higher id) covers it
    const isApplied = ({ id, matchers, startMs, endMs }: Deletion): boolean =>
      this.#storageDeletions.some((applied) => {
        const coversTime = applied.startMs <= startMs && applied.endMs >= endMs
        return applied.id >= id && coversTime && JSON.stringify(applied.matchers) === JSON.stringify(matchers)
      })
    return this.#view.listed.deletions.filter(
      (deletion) => owners.has(currentLabelsOf(deletion.owner)) && !isApplied(deletion),
    )
  }

  /** Writes the unlisted deletions to the bucket. Throws as the bucket does. */
  async uploadDeletions(): Promise<void> {
    for (const deletion of this.unlistedDeletions()) {
      await putDeletion(this.#bucket, deletion)
      this.addRecords({ deletions: [deletion] })
    }
  }

  /** Divides the storage's deletions. `thisBucket` has those that were made for this bucket or are stored in it. */
  #splitByBucket(deletions: readonly Deletion[]): Readonly<Record<'thisBucket' | 'otherBuckets', Deletion[]>> {
    const listed = new Set(this.#view.catalog.deletions.map(({ id }) => id))
    const used = this.#usedBuckets()
    const isForThisBucket = (deletion: Deletion): boolean =>
      isMadeForBucket(deletion, used, this.#deps.bucket.name) || listed.has(deletion.id)

    const groups = Object.groupBy(this.#withPresentOwners(deletions), (deletion) =>
      isForThisBucket(deletion) ? 'thisBucket' : 'otherBuckets',
    )
    return { thisBucket: [], otherBuckets: [], ...groups }
  }

  #usedBuckets(): UsedBuckets {
    const { name, address = name } = this.#deps.bucket
    return { last: address, beforeUpgrade: this.#savedCatalog.servers?.used.beforeUpgrade ?? '' }
  }

  /** Updates each deletion's `owner`, the external labels of the server that made it, after renames. */
  #withPresentOwners(deletions: readonly Deletion[]): Deletion[] {
    return deletions.map((deletion) => withPresentOwner(deletion, this.#identity.externalLabels, this.#view.lineage))
  }

  /** The last list as the bucket has it; null before the first one. */
  get listed(): Catalog | null {
    return this.#listedMs === null ? null : this.#view.listed
  }

  /** Adds to the last list what was read or written since. */
  addRecords(records: Records): void {
    if (this.#listing !== null) this.#addedDuringListing.push(records)
    const listed = withRecords(this.#view.listed, records)
    // Most calls only bring renewed claims. Claims decide the effect of renames, so only without renames can the rest
    // of the view stay as it is.
    const hasOnlyClaims =
      this.#view.listed.renames.length === 0 && records.renames === undefined && records.deletions === undefined
    if (hasOnlyClaims) this.#view = { ...this.#view, listed }
    else this.#applyList(listed)
  }

  /** Gives the disk space of the cache to uploads. */
  emptyCache(): void {
    this.#fileCache.emptyUnused()
  }

  /** Removes the blocks that wait: another node uploads now. */
  drop(): Promise<void> {
    return this.#uploader.drop()
  }

  /** Sets the labels and rights that this server has in the bucket. The `Claimant` calls this after each check. */
  setStanding(standing: Standing, unnamedMs: number): void {
    if (unnamedMs === this.#unknownOriginMs && JSON.stringify(standing) === JSON.stringify(this.#standing)) return
    this.#standing = standing
    this.#unknownOriginMs = unnamedMs
    this.identify({ ...this.#identity, externalLabels: standing.labels })
  }

  /** Sets new external labels and replica labels for this server. */
  identify(identity: HistoryIdentity): void {
    this.#identity = identity
    this.#reader.identity = identity
    this.#applyList(this.#view.listed)
    // The next start must not take the old labels for those of another server
    if (this.#listedMs !== null) this.#saveCatalog()
    this.#deps.listed?.(this.status())
  }

  /** Makes a list the current one, for queries and for the status. */
  #applyList(listed: Catalog): void {
    this.#view = viewOf(listed, this.#identity, this.#deps.clock.nowMs())
    this.#reader.use(this.#view.catalog.blocks, this.#view.catalog.damaged)
    this.#hideDeleted()
    this.#updateQuestions()
  }

  /** Finds the labels about which the operator has to decide, and logs the new ones. */
  #updateQuestions(): void {
    const logged = new Set(this.#labelProblems())
    const view = { listed: this.#view.listed, lineage: this.#view.lineage, identity: this.#identity }
    this.#questions = openQuestions(this.#view.pasts, view)
    this.#duplicates = possibleDuplicates(this.#reader.extents(), {
      ...view,
      unnamedMs: this.#unknownOriginMs,
      isInHive: this.#options.node !== undefined,
    })

    for (const problem of this.#labelProblems())
      if (!logged.has(problem)) this.#deps.logger.warn({ problem }, 'a change of external labels needs a decision')
  }

  #labelProblems(): string[] {
    return [...this.#questions, ...this.#duplicates.map(({ problem }) => problem)]
  }

  #isOwn({ labels }: HistoryBlock): boolean {
    return labelsEqual(labels, this.#identity.externalLabels)
  }

  /**
   * Lists the bucket now, or waits for the list that is being made.
   * The first call also starts listing at regular intervals, even if it fails.
   */
  list(): Promise<void> {
    this.#listing ??= this.#list().finally(() => {
      this.#listing = null
      this.#deps.listed?.(this.status())
      this.#timer?.cancel()
      const waitMs = this.#bucket.trouble === null ? this.#options.listEveryMs : retryMs
      if (!this.#isClosed) this.#timer = this.#deps.clock.after(waitMs, () => void this.list().catch(() => {}))
    })
    return this.#listing
  }

  /** Like `list`, but does not settle for a list that has already begun, which may lack the newest blocks. */
  async listAgain(): Promise<void> {
    await this.#listing?.catch(() => {})
    await this.list()
  }

  /** Runs a query's work on the blocks of the bucket. It may be run twice. */
  async read<T>(scope: ReadScope, signal: Cancellation, work: (reading: Reading) => Promise<T>): Promise<T> {
    await this.#waitForFirstList()
    for (let attempt = 1; ; attempt++) {
      const reading = this.#reader.begin(scope, signal, this.#possiblyUnlisted())
      const result = await work(reading).finally(() => reading.close())
      if (attempt === readAttemptsMax || !reading.isOutdated) return result
      // a compactor may have removed blocks since the last list, and the blocks that replace them are in a new one
      await this.list().catch(() => {})
    }
  }

  /**
   * Merges some blocks of this server or downsamples one, if any are due, and removes old ones.
   * Throws as the bucket and the disk do; then compaction pauses for an hour.
   * @returns whether there may be more to do at once.
   */
  async compact(): Promise<boolean> {
    // In these states the labels may be another server's. The standing's `problem` is reported elsewhere.
    if (['unchecked', 'waiting', 'refused'].includes(this.#standing.state)) return false
    if (this.#listedMs === null) return false

    const hasWorked = await this.#maintenance.run(this.#view.confirmed, this.#identity.externalLabels)
    if (!hasWorked) return false

    await this.listAgain()
    return true
  }

  status(): HistoryStatus {
    const { blocks, partial, problems } = this.#view.catalog
    return {
      bucket: this.#bucket.name,
      address: this.#usedBuckets().last,
      trouble: this.#bucket.trouble,
      listedMs: this.#listedMs,
      isOutdated: this.#isOutdated,
      blocks: blocks.length,
      partialBlocks: partial.length,
      problems,
      unconfirmedRenames: this.#questions.length,
      standing: this.#standing,
      duplicates: this.#duplicates,
      uploadedUntilMs: this.#uploadedUntilMs(),
      ownBlocks: ownBlocksOf(this.#view, this.#identity),
      ...deletionsForStorage(this.#view, this.#identity, this.#standing),
      partnerDeletions: this.#view.catalog.deletions.filter(({ owner }) => kindOf(owner, this.#identity) === 'partner'),
      unlisted: this.#possiblyUnlisted(),
      lastSources: this.#savedCatalog.servers?.extents ?? null,
      sources: this.#reader.extents(),
      identity: this.#identity,
      cachedBytes: this.#fileCache.bytes,
      uploads: { done: this.#uploader.uploaded, failed: this.#uploader.failed },
      compactions: {
        done: this.#maintenance.done,
        failed: this.#maintenance.failed,
        halted: this.#maintenance.halted(this.#view.confirmed, this.#identity.externalLabels),
      },
      failing: {
        claim: this.#standing.state === 'unclaimed',
        compaction: this.#maintenance.trouble !== null,
        cleanup: this.#maintenance.cleanupFailure !== null,
      },
      removals: this.#removals,
      traffic: this.#bucket.traffic,
    }
  }

  /** For the status page: the contents of the bucket, and problems. */
  overview(): Omit<HistoryOverview, 'waiting'> {
    const { entries, blocks, partial, problems } = this.#view.catalog
    const { trouble, name: bucket } = this.#bucket
    const uploadedUntilMs = this.#uploadedUntilMs()
    const failures = new Set(
      [trouble, this.#standing.problem, this.#uploadFailure, this.#maintenance.trouble].filter((why) => why !== null),
    )

    return {
      bucket,
      listedMs: this.#listedMs,
      uploadedUntilMs: uploadedUntilMs === -Infinity ? null : uploadedUntilMs,
      groups: groupsOf({ entries, blocks }, this.#identity.externalLabels),
      partialBlocks: partial.length,
      problems: [
        ...failures,
        ...this.#labelProblems(),
        ...problems,
        ...this.#maintenance.problems(this.#view.confirmed, this.#identity.externalLabels),
        ...overlaps(blocks),
      ],
    }
  }

  /** Time up to which this server itself has uploaded samples; −∞ if it has not. Its partners' blocks do not count. */
  #uploadedUntilMs(): number {
    return endOfBlocksMs(ownBlocksOf(this.#view, this.#identity), this.#deps.clock.nowMs())
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#listing?.catch(() => {})
    this.#reader.close()
    this.#fileCache.close()
    await this.#bucket.close()
  }

  get #isOutdated(): boolean {
    const ageMs = this.#listedMs === null ? Infinity : this.#deps.clock.nowMs() - this.#listedMs
    return ageMs > this.#options.listEveryMs + outdatedMs
  }

  /** The servers and times whose blocks an outdated list may lack. */
  #possiblyUnlisted(): Unlisted[] {
    if (!this.#isOutdated) return []
    const isListed = this.#listedMs !== null
    const progress = isListed ? 'has not been listed for some minutes' : 'is still being listed'
    const why = this.#bucket.trouble ?? `${this.#bucket.name} ${progress}`
    const state = {
      isListed,
      isInHive: this.#options.node !== undefined,
      own: this.#identity.externalLabels,
      nowMs: this.#deps.clock.nowMs(),
    }
    return unlistedBlocks(this.#savedCatalog.servers, state).map((extent) => ({ ...extent, why }))
  }

  async #list(): Promise<void> {
    const { clock, logger } = this.#deps
    const earlierTrouble = this.#bucket.trouble
    try {
      this.#addedDuringListing = []
      const catalog = await this.#catalogReader.read()
      for (const problem of catalog.problems)
        if (!this.#view.catalog.problems.includes(problem))
          logger.error({ problem }, 'a block in the bucket is left out')

      this.#applyList(this.#addedDuringListing.reduce(withRecords, catalog))
      if (this.#listedMs === null || earlierTrouble !== null)
        logger.info({ bucket: this.#bucket.name, blocks: catalog.blocks.length }, 'the bucket is listed')
      this.#listedMs = clock.nowMs()
      this.#saveCatalog()
    } catch (thrown) {
      if (earlierTrouble === null)
        logger.warn(
          { bucket: this.#bucket.name, err: messageOf(thrown) },
          'the bucket cannot be listed; it is tried again',
        )
      throw thrown
    }
  }

  #saveCatalog(): void {
    const hasBlocks = this.#view.catalog.entries.some(({ markedForDeletionMs }) => markedForDeletionMs === null)
    this.#savedCatalog.save({
      listedMs: Math.round(this.#listedMs!),
      // For `hadBlocks` in the constructor. A bucket whose blocks are all marked may become empty without a fault.
      bucket: hasBlocks ? this.#bucket.name : '',
      used: this.#usedBuckets(),
      extents: this.#reader.extents(),
    })
  }

  /** Waits a while for the first list, unless it has failed. */
  async #waitForFirstList(): Promise<void> {
    if (this.#listedMs === null && this.#bucket.trouble === null)
      await within(
        this.#deps.clock,
        firstListWaitMs,
        this.list().catch(() => {}),
      )
  }
}
