// The newest exemplars of a storage worker, in a ring. When it is full, the oldest exemplar is dropped, whatever its
// series.
import { pushTo } from '../../../core/base/multi-map.ts'
import { compareLabels, hasRepeatedName, labelsEqual, type Labels } from '../../../core/model/labels.ts'

export type Exemplar = Readonly<{ labels: Labels; value: number; timeMs: number }>
type Entry = Readonly<{ series: number; exemplar: Exemplar }>

/** What the ring knows about the exemplars of one series. */
type SeriesHistory = {
  newest: Exemplar
  /** Whether the newest exemplar came with a timestamp. */
  newestHasTime?: boolean
  /** The times of all its exemplars, by which a repeated late one is recognized. */
  readonly times: Set<number>
}

/** With this out-of-order window, no exemplar is rejected as too old. */
const unlimitedWindowMs = Infinity

function hasSameValueAndLabels(a: Exemplar, b: Exemplar): boolean {
  return Object.is(a.value, b.value) && labelsEqual(a.labels, b.labels)
}

/**
 * Orders exemplars by time, then by value and labels. If equal times were in any order, each scrape of a native
 * histogram would store all its exemplars again.
 */
function compareExemplars(a: Exemplar, b: Exemplar): number {
  return a.timeMs - b.timeMs || a.value - b.value || compareLabels(a.labels, b.labels)
}

export class ExemplarRing {
  #entries: (Entry | undefined)[]
  /** The index that the next exemplar takes, which is that of the oldest one in a full ring. */
  #next = 0
  #size = 0
  readonly #bySeries = new Map<number, SeriesHistory>()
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
    input: Readonly<{ labels: Labels; value: number; timeMs: number; hasTime: boolean }>,
    nowMs: number,
    windowMs = 0,
  ): boolean {
    if (this.#entries.length === 0) return true
    // An exemplar without a time of its own gets the caller's `timeMs` or, if that is 0, `nowMs`
    const timeMs = input.hasTime ? input.timeMs : input.timeMs || nowMs
    const exemplar: Exemplar = { labels: input.labels, value: input.value, timeMs }

    const history = this.#bySeries.get(series)
    if (history !== undefined) {
      const { newest, newestHasTime, times } = history
      // An exemplar without a time is scraped again and again until its value changes
      const bothLackTime = !input.hasTime && !newestHasTime
      const mayBeRepeated = newest.timeMs === exemplar.timeMs || bothLackTime
      if (mayBeRepeated && hasSameValueAndLabels(newest, exemplar)) return true

      const isLateWithinWindow = exemplar.timeMs < newest.timeMs && exemplar.timeMs > newest.timeMs - windowMs
      if (isLateWithinWindow && times.has(exemplar.timeMs)) return true
      if (!isLateWithinWindow && compareExemplars(exemplar, newest) < 0) {
        this.outOfOrder++
        return false
      }
    }
    if (hasRepeatedName(exemplar.labels)) return true

    const replaced = this.#entries[this.#next]
    if (replaced === undefined) this.#size++
    else {
      const replacedHistory = this.#bySeries.get(replaced.series)
      if (replacedHistory?.newest === replaced.exemplar) this.#bySeries.delete(replaced.series)
      else replacedHistory?.times.delete(replaced.exemplar.timeMs)
    }
    this.#push({ series, exemplar }, input.hasTime)
    this.appended++
    return true
  }

  /**
   * Adds the exemplars of several shards' snapshots, oldest first. If they were added shard by shard, a full ring would
   * drop the first shard's exemplars, however new they are.
   */
  restore(entries: readonly Entry[]): void {
    const oldestFirst = entries.toSorted((a, b) => a.exemplar.timeMs - b.exemplar.timeMs)
    for (const { series, exemplar } of oldestFirst)
      this.add(series, { ...exemplar, hasTime: true }, exemplar.timeMs, unlimitedWindowMs)
  }

  #push(entry: Entry, hasTime = false): void {
    const { series, exemplar } = entry
    this.#entries[this.#next] = entry
    this.#next = (this.#next + 1) % this.#entries.length
    const history = this.#bySeries.get(series) ?? { newest: exemplar, times: new Set<number>() }
    if (exemplar.timeMs >= history.newest.timeMs) {
      history.newest = exemplar
      history.newestHasTime = hasTime
    }
    history.times.add(exemplar.timeMs)
    this.#bySeries.set(series, history)
  }

  /** Exemplars of the wanted series in [startMs, endMs], by series, oldest first. */
  select(wanted: ReadonlySet<number>, startMs: number, endMs: number): Map<number, Exemplar[]> {
    const out = new Map<number, Exemplar[]>()
    const capacity = this.#entries.length
    for (let i = 0; i < capacity; i++) {
      const entry = this.#entries[(this.#next + i) % capacity]
      if (entry === undefined || !wanted.has(entry.series)) continue
      const { exemplar } = entry
      if (exemplar.timeMs < startMs || exemplar.timeMs > endMs) continue
      pushTo(out, entry.series, exemplar)
    }
    for (const list of out.values()) list.sort((a, b) => a.timeMs - b.timeMs)
    return out
  }

  /** All exemplars with their series, in the order of their arrival, for snapshots. */
  *entries(): Generator<Entry> {
    const capacity = this.#entries.length
    for (let i = 0; i < capacity; i++) {
      const entry = this.#entries[(this.#next + i) % capacity]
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
    for (const removed of series) this.#bySeries.delete(removed)
  }

  /** Keeps as many of the newest exemplars as fit. */
  resize(capacity: number): void {
    const entries = capacity > 0 ? [...this.entries()].slice(-capacity) : []
    this.#entries = new Array<Entry | undefined>(Math.max(0, capacity))
    this.#next = 0
    this.#size = entries.length
    this.#bySeries.clear()
    for (const entry of entries) this.#push(entry)
  }
}
