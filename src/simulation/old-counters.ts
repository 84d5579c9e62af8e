// Lets the counters of a simulated hive pass a power of two within seconds, as those of a real one do after months.
import { nextLog, offsetsPerLog } from '../../protocols/bus/cluster-table.ts'

const recordsBefore = 10

/** Three seeds in ten have old counters. A hive doubles the appender's sequences, so 2^30 is a boundary too. */
export function countersOf(seed: number): Readonly<{ countersNear?: number }> {
  const bits = [30, 31, 32][(seed % 10) - 7]
  return bits === undefined ? {} : { countersNear: 2 ** bits }
}

/** For the sequences of each process. */
export function oldSequences(near: number | undefined): Readonly<{ sequenceFrom?: number }> {
  return near === undefined ? {} : { sequenceFrom: near - recordsBefore }
}

/**
 * For the offsets in logs that follow a loss or a split. Chance picks the range, so that two nodes still begin
 * different logs.
 */
export function oldOffsets(near: number | undefined): Readonly<{ nextLog?: typeof nextLog }> {
  if (near === undefined) return {}
  return {
    nextLog: (offset, chance) => nextLog(offset, 0) + Math.floor(chance * 4096) * offsetsPerLog + near - recordsBefore,
  }
}
