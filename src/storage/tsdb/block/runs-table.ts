// Caches the runs (src/core/model/runs/) that series have in one range of a block. It lives in the cache of
// summaries, and like them stays valid as long as its block is open.
import type { Runs } from '../../../core/model/runs/sample-runs.ts'

/** The memory of an entry of the map, with its array. */
const entryBytes = 200
const columnCount = 4

export class RunsTable {
  /** The calls of `SummaryCache.trim` since the table was last used. */
  idleTrims = 0
  /** By the reference of a series: its four columns, one after the other. */
  readonly #byRef = new Map<number, Float64Array>()
  #bytes: number
  #reserve: (bytes: number) => boolean

  /** @param bytes what has been reserved for the empty table. */
  constructor(bytes: number, reserve: (bytes: number) => boolean) {
    this.#bytes = bytes
    this.#reserve = reserve
  }

  /** The cached runs of a series. Otherwise reads them, and keeps them if there is room. */
  runsOf(ref: number, read: () => Runs): Runs {
    const cached = this.#byRef.get(ref)
    if (cached !== undefined) return unpack(cached)

    const runs = read()
    const bytes = entryBytes + columnCount * runs.counts.byteLength
    if (this.#reserve(bytes)) {
      this.#bytes += bytes
      this.#byRef.set(ref, pack(runs))
    }
    return runs
  }

  /** Returns the bytes that the table has reserved. */
  close(): number {
    this.#reserve = () => false
    return this.#bytes
  }
}

function pack({ firstTimes, lastTimes, counts, values }: Runs): Float64Array {
  const packed = new Float64Array(columnCount * counts.length)
  for (const [i, column] of [firstTimes, lastTimes, counts, values].entries()) packed.set(column, i * counts.length)
  return packed
}

function unpack(packed: Float64Array): Runs {
  const length = packed.length / columnCount
  const column = (i: number): Float64Array => packed.slice(i * length, (i + 1) * length)
  return { firstTimes: column(0), lastTimes: column(1), counts: column(2), values: column(3) }
}
