// Starts the counters of a simulated hive just below a power of two, so that they pass it within seconds. Those of a
// real hive do so only after months. There are two: the sequence, by which a node's appender numbers its records, and
// the offset, which is the number of a record in a shard's log.
import { nextLog, offsetsPerLog } from '../../protocols/bus/cluster-table.ts'

/** How far below the power of two a counter starts. */
const recordsBefore = 10

/** Seeds that end in 7, 8 or 9 have old counters. A hive doubles sequences for its log, so 2^30 is a boundary too. */
export function countersOf(seed: number): Readonly<{ countersNear?: number }> {
  const bits = [30, 31, 32][(seed % 10) - 7]
  return bits === undefined ? {} : { countersNear: 2 ** bits }
}

/** The option that starts the appender's sequence numbers just below `near`. */
export function oldSequences(near: number | undefined): Readonly<{ sequenceFrom?: number }> {
  return near === undefined ? {} : { sequenceFrom: near - recordsBefore }
}

/**
 * The option that sets the first offset of a new log, which begins after a log was lost or a shard was split. Each log
 * begins in a range of `offsetsPerLog` offsets of its own, here just below `near` within that range. The range is still
 * random, so that two nodes begin different logs. `nextLog(offset, 0)` is the start of the first possible range.
 */
export function oldOffsets(near: number | undefined): Readonly<{ nextLog?: typeof nextLog }> {
  if (near === undefined) return {}
  return {
    nextLog: (offset, chance) => nextLog(offset, 0) + Math.floor(chance * 4096) * offsetsPerLog + near - recordsBefore,
  }
}
