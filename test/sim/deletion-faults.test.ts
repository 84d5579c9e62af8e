// A deletion applies exactly to the samples that were stored before it, wherever they are and whenever they reappear.
import { expect, it, onTestFinished } from 'vitest'
import { withPatches } from '../../src/storage/bucket/blocks/patches.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { HistoryWorld, hour, readText } from '../support/buckets/history.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { seal } from '../../src/storage/data-directory/sealed-blocks.ts'
import { directoryOf, makeDurableDirectory, replaceFile } from '../../src/core/ports/disk.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { originOf } from '../../src/storage/data-directory/origin.ts'
import { readLedgers } from '../../src/storage/shards/shared/ledger.ts'
import { Scraped } from '../support/buckets/scraped.ts'

const equal = [0, 1].map(() => ({ missing: 0, wrong: 0 }))

async function hiveOf(names: string, options = {}) {
  const hive = await new StoredHive(1, { shards: 1, ...options }).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  await hive.write(3)
  return hive
}

it('it reaches the foreign block of a node that was drained while down, until the block is imported anew', async () => {
  const hive = await hiveOf('abcd')
  const { world } = hive
  const { membership } = world.node('a')
  world.crash('d')
  await world.run(world.restartNode('c', () => hive.backfill('c', 1)))
  await hive.wait(15)
  world.crash('c')
  world.startNode('d')
  await world.run(membership.drain(membership.table.nodes.find(({ name }) => name === 'c').number))
  await hive.wait(120)
  await hive.delete('3')
  world.startNode('c')
  await hive.wait(45)
  expect(await hive.readReplicas()).toMatchObject(equal)
  hive.backfill('c', 1)
  await hive.maintain()
  await hive.wait(10)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each(['b', 'c'])('it reaches a block of %s that no other node has heard of', async (name) => {
  const hive = await hiveOf('abc')
  const { world } = hive
  world.node(name).member.repair.stop()
  hive.backfill(name)
  await hive.maintain()
  world.crash(name)
  await hive.wait(15)
  await hive.delete('3')
  await world.run(world.restartNode('a', () => {}))
  world.startNode(name)
  await hive.wait(20)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each(['a', 'b', 'c'])('it spares a later block of %s, although b applies it only afterwards', async (name) => {
  const hive = await hiveOf('abc')
  const { world } = hive
  world.crash('b')
  await hive.wait(10)
  await hive.delete('3')
  hive.backfill(name)
  await hive.maintain()
  world.startNode('b')
  await hive.wait(20)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

/** NATS loses its storage, `lost` goes down, and the logs continue from `behind`, which was down during `meanwhile`. */
async function loseLogs(hive, [lost, behind], meanwhile) {
  const { world } = hive
  // Until the replicas have the samples on their disks
  await hive.wait(20)
  world.crash(behind)
  await hive.wait(10)
  await meanwhile()
  await hive.wait(20)
  world.crash(lost)
  world.nats.setDown(true)
  world.nats.loseAll()
  world.startNode(behind)
  await hive.wait(5)
  world.nats.setDown(false)
  await hive.wait(120)
  expect([...hive.samples.values()]).not.toContain('maybe')
}

it('a replica that returns after the loss of the log brings its own deletions, and gets those of the hive', async () => {
  const hive = await hiveOf('abc')
  await loseLogs(hive, 'ab', () => hive.delete('4', 0, Infinity).then(() => hive.write(1)))
  await hive.delete('3')
  hive.world.startNode('a')
  await hive.wait(40)
  expect(hive.world.log.join()).toContain('Samples that only this node had')
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each([false, true])(
  'it reaches samples that are being handed over (their node then crashes: %s)',
  async (crashes) => {
    const hive = await hiveOf('abc')
    const { world } = hive
    await loseLogs(hive, 'ab', () => hive.write(1))
    world.startNode('a')
    while (world.node('a') === null) await world.clock.step()
    // Holds back a reading of the ledgers until it is out of date
    const { holders, appender } = world.node('a').storage
    const requestAll = holders.requestAll.bind(holders)
    const isRead = Promise.withResolvers()
    const isDeleted = Promise.withResolvers()
    holders.requestAll = (...request) => requestAll(...request).finally(() => (isRead.resolve(), isDeleted.promise))
    await world.run(isRead.promise)
    await hive.delete('3', 0, Infinity, world.node('b'))
    isDeleted.resolve()
    if (crashes) {
      await world.clock.settle()
      await world.run(appender.drain())
      world.crash('a')
      world.startNode('a')
    }
    await hive.wait(40)
    expect(await hive.readReplicas()).toMatchObject(equal)
  },
)

it('a shard gets it from another one if its log is lost with the only replica that had it, and gets it once', async () => {
  const hive = await hiveOf('abcd', { shards: 2 })
  await hive.wait(10)
  const { rows, nodes } = hive.world.node('a').membership.table
  const names = rows[0].ready.map((node) => nodes.find(({ number }) => number === node).name)
  expect(names).toHaveLength(2)
  await loseLogs(hive, names, async () => {
    for (const id of '012345') await hive.delete(id, 0, Infinity, hive.world.node(names[0]))
  })
  expect(await hive.read()).toMatchObject(equal[0])
  await hive.write(1)
  hive.world.startNode(names[0])
  await hive.wait(40)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

/** A server whose bucket has samples of `b` that were deleted in a run without it. One has been written again. */
async function deletedWithoutBucket(server) {
  await server.scrape(4)
  server.system.hasBucket = false
  await server.system.crash()
  await server.delete('b')
  await server.append(server.nowMs - 6.1 * hour)
  return server
}

it('it reaches the bucket through two restores without one', async () => {
  const server = await deletedWithoutBucket(await Scraped.server())
  await server.system.restore(await server.system.snapshot())
  server.system.hasBucket = true
  await server.system.restore(await server.system.snapshot())
  expect([await server.count(), await server.count('b')]).toEqual([[17], [1]])
  await server.system.world.clock.advance(2 * hour)
  await server.system.restore([])
  expect(await server.count('b')).toEqual([1])
})

it.each(['eu', 'us'])(
  'that of a server of %s which joins a hive reaches its own blocks in the bucket',
  async (cluster) => {
    const store = new HiveBucket()
    const alone = Object.assign(store.sharedWith({ cluster }), { everyMs: hour / 3 })
    const server = await Scraped.server(alone, {}, 1_700_000_000_000 - (cluster === 'eu' ? 9 : 7) * hour)
    const { disk, storage } = (await deletedWithoutBucket(server)).node
    const files = { disk, dataDirectory: '/data', random: simulatedRandom(1) }
    await server.run(
      seal(
        { ...files, origin: () => originOf({ ...files, clock: server.system.world.clock }, storage.workers) },
        (to) => storage.workers.snapshotTo(to, false),
      ),
    )
    const hive = await Scraped.hive(store)
    await hive.scrape(3)
    const { world } = hive.system
    world.startNode('d')
    world.crash('d')
    for (const path of filesBelow(disk, '/data/promhive/sealed')) {
      makeDurableDirectory(world.disk('d'), directoryOf(path))
      replaceFile(world.disk('d'), path, disk.read(path))
    }
    world.startNode('d')
    await hive.scrape(2)
    for (const node of hive.system.nodes) expect((await hive.count('b', node))[0]).toBe(hive.written + 1)
    // The hive does not have the labels `us`, so it must not delete on behalf of whoever has them now
    expect((await hive.catalog()).deletions).toMatchObject(cluster === 'eu' ? [{ owner: ['cluster', 'eu'] }] : [])
    expect((await hive.problems()).join().includes('bucket rename --from=cluster=us --to=cluster=eu')).toBe(
      cluster === 'us',
    )
  },
)

it('a request that is sent again and again takes one entry of the ledger, and a start repeats none', async () => {
  const server = await Scraped.server()
  await server.scrape(3)
  for (const name of 'babb') await server.scrape(0.25).then(() => server.delete(name))
  expect(await server.run(readLedgers(server.node.storage.holders))).toHaveLength(2)
  await server.append(server.nowMs - 6.1 * hour)
  await server.system.crash()
  await server.scrape(3)
  expect(await server.count('b')).toEqual([13])
  await server.system.restore([])
  expect(await server.count('b')).toEqual([(await server.count())[0] - 2])
})

it('it reaches a bucket that was not configured at the time, and spares what was written since', async () => {
  const store = new HiveBucket([], 10_000)
  let hasBucket = true
  const hive = await hiveOf('abc', { shards: 2, openHistory: async (node) => (hasBucket ? store.open(node) : null) })
  const { world } = hive
  const restart = async (withBucket) => {
    hasBucket = withBucket
    for (const name of 'abc') await world.run(world.restartNode(name, () => {}))
    await hive.wait(15)
  }
  const inBucket = async () => {
    await hive.wait(60)
    const reader = await new HistoryWorld(undefined, withPatches(store.bucket)).reader(
      { externalLabels: ['cluster', 'eu'], replicaLabels: [] },
      world.clock.nowMs(),
    )
    const { series } = await readText(reader, { matchers: [equals('id', '3')] })
    return Object.values(series).flatMap((text) => text.split(' ')).length
  }
  expect(await inBucket()).toBe(72)
  await restart(false)
  await hive.delete('3')
  hive.backfill('a')
  await restart(true)
  expect(await inBucket()).toBe(24)
  expect(await hive.readReplicas()).toMatchObject(equal)
})
