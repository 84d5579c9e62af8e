// The rule by which releases 0.3 to 0.8 chose the samples of an HA pair. It applies to the records that these releases
// wrote: those still in the log at an upgrade, and those of a hive that still has such nodes, because all copies of a
// shard must stay equal. Unlike series-rule.ts, it trusts the estimated step (the scrape interval), and drops all late
// samples after the last gap that it has noticed.
import { origin } from '../../core/model/senders/sample-origin.ts'
import { judgeWithoutElection } from './older-series-rule.ts'
import { isLoneSender, judgeInOrder, judgeLate, noteArrival, type PairSample } from './series-rule.ts'
import { verdict, type PairRows, type SeriesState, type Verdict } from './series-state.ts'

/**
 * Judges a sample by the rule of the release that its origin names. Must be called in the order of the log.
 * @param sampleOrigin the sample's origin in the record. `plain` means that it was written without an election.
 */
export function judgeOlderSample(rows: PairRows, sample: PairSample, sampleOrigin: number): Verdict {
  const { series, replica, timeMs, isMarker } = sample
  const result =
    sampleOrigin === origin.plain
      ? judgeWithoutElection(rows, series, replica, timeMs, isMarker)
      : judgeByEstimatedStep(rows, sample)
  // The fields that later releases added to a series' state (its extension) are derived from the older fields.
  rows.resetExtension(series)
  return result
}

function judgeByEstimatedStep(rows: PairRows, sample: PairSample): Verdict {
  // Registers the sending server (`replica`) with the series, and creates the state if it is the first.
  rows.enter(sample.series, sample.replica)
  const state = rows.load(sample.series)
  // The current rule caps the estimated step at the shortest distance between two samples. 0 turns that cap off.
  state.shortestMs = 0
  noteArrival(state, sample)
  const result = judge(state, sample)
  rows.save(state)
  return result
}

/**
 * A sample that is not newer than all stored ones is a duplicate if it lies after the last gap, unless its server has
 * no partner. `gaplessFromMs` is the time of the first stored sample after that gap.
 */
function judge(state: SeriesState, sample: PairSample): Verdict {
  if (sample.timeMs > state.newestMs) return judgeInOrder(state, sample)
  if (isLoneSender(state, sample)) return verdict.store
  return sample.timeMs >= state.gaplessFromMs ? verdict.duplicate : judgeLate(state, sample)
}
