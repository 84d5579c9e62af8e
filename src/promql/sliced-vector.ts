// A vector whose steps are divided into slices (plan/slicing.ts). A series has a row in each slice in which it has
// samples.
//
// Slices are consecutive parts of a query's time range, and save memory if series are short-lived. Each has a grid (its
// evaluation times) and a vector with a cell for each row and step. This file converts between slices and whole series.
import { joinedColumns } from '../core/base/grow-column.ts'
import { keyBytes, labelSetBytes } from '../core/base/query-memory/estimate.ts'
import { compareLabels, labelsKey, type Labels } from '../core/model/labels.ts'
import type { Budget } from './budget.ts'
import type { Grid, RawSeries } from './leaf/leaf.ts'
import { rawSeriesBytes } from './memory.ts'
import { firstStepOf } from './plan/slicing.ts'
import { rowSeries } from './result.ts'
import { nextRow, pushRow, rowHasSamples, settleNames, type HistogramRow, type Vector } from './vector.ts'

export type Slice = Readonly<{ grid: Grid; vector: Vector }>
export type SliceRow = Slice & Readonly<{ row: number }>
/** `rows` are in the order of time. */
export type SlicedSeries = Readonly<{ labels: Labels; rows: SliceRow[] }>

const sliceRowBytes = 64

/**
 * Groups the slices' rows by series. With one slice, series keep their order; with several, they are sorted by labels.
 */
export function* seriesOfSlices(slices: readonly Slice[], budget: Budget): Generator<SlicedSeries> {
  const found = new Map<string, SlicedSeries>()
  for (const { grid, vector } of slices) {
    // Apply any pending removal of metric names, so that labels can be compared
    settleNames(vector)
    for (let row = 0; row < vector.length; row++) {
      const labels = vector.labels[row]!
      if (slices.length === 1) {
        yield { labels, rows: [{ grid, vector, row }] }
        continue
      }
      const key = labelsKey(labels)
      const known = found.get(key)
      budget.tick(32)
      budget.reserve(sliceRowBytes + (known === undefined ? keyBytes(key) + labelSetBytes(labels) : 0))
      if (known === undefined) found.set(key, { labels, rows: [{ grid, vector, row }] })
      else known.rows.push({ grid, vector, row })
    }
  }
  yield* [...found.values()].sort((a, b) => compareLabels(a.labels, b.labels))
}

/** The samples of each series with their times. */
export function samplesOfSlices(slices: readonly Slice[], budget: Budget): RawSeries[] {
  return Array.from(seriesOfSlices(slices, budget), ({ labels, rows }) => {
    const parts = rows.map(({ vector, row, grid }) => rowSeries(vector, row, grid))
    const series = {
      labels,
      times: joinedColumns(parts.map(({ times }) => times)),
      values: joinedColumns(parts.map(({ values }) => values)),
      histogramTimes: joinedColumns(parts.map(({ histogramTimes }) => histogramTimes)),
      histograms: parts.flatMap(({ histograms }) => histograms),
    }
    budget.tick(rows.length * rows[0]!.grid.steps)
    budget.reserve(rawSeriesBytes(series))
    return series
  })
}

/** Moves the first row of `from`, which has the steps of all slices, to those slices in which it has samples. */
export function moveToSlices(
  from: Vector,
  labels: Labels,
  histograms: HistogramRow | null,
  slices: readonly Slice[],
  budget: Budget,
): void {
  for (const { grid, vector } of slices) {
    const first = firstStepOf(grid, slices[0]!.grid)
    if (!rowHasSamples(from.presence, first, grid.steps)) continue
    const end = first + grid.steps
    // Makes room for a row, which `pushRow` then adds.
    const base = nextRow(vector, budget)
    vector.values.set(from.values.subarray(first, end), base)
    vector.presence.set(from.presence.subarray(first, end), base)
    // Empties the cells, so that `from` can take the next series.
    from.presence.fill(0, first, end)
    pushRow(vector, labels, histograms?.slice(first, end) ?? null)
  }
}
