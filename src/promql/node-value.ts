// The value that evaluate.ts computes for a node of a query's plan.
import type { RawSeries } from './leaf/leaf-result.ts'
import type { Operand } from './series-operations.ts'
import type { Slice } from './sliced-vector.ts'
import { vectorSamples, type Vector } from './vector.ts'

export type Value =
  /** A number for each step of the query. */
  | Readonly<{ kind: 'scalar'; values: Float64Array }>
  | Readonly<{ kind: 'string'; value: string }>
  | Readonly<{ kind: 'vector'; vector: Vector }>
  /** A vector whose steps are divided into consecutive slices, which saves memory if its series are short-lived. */
  | Readonly<{ kind: 'sliced'; slices: readonly Slice[] }>
  /** A range vector: samples at their own times instead of at the query's steps. */
  | Readonly<{ kind: 'raw'; series: RawSeries[] }>

/** Unwraps a value that must be a scalar or a vector. */
export function operandOf(value: Value): Operand {
  if (value.kind !== 'scalar' && value.kind !== 'vector') throw new Error(`BUG: a ${value.kind} is no operand`)
  return value.kind === 'scalar' ? value.values : value.vector
}

/** The samples that count against --query.max-samples. Raw samples have already been counted when they were read. */
export function countSamples(value: Value): number {
  if (value.kind === 'sliced') return value.slices.reduce((count, { vector }) => count + vectorSamples(vector), 0)
  if (value.kind === 'vector') return vectorSamples(value.vector)
  return value.kind === 'scalar' ? value.values.length : 0
}
