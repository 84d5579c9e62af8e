// The state that a head keeps for each series of an HA pair: a row of 56 bytes, which snapshots and checkpoints store
// as it is. The active replica is the server that sent the newest stored sample, and the standby is the last other one
// that sent the series.
import { growTo } from '../base/grow-column.ts'
import { unknownStepMs } from './timing.ts'

export const verdict = {
  /** The sample is handled like one without a replica. */
  store: 0,
  /** The other replica has covered this time, or will cover it. */
  duplicate: 1,
  /** The sample is from the active replica, but it is repeated or out of order. It is stored if it fills a gap. */
  late: 2,
  /** The same for a sample of another replica. */
  lateOfPartner: 3,
  /** The sample is late, and lies in the series' last gap, which the row has. */
  inGap: 4,
  /** Like `lateOfPartner`, but the replica was elected at that time, and the row knows of no sample nearby. */
  lateOfEarlierTerm: 5,
} as const
export type Verdict = (typeof verdict)[keyof typeof verdict]

/** The rows of some series, for a snapshot. `series` has their indexes in the snapshot. */
export type SavedPairRows = Readonly<{ series: Uint32Array; rows: Uint8Array }>

/**
 * Indexes into a row as doubles: the times of the newest stored sample and of each replica's newest one. A rule defines
 * 1 and 4.
 */
export const rowTime = { newest: 0, active: 2, standby: 3 } as const
/** Indexes into a row as 32-bit words. */
export const word = { active: 10, standby: 11, step: 12, flags: 13 } as const
export const rowTimes = 7
export const rowWords = 14
const rowBytes = 56

export class PairRows {
  /** How often the standby of a series has become active. */
  changes = 0
  /** The rows, by series. There are none until a series has a replica. */
  times = new Float64Array(0)
  words = new Uint32Array(0)

  get byteLength(): number {
    return this.times.byteLength
  }

  /** The replica whose samples are stored; 0 if no replica has sent the series. */
  active(series: number): number {
    return this.words[series * rowWords + word.active] ?? 0
  }

  /** Whether a second replica has sent the series. */
  hasPartner(series: number): boolean {
    return this.words[series * rowWords + word.standby] !== 0
  }

  /** The estimated interval of a series that has a replica. */
  stepMs(series: number, unknownMs = unknownStepMs): number {
    return this.words[series * rowWords + word.step] || unknownMs
  }

  /** The time of the newest sample that had the verdict `store`. */
  newestMs(series: number): number {
    return this.times[series * rowTimes + rowTime.newest]!
  }

  /** Makes a replica the active or the standby one of a series, unless it is. Returns whether it is the active one. */
  enter(series: number, replica: number): boolean {
    const t = series * rowTimes
    const w = series * rowWords
    if (this.active(series) === 0) {
      this.#reserve(series)
      this.times.fill(-Infinity, t, t + rowTime.standby + 1)
      this.words[w + word.active] = replica
    }
    if (replica === this.words[w + word.active]) return true
    if (replica !== this.words[w + word.standby]) {
      this.words[w + word.standby] = replica
      this.times[t + rowTime.standby] = -Infinity
    }
    return false
  }

  /** Makes the standby the active replica. */
  swap(series: number): void {
    const { times, words } = this
    const t = series * rowTimes
    const w = series * rowWords
    ;[times[t + rowTime.active], times[t + rowTime.standby]] = [times[t + rowTime.standby]!, times[t + rowTime.active]!]
    ;[words[w + word.active], words[w + word.standby]] = [words[w + word.standby]!, words[w + word.active]!]
    if (times[t + rowTime.newest]! > -Infinity) this.changes++
  }

  #reserve(series: number): void {
    if (series * rowWords < this.words.length) return
    this.words = growTo(this.words, Math.ceil((series + 1) * 1.25) * rowWords)
    this.times = new Float64Array(this.words.buffer)
  }

  /** Forgets a series, whose number may then be used for another one. */
  clear(series: number): void {
    if (this.active(series) !== 0) this.words.fill(0, series * rowWords, (series + 1) * rowWords)
  }

  /** The state of a series, as a view; empty if no replica has sent it. */
  row(series: number): Uint8Array {
    return this.active(series) === 0
      ? new Uint8Array(0)
      : new Uint8Array(this.words.buffer, series * rowBytes, rowBytes)
  }

  /** Gives a series a state that `row` has returned, unless it has one already. */
  adopt(series: number, row: Uint8Array): void {
    if (row.length !== rowBytes || this.active(series) !== 0) return
    this.#reserve(series)
    new Uint8Array(this.words.buffer).set(row, series * rowBytes)
  }

  /** A copy of the rows of these series; undefined if none has a replica. */
  state(members: Uint32Array): SavedPairRows | undefined {
    if (this.words.length === 0) return undefined
    const series = Uint32Array.from(members.keys()).filter((i) => this.active(members[i]!) !== 0)
    const rows = new Uint8Array(series.length * rowBytes)
    series.forEach((i, k) => rows.set(this.row(members[i]!), k * rowBytes))
    return series.length === 0 ? undefined : { series, rows }
  }

  /** @param first the number in the head of the snapshot's first series. */
  restore(first: number, { series, rows }: SavedPairRows): void {
    series.forEach((i, k) => this.adopt(first + i, rows.subarray(k * rowBytes, (k + 1) * rowBytes)))
  }
}
