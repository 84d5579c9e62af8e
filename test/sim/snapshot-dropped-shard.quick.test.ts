// A node of a hive may drop a replica while it writes a snapshot. New series of other shards then get the numbers of
// the replica's series.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { makeDurableDirectory } from '../../src/core/ports/disk.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { encodeLabels, placementHash } from '../../src/core/model/label-bytes.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { openSeries, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const named = (prefix: string, length: number): string[] => Array.from({ length }, (_, n) => `${prefix}${n}`)

function isOfFirstShard(name: string): boolean {
  const bytes = new ByteWriter(64)
  encodeLabels(labelsFromObject({ __name__: name, job: 'test' }), bytes)
  return (placementHash(bytes) & 1) === 0
}

it('a snapshot succeeds although a shard is dropped meanwhile', async () => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_699_999_920_000, { ...smallWorld, snapshotTailUs: 1e9 })
  const model = new StorageModel()
  const storage = (await world.open())!
  expect(await model.append(world, storage, openSeries(storage, named('s', 2_000)), world.clock.nowMs())).toBe(true)
  makeDurableDirectory(world.disk, '/snapshot')
  const written = storage.workers.snapshotTo('/snapshot', false)
  written.catch(() => {})
  while (world.disk.list('/snapshot').length === 0) await world.clock.step()
  await world.run(storage.workers.drop(1))
  expect(
    await model.append(
      world,
      storage,
      openSeries(storage, named('a', 2_000).filter(isOfFirstShard)),
      world.clock.nowMs(),
    ),
  ).toBe(true)
  expect(blockNames(world.disk, '/snapshot')).toEqual([])
  await world.run(written)
  expect(blockNames(world.disk, '/snapshot')).toHaveLength(1)
  await world.run(storage.close())
})
