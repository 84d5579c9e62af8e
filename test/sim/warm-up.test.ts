// After a start, a large storage prepares for its first query while it is idle, and leaves no trace of that.
import { afterEach, beforeAll, expect, it, vi } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { priorities } from '../../src/core/base/query-memory/pool.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { Evaluation } from '../../src/promql/engine.ts'
import { quietMs, warmUpSeriesMin } from '../../src/storage/query/warm-up.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { IndexReader } from '../../src/storage/tsdb/index/reader.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const options = { ...smallWorld, walSegmentBytes: 16 << 20, snapshotTailUs: 1e9, sliceMs: 8 }
const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_800_000_000_000, options)
const demand = { priority: priorities.client, signal: new Cancel(), timeoutMs: 60_000, advice: '' }
afterEach(() => vi.restoreAllMocks())

function append(storage, from, to) {
  const length = to - from
  const labelsOf = (i) => ['__name__', 'load', 'instance', `${i % 500}`, 'job', 'a', 'n', `${i}`]
  const handles = Uint32Array.from({ length }, (_, i) => storage.appender.open(labelsOf(from + i)))
  const values = new Float64Array(length)
  return world.run(storage.appender.append({ length, handles, values, times: null, timeMs: world.clock.nowMs() }))
}

/** Starts the storage again, and counts the evaluated queries and the indexes whose table was used. */
async function restart(memory = memoryBudget(Infinity)) {
  world.crash()
  Object.assign(world.options, { memory })
  const storage = await world.open()
  const results = vi.spyOn(Evaluation.prototype, 'resultSteps').mockClear()
  const tables = vi.spyOn(IndexReader.prototype, 'table', 'get').mockClear()
  return { storage, work: () => ({ queries: results.mock.calls.length, tables: new Set(tables.mock.contexts).size }) }
}
const noWork = { queries: 0, tables: 0 }

// The tests run in order: the first one adds the last series
beforeAll(async () => {
  const storage = await world.open()
  await append(storage, 0, 100)
  await world.clock.advance(2 * options.chunkRangeMs)
  await append(storage, 0, warmUpSeriesMin - 1)
  await world.clock.advance(10_000)
  await world.run(storage.close())
})

it('a small server does nothing, also when it grows', async () => {
  const { storage, work } = await restart()
  await world.clock.advance(5_000)
  await append(storage, 0, warmUpSeriesMin)
  await world.clock.advance(5_000)
  expect(work()).toEqual(noWork)
  await world.run(storage.close())
})

it('a large server waits until no queries arrive, and marks no metric as used', async () => {
  const { storage, work } = await restart()
  const { workers } = storage
  const lastReads = () => world.run(workers.requestAll(operations.queriedMetrics, ['load']))
  const before = await lastReads()
  for (let i = 0; i < 10; i++) {
    await world.run(workers.queryMemory.run(demand, (query) => workers.requestAll(operations.blocks, null, query)))
    await world.clock.advance(quietMs / 2)
  }
  expect(work()).toEqual(noWork)

  await world.clock.advance(5_000)
  expect(work()).toEqual({ queries: 12, tables: options.shards })
  expect(await lastReads()).toEqual(before)
  expect([world.errors, world.warnings]).toEqual([[], []])
})

it('a server that is short of memory does nothing', async () => {
  const { work } = await restart(memoryBudget(256 << 20))
  await world.clock.advance(5_000)
  expect(work()).toEqual(noWork)
})
