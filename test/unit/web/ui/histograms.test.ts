import { expect, it } from 'vitest'
import { boundsOf, bucketsOf, columnsOf, quantileOf } from '../../../../src/web/ui/graphs/histograms.ts'

const columns = (...buckets: (readonly [rule: number, lower: string, upper: string, count: string])[]) =>
  columnsOf([{ histograms: [[1, { count: '2', sum: '3', buckets }]] }])

it.each([
  ['a zero bucket alone', columns([3, '-0.001', '0.001', '2']), { low: -0.001, high: 0.001, isLog: false }],
  ['one without a width', columns([3, '0', '0', '2']), { low: -1, high: 1, isLog: false }],
  ['a bucket without ends', columns([3, '-Inf', '+Inf', '2']), { low: -1, high: 1, isLog: false }],
  [
    'zeros beside others',
    columns([3, '0', '0', '2'], [0, '1', '2', '1'], [0, '2', '4', '1']),
    { low: 0.5, high: 4, isLog: true },
  ],
])('the axis of a heat map has a height for %s', (_, of, bounds) => expect(boundsOf(of)).toEqual(bounds))

it('lists buckets with their bounds and their share of the fullest', () => {
  const buckets = [[1, '-2', '-1', '1'], [3, '-0.001', '0.001', '2'], [0, '1', '1024.5', '4000']] as const // prettier-ignore
  expect(bucketsOf({ count: '4003', sum: '3', buckets })).toEqual([
    { range: '[-2, -1)', count: '1', share: 1 / 4000 },
    { range: '[-0.001, 0.001]', count: '2', share: 2 / 4000 },
    { range: '(1, 1.024k]', count: '4k', share: 1 },
  ])
  expect(bucketsOf({ count: '0', sum: '0' })).toEqual([])
})

it('a quantile between two buckets belongs to the lower one', () => {
  expect(quantileOf(columns([0, '1', '2', '1'], [0, '2', '4', '1'])[0], 0.5)).toBe(2)
})
