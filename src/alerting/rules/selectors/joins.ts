// Finds the joins (binary operations on two vectors) that must match some series for an expression to have a result,
// and builds the queries that test them. Two matching series are a "pair".
//
// A filter such as `a > 5` has series only now and then, so a lack of pairs means nothing. Filters around an operand
// are therefore removed, and a join with a filter further inside is not checked.
import type { Binary, Expr } from '../../../promql/ast.ts'
import { valueType } from '../../../promql/check.ts'
import { selectingAggregates } from '../../../promql/kept-labels.ts'
import { printExpr, printOperator } from '../../../promql/print.ts'
import { childrenOf, nodesOf } from '../../../promql/walk.ts'
import { exactName, usuallyEmpty } from './needs.ts'

export type Join = Readonly<{
  /** The join as shown to users, possibly shortened. */
  text: string
  /** Has a result if the join has a pair. */
  pairsQuery: string
  /** For each side, a query for the distinct label sets by which its series are matched. */
  keysQueries: Readonly<{ left: string; right: string }>
}>

const textLengthMax = 200
const comparisons = new Set(['==', '!=', '>', '<', '>=', '<='])
/** The position in the text that generated nodes get. They are only printed, so it does not matter. */
const span = { from: 0, to: 0 }

export function neededJoins(expr: Expr): Join[] {
  if (expr.kind === 'call' && isAbsence(expr)) return []
  if (expr.kind !== 'binary' || expr.matching === null) return childrenOf(expr).flatMap(neededJoins)

  // `or` and operations with `fill` have a result even without a pair
  if (expr.op === 'or' || expr.matching.fillLeft !== null || expr.matching.fillRight !== null) return []
  if (expr.op === 'unless') return neededJoins(expr.left)

  const left = unfiltered(expr.left)
  const right = unfiltered(expr.right)
  const innerJoins = [...neededJoins(expr.left), ...neededJoins(expr.right)]
  // With `on()`, any two series match, so there is nothing to check
  const hasLabels = !expr.matching.on || expr.matching.labels.length > 0
  if (!hasLabels) return innerJoins
  const hasUnsteadySide = nodesOf(left).some(comesAndGoes) || nodesOf(right).some(comesAndGoes)
  return hasUnsteadySide ? innerJoins : [...innerJoins, buildJoin(expr, left, right)]
}

const isAbsence = ({ func }: Extract<Expr, { kind: 'call' }>): boolean =>
  func === 'absent' || func === 'absent_over_time'

function isFilter({ op, returnBool }: Binary): boolean {
  return op === 'and' || op === 'unless' || (comparisons.has(op) && !returnBool)
}

/** Whether a node may have series only now and then, although nothing is broken. */
function comesAndGoes(expr: Expr): boolean {
  if (expr.kind === 'selector') return usuallyEmpty.has(exactName(expr.matchers))
  if (expr.kind === 'aggregate') return selectingAggregates.has(expr.op) || expr.op === 'count_values'
  return (expr.kind === 'call' && isAbsence(expr)) || (expr.kind === 'binary' && isFilter(expr))
}

/** Removes the outer filters that leave the labels as they are. */
function unfiltered(expr: Expr): Expr {
  if (expr.kind === 'paren') return unfiltered(expr.expr)
  if (expr.kind !== 'binary' || !isFilter(expr)) return expr
  // A comparison of two vectors may change the labels
  const comparesVectors = comparisons.has(expr.op) && expr.matching !== null
  if (comparesVectors) return expr
  return unfiltered(valueType(expr.left) === 'scalar' ? expr.right : expr.left)
}

function buildJoin(join: Binary, left: Expr, right: Expr): Join {
  const { on, labels } = join.matching!
  // `on (…)` becomes `group by (…)`, and `ignoring (…)` becomes `group without (…)`
  const keysQuery = (expr: Expr): string =>
    printExpr({ kind: 'aggregate', span, op: 'group', param: null, expr, grouping: labels, without: !on })
  // `and` with the same matching finds the pairs, and cannot fail because of duplicates
  const pairs: Binary = {
    ...join,
    op: 'and',
    returnBool: false,
    left: { kind: 'paren', span, expr: left },
    right: { kind: 'paren', span, expr: right },
    matching: { ...join.matching!, cardinality: 'many-to-many', include: [] },
  }
  const text = `${printExpr(left)} ${printOperator(join)} ${printExpr(right)}`
  return {
    text: text.length > textLengthMax ? `${text.slice(0, textLengthMax).toWellFormed()}…` : text,
    pairsQuery: printExpr({
      kind: 'aggregate',
      span,
      op: 'count',
      param: null,
      expr: pairs,
      grouping: [],
      without: false,
    }),
    keysQueries: { left: keysQuery(left), right: keysQuery(right) },
  }
}
