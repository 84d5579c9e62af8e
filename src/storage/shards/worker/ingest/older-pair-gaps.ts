// Decides whether a late sample of an HA pair is stored, for records that older releases wrote. A replay of such
// records must store the same samples as those releases did.
//
// A step is the series' estimated scrape interval, and `spacingSteps` and `reachSteps` are distances of about half a
// step. `sampleVerdict` is a first judgement of the sample: `late` if it is from the server that sent the newest stored
// sample, and `inGap` if it lies in the series' last gap. `isMarker` says that it is a staleness marker.
import { reachSteps, shortStepMs, spacingSteps } from '../../../../ingest/ha-pairs/series-rule.ts'
import { verdict } from '../../../../ingest/ha-pairs/series-state.ts'
import { unknownStepMs } from '../../../../ingest/ha-pairs/timing.ts'
import type { Bounds } from '../../shared/record-bounds.ts'
import { isInHead, type StoredShard } from './nearby-samples.ts'

/** Release 0.2: see src/ingest/ha-pairs/older-series-rule.ts. */
export function fillsGapWithoutElection(
  { head, minTime }: StoredShard,
  bounds: Bounds,
  sampleVerdict: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const { stepMs, newestMs } = head.replicas.load(series)
  const isFromActiveServer = sampleVerdict === verdict.late
  if (timeMs < bounds.oldestMs) return false
  if (isMarker && !isFromActiveServer) return false

  // The sample fills a gap if no stored sample is within half a step of it
  const startMs = timeMs - stepMs / 2
  const endMs = timeMs + stepMs / 2
  if (endMs >= newestMs) return false
  // Nearby samples may have left the head, so the search below would prove nothing
  if (startMs < Math.max(bounds.minValidMs, minTime)) return isFromActiveServer
  return !isInHead(head, series, startMs, endMs)
}

/** Releases 0.3 to 0.8, for a sample of the elected server: see src/ingest/ha-pairs/older-elected-rule.ts. */
export function fillsGapByEstimatedStep(
  { head }: StoredShard,
  sampleVerdict: number,
  series: number,
  timeMs: number,
  isMarker: boolean,
): boolean {
  const { learnedStepMs, hasPartner } = head.replicas.load(series)
  // `learnedStepMs` is 0 until the series has an estimate
  const fallbackStepMs = isMarker ? unknownStepMs : shortStepMs
  const stepMs = learnedStepMs || fallbackStepMs
  const startMs = timeMs - stepMs * spacingSteps
  if (sampleVerdict === verdict.inGap) return !isInHead(head, series, startMs, timeMs + stepMs * spacingSteps)
  return !hasPartner || !isInHead(head, series, startMs, timeMs + stepMs * reachSteps)
}
