// Stores the origins of a record's samples in a form that old and new releases both read. A sample's origin is the kind
// of its sender. Of the two servers of an HA pair, one is `elected` for a target, and the other is the `standby`.
//
// There are two rules for which samples of a pair are kept: today's, and that of releases 0.3 to 0.8
// (src/ingest/ha-pairs/older-elected-rule.ts). A record must say which rule applies:
//
//   rule      origin in memory               stored as
//   older     olderElected, olderStandby     elected, standby
//   today's   elected, standby               elected, standby, and a fourth element, which older releases ignore
import { dayMs } from '../../src/core/base/time/units.ts'
import { origin, type Origin } from '../../src/core/model/senders/sample-origin.ts'

/** The floats and histograms from these indexes on have this origin, up to the next run. */
export type OriginRun = readonly [floatFrom: number, histogramFrom: number, origin: Origin]
export type StoredOriginRun = readonly [floatFrom: number, histogramFrom: number, origin: Origin, pairRule?: number]

/** Releases before 0.12 accept a backlog up to this age, and their records state none. */
export const olderBacklogMs = dayMs

/** The version of today's rule. Readers only check whether it is present. */
const currentPairRule = 2

/** The origin of a sample in a record of releases 0.3 to 0.8. */
function olderOrigin(current: Origin): Origin {
  if (current === origin.elected) return origin.olderElected
  return current === origin.standby ? origin.olderStandby : current
}

export function encodeOriginRun(run: OriginRun): StoredOriginRun {
  const [floatFrom, histogramFrom, runOrigin] = run
  if (runOrigin === origin.olderElected) return [floatFrom, histogramFrom, origin.elected]
  if (runOrigin === origin.olderStandby) return [floatFrom, histogramFrom, origin.standby]
  return runOrigin === origin.elected || runOrigin === origin.standby
    ? [floatFrom, histogramFrom, runOrigin, currentPairRule]
    : run
}

export function decodeOriginRun([floatFrom, histogramFrom, runOrigin, rule]: StoredOriginRun): OriginRun {
  return [floatFrom, histogramFrom, rule === undefined ? olderOrigin(runOrigin) : runOrigin]
}
