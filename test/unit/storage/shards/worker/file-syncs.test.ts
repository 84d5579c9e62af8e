// Changes of whole directories that snapshots and deletions rely on must survive a crash.
import { expect, it } from 'vitest'
import { crc32c } from '../../../../../src/core/base/crc32c.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { equals } from '../../../../../src/core/model/matcher.ts'
import { makeDurableDirectory, replaceFile } from '../../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { operations } from '../../../../../src/storage/shards/shared/operations.ts'
import { newestSnapshotOffset } from '../../../../../src/storage/shards/shared/shard-files.ts'
import { linkChild } from '../../../../../src/storage/shards/worker/shard-split.ts'
import { blockNames, openBlocks } from '../../../../../src/storage/tsdb/block/directory.ts'
import { PageCache } from '../../../../../src/storage/tsdb/block/pages.ts'
import { afterCrashes, crashesDuring } from '../../../../support/storage/disk-checks.ts'
import { applyNext, startParts, timesOf } from '../../../../support/storage/worker-parts.ts'
import { smallWorld, StorageWorld } from '../../../../support/storage/world.ts'
import { writeBlock } from '../../../../support/tsdb/blocks.ts'

const rows = [{ labels: { job: 'a' }, samples: [[1, 1]] }]

it('the child of a split is whole once it appears, and never mixed with an earlier replica', async () => {
  const { shard, shards, snapshots, manifests, disk } = startParts(undefined, { ids: [0, 1], shardsTotal: 2 })
  const times = [1, 2, 3, 4, 5, 6]
  applyNext(shard, { names: ['a'], samples: times.map((timeMs) => [0, timeMs]) })
  shards.get(1).follow(100)
  for (const one of shards.values()) snapshots.now(one)
  writeBlock(disk, '/data', rows, { shard: { shard: 0, generation: 1 } })
  const parent = {
    shard: 0,
    blocks: openBlocks(disk, new PageCache(0), '/data').blocks,
    manifest: manifests.of(0),
    hive: undefined,
  }
  const stateOf = (crashed) =>
    `snapshot ${newestSnapshotOffset(crashed, '/data', 1)}, ${blockNames(crashed, '/data').length} blocks`
  const states = new Set((await crashesDuring(disk, () => linkChild(disk, '/data', parent, 1))).map(stateOf))
  expect([...states]).toEqual([
    'snapshot 99, 1 blocks',
    'snapshot 0, 1 blocks',
    'snapshot 0, 2 blocks',
    'snapshot 1, 2 blocks',
  ])
  for (const crashed of afterCrashes(disk))
    expect(timesOf(startParts(crashed, { ids: [1], shardsTotal: 2 }).shard)).toEqual({ a: times })
})

it('the progress of deletions in the file of release 0.3 does not return once the manifest has replaced it', () => {
  const { disk } = startParts()
  const progress = { offset: 5, check: crc32c(Buffer.from('deletions until 5')) }
  replaceFile(disk, '/data/promhive/shards/0/deletions', Buffer.from(JSON.stringify(progress)))
  const { manifests } = startParts(disk)
  expect(manifests.of(0).deletedUntil).toBe(5)
  manifests.change(0, { deletedUntil: 9 })
  manifests.save(0)
  expect(afterCrashes(disk).map((crashed) => startParts(crashed).manifests.of(0).deletedUntil)).toEqual([9, 9])
})

/**
 * Runs a storage with one block, and returns the names of the blocks in a directory after a crash that follows `work`.
 */
async function blocksAfter(directory, work) {
  const disk = simulatedDisk(seededRng(1))
  for (const path of ['/data', directory]) makeDurableDirectory(disk, path)
  const { ulid } = writeBlock(disk, '/data', rows)
  const world = new StorageWorld(disk, 0, { ...smallWorld, shards: 1, workers: 1 })
  const storage = await world.open()
  await world.run(work(storage, disk, ulid))
  const names = afterCrashes(disk).flatMap((crashed) => crashed.list(directory).filter((name) => name.includes(ulid)))
  await world.run(storage.close())
  return names.map((name) => name.replace(ulid, 'block'))
}

it('a backup has its blocks once the worker has responded', async () => {
  const backUp = ({ workers }) => workers.request(0, operations.snapshotTo, { directory: '/backup', skipHead: true })
  expect(await blocksAfter('/backup', backUp)).toEqual(['block', 'block'])
})

it('a block that is too damaged for a deletion does not return', async () => {
  const names = await blocksAfter('/data', ({ appender }, disk, ulid) => {
    const path = `/data/${ulid}/index`
    disk.damage(path, 0, new Uint8Array(disk.stat(path).sizeBytes))
    return appender.deleteSeries([equals('job', 'a')], 0, 1)
  })
  expect(names).toEqual(['damaged-block', 'damaged-block'])
})
