// A sender without a tenant or a partner returns after an outage, to a hive that has newer samples of other series.
import { expect, it, onTestFinished } from 'vitest'
import { dayMs, hourMs, minuteMs } from '../../src/core/base/time/units.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { WriteReceiver } from '../../src/ingest/receiver/remote-write.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { readAll } from '../support/storage/model.ts'

const range = (length: number) => Array.from({ length }, (_, i) => i)

async function startHive(names: readonly string[], retentionMs: number) {
  const memory = { ...memoryBudget(2 ** 30), headBytes: 500_000 }
  const world = new HiveWorld(seededRng(1), {
    shards: 1,
    chunkRangeMs: 2 * hourMs,
    work: 'writes',
    storage: { memory },
  })
  onTestFinished(() => world.end())
  calm(world)
  for (const name of names) {
    world.startNode(name)
    await world.clock.advance(30_000)
  }
  const { storage } = world.node('a')
  await world.run(storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, retentionMs } }))

  const nowMs = world.clock.nowMs()
  const shared = { metrics: new MetricsRegistry(), nowMs: () => world.clock.nowMs(), logger: silentLogger, seed: 1 }
  const receiver = new WriteReceiver({ ...shared, appender: storage.appender })
  /** Each sample has its age as its value. Returns the status. */
  const send = async (metrics: readonly string[], agesMs: readonly number[]) => {
    const samples = agesMs.map((ageMs) => [ageMs, nowMs - ageMs])
    const body = compressed(encodeV1(metrics.map((metric) => ({ labels: [['__name__', metric]], samples }))))
    return (await world.run(receiver.receive('prometheus.WriteRequest', body))).status
  }
  expect(await send(['online'], [0])).toBe(204)
  return { world, send, nowMs }
}

it('all replicas keep a backlog of three days, through cuts of blocks and a crash', async () => {
  const { world, send, nowMs } = await startHive(['a', 'b'], 15 * dayMs)
  const metrics = range(300).map((i) => `m${i}`)
  const agesMs = range(3 * 48).map((i) => 3 * dayMs - i * 30 * minuteMs)
  for (let from = 0; from < agesMs.length; from += 6) {
    expect(await send(metrics, agesMs.slice(from, from + 6))).toBe(204)
    await world.clock.advance(1_000)
  }
  await world.clock.advance(30_000)
  // The backlog does not fit into the memory of the head
  expect(blockNames(world.disk('a'), '/data')).not.toEqual([])

  const expectWhole = async (name: string) => {
    const stored = await world.run(readAll(world.node(name).storage))
    for (const metric of metrics) expect([...stored.get(metric)]).toEqual(agesMs.map((age) => [nowMs - age, age]))
  }
  for (const name of ['a', 'b']) await expectWhole(name)
  for (const name of ['a', 'b']) {
    world.crash(name)
    world.startNode(name)
    await world.clock.advance(minuteMs)
    await expectWhole(name)
  }
})

it.each([
  ['30 days', 30 * dayMs, 30 * dayMs],
  ['a day', dayMs, 7 * dayMs],
  ['no time', 0, 7 * dayMs],
])('the age of a backlog with a retention of %s', async (_, retentionMs, ageMsMax) => {
  const { send } = await startHive(['a'], retentionMs)
  expect([await send(['within'], [ageMsMax - hourMs]), await send(['beyond'], [ageMsMax + hourMs])]).toEqual([204, 400])
})

it('a series that has a recent sample takes no older one, and neither does a scraped series', async () => {
  const { world, send, nowMs } = await startHive(['a'], 15 * dayMs)
  const { appender } = world.node('a').storage
  const append = (metric: string, timeMs: number) => {
    const handles = Uint32Array.of(appender.open(['__name__', metric]))
    return world.run(appender.append({ handles, values: Float64Array.of(1), times: null, timeMs, length: 1 }))
  }
  await append('recorded', nowMs)
  expect([await send(['recorded'], [dayMs]), await send(['online'], [dayMs])]).toEqual([400, 400])
  expect(await append('scraped', nowMs - dayMs)).toMatchObject({ appended: 0, outOfBounds: 1 })
  expect([...(await world.run(readAll(world.node('a').storage))).get('recorded')]).toEqual([[nowMs, 1]])
})
