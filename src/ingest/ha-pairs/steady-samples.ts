// The fast path of series-rule.ts, for nearly all samples of a healthy pair: the next scrape of a running series, from
// the server that had the same role before. It changes the row in place, because loading and saving it would double the
// cost. test/unit/ingest/ha-pairs/series-rule.test.ts checks that both paths give the same verdicts and rows.
// Each series has a row of state (series-state.ts), which is read as doubles (`times`, from the index `t`) and as
// 32-bit integers (`words`, from `w`). `replica` is the sending server, the active one is that whose samples are
// stored, and a step is the scrape interval.
import { standbyWaitMs, type PairSample } from './series-rule.ts'
import { nextShortestMs, nextStepMs } from './timing.ts'
import {
  distanceShift,
  gapSteps,
  hasEndedBit,
  hasGapBit,
  rowTime,
  rowTimes,
  rowWords,
  storedDurationMs,
  verdict,
  word,
  type PairRows,
  type Verdict,
} from './series-state.ts'

/** Returns null, and changes nothing, if the sample needs `judgeWithElection`. */
export function judgeSteadySample({ times, words }: PairRows, sample: PairSample): Verdict | null {
  const { series, replica, timeMs, isElected } = sample
  const t = series * rowTimes
  const w = series * rowWords
  if (sample.isMarker || w >= words.length || words[w + (isElected ? word.active : word.standby)] !== replica)
    return null

  const flags = words[w + word.flags]!
  const sentAt = t + (isElected ? rowTime.active : rowTime.standby)
  const distanceMs = storedDurationMs(timeMs - times[sentAt]!)
  if ((flags & hasEndedBit) !== 0 || times[sentAt] === -Infinity || distanceMs <= 0) return null

  // The upper bits of `flags` hold the previous distance between two samples; 0 if there was none.
  const stepMs = nextStepMs(words[w + word.step]!, flags >>> distanceShift || distanceMs, distanceMs)
  const leadMs = timeMs - times[t + rowTime.newest]!
  const hasGap = (flags & hasGapBit) !== 0
  if (isElected) {
    // With a gap, the shared field holds the gap's start. Otherwise it holds the time since which the series waits for
    // the elected server, and an older sample needs the full rule.
    const isAwaited = hasGap || times[t + rowTime.awaitedOrGapStart]! <= timeMs
    if (!isAwaited || leadMs <= 0 || leadMs > gapSteps * stepMs) return null
    times[t + rowTime.newest] = timeMs
    if (!hasGap) times[t + rowTime.awaitedOrGapStart] = timeMs
    if (leadMs > words[w + word.longest]!) words[w + word.longest] = Math.ceil(leadMs)
  } else if (Math.abs(leadMs) > standbyWaitMs(stepMs) || timeMs < times[t + rowTime.gapless]!) return null

  times[sentAt] = timeMs
  words[w + word.step] = stepMs
  words[w + word.flags] = (distanceMs << distanceShift) | (flags & hasGapBit)
  if (distanceMs !== words[w + word.shortest])
    words[w + word.shortest] = Math.ceil(nextShortestMs(words[w + word.shortest]!, distanceMs))
  return isElected ? verdict.store : verdict.duplicate
}
