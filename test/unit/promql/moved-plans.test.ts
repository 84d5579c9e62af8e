// A plan that is moved to another time must equal the plan that the planner makes for that time.
import { globSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { seededRng } from '../../../src/core/base/rng.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { movedPlan } from '../../../src/promql/plan/move.ts'
import { plan } from '../../../src/promql/plan/plan.ts'
import { dataStartMs, randomQuery } from '../../support/promql/cases.ts'
import { root } from '../../support/server.ts'

const planAt = (query, startMs) =>
  plan(parseExpr(query, allFeatures).expr, {
    startMs,
    endMs: startMs,
    stepMs: 0,
    lookbackMs: 300_000,
    defaultSubqueryStepMs: 60_000,
    features: allFeatures,
  })

/** Returns the share of the queries whose plans can be moved. */
function expectEqualPlans(queries): number {
  const movable = queries.map((query) => [query, planAt(query, dataStartMs)]).filter(([, first]) => first.isMovable)
  for (const [query, first] of movable)
    expect(movedPlan(first, dataStartMs + 31_007), query).toEqual(planAt(query, dataStartMs + 31_007))
  return movable.length / queries.length
}

it('the rules of the chart', () => {
  const groups = globSync(`${root}/charts/promhive/rules/*.yaml`).flatMap(
    (path) => parse(readFileSync(path, 'utf8')).groups,
  )
  expect(expectEqualPlans(groups.flatMap(({ rules }) => rules.map(({ expr }) => expr)))).toBeGreaterThan(0.9)
})

it('random queries', () => {
  const rng = seededRng(1)
  expect(expectEqualPlans(Array.from({ length: 500 }, () => randomQuery(rng)))).toBeGreaterThan(0.3)
})

it('queries that use the time', () => {
  const queries = [
    'time() - x',
    'clamp_min(x, -time())',
    'x @ 5',
    'x @ end()',
    'x > start()',
    'max_over_time(x[5m:1m])',
    'info(x @ 5)',
  ]
  expect(expectEqualPlans(queries)).toBe(0)
  expect(
    expectEqualPlans([
      'hour()',
      'time() - sum(x)',
      'timestamp(x offset 1m)',
      'info(x)',
      'predict_linear(x[5m], time())',
    ]),
  ).toBe(1)
})
