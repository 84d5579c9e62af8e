// Makes hinted records visible to queries. These are records that writers have spooled while the log is down, and have
// sent directly to a replica. Queries merge them with the stored samples (merged-source.ts), until the log has
// delivered them all.
//
// Writers keep these records, and send them again when a replica lacks them (hint-sender.ts). So hints that are damaged
// or outdated are simply discarded. The log never delivers the hints of a writer that has died for good. They may be
// the only copy of its last samples, so they move to the disk, and stay until retention has passed them.
//
// The main shard is the regular one, which follows the log. Its hints are in temporary heads and blocks beside it
// (shard-hints.ts). The newest of these heads, `open`, takes the records.
import type { BatchDeletion } from '../../../../../protocols/bus/batch-parts.ts'
import { messageOf } from '../../../../core/base/errors.ts'
import { damagedFileOf } from '../../../tsdb/block/corrupt.ts'
import type { BlockReader } from '../../../tsdb/block/reader.ts'
import type { Head } from '../../../tsdb/head/head.ts'
import type { ReadView } from '../../../tsdb/head/read-view.ts'
import { headPart, type SeriesPart } from '../../../tsdb/query/merged-source.ts'
import type { Isolation } from '../../shared/isolation.ts'
import type { IdentifiedRecord, RecordId } from '../../shared/operations.ts'
import type { WorkerSetup } from '../../shared/worker-protocol.ts'
import { BlockCut } from '../block-cut.ts'
import { BlockMetrics } from '../block-metrics.ts'
import { narrowShard } from '../shard-split.ts'
import type { Shard } from '../shard.ts'
import { hintsDirectory, ShardHints, type ShardHintsDependencies } from './shard-hints.ts'

export type HintedRecordsDependencies = Omit<ShardHintsDependencies, 'cut' | 'newFolder' | 'onDamage'> &
  Readonly<{ setup: Pick<WorkerSetup, 'blockSegmentBytesMax'> }>

export type HeldHints = Readonly<{ heads: readonly Shard[]; blocks: readonly BlockReader[] }>

/** Has a 1 at the index of each shard that is read. Null means all shards. */
type ShardMask = Uint8Array | null
const allShards: ShardMask = null

export class HintedRecords {
  readonly #deps: HintedRecordsDependencies
  readonly #hintsByShard = new Map<number, ShardHints>()
  /** The highest number in use as the name of a folder of hints. */
  #lastFolder = 0

  constructor(deps: HintedRecordsDependencies) {
    this.#deps = deps
  }

  /** Whether all hints are on the disk. */
  get areSaved(): boolean {
    return this.#hintsByShard.values().every(({ isSaved }) => isSaved)
  }

  /** Takes over the hints that an earlier process has left. Must be called before the shard applies a record. */
  load(mainShard: Shard): void {
    const { disk, setup } = this.#deps
    if (setup.hive === undefined) return
    try {
      const names = disk.list(hintsDirectory(setup.dataDirectory, mainShard.id))
      if (names.length === 0) return
      // The checkpoint's name is no number, and counts as 0
      for (const name of names) this.#lastFolder = Math.max(this.#lastFolder, Number(name) || 0)
      this.#getOrCreate(mainShard).load()
      this.discardIfDelivered(mainShard)
    } catch (thrown) {
      this.#discardUnreadable(mainShard.id, messageOf(thrown))
    }
  }

  /** Whether a record is already visible to queries, from the log or as a hint. */
  has(mainShard: Shard, { publisher, sequence }: RecordId): boolean {
    if (mainShard.hasPassed(publisher, sequence)) return true
    const hints = this.#hintsByShard.get(mainShard.id)
    return hints !== undefined && hints.open.shard.hasPassed(publisher, sequence)
  }

  apply(mainShard: Shard, record: IdentifiedRecord): void {
    if (!this.has(mainShard, record)) this.#getOrCreate(mainShard).apply(record)
  }

  /**
   * Discards a shard's hints if the log has delivered them all to the main shard.
   * @param retentionCutoffMs retention has removed the shard's blocks before this time. A writer whose last hint
   * arrived before it is not waited for, because the log never delivers the hints of a dead writer. By default, all
   * writers are waited for.
   */
  discardIfDelivered(mainShard: Shard, retentionCutoffMs = -Infinity): void {
    const hints = this.#hintsByShard.get(mainShard.id)
    if (hints === undefined) return
    // A publisher is a writer, and `lastSequence` numbers its last hint
    for (const [publisher, { lastSequence }] of hints.open.shard.publishers) {
      const isDelivered = mainShard.hasPassed(publisher, lastSequence)
      const isStillNeeded = !isDelivered && hints.lastArrivalMs(publisher) >= retentionCutoffMs
      if (isStillNeeded) return
    }
    this.forget(mainShard.id)
  }

  /**
   * Discards a shard's hints if all are delivered or past retention, or else moves them to the disk if they are idle.
   * @param retentionCutoffMs the end of the shard's newest block that retention has removed.
   */
  maintain(mainShard: Shard, retentionCutoffMs: number): void {
    this.discardIfDelivered(mainShard, retentionCutoffMs)
    this.#hintsByShard.get(mainShard.id)?.saveIfIdle()
  }

  /** Applies deletions to the hints, which may also have samples that the log has already delivered. */
  delete(shard: number, deletions: readonly BatchDeletion[]): void {
    this.#changeOrDiscard(shard, (hinted) => deletions.forEach((deletion) => hinted.deleteSamples(deletion)))
  }

  /** After a split of the shard, drops the series that now belong to the new shard. */
  narrow({ id, modulus }: Shard): void {
    this.#changeOrDiscard(id, (hinted) => narrowShard(hinted, modulus))
  }

  forget(shard: number): void {
    const hints = this.#hintsByShard.get(shard)
    this.#hintsByShard.delete(shard)
    hints?.discard()
  }

  /** Discards the hints of a shard if the error of a failed read names one of their files. */
  noteDamage(thrown: unknown): void {
    const file = damagedFileOf(thrown)
    for (const [shard, { directory }] of this.#hintsByShard)
      if (file?.startsWith(`${directory}/`)) this.#discardUnreadable(shard, messageOf(thrown))
  }

  close(): void {
    for (const hints of this.#hintsByShard.values()) hints.close()
    this.#hintsByShard.clear()
  }

  heads(): Head[] {
    return this.#selectedHints(allShards).flatMap(({ heads }) => heads.map(({ head }) => head))
  }

  blocks(): BlockReader[] {
    return this.#selectedHints(allShards).flatMap(({ blocks }) => blocks)
  }

  /** The present heads and blocks. They stay readable until `release`, even if the log delivers their records. */
  hold(): HeldHints & Readonly<{ release: () => void }> {
    const allHints = this.#selectedHints(allShards)
    const releases = allHints.map((hints) => hints.hold())
    return {
      heads: allHints.flatMap(({ heads }) => heads),
      blocks: this.blocks(),
      release: () => releases.forEach((release) => release()),
    }
  }

  /** The heads and blocks of hints, as sources that a query can merge. */
  parts(shards: ShardMask): SeriesPart[] {
    const withoutView = (): null => null
    return this.#selectedHints(shards).flatMap((hints) => partsOf(hints, withoutView))
  }

  /**
   * Like `parts`, but hides unfinished appends and hints that arrive later. The parts stay readable until `close`, even
   * if the log delivers their records meanwhile, because the query would not see those in the main head.
   */
  openParts(shards: ShardMask, isolation: Isolation | undefined): Readonly<{ parts: SeriesPart[]; close: () => void }> {
    const cleanups = this.#selectedHints(shards).map((hints) => hints.hold())
    const openView = ({ head, recent }: Shard): ReadView => {
      const view = head.views.open(recent!.capsOf(isolation))
      view.freeze()
      cleanups.push(() => view.close())
      return view
    }
    const parts = this.#selectedHints(shards).flatMap((hints) => partsOf(hints, openView))
    return { parts, close: () => cleanups.forEach((cleanUp) => cleanUp()) }
  }

  #getOrCreate(mainShard: Shard): ShardHints {
    const existing = this.#hintsByShard.get(mainShard.id)
    if (existing !== undefined) return existing

    const { disk, clock, setup } = this.#deps
    const hints: ShardHints = new ShardHints(mainShard, {
      ...this.#deps,
      // These blocks do not count in the metrics of the storage
      cut: new BlockCut({ disk, clock, metrics: new BlockMetrics(), segmentBytesMax: setup.blockSegmentBytesMax }),
      newFolder: () => String(++this.#lastFolder),
      onDamage: (why) => {
        // Deferred, because a query or a job is in the middle of reading the head
        clock.after(0, () => {
          if (this.#hintsByShard.get(mainShard.id) === hints) this.#discardUnreadable(mainShard.id, why)
        })
      },
    })
    this.#hintsByShard.set(mainShard.id, hints)
    return hints
  }

  /**
   * Changes a shard's hints if they are all in the open head. Otherwise they cannot be changed, and are discarded:
   * writers then resend the records that the log has yet to deliver.
   */
  #changeOrDiscard(shard: number, change: (hinted: Shard) => void): void {
    const hints = this.#hintsByShard.get(shard)
    if (hints?.isOneHead === true) change(hints.open.shard)
    else this.forget(shard)
  }

  #discardUnreadable(shard: number, why: string): void {
    this.#deps.log.warn({ shard, err: why }, 'Cannot read hinted samples: their writers send them again')
    this.forget(shard)
  }

  #selectedHints(shards: ShardMask): ShardHints[] {
    return [...this.#hintsByShard].filter(([id]) => shards === null || shards[id] === 1).map(([, hints]) => hints)
  }
}

/**
 * A shard's hints as parts for a query's merge. Where several parts have a sample with the same time:
 * - Among hints, the first to arrive must win. The merge takes the last part's sample, so the oldest part comes last.
 * - A stored sample must win over any hint. The merge ensures this for parts that are marked `isPending`.
 */
function partsOf({ heads, blocks }: ShardHints, viewOf: (shard: Shard) => ReadView | null): SeriesPart[] {
  const headParts = heads.map((shard) => headPart(shard.head, { view: viewOf(shard) }))
  const oldestFirst = [...blocks.map(blockPart), ...headParts]
  return oldestFirst.toReversed().map((part) => ({ ...part, isPending: true }))
}

function blockPart(block: BlockReader): SeriesPart {
  return {
    minTime: block.meta.minTime,
    maxTime: block.meta.maxTime - 1,
    select: (...query) => block.selectCompiled(...query),
  }
}
