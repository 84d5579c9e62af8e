// Native histograms in the results of a panel's queries.
import { expect, it } from 'vitest'
import { framesOf } from '../../../../src/ui/dashboard/frames.ts'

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
      { metric: {}, column: [0, 0] },
    ],
    expected: { 1: [2, null], '+Inf': [5, null], 4: [0, 3] },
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
