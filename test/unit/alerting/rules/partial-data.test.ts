// Rules while a part of the samples cannot be read: what is seen may be believed or not, and what is not seen may be
// there.
import { expect, it } from 'vitest'
import { AlertingRule } from '../../../../src/alerting/rules/alerting-rule.ts'
import { isSureWhereSeen, staysWithinInstances } from '../../../../src/alerting/rules/partial-data.ts'
import { maySetLabel } from '../../../../src/promql/kept-labels.ts'
import { readExpression } from '../../../../src/alerting/rules/expression.ts'

const features = {
  experimentalFunctions: true,
  extendedRangeSelectors: false,
  binopFillModifiers: true,
  delayedNameRemoval: false,
}

it.each([
  ['up == 0', true],
  ['rate(errors_total[5m]) > 0.1', true],
  ['-load < -5', true],
  ['errors / requests > 0.05', true],
  ['errors / on(job) group_left requests > 0.05 and on(job) busy', true],
  ['max_over_time((load > 3)[10m:1m])', true],
  ['label_replace(up, "a", "$1", "b", "(.*)") == 0', true],
  ['max by (job) (load) > 5', true],
  ['5 < max(load)', true],
  ['min(load) < 5', true],
  ['count(up == 0) >= 3', true],
  ['-max(load) < -5', true],
  ['up == 0 or load > 3', true],
  // more series would change these
  ['max(load) < 5', false],
  ['min(load) > 5', false],
  ['count(up) == 3', false],
  ['count(up) < 3', false],
  ['sum(errors) > 5', false],
  ['avg(load) > 5', false],
  ['topk(3, load) > 5', false],
  ['absent(up)', false],
  ['absent_over_time(up[5m])', false],
  ['up == 0 or absent(up)', false],
  ['up == 0 or on(job) load', false],
  ['(errors or load) > 5', false],
  ['up unless maintenance', false],
  ['load > scalar(limit)', false],
  ['histogram_quantile(0.9, rate(wait_bucket[5m])) > 1', false],
  ['errors / fill(0) requests > 1', false],
])('%s: %s', (text, isSure) => {
  expect(isSureWhereSeen(readExpression(text, features).expr)).toBe(isSure)
})

it('alerts neither end nor begin by what is missing, and are sent again', async () => {
  const options = { name: 'Down', expr: '', forMs: 0, keepFiringForMs: 0, labels: [], annotations: [] }
  const rule = new AlertingRule(options, [])
  let timeMs = 0
  const states = () => [...rule.active.values()].map(({ labels, state }) => `${labels.at(-1)} ${state}`)
  const evaluate = async (seen: readonly string[], lacks?: readonly string[], isSure = true) => {
    const labels = seen.map((instance) => ['__name__', 'up', 'instance', instance])
    const evaluation = {
      timeMs: (timeMs += 60_000),
      queryOffsetMs: 0,
      isSureWhereSeen: isSure,
      limit: 0,
      externalLabels: new Map(),
      externalUrl: '',
      pathPrefix: '',
      signal: new AbortController().signal,
      monotonicMs: () => 0,
      expanded: () => {},
    }
    await rule.evaluate(
      { labels, values: new Float64Array(seen.length), warnings: [], ...(lacks && { lacks }) },
      evaluation,
    )
    return rule
      .takeUnsent(timeMs, 30_000, 60_000)
      .map(({ labels: of, resolvedAtMs }) => `${of.at(-1)} ${resolvedAtMs === null ? 'fires' : 'is over'}`)
  }
  expect(await evaluate(['a'])).toEqual(['a fires'])
  expect(await evaluate([], ['a shard is missing'])).toEqual(['a fires'])
  expect(await evaluate(['b'], ['a shard is missing'], false)).toEqual(['a fires'])
  expect(await evaluate(['b'], ['a shard is missing'])).toEqual(['a fires', 'b fires'])
  expect(states()).toEqual(['a firing', 'b firing'])
  expect(await evaluate(['b'])).toEqual(['a is over', 'b fires'])
})

// Whether the expression is sure by itself, above a threshold, and below one
it.each([
  {
    name: 'always sure',
    texts: ['+a', '-a', 'a + b', 'group(max(a))', 'a and max(b)', 'avg_over_time(a[1m:])'],
    expected: { plain: true, above: true, below: true },
  },
  {
    name: 'sure above a threshold',
    texts: [
      'max(a)',
      '+max(a)',
      '-min(a)',
      'count(min(a))',
      'max(max(a))',
      'max(a) and b',
      '1 < max(a)',
      'max(a) >= min(b)',
      'min(a) <= bool 1',
    ],
    expected: { plain: true, above: true, below: false },
  },
  {
    name: 'sure below a threshold',
    texts: ['min(a)', '-max(a)', 'min(min(a))', '1 > min(a)', 'min(a) <= 1'],
    expected: { plain: true, above: false, below: true },
  },
  {
    name: 'sure only without a threshold',
    texts: ['(a or b)', 'a or ignoring () b'],
    expected: { plain: true, above: false, below: false },
  },
  {
    name: 'unsure because of their operator',
    texts: [
      'a or on () b',
      'a or ignoring (l) b',
      'sum(a) or b',
      'a or sum(b)',
      'a unless b',
      'a and sum(b)',
      'sum(a) > bool 1',
    ],
    expected: { plain: false, above: false, below: false },
  },
  {
    name: 'unsure because of an inner aggregation',
    texts: [
      'max(min(a))',
      'min(max(a))',
      'group(sum(a))',
      'abs(max(a))',
      'avg_over_time(max(a)[1m:])',
      'min(a) == 1',
      '1 > max(a)',
      '1 < min(a)',
    ],
    expected: { plain: false, above: false, below: false },
  },
  {
    name: 'unsure because they fill in missing series',
    texts: ['a + fill_left (0) b', 'a + fill_right (0) b'],
    expected: { plain: false, above: false, below: false },
  },
])('expressions that are $name', ({ texts, expected }) => {
  const isSure = (text) => isSureWhereSeen(readExpression(text, features).expr)
  for (const text of texts) {
    const found = { plain: isSure(text), above: isSure(`(${text}) > 5`), below: isSure(`(${text}) < 5`) }
    expect(found, text).toEqual(expected)
  }
})

it.each([
  ['a == 0 unless b unless on (job, instance) c', true],
  ['(a or b) / sum without (cpu) (c) > 0.9', true],
  ['sum by (instance) (a) < 1', true],
  ['sum by (job) (a) < 1', false],
  ['sum without (instance) (a) < 1', false],
  ['a unless on (job) b', false],
  ['a unless ignoring (instance) b', false],
  ['absent(a{instance="x"})', false],
  ['a or vector(0)', false],
])('%s stays within instances: %s', (text, expected) => {
  expect(staysWithinInstances(readExpression(text, features).expr)).toBe(expected)
})

it.each([
  ['sum by (instance) (a) < 1', false],
  ['label_replace(a, "host", "$1", "instance", "(.*):.*")', false],
  ['label_replace(a, "instance", "$1", "instance", "(.*):.*") > 0', true],
  ['label_join(a, "instance", ":", "host", "port")', true],
  ['count_values by (instance) ("instance", a)', true],
  ['count_values by (instance) ("version", a)', false],
])('%s may rename instances: %s', (text, expected) => {
  expect(maySetLabel(readExpression(text, features).expr, 'instance')).toBe(expected)
})
