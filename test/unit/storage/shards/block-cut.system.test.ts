// Records are applied between the steps of a cut. Whichever step they follow, the blocks must have the samples of a
// plain Map.
import { expect, it } from 'vitest'
import { countsLength } from '../../../../src/storage/shards/shared/counts.ts'
import { BlockCut } from '../../../../src/storage/shards/worker/block-cut.ts'
import { BlockMetrics } from '../../../../src/storage/shards/worker/block-metrics.ts'
import { Shard } from '../../../../src/storage/shards/worker/shard.ts'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { encodeLabels } from '../../../../src/core/model/label-bytes.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { decodeChunk } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { mergedSeries } from '../../../../src/storage/tsdb/compact/merge.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { readSeries } from '../../../../src/storage/tsdb/head/read.ts'

const chunkRangeMs = 100
const nowMs = 300

/** Three series with samples in three windows: in order at even times, and late at odd ones. */
function shardWithSamples(hasLate) {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data')
  const head = new Head(new ChunkStore(disk, () => '/data', Infinity), { samplesPerChunk: 10, chunkRangeMs })
  const shard = new Shard(0, head, new ExemplarRing(0), silentLogger)
  const blocks = new Map()
  const wanted = new Map()
  const apply = (fill) => {
    const builder = new WriteBatchBuilder()
    fill(builder)
    shard.apply(
      shard.applied + 1,
      1,
      shard.applied + 1,
      builder.encode(nowMs, 1000).slice(),
      new Float64Array(countsLength),
      [],
    )
  }
  const write = (refs, fromMs, untilMs) => {
    for (let timeMs = fromMs; timeMs <= untilMs; timeMs += 2)
      apply((builder) => {
        for (const ref of refs) {
          const labels = new ByteWriter(64)
          encodeLabels(['i', `${ref}`], labels)
          if (timeMs === fromMs) builder.announce(ref, labels.written(), ref + 1)
          builder.add(ref, timeMs, ref)
          wanted.set(`${ref} at ${timeMs}`, ref)
        }
      })
  }
  const remove = (ref, startMs, endMs) => {
    const matchers = [{ name: 'i', kind: '=', value: `${ref}` }]
    apply((builder) => builder.addDeletion({ matchers, startMs, endMs }))
    for (const block of blocks.values()) block.delete(matchers, startMs, endMs)
    for (let timeMs = startMs; timeMs <= endMs; timeMs++) wanted.delete(`${ref} at ${timeMs}`)
  }
  const stored = () => {
    const found = new Map()
    const add = ([, ref], read) => {
      const columns = new SampleColumns()
      read(columns)
      for (let i = 0; i < columns.length; i++) found.set(`${ref} at ${columns.times[i]}`, columns.values[i])
    }
    for (const series of shard.members())
      add(head.labels(series), (columns) => readSeries(head, series, 0, Infinity, columns))
    for (const { labels, chunks } of mergedSeries([...blocks.values()], 0, Infinity))
      for (const { encoding, bytes } of chunks)
        add(labels, (columns) => decodeChunk(encoding, bytes, 0, Infinity, columns))
    return found
  }
  write([1, 2, 3], 0, nowMs)
  if (hasLate) write([1, 2, 3], 1, nowMs)
  const target = {
    directory: '/data',
    chunkRangeMs,
    isPresent: (ulid) => blocks.has(ulid),
    onWritten: (ulid) =>
      disk.exists(`/data/${ulid}`) && blocks.set(ulid, BlockReader.open(disk, new PageCache(0), `/data/${ulid}`)),
    hints: () => [],
  }
  const cut = new BlockCut({ disk, clock: simulatedClock(0), metrics: new BlockMetrics(), segmentBytesMax: 1 << 20 })
  return { shard, cut, target, apply, write, remove, stored, wanted }
}

const cuts = {
  'the oldest window': ({ cut, shard, target }) => cut.cutOldestWindow(shard, target),
  'late samples': ({ cut, shard, target }) => cut.cutLateSamples(shard, target),
  'stale series': ({ cut, shard, target, apply }) => {
    apply((builder) => [1, 2, 3].forEach((ref) => builder.release(ref)))
    shard.retiring = new Set(shard.members())
    return cut.cutStaleSeries(shard, new Set(shard.retiring), shard.applied, target, 'stale series')
  },
}

/** Each frees chunks or series numbers, which a new series then takes. */
const events = {
  'a deletion': ({ remove }) => remove(2, 50, 250),
  'another cut of late samples': ({ cut, shard, target }) => finishSteps(cut.cutLateSamples(shard, target)),
  'the removal of a series': ({ shard, remove, apply }) => {
    remove(2, 0, nowMs)
    apply((builder) => builder.release(2))
    shard.dropUnused()
  },
}

it.each(Object.keys(cuts).flatMap((kind) => Object.keys(events).map((event) => [kind, event])))(
  'a cut of %s is right with %s after any step',
  (kind, event) => {
    for (let before = 1, isDone = false; !isDone; before++) {
      const world = shardWithSamples(kind !== 'stale series')
      const steps = cuts[kind](world)
      for (let i = 0; i < before; i++) isDone = steps.next().done
      events[event](world)
      world.write([4], nowMs, nowMs)
      world.write([4], 1, nowMs)
      finishSteps(steps)
      expect(Object.fromEntries(world.stored()), `after step ${before}`).toEqual(Object.fromEntries(world.wanted))
    }
  },
)
