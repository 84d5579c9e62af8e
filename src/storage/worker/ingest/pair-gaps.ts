// Finds the late samples of an HA pair that are no duplicates. Those of either server may fill a gap, but must not be
// mixed with their partner's. They arrive when a server sends its backlog, and in a hive when a node sends the records
// that it spooled while NATS was down.
import type { WriteBatch } from '../../../../protocols/bus/batch-parts.ts'
import { origin } from '../../../model/senders/sample-origin.ts'
import { SampleColumns } from '../../../model/samples.ts'
import { isStaleAt } from '../../../model/staleness.ts'
import { reachSteps, shortStepMs, spacingSteps, standbyWaitMs } from '../../../pairs/series-rule.ts'
import { verdict } from '../../../pairs/series-state.ts'
import type { Head } from '../../../tsdb/head/head.ts'
import { readSeries } from '../../../tsdb/head/read.ts'
import type { Bounds } from '../../shared/record-bounds.ts'
import { PromhiveError } from '../../../base/errors.ts'
import { growTo } from '../../../base/grow-column.ts'
import { equals } from '../../../model/matcher.ts'
import { compileMatchers } from '../../../model/matching.ts'
import type { SeriesPart } from '../../../tsdb/query/merged-source.ts'

type StoredShard = Readonly<{ head: Head; minTime: number; blocks: () => readonly SeriesPart[] }>
type JudgedRecord = Readonly<{ batch: WriteBatch; bounds: Bounds; verdicts: Uint8Array | null }>

const nearby = new SampleColumns()
/**
 * For each series, its hash and the last range that a block was found to cover. Without this, a backlog would search
 * the blocks for each of its samples.
 */
const coveredRanges = new WeakMap<Head, Float64Array>()
const readAheadMs = 3_600_000

/** Whether an entry of a record is dropped in favour of the other server of its HA pair. */
export function isCovered(
  shard: StoredShard,
  record: JudgedRecord,
  entry: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const { batch, bounds, verdicts } = record
  if (verdicts === null) return false
  if (verdicts[entry] !== verdict.store) return !fillsGap(shard, record, entry, series, timeMs, isMarker)
  // A series that has ended leaves the head with its row. The standby's backlog then looks like a series that the
  // elected server lacks.
  return batch.origins?.[entry] === origin.standby && timeMs < bounds.minValidMs && isInBlocks(shard, series, timeMs)
}

/** Whether a block covers the time of a standby's sample, or ends its series just before. */
function isInBlocks({ head, blocks }: StoredShard, series: number, timeMs: number): boolean {
  const ranges = coveredRanges.get(head)
  const at = 3 * series
  if (
    ranges !== undefined &&
    ranges[at] === head.hashes[series] &&
    ranges[at + 1]! <= timeMs &&
    timeMs <= ranges[at + 2]!
  )
    return true
  const stepMs = head.replicas.stepMs(series)
  const startMs = timeMs - standbyWaitMs(stepMs)
  const endMs = timeMs + standbyWaitMs(stepMs)
  const parts = blocks().filter(({ minTime, maxTime }) => minTime <= endMs && maxTime >= startMs)
  if (parts.length === 0) return false
  const labels = head.labels(series)
  const matchers = compileMatchers(
    Array.from({ length: labels.length / 2 }, (_, i) => equals(labels[2 * i]!, labels[2 * i + 1]!)),
  )
  try {
    for (const set of parts.values().map((part) => part.select(matchers, startMs, endMs + readAheadMs)))
      for (let index = 0; index < set.length; index++) {
        if (set.labels(index).length !== labels.length) continue
        set.read(index, nearby)
        const last = nearby.times.subarray(0, nearby.length).findLastIndex((one) => one <= endMs)
        if (last < 0 || (nearby.times[last]! < timeMs - stepMs * spacingSteps && !isStaleAt(nearby.bits, last)))
          continue
        noteCovered(head, series, timeMs, last)
        return true
      }
  } catch (thrown) {
    // A block that cannot be read covers nothing. Queries and the scrub report it
    if (!(thrown instanceof PromhiveError)) throw thrown
  }
  return false
}

/** Remembers the range from a time to the first gap that follows sample `index` of `nearby`. */
function noteCovered(head: Head, series: number, fromMs: number, index: number): void {
  const { times, length } = nearby
  const gapMs = 1.5 * head.replicas.stepMs(series, 0)
  while (index + 1 < length && times[index + 1]! - times[index]! <= gapMs) index++
  let ranges = coveredRanges.get(head) ?? new Float64Array(0)
  if (3 * series >= ranges.length)
    coveredRanges.set(head, (ranges = growTo(ranges, 3 * Math.ceil(1.25 * (series + 1)))))
  ranges.set([head.hashes[series]!, fromMs, times[index]!], 3 * series)
}

/** Whether an entry is stored, although its verdict is not `store`. */
function fillsGap(
  shard: StoredShard,
  { batch, bounds, verdicts }: JudgedRecord,
  entry: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const { head, minTime } = shard
  const judged = verdicts![entry]
  const role = batch.origins?.[entry] ?? origin.plain
  const stepMs = head.replicas.stepMs(series, role === origin.elected && !isMarker ? shortStepMs : undefined)
  if (role === origin.plain) {
    // A record without an election: src/pairs/older-series-rule.ts
    if (timeMs < bounds.oldestMs || (isMarker && judged !== verdict.late)) return false
    if (timeMs + stepMs / 2 >= head.replicas.newestMs(series)) return false
    if (timeMs - stepMs / 2 < Math.max(bounds.minValidMs, minTime)) return judged === verdict.late
    return read(head, series, timeMs - stepMs / 2, timeMs + stepMs / 2) === 0
  }
  if (judged === verdict.duplicate) return false
  if (judged === verdict.inGap)
    return read(head, series, timeMs - stepMs * spacingSteps, timeMs + stepMs * spacingSteps) === 0
  // The range is a whole step long, so it has a sample wherever the other server's are stored
  const fromMs = timeMs - stepMs * spacingSteps
  if (role === origin.elected)
    return !head.replicas.hasPartner(series) || read(head, series, fromMs, timeMs + stepMs * reachSteps) === 0
  // The standby needs proof of a gap, and older samples may have left the head
  const toMs = timeMs + standbyWaitMs(stepMs)
  const oldestMs = bounds.minValidMs
  if (isMarker || fromMs < oldestMs || read(head, series, fromMs, toMs) > 0) return false
  // The previous sample is usually near, and a long backlog must not be read again for each of its samples
  const before = read(head, series, Math.max(oldestMs, fromMs - stepMs), timeMs) || read(head, series, oldestMs, timeMs)
  // Late samples leave the head with any cut, however recent they are
  return before > 0 && !isStaleAt(nearby.bits, before - 1) && !isInBlocks(shard, series, timeMs)
}

/** Reads the samples of a closed range into `nearby`, and returns their number. */
function read(head: Head, series: number, startMs: number, endMs: number): number {
  nearby.clear()
  readSeries(head, series, startMs, endMs, nearby)
  return nearby.length
}
