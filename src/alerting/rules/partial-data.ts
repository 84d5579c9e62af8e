// Decides which results of an expression are reliable while some samples cannot be read.
// Each series is either complete or missing as a whole. With missing series, sums are too small, and `absent` reports
// series that exist.
import type { Aggregate, Binary, Expr } from '../../promql/ast.ts'

/**
 * How an element of a partial result relates to the result with all samples:
 * - `exact`: it would be there, with the same value.
 * - `atLeast`: it would be there, with this value or a larger one.
 * - `atMost`: it would be there, with this value or a smaller one.
 * - `unsure`: it might be missing, or have any value.
 */
type Known = 'exact' | 'atLeast' | 'atMost' | 'unsure'

/** Functions that detect missing series, or combine several series. */
const unsureFunctions = new Set([
  'absent', 'absent_over_time', 'scalar', 'histogram_quantile', 'histogram_quantiles', 'histogram_fraction', 'info',
]) // prettier-ignore

/** Whether each alert in the current result would also be there with all samples. */
export function isSureWhereSeen(expr: Expr): boolean {
  if (expr.kind === 'paren') return isSureWhereSeen(expr.expr)
  // if an element of the left side is missing, `or` returns the matching one of the right side;
  // both have the same labels only if all labels are compared
  if (expr.kind === 'binary' && expr.op === 'or' && expr.matching?.on === false && expr.matching.labels.length === 0)
    return isSureWhereSeen(expr.left) && isSureWhereSeen(expr.right)
  return knownOf(expr) !== 'unsure'
}

function knownOf(expr: Expr): Known {
  switch (expr.kind) {
    case 'number':
    case 'string':
    case 'selector':
    case 'matrix':
      return 'exact'
    case 'paren':
      return knownOf(expr.expr)
    case 'unary':
      return expr.op === '+' ? knownOf(expr.expr) : negated(knownOf(expr.expr))
    case 'subquery':
      return knownOf(expr.expr) === 'exact' ? 'exact' : 'unsure'
    case 'call':
      return !unsureFunctions.has(expr.func) && expr.args.every((arg) => knownOf(arg) === 'exact') ? 'exact' : 'unsure'
    case 'aggregate':
      return ofAggregate(expr)
    case 'binary':
      return ofBinary(expr)
  }
}

function negated(known: Known): Known {
  return known === 'atLeast' ? 'atMost' : known === 'atMost' ? 'atLeast' : known
}

/** More series make a maximum or a count larger, and a minimum smaller. */
function ofAggregate({ op, expr }: Aggregate): Known {
  const known = knownOf(expr)
  if (known === 'unsure') return 'unsure'
  if (op === 'group') return 'exact'
  if (op === 'count' || (op === 'max' && known !== 'atMost')) return 'atLeast'
  return op === 'min' && known !== 'atLeast' ? 'atMost' : 'unsure'
}

function ofBinary({ op, left, right, returnBool, matching }: Binary): Known {
  const one = knownOf(left)
  const other = knownOf(right)
  if (one === 'unsure' || other === 'unsure' || op === 'or' || op === 'unless') return 'unsure'
  // A fill value would take the place of a missing series
  if (matching !== null && (matching.fillLeft !== null || matching.fillRight !== null)) return 'unsure'
  if (op === 'and') return one
  if (one === 'exact' && other === 'exact') return 'exact'
  // A comparison stays true with all samples only if they can move its sides only further apart
  const isMore = one !== 'atMost' && other !== 'atLeast'
  const isLess = one !== 'atLeast' && other !== 'atMost'
  const holds = op === '>' || op === '>=' ? isMore : (op === '<' || op === '<=') && isLess
  if (!holds) return 'unsure'
  // With `bool`, a 0 may become 1. Without it, the result is taken to be as inexact as the side that is not exact.
  return returnBool ? 'atLeast' : one === 'exact' ? other : one
}
