// The result of a range query, kept for its next refresh, with what is needed to decide whether it still holds.
//
// A `Vector` has a row for each series and a cell for each step, row after row. `presence` says which cells have a
// sample. A `Matrix` adds the times of the steps (`grid`), and the indexes of the rows sorted by labels (`order`).
import { labelSetBytes } from '../../../core/base/query-memory/estimate.ts'
import { compareLabels, type Labels } from '../../../core/model/labels.ts'
import type { Budget, QueryValue } from '../../../promql/engine.ts'
import type { Grid } from '../../../promql/leaf/leaf.ts'
import { firstStepOf } from '../../../promql/plan/slicing.ts'
import {
  absent,
  cellBytes,
  emptyVector,
  freeVector,
  pushRow,
  rowHasSamples,
  startVector,
  type Vector,
} from '../../../promql/vector.ts'
import type { SourceVersion } from '../../shards/shared/reuse-protocol.ts'
import type { Reason } from './reasons.ts'

export type Matrix = Extract<QueryValue, { kind: 'matrix' }>

/** What the limits of a query count. */
export type Cost = Readonly<{ peakSamples: number; series: number; samplesRead: number }>

/** What a result was read from, and what else its evaluation has shown. */
export type ResultMetadata = Readonly<{
  /** The sources (storage workers) that were read and their states then, in the order in which they were merged. */
  versions: readonly SourceVersion[]
  /** Steps from this time on may differ from those of `versions`. */
  untrackedFromMs: number
  /** The oldest time that had changed since the refresh before; Infinity if that is unknown. */
  changedFromMs: number
  /** The warnings and infos, as one text. */
  annotations: string
  /** At least the cost of evaluating all the steps at once. */
  cost: Cost
  /** Why the request discarded an attempt with its newest steps, and evaluated all; null if it did not. */
  discardReason: Reason | null
}>

/** The rows of one series in the kept and in a new vector; null where it has none. */
type RowPair = Readonly<{ labels: Labels; kept: number | null; fresh: number | null }>

/** The objects of an entry, without its rows. */
const overheadBytes = 1_024

export class KeptSteps {
  readonly grid: Grid
  readonly metadata: ResultMetadata
  /** Sorted by labels. It has only floats. */
  readonly #vector: Vector
  /** The number of those who use the steps: the cache, and running queries. */
  #holders = 1

  static sizeOf({ vector, grid }: Matrix, { annotations }: ResultMetadata): number {
    let bytes = overheadBytes + annotations.length + vector.length * grid.steps * cellBytes
    for (let row = 0; row < vector.length; row++) {
      const labels = vector.labels[row]!
      bytes += labels.reduce((sum, text) => sum + text.length, labelSetBytes(labels))
    }
    return bytes
  }

  /** Copies the result, whose own columns are freed when the response has been written. */
  constructor({ vector, grid, order }: Matrix, metadata: ResultMetadata) {
    this.grid = grid
    this.metadata = metadata
    const cells = order.length * grid.steps
    this.#vector = { ...emptyVector(grid.steps), values: new Float64Array(cells), presence: new Uint8Array(cells) }
    for (const row of order) {
      copyCells(vector, row * grid.steps, grid.steps, this.#vector, this.#vector.length * grid.steps)
      pushRow(this.#vector, vector.labels[row]!, null)
    }
  }

  hold(): void {
    this.#holders++
  }

  /** The last holder frees the columns at once. Otherwise every refresh would leave them to the garbage collector. */
  release(): void {
    if (--this.#holders === 0) freeVector(this.#vector)
  }

  /** The result for all of `grid`: kept steps, followed by those of `newest`, which has only floats. */
  followedBy(newest: Matrix, grid: Grid, budget: Budget): Matrix {
    const kept = this.#vector
    const first = firstStepOf(grid, this.grid)
    const reused = grid.steps - newest.grid.steps
    // A series that has ended before the range is left out
    const pairs = this.#pairedWith(newest, budget).filter(
      (pair) => pair.fresh !== null || rowHasSamples(kept.presence, pair.kept! * kept.steps + first, reused),
    )

    const vector = startVector(grid.steps, pairs.length, budget)
    for (const pair of pairs) {
      // Counts work, so that the budget can end the query at its deadline
      budget.tick(grid.steps >> 3)
      const base = vector.length * grid.steps
      if (pair.kept !== null) copyCells(kept, pair.kept * kept.steps + first, reused, vector, base)
      if (pair.fresh !== null)
        copyCells(newest.vector, pair.fresh * newest.grid.steps, newest.grid.steps, vector, base + reused)
      pushRow(vector, pair.labels, null)
    }
    return { kind: 'matrix', grid, vector, order: Int32Array.from(pairs.keys()) }
  }

  /** Compares the first `steps` of a new result with the kept ones. Null if they are equal. */
  differenceFrom(fresh: Matrix, steps: number, budget: Budget): Readonly<{ labels: Labels; timeMs: number }> | null {
    const first = firstStepOf(fresh.grid, this.grid)
    for (const pair of this.#pairedWith(fresh, budget)) {
      budget.tick(steps)
      for (let step = 0; step < steps; step++) {
        const before = valueAt(this.#vector, pair.kept, first + step)
        const now = valueAt(fresh.vector, pair.fresh, step)
        // 0 and −0 count as equal, because min and max return whichever they meet first
        if (before !== now && !Object.is(before, now))
          return { labels: pair.labels, timeMs: fresh.grid.startMs + step * fresh.grid.stepMs }
      }
    }
    return null
  }

  /** The series of both results, sorted by labels. */
  #pairedWith({ vector, order }: Matrix, budget: Budget): RowPair[] {
    const kept = this.#vector
    const pairs: RowPair[] = []
    let row = 0
    for (const fresh of order) {
      budget.tick(32)
      const labels = vector.labels[fresh]!
      for (; row < kept.length && compareLabels(kept.labels[row]!, labels) < 0; row++)
        pairs.push({ labels: kept.labels[row]!, kept: row, fresh: null })
      const isKept = row < kept.length && compareLabels(kept.labels[row]!, labels) === 0
      pairs.push({ labels, kept: isKept ? row++ : null, fresh })
    }
    for (; row < kept.length; row++) pairs.push({ labels: kept.labels[row]!, kept: row, fresh: null })
    return pairs
  }
}

function copyCells(from: Vector, start: number, count: number, into: Vector, at: number): void {
  into.values.set(from.values.subarray(start, start + count), at)
  into.presence.set(from.presence.subarray(start, start + count), at)
}

/** Null if the series has no sample at the step. */
function valueAt({ values, presence, steps }: Vector, row: number | null, step: number): number | null {
  return row === null || presence[row * steps + step] === absent ? null : values[row * steps + step]!
}
