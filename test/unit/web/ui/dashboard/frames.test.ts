// Native histograms in the results of a panel's queries.
import { expect, it } from 'vitest'
import { framesOf } from '../../../../../src/web/ui/dashboard/frames.ts'
import { heatOf } from '../../../../../src/web/ui/dashboard/panels/heat-rows.ts'
import { preparedFrames } from '../../../../../src/web/ui/dashboard/panels/prepare.ts'

const histogram = [120, { count: '3', sum: '9', buckets: [[0, '2', '4', '3']] }]
const native = { metric: { job: 'new' }, histograms: [histogram] }

it.each([
  {
    name: 'the buckets and floats of an instant query',
    kind: 'instant',
    result: [
      { metric: { job: 'new' }, histogram },
      { metric: { job: 'old' }, value: [120, '7'] },
    ],
    expected: { old: [7], 4: [3] },
  },
  { name: 'only buckets for a series without floats', result: [native], expected: { 4: [0, 3] } },
  {
    name: 'the floats of a series that becomes a histogram',
    result: [{ ...native, column: [7, null] }],
    expected: { new: [7, null], 4: [0, 3] },
  },
  {
    name: 'classic and native buckets alike in the format heatmap',
    format: 'heatmap',
    result: [
      native,
      { metric: { le: '1' }, column: [2, null] },
      { metric: { le: '+Inf' }, column: [7, null] },
      { metric: { job: 'old' }, column: [0, 0] },
    ],
    expected: { old: [0, 0], 1: [2, null], '+Inf': [5, null], 4: [0, 3] },
  },
  {
    name: 'only buckets in a heat map, whatever the format',
    panelKind: 'heat',
    result: [{ ...native, column: [0, null] }],
    expected: { 4: [0, 3] },
  },
])('shows $name', ({ kind = 'range', format = 'time_series', panelKind = 'graph', result, expected }) => {
  const times = { kind, startMs: 60_000, endMs: 120_000, stepMs: 60_000 }
  const request = { query: { ref: 'A', format }, expr: 'x', legend: '{{job}}', ...times }
  const frames = framesOf(request, { result }, false, panelKind)

  expect(Object.fromEntries(frames.map(({ fields: [, { legend, values }] }) => [legend, values]))).toEqual(expected)
  for (const { fields } of frames) expect(fields[0].values.at(-1)).toBe(120_000)
})

it('gives a histogram a row in a table', () => {
  const result = [{ metric: { job: 'new' }, histogram }]
  const [{ fields }] = framesOf({ query: { ref: 'A', format: 'table' }, kind: 'instant' }, { result }, false)
  expect(fields.map(({ values }) => values)).toEqual([[120_000], ['new'], ['count 3, sum 9']])
})

it('keeps that row out of a panel that shows numbers', () => {
  const result = [
    { metric: { job: 'old' }, value: [120, '7'] },
    { metric: { job: 'new' }, histogram },
  ]
  const [{ fields }] = framesOf({ query: { ref: 'A', format: 'table' }, kind: 'instant' }, { result }, false, 'gauge')
  expect(fields.at(-1).values).toEqual([7])
})

const classic = (counts, labels = {}) =>
  Object.entries(counts).map(([le, count]) => ({ metric: { ...labels, le }, column: [count, count] }))
const buckets = classic({ 1: 2, '4.0': 7, '+Inf': 8 })
const empty = { metric: {}, histograms: [[120, { count: '0', sum: '0' }]] }
const plain = { metric: { job: 'old' }, column: [9, 9] }

/** The rows or bars of a panel, in their order. @param results one for each query. */
async function shown(kind, results, format = 'heatmap') {
  const queries = results.map((_, i) => ({ ref: 'AB'[i], format }))
  const panel = { kind, queries, transformations: [], field: {}, overrides: [], options: {} }
  const request = { kind: 'range', startMs: 60_000, endMs: 120_000, stepMs: 60_000, expr: 'x', legend: '{{job}}' }
  const responses = results.map((result, i) => ({ request: { ...request, query: queries[i] }, data: { result } }))
  const answer = await preparedFrames(panel, responses)

  const bars = answer.frames.map(({ fields: [, { legend, values }] }) => ({ name: legend, counts: values }))
  const rows = kind === 'heat' ? heatOf({ panel, answer }).rows : bars
  return rows.map(({ name, counts }) => `${name}: ${counts.join()}`).join('; ')
}

it.each([
  ['both kinds of buckets', [[native, ...buckets]], '1: 2,2; 4: 5,8; +Inf: 1,1'],
  ['a query for each kind', [[native], buckets], '1: 2,2; 4: 5,8; +Inf: 1,1'],
  ['a native histogram without observations', [[empty, ...buckets]], '1: 2,2; 4: 5,5; +Inf: 1,1'],
  ['two queries with native buckets', [[native], [native]], '4: 0,6'],
  [
    'several classic histograms',
    [[native, ...buckets, ...classic({ 1: 1, '+Inf': 3 }, { job: 'b' })]],
    '1: 3,3; 4: 5,8; +Inf: 3,3',
  ],
  ['a bucket without samples', [[native, ...classic({ 1: 2, 2: null, 8: 3 })]], '1: 2,2; 2: 0,0; 4: 0,3; 8: 1,1'],
])('a heat map of %s has one row for each bound', async (_, results, expected) => {
  expect(await shown('heat', results)).toBe(expected)
})

it('a heat map subtracts classic buckets beside native ones in any format', async () => {
  expect(await shown('heat', [[native, ...buckets]], 'time_series')).toBe('1: 2,2; 4: 5,8; +Inf: 1,1')
})

it.each([
  ['floats beside native buckets', [native, plain], 'old: 9,9; 4: 0,3'],
  ['both kinds of buckets', [native, ...buckets], '1: 2,2; 4.0: 5,8; +Inf: 1,1'],
  ['a native histogram without observations', [empty, ...buckets], '1: 2,2; 4.0: 5,5; +Inf: 1,1'],
])('bars in the format heatmap show %s', async (_, result, expected) => {
  expect(await shown('bars', [result])).toBe(expected)
})
