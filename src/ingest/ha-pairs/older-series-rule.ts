// The rule of release 0.2 for the samples of an HA pair, which chooses a server for each series on its own. It applies
// to records without an election: those still in the log at an upgrade, and those of a hive that still has older nodes,
// because the replicas of a shard must stay equal. Below, a replica is a server of the pair, and a step is the scrape
// interval.
//
// The standby becomes active
//   - when it is ahead of the newest stored sample by more than a step and a margin, because the active replica is down
//     or slow;
//   - when the active replica ends the series and the standby does not, because only one of them can reach the target;
//   - when it has the lower number and has caught up. So all series of a healthy pair come from one server, and the
//     buckets of a histogram stay consistent.
//
// After a change, the next stored sample is at least half a step newer than the previous one. A timestamp marks the
// start of a scrape, so of two scrapes at nearly the same time the later one may have read the lower value, which would
// look like a counter reset.
// The active replica is the one whose samples are stored. Each series has a row of state, which is read as doubles
// (`times`, from the index `t`) and as 32-bit integers (`words`, from `w`). The replica 0 means none.
import { rowTime, rowTimes, rowWords, verdict, word, type PairRows, type Verdict } from './series-state.ts'

/**
 * Senders hold samples back for up to 5 s (`batch_send_deadline`), so a healthy replica may be this far behind its
 * partner.
 */
const healthyLagMsMax = 7_500
/** The share of the observed lag that is remembered after each sample. */
const lagDecay = 0.999
/** Keeps the gap after a failure below the lookback of queries, five minutes, for intervals of up to two minutes. */
const marginMsMax = 30_000

/**
 * Indexes into a row's doubles. `newest` is the time of the newest stored sample, and `active` and `standby` that of
 * the newest one from each replica. After a change, samples are stored from `storesFrom` on. `lag` is how far a replica
 * has lately been behind its partner, in milliseconds.
 */
const time = { ...rowTime, storesFrom: 1, lag: 4 } as const
/** Bits of `word.flags`: the replica's newest sample is a staleness marker. */
const activeEnded = 1
const standbyEnded = 2

/**
 * Must be called for every sample of a replica, in the order of the log. `isMarker` says whether the sample is a
 * staleness marker.
 */
export function judgeWithoutElection(
  rows: PairRows,
  series: number,
  replica: number,
  timeMs: number,
  isMarker: boolean,
): Verdict {
  // `enter` also registers a new replica: the first as the active one, any other as the standby.
  const isActive = rows.enter(series, replica)
  const { times, words } = rows
  const t = series * rowTimes
  const w = series * rowWords
  const seen = t + (isActive ? time.active : time.standby)
  if (timeMs <= times[seen]!) {
    // without a partner, a sender gets the same responses as one without a replica label
    if (words[w + word.standby] === 0) return verdict.store
    return isActive && timeMs >= times[t + time.storesFrom]! ? verdict.late : verdict.duplicate
  }
  if (!isMarker && times[seen]! > -Infinity) learnStep(rows, series, timeMs - times[seen]!)
  const lagMs = times[t + (isActive ? time.standby : time.active)]! - timeMs
  times[t + time.lag] = Math.max(times[t + time.lag]! * lagDecay, lagMs <= healthyLagMsMax ? lagMs : 0)
  times[seen] = timeMs
  if (isActive && isMarker && standbyContinues(rows, series)) {
    words[w + word.flags]! |= activeEnded
    change(rows, series, false)
    return verdict.duplicate
  }
  const ended = isActive ? activeEnded : standbyEnded
  words[w + word.flags] = isMarker ? words[w + word.flags]! | ended : words[w + word.flags]! & ~ended
  if (!isActive) {
    if (!takesOver(rows, series, timeMs - times[t + time.newest]!, isMarker)) return verdict.duplicate
    change(rows, series, (words[w + word.flags]! & activeEnded) !== 0)
  }
  if (timeMs <= times[t + time.newest]! || (timeMs < times[t + time.storesFrom]! && !isMarker)) return verdict.duplicate
  times[t + time.newest] = timeMs
  return verdict.store
}

/**
 * Updates the estimate of the scrape interval. The estimate at most halves or doubles with each sample, so that an
 * outage or a restart of a sender hardly changes it.
 */
function learnStep(rows: PairRows, series: number, distanceMs: number): void {
  const at = series * rowWords + word.step
  const before = rows.words[at]!
  const stepMs = before === 0 ? distanceMs : Math.min(Math.max(distanceMs, before / 2), before * 2)
  rows.words[at] = Math.min(Math.ceil(stepMs), 2 ** 30)
}

/** Whether the standby's next sample, or its own staleness marker, will be newer than the newest stored one. */
function standbyContinues(rows: PairRows, series: number): boolean {
  if ((rows.words[series * rowWords + word.flags]! & standbyEnded) !== 0) return false
  return rows.times[series * rowTimes + time.standby]! + rows.load(series).stepMs > rows.load(series).newestMs
}

/** @param leadMs by how much the standby's sample is newer than the newest stored one. */
function takesOver(rows: PairRows, series: number, leadMs: number, isMarker: boolean): boolean {
  const words = rows.words
  const w = series * rowWords
  if ((words[w + word.flags]! & activeEnded) !== 0) return leadMs > 0
  const stepMs = rows.load(series).stepMs
  // with short intervals, the margin must cover the lag that the queues of healthy senders have lately caused
  const queuedMs = Math.min(2 * rows.times[series * rowTimes + time.lag]!, healthyLagMsMax)
  const marginMs = Math.max(Math.min(stepMs / 2, marginMsMax), queuedMs)
  if (leadMs > stepMs + marginMs) return true
  // half the margin, so that a replica that has only just caught up does not lose the series again at once
  return !isMarker && words[w + word.standby]! < words[w + word.active]! && leadMs > -marginMs / 2
}

/**
 * Swaps the replicas.
 * @param hasEnded the newest stored sample is a staleness marker, which any sample may follow closely.
 */
function change(rows: PairRows, series: number, hasEnded: boolean): void {
  const { times, words } = rows
  const t = series * rowTimes
  const w = series * rowWords
  times[t + time.storesFrom] = times[t + time.newest]! + (hasEnded ? 1 : rows.load(series).stepMs / 2)
  // The two bits change places with their replicas.
  const ended = words[w + word.flags]!
  words[w + word.flags] = ((ended & activeEnded) << 1) | ((ended & standbyEnded) >> 1)
  const state = rows.load(series)
  state.swap()
  rows.save(state)
}
