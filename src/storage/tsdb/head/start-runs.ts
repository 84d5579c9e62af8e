// Start times of samples in the head (`--enable-feature=st-storage`). The start time of a counter changes only when the
// counter is reset. So each series has a list of runs: a start time, and the first sample to which it applies. Chunks
// of the head have no start times; chunks of blocks have.
//
//   newest run     the start time #starts[series] applies to the samples from the time #since[series] on
//   earlier runs   pairs of since and start time in one array, oldest first; few series have any
import { growTo } from '../../../core/base/grow-column.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { nextCapacity } from './columns.ts'

/** The start times in a snapshot. `series` are numbers within the shard. */
export type StartState = Readonly<{
  series: Uint32Array
  starts: Float64Array
  since: Float64Array
  earlier: readonly (readonly [series: number, runs: readonly number[]])[]
}>

export class StartRuns {
  /** Newest start time of each series; 0: unknown. */
  #starts = new Float64Array(0)
  #since = new Float64Array(0)
  readonly #earlier = new Map<number, number[]>()

  /** True if no series has ever had a start time, so that no lookup is needed. */
  get isEmpty(): boolean {
    return this.#starts.length === 0
  }

  has(series: number): boolean {
    return series < this.#starts.length && (this.#starts[series] !== 0 || this.#earlier.has(series))
  }

  get byteLength(): number {
    return this.#starts.byteLength * 2
  }

  /** Records the start time of a series' newest sample, which is at `index` of the columns. */
  append(series: number, times: Float64Array, startTimes: Float64Array | null, index: number): void {
    const start = startTimes === null ? 0 : startTimes[index]!
    if (start !== (series < this.#starts.length ? this.#starts[series] : 0)) this.change(series, times[index]!, start)
  }

  /** Records that the start time of a series changes with this sample, its newest. */
  change(series: number, time: number, start: number): void {
    if (series >= this.#starts.length) this.#grow(series)
    const before = this.#starts[series]!
    if (start === before) return
    const earlier = this.#earlier.get(series)
    if (earlier !== undefined) earlier.push(this.#since[series]!, before)
    else if (before !== 0) this.#earlier.set(series, [this.#since[series]!, before])
    this.#starts[series] = start
    this.#since[series] = time
  }

  /** Records the start time of a late sample, for this sample only. */
  insert(series: number, time: number, start: number): void {
    if (this.at(series, time) === start) return
    if (series >= this.#starts.length) this.#grow(series)
    // Inserts a run for this millisecond, and another after it that restores the previous start time
    const next = this.at(series, time + 1)
    const runs = [...(this.#earlier.get(series) ?? []), this.#since[series]!, this.#starts[series]!]
    let place = 0
    while (place < runs.length && runs[place]! < time) place += 2
    const isReplaced = runs[place] === time
    runs.splice(place, isReplaced ? 2 : 0, time, start)
    if (runs[place + 2] !== time + 1) runs.splice(place + 2, 0, time + 1, next)
    this.#starts[series] = runs.pop()!
    this.#since[series] = runs.pop()!
    this.#earlier.set(series, runs)
  }

  /** The start time of a sample; 0 if it is unknown. */
  at(series: number, time: number): number {
    if (series >= this.#starts.length) return 0
    if (time >= this.#since[series]!) return this.#starts[series]!
    const earlier = this.#earlier.get(series)
    if (earlier === undefined) return 0
    for (let i = earlier.length - 2; i >= 0; i -= 2) if (earlier[i]! <= time) return earlier[i + 1]!
    return 0
  }

  /**
   * Fills in the start times of the samples from index `from` on. The samples belong to one series and are sorted by
   * time.
   */
  fill(series: number, columns: SampleColumns, from: number): void {
    if (!this.has(series) || columns.length === from) return
    const { times, length } = columns
    const startTimes = (columns.startTimes ??= new Float64Array(times.length))
    const since = this.#since[series]!
    const start = this.#starts[series]!
    for (let i = from; i < length; i++) startTimes[i] = times[i]! >= since ? start : this.at(series, times[i]!)
  }

  /** Forgets start times that only samples before this time need. */
  drop(series: number, beforeMs: number): void {
    const earlier = this.#earlier.get(series)
    if (earlier === undefined) return
    let gone = 0
    // A run ends where the next one begins
    while (gone < earlier.length && (earlier[gone + 2] ?? this.#since[series]!) <= beforeMs) gone += 2
    if (gone === earlier.length) this.#earlier.delete(series)
    else if (gone > 0) earlier.splice(0, gone)
  }

  /** Forgets the runs that begin after this time, so that new runs stay in ascending order. */
  truncate(series: number, afterMs: number): void {
    if (series >= this.#starts.length) return
    const earlier = this.#earlier.get(series) ?? []
    while (this.#since[series]! > afterMs && earlier.length > 0) {
      this.#starts[series] = earlier.pop()!
      this.#since[series] = earlier.pop()!
    }
    if (this.#since[series]! > afterMs) this.clear(series)
    else if (earlier.length === 0) this.#earlier.delete(series)
  }

  /** Forgets a removed series, whose number will be used again. */
  clear(series: number): void {
    if (series >= this.#starts.length) return
    this.#starts[series] = 0
    this.#since[series] = 0
    this.#earlier.delete(series)
  }

  /** The start times of these series for a snapshot; undefined if there are none. */
  state(members: Uint32Array): StartState | undefined {
    const found: number[] = []
    members.forEach((series, local) => void (this.has(series) && found.push(local)))
    if (found.length === 0) return undefined
    const of = (column: Float64Array) => Float64Array.from(found, (local) => column[members[local]!]!)
    const earlier = found.flatMap((local): [number, number[]][] => {
      const runs = this.#earlier.get(members[local]!)
      return runs === undefined ? [] : [[local, runs.slice()]]
    })
    return { series: Uint32Array.from(found), starts: of(this.#starts), since: of(this.#since), earlier }
  }

  /** Restores start times from a snapshot. @param first number of the snapshot's first series. */
  restore(first: number, { series, starts, since, earlier }: StartState): void {
    series.forEach((local, i) => {
      if (first + local >= this.#starts.length) this.#grow(first + local)
      this.#starts[first + local] = starts[i]!
      this.#since[first + local] = since[i]!
    })
    for (const [local, runs] of earlier) this.#earlier.set(first + local, [...runs])
  }

  #grow(series: number): void {
    const capacity = nextCapacity(Math.max(256, this.#starts.length), series + 1)
    this.#starts = growTo(this.#starts, capacity)
    this.#since = growTo(this.#since, capacity)
  }
}
