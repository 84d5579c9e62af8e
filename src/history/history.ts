// The history of a server in its bucket: keeps the list of blocks up to date, and reads series for queries.
import type { HistoryOverview } from '../../protocols/http/history-responses.ts'
import type { Deletion } from '../../protocols/bus/history-messages.ts'
import type { Cancellation } from '../base/cancel.ts'
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { labelsEqual, type Labels } from '../model/labels.ts'
import type { Clock, Timer } from '../ports/clock.ts'
import type { Disk } from '../ports/disk.ts'
import { blockNames } from '../tsdb/block/directory.ts'
import { ulidTimeMs } from '../tsdb/block/ulid.ts'
import type { Bucket } from './buckets/bucket.ts'
import { readCatalog, readServers, writeCatalog, writeServers, type KnownServers } from './catalog-file.ts'
import { type Catalog, CatalogReader, emptyCatalog, withRecords, type Records } from './catalog.ts'
import { FetchedFiles } from './fetched-files.ts'
import { Fetcher } from './fetcher.ts'
import { GuardedBucket, type Traffic } from './buckets/guarded.ts'
import { withMountCheck } from './buckets/mounted.ts'
import { Maintenance, type HaltedBlocks, type MaintenanceOptions } from './maintenance.ts'
import { groupsOf, overlaps } from './overview.ts'
import { Uploader } from './uploader.ts'
import { prepareUpload, type CollectedWindow } from './window.ts'
import { holdersOf } from './identity/claims.ts'
import { HistoryReader } from './reader.ts'
import type { Reading, ReadScope, Unlisted } from './reading.ts'
import { kindOf, type HistoryIdentity, type SourceExtent } from './sources.ts'
import { deletionsBefore, withPresentOwner } from './identity/own-deletions.ts'
import { openQuestions, possibleDuplicates, type Duplicate } from './identity/questions.ts'
import { lineageOf, type Lineage, type SharedPast } from './identity/lineage.ts'
import { holding, type Standing } from './identity/standing.ts'
import { rangeOf, touches } from './ranges.ts'
import { pastsOf, renamed, withSharedPast } from './identity/renamed-catalog.ts'
import { storedLabelsOf, type HistoryBlock } from './blocks/description.ts'
import { isPatch, withPatches } from './blocks/patches.ts'
import { checkBlock, type CheckRequest, type CheckResult } from './blocks/check.ts'
import { noRemovals, removeBlocks, type RemovalCounts } from './blocks/remove.ts'
import type { Comparison } from './coverage.ts'
import type { BucketBlock } from './lost-blocks.ts'
import { putDeletion } from './deletions.ts'
import { unlistedBlocks } from './unlisted.ts'
import { extractShard, type BucketExtraction } from './extract.ts'

export type HistoryOptions = Readonly<{
  /** Directory for data read from the bucket, and for blocks that wait for their upload. */
  directory: string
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

export type HistoryStatus = Readonly<{
  bucket: string
  /** Why the bucket could not be used the last time; null: it could. */
  trouble: string | null
  /** When the bucket was last listed; null: never yet. */
  listedMs: number | null
  /** Whether the list is older than it should be. */
  isOutdated: boolean
  blocks: number
  partialBlocks: number
  problems: readonly string[]
  unconfirmedRenames: number
  standing: Standing
  /** The servers whose blocks may repeat this one's samples. */
  duplicates: readonly SourceExtent[]
  /** Time up to which this server itself has uploaded samples. */
  uploadedUntilMs: number
  ownBlocks: readonly BucketBlock[]
  /** The bucket's deletions that are meant for the storage's samples, and those for which that is not proven yet. */
  deletions: readonly Deletion[]
  unprovenDeletions: readonly Deletion[]
  /** Those under its labels from before they were reused, or while they are another server's. */
  unrelatedDeletions: readonly Deletion[]
  /** Those of its replicas. */
  partnerDeletions: readonly Deletion[]
  unlisted: readonly Unlisted[]
  /** The servers of the last list, which may be that of an earlier run; null if there is none. */
  lastSources: readonly SourceExtent[] | null
  /** The servers with blocks in the bucket, and how this one is identified among them. */
  sources: readonly SourceExtent[]
  identity: HistoryIdentity
  cachedBytes: number
  uploads: Readonly<{ done: number; failed: number }>
  compactions: Readonly<{ done: number; failed: number; halted: HaltedBlocks }>
  /** Whether the last attempt at each task has failed. */
  failing: Readonly<Record<'claim' | 'compaction' | 'cleanup', boolean>>
  removals: Readonly<RemovalCounts>
  traffic: Traffic
}>

/** Where blocks wait for their upload. */
export function waitingDirectory(directory: string): string {
  return `${directory}/waiting`
}

/**
 * A list that is so much older than it should be may lack blocks which other nodes of a hive have uploaded, and no
 * longer have.
 */
export const outdatedMs = 60_000
/** A block that begins further ahead of the clock than this was written by a wrong clock. */
const futureMsMax = 86_400_000
const newBlocksToSave = 20
/** Wait before the bucket is listed again after a failure. */
const retryMs = 15_000
/** How long a query waits for the first list. */
const firstListMs = 10_000

export class History {
  readonly #options: HistoryOptions
  readonly #deps: HistoryDependencies
  readonly #bucket: GuardedBucket
  readonly #catalogs: CatalogReader
  readonly #files: FetchedFiles
  readonly #reader: HistoryReader
  readonly #uploader: Uploader
  readonly #removals = noRemovals()
  #identity: HistoryIdentity
  #standing: Standing
  /** See identity/older-labels.ts. */
  #unnamedMs = 0
  /** The last list: as it is, with the present labels of each block's owner, and as this server reads it. */
  #listed: Catalog = emptyCatalog
  #confirmed: Catalog = emptyCatalog
  #catalog: Catalog = emptyCatalog
  #lineage: Lineage = lineageOf(emptyCatalog, 0)
  /** Those that this server reads as its own. */
  #pasts: readonly SharedPast[] = []
  /** What this server has read or written since the running list began, which may therefore lack it. */
  #noted: Records[] = []
  /** What the operator has to say about renames. */
  #questions: readonly string[] = []
  /** These are guesses, so they raise no alert. */
  #duplicates: readonly Duplicate[] = []
  #listedMs: number | null = null
  #servers: KnownServers | null
  #savedServers = ''
  /** The storage's deletions, which the last list may lack. */
  #deletions: readonly Deletion[] = []
  /** How many of the descriptions read since the start are saved in the file. */
  #savedBlocks = 0
  readonly #maintenance: Maintenance
  /** Why the last upload failed; '': it did not. */
  #uploadTrouble = ''
  #listing: Promise<void> | null = null
  #timer: Timer | null = null
  #closed = false

  constructor(options: HistoryOptions, deps: HistoryDependencies) {
    const { clock, disk } = deps
    this.#options = options
    this.#deps = deps
    const hadBlocks = (): boolean => this.#servers?.bucket === deps.bucket.name
    this.#bucket = new GuardedBucket(withMountCheck(withPatches(deps.bucket), hadBlocks), clock)
    this.#catalogs = new CatalogReader(this.#bucket, clock, options.maintenance?.deleteDelayMs, deps.bucket)
    this.#catalogs.remember(readCatalog(disk, this.#catalogFile))
    this.#servers = readServers(disk, this.#serversFile)
    this.#files = new FetchedFiles(disk, `${options.directory}/fetched`, options.cacheBytes)
    this.#identity = options.identity
    this.#standing = holding(options.identity.externalLabels)
    this.#maintenance = new Maintenance(options.maintenance ?? { compacts: 'off' }, {
      ...deps,
      bucket: this.#bucket,
      removals: this.#removals,
      directory: `${options.directory}/compacting`,
      ...(options.node !== undefined && { node: options.node }),
    })
    this.#reader = new HistoryReader(new Fetcher(this.#bucket, this.#files), options.identity, options.pageCacheBytes)
    this.#uploader = new Uploader({
      disk,
      clock,
      logger: deps.logger,
      bucket: this.#bucket,
      removals: this.#removals,
      directory: waitingDirectory(options.directory),
      labelsOf: (meta) => {
        // A patch can only be merged into a block with the same labels
        const patched = this.#confirmed.blocks.find(
          (block) => this.#isOwn(block) && touches([rangeOf(block)], rangeOf(meta)),
        )
        return isPatch(meta.ulid) && patched !== undefined ? storedLabelsOf(patched) : this.#identity.externalLabels
      },
      list: async () => {
        await this.listAgain()
        const raw = this.#ownBlocks().filter(({ resolutionMs, state }) => resolutionMs === 0 && state !== 'damaged')
        const names = this.#catalog.entries.map(({ block }) => block.ulid)
        return { names: new Set(names), sources: new Set(raw.flatMap(({ sources }) => [...sources])) }
      },
    })
  }

  get hasWaitingBlocks(): boolean {
    return blockNames(this.#deps.disk, waitingDirectory(this.#options.directory)).length > 0
  }

  /** Uploads the blocks that wait in the directory. Throws as the bucket does; the next call tries again. */
  async upload(): Promise<void> {
    try {
      await this.#uploader.run()
      this.#uploadTrouble = ''
    } catch (thrown) {
      this.#uploadTrouble = messageOf(thrown)
      throw thrown
    }
  }

  /** Uploads the samples of a window that the last list of the bucket lacks. Throws as the bucket and the disk do. */
  async ship(window: CollectedWindow): Promise<Comparison> {
    const { directory, node = '' } = this.#options
    const comparison = await prepareUpload(
      { ...window, deletions: this.#owned(window.deletions) },
      waitingDirectory(directory),
      {
        ...this.#deps,
        catalog: this.#catalog,
        open: (block) => this.#reader.open(block),
        labels: this.#identity.externalLabels,
        node,
      },
    )
    await this.upload()
    return comparison
  }

  /** Marks a damaged block whose samples were all uploaded again. Throws as the bucket does. */
  async discard(ulid: string): Promise<void> {
    const damage = this.#confirmed.damaged.find(({ block }) => block.ulid === ulid && this.#isOwn(block))?.why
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
    // The block as it is stored: a copy reads only a part of its time
    const block = this.#listed.entries.find((entry) => entry.block.ulid === ulid)?.block
    if (block === undefined) return { kind: 'unknown' }
    const isOwn =
      this.#standing.state === 'held' &&
      labelsEqual(this.#lineage.presentOf(block.labels), this.#identity.externalLabels)
    const result = await checkBlock(block, { ageMsMax, isOwn }, { ...this.#deps, bucket: this.#bucket })
    if (result.kind === 'damaged') await this.listAgain()
    return result
  }

  /**
   * Writes a shard's samples as a block, without those that this server has deleted. Throws as the bucket and the disk
   * do.
   */
  extract(request: BucketExtraction): Promise<void> {
    const labels = this.#identity.externalLabels
    const deletions = this.#reader.deletions.map((one) => ({ ...one, ofAllServers: false }))
    return extractShard(request, {
      ...this.#deps,
      catalog: this.#catalog,
      open: (block) => this.#reader.open(block),
      labels,
      deletions,
    })
  }

  /** Applies the storage's deletions to all further reads. */
  hide(deletions: readonly Deletion[]): void {
    this.#deletions = deletions
    this.#hideDeleted()
  }

  #hideDeleted(): void {
    const own = this.#identity.externalLabels
    // The bucket may have one under other labels: those of the original, or of another node of the hive
    const stored = new Set(this.#catalog.deletions.flatMap(({ id, owner }) => (labelsEqual(owner, own) ? [id] : [])))
    this.#reader.deletions = [
      ...this.#catalog.deletions,
      ...this.#owned(this.#deletions.filter(({ id }) => !stored.has(id))),
    ]
  }

  /** Those of the storage's deletions that the bucket lacks and may have. */
  unlistedDeletions(): Deletion[] {
    const listed = new Set(this.#catalog.deletions.map(({ id }) => id))
    return this.#owned(this.#deletions).filter(({ id, isInherited }) => !listed.has(id) && isInherited !== true)
  }

  /** The bucket's deletions of the servers with these labels that the storage has not applied. */
  unappliedDeletions(servers: readonly Labels[]): Deletion[] {
    const { presentOf } = lineageOf(this.#listed, this.#deps.clock.nowMs())
    const owners = new Set(servers.map(presentOf))
    // The ledger drops a deletion when a later one covers it
    const isApplied = ({ id, matchers, startMs, endMs }: Deletion): boolean =>
      this.#deletions.some(
        (one) =>
          one.id >= id &&
          one.startMs <= startMs &&
          one.endMs >= endMs &&
          JSON.stringify(one.matchers) === JSON.stringify(matchers),
      )
    return this.#listed.deletions.filter((one) => owners.has(presentOf(one.owner)) && !isApplied(one))
  }

  /** Writes the unlisted deletions to the bucket. Throws as the bucket does. */
  async uploadDeletions(): Promise<void> {
    for (const deletion of this.unlistedDeletions()) {
      await putDeletion(this.#bucket, deletion)
      this.note({ deletions: [deletion] })
    }
  }

  #owned(deletions: readonly Deletion[]): Deletion[] {
    return deletions.map((one) => withPresentOwner(one, this.#identity.externalLabels, this.#lineage))
  }

  /** The last list as the bucket has it; null before the first one. */
  get listed(): Catalog | null {
    return this.#listedMs === null ? null : this.#listed
  }

  /** Adds to the last list what was read or written since. */
  note(records: Records): void {
    if (this.#listing !== null) this.#noted.push(records)
    const listed = withRecords(this.#listed, records)
    // Most calls only bring renewed claims, which change nothing else
    const isSame = this.#listed.renames.length === 0 && records.renames === undefined && records.deletions === undefined
    if (isSame) this.#listed = listed
    else this.#use(listed)
  }

  /** Gives the disk space of the cache to uploads. */
  emptyCache(): void {
    this.#files.emptyUnused()
  }

  /** Removes the blocks that wait: another node uploads now. */
  drop(): Promise<void> {
    return this.#uploader.drop()
  }

  /** Sets the labels and rights that this server has in the bucket. */
  stand(standing: Standing, unnamedMs: number): void {
    if (unnamedMs === this.#unnamedMs && JSON.stringify(standing) === JSON.stringify(this.#standing)) return
    this.#standing = standing
    this.#unnamedMs = unnamedMs
    this.identify({ ...this.#identity, externalLabels: standing.labels })
  }

  /** Sets new external labels and replica labels for this server. */
  identify(identity: HistoryIdentity): void {
    this.#identity = identity
    this.#reader.identity = identity
    this.#use(this.#listed)
    // The next start must not take the old labels for those of another server
    if (this.#listedMs !== null) this.#saveCatalog()
    this.#deps.listed?.(this.status())
  }

  #use(listed: Catalog): void {
    const own = this.#identity.externalLabels
    this.#listed = listed
    // Reading can be undone, so it does not wait until a change of labels is final
    this.#lineage = lineageOf(listed, Infinity, own)
    this.#pasts = pastsOf(this.#lineage.shared, this.#identity).filter(({ to }) => labelsEqual(to, own))
    this.#confirmed = renamed(listed, lineageOf(listed, this.#deps.clock.nowMs(), own))
    this.#catalog = withSharedPast(renamed(listed, this.#lineage), this.#lineage, this.#identity)
    this.#reader.use(this.#catalog.blocks, this.#catalog.damaged)
    this.#hideDeleted()
    this.#noteQuestions()
  }

  /** Finds the labels about which the operator has to decide, and logs the new ones. */
  #noteQuestions(): void {
    const logged = new Set(this.#labelProblems())
    const view = { listed: this.#listed, lineage: this.#lineage, identity: this.#identity }
    this.#questions = openQuestions(this.#pasts, view)
    this.#duplicates = possibleDuplicates(this.#reader.extents(), {
      ...view,
      unnamedMs: this.#unnamedMs,
      isInHive: this.#options.node !== undefined,
    })
    for (const problem of this.#labelProblems())
      if (!logged.has(problem)) this.#deps.logger.warn({ problem }, 'a change of external labels needs a decision')
  }

  #deletionsForStorage(): Pick<HistoryStatus, 'deletions' | 'unprovenDeletions' | 'unrelatedDeletions'> {
    const { state, deletionsUntilMs } = this.#standing
    const { deletions } = this.#catalog
    const own = deletions.filter(({ owner }) => labelsEqual(owner, this.#identity.externalLabels))
    const related = this.#pasts.filter(({ isRelated }) => isRelated)
    const undecided = this.#pasts.filter(({ isRelated, kind }) => !isRelated && kind === 'open')
    const proven = [...own, ...deletionsBefore(related, deletions)]
    const unproven = deletionsBefore(undecided, deletions)
    const { due = [], later = [] } = Object.groupBy(proven, ({ id }) =>
      deletionsUntilMs === null || ulidTimeMs(id) <= deletionsUntilMs ? 'due' : 'later',
    )
    if (state === 'refused') return { deletions: due, unprovenDeletions: [], unrelatedDeletions: own }
    const reusedMs = holdersOf(this.#identity.externalLabels, this.#listed.claims)[0]?.reusedMs ?? 0
    const unrelatedDeletions = own.filter(({ id }) => ulidTimeMs(id) <= reusedMs)
    return { deletions: due, unprovenDeletions: [...later, ...unproven], unrelatedDeletions }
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
      if (!this.#closed) this.#timer = this.#deps.clock.after(waitMs, () => void this.list().catch(() => {}))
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
    await this.#firstList()
    for (let isRetry = false; ; isRetry = true) {
      const reading = this.#reader.begin(scope, signal, this.#unlisted())
      const result = await work(reading).finally(() => reading.close())
      if (isRetry || !reading.isOutdated) return result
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
    // Uploads report why the claim is not held
    if (['unchecked', 'waiting', 'refused'].includes(this.#standing.state)) return false
    if (this.#listedMs === null || !(await this.#maintenance.run(this.#confirmed, this.#identity.externalLabels)))
      return false
    await this.listAgain()
    return true
  }

  status(): HistoryStatus {
    const { blocks, partial, problems } = this.#catalog
    return {
      bucket: this.#bucket.name,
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
      ownBlocks: this.#ownBlocks(),
      ...this.#deletionsForStorage(),
      partnerDeletions: this.#catalog.deletions.filter(({ owner }) => kindOf(owner, this.#identity) === 'partner'),
      unlisted: this.#unlisted(),
      lastSources: this.#servers?.extents ?? null,
      sources: this.#reader.extents(),
      identity: this.#identity,
      cachedBytes: this.#files.bytes,
      uploads: { done: this.#uploader.uploaded, failed: this.#uploader.failed },
      compactions: {
        done: this.#maintenance.done,
        failed: this.#maintenance.failed,
        halted: this.#maintenance.halted(this.#confirmed, this.#identity.externalLabels),
      },
      failing: {
        claim: this.#standing.state === 'unclaimed',
        compaction: this.#maintenance.trouble !== '',
        cleanup: this.#maintenance.cleanupFailure !== null,
      },
      removals: this.#removals,
      traffic: this.#bucket.traffic,
    }
  }

  /** For the status page: the contents of the bucket, and problems. */
  overview(): Omit<HistoryOverview, 'waiting'> {
    const { entries, blocks, partial, problems } = this.#catalog
    const { trouble, name: bucket } = this.#bucket
    const uploadedUntilMs = this.#uploadedUntilMs()
    const failures = new Set(
      [trouble ?? '', this.#standing.problem, this.#uploadTrouble, this.#maintenance.trouble].filter(
        (why) => why !== '',
      ),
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
        ...this.#maintenance.problems(this.#confirmed, this.#identity.externalLabels),
        ...overlaps(blocks),
      ],
    }
  }

  /**
   * Time up to which this server itself has uploaded samples.
   * Blocks of its replicas do not count, nor do blocks that a wrong clock has dated in the future.
   */
  #uploadedUntilMs(): number {
    const latestMs = this.#deps.clock.nowMs() + futureMsMax
    return this.#ownBlocks().reduce(
      (end, { minTime, maxTime }) => (minTime > latestMs ? end : Math.max(end, maxTime)),
      -Infinity,
    )
  }

  #ownBlocks(): BucketBlock[] {
    return [...this.#catalog.entries, ...this.#catalog.damaged].flatMap((entry) => {
      const { ulid, minTime, maxTime, resolutionMs, sources } = entry.block
      const state = 'why' in entry ? 'damaged' : entry.markedForDeletionMs === null ? 'intact' : 'marked'
      return this.#isOwn(entry.block) ? [{ ulid, minTime, maxTime, resolutionMs, sources, state }] : []
    })
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#listing?.catch(() => {})
    this.#reader.close()
    this.#files.close()
    await this.#bucket.close()
  }

  get #isOutdated(): boolean {
    const ageMs = this.#listedMs === null ? Infinity : this.#deps.clock.nowMs() - this.#listedMs
    return ageMs > this.#options.listEveryMs + outdatedMs
  }

  #unlisted(): Unlisted[] {
    if (!this.#isOutdated) return []
    const isListed = this.#listedMs !== null
    const why =
      this.#bucket.trouble ??
      `${this.#bucket.name} ${isListed ? 'has not been listed for some minutes' : 'is still being listed'}`
    const state = {
      isListed,
      isInHive: this.#options.node !== undefined,
      own: this.#identity.externalLabels,
      nowMs: this.#deps.clock.nowMs(),
    }
    return unlistedBlocks(this.#servers, state).map((extent) => ({ ...extent, why }))
  }

  async #list(): Promise<void> {
    const { clock, logger } = this.#deps
    const before = this.#bucket.trouble
    try {
      this.#noted = []
      const catalog = await this.#catalogs.read()
      for (const problem of catalog.problems)
        if (!this.#catalog.problems.includes(problem)) logger.error({ problem }, 'a block in the bucket is left out')
      this.#use(this.#noted.reduce(withRecords, catalog))
      if (this.#listedMs === null || before !== null)
        logger.info({ bucket: this.#bucket.name, blocks: catalog.blocks.length }, 'the bucket is listed')
      this.#listedMs = clock.nowMs()
      this.#saveCatalog()
    } catch (thrown) {
      if (before === null)
        logger.warn(
          { bucket: this.#bucket.name, err: messageOf(thrown) },
          'the bucket cannot be listed; it is tried again',
        )
      throw thrown
    }
  }

  /**
   * Saves the servers, and the descriptions of blocks once enough are new; after a restart, the others are read again.
   */
  #saveCatalog(): void {
    const { disk, logger } = this.#deps
    const bucket = this.#catalog.entries.some(({ markedForDeletionMs }) => markedForDeletionMs === null)
      ? this.#bucket.name
      : ''
    this.#servers = { listedMs: Math.round(this.#listedMs!), bucket, extents: this.#reader.extents() }
    try {
      const content = JSON.stringify([bucket, this.#servers.extents])
      if (content !== this.#savedServers) writeServers(disk, this.#serversFile, this.#servers)
      this.#savedServers = content
      if (this.#catalogs.fetched - this.#savedBlocks < newBlocksToSave) return
      writeCatalog(disk, this.#catalogFile, this.#catalogs.known)
      this.#savedBlocks = this.#catalogs.fetched
    } catch (thrown) {
      logger.warn({ err: messageOf(thrown) }, 'cannot keep the list of blocks: it will be read from the bucket again')
    }
  }

  get #catalogFile(): string {
    return `${this.#options.directory}/blocks.jsonl`
  }

  get #serversFile(): string {
    return `${this.#options.directory}/servers.json`
  }

  /** Waits a while for the first list, unless it has failed. */
  async #firstList(): Promise<void> {
    if (this.#listedMs === null && this.#bucket.trouble === null)
      await Promise.race([this.list().catch(() => {}), this.#deps.clock.sleep(firstListMs)])
  }
}
