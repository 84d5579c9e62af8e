// The conversion to dense blocks on one server: what it converts, what holds it up, and what it survives.
import { expect, it } from 'vitest'
import { utf8Text } from '../../src/core/base/bytes.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { markDense } from '../../src/storage/data-directory/dense-mark.ts'
import { hasLayout } from '../../src/storage/data-directory/layout.ts'
import { simulatedCompute } from '../../src/core/ports/simulated/compute.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { storageMetrics } from '../../src/server/storage/storage-metrics.ts'
import { layoutVersion } from '../../src/storage/data-directory/newer-formats.ts'
import { repairOperations } from '../../src/storage/shards/shared/repair-operations.ts'
import { importKey } from '../../src/storage/shards/worker/block-owners.ts'
import { blockNames, linkBlock } from '../../src/storage/tsdb/block/directory.ts'
import { isDense, readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { resize, smallWorld, StorageWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const baseMs = 1_699_999_920_000
const hourMs = 3_600_000
const names = ['a', 'bb', 'ccc', 'dddd']

/** A storage with a block of another program, which is ten hours old. */
async function begin(options = {}) {
  const disk = simulatedDisk(seededRng(1))
  const model = new StorageModel()
  const times = Array.from({ length: 300 }, (_, i) => baseMs - 10 * hourMs + i * 15_000)
  for (const name of names) model.series.set(name, new Map(times.map((time) => [time, 'kept'])))
  const rows = names.map((name) => ({
    labels: { __name__: name, job: 'test' },
    samples: times.map((time) => [time, StorageModel.value(name, time)]),
  }))
  const original = writeBlock(disk, '/data', rows)
  disk.syncDirectory('/')
  return { ...(await open(disk, model, options)), original, path: `/data/${original.ulid}` }
}

async function open(disk, model, options = {}) {
  const world = new StorageWorld(disk, baseMs, { ...smallWorld, denseAfterMs: hourMs, ...options })
  const storage = await world.open()
  const handles = openSeries(storage, names)
  return {
    disk,
    model,
    world,
    storage,
    handles,
    async maintain() {
      await world.run(storage.maintain())
      await world.clock.advance(5_000)
    },
    async append(minutes) {
      for (let i = 0; i < 3 * minutes; i++) {
        await model.append(world, storage, handles, Math.ceil(world.clock.nowMs() / 1000) * 1000)
        await world.clock.advance(20_000)
      }
    },
    differences: async () => model.differences(await world.run(readAll(storage))),
    metric: async (name) => (await world.run(storageMetrics(storage))).find((one) => one.name === name).samples,
  }
}

const metasOf = (disk) => blockNames(disk, '/data').map((name) => readMeta(disk, `/data/${name}`))
const drafts = (disk) => disk.list('/data').filter((name) => name.endsWith('.tmp-for-creation'))
const layoutOf = (disk) => JSON.parse(utf8Text(disk.read('/data/promhive/layout.json')))

async function untilConverting({ world, storage, disk }) {
  await world.run(storage.maintain())
  while (drafts(disk).length === 0) await world.clock.step()
}

it('changes nothing without the flag', async () => {
  const { disk, original, maintain } = await begin({ denseAfterMs: 0 })
  await maintain()
  expect(metasOf(disk)).toEqual([original])
})

it('does not report the end of the conversion before it knows the blocks', async () => {
  const { metric, maintain } = await begin()
  expect(await metric('promhive_dense_pending_blocks')).toEqual([])
  await maintain()
  expect(await metric('promhive_dense_pending_blocks')).toMatchObject([{ value: 0 }])
})

it('converts the old blocks of all workers, one at a time', async () => {
  const blocks = { ...smallWorld.blocks, maxBlockMs: 0 }
  const setting = await begin({ shards: 4, workers: 4, blocks, denseAfterMs: 600_000 })
  const { disk, world, storage } = setting
  await setting.append(20)
  let mostDrafts = 0
  disk.onOperation = () => (mostDrafts = Math.max(mostDrafts, drafts(disk).length))
  await setting.maintain()

  const { old, young } = Object.groupBy(metasOf(disk), ({ maxTime }) => (maxTime <= baseMs + 600_000 ? 'old' : 'young'))
  expect([old.every(isDense), young.some(isDense), mostDrafts]).toEqual([true, false, 1])
  expect(new Set(old.map(({ shard }) => shard?.shard)).size).toBeGreaterThan(2)
  expect(storage.conversion).toMatchObject({ dense: { blocks: old.length }, pending: { blocks: 0 }, holds: [] })
  expect(await setting.metric('promhive_dense_conversions_total')).toMatchObject([{ value: old.length }])
  expect(await setting.metric('prometheus_tsdb_time_retentions_total')).toMatchObject([{ value: 0 }])
  expect([await setting.differences(), world.errors]).toEqual([[], []])
})

it('reads dense blocks without the flag', async () => {
  const { disk, model, world, storage, maintain } = await begin()
  await maintain()
  await world.run(storage.close())

  const again = await open(disk, model, { denseAfterMs: 0 })
  expect(await again.differences()).toEqual([])
})

it('opens a marked snapshot as a new directory', async () => {
  const { disk, model, world, storage, maintain } = await begin()
  await maintain()
  await world.run(storage.close())
  disk.remove('/data/promhive')
  markDense(disk, '/data')
  expect([layoutOf(disk).version, hasLayout(disk, '/data')]).toEqual([3, false])

  const restored = await open(disk, model, { denseAfterMs: 0, shards: 4 })
  expect([await restored.differences(), restored.world.errors]).toEqual([[], []])
  expect(layoutOf(disk)).toMatchObject({ version: 4, shards: 4 })
})

it.each([
  {
    reason: 'links',
    cause: ({ disk, path }) => linkBlock(disk, path, '/prometheus'),
    end: ({ disk }) => disk.remove('/prometheus'),
  },
  {
    reason: 'space',
    cause: ({ disk }) => disk.setFree(100),
    end: ({ disk }) => disk.setFree(1e12),
  },
  { reason: 'sidecar', options: { sidecarSign: 'thanos.shipper.json' } },
])('waits for $reason, and says so once', async ({ reason, options, cause, end }) => {
  const setting = await begin(options)
  const { disk, world, storage, original, maintain, metric } = setting
  cause?.(setting)
  await maintain()
  await maintain()
  expect(metasOf(disk)).toEqual([original])
  expect(await metric('promhive_dense_held_blocks')).toContainEqual({
    suffix: '',
    labels: ['reason', reason],
    value: 1,
  })
  expect(world.warnings.filter((line) => line.includes('dense block waits'))).toHaveLength(1)
  if (end === undefined) return

  end(setting)
  await maintain()
  expect(storage.conversion).toMatchObject({ converted: 1, holds: [] })
})

it('keeps a damaged original, and reports the damage', async () => {
  const { disk, storage, original, path, maintain } = await begin()
  disk.damage(`${path}/chunks/000001`, 30, Uint8Array.of(1, 2, 3))
  await maintain()
  await maintain()
  expect([metasOf(disk), drafts(disk)]).toEqual([[original], []])
  expect(storage.conversion.holds).toMatchObject([{ reason: 'damage' }])
  expect(storage.workers.losses.all[0].block).toBe(original.ulid)
})

it('keeps the original if the new block reads back wrong, and tries again after an hour', async () => {
  const { disk, world, storage, original, maintain, differences, metric } = await begin()
  disk.onOperation = (kind, path) => {
    if (kind === 'create' && path.includes('creation/meta.json'))
      disk.damage(`/data/${drafts(disk)[0]}/chunks/000001`, 12, Uint8Array.of(1, 2, 3))
  }
  await maintain()
  await maintain()
  expect([metasOf(disk), drafts(disk), await differences()]).toEqual([[original], [], []])
  expect(storage.conversion).toMatchObject({ failures: 1, holds: [{ reason: 'failure' }] })
  expect(await metric('prometheus_tsdb_compactions_failed_total')).toMatchObject([{ value: 1 }])

  disk.onOperation = null
  await world.clock.advance(hourMs)
  await maintain()
  expect(storage.conversion).toMatchObject({ converted: 1, holds: [] })
})

it('applies the missed deletions of a restored block after its conversion', async () => {
  const { world, storage, model, original, maintain } = await begin()
  await model.delete(world, storage, 'a', 0, baseMs)
  await maintain()
  const deletions = [{ matchers: [{ name: '__name__', kind: '=', value: 'bb' }], startMs: 0, endMs: baseMs }]
  await world.run(
    storage.workers.requestAll(repairOperations.deleteInBlocks, { keys: [importKey(original)], deletions }),
  )
  expect([storage.conversion.converted, ...(await world.run(readAll(storage))).keys()]).toEqual([1, 'ccc', 'dddd'])
})

it.each([
  ['a deletion', ({ model, world, storage }) => model.delete(world, storage, 'a', 0, baseMs)],
  ['a crash of its worker', ({ world }) => world.options.compute.kill(1, 'out of memory')],
  ['a crash of another worker', ({ world }) => world.options.compute.kill(2, 'out of memory')],
])('finishes after %s in the middle', async (_, disturb) => {
  const setting = await begin({ workers: 2, compute: simulatedCompute(2) })
  await untilConverting(setting)
  await disturb(setting)
  await setting.world.clock.advance(5_000)
  await setting.maintain()
  await setting.maintain()
  expect([metasOf(setting.disk).map(isDense), drafts(setting.disk), await setting.differences()]).toEqual([
    [true],
    [],
    [],
  ])
})

it('does not keep the workers from scaling', async () => {
  const setting = await begin({ workers: 2, scaling: {} })
  const { world, storage, disk } = setting
  await untilConverting(setting)
  expect([await world.run(resize(world, storage, 2)), metasOf(disk).map(isDense)]).toEqual([null, [false]])
  await setting.maintain()
  expect([metasOf(disk).map(isDense), await setting.differences()]).toEqual([[true], []])
})

it('merges late samples and plain blocks into dense ones', async () => {
  const setting = await begin({ shards: 1, denseAfterMs: 1, outOfOrderTimeWindowMs: hourMs })
  const { world, storage, model, handles, disk } = setting
  for (let round = 0; round < 7; round++) {
    await setting.append(4)
    await model.appendLate(world, storage, ['a', handles.get('a')], baseMs + 500 + round * 30_000)
    await setting.maintain()
  }
  expect(
    metasOf(disk)
      .filter(({ minTime }) => minTime < baseMs + 240_000)
      .map(isDense),
  ).toEqual([true, true])
  expect([model.late, await setting.differences(), world.errors]).toEqual([7, [], []])
})

it('loses nothing in a crash before any operation of the disk', async () => {
  const { disk, model, world, storage, maintain } = await begin()
  await model.delete(world, storage, 'a', 0, baseMs - 9 * hourMs)
  const rng = seededRng(2)
  const copies = []
  disk.onOperation = () => copies.push(disk.copy(rng.fork()))
  await maintain()
  expect(copies.length).toBeGreaterThan(30)

  for (const copy of copies) {
    copy.crash()
    if (metasOf(copy).some(isDense)) expect(layoutOf(copy).version).toBe(layoutVersion)
    const again = await open(copy, model)
    expect(await again.differences()).toEqual([])
    await again.maintain()
    expect([metasOf(copy).map(isDense), await again.differences(), again.world.errors]).toEqual([[true], [], []])
  }
})

it('loses nothing if the disk fills at any operation', async () => {
  let held = 0
  for (let step = 0, hasFilled = true; hasFilled; step++) {
    const { disk, storage, maintain, differences } = await begin()
    let operations = 0
    disk.onOperation = () => operations++ >= step && disk.setFree(0)
    await maintain()
    hasFilled = operations > step
    if (storage.conversion.holds[0]?.reason === 'space') held++
    expect([drafts(disk), await differences()], `step ${step}`).toEqual([[], []])

    disk.onOperation = null
    disk.setFree(1e12)
    await maintain()
    expect([metasOf(disk).map(isDense), await differences()], `step ${step}`).toEqual([[true], []])
  }
  expect(held).toBeGreaterThan(15)
})
