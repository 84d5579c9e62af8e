// Disks and clocks that go wrong at moments which real processes rarely hit (test/e2e/hive-{disks,clocks}.test.ts).
import { expect, it } from 'vitest'
import { usedBytes } from '../../cluster/placement/disk-space.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { runningHive } from '../support/hive/running.ts'

const setRetention = (world, name, retention) => {
  const { storage } = world.node(name)
  return world.run(storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, ...retention } }))
}
const replicasOf = (world, number) =>
  world.node('b').membership.table.rows.filter(({ ready }) => ready.includes(number)).length

it('lets the other replica lead a shard whose leader runs out of space during its split', async () => {
  const { world } = await runningHive(1, ['a', 'b'])
  await world.clock.advance(20_000)
  const { membership } = world.node('a')
  const [leader, other] = membership.table.rows[0].ready
  const disk = world.disk(leader === membership.number ? 'a' : 'b')
  disk.setFree(0)
  disk.space = () => ({ freeBytes: 2 ** 30, totalBytes: 2 ** 40 })
  await world.run(membership.reshard(8))
  await world.clock.advance(8_000)
  expect(membership.table.rows[0]).toMatchObject({ ready: [other], learning: [leader] })
  disk.setFree(2 ** 40)
  await world.clock.advance(60_000)
  expect([leader, other].map((node) => replicasOf(world, node))).toEqual([8, 8])
})

it('drains a node whose disk is full', async () => {
  const { world } = await runningHive(2, ['a', 'b', 'c'])
  await world.clock.advance(30_000)
  world.disk('a').setFree(0)
  await world.run(world.node('b').membership.drain(1))
  await world.clock.advance(40_000)
  expect([1, 2, 3].map((node) => replicasOf(world, node))).toEqual([0, 4, 4])
})

it('drops a copy that is larger than its source has reported, and keeps its own blocks', async () => {
  const { world } = await runningHive(3, ['a', 'b', 'c'], 40_000)
  await world.clock.advance(158_000)
  for (const name of ['a', 'b'])
    world.node(name).membership.attachStorage({
      diskReport: () => ({
        limitBytes: 0,
        freeBytes: 2 ** 30,
        shards: 4,
        replicas: [0, 1, 2, 3].map((shard) => [shard, 1, 0]),
      }),
    })
  const { membership } = world.node('c')
  const replicas = replicasOf(world, 3)
  const blocks = blockNames(world.disk('c'), '/data')
  await world.clock.advance(2_000)
  await setRetention(world, 'c', { retentionBytes: Math.ceil(1.2 * usedBytes(membership.diskOf(3))) })
  await world.run(membership.drain(1))
  await world.clock.advance(8_000)
  await world.run(world.node('c').storage.maintain())
  expect(world.log.filter((line) => line.includes('does not fit'))).toHaveLength(4 - replicas)
  expect([replicasOf(world, 3), blockNames(world.disk('c'), '/data')]).toEqual([replicas, blocks])
})

it('deletes nothing by age while its clock is wrong', async () => {
  const { world } = await runningHive(4, ['a', 'b', 'c'], 40_000)
  await world.clock.advance(158_000)
  const blocksWith = async (skewMs) => {
    world.machine('c').skewMs = skewMs
    await world.clock.advance(2_000)
    await setRetention(world, 'c', { retentionMs: 1 })
    await world.run(world.node('c').storage.maintain())
    return blockNames(world.disk('c'), '/data')
  }
  const before = blockNames(world.disk('c'), '/data')
  expect(await blocksWith(1_800_000)).toEqual(before)
  expect((await blocksWith(0)).length).toBeLessThan(before.length)
})
