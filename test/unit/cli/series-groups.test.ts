import { expect, it } from 'vitest'
import { groupSeries, groupSeriesMax, matchersOf } from '../../../src/cli/tool/tsdb/series-groups.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { labelValue } from '../../../src/core/model/labels.ts'

const seriesOf = (labels) => ({
  labels: Object.entries(labels)
    .filter(([, value]) => value !== '')
    .flat(),
})
const matches = (labels, { name, kind, value }) =>
  kind === '=' ? labelValue(labels, name) === value : new RegExp(`^(?:${value})$`, 's').test(labelValue(labels, name))

it('selects each chosen series once, and no other', () => {
  const values = ['', 'a', 'a.', 'ab', 'a|b', '\n']
  const all = ['m', 'n'].flatMap((__name__) =>
    values.flatMap((x) => values.flatMap((y) => ['', '1'].map((z) => seriesOf({ __name__, x, y, z })))),
  )
  const rng = seededRng(1)
  for (const share of [0.02, 0.1, 0.5, 0.9, 1]) {
    const chosen = all.filter(() => rng.next() < share)
    const selectors = groupSeries(chosen).map((group) => matchersOf(group, ['__name__', 'x', 'y', 'z']))
    const count = ({ labels }) => selectors.filter((selector) => selector.every((one) => matches(labels, one))).length
    expect(all.map(count)).toEqual(all.map((series) => Number(chosen.includes(series))))
  }
})

it.each([
  [groupSeriesMax, 8],
  [groupSeriesMax + 1, 16],
])('needs few selectors for the 8 cores of %i machines', (machines, selectors) => {
  const series = Array.from({ length: 8 * machines }, (_, i) =>
    seriesOf({ __name__: 'm', cpu: `${i % 8}`, instance: `host-${i >> 3}` }),
  )
  expect(groupSeries(series)).toHaveLength(selectors)
})

it('keeps selectors short if the labels are long', () => {
  const series = Array.from({ length: 200 }, (_, i) => seriesOf({ __name__: 'm', path: `${i}`.padEnd(4_000, '.') }))
  const groups = groupSeries(series)
  expect(groups.flat()).toEqual(series)
  for (const group of groups) expect(JSON.stringify(matchersOf(group, [])).length).toBeLessThan(200_000)
})
