// Queries over a real storage whose budget has 24 MiB for them, with one worker and with several.
import { createHash } from 'node:crypto'
import { beforeAll, afterEach, describe, expect, it } from 'vitest'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { priorities } from '../../src/core/base/query-memory/pool.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { seriesBackend } from '../../src/server/prometheus/series-backend.ts'
import { variants } from '../support/long-tests.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'

const startMs = 1_699_999_920_000
const series = 2_000

describe.each(variants([3, 1]))('%i workers', (workers) => {
  const memory = { ...memoryBudget(Infinity), queryBytes: 24 << 20, headBytes: 0 }
  const options = { ...smallWorld, chunkRangeMs: 7_200_000, walSegmentBytes: 8 << 20, shards: 4, workers, memory }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, options)
  let storage
  let service
  beforeAll(async () => {
    storage = await world.open()
    const append = (name, timeMs, every) => {
      const handles = Uint32Array.from({ length: series }, (_, i) =>
        storage.appender.open(labelsFromObject({ __name__: name, n: `${i}` })),
      )
      const some = handles.filter((_, i) => i % every === 0)
      return world.run(
        storage.appender.append({
          length: some.length,
          handles: some,
          values: Float64Array.from(some),
          times: null,
          timeMs,
        }),
      )
    }
    await append('ended', startMs - 600_000, 1)
    await append('ended', startMs, 20)
    await append('load', startMs, 1)
    service = new QueryService({
      workers: storage.workers,
      queryable: shardsQueryable(storage),
      clock: world.clock,
      logger: silentLogger,
      metrics: new MetricsRegistry(),
      promql: stableFeatures,
      log: { isOn: false },
      active: { insert: () => 0, remove: () => {} },
      timeoutMs: 60_000,
      concurrencyMax: 1,
      samplesMax: 5e7,
      lookbackMs: 300_000,
      evaluationIntervalMs: () => 60_000,
      costLimits: () => null,
    })
    return () => world.run(storage.close())
  })
  afterEach(async () => {
    await world.clock.advance(10)
    expect(storage.workers.queryMemory.status()).toMatchObject({ reservedBytes: 0, waiting: 0 })
  })

  const input = {
    timeoutMs: null,
    limit: 0,
    lookbackMs: null,
    stats: 'none',
    useStartTimestamps: null,
    cost: null,
    origin: {},
  }
  const range = (query, steps, isStreamed = true) =>
    service.range(
      { ...input, query, startMs, endMs: startMs + (steps - 1) * 10, stepMs: 10, asColumns: false, isStreamed },
      new Cancel(),
    )
  const digest = async (responding) => {
    const { data, rest = [], hold } = await responding
    const hash = createHash('sha1')
    let bytes = 0
    for (const parts of [data, rest]) for await (const part of parts) bytes += (hash.update(part), part.length)
    hold?.release()
    return { bytes, hash: hash.digest('hex') }
  }

  it('a streamed response has the same bytes as a whole one', async () => {
    const whole = await world.run(digest(range('load', 120, false)))
    expect(whole.bytes).toBeGreaterThan(5 << 20)
    expect(await world.run(digest(range('load', 120)))).toEqual(whole)
  })

  it('responses that would not fit as text are streamed, one after the other', async () => {
    const { waits } = storage.workers.queryMemory.status()
    await expect(world.run(range('load', 450, false))).rejects.toThrow('one query may use 19 MiB')
    const [first, second] = await world.run(Promise.all([digest(range('load', 450)), digest(range('load', 450))]))
    expect(first.bytes).toBeGreaterThan(19 << 20)
    expect(second).toEqual(first)
    expect(storage.workers.queryMemory.status().waits).toBeGreaterThan(waits)
  })

  it('a stream that its client abandons returns its memory', async () => {
    const { rest, hold } = await world.run(range('load', 200))
    const parts = rest[Symbol.asyncIterator]()
    await world.run(parts.next())
    expect(storage.workers.queryMemory.status().reservedBytes).toBeGreaterThan(series * 200 * 9)
    hold.release()
  })

  it.each([
    { name: 'a selector', query: 'load', steps: 11_000 },
    { name: 'a sum', query: 'sum by (n) (load)', steps: 11_000 },
    { name: 'a topk', query: 'topk(1, load)', steps: 11_000 },
    { name: 'a subquery', query: 'max_over_time(load[1m:10ms] offset -1m)', steps: 1 },
    { name: 'long labels', query: `label_join(load, "long", "${'-'.repeat(10_000)}", "n", "n", "n")`, steps: 1 },
  ])('refuses a large query with its size and advice: $name', async ({ query, steps }) => {
    await expect(world.run(range(query, steps))).rejects.toMatchObject({
      code: 'QUERY_LIMIT',
      message: expect.stringMatching(
        /needs at least \d+ MiB of memory, and one query may use 19 MiB. Either select fewer series/,
      ),
    })
  })

  it.each([
    ['aggregated series', 'sum(load)', 2_000],
    ['series without samples in the range', 'ended', 2_000],
    ['values that are no longer needed', 'sum(abs(abs(abs(abs(abs(abs(abs(load))))))))', 250],
  ])('%s take no memory', async (_, query, steps) => {
    expect((await world.run(digest(range(query, steps)))).bytes).toBeGreaterThan(steps * 10)
  })

  it.each([
    ['listed', { kind: 'series', matchers: [[]], limit: 0 }],
    ['latest', { matchers: [[]], limit: 0 }],
    ['samples', { matchers: [], samplesMax: Infinity }],
    ['chunks', { matchers: [], bytesMax: 0 }],
  ])('%s reserves memory too', async (method, query) => {
    const read = (usedBytes) =>
      storage.workers.queryMemory.run(
        { priority: priorities.client, signal: new Cancel(), timeoutMs: 1000, advice: '' },
        (reservation) => {
          reservation.reserve(usedBytes)
          return seriesBackend(shardsQueryable(storage), world.clock)[method](
            { ...query, startMs: 0, endMs: startMs },
            reservation,
          )
        },
      )
    await world.run(read(0))
    await expect(world.run(read(19 << 20))).rejects.toMatchObject({ code: 'QUERY_LIMIT' })
  })
})
