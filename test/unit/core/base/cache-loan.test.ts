// A real cache of block pages borrows from a pool in which the head has 80 MiB and queries have 20.
import { expect, it, vi } from 'vitest'
import { ThreadMemory } from '../../../../src/core/base/query-memory/account.ts'
import { CacheLoan } from '../../../../src/core/base/query-memory/cache-loan.ts'
import { MemoryPool, newPoolSetup, priorities } from '../../../../src/core/base/query-memory/pool.ts'
import { PageCache, pageBytes, PagedFile } from '../../../../src/storage/tsdb/block/pages.ts'

const mib = 1 << 20
const ownBytes = 2 * mib
const disk = {
  stat: () => ({ sizeBytes: 64 * mib }),
  open: () => ({ read: (into) => into.length, close() {} }),
}

function worker({ count = 1, wantedBytes = 64 * mib } = {}) {
  const pool = new MemoryPool(newPoolSetup({ queryBytes: 20 * mib, headBytes: 80 * mib }, count))
  const cache = new PageCache(ownBytes)
  const collect = vi.fn()
  const loan = new CacheLoan(pool, { index: 0, count }, [{ cache, ownBytes, wantedBytes }])
  const memory = new ThreadMemory(pool, collect, undefined, loan)
  const file = new PagedFile(disk, cache, 'index')
  /** Reads more pages than fit. Pages may take half of the cache. */
  const fill = () => {
    for (let offset = 0; offset < 24 * mib; offset += pageBytes) file.read(offset, 1)
    memory.limitCaches()
  }
  fill()
  return { pool, cache, memory, collect, fill, cachedMib: () => cache.bytes / mib }
}

it.each([
  { name: 'half of what the head leaves', options: {}, cached: 21 },
  { name: 'its part of that, beside other workers', options: { count: 4 }, cached: 6 },
  { name: 'no more than it has without a limit', options: { wantedBytes: 8 * mib }, cached: 4 },
])('a cache borrows $name', ({ options, cached }) => expect(worker(options).cachedMib()).toBe(cached))

it.each([
  [0, 21],
  [40, 11],
  [78, 1.5],
  [80, 1],
  [90, 1],
])('a head of %i MiB leaves %f MiB of pages', (headMib, cached) => {
  const { pool, memory, cachedMib } = worker()
  pool.setHeadBytes(0, headMib * mib)
  memory.limitCaches()
  expect(cachedMib()).toBe(cached)
})

it.each([
  [20, 21],
  [21, 20.5],
  [60, 1],
])('a query that reserves %i MiB gets them, and leaves %f MiB of pages', (queryMib, cached) => {
  const { pool, memory, collect, cachedMib } = worker()
  pool.open(1, priorities.rule, 0)
  memory.open(1).reserve(queryMib * mib)
  expect(cachedMib()).toBe(cached)
  expect(collect).toHaveBeenCalledTimes(queryMib === 60 ? 1 : 0)
})

it.each([
  [41, 21],
  [40, 20.5],
  [0, 1],
])('a process with %i MiB to spare leaves %f MiB of pages', (freeMib, cached) => {
  const { pool, memory, cachedMib } = worker()
  pool.setRoom(freeMib * mib)
  memory.limitCaches()
  expect(cachedMib()).toBe(cached)
})

it('queries may count on the memory that caches have borrowed', () => {
  const { pool } = worker()
  pool.setRoom(30 * mib)
  expect([pool.borrowedBytes, pool.clientBytes]).toEqual([19 * mib, 49 * mib])
})

it('a cache borrows again only at the next upkeep', () => {
  const { pool, memory, fill, cachedMib } = worker()
  pool.open(1, priorities.rule, 0)
  memory.open(1).reserve(60 * mib)
  pool.close(1)
  fill()
  expect([cachedMib(), pool.borrowedBytes]).toEqual([1, 0])
  memory.trim()
  fill()
  expect(cachedMib()).toBe(21)
})

it('symbols, summaries and buffers for chunks are given back too', () => {
  const { pool, cache, memory } = worker()
  const buffers = Array.from({ length: 100 }, () => {
    const file = { readInto() {} }
    const buffer = cache.buffers.of(file)
    buffer.fill(file, 0, 60_000)
    cache.symbols.add(new Map(), 0, 'x'.repeat(60_000))
    expect(cache.summaries.table(file, 'key', 'counter', new Uint32Array(1_000))).not.toBeNull()
    return buffer
  })
  pool.setHeadBytes(0, 80 * mib)
  memory.limitCaches()
  expect(cache.bytes).toBeLessThanOrEqual(ownBytes)
  expect(buffers.filter(({ bytes }) => bytes.length > 0)).toHaveLength(8)
})
