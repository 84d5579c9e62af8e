// The main thread's view of a shard that a storage worker holds (workers.ts).
import { firstModulusOf } from '../../../../protocols/bus/shard-numbers.ts'

/** A replay in progress. `done` is called when the records up to offset `end` are applied. */
type Replay = { end: number; readonly done: () => void }

export type HeldShard = {
  /**
   * `opening`: the worker is loading the shard, or restarting. `joining`: this node is finding out where the shard's
   * log continues. Every transition creates a new object, so that asynchronous work can detect by identity that its
   * state has ended.
   */
  state: Readonly<{ kind: 'opening' | 'open' | 'joining' }>
  /** Offset of the last applied record. */
  applied: number
  /** Offset of the last record that following the log has delivered. */
  followedTo: number
  /**
   * The records from this offset to `applied` are known to have had no late or dropped samples, so remote write need
   * not ask the worker about them. Infinity if no such record is known.
   */
  storedFrom: number
  /** Identifies the log that the shard follows by its first offset, as a hive may replace a log; null until open. */
  log: number | null
  /**
   * The shard has the series whose hash equals its number modulo this power of two, which a split doubles. A lower
   * bound until the shard is open.
   */
  modulus: number
  /** While the shard splits, the modulus that it had before; otherwise null. */
  splitsFrom: number | null
  replay: Replay | null
  /** Called when the worker has loaded the shard. */
  onOpened: () => void
  /** Stops following the log; null while the shard does not follow it. */
  cancelFollow: (() => void) | null
}

/** @param shardsTotal the number of shards before any split. `firstModulusOf` applies to a shard that a split made. */
export function newShard(shard: number, shardsTotal: number): HeldShard {
  const modulus = Math.max(shardsTotal, firstModulusOf(shard))
  return {
    state: { kind: 'opening' },
    applied: 0,
    followedTo: 0,
    storedFrom: Infinity,
    log: null,
    modulus,
    splitsFrom: null,
    replay: null,
    onOpened: () => {},
    cancelFollow: null,
  }
}

/**
 * Stops following a shard's log and wakes everything that waits for the shard. Called when it is removed or must be
 * reopened.
 */
export function close(held: HeldShard): void {
  held.state = { kind: 'opening' }
  held.log = null
  held.splitsFrom = null
  unfollow(held)
  held.onOpened()
  endReplay(held)
}

export function unfollow(held: HeldShard): void {
  held.cancelFollow?.()
  held.cancelFollow = null
}

export function endReplay(held: HeldShard): void {
  held.replay?.done()
  held.replay = null
}

/** Does nothing for a shard that has been removed. */
export function noteApplied(held: HeldShard | undefined, offset: number): void {
  if (held === undefined) return
  held.applied = offset
  if (offset >= (held.replay?.end ?? Infinity)) endReplay(held)
}
