// From the appender through records to shards, against a Map. Appends are smaller and larger than a record may be.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { LogAppender } from '../../../../src/storage/shards/main/appender.ts'
import { Arrivals } from '../../../../src/storage/shards/worker/arrivals.ts'
import { OpenSeries } from '../../../../src/storage/shards/main/open-series.ts'
import { countsLength } from '../../../../src/storage/shards/shared/counts.ts'
import { Shard } from '../../../../src/storage/shards/worker/shard.ts'
import { readAnnouncements } from '../../../../protocols/bus/announcements.ts'
import { decodeWriteBatch, WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import type { SampleBatch } from '../../../../src/core/model/appender.ts'
import { customBucketsSchema, type Histogram } from '../../../../src/core/model/histogram.ts'
import { decodeLabels, labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import {
  expectSameLines,
  expectSelection,
  flatHistogram,
  modelSeed,
  numberedLabels,
  sampleText,
  type ModelSeries,
} from '../../../support/tsdb/series-model.ts'

/** What NATS takes by default. */
const recordBytesMax = (1 << 20) - 1024
const nothing: SampleBatch = {
  length: 0,
  handles: new Uint32Array(0),
  values: new Float64Array(0),
  times: null,
  timeMs: 0,
}

function world() {
  const clock = simulatedClock(1e6)
  const head = new Head(new ChunkStore(simulatedDisk(seededRng(1)), () => '/chunks', 1 << 30), {
    samplesPerChunk: 120,
    chunkRangeMs: 7_200_000,
  })
  const exemplars = new ExemplarRing(100_000)
  const shard = new Shard(0, head, exemplars, silentLogger)
  const log = { isFull: false }
  const appender: LogAppender = new LogAppender({
    clock,
    shards: 1,
    publisher: 1,
    lingerMs: 1,
    appliedWaitMs: () => 1000,
    outstandingBytesMax: 1 << 30,
    recordBytesMax,
    log: {
      async append(_, bytes, { publisher, sequence }) {
        if (log.isFull) return { kind: 'full', why: 'no space' }
        if (bytes.length > recordBytesMax) return { kind: 'tooBig', bytesMax: recordBytesMax }
        const refusals: number[] = []
        shard.apply(shard.applied + 1, publisher, sequence, bytes, new Float64Array(countsLength), refusals)
        appender.applied(0, shard.applied, Uint32Array.from(refusals))
        return { kind: 'ok', offset: shard.applied }
      },
    },
  })
  const model = new Map<number, ModelSeries>()
  const note = (n: number, time: number, value: number | Histogram): void => {
    if (!model.has(n)) model.set(n, { labels: numberedLabels(n), samples: new Map() })
    model.get(n)!.samples.set(time, sampleText(value))
  }
  const open = (first: number, count: number) =>
    Uint32Array.from({ length: count }, (_, i) => appender.open(numberedLabels(first + i)))
  const drain = () => Promise.all([appender.drain(), clock.advance(100)])
  return {
    clock,
    appender,
    log,
    head,
    drain,
    exemplars,
    open,
    note,
    check: () =>
      expectSelection(
        mergedSource(head, () => []),
        model.values(),
        [],
      ),
  }
}

// 1,024: refs of a publisher; 4,096: a run of one series; 16,384: samples after which the size of the record is checked
it.each([
  [1025, 1],
  [1, 4097],
  [3, 16_385],
  [30, 2500],
])('%i series with %i samples each, whose refs then go to other series', async (count, each) => {
  const rng = seededRng(modelSeed)
  const { appender, drain, open, note, check } = world()
  for (const round of [0, 1]) {
    const own = open(round * count, count)
    const length = count * each
    const handles = Uint32Array.from({ length }, (_, i) => own[Math.floor(i / each)]!)
    const times = Float64Array.from(handles, (_, i) => (i % each) * 10 + rng.below(10))
    const values = times.map(() => rng.next())
    for (let i = 0; i < length; i++) note(round * count + Math.floor(i / each), times[i]!, values[i]!)
    expect(await appender.append({ length, handles, values, times, timeMs: 0 })).toMatchObject({ appended: length })
    for (const handle of own) appender.release(handle)
    await drain()
  }
  check()
})

it('the announcements of several failed records are too large for one record', async () => {
  const { clock, appender, log, head } = world()
  const handles = Uint32Array.from({ length: 1500 }, (_, n) => appender.open(['a', `${n}`.padEnd(1000, 'x') + n]))
  const batch = { ...nothing, length: handles.length, handles, values: new Float64Array(handles.length) }
  log.isFull = true
  // After each failure, the appender pauses before it encodes so many labels again
  for (let i = 0; i < 2; i++)
    await Promise.all([expect(appender.append(batch)).rejects.toThrow('no space'), clock.advance(60_000)])
  log.isFull = false
  expect(await appender.append(batch)).toMatchObject({ appended: handles.length })
  expect(head.live).toBe(handles.length)
})

it('more refs are released at once than fit into one record', async () => {
  const { appender, head, drain } = world()
  const labels = labelBytes(['a', 'b'])
  const handles = Array.from({ length: 270_001 }, () => appender.openBytes(labels))
  await drain()
  for (const handle of handles) appender.release(handle)
  await drain()
  expect(head.holders[0]).toBe(0)
  expect(appender.openBytes(labels)).toBeLessThan(handles.length)
})

const sparse = (buckets: number) => Array.from({ length: buckets }, () => ({ offset: 1, length: 1 }))
const bounds = (count: number) => ({
  schema: customBucketsSchema,
  customBounds: Float64Array.from({ length: count }, (_, i) => i),
})
it.each([
  ['3 buckets', 3000, flatHistogram(3, 1)],
  ['15 buckets with gaps', 3000, flatHistogram(15, 1, { positiveSpans: sparse(15) })],
  ['160 buckets with gaps', 500, flatHistogram(160, 1, { positiveSpans: sparse(160) })],
  ['2 buckets in use of 40 custom ones', 3000, flatHistogram(2, 1, bounds(40))],
])('histograms with %s, %i in one append', async (_, count, histogram) => {
  const { appender, open, note, check } = world()
  const handles = open(0, count)
  // The second append has no announcements, which take a part of the record
  for (const timeMs of [1, 2]) {
    const histograms = Array.from(handles, (handle) => ({ handle, timeMs, histogram }))
    for (let n = 0; n < count; n++) note(n, timeMs, histogram)
    expect(await appender.append({ ...nothing, histograms })).toMatchObject({ appended: count })
  }
  check()
})

it.each([
  [10_000, 32],
  [3000, 120],
])('%i exemplars with %i characters in one append', async (count, characters) => {
  const { appender, exemplars, open } = world()
  const [handle] = open(0, 1)
  const given = Array.from({ length: count }, (_, timeMs) => ({
    handle,
    labels: ['id', `${timeMs}`.padEnd(characters, '語')],
    value: 0.5,
    timeMs,
    hasTime: true,
  }))
  await appender.append({ ...nothing, exemplars: given })
  expectSameLines(
    Array.from(exemplars.entries(), ({ exemplar }) => exemplar.labels[1]!),
    given.map(({ labels }) => labels[1]!),
  )
})

it('open series are announced again as they were, before and after their list is compacted', () => {
  const rng = seededRng(modelSeed)
  const open = new OpenSeries()
  const model = new Map<number, string>()
  let compactions = 0
  const models = new Map<number, string[]>()
  for (let sequence = 1; sequence <= 30; sequence++) {
    const builder = new WriteBatchBuilder()
    for (let ref = rng.below(9); ref < 2000; ref += 1 + rng.below(9)) {
      const labels = numberedLabels(rng.below(1e6))
      builder.announce(ref, labelBytes(labels), sequence)
      model.set(ref, `${ref} ${labels.join()} ${sequence}`)
    }
    const released = [...model.keys()].filter(() => rng.chance(0.2))
    for (const ref of released) model.delete(ref)
    open.note({ sequence, announced: builder.announced(), released })
    if (open.needsTidying) {
      finishSteps(open.tidy(sequence - 1))
      compactions++
    }
    models.set(sequence + 1, [...model.values()].sort())
    // The last two records may still be sent again.
    for (const before of [sequence - 1, sequence + 1]) {
      const got: string[] = []
      for (const record of finishSteps(open.recordsBefore(before, 10_000, 0)))
        readAnnouncements(decodeWriteBatch(record).announcements, (ref, bytes, from, to, createdUs) =>
          got.push(`${ref} ${decodeLabels(bytes.subarray(from, to)).join()} ${createdUs}`),
        )
      expectSameLines(got.sort(), models.get(before) ?? [])
    }
  }
  expect(compactions).toBeGreaterThan(1)
})

it.each([100, 2000, 2001, 3000])('the oldest sample after each of %i records is known, or an earlier time', (count) => {
  const rng = seededRng(modelSeed)
  let arrivals = new Arrivals()
  const times = Array.from({ length: count }, (_, i) => (i - (count === 100 ? rng.below(20) : 0)) * 10_000)
  for (const [i, time] of times.entries()) {
    arrivals.note(i + 1, time)
    if (rng.chance(0.01)) arrivals = new Arrivals(arrivals.state())
  }
  // Only the newest 2,000 are exact
  for (let offset = count, oldest = Infinity; offset >= 0; oldest = Math.min(oldest, times[--offset]!))
    if (count - offset < 2000) expect(arrivals.oldestSince(offset)).toBe(oldest)
    else expect(arrivals.oldestSince(offset)).toBeLessThanOrEqual(oldest)
})
