// Series that have ended make room for new ones, in whole storages and hives, in virtual time.
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { Scope } from '../../src/core/model/scope.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { DeletedSeries } from '../../src/server/prometheus/deleted-series.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { limitStatus } from '../../src/server/storage/limit-status.ts'
import { WriteReceiver } from '../../src/ingest/receiver/remote-write.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { everything, readAll } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const chunkRangeMs = 7_200_000
/** Room for about 220 series. */
const memory = { ...memoryBudget(2 ** 30), headBytes: 100_000 }
const worldOf = (options = {}, seed = 1) =>
  new StorageWorld(simulatedDisk(seededRng(seed)), 1_700_000_000_000, {
    ...smallWorld,
    walSegmentBytes: 1 << 20,
    snapshotTailUs: 1e5,
    shards: 2,
    chunkRangeMs,
    memory,
    ...options,
  })

/** A sender of remote write with pods of twenty series. It remembers what was acknowledged. */
class Sender {
  sent = new Map()
  scope = null
  constructor(world, storage) {
    this.world = world
    this.connect(storage)
  }
  connect({ appender }) {
    const nowMs = () => this.world.clock.nowMs()
    this.receiver = new WriteReceiver({
      appender: appender.receiving(),
      metrics: new MetricsRegistry(),
      logger: silentLogger,
      nowMs,
      seed: 1,
    })
  }
  /** Returns the status for a sample of the pods [from, to). */
  async send(from, to, value = 1, timeMs = Math.round(this.world.clock.nowMs())) {
    const names = Array.from({ length: (to - from) * 20 }, (_, i) => `m${from * 20 + i}`)
    const series = names.map((name) => ({
      labels: Object.entries({ __name__: name, job: 'app' }),
      samples: [[value, timeMs]],
    }))
    const outcome = await this.world.run(
      this.receiver.receive('prometheus.WriteRequest', compressed(encodeV1(series)), this.scope),
    )
    if (outcome?.status === 204)
      for (const name of names) this.sent.set(name, (this.sent.get(name) ?? new Map()).set(timeMs, value))
    return outcome?.status
  }
  /** Ends the oldest of seven pods, and starts another. */
  async replace(oldest) {
    await this.world.clock.advance(1000)
    return [await this.send(oldest, oldest + 1, staleNaN), await this.send(oldest + 1, oldest + 8)]
  }
}

it.each([
  ['staleness markers', 1],
  ['staleness markers', 2],
  ['late samples', 1],
  ['no markers', 1],
])('three rollouts with %s and %d workers lose nothing, and stay within the memory', async (kind, workers) => {
  const world = worldOf({ workers, outOfOrderTimeWindowMs: 60_000 })
  const storage = await world.open()
  const sender = new Sender(world, storage)
  await sender.send(0, 7)
  for (let pod = 0; pod < 21; pod++) {
    if (kind === 'no markers') {
      await world.clock.advance(280_000)
      sender.receiver.sweep()
      expect(await sender.send(pod + 1, pod + 8)).toBe(204)
    } else expect(await sender.replace(pod)).toEqual([204, 204])
    if (kind === 'late samples')
      expect(await sender.send(pod + 1, pod + 8, 2, Math.round(world.clock.nowMs()) - 500)).toBe(204)
    expect(storage.workers.headBytes).toBeLessThan(memory.headBytes * 1.05)
  }
  await world.clock.advance(1000)
  expect((await world.run(limitStatus(storage, memory))).limits[0].used).toBeLessThanOrEqual(160)
  expect(await world.run(readAll(storage))).toEqual(sender.sent)
  world.crash()
  expect(await world.run(readAll(await world.open()))).toEqual(sender.sent)
  expect(world.errors).toEqual([])
})

it.each([1, 2, 3])('crashes and deletions during rollouts lose and revive nothing, seed %d', async (seed) => {
  const rng = seededRng(seed)
  const world = worldOf({}, seed)
  let storage = await world.open()
  const sender = new Sender(world, storage)
  for (let pod = 0; pod < 20; pod++) {
    expect(await sender.replace(pod)).toEqual([204, 204])
    await world.clock.advance(rng.below(40))
    if (rng.chance(0.3)) {
      const value = `m${rng.below(pod * 20 + 1)}`
      await world.run(storage.appender.deleteSeries([{ name: '__name__', kind: '=', value }], 0, world.clock.nowMs()))
      sender.sent.delete(value)
    }
    if (!rng.chance(0.3)) continue
    world.crash()
    sender.connect((storage = await world.open()))
  }
  const found = await world.run(readAll(storage))
  expect(new Map([...found].filter(([, samples]) => samples.size > 0))).toEqual(sender.sent)
  expect(world.errors).toEqual([])
})

it('a replay that is interrupted does not revive deleted series', async () => {
  const world = worldOf({ shards: 1 })
  const storage = await world.open()
  const sender = new Sender(world, storage)
  await sender.send(0, 1, staleNaN)
  await sender.send(1, 9)
  await world.clock.advance(1000)
  await sender.send(9, 11)
  // The deletion overtakes the retirement, so only a replay could write a block
  await world.run(storage.appender.deleteSeries(everything.matchers, 0, Infinity))
  await world.clock.advance(100)
  world.crash()
  const disks = [world.disk]
  world.disk.onOperation = () => disks.push(world.disk.copy(seededRng(disks.length)))
  await world.open()
  world.disk.onOperation = () => {}
  for (const disk of disks) {
    const after = new StorageWorld(disk, world.clock.nowMs(), world.options)
    after.crash()
    expect((await after.run(readAll(await after.open()))).get('m0')?.size ?? 0).toBe(0)
  }
})

it.each(['in order', 'late'])(
  'a retired sample wins over a later one with its time that is %s, also after a cut',
  async (kind) => {
    const world = worldOf({ shards: 1, outOfOrderTimeWindowMs: 60_000 })
    const storage = await world.open()
    const sender = new Sender(world, storage)
    const timeMs = Math.round(world.clock.nowMs())
    await sender.send(0, 7, 1, timeMs)
    for (let pod = 0; pod < 7; pod++) await sender.replace(pod)
    if (kind === 'late') await sender.send(0, 1)
    await sender.send(0, 1, 2, timeMs)
    const value = async () => (await world.run(readAll(storage))).get('m0').get(timeMs)
    expect(await value()).toBe(1)
    await sender.send(0, 1)
    await world.clock.advance(2 * chunkRangeMs)
    await sender.send(0, 1)
    await world.clock.advance(1000)
    expect(await value()).toBe(1)
  },
)

it('a flood whose series end at once is refused after ten to twenty times the memory, until some minutes have passed', async () => {
  const world = worldOf({ shards: 1 })
  const sender = new Sender(world, await world.open())
  let pods = 0
  while (pods < 400 && (await sender.send(pods, (pods += 4), staleNaN)) === 204) await world.clock.advance(1000)
  expect(pods).toSatisfy((count) => count > 120 && count < 300)
  for (let step = 0; step < 2; step++) {
    await world.clock.advance(300_000)
    await sender.send(pods - 5, pods - 4)
  }
  expect(await sender.send(1000, 1008)).toBe(204)
})

it.each([
  { samples: 1, intervalMs: 1000, status: 400 },
  { samples: 2, intervalMs: 1000, status: 204 },
  { samples: 1, intervalMs: 240_000, status: 400 },
  { samples: 2, intervalMs: 240_000, status: 204 },
])(
  'when series end after $samples samples $intervalMs ms apart, their successors get $status, and room later',
  async ({ samples, intervalMs, status }) => {
    const world = worldOf({ shards: 1 })
    const sender = new Sender(world, await world.open())
    for (let i = 0; i <= samples; i++) {
      expect(await sender.send(0, 8, i < samples ? 1 : staleNaN)).toBe(204)
      await sender.send(100, 101)
      await world.clock.advance(i < samples ? intervalMs : 1000)
    }
    expect(await sender.send(8, 14)).toBe(status)
    await world.clock.advance(301_000)
    await sender.send(100, 101)
    sender.receiver.sweep()
    await sender.send(101, 102)
    expect(await sender.send(8, 14)).toBe(204)
  },
)

it('series that have only late samples leave the head when they have ended', async () => {
  const world = worldOf({ outOfOrderTimeWindowMs: 2 * chunkRangeMs })
  const storage = await world.open()
  const sender = new Sender(world, storage)
  await sender.send(0, 1)
  for (let pod = 1; pod < 30; pod += 3) {
    expect(await sender.send(pod, pod + 3, staleNaN, Math.round(world.clock.nowMs()) - chunkRangeMs)).toBe(204)
    await world.clock.advance(1000)
  }
  expect(storage.workers.headBytes).toBeLessThan(memory.headBytes)
  world.crash()
  expect(await world.run(readAll(await world.open()))).toEqual(sender.sent)
})

it('a deleted flood frees its room within half a minute', async () => {
  const world = worldOf()
  const storage = await world.open()
  const sender = new Sender(world, storage)
  expect([await sender.send(0, 20), await sender.send(20, 27)]).toEqual([400, 400])
  await world.run(storage.appender.deleteSeries(everything.matchers, 0, Infinity))
  new DeletedSeries(world.clock, null, (idleMs) => sender.receiver.sweep(idleMs)).notifyAll()
  await world.clock.advance(30_000)
  expect(await sender.send(20, 27)).toBe(204)
  expect(storage.workers.headBytes).toBeLessThan(60_000)
})

it('far below the limit, deleted series cease to count although they stay in the head', async () => {
  const roomy = { ...memory, headBytes: 1e8 }
  const world = worldOf({ memory: roomy })
  const storage = await world.open()
  const sender = new Sender(world, storage)
  const used = async () => (await world.run(limitStatus(storage, roomy))).limits[0].used
  await sender.send(0, 5)
  expect(await used()).toBe(100)
  await world.run(storage.appender.deleteSeries([{ name: '__name__', kind: '=~', value: 'm[2-9].' }], 0, Infinity))
  new DeletedSeries(world.clock, null, (idleMs) => sender.receiver.sweep(idleMs)).notifyAll()
  await world.clock.advance(30_000)
  expect(await used()).toBe(20)
})

it('in a hive, rollouts lose nothing on any replica, although nodes crash', async () => {
  const world = new HiveWorld(seededRng(1), { shards: 2, chunkRangeMs, work: 'writes', storage: { memory } })
  calm(world)
  for (const name of ['a', 'b']) {
    world.startNode(name)
    await world.clock.advance(10_000)
  }
  const sender = new Sender(world, world.node('a').storage)
  for (let pod = 0; pod < 21; pod++) {
    expect(await sender.replace(pod)).toEqual([204, 204])
    if (pod % 8 !== 7) continue
    world.crash('b')
    world.startNode('b')
    await world.clock.advance(12_000)
  }
  // Followers apply their records with a delay
  await world.clock.advance(15_000)
  for (const { storage } of world.nodes) {
    expect(await world.run(readAll(storage))).toEqual(sender.sent)
    expect(storage.workers.headBytes).toBeLessThan(memory.headBytes * 1.05)
  }
  world.end()
})

it.each([
  [400_000, true],
  [4_000_000, false],
])('with %i bytes for the head, a backlog goes to blocks while it arrives: %s', async (headBytes, isCut) => {
  const limits = { seriesMax: 500, labels: [] }
  const world = worldOf({ shards: 1, memory: { ...memory, headBytes }, seriesLimits: limits })
  const storage = await world.open()
  const sender = Object.assign(new Sender(world, storage), { scope: new Scope([equals('job', 'app')]) })
  await sender.send(0, 1)
  const fromMs = Math.round(world.clock.nowMs()) - 6 * 3_600_000
  for (let i = 0; i < 40; i++) expect(await sender.send(1, 25, i, fromMs + i * 60_000)).toBe(204)
  expect(world.files().some((path) => path.endsWith('meta.json'))).toBe(isCut)
  expect(await world.run(readAll(storage))).toEqual(sender.sent)
  expect(await sender.send(25, 26, 1, fromMs), 'its series count for the limits').toBe(400)
  world.crash()
  expect(await world.run(readAll(await world.open()))).toEqual(sender.sent)
  expect(world.errors).toEqual([])
})

it('a receiver refuses requests before it opens their series, while too much waits for the log', async () => {
  const world = worldOf({ memory: { ...memoryBudget(Infinity), scrapeBytes: 100_000 } })
  const storage = await world.open()
  const sender = new Sender(world, storage)
  storage.appender.open(['__name__', 'x'.repeat(110_000)])
  const drained = storage.appender.drain()
  const open = vi.spyOn(storage.appender, 'openBytes')
  expect([await sender.send(0, 1), open.mock.calls.length]).toEqual([503, 0])
  await world.run(drained)
  expect([await sender.send(0, 1), open.mock.calls.length]).toEqual([204, 20])
})
