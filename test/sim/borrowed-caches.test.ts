// The caches of a real storage borrow unused memory, and give it back.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { threadCaches } from '../../src/core/base/memory/thread-caches.ts'
import { priorities } from '../../src/core/base/query-memory/pool.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { everything } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const length = 2_000
const memory = { ...memoryBudget(Infinity), headBytes: 16 << 20, queryBytes: 32 << 20, cacheBytes: 1 << 20 }
const demand = { priority: priorities.rule, signal: new Cancel(), timeoutMs: 60_000, advice: '' }

async function withFullCaches(workers) {
  const options = { ...smallWorld, chunkRangeMs: 10_000, walSegmentBytes: 8 << 20, workers, memory }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_800_000_000_000, options)
  const storage = await world.open()
  const open = (name) =>
    Uint32Array.from({ length }, (_, i) => storage.appender.open(['__name__', name, 'n', `${i}`.padEnd(200, '-')]))
  const values = new Float64Array(length).fill(1)
  const append = (handles) =>
    world.run(storage.appender.append({ length, handles, values, times: null, timeMs: world.clock.nowMs() }))
  const handles = open('load')
  for (const waitMs of [20_000, 10_000]) {
    await append(handles)
    await world.clock.advance(waitMs)
  }

  const matchers = [{ name: '__name__', kind: '=', value: 'load' }]
  /** Reads all series from head and blocks, and returns what the caches have borrowed afterwards. */
  const borrowedByReading = async () => {
    // A known selection would read little of the index
    threadCaches.selections.clear()
    const found = await world.run(storage.workers.requestAll(operations.samples, { ...everything, matchers }))
    expect(found.flat().filter(({ times }) => times.length === 2)).toHaveLength(length)
    await world.run(storage.workers.requestAll(operations.status, null))
    return storage.workers.queryMemory.pool.borrowedBytes
  }
  expect(await borrowedByReading()).toBeGreaterThan(500_000)
  return { world, workers: storage.workers, addSeries: (name) => append(open(name)), borrowedByReading }
}

it.each([1, 2])('the caches of %i workers give way to a large query, and borrow again later', async (count) => {
  const { world, workers, borrowedByReading } = await withFullCaches(count)
  const { pool } = workers.queryMemory
  const reserve = async (bytes) => {
    const query = workers.queryMemory.run(demand, async (reservation) => {
      reservation.reserve(bytes)
      await workers.requestAll(operations.status, null)
    })
    await world.run(query)
  }
  await reserve(memory.queryBytes)
  expect(pool.borrowedBytes).toBeGreaterThan(500_000)
  await reserve(pool.limitBytes - (128 << 10))
  expect(pool.borrowedBytes).toBe(0)

  await world.run(workers.requestAll(operations.maintain, null))
  expect(await borrowedByReading()).toBeGreaterThan(500_000)
})

it('caches give way to a growing head, and stay small beside it', async () => {
  const { world, workers, addSeries, borrowedByReading } = await withFullCaches(1)
  await addSeries('few')
  expect(await borrowedByReading()).toBeGreaterThan(500_000)

  for (let i = 0; i < 20 && workers.headBytes < memory.headBytes - (2 << 20); i++) await addSeries(`more_${i}`)
  await world.run(workers.requestAll(operations.maintain, null))
  expect(workers.queryMemory.pool.borrowedBytes).toBe(0)
  expect(await borrowedByReading()).toBe(0)
})
