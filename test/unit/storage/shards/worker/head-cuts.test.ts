// When the jobs that write a head to blocks run, wait and are repeated.
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { staleNaN } from '../../../../../src/core/model/staleness.ts'
import { BlockMetrics } from '../../../../../src/storage/shards/worker/block-metrics.ts'
import { awaitsCut, HeadCuts } from '../../../../../src/storage/shards/worker/head-cuts.ts'
import { WorkerJobs } from '../../../../../src/storage/shards/worker/jobs.ts'
import { blockNames } from '../../../../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../../../../src/storage/tsdb/block/meta.ts'
import { afterPowerCut } from '../../../../support/storage/disk-checks.ts'
import { applyNext, startParts, timesOf, windowMs } from '../../../../support/storage/worker-parts.ts'
import { VirtualClock } from '../../../../support/virtual-clock.ts'

/** A shard whose series `a` has a sample at the start of each of these windows. */
function start(...windows: number[]) {
  const { disk, shard } = startParts()
  applyNext(shard, { names: ['a'], samples: windows.map((window) => [0, window * windowMs]) })
  const clock = new VirtualClock()
  const metrics = new BlockMetrics()
  const onCut = vi.fn()
  const written = []
  const blocks = {
    isPresent: (ulid) => written.includes(ulid),
    addWritten: (ulid) => written.push(ulid),
    inOrder: () => written.map((ulid) => ({ meta: { ulid }, path: `/data/${ulid}`, isDamaged: false })),
  }
  const deletions = { retry: () => true, areAhead: () => false, wasCut: () => {}, hintsFor: () => [] }
  const setup = { dataDirectory: '/data', chunkRangeMs: windowMs, blockSegmentBytesMax: 1 << 20, blocks: {} }
  const cuts = new HeadCuts({
    disk,
    clock,
    jobs: new WorkerJobs(clock, 10),
    setup,
    log: silentLogger,
    metrics,
    blocks,
    deletions,
    onCut,
  })
  const runJobs = async () => {
    for (let i = 0; i < 50; i++) await clock.advance(1).then(() => new Promise(setImmediate))
  }
  /** The number of samples in each block that survives a power cut. */
  const durable = (directory = '/data', crashed = afterPowerCut(disk)) =>
    blockNames(crashed, directory).map((name) => readMeta(crashed, `${directory}/${name}`).stats.numSamples)
  return { disk, shard, clock, metrics, onCut, deletions, cuts, runJobs, durable }
}

it('cuts passed windows in the background', async () => {
  const { shard, cuts, runJobs, durable, metrics, onCut } = start(0, 2)
  const done = vi.fn()
  cuts.startCut(shard, done)
  expect([cuts.isCutting(0), awaitsCut(shard, windowMs - 1), awaitsCut(shard, windowMs)]).toEqual([true, false, true])
  await runJobs()
  expect([durable(), timesOf(shard), cuts.isCutting(0), awaitsCut(shard, Infinity)]).toEqual([
    [1],
    { a: [2 * windowMs] },
    false,
    false,
  ])
  expect([done.mock.calls.length, onCut.mock.calls.length, metrics.compactionsTriggered]).toEqual([1, 1, 1])
})

it.each([
  [4, []],
  [5, [1]],
])('cuts at once only if the head spans more than four windows: %i', (last, expected) => {
  const { shard, cuts, durable } = start(0, last)
  cuts.startCut(shard, () => {})
  expect(durable()).toEqual(expected)
})

it('keeps the samples after a failure, and tries again after a minute', async () => {
  const { disk, shard, cuts, clock, metrics, durable } = start(0, 2)
  disk.failing = () => 'broken'
  cuts.finish(shard)
  expect([timesOf(shard).a.length, metrics.compactionFailures, metrics.truncationFailures]).toEqual([2, 1, 1])
  disk.failing = null
  await clock.advance(59_999)
  expect(cuts.canCut(shard)).toBe(false)
  await clock.advance(1)
  cuts.finish(shard)
  expect(durable()).toEqual([1])
})

it.each([
  ['abandon', []],
  ['finish', [1]],
])('can %s a running cut', (method, expected) => {
  const { shard, cuts, durable } = start(0, 2)
  cuts.startCut(shard, () => {})
  cuts[method](method === 'abandon' ? shard.id : shard)
  expect([cuts.isCutting(0), durable()]).toEqual([false, expected])
})

function withEndedSeries() {
  const parts = start(0)
  applyNext(parts.shard, { names: ['ended'], samples: [[0, 1], Float64Array.of(0, 2, staleNaN)] }, 2)
  applyNext(parts.shard, { released: [0] }, 2)
  return parts
}

it.each([false, true])('moves stale series to a block, at once in a replay: %s', async (isReplay) => {
  const { shard, cuts, runJobs, durable } = withEndedSeries()
  cuts.startStaleCut(shard, 2, isReplay)
  expect(awaitsCut(shard, 0)).toBe(!isReplay)
  await runJobs()
  cuts.startStaleCut(shard, 3, false)
  expect([durable(), timesOf(shard), cuts.isCutting(0)]).toEqual([[2], { a: [0] }, false])
})

it('keeps stale series in the head if their block cannot be written', () => {
  const { disk, shard, cuts, metrics } = withEndedSeries()
  disk.failing = () => 'broken'
  cuts.startStaleCut(shard, 2, true)
  cuts.removeUnused(shard, false, [shard])
  expect([timesOf(shard).ended, metrics.staleFailures, shard.retiring, cuts.isCutting(0)]).toEqual([
    [1, 2],
    1,
    null,
    false,
  ])
})

it.each([
  { name: 'does nothing if it fits', share: 1, isAlone: true, blockSamples: [] },
  { name: 'takes ended series first', share: 0.6, isAlone: true, blockSamples: [2] },
  { name: 'takes live series on a lone node', share: 0.4, isAlone: true, blockSamples: [3] },
  { name: 'takes no live series in a hive', share: 0.4, isAlone: false, blockSamples: [2] },
])('shrinking a head $name', ({ share, isAlone, blockSamples }) => {
  const { shard, cuts, durable } = withEndedSeries()
  const { series } = cuts.shrink(shard, share * cuts.shrink(shard, Infinity, isAlone).bytes, isAlone)
  expect([durable(), series + shard.head.live, shard.retiring]).toEqual([blockSamples, 2, null])
})

it.each([
  { name: 'a quarter', factor: 4, isAhead: false, atOnce: [], later: [] },
  { name: 'half', factor: 2, isAhead: false, atOnce: [], later: [1] },
  { name: 'all', factor: 1, isAhead: false, atOnce: [1], later: [1] },
  { name: 'all, while a deletion is ahead,', factor: 1, isAhead: true, atOnce: [], later: [] },
])('late samples that take $name of their memory', async ({ factor, isAhead, atOnce, later }) => {
  const { shard, cuts, deletions, runJobs, durable, onCut } = start(1)
  applyNext(shard, { samples: [[0, windowMs - 1]], lateMs: 1e8 })
  Object.defineProperty(shard.limiter, 'lateBytesMax', { value: factor * shard.head.outOfOrder.bytesOf(0) })
  deletions.areAhead = () => isAhead
  cuts.limitLateSamples(shard)
  expect(durable()).toEqual(atOnce)
  await runJobs()
  expect([durable(), onCut.mock.calls.length]).toEqual([later, later.length])
})

it.each([
  { name: 'stay while they fill no portion', chunks: 249_999, records: 2, atOnce: [], later: [] },
  { name: 'are cut in the background when they fill one', chunks: 250_000, records: 1, atOnce: [], later: [1] },
  { name: 'are cut between records when the next one grows', chunks: 250_000, records: 2, atOnce: [1], later: [1] },
])('late chunks that fit into memory $name', async ({ chunks, records, atOnce, later }) => {
  const { shard, cuts, runJobs, durable } = start(1)
  applyNext(shard, { samples: [[0, windowMs - 1]], lateMs: 1e8 })
  shard.head.outOfOrder.newChunksOf = () => chunks

  for (let record = 0; record < records; record++) cuts.limitLateSamples(shard)
  expect(durable()).toEqual(atOnce)
  await runJobs()
  expect(durable()).toEqual(later)
})

it('counts the late chunks since the last cut', () => {
  const { shard, cuts } = start(0, 2)
  const samples = Array.from({ length: 65 }, (_, i) => [0, windowMs + i])
  applyNext(shard, { samples, lateMs: 1e8 })
  expect(shard.head.outOfOrder.newChunksOf(0)).toBe(2)

  cuts.finish(shard)
  expect(shard.head.outOfOrder.newChunksOf(0)).toBe(0)
})

it('writes heads alone, or with all blocks as a snapshot', async () => {
  const { shard, cuts, runJobs, durable } = start(0, 2)
  cuts.finish(shard)
  const [names] = await Promise.all([cuts.writeHeads('/copy', [shard, start().shard]), runJobs()])
  expect([names.length, durable('/copy')]).toEqual([1, [1]])
  await Promise.all([cuts.snapshotTo('/copy', [shard], { heads: [], blocks: [] }), runJobs()])
  expect(durable('/copy')).toEqual([1, 1])
})

/** A shard whose series `b` no longer counts for the limits. */
function withRetiredSeries(spareBytes = 0) {
  const parts = start(1)
  const { shard } = parts
  applyNext(shard, { names: ['b'], samples: [[0, windowMs]] }, 2)
  const retired = shard.members()[1]
  Object.assign(shard.limiter.usage, {
    isRetired: (series) => series === retired,
    isKept: (series) => series !== retired,
  })
  Object.defineProperty(shard.limiter, 'spareBytes', { value: spareBytes })
  return parts
}

it.each([
  { name: 'in the background', isReplay: false, ownBytes: 0, spareBytes: -5, atOnce: [] },
  { name: 'in the background while other shards have room', isReplay: false, ownBytes: -5, spareBytes: 5, atOnce: [] },
  { name: 'at once if no shard has room', isReplay: false, ownBytes: -5, spareBytes: 4, atOnce: [1] },
  { name: 'at once in a replay', isReplay: true, ownBytes: 0, spareBytes: 0, atOnce: [1] },
])('moves unused series to a block $name', async ({ isReplay, ownBytes, spareBytes, atOnce }) => {
  const { shard, cuts, runJobs, durable } = withRetiredSeries(ownBytes)
  applyNext(shard, { released: [0] }, 2)
  shard.limiter.unusedBytes = 100
  cuts.removeUnused(shard, isReplay, [shard, { limiter: { spareBytes } }])
  expect(durable()).toEqual(atOnce)
  await runJobs()
  expect([durable(), timesOf(shard), shard.retiring, shard.limiter.unusedBytes]).toEqual([
    [1],
    { a: [windowMs] },
    null,
    0,
  ])
})

it.each([
  { name: 'are written too', failure: null, blocks: [1, 1], failures: 0 },
  { name: 'stay if the disk fails', failure: 'broken', blocks: [], failures: 1 },
])('the late samples of unused series $name', ({ failure, blocks, failures }) => {
  const { metrics, disk, shard, cuts, durable } = withRetiredSeries()
  applyNext(shard, { samples: [[0, windowMs - 1]], lateMs: 1e8 }, 2)
  applyNext(shard, { released: [0] }, 2)
  shard.limiter.unusedBytes = 1e6
  disk.failing = () => failure
  cuts.removeUnused(shard, true, [shard])
  disk.failing = null
  expect([durable(), metrics.staleFailures, shard.limiter.unusedBytes >= 1e6]).toEqual([blocks, failures, failures > 0])
})

it.each([
  ['a replayed cut of stale series', ({ cuts, shard }) => cuts.startStaleCut(shard, 1, true), [1]],
  ['a live cut of stale series', ({ cuts, shard }) => cuts.startStaleCut(shard, 1, false), []],
  ['a replayed removal', ({ cuts, shard }) => cuts.removeUnused(shard, true, [shard]), [1]],
  ['shrinking', ({ cuts, shard }) => cuts.shrink(shard, Infinity, true), [1]],
])('whether %s first finishes the running cut', (_, act, expected) => {
  const parts = start(0, 2)
  parts.cuts.startCut(parts.shard, () => {})
  act(parts)
  expect(parts.durable()).toEqual(expected)
})

it.each([
  [true, false],
  [false, true],
])('with finished deletions: %s, a cut first finishes that of stale series: %s', (areFinished, expected) => {
  const { shard, cuts, deletions } = withEndedSeries()
  cuts.startStaleCut(shard, 2, false)
  applyNext(shard, { names: ['a'], samples: [[0, 5 * windowMs]] }, 3)
  deletions.retry = () => areFinished
  cuts.startCut(shard, () => {})
  expect(shard.retiring === null).toBe(expected)
})

it.each([
  [true, 1],
  [false, 2],
])('with finished deletions: %s, two replays give a block of stale series %i names', async (areFinished, count) => {
  const names = new Set()
  for (const nowMs of [1, 2]) {
    const { disk, clock, shard, cuts, deletions } = withEndedSeries()
    await clock.advance(nowMs)
    deletions.retry = () => areFinished
    cuts.startStaleCut(shard, 2, true)
    names.add(blockNames(disk, '/data')[0])
  }
  expect(names.size).toBe(count)
})

it('does not retry late samples at once, unless the shard was abandoned', () => {
  const { disk, shard, cuts, metrics, durable } = start(1)
  applyNext(shard, { samples: [[0, windowMs - 1]], lateMs: 1e8 })
  Object.defineProperty(shard.limiter, 'lateBytesMax', { value: 1 })
  for (disk.failing of [() => 'broken', null]) cuts.limitLateSamples(shard)
  expect([durable(), metrics.compactionFailures]).toEqual([[], 1])
  cuts.abandon(0)
  cuts.limitLateSamples(shard)
  expect(durable()).toEqual([1])
})

it.each([
  ['duration', () => start(0, 2), ({ cuts, shard }) => cuts.finish(shard)],
  ['staleDuration', withEndedSeries, ({ cuts, shard }) => cuts.startStaleCut(shard, 2, true)],
])('reports its %s in seconds', (metric, make, cut) => {
  const parts = make()
  const observe = vi.spyOn(parts.metrics[metric], 'observe')
  parts.clock.monotonicMs = () => 1_000 + 500 * blockNames(parts.disk, '/data').length
  cut(parts)
  expect(observe.mock.calls).toEqual([[0.5]])
})
