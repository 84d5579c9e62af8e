// Both servers of an HA pair send a backlog to a node with little memory, which writes the first one to blocks before
// the second arrives.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { WriteReceiver } from '../../src/ingest/receiver/remote-write.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { pairsBackend } from '../../src/server/prometheus/receiving/pairs-backend.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { openPairLog } from '../../src/server/storage/pair-log.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const stepMs = 60_000
const seriesCount = 300
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const question = { matchers: [{ name: '__name__', kind: '=', value: 'm' }], startMs: 0, endMs: 2e12, samplesMax: 1e6 }

it('the second backlog fills only what the first one lacks', async () => {
  const memory = { ...memoryBudget(2 ** 30), headBytes: 500_000 }
  const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 7_200_000, work: 'writes', storage: { memory } })
  calm(world)
  world.startNode('a')
  await world.clock.advance(10_000)
  const { storage } = world.node('a')
  const { clock, disk } = world.machine('a')
  const replicas = { labels: ['__replica__'], clock, ...pairsBackend(clock, null) }
  const shared = { metrics: new MetricsRegistry(), nowMs: () => clock.nowMs(), logger: silentLogger, seed: 1 }
  const receiver = new WriteReceiver({ ...shared, appender: storage.appender, replicas })
  await world.run(receiver.resume(await world.run(openPairLog('/data', { clock, disk, logger: silentLogger }))))

  const startMs = clock.nowMs() - 60 * stepMs
  // Server 0 has lost ten scrapes of series 0
  const send = async (replica: number, scrapes: number[]) => {
    const series = range(0, seriesCount).map((i) => ({
      labels: Object.entries({ __name__: 'm', __replica__: `${replica}`, i: `${i}` }),
      samples: scrapes
        .filter((k) => replica + i > 0 || k < 20 || k >= 30)
        .map((k) => [replica, startMs + k * stepMs + replica * 20_000]),
    }))
    expect(await world.run(receiver.receive('prometheus.WriteRequest', compressed(encodeV1(series))))).toMatchObject({
      status: 204,
    })
    await world.clock.advance(1_000)
  }
  await send(0, range(0, 10))
  await send(1, range(0, 9))
  await send(0, range(40, 43))
  await send(0, range(10, 40))
  expect(blockNames(disk, '/data')).not.toEqual([])
  await send(1, range(9, 42))

  const stored = (await world.run(storage.workers.requestAll(operations.samples, question))).flat()
  world.end()
  expect(stored).toHaveLength(seriesCount)
  const whole = '0'.repeat(43)
  const filled = '0'.repeat(20) + '1'.repeat(8) + '0'.repeat(13)
  for (const { labels, values } of stored) expect(values.join('')).toBe(labels[3] === '0' ? filled : whole)
})
