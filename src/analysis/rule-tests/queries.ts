// Runs the instant queries of `test rules`. Each rule repeats its query at every step, over a few series. So most of
// the work would be parsing and planning, often for a rule whose metrics the test does not have.
import { selectorsOf } from '../../alerting/rules/expression.ts'
import { needOf, outlastMsOf } from '../../alerting/rules/selectors/needs.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Expr, PromqlFeatures } from '../../promql/ast.ts'
import { Budget, plan, runQuery, type Plan, type QueryValue } from '../../promql/engine.ts'
import { parseExpr, printProblem } from '../../promql/parse/parse.ts'
import { movedPlan } from '../../promql/plan/move.ts'
import type { MemoryStorage } from '../../promql/promqltest/storage.ts'
import { nodesOf } from '../../promql/walk.ts'

export type QueryOptions = Readonly<{ defaultSubqueryStepMs: number; features: PromqlFeatures }>

type LastRun = Readonly<{
  expr: Expr
  planned: Plan
  /** The number of series that the storage had. */
  seriesCount: number
  /** The empty result, if the query cannot have another until the storage gets a new series; otherwise null. */
  lastingValue: QueryValue | null
}>

const lookbackMs = 5 * 60_000
const samplesMax = 50_000_000

export class TestQueries {
  readonly #storage: MemoryStorage
  readonly #options: QueryOptions
  /** By query. */
  readonly #lastRuns = new Map<string, LastRun>()

  constructor(storage: MemoryStorage, options: QueryOptions) {
    this.#storage = storage
    this.#options = options
  }

  run(text: string, timeMs: number, signal: AbortSignal): QueryValue {
    const { seriesCount } = this.#storage
    const last = this.#lastRuns.get(text)
    const hasSameSeries = last?.seriesCount === seriesCount
    if (hasSameSeries && last.lastingValue !== null) return last.lastingValue

    const expr = last?.expr ?? this.#parse(text)
    const planned = last?.planned.isMovable === true ? movedPlan(last.planned, timeMs) : this.#plan(expr, timeMs)
    const { value } = runQuery(planned, this.#storage, new Budget({ samplesMax, isCanceled: () => signal.aborted }))
    if (!hasSameSeries) {
      const lastingValue = value.kind === 'vector' && this.#lacksAllSeries(expr) ? value : null
      this.#lastRuns.set(text, { expr, planned, seriesCount, lastingValue })
    }
    return value
  }

  #parse(text: string): Expr {
    const { expr, problems } = parseExpr(text, this.#options.features)
    if (expr === null) throw new PromhiveError('PROMQL_PARSE', printProblem(text, problems[0]!))
    return expr
  }

  #plan(expr: Expr, timeMs: number): Plan {
    const { defaultSubqueryStepMs, features } = this.#options
    return plan(expr, { startMs: timeMs, endMs: timeMs, stepMs: 0, lookbackMs, defaultSubqueryStepMs, features })
  }

  /**
   * Whether the expression has no result without series, and none of its selectors matches one. That the needed ones
   * match none is not enough, because the rest of the expression may fail.
   */
  #lacksAllSeries(expr: Expr): boolean {
    // `needOf` does not know that `scalar` gives NaN without a series
    const hasScalarCall = nodesOf(expr).some((node) => node.kind === 'call' && node.func === 'scalar')
    if (hasScalarCall || outlastMsOf(needOf(expr)) === Infinity) return false
    return selectorsOf(expr).every(
      ({ matchers }) => this.#storage.select({ matchers, startMs: -Infinity, endMs: Infinity }).length === 0,
    )
  }
}
