import { expect, it } from 'vitest'
import { operations } from '../../../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { blockNames } from '../../../../src/storage/tsdb/block/directory.ts'
import { smallWorld, StorageWorld } from '../../../support/storage/world.ts'

/** The block of the first worker, which has shard 0 and, with fewer workers, more of the others. */
async function firstBlock(workers: number) {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 0, { ...smallWorld, shards: 4, workers })
  const storage = await world.open()
  const handles = Uint32Array.from({ length: 40 }, (_, i) => storage.appender.open(['__name__', `m${i}`]))
  await world.run(
    storage.appender.append({ length: 40, handles, values: new Float64Array(40), times: null, timeMs: 1 }),
  )
  world.disk.makeDirectory('/snapshot')
  await world.run(storage.workers.request(0, operations.snapshotTo, { directory: '/snapshot', skipHead: false }))
  await world.run(storage.close())
  return blockNames(world.disk, '/snapshot')
}

it('snapshot blocks of different shards have different names, as nodes of a hive need', async () => {
  expect(new Set([...(await firstBlock(1)), ...(await firstBlock(2))]).size).toBe(2)
})
