// Tracks, for any offset of a shard's log, the oldest sample that has arrived since. When a log is replaced, a replica
// resends the samples that only it may have. Some of them may have arrived days late, so it needs this to know how far
// back to read.

/** Times are rounded down to this, so that records with similar times share an entry. */
const roundMs = 10_000
const entriesMax = 2_000

export type ArrivalState = Readonly<{ from: number; offsets: readonly number[]; oldestMs: readonly number[] }>

export class Arrivals {
  /** Arrivals are not known for offsets below this one. */
  #unknownUntil: number
  /**
   * Offsets of records, and the time of each one's oldest sample. Both increase, because a record is dropped from the
   * list when a later one has a sample that is at least as old.
   */
  readonly #offsets: number[]
  readonly #oldestMs: number[]

  constructor({ from, offsets, oldestMs }: ArrivalState = { from: 0, offsets: [], oldestMs: [] }) {
    this.#unknownUntil = from
    this.#offsets = [...offsets]
    this.#oldestMs = [...oldestMs]
  }

  /** Notes a record with the time of its oldest sample. */
  note(offset: number, sampleMs: number): void {
    const offsets = this.#offsets
    const oldestMs = this.#oldestMs
    const roundedMs = Math.floor(sampleMs / roundMs) * roundMs
    while (oldestMs.length > 0 && oldestMs.at(-1)! >= roundedMs) {
      oldestMs.pop()
      offsets.pop()
    }
    offsets.push(offset)
    oldestMs.push(roundedMs)
    if (offsets.length <= entriesMax) return

    // Merges the first two entries: keeps the later offset (the second one) and the older time (the first one)
    offsets.shift()
    oldestMs.splice(1, 1)
  }

  /** The time of the oldest sample after a record; Infinity if there was none; -Infinity if unknown. */
  oldestSince(offset: number): number {
    if (offset < this.#unknownUntil) return -Infinity
    const index = this.#offsets.findIndex((entryOffset) => entryOffset > offset)
    return this.#oldestMs[index] ?? Infinity
  }

  state(): ArrivalState {
    return { from: this.#unknownUntil, offsets: [...this.#offsets], oldestMs: [...this.#oldestMs] }
  }
}
