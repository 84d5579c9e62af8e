// What the compactor does with blocks that cannot be merged, and beside another compactor.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { cleanBucket } from '../../../../src/cli/tool/bucket-cleanup.ts'
import { findDamage } from '../../../../src/storage/bucket/blocks/checksums.ts'
import { markForDeletion } from '../../../../src/storage/bucket/blocks/marks.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../../../src/storage/bucket/clients/directory.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import type { MaintenanceOptions } from '../../../../src/storage/bucket/maintenance.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { newCompaction, type BlockMeta } from '../../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import type { Sample } from '../../../support/tsdb/blocks.ts'
import { ended, HistoryWorld, hour, readText } from '../../../support/buckets/history.ts'

const identity = { externalLabels: ['cluster', 'eu'], replicaLabels: [] }

/** A bucket with nine windows of two hours, of which the last is the newest, and a server that compacts it. */
async function worldWith(maintenance: MaintenanceOptions, first: readonly Sample[] = [[5, 0]]) {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/bucket')
  const bucket = new DirectoryBucket(disk, '/bucket')
  const world = new HistoryWorld(undefined, bucket)
  const put = (from: number, to: number, over: Partial<BlockMeta> = {}): Promise<BlockMeta> => {
    const minTime = from * hour
    const maxTime = to * hour
    const rows = [{ labels: { __name__: 'up' }, samples: from === 0 ? first : [[minTime + 5, from] as const] }]
    return world.put(rows, { cluster: 'eu' }, { minTime, maxTime, ulid: ulidFrom(maxTime, `${from}`), ...over })
  }
  const blocks: BlockMeta[] = []
  for (let window = 0; window < 9; window++) blocks.push(await put(window * 2, window * 2 + 2))
  const clock = simulatedClock(20 * hour)
  const options = { directory: '/history', cacheBytes: 1e9, listEveryMs: 1e12, identity, maintenance }
  const local = simulatedDisk(seededRng(9))
  const history = new History(options, { bucket, disk: local, clock, logger: silentLogger })
  return {
    disk,
    bucket,
    local,
    blocks,
    put,
    clock,
    history,
    /** Compacts a few times. @returns the time of the blocks that queries read, in hours. */
    async compact(): Promise<string[]> {
      await ended(clock, history.list())
      for (let i = 0; i < 4; i++) await ended(clock, history.compact())
      const catalog = await new CatalogReader(bucket, clock).read()
      return catalog.blocks.map(({ minTime, maxTime }) => `${minTime / hour}-${maxTime / hour}`)
    },
    samples: async () =>
      (await readText(await world.reader(identity, clock.nowMs()), { matchers: [] })).series['up']?.split(' ').length,
  }
}

/** Damages a file, and keeps its size. */
const zero = (disk, path: string): void => disk.write(path, disk.read(path).fill(0, 8))

it('a damaged block gets its mark at once, and its neighbours are merged without it', async () => {
  const { disk, blocks, history, compact } = await worldWith({ compacts: 'on' })
  const { ulid } = blocks[1]!
  zero(disk, `/bucket/${ulid}/chunks/000001`)
  expect(await compact()).toEqual(['0-2', '4-8', '8-16', '16-18'])
  expect(history.overview().problems).toEqual([`block ${ulid} is damaged: its damage-mark.json says how`])
})

/** Merges the first four blocks, and damages a file of the result. */
async function withDamagedMerge(file = 'chunks/000001') {
  const world = await worldWith({ compacts: 'on', deleteDelayMs: hour })
  const { disk, clock, history } = world
  const before = disk.list('/bucket')
  await ended(clock, history.list())
  await ended(clock, history.compact())
  const merged = disk.list('/bucket').find((name) => !before.includes(name))!
  zero(disk, `/bucket/${merged}/${file}`)
  const parents = () => world.blocks.slice(0, 4).filter(({ ulid }) => disk.exists(`/bucket/${ulid}/meta.json`))
  return { ...world, merged, parents }
}

it.each(['chunks/000001', 'index'])('a merge with a damaged %s is repeated before its parents go', async (file) => {
  const { clock, history, compact, samples, parents } = await withDamagedMerge(file)
  await compact()
  await clock.advance(2 * hour)
  expect(await compact()).toEqual(['0-8', '8-16', '16-18'])
  expect([await samples(), parents(), history.overview().problems]).toEqual([9, [], []])
})

it.each(['the server', 'cleanup'])('%s keeps parents that were marked without a check', async (remover) => {
  const { disk, bucket, clock, compact, merged, parents } = await withDamagedMerge()
  for (const { ulid } of parents()) await markForDeletion(bucket, ulid, '', clock.nowMs() - 2 * hour)
  if (remover === 'cleanup') await cleanBucket(bucket, { deleteDelay: hour, dryRun: false }, clock.nowMs(), () => {})
  else await compact()
  expect([parents().length, disk.exists(`/bucket/${merged}/damage-mark.json`)]).toEqual([4, true])
})

it('a damaged merge that another node has repeated keeps its parents until it is marked', async () => {
  const { bucket, clock, samples, merged, parents } = await withDamagedMerge()
  const maintenance = { compacts: 'on', deleteDelayMs: hour } as const
  const options = { directory: '/history', cacheBytes: 1e9, listEveryMs: 1e12, identity, maintenance, node: 'b' }
  const other = new History(options, { bucket, disk: simulatedDisk(seededRng(3)), clock, logger: silentLogger })
  const maintain = async () => {
    for (let i = 0; i < 8; i++) {
      await ended(clock, other.list())
      await ended(clock, other.compact())
      await clock.advance(hour)
    }
    return [await samples(), parents().length, other.overview().problems]
  }
  expect(await maintain()).toEqual([9, 4, [expect.stringContaining(`${merged} is damaged`)]])
  await markForDeletion(bucket, merged, '', clock.nowMs())
  expect(await maintain()).toEqual([9, 0, []])
})

it('a damaged merge that is marked for deletion is not repeated without end', async () => {
  const { bucket, clock, history, compact, samples, merged } = await withDamagedMerge()
  await ended(clock, history.compact())
  await markForDeletion(bucket, merged, '', clock.nowMs())
  await compact()
  expect([await ended(clock, history.compact()), await samples()]).toEqual([false, 9])
  await clock.advance(2 * hour)
  await compact()
  await clock.advance(2 * hour)
  expect([await compact(), await samples()]).toEqual([['0-8', '8-16', '16-18'], 9])
})

it('a bucket that damages every upload keeps the parents, and the merges pause', async () => {
  const { disk, bucket, clock, history, compact } = await worldWith({ compacts: 'on' })
  const put = bucket.put.bind(bucket)
  bucket.put = async (key, source) => {
    await put(key, source)
    if (key.endsWith('/index')) zero(disk, `/bucket/${key}`)
  }
  for (let i = 0; i < 3; i++) await compact()
  expect(await compact()).toHaveLength(9)
  expect([await ended(clock, history.compact()), history.status().removals.superseded]).toEqual([false, 0])
})

it('samples expire only when their downsampled points are intact', async () => {
  const retention = { raw: 100 * hour, fiveMinutes: 0, hour: 0 }
  const { disk, bucket, put, clock, history, compact } = await worldWith({ compacts: 'on', retention })
  await put(48, 50)
  await compact().then(compact)
  const points = async () => (await new CatalogReader(bucket, clock).read()).blocks.find((one) => one.resolutionMs > 0)!
  zero(disk, `/bucket/${(await points()).ulid}/chunks/000001`)

  await clock.advance(100 * hour)
  await compact()
  expect([history.status().removals.expired, await findDamage(bucket, await points())]).toEqual([1, null])
})

it('a block that passes its check but cannot be merged is given up after three tries', async () => {
  const { disk, blocks, clock, history, compact } = await worldWith({ compacts: 'on' })
  const { ulid } = blocks[1]!
  // Only a merge reads this file
  disk.write(`/bucket/${ulid}/tombstones`, new Uint8Array(20).fill(1))
  const first = ['0-2', '2-4', '4-6', '6-8']
  for (let tries = 1; tries < 3; tries++) {
    expect(await compact()).toEqual([...first, '8-16', '16-18'])
    expect(history.status().compactions).toMatchObject({ done: 1, failed: tries, halted: { marked: 0 } })
    await clock.advance(hour)
  }
  expect(await compact()).toEqual(['0-2', '2-4', '4-8', '8-16', '16-18'])
  expect(JSON.parse(new TextDecoder().decode(disk.read(`/bucket/${ulid}/no-compact-mark.json`)))).toEqual({
    id: ulid,
    version: 1,
    details: expect.stringContaining('given up after 3 tries: cannot read'),
    no_compact_time: Math.floor(clock.nowMs() / 1000),
    reason: 'manual',
  })
  expect(history.status().compactions.halted).toEqual({ overlapping: 0, marked: 1 })
  expect(history.overview().problems).toEqual([`${ulid} is left as it is: no-compact-mark.json says why`])
})

it.each([
  {
    name: 'not merged by default',
    mergesOverlapping: false,
    read: ['0-2', '2-4', '2-4', '4-8', '8-16', '16-18'],
    halted: 2,
  },
  { name: 'merged where it is allowed', mergesOverlapping: true, read: ['0-8', '8-16', '16-18'], halted: 0 },
])('blocks of the same time are $name', async ({ mergesOverlapping, read, halted }) => {
  const { put, history, compact, samples } = await worldWith({ compacts: 'on', mergesOverlapping })
  await put(2, 4, { ulid: ulidFrom(4 * hour, 'again') })
  expect(await compact()).toEqual(read)
  expect(history.status().compactions).toMatchObject({ failed: 0, halted: { overlapping: halted, marked: 0 } })
  expect(await samples()).toBe(9)
})

it.each([
  ['auto', false],
  ['on', true],
] as const)('beside another compactor: %s', async (compacts, goesOn) => {
  const { put, blocks, clock, history, compact } = await worldWith({ compacts })
  const compaction = {
    ...newCompaction(blocks[0]!.ulid),
    level: 2,
    sources: blocks.slice(0, 4).map(({ ulid }) => ulid),
  }
  // Thanos names a block by the time at which it was written
  const theirs = await put(0, 8, { ulid: ulidFrom(19 * hour, 'thanos'), compaction })
  const waiting = ['0-8', '8-10', '10-12', '12-14', '14-16', '16-18']
  expect(await compact()).toEqual(goesOn ? ['0-8', '8-16', '16-18'] : waiting)
  const problem = `${theirs.ulid} was made by another compactor: this server leaves {cluster="eu"} to that one until it has made no block for two days`
  expect(history.overview().problems).toEqual(goesOn ? [] : [problem])
  clock.jumpWall(48 * hour)
  expect(await compact()).toEqual(['0-8', '8-16', '16-18'])
})

it('a merge that needs more room than there is does not hold up others', async () => {
  const samples = Array.from({ length: 1_000 }, (_, i): Sample => [i, Math.sin(i)])
  const { local, history, compact } = await worldWith({ compacts: 'on' }, samples)
  local.setFree(20_000)
  expect(await compact()).toEqual(['0-2', '2-4', '4-6', '6-8', '8-16', '16-18'])
  expect(history.overview().problems).toEqual(['too little space is free in /history/compacting'])
  expect(history.status().compactions).toMatchObject({ done: 1, failed: 1, halted: { overlapping: 0, marked: 0 } })
})

it('removes what was half uploaded two days ago', async () => {
  const { disk, clock, history, compact } = await worldWith({ compacts: 'on' })
  const path = `/bucket/${ulidFrom(0, 'left behind')}`
  disk.makeDirectory(path)
  disk.write(`${path}/index`, new Uint8Array(9))
  await compact()
  await clock.advance(47 * hour)
  await compact()
  expect([disk.exists(path), history.status().partialBlocks]).toEqual([true, 1])
  await clock.advance(2 * hour)
  await compact()
  await ended(clock, history.list())
  expect([disk.exists(path), history.status().partialBlocks]).toEqual([false, 0])
})

it('a block that a wrong clock has dated in the future does not end the uploads', async () => {
  const { put, clock, history } = await worldWith({ compacts: 'off' })
  await put(8760, 8762)
  await ended(clock, history.list())
  expect(history.status().uploadedUntilMs).toBe(18 * hour)
})
