// The main thread's state of a shard that a storage worker holds (workers.ts). A shard is first loaded from its
// snapshot, then replays the rest of its log, and then follows the log as new records arrive (log-feeder.ts).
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
  /** Offset of the last record that was read by following the log. */
  followedTo: number
  /**
   * The records from this offset to `applied` are known to have had no late or dropped samples, so remote write need
   * not ask the worker about them. Infinity if no such record is known.
   */
  allStoredFrom: number
  /** The first offset of the log that the shard follows. A hive may replace a log by another. Null until it is open. */
  log: number | null
  /**
   * The shard has the series whose hash equals its number modulo this power of two, which a split doubles. Until the
   * shard is open, this is only a lower bound.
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

/** @param shardsTotal the number of shards before any split. */
export function newShard(shard: number, shardsTotal: number): HeldShard {
  // A shard that a split has created begins with a modulus above `shardsTotal`
  const modulus = Math.max(shardsTotal, firstModulusOf(shard))
  return {
    state: { kind: 'opening' },
    applied: 0,
    followedTo: 0,
    allStoredFrom: Infinity,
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

/** Resolves when the worker has loaded the shard, or the shard is closed. Only the latest call's promise resolves. */
export function whenOpened(held: HeldShard): Promise<void> {
  return new Promise((resolve) => {
    held.onOpened = resolve
  })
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
  if (held.replay !== null && offset >= held.replay.end) endReplay(held)
}
