// Remembers which record brought each sample of the last seconds, so that a query can leave out unfinished appends
// (shared/isolation.ts). The series and times of all entries are in a ring, which grows with the rate of samples, up to
// about one entry for each series.
//
// An entry is one sample of a record. Its position counts all entries ever noted; modulo the ring's size, a power of
// two, it is the index in the ring. Samples are hidden by a cap: the newest time that a query may see of a series.
//
// An append is unfinished until all shards have applied it. A query's `Isolation` has a report from each publisher: its
// newest sequence for each shard, and its `unfinished` entries as ranges [shard, sequence, from, to]. A publisher is a
// node that writes records, and a sequence is its number of a record.
import type { WriteBatch } from '../../../../protocols/bus/batch-parts.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { verdict } from '../../../ingest/ha-pairs/series-state.ts'
import type { Head } from '../../tsdb/head/head.ts'
import { SeriesCaps } from '../../tsdb/head/series-caps.ts'
import { hiddenMsMax, hiveHiddenMsMax, type Isolation } from '../shared/isolation.ts'
import type { RecordId } from '../shared/operations.ts'

/** A record whose entries are in the ring. `start` is the position of its first entry, counted over all records. */
type RecentRecord = RecordId & Readonly<{ shard: number; start: number; length: number; appliedMs: number }>

/** The ring of a small head may have this many entries. */
export const ringEntriesLeast = 1 << 16
const recordsMax = 4_096

export class RecentSamples {
  readonly #head: Head
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #sequenceStep: number
  /** Records are forgotten after this time, so their samples become visible even if their append never finishes. */
  readonly #hiddenMsMax: number
  /** The records whose entries are in the ring, oldest first. */
  readonly #records: RecentRecord[] = []
  /** By publisher, then by shard: the sequence of the newest record. */
  readonly #newest = new Map<number, number[]>()
  /**
   * The ring. For each entry, the number of its series + 1. That is negated if the sample was not newer than all others
   * of its series, so that no cap can hide it. 0 if the sample was dropped.
   */
  #series = new Int32Array(256)
  #times = new Float64Array(256)
  /** The position of the next entry. */
  #end = 0

  /**
   * @param isInHive the log of a hive doubles the appender's sequence numbers
   * (src/replication/writing/shard-writer.ts).
   */
  constructor(head: Head, clock: Pick<Clock, 'monotonicMs'>, { isInHive }: Readonly<{ isInHive: boolean }>) {
    this.#head = head
    this.#clock = clock
    this.#sequenceStep = isInHive ? 2 : 1
    this.#hiddenMsMax = isInHive ? hiveHiddenMsMax : hiddenMsMax
  }

  /**
   * Must be called before the samples of a record are appended.
   * @param seriesOf by ref: the number of the series + 1, or 0 for an unknown ref.
   * @param verdicts by entry: whether deduplication of HA pairs lets it be stored; null if all are.
   */
  note(shard: number, id: RecordId, batch: WriteBatch, seriesOf: Uint32Array, verdicts: Uint8Array | null): void {
    const { refs, times, length: floats, histograms } = batch
    const length = floats + histograms.length
    if (length === 0) return
    const appliedMs = this.#clock.monotonicMs()
    if (!this.#makeRoom(length, appliedMs)) return

    const { publisher } = id
    const sequence = Math.floor(id.sequence / this.#sequenceStep)
    this.#records.push({ shard, publisher, sequence, start: this.#end, length, appliedMs })
    if (!this.#newest.has(publisher)) this.#newest.set(publisher, [])
    this.#newest.get(publisher)![shard] = sequence

    const ringSeries = this.#series
    const ringTimes = this.#times
    // By series: the time of its newest sample in the head
    const newestTimes = this.#head.xor.times
    const mask = ringSeries.length - 1
    for (let i = 0, at = this.#end & mask; i < length; i++, at = (at + 1) & mask) {
      const entry = seriesOf[i < floats ? refs[i]! : histograms[i - floats]!.ref] ?? 0
      const timeMs = (ringTimes[at] = i < floats ? times[i]! : histograms[i - floats]!.timeMs)
      if (entry === 0 || (verdicts !== null && verdicts[i] !== verdict.store)) ringSeries[at] = 0
      else ringSeries[at] = timeMs > newestTimes[entry - 1]! ? entry : -entry
    }
    this.#end += length
  }

  get #used(): number {
    return this.#end - (this.#records[0]?.start ?? this.#end)
  }

  #expire(nowMs: number): void {
    const records = this.#records
    while (records.length > recordsMax || (records.length > 0 && nowMs - records[0]!.appliedMs > this.#hiddenMsMax))
      records.shift()
  }

  /**
   * Grows the ring or, at its limit, forgets the oldest records. Returns false if the record does not fit even into the
   * empty ring; its samples then cannot be hidden.
   */
  #makeRoom(length: number, nowMs: number): boolean {
    this.#expire(nowMs)
    while (this.#used + length > this.#series.length) {
      if (this.#series.length < Math.max(ringEntriesLeast, this.#head.count)) {
        this.#series = doubled(this.#series, new Int32Array(2 * this.#series.length))
        this.#times = doubled(this.#times, new Float64Array(this.#series.length))
      } else if (this.#records.shift() === undefined) return false
    }
    return true
  }

  /** The newest time that a query may see, for the series that have hidden samples; null if there are none. */
  capsOf(isolation: Isolation = []): SeriesCaps | null {
    // Fast path: no append is unfinished, and no record is newer than its publisher's report
    const mayHide = isolation.some(({ publisher, sequences, unfinished }) => {
      return (
        unfinished.length > 0 || this.#newest.get(publisher)?.some((sequence, shard) => sequence > sequences[shard]!)
      )
    })
    if (!mayHide) return null

    this.#expire(this.#clock.monotonicMs())
    const { hidden, shown } = this.#divide(isolation)
    if (hidden.length === 0) return null

    const caps = new SeriesCaps(this.#head.xor.times.length)
    const ringSeries = this.#series
    const ringTimes = this.#times
    const mask = ringSeries.length - 1

    // Caps each series just before its oldest hidden sample
    for (const [from, to] of hidden)
      for (let at = from; at < to; at++) {
        const series = ringSeries[at & mask]! - 1
        if (series >= 0) caps.set(series, Math.min(caps.get(series), Math.ceil(ringTimes[at & mask]!) - 1))
      }

    // Samples of finished appends must be visible, so a cap is raised if it would hide one
    for (const [from, to] of shown)
      for (let at = from; at < to; at++) {
        const series = Math.abs(ringSeries[at & mask]!) - 1
        if (series >= 0 && ringTimes[at & mask]! > caps.get(series)) caps.set(series, ringTimes[at & mask]!)
      }
    return caps
  }

  /** Divides the positions into hidden and shown ranges, from the first record with hidden entries on. */
  #divide(isolation: Isolation): Record<'hidden' | 'shown', [from: number, to: number][]> {
    const hidden: [number, number][] = []
    const shown: [number, number][] = []
    const publishers = new Map(
      isolation.map((one) => [one.publisher, { ...one, bySequence: Map.groupBy(one.unfinished, (range) => range[1]) }]),
    )

    for (const { shard, publisher, sequence, start, length } of this.#records) {
      const report = publishers.get(publisher)
      // The record was written after the query began
      if (sequence > (report?.sequences[shard] ?? Infinity)) {
        hidden.push([start, start + length])
        continue
      }

      let at = start
      for (const [rangeShard, , from, to] of report?.bySequence.get(sequence) ?? []) {
        if (rangeShard !== shard) continue
        shown.push([at, start + from])
        hidden.push([start + from, (at = start + Math.min(to, length))])
      }
      if (hidden.length > 0) shown.push([at, start + length])
    }
    return { hidden, shown }
  }
}

/** Fills both halves of a doubled ring, so that every position finds its entry under the wider mask. */
function doubled<T extends Int32Array | Float64Array>(ring: T, into: T): T {
  into.set(ring)
  into.set(ring, ring.length)
  return into
}
