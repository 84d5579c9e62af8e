// Decides from its syntax tree which labels of the selected series an expression's result still has.
import type { AggregateOp, Binary, Expr } from './ast.ts'
import { valueType } from './check.ts'
import { childrenOf, nodesOf } from './walk.ts'

/** They choose among series instead of combining them. */
export const selectingAggregates: ReadonlySet<AggregateOp> = new Set(['topk', 'bottomk', 'limitk', 'limit_ratio'])

/** Their results do not have the labels of a series. */
const unlabelledFunctions = new Set(['absent', 'absent_over_time', 'vector'])

/** Whether an element of the result may have another value of the label than the series that it comes from. */
export function maySetLabel(expr: Expr, name: string): boolean {
  return nodesOf(expr).some((node) => {
    const target = labelSetBy(node)
    return target !== null && (target.kind !== 'string' || target.value === name)
  })
}

/** The argument that names the label to which this node gives a value; null if it sets none. */
function labelSetBy(node: Expr): Expr | null {
  if (node.kind === 'aggregate') return node.op === 'count_values' ? node.param : null
  return node.kind === 'call' && (node.func === 'label_replace' || node.func === 'label_join') ? node.args[1]! : null
}

/** Whether an element of the result lacks the label only if the series that it comes from lacks it too. */
export function keepsLabel(expr: Expr, name: string): boolean {
  if (expr.kind === 'call' && unlabelledFunctions.has(expr.func)) return false
  if (expr.kind === 'binary' && expr.matching !== null) return matchingKeepsLabel(expr, name)
  if (expr.kind === 'aggregate' && !selectingAggregates.has(expr.op) && expr.grouping.includes(name) === expr.without)
    return false
  return childrenOf(expr).every((child) => valueType(child) === 'scalar' || keepsLabel(child, name))
}

function matchingKeepsLabel({ op, left, right, matching }: Binary, name: string): boolean {
  const { cardinality, labels, on, include } = matching!
  if (op === 'or') return keepsLabel(left, name) && keepsLabel(right, name)
  if (cardinality === 'one-to-one' && labels.includes(name) !== on) return false
  return !include.includes(name) && keepsLabel(cardinality === 'one-to-many' ? right : left, name)
}
