// Applies a range function to the result of a subquery, as in `max_over_time(expr[1h:1m])`. Each series of the
// subquery's result is turned back into samples, over which the function runs as it does for a range selector.
//
// Input and output are lists of slices: vectors for consecutive parts of the steps (plan/slicing.ts). A query that is
// not sliced has one slice.
import { counterReset } from '../core/model/histogram.ts'
import { withCounterReset } from '../core/model/histogram-arithmetic.ts'
import type { Labels } from '../core/model/labels.ts'
import { SampleColumns } from '../core/model/samples.ts'
import type { Annotations } from './annotations.ts'
import type { PromqlFeatures } from './ast.ts'
import type { Budget } from './budget.ts'
import { RangeRunner } from './functions/range.ts'
import { traitsOf } from './functions/signatures.ts'
import type { Node } from './plan/node.ts'
import { withDistinctSeries } from './series-operations.ts'
import { moveToSlices, seriesOfSlices, type Slice, type SliceRow } from './sliced-vector.ts'
import {
  dropsName,
  emptyVector,
  floatSample,
  histogramSample,
  reserveRow,
  pushRow,
  rowHasSamples,
  startVector,
} from './vector.ts'

/**
 * Memory for one step of the row that a range function works on: 16 bytes for the sample, and 24 of the function's
 * scratch space.
 */
const rowBytesPerStep = 40
const initialSampleCapacity = 16
/** The `value` of a histogram sample, which range functions do not read. */
const unusedValue = 0

/** Returns the result, which is a single slice unless the node asks for several. */
export function subqueryCall(
  node: Node & { kind: 'subqueryCall' },
  params: Float64Array[],
  input: readonly Slice[],
  { delayedNameRemoval, typeAndUnitLabels }: PromqlFeatures,
  annotations: Annotations,
  budget: Budget,
): Slice[] {
  const { grid, firstEndMs, stepMs } = node
  const times = { firstEndMs, stepMs, evalStartMs: grid.startMs, evalStepMs: grid.stepMs, steps: grid.steps }
  const call = { ...node.call, params, span: node.spans.list[0]! }
  const runner = new RangeRunner(call, times, { useStartTimestamps: false, typeAndUnitLabels }, annotations, budget)
  const removesName = traitsOf(call.func).keepsName !== true

  // Without slices, `out` is the result. With slices, it is a scratch row, from which each series is distributed
  const rowCapacity = node.slices === null ? input[0]!.vector.length : 1
  const out = startVector(grid.steps, rowCapacity, budget)
  const slices =
    node.slices === null
      ? [{ grid, vector: out }]
      : node.slices.map((sliceGrid) => ({ grid: sliceGrid, vector: emptyVector(sliceGrid.steps) }))
  for (const { vector } of slices) {
    // The vector removes metric names when its labels are first needed. With the feature of delayed removal, `pushRow`
    // marks each row instead
    vector.namesPending = removesName && !delayedNameRemoval
    vector.distinctWithoutNames = input.length === 1 && input[0]!.vector.distinctWithoutNames
  }

  if (input.some(({ vector }) => vector.length > 0)) budget.reserve(node.of.grid.steps * rowBytesPerStep)
  const columns = new SampleColumns(initialSampleCapacity)
  const slicedSeries: Labels[] = []
  for (const { labels, rows } of seriesOfSlices(input, budget)) {
    columns.clear()
    for (const row of rows) appendRow(row, columns)
    const base = reserveRow(out, budget)
    const histograms = runner.run(columns, labels, out.values, out.presence, base)
    if (!rowHasSamples(out.presence, base, grid.steps)) continue

    if (node.slices === null) {
      const { vector, row } = rows[0]!
      const dropName = dropsName(vector, row) || (removesName && delayedNameRemoval)
      pushRow(out, labels, histograms, dropName)
    } else {
      moveToSlices(out, labels, histograms, slices, budget)
      slicedSeries.push(labels)
    }
  }

  // Series that become equal without their names are an error even if they are in different slices
  if (slicedSeries.length > 1) {
    // The check reads only the labels of this vector
    const allSeries = { ...slices[0]!.vector, labels: slicedSeries, length: slicedSeries.length }
    withDistinctSeries(allSeries, budget, { isStrict: true })
  }
  return slices
}

/**
 * Appends a row of a subquery's result as samples.
 * Removes hints about counter resets, because samples in between may be missing or repeated.
 */
function appendRow({ vector: input, row, grid: { startMs, stepMs } }: SliceRow, columns: SampleColumns): void {
  columns.reserve(input.steps)
  const base = row * input.steps
  const { times, values } = columns

  // Fast path: only floats
  const hasOnlyFloats = input.histograms === null || input.histograms[row] === null
  if (hasOnlyFloats && columns.histograms === null) {
    let length = columns.length
    for (let k = 0; k < input.steps; k++) {
      if (input.presence[base + k] !== floatSample) continue
      times[length] = startMs + k * stepMs
      values[length++] = input.values[base + k]!
    }
    columns.length = length
    return
  }

  for (let k = 0; k < input.steps; k++) {
    const kind = input.presence[base + k]!
    if (kind === floatSample) columns.push(startMs + k * stepMs, input.values[base + k]!)
    else if (kind === histogramSample) {
      let histogram = input.histograms![row]![k]!
      if (histogram.counterReset === counterReset.reset || histogram.counterReset === counterReset.notReset)
        histogram = withCounterReset(histogram, counterReset.unknown)
      columns.push(startMs + k * stepMs, unusedValue, histogram)
    }
  }
}

/**
 * Adds to each outer step the samples that the subquery's steps in its window have used. Where windows overlap, samples
 * count more than once, as for a range selector. Source: prometheus util/stats MergeTotalSamplesFromSubquery.
 * @param used the counts by step of the subquery.
 */
export function mergeSubqueryUsed(into: Float64Array, node: Node & { kind: 'subqueryCall' }, used: Float64Array): void {
  const { startMs, stepMs } = node.of.grid
  // The window has the subquery's steps [first, end)
  let first = 0
  let end = 0
  let inWindow = 0
  for (let step = 0; step < into.length; step++) {
    const windowEndMs = node.firstEndMs + step * node.stepMs
    for (; end < used.length && startMs + end * stepMs <= windowEndMs; end++) inWindow += used[end]!
    for (; first < end && startMs + first * stepMs <= windowEndMs - node.call.rangeMs; first++) inWindow -= used[first]!
    into[step]! += inWindow
  }
}

/**
 * Counts the samples that a subquery has read at the step that uses them first: the earliest outer step whose window
 * contains them. Samples between windows are not counted. Source: prometheus util/stats MergeSamplesReadFromSubquery.
 * @param into the counts by step of the `outer` query.
 * @param read the counts by step of the subquery, `inner`.
 * @param rangeMs the length of the outer windows. If it is 0 or omitted, all samples count.
 */
export function mergeSubqueryRead(
  into: Float64Array,
  outer: { startMs: number; stepMs: number; steps: number },
  read: Float64Array,
  inner: { startMs: number; stepMs: number },
  offsetMs = 0,
  rangeMs = 0,
): void {
  if (into.length === 0) return
  for (let k = 0; k < read.length; k++) {
    if (read[k] === 0) continue
    if (outer.steps <= 1) {
      into[0]! += read[k]!
      continue
    }

    const timeMs = inner.startMs + k * inner.stepMs + offsetMs
    const firstStepAtOrAfter = timeMs > outer.startMs ? Math.ceil((timeMs - outer.startMs) / outer.stepMs) : 0
    const step = Math.min(outer.steps - 1, firstStepAtOrAfter)
    const windowStartMs = outer.startMs + step * outer.stepMs - rangeMs
    if (rangeMs > 0 && timeMs <= windowStartMs) continue
    into[step]! += read[k]!
  }
}
