// The newest exemplars of a storage worker, in a ring. When it is full, the oldest exemplar is dropped, whatever its
// series.
import { compareLabels, hasRepeatedName, labelsEqual, type Labels } from '../../../core/model/labels.ts'

export type Exemplar = Readonly<{ labels: Labels; value: number; timeMs: number }>
type Entry = Readonly<{ series: number; exemplar: Exemplar }>

export class ExemplarRing {
  #entries: (Entry | undefined)[]
  /** The index that the next exemplar takes, which is that of the oldest one in a full ring. */
  #next = 0
  #size = 0
  /** The newest exemplar of each series, and the times of all, by which a repeated late one is recognized. */
  readonly #bySeries = new Map<number, { newest: Exemplar; newestHasTime?: boolean; readonly times: Set<number> }>()
  /** The numbers of stored exemplars, and of those that were rejected as out of order. */
  appended = 0
  outOfOrder = 0

  /** @param capacity 0: keeps no exemplars. */
  constructor(capacity: number) {
    this.#entries = new Array<Entry | undefined>(Math.max(0, capacity))
  }

  get size(): number {
    return this.#size
  }

  get capacity(): number {
    return this.#entries.length
  }

  /** Time of the oldest exemplar; Infinity if there is none. */
  get oldestMs(): number {
    for (const { exemplar } of this.entries()) return exemplar.timeMs
    return Infinity
  }

  /** The number of series that have exemplars. */
  get series(): number {
    return this.#bySeries.size
  }

  /**
   * Returns false if the exemplar is older than the newest one of its series by `windowMs` or more. Accepts a repeated
   * exemplar without storing it, and likewise one with a repeated label name.
   */
  add(
    series: number,
    given: Readonly<{ labels: Labels; value: number; timeMs: number; hasTime: boolean }>,
    nowMs: number,
    windowMs = 0,
  ): boolean {
    if (this.#entries.length === 0) return true
    // An exemplar without a time of its own gets the caller's `timeMs` or, if that is 0, `nowMs`
    const exemplar: Exemplar = {
      labels: given.labels,
      value: given.value,
      timeMs: given.hasTime ? given.timeMs : given.timeMs || nowMs,
    }
    const known = this.#bySeries.get(series)
    if (known !== undefined) {
      const { newest, newestHasTime, times } = known
      if (
        newest.timeMs === exemplar.timeMs &&
        Object.is(newest.value, exemplar.value) &&
        labelsEqual(newest.labels, exemplar.labels)
      )
        return true
      // An exemplar without a time is scraped again and again until its value changes
      if (
        !given.hasTime &&
        !newestHasTime &&
        Object.is(newest.value, exemplar.value) &&
        labelsEqual(newest.labels, exemplar.labels)
      )
        return true
      const isLate = exemplar.timeMs < newest.timeMs && exemplar.timeMs > newest.timeMs - windowMs
      if (isLate && times.has(exemplar.timeMs)) return true
      // Exemplars with the same time are ordered by value and labels. Otherwise each scrape of a native histogram would
      // store them all again
      if (
        !isLate &&
        (exemplar.timeMs - newest.timeMs ||
          exemplar.value - newest.value ||
          compareLabels(exemplar.labels, newest.labels)) < 0
      ) {
        this.outOfOrder++
        return false
      }
    }
    if (hasRepeatedName(exemplar.labels)) return true
    const replaced = this.#entries[this.#next]
    if (replaced === undefined) this.#size++
    else {
      const ofReplaced = this.#bySeries.get(replaced.series)
      if (ofReplaced?.newest === replaced.exemplar) this.#bySeries.delete(replaced.series)
      else ofReplaced?.times.delete(replaced.exemplar.timeMs)
    }
    this.#push({ series, exemplar }, given.hasTime)
    this.appended++
    return true
  }

  /**
   * Adds exemplars from snapshots by time. Otherwise a full ring would first drop those of the first shard, however
   * new.
   */
  restore(entries: readonly Entry[]): void {
    for (const { series, exemplar } of entries.toSorted((a, b) => a.exemplar.timeMs - b.exemplar.timeMs))
      // With an infinite window, none is rejected as too old
      this.add(series, { ...exemplar, hasTime: true }, exemplar.timeMs, Infinity)
  }

  #push(entry: Entry, hasTime = false): void {
    const { series, exemplar } = entry
    this.#entries[this.#next] = entry
    this.#next = (this.#next + 1) % this.#entries.length
    const known = this.#bySeries.get(series) ?? { newest: exemplar, times: new Set<number>() }
    if (exemplar.timeMs >= known.newest.timeMs) {
      known.newest = exemplar
      known.newestHasTime = hasTime
    }
    known.times.add(exemplar.timeMs)
    this.#bySeries.set(series, known)
  }

  /** Exemplars of the wanted series in [startMs, endMs], by series, oldest first. */
  select(wanted: ReadonlySet<number>, startMs: number, endMs: number): Map<number, Exemplar[]> {
    const out = new Map<number, Exemplar[]>()
    const n = this.#entries.length
    for (let i = 0; i < n; i++) {
      const entry = this.#entries[(this.#next + i) % n]
      if (entry === undefined || !wanted.has(entry.series)) continue
      const { exemplar } = entry
      if (exemplar.timeMs < startMs || exemplar.timeMs > endMs) continue
      const list = out.get(entry.series)
      if (list === undefined) out.set(entry.series, [exemplar])
      else list.push(exemplar)
    }
    for (const list of out.values()) list.sort((a, b) => a.timeMs - b.timeMs)
    return out
  }

  /** All exemplars with their series, in the order of their arrival, for snapshots. */
  *entries(): Generator<Entry> {
    const n = this.#entries.length
    for (let i = 0; i < n; i++) {
      const entry = this.#entries[(this.#next + i) % n]
      if (entry !== undefined) yield entry
    }
  }

  /** Forgets the exemplars of removed series, whose numbers will be used again. */
  forget(series: ReadonlySet<number>): void {
    for (let i = 0; i < this.#entries.length; i++) {
      const entry = this.#entries[i]
      if (entry === undefined || !series.has(entry.series)) continue
      this.#entries[i] = undefined
      this.#size--
    }
    for (const one of series) this.#bySeries.delete(one)
  }

  /** Keeps as many of the newest exemplars as fit. */
  resize(capacity: number): void {
    // With a capacity of 0, `slice(Infinity)` keeps none; `slice(-0)` would keep all
    const entries = [...this.entries()].slice(-Math.max(0, capacity) || Infinity)
    this.#entries = new Array<Entry | undefined>(Math.max(0, capacity))
    this.#next = 0
    this.#size = entries.length
    this.#bySeries.clear()
    if (capacity <= 0) return
    for (const entry of entries) this.#push(entry)
  }
}
