// The state that a head keeps for each series of an HA pair: a row of 80 bytes, whose fields `SeriesState` describes. A
// replica here is a server of the pair. The active replica is the server that sent the newest stored sample, and the
// standby is the last other server that sent the series.
//
//   base, 56 bytes        f64  newest │ awaited, or gap start │ active sent │ standby sent │ gapless from
//                         u32  active │ standby │ step │ last distance × 4 + has gap × 2 + has ended
//   extension, 24 bytes   f64  mixed until │ deleted until
//                         u32  shortest │ longest
//
// Snapshots and checkpoints store these bytes, and releases up to 0.8 know only the base, so its layout is fixed.
// The rule (series-rule.ts) works on a `SeriesState`, which `load` unpacks and `save` packs.
import { growTo } from '../../core/base/grow-column.ts'
import { coverStepMs, unknownStepMs } from './timing.ts'

/** What the shard does with a sample of an HA pair. */
export const verdict = {
  /** The sample is handled like one without a replica. */
  store: 0,
  /** The other replica has covered this time, or will cover it. */
  duplicate: 1,
  /** The sample is from the active replica, but it is repeated or out of order. It is stored if it fills a gap. */
  late: 2,
  /** Like `late`, but the sample is from a replica other than the active one. */
  lateOfPartner: 3,
  /** The sample is late, and lies in the series' last gap, whose bounds are stored in the row. */
  inGap: 4,
  /** Like `lateOfPartner`, but the replica was elected at that time, and the row knows of no sample nearby. */
  lateOfEarlierTerm: 5,
} as const
export type Verdict = (typeof verdict)[keyof typeof verdict]

/** The rows of some series, for a snapshot. `series` has their indexes in the snapshot, and `rows` their bases. */
export type SavedPairRows = Readonly<{ series: Uint32Array; rows: Uint8Array; extensions?: Uint8Array }>

/** In place of a replica. The numbers of real ones are above 0. */
export const noReplica = 0

/** Indexes into a row as doubles. */
export const timeField = {
  newest: 0,
  awaitedOrGapStart: 1,
  active: 2,
  standby: 3,
  gapless: 4,
  mixedUntil: 7,
  deletedUntil: 8,
} as const
/** Indexes into a row as 32-bit words. */
export const wordField = { active: 10, standby: 11, step: 12, flags: 13, shortest: 18, longest: 19 } as const
/** The length of a row in doubles, and in words. */
export const timesPerRow = 10
export const wordsPerRow = 20
const baseBytes = 56
const extensionBytes = 24
const rowBytes = baseBytes + extensionBytes
const growthFactor = 1.25

/** The parts of `wordField.flags`. */
export const hasEndedBit = 1
export const hasGapBit = 2
export const distanceShift = 2
/** Stored samples that are more than this many steps (scrape intervals) apart have a gap between them. */
export const gapSteps = 1.6

/** About six days. A distance of this size still fits into the upper bits of `wordField.flags`. */
const storedDurationMsMax = 2 ** 29

/** A duration as a row can hold it. */
export function storedDurationMs(durationMs: number): number {
  return Math.min(Math.ceil(durationMs), storedDurationMsMax)
}

/** The unpacked row of one series. */
export class SeriesState {
  series = 0
  /** Replicas. There is no standby until a second one has sent the series. */
  active = noReplica
  standby = noReplica
  /** The time of the newest sample that each of them has sent, stored or not. */
  activeSentMs = -Infinity
  standbySentMs = -Infinity

  /** The time of the newest stored sample; −Infinity if there is none. */
  newestMs = -Infinity
  /** Whether that sample is a staleness marker. */
  hasEnded = false
  /** The time since which the series waits for a sample of the elected server. */
  awaitedMs = -Infinity
  /** All stored samples after this time are the active replica's. */
  mixedUntilMs = -Infinity
  /** Stored samples up to this time may have been deleted, so a lookup would not recognize their repetitions. */
  deletedUntilMs = -Infinity

  /** The time of the sample before the last gap; Infinity if no gap is remembered. */
  gapStartMs = Infinity
  /** The time of the sample after the last gap. Gaps are noticed by the estimated step, so some are missed. */
  gaplessFromMs = -Infinity
  /** No two neighbouring stored samples since `gaplessFromMs` are further apart. */
  longestMs = 0

  /** The estimate of the interval, and the distances that timing.ts needs for it. All are 0 at first. */
  learnedStepMs = 0
  lastDistanceMs = 0
  shortestMs = 0

  /** The estimated interval, or the default one. */
  get stepMs(): number {
    return this.learnedStepMs || unknownStepMs
  }

  /** The interval for deciding whether one sample covers another: at most about the shortest distance; 0 if unknown. */
  get coverStepMs(): number {
    return coverStepMs(this.learnedStepMs, this.shortestMs)
  }

  get hasPartner(): boolean {
    return this.standby !== noReplica
  }

  /** Whether the series has ended, or has no stored sample yet. */
  get isAbsent(): boolean {
    return this.hasEnded || this.newestMs === -Infinity
  }

  /** Makes the standby the active replica. */
  swap(): void {
    ;[this.active, this.standby] = [this.standby, this.active]
    ;[this.activeSentMs, this.standbySentMs] = [this.standbySentMs, this.activeSentMs]
    this.mixedUntilMs = this.newestMs
  }
}

export class PairRows {
  /** How often the standby of a series has become active. */
  changes = 0
  /** The rows, by series. There are none until a series has a replica. */
  times = new Float64Array(0)
  words = new Uint32Array(0)
  readonly #state = new SeriesState()

  get byteLength(): number {
    return this.times.byteLength
  }

  /** The state of a series that has a replica. The object is reused by the next call. */
  load(series: number): SeriesState {
    const { times, words } = this
    const timesStart = series * timesPerRow
    const wordsStart = series * wordsPerRow
    const flags = words[wordsStart + wordField.flags]!
    const hasGap = (flags & hasGapBit) !== 0

    const state = this.#state
    state.series = series
    state.active = words[wordsStart + wordField.active]!
    state.standby = words[wordsStart + wordField.standby]!
    state.activeSentMs = times[timesStart + timeField.active]!
    state.standbySentMs = times[timesStart + timeField.standby]!
    state.newestMs = times[timesStart + timeField.newest]!
    state.hasEnded = (flags & hasEndedBit) !== 0
    // If the shared field holds a gap, `awaitedMs` was equal to `newestMs`: see `save`.
    state.awaitedMs = hasGap ? state.newestMs : times[timesStart + timeField.awaitedOrGapStart]!
    state.mixedUntilMs = times[timesStart + timeField.mixedUntil]!
    state.deletedUntilMs = times[timesStart + timeField.deletedUntil]!
    state.gapStartMs = hasGap ? times[timesStart + timeField.awaitedOrGapStart]! : Infinity
    state.gaplessFromMs = times[timesStart + timeField.gapless]!
    state.longestMs = words[wordsStart + wordField.longest]!
    state.learnedStepMs = words[wordsStart + wordField.step]!
    state.lastDistanceMs = flags >>> distanceShift
    state.shortestMs = words[wordsStart + wordField.shortest]!
    return state
  }

  /** The gap shares its field with `awaitedMs`, so it is forgotten unless that time equals `newestMs`. */
  save(state: SeriesState): void {
    const { times, words } = this
    const timesStart = state.series * timesPerRow
    const wordsStart = state.series * wordsPerRow
    const hasGap = state.gapStartMs < Infinity && state.awaitedMs === state.newestMs
    const hasSwapped = state.active !== words[wordsStart + wordField.active]
    const hadStoredSample = times[timesStart + timeField.newest]! > -Infinity
    if (hasSwapped && hadStoredSample) this.changes++

    words[wordsStart + wordField.active] = state.active
    words[wordsStart + wordField.standby] = state.standby
    times[timesStart + timeField.active] = state.activeSentMs
    times[timesStart + timeField.standby] = state.standbySentMs
    times[timesStart + timeField.newest] = state.newestMs
    times[timesStart + timeField.awaitedOrGapStart] = hasGap ? state.gapStartMs : state.awaitedMs
    times[timesStart + timeField.mixedUntil] = state.mixedUntilMs
    times[timesStart + timeField.deletedUntil] = state.deletedUntilMs
    times[timesStart + timeField.gapless] = state.gaplessFromMs
    words[wordsStart + wordField.longest] = state.longestMs
    words[wordsStart + wordField.step] = state.learnedStepMs
    words[wordsStart + wordField.shortest] = state.shortestMs
    words[wordsStart + wordField.flags] =
      (state.lastDistanceMs << distanceShift) | (hasGap ? hasGapBit : 0) | (state.hasEnded ? hasEndedBit : 0)
  }

  /**
   * Derives the extension from the base, for a row or a record of an older release. So a copy of a shard that has
   * loaded such a row equals a copy that has applied the records.
   */
  resetExtension(series: number): void {
    const state = this.load(series)
    state.mixedUntilMs = state.hasPartner ? state.newestMs : -Infinity
    state.deletedUntilMs = state.newestMs
    state.shortestMs = state.learnedStepMs
    state.longestMs = storedDurationMs(gapSteps * state.learnedStepMs)
    this.save(state)
  }

  /** Must be called when samples of a series are deleted, up to `endMs`. */
  noteDeletion(series: number, endMs: number): void {
    if (this.active(series) === noReplica) return
    const state = this.load(series)
    state.deletedUntilMs = Math.max(state.deletedUntilMs, Math.min(endMs, state.newestMs))
    this.save(state)
  }

  /** The replica whose samples are stored; `noReplica` if none has sent the series. */
  active(series: number): number {
    return this.words[series * wordsPerRow + wordField.active] ?? noReplica
  }

  /**
   * Registers a replica that sends a series. The first replica becomes the active one, and any other the standby.
   * Returns whether the replica is the active one.
   */
  enter(series: number, replica: number): boolean {
    const timesStart = series * timesPerRow
    const wordsStart = series * wordsPerRow
    if (this.active(series) === noReplica) {
      this.#reserve(series)
      // Sets the four times from `newest` to `standby`.
      this.times.fill(-Infinity, timesStart, timesStart + timeField.standby + 1)
      this.times[timesStart + timeField.mixedUntil] = -Infinity
      this.times[timesStart + timeField.deletedUntil] = -Infinity
      this.words[wordsStart + wordField.active] = replica
    }

    if (replica === this.words[wordsStart + wordField.active]) return true
    if (replica !== this.words[wordsStart + wordField.standby]) {
      this.words[wordsStart + wordField.standby] = replica
      this.times[timesStart + timeField.standby] = -Infinity
    }
    return false
  }

  #reserve(series: number): void {
    if (series * wordsPerRow < this.words.length) return
    this.words = growTo(this.words, Math.ceil((series + 1) * growthFactor) * wordsPerRow)
    this.times = new Float64Array(this.words.buffer)
  }

  /** Forgets a series, whose number may then be used for another one. */
  clear(series: number): void {
    if (this.active(series) !== noReplica) this.words.fill(0, series * wordsPerRow, (series + 1) * wordsPerRow)
  }

  /** The row of a series, as a view; empty if no replica has sent it. */
  row(series: number): Uint8Array {
    if (this.active(series) === noReplica) return new Uint8Array(0)
    return new Uint8Array(this.words.buffer, series * rowBytes, rowBytes)
  }

  /** The part of `row` that all releases read. */
  base(series: number): Uint8Array {
    return this.row(series).subarray(0, baseBytes)
  }

  /** Gives a series a state that `row` or `base` has returned, unless it has one already. */
  adopt(series: number, row: Uint8Array): void {
    const hasValidLength = row.length === rowBytes || row.length === baseBytes
    if (!hasValidLength || this.active(series) !== noReplica) return
    this.#reserve(series)
    new Uint8Array(this.words.buffer).set(row, series * rowBytes)
    if (row.length === baseBytes) this.resetExtension(series)
  }

  /** A copy of the rows of these series; undefined if none has a replica. */
  state(members: Uint32Array): SavedPairRows | undefined {
    if (this.words.length === 0) return undefined
    // The positions in `members` of the series that have a row.
    const positions = Uint32Array.from(members.keys()).filter((i) => this.active(members[i]!) !== noReplica)
    const rows = new Uint8Array(positions.length * baseBytes)
    const extensions = new Uint8Array(positions.length * extensionBytes)
    positions.forEach((position, rowIndex) => {
      const row = this.row(members[position]!)
      rows.set(row.subarray(0, baseBytes), rowIndex * baseBytes)
      extensions.set(row.subarray(baseBytes), rowIndex * extensionBytes)
    })
    return positions.length === 0 ? undefined : { series: positions, rows, extensions }
  }

  /** @param firstSeries the number that the snapshot's first series has in the head. */
  restore(firstSeries: number, { series: positions, rows, extensions }: SavedPairRows): void {
    const row = new Uint8Array(extensions === undefined ? baseBytes : rowBytes)
    positions.forEach((position, rowIndex) => {
      row.set(rows.subarray(rowIndex * baseBytes, (rowIndex + 1) * baseBytes))
      if (extensions !== undefined)
        row.set(extensions.subarray(rowIndex * extensionBytes, (rowIndex + 1) * extensionBytes), baseBytes)
      this.adopt(firstSeries + position, row)
    })
  }
}
