// Records which blocks have arrived from elsewhere (a join, backfill, import or restore), so that retention rules leave
// them alone for one delay: the time in which a notice tells the operator what the rules will remove
// (docs/internals/retention-rules.md#arrivals). An arrival is a group of blocks that wait together.
//
// Arrivals are stored in each shard's manifest, the file that says what the shard should contain. Copies and splits of
// a replica inherit it. Arrivals identify blocks by their compaction sources, which merges and rewrites preserve.
//
// In a hive, the import of such a block calls `add`. A single server simply finds new blocks in its directory, so its
// manifests also list the blocks that it already knows (`knownBlocks`). Foreign blocks, which have series of all
// shards, are listed with shard 0.
import type { TimeSpan } from '../../../../protocols/bus/repair-messages.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { rangeOf } from '../../../core/base/time/closed-ranges.ts'
import { sourcesOf, type BlockMeta } from '../../tsdb/block/meta.ts'
import { overlaps } from '../shared/losses.ts'
import type { Announcement, BlockArrival } from '../shared/manifest-file.ts'
import type { WorkerSetup } from '../shared/worker-protocol.ts'
import { isForeign, shardOf } from './block-owners.ts'
import type { Manifests } from './repair/manifests.ts'

export type BlockArrivalsDependencies = Readonly<{
  setup: Pick<WorkerSetup, 'hive' | 'ruleDelay'>
  shards: ReadonlyMap<number, unknown>
  manifests: Manifests
  /** Called when the result of `isWaiting` may have changed. */
  onChange: () => void
}>

/**
 * An arrival accepts further blocks for this share of the delay. Its blocks wait together, and can be merged. Each new
 * block restarts the delay, so without this limit a daily backfill would keep its first samples for ever.
 */
const openShareOfDelay = 0.1

export class BlockArrivals {
  readonly #deps: BlockArrivalsDependencies
  readonly #setCache = new WeakMap<readonly string[], ReadonlySet<string>>()

  constructor(deps: BlockArrivalsDependencies) {
    this.#deps = deps
  }

  all(): BlockArrival[] {
    return [...this.#deps.shards.keys()].flatMap((shard) => this.#arrivalsOf(shard))
  }

  /** Whether retention rules must leave a block alone. Only for blocks that this worker manages. */
  isWaiting(meta: BlockMeta): boolean {
    if (this.#deps.setup.hive !== undefined && isForeign(meta)) return true
    if (this.#isUnlisted(meta)) return true
    return this.#arrivalsOf(shardOf(meta)).some((arrival) => this.#includes(arrival, meta))
  }

  /**
   * A key that is equal for blocks whose delays end together. Only such blocks may be merged: merging others would
   * prolong or shorten a delay.
   */
  mergeGroupOf(meta: BlockMeta): string {
    if (this.#isUnlisted(meta)) return meta.ulid
    return this.#arrivalsOf(shardOf(meta))
      .map((arrival) => (this.#includes(arrival, meta) ? '1' : '0'))
      .join('')
  }

  /** Whether an arrival of this block's shard overlaps its time range. */
  hasOverlapWith(meta: BlockMeta): boolean {
    return this.#arrivalsOf(shardOf(meta)).some((arrival) => overlaps(arrival, rangeOf(meta)))
  }

  /** Begins the delay of new blocks of one shard. The caller saves the manifest. */
  add(shard: number, metas: readonly BlockMeta[]): void {
    if (metas.length === 0) return
    const arrivals = this.#arrivalsOf(shard)
    // The blocks join the newest arrival that still accepts blocks. Without one, they form a new arrival
    const openArrival = arrivals.findLast(({ isOpen }) => isOpen)
    const spans: TimeSpan[] = metas.map(rangeOf)
    if (openArrival !== undefined) spans.unshift(openArrival)

    const joined: BlockArrival = {
      startMs: smallest(spans.map(({ startMs }) => startMs)),
      endMs: largest(spans.map(({ endMs }) => endMs)),
      sources: [...(openArrival?.sources ?? []), ...metas.map(firstSourceOf)],
      announced: null,
      ageMs: openArrival?.ageMs ?? 0,
      isOpen: true,
    }
    this.#setArrivals(shard, [...arrivals.filter((arrival) => arrival !== openArrival), joined])
  }

  /**
   * Adds a block to the arrivals that overlap its time range, because it may have their samples under another source.
   * Returns whether there are such arrivals. The caller saves the manifest.
   */
  addToOverlapping(meta: BlockMeta): boolean {
    this.#addToArrivals(meta, (arrival) => overlaps(arrival, rangeOf(meta)))
    return this.hasOverlapWith(meta)
  }

  /** Registers a block that this worker has written. @param parents the open blocks from which it was made. */
  addWritten(meta: BlockMeta, parents: readonly BlockMeta[]): void {
    const { manifests } = this.#deps
    const shard = shardOf(meta)
    const { knownBlocks } = manifests.of(shard)
    if (knownBlocks !== undefined) manifests.change(shard, { knownBlocks: [...knownBlocks, meta.ulid] })

    // A block belongs to the arrivals of its parents. It usually has their sources, which is enough. But the rewrite of
    // a damaged block has new sources, so it must be added
    const hasInherited = this.#addToArrivals(meta, (arrival) =>
      parents.some((parent) => this.#includes(arrival, parent)),
    )
    if (hasInherited || knownBlocks !== undefined) manifests.save(shard)
  }

  /** Removes a block from its arrival, when the replay shows that the shard itself cut it just before a crash. */
  removeIfCutHere(meta: BlockMeta): void {
    const arrivals = this.#arrivalsOf(shardOf(meta))
    if (!arrivals.some(({ sources }) => this.#cachedSet(sources).has(meta.ulid))) return
    const remaining = arrivals
      .map((arrival) => ({ ...arrival, sources: arrival.sources.filter((source) => source !== meta.ulid) }))
      .filter(({ sources }) => sources.length > 0)
    this.#setArrivals(shardOf(meta), remaining)
  }

  /**
   * Forgets a deleted block, so that it counts as new if it is copied back from a snapshot. The caller or the next
   * reload saves the manifest.
   */
  forgetDeleted(meta: BlockMeta): void {
    const { manifests } = this.#deps
    const knownBlocks = manifests.of(shardOf(meta)).knownBlocks?.filter((ulid) => ulid !== meta.ulid)
    if (knownBlocks !== undefined) manifests.change(shardOf(meta), { knownBlocks })
  }

  /**
   * Finds the new blocks of a single server. To be called after each reload; the caller saves the manifests.
   * @param metas the open blocks that this worker manages.
   * @param present the names of all blocks in the directory, including those that cannot be opened now.
   */
  reconcile(metas: readonly BlockMeta[], present: ReadonlySet<string>): void {
    const { setup, shards, manifests } = this.#deps
    const byShard = Map.groupBy(metas, shardOf)
    for (const shard of shards.keys()) {
      if (this.#tracksKnownBlocks) {
        this.#updateKnownBlocks(shard, byShard.get(shard) ?? [], present)
      } else if (manifests.of(shard).knownBlocks !== undefined) {
        // The server has joined a hive, or no longer has retention rules. Without rules, it drops its arrivals too
        manifests.change(shard, { knownBlocks: undefined, ...(setup.hive === undefined && { arrivals: [] }) })
      }
    }
  }

  /**
   * Counts the time for which a notice has announced the arrivals to the operator, and ends those whose delay has
   * passed. `rules` is a digest of the rules in that notice.
   */
  count({ rules, delayMs, passedMs }: Announcement): void {
    const { shards, manifests } = this.#deps
    for (const shard of shards.keys().filter((id) => this.#arrivalsOf(id).length > 0)) {
      const updated = this.#arrivalsOf(shard).map((arrival) => {
        // The wait begins at 0 if the arrival is new or the rules have changed, because the notice was not shown yet
        const waitedMs = arrival.announced?.rules === rules ? arrival.announced.waitedMs + passedMs : 0
        const ageMs = arrival.ageMs + passedMs
        return { ...arrival, announced: { rules, waitedMs }, ageMs, isOpen: ageMs < openShareOfDelay * delayMs }
      })
      const stillWaiting = updated.filter(({ announced }) => announced.waitedMs < delayMs)
      this.#setArrivals(shard, stillWaiting)
      manifests.save(shard)
    }
  }

  /** True on a single server with a file of retention rules. */
  get #tracksKnownBlocks(): boolean {
    const { hive, ruleDelay } = this.#deps.setup
    return hive === undefined && ruleDelay !== undefined
  }

  #updateKnownBlocks(shard: number, metas: readonly BlockMeta[], present: ReadonlySet<string>): void {
    const { setup, manifests } = this.#deps
    const storedUlids = manifests.of(shard).knownBlocks
    // For a manifest that has no list yet. If the rules' delay begins with this start, it protects all blocks anyway.
    // If it continues from an earlier run, that was release 0.9, and foreign blocks may have been added since
    const isInitiallyKnown = (meta: BlockMeta): boolean => setup.ruleDelay === 'begins' || !isForeign(meta)
    const knownUlids = storedUlids ?? metas.filter(isInitiallyKnown).map(ulidOf)
    const isKnown = (ulid: string): boolean => this.#cachedSet(knownUlids).has(ulid)

    const newBlocks = metas.filter(({ ulid }) => !isKnown(ulid))
    const remainingUlids = knownUlids.filter((ulid) => present.has(ulid))
    const isUnchanged = newBlocks.length === 0 && remainingUlids.length === knownUlids.length
    if (storedUlids !== undefined && isUnchanged) return
    manifests.change(shard, { knownBlocks: [...remainingUlids, ...newBlocks.map(ulidOf)] })

    // A block whose parents are all known was merged here just before a crash. It joins the arrivals of its parents
    const isMerged = ({ compaction: { parents } }: BlockMeta): boolean =>
      parents.length > 0 && parents.every(({ ulid }) => isKnown(ulid))
    for (const merged of newBlocks.filter(isMerged)) {
      const parents = metas.filter((meta) => hasParent(merged, meta))
      this.#addToArrivals(merged, (arrival) => parents.some((parent) => this.#includes(arrival, parent)))
    }

    const arrivedBlocks = newBlocks.filter((meta) => !isMerged(meta))
    this.add(shard, arrivedBlocks)
    this.#deps.onChange()
  }

  /** Adds a block to the arrivals that `isSelected` selects. Returns whether any has changed. */
  #addToArrivals(meta: BlockMeta, isSelected: (arrival: BlockArrival) => boolean): boolean {
    const arrivals = this.#arrivalsOf(shardOf(meta))
    const arrivalsToExtend = arrivals.filter((arrival) => !this.#includes(arrival, meta) && isSelected(arrival))
    if (arrivalsToExtend.length === 0) return false
    const extended = (arrival: BlockArrival): BlockArrival => ({
      ...arrival,
      sources: [...arrival.sources, firstSourceOf(meta)],
    })
    this.#setArrivals(
      shardOf(meta),
      arrivals.map((arrival) => (arrivalsToExtend.includes(arrival) ? extended(arrival) : arrival)),
    )
    return true
  }

  #setArrivals(shard: number, arrivals: readonly BlockArrival[]): void {
    const before = this.#arrivalsOf(shard)
    this.#deps.manifests.change(shard, { arrivals })
    const haveSameBlocks =
      arrivals.length === before.length && arrivals.every(({ sources }, i) => sources === before[i]!.sources)
    if (!haveSameBlocks) this.#deps.onChange()
  }

  #arrivalsOf(shard: number): readonly BlockArrival[] {
    return this.#deps.manifests.of(shard).arrivals ?? []
  }

  /** On a single server with rules: whether a block was opened since the last reload, or its shard is not open. */
  #isUnlisted(meta: BlockMeta): boolean {
    if (!this.#tracksKnownBlocks) return false
    const { knownBlocks } = this.#deps.manifests.of(shardOf(meta))
    return knownBlocks === undefined || !this.#cachedSet(knownBlocks).has(meta.ulid)
  }

  #includes({ sources }: BlockArrival, meta: BlockMeta): boolean {
    const set = this.#cachedSet(sources)
    return sourcesOf(meta).some((source) => set.has(source))
  }

  #cachedSet(names: readonly string[]): ReadonlySet<string> {
    return this.#setCache.getOrInsertComputed(names, () => new Set(names))
  }
}

const ulidOf = ({ ulid }: BlockMeta): string => ulid

const firstSourceOf = (meta: BlockMeta): string => sourcesOf(meta)[0]!

const hasParent = ({ compaction }: BlockMeta, parent: BlockMeta): boolean =>
  compaction.parents.some(({ ulid }) => ulid === parent.ulid)
