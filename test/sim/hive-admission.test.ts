// A node joins while no member has contact. The members may be alive behind a split, and take themselves for the whole
// hive.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { variants } from '../support/long-tests.ts'
import { runningHive } from '../support/hive/running.ts'

const timeout = 60_000

async function hiveOf(names) {
  const { world, workload } = await runningHive(7, names)
  await world.clock.advance(20_000)
  const write = (name) => {
    const { appender } = world.node(name).storage
    const handles = Uint32Array.of(appender.open(['__name__', 'probe']))
    return world.run(
      appender.append({ length: 1, handles, values: Float64Array.of(1), times: null, timeMs: world.clock.nowMs() }),
    )
  }
  return { world, workload, write }
}

it.each(variants([[['a']], [['a', 'b']]]))(
  'takes no writes while the members %j are behind a split',
  { timeout },
  async (members) => {
    const { world, workload, write } = await hiveOf(members)
    const split = (isCut) => {
      for (const name of members) {
        world.nats.setCutOff(name, isCut)
        world.network.setPartitioned(name, 'c', isCut)
        world.network.setPartitioned('c', name, isCut)
      }
    }
    split(true)
    world.startNode('c')
    await world.clock.advance(90_000)
    await expect(write('c')).rejects.toThrow('this node has joined the hive, and no member knows of it yet')
    expect(world.log.filter((line) => line.includes('this node rejects writes'))).toHaveLength(1)
    split(false)
    await world.clock.advance(20_000)
    expect(await write('c')).toMatchObject({ appended: 1, pending: false })
    expect(workload.violations).toEqual([])
    world.end()
  },
)

it('goes on alone when the members are dead and drained', { timeout }, async () => {
  const { world, write } = await hiveOf(['a'])
  world.crash('a')
  world.startNode('b')
  await world.clock.advance(10_000)
  const { membership } = world.node('b')
  await world.run(membership.drain(1))
  await world.clock.advance(70_000)
  expect(membership.table.nodes.map(({ state }) => state)).toEqual(['left', 'member'])
  expect(await write('b')).toMatchObject({ appended: 1, pending: false })
  world.end()
})

it('takes writes from its start while a member has contact', { timeout }, async () => {
  const { world, write } = await hiveOf(['a'])
  world.startNode('b')
  while (world.node('b') === null) await world.clock.advance(5)
  expect(await write('b')).toMatchObject({ appended: 1 })
  world.end()
})

it('logs that a node is unresponsive when it has crashed, and not while it joins', async () => {
  const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 240_000 })
  const warnings = () => world.log.filter((line) => line.includes('A node of the hive is unresponsive'))
  calm(world)
  for (const name of 'abc') {
    world.startNode(name)
    await world.clock.advance(20_300)
  }
  expect(warnings()).toEqual([])
  world.crash('c')
  await world.clock.advance(15_000)
  expect(warnings()).toHaveLength(2)
  world.end()
})
