// Which of several late samples with the same time counts, whatever blocks they are in.
import { expect, it } from 'vitest'
import { planCompaction } from '../../../../src/storage/tsdb/compact/plan.ts'
import { planWholeBlocks } from '../../../../src/storage/tsdb/compact/whole-blocks.ts'
import { byRank } from '../../../../src/storage/shards/worker/block-owners.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { lateBlockUlid } from '../../../../src/storage/tsdb/block/ulid.ts'
import { compactBlocks } from '../../../../src/storage/tsdb/compact/merge.ts'
import { readAll, writeBlock } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const hour = 3_600_000

const series = { a: 'b' }
it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'late samples with the same time are the same before and after compactions, window %i',
  (window) => {
    const disk = new MemoryDisk()
    const minTime = window * hour
    const maxTime = (window + 1) * hour
    const late = (offset: number): BlockReader => {
      const ulid = lateBlockUlid(3, minTime, maxTime, offset)
      const compaction = newCompaction(ulid, ['from-out-of-order'])
      writeBlock(disk, '/data', [{ labels: series, samples: [[minTime, offset]] }], {
        ulid,
        minTime,
        maxTime,
        compaction,
      })
      return BlockReader.open(disk, new PageCache(1 << 20), `/data/${ulid}`)
    }
    const compacted = (...blocks: BlockReader[]): BlockReader => {
      const made = finishSteps(compactBlocks(disk, '/data', blocks))!
      return BlockReader.open(disk, new PageCache(1 << 20), `/data/${made.ulid}`)
    }
    const first = late(10)
    const second = late(20)
    const third = late(30)
    const both = compacted(second, first)
    expect([both, third].sort(byRank)).toEqual([third, both])
    expect(readAll(compacted(third, both).select({ matchers: [], startMs: -Infinity, endMs: Infinity }))).toEqual({
      '{a="b"}': [[minTime, 10]],
    })
  },
)

const described = (ulid, from, to, compaction = {}, stats = {}) => ({
  ulid,
  minTime: from * hour,
  maxTime: to * hour,
  compaction: { ...newCompaction(ulid), ...compaction },
  stats,
  shard: { shard: 0, generation: 1 },
})

it('a copy for Thanos prefers the same samples as queries', () => {
  const blocks = [described('late', 0, 1, { hints: ['from-out-of-order'] }), described('in order', 0.1, 1)]
  const { missing } = planWholeBlocks(blocks, { rangeMs: hour, headFromMs: hour, present: new Set(), owner: '' })
  expect(missing.map(({ parts }) => parts)).toEqual([['in order', 'late']])
})

it('a failed compaction does not stop those of other blocks', () => {
  const plan = (...blocks) => planCompaction(blocks, [hour, 3 * hour]).map(({ ulid }) => ulid)
  const failed = [described('a', 0, 1, { failed: true }), described('b', 0, 1, { failed: true })]
  const later = [3, 4, 5, 6].map((from) => described(`h${from}`, from, from + 1))
  expect(plan(...failed)).toEqual([])
  expect(plan(...failed, ...later)).toEqual(['h3', 'h4', 'h5'])
  expect(plan(...failed, ...later, described('late', 4, 5))).toEqual(['h4', 'late'])
  const deleted = { numSeries: 1, numTombstones: 1 }
  expect(plan(described('a', 0, 3, {}, deleted), described('b', 3, 6, { failed: true }, deleted), later[3])).toEqual([
    'a',
  ])
})
