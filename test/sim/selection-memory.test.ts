// The memory of the labels that selections copy, over a real storage.
import { afterEach, expect, it, vi } from 'vitest'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { WorkerTasks } from '../../src/storage/shards/worker/tasks.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { priorities } from '../../src/core/base/query-memory/pool.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { Budget } from '../../src/promql/budget.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { seriesBackend } from '../../src/server/prometheus/series-backend.ts'
import { ReadView } from '../../src/storage/tsdb/head/read-view.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const startMs = 1_800_000_000_000
const length = 3_000
const demand = (priority) => ({ priority, signal: new Cancel(), timeoutMs: 1e6, advice: '' })
afterEach(() => vi.restoreAllMocks())

async function start(workers, queryBytes) {
  const memory = { ...memoryBudget(Infinity), queryBytes, headBytes: 0 }
  const options = { ...smallWorld, chunkRangeMs: 10_000, walSegmentBytes: 8 << 20, shards: 2, workers, memory }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, options)
  const storage = await world.open()
  const handles = Uint32Array.from({ length }, (_, i) =>
    storage.appender.open(['__name__', 'load', 'n', `${i}`.padEnd(200, '-')]),
  )
  const values = new Float64Array(length).fill(1)
  const append = () =>
    world.run(storage.appender.append({ length, handles, values, times: null, timeMs: world.clock.nowMs() }))
  await append()
  const cut = async () => {
    await world.clock.advance(20_000)
    await append()
    await world.clock.advance(10_000)
    expect(world.files().some((path) => path.endsWith('/index'))).toBe(true)
  }
  return { world, storage, cut, queue: storage.workers.queryMemory }
}

/** Stops tasks at their first pause after a selection. Returns the functions that continue them. */
function parkTasks() {
  const parked = []
  const { run } = WorkerTasks.prototype
  const hold = vi.spyOn(ReadView.prototype, 'hold')
  vi.spyOn(Budget.prototype, 'takePause').mockReturnValue(true)
  vi.spyOn(WorkerTasks.prototype, 'run').mockImplementation(function (steps, cancelled, done, ...rest) {
    function* untilSelected() {
      for (const before = hold.mock.calls.length; hold.mock.calls.length === before;) {
        const step = steps.next()
        if (step.done) return step.value
      }
      yield
      return null
    }
    const park = () => parked.push(() => run.call(this, steps, cancelled, done, ...rest))
    run.call(this, untilSelected(), cancelled, (value) => (value === null ? park() : done(value)), ...rest)
  })
  return parked
}

it.each([1, 2].flatMap((workers) => ['free', 'busy', 'tiny'].map((pool) => [workers, pool])))(
  'a paused query meets a cut: %i workers, %s pool',
  async (workers, pool) => {
    const { world, storage, cut, queue } = await start(workers, pool === 'tiny' ? 512 << 10 : 8 << 20)
    const service = new QueryService({
      workers: storage.workers,
      queryable: shardsQueryable(storage),
      clock: world.clock,
      logger: silentLogger,
      metrics: new MetricsRegistry(),
      promql: stableFeatures,
      log: { isOn: false },
      active: { insert: () => 0, remove: () => {} },
      timeoutMs: 600_000,
      concurrencyMax: 1,
      samplesMax: 5e7,
      lookbackMs: 300_000,
      evaluationIntervalMs: () => 60_000,
      costLimits: () => null,
    })
    if (pool === 'busy')
      void queue.run(demand(priorities.rule), (other) => (other.reserve(7.5 * 2 ** 20), world.clock.sleep(35_000)))
    const parked = parkTasks()
    const result = service.ruleQuery('sum(load)', world.clock.nowMs(), new Cancel()).then(
      ({ values }) => values[0],
      ({ code }) => code,
    )
    await world.clock.advance(100)
    vi.restoreAllMocks()
    expect(parked).toHaveLength(workers)
    await cut()
    for (const resume of parked) resume()
    expect([length, pool === 'tiny' && 'QUERY_LIMIT']).toContain(await world.run(result))
    await world.clock.advance(6_000)
    const { reservedBytes, waits, refusals } = queue.status()
    expect([reservedBytes, waits + refusals > 0, world.errors]).toEqual([0, pool !== 'free', []])
  },
)

it('federation holds the labels of one selector at a time', async () => {
  const { world, storage, cut, queue } = await start(1, 8 << 20)
  await cut()
  const backend = seriesBackend(shardsQueryable(storage), world.clock)
  for (const selectors of [1, 20]) {
    const matchers = Array.from({ length: selectors }, (_, i) => [{ name: 'n', kind: '!=', value: `${i}` }])
    const query = { matchers, limit: 0, startMs, endMs: world.clock.nowMs() }
    const found = await world.run(
      queue.run(demand(priorities.client), (reservation) => backend.latest(query, reservation)),
    )
    expect(found.labels).toHaveLength(length)
  }
})
