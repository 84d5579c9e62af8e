// A part that is slow but alive must not slow down the clients of the other nodes, and the protection against that must
// do no harm.
import { expect, it, onTestFinished, vi } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { clusterBackend } from '../../src/server/hive/cluster-backend.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { honest } from '../../src/simulation/mistakes.ts'
import { clusterMetrics } from '../../src/replication/status/hive-metrics.ts'

vi.setConfig({ testTimeout: 120_000 })
const series = 12

/** A hive in which a client of node b writes to all shards every two seconds, and reads what it has written. */
async function hiveOf(names = ['a', 'b', 'c'], mistake = honest, shards = 4) {
  const world = new HiveWorld(seededRng(1), { shards, chunkRangeMs: 7_200_000, work: 'writes', mistake })
  onTestFinished(() => world.end())
  calm(world)
  const { clock } = world
  for (const name of names) {
    world.startNode(name)
    await clock.advance(2_000)
  }
  await clock.advance(45_000)
  const { storage, roles, membership } = world.node('b')
  const appender = storage.appender.receiving()
  const handles = Uint32Array.from({ length: series }, (_, i) => appender.open(['__name__', 'written', 'i', `${i}`]))
  const request = async () => {
    const timeMs = Math.floor(clock.nowMs())
    await appender.append({
      length: series,
      handles,
      values: new Float64Array(series).fill(timeMs),
      times: null,
      timeMs,
    })
    const writtenMs = clock.nowMs()
    const { values } = await roles.queries.ruleQuery('min(written)', timeMs, new Cancel(), { httpRequest: {} })
    expect(values[0]).toBe(timeMs)
    return { writeMs: writtenMs - timeMs, queryMs: clock.nowMs() - writtenMs }
  }
  /** Returns the median latencies. */
  const serve = async (seconds) => {
    const all = []
    for (const endMs = clock.nowMs() + seconds * 1000; clock.nowMs() < endMs;)
      all.push((await world.run(Promise.all([request(), clock.sleep(2_000)])))[0])
    const median = (key) => all.map((one) => one[key]).sort((a, b) => a - b)[all.length >> 1]
    return { writeMs: median('writeMs'), queryMs: median('queryMs') }
  }
  const status = () => clusterBackend('h', membership, async () => []).status()
  const idle = () => status().nodes.flatMap(({ name, workPercent }) => (workPercent === 0 ? name : []))
  return { world, membership, serve, status, idle }
}

function expectQuick(after, before) {
  for (const key of ['writeMs', 'queryMs']) expect(after[key], key).toBeLessThan(3 * before[key])
}

it.each([
  ['c', 'network', { distanceMs: 400 }],
  ['a', 'network', { distanceMs: 400 }],
  ['c', 'disk', { syncMs: 4_000 }],
])('node %s with a slow %s loses its work and its leadership, but no replica', async (name, part, delays) => {
  const { world, membership, serve, status, idle } = await hiveOf()
  const replicas = () => status().shards.map(({ ready }) => ready.toSorted())
  const before = await serve(10)
  const replicasBefore = replicas()
  Object.assign(world.machine(name), delays)
  await serve(26)
  expectQuick(await serve(10), before)
  await serve(60)
  expect(idle()).toEqual([name])
  expect(status().shards.map(({ ready }) => ready[0])).not.toContain(name)
  expect(replicas()).toEqual(replicasBefore)
  expect(status()).toMatchObject({ settled: true, warnings: [expect.stringMatching(`${part}.* of ${name} is slow`)] })
  expect(clusterMetrics(membership).at(-1).samples).toMatchObject([
    { labels: ['member', name, 'part', part], value: 1 },
  ])
})

it.each([
  ['all nodes are far apart', 'abc', 'abc', { distanceMs: 200 }, 40],
  ['all disks are slow', 'abc', 'abc', { syncMs: 4_000 }, 40],
  ['most disks are slow', 'abc', 'ac', { syncMs: 4_000 }, 40],
  ['one of two nodes is slow', 'ab', 'a', { distanceMs: 400, syncMs: 4_000 }, 40],
  ['a node is in another region', 'abc', 'c', { distanceMs: 60 }, 40],
  ['a node is slow for a moment', 'abc', 'c', { distanceMs: 400 }, 4],
])('nothing moves if %s', async (_, names, slow, delays, seconds) => {
  const { world, serve, status } = await hiveOf(Array.from(names))
  // A node's first write changes its entry in the table
  await serve(2)
  const { revision } = status()
  for (const name of slow) Object.assign(world.machine(name), delays)
  await serve(seconds)
  for (const name of slow) Object.assign(world.machine(name), { distanceMs: 0, syncMs: 0 })
  await serve(20)
  expect(status()).toMatchObject({ revision, warnings: [] })
})

it('a slow node that cannot read the table from NATS still hands over', async () => {
  let stuck = ''
  const connection = ({ table, ...rest }, name) => {
    const read = () => (name === stuck ? new Promise(() => {}) : table.read())
    return {
      ...rest,
      table: { ...table, read, watch: (handler) => table.watch((value) => name === stuck || handler(value)) },
    }
  }
  const { world, membership, serve, idle } = await hiveOf(undefined, { ...honest, connection })
  const before = await serve(10)
  stuck = 'c'
  world.machine('c').distanceMs = 400
  await serve(26)
  expectQuick(await serve(10), before)
  expect([idle(), world.node('c').membership.table.revision]).toEqual([['c'], membership.table.revision])
})

it('a majority keeps working when a second node becomes slow, or dies', async () => {
  const { world, serve, idle } = await hiveOf()
  world.machine('a').distanceMs = 400
  await serve(20)
  world.machine('c').syncMs = 4_000
  await serve(30)
  expect(idle()).toEqual(['a'])
  world.crash('c')
  await serve(20)
  expect(idle()).toEqual(['c'])
})

it('a node that is slow on and off returns once, and later after a relapse', async () => {
  const { world, status, idle } = await hiveOf()
  const slowThenQuick = async (quickMs) => {
    world.machine('c').distanceMs = 400
    await world.clock.advance(20_000)
    world.machine('c').distanceMs = 0
    await world.clock.advance(quickMs)
  }
  await slowThenQuick(60_000)
  const { revision } = status()
  await slowThenQuick(100_000)
  expect([idle(), status().revision]).toEqual([['c'], revision])
  await world.clock.advance(40_000)
  expect([idle(), status().warnings]).toEqual([[], []])
  expect(status().shards.map(({ ready }) => ready[0])).toContain('c')
  await slowThenQuick(200_000)
  expect(idle()).toEqual(['c'])
  await world.clock.advance(60_000)
  expect(idle()).toEqual([])
})

const stepDowns = (world) => [0, 1, 2, 3].map((shard) => world.nats.stream(shard).stepDowns)

it.each([300, 4_000])(
  'a NATS server whose syncs take %i ms loses its streams, and no second one does',
  async (syncMs) => {
    const { world, serve, idle } = await hiveOf()
    const before = await serve(10)
    world.nats.servers.syncMs[0] = syncMs
    await serve(26)
    expectQuick(await serve(10), before)
    expect([stepDowns(world), idle()]).toEqual([[1, 0, 0, 1], []])
    for (const { member } of world.nodes) {
      expect([member.recordsSpooled, member.warnings()]).toEqual([0, [expect.stringContaining('server s0 was slow')]])
      expect(member.metrics().at(-1).samples).toMatchObject([{ labels: ['server', 's0'] }])
    }
    world.nats.servers.syncMs[2] = syncMs
    await serve(30)
    expect(stepDowns(world)).toEqual([1, 0, 0, 1])
  },
)

it.each([
  ['all NATS servers are slow', ({ nats }) => nats.servers.syncMs.fill(400), 0],
  ['most NATS servers are slow', ({ nats }) => nats.servers.syncMs.fill(400, 1), 0],
  ['the writer is far away', (world) => (world.machine('b').distanceMs = 400), 0],
  ['a stream elects a leader', ({ nats }) => nats.loseLeader(1, 7_000), 0],
  [
    'the account may not move them',
    ({ nats }) => Object.assign(nats.servers, { allowsStepDown: false }).syncMs.fill(4_000, 2),
    1,
  ],
])('streams stay, and writes work, if %s', async (_, event, warnings) => {
  const { world, serve } = await hiveOf()
  await serve(10)
  event(world)
  await serve(40)
  expect(stepDowns(world)).toEqual([0, 0, 0, 0])
  expect(world.node('b').member.warnings()).toHaveLength(warnings)
  expect(world.log.filter((line) => line.includes('Cannot move the streams'))).toHaveLength(warnings)
})

it.each([
  { name: 'a slow leader hands over', syncMs: [1_200, 0, 0], moves: 1, named: ['s0'] },
  { name: 'a leader whose appends time out hands over', syncMs: [4_000, 0, 0], moves: 1, named: ['s0'] },
  { name: 'a leader below the limit stays', syncMs: [800, 0, 0], moves: 0, named: [] },
  { name: 'leadership does not circle among slow servers', syncMs: [4_000, 4_000, 4_000], moves: 1, named: [] },
  { name: 'a long election blames nobody', electionMs: 30_000, moves: 0, named: [] },
])('with one shard, $name', async ({ syncMs = [], electionMs = 0, moves, named }) => {
  const { world, serve } = await hiveOf(undefined, honest, 1)
  await serve(10)
  Object.assign(world.nats.servers.syncMs, syncMs)
  world.nats.loseLeader(0, electionMs)
  await serve(24)
  expect(world.nats.stream(0).stepDowns).toBe(moves)

  await serve(80)
  expect(world.nats.stream(0).stepDowns).toBe(moves)
  for (const { member } of world.nodes)
    expect(member.warnings()).toEqual(named.map((name) => expect.stringContaining(`${name} was slow`)))
})

it.each([1, 4])(
  'with %i shards, a server that becomes slow after another has recovered hands over too',
  async (shards) => {
    const { world, serve } = await hiveOf(undefined, honest, shards)
    const before = await serve(10)
    for (const server of [0, 1]) {
      world.nats.servers.syncMs.fill(0)[server] = 4_000
      await serve(60)
      expectQuick(await serve(10), before)
    }
  },
)
