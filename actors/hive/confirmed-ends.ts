// Knows until when a replica of a shard has received all records. The servers answer for each log separately, so that a response for one shard says nothing about
// another.

/** `end` and `atMs`: the oldest confirmation that the replica has not reached yet. */
type Progress = { received: number; completeMs: number; end: number; atMs: number }

export class ConfirmedEnds {
  readonly #shards: Progress[] = []
  readonly #firsts: number[] = []

  #of(shard: number): Progress {
    return (this.#shards[shard] ??= { received: 0, completeMs: -Infinity, end: Infinity, atMs: -Infinity })
  }

  /** The log ended at `end` or earlier at the monotonic time `atMs`. */
  confirm(shard: number, end: number, atMs: number): void {
    this.#firsts[shard] ??= end
    const progress = this.#of(shard)
    if (end <= progress.received) progress.completeMs = Math.max(progress.completeMs, atMs)
    else if (progress.end === Infinity) Object.assign(progress, { end, atMs })
  }

  /** The replica has all records up to `offset`. */
  receive(shard: number, offset: number): void {
    const progress = this.#of(shard)
    progress.received = offset
    if (offset < progress.end) return
    progress.completeMs = Math.max(progress.completeMs, progress.atMs)
    progress.end = Infinity
  }

  /** The monotonic time until which the replica has all records; -Infinity if there is none since this start. */
  completeMs(shard: number): number {
    return this.#of(shard).completeMs
  }

  /** An offset after which this node wrote and acknowledged nothing before this start; undefined until the servers have answered. */
  firstEnd(shard: number): number | undefined {
    return this.#firsts[shard]
  }
}
