// The functions that handle all buckets of a histogram at once, against those for a single number.
import { expect, it } from 'vitest'
import { plainReading } from '../../../../protocols/exposition/entries.ts'
import { readProtobufEntries } from '../../../../protocols/exposition/protobuf.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { ReusedBuckets, reusedBucketsMax } from '../../../../src/core/model/bucket-pool.ts'
import { BitReader, BitWriter } from '../../../../src/storage/tsdb/chunks/bits.ts'
import { PackedNumbers } from '../../../../src/storage/tsdb/chunks/packed-numbers.ts'
import {
  addVarbitInts,
  putVarbitInt,
  putVarbitInts,
  readVarbitInt,
} from '../../../../src/storage/tsdb/chunks/varbit.ts'
import { encodeFamilies, protoTypes } from '../../../support/metric-family.ts'

const aroundPowers = Array.from({ length: 50 }, (_, n) =>
  [-1, 0, 1].flatMap((by) => [2 ** n + by, 0 - (2 ** n + by)]),
).flat()
const values = Float64Array.from([...aroundPowers, ...Array.from({ length: 4200 }, (_, i) => i - 2100), 0, 1, 0])

it.each([0, 1, 2, 3, 4, 5, 6, 7])('varbit numbers from bit %i on', (start) => {
  const single = new BitWriter(0)
  const run = new BitWriter(0)
  for (const writer of [single, run]) writer.put(0xff, start)
  for (const value of values) putVarbitInt(single, value)
  putVarbitInts(run, values, values.length)
  expect(Buffer.compare(run.written(), single.written())).toBe(0)
  const reader = new BitReader()
  const sums = new Float64Array(values.length + 8)
  reader.reset(single.written(), 0)
  reader.position = start
  expect(values.map(() => readVarbitInt(reader)).join()).toBe(values.join())
  reader.position = start
  expect(() => addVarbitInts(reader, sums, 0, sums.length)).toThrow('cannot decode chunk')
  expect(sums.subarray(0, values.length).join()).toBe(values.join())
})

it('packed runs of any width', () => {
  const runs = [[], ...aroundPowers.map((value) => [1, value, -1, value]), [0.5, 1]].map((run) =>
    Float64Array.from(run),
  )
  for (const run of [...runs, values]) {
    const packed = new PackedNumbers()
    const read = new Float64Array(run.length)
    packed.reserve(run.length + 1)
    packed.putAll(run, 0, run.length)
    packed.view = new DataView(packed.view.buffer, 0, packed.at)
    packed.at = 0
    packed.readAll(read, 0, read.length)
    expect([read.join(), packed.at]).toEqual([run.join(), packed.view.byteLength])
  }
})

it('scraped deltas, packed or not', () => {
  const deltas = [1, ...aroundPowers]
  const spans = [[0, deltas.length]]
  const histogram = { positiveSpans: spans, positiveDeltas: deltas, negativeSpans: spans, negativeDeltas: deltas }
  const body = encodeFamilies([{ name: 'h', type: protoTypes.histogram, metrics: [{ histogram }] }])
  const read = [...readProtobufEntries(body, { ...plainReading, nativeHistograms: true })].at(-1).histogram
  let count = 0
  const counts = Float64Array.from(deltas, (delta) => (count += delta))
  expect([read.positiveBuckets, read.negativeBuckets]).toEqual([counts, counts])
})

it.each([100, reusedBucketsMax, reusedBucketsMax * 10])('%i reused buckets of a series do not overlap', (total) => {
  const rng = seededRng(total)
  const buckets = new ReusedBuckets()
  for (let series = 0; series < 6; series++) {
    buckets.reset()
    const taken = Array.from({ length: Math.ceil(total / 32) }, (_, i) =>
      buckets.take(series < 2 ? 32 : 31 + rng.below(3)).fill(i),
    )
    expect(taken.findIndex((counts, i) => counts[0] !== i || counts.at(-1) !== i)).toBe(-1)
  }
})
