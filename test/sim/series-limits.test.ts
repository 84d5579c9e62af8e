// Series limits in whole storages and hives, in virtual time.
import { expect, it } from 'vitest'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { limitStatus } from '../../src/server/storage/limit-status.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { everything, readAll } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 1_700_000_000_000
const names = (prefix, count, from = 0) => Array.from({ length: count }, (_, i) => `${prefix}${from + i}`)
const byJob = (seriesMax, isEnforced = true) => ({
  seriesMax: 0,
  labels: [{ by: 'job', seriesMax, except: [], isEnforced }],
})
const withHead = (headBytes) => ({ ...memoryBudget(2 ** 30), headBytes, scrapeBytes: 1e5, queryBytes: 0 })
const worldOf = (options, seed = 1) =>
  new StorageWorld(simulatedDisk(seededRng(seed)), startMs, {
    ...smallWorld,
    walSegmentBytes: 1 << 20,
    snapshotTailUs: 1e5,
    ...options,
  })

/** Writes one sample for each name, like a sender that keeps no series open. */
async function write(appender, job, metrics, timeMs, value = 1) {
  const handles = Uint32Array.from(metrics, (name) => appender.open(['__name__', name, 'job', job]))
  const result = await appender.append({
    length: handles.length,
    handles,
    values: new Float64Array(handles.length).fill(value),
    times: null,
    timeMs,
  })
  for (const handle of handles) appender.release(handle)
  return result
}

it('refuses only new series, also after a crash, until old ones are deleted', async () => {
  const world = worldOf({ shards: 1, seriesLimits: byJob(10) })
  let storage = await world.open()
  const send = (job, metrics, appender = storage.appender.receiving()) =>
    world.run(write(appender, job, metrics, world.clock.nowMs()))
  expect(await send('a', names('m', 10))).toMatchObject({ appended: 10, overLimit: 0 })
  await world.clock.advance(1000)
  expect(await send('a', names('m', 11))).toMatchObject({
    appended: 10,
    firstOverLimit: { cause: { by: 'job', value: 'a', seriesMax: 10 } },
  })
  expect(await send('b', names('other', 10))).toMatchObject({ overLimit: 0 })
  world.crash()
  storage = await world.open()
  expect(await send('a', names('m', 15).reverse())).toMatchObject({ appended: 10, overLimit: 5 })
  // Rules are exempt, and so are scrapes of the metrics that report refusals
  expect(await send('a', ['rule'], storage.appender)).toMatchObject({ appended: 1 })
  expect(await send('a', ['promhive_x', 'promhivex'], storage.appender.lingering())).toMatchObject({
    appended: 1,
    overLimit: 1,
  })
  expect(await send('a', ['promhive_y'])).toMatchObject({ overLimit: 1 })
  expect((await world.run(limitStatus(storage, memoryBudget(Infinity)))).limits).toEqual([
    { by: 'job', value: 'a', limit: 10, used: 12, enforced: true },
    { by: 'job', value: 'b', limit: 10, used: 10, enforced: true },
  ])
  await world.run(storage.appender.deleteSeries([{ name: '__name__', kind: '=~', value: 'm[0-4]' }], 0, Infinity))
  expect(await send('a', names('new', 5))).toMatchObject({ appended: 3, overLimit: 2 })
  await world.run(storage.configure({ ...storage.settings, seriesLimits: byJob(10, false) }))
  expect(await send('a', names('counted', 5))).toMatchObject({ appended: 5 })
  expect(world.errors).toEqual([])
})

it('does not count the start zero of a refused series as a sample', async () => {
  const world = worldOf({ shards: 1, seriesLimits: byJob(1) })
  const appender = (await world.open()).appender.receiving()
  await world.run(write(appender, 'a', ['first'], startMs))
  const handle = appender.open(['__name__', 'second', 'job', 'a'])
  const handles = Uint32Array.of(handle, handle)
  const values = Float64Array.of(0, 1)
  const times = Float64Array.of(startMs - 1, startMs)
  const batch = { length: 2, handles, values, times, timeMs: 0, zeros: new Map([[handle, new Set([startMs - 1])]]) }
  // The shard refuses it first, then the appender
  for (let i = 0; i < 2; i++) expect(await world.run(appender.append(batch))).toMatchObject({ overLimit: 1 })
})

it('the head levels off while series are invented for six windows, and known series lose nothing', async () => {
  const world = worldOf({ memory: withHead(100_000) })
  const storage = await world.open()
  const appender = storage.appender.receiving()
  let peak = 0
  let admitted = 0
  for (let step = 0; step < 72; step++) {
    expect(await world.run(write(appender, 'good', names('good', 30), world.clock.nowMs()))).toMatchObject({
      appended: 30,
    })
    admitted += (await world.run(write(appender, 'bad', names('bad', 100, step * 100), world.clock.nowMs()))).appended
    // A failed scrape opens series without samples
    for (const name of names('failed', 50, step * 50)) appender.release(appender.open(['__name__', name]))
    await world.clock.advance(20_000)
    peak = Math.max(peak, storage.workers.headBytes)
  }
  expect(peak).toBeLessThan(110_000)
  expect(admitted).toBeGreaterThan(800)
  expect(world.errors).toEqual([])
})

it.each([
  ['in the snapshots', true, false],
  ['in the log', false, false],
  ['and have ended', true, true],
])(
  'a start writes series to blocks that are too many %s, and a crash meanwhile loses nothing',
  async (_, isClosed, haveEnded) => {
    const world = worldOf({ snapshotTailUs: 1e9, snapshotEveryMs: 1e9 })
    let storage = await world.open()
    await world.run(write(storage.appender, 'good', names('good', 10), startMs))
    // Each shard alone has too many, because a start after a crash loads the remaining shard if it fits
    await world.run(write(storage.appender, 'bad', names('bad', 800), startMs))
    await world.run(write(storage.appender, 'bad', names('bad', 800), startMs + 1, haveEnded ? staleNaN : 2))
    const expected = await world.run(readAll(storage))
    if (isClosed) await world.run(storage.close())
    world.options.memory = withHead(20_000)
    for (let operations = 0; ; operations += 17) {
      world.crash()
      world.stopAfter(operations)
      if ((storage = await world.open()) !== null) break
    }
    world.crash()
    storage = await world.open()
    expect((await world.run(storage.workers.request(0, operations.status, null))).series).toBe(haveEnded ? 10 : 0)
    expect(await world.run(readAll(storage))).toEqual(expected)
    expect(await world.run(write(storage.appender.receiving(), 'good', names('good', 10), startMs + 2))).toMatchObject({
      appended: 10,
    })
    expect([...(await world.run(readAll(storage))).get('good0').keys()]).toEqual([startMs, startMs + 2])
  },
)

it('a start loads heads that exceed their share but fit into the memory', async () => {
  const world = worldOf({})
  const before = await world.open()
  await world.run(write(before.appender, 'a', names('m', 250), startMs))
  await world.run(before.close())
  world.options.memory = withHead(20_000)
  const storage = await world.open()
  expect(await world.run(write(storage.appender.receiving(), 'a', names('m', 251), startMs + 1))).toMatchObject({
    appended: 250,
  })
})

it('a writer in a hive forgets the labels of series that it has released', async () => {
  const world = new HiveWorld(seededRng(1), {
    shards: 1,
    chunkRangeMs: 7_200_000,
    storage: { seriesLimits: byJob(10) },
  })
  calm(world)
  world.startNode('a')
  await world.clock.advance(10_000)
  const { appender } = world.node('a').storage
  for (let step = 0; step < 30; step++) {
    const metrics = names('', 40, step * 40).map((name) => name.padEnd(500, 'x'))
    await world.run(write(appender.receiving(), 'flood', metrics, world.clock.nowMs()))
    await world.clock.advance(6000)
  }
  expect(appender.openSeries(0).entries.reduce((bytes, { announced }) => bytes + announced.length, 0)).toBeLessThan(
    200_000,
  )
  world.end()
})

it.each([
  [200, true],
  [2000, false],
])('after %d series were sent and a node is lost, its replicas are replaced: %s', async (series, isReplaced) => {
  // Replicas are verified with the memory of queries before a surplus one is dropped
  const memory = { ...withHead(300_000), queryBytes: 1e7 }
  const world = new HiveWorld(seededRng(1), { shards: 8, chunkRangeMs: 7_200_000, storage: { memory } })
  calm(world)
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(10_000)
  }
  await world.run(write(world.node('a').storage.appender.receiving(), 'flood', names('m', series), world.clock.nowMs()))
  const lost = world.node('c').membership.number
  const all = (role) => world.node('a').membership.table.rows.flatMap((row) => row[role])
  world.crash('c')
  await world.clock.advance(80_000)
  expect(all('ready').filter((node) => node !== lost).length === 16).toBe(isReplaced)
  for (const name of ['a', 'b']) expect(world.node(name).storage.workers.headBytes).toBeLessThan(310_000)
  world.startNode('c')
  await world.clock.advance(20_000)
  expect([all('ready').length, all('learning').length]).toEqual([16, 0])
  expect(all('ready').filter((node) => node === lost).length).toBeGreaterThanOrEqual(5)
  world.end()
})

it('the replicas of a hive hold the same series, although nodes have different limits and crash', async () => {
  const world = new HiveWorld(seededRng(1), {
    shards: 4,
    chunkRangeMs: 7_200_000,
    storage: { seriesLimits: byJob(200) },
  })
  calm(world)
  const nodes = ['a', 'b', 'c']
  let invented = 0
  const send = (name, job, count) =>
    world.run(
      write(
        world.node(name).storage.appender.receiving(),
        job,
        names('m', count, (invented += count)),
        world.clock.nowMs(),
      ),
    )
  for (const name of nodes) {
    world.startNode(name)
    await world.clock.advance(10_000)
    expect(await send(name, 'below', 66)).toMatchObject({ overLimit: 0 })
  }
  const { storage } = world.node('b')
  await world.run(storage.configure({ ...storage.settings, seriesLimits: byJob(300) }))
  for (const name of nodes) {
    for (const writer of nodes) await send(writer, 'flood', 100)
    world.crash(name)
    world.startNode(name)
    await world.clock.advance(12_000)
  }
  let stored = 0
  for (const [shard, { ready }] of world.node('a').membership.table.rows.entries()) {
    const replicas = nodes.map((name) => world.node(name)).filter(({ membership }) => ready.includes(membership.number))
    const held = await world.run(
      Promise.all(replicas.map((node) => node.storage.workers.requestAbout([shard], operations.samples, everything))),
    )
    const [first, second] = held.map((parts) =>
      parts
        .flat()
        .map(({ labels }) => labels.join())
        .sort(),
    )
    expect(second).toEqual(first)
    stored += first.filter((labels) => labels.endsWith('flood')).length
  }
  expect(stored).toBeGreaterThan(300)
  expect(stored).toBeLessThanOrEqual(440)
  world.end()
})
