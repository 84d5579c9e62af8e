// Blocks that a Prometheus wrote have series of all shards: each worker reads its own of them, so that no series comes
// twice.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta, writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import { variants } from '../support/long-tests.ts'
import { openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 1_699_999_920_000

it.each(variants([3, 1]))('series of a Prometheus go on as the same ones, with %i workers', async (workers) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, { ...smallWorld, shards: 8, workers })
  const model = new StorageModel()
  const names = Array.from({ length: 20 }, (_, i) => `s${i}`)
  let storage = (await world.open())!
  const fill = async () => {
    const handles = openSeries(storage, names)
    for (let i = 0; i < 40; i++) {
      expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
      await world.clock.advance(15_000)
    }
  }
  await fill()
  await world.run(storage.close())
  world.crash()
  // blocks as a Prometheus leaves them
  const blocks = blockNames(world.disk, '/data')
  expect(blocks.length).toBe(8)
  for (const ulid of blocks)
    writeMeta(world.disk, `/data/${ulid}`, { ...readMeta(world.disk, `/data/${ulid}`), shard: null })
  storage = (await world.open())!
  await fill()
  const check = async () => expect(model.differences((await world.run(readAll(storage)))!)).toEqual([])
  await check()
  // deletions, and what the first worker makes of the blocks, are seen by all
  for (const name of ['s3', 's7', 's12']) await model.delete(world, storage, name, startMs, startMs + 200_000)
  await check()
  await fill()
  for (let i = 0; i < 3; i++) {
    await world.run(storage.maintain())
    await world.clock.advance(60_000)
    await check()
  }
  expect(blockNames(world.disk, '/data')).not.toEqual(expect.arrayContaining(blocks))
  await world.run(storage.close())
  world.crash()
  storage = (await world.open())!
  await check()
  expect(world.errors).toEqual([])
  await world.run(storage.close())
})
