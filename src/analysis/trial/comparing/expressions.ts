// Lets the engines of Promhive (`ours`) and Prometheus (`theirs`) evaluate an expression on the samples of Prometheus,
// and compares the results. A difference is reported as such only if arriving samples, rounding and known changes
// between versions of Prometheus do not explain it. This is a part of a trial, which runs Promhive beside a Prometheus.
// The verdict `version` means that such a change explains the difference, and `unknown` that the results prove nothing.
import { isDifference, trialPath, type Outcome } from '../../../../protocols/http/trial.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { callsHoltWinters } from '../../../config/version-changes/applicable.ts'
import { describeChange, isBefore } from '../../../config/version-changes/changes.ts'
import type { Expr, PromqlFeatures } from '../../../promql/ast.ts'
import { printExpr } from '../../../promql/print.ts'
import { nodesOf } from '../../../promql/walk.ts'
import { readExpression, selectorsOf } from '../../../alerting/rules/expression.ts'
import { hasCode } from '../source/samples.ts'
import { knownChanges, rewritten } from './known-changes.ts'
import { firstDifference, pointsOf, type Points } from './results.ts'

/** `stepMs` is 0 for an instant query. */
export type QueryRange = Readonly<{ startMs: number; endMs: number; stepMs: number }>
/** Returns the `data` of the query API. */
export type Evaluator = (query: string, range: QueryRange) => Promise<unknown>
/** `version` is that of Prometheus. */
export type Engines = Readonly<{ ours: Evaluator; theirs: Evaluator; version: string; features: PromqlFeatures }>

export const notCompared = (detail: string): Outcome => ({ verdict: 'unknown', detail })

const noData = notCompared('Neither finds any data.')
const filterOperators = ['==', '!=', '>', '<', '>=', '<=', 'and', 'or', 'unless']
const failedOutcome = (thrown: unknown): Outcome => notCompared(`The query failed: ${messageOf(thrown)}`)

/**
 * Compares the results of a query in both engines. Two empty results prove nothing, so for a quiet alert such as
 * `errors > 5` the operands are compared instead. Never rejects.
 */
export async function compareExpression(query: string, range: QueryRange, engines: Engines): Promise<Outcome> {
  const resultOutcome = await compare(query, range, engines).catch(failedOutcome)
  if (resultOutcome !== null) return resultOutcome

  // Any operand can show a difference. Only the first can show equality, because the others may be mere filters.
  let firstOperandOutcome: Outcome | null = null
  for (const operand of filteredOperands(readExpression(query, engines.features).expr)) {
    const outcome = await compareExpression(printExpr(operand), range, engines)
    if (isDifference(outcome)) return outcome
    firstOperandOutcome ??= outcome
  }
  if (firstOperandOutcome === null) return noData
  if (firstOperandOutcome.verdict !== 'equal') return firstOperandOutcome
  return { ...firstOperandOutcome, detail: 'Neither has a result, and the values that it filters are equal.' }
}

/** Like `compareExpression`, but two empty results count as not compared. */
export async function compareResults(query: string, range: QueryRange, engines: Engines): Promise<Outcome> {
  return (await compare(query, range, engines).catch(failedOutcome)) ?? noData
}

/** Null if both results are empty. */
async function compare(query: string, range: QueryRange, engines: Engines): Promise<Outcome | null> {
  // Promhive's engine runs first. If it refuses a query as too large for a trial, Prometheus is spared that query.
  let ours: Points
  try {
    ours = pointsOf(await engines.ours(query, range))
  } catch (thrown) {
    if (!hasCode(thrown, 'PROMQL_PARSE', 'PROMQL_EXECUTION')) throw thrown
    // Throws if Prometheus fails too, which is no difference
    await engines.theirs(query, range)
    const links = resultLinks(query, range.endMs)
    // Prometheus 3 has renamed the function `holt_winters`
    return callsHoltWinters(query)
      ? { verdict: 'version', ...describeChange('holtWinters'), links }
      : { verdict: 'different', detail: `Only Promhive fails: ${messageOf(thrown)}`, links }
  }

  const theirs = pointsOf(await engines.theirs(query, range))
  const { expr } = readExpression(query, engines.features)
  const difference = firstDifference(ours, theirs)
  if (difference === null) return ours.size === 0 ? null : { verdict: 'equal', detail: '', series: ours.size }

  // If a second evaluation differs from the first, the samples have changed
  const oursAgain = pointsOf(await engines.ours(query, range))
  if (firstDifference(ours, oursAgain) !== null) return notCompared('Its samples were still arriving.')

  const rounding = await explainByRounding(expr, range, engines).catch(() => null)
  const explanation = rounding ?? (await explainByKnownChange(expr, range, engines))
  const detail = explanation === null ? difference.text : `${explanation.detail} ${difference.text}`
  return {
    verdict: explanation?.verdict ?? 'different',
    detail,
    ...(explanation?.remedy !== undefined && { remedy: explanation.remedy }),
    series: Math.max(ours.size, theirs.size),
    links: resultLinks(query, difference.timeMs),
  }
}

/** For a comparison or set operation such as `errors > 5`, the operands that read series. */
function filteredOperands(expr: Expr): Expr[] {
  if (expr.kind === 'paren') return filteredOperands(expr.expr)
  if (expr.kind !== 'binary' || !filterOperators.includes(expr.op)) return []
  return [expr.left, expr.right].filter((side) => selectorsOf(side).length > 0)
}

/**
 * Returns an outcome if rounding can explain a difference, and otherwise null. A subtraction of similar values, as in
 * `x - avg_over_time(x[1h])`, turns their last digits into the first ones of the result. So this looks for operands
 * that are almost, but not exactly, equal in both engines.
 */
async function explainByRounding(expr: Expr, range: QueryRange, engines: Engines): Promise<Outcome | null> {
  const subtractions = (root: Expr) =>
    nodesOf(root).flatMap((node) => (node.kind === 'binary' && node.op === '-' ? [node] : []))
  // Only the innermost operands, which contain no subtraction themselves
  const operands = subtractions(expr).flatMap(({ left, right }) =>
    [left, right].filter((side) => subtractions(side).length === 0),
  )

  // By default, `firstDifference` ignores the last digits
  const isExactlyEqual = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b)
  let isRounded = false
  for (const query of new Set(operands.map((operand) => printExpr(operand)))) {
    const ours = pointsOf(await engines.ours(query, range))
    const theirs = pointsOf(await engines.theirs(query, range))
    if (firstDifference(ours, theirs) !== null) return null
    isRounded ||= firstDifference(ours, theirs, isExactlyEqual) !== null
  }
  return isRounded ? notCompared('It subtracts values that differ only by rounding, which can magnify that.') : null
}

/**
 * Rewrites the expression to avoid one known change after another, and returns the change after which the engines
 * agree; null if they never do. The rewrites add up, because several changes may affect one expression. Some also move
 * the steps of the query, by `shiftMs`.
 */
async function explainByKnownChange(
  original: Expr,
  { startMs, endMs, stepMs }: QueryRange,
  engines: Engines,
): Promise<Outcome | null> {
  let expr = original
  let shiftMs = 0
  const laterChanges = knownChanges.filter(({ since }) => isBefore(engines.version, ...since))
  for (const change of laterChanges) {
    const textBefore = printExpr(expr)
    expr = rewritten(expr, change.avoid)
    if (printExpr(expr) === textBefore && change.shiftMs === undefined) continue

    shiftMs += change.shiftMs ?? 0
    const range = { startMs: startMs + shiftMs, endMs: endMs + shiftMs, stepMs }
    if (await agreeOnValues(expr, range, engines).catch(() => false)) return change
  }
  return null
}

/** Whether both engines return the same series and values. For empty results, the filtered operand decides. */
async function agreeOnValues(expr: Expr, range: QueryRange, engines: Engines): Promise<boolean> {
  const query = printExpr(expr)
  const ours = pointsOf(await engines.ours(query, range))
  const theirs = pointsOf(await engines.theirs(query, range))
  if (firstDifference(ours, theirs) !== null) return false
  if (ours.size > 0) return true

  const [operand] = filteredOperands(expr)
  return operand !== undefined && agreeOnValues(operand, range, engines)
}

/**
 * Links to both results in the API. The query pages would not show them: they round the time, and the trial's page
 * reads the trial's own samples.
 */
function resultLinks(query: string, timeMs: number): NonNullable<Outcome['links']> {
  const parameters = new URLSearchParams({ query, time: String(timeMs / 1000) }).toString()
  const relativeTrialPath = trialPath.slice(1)
  return { ours: `${relativeTrialPath}/query?${parameters}`, theirs: `api/v1/query?${parameters}` }
}

/** Links to the same graph on both servers. */
export function graphLinks(query: string): NonNullable<Outcome['links']> {
  const parameters = new URLSearchParams({ 'g0.expr': query, 'g0.tab': '0' }).toString()
  return { ours: `query?${parameters}`, theirs: `graph?${parameters}` }
}
