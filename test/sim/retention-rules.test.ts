// Retention rules on one server: what they remove and when, what holds them up, and what they survive.
import { expect, it } from 'vitest'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { dispensableTest } from '../../src/cli/migrate/copies.ts'
import { storageMetrics } from '../../src/server/storage/storage-metrics.ts'
import { readManifest, writeManifest } from '../../src/storage/shards/shared/manifest-file.ts'
import { blockNames, linkBlock } from '../../src/storage/tsdb/block/directory.ts'
import { blockKey } from '../../src/storage/tsdb/block/key.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { readAll, StorageModel } from '../support/storage/model.ts'
import { liveWithRules } from '../support/storage/retention-life.ts'
import { rulesOf, timesInBlocks } from '../support/storage/retention-rules.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const baseMs = 1_699_999_920_000
const hourMs = 3_600_000
const all = ['a', 'b', 'c']

function addBlock(disk, names, endMs) {
  const times = Array.from({ length: 16 }, (_, i) => endMs - (16 - i) * 15_000)
  const rows = names.map((name) => ({
    labels: { __name__: name },
    samples: times.map((time) => [time, StorageModel.value(name, time)]),
  }))
  return writeBlock(disk, '/data', rows, { ulid: ulidFrom(endMs, 'test'), maxTime: endMs })
}

/** A storage with a block that is ten hours old, and a new one from which retention counts. */
async function begin(times, { delay = '0s', ...options } = {}) {
  const disk = simulatedDisk(seededRng(1))
  const original = addBlock(disk, all, baseMs - 10 * hourMs)
  addBlock(disk, ['new'], baseMs)
  disk.syncDirectory('/')
  const setting = await open(disk, { ...options, retentionRules: rulesOf(times, delay) })
  return { ...setting, original, path: `/data/${original.ulid}` }
}

async function open(disk, { readRules, ...options }, startMs = baseMs) {
  const world = new StorageWorld(disk, startMs, { ...smallWorld, snapshotEveryMs: 24 * hourMs, ...options })
  world.readRules = readRules
  const storage = await world.open()
  return {
    disk,
    world,
    storage,
    async maintain(afterMs = 0) {
      await world.clock.advance(afterMs)
      await world.run(storage.maintain())
      await world.clock.advance(2_000)
    },
    edit: (times, delay) => world.run(storage.configure({ ...world.options, retentionRules: rulesOf(times, delay) })),
    status: () => storage.retentionRules.status(),
    visible: async () => [...(await world.run(readAll(storage))).keys()].filter((name) => name !== 'new').sort(),
    stored: () => all.filter((name) => timesInBlocks(disk).has(`{__name__="${name}"}`)),
  }
}

const metasOf = (disk) =>
  blockNames(disk, '/data')
    .sort()
    .map((name) => readMeta(disk, `/data/${name}`))
const drafts = (disk) => disk.list('/data').filter((name) => name.endsWith('.tmp-for-creation'))

it('keeps what the rules keep in a random life', async () => {
  const { problems, removed, removedArrivals } = await liveWithRules(1, 12)
  expect(problems).toEqual([])
  expect(Math.min(removed, removedArrivals)).toBeGreaterThan(0)
})

it.each([0, 1])('rewrites a block in its format, with its key and sources; dense after %i', async (denseAfterMs) => {
  const { disk, world, storage, original, maintain, edit, stored } = await begin({}, { denseAfterMs, workers: 2 })
  await maintain()
  await edit({ a: '20h', '{__name__!="c"}': '5h' })
  await maintain()

  const [meta] = metasOf(disk)
  expect([stored(), meta.format, world.errors]).toEqual([['a', 'c'], denseAfterMs ? 'dense' : undefined, []])
  expect([blockKey(meta), meta.compaction.sources]).toEqual([blockKey(original), [original.ulid]])
  const metrics = await world.run(storageMetrics(storage))
  const valueOf = (name) => metrics.find((one) => one.name === name).samples[0].value
  expect(valueOf('promhive_retention_rules_removed_series_total')).toBe(1)
  expect(valueOf('prometheus_tsdb_time_retentions_total')).toBe(0)
})

it('removes nothing new during the delay, which each edit begins again', async () => {
  const { world, maintain, edit, status, stored } = await begin({ a: '1h' }, { delay: '10m' })
  expect(status()).toMatchObject({ inForce: [], waiting: { rules: [{ match: 'a' }] } })
  expect(Math.round((status().waiting.untilMs - world.clock.nowMs()) / 60_000)).toBe(10)
  await maintain(540_000)
  await edit({ a: '1h', b: '1h' }, '10m')
  await maintain(540_000)
  expect(stored()).toEqual(all)

  await maintain(60_000)
  expect([stored(), status().waiting]).toEqual([['c'], null])
})

it('removes during a delay only what all rules since the last one remove', async () => {
  const { disk, maintain, edit, stored } = await begin({ '{__name__=~"x|a|b"}': '11h' })
  await edit({ '{__name__=~"a|c"}': '11h' }, '1d')
  await edit({ '': '11h' }, '1d')
  addBlock(disk, ['new'], baseMs + 2 * hourMs)
  await maintain(2 * hourMs)
  expect(stored()).toEqual(['b', 'c'])
})

it.each([
  { event: 'a restart', left: ['b', 'c'], between: () => {} },
  { event: 'a restore', left: all, between: (disk) => disk.remove('/data/promhive') },
  {
    event: 'damage',
    left: all,
    between: (disk) => disk.damage('/data/promhive/retention-rules.json', 9, utf8Bytes('x')),
  },
  {
    event: 'a run without the flag',
    left: all,
    between: (disk) => open(disk, {}).then(({ world, storage }) => world.run(storage.close())),
  },
])('counts the delay after $event, and not the time of a stop', async ({ left, between }) => {
  const { disk, world, storage, maintain } = await begin({ a: '1h' }, { delay: '10m' })
  await maintain(360_000)
  await world.run(storage.close())
  await between(disk)

  const again = await open(disk, world.options, baseMs + 100 * hourMs)
  await again.maintain()
  expect(again.stored()).toEqual(all)
  await again.maintain(300_000)
  expect(again.stored()).toEqual(left)
})

it('ends the delay when a change is cancelled', async () => {
  const { maintain, edit, status } = await begin({ a: '20h' }, { delay: '10m' })
  await maintain(600_000)
  await edit({ b: '1h' }, '10m')
  await edit({ a: '20h' }, '10m')
  expect(status()).toMatchObject({ inForce: [{ match: 'a' }], waiting: null })
})

it.each([
  { file: 'missing', rules: null },
  { file: 'corrected', rules: rulesOf({ a: '20h' }, '10m') },
  { file: 'given a longer delay', rules: rulesOf({ a: '1h' }, '1d') },
])('pauses the delay while the file is $file', async ({ rules }) => {
  let inFile = rulesOf({ a: '1h' }, '10m')
  const { world, maintain, status, stored } = await begin({ a: '1h' }, { delay: '10m', readRules: () => inFile })
  await maintain(540_000)
  inFile = rules
  await maintain(hourMs)
  expect([stored(), status()]).toMatchObject([all, { isDelayPaused: true, holds: [{ reason: 'file' }] }])

  inFile = world.options.retentionRules
  await maintain()
  expect([stored(), status().holds]).toEqual([all, []])
  await maintain(60_000)
  expect(stored()).toEqual(['b', 'c'])
})

/** The rule for `a` has passed its delay of ten minutes, and has removed that series. */
async function inForce(options = {}) {
  const setting = await begin({ a: '1h' }, { delay: '10m', ...options })
  linkBlock(setting.disk, setting.path, '/snapshot')
  await setting.maintain(600_000)
  expect([setting.stored(), setting.status().arrivals]).toEqual([['b', 'c'], []])
  return setting
}

const backfill = ({ disk }) => addBlock(disk, ['a'], baseMs - 20 * hourMs)

it.each([
  { what: 'a backfill', add: backfill },
  { what: 'a backfill that several workers read', add: backfill, workers: 2 },
  { what: 'a block from a snapshot', add: ({ disk, path }) => linkBlock(disk, '/snapshot', path) },
])('announces $what, and leaves it alone for one delay', async ({ add, workers = 1 }) => {
  const setting = await inForce({ workers })
  const { world, maintain, status, stored, visible } = setting
  add(setting)
  await maintain(300_000)
  expect(status().arrivals.map(({ untilMs }) => untilMs - world.clock.nowMs())).toEqual([600_000])
  await maintain(540_000)
  expect([stored(), await visible()]).toEqual([all, all])

  await maintain(60_000)
  expect([stored(), await visible(), status().arrivals]).toEqual([['b', 'c'], ['b', 'c'], []])
})

it.each([
  { what: 'a backfill during a stop', between: () => {} },
  {
    what: 'a backfill into a directory of release 0.9',
    between: (disk) => {
      const { knownBlocks: _, arrivals: __, ...manifest } = readManifest(disk, '/data/promhive/shards/0')
      writeManifest(disk, '/data/promhive/shards/0', manifest)
    },
  },
])('gives $what one delay, which a crash does not repeat', async ({ between }) => {
  const first = await inForce()
  await first.world.run(first.storage.close())
  between(first.disk)
  backfill(first)

  const second = await open(first.disk, first.world.options)
  await second.maintain()
  await second.maintain(540_000)
  second.world.crash()
  const third = await open(first.disk, first.world.options, baseMs + hourMs)
  await third.maintain()
  expect(third.stored()).toEqual(all)
  await third.maintain(60_000)
  expect(third.stored()).toEqual(['b', 'c'])
})

it('keeps no backfill longer because others of its time keep coming', async () => {
  const { disk, maintain } = await inForce()
  const oldest = []
  for (let i = 0; i < 8; i++) {
    addBlock(disk, ['a'], baseMs - 20 * hourMs + i)
    await maintain()
    oldest.push(
      Math.min(
        ...timesInBlocks(disk)
          .get('{__name__="a"}')
          .map((time) => time % 15_000),
      ),
    )
    await maintain(180_000)
  }
  expect(oldest).toEqual([0, 0, 0, 0, 1, 2, 3, 4])
})

it('pauses after the clock has jumped ahead', async () => {
  const { disk, world, maintain, status, stored } = await begin({ a: '12h' })
  await maintain()
  world.clock.jumpWall(5 * hourMs)
  addBlock(disk, ['new'], baseMs + 5 * hourMs)
  await maintain()
  expect([stored(), status().holds]).toMatchObject([all, [{ reason: 'clock' }]])
})

it('cancels a rewrite when a reload keeps its series', async () => {
  const { disk, world, storage, edit, maintain, stored, visible } = await begin({ a: '1h' })
  await world.run(storage.maintain())
  while (drafts(disk).length === 0) await world.clock.step()
  await edit({ a: '20h' }, '1d')
  await maintain()
  expect([stored(), await visible(), drafts(disk)]).toEqual([all, all, []])
})

const listUploads = (disk, uploaded) =>
  replaceFile(disk, '/data/thanos.shipper.json', utf8Bytes(JSON.stringify({ version: 1, uploaded })))

it.each([
  { reason: 'space', cause: ({ disk }) => disk.setFree(100), end: ({ disk }) => disk.setFree(1e12) },
  {
    reason: 'space',
    cause: ({ disk, path }) => {
      linkBlock(disk, path, '/prometheus')
      disk.space = () => ({ freeBytes: 1e10, totalBytes: 1e11 })
    },
    end: ({ disk }) => disk.remove('/prometheus'),
  },
  {
    reason: 'sidecar',
    options: { sidecarSign: 'thanos.shipper.json' },
    cause: ({ disk }) => listUploads(disk, []),
    end: ({ disk, original }) => listUploads(disk, [original.ulid]),
  },
])('waits for $reason, says so once, and hides the samples meanwhile', async ({ reason, options, cause, end }) => {
  const setting = await begin({ a: '1h' }, options)
  const { world, maintain, status, stored, visible } = setting
  cause(setting)
  await maintain()
  await maintain()
  expect([stored(), await visible(), status().holds]).toMatchObject([all, ['b', 'c'], [{ reason, blocks: 1 }]])
  expect(world.warnings.filter((line) => line.includes('keep their expired samples'))).toHaveLength(1)

  end(setting)
  await maintain()
  expect([stored(), status()]).toMatchObject([['b', 'c'], { holds: [], pendingBlocks: 0 }])
})

it('removes a block of which nothing stays, also on a full disk', async () => {
  const { disk, maintain, stored } = await begin({ '': '1h' })
  disk.setFree(0)
  await maintain()
  expect([stored(), metasOf(disk).length]).toEqual([[], 1])
})

it.each(['a', ''])('leaves the way back after a migration, and lets it finish: rule for "%s"', async (selector) => {
  const { disk, original, path, maintain, stored } = await begin({ [selector]: '1h' })
  linkBlock(disk, path, `/prometheus/${original.ulid}`)
  replaceFile(disk, '/data/promhive/takeover.json', utf8Bytes('{}'))
  await maintain()
  expect([stored().includes('a'), timesInBlocks(disk, '/prometheus').size]).toEqual([false, 3])
  expect(dispensableTest(disk, '/prometheus', '/data')(original.ulid)).toBe(true)
})

it('takes the original back from a snapshot when the rule is gone', async () => {
  const { disk, path, maintain, edit, stored, visible } = await begin({ a: '1h' })
  linkBlock(disk, path, '/snapshot')
  await maintain()
  expect(stored()).toEqual(['b', 'c'])

  await edit({})
  linkBlock(disk, '/snapshot', path)
  await maintain()
  await maintain()
  expect([stored(), await visible()]).toEqual([all, all])
})

it('forgets which blocks equal a former bucket', async () => {
  const { disk, maintain } = await begin({ a: '1h' })
  disk.makeDirectory('/data/promhive/history')
  replaceFile(disk, '/data/promhive/history/coverage.json', utf8Bytes('{}'))
  await maintain()
  expect(disk.list('/data/promhive/history')).toEqual([])
})

it('keeps a damaged original', async () => {
  const { disk, original, path, maintain, status } = await begin({ c: '1h' })
  disk.damage(`${path}/chunks/000001`, 30, Uint8Array.of(1, 2, 3))
  await maintain()
  expect([metasOf(disk)[0], drafts(disk), status().holds]).toMatchObject([original, [], [{ reason: 'damage' }]])
})

it('keeps the original if the new block reads back wrong, and tries again after an hour', async () => {
  const { disk, maintain, status, stored } = await begin({ a: '1h' })
  disk.onOperation = (kind, path) => {
    if (kind === 'create' && path.includes('creation/meta.json'))
      disk.damage(`/data/${drafts(disk)[0]}/chunks/000001`, 12, Uint8Array.of(1, 2, 3))
  }
  await maintain()
  disk.onOperation = null
  await maintain()
  expect([stored(), drafts(disk), status().holds]).toMatchObject([all, [], [{ reason: 'failure' }]])

  await maintain(hourMs)
  expect(stored()).toEqual(['b', 'c'])
})

it('loses nothing in a crash before any operation of the disk', async () => {
  const { disk, world, storage, maintain } = await begin({ a: '1h' })
  const expected = await world.run(readAll(storage))
  expected.delete('a')
  const rng = seededRng(2)
  const copies = []
  disk.onOperation = () => copies.push(disk.copy(rng.fork()))
  await maintain()
  expect(copies.length).toBeGreaterThan(20)

  for (const copy of copies) {
    copy.crash()
    const again = await open(copy, world.options)
    await again.maintain()
    expect([
      await again.world.run(readAll(again.storage)),
      again.stored(),
      metasOf(copy).length,
      again.world.errors,
    ]).toEqual([expected, ['b', 'c'], 2, []])
  }
})
