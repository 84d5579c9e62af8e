import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { decodeChunk } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { OpenHistogramChunk } from '../../../../src/storage/tsdb/chunks/open-histogram.ts'
import { PackedNumbers } from '../../../../src/storage/tsdb/chunks/packed-numbers.ts'
import { slotBytesFor } from '../../../../src/storage/tsdb/head/histogram-slot.ts'
import { OpenHistograms } from '../../../../src/storage/tsdb/head/open-histograms.ts'
import { counterOf, essence, histogramRunArbitrary } from '../../../support/tsdb/histograms.ts'

/**
 * Appends the runs in turns, so that the series share the encoders, and reads them back. Returns the number of chunks.
 */
function check(runs, afterStep = (_) => {}) {
  const found = runs.map(() => new SampleColumns())
  let chunks = 0
  const onClosed = (series, slot) => {
    chunks++
    expect(OpenHistogramChunk.resume(slot.isFloat, slot.bytes()).bytes()).toEqual(slot.bytes())
    decodeChunk(slot.encoding, slot.bytes(), slot.minTime, slot.maxTime, found[series])
  }
  const open = new OpenHistograms({ samplesPerChunk: 120, windowMs: 1e15, onClosed })
  const timeOf = (i) => 1_700_000_000_000 + i * 15_000 + (i % 7)
  for (let i = 0; runs.some((run) => i < run.length); i++) {
    for (const [series, run] of runs.entries()) if (i < run.length) open.append(series, timeOf(i), run[i])
    afterStep(open)
  }
  for (const [series, run] of runs.entries()) {
    open.close(series)
    const { times, histograms, length } = found[series]
    expect(Array.from({ length }, (_, i) => [times[i], essence(histograms[i])])).toEqual(
      run.map((one, i) => [timeOf(i), essence(one)]),
    )
  }
  expect(open.byteLength).toBe(0)
  return chunks
}

it('series of any histograms keep their samples', async () => {
  const run = fc.array(fc.oneof(histogramRunArbitrary(false), histogramRunArbitrary(true)), {
    minLength: 1,
    maxLength: 2,
  })
  const runs = fc.array(
    run.map((parts) => parts.flat()),
    { minLength: 3, maxLength: 3 },
  )
  await fc.assert(
    fc.property(runs, (drawn) => void check(drawn)),
    { seed: 1, numRuns: 25 },
  )
})

it.each([
  { isFloat: false, length: 40, first: 0 },
  { isFloat: false, length: 160, first: 0 },
  { isFloat: false, length: 10, first: 2 ** 29 - 100 },
  { isFloat: false, length: 10, first: 2 ** 32 - 100 },
  { isFloat: false, length: 3, first: 2 ** 49 },
  { isFloat: true, length: 40, first: 0.5 },
])(
  'a series never outgrows its slot (floats: $isFloat, $length buckets from $first on)',
  ({ isFloat, length, first }) => {
    const rng = seededRng(1)
    let buckets = new Float64Array(length).fill(first)
    const run = Array.from({ length: 130 }, () => ({
      ...counterOf((buckets = buckets.map((count) => count + rng.below(10)))),
      isFloat,
    }))
    const chunks = check([run], (open) => expect(open.byteLength).toBe(slotBytesFor(run[0])))
    expect(chunks).toSatisfy((count) => count > 1 && count < run.length / 10)
  },
)

it('packed numbers keep their values', () => {
  const numbers = [1, 63, 64, 8191, 8192, 2 ** 29 - 1, 2 ** 29, 2 ** 31, 2 ** 32, 2 ** 53, 0.1, Infinity, NaN].flatMap(
    (x) => [x, -x, 0],
  )
  const packed = new PackedNumbers()
  packed.reserve(numbers.length)
  for (const number of numbers) packed.put(number)
  packed.at = 0
  expect(numbers.map(() => packed.next())).toEqual(numbers)
})
