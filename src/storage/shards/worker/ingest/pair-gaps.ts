// Decides which late samples of an HA pair are not duplicates, by looking for stored samples around them. Late samples
// of either server may fill a gap, but must not be interleaved with the partner's samples. They arrive when a server
// sends its backlog or has parallel queues, and in a hive when a node sends the records that it spooled while NATS was
// down.
//
// One server of a pair is elected, and the other is the standby; that is a sample's `role`. The roles `older…`, and
// `plain` for a pair, are from records of older releases. The active server is the one that sent the series' newest
// stored sample. A verdict is a first judgement from the series' state alone (`head.replicas`): `store`, `duplicate`,
// or a kind of late sample. A step is the estimated scrape interval, and a marker is a staleness marker.
import type { WriteBatch } from '../../../../../protocols/bus/batch-parts.ts'
import { origin } from '../../../../core/model/senders/sample-origin.ts'
import { reachSteps, shortStepMs, spacingSteps, standbyWaitMs } from '../../../../ingest/ha-pairs/series-rule.ts'
import { verdict } from '../../../../ingest/ha-pairs/series-state.ts'
import { unknownStepMs } from '../../../../ingest/ha-pairs/timing.ts'
import type { Bounds } from '../../shared/record-bounds.ts'
import { isElectedInBlocks, isInHead, isStandbyInBlocks, lastInHead, type StoredShard } from './nearby-samples.ts'
import { fillsGapByEstimatedStep, fillsGapWithoutElection } from './older-pair-gaps.ts'
import { replicaOfEntry, type PublisherRefs } from '../../../../ingest/ha-pairs/record-verdicts.ts'

type JudgedRecord = Readonly<{
  batch: WriteBatch
  publisher: PublisherRefs
  bounds: Bounds
  verdicts: Uint8Array | null
}>

/** Whether an entry of a record is dropped in favour of the other server of its HA pair. */
export function isCovered(
  shard: StoredShard,
  { batch, publisher, bounds, verdicts }: JudgedRecord,
  entry: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  if (verdicts === null) return false
  const sampleVerdict = verdicts[entry]!
  const role = batch.origins?.[entry] ?? origin.plain
  const isStandby = role === origin.standby || role === origin.olderStandby

  // A series that has ended leaves the head, together with its election state. The standby's backlog then looks like a
  // series that the elected server lacks, so the blocks are checked.
  if (sampleVerdict === verdict.store)
    return isStandby && timeMs < bounds.minValidMs && isStandbyInBlocks(shard, series, timeMs)

  // A record of release 0.2, which had no election
  if (role === origin.plain) return !fillsGapWithoutElection(shard, bounds, sampleVerdict, series, timeMs, isMarker)
  if (sampleVerdict === verdict.duplicate) return true
  if (role === origin.olderElected) return !fillsGapByEstimatedStep(shard, sampleVerdict, series, timeMs, isMarker)
  if (role === origin.olderStandby) return isStandbyCovered(shard, bounds, sampleVerdict, series, timeMs, isMarker)

  const { replicas } = shard.head
  const isActive = replicaOfEntry(batch, publisher, entry) === replicas.active(series)
  const isDropped = isStandby
    ? isStandbyCovered(shard, bounds, sampleVerdict, series, timeMs, isMarker)
    : isElectedCovered(shard, isActive, series, timeMs, isMarker)
  // Up to `mixedUntilMs`, the series may have stored samples of both servers
  if (!isDropped && !isActive) {
    const state = replicas.load(series)
    state.mixedUntilMs = Math.max(state.mixedUntilMs, timeMs)
    replicas.save(state)
  }
  return isDropped
}

/** Whether a late sample of the elected server repeats a stored one, or lies next to a stored sample of the partner. */
function isElectedCovered(
  shard: StoredShard,
  isActive: boolean,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const { head } = shard
  const { coverStepMs, mixedUntilMs, gaplessFromMs } = head.replicas.load(series)
  // `coverStepMs` is 0 until the series has an estimate
  const fallbackStepMs = isMarker ? unknownStepMs : shortStepMs
  const stepMs = coverStepMs || fallbackStepMs
  // Samples of different servers must be `spacingMs` apart. Two samples within `reachMs` cover the time between them
  const spacingMs = stepMs * spacingSteps
  const reachMs = stepMs * reachSteps

  // Where only this server's samples are stored, only an exact repetition is dropped, because the estimated step may be
  // wrong
  if (isActive && mixedUntilMs < timeMs - spacingMs) return isInHead(head, series, timeMs, timeMs)

  // `gaplessFromMs` is the end of the series' last gap. An older sample is usually from a backlog that fills this gap,
  // so searching the blocks for each such sample would be wasted work
  const searchesBlocks = timeMs >= gaplessFromMs
  if (isStored(shard, series, timeMs, timeMs - spacingMs, timeMs + spacingMs, searchesBlocks)) return true

  // The sample may lie halfway between two of the partner's
  return (
    isStored(shard, series, timeMs, timeMs - reachMs, timeMs, searchesBlocks) &&
    isStored(shard, series, timeMs, timeMs, timeMs + reachMs, searchesBlocks)
  )
}

/** Whether a stored sample lies in the closed range [startMs, endMs] around the late sample at `timeMs`. */
function isStored(
  shard: StoredShard,
  series: number,
  timeMs: number,
  startMs: number,
  endMs: number,
  searchesBlocks: boolean,
): boolean {
  if (isInHead(shard.head, series, startMs, endMs)) return true
  return searchesBlocks && isElectedInBlocks(shard, series, timeMs, startMs, endMs)
}

/** A late sample of the standby is stored only with proof of a gap in a series that has not ended. */
function isStandbyCovered(
  shard: StoredShard,
  { minValidMs }: Bounds,
  sampleVerdict: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const { head } = shard
  const { stepMs } = head.replicas.load(series)
  const startMs = timeMs - stepMs * spacingSteps
  if (sampleVerdict === verdict.inGap) return isInHead(head, series, startMs, timeMs + stepMs * spacingSteps)

  // Any other marker is dropped. Before `minValidMs`, samples may have left the head, so no gap can be proved there
  if (isMarker || startMs < minValidMs) return true
  if (isInHead(head, series, startMs, timeMs + standbyWaitMs(stepMs))) return true

  // Looks for the previous sample. It is usually within one step, so that short range is tried first. Otherwise each
  // sample of a long backlog would read the whole backlog again
  const previous =
    lastInHead(head, series, Math.max(minValidMs, startMs - stepMs), timeMs) ??
    lastInHead(head, series, minValidMs, timeMs)
  const hasEndedOrNotBegun = previous !== 'sample'
  if (hasEndedOrNotBegun) return true

  // The blocks are searched too, because even recent late samples move there whenever the head is cut
  return isStandbyInBlocks(shard, series, timeMs)
}
