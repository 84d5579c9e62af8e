// A query that is evaluated in slices of time gives the same response as in one piece.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import { Budget, Evaluation, leavesSteps, plan, runLeaf, runQuery, withoutSteps } from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { stoppingIfSparse, surveyedSliceCount } from '../../../src/promql/plan/slicing.ts'
import { load } from '../../../src/promql/promqltest/runner.ts'
import { parseScript } from '../../../src/promql/promqltest/script.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import { dataStartMs, randomQuery, randomSeries } from '../../support/promql/cases.ts'
import { encodeQueryValue } from '../../support/promql/query-results.ts'
import { numbersDifference, numbersOf } from '../../support/query-responses.ts'

const budget = () => new Budget({ samplesMax: Infinity })
const planned = (query, options) =>
  plan(parseExpr(query, allFeatures).expr, { lookbackMs: 300_000, defaultSubqueryStepMs: 10_000, ...options })
const textOf = (value, asColumns = false) => Buffer.from(encodeQueryValue(value, asColumns)).toString()

function loaded(lines) {
  const storage = new MemoryStorage()
  load(parseScript(['load 1m', ...lines].join('\n  ')).commands[0], storage)
  return storage
}

const pods = loaded([
  'x{pod="a"} 1+1x30',
  'x{pod="b"} _x25 5+3x40 stale _x30 1+1x9',
  'x{pod="c"} _x10 {{sum:1 count:1}}+{{sum:2 count:1}}x40 7+1x60',
])

it.each([
  ['x', 60_000],
  ['time() - x', 60_000],
  ['x and topk(1, x @ 1800)', 60_000],
  ['absent(x{pod="a"})', 60_000],
  ['rate(x[10m:])', 60_000],
  ['last_over_time(x[10m:] offset 20m)', 60_000],
  ['quantile_over_time(time() / 10000, max_over_time(x[20m:])[1h:])', 60_000],
  ['scalar(count(count_over_time(x[1h:])))', 60_000],
  ['count_over_time(x[2h:])', 0],
  ['x[2h:]', 0],
])('%s', (query, stepMs) => {
  const [whole, sliced] = [1, 4].map((slices) => {
    const made = planned(query, { startMs: stepMs === 0 ? 7_620_000 : 0, endMs: 7_620_000, stepMs, slices })
    const { value, annotations, stats } = runQuery(made, pods, budget())
    const texts = [textOf(value), textOf(value, true), textOf(withoutSteps(value, [{ startMs: 0, endMs: 2_400_000 }]))]
    return {
      leaves: made.leaves.length,
      response: [texts, annotations.print(query), stats.totalQueryableSamplesPerStep],
    }
  })
  expect(sliced.leaves).toBeGreaterThan(whole.leaves)
  expect(sliced.response).toEqual(whole.response)
})

it.each(Array.from({ length: process.env['LONG'] === '1' ? 100 : 1 }, (_, i) => i + 1))(
  'random queries, seed %i',
  (seed) => {
    const rng = seededRng(seed)
    const storage = new MemoryStorage()
    for (const { labels, samples } of randomSeries(rng))
      for (const { timeMs, value, stale } of samples)
        storage.append(labelsFromObject(labels), timeMs, stale ? staleNaN : value)
    for (let i = 0; i < 50; i++) {
      const query = randomQuery(rng)
      const [whole, sliced] = [1, 3].map((slices) => {
        try {
          const made = planned(query, { startMs: dataStartMs, endMs: dataStartMs + 3_600_000, stepMs: 37_000, slices })
          return numbersOf({ status: 'success', data: JSON.parse(textOf(runQuery(made, storage, budget()).value)) })
        } catch (thrown) {
          return new Map([['error', [thrown.code ?? thrown.message]]])
        }
      })
      expect(numbersDifference(whole, sliced), query).toBeNull()
    }
  },
)

it('series of a subquery that differ only in their names are refused, also if they are in different slices', () => {
  const renamed = loaded(['former 1x9', 'latter _x100 1x9'])
  const run = (query) =>
    runQuery(planned(query, { startMs: 0, endMs: 7_620_000, stepMs: 60_000, slices: 4 }), renamed, budget())
  expect(() => run('max_over_time((former or latter)[5m:])')).toThrow('same labelset')
  expect(run('last_over_time((former or latter)[5m:])').value.series).toHaveLength(2)
})

const many = loaded(
  Array.from({ length: 120 }, (_, i) => [`brief{pod="${i}"} _x${i + 1} 1`, `lasting{pod="${i}"} 1x120`]).flat(),
)

it.each([
  ['brief', 24],
  ['sum by (pod) (brief)', 24],
  ['sum(brief)', undefined],
  ['brief{pod=~"1.*"}', undefined],
  ['brief + rate(lasting[1d])', undefined],
  ['count_over_time({__name__=~"brief|renamed"}[5m])', undefined],
  ['lasting', undefined],
])('the first leaf of %s stops with the sparsity %s', (query, expected) => {
  const { leaves } = stoppingIfSparse(planned(query, { startMs: 0, endMs: 7_199_000, stepMs: 1_000 }))
  const { sparsity } = runLeaf(leaves[0].leaf, many, budget())
  expect(sparsity && Math.floor(sparsity)).toBe(expected)
})

// The short-lived pods come first, and are enough to stop a leaf
const mixed = loaded([
  ...Array.from({ length: 90 }, (_, i) => `memory{pod="a${i}",owner="a${i}"} _x${i + 1} 1`),
  ...Array.from({ length: 90 }, (_, i) => `memory{pod="b${i}",owner="b"} 1x120`),
])
const longPlan = (query) => stoppingIfSparse(planned(query, { startMs: 0, endMs: 7_199_000, stepMs: 1_000 }))

it.each([
  { query: 'memory', source: mixed, slices: null },
  { query: 'sum by (pod) (memory)', source: mixed, slices: null },
  { query: 'sum without (owner) (memory)', source: mixed, slices: null },
  { query: 'sum by (owner) (memory)', source: mixed, slices: 24 },
  { query: 'brief', source: many, slices: 24 },
  { query: 'brief * lasting', source: many, slices: null },
  { query: 'lasting * brief', source: many, slices: null },
  { query: 'brief * lasting{pod=~"1.*"}', source: many, slices: 8 },
  { query: 'brief / scalar(sum(lasting))', source: many, slices: 24 },
])('all series of $query decide on its slices: $slices', ({ query, source, slices }) => {
  const made = longPlan(query)
  const evaluation = new Evaluation(made, budget())
  expect(finishSteps(leavesSteps(made, evaluation, source, budget()))).toBe(slices)
  if (slices === null) expect(evaluation.result().value.order).toHaveLength(source === mixed ? 180 : 119)
})

it.each([
  { name: 'a third of the cells is used', cells: { all: 300, used: 100 }, slices: 6 },
  { name: 'more cells are used', cells: { all: 300, used: 101 }, slices: 1 },
  { name: 'the samples just fit', cells: { all: 300, used: 200 }, samplesMax: 200, slices: 1 },
  { name: 'the samples do not fit', cells: { all: 300, used: 201 }, samplesMax: 200, slices: 20 },
  { name: 'an older node has made no survey', cells: undefined, slices: 20 },
])('there are $slices slices if $name', ({ cells, samplesMax = 300, slices }) => {
  expect(surveyedSliceCount(longPlan('brief'), 20, [{ cells }], new Budget({ samplesMax }))).toBe(slices)
})
