import { expect, it } from 'vitest'
import { decodeDownsampled, type Aggregate } from '../../../src/history/downsampling/downsampled.ts'
import { GatheredSeries } from '../../../src/history/gathered-series.ts'
import { chosen } from '../../../src/history/replicas.ts'
import { spread } from '../../../src/history/downsampling/spread.ts'
import { coverRange } from '../../../src/history/cover.ts'
import type { HistoryBlock } from '../../../src/history/blocks/description.ts'
import { SampleColumns } from '../../../src/model/samples.ts'
import { downsampledChunk } from '../../support/buckets/downsample.ts'

type Points = readonly (readonly [time: number, value: number])[]

function columnsOf(points: Points): SampleColumns {
  const out = new SampleColumns()
  for (const [time, value] of points) out.push(time, value)
  return out
}
const pointsOf = ({ length, times, values }: SampleColumns): Points => Array.from({ length }, (_, i) => [times[i]!, values[i]!])

it.each<[Aggregate, Points, readonly number[] | null]>([
  [
    'average',
    [
      [299, 2],
      [599, 5],
    ],
    [20, 10],
  ],
  [
    'min',
    [
      [299, 1],
      [599, 4],
    ],
    null,
  ],
  [
    'max',
    [
      [299, 3],
      [599, 6],
    ],
    null,
  ],
  [
    'counter',
    [
      [100, 1],
      [299, 3],
      [599, 9],
      [599, 4],
    ],
    null,
  ],
])('chunks of downsampled blocks: %s', (aggregate, points, weights) => {
  const chunk = downsampledChunk({
    count: [
      [299, 20],
      [599, 10],
    ],
    sum: [
      [299, 40],
      [599, 50],
    ],
    min: [
      [299, 1],
      [599, 4],
    ],
    max: [
      [299, 3],
      [599, 6],
    ],
    counter: [
      [100, 1],
      [299, 3],
      [599, 9],
      [599, 4],
    ],
  })
  const into = new SampleColumns()
  decodeDownsampled(chunk, aggregate, 0, 1_000, into)
  expect(pointsOf(into)).toEqual(points)
  expect(into.weights?.slice(0, 2) ?? null).toEqual(weights === null ? null : Float64Array.from(weights))
  expect(() => decodeDownsampled(chunk.subarray(0, 9), aggregate, 0, 1_000, into)).toThrow('cannot decode')
})

it('a counter goes on over chunks, resets and the samples that follow', () => {
  const gathered = new GatheredSeries()
  // 1 2 3, reset, 4: the point has 3 + 4, the true last value is 4; then 6, and raw samples 7 and, after a reset, 2
  gathered.add(
    [],
    0,
    0,
    columnsOf([
      [10, 1],
      [300, 7],
      [300, 4],
    ]),
    true,
  )
  gathered.add(
    [],
    0,
    301,
    columnsOf([
      [310, 6],
      [600, 6],
      [600, 6],
    ]),
    true,
  )
  gathered.add(
    [],
    0,
    601,
    columnsOf([
      [610, 7],
      [620, 2],
    ]),
  )
  const [series] = gathered.packed(null)
  const grown = Array.from(series!.values)
  expect(grown.slice(1).map((value, i) => value - grown[i]!)).toEqual([6, 2, 0, 1, 2])
  expect(grown.at(-1)).toBe(2)
})

it('two replicas are one series, with the samples of one of them and a gap filled by the other', () => {
  const every = (from: number, to: number, value: number): Points =>
    Array.from({ length: (to - from) / 15_000 }, (_, i) => [from + i * 15_000, value])
  const a = columnsOf([...every(0, 60_000, 1), ...every(180_000, 300_000, 1)])
  const b = columnsOf(every(3_000, 303_000, 2))
  const points = pointsOf(chosen(a, b))
  expect(points.map(([, value]) => value).join('')).toBe('1111222222222222222')
  for (let i = 1; i < points.length; i++) expect(points[i]![0] - points[i - 1]![0]).toBeLessThanOrEqual(60_000)
})

it.each([
  // points of an hour, in minutes: the last whole window, and the window itself where there is none before
  ['the newest sample', { firstMs: 30, stepMs: 100, steps: 3, windowMs: 5, newestOnly: true }, false, '30:1 130:2 230:3 240:4'],
  ['a step right behind the last window', { firstMs: 241, stepMs: 100, steps: 1, windowMs: 5, newestOnly: true }, false, '240:4'],
  ['means over a range', { firstMs: 100, stepMs: 10, steps: 2, windowMs: 10, newestOnly: false }, false, '95:1 100:1 105:1 110:1'],
  ['a counter', { firstMs: 90, stepMs: 60, steps: 2, windowMs: 20, newestOnly: false }, true, '80:20 90:30 140:80 150:90 240:180 240:180'],
  [
    'steps that points are fine enough for',
    { firstMs: 30, stepMs: 100, steps: 3, windowMs: 120, newestOnly: false },
    false,
    '60:1 120:2 180:3 240:4',
  ],
])('coarse points are spread where a query looks at shorter times: %s', (_, lookedAt, isCounter, expected) => {
  const points: Points = isCounter
    ? [
        [0, -60],
        [60, 0],
        [120, 60],
        [180, 120],
        [240, 180],
        [240, 180],
      ]
    : [
        [60, 1],
        [120, 2],
        [180, 3],
        [240, 4],
      ]
  const columns = columnsOf(points)
  spread(columns, lookedAt, 60, isCounter)
  expect(
    pointsOf(columns)
      .map(([time, value]) => `${time}:${value}`)
      .join(' '),
  ).toBe(expected)
})

it('the coarsest blocks that are fine enough are read, then finer ones, then what there is', () => {
  const block = (minTime: number, maxTime: number, resolutionMs: number): HistoryBlock =>
    ({ minTime, maxTime, resolutionMs }) as HistoryBlock
  const blocks = [block(0, 100, 60), block(0, 200, 5), block(150, 300, 0)]
  const text = (resolutionMaxMs: number): string[] =>
    coverRange(blocks, { startMs: 10, endMs: 299 }, resolutionMaxMs).map(
      (part) => `${part.block.resolutionMs}: ${part.startMs}-${part.endMs}`,
    )
  expect(text(60)).toEqual(['60: 10-99', '5: 100-199', '0: 200-299'])
  expect(text(5)).toEqual(['5: 10-199', '0: 200-299'])
  expect(text(0)).toEqual(['5: 10-149', '0: 150-299'])
})
