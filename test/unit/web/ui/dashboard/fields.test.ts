// What a value looks like: overrides, thresholds, mappings, colours that can be read.
import { expect, it } from 'vitest'
import { contrast, grounds, palettes, readColor, visible } from '../../../../../src/web/ui/dashboard/colors.ts'
import { itemsOf, rangeOf, shownValue, singlesOf } from '../../../../../src/web/ui/dashboard/fields.ts'
import { joined, legendOf } from '../../../../../src/web/ui/dashboard/frames.ts'
import { heatOf } from '../../../../../src/web/ui/dashboard/panels/heat-rows.ts'
import { linesOf } from '../../../../../src/web/ui/dashboard/panels/lines.ts'
import { isQuick } from '../../../../../src/web/ui/dashboard/patterns/patterns.ts'

const frame = (legend, values, ref = 'A') => ({
  ref,
  fields: [
    { name: 'Time', kind: 'time', values: values.map((_, i) => i * 1000), labels: {}, legend: '' },
    { name: 'Value', kind: 'number', values, labels: {}, legend },
  ],
})
const panel = (more = {}) => ({ field: {}, overrides: [], options: {}, ...more })
const override = (matcher, match, field, value = null) => ({ matcher, match: [match].flat(), field, value })

it('overrides choose by name, pattern, query, type and value, and the last one counts', () => {
  const overrides = [
    override('byType', 'number', { unit: 's' }),
    override('byRegexp', '/^web/', { decimals: 2 }),
    override('byFrameRefID', 'B', { unit: 'ms' }),
    override('byName', 'db', { displayName: 'Database' }),
    override('byValue', [], { isHidden: true }, { reducer: 'max', op: 'gte', value: 100 }),
  ]
  const items = itemsOf(panel({ overrides }), [frame('web-1', [1]), frame('db', [2], 'B'), frame('big', [100])])
  expect(items.filter(({ field }) => field.kind === 'number').map(({ name, display }) => [name, display])).toEqual([
    ['web-1', { unit: 's', decimals: 2 }],
    ['Database', { unit: 'ms', displayName: 'Database' }],
    ['big', { unit: 's', isHidden: true }],
  ])
})

const steps = [{ color: '#000001', value: null }, { color: '#000002', value: 50 }, { color: '#000003', value: 80 }] // prettier-ignore
const mapping = (more) => ({ kind: 'value', match: '', from: null, to: null, text: '', color: '', ...more })
it.each([
  ['below the first threshold', 10, { thresholds: { isPercentage: false, steps } }, { text: '10', color: '#000001' }],
  ['at a threshold', 80, { thresholds: { isPercentage: false, steps } }, { text: '80', color: '#000003' }],
  ['a share of the range', 15, { thresholds: { isPercentage: true, steps } }, { text: '15', color: '#000002' }],
  [
    'a mapped value',
    1,
    { mappings: [mapping({ match: '1', text: 'up', color: '#000009' })] },
    { text: 'up', color: '#000009' },
  ],
  ['a mapped range', 7, { mappings: [mapping({ kind: 'range', from: 5, to: 9, text: 'some' })] }, { text: 'some' }],
  [
    'nothing, mapped',
    null,
    { mappings: [mapping({ kind: 'special', match: 'null+nan', text: 'none' })] },
    { text: 'none' },
  ],
  ['nothing', null, { noValue: '–' }, { text: '–' }],
])('%s', (_, value, display, expected) => {
  expect(shownValue(value, display, { range: { min: 0, max: 30 }, index: 0, theme: 'light' })).toMatchObject(expected)
})

it.each(['light', 'dark'])('the colours of series need no correction in the %s theme', (theme) => {
  expect(palettes[theme].map((color) => visible(color, theme, 3))).toEqual(palettes[theme])
})

it('every colour can be read in both themes', () => {
  for (const color of ['yellow', 'super-light-green', 'dark-blue', '#73BF69', 'rgb(250, 250, 10)', '#fff', 'black']) {
    for (const theme of ['light', 'dark'])
      expect(
        contrast(readColor(visible(color, theme, 4.5)), grounds[theme]),
        `${color} ${theme}`,
      ).toBeGreaterThanOrEqual(4.5)
  }
  expect(['transparent', 'url(x)', 'javascript:1'].map((color) => visible(color, 'light', 3))).toEqual(['', '', ''])
})

it.each([
  ['{{pod}} in {{ zone }}', { pod: 'a', zone: 'z' }, '', 'a in z'],
  ['{{missing}}!', { pod: 'a' }, '', '!'],
  ['__auto', { pod: 'a' }, 'pod', 'a'],
  ['__auto', { pod: 'a', zone: 'z' }, '', '{pod="a", zone="z"}'],
  ['', {}, '', 'sum(x)'],
])('the legend %s', (legend, metric, onlyLabel, expected) => {
  expect(legendOf({ expr: 'sum(x)', legend }, metric, onlyLabel)).toBe(expected)
})

it('a stat has the newest value, or one for each row', () => {
  const frames = [frame('a', [1, 2, null]), frame('b', [3, 4, 5])]
  const of = (options) => singlesOf(panel({ options }), frames).singles.map(({ name, value }) => [name, value])
  expect(of({})).toEqual([
    ['a', 2],
    ['b', 5],
  ])
  expect(of({ calcs: ['mean'], fields: '/^b$/' })).toEqual([['b', 4]])
  expect(of({ showsRows: true, limit: 2 })).toEqual([['a', 1], ['a', 2]]) // prettier-ignore
})

it('lines stand on each other, some below zero, and each unit has a scale', () => {
  const overrides = [
    override('byName', 'out', { isNegative: true }),
    override('byName', 'other', { unit: 's', stacking: 'none' }),
    override('byName', 'total', { stackGroup: 'false' }),
  ]
  const items = itemsOf(panel({ field: { stacking: 'normal' }, overrides }), [
    frame('a', [1, null]),
    frame('b', [2, 2]),
    frame('out', [5, 5]),
    frame('other', [9, 9]),
    frame('total', [7, 7]),
    frame('below', [-1, -2]),
  ])
  const { lines, scales } = linesOf(
    items.filter(({ field }) => field.kind === 'number'),
    'light',
  )
  expect(lines.map(({ column, below }) => [column, below])).toEqual([
    [[1, null], -1],
    [[3, 2], 0],
    [[-5, -5], -1],
    [[9, 9], -1],
    [[7, 7], -1],
    [[-6, -7], 2],
  ])
  expect(scales.size).toBe(2)
})

it.each([
  { pattern: '^(web|db)-\\d+$', length: 40, mayRun: true },
  { pattern: '.*Busy.*', length: 40, mayRun: true },
  { pattern: '(a+)+$', length: 30, mayRun: false },
  { pattern: '(a|aa)*$', length: 30, mayRun: false },
  { pattern: '(.*)(.*)(.*)(.*)x', length: 60, mayRun: false },
  { pattern: '(a.*|b.*|c.*)', length: 60, mayRun: true },
  { pattern: '(a.*b.*|c)', length: 60, mayRun: false },
  { pattern: '.*(a|b.*)', length: 60, mayRun: false },
  { pattern: '((a|aa))*$', length: 30, mayRun: false },
  { pattern: '[(*+]+', length: 60, mayRun: true },
])('$pattern on $length letters may run on the page: $mayRun', ({ pattern, length, mayRun }) => {
  expect(isQuick(pattern, length)).toBe(mayRun)
})

it('a pattern without slashes must match the whole name', () => {
  const frames = [frame('eth1', [1]), frame('veth1', [2]), frame('eth10', [3])]
  const items = itemsOf(panel({ overrides: [override('byRegexp', 'eth.', { unit: 's' })] }), frames)
  expect(items.filter(({ display }) => display.unit === 's').map(({ name }) => name)).toEqual(['eth1'])
  expect(singlesOf(panel({ options: { fields: 'eth1' } }), frames).count).toBe(1)
})

it('the last value that is not null is not NaN either', () => {
  expect(singlesOf(panel(), [frame('a', [1, 2, NaN, null])]).singles[0].value).toBe(2)
})

it('the range of values ignores NaN and infinities', () => {
  expect(rangeOf({}, frame('a', [1, NaN, Infinity, 5]).fields)).toEqual({ min: 1, max: 5 })
})

it('a NaN does not change the percentages of other lines', () => {
  const items = itemsOf(panel({ field: { stacking: 'percent' } }), [
    frame('a', [1]),
    frame('b', [NaN]),
    frame('c', [3]),
  ])
  expect(linesOf(items, 'light').lines.map(({ column }) => column[0])).toEqual([25, null, 100])
})

it('a display name may refer to labels', () => {
  const series = frame('a', [1])
  series.fields[1].labels = { pod: 'web' }
  expect(itemsOf(panel({ field: { displayName: 'Pod ${__field.labels.pod}' } }), [series])[1].name).toBe('Pod web')
})

it('the total of a pie includes the slices that are not listed', () => {
  const { singles, total } = singlesOf(
    panel(),
    Array.from({ length: 1_050 }, (_, i) => frame(`s${i}`, [2])),
  )
  expect([singles.length, total]).toEqual([1_000, 2_100])
})

it('the delta of a counter goes on after a reset', () => {
  expect(singlesOf(panel({ options: { calcs: ['delta'] } }), [frame('a', [5, 8, 2, 3, 6])]).singles[0].value).toBe(6)
})

it.each([
  ['count', [null, 1, null, 1, 2, null], 3],
  ['changeCount', [null, 1, null, 1, 2, null], 1],
  ['changeCount', [NaN, NaN, 1], 1],
  ['distinctCount', [null, 1, 1, 2], 2],
  ['uniqueValues', [null, 1, 1, 2], '1, 2'],
  ['allValues', [null, 1, 1], '1, 1'],
  ['allIsZero', [null, 0], 'true'],
  ['allIsZero', [null], 'false'],
])('%s of %s ignores steps without a sample', (calc, values, expected) => {
  expect(singlesOf(panel({ options: { calcs: [calc] } }), [frame('a', values)]).singles[0].value).toBe(expected)
})

it('joins series whose times differ only in the middle', () => {
  const other = frame('b', [4, 5, 6])
  other.fields[0].values = [0, 1500, 2000]
  expect(joined([frame('a', [1, 2, 3]), other]).columns).toEqual([[1, 2, undefined, 3], [4, undefined, 5, 6]]) // prettier-ignore
})

function bucket(pod, le, ...values) {
  const series = frame(le, values)
  series.fields[1].labels = { pod, le }
  return series
}

it.each([
  [
    'several histograms',
    [bucket('a', '+Inf', 12), bucket('a', '1', 10), bucket('b', '+Inf', 4), bucket('b', '1', 1)],
    '1: 11; +Inf: 5',
  ],
  [
    'different bounds',
    [bucket('a', '1', 10), bucket('a', '5', 12), bucket('b', '2', 1), bucket('b', '5', 4)],
    '1: 10; 2: 1; 5: 5',
  ],
  [
    'a new bucket',
    [bucket('a', '1', 3, 3), bucket('a', '2', null, 4), bucket('a', '5', 6, 6)],
    '1: 3,3; 2: 0,1; 5: 3,2',
  ],
  [
    'two spellings of a bound',
    [bucket('a', '1', 3, 3), bucket('a', '1.0', null, 2), bucket('a', '+Inf', 4, 7)],
    '1: 3,5; +Inf: 1,2',
  ],
  ['names that begin with a number', [frame('10.0.0.1', [1]), frame('2xx', [2])], '2xx: 2; 10.0.0.1: 1'],
])('a heat map of %s', (_, frames, expected) => {
  const heat = panel({ queries: [{ format: 'heatmap' }] })
  const { rows } = heatOf({ panel: heat, answer: { items: itemsOf(heat, frames) } })
  expect(rows.map(({ name, counts }) => `${name}: ${counts.join()}`).join('; ')).toBe(expected)
})

it.each([
  [[{ __name__: 'up', instance: 'a', job: 'x' }, { __name__: 'up', instance: 'b', job: 'y' }], '', ['a', 'b']],
  [[{ host: 'a', cpu: '0' }, { host: 'a', cpu: '1' }, { host: 'b', cpu: '1' }], '', ['a cpu=0', 'a cpu=1', 'b cpu=1']],
  [[{ __name__: 'free', host: 'a' }, { __name__: 'used', host: 'a' }], '', ['free', 'used']],
  [[{ __name__: 'up', host: 'a' }], '', ['up{host="a"}']],
  [[{ host: 'a' }, { host: 'b' }], 'on {{host}}', ['on a', 'on b']],
])('%j with the legend %j have the short names %j', (all, legend, expected) => {
  const names = all.map((labels) => legendOf({ expr: '', legend }, labels, ''))
  const frames = all.map((labels, i) => ({ ref: 'A', fields: [{ name: 'Value', kind: 'number', values: [1], labels, legend: names[i] }] }))
  const { singles } = singlesOf(panel(), frames)
  // Overrides and links use the whole name, as in Grafana
  expect([singles.map(({ shortName }) => shortName), singles.map(({ name }) => name)]).toEqual([expected, names])
}) // prettier-ignore
