// A node dies for good with spooled samples, which the other node has only as hints.
import { expect, it, onTestFinished } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

it('the survivor saves the hints, and can then change its workers', { timeout: 180_000 }, async () => {
  const world = new HiveWorld(seededRng(1), { shards: 1, replicas: 2, chunkRangeMs: 7_200_000, work: 'writes' })
  onTestFinished(() => world.end())
  calm(world)
  for (const name of ['a', 'b']) {
    world.startNode(name)
    await world.clock.advance(15_000)
  }

  world.nats.setCutOff('b', true)
  const appender = world.node('b').storage.appender.lingering()
  const handles = Uint32Array.of(appender.open(['__name__', 'last']))
  const timeMs = Math.floor(world.clock.nowMs())
  await world.run(appender.append({ length: 1, handles, values: Float64Array.of(7), times: null, timeMs }))
  await world.clock.advance(10_000)
  world.crash('b')

  const obstacle = () => world.run(world.node('a').storage.workers.obstacle())
  expect(await obstacle()).toBe('samples are waiting for the log')
  await world.clock.advance(33 * 60_000)
  expect(await obstacle()).toBeNull()

  await world.run(world.stopNode('a'))
  world.startNode('a')
  await world.clock.advance(30_000)
  const { values } = await world.run(world.node('a').roles.queries.ruleQuery('last', timeMs, new Cancel()))
  expect([...values]).toEqual([7])
})
