// A log with random faults, drawn from a seed: appends that are stored but reported as ambiguous, appends that are
// refused, and slow ones. The simulated disk below the embedded log adds torn writes and lost syncs.
import type { Rng } from '../../../src/core/base/rng.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import type { Log } from '../../../cluster/ports.ts'

/** Probabilities for each append, and the range of the delay before it. */
export type LogFaults = {
  /** The append is stored, but its response is lost. */
  lostReply: number
  /** The append is not stored, and the caller cannot know this. */
  lostRequest: number
  unavailable: number
  full: number
  delayMs: readonly [number, number]
}

/** @param faults may be changed during a run. */
export function simulatedLog(inner: Log, clock: Clock, rng: Rng, faults: Readonly<LogFaults>): Log {
  return {
    async append(shard, record, id) {
      const ms = faults.delayMs[0] + rng.next() * (faults.delayMs[1] - faults.delayMs[0])
      if (ms > 0) await clock.sleep(ms)
      if (rng.chance(faults.unavailable)) return { kind: 'unavailable', why: 'simulated: unavailable' }
      if (rng.chance(faults.full)) return { kind: 'full', why: 'simulated: full' }
      if (rng.chance(faults.lostRequest)) return { kind: 'ambiguous', why: 'simulated: request lost' }
      const outcome = await inner.append(shard, record, id)
      return outcome.kind === 'ok' && rng.chance(faults.lostReply)
        ? { kind: 'ambiguous', why: 'simulated: reply lost' }
        : outcome
    },
    read: (shard, from) => inner.read(shard, from),
    follow: (...follower) => inner.follow(...follower),
    end: (shard) => inner.end(shard),
    first: (shard) => inner.first(shard),
    trim: (shard, before) => inner.trim(shard, before),
    close: () => inner.close(),
  }
}
