// All nodes that have a replica of a shard lose power before they have taken a snapshot, and the NATS servers lose what
// they stored. What had come for the replicas is on the disks of the nodes; where that is lost as well, it is gone for
// good, and is told.
import { expect, it } from 'vitest'
import { goneStatus } from '../../src/replication/replicas/data-loss-logger.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelValue } from '../../src/core/model/labels.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { variants } from '../support/long-tests.ts'
import { writeEveryMs } from '../../actors/membership/timers.ts'

it.each(
  variants(
    [
      [['a', 'b', 'c'], 'nothing', 0, null],
      [['b', 'c'], 'their disks', 1, expect.any(Number)],
      // nobody is left who knows how much there was
      [['a', 'b', 'c'], 'their disks', 4, 0],
    ],
    2,
  ),
)('tells what is gone when %j lose power and %s', { timeout: 120_000 }, async (dying, losing, shards, records) => {
  const rng = seededRng(7)
  const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs: 240_000 })
  calm(world)
  const workload = new Workload(world, rng.fork(), [])
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(40_000)
  const lostMs = world.clock.nowMs()
  for (const name of dying) {
    world.crash(name)
    if (losing !== 'nothing') world.disk(name).remove('/data/promhive/received')
  }
  world.nats.loseAll()
  await world.clock.advance(3_000)
  for (const name of dying) world.startNode(name)
  await world.clock.advance(60_000)
  const told = world.log.filter((line) => line.includes('gone for good'))
  expect(told.length).toBe(shards === 0 ? 0 : 1)
  for (const { membership, storage } of world.nodes) {
    const gone = goneStatus(membership.table)
    expect(gone).toEqual(shards === 0 ? null : { records, shards, from: null, until: expect.any(String) })
    if (gone !== null) {
      expect(Date.parse(gone.until) - lostMs).toBeGreaterThan(0)
      expect(Date.parse(gone.until) - lostMs).toBeLessThan(20_000)
      expect(told[0]).toContain(JSON.stringify(gone))
    }
    // what is missing was written before that, or just before all nodes ended at once: it takes some time to reach a
    // replica, and its disk
    const [fromMs, untilMs] = gone === null ? [lostMs - writeEveryMs - 50, lostMs] : [0, Date.parse(gone.until)]
    const question = {
      matchers: [{ name: '__name__', kind: '=', value: 'written' }],
      startMs: 0,
      endMs: Infinity,
      samplesMax: 1e6,
    }
    const series = (await world.run(storage.holders.requestAll(operations.samples, question))).flat()
    for (const [client, samples] of workload.written) {
      const times = new Set(series.find(({ labels }) => labelValue(labels, 'client') === client)?.times)
      const missing = samples.filter(
        ({ timeMs, ackedMs }) => ackedMs < world.clock.monotonicMs() - 5_000 && !times.has(timeMs),
      )
      expect(missing.filter(({ timeMs }) => timeMs < fromMs || timeMs > untilMs)).toEqual([])
    }
  }
  world.end()
})
