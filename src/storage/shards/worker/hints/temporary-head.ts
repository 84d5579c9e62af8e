// A head for the hinted records of one shard: those that writers send directly while the log is down. They cannot go
// into the shard's main head, which must depend on the log alone.
//
// A publisher (a writer) announces the labels of a series once, and then refers to it by a number, its ref. For each
// publisher, `refs` maps a ref to an entry: the series' number in the head + 1, or 0 for an unused ref. `replicas`
// concerns the two servers of an HA pair, not the replicas of a shard.
import { BatchColumns, decodeWriteBatch, WriteBatchBuilder } from '../../../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../../core/base/bytes.ts'
import { growTo } from '../../../../core/base/grow-column.ts'
import { silentLogger } from '../../../../core/base/logger.ts'
import { writeReplicaTag } from '../../../../core/model/senders/replica-tag.ts'
import { setReplica } from '../../../../ingest/ha-pairs/record-verdicts.ts'
import type { ChunkStore } from '../../../tsdb/head/chunk-store.ts'
import { nextCapacity } from '../../../tsdb/head/columns.ts'
import { ExemplarRing } from '../../../tsdb/head/exemplars.ts'
import { Head, type HeadOptions } from '../../../tsdb/head/head.ts'
import { countsLength } from '../../shared/counts.ts'
import type { HintedRecord } from '../../shared/operations.ts'
import { Shard } from '../shard.ts'

const labels = new ByteWriter(1024)
const columns = new BatchColumns()

/** A head is full when it spans this many block ranges. That also limits what writers must resend after a restart. */
const windowsMax = 2
/** It is also full with this many chunks per series, because a backlog of old samples does not move the newest time. */
const chunksPerSeriesMax = 16
const chunksMaxLeast = 20_000

export class TemporaryHead {
  readonly shard: Shard
  readonly #main: Shard | undefined
  /** The shard's newest time when this head got its first sample. */
  #startMs = -Infinity

  /**
   * @param main the shard that follows the log, if it is on this node. It knows the series that were announced earlier.
   */
  constructor(id: number, main: Shard | undefined, chunks: ChunkStore, options: HeadOptions) {
    this.#main = main
    // Unknown refs are not logged: the hint that announced them may have been lost, and the log will deliver both
    // records
    this.shard = new Shard(id, new Head(chunks, options), new ExemplarRing(0), silentLogger)
    this.shard.modulus = main?.modulus ?? 1
    this.shard.limiter.writesBlocks = false
    this.shard.limiter.main = main?.limiter ?? null
  }

  get isFull(): boolean {
    const { head, maxTime } = this.shard
    const chunksMax = Math.max(chunksMaxLeast, chunksPerSeriesMax * head.live)
    return maxTime - this.#startMs >= windowsMax * head.options.chunkRangeMs || head.chunks.live > chunksMax
  }

  /** Skips a record that either head already has, as its sequence shows (`hasPassed`). */
  apply({ publisher, sequence, bytes }: HintedRecord): void {
    const { shard } = this
    if (this.#main?.hasPassed(publisher, sequence) === true || shard.hasPassed(publisher, sequence)) return

    if (this.#main !== undefined) this.#copySeries(this.#main, publisher, bytes)
    shard.apply(shard.applied + 1, publisher, sequence, bytes, new Float64Array(countsLength), [])
    // Makes the samples visible to later queries
    shard.head.views.advance()
    if (this.#startMs === -Infinity) this.#startMs = shard.maxTime
  }

  /**
   * For each publisher, a record with its last sequence that announces its open series. A new head continues from these
   * records.
   */
  announcements(): HintedRecord[] {
    const { head, publishers } = this.shard
    return Array.from(publishers, ([publisher, { refs, replicas, lastSequence }]) => {
      const builder = new WriteBatchBuilder()
      refs.forEach((entry, ref) => {
        if (entry === 0) return
        const replica = replicas?.[ref] ?? 0
        labels.length = 0
        if (replica !== 0) writeReplicaTag(replica, labels)
        head.writeLabels(entry - 1, labels)
        builder.announce(ref, labels.written(), head.created[entry - 1]!)
      })
      return { publisher, sequence: lastSequence, bytes: builder.encode(0) }
    })
  }

  /**
   * Takes over the publishers and series of the previous head.
   * @param previous the head that the announcements are from; null if that was in an earlier process.
   */
  continueFrom(announcements: readonly HintedRecord[], previous: TemporaryHead | null): void {
    const { head, publishers, limiter } = this.shard
    for (const record of announcements) this.apply(record)

    // Counts these series against the memory that the main head leaves
    for (const series of this.shard.members()) {
      labels.length = 0
      head.writeLabels(series, labels)
      limiter.addBesideMain(labels.written(), 0, labels.length)
    }

    // Each series of an HA pair stays with the server that was elected for it
    if (previous === null) return
    for (const [publisher, { refs }] of publishers) {
      const before = previous.shard.publishers.get(publisher)!.refs
      refs.forEach((entry, ref) => {
        if (entry !== 0) head.replicas.adopt(entry - 1, previous.shard.head.replicas.row(before[ref]! - 1))
      })
    }
  }

  /** Copies those series of a record that were announced through the log, which only the main head knows. */
  #copySeries(main: Shard, publisher: number, bytes: Uint8Array): void {
    const { head, publishers, limiter } = this.shard
    const inMain = main.publishers.get(publisher)
    if (inMain === undefined) return

    // Once the log has overtaken a publisher's hints, their refs may have been given to other series
    const earlier = publishers.get(publisher)
    if (earlier === undefined || earlier.lastSequence < inMain.lastSequence) {
      if (earlier !== undefined) limiter.releaseAll(publisher, earlier.refs)
      publishers.set(publisher, { refs: new Uint32Array(inMain.refs.length), lastSequence: 0 })
    }

    const inHints = publishers.get(publisher)!
    const copy = (ref: number): void => {
      const entry = inMain.refs[ref] ?? 0
      if (entry === 0 || (inHints.refs[ref] ?? 0) !== 0) return
      if (ref >= inHints.refs.length) inHints.refs = growTo(inHints.refs, nextCapacity(inHints.refs.length, ref + 1))
      labels.length = 0
      main.head.writeLabels(entry - 1, labels)
      const series = head.series(labels.written(), 0, labels.length, main.id, main.head.created[entry - 1]!)
      // `holders` counts the refs to a series
      head.holders[series]!++
      inHints.refs[ref] = series + 1
      setReplica(inHints, ref, inMain.replicas?.[ref] ?? 0)
      head.replicas.adopt(series, main.head.replicas.row(entry - 1))
    }
    const { refs, length, histograms } = decodeWriteBatch(bytes, columns)
    for (let i = 0; i < length; i++) copy(refs[i]!)
    for (const { ref } of histograms) copy(ref)
  }
}
