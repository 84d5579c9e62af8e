// Divides an expression into the parts from which it is calculated, so that people can see which part is empty or
// large.
import type { QueryPart, QueryParts } from '../../../protocols/http/query-parts.ts'
import type { Expr } from '../../promql/ast.ts'
import { valueType } from '../../promql/check.ts'
import { limitedText, printAggregateHead, printExpr, printOperator, printSubquerySuffix } from '../../promql/print.ts'

export function queryParts(expr: Expr): QueryParts {
  return { whole: partOf(expr, limitedText()), comparison: comparisonOf(expr) }
}

/** @param counted returns its argument, and enforces a limit on the total size of the texts. */
function partOf(expr: Expr, counted: (text: string) => string): QueryPart {
  const part = (name: string, parts: readonly Expr[]): QueryPart => ({
    text: counted(printExpr(expr)),
    name,
    type: valueType(expr),
    parts: parts.filter(({ kind }) => kind !== 'number' && kind !== 'string').map((one) => partOf(one, counted)),
  })
  switch (expr.kind) {
    case 'number':
    case 'string':
    case 'selector':
    case 'matrix':
      return part(printExpr(expr), [])
    case 'paren':
      return partOf(expr.expr, counted)
    case 'unary':
      return part(expr.op, [expr.expr])
    case 'subquery':
      return part(printSubquerySuffix(expr), [expr.expr])
    case 'call':
      return part(expr.func, expr.args)
    case 'aggregate':
      return part(
        withConstants(printAggregateHead(expr).trim(), expr.param),
        expr.param === null ? [expr.expr] : [expr.param, expr.expr],
      )
    case 'binary':
      return part(withConstants(printOperator(expr), expr.right), [expr.left, expr.right])
  }
}

/** Appends an operand to the name if it is a number or a string. Such constants are not shown as parts of their own. */
const withConstants = (name: string, beside: Expr | null): string =>
  beside?.kind === 'number' || beside?.kind === 'string' ? `${name} ${printExpr(beside)}` : name

const mirrored: Readonly<Record<string, string>> = {
  '>': '<',
  '<': '>',
  '>=': '<=',
  '<=': '>=',
  '==': '==',
  '!=': '!=',
}

/** Splits `x > 5` or `5 < x` into expression, operator and threshold. Null for any other form. */
function comparisonOf(expr: Expr): QueryParts['comparison'] {
  if (expr.kind === 'paren') return comparisonOf(expr.expr)
  if (expr.kind !== 'binary' || expr.returnBool || !(expr.op in mirrored)) return null
  const left = numberOf(expr.left)
  const right = numberOf(expr.right)
  if (right !== null && left === null) return { text: printExpr(expr.left), operator: expr.op, threshold: right }
  if (left !== null && right === null)
    return { text: printExpr(expr.right), operator: mirrored[expr.op]!, threshold: left }
  return null
}

/** The value of a constant expression; null if it needs samples. */
function numberOf(expr: Expr): number | null {
  if (expr.kind === 'number') return expr.value
  if (expr.kind === 'paren') return numberOf(expr.expr)
  if (expr.kind === 'unary') {
    const value = numberOf(expr.expr)
    return value === null ? null : expr.op === '-' ? -value : value
  }
  if (expr.kind !== 'binary') return null
  const left = numberOf(expr.left)
  const right = numberOf(expr.right)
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
