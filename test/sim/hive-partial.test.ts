// While all nodes with an in-sync replica of a shard are down, another node makes a partial replica from the log.
// It never passes for an in-sync one.
import { expect, it } from 'vitest'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { variants } from '../support/long-tests.ts'

const timeout = 120_000

/**
 * Three nodes whose logs lack their first records: `trimmed` in the course of time, or `replaced` after the servers
 * have lost them.
 */
async function hiveWithShortLogs(logs) {
  const rng = seededRng(7)
  const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs: 40_000, snapshotEveryMs: 15_000 })
  calm(world)
  const workload = new Workload(world, rng.fork(), [])
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(30_000)
  if (logs === 'replaced') {
    world.nats.loseAll()
    await world.clock.advance(20_000)
  } else while ([0, 1, 2, 3].some((shard) => world.nats.stream(shard).first === 1)) await world.clock.advance(10_000)
  /** The number of samples in a range that node a reads, and its warnings. */
  const read = async (startMs, endMs) => {
    const gaps = new Gaps({ startMs })
    const question = {
      matchers: [{ name: '__name__', kind: '=~', value: 'up|mark|written' }],
      startMs,
      endMs,
      samplesMax: 1e6,
    }
    const series = (
      await world.run(world.node('a').storage.holders.requestAll(operations.samples, question, undefined, gaps))
    ).flat()
    return { samples: series.reduce((sum, { times }) => sum + times.length, 0), warnings: gaps.warnings() }
  }
  const untilMs = world.clock.nowMs() - 5_000
  const whole = await read(0, untilMs)
  expect(whole.warnings).toEqual([])
  return { world, workload, read, whole, readOld: () => read(0, untilMs) }
}

const lacksOld = [expect.stringMatching(/samples from before .* may be missing/)]

it.each(
  variants(
    [
      ['replaced', 0],
      ['trimmed', 0],
      // a minute after the first crash, the node with the partial replica is told to make an in-sync one
      ['trimmed', 30_000],
      // it is told so while the second node is dead already, but not yet missed
      ['trimmed', 59_000],
    ],
    2,
  ),
)(
  'with %s logs, and %i ms between two crashes, old samples come back with one node',
  { timeout },
  async (logs, betweenMs) => {
    const { world, workload, read, whole, readOld } = await hiveWithShortLogs(logs)
    world.crash('b')
    await world.clock.advance(betweenMs)
    world.crash('c')
    await world.clock.advance(40_000)
    expect((await readOld()).warnings).toEqual(lacksOld)
    const nowMs = world.clock.nowMs()
    expect((await read(nowMs - 15_000, nowMs)).warnings).toEqual([])
    await world.clock.advance(30_000)
    world.startNode('c')
    await world.clock.advance(30_000)
    expect(
      world.node('a').membership.table.rows.map(({ ready, partial }) => [ready.toSorted((a, b) => a - b), partial]),
    ).toEqual(Array.from({ length: 4 }, () => [[1, 3], undefined]))
    // the replicas that node a has now are in-sync
    world.crash('c')
    await world.clock.advance(10_000)
    expect(await readOld()).toEqual(whole)
    expect(workload.violations).toEqual([])
    world.end()
  },
)

it(
  'after all nodes were stopped, one that starts alone does not report dropped samples, and none is missing',
  { timeout },
  async () => {
    const { world, workload, whole, readOld } = await hiveWithShortLogs('trimmed')
    for (const name of ['c', 'b', 'a']) await world.run(world.stopNode(name))
    world.startNode('a')
    await world.clock.advance(30_000)
    for (const name of ['b', 'c']) world.startNode(name)
    await world.clock.advance(30_000)
    const logged = (text) => world.log.filter((line) => line.includes(text))
    expect(logged('has created a partial replica')).not.toEqual([])
    expect(logged('samples are dropped')).toEqual([])
    expect([await readOld(), workload.violations]).toEqual([whole, []])
    world.end()
  },
)
