// Transformations, as tables in and tables out.
import { expect, it } from 'vitest'
import { supportedTransformations } from '../../../../../src/web/dashboards/remarks/transformations.ts'
import { nameOf, withPadding } from '../../../../../src/web/ui/dashboard/frames.ts'
import { transformations, transformed } from '../../../../../src/web/ui/dashboard/transformations/tables.ts'

/** Columns by name; those of numbers are numbers, `Time` is time. */
const frame = (columns, ref = 'A') => ({
  ref,
  fields: Object.entries(columns).map(([name, values]) => ({
    name,
    kind: name === 'Time' ? 'time' : typeof values[0] === 'number' ? 'number' : 'string',
    values,
    labels: {},
    legend: '',
  })),
})
const series = (labels, times, values, ref = 'A') => ({
  ref,
  fields: [
    { name: 'Time', kind: 'time', values: times, steps: times, labels: {}, legend: '' },
    { name: 'Value', kind: 'number', values, labels, legend: Object.values(labels).join(' ') },
  ],
})
const shown = (frames) =>
  frames.map((one) => Object.fromEntries(one.fields.map((field) => [nameOf(field, one), field.values])))
const apply = (frames, ...steps) =>
  shown(
    transformed(
      frames,
      steps.map(([id, options = {}]) => ({ id, options })),
    ),
  )

const cpu = frame({ Time: [1, 1], pod: ['a', 'b'], 'Value #A': [1, 2] })
const memory = frame({ Time: [1, 1], pod: ['b', 'c'], 'Value #B': [20, 30] }, 'B')

it('the server names no transformation as missing that is there', () => {
  expect(Object.keys(supportedTransformations).sort()).toEqual(Object.keys(transformations).sort())
})

it.each([
  [
    'extractFields takes labels apart',
    [frame({ Metric: ['{a="1", b="x"}', '{a="2"}'] })],
    [['extractFields', { source: 'Metric', format: 'kvp', replace: true }]],
    [{ a: ['1', '2'], b: ['x', null] }],
  ],
  [
    'extractFields reads JSON',
    [frame({ Line: ['{"a": 1}', 'none'], n: [1, 2] })],
    [['extractFields', { source: 'Line' }]],
    [{ Line: ['{"a": 1}', 'none'], n: [1, 2], a: [1, null] }],
  ],
  [
    'groupingToMatrix has a column for each value',
    [frame({ db: ['a', 'a', 'b'], shard: ['x', 'y', 'x'], Value: [1, 2, 3] })],
    [['groupingToMatrix', { columnField: 'shard', rowField: 'db', valueField: 'Value' }]],
    [{ 'db\\shard': ['a', 'b'], x: [1, 3], y: [2, null] }],
  ],
  [
    'merge joins rows that agree',
    [cpu, memory],
    [['merge']],
    [{ Time: [1, 1, 1], pod: ['a', 'b', 'c'], 'Value #A': [1, 2, null], 'Value #B': [null, 20, 30] }],
  ],
  [
    'joinByField keeps columns of equal names apart',
    [cpu, memory],
    [['joinByField', { byField: 'pod', mode: 'outer' }]],
    [
      {
        pod: ['a', 'b', 'c'],
        'Time 1': [1, 1, null],
        'Value #A': [1, 2, null],
        'Time 2': [null, 1, 1],
        'Value #B': [null, 20, 30],
      },
    ],
  ],
  [
    'joinByField may keep common rows alone',
    [cpu, memory],
    [['joinByField', { byField: 'pod', mode: 'inner' }]],
    [{ pod: ['b'], 'Time 1': [1], 'Value #A': [2], 'Time 2': [1], 'Value #B': [20] }],
  ],
  [
    'organize leaves out, orders and renames',
    [cpu],
    [
      [
        'organize',
        { excludeByName: { Time: true }, indexByName: { 'Value #A': 0, pod: 1 }, renameByName: { pod: 'Pod' } },
      ],
    ],
    [{ 'Value #A': [1, 2], Pod: ['a', 'b'] }],
  ],
  [
    'groupBy reduces the others',
    [frame({ node: ['x', 'x', 'y'], used: [1, 2, 4] })],
    [
      [
        'groupBy',
        {
          fields: {
            node: { operation: 'groupby', aggregations: [] },
            used: { operation: 'aggregate', aggregations: ['sum', 'max'] },
          },
        },
      ],
    ],
    [{ node: ['x', 'y'], 'used (sum)': [3, 4], 'used (max)': [2, 4] }],
  ],
  [
    'calculateField takes two columns, or a number',
    [frame({ used: [1, 2], all: [4, 4] })],
    [
      ['calculateField', { mode: 'binary', alias: 'share', binary: { left: 'used', operator: '/', right: 'all' } }],
      ['calculateField', { mode: 'binary', alias: 'percent', binary: { left: 'share', operator: '*', right: '100' } }],
    ],
    [{ used: [1, 2], all: [4, 4], share: [0.25, 0.5], percent: [25, 50] }],
  ],
  [
    'calculateField adds a row up',
    [frame({ a: [1, 2], b: [3, null] })],
    [['calculateField', { mode: 'reduceRow', reduce: { reducer: 'sum' }, replaceFields: true }]],
    [{ Total: [4, 2] }],
  ],
  [
    'labelsToFields makes a table of series',
    [series({ pod: 'a' }, [1], [5]), series({ pod: 'b' }, [1], [6])],
    [['labelsToFields'], ['merge']],
    [{ Time: [1, 1], pod: ['a', 'b'], Value: [5, 6] }],
  ],
  [
    'reduce makes a row of each series',
    [series({ pod: 'a' }, [1, 2], [5, 7])],
    [['reduce', { reducers: ['max', 'mean'] }]],
    [{ Field: ['a'], Max: [7], Mean: [6] }],
  ],
  [
    'sortBy moves whole rows',
    [cpu],
    [['sortBy', { sort: [{ field: 'Value #A', desc: true }] }]],
    [{ Time: [1, 1], pod: ['b', 'a'], 'Value #A': [2, 1] }],
  ],
  [
    'filterFieldsByName by name and pattern',
    [cpu],
    [['filterFieldsByName', { include: { names: ['pod'], pattern: '/^Value/' } }]],
    [{ pod: ['a', 'b'], 'Value #A': [1, 2] }],
  ],
  [
    'renameByRegex',
    [series({ pod: 'web-1' }, [1], [5])],
    [['renameByRegex', { regex: '(.*)-(\\d)', renamePattern: '$2 of $1' }]],
    [{ Time: [1], '1 of web': [5] }],
  ],
  [
    'filterByValue keeps rows',
    [cpu],
    [
      [
        'filterByValue',
        {
          type: 'include',
          match: 'any',
          filters: [{ fieldName: 'Value #A', config: { id: 'greater', options: { value: 1 } } }],
        },
      ],
    ],
    [{ Time: [1], pod: ['b'], 'Value #A': [2] }],
  ],
  ['limit', [cpu], [['limit', { limitField: 1 }]], [{ Time: [1], pod: ['a'], 'Value #A': [1] }]],
  [
    'seriesToRows',
    [series({ pod: 'a' }, [1, 2], [5, 6])],
    [['seriesToRows']],
    [{ Time: [2, 1], Metric: ['a', 'a'], Value: [6, 5] }],
  ],
  [
    'one that is meant for some queries',
    [cpu, memory],
    [['organize', { frames: 'B', excludeByName: { Time: true } }]],
    [
      { Time: [1, 1], pod: ['a', 'b'], 'Value #A': [1, 2] },
      { pod: ['b', 'c'], 'Value #B': [20, 30] },
    ],
  ],
])('%s', (_, frames, steps, expected) => {
  expect(apply(frames, ...steps)).toEqual(expected)
})

const lastColumn = (frames, id, options) => transformed(frames, [{ id, options }]).at(-1)?.fields.at(-1).values

it('sorts NaN after all numbers', () => {
  expect(lastColumn([frame({ v: [1, NaN, 3, 2] })], 'sortBy', { sort: [{ field: 'v', desc: true }] })).toEqual([
    3,
    2,
    1,
    NaN,
  ])
})

it('calculates with values of the same time if queries have different steps', () => {
  const frames = [series({ l: 'a' }, [1, 2, 3], [1, 2, 3]), series({ l: 'b' }, [1, 3], [10, 30], 'B')]
  expect(lastColumn(frames, 'calculateField', { mode: 'binary', binary: { left: 'a', right: 'b' } })).toEqual([
    11,
    null,
    33,
  ])
})

it.each(['A|B', '/^(?:A|B)$/'])('selects queries by %s', (pattern) => {
  const frames = [frame({ v: [1, 2] }), frame({ v: [3, 4] }, 'AC')]
  expect(apply(frames, ['limit', { limitField: 1, frames: pattern }])).toEqual([{ v: [1] }, { v: [3, 4] }])
  expect(lastColumn(frames, 'filterByRefId', { include: pattern })).toEqual([1, 2])
})

it.each([
  ['regex', ['web-1']],
  ['substring', ['web-1']],
  ['notSubstring', ['db']],
])('filters values by %s', (id, expected) => {
  const filters = [{ fieldName: 'v', config: { id, options: { value: 'web' } } }]
  expect(lastColumn([frame({ v: ['web-1', 'db'] })], 'filterByValue', { filters })).toEqual(expected)
})

it('converts a label with milliseconds to a time', () => {
  const conversions = [{ targetField: 'built', destinationType: 'time' }]
  expect(
    apply([frame({ built: ['1700000000000', '2023-11-14T22:13:20Z'] })], ['convertFieldType', { conversions }]),
  ).toEqual([{ built: [1.7e12, 1.7e12] }])
})

it('joins by a label that is named "at"', () => {
  const frames = [series({ at: 'x', mode: 'idle' }, [1], [1]), series({ at: 'y', mode: 'idle' }, [1], [2])]
  expect(apply(frames, ['joinByLabels', { value: 'mode' }])).toEqual([{ at: ['x', 'y'], idle: [1, 2] }])
})

it('seriesToRows has no rows for steps without a sample', () => {
  expect(apply([series({ pod: 'a' }, [1, 2], [5, null])], ['seriesToRows'])).toEqual([
    { Time: [1], Metric: ['a'], Value: [5] },
  ])
})

const long = frame({ Time: [1, 1, 2], pod: ['a', 'b', 'a'], Value: [5, 6, 7] })
it.each([
  ['partitionByValues', { fields: ['pod'] }, long, [{ Time: [1, 2], a: [5, 7] }, { Time: [1], b: [6] }]],
  ['prepareTimeSeries', { format: 'multi' }, long, [{ Time: [1, 2], a: [5, 7] }, { Time: [1], b: [6] }]],
  ['prepareTimeSeries', { format: 'wide' }, long, [{ Time: [1, 2], a: [5, 7], b: [6, null] }]],
  ['rowsToFields', {}, cpu, [{ a: [1], b: [2] }]],
  ['timeSeriesTable', { A: { stat: 'mean' } }, series({ pod: 'a' }, [1, 2], [5, 7]), [{ pod: ['a'], 'Trend #A': [6] }]],
  ['extractFields', { source: 'at', format: 'regexp', regExp: '/:(?<port>.*)/' }, frame({ at: ['a:80'] }), [{ at: ['a:80'], port: ['80'] }]],
])('%s with %j', (id, options, given, expected) => {
  expect(apply([given], [id, options])).toEqual(expected)
}) // prettier-ignore

it('a graph keeps its gaps after a transformation', () => {
  const steps = [{ id: 'calculateField', options: { alias: 'sum', replaceFields: true } }]
  const frames = [series({ pod: 'a' }, [1, 2, 3], [5, null, 7]), series({ pod: 'b' }, [1, 2, 3], [1, null, null])]
  expect(shown(transformed(frames, steps).map(withPadding))).toEqual([{ Time: [1, 2, 3], sum: [6, null, 7] }])
})

it('refuses a join that would freeze the page', () => {
  const same = frame({ job: Array(1_001).fill('a') })
  expect(() => apply([same, same], ['joinByField', { byField: 'job', mode: 'inner' }])).toThrow(
    'more than 1000000 rows',
  )
})
