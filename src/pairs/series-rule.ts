// Decides which samples of an HA pair a series stores. The receiver has elected a server for each target
// (src/pairs/election/), and normally this rule just follows it. But the election can be lost, and knows no single
// series, so the rule guards against two errors:
//
//   - Both servers are elected, for example in a partitioned hive. A sample that closely follows one of the other
//     server is dropped. A timestamp marks the start of a scrape, so the later one may have read the lower value, which
//     would look like a counter reset.
//   - The elected server does not send the series, or its queue is stuck. The standby's samples are then stored.
//
// The result depends only on the order of the samples in the log, so all replicas of a shard and all readers of its log
// agree.
import { failoverMs, nextStepMs } from './timing.ts'
import { rowTime, rowTimes, rowWords, verdict, word, type PairRows, type Verdict } from './series-state.ts'

/**
 * `awaited`: since when a sample of the elected server is awaited. `gapless`: from this time on, the stored samples
 * have no gap.
 */
const time = { ...rowTime, awaited: 1, gapStart: 1, gapless: 4 } as const
/**
 * `word.flags` has this bit if the newest stored sample is a staleness marker, and the last distance of two samples
 * above its flags.
 */
const endedBit = 1
/**
 * While the newest stored sample is the elected server's, `awaited` equals its time. This bit says that the field holds
 * `gapStart` instead: the time of the sample before the last gap. Rows are stored, so they cannot grow.
 */
const gapBit = 2
const distanceShift = 2
const distanceMsMax = 2 ** 29

/**
 * The least distance between samples of two servers, in steps. The election keeps half a step, by its own estimate of
 * the step.
 */
export const spacingSteps = 0.45
/** The same while the step is unknown. More would leave gaps with short intervals. */
const unknownSpacingMs = 1_200
/**
 * A stored sample covers a late one that precedes it by up to so many steps. With `spacingSteps`, this is a little over
 * one step.
 */
export const reachSteps = 0.57
/**
 * The step that is assumed for a late sample of a new series. With a long one, the partner's next scrape would seem to
 * cover it.
 */
export const shortStepMs = 5_000

/**
 * How long a series waits for the elected server. This is longer than the election waits, so that whole targets fail
 * over first.
 */
export function standbyWaitMs(stepMs: number): number {
  return failoverMs(stepMs) + Math.min(stepMs / 2, 30_000)
}

/** Must be called for every sample of a replica, in the order of the log. */
export function judgeWithElection(
  rows: PairRows,
  series: number,
  replica: number,
  isElected: boolean,
  timeMs: number,
  isMarker: boolean,
): Verdict {
  const isActive = rows.enter(series, replica)
  const { times, words } = rows
  const t = series * rowTimes
  const w = series * rowWords
  const seen = t + (isActive ? time.active : time.standby)
  const distanceMs = timeMs - times[seen]!
  if (distanceMs > 0 && !isMarker) {
    if (distanceMs < Infinity) learnStep(words, w, distanceMs)
    times[seen] = timeMs
  }
  const stepMs = rows.stepMs(series)
  const leadMs = timeMs - times[t + time.newest]!
  const isAbsent = leadMs === Infinity || (words[w + word.flags]! & endedBit) !== 0
  // The standby may be the first to see a series begin
  const begins = isAbsent && !isMarker && distanceMs > 1.5 * stepMs && (leadMs < Infinity || distanceMs === Infinity)
  let gapStartMs = (words[w + word.flags]! & gapBit) === 0 ? Infinity : times[t + time.gapStart]!
  let awaitedMs = times[t + (gapStartMs === Infinity ? time.awaited : time.newest)]!
  if ((isElected || begins) && timeMs > awaitedMs) {
    times[t + time.awaited] = awaitedMs = timeMs
    words[w + word.flags]! &= ~gapBit
  }

  if (leadMs <= 0) {
    // Without a partner, a sender gets the same responses to repeated samples as one without a replica label
    if (timeMs >= times[t + time.gapless]!)
      return isElected && !rows.hasPartner(series) && !isMarker ? verdict.store : verdict.duplicate
    // Unlike the samples around it, the row's gap outlasts cuts. A backlog fills it from its start
    const marginMs = isElected ? stepMs * spacingSteps : standbyWaitMs(stepMs)
    if (
      (isElected || !isMarker) &&
      timeMs - stepMs * spacingSteps > gapStartMs &&
      timeMs + marginMs < times[t + time.gapless]!
    ) {
      times[t + time.gapStart] = timeMs
      return verdict.inGap
    }
    if (isActive && isElected) return verdict.late
    const isNear = times[t + time.gapless]! - timeMs <= rows.stepMs(series, shortStepMs) * reachSteps
    return isElected && !isNear ? verdict.lateOfEarlierTerm : verdict.lateOfPartner
  }
  if (isMarker) {
    // A marker may be the first entry of a series, whose samples are in a block, or still held by another node
    if (isElected ? isAbsent && leadMs < Infinity : isAbsent || !isActive) return verdict.duplicate
  } else if (isElected) {
    if (!isActive && !isAbsent && leadMs <= (words[w + word.step]! * spacingSteps || unknownSpacingMs))
      return verdict.duplicate
  } else if (Math.min(timeMs - awaitedMs, isActive ? Infinity : leadMs) <= standbyWaitMs(stepMs))
    return verdict.duplicate

  if (!isActive) rows.swap(series)
  if (isAbsent || leadMs > 1.6 * words[w + word.step]!) {
    gapStartMs = isAbsent ? Infinity : times[t + time.newest]!
    times[t + time.gapless] = timeMs
  }
  const keepsGap = gapStartMs < Infinity && awaitedMs === timeMs
  if (keepsGap) times[t + time.gapStart] = gapStartMs
  else times[t + time.awaited] = awaitedMs
  times[t + time.newest] = timeMs
  words[w + word.flags] =
    (words[w + word.flags]! & ~(endedBit | gapBit)) | (isMarker ? endedBit : 0) | (keepsGap ? gapBit : 0)
  return verdict.store
}

function learnStep(words: Uint32Array, w: number, exactMs: number): void {
  const distanceMs = Math.min(Math.ceil(exactMs), distanceMsMax)
  words[w + word.step] = nextStepMs(
    words[w + word.step]!,
    words[w + word.flags]! >>> distanceShift || distanceMs,
    distanceMs,
  )
  words[w + word.flags] = (distanceMs << distanceShift) | (words[w + word.flags]! & (endedBit | gapBit))
}
