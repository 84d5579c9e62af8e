// Chooses, for each series that both servers of an HA pair send by remote write, the server whose samples are stored: the active replica.
// The other one is the standby. The choice depends only on the order and the timestamps of samples, never on a clock, so all nodes of a
// hive and all readers of the log make the same choice without an election.
//
// The standby becomes active
//   - when it is ahead of the newest stored sample by more than a step and a margin, because the active replica is down or slow;
//   - when the active replica ends the series and the standby does not, because only one of them can reach the target;
//   - when it has the lower number and has caught up. So all series of a healthy pair come from one server, and the buckets of a histogram
//     stay consistent.
//
// After a change, the next stored sample is at least half a step newer than the previous one. A timestamp marks the start of a scrape, so
// of two scrapes at nearly the same time the later one may have read the lower value, which would look like a counter reset.
import { growTo } from '../../base/grow-column.ts'

export const verdict = {
  /** The sample is handled like one without a replica. */
  store: 0,
  /** The other replica has covered this time, or will cover it. */
  duplicate: 1,
  /** The sample is from the active replica and from the time in which it was active, but it is repeated or out of order. */
  late: 2,
} as const
export type Verdict = (typeof verdict)[keyof typeof verdict]

/** The rows of some series, for a snapshot. `series` has their indexes in the snapshot. */
export type HaReplicasState = Readonly<{ series: Uint32Array; rows: Uint8Array }>

/** The step that is assumed until a replica has sent two samples: Prometheus' default interval. */
const unknownStepMs = 60_000
/** Senders hold samples back for up to 5 s (`batch_send_deadline`), so a healthy replica may be this far behind its partner. */
const healthyLagMsMax = 7_500
/** The share of the observed lag that is remembered after each sample. */
const lagDecay = 0.999
/** Keeps the gap after a failure below the lookback of queries, five minutes, for intervals of up to two minutes. */
const marginMsMax = 30_000

/** A row has four timestamps, a duration and four 32-bit words. These are indexes into the row as doubles, and as words. */
const time = { newest: 0, storesFrom: 1, active: 2, standby: 3, lag: 4 } as const
const word = { active: 10, standby: 11, step: 12, ended: 13 } as const
const [rowTimes, rowWords, rowBytes] = [7, 14, 56]
/** Bits of `word.ended`: the replica's newest sample is a staleness marker. */
const [activeEnded, standbyEnded] = [1, 2]

export class HaReplicas {
  /** How often the standby of a series has become active. */
  changes = 0
  /** The rows, by series. There are none until a series has a replica. */
  #times = new Float64Array(0)
  #words = new Uint32Array(0)

  get byteLength(): number {
    return this.#times.byteLength
  }

  /** The replica whose samples are stored; 0 if no replica has sent the series. */
  active(series: number): number {
    return this.#words[series * rowWords + word.active] ?? 0
  }

  /** The estimated interval of a series that has a replica. */
  stepMs(series: number): number {
    return this.#words[series * rowWords + word.step] || unknownStepMs
  }

  /** The time of the newest sample that had the verdict `store`. */
  newestMs(series: number): number {
    return this.#times[series * rowTimes + time.newest]!
  }

  /** Must be called for every sample of a replica, in the order of the log. */
  judge(series: number, replica: number, timeMs: number, isMarker: boolean): Verdict {
    if (this.active(series) === 0) this.#begin(series, replica)
    const times = this.#times
    const words = this.#words
    const t = series * rowTimes
    const w = series * rowWords
    const isActive = replica === words[w + word.active]
    if (!isActive && replica !== words[w + word.standby]) {
      words[w + word.standby] = replica
      times[t + time.standby] = -Infinity
    }
    const seen = t + (isActive ? time.active : time.standby)
    if (timeMs <= times[seen]!) {
      // without a partner, a sender gets the same responses as one without a replica label
      if (words[w + word.standby] === 0) return verdict.store
      return isActive && timeMs >= times[t + time.storesFrom]! ? verdict.late : verdict.duplicate
    }
    if (!isMarker && times[seen]! > -Infinity) this.#learnStep(series, timeMs - times[seen]!)
    const lagMs = times[t + (isActive ? time.standby : time.active)]! - timeMs
    times[t + time.lag] = Math.max(times[t + time.lag]! * lagDecay, lagMs <= healthyLagMsMax ? lagMs : 0)
    times[seen] = timeMs
    if (isActive && isMarker && this.#standbyContinues(series)) {
      words[w + word.ended]! |= activeEnded
      this.#change(series, false)
      return verdict.duplicate
    }
    const ended = isActive ? activeEnded : standbyEnded
    words[w + word.ended] = isMarker ? words[w + word.ended]! | ended : words[w + word.ended]! & ~ended
    if (!isActive) {
      if (!this.#takesOver(series, timeMs - times[t + time.newest]!, isMarker)) return verdict.duplicate
      this.#change(series, (words[w + word.ended]! & activeEnded) !== 0)
    }
    if (timeMs <= times[t + time.newest]! || (timeMs < times[t + time.storesFrom]! && !isMarker)) return verdict.duplicate
    times[t + time.newest] = timeMs
    return verdict.store
  }

  #begin(series: number, replica: number): void {
    this.#reserve(series)
    this.#times.fill(-Infinity, series * rowTimes, series * rowTimes + time.standby + 1)
    this.#words[series * rowWords + word.active] = replica
  }

  /** The estimate at most halves or doubles with each sample, so that an outage or a restart of a sender hardly changes it. */
  #learnStep(series: number, distanceMs: number): void {
    const at = series * rowWords + word.step
    const before = this.#words[at]!
    const stepMs = before === 0 ? distanceMs : Math.min(Math.max(distanceMs, before / 2), before * 2)
    this.#words[at] = Math.min(Math.ceil(stepMs), 2 ** 30)
  }

  /** Whether the standby's next sample, or its own staleness marker, will be newer than the newest stored one. */
  #standbyContinues(series: number): boolean {
    if ((this.#words[series * rowWords + word.ended]! & standbyEnded) !== 0) return false
    return this.#times[series * rowTimes + time.standby]! + this.stepMs(series) > this.newestMs(series)
  }

  /** @param leadMs by how much the standby's sample is newer than the newest stored one. */
  #takesOver(series: number, leadMs: number, isMarker: boolean): boolean {
    const words = this.#words
    const w = series * rowWords
    if ((words[w + word.ended]! & activeEnded) !== 0) return leadMs > 0
    const stepMs = this.stepMs(series)
    // with short intervals, the margin must cover the lag that the queues of healthy senders have lately caused
    const queuedMs = Math.min(2 * this.#times[series * rowTimes + time.lag]!, healthyLagMsMax)
    const marginMs = Math.max(Math.min(stepMs / 2, marginMsMax), queuedMs)
    if (leadMs > stepMs + marginMs) return true
    // half the margin, so that a replica that has only just caught up does not lose the series again at once
    return !isMarker && words[w + word.standby]! < words[w + word.active]! && leadMs > -marginMs / 2
  }

  /** Swaps the replicas. @param hasEnded the newest stored sample is a staleness marker, which any sample may follow closely. */
  #change(series: number, hasEnded: boolean): void {
    const times = this.#times
    const words = this.#words
    const t = series * rowTimes
    const w = series * rowWords
    times[t + time.storesFrom] = times[t + time.newest]! + (hasEnded ? 1 : this.stepMs(series) / 2)
    ;[times[t + time.active], times[t + time.standby]] = [times[t + time.standby]!, times[t + time.active]!]
    ;[words[w + word.active], words[w + word.standby]] = [words[w + word.standby]!, words[w + word.active]!]
    const ended = words[w + word.ended]!
    words[w + word.ended] = ((ended & activeEnded) << 1) | ((ended & standbyEnded) >> 1)
    this.changes++
  }

  #reserve(series: number): void {
    if (series * rowWords < this.#words.length) return
    this.#words = growTo(this.#words, Math.ceil((series + 1) * 1.25) * rowWords)
    this.#times = new Float64Array(this.#words.buffer)
  }

  /** Forgets a series, whose number may then be used for another one. */
  clear(series: number): void {
    if (this.active(series) !== 0) this.#words.fill(0, series * rowWords, (series + 1) * rowWords)
  }

  /** The state of a series, as a view; empty if no replica has sent it. */
  row(series: number): Uint8Array {
    return this.active(series) === 0 ? new Uint8Array(0) : new Uint8Array(this.#words.buffer, series * rowBytes, rowBytes)
  }

  /** Gives a series a state that `row` has returned, unless it has one already. */
  adopt(series: number, row: Uint8Array): void {
    if (row.length !== rowBytes || this.active(series) !== 0) return
    this.#reserve(series)
    new Uint8Array(this.#words.buffer).set(row, series * rowBytes)
  }

  /** A copy of the rows of these series; undefined if none has a replica. */
  state(members: Uint32Array): HaReplicasState | undefined {
    if (this.#words.length === 0) return undefined
    const series = Uint32Array.from(members.keys()).filter((i) => this.active(members[i]!) !== 0)
    const rows = new Uint8Array(series.length * rowBytes)
    series.forEach((i, k) => rows.set(this.row(members[i]!), k * rowBytes))
    return series.length === 0 ? undefined : { series, rows }
  }

  /** @param first the number in the head of the snapshot's first series. */
  restore(first: number, { series, rows }: HaReplicasState): void {
    series.forEach((i, k) => this.adopt(first + i, rows.subarray(k * rowBytes, (k + 1) * rowBytes)))
  }
}
