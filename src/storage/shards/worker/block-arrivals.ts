// Records which blocks have arrived from elsewhere (a join, backfill, import or restore), so that retention rules leave
// them alone for one delay (docs/internals/retention-rules.md#arrivals). An arrival is a group of blocks that wait
// together. Arrivals are stored in each shard's manifest, which copies and splits of a replica inherit. They identify
// blocks by their compaction sources, which merges and rewrites preserve.
//
// In a hive, every such block is imported, which reports it. A single server simply finds them in its directory, so its
// manifests also list the blocks that it knows (`knownBlocks`). Foreign blocks, which have series of all shards, count
// as those of shard 0. A manifest is the file that says what a shard should contain.
import type { TimeSpan } from '../../../../protocols/bus/repair-messages.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import { overlaps, spanOf } from '../shared/losses.ts'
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
const openShare = 0.1

export class BlockArrivals {
  readonly #deps: BlockArrivalsDependencies
  readonly #sets = new WeakMap<readonly string[], ReadonlySet<string>>()

  constructor(deps: BlockArrivalsDependencies) {
    this.#deps = deps
  }

  all(): BlockArrival[] {
    return [...this.#deps.shards.keys()].flatMap((shard) => this.#of(shard))
  }

  /** Whether retention rules must leave a block alone. Only for blocks that this worker manages. */
  isWaiting(meta: BlockMeta): boolean {
    if (this.#deps.setup.hive !== undefined && isForeign(meta)) return true
    return this.#isUnlisted(meta) || this.#of(shardOf(meta)).some((arrival) => this.#includes(arrival, meta))
  }

  /**
   * A key that is equal for blocks whose delays end together. Only such blocks may be merged: merging others would
   * prolong or shorten a delay.
   */
  groupOf(meta: BlockMeta): string {
    if (this.#isUnlisted(meta)) return meta.ulid
    // A 1 or a 0 for each arrival of the shard, by whether it includes the block
    return this.#of(shardOf(meta))
      .map((arrival) => Number(this.#includes(arrival, meta)))
      .join('')
  }

  /** Whether an arrival of this block's shard overlaps its time range. */
  overlap(meta: BlockMeta): boolean {
    return this.#of(shardOf(meta)).some((arrival) => overlaps(arrival, spanOf(meta)))
  }

  /** Begins the delay of new blocks of one shard. The caller saves the manifest. */
  add(shard: number, metas: readonly BlockMeta[]): void {
    if (metas.length === 0) return
    const arrivals = this.#of(shard)
    const open = arrivals.filter(({ isOpen }) => isOpen).slice(-1)
    const spans: TimeSpan[] = [...open, ...metas.map(spanOf)]
    const joined: BlockArrival = {
      startMs: smallest(spans.map(({ startMs }) => startMs)),
      endMs: largest(spans.map(({ endMs }) => endMs)),
      sources: [...open.flatMap(({ sources }) => sources), ...metas.map((meta) => sourcesOf(meta)[0]!)],
      announced: null,
      ageMs: open[0]?.ageMs ?? 0,
      isOpen: true,
    }
    this.#change(shard, [...arrivals.filter((arrival) => arrival !== open[0]), joined])
  }

  /**
   * Adds a block to the arrivals that overlap its time range, because it may have their samples under another source.
   * Returns whether there are such arrivals. The caller saves the manifest.
   */
  share(meta: BlockMeta): boolean {
    this.#extend(meta, (arrival) => overlaps(arrival, spanOf(meta)))
    return this.overlap(meta)
  }

  /** Registers a block that this worker has written. @param parents those of its parents that are open. */
  written(meta: BlockMeta, parents: readonly BlockMeta[]): void {
    const { manifests } = this.#deps
    const shard = shardOf(meta)
    const { knownBlocks } = manifests.of(shard)
    if (knownBlocks !== undefined) manifests.change(shard, { knownBlocks: [...knownBlocks, meta.ulid] })
    // A block inherits the arrivals of its parents. Usually its sources do that, but a rewritten damaged block has new
    // ones
    const hasInherited = this.#extend(meta, (arrival) => parents.some((parent) => this.#includes(arrival, parent)))
    if (hasInherited || knownBlocks !== undefined) manifests.save(shard)
  }

  /** Removes a block from its arrival, when the replay shows that the shard itself cut it just before a crash. */
  recognize(meta: BlockMeta): void {
    const arrivals = this.#of(shardOf(meta))
    if (!arrivals.some(({ sources }) => this.#setOf(sources).has(meta.ulid))) return
    const others = arrivals.map((one) => ({ ...one, sources: one.sources.filter((source) => source !== meta.ulid) }))
    this.#change(
      shardOf(meta),
      others.filter(({ sources }) => sources.length > 0),
    )
  }

  /**
   * Forgets a deleted block, so that it counts as new if it is copied back from a snapshot. The caller or the next
   * reload saves the manifest.
   */
  removed(meta: BlockMeta): void {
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
      if (this.#listsBlocks) this.#list(shard, byShard.get(shard) ?? [], present)
      else if (manifests.of(shard).knownBlocks !== undefined)
        manifests.change(shard, { knownBlocks: undefined, ...(setup.hive === undefined && { arrivals: [] }) })
    }
  }

  /**
   * Counts the time for which a notice has announced the arrivals to the operator, and ends those whose delay has
   * passed. `rules` is a digest of the rules in that notice.
   */
  count({ rules, delayMs, passedMs }: Announcement): void {
    const { shards, manifests } = this.#deps
    for (const shard of shards.keys().filter((id) => this.#of(id).length > 0)) {
      const counted = this.#of(shard).map((arrival) => {
        // The notice of a new arrival, or of other rules, is shown only from now on
        const waitedMs = arrival.announced?.rules === rules ? arrival.announced.waitedMs + passedMs : 0
        const ageMs = arrival.ageMs + passedMs
        return { ...arrival, announced: { rules, waitedMs }, ageMs, isOpen: ageMs < openShare * delayMs }
      })
      this.#change(
        shard,
        counted.filter(({ announced }) => announced.waitedMs < delayMs),
      )
      manifests.save(shard)
    }
  }

  get #listsBlocks(): boolean {
    const { hive, ruleDelay } = this.#deps.setup
    return hive === undefined && ruleDelay !== undefined
  }

  #list(shard: number, metas: readonly BlockMeta[], present: ReadonlySet<string>): void {
    const { setup, manifests } = this.#deps
    const before = manifests.of(shard).knownBlocks
    // If the manifest has no list yet: a delay of the rules that begins now covers all blocks anyway, so all count as
    // known. If the delay continues, release 0.9 ran last, and foreign blocks may have been added since
    const known = before ?? metas.filter((meta) => setup.ruleDelay === 'begins' || !isForeign(meta)).map(nameOf)
    const isKnown = (ulid: string): boolean => this.#setOf(known).has(ulid)
    const unknown = metas.filter(({ ulid }) => !isKnown(ulid))
    const staying = known.filter((ulid) => present.has(ulid))
    if (before !== undefined && unknown.length === 0 && staying.length === known.length) return

    // A block whose parents are all known is the result of a merge that a crash kept from being listed
    const isMerged = ({ compaction: { parents } }: BlockMeta): boolean =>
      parents.length > 0 && parents.every(({ ulid }) => isKnown(ulid))
    manifests.change(shard, { knownBlocks: [...staying, ...unknown.map(nameOf)] })
    for (const meta of unknown.filter(isMerged))
      this.#extend(meta, (arrival) => metas.some((one) => isParentOf(meta, one) && this.#includes(arrival, one)))
    this.add(
      shard,
      unknown.filter((meta) => !isMerged(meta)),
    )
    this.#deps.onChange()
  }

  /** Adds a block to the arrivals that `isMeant` selects. Returns whether any has changed. */
  #extend(meta: BlockMeta, isMeant: (arrival: BlockArrival) => boolean): boolean {
    const arrivals = this.#of(shardOf(meta))
    const lacking = arrivals.filter((arrival) => !this.#includes(arrival, meta) && isMeant(arrival))
    if (lacking.length === 0) return false
    const extended = (arrival: BlockArrival): BlockArrival => ({
      ...arrival,
      sources: [...arrival.sources, sourcesOf(meta)[0]!],
    })
    this.#change(
      shardOf(meta),
      arrivals.map((arrival) => (lacking.includes(arrival) ? extended(arrival) : arrival)),
    )
    return true
  }

  #change(shard: number, arrivals: readonly BlockArrival[]): void {
    const before = this.#of(shard)
    this.#deps.manifests.change(shard, { arrivals })
    if (arrivals.length !== before.length || arrivals.some(({ sources }, i) => sources !== before[i]!.sources))
      this.#deps.onChange()
  }

  #of(shard: number): readonly BlockArrival[] {
    return this.#deps.manifests.of(shard).arrivals ?? []
  }

  /** On a single server with rules: whether a block was opened since the last reload, or its shard is not open. */
  #isUnlisted(meta: BlockMeta): boolean {
    if (!this.#listsBlocks) return false
    const { knownBlocks } = this.#deps.manifests.of(shardOf(meta))
    return knownBlocks === undefined || !this.#setOf(knownBlocks).has(meta.ulid)
  }

  #includes({ sources }: BlockArrival, meta: BlockMeta): boolean {
    const set = this.#setOf(sources)
    return sourcesOf(meta).some((source) => set.has(source))
  }

  #setOf(names: readonly string[]): ReadonlySet<string> {
    let set = this.#sets.get(names)
    if (set === undefined) this.#sets.set(names, (set = new Set(names)))
    return set
  }
}

const nameOf = ({ ulid }: BlockMeta): string => ulid

const isParentOf = ({ compaction }: BlockMeta, parent: BlockMeta): boolean =>
  compaction.parents.some(({ ulid }) => ulid === parent.ulid)

function sourcesOf({ ulid, compaction: { sources } }: BlockMeta): readonly string[] {
  return sources.length === 0 ? [ulid] : sources
}
