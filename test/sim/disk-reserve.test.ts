// Merges, imports and repairs run inside the reserve if they are small beside the free space. Otherwise they leave it
// to new samples, say so, and continue when there is room.
import { expect, it, onTestFinished, vi } from 'vitest'
import { spareBytes } from '../../src/core/ports/disk-reserve.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { linkBlock } from '../../src/storage/tsdb/block/directory.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { smallWorld } from '../support/storage/world.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const complete = { missing: 0, wrong: 0, warnings: [] }
const reason = 'the disk needs at least 1 MB more free space, so that new samples still have room'

async function hiveOf(names: string, options) {
  const hive = await new StoredHive(1, options).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  return hive
}

/** Makes the disk report too little space for any block, but accept samples. Returns a function that ends this. */
function fill({ world }, name, freeBytes = 500) {
  const space = vi.spyOn(world.disk(name), 'space').mockReturnValue({ freeBytes, totalBytes: 2 ** 40 })
  return () => space.mockRestore()
}

async function maintainTwice(hive) {
  await hive.maintain()
  await hive.wait(2)
  await hive.maintain()
}

const statusOf = ({ world }) => world.nodes[0].member.unsettled().join('; ')

it('small merges, imports, repairs and new replicas use the reserve', async () => {
  const hive = await hiveOf('a', { shards: 2 })
  hive.world.disk('a').setFree(10e6)
  await hive.write(8)
  await maintainTwice(hive)
  expect(hive.blocks('a').length).toBeLessThan(7)

  hive.world.startNode('b')
  hive.world.disk('b').setFree(10e6)
  await hive.settle()
  const block = hive.backfill('a')
  await hive.maintain()
  hive.flip('b', `${hive.blocks('b')[0]}/chunks/000001`)
  await hive.scrub()
  await hive.settle()
  await hive.wait(5)
  expect([hive.world.disk('a').exists(block), statusOf(hive), await hive.read('b')]).toEqual([false, '', complete])
})

it('a merge of blocks with other links frees nothing, and so waits where another one runs', async () => {
  const hive = await hiveOf('a', { shards: 1 })
  const disk = hive.world.disk('a')
  fill(hive, 'a')
  await hive.write(8)
  await maintainTwice(hive)
  for (const block of hive.blocks('a')) linkBlock(disk, block, `/snapshot${block}`)

  fill(hive, 'a', 20_000)
  await maintainTwice(hive)
  expect(hive.blocks('a')).toHaveLength(7)

  disk.remove('/snapshot')
  await maintainTwice(hive)
  expect(hive.blocks('a').length).toBeLessThan(7)
})

it('a merge that has outgrown its room is repeated only with more space', async () => {
  const hive = await hiveOf('a', { shards: 1 })
  const disk = hive.world.disk('a')
  // The blocks share no labels, which the estimate assumes
  for (const label of 'xyz') {
    const minTime = hive.startMs - windowMs
    const rows = [{ labels: { large: label.repeat(2e6) }, samples: [[minTime, 1]] }]
    writeBlock(disk, '/data', rows, { ulid: ulidFrom(minTime, label), minTime, maxTime: hive.startMs })
  }
  const free = fill(hive, 'a')
  await hive.maintain()
  await hive.settle()
  free()

  const opened = vi.spyOn(disk, 'open')
  const attempts = () => opened.mock.calls.filter(([path]) => path.endsWith('.tmp-for-creation/chunks/000001')).length
  disk.setFree(1.5 * disk.stat(`${hive.blocks('a')[0]}/index`).sizeBytes)
  await maintainTwice(hive)
  await maintainTwice(hive)
  expect([attempts(), hive.blocks('a').length]).toEqual([1, 3])
  expect(hive.world.node('a').storage.diskWait).toMatch(/space/)

  disk.setFree(100e6)
  await maintainTwice(hive)
  expect([attempts(), hive.blocks('a').length]).toEqual([2, 1])
})

it('a file system without sizes has room for replicas', async () => {
  const hive = await hiveOf('a', { shards: 2 })
  vi.spyOn(hive.world.disk('a'), 'space').mockReturnValue(null)
  await hive.write(8)
  await maintainTwice(hive)
  hive.world.startNode('b')
  vi.spyOn(hive.world.disk('b'), 'space').mockReturnValue(null)
  await hive.settle()
  expect(hive.blocks('b').length).toBeGreaterThan(0)
  expect([statusOf(hive), await hive.read('b')]).toEqual(['', complete])
})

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

  fill(hive, 'a', 500_000)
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
