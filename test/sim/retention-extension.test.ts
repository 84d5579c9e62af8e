// A storage that keeps a few series beyond its retention, beside one that does not, in virtual time.
import { expect, it, onTestFinished, vi } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { blockRetentionMs } from '../../src/core/model/retention/extension.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { maxBlockMs } from '../../src/server/storage/node-storage.ts'
import { UsageReports } from '../../src/server/storage/usage-reports.ts'
import { writeRetentionFile, unlimitedRetention } from '../../src/storage/retention/stated-retention.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'
import { isLong } from '../support/long-tests.ts'
import { dayMs, growingStorage, hourMs, seriesOf } from '../support/storage/growing-storage.ts'
import { rulesOf, timesInBlocks } from '../support/storage/retention-rules.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

vi.setConfig({ testTimeout: 120_000 })

const flags = { 'storage.tsdb.min-block-duration': 2 * hourMs, 'storage.tsdb.max-block-duration': 0 }
const extension = { matchers: [equals('__name__', 'constant')], timeMs: 6 * dayMs }
const series = [...seriesOf('constant', 2), ...seriesOf('constant', 1, { job: 'dev' }), ...seriesOf('noise', 4)]
const kept = '{__name__="constant", instance="host-0:9100", job="prod"}'
const keptOfDev = '{__name__="constant", instance="host-0:9100", job="dev"}'
const other = '{__name__="noise", instance="host-0:9100", job="prod"}'

/** Grows a storage for eight days. Returns the oldest sample of each series in its blocks, twice a day. */
async function live({ retentionRules, ...given }: Record<string, unknown>) {
  const general = { retentionMs: 3 * dayMs, retentionBytes: 0, ...given }
  const blocks = { ...general, maxBlockMs: maxBlockMs(flags, blockRetentionMs(general)) }
  const growing = await growingStorage({ shards: 1, intervalMs: 600_000, blocks, retentionRules })
  const { world } = growing
  growing.expose(series)

  const ages = []
  for (let step = 0; step < 16; step++) {
    await growing.grow(12 * hourMs)
    await world.clock.advance(5_000)
    const times = timesInBlocks(world.disk)
    const atMs = world.clock.nowMs()
    ages.push((name) => (atMs - Math.min(...times.get(name))) / dayMs)
  }
  expect(world.errors).toEqual([])
  return { ...growing, agesOf: (name) => ages.map((ageOf) => Number(ageOf(name).toFixed(2))) }
}

function expectAbout(ageDays: number, days: number) {
  expect(ageDays).toBeGreaterThanOrEqual(days)
  expect(ageDays).toBeLessThan(1.1 * days + 0.2)
}

it('keeps its series longer and all others as long as without it, which the forecast knows', async () => {
  const control = await live({})
  const { agesOf, storage, world, grow } = await live({ extension })
  expect(agesOf(other)).toEqual(control.agesOf(other))
  expectAbout(control.agesOf(kept).at(-1), 3)
  expectAbout(agesOf(kept).at(-1), 6)
  expect(storage.retentionRules.status()).toMatchObject({ waiting: null, holds: [], arrivals: [] })

  const usage = await world.run(
    new UsageReports({
      storage,
      disk: world.disk,
      clock: world.clock,
      dataDirectory: '/data',
      reserving: (signal, work) => work(signal),
      maxBlockMs: (keptMs) => maxBlockMs(flags, keptMs),
    }).usage(),
  )
  expect(usage).toMatchObject({ retention: { timeMs: 3 * dayMs, availabilityMs: 6 * dayMs }, rulesStatus: null })
  let peakBytes = 0
  const usedBytes = () => world.files().reduce((sum, path) => sum + world.disk.stat(path).sizeBytes, 0)
  await grow(dayMs, () => (peakBytes = Math.max(peakBytes, usedBytes())))
  expect(Math.abs(usage.forecast.neededBytes / peakBytes - 1)).toBeLessThan(0.25)
})

it.runIf(isLong).each([
  { limit: 'before the retention', retentionBytes: 30_000, keptDays: [0, 3] },
  { limit: 'within the extension', retentionBytes: 45_000, keptDays: [4, 6] },
])('displaces nothing under a size limit that is reached $limit', async ({ retentionBytes, keptDays }) => {
  const control = await live({ retentionBytes })
  const { agesOf, storage } = await live({ retentionBytes, extension })
  expect(agesOf(other)).toEqual(control.agesOf(other))
  expect(storage.problems().retentionShortened).toBe(control.storage.problems().retentionShortened)
  expect(agesOf(kept).at(-1)).toBeGreaterThan(keptDays[0])
  expect(agesOf(kept).at(-1)).toBeLessThan(keptDays[1])
})

it.runIf(isLong).each([
  { what: 'outlasts a rule for all others', retentionBytes: 0, keptDays: 6 },
  { what: 'yields to it under a size limit', retentionBytes: 1e9, keptDays: 2 },
])("respects the user's selectors, and $what", async ({ retentionBytes, keptDays }) => {
  const retentionRules = rulesOf({ '{job="dev"}': '1d', '': '2d' })
  const control = await live({ retentionBytes, retentionRules })
  const { agesOf } = await live({ retentionBytes, retentionRules, extension })
  expect([agesOf(other), agesOf(keptOfDev)]).toEqual([control.agesOf(other), control.agesOf(keptOfDev)])
  expectAbout(agesOf(kept).at(-1), keptDays)
})

/** A storage with a new block, and two that are past its retention. */
async function withOldBlocks({ retentionRules, prepare = (_disk) => {} }: { retentionRules?; prepare? } = {}) {
  const nowMs = 1_699_999_920_000
  const disk = simulatedDisk(seededRng(1))
  for (const endMs of [nowMs - 5 * dayMs, nowMs - 4 * dayMs, nowMs]) {
    const samples = Array.from({ length: 200 }, (_, i) => [endMs - 200 + i, Math.sin(i)])
    const rows = [{ labels: { __name__: 'constant' }, samples: samples.slice(-1) }]
    for (let id = 0; id < 20; id++) rows.push({ labels: { __name__: 'noise', id: `${id}` }, samples })
    writeBlock(disk, '/data', rows, {
      ulid: ulidFrom(endMs, 'test'),
      minTime: endMs === nowMs ? nowMs - 4 * dayMs : endMs - 200,
      maxTime: endMs,
    })
  }
  prepare(disk)
  const blocks = { ...smallWorld.blocks, retentionMs: 3 * dayMs, extension }
  const world = new StorageWorld(disk, nowMs, { ...smallWorld, blocks, retentionRules })
  const storage = await world.open()
  return {
    disk,
    world,
    /** Returns in how many blocks the two kinds of series are afterwards. */
    async maintain() {
      await world.run(storage.maintain())
      await world.clock.advance(2_000)
      const times = timesInBlocks(disk)
      return [times.get('{__name__="constant"}').length, times.get('{__name__="noise", id="0"}').length / 200]
    },
  }
}

it("applies the retention at once, also while the user's rules wait", async () => {
  const { maintain } = await withOldBlocks({ retentionRules: rulesOf({ noise: '1h' }, '2d') })
  expect(await maintain()).toEqual([3, 1])
})

it('lets the retention wait after the restore of a backup with a longer one', async () => {
  const prepare = (disk) => {
    disk.makeDirectory('/data/retention')
    writeRetentionFile(disk, '/data/retention/stated.json', { ...unlimitedRetention, timeMs: 30 * dayMs })
  }
  expect(await (await withOldBlocks({ prepare })).maintain()).toEqual([3, 3])
})

it('frees a full disk, and gives up only the oldest block for that', async () => {
  const { disk, maintain } = await withOldBlocks()
  disk.setFree(0)
  expect([await maintain(), blockNames(disk, '/data').length]).toEqual([[2, 1], 2])
})

it('takes a replica that is rewritten first for no loss, and waits for no other member', async () => {
  const blocks = { extension: { matchers: [equals('id', '0')], timeMs: dayMs } }
  const hive = new StoredHive(1, { shards: 1, storage: { blocks } })
  onTestFinished(() => hive.world.end())
  const { world } = hive
  await hive.start('a', 'b')
  await hive.write(6)
  await hive.wait(11)
  const hasOldest = (name, id) =>
    Math.min(...timesInBlocks(world.disk(name)).get(`{__name__="m", id="${id}"}`)) === hive.startMs

  const { storage } = world.node('a')
  const retentionRules = rulesOf({ '{id="0"}': '1m' })
  const shorter = { ...storage.settings.blocks, retentionMs: 480_000 }
  await world.run(storage.configure({ ...storage.settings, blocks: shorter, retentionRules }))
  await world.run(storage.maintain())
  await hive.wait(3)
  for (const { member } of world.nodes) await world.run(member.repair.runNow())
  expect([hasOldest('a', 0), hasOldest('a', 1), hasOldest('b', 1)]).toEqual([true, false, true])

  await world.run(storage.configure({ ...storage.settings, retentionRules: undefined }))
  await hive.wait(1)
  for (const { member } of world.nodes) await world.run(member.repair.runNow())
  expect(world.log.filter((line) => line.includes('lacks samples that another one has'))).toEqual([])
})
