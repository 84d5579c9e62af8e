// The rules of docs/internals/repair.md, each in the situation that needs it.
import { expect, it, onTestFinished } from 'vitest'
import { firstScrubMs } from '../../src/storage/shards/worker/repair/scrub.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { every } from '../../src/core/ports/clock.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'

const complete = { missing: 0, wrong: 0, warnings: [] }
const equal = [0, 1].map(() => ({ missing: 0, wrong: 0 }))
const damaged = [expect.stringContaining('files are damaged')]

async function hiveOf(names: string, options = {}) {
  const hive = await new StoredHive(1, { shards: 1, ...options }).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  await hive.write(3)
  await hive.wait(11)
  return hive
}
const drain = ({ world }, name) => world.run(world.node(name).membership.drain(world.node(name).membership.number))
const foreignOn = ({ world }) =>
  world.names.filter((name) =>
    blockNames(world.disk(name), '/data').some((block) => readMeta(world.disk(name), `/data/${block}`).shard === null),
  )

it('the scrub finds damage that no query meets', async () => {
  const hive = await hiveOf('ab')
  const [block] = hive.blocks('b')
  hive.flip('b', `${block}/chunks/000001`)
  await hive.wait(firstScrubMs / 1000)
  expect(hive.world.disk('b').exists(block.replace('/data/', '/data/damaged-'))).toBe(true)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a drain waits until the remaining replica is repaired', async () => {
  const hive = await hiveOf('ab')
  hive.flip('b', `${hive.blocks('b')[0]}/chunks/000001`)
  await drain(hive, 'a')
  await hive.settle()
  expect(hive.blocks('a')).toEqual([])
  expect(await hive.read('b')).toEqual(complete)
})

it('replicas with damage in different blocks repair each other', async () => {
  const hive = await hiveOf('ab')
  hive.flip('a', `${hive.blocks('a')[0]}/index`)
  hive.flip('b', `${hive.blocks('b')[1]}/index`)
  await hive.scrub()
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('without a good copy, responses for that time warn, and no replica is dropped', async () => {
  const hive = await hiveOf('ab')
  for (const name of 'ab') hive.flip(name, `${hive.blocks(name)[0]}/chunks/000001`)
  expect(await hive.read()).toEqual({ missing: 24, wrong: 0, warnings: damaged })
  await drain(hive, 'a')
  await hive.wait(40)
  expect(await hive.read()).toEqual({ missing: 24, wrong: 0, warnings: damaged })
  expect(await hive.read('a', hive.startMs + windowMs)).toEqual(complete)
  expect(hive.world.nodes[0].membership.table.rows[0].ready).toHaveLength(2)
  const attempts = () => hive.world.log.filter((line) => line.includes('cannot be repaired completely')).length
  const before = attempts()
  await hive.wait(70)
  expect([before > 0, attempts()]).toEqual([true, before])
})

it('a window is collected for the bucket only after its repair', async () => {
  const hive = await hiveOf('ab')
  const { world, startMs } = hive
  const collect = () =>
    world.run(world.node('a').member.collectWindow({ startMs, endMs: startMs + windowMs }, '/window'))
  world.network.setPartitioned('a', 'b', true)
  world.disk('a').remove(hive.blocks('a')[0])
  await hive.maintain()
  await expect(collect()).rejects.toThrow('may lack samples')
  world.network.setPartitioned('a', 'b', false)
  await hive.settle()
  expect((await collect()).map((path) => readMeta(world.disk('a'), `/window/${path}`).stats.numSamples)).toEqual([192])
})

it('lost tombstones bring no samples back, neither in a snapshot nor in the replica', async () => {
  const hive = await hiveOf('ab')
  const { world } = hive
  await hive.delete('3')
  await hive.wait(1)
  world.disk('a').remove(`${hive.blocks('a')[0]}/tombstones`)
  await expect(world.run(world.node('a').storage.workers.snapshotTo('/snapshot', true))).rejects.toThrow('tombstones')
  await world.run(world.restartNode('a', () => {}))
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a comparison finds a loss that has left no trace', async () => {
  const hive = await hiveOf('ab')
  const remove = () =>
    [...hive.blocks('b'), '/data/promhive/shards/0/manifest'].forEach((path) => {
      hive.world.disk('b').remove(path)
      hive.world.disk('b').syncDirectory(path.slice(0, path.lastIndexOf('/')))
    })
  await hive.world.run(hive.world.restartNode('b', remove))
  await hive.wait(10)
  expect(hive.world.log.join()).toContain('it has 0 samples where a has 192')
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a deletion holds that arrives while the samples for a repair are on their way', async () => {
  const hive = await hiveOf('ab')
  const { world } = hive
  world.network.faults.latencyMs = [300, 300]
  hive.flip('b', `${hive.blocks('b')[0]}/index`)
  await hive.scrub()
  while (world.disk('b').list('/data/promhive/incoming/repair/0').length === 0) await hive.wait(0.1)
  await hive.delete('3')
  expect(hive.losses).toHaveLength(1)
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each([false, true])(
  'the only good copy survives on a node that returns after the log was trimmed; missed a deletion: %s',
  async (deletes) => {
    const hive = await hiveOf('ab', { snapshotEveryMs: 5_000 })
    const { world } = hive
    world.crash('b')
    const [block] = hive.blocks('a')
    hive.flip('a', `${block}/chunks/000001`)
    if (deletes) await hive.delete('3')
    await hive.wait(600)
    for (let i = 0; i < 3; i++) {
      await hive.write(1 / 3)
      await hive.wait(15)
    }
    world.startNode('b')
    await hive.wait(60)
    expect(world.log.join()).toContain('is replaced by a new one')
    expect(await hive.read()).toEqual(deletes ? { missing: 24, wrong: 0, warnings: damaged } : complete)
    expect(world.disk('b').exists(block.replace('/data/', '/data/outdated-'))).toBe(deletes)
  },
)

it('a block on one node is divided into shards, and can be imported again after a deletion', async () => {
  const hive = await hiveOf('abcd', { shards: 4 })
  for (let round = 0; round < 2; round++) {
    hive.backfill('c', 1)
    await hive.maintain()
    await hive.settle()
    expect(await hive.readReplicas()).toMatchObject(equal)
    expect(foreignOn(hive)).toEqual([])
    await hive.wait(25)
    await hive.delete('3')
  }
})

it('a block that is still being copied into the directory is imported when it is complete', async () => {
  const hive = await hiveOf('abc', { shards: 2 })
  const disk = hive.world.disk('c')
  const path = `${hive.backfill('c')}/chunks/000001`
  const bytes = disk.read(path)
  disk.write(path, bytes.slice(0, 100))
  await hive.maintain()
  await hive.wait(5)
  expect((await hive.read('a')).warnings).toEqual([expect.stringContaining('have yet to be imported')])
  disk.write(path, bytes)
  await hive.maintain()
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
  expect(foreignOn(hive)).toEqual([])
})

it('a node that was down during an import gets its series', async () => {
  const hive = await hiveOf('abc', { shards: 2 })
  hive.world.crash('b')
  hive.backfill('c')
  await hive.maintain()
  await hive.wait(10)
  await hive.delete('3')
  hive.world.startNode('b')
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
  expect(foreignOn(hive)).toEqual([])
})

it.each([0.5, 3])(
  'a restore keeps all samples under retention by size, with nodes that start %f s apart',
  async (seconds) => {
    const blocks = { retentionBytes: 0 }
    const hive = new StoredHive(1, { shards: 4, storage: { blocks } })
    const { world } = hive
    onTestFinished(() => world.end())
    world.startNode('a')
    await hive.wait(1)
    const rng = seededRng(1)
    for (let i = 0; i < 8; i++) {
      const samples = () => Array.from({ length: 50 }, (_, k) => [hive.startMs + i * windowMs + k, rng.next()])
      const rows = Array.from({ length: 200 }, (_, id) => ({
        labels: { __name__: 'old', id: `${id}` },
        samples: samples(),
      }))
      const { ulid } = writeBlock(world.disk('a'), '/data', rows, { minTime: hive.startMs + i * windowMs })
      // A node has half of the samples in the end
      for (const path of filesBelow(world.disk('a'), `/data/${ulid}`))
        blocks.retentionBytes += 0.7 * world.disk('a').stat(path).sizeBytes
    }
    await world.run(world.restartNode('a', () => {}))
    every(world.clock, 500, () => world.nodes.forEach(({ storage }) => void storage.maintain()))
    for (const name of 'bcd') {
      await hive.wait(seconds)
      world.startNode(name)
    }
    await hive.settle()
    const stored = world.names.flatMap((name) =>
      blockNames(world.disk(name), '/data').map((block) => readMeta(world.disk(name), `/data/${block}`)),
    )
    expect(stored.reduce((sum, { stats }) => sum + stats.numSamples, 0)).toBe(2 * 8 * 200 * 50)
  },
)
