// Writers keep replacing the series of some pods, while queries run at random moments. Each query must find every pod
// exactly once, all from one write, and from no older one than was acknowledged.
import { describe, expect, it } from 'vitest'
import { isolationSource } from '../../src/replication/reading/isolation-source.ts'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import { WrittenSeriesSet } from '../../src/alerting/rules/written-series.ts'
import { appendSteps } from '../../src/ingest/scrape/append-steps.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const pods = 8
const labelsOf = (version, length = pods) =>
  Array.from({ length }, (_, i) => ['__name__', 'info', 'pod', `${i}`, 'version', `${version}`])
const batchOf = (handles, timeMs, valueOf) => ({
  length: handles.length,
  handles: Uint32Array.from(handles),
  values: Float64Array.from(handles, (_, i) => valueOf(i)),
  times: null,
  timeMs,
})

function replacing(appender) {
  let handles = []
  return (version, timeMs) => {
    handles = [...labelsOf(version).map((labels) => appender.open(labels)), ...handles.slice(0, pods)]
    return appender.append(batchOf(handles, timeMs, (i) => (i < pods ? version : staleNaN)))
  }
}

const writers = {
  'a write request': (appender) => replacing(appender.receiving()),
  'a scrape, followed by a sample for one shard': (appender) => {
    const scrape = replacing(appender.lingering())
    const other = appender.open(['__name__', 'other'])
    return (version, timeMs) =>
      Promise.all([scrape(version, timeMs), appender.append(batchOf([other], timeMs, () => 1))])
  },
  'a recording rule': (appender) => {
    const written = new WrittenSeriesSet()
    return (version, timeMs) =>
      written.write({ labels: labelsOf(version), values: new Float64Array(pods).fill(version) }, timeMs, appender)
  },
}

async function loneNode(workers: number, scaling?) {
  const options = {
    ...smallWorld,
    chunkRangeMs: 7_200_000,
    walSegmentBytes: 1 << 24,
    snapshotTailUs: 1e9,
    shards: 4,
    workers,
    scaling,
  }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_800_000_000_000, options)
  const storage = await world.open()
  const queries = new QueryService({
    workers: storage.workers,
    queryable: shardsQueryable(storage),
    isolation: isolationSource(storage.appender.hidden, world.clock, null),
    clock: world.clock,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    promql: allFeatures,
    log: { isOn: false },
    active: { insert: () => 0, remove: () => {} },
    timeoutMs: 60_000,
    concurrencyMax: 4,
    samplesMax: 1e6,
    lookbackMs: 300_000,
    evaluationIntervalMs: () => 60_000,
    costLimits: () => null,
  })
  storage.startScaling(isolationSource(storage.appender.hidden, world.clock, null))
  // Nothing takes time here, so the moments are counted in microtasks
  const pause = async (rng) => {
    for (let turns = rng.below(40); turns > 0; turns--) await Promise.resolve()
  }
  return { world, appender: storage.appender, readers: [queries, queries, queries], pause }
}

async function hive(storage?) {
  const world = new HiveWorld(seededRng(1), { shards: 4, chunkRangeMs: 7_200_000, work: 'writes', storage })
  calm(world)
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(20_000)
  world.nats.faults.delayMs = [1, 40]
  const pause = (rng) => world.clock.sleep(rng.below(100))
  return {
    world,
    appender: world.node('b').storage.appender,
    readers: world.nodes.map(({ roles }) => roles.queries),
    pause,
  }
}

describe.each([
  ['one worker', () => loneNode(1)],
  ['three workers', () => loneNode(3)],
  ['a changing number of workers', () => loneNode(4, { cycleMs: 100 })],
  ['a hive', hive],
  ['a hive with changing numbers of workers', () => hive({ workers: 4, scaling: { cycleMs: 370 } })],
])('%s', (_, start) => {
  it.each(Object.keys(writers))('%s is seen whole or not at all', async (kind) => {
    const { world, appender, readers, pause } = await start()
    const write = writers[kind](appender)
    const rng = seededRng(2)
    await world.run(write(0, world.clock.nowMs()))
    for (let version = 1; version <= 15; version++) {
      await world.clock.advance(100)
      const timeMs = world.clock.nowMs()
      // The parameter of `topk` needs a stage of its own
      const query = 'sum(topk(scalar(count(info)), info) * on (pod) group_left info)'
      const read = async (queries) => Math.sqrt((await queries.ruleQuery(query, timeMs, new Cancel())).values[0] / pods)
      const writing = pause(rng).then(() => write(version, timeMs))
      const reads = readers.map((queries) => pause(rng).then(() => read(queries)))
      const [after, ...during] = await world.run(
        Promise.all([writing.then(() => read(readers[version % 3])), ...reads]),
      )
      expect(after).toBe(version)
      for (const seen of during) expect([version - 1, version]).toContain(seen)
    }
  })
})

it('a scrape that is appended in steps appears with its last step', async () => {
  const { world, appender, readers } = await loneNode(2)
  const batch = batchOf(
    labelsOf(1, 33_000).map((labels) => appender.open(labels)),
    world.clock.nowMs(),
    () => 1,
  )
  const appends = []
  const steps = appendSteps(appender.lingering(), batch, appends)
  for (const expected of [0, 2]) {
    steps.next()
    await world.run(Promise.all(appends))
    expect(
      (await world.run(readers[0].ruleQuery('info{pod=~"0|32999"}', batch.timeMs, new Cancel()))).labels,
    ).toHaveLength(expected)
  }
})
