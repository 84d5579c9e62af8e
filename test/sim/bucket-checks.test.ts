// A byte changes in the bucket's copy of a block, while the storage still has the samples. Each case runs beside a
// control without damage.
import { describe, expect, it } from 'vitest'
import { verifyBucket } from '../../src/cli/tool/bucket.ts'
import { markForDeletion } from '../../src/storage/bucket/blocks/marks.ts'
import { stayingBlocks } from '../../src/storage/bucket/catalog.ts'
import { StorageVerification } from '../../src/replication/repair/verification.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { hour } from '../support/buckets/history.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { HiveBucket } from '../support/hive/bucket.ts'

/** The first samples are at the start of two days, so that nothing is downsampled meanwhile. */
const startMs = 9_838 * 48 * hour
const serverOf = (windows, flags = []) =>
  Scraped.server(newStore(flags), { retentionMs: windows * 2 * hour, maxBlockMs: 2 * hour }, startMs)
const systems = {
  server: () => serverOf(4, ['--delete-delay=1h']),
  hive: () => Scraped.hive(new HiveBucket(), { retentionMs: 240_000, maxBlockMs: 60_000 }),
}
const rawBlocks = async (server) => (await server.catalog()).blocks.filter(({ resolutionMs }) => resolutionMs === 0)
const localFromMs = ({ system }) =>
  Math.min(
    ...system.nodes.flatMap(({ disk }) =>
      blockNames(disk, '/data').map((name) => readMeta(disk, `/data/${name}`).minTime),
    ),
  )

/** With the oldest block of the bucket, which the storage has too. */
async function uploaded(kind) {
  const server = await systems[kind]()
  await server.scrape(3)
  return { server, block: (await rawBlocks(server))[0] }
}

/** Changes the first chunk, the symbols, or the first key of the description. */
function flip({ store: { disk } }, { ulid }, file) {
  if (file === null) return
  const path = `/bucket/${ulid}/${file}`
  const at = file === 'meta.json' ? 5 : 14
  disk.damage(path, at, Uint8Array.of(disk.read(path)[at] ^ 1))
}

/** What `cluster verify` reports for all nodes. */
async function verify({ system }) {
  const all = system.nodes.map(({ storage, history }) => new StorageVerification(storage.workers, null, history.repair))
  for (const one of all) one.handle('start')
  while (all.some((one) => one.handle('status').isRunning)) await system.world.clock.advance(100)
  return all.flatMap((one) => [one.handle('status').error, ...one.handle('status').losses]).join('')
}

async function expectAllInBucket(server, block) {
  expect(localFromMs(server)).toBeGreaterThanOrEqual(block.maxTime)
  for (const node of server.system.nodes)
    for (const name of 'ab') expect(await server.count(name, node)).toEqual([server.written])
  // The first chunk of a hive belongs to one of the simulator's own series, so all chunks are read
  const catalog = await server.catalog()
  const lines = []
  const staying = { ...catalog, blocks: stayingBlocks(catalog.entries) }
  await verifyBucket(server.store.bucket, staying, true, server.node, '/verify', (line) => lines.push(line))
  expect(lines).toEqual([expect.stringContaining('blocks are good')])
  expect(staying.blocks[0].minTime).toBe(block.minTime)
}

/** Counts how often the first chunk file of each block is opened for reading. */
function countReads({ store: { disk } }) {
  const reads = new Map()
  const open = disk.open.bind(disk)
  disk.open = (path, mode, ...more) => {
    if (mode === 'read' && path.endsWith('/chunks/000001'))
      reads.set(path.split('/')[2], (reads.get(path.split('/')[2]) ?? 0) + 1)
    return open(path, mode, ...more)
  }
  return reads
}

describe.each(['server', 'hive'])('a %s', (kind) => {
  const files = kind === 'server' ? [null, 'chunks/000001', 'index'] : [null, 'chunks/000001']

  it.each(files)('expires its samples only when the bucket has an intact copy; damaged: %s', async (file) => {
    const { server, block } = await uploaded(kind)
    flip(server, block, file)
    await server.scrape(10)
    await expectAllInBucket(server, block)
    expect((await server.catalog()).problems).toEqual([])
    expect(await verify(server)).toBe('')
  })

  it.each(files)('finds damage with `cluster verify`, and replaces the block; damaged: %s', async (file) => {
    const { server, block } = await uploaded(kind)
    expect(await verify(server)).toBe('')
    flip(server, block, file)
    expect(await verify(server)).toEqual(
      file === null ? '' : expect.stringContaining(`block ${block.ulid} in the bucket is damaged`),
    )
    await server.system.restart()
    await server.scrape(10)
    await expectAllInBucket(server, block)
    expect(await verify(server)).toBe('')
  })

  it.each(files)('uploads a marked block again only if it is damaged: %s', async (file) => {
    const { server, block } = await uploaded(kind)
    flip(server, block, file)
    await markForDeletion(server.store.bucket, block.ulid, 'no program reads this text', server.nowMs)
    await server.system.restart()
    await server.scrape(1.5)
    server.store.disk.remove(`/bucket/${block.ulid}`)
    await server.scrape(9)
    expect(localFromMs(server)).toBeGreaterThanOrEqual(block.maxTime)
    expect(await server.count()).toEqual([
      server.written - (file === null ? server.times.filter((time) => time < block.maxTime).length : 0),
    ])
  })

  it('downloads a block once, whatever the number of nodes and restarts', async () => {
    const { server, block } = await uploaded(kind)
    // Compaction would download it too
    server.store.disk.write(`/bucket/${block.ulid}/no-compact-mark.json`, Uint8Array.of(1))
    const reads = countReads(server)
    while (!reads.has(block.ulid) && localFromMs(server) < block.maxTime) await server.scrape(0.25)
    await server.system.restart()
    await server.scrape(7)
    expect(localFromMs(server)).toBeGreaterThanOrEqual(block.maxTime)
    expect(reads.get(block.ulid)).toBe(1)
  })
})

it('a changed meta.json is found, although the server has its content in memory', async () => {
  const { server, block } = await uploaded('server')
  flip(server, block, 'meta.json')
  await server.scrape(10)
  await server.system.restore([])
  await server.scrape(0.5)
  expect((await rawBlocks(server))[0].minTime).toBe(block.minTime)
})

describe('a merged block', () => {
  async function merged(retentionWindows) {
    const server = await serverOf(retentionWindows, ['--delete-delay=1h'])
    await server.scrape(7)
    const [block] = await rawBlocks(server)
    expect(block.sources).toHaveLength(4)
    return { server, block }
  }

  it.each([null, 'chunks/000001'])('is uploaded again if the storage has all its time; damaged: %s', async (file) => {
    const { server, block } = await merged(8)
    flip(server, block, file)
    await server.scrape(8)
    await expectAllInBucket(server, block)
    expect((await server.catalog()).problems).toEqual([])
  })

  it('of which a part has expired stays readable, warns of its damage, and does not hold up retention', async () => {
    const { server, block } = await merged(4)
    expect(localFromMs(server)).toBeGreaterThan(block.minTime)
    flip(server, block, 'chunks/000001')
    expect(await verify(server)).toContain(`block ${block.ulid} in the bucket is damaged`)
    const keptFromMs = localFromMs(server)
    await server.scrape(6)
    expect(localFromMs(server)).toBeGreaterThanOrEqual(block.maxTime)
    expect(await server.count('a')).toEqual([expect.any(Number), expect.stringContaining(block.ulid)])
    expect(await server.count('b')).toEqual([server.written])
    await markForDeletion(server.store.bucket, block.ulid, 'damaged', server.nowMs)
    await server.scrape(0.5)
    expect(await server.count('a')).toEqual([server.written - (keptFromMs - startMs) / (hour / 2)])
  })
})

describe('downsampled points', () => {
  async function downsampled() {
    const server = await Scraped.server(newStore(), { retentionMs: 12 * hour, maxBlockMs: 2 * hour })
    await server.scrape(4)
    const { blocks } = await server.catalog()
    const [raw, points] = [false, true].map((isCoarse) =>
      blocks.find(({ resolutionMs }) => resolutionMs > 0 === isCoarse),
    )
    return { server, raw, points }
  }

  it.each([null, 'chunks/000001'])(
    'are checked if the bucket has no raw samples any more; damaged: %s',
    async (file) => {
      const { server, raw, points } = await downsampled()
      await markForDeletion(server.store.bucket, raw.ulid, 'older than its resolution is kept', server.nowMs)
      await server.scrape(0.5)
      server.store.disk.remove(`/bucket/${raw.ulid}`)
      flip(server, points, file)
      await server.scrape(6)
      expect(localFromMs(server)).toBeGreaterThanOrEqual(raw.maxTime)
      expect((await rawBlocks(server)).some(({ minTime }) => minTime === raw.minTime)).toBe(file !== null)
    },
  )

  it('are made again, once, if they are marked as damaged', async () => {
    const { server, points } = await downsampled()
    server.store.disk.write(`/bucket/${points.ulid}/damage-mark.json`, Uint8Array.of(1))
    await server.scrape(0.5)
    expect(server.system.log.filter((line) => line.includes('is downsampled'))).toHaveLength(2)
    expect((await server.catalog()).problems).toEqual([])
  })
})

it('a full bucket does not hold up the expiry of what it has', async () => {
  const { server, block } = await uploaded('server')
  server.store.disk.setFree(0)
  await server.scrape(4)
  await expectAllInBucket(server, block)
})
