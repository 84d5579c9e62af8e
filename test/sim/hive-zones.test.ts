// Queries read from a replica in their node's zone where there is one, and still see every acknowledged sample.
import { expect, it, vi } from 'vitest'
import { LogStatus } from '../../src/replication/writing/log-status.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'

const names = ['a', 'b', 'c', 'd']

async function hiveIn(zones) {
  const rng = seededRng(3)
  const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs: 600_000, zones })
  calm(world)
  for (const name of names) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(45_000)
  const served = names.map((name) => vi.spyOn(world.node(name).storage.workers, 'requestAbout'))
  /** The nodes whose replicas serve a query of this node. */
  const readBy = async (name) => {
    const question = { matchers: [], startMs: 0, endMs: 1, limit: 0 }
    for (const spy of served) spy.mockClear()
    await world.run(world.node(name).storage.holders.requestAll(operations.labelNames, question))
    return names.filter((_, i) => served[i].mock.calls.some(([, operation]) => operation === operations.labelNames))
  }
  return { world, rng, readBy }
}

it(
  'reads in its own zone, from leaders while NATS confirms nothing, and misses no sample',
  { timeout: 120_000 },
  async () => {
    const { world, rng, readBy } = await hiveIn({ a: 'east', b: 'west', c: 'east', d: 'west' })
    expect([await readBy('a'), await readBy('d')]).toEqual([
      ['a', 'c'],
      ['b', 'd'],
    ])

    const lookup = vi
      .spyOn(LogStatus.prototype, 'endOf')
      .mockRejectedValue(new PromhiveError('UNAVAILABLE', 'NATS does not respond'))
    expect(await readBy('a')).toEqual(names)
    lookup.mockRestore()
    await world.clock.advance(11_000)
    expect(await readBy('a')).toEqual(['a', 'c'])

    const workload = new Workload(world, rng.fork(), [])
    await world.clock.advance(15_000)
    world.crash('c')
    await world.clock.advance(15_000)
    expect(workload.violations).toEqual([])
    world.end()
  },
)

it('reads from the leaders without zones', { timeout: 120_000 }, async () => {
  const { world, readBy } = await hiveIn({})
  expect(await readBy('a')).toEqual(names)
  world.end()
})

it('keeps the zone of a node that cannot determine it at a restart', { timeout: 120_000 }, async () => {
  const zones = { a: 'east' }
  const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 600_000, work: 'writes', zones })
  for (const [given, expected] of [['east', 'east'], [null, 'east'], ['', '']]) {
    zones.a = given
    world.startNode('a')
    await world.clock.advance(5_000)
    expect(world.node('a').membership.table.nodes[0].zone).toBe(expected)
    world.crash('a')
  } // prettier-ignore
})
