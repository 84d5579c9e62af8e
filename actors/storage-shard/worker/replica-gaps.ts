// Finds the late samples of an HA pair that are no duplicates. Those of either server may fill a gap, but must not be mixed with their
// partner's. They arrive when a server sends its backlog, and in a hive when a node sends the records that it spooled while NATS was down.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { origin } from '../../../src/model/senders/sample-origin.ts'
import { SampleColumns } from '../../../src/model/samples.ts'
import { isStaleAt } from '../../../src/model/staleness.ts'
import { isInLastGap, spacingSteps, standbyWaitMs } from '../../../src/tsdb/head/ha-elected.ts'
import { verdict } from '../../../src/tsdb/head/ha-replicas.ts'
import type { Head } from '../../../src/tsdb/head/head.ts'
import { readSeries } from '../../../src/tsdb/head/read.ts'
import type { Bounds } from '../shared/record-bounds.ts'

type JudgedRecord = Readonly<{ batch: WriteBatch; bounds: Bounds; verdicts: Uint8Array | null }>

const nearby = new SampleColumns()

/** Whether an entry of a record is stored, although its verdict is not `store`. */
export function fillsGap(
  { head, minTime }: Readonly<{ head: Head; minTime: number }>,
  { batch, bounds, verdicts }: JudgedRecord,
  entry: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const judged = verdicts![entry]
  const role = batch.origins?.[entry] ?? origin.plain
  const stepMs = head.replicas.stepMs(series)
  if (role === origin.plain) {
    // A record without an election: src/tsdb/head/ha-without-election.ts
    if (timeMs < bounds.oldestMs || (isMarker && judged !== verdict.late)) return false
    if (timeMs + stepMs / 2 >= head.replicas.newestMs(series)) return false
    if (timeMs - stepMs / 2 < Math.max(bounds.minValidMs, minTime)) return judged === verdict.late
    return read(head, series, timeMs - stepMs / 2, timeMs + stepMs / 2) === 0
  }
  if (judged === verdict.duplicate) return false
  // The range is a whole step long, so it has a sample wherever the other server's are stored
  const fromMs = timeMs - stepMs * spacingSteps
  if (role === origin.elected) return !head.replicas.hasPartner(series) || read(head, series, fromMs, fromMs + stepMs * 1.02) === 0
  // The standby needs proof of a gap, and older samples may have left the head
  const toMs = timeMs + standbyWaitMs(stepMs)
  const isKnownGap = isInLastGap(head.replicas, series, fromMs, toMs)
  const oldestMs = isKnownGap ? -Infinity : bounds.minValidMs
  if (isMarker || fromMs < oldestMs || read(head, series, fromMs, toMs) > 0) return false
  // The previous sample is usually near, and a long backlog must not be read again for each of its samples
  const before = read(head, series, Math.max(oldestMs, fromMs - stepMs), timeMs) || read(head, series, oldestMs, timeMs)
  return before === 0 ? isKnownGap : !isStaleAt(nearby.bits, before - 1)
}

/** Reads the samples of a closed range into `nearby`, and returns their number. */
function read(head: Head, series: number, startMs: number, endMs: number): number {
  nearby.clear()
  readSeries(head, series, startMs, endMs, nearby)
  return nearby.length
}
