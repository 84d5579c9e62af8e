// Finds the late samples of an HA pair that are no duplicates. Where late samples are accepted, those of either server may fill a gap, but
// must not be mixed with their partner's. A hive depends on this: after NATS was down, the spooled records of a node may arrive late.
import { SampleColumns } from '../../../src/model/samples.ts'
import { verdict } from '../../../src/tsdb/head/ha-replicas.ts'
import type { Head } from '../../../src/tsdb/head/head.ts'
import { readSeries } from '../../../src/tsdb/head/read.ts'

const nearby = new SampleColumns()

/**
 * Whether no stored sample is within half a step of this one.
 * @param judged the sample's verdict, `duplicate` or `late`.
 * @param completeFromMs the head has all samples from this time on. For earlier ones, the verdict decides.
 */
export function fillsGap(head: Head, series: number, timeMs: number, judged: number, completeFromMs: number): boolean {
  const halfStepMs = head.replicas.stepMs(series) / 2
  if (timeMs + halfStepMs >= head.replicas.newestMs(series)) return false
  if (timeMs - halfStepMs < completeFromMs) return judged === verdict.late
  nearby.clear()
  readSeries(head, series, timeMs - halfStepMs, timeMs + halfStepMs, nearby)
  return nearby.length === 0
}
