import fc from 'fast-check'
import { expect, it } from 'vitest'
import { HistogramListWriter, unpackedHistograms } from '../../../protocols/bus/batch-histograms.ts'
import { packed, unpacked } from '../../../protocols/bus/batch-parts.ts'
import { counterOf, histogramRunArbitrary } from '../../support/tsdb/histograms.ts'

const writer = new HistogramListWriter()
const samplesOf = (run) => run.map((histogram, i) => ({ ref: i * 2 ** 26, timeMs: 1.7e12 + i, startTimeMs: -i, histogram }))
function bytesOf(samples) {
  for (const sample of samples) writer.add(sample)
  return writer.take()
}

/** Earlier releases read and write the list with the general codec. */
function check(run) {
  const samples = samplesOf(run)
  expect(unpackedHistograms(bytesOf(samples))).toEqual(samples)
  expect(unpacked(bytesOf(samples))).toEqual(samples)
  expect(unpackedHistograms(packed(samples))).toEqual(samples)
}

it.each([false, true])('any histograms pass between this release and earlier ones (floats: %s)', (isFloat) => {
  fc.assert(fc.property(histogramRunArbitrary(isFloat), check), { seed: 1, numRuns: 15 })
})

it('so do those that fill pages of buckets, or are too large for them', () => {
  check([0, 512, 512, 513, 512, 511, 512, 3000].map((length, i) => counterOf(new Float64Array(length).fill(i))))
})

it('a list that ends early is corrupt', () => {
  const bytes = bytesOf(samplesOf([counterOf(Float64Array.of(1, 2))]))
  for (let length = 1; length < bytes.length; length += 7)
    expect(() => unpackedHistograms(bytes.subarray(0, length))).toThrow(/cannot be unpacked/)
})
