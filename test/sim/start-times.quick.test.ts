// Start times of samples (st-storage) from the append to PromQL: in the head, over crashes and restarts, in blocks and
// compacted ones.
import { expect, it } from 'vitest'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import { staleHistogram } from '../../src/storage/tsdb/chunks/histogram.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'

const startMs = 1_699_999_920_000

it.each([
  [true, 0],
  [false, 0],
  [true, 365 * 86_400_000],
])('st-storage %s, after a clock that was %i ms ahead', async (startTimes, aheadMs) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, {
    ...smallWorld,
    outOfOrderTimeWindowMs: 600_000,
    startTimes,
  })
  let storage = (await world.open())!
  /** By series and time. */
  const written = new Map<string, number>()
  const open = () =>
    new Map(['c', 'g', 'h'].map((name) => [name, storage.appender.open(labelsFromObject({ __name__: name }))]))
  let handles = open()
  const append = async (timeMs: number, began: number) => {
    const c = handles.get('c')!
    const g = handles.get('g')!
    const h = handles.get('h')!
    const histogram = { ...staleHistogram, sum: 1 }
    const batch = {
      length: 2, handles: Uint32Array.of(g, c), values: Float64Array.of(1, 2), times: null, timeMs, startTimes: Float64Array.of(0, began),
      histograms: [{ handle: h, timeMs, histogram, startTimeMs: began }],
    } // prettier-ignore
    expect(await world.run(storage.appender.append(batch))).toMatchObject({ appended: 3, firstError: null })
    for (const name of ['c', 'h']) written.set(`${name} ${timeMs}`, startTimes ? began / 1000 : 0)
    written.set(`g ${timeMs}`, 0)
  }
  const check = async () => {
    const service = new QueryService({
      workers: storage.workers,
      queryable: shardsQueryable(storage),
      clock: world.clock,
      logger: silentLogger,
      metrics: new MetricsRegistry(),
      promql: { ...allFeatures, useStartTimestamps: true },
      log: { isOn: false } as never,
      active: { insert: () => 0, remove: () => {} } as never,
      timeoutMs: 60_000,
      concurrencyMax: 1,
      samplesMax: 1e6,
      lookbackMs: 300_000,
      evaluationIntervalMs: () => 60_000,
      costLimits: () => null,
    })
    const found = new Map<string, number>()
    for (const key of written.keys()) {
      const [name, timeMs] = key.split(' ')
      const { values } = (await world.run(service.ruleQuery(`start_timestamp(${name})`, Number(timeMs), new Cancel())))!
      found.set(key, values[0]!)
    }
    expect(found).toEqual(written)
  }
  let began = startMs - 5_000
  if (aheadMs > 0) {
    await append(startMs - 1_000, began)
    world.clock.jumpWall(aheadMs)
    await append(world.clock.nowMs(), world.clock.nowMs() - 1)
    // samples of the wrong time lose their start times
    for (const name of ['c', 'h']) written.delete(`${name} ${world.clock.nowMs()}`)
    world.clock.jumpWall(-aheadMs)
  }
  for (let round = 1; round <= 36; round++) {
    await world.clock.advance(30_000)
    const now = Math.floor(world.clock.nowMs() / 1000) * 1000
    if (round % 7 === 0) began = now - 1_000
    await append(now, began)
    if (round % 5 === 0) await append(now - 45_500, began - 777)
    if (round % 12 !== 0) continue
    await world.run(storage.maintain())
    await check()
    if (round === 24) await world.run(storage.close())
    world.crash()
    storage = (await world.open())!
    await check()
    handles = open()
  }
  expect(world.errors).toEqual([])
  const versions = world
    .files()
    .filter((path) => path.endsWith('.log'))
    .map((path) => world.disk.read(path)[4])
  // older releases refuse this version, and do not take its records for damaged ones
  expect(new Set(versions)).toEqual(new Set([2]))
  await world.run(storage.close())
})
