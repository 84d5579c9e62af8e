// --enable-feature=query-cost over a real storage: what a query is expected to read and does read, and limits of both,
// with one worker and with several.
import { expect, it } from 'vitest'
import { QueryService, type QueryInput } from '../../src/storage/query/query-service.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { utf8Text } from '../../src/core/base/bytes.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'

const startMs = 1_699_999_920_000

it.each([1, 3])('%i workers', async (workers) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, {
    ...smallWorld,
    chunkRangeMs: 7_200_000,
    shards: 4,
    workers,
  })
  const storage = (await world.open())!
  const handles = Uint32Array.from({ length: 120 }, (_, i) =>
    storage.appender.open(labelsFromObject({ __name__: 'load', n: `${i}` })),
  )
  for (let k = 0; k < 5; k++) {
    const timeMs = world.clock.nowMs()
    await world.run(
      storage.appender.append({ length: 120, handles, values: new Float64Array(120).fill(k), times: null, timeMs }),
    )
    await world.clock.advance(15_000)
  }
  let limits: { seriesMax: number; samplesReadMax: number; durationMaxMs: number } | null = {
    seriesMax: 0,
    samplesReadMax: 0,
    durationMaxMs: 0,
  }
  const metrics = new MetricsRegistry()
  const service = new QueryService({
    workers: storage.workers,
    queryable: shardsQueryable(storage),
    clock: world.clock,
    logger: silentLogger,
    metrics,
    promql: stableFeatures,
    log: { isOn: false } as never,
    active: { insert: () => 0, remove: () => {} } as never,
    timeoutMs: 60_000,
    concurrencyMax: 1,
    samplesMax: 1e6,
    lookbackMs: 300_000,
    evaluationIntervalMs: () => 60_000,
    costLimits: () => limits,
  })
  const none = { seriesMax: 0, samplesReadMax: 0, durationMaxMs: 0, isShown: false }
  const input = (query: string, cost: QueryInput['cost'] = none): QueryInput & { timeMs: number } => ({
    query, timeoutMs: null, limit: 0, lookbackMs: null, stats: 'none', useStartTimestamps: null, cost, timeMs: world.clock.nowMs(),
    origin: { clientIp: '', method: 'GET', path: '/' },
  }) // prettier-ignore
  const query = async (text: string, cost?: QueryInput['cost']): Promise<Record<string, unknown> | string> => {
    try {
      const answer = (await world.run(service.instant(input(text, cost), new Cancel())))!
      return JSON.parse(answer.data.map((part) => utf8Text(part)).join('')) as Record<string, unknown>
    } catch (thrown) {
      return (thrown as Error).message
    }
  }
  const range = { startMs: world.clock.nowMs(), endMs: world.clock.nowMs(), stepMs: 0 }
  const all = await world.run(service.cost(input('sum(rate(load[2m])) + sum(load)'), range, new Cancel()))
  expect(all).toEqual({ estimate: { seriesTouched: 240, samplesRead: 720 }, warnings: [] })
  expect(await query('count(load)', { ...none, isShown: true })).toMatchObject({
    cost: { estimated: { seriesTouched: 120, samplesRead: 120 }, actual: { seriesTouched: 120, samplesRead: 120 } },
  })

  limits = { seriesMax: 150, samplesReadMax: 500, durationMaxMs: 10_000 }
  expect(await query('count(load)')).not.toHaveProperty('cost')
  expect(await query('sum(load) + count(load offset 15s)')).toBe(
    'query would load too many series into memory in query execution',
  )
  expect(await query('sum(rate(load[2m]))')).toBe('query would read too many samples in query execution')
  expect(await query('count(load)', { ...none, seriesMax: 100 })).toBe(
    'query would load too many series into memory in query execution',
  )
  expect(await query('count(load)', { ...none, seriesMax: 151 })).toBe(
    'requested max_series of 151 exceeds the server limit of 150',
  )
  expect(await query('1', { ...none, durationMaxMs: 11_000 })).toBe(
    'requested max_query_duration of 11s exceeds the server limit of 10s',
  )

  const told = new Map((await metrics.gather()).map(({ name, samples }) => [name, samples]))
  const rejected = told.get('prometheus_engine_query_rejected_total')!.map(({ labels, value }) => [...labels, value])
  expect(rejected).toEqual([['reason', 'max_series', 2], ['reason', 'max_samples_read', 1]]) // prettier-ignore
  const touched = told
    .get('prometheus_engine_query_series_touched')!
    .filter(({ suffix }) => suffix === '_count' || suffix === '_sum')
  expect(touched.map(({ value }) => value).sort((a, b) => a - b)).toEqual([2, 240])

  limits = null
  expect(await query('sum(rate(load[2m]))')).toMatchObject({ resultType: 'vector' })
  await world.run(storage.close())
})
