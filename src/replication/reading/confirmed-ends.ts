// Tracks up to what time each local replica is known to be complete, so that queries can report from when on samples
// may be missing. NATS confirms that a log ended at some offset at some time; once the replica has received that
// offset, it is complete up to that time. Each shard is tracked separately, because NATS may respond for one log and
// not for another.
import type { Offset, ShardId } from '../../core/model/ids.ts'

/** The state of one replica. */
type Progress = {
  /** The replica has the records up to this offset. */
  received: Offset
  /** The replica is complete up to this monotonic time. */
  completeMs: number
  /** The oldest confirmation that the replica has yet to reach. Newer ones are ignored, or it might never reach one. */
  pending: Readonly<{ end: Offset; atMs: number }> | null
}

export class ConfirmedEnds {
  readonly #progressByShard: Progress[] = []
  /** By shard: the first end that NATS has confirmed to this process. */
  readonly #firstEnds: number[] = []

  #progressOf(shard: ShardId): Progress {
    this.#progressByShard[shard] ??= { received: 0, completeMs: -Infinity, pending: null }
    return this.#progressByShard[shard]
  }

  /** Notes that the log had no record after `end` at the monotonic time `atMs`. */
  confirm(shard: ShardId, end: Offset, atMs: number): void {
    this.#firstEnds[shard] ??= end
    const progress = this.#progressOf(shard)
    if (end <= progress.received) progress.completeMs = Math.max(progress.completeMs, atMs)
    else progress.pending ??= { end, atMs }
  }

  /** Notes that the replica has received all records up to `offset`. */
  receive(shard: ShardId, offset: Offset): void {
    const progress = this.#progressOf(shard)
    progress.received = offset
    if (progress.pending === null || offset < progress.pending.end) return

    progress.completeMs = Math.max(progress.completeMs, progress.pending.atMs)
    progress.pending = null
  }

  /** The monotonic time before which the replica has all records; -Infinity until a confirmed end is reached. */
  completeMs(shard: ShardId): number {
    return this.#progressOf(shard).completeMs
  }

  /**
   * The first end of the log that NATS has confirmed since this process started; undefined until then. No record that
   * an earlier run of this node wrote to the log or acknowledged has a higher offset.
   */
  firstEnd(shard: ShardId): number | undefined {
    return this.#firstEnds[shard]
  }
}
