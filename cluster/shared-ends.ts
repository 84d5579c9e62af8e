// Tracks the first and last offset of each shard's shared log, as far as one node knows them.
//
// It also detects that NATS has lost the newest records of a log: NATS then gives a new record an offset that was
// already used. Readers that have passed this offset would never see the record. So the append is reported as
// `ambiguous` (it may or may not be stored), and the writer retries it. Appends succeed again once some node has
// restarted the log at an offset beyond all used ones.
import type { AppendOutcome } from './ports.ts'
import type { Offset, ShardId } from '../src/core/model/ids.ts'

/** What this node knows about the log of one shard. */
type LogState = {
  /** The offset of the oldest record that has not been trimmed. */
  first: Offset
  /** The last offset, from NATS' latest response or from a record seen since. */
  end: Offset
  /** The highest offset that was ever durable. Unlike `end`, it does not fall when NATS loses records. */
  highestDurable: Offset
  /** Whether NATS has assigned an offset a second time. */
  isLost: boolean
  /** The offset at which the current log was created, according to the hive's table; 0 until that is known. */
  logStart: Offset
}

export const logNotBegun: AppendOutcome = { kind: 'unavailable', why: 'the new log of the shard is not ready yet' }

export class SharedEnds {
  readonly #shards = new Map<ShardId, LogState>()

  #stateFor(shard: ShardId): LogState {
    return this.#shards.getOrInsertComputed(shard, () => ({
      first: 1,
      end: 0,
      highestDurable: 0,
      isLost: false,
      logStart: 0,
    }))
  }

  end(shard: ShardId): Offset {
    return this.#shards.get(shard)?.end ?? 0
  }

  first(shard: ShardId): Offset {
    return this.#shards.get(shard)?.first ?? 1
  }

  /** A record that is appended now must get a higher offset than this. */
  highestDurable(shard: ShardId): Offset {
    return this.#shards.get(shard)?.highestDurable ?? 0
  }

  /** Whether the log is known to have lost its newest records, so that readers would miss records appended now. */
  isLost(shard: ShardId): boolean {
    return this.#shards.get(shard)?.isLost === true
  }

  /**
   * Whether the log is known to have reached the offset at which the table says that it begins. A new log is listed
   * before a replica has moved its stream there, and no reader would see the records that are appended in between.
   */
  hasBegun(shard: ShardId): boolean {
    const { end, logStart } = this.#stateFor(shard)
    return end >= logStart - 1
  }

  /** Notes that an offset was once durable, because a reader has reached it, possibly before this process started. */
  noteDurable(shard: ShardId, offset: Offset): void {
    const state = this.#stateFor(shard)
    state.highestDurable = Math.max(state.highestDurable, offset)
  }

  /** Notes the offset at which the shard's current log begins. An append that gets a lower one reveals a loss. */
  setLogStart(shard: ShardId, logStart: Offset): void {
    const state = this.#stateFor(shard)
    // After a move to other NATS servers, the new log may begin at a lower offset than the previous one. Forget the
    // previous log's offsets, or appends to the new log would seem to reuse them
    if (logStart < state.logStart) state.highestDurable = 0
    state.logStart = logStart
    this.noteDurable(shard, logStart - 1)
  }

  /** Notes a record that has just been read or appended. */
  noteRecord(shard: ShardId, offset: Offset): void {
    const state = this.#stateFor(shard)
    if (offset > state.end) state.end = offset
    if (offset > state.highestDurable) state.highestDurable = offset
  }

  /**
   * Notes the offset that NATS has given to a record, and returns the outcome of the append.
   * @param highestBefore what `highestDurable` returned when the record was sent.
   */
  noteAppend(shard: ShardId, offset: Offset, highestBefore: Offset): AppendOutcome {
    if (offset <= highestBefore) {
      this.#stateFor(shard).isLost = true
      return {
        kind: 'ambiguous',
        why: `the log has lost its end: it gave offset ${offset} again, after ${highestBefore} had been durable`,
      }
    }

    this.noteRecord(shard, offset)
    return { kind: 'ok', offset }
  }

  /** Stores the offsets that NATS has just reported, and returns them. */
  update<T extends Readonly<{ first: Offset; end: Offset }>>(shard: ShardId, reported: T): T {
    const state = this.#stateFor(shard)
    // The log has passed all offsets that were used, so new records reach every reader again
    if (reported.end >= state.highestDurable) state.isLost = false

    state.first = reported.first
    state.end = reported.end
    state.highestDurable = Math.max(state.highestDurable, reported.end)
    return reported
  }

  /** Notes that the records before `first` were dropped. */
  noteTrim(shard: ShardId, first: Offset): void {
    const state = this.#stateFor(shard)
    state.first = first
    state.end = Math.max(state.end, first - 1)
  }
}
