// The runs that a block gives without decoding its steady chunks, beside the samples that were written.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { readRuns, wholeSeconds } from '../../../../src/core/model/runs/sample-runs.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../../src/storage/tsdb/block/writer.ts'
import { xorChunks } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const stretch = fc.record({
  count: fc.constantFrom(1, 2, 3, 119, 120, 121, 1_500),
  distanceMs: fc.constantFrom(15_000, 15_001, 60_000, 7_200_000),
  value: fc.constantFrom(0, 1, 1.5),
})
const share = fc.constantFrom(0, 0.3)

it.each(['plain', 'dense'] as const)('keeps each value and distance in a %s block', async (format) => {
  const property = fc.property(fc.array(stretch, { minLength: 1, maxLength: 6 }), share, share, (stretches, ...cut) => {
    let timeMs = 0
    const samples = stretches.flatMap(({ count, distanceMs, value }) =>
      Array.from({ length: count }, () => [(timeMs += distanceMs), value] as const),
    )
    const disk = new MemoryDisk()
    const writer = new BlockWriter(disk, '/data', ulidFrom(0, 'runs'), undefined, format)
    writer.add(['__name__', 'up'], xorChunks(samples))
    writer.finish({ minTime: 0, maxTime: timeMs + 1, compaction: newCompaction(writer.ulid), shard: null })

    const [startMs, endMs] = [Math.round(cut[0] * timeMs), Math.round((1 - cut[1]) * timeMs)]
    const block = BlockReader.open(disk, new PageCache(1 << 20), `/data/${writer.ulid}`)
    const set = block.select({ matchers: [{ name: '__name__', kind: '=', value: 'up' }], startMs, endMs })
    const rest = samples.filter(([ms]) => ms >= startMs && ms <= endMs)
    if (set.length === 0) return rest.length === 0

    const [runs, cachedRuns] = [1, 2].map(() => readRuns(set, 0, new SampleColumns()))
    expect(cachedRuns).toEqual(runs)
    const { firstTimes, lastTimes, counts, values } = runs
    expect(counts.length).toBeLessThanOrEqual(2 * stretches.length + 2)
    for (const [i, count] of counts.entries()) {
      const run = rest.splice(0, count)
      expect([run[0][0], run.at(-1)![0], run.length]).toEqual([firstTimes[i], lastTimes[i], count])
      expect(new Set(run.map(([, value]) => value))).toEqual(new Set([values[i]]))
      expect(new Set(run.slice(1).map(([ms], k) => wholeSeconds(ms - run[k][0]))).size).toBeLessThanOrEqual(1)
    }
    expect(rest).toEqual([])
  })
  await fc.assert(property, { numRuns: 60 })
})
