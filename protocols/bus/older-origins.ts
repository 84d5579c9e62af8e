// How a record tells which rule judges the samples of HA pairs. Releases 0.3 to 0.8 have written the origins `elected`
// and `standby` for their rule (src/ingest/ha-pairs/older-elected-rule.ts). A run for today's rule has a fourth
// element, which those releases ignore, so they can still replay the log.
//
// A sample's origin is the kind of its sender. Of the two servers of an HA pair, one is elected for a target, and the
// other is the standby. In memory, `olderElected` and `olderStandby` mark the samples that the older rule judges.
import { origin, type Origin } from '../../src/core/model/senders/sample-origin.ts'

/** The floats and histograms from these indexes on have this origin, up to the next run. */
export type OriginRun = readonly [floatFrom: number, histogramFrom: number, origin: Origin]
export type StoredOriginRun = readonly [floatFrom: number, histogramFrom: number, origin: Origin, pairRule?: number]

/** The version of today's rule. Readers only check whether it is present. */
const pairRule = 2

/** The origin that a sample gets while a hive has nodes of releases 0.3 to 0.8. */
export function olderOrigin(current: Origin): Origin {
  if (current === origin.elected) return origin.olderElected
  return current === origin.standby ? origin.olderStandby : current
}

export function encodeOriginRun(run: OriginRun): StoredOriginRun {
  const [floatFrom, histogramFrom, role] = run
  if (role === origin.olderElected) return [floatFrom, histogramFrom, origin.elected]
  if (role === origin.olderStandby) return [floatFrom, histogramFrom, origin.standby]
  return role === origin.elected || role === origin.standby ? [floatFrom, histogramFrom, role, pairRule] : run
}

export function decodeOriginRun([floatFrom, histogramFrom, role, rule]: StoredOriginRun): OriginRun {
  return [floatFrom, histogramFrom, rule === undefined ? olderOrigin(role) : role]
}
