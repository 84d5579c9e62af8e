// Tracks the first and last offset of each shard's shared log, as far as one node knows them. It also detects that NATS
// has lost records: an append then gets an offset that was already used. Readers past that offset would miss the new
// record, so the append counts as `ambiguous` until the log is restarted.
import type { AppendOutcome } from './ports.ts'
import type { Offset, ShardId } from '../src/model/ids.ts'

type Known = {
  first: Offset
  /** The last offset, from NATS' latest response or from a record seen since. */
  end: Offset
  /** The highest offset that was ever durable. */
  high: number
  /** Whether NATS has assigned an offset a second time. */
  isLost: boolean
  /** First offset of the log that the table of the hive names; 0: not known yet. */
  begin: Offset
}

export class SharedEnds {
  readonly #shards = new Map<number, Known>()

  #known(shard: ShardId): Known {
    let known = this.#shards.get(shard)
    if (known === undefined) this.#shards.set(shard, (known = { first: 1, end: 0, high: 0, isLost: false, begin: 0 }))
    return known
  }
  end(shard: ShardId): Offset {
    return this.#shards.get(shard)?.end ?? 0
  }
  first(shard: ShardId): Offset {
    return this.#shards.get(shard)?.first ?? 1
  }
  /** The highest offset known: a record that is appended now must get a higher one. */
  heard(shard: ShardId): number {
    return this.#shards.get(shard)?.high ?? 0
  }
  /** Whether the log is known to have lost its newest records, so that readers would miss records appended now. */
  isLost(shard: ShardId): boolean {
    return this.#shards.get(shard)?.isLost === true
  }
  /** Records that an offset was once durable, because a reader has reached it, possibly before this process started. */
  expected(shard: ShardId, offset: Offset): void {
    const known = this.#known(shard)
    known.high = Math.max(known.high, offset)
  }
  /**
   * Records where the current log begins. If its predecessor began at a higher offset, on other servers, that log's end
   * is forgotten.
   */
  begins(shard: ShardId, first: Offset): void {
    const known = this.#known(shard)
    if (known.begin > first) known.high = 0
    known.begin = first
    this.expected(shard, first - 1)
  }
  delivered(shard: ShardId, offset: Offset): void {
    const known = this.#known(shard)
    if (offset > known.end) known.end = offset
    if (offset > known.high) known.high = offset
  }
  /** Turns an ack into the outcome of its append. @param heard what `heard()` returned when the record was sent. */
  acknowledged(shard: ShardId, offset: Offset, heard: number): AppendOutcome {
    if (offset <= heard) {
      this.#known(shard).isLost = true
      return {
        kind: 'ambiguous',
        why: `the log has lost its end: it gave offset ${offset} again, after ${heard} had been durable`,
      }
    }
    this.delivered(shard, offset)
    return { kind: 'ok', offset }
  }
  refreshed<T extends Readonly<{ first: Offset; end: Offset }>>(shard: ShardId, now: T): T {
    const known = this.#known(shard)
    if (now.end >= known.high) known.isLost = false
    known.first = now.first
    known.end = now.end
    known.high = Math.max(known.high, now.end)
    return now
  }
  trimmed(shard: ShardId, first: Offset): void {
    const known = this.#known(shard)
    known.first = first
    known.end = Math.max(known.end, first - 1)
  }
}
