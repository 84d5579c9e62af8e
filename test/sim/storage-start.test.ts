// What a storage makes of its settings and files at a start.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { shardsOf } from '../../src/storage/data-directory/layout.ts'
import { layoutVersion } from '../../src/storage/data-directory/newer-formats.ts'
import { storageMetrics } from '../../src/server/storage/storage-metrics.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { counterOf } from '../support/tsdb/histograms.ts'

const worldOf = (options = {}) =>
  new StorageWorld(simulatedDisk(seededRng(1)), 1_700_000_000_000, { ...smallWorld, ...options })
const metric = async (world, storage, name) =>
  (await world.run(storageMetrics(storage))).find((family) => family.name === name).samples.map(({ value }) => value)
const appended = 'prometheus_tsdb_head_samples_appended_total'

function appendHistograms(world, { appender }, count) {
  const timeMs = Math.round(world.clock.nowMs())
  const histogram = counterOf(Float64Array.of(1))
  const histograms = Array.from({ length: count }, (_, i) => ({
    handle: appender.open(['__name__', `h${i}`]),
    timeMs,
    histogram,
  }))
  return world.run(
    appender.append({
      length: 0,
      handles: new Uint32Array(),
      values: new Float64Array(),
      times: null,
      timeMs,
      histograms,
    }),
  )
}

it('keeps as many exemplars as configured, although there are fewer shards than workers', async () => {
  const world = worldOf({ shards: 1, workers: 4, exemplarsMax: 100 })
  expect(await metric(world, await world.open(), 'prometheus_tsdb_exemplar_max_exemplars')).toEqual([100])
})

it('does not count the histograms of the previous run as floats', async () => {
  const world = worldOf()
  const storage = await world.open()
  await appendHistograms(world, storage, 3)
  expect(await metric(world, storage, appended)).toEqual([0, 3])
  await world.run(storage.close())
  expect((await metric(world, await world.open(), appended))[0]).toBe(0)
})

it('a node that gives away replicas keeps its counters, and starts with a damaged layout', async () => {
  const world = new HiveWorld(seededRng(1), { shards: 4, chunkRangeMs: 240_000, work: 'writes' })
  calm(world)
  world.startNode('a')
  await world.clock.advance(8_000)
  await appendHistograms(world, world.node('a').storage, 40)
  for (const name of ['b', 'c']) world.startNode(name)
  await world.clock.advance(60_000)
  expect(world.disk('a').list('/data/promhive/shards')).toHaveLength(3)
  expect(await metric(world, world.node('a').storage, appended)).toEqual([0, 40])
  world.crash('a')
  replaceFile(world.disk('a'), '/data/promhive/layout.json', new Uint8Array(8))
  world.startNode('a')
  await world.clock.advance(8_000)
  expect(shardsOf(world.disk('a'), '/data')).toBe(4)
  expect(world.node('a')).not.toBeNull()
  world.end()
})

it('does not believe a layout whose number of shards has changed', async () => {
  const world = worldOf()
  await world.run((await world.open()).close())
  const path = '/data/promhive/layout.json'
  world.disk.write(path, Buffer.from(Buffer.from(world.disk.read(path)).toString().replace('"shards":2', '"shards":4')))
  expect(await world.open()).toMatchObject({ shards: 2, filesDamaged: 1 })
})

it.each([
  { disk: 'with room', freeBytes: 1e9, whileRunning: layoutVersion },
  { disk: 'that is full', freeBytes: 0, whileRunning: 1 },
])('raises the version of an older directory on a disk $disk', async ({ freeBytes, whileRunning }) => {
  const world = worldOf()
  await world.run((await world.open()).close())
  const path = '/data/promhive/layout.json'
  const older = { version: 1, shards: 2, generation: 1, clean: true, needs: '0.2.0' }
  replaceFile(world.disk, path, Buffer.from(JSON.stringify(older)))
  const version = () => JSON.parse(Buffer.from(world.disk.read(path)).toString()).version

  world.disk.setFree(freeBytes)
  const storage = await world.open()
  expect(version()).toBe(whileRunning)
  world.disk.setFree(1e9)
  await world.run(storage.close())
  expect(version()).toBe(layoutVersion)
})
