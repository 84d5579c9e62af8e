// Starts the counters of a simulated hive just below a power of two, so that they pass it within seconds. Those of a
// real hive do so only after months.
import { nextLog, offsetsPerLog } from '../../protocols/bus/cluster-table.ts'

const recordsBefore = 10

/** Three seeds in ten have old counters. A hive doubles the appender's sequences, so 2^30 is a boundary too. */
export function countersOf(seed: number): Readonly<{ countersNear?: number }> {
  const bits = [30, 31, 32][(seed % 10) - 7]
  return bits === undefined ? {} : { countersNear: 2 ** bits }
}

/** The option that starts the appender's sequence numbers just below `near`. */
export function oldSequences(near: number | undefined): Readonly<{ sequenceFrom?: number }> {
  return near === undefined ? {} : { sequenceFrom: near - recordsBefore }
}

/**
 * The option that starts the offsets of a new log, after a loss or a split, just below `near` within the log's range.
 * The range is still random, so that two nodes begin different logs.
 */
export function oldOffsets(near: number | undefined): Readonly<{ nextLog?: typeof nextLog }> {
  if (near === undefined) return {}
  return {
    nextLog: (offset, chance) => nextLog(offset, 0) + Math.floor(chance * 4096) * offsetsPerLog + near - recordsBefore,
  }
}
