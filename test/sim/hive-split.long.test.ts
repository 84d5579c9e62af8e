// What a shard holds besides plain samples survives its split. scripts/splits.txt has the faults.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { shardDirectory } from '../../src/storage/shards/shared/shard-files.ts'
import { shardsOf } from '../../src/storage/data-directory/layout.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { encodeLabels } from '../../src/core/model/label-bytes.ts'
import { writeReplicaTag } from '../../src/core/model/senders/replica-tag.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'

const timeout = 120_000
const all = [{ name: '__name__', kind: '=', value: 'm' }]
const ids = Array.from({ length: 40 }, (_, i) => i)

async function startHive(names, options) {
  const rng = seededRng(1)
  const world = new HiveWorld(rng.fork(), { chunkRangeMs: 20_000, work: 'writes', ...options })
  calm(world)
  for (const name of names) {
    world.startNode(name)
    await world.clock.advance(names.length > 3 ? 200 : 2_000)
  }
  const first = () => world.node(names[0])
  const split = async (shards, waitMs = 20_000) => {
    await world.run(first().membership.reshard(shards))
    await world.clock.advance(waitMs)
  }
  return { world, rng, first, split, shards: () => first().membership.table.rows.length }
}

/** Writes one sample to each of the series, through handles that stay open. */
function writer({ appender }, open = (labels) => appender.open(labels)) {
  const handles = Uint32Array.from(ids, (id) => open(['__name__', 'm', 'id', `${id}`]))
  const write = (timeMs, value, more = {}) =>
    appender.append({
      length: ids.length,
      handles,
      values: new Float64Array(ids.length).fill(value),
      times: null,
      timeMs,
      ...more,
    })
  return Object.assign(write, { handles })
}

/** By id: the samples as text. A series that two shards return is there twice. */
async function stored(world, node) {
  const request = { matchers: all, startMs: 0, endMs: Infinity, samplesMax: Infinity }
  const series = (await world.run(node.storage.holders.requestAll(operations.samples, request))).flat()
  return series.map(({ labels, values }) => [Number(labels[3]), values.join()]).sort(([a], [b]) => a - b)
}

it('keeps blocks, late samples, exemplars and deletions, with several workers', { timeout }, async () => {
  const { world, first, split } = await startHive(['a', 'b'], { shards: 2, storage: { workers: 3, exemplarsMax: 300 } })
  const { storage } = first()
  const write = writer(storage)
  const startMs = world.clock.nowMs()
  for (let value = 0; value < 12; value++) {
    await world.run(write(startMs + value * 5_000, value))
    await world.clock.advance(5_000)
  }
  const exemplars = Array.from(write.handles, (handle) => ({
    handle,
    labels: ['trace', 'x'],
    value: 1,
    timeMs: startMs,
    hasTime: true,
  }))
  await world.run(write(startMs + 52_000, 10.5, { lateMs: 60_000, exemplars }))
  const remove = (value) => storage.appender.deleteSeries(all, startMs + value * 5_000, startMs + value * 5_000)
  await world.run(remove(1))
  const blocksOf = (name) =>
    blockNames(world.disk(name), '/data').map((ulid) => readMeta(world.disk(name), `/data/${ulid}`))
  const samplesInBlocks = (name) => blocksOf(name).reduce((sum, { stats }) => sum + stats.numSamples, 0)
  const before = samplesInBlocks('a')
  expect(before).toBeGreaterThan(0)

  await split(8, 10_000)
  await world.run(remove(2))
  // Each series still knows its newest sample
  expect(await world.run(write(startMs + 55_000, 99))).toMatchObject({ duplicate: ids.length })
  expect(await world.run(write(startMs + 56_000, 12))).toMatchObject({ appended: ids.length })
  const wanted = ids.map((id) => [id, '0,3,4,5,6,7,8,9,10,10.5,11,12'])
  expect(await stored(world, first())).toEqual(wanted)
  const request = { matchers: [all], startMs: 0, endMs: Infinity, limit: 0 }
  expect((await world.run(storage.holders.requestAll(operations.exemplars, request))).flat()).toHaveLength(ids.length)

  await world.clock.advance(70_000)
  expect(new Set(blocksOf('b').map(({ shard }) => shard.generation))).toEqual(new Set([8]))
  expect(samplesInBlocks('a')).toBeLessThan(before)
  for (const name of ['a', 'b']) world.crash(name)
  world.startNode('b')
  await world.clock.advance(15_000)
  expect(await stored(world, world.node('b'))).toEqual(wanted)
  expect(shardsOf(world.disk('b'), '/data')).toBe(2)
  expect(world.log.filter((line) => / error /.test(line))).toEqual([])
  world.end()
})

it('reports the rejected samples of records that are in flight', { timeout }, async () => {
  const { world, first, split, shards } = await startHive(['a', 'b'], { shards: 1 })
  // NATS keeps the order of a node's messages. An ack that is overtaken would count as lost, with its rejections
  world.nats.busFaults.delayMs = [3, 3]
  const write = writer(first().storage)
  const timeMs = world.clock.nowMs()
  await world.run(write(timeMs, 0))
  await split(4, 0)
  const results = []
  for (let value = 1; shards() < 4; value++) {
    results.push(write(timeMs, value))
    await world.clock.advance(7)
  }
  for (const result of await world.run(Promise.all(results)))
    expect(result).toMatchObject({ duplicate: ids.length, pending: false })
  world.end()
})

it('keeps the active server of an HA pair, and the counts of series limits', { timeout }, async () => {
  const { world, first, split } = await startHive(['a'], { shards: 1 })
  const { storage } = first()
  const [active, standby] = [1, 2].map((replica) =>
    writer(storage, (labels) => {
      const bytes = new ByteWriter(64)
      writeReplicaTag(replica, bytes)
      encodeLabels(labels, bytes)
      return storage.appender.openBytes(bytes.written())
    }),
  )
  const timeMs = world.clock.nowMs()
  await world.run(active(timeMs, 1))
  await world.run(active(timeMs + 4_000, 2))
  await split(2, 3_000)
  await world.run(standby(timeMs + 5_000, -1))
  await world.run(active(timeMs + 8_000, 3))
  expect(await stored(world, first())).toEqual(ids.map((id) => [id, '1,2,3']))

  // The 40 series count for the limit. Each of the two shards admits its half of 400, and a margin of 57.
  await world.run(storage.configure({ ...storage.settings, seriesLimits: { seriesMax: 400, labels: [] } }))
  const limited = storage.appender.receiving()
  const handles = Uint32Array.from({ length: 1_000 }, (_, i) => limited.open(['__name__', 'new', 'id', `${i}`]))
  const batch = {
    length: handles.length,
    handles,
    values: new Float64Array(handles.length),
    times: null,
    timeMs: timeMs + 8_000,
  }
  expect(await world.run(limited.append(batch))).toMatchObject({ appended: 2 * 257 - ids.length })
  world.end()
})

it(
  "gives each half its parent's part of a series limit only for the records that are in flight",
  { timeout },
  async () => {
    const { world, first, split, shards } = await startHive(['a', 'b'], { shards: 1 })
    const { storage } = first()
    await world.run(storage.configure({ ...storage.settings, seriesLimits: { seriesMax: 200, labels: [] } }))
    const flood = async (name) => {
      const limited = storage.appender.receiving()
      const handles = Uint32Array.from({ length: 1_000 }, (_, i) =>
        limited.open(['__name__', 'm', 'id', `${name}${i}`]),
      )
      await world.run(
        limited.append({
          length: 1_000,
          handles,
          values: new Float64Array(1_000),
          times: null,
          timeMs: world.clock.nowMs(),
        }),
      )
      await world.clock.advance(5_000)
      return (await stored(world, first())).length
    }
    await split(2, 0)
    while (!world.disk('a').exists(shardDirectory('/data', 1))) await world.clock.advance(1)
    expect(shards()).toBe(1)
    expect([await flood('during'), await flood('after')]).toEqual([2 * 200, 2 * 200])
    world.end()
  },
)

it(
  'waits for a member that is down, which returns with spooled records after it was drained',
  { timeout },
  async () => {
    const { world, first, split, shards } = await startHive(['a', 'b', 'c'], { shards: 2 })
    await world.clock.advance(5_000)
    const write = writer(world.node('c').storage)
    const timeMs = world.clock.nowMs()
    await world.run(write(timeMs, 1))
    world.nats.setCutOff('c', true)
    expect(await world.run(write(timeMs + 1, 2))).toMatchObject({ pending: true })
    world.crash('c')
    world.nats.setCutOff('c', false)
    await split(8, 10_000)
    expect(first().member.unsettled()).toEqual([
      'shards are splitting: 2 of 8 exist (waiting until c responds or is drained)',
    ])
    await world.run(first().membership.drain(3))
    await world.clock.advance(30_000)
    expect(shards()).toBe(8)
    world.startNode('c')
    await world.clock.advance(30_000)
    for (const name of ['a', 'b']) {
      await world.run(world.restartNode(name, () => {}))
      await world.clock.advance(5_000)
    }
    expect(await stored(world, world.node('c'))).toEqual(ids.map((id) => [id, '1,2']))
    expect(world.log.filter((line) => / error /.test(line))).toEqual([])
    world.end()
  },
)

it('50 nodes settle with 256 shards', { timeout: 3_600_000 }, async () => {
  const names = Array.from({ length: 50 }, (_, i) => `n${i}`)
  const { world, rng, first, split } = await startHive(names, { shards: 16, chunkRangeMs: 7_200_000 })
  const workload = new Workload(world, rng.fork(), [])
  const write = writer(first().storage)
  await world.run(write(world.clock.nowMs(), 1))
  await split(256, 0)
  const startMs = world.clock.monotonicMs()
  for (let revision = 0; revision !== first().membership.table.revision; await world.clock.advance(15_000)) {
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(1_800_000)
    revision = first().membership.table.revision
  }
  const { rows, nodes } = first().membership.table
  console.log(
    `settled after ${(world.clock.monotonicMs() - startMs) / 1000} s, with ${workload.partialReads} partial responses`,
  )
  expect(rows.map(({ ready, learning }) => [ready.length, learning.length])).toEqual(
    Array.from({ length: 256 }, () => [2, 0]),
  )
  const held = nodes.map(({ number }) => rows.filter(({ ready }) => ready.includes(number)).length)
  expect(new Set(held)).toEqual(new Set([10, 11]))
  expect(await stored(world, first())).toEqual(ids.map((id) => [id, '1']))
  expect([workload.violations, workload.partialReads]).toEqual([[], 0])
  world.end()
})
