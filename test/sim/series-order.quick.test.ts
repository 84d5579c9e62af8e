// Instant queries answer series in the order in which they were created, whatever the number of shards and workers,
// over restarts as well.
import { expect, it } from 'vitest'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsFromObject, labelValue } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import type { Storage } from '../../src/server/storage/storage.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'

const startMs = 1_699_999_920_000

it.each([1, 3])('series come in the order of their creation, with %i workers', async (workers) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, {
    ...smallWorld,
    chunkRangeMs: 7_200_000,
    shards: 8,
    workers,
  })
  let storage = (await world.open())!
  const append = async (names: readonly string[], of: readonly string[]) => {
    const handles = names.flatMap((name) =>
      of.map((x) => storage.appender.open(labelsFromObject({ __name__: name, x, group: x.slice(0, 1) }))),
    )
    const values = new Float64Array(handles.length).fill(1)
    const timeMs = world.clock.nowMs()
    expect(
      await world.run(
        storage.appender.append({
          length: handles.length,
          handles: Uint32Array.from(handles),
          values,
          times: null,
          timeMs,
        }),
      ),
    ).toMatchObject({ firstError: null })
  }
  const ask = async (opened: Storage, query: string) => {
    const service = new QueryService({
      workers: opened.workers,
      queryable: shardsQueryable(opened),
      clock: world.clock,
      logger: silentLogger,
      metrics: new MetricsRegistry(),
      promql: allFeatures,
      log: { isOn: false } as never,
      active: { insert: () => 0, remove: () => {} } as never,
      timeoutMs: 60_000,
      concurrencyMax: 1,
      samplesMax: 1e6,
      lookbackMs: 300_000,
      evaluationIntervalMs: () => 60_000,
      costLimits: () => null,
    })
    const { labels } = (await world.run(service.ruleQuery(query, world.clock.nowMs(), new Cancel())))!
    return labels.map((each) => labelValue(each, 'x') || labelValue(each, 'group'))
  }
  const first = ['b0', 'a1', 'c2', 'a0', 'z9', 'b7', 'a5', 'd4', 'c1', 'e0']
  await append(['m', 'n'], first)
  await world.clock.advance(1000)
  const check = async (all: readonly string[]) => {
    const groups = [...new Set(all.map((x) => x.slice(0, 1)))]
    expect(await ask(storage, 'm')).toEqual(all)
    expect(await ask(storage, 'n * 2')).toEqual(all)
    expect(await ask(storage, 'sum by (group) (m)')).toEqual(groups)
    expect(await ask(storage, 'limitk(3, n)')).toEqual(all.slice(0, 3))
    for (let k = 1; k < 4; k++) expect(await ask(storage, `topk(${k}, m) - ignoring(y) topk(${k}, n)`)).toHaveLength(k)
    expect(await ask(storage, 'topk(1, m)')).toEqual(all.slice(0, 1))
  }
  await check(first)
  for (const isOrderly of [true, false]) {
    if (isOrderly) await world.run(storage.close())
    world.crash()
    storage = (await world.open())!
    await check(isOrderly ? first : [...first, 'a9', 'y1', 'b8'])
    if (isOrderly) await append(['m', 'n'], ['a9', 'y1', 'b8'])
    await world.clock.advance(1000)
  }
  await world.run(storage.close())
})
