// A cutoff of a retention rule in the middle of a block, and the merges that avoid this.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { newCompaction, noStats } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { findExpired, writeUnexpired } from '../../../../src/storage/tsdb/compact/expire.ts'
import { blockRanges, planCompaction } from '../../../../src/storage/tsdb/compact/plan.ts'
import { readAll, writeBlock } from '../../../support/tsdb/blocks.ts'
import { essence, histogramRunArbitrary } from '../../../support/tsdb/histograms.ts'

const ofA = { matchers: [equals('__name__', 'a')], startMs: 0, endMs: 1e9 }
const cutoffsAt = (fromMs: number) => [[{ matchers: ofA.matchers, fromMs }]]

function blockOf(rows, over = {}) {
  const disk = simulatedDisk(seededRng(1))
  const open = ({ ulid }) => BlockReader.open(disk, new PageCache(0), `/data/${ulid}`)
  const block = open(writeBlock(disk, '/data', rows, over))
  const from = (fromMs) =>
    open(finishSteps(writeUnexpired(disk, '/data', block, { cutoffs: cutoffsAt(fromMs), segmentBytesMax: 1 << 20 })))
  return { block, from }
}

it('keeps the samples from the cutoff on, under a name that depends on the cutoff', () => {
  const samples = [0, -0, NaN, Infinity, 0.1, staleNaN].map((value, time) => [time, value])
  const { block, from } = blockOf(['a', 'b'].map((name) => ({ labels: { __name__: name }, samples })))
  expect(finishSteps(findExpired(block, cutoffsAt(3)))).toEqual({ series: 1, share: 0.25, isAll: false })

  const rest = from(1)
  expect(readAll(rest.select(ofA))).toEqual({ '{__name__="a"}': samples.slice(1) })
  expect([rest.meta.stats.numSamples, finishSteps(findExpired(rest, cutoffsAt(1))).series]).toEqual([11, 0])
  expect(blockOf([{ labels: { __name__: 'a' }, samples }]).from(2).meta.ulid).not.toBe(
    blockOf([{ labels: { __name__: 'a' }, samples }]).from(3).meta.ulid,
  )
})

it.each([false, true])('cuts chunks of histograms; of floats: %s', async (isFloat) => {
  const property = fc.property(histogramRunArbitrary(isFloat), fc.nat(), (histograms, drawn) => {
    const columns = new SampleColumns()
    histograms.forEach((histogram, time) => columns.push(time, 0, histogram))
    const row = { labels: { __name__: 'a' }, samples: [], chunks: encodeChunks(columns) }
    const fromMs = drawn % histograms.length
    const { from } = blockOf([row], { minTime: 0, maxTime: histograms.length })

    from(fromMs).select(ofA).read(0, columns)
    expect(columns.histograms.slice(0, columns.length).map(essence)).toEqual(histograms.slice(fromMs).map(essence))
  })
  await fc.assert(property, { numRuns: Number(process.env['RUNS'] ?? 8) })
})

it('merges blocks beyond a tenth of a rule only after its cutoff has passed them', () => {
  const hourMs = 3_600_000
  const longestHours = (newestHour: number): number => {
    const metas = [0, 6, 12, 18, newestHour - 6].map((hour) => {
      const times = { minTime: hour * hourMs, maxTime: (hour + 6) * hourMs }
      return { ulid: `${hour}`, ...times, stats: noStats, compaction: newCompaction(`${hour}`), shard: null }
    })
    return 6 * planCompaction(metas, blockRanges(2 * hourMs, 100 * hourMs), true, [72 * hourMs]).length
  }
  expect([longestHours(95), longestHours(96)]).toEqual([0, 18])
})
