// Binary operators between a vector and a scalar.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `nextRow` returns the index of a new row's first cell, and `pushRow` then adds the row.
import type { BinaryContext } from './matching.ts'
import { changesMetric, histogramOperation, isComparison, scalarOperation } from './operators.ts'
import {
  absent,
  createdAt,
  dropsName,
  floatSample,
  histogramSample,
  nextRow,
  pushRow,
  rowHasSamples,
  startVector,
  type HistogramRow,
  type Vector,
} from './vector.ts'

/**
 * Writes the result for the row at `from` to the row at `to`, which may be the same one. Returns its histograms. `own`
 * has the histograms of the input row, or is null.
 */
type ScalarRowOperation = (
  input: Vector,
  from: number,
  own: HistogramRow | null,
  out: Vector,
  to: number,
) => HistogramRow | null

/** An operator between a vector and a scalar with a value for each step. */
export function scalarVectorOperation(
  vector: Vector,
  scalar: Float64Array,
  scalarSide: 'left' | 'right',
  context: BinaryContext,
): Vector {
  const { op, returnBool, budget, delayed } = context
  const { steps } = vector
  const operate = scalarRowOperation(scalar, scalarSide === 'left', context)
  const dropsNames = changesMetric(op) || returnBool
  const out = startVector(steps, vector.length, budget)
  // Metric names are removed lazily. With delayed name removal, `pushRow` marks each row instead.
  out.namesPending = vector.namesPending || (dropsNames && !delayed)
  out.distinctWithoutNames = vector.distinctWithoutNames
  for (let i = 0; i < vector.length; i++) {
    budget.tick(steps)
    const base = nextRow(out, budget)
    const histograms = operate(vector, i * steps, vector.histograms === null ? null : vector.histograms[i]!, out, base)
    if (rowHasSamples(out.presence, base, steps))
      pushRow(out, vector.labels[i]!, histograms, dropsName(vector, i) || (dropsNames && delayed), createdAt(vector, i))
  }
  return out
}

/**
 * @param scalar the value of the scalar at each step.
 * @param swapped whether the scalar is the left operand.
 */
export function scalarRowOperation(
  scalar: Float64Array,
  swapped: boolean,
  { op, returnBool, span, annotations }: Pick<BinaryContext, 'op' | 'returnBool' | 'span' | 'annotations'>,
): ScalarRowOperation {
  const filters = isComparison(op) && !returnBool
  // These operators trim histograms. They have no result for floats, so `float` is then only a placeholder.
  const trims = op === '</' || op === '>/'
  const float = trims ? () => 0 : scalarOperation(op)
  return (input, from, own, out, to) => {
    let histograms: HistogramRow | null = null
    for (let k = 0; k < input.steps; k++) {
      const kind = input.presence[from + k]!
      out.presence[to + k] = absent
      if (kind === absent) continue
      const value = input.values[from + k]!
      const other = scalar[k]!
      if (kind === floatSample) {
        if (trims) {
          annotations.incompatibleTypes('float', op, 'float', span)
          continue
        }
        const result = swapped ? float(other, value) : float(value, other)
        if (filters && result === 0) continue
        // A comparison returns the value of the vector, on whichever side it is
        out.values[to + k] = filters ? value : result
        out.presence[to + k] = floatSample
        continue
      }
      const histogram = own![k]!
      const outcome = swapped
        ? histogramOperation(op, other, null, value, histogram, span, annotations)
        : histogramOperation(op, value, histogram, other, null, span, annotations)
      if (outcome === null) continue
      histograms ??= []
      histograms[k] = outcome.histogram
      out.presence[to + k] = histogramSample
      out.values[to + k] = 0
    }
    return histograms
  }
}
