// Generated rule groups must give the same samples, alerts, errors and query log as their rules do when each is a group
// of its own, and these run one after the other. RUNS=… sets the number of seeds, from SEED=… on.
import { expect, it, vi } from 'vitest'
import { isolationSource } from '../../src/replication/reading/isolation-source.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { Scope } from '../../src/core/model/scope.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import { QueryService } from '../../src/storage/query/query-service.ts'
import { withRemoteRead } from '../../src/storage/query/remote-read/queryable.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { EvaluationPlaces } from '../../src/alerting/rules/group-queries.ts'
import { GroupState } from '../../src/alerting/rules/group.ts'
import { ruleSettings } from '../../src/alerting/rules/environment.ts'
import { defaultRuleFlags } from '../../src/alerting/rules/options.ts'
import { RuleMetrics } from '../../src/alerting/rules/rule-metrics.ts'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { newStore, Scraped } from '../support/buckets/scraped.ts'
import { generatedRules, loadSeries } from '../support/promql/generated-rules.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const { RUNS = 2, SEED = 1 } = process.env
const seeds = Array.from({ length: RUNS }, (_, i) => Number(SEED) + i)
const intervalMs = 6_000
const hourMs = 3_600_000

async function lone(options = {}) {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1.7e12, {
    ...smallWorld,
    chunkRangeMs: 2 * hourMs,
    ...options,
  })
  const system = { world, syncMs: 0 }
  const open = world.disk.open.bind(world.disk)
  world.disk.open = (...given) => {
    const file = open(...given)
    const write = file.writeSynced.bind(file)
    return Object.assign(file, {
      writeSynced: (...parts) => world.clock.sleep(system.syncMs).then(() => write(...parts)),
    })
  }
  return Object.assign(system, { storage: await world.open() })
}

async function hive(before) {
  const world = new HiveWorld(seededRng(1), { shards: 4, chunkRangeMs: 2 * hourMs, work: 'writes' })
  calm(world)
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  // While a shard's leader changes, a later ack can overtake the one that reports a refused sample
  await world.clock.advance(90_000)
  const { storage, membership } = world.node('a')
  const member = { membership, bus: membership.bus, holders: storage.holders, metrics: new MetricsRegistry() }
  return { world, storage, writer: world.node('b').storage, hive: member, before }
}

const systems = {
  'one worker': lone,
  'two workers': () => lone({ workers: 2 }),
  'concurrent rules': async () => ({ ...(await lone()), concurrentEvals: true }),
  'too little memory for some batches': () =>
    lone({ memory: { ...memoryBudget(Infinity), queryBytes: 384 << 10, headBytes: 0 } }),
  'a hive': () => hive(),
  'two workers, with a gap in the past': async () => {
    const system = await lone({ workers: 2 })
    const loss = { shard: 1, id: 'x', startMs: 0, endMs: 1.7e12 - hourMs / 2, cause: 'test' }
    return {
      ...system,
      before: (round) => system.storage.workers.losses.set(1, round === 2 || round === 3 ? [loss] : []),
    }
  },
  'remote read that fails for a while': async () => {
    const system = await lone()
    const far = {
      labels: ['__name__', 'far', 'team', 't0'],
      times: Float64Array.of(1.7e12),
      values: Float64Array.of(7),
      histograms: null,
    }
    let isDown = false
    const read = async (selectors) => {
      const series = selectors.map(({ matchers }) => (new Scope(matchers).includes(far.labels) ? [far] : []))
      return isDown && series.flat().length > 0
        ? { series: series.map(() => []), warnings: ['down'] }
        : { series, warnings: [] }
    }
    const queryable = withRemoteRead(shardsQueryable(system.storage), { isOn: true, read })
    return { ...system, queryable, more: ['far', 'sum(far) + sum(load)'], before: (round) => (isDown = round === 3) }
  },
  'a bucket that fails for a while': async () => {
    const scraped = await Scraped.server(newStore(), { retentionMs: 3 * hourMs, maxBlockMs: 2 * hourMs })
    await scraped.scrape(6)
    const { storage, queries } = scraped.node
    const more = ['count_over_time(a[1d])', 'sum_over_time(b[2h] offset 9h)']
    return {
      world: scraped.system.world,
      storage,
      queryable: queries.queryable,
      more,
      before: (round) => (scraped.store.isAway = round < 2),
    }
  },
}

/** Evaluates some rounds, and returns all that can be seen of them. @param syncMs of the disk, while rules run. */
async function outcomeOf(system, seed, isSequential, { syncMs = 0, hasConflicts = true } = {}) {
  const {
    world,
    storage,
    writer = storage,
    queryable = shardsQueryable(storage),
    hive = null,
    concurrentEvals = false,
  } = system
  const { clock } = world
  const rng = seededRng(seed)
  const seen = { log: [] as string[], sent: [], health: [], warnings: [] as string[], late: 0 }
  const log = ({ query, startMs, error, samples, origin }) =>
    seen.log.push(JSON.stringify([query, startMs, error, samples, origin.ruleGroup]))
  const queries = new QueryService({
    workers: storage.workers,
    queryable,
    isolation: isolationSource(storage.appender.hidden, clock, hive),
    clock,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    promql: allFeatures,
    log: { isOn: true, write: log },
    active: { insert: () => 0, remove: () => {} },
    timeoutMs: 60_000,
    concurrencyMax: 1,
    samplesMax: hasConflicts && rng.chance(0.4) ? 110 : 1e6,
    lookbackMs: 300_000,
    evaluationIntervalMs: () => intervalMs,
    costLimits: () => null,
  })
  const batch = vi.fn((...request) => queries.ruleBatch(...request))
  const environment = {
    query: (...request) => queries.ruleQuery(...request),
    ...(!isSequential && { batch, batchCostMax: 1e6, after: hive === null ? clock.after : undefined }),
    appender: storage.appender,
    notify: (expr, alerts) => seen.sent.push([expr, alerts.map((alert) => JSON.stringify(alert)).sort()]),
    nowMs: () => clock.nowMs(),
    monotonicMs: () => clock.monotonicMs(),
    logger: { child: () => ({ warn: ({ name, err }) => seen.warnings.push(`${name}: ${err}`) }) },
    metrics: new RuleMetrics(new MetricsRegistry()),
    flags: { ...defaultRuleFlags, resendDelayMs: 0, concurrentEvals },
    features: allFeatures,
    settings: ruleSettings([], 0),
    places: new EvaluationPlaces(2),
  }
  const rules = (system.rules ?? generatedRules(rng, { more: system.more, hasConflicts })).map(
    ({ record, alert, expr, annotations = {} }) => ({
      kind: record ? 'record' : 'alert',
      name: record ?? alert,
      expr,
      labels: [],
      annotations: labelsFromObject(annotations),
      forMs: 0,
      keepFiringForMs: 0,
    }),
  )
  const options = {
    name: 'g',
    file: 'f',
    queryOffsetMs: null,
    labels: [],
    limit: rng.chance(0.3) ? 50 : 0,
    owner: seed % 2 ? undefined : ['team', 't0'],
  }
  const groups = (isSequential ? rules.map((rule) => [rule]) : [rules]).map(
    (own) => new GroupState({ ...options, rules: own }, intervalMs, false, environment),
  )
  const handles = Uint32Array.from(loadSeries, (labels) => writer.appender.open(labelsFromObject(labels)))
  const startMs = Math.ceil(clock.nowMs())
  const slots = Array.from({ length: 7 }, (_, round) => startMs + (round + 1) * intervalMs)
  const append = (timeMs) => {
    const values = Float64Array.from(handles, () => rng.below(10))
    return world.run(writer.appender.append({ length: handles.length, handles, values, times: null, timeMs }))
  }
  // In a hive, another node writes just before each round, so that a follower that has yet to apply the samples would
  // be noticed
  for (const slotMs of hive === null ? slots : []) await append(slotMs)
  system.syncMs = syncMs
  for (const [round, slotMs] of slots.entries()) {
    if (clock.nowMs() > slotMs) seen.late++
    await clock.advance(Math.max(0, slotMs - clock.nowMs()))
    system.before?.(round)
    if (hive !== null) await append(slotMs)
    for (const group of groups) await world.run(group.evaluate(slotMs))
    seen.health.push(
      groups.flatMap((group) => group.status().rules.map(({ health, lastError }) => `${health} ${lastError}`)),
    )
  }
  await clock.advance(3 * syncMs)
  const request = {
    matchers: [{ name: '__name__', kind: '=~', value: 'r.*|ALERTS.*' }],
    startMs,
    endMs: 2e12,
    samplesMax: Infinity,
  }
  const stored = (
    await world.run(storage.holders.requestAll(operations.samples, request, undefined, new Gaps(request)))
  ).flat()
  world.end?.()
  const samples = stored
    .map(({ labels, times, values }) => `${labels} ${times} ${new BigUint64Array(values.slice().buffer)}`)
    .sort()
  const batched = batch.mock.settledResults.flatMap(({ value }) => value).length
  return [{ ...seen, samples, log: seen.log.sort(), warnings: seen.warnings.sort() }, batched]
}

it.each(Object.keys(systems))('equals sequential evaluation with %s', { timeout: RUNS * 60_000 }, async (name) => {
  let batched = 0
  for (const seed of seeds) {
    const [wanted] = await outcomeOf(await systems[name](), seed, true)
    const [found, count] = await outcomeOf(await systems[name](), seed, false)
    expect(wanted.samples).not.toEqual([])
    expect(found, `seed ${seed}`).toEqual(wanted)
    batched += count
  }
  expect(batched).toBeGreaterThan(10 * RUNS)
})

it('keeps its schedule and its results while each sync takes four seconds', { timeout: RUNS * 60_000 }, async () => {
  for (const seed of seeds) {
    const options = { workers: 1 + (seed % 2), walSegmentBytes: 16 << 20 }
    const [{ samples, sent }] = await outcomeOf(await lone(options), seed, true, { hasConflicts: false })
    const [found] = await outcomeOf(await lone(options), seed, false, { hasConflicts: false, syncMs: 4_000 })
    expect(found, `seed ${seed}`).toMatchObject({ samples, sent, late: 0 })
  }
})

it('a series that passes to an earlier rule of the same name stays visible during slow syncs', async () => {
  const isEarly = 'vector(time()) < 1.7e9 + 21'
  const rules = [
    { record: 'r', expr: `vector(1) unless ${isEarly}` },
    { record: 'r', expr: `vector(2) and ${isEarly}` },
    { alert: 'Gone', expr: 'absent(r)' },
  ]
  const [found] = await outcomeOf(Object.assign(await lone({ walSegmentBytes: 16 << 20 }), { rules }), 1, false, {
    hasConflicts: false,
    syncMs: 4_000,
  })
  expect(found).toMatchObject({ sent: [], warnings: [], late: 0 })
})
