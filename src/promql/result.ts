// The result of a query: columns, from which the API writes JSON without an object for each sample;
// and simpler forms for callers with few samples.
//
// A vector has a row for each series. `values` and `presence` have a cell at `row * steps + step`, and `presence` says
// whether that cell is empty, a float or a histogram. A grid gives the times of the steps.
import type { Histogram } from '../core/model/histogram.ts'
import type { Labels } from '../core/model/labels.ts'
import type { Annotations } from './annotations.ts'
import type { Grid, RawSeries } from './leaf/leaf.ts'
import { absent, floatSample, histogramSample, type Vector } from './vector.ts'
import { orderOf } from '../core/model/label-order.ts'
import type { Budget } from './budget.ts'

export type QueryValue =
  | Readonly<{ kind: 'scalar'; timeMs: number; value: number }>
  | Readonly<{ kind: 'string'; timeMs: number; value: string }>
  /** An instant vector: one step, with its rows in the order of the result. */
  | Readonly<{ kind: 'vector'; timeMs: number; vector: Vector }>
  /** The result of a range query. `order` has the row numbers, sorted by labels. */
  | Readonly<{ kind: 'matrix'; grid: Grid; vector: Vector; order: Int32Array }>
  /**
   * A range vector as the result of an instant query, or with `grid` the result of a sliced range query. Sorted by
   * labels.
   */
  | Readonly<{ kind: 'samples'; series: readonly RawSeries[]; grid?: Grid }>

/** What the parameter `stats` shows, without timings. */
export type QueryStats = Readonly<{
  totalQueryableSamples: number
  samplesRead: number
  /** Number of series that all selectors have found. A series that several selectors find is counted several times. */
  seriesTouched: number
  peakSamples: number
  /** One entry for each step of the query. */
  totalQueryableSamplesPerStep: Float64Array
  samplesReadPerStep: Float64Array
  grid: Grid
}>

export type QueryResult = Readonly<{ value: QueryValue; annotations: Annotations; stats: QueryStats }>

/** For a histogram, `value` is its sum. */
export type VectorSample = Readonly<{ labels: Labels; timeMs: number; value: number; histogram: Histogram | null }>

/** The samples of an instant query as objects, for rules and templates. A scalar is one sample without labels. */
export function vectorSamplesOf(value: QueryValue): VectorSample[] {
  if (value.kind === 'scalar') return [{ labels: [], timeMs: value.timeMs, value: value.value, histogram: null }]
  if (value.kind !== 'vector') throw new Error(`BUG: a ${value.kind} is no instant vector`)
  const { vector, timeMs } = value
  const out: VectorSample[] = []
  for (let i = 0; i < vector.length; i++) {
    const isHistogram = vector.presence[i] === histogramSample
    out.push({
      labels: vector.labels[i]!,
      timeMs,
      value: isHistogram ? vector.histograms![i]![0]!.sum : vector.values[i]!,
      histogram: isHistogram ? vector.histograms![i]![0]! : null,
    })
  }
  return out
}

/** The series of a range result, with separate floats and histograms, for the API and for tests. */
export function matrixSeries(value: QueryValue): readonly RawSeries[] {
  if (value.kind === 'samples') return value.series
  if (value.kind !== 'matrix') throw new Error(`BUG: a ${value.kind} is no range vector`)
  const { vector, grid, order } = value
  return Array.from(order, (row) => rowSeries(vector, row, grid))
}

/** The samples of one row with their times. */
export function rowSeries(vector: Vector, row: number, grid: Grid): RawSeries {
  const { steps, presence } = vector
  const base = row * steps
  let floats = 0
  let histograms = 0
  for (let k = 0; k < steps; k++) {
    if (presence[base + k] === floatSample) floats++
    else if (presence[base + k] !== absent) histograms++
  }
  const out: RawSeries = {
    labels: vector.labels[row]!,
    times: new Float64Array(floats),
    values: new Float64Array(floats),
    histogramTimes: new Float64Array(histograms),
    histograms: [],
  }
  let f = 0
  for (let k = 0; k < steps; k++) {
    const kind = presence[base + k]!
    const time = grid.startMs + k * grid.stepMs
    if (kind === floatSample) {
      out.times[f] = time
      out.values[f++] = vector.values[base + k]!
    } else if (kind === histogramSample) {
      out.histogramTimes[out.histograms.length] = time
      out.histograms.push(vector.histograms![row]![k]!)
    }
  }
  return out
}

/** Row numbers, sorted by labels. */
export function sortedRows(vector: Vector, budget: Budget): Int32Array {
  budget.tick(vector.length * 32)
  return orderOf(vector.labels.slice(0, vector.length))
}
