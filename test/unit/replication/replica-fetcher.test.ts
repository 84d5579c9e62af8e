// A fetched replica is complete and durable before it is used, and replaces no file that may be the only intact copy.
import { expect, it } from 'vitest'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { makeDurableDirectory, replaceFile } from '../../../src/core/ports/disk.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { filesBelow } from '../../../src/core/ports/files-below.ts'
import { ReplicaFetcher, transferredFiles } from '../../../src/replication/replicas/replica-fetcher.ts'
import { gapId } from '../../../src/storage/shards/shared/losses.ts'
import { cutUntil } from '../../../src/storage/shards/worker/block-owners.ts'
import { emptyManifest, writeManifest } from '../../../src/storage/shards/shared/manifest-file.ts'
import { blockNames, openBlocks } from '../../../src/storage/tsdb/block/directory.ts'
import { newCompaction, readMeta } from '../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../src/storage/tsdb/block/pages.ts'
import { Tombstones, writeTombstones } from '../../../src/storage/tsdb/block/tombstones.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { afterPowerCut } from '../../support/storage/disk-checks.ts'
import { readAll, writeBlock } from '../../support/tsdb/blocks.ts'

const [a, b, c] = [1, 2, 3].map((timeMs) => ulidFrom(timeMs, ''))
const own = { shard: 0, shards: 2, generation: 1, hive: 'hive' }
const source = '/source/blocks'
const staged = '/data/promhive/incoming/0'
const replica = '/data/promhive/shards/0'

/** A node that fetches shard 0 from the files in /source. Each request takes 10 ms, and returns at most 200 bytes. */
function node(manifest = null, deps = {}) {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock(0, afterPromises)
  const world = { reads: new Set(), events: [], failing: '', progress: null }
  const put = (path, length) => {
    makeDurableDirectory(disk, path.slice(0, path.lastIndexOf('/')))
    replaceFile(
      disk,
      path,
      Uint8Array.from({ length }, (_, i) => i + 1),
    )
  }
  const sourceBlocks = []
  const writeSourceManifest = () => {
    if (manifest !== null) writeManifest(disk, '/source/shard', { ...emptyManifest, blocks: sourceBlocks, ...manifest })
  }
  /** Writes a block from the time 10 to 19. Its series has the given name. */
  const block = (directory, ulid, shard = own, name = 'm') => {
    makeDurableDirectory(disk, directory)
    writeBlock(disk, directory, [{ labels: { __name__: name }, samples: [[10, name.length]] }], {
      ulid,
      shard,
      maxTime: 20,
    })
    if (directory === source && shard !== null) sourceBlocks.push({ ulid })
    writeSourceManifest()
  }
  put('/source/shard/snapshot-1', 500)
  writeSourceManifest()
  const slowly = (event) => clock.sleep(10).then(() => void world.events.push(event))
  const request = async (_, { kind, name, position, withManifest }) => {
    const isOffered = (file) => withManifest || file.name !== 'shard/manifest'
    if (kind === 'copy') return { copy: 'id', files: transferredFiles(disk, '/source').filter(isOffered), until: 7 }
    if (kind === 'release') return slowly('released')
    await clock.sleep(10)
    if (name === world.failing) throw new PromhiveError('UNAVAILABLE', 'the source is down')
    world.reads.add(name)
    world.progress = fetcher.progress.get(0)
    return disk.read(`/source/${name}`).subarray(position, position + 200)
  }
  const merge = async (_, __, { from }) => {
    const tombstones = disk.read(`${from}/tombstones`)
    await clock.sleep(20)
    world.events.push(tombstones)
  }
  // The only request to the old replica is to write its head as blocks, and it has no head here
  const workers = { request: merge, requestOwner: async () => null }
  const parts = { peers: { request }, workers, disk, clock, dataDirectory: '/data', hive: 'hive' }
  const fetcher = new ReplicaFetcher({ ...parts, bytesPerSecond: Infinity, ...deps })
  /** Resolves with the state at the moment at which the fetcher has finished. */
  const make = async (reusesBlocks?, clear = () => slowly('dropped')) => {
    const state = (made) => ({
      ...made,
      durable: afterPowerCut(disk),
      events: [...world.events],
      atMs: clock.monotonicMs(),
    })
    const made = fetcher.fetchReplica(0, 2, clear, reusesBlocks).then(state, (error) => state({ error }))
    return (await Promise.all([made, clock.advance(10_000)]))[0]
  }
  const fetchedBlocks = () => [a, b, c].filter((ulid) => world.reads.has(`blocks/${ulid}/index`))
  return { disk, world, fetcher, put, block, make, fetchedBlocks }
}

const contentOf = (disk, directory) =>
  filesBelow(disk, directory).map((path) => `${path.slice(directory.length)} ${disk.read(path).join()}`)

it('has the whole replica and nothing of the old one after a power cut, with downloaded and reused blocks', async () => {
  const { disk, world, fetcher, put, block, make, fetchedBlocks } = node({})
  for (const ulid of [a, b]) block(source, ulid)
  for (const ulid of [b, c]) block('/data', ulid)
  put('/source/shard/chunks/000001', 10)
  put(`${replica}/snapshot-9`, 10)
  const { durable, until, events } = await make()
  expect([until, events, fetchedBlocks(), blockNames(durable, '/data')]).toEqual([7, ['dropped'], [a], [a, b]])
  expect(contentOf(durable, replica)).toEqual(contentOf(disk, '/source/shard'))
  for (const ulid of [a, b]) expect(contentOf(durable, `/data/${ulid}`)).toEqual(contentOf(disk, `${source}/${ulid}`))
  const all = transferredFiles(disk, '/source').reduce((sum, { bytes }) => sum + bytes, 0)
  expect([world.progress, fetcher.progress.size, disk.exists(staged)]).toEqual([
    { fetchedBytes: all, totalBytes: all },
    0,
    false,
  ])
})

it('keeps the old replica and releases the transfer if a download fails, and then fetches only what is missing or changed', async () => {
  const { disk, world, put, make } = node()
  for (const name of ['chunks/1', 'chunks/2', 'chunks/3']) put(`/source/shard/${name}`, 10)
  put(`${replica}/snapshot-9`, 10)
  world.failing = 'shard/snapshot-1'
  expect(await make()).toMatchObject({ error: { code: 'UNAVAILABLE' }, events: ['released'] })
  expect(disk.list(replica)).toEqual(['snapshot-9'])
  put('/source/shard/chunks/2', 20)
  disk.remove('/source/shard/chunks/3')
  Object.assign(world, { failing: '', reads: new Set() })
  await make()
  expect([...world.reads]).toEqual(['shard/chunks/2', 'shard/snapshot-1'])
  expect(contentOf(disk, replica)).toEqual(contentOf(disk, '/source/shard'))
})

it('moves nothing into place if the old replica cannot be dropped', async () => {
  const { disk, make } = node()
  expect((await make(true, () => Promise.reject(new Error('in use')))).error.message).toBe('in use')
  expect(disk.exists(replica)).toBe(false)
})

it.each([
  [500, 1_040],
  [20_000, 40],
  [Infinity, 40],
])('fetches 500 bytes at %d bytes a second in %i ms, of which requests take 40', async (bytesPerSecond, expectedMs) => {
  expect((await node(null, { bytesPerSecond }).make()).atMs).toBe(expectedMs)
})

it.each([
  ['has other content under the same name', 'a longer name', true],
  ['belongs to a partial replica', 'm', false],
])('downloads a block although it has one that %s', async (_, name, reusesBlocks) => {
  const { disk, block, make, fetchedBlocks } = node()
  block(source, a)
  block('/data', a, own, name)
  await make(reusesBlocks)
  expect([fetchedBlocks(), contentOf(disk, `/data/${a}`)]).toEqual([[a], contentOf(disk, `${source}/${a}`)])
})

it.each([
  ['all blocks if there is no manifest', null, [a, b]],
  ['only the blocks of the manifest otherwise', { blocks: [{ ulid: a }] }, [a]],
])('fetches %s, and marks those of the shard as the hive’s', async (_, manifest, expected) => {
  const { disk, block, make } = node(manifest)
  block(source, a, { ...own, hive: undefined })
  block(source, b, null)
  await make()
  expect([blockNames(disk, '/data'), readMeta(disk, `/data/${a}`).shard.hive]).toEqual([expected, 'hive'])
  expect(disk.exists(`${replica}/snapshot-1`)).toBe(true)
})

it('fetches only the tombstones of a foreign block that it has, and merges them before it drops the old replica', async () => {
  const { disk, world, block, make } = node()
  for (const ulid of [a, b]) for (const directory of [source, '/data']) block(directory, ulid, null)
  const tombstones = new Tombstones()
  tombstones.add(1, { minTime: 0, maxTime: 15 })
  writeTombstones(disk, `${source}/${a}`, tombstones)
  disk.makeDirectory(`${staged}/deletions/blocks/${c}`)
  expect((await make(false)).events).toEqual([disk.read(`${source}/${a}/tombstones`), 'dropped'])
  expect([...world.reads]).toEqual(['shard/snapshot-1', `blocks/${a}/tombstones`])
})

it('keeps a foreign block that the transfer of another shard has placed meanwhile', async () => {
  const { disk, block, make } = node()
  block(source, a, null)
  expect((await make(true, async () => block('/data', a, null))).error).toBeUndefined()
  expect(disk.list('/data')).toEqual([a, 'promhive'])
})

const loss = { id: 'block', startMs: 19, endMs: 30 }

// prettier-ignore
it.each([
  ['joins the new replica if that has lost samples of its time', { losses: [loss] }, {}, [a]],
  ['is set aside if it belongs to a partial replica', { losses: [loss] }, { isPartial: true }, [`outdated-${a}`]],
  ['is set aside if it has missed deletions', { losses: [loss], deletedUntil: 5 }, {}, [`outdated-${a}`]],
  ['is removed if the loss is at another time', { losses: [{ ...loss, startMs: 20 }] }, {}, []],
  ['is removed if the new replica only awaits an import', { losses: [{ ...loss, isImport: true }] }, {}, []],
  ['is removed if it is damaged', { losses: [loss] }, { isDamaged: true }, []],
  ['stays if it belongs to another shard', { losses: [loss] }, { isPartial: true, shard: { ...own, shard: 1 } }, [a]],
])('a block that only the old replica has %s', async (_, manifest, { isPartial = false, isDamaged = false, shard = own }, expected) => {
  const { disk, block, make } = node(manifest)
  block('/data', a, shard)
  if (isDamaged) disk.remove(`/data/${a}/index`)
  expect((await make(!isPartial)).durable.list('/data')).toEqual([...expected, 'promhive'].sort())
})

it.each([
  ['the source’s if the loss is in another block', b, source],
  ['its own if the source’s is damaged', a, '/old'],
])('of two blocks with the same name, keeps %s', async (_, damaged, expected) => {
  const { disk, block, make } = node({ losses: [{ ...loss, block: damaged }] })
  block(source, a)
  for (const directory of ['/data', '/old']) block(directory, a, own, 'a longer name')
  await make()
  expect(contentOf(disk, `/data/${a}`)).toEqual(contentOf(disk, `${expected}/${a}`))
})

const gap = { id: gapId(3), startMs: 12, endMs: 14, cause: '', ledgerLength: 0, deletions: [] }
const rewrittenFromA = { ...newCompaction(a), level: 2, parents: [{ ulid: a, minTime: 10, maxTime: 20 }] }

/** Writes a block of the window from 10 to 19 with samples at these times. Block b is a rewrite of block a. */
function windowBlock(disk, directory, ulid, times) {
  makeDurableDirectory(disk, directory)
  const rows = [{ labels: { __name__: 'm' }, samples: times.map((timeMs) => [timeMs, 1]) }]
  const compaction = ulid === b ? rewrittenFromA : newCompaction(a)
  writeBlock(disk, directory, rows, { ulid, shard: own, minTime: 10, maxTime: 20, compaction })
}

/** The blocks that a storage keeps when it opens the data directory. */
const openedIn = (disk) => openBlocks(disk, new PageCache(0), '/data').blocks
const timesIn = (block) => {
  const matchers = [{ name: '__name__', kind: '=', value: 'm' }]
  const [samples] = Object.values(readAll(block.select({ matchers, startMs: 0, endMs: 100 })))
  return samples.map(([timeMs]) => timeMs).join()
}

it.each([
  ['are the same', a, a],
  ['differ, because it has rewritten its own', b, a],
  ['differ, because the source has rewritten its own', a, b],
])('keeps both blocks of a window in which the source has a gap, if their names %s', async (_, ownName, sourceName) => {
  const { disk, make } = node({ losses: [gap], blocks: [{ ulid: sourceName }] })
  windowBlock(disk, source, sourceName, [10, 15])
  windowBlock(disk, '/data', ownName, [13, 15, 17])
  const { durable } = await make()
  expect(openedIn(durable).map(timesIn).sort()).toEqual(['10,15', '13,15,17'])
})

it.each([
  ['a gap', gap],
  ['damaged it', { ...loss, block: a }],
])('does not take a block in which it has a gap for that of a source that has %s', async (_, sourceLoss) => {
  const { disk, make } = node({ losses: [sourceLoss], blocks: [{ ulid: a }] })
  windowBlock(disk, source, a, [10, 15])
  windowBlock(disk, '/data', a, [13, 15])
  makeDurableDirectory(disk, replica)
  writeManifest(disk, replica, {
    ...emptyManifest,
    blocks: [{ ulid: a, source: a, startMs: 10, endMs: 19 }],
    losses: [{ ...gap, startMs: 10, endMs: 11 }],
  })
  const { durable } = await make()
  expect(openedIn(durable).map(timesIn).sort()).toEqual(['10,15', '13,15'])
})

it('keeps one block if the source has the same one in spite of its gap', async () => {
  const { disk, make } = node({ losses: [gap], blocks: [{ ulid: a }] })
  for (const directory of [source, '/data']) windowBlock(disk, directory, a, [10, 15])
  const { durable, error } = await make()
  expect([error, blockNames(durable, '/data')]).toEqual([undefined, [a]])
})

it('lets the new replica cut a window with a gap that the source still has in its head', async () => {
  const { disk, make } = node({ losses: [gap] })
  windowBlock(disk, '/data', a, [13])
  const blocks = openedIn((await make()).durable)
  expect([blocks.map(timesIn), cutUntil(blocks, 0)]).toEqual([['13'], -Infinity])
  expect(blocks[0].meta.compaction.sources).not.toContain(a)
})

it('sets its own block aside beside that of the source, and in place of one from an earlier attempt', async () => {
  const { disk, put, block, make } = node({ losses: [loss] })
  block(source, a)
  for (const directory of ['/data', '/old']) block(directory, a, own, 'a longer name')
  put(`/data/outdated-${a}/index`, 1)
  await make(false)
  expect(contentOf(disk, `/data/outdated-${a}`)).toEqual(contentOf(disk, `/old/${a}`))
  expect(contentOf(disk, `/data/${a}`)).toEqual(contentOf(disk, `${source}/${a}`))
})

it('downloads the files of a block that it cannot link, and links those that an interrupted transfer has not', async () => {
  const { disk, world, block, make } = node()
  for (const directory of [source, '/data']) block(directory, a)
  disk.makeDirectory(`${staged}/blocks/${a}`)
  disk.link(`/data/${a}/index`, `${staged}/blocks/${a}/index`)
  disk.failing = (verb, path) => (verb === 'create' && path.endsWith('/tombstones') ? 'too many links' : null)
  await make()
  expect([...world.reads]).toEqual([`blocks/${a}/tombstones`, 'shard/snapshot-1'])
})

it('closes the file of a download that fails', async () => {
  const { disk, world, make } = node()
  const open = disk.open.bind(disk)
  const files = []
  disk.open = (path, mode) => (files[files.length] = open(path, mode))
  world.failing = 'shard/snapshot-1'
  await make()
  expect(() => files[0].size()).toThrow('file is closed')
})

it('keeps the only intact copy of a block if it cannot place the new replica at the first attempt', async () => {
  const { disk, block, make } = node({ losses: [loss] })
  for (const ulid of [a, b]) block('/data', ulid)
  block(source, b)
  disk.failing = (_, path) => (path === `/data/${b}` ? 'I/O error' : null)
  expect((await make()).error.message).toContain('I/O error')
  disk.failing = null
  expect(blockNames((await make()).durable, '/data')).toEqual([a, b])
})
