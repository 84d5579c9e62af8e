// Divides an expression into the parts from which it is calculated, so that people can see which part is empty or
// large.
import type { QueryPart, QueryParts } from '../../../protocols/http/query-parts.ts'
import type { Expr } from '../../promql/ast.ts'
import { valueType } from '../../promql/check.ts'
import { limitedText, printAggregateHead, printExpr, printOperator, printSubquerySuffix } from '../../promql/print.ts'

export function queryParts(expr: Expr): QueryParts {
  return { whole: toPart(expr, limitedText()), comparison: splitComparison(expr) }
}

/** @param countText returns its argument, and enforces a limit on the total size of the texts. */
function toPart(expr: Expr, countText: (text: string) => string): QueryPart {
  const makePart = (name: string, operands: readonly Expr[]): QueryPart => ({
    text: countText(printExpr(expr)),
    name,
    type: valueType(expr),
    parts: operands.filter((operand) => !isLiteral(operand)).map((operand) => toPart(operand, countText)),
  })
  switch (expr.kind) {
    case 'number':
    case 'string':
    case 'selector':
    case 'matrix':
      return makePart(printExpr(expr), [])
    case 'paren':
      return toPart(expr.expr, countText)
    case 'unary':
      return makePart(expr.op, [expr.expr])
    case 'subquery':
      return makePart(printSubquerySuffix(expr), [expr.expr])
    case 'call':
      return makePart(expr.func, expr.args)
    case 'aggregate':
      return makePart(
        withConstant(printAggregateHead(expr).trim(), expr.param),
        expr.param === null ? [expr.expr] : [expr.param, expr.expr],
      )
    case 'binary':
      return makePart(withConstant(printOperator(expr), expr.right), [expr.left, expr.right])
  }
}

/** Appends an operand to the name if it is a number or a string. Such constants are not shown as parts of their own. */
const withConstant = (name: string, operand: Expr | null): string =>
  operand !== null && isLiteral(operand) ? `${name} ${printExpr(operand)}` : name

const isLiteral = ({ kind }: Expr): boolean => kind === 'number' || kind === 'string'

/** For each comparison, the one that means the same if its sides are swapped. */
const mirroredOperators: Readonly<Record<string, string>> = {
  '>': '<',
  '<': '>',
  '>=': '<=',
  '<=': '>=',
  '==': '==',
  '!=': '!=',
}

/** Splits `x > 5` or `5 < x` into expression, operator and threshold. Null for any other form. */
function splitComparison(expr: Expr): QueryParts['comparison'] {
  if (expr.kind === 'paren') return splitComparison(expr.expr)
  if (expr.kind !== 'binary') return null
  const isFilteringComparison = expr.op in mirroredOperators && !expr.returnBool
  if (!isFilteringComparison) return null

  const left = constantValue(expr.left)
  const right = constantValue(expr.right)
  if (right !== null && left === null) return { text: printExpr(expr.left), operator: expr.op, threshold: right }
  if (left !== null && right === null)
    return { text: printExpr(expr.right), operator: mirroredOperators[expr.op]!, threshold: left }
  return null
}

/** The value of a constant expression; null if it needs samples. */
function constantValue(expr: Expr): number | null {
  if (expr.kind === 'number') return expr.value
  if (expr.kind === 'paren') return constantValue(expr.expr)
  if (expr.kind === 'unary') {
    const value = constantValue(expr.expr)
    if (value === null) return null
    return expr.op === '-' ? -value : value
  }
  if (expr.kind !== 'binary') return null

  const left = constantValue(expr.left)
  const right = constantValue(expr.right)
  if (left === null || right === null) return null
  // For thresholds such as 5 * 1024 ^ 3
  const calculated: Readonly<Record<string, number>> = {
    '+': left + right,
    '-': left - right,
    '*': left * right,
    '/': left / right,
    '^': left ** right,
  }
  return calculated[expr.op] ?? null
}
