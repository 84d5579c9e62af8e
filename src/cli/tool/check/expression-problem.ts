// Checks whether a dashboard's expression is PromQL, and not another language such as MetricsQL. The values of its
// variables are unknown, so each variable is replaced by a value that fits its position.
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { parseExpr } from '../../../promql/parse/parse.ts'

/** Grafana's three ways to write a variable: `${name}`, `[[name]]` and `$name`. */
const variable = /\$\{[^}]*\}|\[\[[\w:]+\]\]|\$\w+/g
const strings = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g
/** A placeholder for a variable, until a value is chosen for it. */
const mark = '§'
/** The values to try where the position of a variable does not tell its kind: a metric, a number, a function. */
const candidates = ['x', '1', 'sum']

/** Returns null if the expression is PromQL for some likely values of its variables. */
export function expressionProblem(expr: string, features: PromqlFeatures): string | null {
  // Marks the variables, and replaces the marks whose position tells their kind, beginning with those in strings
  const marked = expr
    .replace(variable, mark)
    .replace(strings, (text) => text.replaceAll(mark, '1'))
    // Durations, whose unit may follow the variable
    .replace(/\[[^\]]*\]|\boffset\s+-?§\w*/gi, (text) => text.replace(/§(?![a-z])/g, '5m').replaceAll(mark, '5'))
    // Whole matchers, then names of labels
    .replace(/\{[^{}]*\}/g, (text) => text.replace(/([{,]\s*)§(?=\s*[,}])/g, '$1x="x"'))
    .replace(/\{[^{}]*\}|\b(?:by|without|on|ignoring|group_\w+)\s*\([^()]*\)/gi, (text) => text.replaceAll(mark, 'x'))

  // All remaining marks get the same candidate. A problem of undefined means that this candidate parses
  const problems = candidates.map((value) => parseExpr(marked.replaceAll(mark, value), features).problems[0])
  return problems.includes(undefined) ? null : problems[0]!.message
}
