// Binary operators between a vector and a scalar.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `reserveRow` returns the index of a new row's first cell, and `pushRow` then adds the row.
import type { BinaryContext } from './matching.ts'
import { changesMetric, histogramOperation, isComparison, scalarOperation } from './operators.ts'
import {
  absent,
  createdAt,
  dropsName,
  floatSample,
  histogramSample,
  reserveRow,
  pushRow,
  rowHasSamples,
  startVector,
  type HistogramRow,
  type Vector,
} from './vector.ts'

/**
 * Applies the operator to one row, and returns the histograms of the result. The two rows are given by the indexes of
 * their first cells, and may be the same row. Either list of histograms is null if the row has none.
 */
type ScalarRowOperation = (
  input: Vector,
  inputBase: number,
  inputHistograms: HistogramRow | null,
  out: Vector,
  outBase: number,
) => HistogramRow | null

const noHistogram = null

/** An operator between a vector and a scalar with a value for each step. */
export function scalarVectorOperation(
  vector: Vector,
  scalar: Float64Array,
  scalarSide: 'left' | 'right',
  context: BinaryContext,
): Vector {
  const { op, returnBool, budget, delaysNameRemoval } = context
  const { steps } = vector
  const operate = scalarRowOperation(scalar, scalarSide === 'left', context)
  const dropsNames = changesMetric(op) || returnBool
  const out = startVector(steps, vector.length, budget)
  // Metric names are removed lazily, when the labels are next needed. With the feature promql-delayed-name-removal,
  // each row is marked instead, and loses its name at the end of the query.
  const marksRows = dropsNames && delaysNameRemoval
  out.namesPending = vector.namesPending || (dropsNames && !delaysNameRemoval)
  out.distinctWithoutNames = vector.distinctWithoutNames

  for (let i = 0; i < vector.length; i++) {
    budget.tick(steps)
    const base = reserveRow(out, budget)
    const inputHistograms = vector.histograms === null ? null : vector.histograms[i]!
    const histograms = operate(vector, i * steps, inputHistograms, out, base)
    if (!rowHasSamples(out.presence, base, steps)) continue
    pushRow(out, vector.labels[i]!, histograms, dropsName(vector, i) || marksRows, createdAt(vector, i))
  }
  return out
}

/** @param scalar the value of the scalar at each step. */
export function scalarRowOperation(
  scalar: Float64Array,
  isScalarLeft: boolean,
  { op, returnBool, span, annotations }: Pick<BinaryContext, 'op' | 'returnBool' | 'span' | 'annotations'>,
): ScalarRowOperation {
  const isFilter = isComparison(op) && !returnBool
  // These operators trim histograms. They have no result for floats, so their function is only a placeholder.
  const isTrim = op === '</' || op === '>/'
  const operateOnFloats = isTrim ? () => 0 : scalarOperation(op)
  return (input, inputBase, inputHistograms, out, outBase) => {
    let histograms: HistogramRow | null = null
    for (let k = 0; k < input.steps; k++) {
      const kind = input.presence[inputBase + k]!
      out.presence[outBase + k] = absent
      if (kind === absent) continue
      const value = input.values[inputBase + k]!
      const scalarValue = scalar[k]!
      if (kind === floatSample) {
        if (isTrim) {
          annotations.incompatibleTypes('float', op, 'float', span)
          continue
        }
        const result = isScalarLeft ? operateOnFloats(scalarValue, value) : operateOnFloats(value, scalarValue)
        // A comparison gives 0 if it is false
        if (isFilter && result === 0) continue
        // A comparison returns the value of the vector, on whichever side it is
        out.values[outBase + k] = isFilter ? value : result
        out.presence[outBase + k] = floatSample
        continue
      }

      const histogram = inputHistograms![k]!
      const outcome = isScalarLeft
        ? histogramOperation(op, scalarValue, noHistogram, value, histogram, span, annotations)
        : histogramOperation(op, value, histogram, scalarValue, noHistogram, span, annotations)
      if (outcome === null) continue
      histograms ??= []
      histograms[k] = outcome.histogram
      out.presence[outBase + k] = histogramSample
      out.values[outBase + k] = 0
    }
    return histograms
  }
}
