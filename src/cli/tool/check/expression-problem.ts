// Checks an expression of a dashboard without the values of its variables, to find other languages such as MetricsQL.
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { parseExpr } from '../../../promql/parse/parse.ts'

const variable = /\$\{[^}]*\}|\[\[[\w:]+\]\]|\$\w+/g
const strings = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g
/** Stands for a variable while its place is examined. */
const mark = '§'
/** What a variable may be where its place does not tell: a metric, a number or a function. */
const candidates = ['x', '1', 'sum']

/** Returns null if the expression is PromQL for some likely values of its variables. */
export function expressionProblem(expr: string, features: PromqlFeatures): string | null {
  const marked = expr
    .replace(variable, mark)
    .replace(strings, (text) => text.replaceAll(mark, '1'))
    // Durations, whose unit may follow the variable
    .replace(/\[[^\]]*\]|\boffset\s+-?§\w*/gi, (text) => text.replace(/§(?![a-z])/g, '5m').replaceAll(mark, '5'))
    // Whole matchers, then names of labels
    .replace(/\{[^{}]*\}/g, (text) => text.replace(/([{,]\s*)§(?=\s*[,}])/g, '$1x="x"'))
    .replace(/\{[^{}]*\}|\b(?:by|without|on|ignoring|group_\w+)\s*\([^()]*\)/gi, (text) => text.replaceAll(mark, 'x'))

  const problems = candidates.map((value) => parseExpr(marked.replaceAll(mark, value), features).problems[0])
  return problems.includes(undefined) ? null : problems[0]!.message
}
