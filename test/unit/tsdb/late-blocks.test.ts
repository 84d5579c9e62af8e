// Which of several late samples with the same time counts, whatever blocks they are in.
import { expect, it } from 'vitest'
import { byRank } from '../../../actors/storage-shard/worker/block-owners.ts'
import { finishSteps } from '../../../src/base/steps.ts'
import { newCompaction } from '../../../src/tsdb/block/meta.ts'
import { PageCache } from '../../../src/tsdb/block/pages.ts'
import { BlockReader } from '../../../src/tsdb/block/reader.ts'
import { lateBlockUlid } from '../../../src/tsdb/block/ulid.ts'
import { compactBlocks } from '../../../src/tsdb/compact/merge.ts'
import { readAll, writeBlock } from '../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../support/tsdb/memory-disk.ts'

const hour = 3_600_000

const series = { a: 'b' }
it.each([1, 2, 3, 4, 5, 6, 7, 8])('late samples with the same time are the same before and after compactions, window %i', (window) => {
  const disk = new MemoryDisk()
  const [minTime, maxTime] = [window * hour, (window + 1) * hour]
  const late = (offset: number): BlockReader => {
    const ulid = lateBlockUlid(3, minTime, maxTime, offset)
    const compaction = newCompaction(ulid, ['from-out-of-order'])
    writeBlock(disk, '/data', [{ labels: series, samples: [[minTime, offset]] }], { ulid, minTime, maxTime, compaction })
    return BlockReader.open(disk, new PageCache(1 << 20), `/data/${ulid}`)
  }
  const compacted = (...blocks: BlockReader[]): BlockReader => {
    const made = finishSteps(compactBlocks(disk, '/data', blocks))!
    return BlockReader.open(disk, new PageCache(1 << 20), `/data/${made.ulid}`)
  }
  const [first, second, third] = [late(10), late(20), late(30)]
  const both = compacted(second, first)
  expect([both, third].sort(byRank)).toEqual([third, both])
  expect(readAll(compacted(third, both).select({ matchers: [], startMs: -Infinity, endMs: Infinity }))).toEqual({
    '{a="b"}': [[minTime, 10]],
  })
})
