// Merges, imports and repairs leave the last space of a disk to new samples, say so, and continue when there is room.
import { expect, it, onTestFinished } from 'vitest'
import { reserveBytes, spareBytes } from '../../src/ports/disk-reserve.ts'
import { operations } from '../../src/storage/shared/operations.ts'
import { linkBlock } from '../../src/tsdb/block/directory.ts'
import { smallWorld } from '../support/storage/world.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const complete = { missing: 0, wrong: 0, warnings: [] }
const reason = 'the disk needs 1 MB more free space, because its last 1074 MB are kept for new samples'

async function hiveOf(names: string, options) {
  const hive = await new StoredHive(1, options).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  return hive
}

/** Leaves only the reserve. Returns a function that frees the disk. */
function fill({ world }, name) {
  const disk = world.disk(name)
  const { freeBytes, totalBytes } = disk.space()
  disk.setFree(reserveBytes(totalBytes) - 100_000)
  return () => disk.setFree(freeBytes)
}

async function maintainTwice(hive) {
  await hive.maintain()
  await hive.wait(2)
  await hive.maintain()
}

const statusOf = ({ world }) => world.nodes[0].member.unsettled().join('; ')

it('a merge waits, but tombstones can be cleaned', async () => {
  const hive = await hiveOf('a', { shards: 1 })
  const { storage } = hive.world.node('a')
  const free = fill(hive, 'a')
  await hive.write(8)
  await maintainTwice(hive)
  const unmerged = hive.blocks('a')
  expect([unmerged.length, storage.diskWait]).toEqual([7, reason])

  await hive.delete('1')
  await hive.world.run(storage.workers.requestAll(operations.cleanTombstones, null))
  expect(hive.blocks('a').filter((path) => unmerged.includes(path))).toEqual([])

  free()
  await maintainTwice(hive)
  expect(hive.blocks('a').length).toBeLessThan(7)
  expect([await hive.read(), storage.diskWait]).toEqual([complete, null])
})

it('a merge that does not fit lets later ones pass', async () => {
  const hive = await hiveOf('a', { shards: 1 })
  const { storage } = hive.world.node('a')
  const disk = hive.world.disk('a')
  for (const offsetMs of [0, 1]) {
    const minTime = hive.startMs - windowMs + offsetMs
    const rows = [{ labels: { large: 'x'.repeat(500_000) }, samples: [[minTime, 1]] }]
    writeBlock(disk, '/data', rows, { minTime, maxTime: hive.startMs })
  }
  const free = fill(hive, 'a')
  await hive.maintain()
  await hive.settle()
  const large = hive.blocks('a')
  expect(large).toHaveLength(2)

  disk.setFree(reserveBytes(disk.space().totalBytes) + 1_500_000)
  await hive.write(8)
  await maintainTwice(hive)
  expect(hive.blocks('a')).toEqual(expect.arrayContaining(large))
  expect(hive.blocks('a').length - large.length).toBeLessThan(7)
  expect(storage.diskWait).toBe(reason)

  free()
  await maintainTwice(hive)
  expect(large.filter((path) => disk.exists(path))).toEqual([])
  expect([await hive.read(), storage.diskWait]).toEqual([complete, null])
})

it.each([
  { full: 'a', retentionBytes: 0, status: `b waits for disk space: on a, ${reason}` },
  { full: 'b', retentionBytes: 0, status: `b waits for disk space: ${reason}` },
  { full: 'a', retentionBytes: 1e9, status: `a waits for disk space: ${reason}` },
])(
  'an import from a waits for $full, with a size limit of $retentionBytes',
  async ({ full, retentionBytes, status }) => {
    const hive = await hiveOf('ab', { shards: 2, storage: { blocks: { ...smallWorld.blocks, retentionBytes } } })
    const block = hive.backfill('a')
    const free = fill(hive, full)
    await hive.maintain()
    await hive.write(1)
    await hive.wait(10)
    expect(statusOf(hive)).toContain(status)
    expect([hive.blocks(full), await hive.read('a')]).toEqual([[], complete])

    free()
    await hive.settle()
    await hive.wait(5)
    expect([hive.world.disk('a').exists(block), statusOf(hive), await hive.read('b')]).toEqual([false, '', complete])
  },
)

it('a repair waits', async () => {
  const hive = await hiveOf('ab', { shards: 1 })
  await hive.write(2)
  await hive.wait(11)
  const free = fill(hive, 'b')
  hive.flip('b', `${hive.blocks('b')[0]}/chunks/000001`)
  await hive.scrub()
  await hive.wait(5)
  expect(statusOf(hive)).toContain(`b waits for disk space: ${reason}`)
  expect(await hive.read('b')).toEqual(complete)

  free()
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject([0, 1].map(() => ({ missing: 0, wrong: 0 })))
})

it('one shard imports a block without space, and leaves its other links unchanged', async () => {
  const hive = await hiveOf('a', { shards: 1 })
  const disk = hive.world.disk('a')
  const block = hive.backfill('a')
  linkBlock(disk, block, '/prometheus')
  const originals = () => ['meta.json', 'tombstones', 'index'].map((name) => disk.read(`/prometheus/${name}`).join())
  const before = originals()
  fill(hive, 'a')
  await hive.maintain()
  await hive.settle()
  await hive.delete('1')

  expect(spareBytes(disk, '/data')).toBeLessThan(0)
  expect([disk.exists(block), hive.blocks('a').length, await hive.read()]).toEqual([false, 1, complete])
  expect(originals()).toEqual(before)
})
