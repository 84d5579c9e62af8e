// The forecast of the page Storage is compared with what the disk then does, over weeks of samples in virtual time.
import { expect, it, vi } from 'vitest'
import { parseRetentionRules } from '../../src/config/retention/rules-file.ts'
import { maxBlockMs } from '../../src/server/storage/node-storage.ts'
import { UsageReports } from '../../src/server/storage/usage-reports.ts'
import { isLong } from '../support/long-tests.ts'
import { dayMs, growingStorage, hourMs, seriesOf } from '../support/storage/growing-storage.ts'

vi.setConfig({ testTimeout: 300_000 })

const flags = { 'storage.tsdb.min-block-duration': 2 * hourMs, 'storage.tsdb.max-block-duration': 0 }
const rulesText = `
rules:
  - { match: '{job="dev"}', time: 2d }
  - { match: counter, time: 20d }
  - { time: 7d }`
const series = [
  ...seriesOf('constant', 8),
  ...seriesOf('counter', 4),
  ...seriesOf('decimal', 4),
  ...seriesOf('noise', 2, { job: 'dev' }),
]
const rulesOf = (text) => ({ ...parseRetentionRules(text, { path: '', generalMs: 0 }).rules, file: 'retention.yml' })

async function start({ retentionMs = 0, retentionBytes = 0, diskBytes = Infinity, rules = '', ...options }) {
  const growing = await growingStorage({
    shards: 1,
    blocks: { retentionMs, retentionBytes, maxBlockMs: maxBlockMs(flags, retentionMs) },
    ...(rules !== '' && { retentionRules: rulesOf(rules) }),
    ...options,
  })
  const { world, storage } = growing
  const usedBytes = () => world.files().reduce((sum, path) => sum + world.disk.stat(path).sizeBytes, 0)
  // Only the forecast sees the size of the disk, so the storage goes on beyond it
  const space = () => (diskBytes === Infinity ? null : { totalBytes: diskBytes, freeBytes: diskBytes - usedBytes() })
  const reports = new UsageReports({
    storage,
    disk: { list: (path) => world.disk.list(path), stat: (path) => world.disk.stat(path), space },
    clock: world.clock,
    dataDirectory: '/data',
    reserving: (signal, work) => work(signal),
    maxBlockMs: (generalMs) => maxBlockMs(flags, generalMs),
    fileWarnings: () => [],
    windowWarnings: () => [],
    hasSeries: async () => true,
  })
  growing.expose(series)
  return {
    ...growing,
    usedBytes,
    usage: () => world.run(reports.usage()),
    preview: (text) => world.run(reports.preview({ name: 'tried.yml', text })),
    /** The most that the data directory takes within a time. */
    async peakBytes(lengthMs) {
      let peak = 0
      await growing.grow(lengthMs, () => (peak = Math.max(peak, usedBytes())))
      return peak
    },
  }
}

function expectWithinQuarter(forecast, actual, what) {
  expect.soft(Math.abs(forecast / actual - 1), `${what}: ${forecast} for ${actual}`).toBeLessThan(0.25)
}

it.runIf(isLong)('the space of a retention time is known after five minutes', async () => {
  const { grow, usage, peakBytes } = await start({ retentionMs: 10 * dayMs })
  await grow(5 * 60_000)
  const first = await usage()
  await grow(dayMs)
  const second = await usage()
  const peak = await peakBytes(11 * dayMs)
  expectWithinQuarter(first.forecast.neededBytes, peak, 'after five minutes')
  expectWithinQuarter(second.forecast.neededBytes, peak, 'after a day')
})

it('the space of rules and dense blocks, and what a rule removes next', async () => {
  const { grow, usage, preview, peakBytes, storage } = await start({ retentionMs: 20 * dayMs, denseAfterMs: dayMs })
  await grow(6 * hourMs)
  const first = await preview(rulesText)
  await grow(8 * dayMs)
  const tried = await preview(rulesText)
  expect(tried.rules.map(({ series }) => series)).toEqual([2, 4, 12])
  expect(tried.forecast.neededBytes).toBeLessThan(0.6 * tried.presentForecast.neededBytes)

  void storage.configure({ ...storage.settings, retentionRules: rulesOf(rulesText) })
  await grow(47 * hourMs)
  expect(storage.retentionRules.status().removed.bytes).toBe(0)
  await grow(2 * hourMs)
  const announcedBytes = tried.rules[0].next.bytes + tried.rules[2].next.bytes
  expectWithinQuarter(announcedBytes, storage.retentionRules.status().removed.bytes, 'the first removal')

  await grow(10 * dayMs)
  const peak = await peakBytes(5 * dayMs)
  expectWithinQuarter(first.forecast.neededBytes, peak, 'tried after six hours')
  expectWithinQuarter(tried.forecast.neededBytes, peak, 'tried after a week')
  expectWithinQuarter((await usage()).forecast.neededBytes, peak, 'in force')
})

it.runIf(isLong)('the history that a size limit keeps, which removes whole blocks', async () => {
  const { grow, usage, world } = await start({ retentionMs: 30 * dayMs, retentionBytes: 650_000 })
  await grow(2 * dayMs)
  const { forecast } = await usage()
  await grow(8 * dayMs)

  const kept = []
  for (let hours = 0; hours < 7 * 24; hours += 3) {
    await grow(3 * hourMs)
    kept.push(world.clock.nowMs() - (await usage()).oldestMs)
  }
  expect(forecast.limit).toBe('size')
  expectWithinQuarter(forecast.fitsMs, Math.min(...kept), 'at least')
  expectWithinQuarter(forecast.keepsMsMax, Math.max(...kept), 'at most')
})

it.runIf(isLong)('the day on which the disk is full, after more targets were added', async () => {
  const diskBytes = 2_000_000
  const { grow, expose, usage, usedBytes, world } = await start({ retentionMs: 365 * dayMs, diskBytes })
  await grow(2 * dayMs)
  expose([...series, ...seriesOf('noise', 10, { job: 'new' })])
  await grow(10 * 60_000)
  const { forecast, nowMs, disk } = await usage()

  while (usedBytes() < diskBytes - disk.reserveBytes) await grow(3 * hourMs)
  expectWithinQuarter(forecast.fullInMs, world.clock.nowMs() - nowMs, 'full')
})
