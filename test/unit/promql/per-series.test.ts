// Operators and functions give the same results in a leaf as in the coordinator, and only these results leave the
// shard.
import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { Budget, matrixSeries, plan, runLeaf, runQuery, vectorSamplesOf } from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { PerSeriesFinder } from '../../../src/promql/plan/per-series.ts'
import { parseSeriesDescription } from '../../../src/promql/promqltest/series-description.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'

const storage = new MemoryStorage()
for (const line of [
  'x{job="a",i="1"} 0+7x9 stale 3 -4.5 NaN Inf 0 -0 1e300',
  'x{job="b",i="2"} 100-9x16',
  'x{job="a",i="3"} _x8 1+1x8',
  'h{job="a",i="1"} {{count:3 sum:4 buckets:[1 2]}}+{{count:2 sum:3 buckets:[1 1]}}x16',
  'h{job="b",i="2"} 1 2 3 4 {{schema:1 count:5 sum:-2 buckets:[4 1]}}+{{schema:1 count:1 sum:1 buckets:[1]}}x6 8 9',
]) {
  const { labels, values } = parseSeriesDescription(line).value
  for (const [i, { omitted, value, histogram }] of values.entries())
    if (!omitted) storage.append(labels, i * 60_000, value, histogram)
}

const budget = () => new Budget({ samplesMax: 1e6 })
const range = { startMs: 0, endMs: 1_080_000, stepMs: 90_000, lookbackMs: 300_000, defaultSubqueryStepMs: 60_000 }
const planOf = (text: string, options = {}) => plan(parseExpr(text, allFeatures).expr, { ...range, ...options })

/** Runs `work` with a planner that finds no operations for its leaves, and so leaves them all to the coordinator. */
function withPlainLeaves(work) {
  const finder = vi.spyOn(PerSeriesFinder.prototype, 'of').mockReturnValue(null)
  try {
    return work()
  } finally {
    finder.mockRestore()
  }
}

function outcome(text: string, options) {
  try {
    const { value, annotations, stats } = runQuery(planOf(text, options), storage, budget())
    const series = value.kind === 'vector' ? vectorSamplesOf(value) : matrixSeries(value)
    const { warnings, infos } = annotations.print(text, 100)
    return { series, notes: [...warnings, ...infos].sort(), samples: stats.totalQueryableSamples }
  } catch (thrown) {
    return { series: [], error: thrown.message }
  }
}

it('gives the same series, annotations and statistics as the coordinator', () => {
  const rng = seededRng(1)
  const pick = (...list: string[]) => list[rng.below(list.length)]
  const scalar = () => pick('0', '2', '-3', '8', '0.5', 'NaN', 'Inf', '(time() / 20)', '(2 * -4)', 'scalar(x{i="2"})')
  const operator = () => pick('+', '-', '*', '*', '/', '%', '^', '>', '<', '!=', '>= bool', '== bool', '</', 'atan2')
  const steps = [
    (of) => `(${of} ${operator()} ${scalar()})`,
    (of) => `(${scalar()} ${operator()} ${of})`,
    (of) => `(-${of})`,
    (of) =>
      `${pick('abs', 'ln', 'sgn', 'round', 'minute', 'histogram_count', 'histogram_avg', 'histogram_stddev')}(${of})`,
    (of) => `${pick('clamp_min', 'clamp_max', 'round')}(${of}, ${scalar()})`,
    (of) => `clamp(${of}, ${scalar()}, ${scalar()})`,
  ]
  let pushedWithResult = 0
  for (let i = 0; i < (process.env['LONG'] === '1' ? 50_000 : 600); i++) {
    const name = pick('x', 'x', 'h', '{job="a"}')
    let text = pick(
      name,
      `${name} offset 1m`,
      `${name} @ 300`,
      `rate(${name}[5m])`,
      `last_over_time(${name}[2m])`,
      `quantile_over_time(scalar(x{i="3"}) / 9, ${name}[3m])`,
    )
    for (let left = 1 + rng.below(3); left > 0; left--) text = steps[rng.below(steps.length)](text)
    text = pick(
      '$',
      '$',
      'sum($)',
      'avg by (job) ($)',
      'max without (i) ($)',
      'count by (__name__) ($)',
      'topk(1, $)',
      'histogram_sum(sum($))',
      'sum_over_time($[4m:1m])',
      'x + $',
    ).replace('$', text)
    const timeMs = rng.below(18) * 60_000
    const options = {
      features: { delayedNameRemoval: rng.chance(0.3) },
      ...(rng.chance(0.3) && { startMs: timeMs, endMs: timeMs, stepMs: 0 }),
    }
    const wanted = withPlainLeaves(() => outcome(text, options))
    expect(outcome(text, options), `${text} ${JSON.stringify(options)}`).toEqual(wanted)
    if (wanted.series.length > 0 && planOf(text, options).leaves.some(({ leaf }) => leaf.operations?.length > 0))
      pushedWithResult++
  }
  expect(pushedWithResult).toBeGreaterThan(150)
})

it.each([
  'count by (__name__) ($)',
  'count by (__name__, job) ($)',
  'count without (__name__, i) ($)',
  'topk(1, count by (__name__) ($))',
  'abs(count by (__name__) ($))',
])('%s of a selector gives the same as in the coordinator', (text) => {
  for (const delayedNameRemoval of [false, true]) {
    for (const times of [{}, { startMs: 600_000, endMs: 600_000, stepMs: 0 }]) {
      const options = { ...times, features: { delayedNameRemoval } }
      const wanted = outcome(text.replace('$', '{i=~".+"} unless none'), options)
      expect(outcome(text.replace('$', '{i=~".+"}'), options)).toEqual(wanted)
    }
  }
})

it.each([
  ['count by (__name__) ({i=~".+"})', 0],
  ['count by (__name__) (rate(x[5m]))', 3],
  ['sum(rate(x[5m]) * 8)', 0],
  ['sum by (job) (clamp_min(time() - x, 0) > 5)', 0],
  ['sum(histogram_count(rate(h[5m])))', 0],
  ['x == 100', 1],
])('%s returns %i series from the shard', (text, rows) => {
  const { leaves } = planOf(text)
  expect(leaves.map(({ leaf }) => runLeaf(leaf, storage, budget()).vector?.length ?? 0)).toEqual([rows])
})

it('leaves operations to the coordinator in the plan that these tests compare with', () => {
  const { leaves } = withPlainLeaves(() => planOf('sum(x * 8)'))
  expect(leaves.map(({ leaf }) => leaf.operations)).toEqual([[]])
})
