// What a query reserves must cover what it really holds, because the memory limit admits queries by their reservations.
import { beforeAll, expect, it } from 'vitest'
import { ThreadMemory } from '../../src/core/base/query-memory/account.ts'
import { MemoryPool, newPoolSetup } from '../../src/core/base/query-memory/pool.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { collectGarbage } from '../../src/core/ports/node/garbage/collect-garbage.ts'
import { Budget, plan, runQuery } from '../../src/promql/engine.ts'
import { parseExpr, stableFeatures as features } from '../../src/promql/parse/parse.ts'
import { shardDirectory } from '../../src/storage/shards/shared/shard-files.ts'
import { ChunkStore } from '../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../src/storage/tsdb/head/head.ts'
import { headPart, mergedSource } from '../../src/storage/tsdb/query/merged-source.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { seededRng } from '../../src/core/base/rng.ts'

const series = 32_000
const chunks = new ChunkStore(
  simulatedDisk(seededRng(1)),
  (shard) => `${shardDirectory('/data', shard)}/chunks`,
  1 << 20,
)
const head = new Head(chunks, { samplesPerChunk: 120, chunkRangeMs: 7_200_000 })

beforeAll(() => {
  for (let i = 0; i < series; i++) {
    const bytes = labelBytes([
      '__name__',
      'x',
      'instance',
      '127.0.0.1:9100',
      'job',
      'shop',
      'le',
      '+Inf',
      'path',
      '/cart/items',
      'user',
      `user-${i}`,
    ])
    const one = head.series(bytes, 0, bytes.length, 0)
    head.append(one, Float64Array.of(0), new Uint32Array(Float64Array.of(i).buffer), 0)
    // Strings of label values belong to a cache, not to the first query
    head.labels(one)
  }
})

function liveBytes() {
  collectGarbage()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

/** Measures the living objects and the reservation, now and then in each loop. */
class MeasuredBudget extends Budget {
  peaks = { live: 0, reserved: 0 }
  before = liveBytes()
  calls = 0
  constructor(memory) {
    super({ samplesMax: 5e7, memory })
    this.memory = memory
  }
  tick() {
    if (++this.calls % 7_900 > 0) return
    this.peaks.live = Math.max(this.peaks.live, liveBytes() - this.before)
  }
  reserve(bytes) {
    super.reserve(bytes)
    this.peaks.reserved = Math.max(this.peaks.reserved, this.memory.usedBytes)
    this.tick()
  }
}

const queries = [
  'x',
  'count by (user) (x)',
  'sum by (instance, job, path, user) (x)',
  'sum without (le) (x)',
  'topk by (user) (1, x)',
  'quantile by (user) (0.5, x)',
  'count_values("value", x)',
  'x / x',
  'x and x',
  'x * on (user) group_left () x',
  'histogram_quantile(0.5, x)',
  'label_replace(x, "id", "$1", "user", "user-(.*)")',
]

it.each([...queries.map((query) => [query, 1]), ['count by (user) (x)', 3]])('%s, from %i parts', (query, parts) => {
  const options = { startMs: 0, endMs: 0, stepMs: 0, lookbackMs: 300_000, defaultSubqueryStepMs: 60_000, features }
  const planned = plan(parseExpr(query, features).expr, options)
  const pool = new MemoryPool(newPoolSetup({ queryBytes: Infinity, headBytes: 0 }, 1))
  // Buffers are freed a moment after their collection
  collectGarbage()
  const budget = new MeasuredBudget(new ThreadMemory(pool).open(0))
  expect(
    runQuery(
      planned,
      mergedSource(head, () => Array(parts - 1).fill(headPart(head))),
      budget,
    ).value.vector.length,
  ).toBe(series)
  const { live, reserved } = budget.peaks
  console.log(`${query}: ${Math.round(live / series)} B a series, ${Math.round(reserved / series)} B reserved`)
  expect(live).toBeLessThan(1.2 * reserved)
  expect(live).toBeGreaterThan(0.3 * reserved)
})
