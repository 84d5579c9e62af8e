// A shard with series of an HA pair: histograms, exemplars, late samples, snapshots and reused refs.
import { expect, it } from 'vitest'
import { countsLength } from '../../../../src/storage/shards/shared/counts.ts'
import { Shard } from '../../../../src/storage/shards/worker/shard.ts'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { crc32 } from '../../../../src/core/base/crc32.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { encodeLabels } from '../../../../src/core/model/label-bytes.ts'
import { writeReplicaTag } from '../../../../src/core/model/senders/replica-tag.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { readSeries } from '../../../../src/storage/tsdb/head/read.ts'
import { encodeSnapshot } from '../../../../src/storage/tsdb/head/snapshot-write.ts'
import { restoreSnapshot } from '../../../../src/storage/tsdb/head/snapshot-read.ts'

/**
 * `b15` is a record with a sample and an exemplar of replica b at 15 s. `|` is a restart from a snapshot, and `b=`
 * announces the ref of b again, without a replica.
 */
function check(script: string, { windowMs = 0, isHistogram = false } = {}) {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/chunks')
  const newHead = () =>
    new Head(new ChunkStore(disk, () => '/chunks', 1 << 20), { samplesPerChunk: 120, chunkRangeMs: 7_200_000 })
  const exemplars = new ExemplarRing(100)
  let shard = new Shard(0, newHead(), exemplars, silentLogger)
  const builder = new WriteBatchBuilder()
  const announce = (ref, replica) => {
    const labels = new ByteWriter(64)
    if (replica !== 0) writeReplicaTag(replica, labels)
    encodeLabels(['__name__', 'm'], labels)
    builder.announce(ref, labels.written())
  }
  for (const ref of [0, 1]) announce(ref, ref + 1)
  const refusals = []
  script.split(' ').forEach((word, i) => {
    if (word === '|') {
      const file = new ByteWriter(1024)
      finishSteps(encodeSnapshot(shard.head, shard.state().state, (bytes) => file.raw(bytes)))
      file.u32(crc32(file.written()))
      shard = new Shard(0, newHead(), new ExemplarRing(100), silentLogger)
      shard.restore(restoreSnapshot(shard.head, file.written()))
      return shard.head.index()
    }
    const ref = 'ab'.indexOf(word[0])
    const timeMs = Number(word.slice(1)) * 1000
    if (word[1] === '=') return announce(ref, 0)
    if (isHistogram) builder.addHistogram({ ref, timeMs, startTimeMs: 0, histogram: { ...staleHistogram, sum: ref } })
    else builder.add(ref, timeMs, ref)
    builder.addExemplar({ ref, labels: ['from', word], value: 1, timeMs, hasTime: true })
    shard.apply(i + 1, 1, i + 1, builder.encode(1_000_000, windowMs), new Float64Array(countsLength), refusals)
  })
  const samples = new SampleColumns()
  readSeries(shard.head, 0, -Infinity, Infinity, samples)
  const wordAt = (_, i) => 'ab'[samples.histograms?.[i].sum ?? samples.values[i]] + samples.times[i] / 1000
  const stored = Array.from({ length: samples.length }, wordAt).join(' ')
  return {
    stored,
    refusals,
    duplicates: shard.ingester.replicaDuplicates,
    exemplars: [...exemplars.entries()].map(({ exemplar }) => exemplar.labels[1]),
  }
}

it.each([false, true])('duplicates are counted and are no error; histograms: %s', (isHistogram) => {
  expect(check('a0 b5 a15 b20 b35 b50 a30', { isHistogram })).toMatchObject({
    stored: 'a0 a15 b50',
    duplicates: 4,
    refusals: [],
  })
})

it('exemplars come from the active replica', () => expect(check('a0 b5 a15 b20').exemplars).toEqual(['a0', 'a15']))

it('a snapshot keeps the choice', () => expect(check('b0 b15 | a8 b30 | a23 b45 a38').stored).toBe('b0 b15 b30 b45'))

it('a ref that is announced again loses its replica', () => expect(check('a0 b5 a15 b= b20').stored).toBe('a0 a15 b20'))

it.each([false, true])('late samples only fill gaps; histograms: %s', (isHistogram) => {
  const script = 'a0 a15 a30 a90 a105 b5 b20 b35 b50 b65 b80 b95 a45 a60'
  expect(check(script, { isHistogram })).toMatchObject({ stored: 'a0 a15 a30 a90 a105', refusals: [] })
  expect(check(script, { isHistogram, windowMs: 600_000 })).toMatchObject({
    stored: 'a0 a15 a30 b50 b65 b80 a90 a105',
    refusals: [],
  })
})
