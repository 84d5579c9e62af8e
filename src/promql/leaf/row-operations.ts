// Operators and functions that a leaf applies to each series, before it aggregates or returns it. They change a row in
// place.
// A leaf is the part of a query that reads one selector on a shard. A row is one series' values at all steps, from the
// index `base` on, and `presence` says whether each is empty, a float or a histogram.
import { multiply } from '../../core/model/histogram-arithmetic.ts'
import type { Annotations } from '../annotations.ts'
import type { BinaryOp, Span } from '../ast.ts'
import { clamped, floatFunction, rounded } from '../functions/instant.ts'
import { histogramFunctions } from '../functions/quantile.ts'
import { changesMetric } from '../operators.ts'
import { scalarRowOperation } from '../scalar-operation.ts'
import { absent, floatSample, histogramSample, type HistogramRow, type Vector } from '../vector.ts'

/** Scalar arguments have a value for each step. `isSwapped`: the scalar is the left operand. */
export type RowOperation =
  | Readonly<{ kind: 'negate' }>
  | Readonly<{
      kind: 'operator'
      op: BinaryOp
      returnBool: boolean
      scalar: Float64Array
      isSwapped: boolean
      span: Span
    }>
  | Readonly<{ kind: 'function'; func: string; params: readonly Float64Array[] }>

/** Changes the row that begins at `base`, and returns its new histograms. */
export type RowChange = (vector: Vector, base: number, histograms: HistogramRow | null) => HistogramRow | null

/** Maps a row's float at one step. Returns null if that step has no result. */
type FloatChange = (value: number, step: number) => number | null

export function removesName(operation: RowOperation): boolean {
  return operation.kind !== 'operator' || operation.returnBool || changesMetric(operation.op)
}

export function isRowFunction(func: string): boolean {
  return histogramFunctions.has(func) || floatChangeOf(func, []) !== undefined
}

export function rowChangeOf(operation: RowOperation, annotations: Annotations): RowChange {
  if (operation.kind === 'negate') return negate
  if (operation.kind === 'operator') {
    const operate = scalarRowOperation(operation.scalar, operation.isSwapped, { ...operation, annotations })
    return (vector, base, histograms) => operate(vector, base, histograms, vector, base)
  }
  // A function takes either histograms or floats. Samples of the other kind are dropped.
  const ofHistogram = histogramFunctions.get(operation.func)
  const ofFloat = floatChangeOf(operation.func, operation.params)
  return ({ values, presence, steps }, base, histograms) => {
    for (let k = 0; k < steps; k++) {
      const kind = presence[base + k]
      if (kind === absent) continue
      const result = kind === floatSample ? ofFloat?.(values[base + k]!, k) : ofHistogram?.(histograms![k]!)
      presence[base + k] = typeof result === 'number' ? floatSample : absent
      values[base + k] = result ?? 0
    }
    return null
  }
}

function floatChangeOf(func: string, [first, second]: readonly Float64Array[]): FloatChange | undefined {
  if (func === 'round') return (value, k) => rounded(value, first?.[k] ?? 1)
  if (func === 'clamp_min') return (value, k) => clamped(value, first![k]!, Infinity)
  if (func === 'clamp_max') return (value, k) => clamped(value, -Infinity, first![k]!)
  if (func === 'clamp') return (value, k) => (second![k]! < first![k]! ? null : clamped(value, first![k]!, second![k]!))
  return floatFunction(func)
}

function negate(
  { values, presence, steps }: Vector,
  base: number,
  histograms: HistogramRow | null,
): HistogramRow | null {
  for (let cell = base; cell < base + steps; cell++)
    if (presence[cell] !== histogramSample) values[cell] = -values[cell]!
  return histograms?.map((histogram) => histogram && multiply(histogram, -1)) ?? null
}
