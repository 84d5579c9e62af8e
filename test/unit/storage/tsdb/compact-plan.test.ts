// The edges of the plans. compact.test.ts has the usual cases.
import { expect, it } from 'vitest'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import {
  blockGroups,
  blockRanges,
  mergedDescription,
  planCompaction,
  planRetention,
  retentionBytes,
} from '../../../../src/storage/tsdb/compact/plan.ts'

const hints = { stale: 'from-stale-series', selected: 'from-selected-series' }

/** Blocks of 99 series, from a text such as `0-2 2-4,failed 4-6,stale 6-8,tombstones=5`. Each is named by its text. */
function blocksOf(text) {
  return text.split(' ').map((ulid) => {
    const [times, ...marks] = ulid.split(',')
    const [minTime, maxTime] = times.split('-').map(Number)
    const numberOf = (name, otherwise) =>
      Number(marks.find((mark) => mark.startsWith(name))?.split('=')[1] ?? otherwise)
    const flags = {
      failed: marks.includes('failed'),
      deletable: marks.includes('deletable'),
      level: numberOf('level', 1),
    }
    return {
      ulid,
      minTime,
      maxTime,
      stats: { numSeries: numberOf('series', 99), numTombstones: numberOf('tombstones', 0) },
      compaction: {
        ...newCompaction(
          ulid,
          marks.flatMap((mark) => hints[mark] ?? []),
        ),
        ...flags,
      },
      shard: { shard: numberOf('shard', 0), generation: numberOf('generation', 1) },
    }
  })
}
const textOf = (blocks) => blocks.map(({ ulid }) => ulid).join(' ')

it('has at most ten ranges, of which the last may be the limit', () => {
  expect([blockRanges(2, 18), blockRanges(2, Infinity).length]).toEqual([[2, 6, 18], 10])
})

it.each([
  ['selected series are merged among themselves', '0-2 0-2,selected 1-2,selected', '0-2,selected 1-2,selected'],
  ['series that are both count as stale', '0-2,selected 0-2,selected,stale', ''],
  ['blocks with the same start are ordered by name', '0-3 0-1 0-2', '0-1 0-2 0-3'],
  ['starts count before names', '10-12 8-11', '8-11 10-12'],
  ['a failed run does not hold up the next', '0-2,failed 1-2 2-4 3-4', '2-4 3-4'],
  ['a full range that does not start at zero', '6-8 8-10 10-12 12-14', '6-8 8-10 10-12'],
  ['a range that ends where the next settled block starts', '2-4 4-6 6-8 8-10', '2-4 4-6'],
  ['a block across a boundary is passed over', '4-7 7-8 8-10 12-14 14-16', '7-8 8-10'],
  ['the first level is the second range', '0-1 1-2 2-6 6-8', '0-1 1-2 2-6'],
  ['5 % of tombstones are tolerated', '0-18,tombstones=5 90-92', ''],
  ['more are not', '0-18,tombstones=6 90-92', '0-18,tombstones=6'],
  ['in a short block they are', '54-71,tombstones=98 90-92', ''],
  ['a short block ends the search', '0-54,tombstones=6 54-56 90-92', ''],
  ['a failed block does not', '0-54,tombstones=6 54-56,failed,tombstones=99 90-92', '0-54,tombstones=6'],
  ['a block without series and tombstones is not rewritten', '0-2,series=0 90-92', ''],
])('%s', (_, blocks, planned) => {
  for (const group of [blocksOf(blocks), blocksOf(blocks).reverse()])
    expect(textOf(planCompaction(group, [2, 6, 18, 54]))).toBe(planned)
})

it('keeps the generations of a shard apart', () => {
  expect(blockGroups(blocksOf('0-2 0-2,generation=2 2-4')).map(textOf)).toEqual(['0-2 2-4', '0-2,generation=2'])
})

it('a merged block is one level above its parents, and has a shard only if they agree', () => {
  expect(mergedDescription(blocksOf('0-2,level=3 2-4,deletable'))).toMatchObject({
    minTime: 0,
    maxTime: 4,
    shard: { shard: 0, generation: 1 },
    compaction: { level: 4, deletable: false, failed: false, hints: [] },
  })
  expect(['0-2 2-4,shard=1', '0-2 2-4,generation=2'].map((text) => mergedDescription(blocksOf(text)).shard)).toEqual([
    null,
    null,
  ])
})

it.each([
  ['the newest block stays, however old', '0-2', { nowMs: 99, retentionMs: 1 }, []],
  [
    'blocks with the same end go in the order of their names',
    '1-2 0-2 2-4 0-2,shard=1',
    { retentionMs: 2 },
    ['0-2', '0-2,shard=1', '1-2'],
  ],
  ['stale series wait for the longest block of their time', '0-1,stale 0-6 0-2 6-8', { retentionMs: 3 }, ['0-2']],
  ['but not for the next block', '0-2,stale 2-6 6-8', { retentionMs: 3 }, ['0-2,stale']],
  ['nor for another shard', '0-1,stale 0-6,shard=1 6-8', { retentionMs: 3 }, ['0-1,stale']],
])('retention: %s', (_, text, limits, beyondTime) => {
  const blocks = blocksOf(text).map((meta) => ({ meta, sizeBytes: 1 }))
  expect(planRetention(blocks, { nowMs: 8, maxBytes: 0, headBytes: 0, ...limits }).beyondTime).toEqual(beyondTime)
})

it('a percentage of a disk of unknown size is no limit', () => expect(retentionBytes(7, 50, 0)).toBe(7))
