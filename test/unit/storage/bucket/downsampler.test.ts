import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { decodeParts } from '../../../../src/storage/bucket/downsampling/downsampled.ts'
import { Downsampler } from '../../../../src/storage/bucket/downsampling/downsampler.ts'
import { counterReset, type Histogram } from '../../../../src/core/model/histogram.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import type { ChunkData } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { downsample } from '../../../support/buckets/downsample.ts'

const minute = 60_000
const fiveMinutes = 300_000
const hour = 3_600_000
type Sample = readonly [time: number, value: number]

function columnsOf(samples: readonly Sample[]): SampleColumns {
  const columns = new SampleColumns()
  for (const [time, value] of samples) columns.push(time, value)
  return columns
}
function coarse(samples: SampleColumns, resolutionMs = fiveMinutes): ChunkData[] {
  const downsampler = new Downsampler(resolutionMs)
  downsampler.addSamples(samples)
  return downsampler.finish()
}
/** With all observations in one bucket. */
const histogramOf = (count: number): Histogram => ({
  isFloat: false,
  schema: 0,
  zeroThreshold: 0.001,
  zeroCount: 0,
  count,
  sum: count,
  positiveSpans: [{ offset: 0, length: 1 }],
  negativeSpans: [],
  positiveBuckets: Float64Array.of(count),
  negativeBuckets: new Float64Array(0),
  customBounds: null,
  counterReset: counterReset.unknown,
})
/** Points of all chunks by name of the part. */
function pointsOf(chunks: readonly ChunkData[]): Record<'count' | 'sum' | 'min' | 'max' | 'counter', Sample[]> {
  const out = { count: [], sum: [], min: [], max: [], counter: [] } as Record<string, Sample[]>
  for (const { bytes } of chunks)
    for (const [name, { length, times, values }] of Object.entries(decodeParts(bytes)))
      for (let i = 0; i < length; i++) out[name]!.push([times[i]!, values[i]!])
  return out as ReturnType<typeof pointsOf>
}
/** As a query adds it up: each chunk begins with a true value, and has the last one at its end. */
function growthOf(chunks: readonly ChunkData[]): number {
  let growth = 0
  let before = NaN
  for (const { bytes } of chunks) {
    const { values, length } = decodeParts(bytes).counter
    if (!Number.isNaN(before)) growth += values[0]! < before ? values[0]! : values[0]! - before
    growth += values[length - 2]! - values[0]!
    before = values[length - 1]!
  }
  return growth
}

it('makes the chunks that Thanos makes', () => {
  const samples: Sample[] = [10, 20, 5, 7, 9, 1, 2].map((value, i) => [i * 2 * minute + 1, value])
  expect(coarse(columnsOf(samples))).toEqual(downsample(samples, fiveMinutes))
  expect(coarse(columnsOf([[1, NaN]]))).toEqual([])
})

it('an hour made of five minutes is an hour made of samples', () => {
  const rng = seededRng(7)
  const samples: Sample[] = []
  let value = 0
  let growth = 0
  for (let time = 17; time < 20 * 24 * hour; time += 3 * minute) {
    const step = rng.below(10)
    const isReset = rng.chance(0.001)
    value = isReset ? step : value + step
    if (samples.length > 0) growth += step
    if (!rng.chance(0.1) || isReset || samples.length === 0) samples.push([time, value])
    else {
      value = value - step
      growth = growth - step
    }
  }
  const fine = coarse(columnsOf(samples))
  const downsampler = new Downsampler(hour)
  for (const { bytes } of fine) downsampler.addPoints(bytes)
  const chunks = downsampler.finish()
  expect(fine.length).toBeGreaterThan(40)
  expect(chunks.length).toBeLessThan(6)
  for (const made of [fine, chunks]) {
    const { count, sum, min, max } = pointsOf(made)
    const total = (points: readonly Sample[]): number => points.reduce((all, [, one]) => all + one, 0)
    expect(total(count)).toBe(samples.length)
    expect(total(sum)).toBe(total(samples))
    expect(growthOf(made)).toBe(growth)
    expect(Math.max(...max.map(([, one]) => one))).toBe(Math.max(...samples.map(([, one]) => one)))
    expect(min.every(([, one], i) => one <= max[i]![1])).toBe(true)
    expect(made.every(({ minTime }, i) => i === 0 || minTime > made[i - 1]!.maxTime)).toBe(true)
  }
})

it('native histograms keep sums and counters, and a reset begins a chunk', () => {
  const samples = new SampleColumns()
  for (const [i, count] of [1, 2, 5, 1, 3].entries()) samples.push(i * 2 * minute, 0, histogramOf(count))
  const fine = coarse(samples)
  expect(fine.map(({ minTime, maxTime }) => [minTime, maxTime])).toEqual([
    [4 * minute, 4 * minute],
    [8 * minute, 8 * minute],
  ])
  const downsampler = new Downsampler(hour)
  for (const { bytes } of fine) downsampler.addPoints(bytes)
  for (const made of [fine, downsampler.finish()])
    expect(
      made.map(({ bytes }) => {
        const { count, sum, counter } = decodeParts(bytes)
        return [count.values[0], sum.histograms![0]!.count, counter.histograms![0]!.count]
      }),
    ).toEqual([[3, 8, 5], [2, 4, 3]]) // prettier-ignore
})
