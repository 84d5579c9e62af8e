// Parses and plans the queries of a storage worker. Dashboards and rules repeat their queries, so syntax trees are
// cached, and for rules also plans.
import { PromhiveError } from '../base/errors.ts'
import { threadCaches } from '../base/memory/thread-caches.ts'
import type { Expr } from '../promql/ast.ts'
import { withExternalLabels } from '../promql/external-labels.ts'
import { parseExpr, printProblem } from '../promql/parse/parse.ts'
import { movedPlan } from '../promql/plan/move.ts'
import type { Plan } from '../promql/plan/node.ts'
import { plan } from '../promql/plan/plan.ts'
import type { QueryRequest } from '../storage/shared/query-protocol.ts'

const trees = new Map<string, Expr>()
/** By query. A plan is valid for requests with the same `options`. */
const rulePlans = new Map<string, Readonly<{ options: string; plan: Plan }>>()
const bytesPerCharacter = { tree: 30, plan: 40 }

/** @param poll throws to end the planning. @param slices see `PlanOptions`. */
export function planOf(request: QueryRequest, poll: () => void, slices = 1): Plan {
  const { query, promql, external, scope, lookbackMs, plainLeaves } = request
  const options = request.form === 'vector' ? JSON.stringify([promql, external, scope, lookbackMs, plainLeaves]) : null
  const known = options === null ? undefined : rulePlans.get(query)
  if (known !== undefined && known.options === options) return movedPlan(known.plan, request.startMs)
  const key = `${Number(promql.experimentalFunctions)}${Number(promql.binopFillModifiers)}${query}`
  const expr = trees.get(key) ?? parsed(request)
  const made = plan(
    external === undefined ? expr : withExternalLabels(expr, external.labels, new Set(external.hidden)),
    {
      startMs: request.startMs,
      endMs: request.endMs,
      stepMs: request.stepMs,
      lookbackMs,
      defaultSubqueryStepMs: request.defaultSubqueryStepMs,
      plainLeaves: plainLeaves === true,
      features: promql,
      scope,
      slices,
      poll,
    },
  )
  if (options !== null && known === undefined && made.isMovable)
    threadCaches.compiled.keep(
      rulePlans,
      query,
      { options, plan: made },
      query.length * bytesPerCharacter.plan + options.length,
    )
  else if (!trees.has(key)) threadCaches.compiled.keep(trees, key, expr, query.length * bytesPerCharacter.tree)
  return made
}

function parsed({ query, promql }: QueryRequest): Expr {
  const { expr, problems } = parseExpr(query, promql)
  if (expr === null || problems.length > 0) throw new PromhiveError('PROMQL_PARSE', printProblem(query, problems[0]!))
  return expr
}
