// Queries see hinted records as if the log had delivered them after everything that the replica has.
import { expect, it } from 'vitest'
import { countsLength } from '../../../src/storage/shared/counts.ts'
import { HintedRecords } from '../../../src/storage/worker/hinted-records.ts'
import { Shard } from '../../../src/storage/worker/shard.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { labelBytes } from '../../../src/model/label-bytes.ts'
import { SampleColumns } from '../../../src/model/samples.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { ChunkStore } from '../../../src/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../src/tsdb/head/exemplars.ts'
import { Head } from '../../../src/tsdb/head/head.ts'
import { headPart, mergedSource } from '../../../src/tsdb/query/merged-source.ts'

const options = { samplesPerChunk: 10, chunkRangeMs: 1e8 }
const matchers = [{ name: '__name__', kind: '=', value: 'm' }]

function recordOf(times, value) {
  const builder = new WriteBatchBuilder()
  builder.announce(0, labelBytes(['__name__', 'm']))
  for (const timeMs of times) builder.add(0, timeMs, value)
  return builder.encode(100, 1_000)
}

it('prefers stored samples to hints, and applies deletions to hints', () => {
  const disk = simulatedDisk(seededRng(1))
  const shardOf = (times, value) => {
    const shard = new Shard(0, new Head(new ChunkStore(disk, () => '', Infinity), options), new ExemplarRing(0), silentLogger)
    shard.apply(1, 2 ** 32, 1, recordOf(times, value), new Float64Array(countsLength), [])
    return shard
  }
  const block = headPart(shardOf([10], 1).head)
  // The second sample is late
  const main = shardOf([30, 20], 1)
  const hinted = new HintedRecords(disk, options, { monotonicMs: () => 0 })
  hinted.apply(0, main, { publisher: 2 ** 33, sequence: 1, bytes: recordOf([10, 20, 30, 40, 50], 2) })
  const read = () => {
    const samples = new SampleColumns()
    const source = mergedSource(main.head, () => [block, ...hinted.parts(null)])
    source.select({ matchers, startMs: 0, endMs: 100 }).read(0, samples)
    return Array.from(samples.times.subarray(0, samples.length), (timeMs, i) => `${timeMs}=${samples.values[i]}`).join(' ')
  }
  expect(read()).toBe('10=1 20=1 30=1 40=2 50=2')
  hinted.delete(0, [{ matchers, startMs: 35, endMs: 45 }])
  expect(read()).toBe('10=1 20=1 30=1 50=2')
})
