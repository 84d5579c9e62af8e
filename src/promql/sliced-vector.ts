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
import {
  absent,
  reserveRow,
  pushRow,
  rowHasSamples,
  removePendingNames,
  type HistogramRow,
  type Vector,
} from './vector.ts'

export type Slice = Readonly<{ grid: Grid; vector: Vector }>
export type SliceRow = Slice & Readonly<{ row: number }>
/** `rows` are in the order of time. */
export type SlicedSeries = Readonly<{ labels: Labels; rows: SliceRow[] }>

const sliceRowBytes = 64
/** The work of finding the series of a row, in the units of `budget.tick`. */
const workPerRow = 32

/**
 * Groups the slices' rows by series. With one slice, series keep their order; with several, they are sorted by labels.
 */
export function* seriesOfSlices(slices: readonly Slice[], budget: Budget): Generator<SlicedSeries> {
  const seriesByKey = new Map<string, SlicedSeries>()
  for (const { grid, vector } of slices) {
    // Apply any pending removal of metric names, so that labels can be compared
    removePendingNames(vector)
    for (let row = 0; row < vector.length; row++) {
      const labels = vector.labels[row]!
      if (slices.length === 1) {
        yield { labels, rows: [{ grid, vector, row }] }
        continue
      }

      const key = labelsKey(labels)
      const series = seriesByKey.get(key)
      budget.tick(workPerRow)
      if (series === undefined) {
        budget.reserve(sliceRowBytes + keyBytes(key) + labelSetBytes(labels))
        seriesByKey.set(key, { labels, rows: [{ grid, vector, row }] })
      } else {
        budget.reserve(sliceRowBytes)
        series.rows.push({ grid, vector, row })
      }
    }
  }
  yield* [...seriesByKey.values()].sort((a, b) => compareLabels(a.labels, b.labels))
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

/** Moves the first row of `source`, which has the steps of all slices, to those slices in which it has samples. */
export function moveToSlices(
  source: Vector,
  labels: Labels,
  histograms: HistogramRow | null,
  slices: readonly Slice[],
  budget: Budget,
): void {
  for (const { grid, vector } of slices) {
    const first = firstStepOf(grid, slices[0]!.grid)
    if (!rowHasSamples(source.presence, first, grid.steps)) continue
    const end = first + grid.steps
    // Makes room for a row, which `pushRow` then adds.
    const base = reserveRow(vector, budget)
    vector.values.set(source.values.subarray(first, end), base)
    vector.presence.set(source.presence.subarray(first, end), base)
    // Empties the cells, so that `source` can take the next series.
    source.presence.fill(absent, first, end)
    pushRow(vector, labels, histograms?.slice(first, end) ?? null)
  }
}
