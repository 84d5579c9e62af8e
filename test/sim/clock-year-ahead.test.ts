// A wall clock that is wrong by more than a day and is then corrected: no sample is rejected or lost, and retention
// deletes nothing early.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { countsLength } from '../../src/storage/shards/shared/counts.ts'
import { Shard } from '../../src/storage/shards/worker/shard.ts'
import { markClockCheck, markSpooled, WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { ChunkStore } from '../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../src/storage/tsdb/head/head.ts'
import { variants } from '../support/long-tests.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { runningHive } from '../support/hive/running.ts'
import { everything, openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 1_699_999_920_000
const day = 86_400_000
const year = 365 * day
const timeout = 60_000

/** A server with windows of four minutes that scrapes three series. */
async function server(seed = 1, options = {}) {
  const world = new StorageWorld(simulatedDisk(seededRng(seed)), startMs, { ...smallWorld, ...options })
  const model = new StorageModel()
  let storage, handles
  const open = async () => {
    storage = await world.open()
    handles = openSeries(storage, ['a', 'bb', 'ccc'])
  }
  await open()
  return {
    world,
    storage: () => storage,
    /** @param pauseMs 0 leaves cuts and snapshots unfinished. */
    async scrape(count, pauseMs = 20_000) {
      for (let i = 0; i < count; i++) {
        expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
        await world.clock.advance(pauseMs + 1)
        if (pauseMs > 0 && i % 3 === 2) await world.run(storage.maintain())
      }
    },
    async restart(how, jumpMs = 0) {
      if (how === 'crash') world.crash()
      else await world.run(storage.close())
      world.clock.jumpWall(jumpMs)
      await open()
    },
    delete: (name, fromMs, toMs) => model.delete(world, storage, name, fromMs, toMs),
    check: async () => expect([...model.differences(await world.run(readAll(storage))), ...world.errors]).toEqual([]),
  }
}

it.each([
  ['a year ahead for 70 s', year, 4, null],
  ['a year ahead for several windows', year, 40, null],
  ['a year ahead until a restart', year, 4, 'close'],
  ['a year ahead until a crash', year, 40, 'crash'],
  ['a year behind', -year, 4, null],
])('stores all samples when the clock is %s', { timeout }, async (_, jumpMs, scrapes, restart) => {
  const { world, ...one } = await server()
  await one.scrape(25)
  world.clock.jumpWall(jumpMs)
  await one.scrape(scrapes)
  if (restart === null) world.clock.jumpWall(-jumpMs)
  else await one.restart(restart, -jumpMs)
  for (const how of ['crash', 'close']) {
    await one.scrape(2)
    await one.check()
    await one.restart(how)
    await one.check()
  }
  // windows are cut as usual again, so that the head does not grow
  await one.scrape(40)
  const [{ heads }] = await world.run(one.storage().workers.requestAll(operations.maintain, null))
  for (const { fromMs } of heads)
    expect(Math.abs(world.clock.nowMs() - fromMs)).toBeLessThan(3 * smallWorld.chunkRangeMs)
  await one.restart('crash')
  await one.check()
})

it('a backup has the samples of both times', { timeout }, async () => {
  const { world, ...one } = await server()
  world.clock.jumpWall(year)
  await one.scrape(2)
  world.clock.jumpWall(-year)
  await one.scrape(2)
  world.disk.makeDirectory('/backup')
  await world.run(one.storage().workers.requestAll(operations.snapshotTo, { directory: '/backup', skipHead: false }))
  const [{ stats, minTime, maxTime }] = blockNames(world.disk, '/backup').map((ulid) =>
    readMeta(world.disk, `/backup/${ulid}`),
  )
  expect([stats.numSamples, minTime < startMs + day, maxTime > startMs + year]).toEqual([12, true, true])
})

it('cuts a window again when its time really comes', { timeout }, async () => {
  const { world, ...one } = await server()
  world.clock.jumpWall(2 * day)
  await one.scrape(30)
  world.clock.jumpWall(-2 * day)
  await one.scrape(3)
  await world.clock.advance(startMs + 2 * day + 777 - world.clock.nowMs())
  await one.scrape(40)
  await one.check()
})

const seeds = process.env['LONG'] === '1' ? [1, 2, 3, 4, 5, 6] : [1]
it.each(seeds)(
  'loses nothing when jumps meet unfinished cuts, deletions and crashes: seed %i',
  { timeout },
  async (seed) => {
    const rng = seededRng(seed)
    const pick = (list) => list[Math.floor(rng.next() * list.length)]
    const { world, ...one } = await server(seed)
    let errorMs = 0
    for (let round = 0; round < 12; round++) {
      await one.scrape(pick([1, 2, 20]), pick([0, 20_000]))
      if (rng.chance(0.3)) await one.delete('bb', world.clock.nowMs() - 100_000, world.clock.nowMs() - 1)
      if (rng.chance(0.3)) await one.restart(pick(['crash', 'close']))
      const nextMs = pick([0, year, 2 * year, -year].filter((ms) => ms !== errorMs))
      world.clock.jumpWall(nextMs - errorMs)
      errorMs = nextMs
    }
    await one.check()
    await one.restart('crash')
    await one.check()
  },
)

it('deletes nothing after a start with the clock ahead, also if it restarts again', { timeout }, async () => {
  const one = await server(1, { blocks: { ...smallWorld.blocks, retentionMs: 15 * day } })
  await one.scrape(30)
  for (const jumpMs of [year, 0, -year]) {
    await one.restart('close', jumpMs)
    await one.scrape(40)
    await one.check()
  }
})

it('pauses retention and copies while the clock is ahead, and resumes if the new time lasts', { timeout }, async () => {
  const { world, ...one } = await server(1, {
    blocks: { ...smallWorld.blocks, retentionMs: 15 * day },
    wholeBlocksDirectory: '/whole',
  })
  await one.scrape(30)
  const copies = blockNames(world.disk, '/whole')
  world.clock.jumpWall(year)
  await one.scrape(40)
  await one.check()
  expect(blockNames(world.disk, '/whole')).toEqual(copies)
  expect(world.warnings).toEqual([expect.stringContaining('the clock has jumped ahead')])
  await world.clock.advance(day)
  await one.scrape(3)
  const times = [...(await world.run(readAll(one.storage()))).get('a').keys()]
  expect(times[0]).toBeGreaterThan(startMs + year)
})

it.each([
  ['of a release, which has no clock check', () => {}, 0],
  ['with a clock check', markClockCheck, 1],
  ['with a clock check that was spooled', (record) => (markClockCheck(record), markSpooled(record, 0)), 0],
])('replays a record %s in the same way', (_, mark, appended) => {
  const head = new Head(new ChunkStore(simulatedDisk(seededRng(1)), () => '', Infinity), smallWorld)
  const shard = new Shard(0, head, new ExemplarRing(0), silentLogger)
  const builder = new WriteBatchBuilder()
  builder.announce(0, labelBytes(['__name__', 'a']))
  builder.add(0, startMs + year, 1)
  shard.apply(1, 1, 1, builder.encode(startMs + year), new Float64Array(countsLength), [])
  builder.add(0, startMs, 2)
  const record = builder.encode(startMs)
  mark(record)
  const counts = new Float64Array(countsLength)
  shard.apply(2, 1, 2, record, counts, [])
  expect(counts[0]).toBe(appended)
})

it.each(
  variants([
    ['all clocks were ahead', ['a', 'b', 'c'], true],
    ['one clock was ahead', ['b'], true],
    ['one clock stays ahead', ['b'], false],
  ]),
)('a hive stores samples again when %s', { timeout }, async (_, wrong, isCorrected) => {
  const { world } = await runningHive(7, ['a', 'b', 'c'])
  await world.clock.advance(20_000)
  const write = (name) => {
    const { appender } = world.node(name).storage
    const handles = Uint32Array.from({ length: 12 }, (_, i) => appender.open(['__name__', 'probe', 'i', String(i)]))
    const timeMs = world.machine(name).clock.nowMs()
    return world.run(appender.append({ length: 12, handles, values: new Float64Array(12), times: null, timeMs }))
  }
  await write('a')
  for (const name of wrong) world.machine(name).skewMs = year
  await world.clock.advance(10)
  await expect(write('b')).rejects.toThrow('the clock of this node is 1y ahead of the hive')
  // Clocks that are all wrong agree again with the next heartbeats
  const areAllWrong = wrong.length === 3
  await world.clock.advance(2_000)
  if (areAllWrong) await write('b')
  await world.clock.advance(70_000)
  if (isCorrected) for (const name of wrong) world.machine(name).skewMs = 0
  await world.clock.advance(2_000)
  await write('a')
  await world.clock.advance(35_000)
  expect(await write('a')).toMatchObject({ appended: 12, pending: false })
  await world.clock.advance(15_000)
  const replicas = new Map()
  for (const { storage } of world.nodes) {
    const request = { ...everything, matchers: [{ name: '__name__', kind: '=', value: 'probe' }] }
    for (const { labels, times } of (await world.run(storage.workers.requestAll(operations.samples, request))).flat())
      replicas.set(labels[3], [...(replicas.get(labels[3]) ?? []), [...times]])
  }
  expect(replicas.size).toBe(12)
  for (const [first, second] of replicas.values()) {
    expect(second).toEqual(first)
    expect(first.length).toBeGreaterThanOrEqual(3)
    expect(first.at(-1) > startMs + year).toBe(areAllWrong)
  }
  const upAt = async () =>
    (
      await world.run(
        world.node('a').storage.holders.requestAll(operations.samples, {
          ...everything,
          matchers: [{ name: '__name__', kind: '=', value: 'up' }],
          startMs: world.clock.nowMs() - 15_000,
          endMs: world.clock.nowMs(),
        }),
      )
    ).flat()
  expect((await upAt()).length).toBeGreaterThan(0)
  world.end()
})

it('a bucket keeps its blocks, and gets every window after the clock is corrected', { timeout }, async () => {
  const rng = seededRng(1)
  const store = new HiveBucket([
    '--retention.resolution-raw=30d',
    '--retention.resolution-5m=30d',
    '--retention.resolution-1h=30d',
  ])
  const world = new HiveWorld(rng.fork(), { shards: 1, chunkRangeMs: 40_000, openHistory: store.open })
  calm(world)
  new Workload(world, rng.fork(), [])
  world.startNode('a')
  await world.clock.advance(140_000)
  world.machine('a').skewMs = year
  await world.clock.advance(70_000)
  world.machine('a').skewMs = 0
  await world.clock.advance(160_000)
  const { entries } = await new CatalogReader(store.bucket, world.clock).read()
  expect(entries.filter(({ markedForDeletionMs }) => markedForDeletionMs > world.clock.nowMs())).toEqual([])
  expect(Math.abs(world.clock.nowMs() - Math.max(...entries.map(({ block }) => block.maxTime)))).toBeLessThan(120_000)
  world.end()
})
