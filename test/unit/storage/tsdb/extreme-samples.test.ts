// Whatever the storage accepts, it reads back: from the head, after a restart, from a block and from a dense block.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { checkHistogram, checkStorable, histogramPartsMax } from '../../../../src/core/model/histogram-check.ts'
import { counterReset, type Histogram, type Span } from '../../../../src/core/model/histogram.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import type { Storage } from '../../../../src/server/storage/storage.ts'
import { operations } from '../../../../src/storage/shards/shared/operations.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { BitWriter, highHalf } from '../../../../src/storage/tsdb/chunks/bits.ts'
import { chunkEncoding, decodeChunk } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { OpenHistogramChunk } from '../../../../src/storage/tsdb/chunks/open-histogram.ts'
import { chunkTimeMax } from '../../../../src/storage/tsdb/chunks/xor-append.ts'
import { convertBlock } from '../../../../src/storage/tsdb/compact/convert.ts'
import { everything } from '../../../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../../../support/storage/world.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import { extremeFloat, extremeHistograms, extremeTime } from '../../../support/tsdb/extremes.ts'
import { counterOf, essence } from '../../../support/tsdb/histograms.ts'

type Sample = Readonly<{ timeMs: number; startMs: number; value: number | Histogram }>
type Columns = Readonly<{
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
  startTimes?: Float64Array | null
}>

const seed = Number(process.env['SEED'] ?? 1)
const nowMs = 1_700_000_160_000
const int32Max = 2 ** 31 - 1

const isValid = (value: number | Histogram): boolean => typeof value === 'number' || checkHistogram(value) === null
const isStorableTime = (timeMs: number): boolean => Math.abs(timeMs) < chunkTimeMax

/** The valid values of one series, each with a start time. */
const seriesArbitrary = fc
  .oneof(fc.array(extremeFloat, { minLength: 4 }), extremeHistograms, extremeHistograms)
  .map((values: (number | Histogram)[]) => values.filter(isValid))
  .chain((values) => fc.tuple(...values.map((value) => fc.record({ value: fc.constant(value), startMs: extremeTime }))))

/** Huge integer counts come back as floats. */
function comparable({ timeMs, startMs, value }: Sample): unknown {
  const content = typeof value === 'number' ? value : essence({ ...value, isFloat: true })
  return { timeMs, startMs, content }
}

function expectSamples(columns: Columns, length: number, wanted: readonly Sample[]): void {
  const read = Array.from({ length }, (_, i) => ({
    timeMs: columns.times[i]!,
    startMs: columns.startTimes?.[i] ?? 0,
    value: columns.histograms?.[i] ?? columns.values[i]!,
  }))
  const withKnownStarts = wanted.map((one) => (Math.abs(one.startMs) <= 2 ** 50 ? one : { ...one, startMs: 0 }))
  expect(read.map(comparable)).toEqual(withKnownStarts.map(comparable))
  // What is read may be sent on, to a receiver that checks it
  for (const { value } of read) if (typeof value !== 'number') expect(checkStorable(value)).toBeNull()
}

function append({ appender }: Storage, handle: number, { timeMs, startMs, value }: Sample) {
  const floats = typeof value === 'number' ? [value] : []
  return appender.append({
    length: floats.length,
    handles: Uint32Array.of(handle),
    values: Float64Array.from(floats),
    times: Float64Array.of(timeMs),
    startTimes: Float64Array.of(startMs),
    timeMs,
    histograms: typeof value === 'number' ? [] : [{ handle, timeMs, startTimeMs: startMs, histogram: value }],
  })
}

async function openWorld(): Promise<{ world: StorageWorld; storage: Storage }> {
  const options = { ...smallWorld, startTimes: true, outOfOrderTimeWindowMs: 60_000, exemplarsMax: 1000 }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), nowMs, options)
  return { world, storage: (await world.open())! }
}

it('a storage returns extreme samples from the head, after a restart and from its blocks', async () => {
  const property = fc.asyncProperty(fc.array(seriesArbitrary, { minLength: 10 }), fc.boolean(), async (all, isLate) => {
    const opened = await openWorld()
    const { world } = opened
    let { storage } = opened
    const series = all.map((samples) => samples.map((sample, i) => ({ ...sample, timeMs: nowMs + i })))
    for (const [n, samples] of series.entries()) {
      const handle = storage.appender.open(['__name__', 'm', 'n', String(n)])
      for (const sample of isLate ? samples.toReversed() : samples) await world.run(append(storage, handle, sample))
    }

    const expectAll = async (): Promise<void> => {
      const request = { ...everything, endMs: nowMs + 1000 }
      const found = (await world.run(storage.workers.requestAll(operations.samples, request)))!.flat()
      expect(found).toHaveLength(series.filter((samples) => samples.length > 0).length)
      for (const columns of found) expectSamples(columns, columns.times.length, series[Number(columns.labels[3])]!)
      expect(world.errors).toEqual([])
    }
    await expectAll()

    await world.run(storage.close())
    storage = (await world.open())!
    await expectAll()

    await world.clock.advance(3 * smallWorld.chunkRangeMs)
    for (const n of series.keys()) {
      const handle = storage.appender.open(['__name__', 'm', 'n', String(n)])
      await world.run(append(storage, handle, { timeMs: world.clock.nowMs(), startMs: 0, value: 1 }))
    }
    await world.clock.advance(smallWorld.chunkRangeMs)
    expect((await world.run(storage.workers.requestAll(operations.blocks, null)))!.flat()).not.toEqual([])
    await expectAll()
    await world.run(storage.close())
  })
  await fc.assert(property, { seed, numRuns: 12 })
})

it('a block and its dense form return extreme samples at extreme times', async () => {
  const times = fc.uniqueArray(fc.oneof(extremeTime.filter(isStorableTime), fc.integer()), { minLength: 10 })
  const property = fc.property(seriesArbitrary, times, fc.boolean(), (values, unsorted, hasStarts) => {
    fc.pre(values.length > 0)
    const sorted = Float64Array.from(unsorted).sort()
    const samples = values
      .slice(0, sorted.length)
      .map(({ value, startMs }, i) => ({ value, startMs: hasStarts ? startMs : 0, timeMs: sorted[i]! }))
    const columns = new SampleColumns()
    for (const { timeMs, startMs, value } of samples) {
      if (typeof value === 'number') columns.push(timeMs, value, null, startMs)
      else columns.push(timeMs, value.sum, value, startMs)
    }

    const disk = simulatedDisk(seededRng(1))
    const open = (ulid: string): BlockReader => BlockReader.open(disk, new PageCache(0), `/data/${ulid}`)
    const rows = [{ labels: { __name__: 'm' }, samples: [], chunks: encodeChunks(columns) }]
    const plain = open(writeBlock(disk, '/data', rows, { minTime: -chunkTimeMax, maxTime: chunkTimeMax }).ulid)
    const dense = open(finishSteps(convertBlock(disk, '/data', plain))!.ulid)
    for (const block of [plain, dense]) {
      block.select({ matchers: [], startMs: -Infinity, endMs: Infinity }).read(0, columns)
      expectSamples(columns, columns.length, samples)
    }
  })
  await fc.assert(property, { seed, numRuns: 400 })
})

it('extreme exemplars are returned, also after a restart', async () => {
  const exemplar = fc.record({ value: extremeFloat, timeMs: extremeTime })
  const property = fc.asyncProperty(fc.array(exemplar, { minLength: 10 }), async (exemplars) => {
    const { world, storage } = await openWorld()
    for (const [n, { value, timeMs }] of exemplars.entries()) {
      const handle = storage.appender.open(['__name__', 'm', 'n', String(n)])
      const sample = { length: 1, handles: Uint32Array.of(handle), values: Float64Array.of(1), times: null }
      const labels = ['trace_id', '𝒳'.repeat(120)]
      const batch = { ...sample, timeMs: nowMs, exemplars: [{ handle, labels, value, timeMs, hasTime: true }] }
      await world.run(storage.appender.append(batch))
    }

    const expectAll = async ({ workers }: Storage): Promise<void> => {
      const request = { matchers: [everything.matchers], startMs: -Infinity, endMs: Infinity, limit: 0 }
      const found = (await world.run(workers.requestAll(operations.exemplars, request)))!.flat()
      expect(found).toHaveLength(exemplars.length)
      for (const series of found) expect(series.exemplars).toMatchObject([exemplars[Number(series.seriesLabels[3])]])
    }
    await expectAll(storage)
    await world.run(storage.close())
    await expectAll((await world.open())!)
  })
  await fc.assert(property, { seed, numRuns: 3 })
})

const overflowing: Span[] = [
  { offset: 0, length: 1 },
  { offset: int32Max, length: 1 },
]
const withSpans = (positiveSpans: Span[], ...counts: number[]): Histogram => ({
  ...counterOf(Float64Array.from(counts)),
  positiveSpans,
})

it('refuses the bucket indexes that Prometheus refuses, and histograms too large for a chunk', () => {
  const check = (offset: number, ...counts: number[]) =>
    checkHistogram(withSpans([{ offset, length: counts.length }], ...counts))
  expect([check(int32Max, 1), check(-int32Max, 1)]).toEqual([null, null])
  expect(check(int32Max, 1, 1)).toBe(
    'positive side: span number 1 ends at bucket index 2147483648: histogram has a span whose bucket index is out of range',
  )
  expect(check(-int32Max - 1, 1)).toContain('span number 1 starts at bucket index -2147483648')
  expect(checkHistogram(counterOf(new Float64Array(histogramPartsMax)))).toContain('at most 400000 can be stored')
})

it('a record with a histogram that cannot be stored loses only that sample', async () => {
  const { world, storage } = await openWorld()
  const handle = storage.appender.open(['__name__', 'm'])
  const values = [counterOf(Float64Array.of(1)), withSpans(overflowing, 1, 1), counterOf(Float64Array.of(2))]
  const samples = values.map((value, i) => ({ timeMs: nowMs + i, startMs: 0, value }))
  const appended = []
  for (const sample of samples) appended.push((await world.run(append(storage, handle, sample)))!.appended)
  expect(appended).toEqual([1, 0, 1])

  const [columns] = (await world.run(storage.workers.requestAll(operations.samples, everything)))!.flat()
  expectSamples(columns!, columns!.times.length, [samples[0]!, samples[2]!])
})

it.each([
  { isFloat: false, spans: overflowing },
  { isFloat: true, spans: overflowing },
  // Where layouts were merged, the index has wrapped around
  { isFloat: false, spans: [overflowing[0]!, { offset: -int32Max, length: 1 }] },
])('a stored chunk with an overflowing bucket loses only the samples that use it: %j', ({ isFloat, spans }) => {
  const gauge = (...counts: number[]) => ({ ...withSpans(spans, ...counts), isFloat, counterReset: counterReset.gauge })
  const chunk = OpenHistogramChunk.start(1, gauge(3, 0), null).append(2, gauge(3, 1)).append(3, gauge(4, 0))
  const wanted = [
    { timeMs: 1, startMs: 0, value: counterOf(Float64Array.of(3)) },
    { timeMs: 3, startMs: 0, value: counterOf(Float64Array.of(4)) },
  ]
  for (const bytes of [chunk.bytes(), OpenHistogramChunk.resume(isFloat, chunk.bytes()).bytes()]) {
    const columns = new SampleColumns()
    decodeChunk(chunk.encoding, bytes, -Infinity, Infinity, columns)
    expectSamples(columns, columns.length, wanted)
  }
})

it('a stored start time beyond 2^53 is read as unknown', () => {
  const oneSampleWithStartTime = [0, 1, 0x80]
  const writer = new BitWriter(0)
  for (const byte of oneSampleWithStartTime) writer.put(byte, 8)
  const [timeMs, distanceMs] = [5, 2 ** 62]
  writer.varint64(0, timeMs)
  writer.put64(0, 0, 64)
  writer.varint64(highHalf(distanceMs), 0)

  const columns = new SampleColumns()
  decodeChunk(chunkEncoding.xor2, writer.written(), -Infinity, Infinity, columns)
  expect([columns.length, columns.times[0], columns.startTimes?.[0] ?? 0]).toEqual([1, timeMs, 0])
})
