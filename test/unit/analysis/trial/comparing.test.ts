import { describe, expect, it } from 'vitest'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { promqlFeatures } from '../../../../src/promql/features.ts'
import { AlertComparison } from '../../../../src/analysis/trial/comparing/alerts.ts'
import { CostComparison } from '../../../../src/analysis/trial/comparing/cost.ts'
import { compareExpression } from '../../../../src/analysis/trial/comparing/expressions.ts'
import { compareRule } from '../../../../src/analysis/trial/comparing/rules.ts'
import { firstDifference, pointsOf } from '../../../../src/analysis/trial/comparing/results.ts'
import { seriesCountMetric, TargetComparison } from '../../../../src/analysis/trial/comparing/targets.ts'

const vector = (value, metric = {}) => ({
  resultType: 'vector',
  result: value === null ? [] : [{ metric, value: [1, value] }],
})

it.each([
  { name: 'rounding is no difference', ours: '0.30000000000000004', theirs: '0.3', isEqual: true },
  { name: 'nearly zero equals zero', ours: '1.1e-16', theirs: '0', isEqual: true },
  { name: 'NaN equals NaN', ours: 'NaN', theirs: 'NaN', isEqual: true },
  { name: 'NaN differs from zero', ours: 'NaN', theirs: '0', isEqual: false },
  { name: 'infinities differ by sign', ours: '+Inf', theirs: '-Inf', isEqual: false },
  { name: 'infinity differs from a number', ours: '+Inf', theirs: '1e308', isEqual: false },
  { name: 'large integers must be equal', ours: '100000000001', theirs: '100000000000', isEqual: false },
  { name: 'small numbers are compared relatively', ours: '0.000001', theirs: '0.00000100001', isEqual: false },
  { name: 'an extra series differs', ours: '0', theirs: null, isEqual: false },
  { name: 'a missing series differs', ours: null, theirs: '0', isEqual: false },
  {
    name: 'histograms may be rounded',
    ours: { sum: '1', buckets: [[0, '1', '2', '3']] },
    theirs: { sum: '1.0000000000000002', buckets: [[0, '1', '2', '3']] },
    isEqual: true,
  },
  {
    name: 'missing buckets differ',
    ours: { sum: '1' },
    theirs: { sum: '1', buckets: [[0, '1', '2', '3']] },
    isEqual: false,
  },
])('$name', ({ ours, theirs, isEqual }) => {
  expect(firstDifference(pointsOf(vector(ours)), pointsOf(vector(theirs))) === null).toBe(isEqual)
})

const failing = (code) => () => {
  throw new PromhiveError(code, 'no')
}
const unfiltered = (value) => (query) => (query === 'a' ? value : null)
const subtraction = (b, result) => (query) => ({ a: '1798758496', b })[query] ?? result
it.each([
  [
    'magnified rounding',
    'a - b',
    '3.1.0',
    subtraction('1798758476.0000002', '19.9999998'),
    subtraction('1798758476', '20'),
    'unknown',
  ],
  ['another operand', 'a - b', '3.1.0', subtraction('1798758477', '19'), subtraction('1798758476', '20'), 'different'],
  [
    'a wrong subtraction',
    'a - b',
    '3.1.0',
    subtraction('1798758476', '19'),
    subtraction('1798758476', '20'),
    'different',
  ],
  ['no data', 'a > 5', '3.1.0', () => null, () => null, 'unknown'],
  ['a quiet alert', 'a > 5', '3.1.0', unfiltered('1'), unfiltered('1'), 'equal'],
  ['a quiet alert with other values', 'a > 5', '3.1.0', unfiltered('1'), unfiltered('2'), 'different'],
  ['a second operand', 'a > 5 and b', '3.1.0', subtraction('1', null), subtraction('2', null), 'different'],
  ['an empty second operand', 'a > 5 unless b', '3.1.0', unfiltered('1'), unfiltered('1'), 'equal'],
  ['a failed read', 'a', '3.1.0', failing('UNAVAILABLE'), () => '1', 'unknown'],
  ['a failure of our engine', 'a', '3.1.0', failing('PROMQL_EXECUTION'), () => '1', 'different'],
  ['a failure of both', 'a', '3.1.0', failing('PROMQL_EXECUTION'), failing('PROMQL_EXECUTION'), 'unknown'],
  [
    'the start of a range',
    'count_over_time(a[5m])',
    '2.42.0',
    () => '5',
    (query) => (query.includes('[5m]') ? '6' : '5'),
    'version',
  ],
  [
    'the same in version 3',
    'count_over_time(a[5m])',
    '3.1.0',
    () => '5',
    (query) => (query.includes('[5m]') ? '6' : '5'),
    'different',
  ],
  ['what no known change explains', 'topk(1, rate(a{b=~"."}[5m]))', '2.42.0', () => '5', () => '6', 'different'],
])('expressions: %s', async (_, query, version, ours, theirs, verdict) => {
  const engines = {
    ours: async (text) => vector(ours(text)),
    theirs: async (text) => vector(theirs(text)),
    version,
    features: promqlFeatures([]),
  }
  expect((await compareExpression(query, { startMs: 1000, endMs: 1000, stepMs: 0 }, engines)).verdict).toBe(verdict)
})

it.each([
  { firesIn: [], verdict: 'equal' },
  { firesIn: ['ours', 'theirs'], verdict: 'equal' },
  { firesIn: ['theirs'], verdict: 'different' },
])('a rule that is quiet now, and has fired a minute ago in $firesIn, is $verdict', async ({ firesIn, verdict }) => {
  const engine = (side) => async (query, range) => {
    const hasFired = firesIn.includes(side) && range.startMs <= 540_000 && range.endMs >= 540_000
    return vector(query === 'a' || hasFired ? '1' : null)
  }
  const engines = { ours: engine('ours'), theirs: engine('theirs'), version: '3.1.0', features: promqlFeatures([]) }
  const rule = { kind: 'alerting', query: 'a > 5', intervalMs: 60_000, shortRanges: [] }
  expect((await compareRule(rule, { timeMs: 600_000, earlierMs: 300_000 }, engines)).verdict).toBe(verdict)
})

describe('with a check every 10 s', () => {
  // A digit: so many alerts of one rule fire
  it.each([
    { name: 'three one-sided alerts', ours: '.......', theirs: '.1.1.1.', verdicts: 'ddd' },
    { name: 'the same in Promhive', ours: '.1.1.1.', theirs: '.......', verdicts: 'ddd' },
    { name: 'two of them', ours: '.....', theirs: '.1.1.', verdicts: 'uu' },
    { name: 'three at once', ours: '...', theirs: '.3.', verdicts: 'uuu' },
    { name: 'alternating servers', ours: '...1...1...', theirs: '.1...1...1.', verdicts: 'uuuuu' },
    { name: 'an agreement in between', ours: '.....1...', theirs: '.1.1.1.1.', verdicts: 'uueu' },
    { name: 'an agreement afterwards', ours: '.......1.', theirs: '.1.1.1.1.', verdicts: 'ddde' },
    { name: 'lacking samples', ours: '.......', theirs: '.1.1.1.', verdicts: 'uuu', doubt: 'The job is skipped.' },
  ])('brief alerts: $name', ({ ours, theirs, verdicts, doubt = null }) => {
    const comparison = new AlertComparison()
    const alerts = (mark) =>
      Array.from({ length: Number(mark) || 0 }, (_, i) => ({
        labels: ['alertname', 'A', 'i', `${i}`],
        state: 'firing',
      }))
    const context = { toleranceMs: () => 25_000, whyLacksSamples: () => doubt }
    for (let i = 0; i < ours.length; i++) comparison.check(alerts(ours[i]), alerts(theirs[i]), context, i * 10_000)

    expect(comparison.list().map(({ verdict }) => verdict[0])).toEqual(verdicts.split(''))
    expect(comparison.outcomeOfRule('A')?.verdict).toBe(verdicts.includes('d') ? 'different' : undefined)
  })

  // F: firing, p: pending, l: pending since later, ?: slow, !: down, O: firing, active since the second check,
  // K: kept firing, L: kept firing since later
  it.each([
    ['.FFFF..', '..FFFF.', 'equal'],
    ['.F.....', '.......', 'unknown'],
    ['.......', '.FFFFF.', 'different'],
    ['pppppFF', 'FFFFFFF', 'different'],
    ['lllllFF', 'FFFFFFF', 'unknown'],
    ['lFFFFFF', 'FFFFFFF', 'equal'],
    ['lll..FF', 'FFFFFFF', 'unknown'],
    ['FFFFFF.', 'F......', 'different'],
    ['FFFFFFF', '.????.F', 'unknown'],
    ['FFFFFF.', 'F.????.', 'unknown'],
    ['F.llll..', 'FFFFFFF.', 'unknown'],
    ['.FFFFFFFF', '.!!......', 'unknown'],
    ['.FFFFFFFF', '.??......', 'different'],
    ['.......OOOOO', '.!..........', 'unknown'],
    ['.......FFFFF', '.!..........', 'different'],
    ['FFFFFFFFF', 'F!F......', 'unknown'],
    ['LLLLLLL', 'KK.....', 'unknown'],
    ['KKKKKKK', 'KK.....', 'different'],
    ['Fl.....', 'FFFFFFF', 'different'],
  ])('the alerts %s and %s are %s', (ours, theirs, verdict) => {
    const comparison = new AlertComparison()
    const times = (mark) => ({
      activeAtMs: { l: 1e6, O: 20_000 }[mark] ?? 1,
      keepFiringSinceMs: { K: 1, L: 1e6 }[mark] ?? 0,
    })
    const alerts = (mark) =>
      mark === '.'
        ? []
        : [{ labels: ['alertname', 'A'], state: 'pl'.includes(mark) ? 'pending' : 'firing', ...times(mark) }]
    for (let i = 0; i < ours.length; i++)
      if (theirs[i] === '!') comparison.noteOutage()
      else if (theirs[i] !== '?')
        comparison.check(
          alerts(ours[i]),
          alerts(theirs[i]),
          { toleranceMs: () => 25_000, whyLacksSamples: () => null },
          (i + 1) * 10_000,
        )
    expect(comparison.list().map((one) => one.verdict)).toEqual([verdict])
  })

  // A digit: up with this many series, d: down, .: no such target
  it.each([
    ['5555', '5555', ['equal', 'equal']],
    ['5555', '6666', ['equal', 'different']],
    ['1357', '2468', ['equal', 'unknown']],
    ['555d', '5555', ['unknown']],
    ['dddd', '5555', ['different']],
    ['dddd', 'dddd', ['equal', 'unknown']],
    ['....', '5555', ['different']],
    ['.....', '.5555', ['unknown']],
  ])('the targets %s and %s are %j', (ours, theirs, verdicts) => {
    const comparison = new TargetComparison()
    const target = { scrapePool: 'a', scrapeUrl: '', labels: ['instance', 'x'], scrapeInterval: '5s', lastError: '' }
    const side = (mark) => ({
      targets: mark === '.' ? [] : [{ ...target, health: mark === 'd' ? 'down' : 'up' }],
      counts: pointsOf(vector(mark, { __name__: seriesCountMetric, instance: 'x' })),
    })
    const results = Array.from(ours, (mark, i) => comparison.check(side(mark), side(theirs[i]), '3.1.0', i * 10_000))
    expect(results.at(-1).map(({ verdict }) => verdict)).toEqual(verdicts)
  })
})

it('leaves reads and restarts out of the cost, and shows none for different work', () => {
  const cost = new CostComparison()
  for (const [minute, ours, theirs, samplesRead] of [
    [0, 0, 0, 0],
    [1, 30, 30, 9],
    [2, 42, 36, 9],
    [3, 50, 1, 9],
  ])
    cost.note({
      atMs: minute * 60_000,
      ours: { cpuSeconds: ours, memoryBytes: 2 },
      theirs: { cpuSeconds: theirs, memoryBytes: 1 },
      samplesRead,
    })
  expect(cost.result().figures).toEqual({
    ours: { cores: 0.2, memoryBytes: 2 },
    theirs: { cores: 0.1, memoryBytes: 1 },
  })
  cost.note(null)
  expect(cost.result().figures).toBeNull()
})
