// Makes hinted records visible to queries. These are records that writers have spooled while the log is down, and have
// sent directly to a replica. Queries merge them with the stored samples (merged-source.ts), until the log has
// delivered them all.
//
// Writers keep these records, and send them again when a replica lacks them (hint-sender.ts). So hints that are damaged
// or outdated are simply discarded. The log never delivers the hints of a writer that has died for good. They may be
// the only copy of its last samples, so they move to the disk, and stay until retention has passed them.
//
// `main` is always the regular shard, which follows the log. Its hints are in temporary heads and blocks beside it
// (shard-hints.ts). The newest of these heads, `open`, takes the records. A parameter `shards` has a 1 for each shard
// that is read; null means all.
import type { BatchDeletion } from '../../../../../protocols/bus/batch-parts.ts'
import { messageOf } from '../../../../core/base/errors.ts'
import { damagedFileOf } from '../../../tsdb/block/corrupt.ts'
import type { BlockReader } from '../../../tsdb/block/reader.ts'
import type { Head } from '../../../tsdb/head/head.ts'
import type { ReadView } from '../../../tsdb/head/read-view.ts'
import { headPart, type SeriesPart } from '../../../tsdb/query/merged-source.ts'
import type { Isolation } from '../../shared/isolation.ts'
import type { HintedRecord, RecordId } from '../../shared/operations.ts'
import type { WorkerSetup } from '../../shared/worker-protocol.ts'
import { BlockCut } from '../block-cut.ts'
import { BlockMetrics } from '../block-metrics.ts'
import { narrowShard } from '../shard-split.ts'
import type { Shard } from '../shard.ts'
import { hintsDirectory, ShardHints, type ShardHintsDependencies } from './shard-hints.ts'

export type HintedRecordsDependencies = Omit<ShardHintsDependencies, 'cut' | 'newFolder' | 'onDamage'> &
  Readonly<{ setup: Pick<WorkerSetup, 'blockSegmentBytesMax'> }>

export type HeldHints = Readonly<{ heads: readonly Shard[]; blocks: readonly BlockReader[] }>

export class HintedRecords {
  readonly #deps: HintedRecordsDependencies
  readonly #shards = new Map<number, ShardHints>()
  /** The highest number in use as the name of a folder of hints. */
  #lastFolder = 0

  constructor(deps: HintedRecordsDependencies) {
    this.#deps = deps
  }

  /** Whether all hints are on the disk. */
  get areSaved(): boolean {
    return this.#shards.values().every(({ isSaved }) => isSaved)
  }

  /** Takes over the hints that an earlier process has left. Must be called before the shard applies a record. */
  load(main: Shard): void {
    const { disk, setup } = this.#deps
    if (setup.hive === undefined) return
    try {
      const names = disk.list(hintsDirectory(setup.dataDirectory, main.id))
      if (names.length === 0) return
      for (const name of names) this.#lastFolder = Math.max(this.#lastFolder, Number(name) || 0)
      this.#getOrCreate(main).load()
      this.applied(main)
    } catch (thrown) {
      this.#discardUnreadable(main.id, messageOf(thrown))
    }
  }

  /** Whether a record is already visible to queries, from the log or as a hint. */
  has(main: Shard, { publisher, sequence }: RecordId): boolean {
    return (
      main.hasPassed(publisher, sequence) ||
      this.#shards.get(main.id)?.open.shard.hasPassed(publisher, sequence) === true
    )
  }

  apply(main: Shard, record: HintedRecord): void {
    if (!this.has(main, record)) this.#getOrCreate(main).apply(record)
  }

  /**
   * Discards a shard's hints once the log has delivered them all. Writers whose last hint arrived before `expiredMs`
   * are not waited for.
   */
  applied(main: Shard, expiredMs = -Infinity): void {
    const hints = this.#shards.get(main.id)
    if (hints === undefined) return
    // `lastSequence` numbers a writer's last hint, and `hasPassed` says whether the log has delivered that record
    for (const [publisher, { lastSequence }] of hints.open.shard.publishers)
      if (!main.hasPassed(publisher, lastSequence) && hints.lastArrivalMs(publisher) >= expiredMs) return
    this.forget(main.id)
  }

  /** @param expiredMs the end of the shard's newest block that retention has removed. */
  maintain(main: Shard, expiredMs: number): void {
    this.applied(main, expiredMs)
    this.#shards.get(main.id)?.saveIfIdle()
  }

  /** Applies deletions to the hints, which may also have samples that the log has already delivered. */
  delete(shard: number, deletions: readonly BatchDeletion[]): void {
    this.#change(shard, (hinted) => deletions.forEach((deletion) => hinted.deleteSamples(deletion)))
  }

  /** After a split of the shard, drops the series that now belong to the new shard. */
  narrow({ id, modulus }: Shard): void {
    this.#change(id, (hinted) => narrowShard(hinted, modulus))
  }

  forget(shard: number): void {
    const hints = this.#shards.get(shard)
    this.#shards.delete(shard)
    hints?.discard()
  }

  /** Discards the hints of a shard if the error of a failed read names one of their files. */
  noteDamage(thrown: unknown): void {
    const file = damagedFileOf(thrown)
    for (const [shard, { directory }] of this.#shards)
      if (file?.startsWith(`${directory}/`)) this.#discardUnreadable(shard, messageOf(thrown))
  }

  close(): void {
    for (const hints of this.#shards.values()) hints.close()
    this.#shards.clear()
  }

  heads(): Head[] {
    return this.#hintsOf(null).flatMap(({ heads }) => heads.map(({ head }) => head))
  }

  blocks(): BlockReader[] {
    return this.#hintsOf(null).flatMap(({ blocks }) => blocks)
  }

  /** The present heads and blocks. They stay readable until `release`, even if the log delivers their records. */
  hold(): HeldHints & Readonly<{ release: () => void }> {
    const all = this.#hintsOf(null)
    const releases = all.map((hints) => hints.hold())
    return {
      heads: all.flatMap(({ heads }) => heads),
      blocks: this.blocks(),
      release: () => releases.forEach((release) => release()),
    }
  }

  /** The heads and blocks of hints, as sources that a query can merge. */
  parts(shards: Uint8Array | null): SeriesPart[] {
    return this.#hintsOf(shards).flatMap((hints) => partsOf(hints, () => null))
  }

  /**
   * Like `parts`, but hides unfinished appends and hints that arrive later. The parts stay readable until `close`, even
   * if the log delivers their records meanwhile, because the query would not see those in the main head.
   */
  openParts(
    shards: Uint8Array | null,
    isolation: Isolation | undefined,
  ): Readonly<{ parts: SeriesPart[]; close: () => void }> {
    const closings = this.#hintsOf(shards).map((hints) => hints.hold())
    const openView = ({ head, recent }: Shard): ReadView => {
      const view = head.views.open(recent!.capsOf(isolation))
      view.freeze()
      closings.push(() => view.close())
      return view
    }
    const parts = this.#hintsOf(shards).flatMap((hints) => partsOf(hints, openView))
    return { parts, close: () => closings.forEach((close) => close()) }
  }

  #getOrCreate(main: Shard): ShardHints {
    const known = this.#shards.get(main.id)
    if (known !== undefined) return known

    const { disk, clock, setup } = this.#deps
    const hints: ShardHints = new ShardHints(main, {
      ...this.#deps,
      // These blocks do not count in the metrics of the storage
      cut: new BlockCut({ disk, clock, metrics: new BlockMetrics(), segmentBytesMax: setup.blockSegmentBytesMax }),
      newFolder: () => String(++this.#lastFolder),
      onDamage: (why) => {
        // Deferred, because a query or a job is in the middle of reading the head
        clock.after(0, () => this.#shards.get(main.id) === hints && this.#discardUnreadable(main.id, why))
      },
    })
    this.#shards.set(main.id, hints)
    return hints
  }

  /**
   * Changes a shard's hints if they are all in the open head. Otherwise they cannot be changed, and are discarded:
   * writers then resend the records that the log has yet to deliver.
   */
  #change(shard: number, change: (hinted: Shard) => void): void {
    const hints = this.#shards.get(shard)
    if (hints?.isOneHead === true) change(hints.open.shard)
    else this.forget(shard)
  }

  #discardUnreadable(shard: number, why: string): void {
    this.#deps.log.warn({ shard, err: why }, 'Cannot read hinted samples: their writers send them again')
    this.forget(shard)
  }

  #hintsOf(shards: Uint8Array | null): ShardHints[] {
    return [...this.#shards].flatMap(([id, hints]) => (shards === null || shards[id] === 1 ? [hints] : []))
  }
}

/**
 * Returns the newest part first. Of two samples with the same time, a merge keeps that of the later part, and the one
 * that arrived first must win. `isPending` lets a stored sample win over both.
 */
function partsOf({ heads, blocks }: ShardHints, viewOf: (shard: Shard) => ReadView | null): SeriesPart[] {
  const parts = [...blocks.map(blockPart), ...heads.map((shard) => headPart(shard.head, { view: viewOf(shard) }))]
  return parts.reverse().map((part) => ({ ...part, isPending: true }))
}

function blockPart(block: BlockReader): SeriesPart {
  return {
    minTime: block.meta.minTime,
    maxTime: block.meta.maxTime - 1,
    select: (...query) => block.selectCompiled(...query),
  }
}
