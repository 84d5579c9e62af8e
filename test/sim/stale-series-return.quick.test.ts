// A stale series may return while it is being cut into blocks. A replay drops it from the head at once, and relies on
// these blocks.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const options = { ...smallWorld, shards: 1, chunkRangeMs: 2_400_000, snapshotTailUs: 1e9 }
const names = Array.from({ length: 500 }, (_, n) => `s${1000 + n}`)

it('a series that returns during the cut of stale series keeps its samples after a crash', async () => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_699_999_920_000, options)
  const model = new StorageModel()
  const storage = (await world.open())!
  const handles = openSeries(storage, names)
  expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
  const endMs = world.clock.nowMs() + 1
  for (const one of handles) await model.end(world, storage, one, endMs)
  await world.run(storage.appender.cutStaleSeries(() => true))
  expect(await model.append(world, storage, openSeries(storage, [names.at(-1)!]), endMs + 1)).toBe(true)
  const isCut = (): boolean => world.infos.some((line) => line.includes('stale series are cut'))
  expect(isCut()).toBe(false)
  await world.clock.advance(1_000)
  expect(isCut()).toBe(true)
  expect(model.differences((await world.run(readAll(storage)))!)).toEqual([])
  world.crash()
  const again = (await world.open())!
  expect(model.differences((await world.run(readAll(again)))!)).toEqual([])
  await world.run(again.close())
})
