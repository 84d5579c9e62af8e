// Parses and plans the queries of a storage worker. Dashboards and rules repeat their queries, so syntax trees are
// cached, and for rules also plans.
import { PromhiveError } from '../../core/base/errors.ts'
import { threadCaches } from '../../core/base/memory/thread-caches.ts'
import type { Expr } from '../../promql/ast.ts'
import { withExternalLabels } from '../../promql/external-labels.ts'
import { parseExpr, printProblem } from '../../promql/parse/parse.ts'
import { movedPlan } from '../../promql/plan/move.ts'
import type { Plan } from '../../promql/plan/node.ts'
import { plan } from '../../promql/plan/plan.ts'
import type { QueryRequest } from '../shards/shared/query-protocol.ts'
import { changesPlan } from './changes-query.ts'

/** By the parser's two feature flags, followed by the query. */
const trees = new Map<string, Expr>()
/** By query. A plan is valid for requests with the same `options`. */
const rulePlans = new Map<string, Readonly<{ options: string; plan: Plan }>>()
/** The estimated memory of a cached entry, for each character of its query. */
const bytesPerCharacter = { tree: 30, plan: 40 }

/**
 * @param poll is called regularly, and throws to abort the planning.
 * @param slices the number of ranges of time into which the query is divided, to need less memory.
 */
export function planOf(request: QueryRequest, poll: () => void, slices = 1): Plan {
  const { ranking, ...withoutRanking } = request
  // A request with `ranking` asks "what changed". Its plan joins those of several selectors
  if (ranking !== undefined) return changesPlan(ranking, (query) => planOf({ ...withoutRanking, query }, poll))

  const { query, promql, external, scope, lookbackMs } = request
  // Rules request the form `vector`. Their cached plan only has to be moved to the new evaluation time
  const isRule = request.form === 'vector'
  const options = isRule ? JSON.stringify([promql, external, scope, lookbackMs]) : null
  const cached = isRule ? rulePlans.get(query) : undefined
  if (cached !== undefined && cached.options === options) return movedPlan(cached.plan, request.startMs)

  const treeKey = `${Number(promql.experimentalFunctions)}${Number(promql.binopFillModifiers)}${query}`
  const expr = trees.get(treeKey) ?? parseQuery(request)
  const labelledExpr =
    external === undefined ? expr : withExternalLabels(expr, external.labels, new Set(external.hidden))
  const newPlan = plan(labelledExpr, {
    startMs: request.startMs,
    endMs: request.endMs,
    stepMs: request.stepMs,
    lookbackMs,
    defaultSubqueryStepMs: request.defaultSubqueryStepMs,
    features: promql,
    scope,
    slices,
    poll,
  })

  // Cache the plan if it can be reused, and otherwise the syntax tree. `keep` adds to the map within a memory limit
  const isNewRule = options !== null && cached === undefined
  if (isNewRule && newPlan.isMovable) {
    const planBytes = query.length * bytesPerCharacter.plan + options.length
    threadCaches.compiled.keep(rulePlans, query, { options, plan: newPlan }, planBytes)
  } else if (!trees.has(treeKey)) {
    threadCaches.compiled.keep(trees, treeKey, expr, query.length * bytesPerCharacter.tree)
  }
  return newPlan
}

function parseQuery({ query, promql }: QueryRequest): Expr {
  const { expr, problems } = parseExpr(query, promql)
  if (expr === null || problems.length > 0) throw new PromhiveError('PROMQL_PARSE', printProblem(query, problems[0]!))
  return expr
}
