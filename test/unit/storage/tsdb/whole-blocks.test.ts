// Merged blocks of a Prometheus beside its head: which of them hold all there was for their time.
import { expect, it } from 'vitest'
import type { Decompressors } from '../../../../src/storage/tsdb/wal-import/log.ts'
import { openBlocks } from '../../../../src/storage/tsdb/block/directory.ts'
import { blockHints, newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { wholeBlocks } from '../../../../src/storage/tsdb/wal-import/whole-blocks.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'
import { logSegment, samplesRecord, seriesRecord } from '../../../support/tsdb/prometheus-log.ts'

const none: Decompressors = { snappy: (bytes) => bytes, zstd: (bytes) => bytes }
const inOrder = Array.from({ length: 40 }, (_, i) => 1000 + i * 10)
const late = Array.from({ length: 8 }, (_, i) => 1005 + i * 10)
const parents = [{ ulid: ulidFrom(1, 'a'), minTime: 1000, maxTime: 2000 }]

/** How many blocks are whole where the second one, merged, has these times of the head's series. */
function whole(times: readonly number[], hints: readonly string[] = [], isDeleted = false): number {
  const disk = new MemoryDisk()
  const samples = [...inOrder, ...late].map((time) => [1, time, time] as const)
  disk.write(
    '/data/wal/00000000',
    logSegment([seriesRecord([[1, ['__name__', 'a', 'x', 'y']]]), samplesRecord(samples)]),
  )
  const rows = (from: readonly number[]) => [
    { labels: { __name__: 'a', x: 'y' }, samples: from.map((time) => [time, time] as const) },
  ]
  writeBlock(disk, '/data', rows([0, 500]), { minTime: 0, maxTime: 1000, ulid: ulidFrom(2, 'b') })
  const ulid = ulidFrom(3, 'c')
  const compaction = { ...newCompaction(ulid, hints), level: 2, parents }
  writeBlock(disk, '/data', rows([...times].sort((a, b) => a - b)), { minTime: 1000, maxTime: 2000, ulid, compaction })
  const { blocks } = openBlocks(disk, new PageCache(1 << 20), '/data')
  if (isDeleted) blocks[1]!.delete([{ name: 'x', kind: '=', value: 'y' }], 0, 5000)
  return wholeBlocks(disk, '/data', none, blocks).length
}

it('a merged block that lacks what the head has is of late samples only', () => {
  expect(whole(late)).toBe(1)
  expect(whole(late, [blockHints.outOfOrder])).toBe(1)
  expect(whole([...inOrder, ...late])).toBe(2)
  expect(whole(inOrder.slice(1))).toBe(2)
})

it('what was deleted from a whole block is not missing', () => {
  expect(whole([...inOrder, ...late], [], true)).toBe(2)
})
