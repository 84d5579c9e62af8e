// Measures how fast a group of series fills blocks. The higher of two rates counts:
//
//   in the head   the series that get samples now, with their intervals and bytes per sample
//   in blocks     samples in the newest day × bytes per sample in the newest week
//
// The head shows new targets at once, and is all that a new server has. Blocks also show series that come and go, and
// those of a target that is down just now. The history of the free space would be no better: it shows no growth once
// retention removes blocks, and it includes other programs.
//
// A group is the series of one retention rule, or all others. A dense block is in Promhive's own, smaller format, and a
// plain one in that of Prometheus. The repeated bytes are those that every block has again, such as labels.
import { largest } from '../../../core/base/extremes.ts'
import type { GroupKey } from '../../tsdb/sampling/groups.ts'
import { emptyHeadPart } from '../../tsdb/sampling/head-groups.ts'
import { partOf, type GroupedBlock, type StoredGroups } from '../../tsdb/sampling/stored-groups.ts'
import { periodsOf } from './periods.ts'

export type Growth = Readonly<{
  samplesPerMs: number
  /** In plain blocks, without `bytesPerBlock`. */
  bytesPerMs: number
  /** The labels that each block repeats, however long it is. */
  bytesPerBlock: number
  /** The share of `bytesPerMs` that is left in dense blocks; 1 until there is a block to estimate it from. */
  denseShare: number
}>

const dayMs = 86_400_000
const weekMs = 7 * dayMs
/** Blocks know the bytes per sample better than the head, so they count while the two rates are this close. */
const sameRateFactor = 1.1

export function measureGrowth({ blocks, head }: StoredGroups, key: GroupKey, nowMs: number): Growth {
  // A wrong clock may have left blocks of the future
  const past = blocks.filter(({ startMs, samples }) => startMs < nowMs && samples > 0)
  const { plain = [], dense = [] } = Object.groupBy(past, ({ isDense }) => (isDense ? 'dense' : 'plain'))
  const newest = (some: readonly GroupedBlock[], lengthMs: number): Totals => {
    const endMs = Math.min(nowMs, largest(some.map((block) => block.endMs)))
    return totalsWithin(some, key, { startMs: endMs - lengthMs, endMs })
  }

  const current = head.get(key) ?? emptyHeadPart
  const ofPlain = newest(plain, weekMs)
  const ofDense = newest(dense, weekMs)
  const densePerSample = quotient(ofDense.bytes, ofDense.samples)
  const plainPerSample =
    quotient(ofPlain.bytes, ofPlain.samples) ?? quotient(current.bytesPerMs, current.samplesPerMs) ?? densePerSample

  const isRecent = past.some(({ endMs }) => endMs > nowMs - weekMs)
  const day = newest(isRecent ? past : [], dayMs)
  const samplesPerMs = quotient(day.samples, day.coveredMs) ?? 0
  const bytesPerMs = samplesPerMs * (plainPerSample ?? 0)
  const hasGrown = current.samplesPerMs > sameRateFactor * samplesPerMs

  const measuredShare = quotient(densePerSample ?? 0, plainPerSample ?? 0)
  return {
    samplesPerMs: hasGrown ? current.samplesPerMs : samplesPerMs,
    bytesPerMs: hasGrown ? Math.max(current.bytesPerMs, bytesPerMs) : bytesPerMs,
    bytesPerBlock: Math.max(hasGrown ? current.repeatedBytes : 0, quotient(day.repeatedByteMs, day.coveredMs) ?? 0),
    denseShare: Math.min(1, measuredShare ?? quotient(ofPlain.denseBytes, ofPlain.bytes) ?? 1),
  }
}

/** Null unless both were measured. */
const quotient = (a: number, b: number): number | null => (a > 0 && b > 0 ? a / b : null)

type Totals = Readonly<{
  samples: number
  /** These two are without the repeated bytes. */
  bytes: number
  denseBytes: number
  /** The repeated bytes of each block times its length. */
  repeatedByteMs: number
  /** Leaves out the times without blocks, in which the server was down. */
  coveredMs: number
}>

type Span = Readonly<{ startMs: number; endMs: number }>

/** A block that is partly within the time counts in proportion. */
function totalsWithin(blocks: readonly GroupedBlock[], key: GroupKey, span: Span): Totals {
  const overlapMs = ({ startMs, endMs }: Span): number =>
    Math.max(0, Math.min(endMs, span.endMs) - Math.max(startMs, span.startMs))

  const within = blocks.filter((block) => overlapMs(block) > 0)
  const totals = { samples: 0, bytes: 0, denseBytes: 0, repeatedByteMs: 0 }
  for (const block of within) {
    const part = partOf(block, key)
    if (part === undefined) continue
    const share = overlapMs(block) / (block.endMs - block.startMs)
    totals.samples += share * part.samples
    totals.bytes += share * (part.bytes - part.repeatedBytes)
    totals.denseBytes += share * ((part.denseBytes ?? part.bytes) - part.repeatedBytes)
    totals.repeatedByteMs += overlapMs(block) * part.repeatedBytes
  }
  return { ...totals, coveredMs: periodsOf(within).reduce((sum, period) => sum + overlapMs(period), 0) }
}
