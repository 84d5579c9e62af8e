// Damaged blocks whose only intact copy is in the bucket.
import { describe, expect, it, onTestFinished } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { repairOperations } from '../../src/storage/shards/shared/repair-operations.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { markForDeletion } from '../../src/storage/bucket/blocks/marks.ts'
import { uploadBlock } from '../../src/storage/bucket/blocks/upload.ts'
import { StorageVerification } from '../../src/replication/repair/verification.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { hour } from '../support/buckets/history.ts'
import { BucketServer, deleteSeries } from '../support/buckets/servers.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'
import { openSeries, readAll } from '../support/storage/model.ts'
import { smallWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const startMs = 1_700_000_000_000
const names = ['a', 'b', 'c', 'd']
const rowsAt = (timeMs) => names.map((name) => ({ labels: { __name__: `old_${name}` }, samples: [[timeMs, 1]] }))
const everything = [{ name: '__name__', kind: '=~', value: '.+' }]

/** Release 0.2 did not write these files. */
function forgetBucketState(disk) {
  for (const name of ['coverage.json', 'uploaded.json']) disk.remove(`/data/promhive/history/${name}`)
  disk.syncDirectory('/data/promhive/history')
}

/** A server with 80 samples of ten hours. */
async function uploadedServer(options = {}) {
  const store = new HiveBucket([], hour / 3)
  const server = new BucketServer(store, startMs, {
    shards: 2,
    workers: 2,
    chunkRangeMs: 2 * hour,
    outOfOrderTimeWindowMs: 24 * hour,
    ...options,
  })
  await server.start()
  onTestFinished(() => server.end())
  const { world } = server
  const node = () => server.nodes[0]
  const handles = Uint32Array.from(openSeries(node().storage, names).values())
  const append = (timeMs) =>
    world.run(
      node().storage.appender.append({ length: 4, handles, values: Float64Array.of(1, 2, 3, 4), times: null, timeMs }),
    )
  const write = async (samples) => {
    for (let i = 0; i < samples; i++) {
      await append(Math.floor(world.clock.nowMs()))
      await world.clock.advance(hour / 2)
    }
  }
  await write(20)
  const count = async () => {
    const query = names.map((name) => `count_over_time(${name}[1d])`).join('+')
    const input = {
      query,
      timeMs: world.clock.nowMs(),
      timeoutMs: null,
      limit: 0,
      lookbackMs: null,
      stats: 'none',
      cost: null,
      origin: {},
    }
    const { data, warnings } = await world.run(
      node().queries.instant({ ...input, useStartTimestamps: null }, new Cancel()),
    )
    return [Number(JSON.parse(Buffer.concat(data).toString()).result[0].value[1]), warnings.length]
  }
  const blockAt = (timeMs, shard) =>
    blockNames(world.disk, '/data')
      .map((name) => readMeta(world.disk, `/data/${name}`))
      .find((meta) => meta.shard?.shard === shard && meta.minTime <= timeMs && timeMs < meta.maxTime).ulid
  const flip = (path) => world.disk.damage(path, 12, Uint8Array.of(world.disk.read(path)[12] ^ 1))
  const scrub = () => world.run(node().storage.workers.requestAll(repairOperations.scrub, { shard: null }))
  const local = async () => ({
    samples: await world.run(readAll(node().storage)),
    losses: node().storage.workers.losses.all,
  })
  return { store, server, world, node, append, write, count, blockAt, flip, scrub, local }
}

describe('a single server', () => {
  it.each(['by itself', 'when the loss is accepted'])('answers in full, and stops warning %s', async (when) => {
    const { world, node, count, blockAt, flip } = await uploadedServer()
    const block = blockAt(startMs + 3 * hour, 1)
    flip(`/data/${block}/chunks/000001`)
    expect((await count())[1]).toBe(1)
    expect(await count()).toEqual([80, 1])
    if (when !== 'by itself') new StorageVerification(node().storage.workers, null).handle('acceptLosses')
    await world.clock.advance(when === 'by itself' ? hour : 1_000)
    expect(await count()).toEqual([80, 0])
    await world.clock.advance(2 * hour)
    expect(await count()).toEqual([80, 0])
    expect(world.disk.exists(`/data/damaged-${block}`)).toBe(true)
  })

  const cases = ['chunks/000001', 'index', 'meta.json', 'tombstones'].flatMap((file) =>
    [1, undefined].map((shard) => [file, shard]),
  )
  it.each(cases)(
    'repairs %s of shard %s after a restart, without deleted samples and those of other servers',
    async (file, shard) => {
      const { store, server, world, node, blockAt, flip, scrub, local } = await uploadedServer()
      const timeMs = startMs + hour / 4
      const backfill = rowsAt(timeMs).map((row) => ({ ...row, samples: [...row.samples, [timeMs + hour, 2]] }))
      if (shard === undefined) writeBlock(world.disk, '/data', backfill)
      const other = writeBlock(store.disk, '/other', rowsAt(timeMs + hour - 1), { minTime: timeMs })
      await uploadBlock(store.bucket, store.disk, `/other/${other.ulid}`, other, {
        labels: ['cluster', 'us'],
        source: 'sidecar',
        resolutionMs: 0,
        nowMs: 0,
      })
      await world.clock.advance(hour)
      await deleteSeries(world, node(), everything, 0, timeMs)
      const before = await local()
      const block = blockAt(timeMs, shard)
      flip(`/data/${block}/${file}`)
      await server.crash()
      await scrub()
      await world.clock.advance(hour)
      expect(await local()).toEqual(before)
      expect(world.disk.exists(`/data/damaged-${block}`)).toBe(true)
      await server.crash()
      expect(await local()).toEqual(before)
    },
  )

  it.each(['lacks late samples', 'has lost the block', 'is down'])('keeps the loss if the bucket %s', async (fault) => {
    const { store, world, append, write, blockAt, flip, scrub, local } = await uploadedServer()
    store.isAway = true
    if (fault === 'lacks late samples') await append(startMs + 1).then(() => write(6))
    if (fault === 'has lost the block') store.disk.remove(`/bucket/${blockNames(store.disk, '/bucket').sort()[0]}`)
    flip(`/data/${blockAt(startMs, 1)}/chunks/000001`)
    await scrub()
    store.isAway = fault === 'is down'
    await world.clock.advance(hour)
    expect((await local()).losses).toHaveLength(1)
    store.isAway = false
    await world.clock.advance(hour)
    expect((await local()).losses).toHaveLength(fault === 'is down' ? 0 : 1)
  })

  const upgrades = [false, true].flatMap((isCleaned) => [false, true].map((isRepeated) => ({ isCleaned, isRepeated })))
  it.each(upgrades)('does not undo a deletion of release 0.2: %o', async ({ isCleaned, isRepeated }) => {
    const { server, world, node, blockAt, flip, scrub, local } = await uploadedServer()
    await world.run(node().storage.appender.deleteSeries(everything, 0, startMs + 1))
    if (isCleaned) await world.run(node().storage.workers.requestAll(operations.cleanTombstones, null))
    forgetBucketState(world.disk)
    await server.crash()
    await world.clock.advance(hour)
    if (isRepeated) await deleteSeries(world, node(), everything, 0, startMs + 1)
    await world.clock.advance(hour)
    const before = await local()
    flip(`/data/${blockAt(startMs + hour, 1)}/chunks/000001`)
    await scrub()
    await world.clock.advance(hour)
    if (isRepeated) expect(await local()).toEqual(before)
    else expect((await local()).losses).toHaveLength(1)
  })

  it.each([false, true])(
    'keeps the loss if a window was removed from the bucket before a compaction; deletion: %s',
    async (deletes) => {
      const { store, world, node, write, blockAt, flip, scrub, local } = await uploadedServer({
        blocks: { ...smallWorld.blocks, maxBlockMs: 6 * hour },
      })
      const removed = readMeta(store.disk, `/bucket/${blockNames(store.disk, '/bucket').sort().at(-2)}`)
      const uncompacted = blockAt(removed.minTime, 1)
      await markForDeletion(store.bucket, removed.ulid, 'wrong data', world.clock.nowMs())
      await write(1)
      store.disk.remove(`/bucket/${removed.ulid}`)
      await write(11)
      const block = blockAt(removed.minTime, 1)
      expect(block).not.toBe(uncompacted)
      if (deletes) await deleteSeries(world, node(), [{ name: 'job', kind: '=', value: 'none' }], 0, Infinity)
      flip(`/data/${block}/chunks/000001`)
      await scrub()
      await world.clock.advance(hour)
      expect((await local()).losses).toHaveLength(1)
    },
  )

  it.each([true, false])(
    'after a deletion, keeps the loss only if a merged block hides a removed window: %s',
    async (isRemoved) => {
      const { store, world, node, write, blockAt, flip, scrub, local } = await uploadedServer({
        blocks: { ...smallWorld.blocks, maxBlockMs: 18 * hour },
      })
      const metas = () => blockNames(store.disk, '/bucket').map((name) => readMeta(store.disk, `/bucket/${name}`))
      await write(14)
      // The bucket merges this window's neighbours before the storage does
      const { ulid, minTime, maxTime } = metas().find((meta) => meta.minTime % (72 * hour) === 58 * hour)
      if (isRemoved) await markForDeletion(store.bucket, ulid, 'wrong data', world.clock.nowMs())
      await write(1)
      if (isRemoved) store.disk.remove(`/bucket/${ulid}`)
      await write(36)
      expect(metas().some((meta) => meta.minTime < minTime && meta.maxTime > maxTime)).toBe(true)
      await deleteSeries(world, node(), [{ name: 'job', kind: '=', value: 'none' }], 0, Infinity)
      flip(`/data/${blockAt(minTime, 1)}/chunks/000001`)
      await scrub()
      await world.clock.advance(hour)
      expect((await local()).losses).toHaveLength(isRemoved ? 1 : 0)
    },
  )
})

it.each(['damaged', 'missing'])(
  'a hive repairs a block that is %s on all replicas, without deleted samples',
  async (fault) => {
    const store = new HiveBucket([], 10_000)
    const hive = await new StoredHive(1, { openHistory: store.open }).start('a', 'b', 'c')
    const { world } = hive
    onTestFinished(() => world.end())
    await hive.write(3)
    await hive.wait(70)
    const remove = (id) =>
      hive.delete(id, 0, hive.startMs + 50_000, {
        ...world.node('c'),
        history: store.histories.get(world.node('c').storage),
      })
    await remove('3')
    for (const name of 'abc')
      for (const block of [0, 1].flatMap((shard) => hive.blocks(name, shard).slice(0, 1)))
        if (fault === 'missing') world.disk(name).remove(block)
        else hive.flip(name, `${block}/chunks/000001`)
    await hive.scrub()
    expect(hive.losses).toHaveLength(4)
    await remove('4')
    await hive.settle()
    expect(await hive.readReplicas()).toMatchObject([0, 1].map(() => ({ missing: 0, wrong: 0 })))
  },
)
