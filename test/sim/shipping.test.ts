// A storage whose blocks are uploaded, and a bucket that is away for a while: no sample is ever in neither of them.
import { expect, it, vi } from 'vitest'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { History } from '../../src/storage/bucket/history.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { isDense, readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { openSeries, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld, type WorldOptions } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { shippingOf } from '../support/buckets/history.ts'
import { connectStorage } from '../../src/server/storage/shipped-storage.ts'
import { withPatches } from '../../src/storage/bucket/blocks/patches.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'

const startMs = 1_699_999_920_000
const rangeMs = 240_000
const windows = 12

/** A storage that keeps two windows, and the history that uploads its blocks. */
async function open(options: Partial<WorldOptions & { denseAfterMs: number }> = {}) {
  const blocks = { ...smallWorld.blocks, maxBlockMs: rangeMs, retentionMs: 2 * rangeMs }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, {
    ...smallWorld,
    chunkRangeMs: rangeMs,
    blocks,
    ...options,
  })
  const storage = (await world.open())!
  const bucketDisk = simulatedDisk(seededRng(2))
  bucketDisk.makeDirectory('/bucket')
  const bucket = new DirectoryBucket(bucketDisk, '/bucket')
  const history = new History(
    {
      directory: '/history',
      cacheBytes: 1e9,
      listEveryMs: 1e9,
      identity: { externalLabels: ['cluster', 'eu'], replicaLabels: [] },
    },
    { bucket, disk: world.disk, clock: world.clock, logger: silentLogger },
  )
  await history.list()
  const shipping = shippingOf(history, world, rangeMs, (deps) => connectStorage({ ...deps, storage, hive: null }))
  return {
    world,
    storage,
    bucketDisk,
    bucket,
    history,
    shipping,
    upload: () => history.upload().then(() => shipping.run()),
  }
}

it('retention removes nothing that is not in the bucket', async () => {
  const { world, storage, bucketDisk, bucket, history, upload } = await open()
  const isAway = (): boolean =>
    world.clock.nowMs() > startMs + 3 * rangeMs && world.clock.nowMs() < startMs + 8 * rangeMs
  const put = bucket.put.bind(bucket)
  bucket.put = async (...args) => {
    if (isAway()) throw new PromhiveError('UNAVAILABLE', 'the bucket is away')
    return put(...args)
  }
  const handles = openSeries(
    storage,
    Array.from({ length: 10 }, (_, i) => `s${i}`),
  )
  const model = new StorageModel()
  const oldestOf = (disk: typeof bucketDisk, directory: string): number =>
    Math.min(Infinity, ...blockNames(disk, directory).map((ulid) => readMeta(disk, `${directory}/${ulid}`).minTime))
  let kept = 0
  for (let round = 0; world.clock.nowMs() < startMs + windows * rangeMs; round++) {
    expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
    await world.clock.advance(15_000)
    if (round % 4 !== 0) continue
    await world.run(storage.maintain())
    await world.clock.advance(1_000)
    await world.run(upload().catch(() => {}))
    const oldest = oldestOf(world.disk, '/data')
    // what is not here any more is there
    if (oldest < Infinity && oldest > startMs + rangeMs)
      expect(history.status().uploadedUntilMs).toBeGreaterThanOrEqual(oldest)
    if (isAway()) kept = Math.max(kept, (world.clock.nowMs() - oldest) / rangeMs)
  }
  expect(kept).toBeGreaterThan(4)
  const uploaded = blockNames(bucketDisk, '/bucket').map((ulid) => readMeta(bucketDisk, `/bucket/${ulid}`))
  expect(uploaded.length).toBeGreaterThanOrEqual(windows - 3)
  uploaded.forEach((meta, i) => {
    if (i > 0) expect(meta.minTime).toBe(uploaded[i - 1]!.maxTime)
    if (i > 0) expect(meta.stats.numSamples).toBeGreaterThanOrEqual(10 * 14)
  })
  // now that all is uploaded, retention is back where it should be
  expect((world.clock.nowMs() - oldestOf(world.disk, '/data')) / rangeMs).toBeLessThan(6)
  await world.run(storage.close())
  await history.close()
})

it('a conversion to dense blocks causes no upload, and keeps all comparisons with the bucket', async () => {
  const denseAfterMs = 3_600_000
  const { world, storage, bucket, history, shipping, upload } = await open({ blocks: smallWorld.blocks, denseAfterMs })
  const handles = openSeries(storage, ['a', 'b', 'c', 'd'])
  const model = new StorageModel()
  const blocks = () => blockNames(world.disk, '/data').map((ulid) => readMeta(world.disk, `/data/${ulid}`))
  while (world.clock.nowMs() < startMs + 6 * rangeMs) {
    await model.append(world, storage, handles, world.clock.nowMs())
    await world.clock.advance(15_000)
  }
  while (world.clock.nowMs() < startMs + denseAfterMs) {
    await world.run(storage.maintain().then(upload))
    await world.clock.advance(rangeMs)
  }
  const { localSources } = await world.run(shipping.observe())
  expect(blocks().map(isDense)).not.toContain(true)
  expect(localSources.length).toBeGreaterThan(3)

  const put = vi.spyOn(bucket, 'put')
  for (let round = 0; round < 10; round++) {
    await world.run(storage.maintain())
    await world.clock.advance(rangeMs)
    expect(await world.run(shipping.observe())).toMatchObject({ localSources, pending: [], uncovered: [] })
    await world.run(upload())
  }
  expect(blocks().map(isDense)).not.toContain(false)
  expect(storage.shipping!.uploaded(blocks())).toEqual(blocks())
  expect(put).not.toHaveBeenCalled()
  await world.run(storage.close())
  await history.close()
})

it.each([1, 3])('a shard whose series have ended does not hold up the others, with %i workers', async (workers) => {
  const shards = 8
  const { world, storage, bucketDisk, history, upload } = await open({
    shards,
    workers,
    wholeBlocksDirectory: '/whole',
  })
  const model = new StorageModel()
  const names = Array.from({ length: 60 }, (_, i) => `s${i}`)
  const all = [...openSeries(storage, names)]
  const inShards = (...some: number[]) => new Map(all.filter(([, handle]) => some.includes(handle % shards)))
  // shard 7 never has a series
  const ended = inShards(2, 5)
  const living = inShards(0, 1, 3, 4, 6)
  expect(Math.min(ended.size, living.size)).toBeGreaterThan(4)
  /** Both until `endedMs`, then only those that live on. */
  const run = async (endedMs: number, untilMs: number): Promise<void> => {
    for (let round = 0; world.clock.nowMs() < untilMs; round++) {
      const handles = world.clock.nowMs() < endedMs ? new Map([...living, ...ended]) : living
      expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
      await world.clock.advance(15_000)
      if (round % 4 !== 0) continue
      await world.run(storage.maintain())
      await world.clock.advance(1_000)
      await world.run(upload())
    }
  }
  const counts = (disk: typeof bucketDisk, directory: string) => {
    const metas = blockNames(disk, directory).map((ulid) => readMeta(disk, `${directory}/${ulid}`))
    return new Map(metas.map(({ minTime, stats }) => [(minTime - first) / rangeMs, stats.numSamples]))
  }
  const first = Math.floor(startMs / rangeMs) * rangeMs
  const sent = (window: number): number => {
    const isIn = (time: number): boolean => Math.floor((time - first) / rangeMs) === window
    return [...model.series.values()].reduce((sum, samples) => sum + [...samples.keys()].filter(isIn).length, 0)
  }
  const check = (windowsMin: number): void => {
    const uploaded = counts(bucketDisk, '/bucket')
    expect(uploaded.size).toBeGreaterThanOrEqual(windowsMin)
    expect([...uploaded]).toEqual(Array.from(uploaded, (_, window) => [window, sent(window)]))
    // the copies for Thanos' sidecar are the same
    for (const [window, samples] of counts(world.disk, '/whole')) expect(samples).toBe(sent(window))
  }
  await run(startMs + 1.5 * rangeMs, startMs + 8 * rangeMs)
  check(6)
  // the series come back: their shards cut what they had kept
  await run(Infinity, startMs + 12 * rangeMs)
  check(10)
  expect(world.disk.list('/data/promhive/ended')).toEqual([])
  expect(world.errors).toEqual([])
  await world.run(storage.close())
  await history.close()
})

/** Appends to ten series until `untilMs`, and uploads once a minute. */
async function appendUntil({ world, storage, upload }, model: StorageModel, untilMs: number, uploads = true) {
  const handles = openSeries(
    storage,
    Array.from({ length: 10 }, (_, i) => `s${i}`),
  )
  for (let round = 0; world.clock.nowMs() < untilMs; round++) {
    if (uploads && round % 4 === 0) {
      await world.run(storage.maintain())
      await world.clock.advance(1_000)
      await world.run(upload())
    }
    await model.append(world, storage, handles, world.clock.nowMs())
    await world.clock.advance(15_000)
  }
  return handles
}

/** Samples of the first window: in the bucket, and in the model. */
function firstWindow({ bucketDisk }, model: StorageModel) {
  const metas = blockNames(bucketDisk, '/bucket').map((ulid) => readMeta(bucketDisk, `/bucket/${ulid}`))
  const times = [...model.series.values()].flatMap((samples) => [...samples.keys()])
  return [
    metas.find(({ minTime }) => minTime === startMs)?.stats.numSamples,
    times.filter((time) => time < startMs + rangeMs).length,
  ]
}

it.each([1, rangeMs])(
  'a window that begins with a restored block of %i ms is uploaded when it is complete',
  async (spanMs) => {
    const opened = await open()
    writeBlock(opened.world.disk, '/data', [{ labels: { __name__: 'restored' }, samples: [[startMs, 1]] }], {
      maxTime: startMs + spanMs,
    })
    const model = new StorageModel()
    await appendUntil(opened, model, startMs + 3 * rangeMs)
    const [uploaded, sent] = firstWindow(opened, model)
    expect(uploaded).toBe(sent + 1)
  },
)

it('late samples that arrive before their window is uploaded are in the bucket', async () => {
  const opened = await open({ outOfOrderTimeWindowMs: 3 * rangeMs })
  const model = new StorageModel()
  const handles = await appendUntil(opened, model, startMs + 1.75 * rangeMs, false)
  await model.appendLate(opened.world, opened.storage, [...handles][0], startMs + 7)
  expect(model.late).toBe(1)
  await appendUntil(opened, model, startMs + 4 * rangeMs)
  const [uploaded, sent] = firstWindow(opened, model)
  expect(uploaded).toBe(sent)
})

it('late samples reach the bucket even if their shard never cuts a block', async () => {
  const opened = await open({ shards: 32, outOfOrderTimeWindowMs: 9 * rangeMs })
  const { world, storage, bucket } = opened
  const model = new StorageModel()
  const used = new Set((await appendUntil(opened, model, startMs + 4 * rangeMs)).values().map((handle) => handle % 32))
  const idle = [...openSeries(storage, 'abcdefgh'.split(''))].find(([, handle]) => !used.has(handle % 32))
  for (const timeMs of [startMs + 2 * rangeMs, startMs + 7]) await model.appendLate(world, storage, idle, timeMs)
  await appendUntil(opened, model, startMs + 5 * rangeMs)
  const { blocks } = await new CatalogReader(withPatches(bucket), world.clock).read()
  expect(blocks.filter(({ samples }) => samples === 1).map(({ minTime }) => minTime - startMs)).toEqual([
    7,
    2 * rangeMs,
  ])
})
