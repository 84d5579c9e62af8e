// Checks whether a dashboard's expression is PromQL, and not another language such as MetricsQL. The values of its
// variables are unknown, so each variable is replaced by a value that fits its position.
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { parseExpr } from '../../../promql/parse/parse.ts'

/** Grafana's three ways to write a variable: `${name}`, `[[name]]` and `$name`. */
const variable = /\$\{[^}]*\}|\[\[[\w:]+\]\]|\$\w+/g
/** Stands for a variable, until a value is chosen for it. The patterns in this file have this character too. */
const placeholder = '§'
/** The values to try where the position of a variable does not tell its kind: a metric, a number, a function. */
const candidates = ['x', '1', 'sum']

const stringLiteral = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g
/** `[5m]` or `offset §`. */
const rangeOrOffset = /\[[^\]]*\]|\boffset\s+-?§\w*/gi
const matcherList = /\{[^{}]*\}/g
/** `{…}`, or a clause such as `by (…)`. */
const labelList = /\{[^{}]*\}|\b(?:by|without|on|ignoring|group_\w+)\s*\([^()]*\)/gi

/** Returns null if the expression is PromQL for some likely values of its variables. */
export function expressionProblem(expr: string, features: PromqlFeatures): string | null {
  // First fill the placeholders whose position tells their kind
  const partlyFilled = expr
    .replace(variable, placeholder)
    .replace(stringLiteral, (text) => text.replaceAll(placeholder, '1'))
    .replace(rangeOrOffset, fillDurations)
    .replace(matcherList, fillWholeMatchers)
    .replace(labelList, (text) => text.replaceAll(placeholder, 'x'))

  // All remaining placeholders get the same candidate
  const firstProblems = candidates.map((candidate) => {
    const { problems } = parseExpr(partlyFilled.replaceAll(placeholder, candidate), features)
    return problems[0]
  })
  const someCandidateParses = firstProblems.includes(undefined)
  return someCandidateParses ? null : firstProblems[0]!.message
}

/** A variable is a whole duration, or only its number if a unit follows, as in `${minutes}m`. */
function fillDurations(text: string): string {
  const withoutUnit = /§(?![a-z])/g
  return text.replace(withoutUnit, '5m').replaceAll(placeholder, '5')
}

/** A variable that stands alone between braces or commas is a whole matcher. */
function fillWholeMatchers(text: string): string {
  const standingAlone = /(?<separator>[{,]\s*)§(?=\s*[,}])/g
  return text.replace(standingAlone, '$<separator>x="x"')
}
