// A deletion applies exactly to the samples that were stored before it, wherever they are and whenever they reappear.
import { expect, it, onTestFinished } from 'vitest'
import { withPatches } from '../../src/history/blocks/patches.ts'
import { equals } from '../../src/model/matcher.ts'
import { HistoryWorld, readText } from '../support/buckets/history.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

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

it('it reaches the samples that a replica hands over after the loss of the log', async () => {
  const hive = await hiveOf('abc')
  const { world } = hive
  world.crash('b')
  await hive.wait(10)
  await hive.delete('4', 0, Infinity)
  await hive.write(1)
  await hive.wait(20)
  world.crash('a')
  world.nats.setDown(true)
  world.nats.loseAll()
  world.startNode('b')
  await hive.wait(5)
  world.nats.setDown(false)
  await hive.wait(120)
  await hive.delete('3')
  expect([...hive.samples.values()]).not.toContain('maybe')
  world.startNode('a')
  await hive.wait(40)
  expect(world.log.join()).toContain('Samples that only this replica')
  expect(await hive.readReplicas(hive.nextMs - 240_000)).toMatchObject(equal)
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
