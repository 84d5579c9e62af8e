// A shard takes a record of the log once, however often a publisher whose answer was lost has appended it.
import { expect, it } from 'vitest'
import { countsLength } from '../../../../src/storage/shards/shared/counts.ts'
import { Shard } from '../../../../src/storage/shards/worker/shard.ts'
import { markSpooled, WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { encodeLabels } from '../../../../src/core/model/label-bytes.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'

it('a record that comes twice is applied once, after a snapshot as well', () => {
  const open = (): Shard => {
    const chunks = new ChunkStore(simulatedDisk(seededRng(1)), () => '/chunks', 1 << 20)
    return new Shard(
      0,
      new Head(chunks, { samplesPerChunk: 10, chunkRangeMs: 100_000 }),
      new ExemplarRing(0),
      silentLogger,
    )
  }
  const labels = new ByteWriter(64)
  encodeLabels(['__name__', 'm'], labels)
  const builder = new WriteBatchBuilder()
  builder.announce(0, labels.written())
  builder.add(0, 1000, 1)
  const record = builder.encode(0)
  const counts = new Float64Array(countsLength)
  const shard = open()
  shard.apply(1, 5, 1, record, counts, [])
  const once = [...counts]
  expect(once[0]).toBe(1)
  shard.apply(2, 5, 1, record, counts, [])
  expect([...counts]).toEqual(once)
  expect(shard.applied).toBe(2)
  // the announcement held the series once
  expect(shard.head.holders[0]).toBe(1)
  const again = open()
  again.restore(shard.state().state)
  again.apply(3, 5, 1, record, counts, [])
  expect([...counts]).toEqual(once)
})

it('a copy that begins in the middle of the log lacks samples until its first record that has not waited on a disk', () => {
  const chunks = new ChunkStore(simulatedDisk(seededRng(1)), () => '/chunks', 1 << 20)
  const shard = new Shard(
    0,
    new Head(chunks, { samplesPerChunk: 10, chunkRangeMs: 100_000 }),
    new ExemplarRing(0),
    silentLogger,
  )
  const [kept, fresh] = [1_000, 60_000].map((appendedMs) => new WriteBatchBuilder().encode(appendedMs))
  markSpooled(kept, 3_600_000)
  shard.skip(10)
  shard.apply(11, 5, 1, kept, new Float64Array(countsLength), [])
  expect(shard.lacksUntilMs).toBe(Infinity)
  shard.apply(12, 5, 2, fresh, new Float64Array(countsLength), [])
  expect(shard.lacksUntilMs).toBe(60_000)
})
