// Starts the counters of a simulated hive just below a power of two, so that they pass it within seconds. Those of a
// real hive do so only after months. There are two: the sequence, by which a node's appender numbers its records, and
// the offset, which is the number of a record in a shard's log.
import { nextLog, offsetsPerLog } from '../../protocols/bus/cluster-table.ts'

/** How far below the power of two a counter starts. */
const recordsBefore = 10

/**
 * The power of two by the last digit of the seed. Other seeds have new counters. 2^31 and 2^32 overflow 32-bit
 * integers. A hive doubles sequences when it writes them to its log, so 2^30 is a boundary too.
 */
const boundaryByLastDigit: Readonly<Record<number, number>> = { 7: 2 ** 30, 8: 2 ** 31, 9: 2 ** 32 }
/** The number of ranges of offsets from which a new log draws one. */
const rangeChoices = 4096

export function countersOf(seed: number): Readonly<{ countersNear?: number }> {
  const countersNear = boundaryByLastDigit[seed % 10]
  return countersNear === undefined ? {} : { countersNear }
}

/** The option that starts the appender's sequence numbers just below `powerOfTwo`. */
export function oldSequences(powerOfTwo: number | undefined): Readonly<{ sequenceFrom?: number }> {
  return powerOfTwo === undefined ? {} : { sequenceFrom: powerOfTwo - recordsBefore }
}

/**
 * The option that sets the first offset of a new log, which begins after a log was lost or a shard was split. Each log
 * begins in a range of `offsetsPerLog` offsets of its own, here just below `powerOfTwo` within that range. The range is
 * still random, so that two nodes begin different logs.
 */
export function oldOffsets(powerOfTwo: number | undefined): Readonly<{ nextLog?: typeof nextLog }> {
  if (powerOfTwo === undefined) return {}
  return {
    // `offset` is in the previous log, and `chance` is a random number from 0 to 1
    nextLog(offset, chance) {
      const lowestChance = 0
      const firstRangeStart = nextLog(offset, lowestChance)
      const rangeStart = firstRangeStart + Math.floor(chance * rangeChoices) * offsetsPerLog
      return rangeStart + powerOfTwo - recordsBefore
    },
  }
}
