// Fetches the result of a rule's expression at each of its past evaluation times (slots), for a backtest. An instant
// query for each would take minutes for a month, so range queries fetch many at once. A range query fails if any of its
// steps does, and is then divided until the failing steps are known.
import { backtestLimits } from '../../core/base/limits.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { Expr } from '../../promql/ast.ts'
import { traitsOf } from '../../promql/functions/signatures.ts'
import { nodesOf } from '../../promql/walk.ts'
import type { Expression } from '../../alerting/rules/expression.ts'
import type { QueryVector } from '../../alerting/rules/querying.ts'
import { BacktestRefusal } from './allowance.ts'
import { evaluationFailure, instantAt, stepCount, type Grid, type Series, type Source } from './source.ts'

/** The result of one evaluation, or the error message of its query. */
export type SlotResult = Result<QueryVector>

/** Bounds the size of a response, which is parsed without a pause. */
const pointsMax = 100_000
/**
 * The number of steps in the first query. It grows by the factor `growth` after a success, and shrinks after a failure.
 */
const firstSteps = 64
const stepsMax = 4_096
const growth = 4

const emptyVector: QueryVector = { labels: [], values: new Float64Array(0), warnings: [] }

/** Yields a result for each step of the grid, in order, some at a time. */
export async function* slotResults(
  { expr, text }: Expression,
  grid: Grid,
  source: Source,
): AsyncGenerator<readonly SlotResult[]> {
  const { endMs, stepMs } = grid
  const stepsLimit = dependsOnRange(expr) ? 1 : stepsMax
  let nextSteps = firstSteps
  for (let startMs = grid.startMs; startMs <= endMs;) {
    const steps = Math.min(nextSteps, stepsLimit, stepCount({ startMs, endMs, stepMs }))
    const seriesMax = Math.min(backtestLimits.seriesMax, Math.floor(pointsMax / steps))
    const queryGrid = steps === 1 ? instantAt(startMs) : { startMs, endMs: startMs + (steps - 1) * stepMs, stepMs }
    // Ask for one series more than the limit, to see whether it is exceeded
    const { value: found, problem } = await source(text, queryGrid, seriesMax + 1).then(success, (thrown: unknown) =>
      failure(evaluationFailure(thrown)),
    )

    const hasTooManySeries = problem === null && found.length > seriesMax
    if ((problem !== null || hasTooManySeries) && steps > 1) {
      // Try again with fewer steps
      nextSteps = Math.ceil(steps / growth)
      continue
    }
    if (hasTooManySeries)
      throw new BacktestRefusal(
        `a rule with more than ${seriesMax} alerts at once: aggregate or select fewer series in ${shortened(text)}`,
      )

    if (problem === null) {
      yield vectorsByStep(found, startMs, stepMs, steps).map(success)
      // With as many series as this query had, the next one fills at most half of `pointsMax`
      const fittingSteps = Math.floor(pointsMax / 2 / Math.max(1, found.length))
      nextSteps = Math.min(steps * growth, fittingSteps)
    } else {
      yield [failure(problem)]
      // The step after a failed one is queried alone
      nextSteps = 1
    }
    startMs += steps * stepMs
  }
}

const shortened = (text: string): string => (text.length > 100 ? `${text.slice(0, 100)} …` : text)

/** Whether a step of a range query may differ from an instant query at its time: `@ end()`, `step()` and the like. */
function dependsOnRange(expr: Expr): boolean {
  // Searches the syntax tree of a duration, as JSON, for `step()` or `range()`
  const isRelative = (duration: unknown): boolean => /"kind":"(step|range)"/.test(JSON.stringify(duration))
  return nodesOf(expr).some((node) => {
    // `isOfQuery` marks functions whose result follows from the query's start, end and step
    if (node.kind === 'call') return traitsOf(node.func).isOfQuery === true
    if (node.kind === 'matrix') return isRelative(node.range)
    if (node.kind !== 'selector' && node.kind !== 'subquery') return false
    const durations = node.kind === 'selector' ? [node.offset] : [node.offset, node.range, node.step]
    const isAtStartOrEnd = node.at !== null && node.at.kind !== 'time'
    return isAtStartOrEnd || isRelative(durations)
  })
}

/** Turns series over time into a vector for each step. */
export function vectorsByStep(
  series: readonly Series[],
  startMs: number,
  stepMs: number,
  steps: number,
): QueryVector[] {
  // The samples of each step; null for a step without any
  const columns = Array.from({ length: steps }, (): { labels: Labels[]; values: number[] } | null => null)
  for (const { labels, timesMs, values } of series) {
    for (let i = 0; i < timesMs.length; i++) {
      const step = steps === 1 ? 0 : Math.round((timesMs[i]! - startMs) / stepMs)
      columns[step] ??= { labels: [], values: [] }
      const column = columns[step]
      column.labels.push(labels)
      column.values.push(values[i]!)
    }
  }
  return columns.map((column) =>
    column === null ? emptyVector : { labels: column.labels, values: Float64Array.from(column.values), warnings: [] },
  )
}
