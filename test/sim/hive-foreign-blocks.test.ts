// Every node of a hive has the blocks that Prometheus has left, whichever shards it has. Deletions and retention must
// reach all of them.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const names = ['a', 'b', 'c', 'd']
const old = { name: '__name__', kind: '=', value: 'old' }

/** Four nodes with 20 series in a foreign block. With four workers, some have a first worker without any shard. */
async function hiveWith(workers) {
  const world = new HiveWorld(seededRng(5), { shards: 4, chunkRangeMs: 240_000, storage: { workers } })
  const { clock } = world
  calm(world)
  for (const name of names) {
    world.startNode(name)
    await clock.advance(2_000)
  }
  await clock.advance(40_000)
  const maintain = async () => {
    for (const { storage } of world.nodes) await world.run(storage.maintain())
  }
  const rows = Array.from({ length: 20 }, (_, i) => ({
    labels: { __name__: 'old', i: `${i}` },
    samples: [[clock.nowMs() - 1e6, 1]],
  }))
  const [block] = names.map((name) => writeBlock(world.disk(name), '/data', rows).ulid)
  await maintain()
  /** The series that all replicas have together. With two replicas of each shard, each series counts twice. */
  const count = async () => {
    const question = { matchers: [old], startMs: 0, endMs: clock.nowMs(), samplesMax: 1e6 }
    let sum = 0
    for (const { storage } of world.nodes) {
      const shards = [0, 1, 2, 3].filter((shard) => storage.workers.holds(shard))
      sum += (await world.run(storage.workers.requestAbout(shards, operations.samples, question))).flat().length
    }
    return sum
  }
  expect(await count()).toBe(40)
  const deleteHalf = () =>
    world.run(world.node('a').storage.appender.deleteSeries([old, { name: 'i', kind: '=~', value: '1.' }], 0, 2e12))
  const restartAll = async () => {
    for (const name of names) {
      await world.run(world.restartNode(name, () => {}))
      await clock.advance(10_000)
    }
  }
  const nodesWithBlock = () => names.filter((name) => blockNames(world.disk(name), '/data').includes(block))
  return { world, clock, block, count, maintain, deleteHalf, restartAll, nodesWithBlock }
}

it.each([1, 4])('a deletion holds at once, after restarts and after cleaning, with %i workers', async (workers) => {
  const { world, clock, count, deleteHalf, restartAll, nodesWithBlock } = await hiveWith(workers)
  await deleteHalf()
  await clock.advance(100)
  expect(await count()).toBe(20)
  await restartAll()
  expect(await count()).toBe(20)
  for (const { storage } of world.nodes) await world.run(storage.workers.requestAll(operations.cleanTombstones, null))
  expect(nodesWithBlock()).toEqual([])
  expect(await count()).toBe(20)
  world.end()
})

it.each([
  [1, 10],
  [4, 10],
  [1, 200],
  [4, 200],
])('a deletion holds on a node with %i workers that was down for %i s', async (workers, seconds) => {
  const { world, clock, count, deleteHalf, restartAll } = await hiveWith(workers)
  world.crash('d')
  await clock.advance(1_000 * seconds - 8_000)
  await deleteHalf()
  await clock.advance(8_000)
  // The next copies of replicas begin after the deletion
  if (seconds > 60) world.disk('d').remove('/data/promhive/shards')
  world.startNode('d')
  await clock.advance(60_000)
  expect(
    world.node('d').membership.table.rows.some(({ ready }) => ready.includes(world.node('d').membership.number)),
  ).toBe(true)
  expect(await count()).toBe(20)
  await restartAll()
  expect(await count()).toBe(20)
  world.end()
})

it('retention sees the block on every node', async () => {
  const { world, block } = await hiveWith(1)
  for (const { storage } of world.nodes) {
    const responses = await world.run(storage.workers.requestAll(operations.maintain, null))
    expect(responses.flatMap(({ blocks }) => blocks.map(({ meta }) => meta.ulid))).toContain(block)
  }
  world.end()
})
