// Formats an expression over several lines. What does not fit into a line is divided, and its parts are indented by two
// spaces.

import { utf8Length } from '../core/base/bytes.ts'
import type { Expr } from './ast.ts'
import { leftOperand, limitedText, printAggregateHead, printExpr, printOperator, printSubquerySuffix } from './print.ts'
import { childrenOf, nodesOf } from './walk.ts'

/** Longest line that is not divided, in UTF-8 bytes. */
const lineBytesMax = 100

/**
 * @throws PromhiveError QUERY_LIMIT if the text would be too large.
 * @see prometheus/promql/parser/prettier.go, prettier_rules.md
 * @param unquoted prints names with dots or non-ASCII letters without quotes.
 */
export function prettyExpr(root: Expr, unquoted = false): string {
  const tooLong = new Set<Expr>()
  const fits = (expr: Expr): boolean => {
    if (childrenOf(expr).some((child) => tooLong.has(child))) return false
    return utf8Length(printExpr(expr, unquoted)) <= lineBytesMax
  }
  // Children come first, so that a long part is not printed again for each node above it
  for (const expr of nodesOf(root).reverse()) if (!fits(expr)) tooLong.add(expr)

  // Passes texts through, and throws once the indentation of all lines together is too long.
  const checkTotalLength = limitedText()

  /** @param level the depth of indentation; 0 if the parent has not begun a new line. */
  function prettyAt(expr: Expr, level: number): string {
    const indent = checkTotalLength('  '.repeat(level))
    switch (expr.kind) {
      case 'number':
      case 'string':
      case 'selector':
      case 'matrix':
        return indent + printExpr(expr, unquoted)
      case 'unary':
        // `trim` removes the operand's own indentation, which would separate it from the sign
        return indent + expr.op + prettyAt(expr.expr, level).trim()
      default:
        break
    }

    // Prometheus does not indent a short subquery
    if (fits(expr)) return (expr.kind === 'subquery' ? '' : indent) + printExpr(expr, unquoted)

    const prettyChild = (child: Expr): string => prettyAt(child, level + 1)
    switch (expr.kind) {
      case 'subquery':
        return prettyAt(expr.expr, level) + printSubquerySuffix(expr)
      case 'binary': {
        const left = prettyChild(leftOperand(expr))
        return `${left}\n${indent}${printOperator(expr, unquoted)}\n${prettyChild(expr.right)}`
      }
      case 'paren':
        return `${indent}(\n${prettyChild(expr.expr)}\n${indent})`
      case 'call':
        return `${indent}${expr.func}(\n${expr.args.map(prettyChild).join(',\n')}\n${indent})`
      case 'aggregate': {
        const param = expr.param === null ? '' : `${prettyChild(expr.param)},\n`
        return `${indent}${printAggregateHead(expr, unquoted)}(\n${param}${prettyChild(expr.expr)}\n${indent})`
      }
    }
  }

  return prettyAt(root, 0)
}
