// The rule by which releases 0.3 to 0.8 chose the samples of an HA pair. It applies to the records that these releases
// wrote: those still in the log at an upgrade, and those of a hive that still has such nodes, because the replicas of a
// shard must stay equal. Unlike series-rule.ts, it trusts the estimated step (the scrape interval), and drops all late
// samples after the last gap that it has noticed.
import { origin } from '../../core/model/senders/sample-origin.ts'
import { judgeWithoutElection } from './older-series-rule.ts'
import { isLoneSender, judgeInOrder, judgeLate, noteArrival, type PairSample } from './series-rule.ts'
import { verdict, type PairRows, type SeriesState, type Verdict } from './series-state.ts'

/**
 * Judges a sample by the rule of the release that its origin names. Must be called in the order of the log.
 * @param role the sample's origin in the record. `plain` means that it was written without an election.
 */
export function judgeOlderSample(rows: PairRows, sample: PairSample, role: number): Verdict {
  const { series, replica, timeMs, isMarker } = sample
  const judged =
    role === origin.plain
      ? judgeWithoutElection(rows, series, replica, timeMs, isMarker)
      : judgeByEstimatedStep(rows, sample)
  // Older releases lack the newer fields of a series' state, so these are derived from the others.
  rows.resetExtension(series)
  return judged
}

function judgeByEstimatedStep(rows: PairRows, sample: PairSample): Verdict {
  // Registers the sending server (`replica`) with the series, and creates the state if it is the first.
  rows.enter(sample.series, sample.replica)
  const state = rows.load(sample.series)
  // Without a shortest distance, the estimated step alone decides what is covered
  state.shortestMs = 0
  noteArrival(state, sample)
  const judged = judge(state, sample)
  rows.save(state)
  return judged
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
