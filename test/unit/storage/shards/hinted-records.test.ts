// Queries see hinted records as if the log had delivered them after everything that the replica has.
import { describe, expect, it } from 'vitest'
import { countsLength } from '../../../../src/storage/shards/shared/counts.ts'
import { HintedRecords } from '../../../../src/storage/shards/worker/hints/hinted-records.ts'
import { Shard } from '../../../../src/storage/shards/worker/shard.ts'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { WorkerJobs } from '../../../../src/storage/shards/worker/jobs.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { headPart, mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'

const options = { samplesPerChunk: 10, chunkRangeMs: 1e8 }
const matchers = [{ name: '__name__', kind: '=', value: 'm' }]

function recordOf(times, value) {
  const builder = new WriteBatchBuilder()
  builder.announce(0, labelBytes(['__name__', 'm']))
  for (const timeMs of times) builder.add(0, timeMs, value)
  return builder.encode(100, 1_000)
}

const directory = '/data/promhive/shards/0/hints'
const writer = 2 ** 33

function shardOf(disk, headOptions = options) {
  return new Shard(
    0,
    new Head(new ChunkStore(disk, () => '', Infinity), headOptions),
    new ExemplarRing(0),
    silentLogger,
  )
}

const applyFromLog = (shard, { publisher, sequence, bytes }) =>
  shard.apply(shard.applied + 1, publisher, sequence, bytes, new Float64Array(countsLength), [])

function hintsOf(disk, clock, main, hive = 'h') {
  const setup = {
    dataDirectory: '/data',
    hive,
    residentBytesMax: 128,
    headSegmentBytes: 128,
    blockSegmentBytesMax: 1 << 20,
  }
  const openBlock = (path) => BlockReader.open(disk, new PageCache(1 << 20), path)
  const hinted = new HintedRecords({
    disk,
    clock,
    log: silentLogger,
    jobs: new WorkerJobs(clock, 0),
    setup,
    shards: new Map([[0, main]]),
    openBlock,
  })
  hinted.load(main)
  return hinted
}

/** The samples of each series, by the value of its last label. */
function read(main, parts) {
  const set = mergedSource(main.head, () => parts).select({ matchers, startMs: 0, endMs: 1e9 })
  const found = new Map()
  for (let index = 0; index < set.length; index++) {
    const samples = new SampleColumns()
    set.read(index, samples)
    const texts = Array.from(samples.times.subarray(0, samples.length), (timeMs, i) => `${timeMs}=${samples.values[i]}`)
    if (texts.length > 0) found.set(set.labels(index).at(-1), texts)
  }
  return found
}

it('prefers stored samples to hints, and applies deletions to hints', () => {
  const disk = simulatedDisk(seededRng(1))
  const block = shardOf(disk)
  const main = shardOf(disk)
  applyFromLog(block, { publisher: 2 ** 32, sequence: 1, bytes: recordOf([10], 1) })
  // The second sample is late
  applyFromLog(main, { publisher: 2 ** 32, sequence: 1, bytes: recordOf([30, 20], 1) })
  const hinted = hintsOf(disk, simulatedClock(0), main)
  hinted.apply(main, { publisher: writer, sequence: 1, bytes: recordOf([10, 20, 30, 40, 50], 2) })
  const samples = () =>
    read(main, [headPart(block.head), ...hinted.parts(null)])
      .get('m')
      .join(' ')
  expect(samples()).toBe('10=1 20=1 30=1 40=2 50=2')
  hinted.delete(0, [{ matchers, startMs: 35, endMs: 45 }])
  expect(samples()).toBe('10=1 20=1 30=1 50=2')
})

/**
 * 300 records of ten refs, whose series keep being replaced. The log has delivered the first. A head is full after 40.
 */
async function longOutage() {
  const rng = seededRng(1)
  const disk = simulatedDisk(rng.fork())
  const clock = simulatedClock(0)
  const main = shardOf(disk, { samplesPerChunk: 10, chunkRangeMs: 20_000 })
  const expected = new Map()
  const pods = []
  const records = Array.from({ length: 300 }, (_, i) => {
    const builder = new WriteBatchBuilder()
    for (let ref = 0; ref < 10; ref++) {
      if (i === 0 || (ref > 0 && rng.chance(0.02))) {
        pods[ref] = `pod${expected.size}`
        expected.set(pods[ref], [])
        builder.announce(ref, labelBytes(['__name__', 'm', 'pod', pods[ref]]))
      }
      const value = rng.below(1_000)
      builder.add(ref, i * 1_000, value)
      expected.get(pods[ref]).push(`${i * 1_000}=${value}`)
    }
    return { publisher: writer, sequence: i + 1, bytes: builder.encode(i * 1_000, 1e9) }
  })
  applyFromLog(main, records[0])
  const hinted = hintsOf(disk, clock, main)
  /** Returns the number of records that were missing. */
  const send = (to) => records.filter((record) => !to.has(main, record)).map((record) => to.apply(main, record)).length
  send(hinted)
  await clock.advance(60_000)
  return { disk, clock, main, hinted, records, expected, send }
}

it('the hints of a dead writer move to the disk, and end with the retention despite later outages', async () => {
  const { disk, clock, main, hinted, expected } = await longOutage()
  const maintainFor = async (minutes) => {
    for (let minute = 0; minute < minutes; minute++) {
      hinted.maintain(main, -Infinity)
      await clock.advance(60_000)
    }
  }
  await maintainFor(5)
  expect(hinted.areSaved).toBe(false)

  const later = { publisher: 2 ** 32, sequence: 1, bytes: recordOf([clock.nowMs()], 1) }
  expected.set('m', [`${clock.nowMs()}=1`])
  hinted.apply(main, later)
  await maintainFor(32)
  expect(hinted.areSaved).toBe(true)

  hinted.close()
  const next = hintsOf(disk, clock, main)
  // Retention has passed only the hints of the dead writer
  next.maintain(main, 300_000)
  expect(read(main, next.parts(null))).toEqual(expected)

  applyFromLog(main, later)
  next.maintain(main, -Infinity)
  expect(read(main, next.parts(null))).toEqual(expected)
  next.maintain(main, 300_000)
  expect([next.parts(null), disk.list(directory)]).toEqual([[], []])
})

describe('in a long outage', () => {
  it('only the latest samples and series stay in memory, and queries see all', async () => {
    const { main, hinted, expected } = await longOutage()
    expect(read(main, hinted.parts(null))).toEqual(expected)
    expect(hinted.blocks()).toHaveLength(7)
    expect(hinted.heads()).toHaveLength(1)
    expect(hinted.heads()[0].live).toBeLessThan(expected.size / 3)
  })

  it.each([
    { name: 'the records after the last block', damage: () => {}, missing: 12 },
    {
      name: 'all records if the checkpoint is damaged',
      damage: (disk) => disk.write(`${directory}/checkpoint-1`, new Uint8Array(9)),
      missing: 299,
    },
    { name: 'all records if a block is missing', damage: (disk, [, block]) => disk.remove(block.path), missing: 299 },
    { name: 'all records in another hive', damage: () => {}, hive: 'other', missing: 299 },
  ])('a start after a power cut needs $name', async ({ damage, hive, missing }) => {
    const { disk, clock, main, hinted, expected, send } = await longOutage()
    disk.crash()
    damage(disk, hinted.blocks())
    const next = hintsOf(disk, clock, main, hive)
    expect(send(next)).toBe(missing)
    expect(read(main, next.parts(null))).toEqual(expected)
  })

  it('a query keeps its hints while the log delivers them, and then no file is left', async () => {
    const { disk, main, hinted, records, expected } = await longOutage()
    const before = shardOf(disk)
    applyFromLog(before, records[0])
    const query = hinted.openParts(null, [])
    for (const record of records) applyFromLog(main, record)
    hinted.discardIfDelivered(main)
    expect(hinted.parts(null)).toEqual([])
    expect(read(before, query.parts)).toEqual(expected)
    query.close()
    expect(disk.list(directory)).toEqual([])
  })

  it('deleted samples do not return from the blocks, also after a power cut', async () => {
    const { disk, clock, main, hinted, records, expected, send } = await longOutage()
    for (const record of records.slice(1, 100)) applyFromLog(main, record)
    const deletion = { matchers, startMs: 0, endMs: 1e9 }
    main.deleteSamples(deletion)
    hinted.delete(0, [deletion])
    disk.crash()
    const next = hintsOf(disk, clock, main)
    send(next)
    expect(read(main, next.parts(null)).get('pod0')).toEqual(expected.get('pod0').slice(100))
  })

  it('a full disk keeps the samples in memory', async () => {
    const { disk, clock, main, hinted, expected, send } = await longOutage()
    hinted.forget(0)
    disk.setFree(0)
    send(hinted)
    await clock.advance(60_000)
    expect(hinted.blocks()).toEqual([])
    expect(read(main, hinted.parts(null))).toEqual(expected)
  })

  it('hints follow the refs that the log has changed since the previous hint', async () => {
    const { main, hinted, records, expected, send } = await longOutage()
    hinted.forget(0)
    hinted.apply(main, records[1])
    for (const record of records.slice(1, 200)) applyFromLog(main, record)
    send(hinted)
    expect(read(main, hinted.parts(null))).toEqual(expected)
  })
})
