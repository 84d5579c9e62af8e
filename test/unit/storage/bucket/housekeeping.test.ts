// Blocks of other servers, the delete delay, and the tools that mark and remove blocks.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { cleanBucket, markBlocks } from '../../../../src/cli/tool/bucket-cleanup.ts'
import { uploadOf } from '../../../../src/storage/bucket/clients/bucket.ts'
import { CatalogReader } from '../../../../src/storage/bucket/catalog.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { ended, HistoryWorld, hour } from '../../../support/buckets/history.ts'

const day = 24 * hour
const retention = { raw: 30 * day, fiveMinutes: 30 * day, hour: 30 * day }

/** A bucket with three blocks of a ruler that was retired after six hours. */
async function worldAt(nowMs: number) {
  const world = new HistoryWorld()
  const { bucket } = world
  const clock = simulatedClock(nowMs)
  const put = async (from: number, source = 'ruler', name = `${source} ${from}`) => {
    const minTime = from * hour
    const maxTime = (from + 2) * hour
    const rows = [{ labels: { __name__: 'up' }, samples: [[minTime, 1]] }]
    return (await world.put(rows, { source }, { minTime, maxTime, ulid: ulidFrom(maxTime, name) })).ulid
  }
  const names = [await put(0), await put(2), await put(4)]
  const catalog = () => new CatalogReader(bucket, clock).read()
  const server = (maintenance, name = 'own') => {
    const identity = { externalLabels: ['source', name], replicaLabels: [] }
    const options = { directory: '/history', cacheBytes: 1e9, listEveryMs: 1e12, identity, maintenance }
    const history = new History(options, { bucket, disk: simulatedDisk(seededRng(9)), clock, logger: silentLogger })
    const list = () => ended(clock, history.list())
    const compact = () => ended(clock, history.compact())
    const run = async () => {
      await list()
      while (await compact());
    }
    return { history, list, compact, run }
  }
  const printed = async (run) => {
    const lines = []
    await run((line) => lines.push(line))
    return lines
  }
  return {
    world,
    bucket,
    clock,
    put,
    names,
    catalog,
    server,
    /** The blocks without a deletion mark: `source resolution from-to`. */
    staying: async () =>
      (await catalog()).entries
        .filter(({ markedForDeletionMs }) => markedForDeletionMs === null)
        .map(
          ({ block }) =>
            `${block.labels[1]} ${block.resolutionMs / 60_000}m ${block.minTime / hour}-${block.maxTime / hour}`,
        )
        .sort(),
    mark: (id, flags = {}) =>
      printed((print) =>
        markBlocks(
          bucket,
          { id, marker: 'deletion-mark.json', details: 'why', remove: false, ...flags },
          clock.nowMs(),
          print,
        ),
      ),
    cleanup: (flags = {}, atMs = clock.nowMs()) =>
      printed((print) => cleanBucket(bucket, { deleteDelay: 2 * day, ...flags }, atMs, print)),
  }
}

const untouched = ['ruler 0m 0-2', 'ruler 0m 2-4', 'ruler 0m 4-6']
const downsampled = ['ruler 0m 0-6', 'ruler 5m 0-6', 'ruler 60m 0-6']

it.each([
  { name: 'untouched by default', maintenance: { compacts: 'auto', retention }, nowMs: 100 * day, expected: untouched },
  { name: 'untouched for two days', maintenance: { compacts: 'on' }, nowMs: 2 * day + 7 * hour, expected: untouched },
  {
    name: 'compacted after that',
    maintenance: { compacts: 'on' },
    nowMs: 2 * day + 8 * hour,
    expected: ['ruler 0m 0-6'],
  },
  {
    name: 'downsampled, but not deleted',
    maintenance: { compacts: 'on', retention },
    nowMs: 100 * day,
    expected: downsampled,
  },
  {
    name: 'kept within the retention',
    maintenance: { compacts: 'on', retention, deletesOthers: true },
    nowMs: 30 * day,
    expected: downsampled,
  },
  {
    name: 'kept in a resolution without retention',
    maintenance: { compacts: 'on', retention: { ...retention, hour: 0 }, deletesOthers: true },
    nowMs: 31 * day,
    expected: ['ruler 60m 0-6'],
  },
  {
    name: 'deleted after the retention, if allowed',
    maintenance: { compacts: 'on', retention, deletesOthers: true },
    nowMs: 31 * day,
    expected: [],
  },
])('blocks of a retired server are $name', async ({ maintenance, nowMs, expected }) => {
  const { server, staying, clock, catalog } = await worldAt(nowMs - day)
  const { run } = server(maintenance)
  await clock.advance(day)
  await run()
  expect(await staying()).toEqual(expected)
  // in the other cases, more would happen within the delete delay
  if (nowMs <= 30 * day) return
  clock.jumpWall(2 * day + 1_000)
  await run()
  expect((await catalog()).entries).toHaveLength(expected.length)
})

it('nothing expires on the first day after a start with the clock far ahead', async () => {
  const { server, staying, clock } = await worldAt(365 * day)
  const { run } = server({ compacts: 'on', retention, deletesOthers: true })
  await run()
  expect(await staying()).toEqual(downsampled)
  await clock.advance(day)
  await run()
  expect(await staying()).toEqual([])
})

it.each([false, true])(
  'overlapping blocks of another server are merged only if it may delete them: %s',
  async (deletesOthers) => {
    const { server, staying, put } = await worldAt(7 * hour)
    await put(0, 'ruler', 'again')
    await put(0, 'replica')
    const { run, history } = server({ compacts: 'on', mergesOverlapping: true, deletesOthers })
    await run()
    expect(await staying()).toEqual(['replica 0m 0-2', ...(deletesOthers ? [] : ['ruler 0m 0-2']), ...untouched])
    expect(history.status().compactions.halted.overlapping).toBe(deletesOthers ? 0 : 2)
  },
)

it('two servers that merge the same blocks write different names, and one block stays', async () => {
  const { server, staying, put } = await worldAt(11 * hour)
  await put(8)
  const both = [server({ compacts: 'auto' }, 'ruler'), server({ compacts: 'on' })]
  for (const { list } of both) await list()
  for (const { compact } of both) await compact()
  expect((await staying()).filter((block) => block.endsWith('0-6'))).toHaveLength(2)
  for (const { run } of both) await run()
  expect(await staying()).toEqual(['ruler 0m 0-6', 'ruler 0m 8-10'])
})

it('a marked block is read for half the delete delay, and removed after all of it', async () => {
  const { server, mark, names, clock, catalog } = await worldAt(7 * hour)
  const { run, history } = server({ compacts: 'on', deleteDelayMs: hour })
  await mark([names[0]])
  const seen = []
  for (const minutes of [29, 2, 28, 2]) {
    clock.jumpWall(minutes * 60_000)
    await run()
    seen.push([history.status().blocks, (await catalog()).entries.length])
  }
  expect(seen).toEqual([[3, 3], [2, 3], [2, 3], [2, 2]]) // prettier-ignore
})

it('a block stays if its mark was removed or renewed since the bucket was listed', async () => {
  const { server, mark, names, clock, catalog } = await worldAt(7 * hour)
  const { list, compact } = server({ compacts: 'on', deleteDelayMs: hour })
  await mark(names)
  await list()
  clock.jumpWall(2 * hour)
  await mark(names.slice(1), { remove: true })
  await mark([names[2]])
  await compact()
  expect((await catalog()).entries.map(({ block }) => block.ulid)).toEqual(names.slice(1))
})

it('mark checks all blocks first, and keeps an existing mark', async () => {
  const { mark, names, staying, clock, catalog } = await worldAt(7 * hour)
  await expect(mark([names[0], 'NONE'])).rejects.toThrow('cannot mark NONE: /bucket has no such block')
  await expect(mark(names, { details: '' })).rejects.toThrow('without --details')
  expect(await staying()).toEqual(untouched)
  await mark([names[0].toLowerCase()])
  clock.jumpWall(hour)
  expect(await mark([names[0]])).toEqual([`${names[0]} has deletion-mark.json already`])
  expect((await catalog()).entries[0].markedForDeletionMs).toBe(7 * hour)
})

it('cleanup removes marked blocks after the delay, also damaged ones', async () => {
  const { bucket, mark, cleanup, names, catalog } = await worldAt(7 * hour)
  await bucket.remove(`${names[1]}/index`)
  await mark(names.slice(0, 2))
  await mark([names[2]], { marker: 'no-compact-mark.json' })
  const dueMs = 7 * hour + 2 * day
  expect((await cleanup({}, dueMs - 1))[0]).toBe(
    `${names[0]}: marked for deletion, stays until 1970-01-03 07:00:00 +0000 UTC`,
  )
  expect((await cleanup({ dryRun: true }, dueMs)).at(-1)).toMatch(/^2 blocks would be removed/)
  expect((await cleanup({}, dueMs)).at(-1)).toMatch(/^2 blocks removed/)
  expect(await catalog()).toMatchObject({ entries: [{ block: { ulid: names[2] } }], partial: [], problems: [] })
})

it('cleanup judges an unfinished upload by the time of its last file, not by its name', async () => {
  const { world, bucket, cleanup, catalog } = await worldAt(0)
  const key = `${ulidFrom(0, 'unfinished')}/index`
  await bucket.put(key, uploadOf(Uint8Array.of(1)))
  const dueMs = world.disk.stat(`/bucket/${key}`).modifiedMs + 2 * day
  await cleanup({ deleteDelay: 0 }, dueMs - 1)
  expect((await catalog()).partial).toHaveLength(1)
  await cleanup({}, dueMs)
  expect(await catalog()).toMatchObject({ partial: [], entries: { length: 3 } })
})

it.each(['cleanup', 'a server', 'a server that finds a new mark'])(
  '%s keeps a block whose meta.json a list has left out',
  async (who) => {
    const { bucket, clock, cleanup, mark, names, server } = await worldAt(7 * hour)
    if (who.endsWith('mark')) await mark([names[0]])
    const list = bucket.list.bind(bucket)
    const keys = async () => (await Array.fromAsync(list(''))).flat().filter(({ key }) => key.startsWith(names[0]))
    const before = await keys()
    bucket.list = async function* (prefix) {
      for await (const page of list(prefix)) yield page.filter(({ key }) => key !== `${names[0]}/meta.json`)
    }
    if (who === 'cleanup') {
      for (const dryRun of [true, false])
        expect((await cleanup({ dryRun }, 1e14))[0]).toContain('stays because it has a meta.json')
    } else {
      const { run } = server({ compacts: 'auto' })
      await run()
      await clock.advance(3 * day)
      await run()
    }
    expect(await keys()).toEqual(before)
  },
)

it('`bucket mark --dry-run` checks the blocks, and changes nothing', async () => {
  const { mark, names, staying } = await worldAt(day)
  await expect(mark([names[0], 'mistyped'], { dryRun: true })).rejects.toThrow('has no such block')
  expect(await mark([names[0]], { dryRun: true })).toEqual([`${names[0]}: deletion-mark.json would be written`])
  expect(await staying()).toEqual(untouched)
  await mark([names[0]])
  expect(await mark([names[0]], { dryRun: true, remove: true })).toEqual([
    `${names[0]}: deletion-mark.json would be removed`,
  ])
  expect(await staying()).toEqual(untouched.slice(1))
})

it('`bucket mark --remove` takes back a damage mark', async () => {
  const { mark, names, catalog } = await worldAt(day)
  await mark([names[0]], { marker: 'damage-mark.json' })
  expect((await catalog()).damaged.map(({ block }) => block.ulid)).toEqual([names[0]])
  await mark([names[0]], { marker: 'damage-mark.json', remove: true })
  expect((await catalog()).problems).toEqual([])
})

it('a server counts what it removes, by reason', async () => {
  const { server, clock } = await worldAt(2 * day + 8 * hour)
  const { history, run } = server({ compacts: 'on', deleteDelayMs: hour })
  await run()
  expect(history.status().removals).toMatchObject({ superseded: 3, marked: 0 })
  await clock.advance(2 * hour)
  await run()
  expect(history.status().removals).toMatchObject({ superseded: 3, marked: 3, expired: 0 })
})

it.each([false, true])(
  'keeps the parts of a merged block beyond the delete delay only if it is damaged: %s',
  async (isDamaged) => {
    const { server, clock, mark, names, catalog, staying } = await worldAt(2 * day + 8 * hour)
    const { run } = server({ compacts: 'on', deleteDelayMs: hour })
    await run()
    if (isDamaged) await mark([(await catalog()).blocks[0].ulid], { marker: 'damage-mark.json' })
    await clock.advance(2 * hour)
    await run()
    expect((await catalog()).entries).toHaveLength(isDamaged ? 3 : 1)
    if (isDamaged) await mark(names, { remove: true })
    await run()
    expect([await staying(), (await catalog()).problems]).toEqual([['ruler 0m 0-6'], []])
  },
)
