import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { HistogramListWriter, unpackHistograms } from '../../../../protocols/bus/batch-histograms.ts'
import { packList, unpackList } from '../../../../protocols/bus/batch-parts.ts'
import { ReusedBuckets, reusedBucketsMax, unpooled } from '../../../../src/core/model/bucket-pool.ts'
import { counterOf, histogramRunArbitrary } from '../../../support/tsdb/histograms.ts'

const writer = new HistogramListWriter()
const reused = new ReusedBuckets()
const samplesOf = (run) =>
  run.map((histogram, i) => ({ ref: i * 2 ** 26, timeMs: 1.7e12 + i, startTimeMs: -i, histogram }))
function bytesOf(samples) {
  for (const sample of samples) writer.add(sample)
  return writer.take()
}

/** Earlier releases read and write the list with the general codec. */
function check(run) {
  const samples = samplesOf(run)
  expect(unpackHistograms(bytesOf(samples))).toEqual(samples)
  expect(unpackHistograms(bytesOf(samples), reused)).toEqual(samples)
  expect(unpackList(bytesOf(samples))).toEqual(samples)
  expect(unpackHistograms(packList(samples))).toEqual(samples)
}

it.each([false, true])('any histograms pass between this release and earlier ones (floats: %s)', async (isFloat) => {
  await fc.assert(fc.property(histogramRunArbitrary(isFloat), check), { seed: 1, numRuns: 15 })
})

it('so do those that fill pages of buckets, or are too large for them', () => {
  check([0, 512, 512, 513, 512, 511, 512, 3000].map((length, i) => counterOf(new Float64Array(length).fill(i))))
})

it('so do numbers and lists of spans at the limits of their forms', () => {
  const one = counterOf(Float64Array.of(1))
  const numbers = [-0, 63, 64, 65, 66, 127, -1, 2 ** 31 - 1, 2 ** 31, -(2 ** 31), 2 ** 32, 0.5]
  check(numbers.map((zeroCount) => ({ ...one, zeroCount })))
  check(
    [0, 15, 16, 70].map((length) => ({
      ...one,
      positiveSpans: Array.from({ length }, (_, i) => ({ offset: i - 2, length: i })),
    })),
  )
})

it('a copy outlasts the next list, even one with more buckets than are reused', () => {
  const custom = (count, length) => ({
    ...counterOf(new Float64Array(length).fill(count)),
    customBounds: Float64Array.of(count),
  })
  const read = (run) => unpackHistograms(bytesOf(samplesOf(run)), reused).map(({ histogram }) => histogram)
  const copy = unpooled(read([custom(1, 2)])[0])
  const next = read([custom(2, 2), custom(3, reusedBucketsMax - 2), custom(4, 2)])
  expect([copy, next[0], next[2]]).toEqual([custom(1, 2), custom(2, 2), custom(4, 2)])
})

it('a list that ends early is corrupt', () => {
  const bytes = bytesOf(samplesOf([counterOf(Float64Array.of(1, 2))]))
  for (let length = 1; length < bytes.length; length += 7)
    expect(() => unpackHistograms(bytes.subarray(0, length))).toThrow(/cannot be unpacked/)
})
