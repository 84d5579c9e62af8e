// What happens between the death of a storage worker and the end of its recovery.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import type { Compute, WorkerEntry } from '../../../../src/core/ports/compute.ts'
import { simulatedCompute } from '../../../../src/core/ports/simulated/compute.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { openSeries, readAll, StorageModel } from '../../../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../../../support/storage/world.ts'

/** A storage with one worker and some samples. The next `failing` starts of a worker fail. */
async function begin() {
  const inner = simulatedCompute(1)
  const starts = { count: 0, failing: 0, setup: null, onReady: (): void => {} }
  const dying: WorkerEntry['inline'] = () => Promise.reject(new Error('out of memory'))
  const compute: Compute = {
    ...inner,
    async start(entry, setup, onExit) {
      starts.count++
      starts.setup = setup
      const worker = await inner.start(starts.failing-- > 0 ? { ...entry, inline: dying } : entry, setup, onExit)
      // Messages of a real thread are delivered in a later turn of the event loop than the notice that it is ready.
      return {
        ...worker,
        onMessage: (handler) => void world.clock.after(0, () => (starts.onReady(), worker.onMessage(handler))),
      }
    },
  }
  const options = { ...smallWorld, workers: 1, compute, snapshotTailUs: 1e9 }
  const world = new StorageWorld(simulatedDisk(seededRng(3)), 1_699_999_920_000, options)
  const storage = (await world.open())!
  const model = new StorageModel()
  await model.append(world, storage, openSeries(storage, ['a', 'bb']), world.clock.nowMs())
  const kill = () => inner.kill(starts.count, 'out of memory')
  kill()
  return { world, storage, model, starts, kill }
}

it('starts one worker, after longer and longer waits, if restarts fail', async () => {
  const { world, storage, model, starts } = await begin()
  starts.failing = 8
  await world.clock.advance(150_000)
  expect(starts.count).toBe(10)
  expect(world.errors.map((line) => Number(/"delayMs":(\d+)/.exec(line)![1])).at(-1)).toBeGreaterThanOrEqual(30_000)
  expect(model.differences((await world.run(readAll(storage)))!)).toEqual([])
})

it('starts no worker after the storage is closed', async () => {
  const { world, storage, starts } = await begin()
  await world.run(storage.close())
  await world.clock.advance(60_000)
  expect(starts.count).toBe(1)
})

it('refuses reads until a restarted worker has replayed the log', async () => {
  const { world, storage, model, starts } = await begin()
  let early: Promise<unknown> | undefined
  starts.onReady = () => void (early = readAll(storage).catch((thrown: unknown) => thrown))
  await world.clock.advance(1_000)
  expect(await early).toMatchObject({ code: 'UNAVAILABLE' })
  expect(model.differences((await world.run(readAll(storage)))!)).toEqual([])
})

it('gives a restarted worker the settings of the last reload', async () => {
  const { world, storage, starts, kill } = await begin()
  await world.clock.advance(1_000)
  const blocks = { ...starts.setup.blocks, maxBlockMs: 12_345_000 }
  await world.run(storage.workers.setBlockOptions(blocks))
  await world.run(storage.workers.resizeExemplars(77))
  kill()
  await world.clock.advance(5_000)
  expect([starts.count, starts.setup.blocks, starts.setup.exemplarsMax]).toEqual([3, blocks, 77])
})
