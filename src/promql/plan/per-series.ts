// Finds expressions that a leaf can evaluate as a whole, so that only their results, or aggregations of them, leave the shard.
//
//   clamp_max(rate(x[5m]) * 8, 100) > 1      →  rate(x[5m]), then: * 8, clamp_max, > 1
//
// Only series with one metric name qualify. Others may become equal when they lose their names, which is an error that no shard can see.
import { metricNameLabel } from '../../model/labels.ts'
import type { Call, Expr, VectorSelector } from '../ast.ts'
import { valueType } from '../check.ts'
import { histogramFunctions } from '../functions/quantile.ts'
import { traitsOf } from '../functions/signatures.ts'
import type { Grid } from '../leaf/leaf.ts'
import { isRowFunction, removesName, type RowOperation } from '../leaf/row-operations.ts'
import { scalarOperation } from '../operators.ts'
import { withoutParens } from './time.ts'

/** `base` is a selector, or a function of a range selector. `operations` follow it in this order. */
export type PerSeries = Readonly<{ base: VectorSelector | Call; operations: readonly RowOperation[] }>

export function hasOneName({ matchers }: VectorSelector): boolean {
  return matchers.some(({ name, kind, value }) => name === metricNameLabel && kind === '=' && value !== '')
}

/**
 * Returns null if the expression needs more than one series at a time.
 * @param rejected collects such expressions. The planner tries the operands of one next, and would search a chain once for each operator.
 */
export function perSeries(whole: Expr, grid: Grid, rejected: Set<Expr>): PerSeries | null {
  const expr = withoutParens(whole)
  const found = rejected.has(expr) ? null : find(expr, grid, rejected)
  if (found === null) rejected.add(expr)
  return found
}

function find(expr: Expr, grid: Grid, rejected: Set<Expr>): PerSeries | null {
  const followed = (inner: Expr, operationOf: (found: PerSeries) => RowOperation | null): PerSeries | null => {
    const found = perSeries(inner, grid, rejected)
    const operation = found && operationOf(found)
    return operation && { base: found!.base, operations: [...found!.operations, operation] }
  }
  switch (expr.kind) {
    case 'selector':
      // With `@`, the planner evaluates a selector once for all steps
      return hasOneName(expr) && expr.at === null ? { base: expr, operations: [] } : null
    case 'unary':
      return expr.op === '+' ? perSeries(expr.expr, grid, rejected) : followed(expr.expr, () => ({ kind: 'negate' }))
    case 'binary': {
      const { op, returnBool, left, right, span } = expr
      const isSwapped = valueType(right) !== 'scalar'
      if (isSwapped && valueType(left) !== 'scalar') return null
      return followed(isSwapped ? right : left, () => {
        const scalar = knownScalar(isSwapped ? left : right, grid)
        return scalar && { kind: 'operator', op, returnBool, scalar, isSwapped, span }
      })
    }
    case 'call': {
      const { func, args } = expr
      const range = args.map(withoutParens).find(({ kind }) => kind === 'matrix')
      if (range?.kind === 'matrix')
        return func !== 'absent_over_time' && find(range.selector, grid, rejected) !== null ? { base: expr, operations: [] } : null
      if (!isRowFunction(func) || args.length === 0) return null
      return followed(args[0]!, (found) => {
        // These functions remove the name but keep type and unit, which a leaf cannot do
        if (histogramFunctions.has(func) && !isWithoutName(found)) return null
        const params = args.slice(1).map((arg) => knownScalar(arg, grid))
        return params.every((param) => param !== null) ? { kind: 'function', func, params } : null
      })
    }
    default:
      return null
  }
}

function isWithoutName({ base, operations }: PerSeries): boolean {
  return (base.kind === 'call' && traitsOf(base.func).keepsName !== true) || operations.some(removesName)
}

/** Known scalars are computed before the query has reserved memory, and are copied to each shard. Only subqueries have more steps. */
const knownStepsMax = 1 << 18

/** The value at each step of a scalar that depends on no samples; null for other scalars. */
function knownScalar(whole: Expr, grid: Grid): Float64Array | null {
  if (grid.steps > knownStepsMax) return null
  const expr = withoutParens(whole)
  switch (expr.kind) {
    case 'number':
      return new Float64Array(grid.steps).fill(expr.value)
    case 'call':
      return expr.func === 'time' ? new Float64Array(grid.steps).map((_, k) => (grid.startMs + k * grid.stepMs) / 1000) : null
    case 'unary':
      return knownScalar(expr.expr, grid)?.map((value) => (expr.op === '-' ? -value : value)) ?? null
    case 'binary': {
      const left = knownScalar(expr.left, grid)
      const right = left && knownScalar(expr.right, grid)
      if (right === null) return null
      const operate = scalarOperation(expr.op)
      return left!.map((value, k) => operate(value, right[k]!))
    }
    default:
      return null
  }
}
