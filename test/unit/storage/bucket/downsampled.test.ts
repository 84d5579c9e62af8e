import { expect, it } from 'vitest'
import { decodeDownsampled, type Aggregate } from '../../../../src/storage/bucket/downsampling/downsampled.ts'
import { coverRange } from '../../../../src/storage/bucket/block-choice.ts'
import type { HistoryBlock } from '../../../../src/storage/bucket/blocks/description.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { downsampledChunk } from '../../../support/buckets/downsample.ts'

type Points = readonly (readonly [time: number, value: number])[]

const pointsOf = ({ length, times, values }: SampleColumns): Points =>
  Array.from({ length }, (_, i) => [times[i]!, values[i]!])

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

it('the coarsest blocks that are fine enough are read, then finer ones, then what there is', () => {
  const block = (minTime: number, maxTime: number, resolutionMs: number): HistoryBlock =>
    ({ minTime, maxTime, resolutionMs, sources: Float64Array.of(1) }) as HistoryBlock
  const blocks = [block(0, 100, 60), block(0, 200, 5), block(150, 300, 0)]
  const text = (resolutionMaxMs: number): string[] =>
    coverRange(blocks, { startMs: 10, endMs: 299 }, resolutionMaxMs).map(
      (part) => `${part.block.resolutionMs}: ${part.startMs}-${part.endMs}`,
    )
  expect(text(60)).toEqual(['60: 10-99', '5: 100-199', '0: 200-299'])
  expect(text(5)).toEqual(['5: 10-199', '0: 200-299'])
  expect(text(0)).toEqual(['5: 10-149', '0: 150-299'])
})
