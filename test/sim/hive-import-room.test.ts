// Imports under a retention by size: what fits begins at once, and what does not fit waits before anything is deleted.
import { expect, it, onTestFinished, vi } from 'vitest'
import { MeasuredSizes } from '../../src/replication/repair/measured-sizes.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import { directoryOf, makeDurableDirectory, replaceFile } from '../../src/core/ports/disk.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { repairOperations } from '../../src/storage/shards/shared/repair-operations.ts'
import { passes } from '../../src/storage/shards/worker/foreign-blocks.ts'
import { makeForeign } from '../../src/storage/tsdb/block/foreign.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const ids = Array.from({ length: 200 }, (_, id) => `${id}`)
const samplesPerSeries = 50
const windows = 4
const samples = windows * ids.length * samplesPerSeries

async function hiveOf(names: string, retentionBytes = 0, shards = 4) {
  const hive = await new StoredHive(1, { shards, storage: { blocks: { retentionBytes } } }).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  return hive
}

/** Writes a foreign block with values that do not compress. */
function backfill(hive, window: number, series = ids) {
  const rng = seededRng(window)
  const minTime = hive.startMs - (windows - window) * windowMs
  const samples = () => Array.from({ length: samplesPerSeries }, (_, k) => [minTime + k, rng.next()])
  const rows = series.map((id) => ({ labels: { __name__: 'old', id }, samples: samples() }))
  writeBlock(hive.world.disk('a'), '/data', rows, { minTime })
}

async function fullestBytes({ world }) {
  const sizes = []
  for (const { storage } of world.nodes) {
    const replicas = (await world.run(storage.workers.requestAll(operations.replicaSizes, null))).flat()
    sizes.push(replicas.reduce((sum, [, bytes]) => sum + bytes, 0))
  }
  return Math.max(...sizes)
}

const backups = []

/** The backup of four nodes. After a repair, it has the blocks of node `a` twice. */
async function backUp(shards: number) {
  const old = await hiveOf('abcd', 0, shards)
  for (let window = 0; window < windows; window++) backfill(old, window)
  await old.maintain()
  await old.settle()
  for (let shard = 0; shard < shards; shard++)
    for (const block of old.blocks('a', shard)) old.flip('a', `${block}/chunks/000001`)
  await old.scrub()
  await old.settle()
  const files = new Map()
  for (const { name, storage } of old.world.nodes) {
    const disk = old.world.disk(name)
    makeDurableDirectory(disk, '/backup')
    await old.world.run(storage.workers.snapshotTo('/backup', false))
    finishSteps(makeForeign(disk, '/backup', '/data'))
    for (const path of filesBelow(disk, '/backup')) files.set(path.replace('/backup', '/data'), disk.read(path))
  }
  return { files, bytes: await fullestBytes(old) }
}

/** Restores the backup on the first node. The limit is set so that the backup fills the fullest node to this share. */
async function restored(names: string, share: number, shards = 4) {
  const { files, bytes } = (backups[shards] ??= await backUp(shards))
  const hive = await hiveOf(names, bytes / share, shards)
  for (const [path, content] of files) {
    makeDurableDirectory(hive.world.disk('a'), directoryOf(path))
    replaceFile(hive.world.disk('a'), path, content)
  }
  return hive
}

/** Lets time pass, and applies retention all the time, so also while replicas have duplicates. */
async function retain(hive, seconds: number) {
  for (let step = 0; step < 2 * seconds; step++) await hive.maintain().then(() => hive.wait(0.5))
}

async function raiseLimit(hive) {
  for (const { storage } of hive.world.nodes)
    await hive.world.run(
      storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, retentionBytes: 1e6 } }),
    )
  await hive.settle()
}

async function count({ world }) {
  const request = {
    matchers: [{ name: '__name__', kind: '=', value: 'old' }],
    startMs: 0,
    endMs: 2e12,
    samplesMax: Infinity,
  }
  const found = (await world.run(world.node('d').storage.holders.requestAll(operations.samples, request))).flat()
  return found.reduce((sum, { times }) => sum + times.length, 0)
}

const warnings = ({ world }) => world.log.filter((line) => line.includes('may not fit'))
const status = ({ world }) => world.node('a').member.unsettled().join()

it.each([0.6, 0.9, 0.97])(
  'the backup of four nodes at %d of retention.size fits into four equal nodes at once',
  async (share) => {
    const hive = await restored('abcd', share)
    await retain(hive, 20)
    expect([warnings(hive), status(hive), hive.losses]).toEqual([[], '', []])
    expect(await count(hive)).toBe(samples)
  },
)

// Nodes that join one by one get other pairs of shards, and with so few series these differ by several percent
it.each([0.6, 0.9])(
  'the backup of four nodes at %d of retention.size waits only until its nodes have joined',
  async (share) => {
    const hive = await restored('a', share)
    await retain(hive, 5)
    expect(status(hive)).toContain('a has no room to import')
    for (const name of 'bcd') {
      hive.world.startNode(name)
      await retain(hive, 5)
    }
    await retain(hive, 40)
    expect([status(hive), hive.losses]).toEqual(['', []])
    expect(await count(hive)).toBe(samples)
  },
)

it('the replicas of 8 shards even out among nodes that join one by one', { timeout: 300_000 }, async () => {
  const hive = await restored('a', 0.9, 8)
  for (const name of 'bcd') {
    await hive.wait(4)
    hive.world.startNode(name)
  }
  await hive.wait(5)
  await hive.settle()
  await retain(hive, 4)
  expect([status(hive), await count(hive)]).toEqual(['', samples])
})

// Merging the duplicates makes these small blocks 1 % larger, because meta.json lists their parents
it.each([
  [1, /no room to import .* within 1\d min/],
  [1.07, /no room to import .*--accept-losses/],
])(
  'the backup of four nodes at %d of retention.size does not fit: it waits, and loses nothing',
  async (share, message) => {
    const hive = await restored('abcd', share)
    await retain(hive, 20)
    expect(status(hive)).toMatch(message)
    expect(warnings(hive)).not.toEqual([])
    await raiseLimit(hive)
    expect(await count(hive)).toBe(samples)
  },
)

it.each([
  ['all shards', ids.slice(0, 100), false],
  [
    'one shard',
    Array.from({ length: 1_000 }, (_, id) => `${id}`)
      .filter(isOfFirstShard)
      .slice(0, 100),
    true,
  ],
])('a block with series of %s displaces no older samples', async (_, series, waits) => {
  const hive = await hiveOf('abcd', 87_000)
  backfill(hive, 0)
  await retain(hive, 10)
  backfill(hive, 1, series)
  await retain(hive, 10)
  const hasWaited = status(hive).includes('no room to import')
  await raiseLimit(hive)
  expect([await count(hive), hasWaited]).toEqual([(ids.length + series.length) * samplesPerSeries, waits])
})

it('a node that has imported its share gives no replica to one that is slower', async () => {
  const hive = await restored('abcd', 0.97)
  const { membership } = hive.world.node('a')
  const placement = () =>
    membership.table.rows.map(({ ready, learning }) => [...ready, ...learning].sort((a, b) => a - b))
  const before = placement()
  const slow = ['b', 'd'].map((name) =>
    vi.spyOn(hive.world.node(name).member.repair.imports, 'awaitsRoom').mockResolvedValue(true),
  )
  await retain(hive, 40)
  expect(placement()).toEqual(before)
  for (const spy of slow) spy.mockRestore()
  await retain(hive, 40)
  expect([await count(hive), hive.losses]).toEqual([samples, []])
})

it('blocks that cannot be measured wait, and are measured again', async () => {
  const hive = await restored('abcd', 0.9)
  const { workers } = hive.world.node('a').storage
  const request = workers.request.bind(workers)
  workers.request = (worker, operation, ...rest) =>
    operation === repairOperations.importSizes
      ? Promise.reject(new Error('the disk is full'))
      : request(worker, operation, ...rest)
  await retain(hive, 10)
  expect([warnings(hive), hive.blocks('a', 0), hive.blocks('a', 2)]).toEqual([[], [], []])
  expect(hive.world.log.filter((line) => line.includes('Cannot measure'))).toHaveLength(1)
  workers.request = request
  await hive.settle()
  expect(await count(hive)).toBe(samples)
})

it.each([
  [0.6, /^$/],
  [1.2, /no room to import/],
])('the sizes that release 0.4 announces count too, at %d of retention.size', async (share, message) => {
  const hive = await restored('abcd', share)
  const { announced } = MeasuredSizes.prototype
  const spy = vi.spyOn(MeasuredSizes.prototype, 'announced').mockImplementation(function (block) {
    const { sizes: _, ...older } = announced.call(this, block)
    return older
  })
  onTestFinished(() => spy.mockRestore())
  await retain(hive, 20)
  expect(status(hive)).toMatch(message)
  await raiseLimit(hive)
  expect(await count(hive)).toBe(samples)
})

function isOfFirstShard(id: string) {
  return passes({ total: 4, includesRemainder: (remainder) => remainder === 0 }, ['__name__', 'old', 'id', id])
}
