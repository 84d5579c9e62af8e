// Caches summaries (summary.ts): the few samples that stand in for a series' chunks in repeated queries, such as rules
// with windows of days. Chunks never change, so a summary is valid as long as its block is open. A series has one
// summary for all its chunks within the window, which is made anew when the window has passed a chunk. A summary for
// each chunk would avoid that work, but would take many times the memory.
//
// A full cache evicts nothing, and accepts no new summaries. Rules read their series in a cycle, so evicting the oldest
// summaries would drop each before its next use.
import { growTo } from '../../../core/base/grow-column.ts'
import type { SampleColumns, SummaryKind } from '../../../core/model/samples.ts'
import { RunsTable } from './runs-table.ts'
import { appendSummary, summarize, summaryLength, summarySpans } from './summary.ts'

/** The memory of a table's objects, without their content. */
const tableBytes = 512
/** The number of floats in a summary with two samples, as most counters have. */
const usualLength = 7
const floatBytes = 8
/** A series takes a ref and a position of 4 bytes each, and its summary. */
const bytesPerSeries = 4 + 4 + usualLength * floatBytes
/** The position of a series without a summary. */
const noSummary = -1
/**
 * A table is freed after this many calls of `trim` without a use. `trim` is called once a minute, and rules with long
 * windows may have intervals of several minutes.
 */
export const idleTrimsMax = 10

type Table = SummaryTable | RunsTable

export class SummaryCache {
  #bytesMax: number
  /** By block, then by a key for the selector, the window and the kind of summary. */
  readonly #tables = new Map<object, Map<string, Table>>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Sets the limit, and frees the tables of one block after the other until the rest fits. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax
    for (const block of this.#tables.keys()) if (this.#bytes > bytesMax) this.drop(block)
  }

  /**
   * Finds or creates a table. Null if the table is new and there is no room.
   * @param refs the series that a selector finds; the same for each use of `key`.
   */
  table(block: object, key: string, kind: SummaryKind, refs: Uint32Array): SummaryTable | null {
    const create = (bytes: number): SummaryTable => new SummaryTable(kind, refs, bytes, this.#reserve)
    return this.#findOrCreate(block, key, refs.length * bytesPerSeries, create)
  }

  /** Likewise, a table for the runs in a range of the block. */
  runsTable(block: object, startMs: number, endMs: number): RunsTable | null {
    return this.#findOrCreate(block, `runs ${startMs} ${endMs}`, 0, (bytes) => new RunsTable(bytes, this.#reserve))
  }

  /** A key begins with the kind of its table, so it always has the same class. */
  #findOrCreate<T extends Table>(
    block: object,
    key: string,
    contentBytes: number,
    create: (bytes: number) => T,
  ): T | null {
    const tables = this.#tables.get(block) ?? new Map<string, Table>()
    let table = tables.get(key) as T | undefined
    if (table === undefined) {
      const bytes = tableBytes + key.length + contentBytes
      if (!this.#reserve(bytes)) return null
      table = create(bytes)
      tables.set(key, table)
      this.#tables.set(block, tables)
    }
    table.idleTrims = 0
    return table
  }

  /** Frees the tables of a closed block. */
  drop(block: object): void {
    for (const table of this.#tables.get(block)?.values() ?? []) this.#bytes -= table.close()
    this.#tables.delete(block)
  }

  /** Frees the tables that have not been used for a while. */
  trim(): void {
    for (const [block, tables] of this.#tables) {
      for (const [key, table] of tables) {
        table.idleTrims++
        if (table.idleTrims <= idleTrimsMax) continue
        this.#bytes -= table.close()
        tables.delete(key)
      }
      if (tables.size === 0) this.#tables.delete(block)
    }
  }

  /** Takes memory from the cache's limit. Returns false, and takes none, if it does not fit. */
  readonly #reserve = (bytes: number): boolean => {
    if (this.#bytes + bytes > this.#bytesMax) return false
    this.#bytes += bytes
    return true
  }
}

/** At most one summary for each series that a selector finds in a block. */
export class SummaryTable {
  /** The calls of `trim` since the table was last used. */
  idleTrims = 0
  readonly #kind: SummaryKind
  /** The references of the series in the block's index, ascending. */
  readonly #refs: Uint32Array
  /** For each of `#refs`, the position of its summary in `#data`, or `noSummary`. */
  readonly #positions: Int32Array
  #data: Float64Array
  /** How many numbers of `#data` are in use. */
  #usedLength = 0
  #bytes: number
  #reserve: (bytes: number) => boolean

  constructor(kind: SummaryKind, refs: Uint32Array, bytes: number, reserve: (bytes: number) => boolean) {
    this.#kind = kind
    this.#refs = refs.slice()
    this.#positions = new Int32Array(refs.length).fill(noSummary)
    this.#data = new Float64Array(refs.length * usualLength)
    this.#bytes = bytes
    this.#reserve = reserve
  }

  /**
   * Appends the summary of a series. Returns false if there is none. If times are given, also returns false unless the
   * summary begins and ends at exactly these times.
   */
  read(ref: number, into: SampleColumns, minTime?: number, maxTime?: number): boolean {
    const position = this.#positions[this.#indexOf(ref)]!
    if (position === noSummary) return false
    if (minTime !== undefined && !summarySpans(this.#data, position, minTime, maxTime!)) return false
    appendSummary(this.#data, position, into)
    return true
  }

  /**
   * Replaces the samples from index `from` on by their summary, and caches it. Returns false, and changes nothing, if
   * the samples cannot be summarized or there is no room.
   */
  keep(ref: number, columns: SampleColumns, from: number): boolean {
    const summary = summarize(columns, from, this.#kind)
    if (summary === null) return false

    const index = this.#indexOf(ref)
    let position = this.#positions[index]!
    // The new summary overwrites the old one if it fits, and is appended otherwise
    if (position === noSummary || summaryLength(this.#data, position) < summary.length) {
      const fits = this.#usedLength + summary.length <= this.#data.length
      const hasRoom = fits || this.#grow(summary.length)
      if (!hasRoom) return false
      position = this.#usedLength
      this.#positions[index] = position
      this.#usedLength += summary.length
    }

    this.#data.set(summary, position)
    columns.length = from
    appendSummary(this.#data, position, columns)
    return true
  }

  /** Returns the bytes that the table has reserved. A paused query may still use it, but it no longer grows. */
  close(): number {
    this.#reserve = () => false
    return this.#bytes
  }

  /** Grows `#data` by a quarter, and by at least `lengthMin`. Returns false if the cache has no room. */
  #grow(lengthMin: number): boolean {
    const addedLength = Math.max(lengthMin, this.#data.length >> 2)
    if (!this.#reserve(addedLength * floatBytes)) return false
    this.#bytes += addedLength * floatBytes
    this.#data = growTo(this.#data, this.#data.length + addedLength)
    return true
  }

  /** A binary search. The table must have the series. */
  #indexOf(ref: number): number {
    const refs = this.#refs
    let low = 0
    for (let high = refs.length - 1; low < high;) {
      const middle = (low + high) >>> 1
      if (refs[middle]! < ref) low = middle + 1
      else high = middle
    }
    return low
  }
}
