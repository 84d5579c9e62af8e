// Repairs and splits leave the replicas of a shard with equal samples in blocks of different names.
import { expect, it, onTestFinished } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { makeDurableDirectory, replaceFile } from '../../src/core/ports/disk.ts'
import { makeForeign } from '../../src/storage/tsdb/block/foreign.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { variants } from '../support/long-tests.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

async function hiveOf(names: string, options = {}) {
  const hive = await new StoredHive(1, options).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  return hive
}

async function repair(hive, name) {
  for (const shard of [0, 1, 2, 3])
    for (const block of hive.blocks(name, shard)) hive.flip(name, `${block}/chunks/000001`)
  await hive.scrub()
  expect(hive.losses).not.toEqual([])
  await hive.settle()
}

it.each([
  ['a', 'before', 2],
  ['b', 'before', 4],
  ['a', 'during', 4],
  ['b', 'during', 2],
])(
  'no node needs the bucket after a repair of %s %s an outage, with %i shards in the end',
  async (name, when, shards) => {
    const store = new HiveBucket([], 10_000)
    const hive = await hiveOf('ab', { openHistory: store.open })
    const { world } = hive
    await hive.write(4)
    await hive.wait(70)
    store.isAway = when === 'during'
    await repair(hive, name)
    if (shards > 2) await world.run(world.node('a').membership.reshard(shards))
    await hive.settle()
    await hive.wait(40)
    store.isAway = true
    for (const { storage } of world.nodes)
      expect(await world.run(store.histories.get(storage).queries.unreadFromMs({}))).toBeLessThanOrEqual(
        hive.startMs + 2 * windowMs,
      )
  },
)

it.each(variants([0.9, 1]))(
  'four nodes at %d of retention.size are restored into four equal nodes, and not into three',
  { timeout: 300_000 },
  async (share) => {
    const old = await hiveOf('abcd', { shards: 4 })
    const rng = seededRng(1)
    for (let i = 0; i < 4; i++) {
      const samples = () => Array.from({ length: 50 }, (_, k) => [old.startMs + i * windowMs + k, rng.next()])
      const rows = Array.from({ length: 400 }, (_, id) => ({
        labels: { __name__: 'old', id: `${id}` },
        samples: samples(),
      }))
      writeBlock(old.world.disk('a'), '/data', rows, { minTime: old.startMs + i * windowMs })
    }
    await old.maintain()
    await old.settle()
    await repair(old, 'a')
    const files = new Map()
    const sizes = []
    for (const { name, storage } of old.world.nodes) {
      const disk = old.world.disk(name)
      makeDurableDirectory(disk, '/backup')
      await old.world.run(storage.workers.snapshotTo('/backup', false))
      finishSteps(makeForeign(disk, '/backup', '/data'))
      for (const path of filesBelow(disk, '/backup')) files.set(path.replace('/backup', '/data'), disk.read(path))
      sizes.push(
        (await old.world.run(storage.workers.requestAll(operations.replicaSizes, null)))
          .flat()
          .reduce((sum, [, bytes]) => sum + bytes, 0),
      )
    }
    old.world.end()
    const hive = await hiveOf('abc', { shards: 4, storage: { blocks: { retentionBytes: Math.max(...sizes) / share } } })
    const { world } = hive
    for (const [path, bytes] of files) {
      makeDurableDirectory(world.disk('a'), path.slice(0, path.lastIndexOf('/')))
      replaceFile(world.disk('a'), path, bytes)
    }
    await hive.maintain()
    await hive.wait(40)
    expect(world.node('a').member.unsettled().join()).toMatch(/no room to import.*--accept-losses/)
    world.startNode('d')
    await hive.wait(890)
    // Retention also runs while the replicas have duplicates
    for (let i = 0; i < 1_000 && hive.losses.length > 0; i++) await hive.wait(0.1).then(() => hive.maintain())
    expect(hive.losses.length).toBe(0)
    const request = {
      matchers: [{ name: '__name__', kind: '=', value: 'old' }],
      startMs: 0,
      endMs: 2e12,
      samplesMax: Infinity,
    }
    const found = (await world.run(world.node('d').storage.holders.requestAll(operations.samples, request))).flat()
    // On a full node, a few more bytes displace the oldest blocks
    expect(found.reduce((sum, { times }) => sum + times.length, 0)).toBeGreaterThanOrEqual(share < 1 ? 80_000 : 60_000)
  },
)
