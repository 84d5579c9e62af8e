// Decides which results of an expression are reliable while some samples cannot be read.
// Each series is either complete or missing as a whole. With missing series, sums are too small, and `absent` reports
// series that exist.
import type { Aggregate, Binary, Expr } from '../../promql/ast.ts'
import { nodesOf } from '../../promql/walk.ts'

/**
 * How an element of a partial result relates to the result with all samples:
 * - `exact`: it would be there, with the same value.
 * - `atLeast`: it would be there, with this value or a larger one.
 * - `atMost`: it would be there, with this value or a smaller one.
 * - `unsure`: it might be missing, or have any value.
 */
type Certainty = 'exact' | 'atLeast' | 'atMost' | 'unsure'

/** Functions that detect missing series, or combine several series. */
const unsureFunctions = new Set([
  'absent', 'absent_over_time', 'scalar', 'histogram_quantile', 'histogram_quantiles', 'histogram_fraction', 'info',
]) // prettier-ignore

/** Whether each alert in the current result would also be there with all samples. */
export function isSureWhereSeen(expr: Expr): boolean {
  if (expr.kind === 'paren') return isSureWhereSeen(expr.expr)
  // If an element of the left side is missing, `or` returns the matching one of the right side. Both are the same alert
  // only if all labels are compared.
  if (expr.kind === 'binary' && expr.op === 'or' && comparesAllLabels(expr))
    return isSureWhereSeen(expr.left) && isSureWhereSeen(expr.right)
  return certaintyOf(expr) !== 'unsure'
}

/** Functions whose result does not come from the series of one instance. */
const crossInstanceFunctions = new Set(['absent', 'absent_over_time', 'scalar', 'vector', 'info'])

/** Whether each alert depends only on series of its own `instance`, and so is sure if other instances are missing. */
export function staysWithinInstances(expr: Expr): boolean {
  return nodesOf(expr).every((node) => {
    if (node.kind === 'call') return !crossInstanceFunctions.has(node.func)
    if (node.kind === 'aggregate') return node.grouping.includes('instance') !== node.without
    if (node.kind !== 'binary' || node.matching === null) return true
    return node.matching.labels.includes('instance') === node.matching.on
  })
}

/** Whether the operation has no `on`, and ignores no labels. */
const comparesAllLabels = ({ matching }: Binary): boolean => matching?.on === false && matching.labels.length === 0

const isExact = (expr: Expr): boolean => certaintyOf(expr) === 'exact'

function certaintyOf(expr: Expr): Certainty {
  switch (expr.kind) {
    case 'number':
    case 'string':
    case 'selector':
    case 'matrix':
      return 'exact'
    case 'paren':
      return certaintyOf(expr.expr)
    case 'unary':
      return expr.op === '+' ? certaintyOf(expr.expr) : negated(certaintyOf(expr.expr))
    case 'subquery':
      return isExact(expr.expr) ? 'exact' : 'unsure'
    case 'call':
      return !unsureFunctions.has(expr.func) && expr.args.every(isExact) ? 'exact' : 'unsure'
    case 'aggregate':
      return aggregateCertainty(expr)
    case 'binary':
      return binaryCertainty(expr)
  }
}

function negated(certainty: Certainty): Certainty {
  if (certainty === 'atLeast') return 'atMost'
  return certainty === 'atMost' ? 'atLeast' : certainty
}

/** More series make a maximum or a count larger, and a minimum smaller. */
function aggregateCertainty({ op, expr }: Aggregate): Certainty {
  const certainty = certaintyOf(expr)
  if (certainty === 'unsure') return 'unsure'
  if (op === 'group') return 'exact'
  if (op === 'count' || (op === 'max' && certainty !== 'atMost')) return 'atLeast'
  return op === 'min' && certainty !== 'atLeast' ? 'atMost' : 'unsure'
}

function binaryCertainty({ op, left, right, returnBool, matching }: Binary): Certainty {
  const leftSide = certaintyOf(left)
  const rightSide = certaintyOf(right)
  if (leftSide === 'unsure' || rightSide === 'unsure' || op === 'or' || op === 'unless') return 'unsure'
  // A fill value would take the place of a missing series
  if (matching !== null && (matching.fillLeft !== null || matching.fillRight !== null)) return 'unsure'
  if (op === 'and') return leftSide
  if (leftSide === 'exact' && rightSide === 'exact') return 'exact'
  if (!staysTrue(op, leftSide, rightSide)) return 'unsure'
  // With `bool`, a 0 may become 1
  if (returnBool) return 'atLeast'
  // The result is taken to be as inexact as the side that is not exact
  return leftSide === 'exact' ? rightSide : leftSide
}

/** Whether `op` is a comparison that stays true with all samples, because these can only move its sides apart. */
function staysTrue(op: Binary['op'], left: Certainty, right: Certainty): boolean {
  if (op === '>' || op === '>=') return left !== 'atMost' && right !== 'atLeast'
  if (op === '<' || op === '<=') return left !== 'atLeast' && right !== 'atMost'
  return false
}
