// Resolves the series refs in the log of one shard. A record announces the labels of a series once, and later records
// use only its ref, a number. So a reader starts from a base, which is a checkpoint of all valid refs taken by a
// storage worker, and updates it with every record. Each publisher (one run of a node that writes to the log) has its
// own refs.
//
// A shard has the series whose hash equals its number modulo a power of two, its modulus. A split doubles the modulus.
import { growTo } from '../../../core/base/grow-column.ts'
import { taggedReplica, untagged } from '../../../core/model/senders/replica-tag.ts'
import { hashOfLabelBytes } from '../../../../protocols/bus/shard-numbers.ts'
import { readAnnouncements } from '../../../../protocols/bus/announcements.ts'
import type { WriteBatch } from '../../../../protocols/bus/batch-parts.ts'
import { modulusOfRecord } from '../../../../protocols/bus/write-batch.ts'
import { publisherEpochs } from './publishers.ts'
import { setReplica, type PublisherRefs } from '../../../ingest/ha-pairs/record-verdicts.ts'
import { decision } from './decisions.ts'

/** `add` creates a series from announced label bytes[from, to) and returns its number; `remove` deletes it. */
export interface SeriesKeeper {
  add(bytes: Uint8Array, from: number, to: number): number
  remove(series: number): void
}

/** `hashes`: in a hive, the lowest bits of the placement hash of each ref. */
type Publisher = PublisherRefs & { hashes: Uint8Array; sequence: number }

export class AnnouncedSeries {
  readonly #keeper: SeriesKeeper
  readonly #publishers = new Map<number, Publisher>()
  /** The publisher of the last accepted record. */
  #current: Publisher = { refs: new Uint32Array(0), hashes: new Uint8Array(0), sequence: 0 }
  /** Whether this is the log of a hive, whose shards can split. */
  readonly #isShared: boolean
  readonly #shard: number
  /**
   * The largest modulus in the log so far. As in the storage, series of other shards are ignored from that record on.
   */
  #modulus: number
  /** Whether the last record was made before the last split, so that its unknown refs are those of other shards. */
  isWide = false

  constructor(keeper: SeriesKeeper, isShared = false, { shard = 0, modulus = 1 } = {}) {
    this.#shard = shard
    this.#modulus = modulus
    this.#keeper = keeper
    this.#isShared = isShared
  }

  /** For the publisher of the last accepted record: ref → series + 1; 0 if not announced. */
  get refs(): Uint32Array {
    return this.#current.refs
  }

  /** For the same publisher, by ref: the server of an HA pair that sends the series; 0 for other series. */
  get replicas(): Uint32Array | undefined {
    return this.#current.replicas
  }

  /** Must be called for each record of the log, including duplicates, before it is handled. */
  followSplit(record: Uint8Array): void {
    const modulus = modulusOfRecord(record)
    this.isWide = modulus < this.#modulus
    if (modulus <= this.#modulus) return
    this.#modulus = modulus
    for (const { refs, hashes } of this.#publishers.values())
      for (let ref = 0; ref < hashes.length; ref++) if (hashes[ref]! % modulus !== this.#shard) this.#forget(refs, ref)
  }

  /**
   * Selects the refs of a record's publisher. Returns false for a duplicate record, and for one from an earlier run of
   * its node.
   */
  accepts(publisher: number, sequence: number): boolean {
    const known = this.#publishers.get(publisher) ?? this.#begin(publisher)
    if (known === null || sequence <= known.sequence) return false
    known.sequence = sequence
    this.#current = known
    return true
  }

  /**
   * Registers a publisher and drops those that it supersedes, as the storage does (src/storage/shards/worker/shard.ts).
   * Returns null if a later run of the same node is already known.
   */
  #begin(id: number): Publisher | null {
    // An id is the node's number × `publisherEpochs`, plus a count of its starts
    const node = Math.floor(id / publisherEpochs)
    for (const [other, publisher] of this.#publishers) {
      const its = Math.floor(other / publisherEpochs)
      if (its === node && other > id) return null
      // Node 0 is a standalone server, which never shares the log with other publishers.
      if (its !== node && its !== 0 && node !== 0) continue
      this.#clear(publisher)
      this.#publishers.delete(other)
    }
    const made = { refs: new Uint32Array(1024), hashes: new Uint8Array(0), sequence: 0 }
    this.#publishers.set(id, made)
    return made
  }

  /** Adds the series that the record announces. */
  announce({ announcements }: WriteBatch): void {
    if (announcements.length === 0) return
    const current = this.#current
    readAnnouncements(announcements, (ref, bytes, from, to) => {
      if (ref >= current.refs.length) current.refs = growTo(current.refs, Math.max(ref + 1, current.refs.length * 2))
      this.#forget(current.refs, ref)
      // The labels of a series from an HA pair follow a tag that names its server. 0 means that there is none
      setReplica(current, ref, untagged(bytes, from, to) === from ? 0 : taggedReplica(bytes, from))
      if (this.#isShared) {
        if (ref >= current.hashes.length) current.hashes = growTo(current.hashes, current.refs.length)
        current.hashes[ref] = hashOfLabelBytes(bytes, from, to)
        if (this.#modulus > 1 && current.hashes[ref] % this.#modulus !== this.#shard) return
      }
      current.refs[ref] = this.#keeper.add(bytes, from, to) + 1
    })
  }

  /** Updates the newest time of each series from a record that was sent earlier. */
  noteTimes({ length, refs, times, histograms }: WriteBatch, decisions: Uint8Array | null, newest: Float64Array): void {
    for (let entry = 0; entry < length + histograms.length; entry++) {
      const one = (this.refs[entry < length ? refs[entry]! : histograms[entry - length]!.ref] ?? 0) - 1
      const timeMs = entry < length ? times[entry]! : histograms[entry - length]!.timeMs
      if (one >= 0 && decisions?.[entry] !== decision.dropped && timeMs > newest[one]!) newest[one] = timeMs
    }
  }

  /** Must be called after handling the record's samples. */
  release({ released }: WriteBatch): void {
    for (const ref of released) this.#forget(this.#current.refs, ref)
  }

  clear(): void {
    for (const publisher of this.#publishers.values()) this.#clear(publisher)
  }

  #clear({ refs }: Publisher): void {
    for (let ref = 0; ref < refs.length; ref++) this.#forget(refs, ref)
  }

  #forget(refs: Uint32Array, ref: number): void {
    const entry = refs[ref] ?? 0
    if (entry === 0) return
    refs[ref] = 0
    this.#keeper.remove(entry - 1)
  }
}
