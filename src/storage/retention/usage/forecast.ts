// Predicts how the blocks grow, and which limit they reach first.
//
//   growth = samples in the newest day of blocks × bytes per sample in the newest week
//
// The day follows new targets quickly. Its own bytes would overstate the growth, because its blocks are not merged yet,
// and each repeats all labels. The history of the free space would be no better: it shows no growth once retention
// removes blocks, and it includes other programs.
import type { StorageForecast } from '../../../../protocols/http/storage-responses.ts'
import { largest } from '../../../core/base/extremes.ts'
import type { BlockFacts } from '../../tsdb/sampling/contents.ts'
import { sumOfBytes } from '../../tsdb/sampling/draw.ts'
import { periodsOf } from './periods.ts'

export type ForecastFacts = Readonly<{
  nowMs: number
  blocks: readonly BlockFacts[]
  /** The retention's limits; 0 for none. */
  timeMs: number
  sizeBytes: number
  longestBlockMs: number
  /** 0 if new blocks stay plain. */
  denseAfterMs: number
  /** The whole data directory. */
  usedBytes: number
  /** The part of the blocks that stays on the disk after they expire, because it has other hard links. */
  linkedBytes: number
  /** What counts for the size limit besides the blocks. */
  headAndLogBytes: number
  /** The free space beyond the disk's reserve; Infinity if it is unknown. */
  spareBytes: number
}>

const dayMs = 86_400_000
const weekMs = 7 * dayMs
/** A day, less the gaps that imported blocks have between them. */
const coveredMsMin = 0.95 * dayMs

/** Null if there are too few recent blocks. */
export function forecast(facts: ForecastFacts): StorageForecast | null {
  const { blocks, timeMs, sizeBytes, longestBlockMs, denseAfterMs, usedBytes, headAndLogBytes, spareBytes } = facts
  const growth = measureGrowth(facts)
  if (growth === null) return null

  // The newest samples are in plain blocks, and all others have their final size
  const plainRate = growth.samplesPerMs * growth.plainBytesPerSample
  const finalRate = growth.samplesPerMs * growth.bytesPerSample
  const plainBytes = plainRate * denseAfterMs
  const bytesFor = (ms: number): number =>
    ms < denseAfterMs ? plainRate * ms : plainBytes + finalRate * (ms - denseAfterMs)
  const timeFor = (bytes: number): number =>
    bytes < plainBytes ? bytes / plainRate : denseAfterMs + (bytes - plainBytes) / finalRate

  // The size of the blocks at each limit. A block expires only when all of it is older than the retention time.
  const reusableBytes = Math.max(0, sumOfBytes(blocks) - facts.linkedBytes)
  const atLimit = {
    time: timeMs > 0 ? bytesFor(timeMs + longestBlockMs) : Infinity,
    size: sizeBytes > 0 ? Math.max(0, sizeBytes - headAndLogBytes) : Infinity,
    disk: Math.max(0, reusableBytes + spareBytes),
  }
  const first = (['time', 'size', 'disk'] as const).reduce((a, b) => (atLimit[b] < atLimit[a] ? b : a))
  const roomBytes = Math.min(atLimit.size, atLimit.disk)
  const otherBytes = Math.max(0, usedBytes - reusableBytes)
  return {
    bytesPerDay: Math.round(finalRate * dayMs),
    bytesPerSample: growth.bytesPerSample,
    neededBytes: roundedOrNull(atLimit.time + otherBytes),
    roomBytes: roundedOrNull(roomBytes + otherBytes),
    limit: atLimit[first] === Infinity ? 'none' : first,
    fitsMs: roundedOrNull(retentionWithin(timeFor(roomBytes), facts)),
    fullInMs: first === 'disk' ? Math.round(Math.max(0, spareBytes) / finalRate) : null,
  }
}

/** Leaves room for the block that is about to expire. A shorter retention has proportionally shorter blocks. */
function retentionWithin(historyMs: number, { timeMs, longestBlockMs }: ForecastFacts): number {
  return timeMs > 0 ? (historyMs * timeMs) / (timeMs + longestBlockMs) : historyMs
}

const roundedOrNull = (value: number): number | null => (Number.isFinite(value) ? Math.round(value) : null)

type Growth = Readonly<{ samplesPerMs: number; plainBytesPerSample: number; bytesPerSample: number }>

function measureGrowth({ nowMs, blocks, timeMs, sizeBytes, denseAfterMs, usedBytes }: ForecastFacts): Growth | null {
  // A wrong clock may have left blocks of the future
  const past = blocks.filter(({ startMs, samples }) => startMs < nowMs && samples > 0)
  const newest = (some: readonly BlockFacts[], lengthMs: number): Totals =>
    totalsBefore(some, Math.min(nowMs, largest(some.map(({ endMs }) => endMs))), lengthMs)

  // With tight limits, there will never be a whole day of blocks
  const { coveredMs } = totalsBefore(past, nowMs, weekMs)
  const isHalfFull = (timeMs > 0 && coveredMs >= timeMs / 2) || (sizeBytes > 0 && usedBytes >= sizeBytes / 2)
  if (coveredMs === 0 || (coveredMs < coveredMsMin && !isHalfFull)) return null

  const bytesPerSample = (some: readonly BlockFacts[]): number => {
    const { bytes, samples } = newest(some, weekMs)
    return bytes / samples
  }
  const { plain = past, dense = past } = Object.groupBy(past, ({ isDense }) => (isDense ? 'dense' : 'plain'))
  const becomesDense = denseAfterMs > 0 && (timeMs === 0 || denseAfterMs < timeMs)
  const day = newest(past, dayMs)
  return {
    samplesPerMs: day.samples / day.coveredMs,
    plainBytesPerSample: bytesPerSample(plain),
    bytesPerSample: bytesPerSample(becomesDense ? dense : plain),
  }
}

/** `coveredMs` leaves out the times without blocks, in which the server was down. */
type Totals = Readonly<{ bytes: number; samples: number; coveredMs: number }>

/** A block that is partly within the time counts in proportion. */
function totalsBefore(blocks: readonly BlockFacts[], untilMs: number, lengthMs: number): Totals {
  const overlapMs = ({ startMs, endMs }: Pick<BlockFacts, 'startMs' | 'endMs'>): number =>
    Math.max(0, Math.min(endMs, untilMs) - Math.max(startMs, untilMs - lengthMs))

  let bytes = 0
  let samples = 0
  for (const block of blocks) {
    const share = overlapMs(block) / Math.max(1, block.endMs - block.startMs)
    bytes += share * block.bytes
    samples += share * block.samples
  }
  return { bytes, samples, coveredMs: periodsOf(blocks).reduce((sum, period) => sum + overlapMs(period), 0) }
}
