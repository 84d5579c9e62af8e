import { expect, it } from 'vitest'
import {
  Budget,
  Evaluation,
  matrixSeries,
  plan,
  runLeaf,
  runQuery,
  vectorSamplesOf,
  type BudgetOptions,
  type QueryResult,
} from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import { labelsFromObject, printLabels } from '../../../src/core/model/labels.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import type { SeriesSource } from '../../../src/core/model/samples.ts'
import { parseTestHistogram } from '../../../src/promql/promqltest/series-description.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { encodeQueryValue, runQuerySharded } from '../../support/promql/query-results.ts'
import { ThreadMemory } from '../../../src/core/base/query-memory/account.ts'

const rng = seededRng(11)

/** 24 counters and 12 native histograms in one storage, and the same spread over three. */
function storages(): { one: MemoryStorage; three: MemoryStorage[] } {
  const one = new MemoryStorage()
  const three = [new MemoryStorage(), new MemoryStorage(), new MemoryStorage()]
  for (let n = 0; n < 36; n++) {
    const labels = labelsFromObject({ __name__: n < 24 ? 'c_total' : 'h', job: `j${n % 4}`, n: String(n) })
    let value = 0
    for (let i = 0; i < 60; i++) {
      value = rng.chance(0.03) ? 0 : value + rng.next()
      const { value: h, problem } = parseTestHistogram(
        `{{schema:${n % 3} count:${i * 3} sum:${i} buckets:[${i} ${i} ${i}]}}`,
      )
      if (problem !== null) throw new Error(problem)
      for (const to of [one, three[n % 3]!]) to.append(labels, i * 15_000, value, n < 24 ? null : h.histogram)
    }
  }
  return { one, three }
}
const { one, three } = storages()

const times = { startMs: 300_000, endMs: 840_000, stepMs: 30_000, lookbackMs: 300_000, defaultSubqueryStepMs: 60_000 }
const instant = { ...times, startMs: 840_000, stepMs: 0 }

function planned(query: string, options = times): ReturnType<typeof plan> {
  const { expr, problems } = parseExpr(query, allFeatures)
  if (expr === null) throw new Error(problems[0]!.message)
  return plan(expr, options)
}

function run(query: string, options = times, budget: BudgetOptions = { samplesMax: 1e6 }): QueryResult {
  return runQuery(planned(query, options), one, new Budget(budget))
}

/** Every series with its samples to nine digits, sorted: what two ways of adding may not change. */
function shown(result: QueryResult): string[] {
  return matrixSeries(result.value).map(
    ({ labels, values, times: at, histograms }) =>
      `${printLabels(labels)} ${Array.from(values, (v, i) => `${v.toPrecision(9)}@${at[i]}`).join(' ')} ${histograms.map((h) => `${h.count.toPrecision(9)}/${h.sum.toPrecision(9)}`).join(' ')}`,
  )
}

it.each([
  'sum by (job) (rate(c_total[1m]))',
  'avg(c_total)',
  'avg without (n) (h)',
  'sum(rate(h[2m]))',
  'min by (job) (c_total) + max by (job) (c_total)',
  'topk(3, c_total)',
  'bottomk by (job) (1, rate(c_total[1m]))',
  'stddev(c_total)',
  'quantile(0.7, c_total)',
  'count_values("v", floor(c_total))',
  'c_total / on (job) group_left sum by (job) (c_total)',
  'quantile_over_time(scalar(max(c_total)) / 100, c_total[2m])',
  'max_over_time(sum(rate(c_total[1m]))[5m:30s])',
  'histogram_quantile(0.9, sum(h))',
  'count(c_total) == bool count(c_total @ end())',
])('%s: three shards give what one gives', (query) => {
  expect(shown(runQuerySharded(planned(query), three, new Budget({ samplesMax: 1e6 })))).toEqual(shown(run(query)))
})

it('reads and decodes a selector once, whatever is made of it', () => {
  const shared = planned('sum(rate(c_total[1m])) / count(rate(c_total[1m])) + on () group_right () rate(c_total[1m])')
  expect(shared.leaves).toHaveLength(1)
  expect(shared.leaves[0]!.leaf.aggregates.map((a) => a.op)).toEqual(['sum', 'count'])
  expect(shared.leaves[0]!.leaf.wantsVector).toBe(true)
})

it('runs leaves in stages where a scalar argument needs another leaf', () => {
  const staged = planned('quantile_over_time(scalar(sum(h_total)), c_total[2m])')
  expect(staged.stages).toEqual([[0], [1]])
  const evaluation = new Evaluation(staged, new Budget({ samplesMax: 1e6 }))
  for (const stage of staged.stages)
    for (const leaf of stage)
      evaluation.provide(leaf, [runLeaf(structuredClone(evaluation.leaf(leaf)), one, new Budget({ samplesMax: 1e6 }))])
  expect(matrixSeries(evaluation.result().value)[0]!.values[0]).toBeNaN()
})

const errors: [query: string, options: typeof times, budget: BudgetOptions, code: string, text: string][] = [
  [
    'c_total',
    times,
    { samplesMax: 100 },
    'QUERY_LIMIT',
    'query processing would load too many samples into memory in query execution',
  ],
  [
    'sum(rate(c_total[10m]))',
    times,
    { samplesMax: 10 },
    'QUERY_LIMIT',
    'query processing would load too many samples into memory in query execution',
  ],
  [
    'sum(c_total)', // rows that are only added up count as well
    times,
    { samplesMax: 100 },
    'QUERY_LIMIT',
    'query processing would load too many samples into memory in query execution',
  ],
  [
    'c_total',
    times,
    { samplesMax: 1e6, isCanceled: () => true },
    'QUERY_CANCELED',
    'query was canceled in expression evaluation',
  ],
  [
    'c_total',
    times,
    { samplesMax: 1e6, deadlineMs: 5, nowMs: () => 6 },
    'QUERY_TIMEOUT',
    'query timed out in expression evaluation',
  ],
  [
    'c_total[1m]',
    times,
    { samplesMax: 1e6 },
    'PROMQL_PARSE',
    'invalid expression type "range vector" for range query, must be Scalar or instant Vector',
  ],
  ['rate(c_total[1m-1m])', times, { samplesMax: 1e6 }, 'PROMQL_PARSE', '13:18: duration must be greater than 0'],
  ['c_total * on (job) c_total', times, { samplesMax: 1e6 }, 'PROMQL_EXECUTION', ''],
  [
    'label_replace(c_total, "a", "$1", "b", "(")',
    times,
    { samplesMax: 1e6 },
    'PROMQL_EXECUTION',
    'invalid regular expression in label_replace(): (',
  ],
]
it.each(errors)('%s with %o %o fails: %s', (query, options, budget, code, text) => {
  let thrown: unknown
  try {
    run(query, options, budget)
  } catch (error) {
    thrown = error
  }
  expect(thrown).toBeInstanceOf(PromhiveError)
  expect((thrown as PromhiveError).code).toBe(code)
  if (text !== '') expect((thrown as PromhiveError).message).toBe(text)
})

it('looks at cancellation while it works, not only between series', () => {
  const long = new MemoryStorage()
  for (let i = 0; i < 4_000; i++) long.append(['__name__', 'x'], i * 1_000, Math.random())
  let polls = 0
  const budget = new Budget({ samplesMax: 5e7, isCanceled: () => ++polls > 3 })
  const wide = { ...times, startMs: 0, endMs: 4_000_000, stepMs: 1_000 }
  expect(() => runQuery(planned('stddev_over_time(x[1h])', wide), long, budget)).toThrow('query was canceled')
})

it.each([
  { name: 'updates its sorted window', stepMs: 100_000 },
  { name: 'sorts each window', stepMs: 300_000 },
])('quantile_over_time lets other queries run within a series if it $name', ({ stepMs }) => {
  const long = new MemoryStorage()
  for (let i = 0; i <= 80_000; i++) long.append(['__name__', 'x'], i * 1_000, (i * 7_919) % 3_601)
  const wide = { ...times, startMs: 4_000_000, endMs: 80_000_000, stepMs }

  let pauses = 0
  const pause = () => {
    pauses++
    runQuery(planned('quantile_over_time(0.1, x[1m])', times), long, new Budget({ samplesMax: 5e7 }))
    return false
  }
  // Each window has the numbers from 0 to 3,600 once
  const wrongMedians = planned('quantile_over_time(0.5, x[3601s]) != bool 1800', wide)
  const result = runQuery(wrongMedians, long, new Budget({ samplesMax: 5e7, pause }))

  expect(result.value).toEqual(runQuery(planned('x * 0', wide), long, new Budget({ samplesMax: 5e7 })).value)
  expect(pauses).toBeGreaterThan(10)
})

it.each([
  { name: 'that the function ignores', query: 'stddev_over_time(x[2h])', histogramAt: 0 },
  { name: 'in every window', query: 'changes(x[2h])', histogramAt: 0 },
  { name: 'in the last window only', query: 'sum_over_time(x[2h])', histogramAt: 4_000 },
])('checks the deadline among floats with one histogram $name', ({ query, histogramAt }) => {
  const mixed = new MemoryStorage()
  const { histogram } = parseTestHistogram('{{count:1 sum:1 buckets:[1]}}').value
  for (let i = 0; i <= 4_000; i++) mixed.append(['__name__', 'x'], i * 1_000, i, i === histogramAt ? histogram : null)

  let polls = 0
  const budget = new Budget({ samplesMax: 5e7, deadlineMs: 10, nowMs: () => polls++ })
  const wide = { ...times, startMs: 0, endMs: 4_000_000, stepMs: 1_000 }
  expect(() => runQuery(planned(query, wide), mixed, budget)).toThrow('query timed out')
})

it('looks at cancellation while it makes classic series of native histograms', () => {
  const long = new MemoryStorage()
  const { histogram } = parseTestHistogram('{{schema:-53 custom_values:[1 5] count:6 sum:20 buckets:[1 2 3]}}').value
  for (let i = 0; i < 8_000; i++) long.append(['__name__', 'x'], i * 1_000, 0, histogram)
  const features = {
    delayedNameRemoval: false,
    useStartTimestamps: false,
    typeAndUnitLabels: false,
    nativeAsClassic: true,
  }
  const hour = { ...instant, startMs: 8_000_000, features }
  const pollsOf = (query) => {
    let polls = 0
    runQuery(planned(query, hour), long, new Budget({ samplesMax: 5e7, isCanceled: () => ++polls < 0 }))
    return polls
  }
  expect(pollsOf('count_over_time(x_count[3h])')).toBeGreaterThan(pollsOf('count_over_time(x[3h])'))
})

it('counts the samples beneath a subquery, in each window that contains them', () => {
  const { stats } = run('max_over_time(rate(c_total[1m])[2m:30s])')
  expect(stats.totalQueryableSamplesPerStep).toEqual(new Float64Array(19).fill(24 * 4 * 4))
  expect(run('max_over_time(rate(c_total[1m])[2m:30s] @ 600)').stats.totalQueryableSamples).toBe(24 * 4 * 4 * 19)
})

it('counts samples as the API shows them', () => {
  const { stats } = run('sum(rate(c_total[1m]))')
  expect(stats.totalQueryableSamples).toBe(24 * 19 * 4)
  expect(stats.samplesRead).toBe(24 * (4 + 18 * 2))
  expect(stats.totalQueryableSamplesPerStep[0]).toBe(96)
  expect(run('c_total', instant).stats).toMatchObject({ totalQueryableSamples: 24, samplesRead: 24 })
  expect(run('c_total @ 600').stats).toMatchObject({ totalQueryableSamples: 24 * 19, samplesRead: 24 })
})

it('gives rules their samples one by one', () => {
  const samples = vectorSamplesOf(run('count by (job) (c_total)', instant).value)
  expect(samples.map(({ labels, value, timeMs }) => `${printLabels(labels)} ${value} ${timeMs}`)).toEqual(
    ['j0', 'j1', 'j2', 'j3'].map((job) => `{job="${job}"} 6 840000`),
  )
})

const json: [query: string, options: typeof times, text: string][] = [
  ['1', { ...instant, startMs: 1_435_781_451_781 }, '{"resultType":"scalar","result":[1435781451.781,"1"]}'],
  ['"a<b"', instant, '{"resultType":"string","result":[840,"a\\u003cb"]}'],
  ['vector(1e21)', instant, '{"resultType":"vector","result":[{"metric":{},"value":[840,"1e+21"]}]}'],
  ['vector(0.0000001)', instant, '{"resultType":"vector","result":[{"metric":{},"value":[840,"1e-07"]}]}'],
  ['vector(-0)', instant, '{"resultType":"vector","result":[{"metric":{},"value":[840,"-0"]}]}'],
  [
    'vector(-Inf)',
    { ...instant, startMs: 5 },
    '{"resultType":"vector","result":[{"metric":{},"value":[0.005,"-Inf"]}]}',
  ],
  [
    'label_replace(vector(123456789012), "l", "ä\\"\\n", "", "")',
    instant,
    '{"resultType":"vector","result":[{"metric":{"l":"ä\\"\\n"},"value":[840,"123456789012"]}]}',
  ],
  [
    'c_total{n="0"} * 0 + time()',
    { ...times, endMs: 330_500 },
    '{"resultType":"matrix","result":[{"metric":{"job":"j0","n":"0"},"values":[[300,"300"],[330,"330"]]}]}',
  ],
  [
    'h{n="24"}[16s]',
    { ...instant, startMs: 30_000 },
    '{"resultType":"matrix","result":[{"metric":{"__name__":"h","job":"j0","n":"24"},"histograms":[[15,{"count":"3","sum":"1","buckets":[[0,"0.5","1","1"],[0,"1","2","1"],[0,"2","4","1"]]}],[30,{"count":"6","sum":"2","buckets":[[0,"0.5","1","2"],[0,"1","2","2"],[0,"2","4","2"]]}]]}]}',
  ],
  ['c_total{n="none"}', times, '{"resultType":"matrix","result":[]}'],
]
it.each(json)('%s as JSON', (query, options, text) => {
  expect(new TextDecoder().decode(encodeQueryValue(run(query, options).value))).toBe(text)
})

it('gives the same values as columns, with gaps and what is no number', () => {
  const range = { ...times, startMs: 0, endMs: 300_000 }
  let series = 0
  for (const query of [
    'c_total{n=~"[12]"} - 7',
    'c_total{n="1"} / 3e9 * 1e-3',
    '-c_total{n="1"} * 1e22',
    'c_total{n="1"} > 100',
    '(c_total{n="1"} > 100) / 0',
    'c_total{n="1"} * NaN',
    'h{n="24"}',
  ]) {
    const { value } = run(query, range)
    const read = (asColumns) => JSON.parse(new TextDecoder().decode(encodeQueryValue(value, asColumns)))
    const rows = read(false)
    const columns = read(true)
    expect(columns.resultType).toBe('columns')
    const again = columns.result.map(({ column, ...rest }) => ({
      ...rest,
      ...(column && {
        values: column.flatMap((one, i) =>
          one === null
            ? []
            : [
                [
                  (range.startMs + i * range.stepMs) / 1000,
                  typeof one === 'number' ? one : Number(one.replace('Inf', 'Infinity')),
                ],
              ],
        ),
      }),
    }))
    const numbers = rows.result.map(({ values, ...rest }) => ({
      ...rest,
      ...(values && { values: values.map(([time, text]) => [time, Number(text.replace('Inf', 'Infinity'))]) }),
    }))
    expect(again).toEqual(numbers)
    series += numbers.length
  }
  expect(series).toBeGreaterThan(5)
})

it('classic selectors find native histograms with custom buckets', () => {
  const storage = new MemoryStorage()
  const at = (minute, labels, text) => {
    const { histogram } = text === null ? { histogram: null } : parseTestHistogram(text).value
    storage.append(
      labelsFromObject({ __name__: 'wait', job: 'a', ...labels }),
      minute * 60_000,
      histogram?.sum ?? 7,
      histogram,
    )
  }
  at(1, {}, '{{schema:-53 custom_values:[1 5] count:6 sum:20 buckets:[1 2 3]}}')
  at(2, {}, '{{schema:-53 custom_values:[1 5] count:8 sum:30 buckets:[2 2 4]}}')
  at(3, {}, '{{schema:-53 custom_values:[2] count:4 sum:9 buckets:[1 3]}}')
  at(3, { job: 'exponential' }, '{{schema:0 count:4 sum:9 buckets:[1 3]}}')
  at(3, { __name__: 'wait_count', job: 'b' }, null)
  const ask = (query, nativeAsClassic = true) => {
    const features = { delayedNameRemoval: false, useStartTimestamps: false, typeAndUnitLabels: false, nativeAsClassic }
    const options = { ...times, startMs: 60_000, endMs: 180_000, stepMs: 60_000, lookbackMs: 50_000, features }
    return matrixSeries(runQuery(planned(query, options), storage, new Budget({ samplesMax: 1e6 })).value)
      .map(({ labels, values }) => `${printLabels(labels)} ${values.join(' ')}`)
      .sort()
  }
  expect(ask('wait_bucket')).toEqual([
    '{__name__="wait_bucket", job="a", le="+Inf"} 6 8 4',
    '{__name__="wait_bucket", job="a", le="1.0"} 1 2',
    '{__name__="wait_bucket", job="a", le="2.0"} 1',
    '{__name__="wait_bucket", job="a", le="5.0"} 3 4',
  ])
  expect(ask('wait_bucket{le="5.0"}')).toEqual(['{__name__="wait_bucket", job="a", le="5.0"} 3 4'])
  expect(ask('wait_count')).toEqual(['{__name__="wait_count", job="a"} 6 8 4', '{__name__="wait_count", job="b"} 7'])
  expect(ask('sum(wait_sum) + sum(wait_count{le="1"} or vector(0))')).toEqual(['{} 20 30 9'])
  expect(ask('increase(wait_bucket{le="1.0"}[90s])')).toHaveLength(1)
  expect(ask('{__name__=~"wait_bucket"}')).toEqual([])
  expect(ask('wait_bucket', false)).toEqual([])
})

const twoSteps = { ...times, startMs: 0, endMs: 60_000, stepMs: 60_000 }
const asClassic = { ...twoSteps, features: { nativeAsClassic: true } }
const customBuckets = (bound: number) =>
  parseTestHistogram(`{{schema:-53 custom_values:[${bound}] count:3 sum:5 buckets:[1 2]}}`).value.histogram
const valuesOf = ({ value }: QueryResult): string[] =>
  matrixSeries(value).map(({ labels, values }) => `${printLabels(labels)} ${values.join(' ')}`)
const valuesFrom = (source: SeriesSource, query: string, options = twoSteps): string[] =>
  valuesOf(runQuery(planned(query, options), source, new Budget({ samplesMax: 1e6 })))

it.each([
  ['a staleness marker', staleNaN, null],
  ['a stale histogram', staleNaN, { ...parseTestHistogram('{{}}').value.histogram, sum: staleNaN }],
  ['a change of bounds', 5, customBuckets(2)],
])('a classic series that is made from a native histogram ends at %s', (_, value, histogram) => {
  const storage = new MemoryStorage()
  storage.append(['__name__', 'wait'], 0, 5, customBuckets(1))
  storage.append(['__name__', 'wait'], 60_000, value, histogram)
  expect(valuesFrom(storage, 'sum(wait_bucket{le="1.0"})', asClassic)).toEqual(['{} 1'])
})

it('classic selectors read the right native histograms if series are added during the query', () => {
  const storage = new MemoryStorage()
  storage.append(['__name__', 'wait', 'job', 'b'], 0, 5, customBuckets(1))
  const growing: SeriesSource = {
    select(query) {
      const set = storage.select(query)
      storage.append(['__name__', 'wait', 'job', 'a'], 120_000, 5, customBuckets(1))
      return set
    },
  }
  expect(valuesFrom(growing, 'sum by (job) (wait_count)', asClassic)).toEqual(['{job="b"} 3 3'])
})

it('classic selectors lose no series if only the native histograms have creation times', () => {
  const shards = [2, 1].map((n): SeriesSource => {
    const storage = new MemoryStorage()
    storage.append(['__name__', 'wait_count', 'pod', `old-${n}`], 0, 3)
    storage.append(['__name__', 'wait', 'pod', `new-${n}`], 0, 5, customBuckets(1))
    return {
      select: (query) => ({
        ...storage.select(query),
        createdUs: () => (query.matchers.some(({ value }) => value === 'wait') ? n : null),
      }),
    }
  })
  expect(mergedValues(shards, 'wait_count', asClassic)).toHaveLength(4)
})

function mergedValues(shards: readonly SeriesSource[], query: string, options = twoSteps): string[] {
  const budget = new Budget({ samplesMax: 1e6 })
  const evaluation = new Evaluation(planned(query, options), budget)
  const results = shards.map((shard) => runLeaf(evaluation.leaf(0), shard, budget))
  evaluation.provide(0, results)
  return valuesOf(evaluation.result())
}

it.each(['min(x)', 'max(x)'])('%s ignores a shard that has only NaN', (query) => {
  const shards = [NaN, 4, NaN].map((value, n) => {
    const storage = new MemoryStorage()
    storage.append(['__name__', 'x', 'n', String(n)], 0, value)
    return storage
  })
  expect(mergedValues(shards, query)).toEqual(['{} 4 4'])
})

it('topk returns one series for a metric whose type has changed', () => {
  const storage = new MemoryStorage()
  storage.append(['__name__', 'x'], 0, 1)
  storage.append(['__name__', 'x', '__type__', 'gauge'], 60_000, 2)
  const options = { ...twoSteps, lookbackMs: 30_000, features: { typeAndUnitLabels: true } }
  expect(valuesFrom(storage, 'topk(3, x * 2)', options)).toEqual(['{} 2 4'])
})

it.each([
  ['1d', 1],
  ['30d', 0],
])('a subquery of %s in steps of a second sends %i scalars with its leaf', (range, count) => {
  expect(planned(`max_over_time((x > 0)[${range}:1s])`, instant).leaves[0]!.leaf.operations!.length).toBe(count)
})

it('shares no leaf between calls or operators that differ in a scalar', () => {
  expect(planned('quantile_over_time(0.9, x[5m]) - quantile_over_time(0.5, x[5m])').leaves).toHaveLength(2)
  expect(planned('x / 0 or x / -0 or x / 300 or x / time() or x / 300').leaves).toHaveLength(4)
})

it.each([256, 257])('quantile_over_time follows a window that moves by %i samples', (stride) => {
  const storage = new MemoryStorage()
  const values = Array.from({ length: 2_000 }, (_, i) => Math.sin(i))
  values.forEach((value, i) => storage.append(['__name__', 'x'], i, value))
  const medians = [0, stride, 2 * stride].map((from) => values.slice(from, from + 1_001).sort((a, b) => a - b)[500])
  const options = { ...times, startMs: 1_000, endMs: 1_000 + 2 * stride, stepMs: stride }
  expect(valuesFrom(storage, 'quantile_over_time(0.5, x[1001ms])', options)).toEqual([`{} ${medians.join(' ')}`])
})

it('classic selectors read from no set after the next selection', () => {
  const storage = new MemoryStorage()
  for (let n = 0; n < 150; n++) {
    storage.append(['__name__', 'wait_count', 'pod', `old-${n}`], 0, 3)
    storage.append(['__name__', 'wait', 'pod', `new-${n}`], 0, 5, customBuckets(1))
  }
  let selections = 0
  const strict: SeriesSource = {
    select(query) {
      const set = storage.select(query)
      const own = ++selections
      return { ...set, read: (index, into) => (own === selections ? set.read(index, into) : into.clear()) }
    },
  }
  expect(valuesFrom(strict, 'wait_count[1m]', { ...asClassic, stepMs: 0 })).toHaveLength(300)
})

it.each(['missing', 'rate(missing[1m])', '(missing + time())'])(
  'the steps of a subquery need memory even without series: %s',
  (inner) => {
    const runWithin1MiB = (range) => {
      let free = 1 << 20
      const pool = { charge: (_, bytes) => (free -= bytes) >= 0, discharge: (_, bytes) => (free += bytes) }
      return run(`max_over_time(${inner}[${range}:1ms])`, instant, {
        samplesMax: 1e6,
        memory: new ThreadMemory(pool).open(1),
      })
    }
    expect(() => runWithin1MiB('1s')).not.toThrow()
    expect(() => runWithin1MiB('50s')).toThrow('not enough memory')
  },
)
