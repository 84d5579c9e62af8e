import { receiverFailingMetricName } from '../../../protocols/http/deliveries.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isStandardHeartbeat } from '../../core/model/alerts/heartbeat.ts'
import type { Expr, PromqlFeatures, VectorSelector } from '../../promql/ast.ts'
import { parseExpr, printProblem } from '../../promql/parse/parse.ts'
import { printExpr } from '../../promql/print.ts'
import { nodesOf } from '../../promql/walk.ts'

/** A rule's expression: its syntax tree, and the text that is sent as a query and shown to users. */
export type Expression = Readonly<{ expr: Expr; text: string }>

/** Throws PromhiveError PROMQL_PARSE; rules from a checked configuration never do. */
export function readExpression(text: string, features: PromqlFeatures): Expression {
  const { expr, problems } = parseExpr(text, features)
  if (expr === null) {
    const [problem] = problems
    const reason = problem === undefined ? 'no expression' : printProblem(text, problem)
    throw new PromhiveError('PROMQL_PARSE', `cannot parse rule expression: ${reason}`, { text })
  }
  return { expr, text: printExpr(expr, features.printsUnquotedNames) }
}

/**
 * Whether an alerting rule with this expression is a heartbeat, which always fires to show that alerting works. Such an
 * expression reads no series, like `vector(1)`. It may be followed by `unless` and the metric of failing receivers.
 */
export function isHeartbeat(expr: Expr): boolean {
  if (expr.kind !== 'binary' || expr.op !== 'unless') return selectorsOf(expr).length === 0
  return isHeartbeat(expr.left) && selectorsOf(expr.right).every(({ name }) => name === receiverFailingMetricName)
}

/**
 * Whether an alert is a heartbeat for an outside service: it has a standard name, or a similar one and always fires.
 * @param alwaysFires is called only for a similar name, because it may have to parse the expression.
 */
export function isOutsideHeartbeat(name: string, alwaysFires: () => boolean): boolean {
  return isStandardHeartbeat(name) || (/watchdog|dead_?man|heartbeat/i.test(name) && alwaysFires())
}

/** All selectors below a node, in the order of the text. */
export function selectorsOf(expr: Expr): VectorSelector[] {
  return nodesOf(expr).filter((node) => node.kind === 'selector')
}
