// A wall clock that was wrong and is put right: what comes afterwards is stored beside what was written ahead of its
// time.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 1_699_999_920_000
const hour = 3_600_000

it.each([
  ['back by minutes', [-600_000]],
  ['back by hours', [-5 * hour]],
  ['back and forth', [-3 * hour, 3 * hour, -hour]],
  ['ahead by hours and back', [4 * hour, -4 * hour]],
])('samples are taken when the clock is set %s', async (_, jumps) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, { ...smallWorld, chunkRangeMs: 2 * hour })
  let storage = (await world.open())!
  const model = new StorageModel()
  const handles = openSeries(storage, ['a', 'bb', 'ccc'])
  let refused = 0
  const append = async (samples: number): Promise<void> => {
    for (let i = 0; i < samples; i++) {
      // never twice at one time: what is there already stays
      if (
        !(await model.append(world, storage, handles, world.clock.nowMs() + Math.floor(world.clock.monotonicMs() % 97)))
      )
        refused++
      await world.clock.advance(30_000 + i)
    }
  }
  await append(20)
  for (const jump of jumps) {
    world.clock.jumpWall(jump)
    await append(40)
  }
  // when the clock reaches the time it was set back from, one may be too close to what is there
  expect(refused).toBeLessThanOrEqual(1)
  expect(model.differences((await world.run(readAll(storage)))!)).toEqual([])
  await world.run(storage.close())
  storage = (await world.open())!
  expect(model.differences((await world.run(readAll(storage)))!)).toEqual([])
  await world.run(storage.close())
})

it('samples that are late are refused as before, also while others are ahead of their time', async () => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, { ...smallWorld, chunkRangeMs: 2 * hour })
  const storage = (await world.open())!
  const handles = openSeries(storage, ['a'])
  const put = async (timeMs: number) => {
    const batch = {
      length: 1,
      handles: Uint32Array.from(handles.values()),
      values: Float64Array.of(timeMs),
      times: null,
      timeMs,
    }
    return (await world.run(storage.appender.append(batch)))!.firstError
  }
  expect([await put(startMs), await put(startMs - 1000)]).toEqual([null, 'out of order sample'])
  expect([await put(startMs + 40 * hour), await put(startMs + 1000)]).toEqual([null, 'out of bounds'])
  await world.run(storage.close())
})
