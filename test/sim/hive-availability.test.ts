// While every shard has an intact replica, no query fails. The queries follow each other closely, because a hive passes
// through some states in less than a second. RUNS=… runs each event with that many seeds.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { isLong } from '../support/long-tests.ts'

const runs = Number(process.env['RUNS'] ?? (isLong ? 5 : 1))
const question = {
  matchers: [{ name: '__name__', kind: '=', value: 'written' }],
  startMs: 0,
  endMs: Infinity,
  samplesMax: 1e6,
}
const rounds = 100
const roundMs = 200

const loseStorage = (world) => world.nats.loseAll()
const interrupt = (world, begin, end) => {
  begin()
  return world.clock.sleep(7_000).then(end)
}

// Node b is not queried, because some events end it.
it.each([
  ['NATS loses the storage of a single node', 'a', loseStorage],
  ['NATS loses its storage', 'abc', loseStorage],
  [
    'NATS restarts',
    'abc',
    (world) =>
      interrupt(
        world,
        () => world.nats.setDown(true),
        () => world.nats.setDown(false),
      ),
  ],
  ['a second node joins', 'a', (world) => world.startNode('b')],
  ['a fourth node joins', 'acd', (world) => world.startNode('b')],
  ['a node is drained', 'abc', (world) => world.node('a').membership.drain(world.node('b').membership.number)],
  ['one of two nodes is drained', 'ab', (world) => world.node('a').membership.drain(world.node('b').membership.number)],
  ['a node restarts', 'abc', (world) => world.restartNode('b', () => {})],
  [
    'a node crashes and returns',
    'abc',
    (world) =>
      interrupt(
        world,
        () => world.crash('b'),
        () => world.startNode('b'),
      ),
  ],
  ['the shards split', 'abc', (world) => world.node('a').membership.reshard(8)],
])('no query fails while %s', { timeout: 60_000 * runs }, async (_, names, event) => {
  for (let seed = 1; seed <= runs; seed++) {
    const rng = seededRng(seed)
    const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs: 600_000 })
    calm(world)
    const workload = new Workload(world, rng.fork(), [])
    for (const name of names) {
      world.startNode(name)
      await world.clock.advance(2_000)
    }
    await world.clock.advance(15_000)

    const happened = event(world)
    const outcomes = []
    for (let round = 0; round < rounds; round++) {
      for (const { storage } of world.nodes.filter(({ name }) => name !== 'b'))
        outcomes.push(
          storage.holders.requestAll(operations.samples, question).then(
            () => [],
            ({ message }) => [`round ${round}: ${message}`],
          ),
        )
      await world.clock.advance(roundMs)
    }
    await world.run(Promise.resolve(happened))
    expect(outcomes).toHaveLength(rounds * names.replace('b', '').length)
    expect((await world.run(Promise.all(outcomes))).flat(), `seed ${seed}`).toEqual([])
    expect(workload.violations, `seed ${seed}`).toEqual([])
    world.end()
  }
})
