// Makes hinted records visible to queries. These are records that writers have spooled while the log is down, and have sent directly to a
// replica. They go into a temporary head, so that the shard's own head still depends on the log alone. Queries merge both heads
// (merged-source.ts), and the temporary one is dropped once the log has delivered all its records.
import { ByteWriter } from '../../base/bytes.ts'
import { growTo } from '../../base/grow-column.ts'
import { silentLogger } from '../../base/logger.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import { ChunkStore } from '../../tsdb/head/chunk-store.ts'
import { nextCapacity } from '../../tsdb/head/columns.ts'
import { ExemplarRing } from '../../tsdb/head/exemplars.ts'
import { Head, type HeadOptions } from '../../tsdb/head/head.ts'
import { headPart, type SeriesPart } from '../../tsdb/query/merged-source.ts'
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'
import { BatchColumns, decodeWriteBatch } from '../../../protocols/bus/write-batch.ts'
import type { HintedRecord, RecordId } from '../shared/operations.ts'
import { countsLength } from '../shared/counts.ts'
import { setReplica } from '../../pairs/record-verdicts.ts'
import type { Isolation } from '../shared/isolation.ts'
import { RecentSamples } from './recent-samples.ts'
import { narrowShard } from './shard-split.ts'
import { Shard } from './shard.ts'

const labels = new ByteWriter(1024)
const columns = new BatchColumns()

export class HintedRecords {
  readonly #disk: Disk
  readonly #options: HeadOptions
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** By shard: its temporary head, which is dropped as a whole. */
  readonly #shards = new Map<number, Shard>()

  constructor(disk: Disk, options: HeadOptions, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
    this.#disk = disk
    this.#options = options
  }

  /** Whether a record is already visible to queries, from the log or as a hint. */
  has(main: Shard, { publisher, sequence }: RecordId): boolean {
    return main.hasPassed(publisher, sequence) || this.#shards.get(main.id)?.hasPassed(publisher, sequence) === true
  }

  /** Applies a hinted record. `main` is the shard that follows the log, if it is on this node. It knows the series announced earlier. */
  apply(shard: number, main: Shard | undefined, { publisher, sequence, bytes }: HintedRecord): void {
    if (main?.hasPassed(publisher, sequence) === true) return
    let hinted = this.#shards.get(shard)
    if (hinted === undefined) {
      // all chunks stay in memory, because this head only exists while the log is down
      const head = new Head(new ChunkStore(this.#disk, () => '', Infinity), this.#options)
      // unknown refs are not logged: the hint that announced them may have been lost, and the log will deliver both records
      this.#shards.set(shard, (hinted = new Shard(shard, head, new ExemplarRing(0), silentLogger)))
      hinted.limiter.writesBlocks = false
      hinted.recent = new RecentSamples(head, this.#clock, true)
    }
    hinted.modulus = main?.modulus ?? 1
    hinted.limiter.main = main?.limiter ?? null
    if (main !== undefined) this.#announce(main, hinted, publisher, bytes)
    hinted.apply(hinted.applied + 1, publisher, sequence, bytes, new Float64Array(countsLength), [])
    hinted.head.views.advance()
  }

  /** Copies into the temporary head those series of a record that were announced through the log, which only the main head knows. */
  #announce(main: Shard, hinted: Shard, publisher: number, bytes: Uint8Array): void {
    const known = main.publishers.get(publisher)
    if (known === undefined) return
    let own = hinted.publishers.get(publisher)
    if (own === undefined) hinted.publishers.set(publisher, (own = { refs: new Uint32Array(known.refs.length), lastSequence: 0 }))
    const { refs, length, histograms } = decodeWriteBatch(bytes, columns)
    const enter = (ref: number): void => {
      const entry = known.refs[ref] ?? 0
      if (entry === 0 || (own.refs[ref] ?? 0) !== 0) return
      if (ref >= own.refs.length) own.refs = growTo(own.refs, nextCapacity(own.refs.length, ref + 1))
      labels.length = 0
      main.head.writeLabels(entry - 1, labels)
      const series = hinted.head.series(labels.written(), 0, labels.length, main.id, main.head.created[entry - 1]!)
      hinted.head.holders[series]!++
      own.refs[ref] = series + 1
      setReplica(own, ref, known.replicas?.[ref] ?? 0)
      hinted.head.replicas.adopt(series, main.head.replicas.row(entry - 1))
    }
    for (let i = 0; i < length; i++) enter(refs[i]!)
    for (const { ref } of histograms) enter(ref)
  }

  /** Drops the temporary head once the log has delivered all its records. */
  applied(main: Shard): void {
    const hinted = this.#shards.get(main.id)
    if (hinted === undefined) return
    for (const [publisher, { lastSequence }] of hinted.publishers) if (!main.hasPassed(publisher, lastSequence)) return
    this.#shards.delete(main.id)
  }

  /** The temporary head may also have samples that the log has already delivered, and a deletion must hide those. */
  delete(shard: number, deletions: readonly BatchDeletion[]): void {
    for (const deletion of deletions) this.#shards.get(shard)?.deleteSamples(deletion)
  }

  /** Follows a split of the shard. */
  narrow({ id, modulus }: Shard): void {
    const hinted = this.#shards.get(id)
    if (hinted !== undefined) narrowShard(hinted, modulus)
  }

  forget(shard: number): void {
    this.#shards.delete(shard)
  }

  shards(): Shard[] {
    return [...this.#shards.values()]
  }

  heads(): Head[] {
    return Array.from(this.#shards.values(), ({ head }) => head)
  }

  parts(shards: Uint8Array | null): SeriesPart[] {
    return this.#among(shards).map(({ head }) => Object.assign(headPart(head), { isPending: true }))
  }

  /**
   * Like `parts`, without unfinished appends and later hints. The parts stay readable until `close`, even if their heads are dropped: the
   * query's view of the main head does not show the records that the log has delivered meanwhile.
   */
  openParts(shards: Uint8Array | null, isolation: Isolation | undefined): Readonly<{ parts: SeriesPart[]; close: () => void }> {
    const opened = this.#among(shards).map(({ head, recent }) => ({ head, view: head.views.open(recent!.capsOf(isolation)) }))
    for (const { view } of opened) view.freeze()
    return {
      parts: opened.map(({ head, view }) => Object.assign(headPart(head, { view }), { isPending: true })),
      close: () => opened.forEach(({ view }) => view.close()),
    }
  }

  #among(shards: Uint8Array | null): Shard[] {
    return this.shards().filter(({ id }) => shards === null || shards[id] === 1)
  }
}
