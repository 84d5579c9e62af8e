import { expect, it } from 'vitest'
import { detectReset } from '../../../../src/core/model/histogram-reset.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'
import { counterOf } from '../../../support/tsdb/histograms.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

it('a counter reset is found although the first sample after it is deleted', () => {
  const columns = new SampleColumns()
  for (const [time, count] of [100, 1, 2].entries()) columns.push(time, 0, counterOf(Float64Array.of(count)))
  const disk = new MemoryDisk()
  const rows = [{ labels: { a: 'b' }, samples: [], chunks: encodeChunks(columns) }]
  const block = BlockReader.open(
    disk,
    new PageCache(0),
    `/data/${writeBlock(disk, '/data', rows, { minTime: 0, maxTime: 3 }).ulid}`,
  )
  block.delete([], 1, 1)
  block.select({ matchers: [], startMs: 0, endMs: 3 }).read(0, columns)
  expect(columns.length).toBe(2)
  expect(detectReset(columns.histograms[1], columns.histograms[0])).toBe(true)
})
