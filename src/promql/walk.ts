// Lists the nodes of a syntax tree, without the expressions of its durations.
import type { Expr } from './ast.ts'

/** A node and all nodes below it, in the order of the text. */
export function nodesOf(expr: Expr, found: Expr[] = []): Expr[] {
  found.push(expr)
  for (const child of childrenOf(expr)) nodesOf(child, found)
  return found
}

export function childrenOf(expr: Expr): readonly Expr[] {
  switch (expr.kind) {
    case 'matrix':
      return [expr.selector]
    case 'subquery':
    case 'unary':
    case 'paren':
      return [expr.expr]
    case 'call':
      return expr.args
    case 'aggregate':
      return expr.param === null ? [expr.expr] : [expr.param, expr.expr]
    case 'binary':
      return [expr.left, expr.right]
    case 'selector':
    case 'number':
    case 'string':
      return []
  }
}
