// Decides which samples of an HA pair a series stores. The receiver has elected a server for each target
// (src/ingest/ha-pairs/election/), and normally this rule just follows the election. But the election's state can be
// lost, and it does not look at single series, so the rule guards against two errors:
//
//   - Both servers are elected, for example in a partitioned hive. A sample that closely follows one of the other
//     server is dropped. A timestamp marks the start of a scrape, so the later one may have read the lower value, which
//     would look like a counter reset.
//   - The elected server does not send the series, or its queue is stuck. The standby's samples are then stored.
//
//                 newer than all stored samples                  late
//   elected       stored, unless just after the partner's        looked up
//   standby       dropped, unless the elected server is overdue  looked up, unless the state proves that it is covered
//
// "Looked up" means that the shard checks whether its stored samples already cover that time
// (src/storage/shards/worker/ingest/pair-gaps.ts). A verdict depends only on the log, so all copies of a shard and all
// readers of its log agree. The verdict `duplicate` drops a sample.
//
//   replica   the number of one server of the pair
//   active    the server that sent the series' newest stored sample
//   late      not newer than all stored samples
//   step      the scrape interval (timing.ts)
//   marker    a staleness marker
import { failoverMs, nextShortestMs, nextStepMs } from './timing.ts'
import { gapSteps, storedDurationMs, verdict, type PairRows, type SeriesState, type Verdict } from './series-state.ts'

/** A sample of one server of a pair. `isMarker`: it is a staleness marker. */
export type PairSample = Readonly<{
  series: number
  replica: number
  timeMs: number
  isElected: boolean
  isMarker: boolean
}>

/**
 * The minimum distance between stored samples of different servers, in steps. It is a little less than the half step
 * that the election keeps, because the election has its own estimate of the step.
 */
export const spacingSteps = 0.45
/** The minimum distance while the step is unknown. A larger one would leave gaps in series with short intervals. */
const unknownSpacingMs = 1_200
/**
 * Two stored samples cover a late sample between them if both are within this many steps of it. Added to
 * `spacingSteps`, this is a little over one step.
 */
export const reachSteps = 0.57
/**
 * The step that is assumed for a late sample of a new series. With a long step, the partner's next scrape would seem to
 * cover the sample.
 */
export const shortStepMs = 5_000
/** An ended series counts as returning if a server sends it again after a pause of more than this many steps. */
const pauseSteps = 1.5
const extraWaitMsMax = 30_000
/** The value of `gapStartMs` if the state remembers no gap. */
const noGapMs = Infinity

/**
 * How long a series waits for the elected server. This is longer than the election waits, so that whole targets fail
 * over first.
 */
export function standbyWaitMs(stepMs: number): number {
  return failoverMs(stepMs) + Math.min(stepMs / 2, extraWaitMsMax)
}

/** Must be called in the order of the log, for every sample of a replica that steady-samples.ts has not judged. */
export function judgeWithElection(rows: PairRows, sample: PairSample): Verdict {
  // Registers the server with the series, and creates the series' state if it is the first.
  rows.enter(sample.series, sample.replica)
  const state = rows.load(sample.series)
  noteShortest(state, sample)
  noteArrival(state, sample)
  const result = judge(state, sample)
  rows.save(state)
  return result
}

function judge(state: SeriesState, sample: PairSample): Verdict {
  if (sample.timeMs > state.newestMs) return judgeInOrder(state, sample)
  if (isLoneSender(state, sample)) return verdict.store

  // After a crash, the receiver writes the samples again that were waiting for an election. They must not bring back
  // samples that were deleted meanwhile.
  const mayHaveBeenDeleted = sample.timeMs >= state.gaplessFromMs && sample.timeMs <= state.deletedUntilMs
  if (mayHaveBeenDeleted) return verdict.duplicate

  if (!sample.isElected && isStandbyCovered(state, sample)) return verdict.duplicate
  return judgeLate(state, sample)
}

/** By how much a sample follows the newest one that its server has sent; Infinity for the server's first. */
function distanceFromLastSentMs(state: SeriesState, { replica, timeMs }: PairSample): number {
  return timeMs - (replica === state.active ? state.activeSentMs : state.standbySentMs)
}

/** Updates the shortest recent distance between two samples of one server. */
function noteShortest(state: SeriesState, sample: PairSample): void {
  if (sample.isMarker) return
  state.shortestMs = storedDurationMs(nextShortestMs(state.shortestMs, distanceFromLastSentMs(state, sample)))
}

/**
 * Updates the state from any sample, stored or not: the step, and the time since which the series waits for the elected
 * server.
 */
export function noteArrival(state: SeriesState, sample: PairSample): void {
  const { replica, timeMs, isElected, isMarker } = sample
  const distanceMs = distanceFromLastSentMs(state, sample)
  if (distanceMs > 0 && !isMarker) {
    if (distanceMs < Infinity) learnStep(state, storedDurationMs(distanceMs))
    if (replica === state.active) state.activeSentMs = timeMs
    else state.standbySentMs = timeMs
  }

  // The standby may be the first to see a series begin, or return after a pause. The wait then starts with its sample
  const isFirst = state.newestMs === -Infinity && distanceMs === Infinity
  const isReturn = state.hasEnded && distanceMs > pauseSteps * state.stepMs
  const startsSeries = (isFirst || isReturn) && !isMarker
  if (isElected || startsSeries) state.awaitedMs = Math.max(state.awaitedMs, timeMs)
}

function learnStep(state: SeriesState, distanceMs: number): void {
  state.learnedStepMs = nextStepMs(state.learnedStepMs, state.lastDistanceMs || distanceMs, distanceMs)
  state.lastDistanceMs = distanceMs
}

/** Judges a sample that is newer than all stored ones. */
export function judgeInOrder(state: SeriesState, sample: PairSample): Verdict {
  if (!continuesSeries(state, sample)) return verdict.duplicate
  if (sample.replica !== state.active) state.swap()

  // The state remembers only the last gap between stored samples, and the longest distance between them since then.
  const leadMs = sample.timeMs - state.newestMs
  const followsGap = leadMs > gapSteps * state.learnedStepMs
  if (state.isAbsent || followsGap) {
    state.gapStartMs = state.isAbsent ? noGapMs : state.newestMs
    state.gaplessFromMs = sample.timeMs
    state.longestMs = 0
  } else if (leadMs > state.longestMs) state.longestMs = Math.ceil(leadMs)

  state.newestMs = sample.timeMs
  state.hasEnded = sample.isMarker
  return verdict.store
}

/** Whether a sample that is newer than all stored ones is stored. */
function continuesSeries(state: SeriesState, { replica, timeMs, isElected, isMarker }: PairSample): boolean {
  const isActive = replica === state.active
  const leadMs = timeMs - state.newestMs

  // `isAbsent` means that the series has ended, or has no stored sample yet.
  if (isMarker) {
    if (!isElected) return isActive && !state.isAbsent
    // A marker may be the first entry of a series, whose samples are in a block, or still held by another node
    return !state.isAbsent || state.newestMs === -Infinity
  }

  if (isElected) {
    if (isActive || state.isAbsent) return true
    // `coverStepMs` is a cautious estimate of the step, and 0 while the step is unknown.
    const spacingMs = state.coverStepMs * spacingSteps || unknownSpacingMs
    return leadMs > spacingMs
  }

  const waitMs = standbyWaitMs(state.stepMs)
  const isElectedServerOverdue = timeMs - state.awaitedMs > waitMs
  return isElectedServerOverdue && (isActive || leadMs > waitMs)
}

/**
 * Whether a late sample gets the same response as one without a replica label, because its sender has no partner. Only
 * a backlog from before the last gap is treated as a pair's.
 */
export function isLoneSender(state: SeriesState, { timeMs, isElected, isMarker }: PairSample): boolean {
  return isElected && !isMarker && !state.hasPartner && timeMs >= state.gaplessFromMs
}

/**
 * Whether the shard's lookup for a late sample of the standby would certainly find a stored sample that covers it. This
 * saves the lookups for the backlog of a healthy pair.
 */
function isStandbyCovered(state: SeriesState, { timeMs }: PairSample): boolean {
  if (timeMs < state.gaplessFromMs) return false
  // The next stored sample is no further away than the newest one, nor than the longest distance between two of them.
  const distanceMsMax = Math.min(state.newestMs - timeMs, state.longestMs)
  return distanceMsMax <= standbyWaitMs(state.stepMs)
}

/** Tells the shard what the state knows about a sample that is not newer than all stored ones. */
export function judgeLate(state: SeriesState, sample: PairSample): Verdict {
  if (isInLastGap(state, sample)) {
    // A backlog fills the gap from its start
    state.gapStartMs = sample.timeMs
    return verdict.inGap
  }

  // With each of these verdicts, the shard stores the sample only if it fills a gap. They tell it whose sample it is,
  // and whether a stored sample is known to be near.
  if (!sample.isElected) return verdict.lateOfPartner
  if (sample.replica === state.active) return verdict.late
  const reachMs = (state.learnedStepMs || shortStepMs) * reachSteps
  const isNear = state.gaplessFromMs - sample.timeMs <= reachMs
  return isNear ? verdict.lateOfPartner : verdict.lateOfEarlierTerm
}

/**
 * Whether a sample lies well inside the last gap. The state remembers this gap even after the samples around it have
 * moved from the head into a block.
 */
function isInLastGap(state: SeriesState, { timeMs, isElected, isMarker }: PairSample): boolean {
  if (isMarker && !isElected) return false
  const spacingMs = state.stepMs * spacingSteps
  const marginMs = isElected ? spacingMs : standbyWaitMs(state.stepMs)
  return timeMs - spacingMs > state.gapStartMs && timeMs + marginMs < state.gaplessFromMs
}
