import { expect, it } from 'vitest'
import { forecast } from '../../../../src/storage/retention/usage/forecast.ts'
import { coarsened, periodsOf } from '../../../../src/storage/retention/usage/periods.ts'
import { outlookOf } from '../../../../src/web/ui/pages/storage/outlook.ts'

const day = 86_400_000
const nowMs = 1000 * day

/** Blocks of two shards between so many days ago. Together they have 500 samples a day. */
function blocksOf(from, to, { bytesPerSample = 2, scale = 1, isDense = false } = {}) {
  const samples = 250 * scale * (from - to)
  const times = { startMs: nowMs - from * day, endMs: nowMs - to * day }
  return [0, 1].map((shard) => ({ ...times, shard, samples, bytes: samples * bytesPerSample, isDense }))
}

const usual = {
  nowMs,
  blocks: blocksOf(10, 0),
  timeMs: 30 * day,
  sizeBytes: 0,
  longestBlockMs: 3 * day,
  denseAfterMs: 0,
  usedBytes: 10_500,
  linkedBytes: 0,
  headAndLogBytes: 200,
  spareBytes: 100_000,
}
const mixed = [...blocksOf(10, 1, { bytesPerSample: 0.5, isDense: true }), ...blocksOf(1, 0)]

it.each([
  ['the time ends the history', {}, { bytesPerDay: 1000, neededBytes: 33_500, limit: 'time', fitsMs: 100 * day }],
  ['the size does', { sizeBytes: 22_200 }, { limit: 'size', fitsMs: 20 * day, fullInMs: null }],
  ['the disk fills', { spareBytes: 12_000 }, { limit: 'disk', roomBytes: 22_500, fullInMs: 12 * day }],
  ['expiry frees nothing', { spareBytes: 30_000, linkedBytes: 10_000 }, { limit: 'disk', neededBytes: 43_500 }],
  ['a size beyond the disk', { timeMs: 0, sizeBytes: 1e6 }, { limit: 'disk', neededBytes: null }],
  ['the reserve is in use', { spareBytes: -5 }, { limit: 'disk', fullInMs: 0 }],
  ['nothing is known to limit it', { timeMs: 0, spareBytes: Infinity }, { limit: 'none', fitsMs: null }],
  ['a downtime', { blocks: [...blocksOf(9, 0.75), ...blocksOf(0.25, 0)] }, { bytesPerDay: 1000 }],
  ['more targets', { blocks: [...blocksOf(9, 1), ...blocksOf(1, 0, { scale: 3 })] }, { bytesPerDay: 3000 }],
  ['a block of the future', { blocks: [...usual.blocks, ...blocksOf(-8, -9, { scale: 9 })] }, { bytesPerDay: 1000 }],
  ['a short retention', { blocks: blocksOf(0.25, 0), timeMs: day / 4 }, { bytesPerDay: 1000 }],
  ['dense blocks', { blocks: mixed, usedBytes: 3250, denseAfterMs: day }, { bytesPerDay: 250, neededBytes: 9000 }],
  ['dense blocks are switched off again', { blocks: mixed }, { bytesPerDay: 1000 }],
  ['no block is dense yet', { denseAfterMs: day }, { neededBytes: 33_500 }],
])('%s', (_, facts, expected) => {
  expect(forecast({ ...usual, ...facts })).toMatchObject(expected)
})

it.each([
  ['no blocks', []],
  ['half a day', blocksOf(0.5, 0)],
  ['only old blocks', blocksOf(30, 8)],
])('makes no forecast from %s', (_, blocks) => {
  expect(forecast({ ...usual, blocks })).toBeNull()
})

it.each([
  [{}, 'good', 'The retention of 30 days fits.'],
  [{ blocks: [] }, 'info', 'No forecast yet.'],
  [{ blocks: [], spareBytes: -1 }, 'bad', 'The disk is almost full.'],
  [{ spareBytes: 12_000 }, 'warning', 'The disk will be full in about 12 days.'],
  [{ spareBytes: 500, hasBucket: true }, 'bad', 'The disk will be full in about 12 hours.'],
  [{ sizeBytes: 22_200 }, 'warning', 'The size limit of 22 KB keeps about 20 days.'],
  [{ sizeBytes: 22_200, hasBucket: true }, 'good', 'The size limit of 22 KB keeps about 20 days.'],
])('the page says of %j', (changes, kind, title) => {
  const facts = { ...usual, hasBucket: false, ...changes }
  const disk = { freeBytes: facts.spareBytes + 100, reserveBytes: 100 }
  expect(outlookOf({ ...facts, disk, retention: facts, forecast: forecast(facts) })).toMatchObject({ kind, title })
})

it('the time line has all blocks in a limited number of periods', () => {
  const periods = periodsOf(Array.from({ length: 1000 }, (_, i) => blocksOf(i + 1, i, { isDense: i > 0 })).flat())
  expect(periods).toHaveLength(1000)
  const shown = coarsened(periods, 200)
  expect(shown).toHaveLength(200)
  expect(shown.at(-1)).toEqual({ startMs: nowMs - 5 * day, endMs: nowMs, blocks: 10, bytes: 5000, denseBytes: 4000 })
})
