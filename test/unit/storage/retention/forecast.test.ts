import { expect, it } from 'vitest'
import { equals } from '../../../../src/core/model/matcher.ts'
import { forecast } from '../../../../src/storage/retention/usage/forecast.ts'
import { coarsened, periodsOf } from '../../../../src/storage/retention/usage/periods.ts'
import { previewRules } from '../../../../src/storage/retention/usage/rule-preview.ts'
import { emptyHeadPart } from '../../../../src/storage/tsdb/sampling/head-groups.ts'
import { totalsOf } from '../../../../src/storage/tsdb/sampling/stored-groups.ts'
import { outlookOf } from '../../../../src/web/ui/pages/storage/outlook.ts'

const day = 86_400_000
const nowMs = 1000 * day

/** Blocks of two shards between so many days ago. Together they have 500 samples a day, all of group 0. */
function blocksOf(from, to, { bytesPerSample = 2, scale = 1, isDense = false, denseShare = null, key = 0 } = {}) {
  const samples = 250 * scale * (from - to)
  const bytes = samples * bytesPerSample
  const times = { startMs: nowMs - from * day, endMs: nowMs - to * day }
  const denseBytes = denseShare && denseShare * bytes
  const part = { series: 5, samples, bytes, repeatedBytes: 0, denseBytes, oldestMs: times.startMs }
  const groups = { sizeBytes: bytes, parts: new Map([[key, part]]) }
  return [0, 1].map((shard) => ({ ...times, shard, samples, bytes, isDense, groups, isRead: true }))
}

const daily = (days, options) =>
  Array.from({ length: days }, (_, i) => blocksOf(days - i, days - i - 1, options)).flat()
const headOf = (samplesPerDay) =>
  new Map([[0, { ...emptyHeadPart, samplesPerMs: samplesPerDay / day, bytesPerMs: (2 * samplesPerDay) / day }]])

const usual = {
  blocks: daily(10),
  head: new Map(),
  timeMs: 30 * day,
  rules: [],
  earlier: [],
  delayEndMs: nowMs + 2 * day,
  sizeBytes: 0,
  denseAfterMs: 0,
  usedBytes: 10_500,
  linkedBytes: 0,
  headAndLogBytes: 200,
  spareBytes: 100_000,
}

/** The longest block has a tenth of the general retention. */
function factsOf(changes) {
  const { blocks, head, timeMs, rules, earlier, delayEndMs, ...others } = { ...usual, ...changes }
  const blockLengthsFor = (generalMs) => [day / 12, (generalMs || 30 * day) / 10]
  const stored = { blocks, head, totals: totalsOf(blocks, head) }
  return { ...others, nowMs, stored, policy: { generalMs: timeMs, rules, earlier, delayEndMs, blockLengthsFor } }
}

const rule = (days, job = '') => ({ match: job, matchers: job === '' ? [] : [equals('job', job)], timeMs: days * day })
const mixed = [...blocksOf(10, 1, { bytesPerSample: 0.5, isDense: true }), ...blocksOf(1, 0)]
/** Times are searched for, so they are not exact. */
const days = (count) => expect.toSatisfy((ms) => Math.abs(ms / (count * day) - 1) < 0.035)

it.each([
  ['the time ends the history', {}, { bytesPerDay: 1000, neededBytes: 33_500, limit: 'time', fitsMs: days(100) }],
  ['the size does', { sizeBytes: 22_200 }, { limit: 'size', fitsMs: days(19), keepsMsMax: days(22), fullInMs: null }],
  ['the size removes most of it at once', { sizeBytes: 4200 }, { fitsMs: days(1.04), keepsMsMax: days(4) }],
  ['the disk fills', { spareBytes: 12_000 }, { limit: 'disk', roomBytes: 22_500, fullInMs: days(12) }],
  ['expiry frees nothing', { spareBytes: 30_000, linkedBytes: 10_000 }, { limit: 'disk', neededBytes: 43_500 }],
  ['a size beyond the disk', { timeMs: 0, sizeBytes: 1e6 }, { limit: 'disk', neededBytes: null }],
  ['the reserve is in use', { spareBytes: -5 }, { limit: 'disk', fullInMs: 0 }],
  ['nothing is known to limit it', { timeMs: 0, spareBytes: Infinity }, { limit: 'none', fitsMs: null }],
  ['a downtime', { blocks: [...blocksOf(9, 0.75), ...blocksOf(0.25, 0)] }, { bytesPerDay: 1000 }],
  ['more targets', { blocks: [...blocksOf(9, 1), ...blocksOf(1, 0, { scale: 3 })] }, { bytesPerDay: 3000 }],
  ['more targets just now, or imported blocks of few', { head: headOf(50_000) }, { bytesPerDay: 100_000 }],
  ['a target that is down', { head: headOf(100) }, { bytesPerDay: 1000 }],
  ['the first minutes', { blocks: [], head: headOf(500) }, { bytesPerDay: 1000, limit: 'time' }],
  ['half a day', { blocks: blocksOf(0.5, 0) }, { bytesPerDay: 1000 }],
  ['a block of the future', { blocks: [...usual.blocks, ...blocksOf(-8, -9, { scale: 9 })] }, { bytesPerDay: 1000 }],
  ['a short retention', { blocks: blocksOf(0.25, 0), timeMs: day / 4 }, { bytesPerDay: 1000 }],
  ['dense blocks', { blocks: mixed, usedBytes: 3250, denseAfterMs: day }, { bytesPerDay: 250, neededBytes: 9000 }],
  ['dense blocks are switched off again', { blocks: mixed }, { bytesPerDay: 1000 }],
  ['no block is dense yet', { blocks: daily(10, { denseShare: 0.25 }), denseAfterMs: day }, { neededBytes: 9500 }],
  ['a rule', { rules: [rule(5)], spareBytes: 1500 }, { neededBytes: 5750, limit: 'time' }],
  ['a rule comes too late', { rules: [rule(5)], earlier: [[]], spareBytes: 1500 }, { fullInMs: days(1.5) }],
  ['a rule is held', { rules: [rule(5)], earlier: [[]], delayEndMs: Infinity, spareBytes: 9000 }, { limit: 'disk' }],
])('%s', (_, changes, expected) => {
  expect(forecast(factsOf(changes))).toMatchObject(expected)
})

it.each([
  ['no blocks', []],
  ['only old blocks', blocksOf(30, 8)],
])('makes no forecast without new samples from %s', (_, blocks) => {
  expect(forecast(factsOf({ blocks }))).toBeNull()
})

it.each([
  ['a rule in force', [[rule(5, 'a')]], { atMs: nowMs, untilMs: nowMs - 5.25 * day, series: 10, bytes: 4750 }],
  ['a new rule', [[]], { atMs: nowMs + 2 * day, untilMs: nowMs - 3.25 * day, bytes: 6750 }],
  ['a shortened rule', [[rule(6, 'a')]], { atMs: nowMs + 2 * day }],
  ['a rule that a longer one has hidden', [[rule(20, 'b'), rule(5, 'a')]], { atMs: nowMs + 2 * day }],
  ['a rule whose series had a shorter one', [[rule(4)]], { atMs: nowMs }],
])('says what goes next by %s', (_, earlier, next) => {
  expect(previewRules(factsOf({ rules: [rule(5, 'a')], earlier }))).toMatchObject([
    { match: 'a', series: 10, bytes: 10_000, oldestMs: nowMs - 10 * day, next },
    { match: null, timeMs: 30 * day, series: 0, next: null },
  ])
})

it.each([
  [{}, 'good', 'The retention of 30 days fits.'],
  [{ blocks: [] }, 'info', 'No forecast yet.'],
  [{ blocks: [], spareBytes: -1 }, 'bad', 'The disk is almost full.'],
  [{ spareBytes: 12_000 }, 'warning', 'The disk will be full in about 12 days.'],
  [{ spareBytes: 500, hasBucket: true }, 'bad', 'The disk will be full in about 12 hours.'],
  [{ sizeBytes: 22_200 }, 'warning', 'The size limit of 22 KB keeps about 19 days.'],
  [{ sizeBytes: 22_200, hasBucket: true }, 'good', 'The size limit of 22 KB keeps about 19 days.'],
  [{ spareBytes: 12_000, rules: [rule(5)] }, 'good', 'The retention with its rules fits.'],
])('the page says of %j', (changes, kind, title) => {
  const facts = factsOf(changes)
  const data = {
    disk: { freeBytes: facts.spareBytes + 100, reserveBytes: 100 },
    hasBucket: changes.hasBucket === true,
    retention: { timeMs: facts.policy.generalMs, sizeBytes: facts.sizeBytes },
  }
  expect(outlookOf({ ...data, forecast: forecast(facts), rules: previewRules(facts) })).toMatchObject({ kind, title })
})

it('the time line has all blocks in a limited number of periods', () => {
  const periods = periodsOf(Array.from({ length: 1000 }, (_, i) => blocksOf(i + 1, i, { isDense: i > 0 })).flat())
  expect(periods).toHaveLength(1000)
  const shown = coarsened(periods, 200)
  expect(shown).toHaveLength(200)
  expect(shown.at(-1)).toEqual({ startMs: nowMs - 5 * day, endMs: nowMs, blocks: 10, bytes: 5000, denseBytes: 4000 })
})
