// The ends of shared logs as one node knows them. Detects that the servers have lost records, because they assign an offset a second time.
// Readers that have passed this offset would miss the new record, so its append is `ambiguous` until `restart`.
import type { AppendOutcome } from './ports.ts'

type Known = {
  first: number
  /** Last offset, from the servers' last response or from a later record. */
  end: number
  /** The highest offset that was ever durable. */
  high: number
  /** Whether the servers have given an offset a second time. */
  isLost: boolean
  /** First offset of the log that the table of the hive names; 0: not known yet. */
  begin: number
}

export class SharedEnds {
  readonly #shards = new Map<number, Known>()

  #known(shard: number): Known {
    let known = this.#shards.get(shard)
    if (known === undefined) this.#shards.set(shard, (known = { first: 1, end: 0, high: 0, isLost: false, begin: 0 }))
    return known
  }
  end(shard: number): number {
    return this.#shards.get(shard)?.end ?? 0
  }
  first(shard: number): number {
    return this.#shards.get(shard)?.first ?? 1
  }
  /** The highest offset known: a record that is appended now must get a higher one. */
  heard(shard: number): number {
    return this.#shards.get(shard)?.high ?? 0
  }
  /** Whether the log is known to have lost its end: readers would miss records that are appended now. */
  isLost(shard: number): boolean {
    return this.#shards.get(shard)?.isLost === true
  }
  /** Notes how far a reader has read, maybe before this process began. */
  expected(shard: number, offset: number): void {
    const known = this.#known(shard)
    known.high = Math.max(known.high, offset)
  }
  /** Notes where the current log begins. The offsets of the log before it say nothing about it: that one may have begun later, on other servers. */
  begins(shard: number, first: number): void {
    const known = this.#known(shard)
    if (known.begin > first) known.high = 0
    known.begin = first
    this.expected(shard, first - 1)
  }
  delivered(shard: number, offset: number): void {
    const known = this.#known(shard)
    if (offset > known.end) known.end = offset
    if (offset > known.high) known.high = offset
  }
  /** @param heard the value of `heard` when the record was sent. */
  acknowledged(shard: number, offset: number, heard: number): AppendOutcome {
    if (offset <= heard) {
      this.#known(shard).isLost = true
      return { kind: 'ambiguous', why: `the log has lost its end: it gave offset ${offset} again, after ${heard} had been durable` }
    }
    this.delivered(shard, offset)
    return { kind: 'ok', offset }
  }
  refreshed<T extends Readonly<{ first: number; end: number }>>(shard: number, now: T): T {
    const known = this.#known(shard)
    if (now.end >= known.high) known.isLost = false
    known.first = now.first
    known.end = now.end
    known.high = Math.max(known.high, now.end)
    return now
  }
  trimmed(shard: number, first: number): void {
    const known = this.#known(shard)
    known.first = first
    known.end = Math.max(known.end, first - 1)
  }
}
