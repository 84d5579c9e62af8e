// --cluster.replace-after: a node that is down for some minutes keeps its replicas, and catches up from the log.
import { afterEach, describe, expect, it } from 'vitest'
import { lostMs } from '../../actors/membership/timers.ts'
import { printStatus } from '../../src/cli/tool/cluster.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { clusterStatus } from '../../src/replication/status/hive-status.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { watchReplicaRemovals } from '../../src/simulation/replica-removals.ts'
import { Workload } from '../../src/simulation/workload.ts'

const minuteMs = 60_000
let world
let workload
let removals
/** Each new replica that the table has listed since the hive settled, as "shard 0 on c". */
let copies: Set<string>

/** Logs are trimmed within seconds, unless a node holds them back. */
async function start(names, options = {}) {
  const rng = seededRng(7)
  world = new HiveWorld(rng.fork(), {
    shards: 4,
    chunkRangeMs: 240_000,
    snapshotEveryMs: 15_000,
    work: 'writes',
    replaceAfterMs: 10 * minuteMs,
    ...options,
  })
  calm(world)
  workload = new Workload(world, rng.fork(), [])
  removals = watchReplicaRemovals(world)
  for (const name of names) await boot(name)
  copies = new Set()
  await advance(60)
  expect(status().settled).toBe(true)
  copies.clear()
}

afterEach(() => {
  const problems = [...workload.violations, ...removals, ...world.log.filter((line) => line.includes('BUG'))]
  world.end()
  expect(problems).toEqual([])
})

async function boot(name) {
  world.startNode(name)
  while (world.node(name) === null) await world.clock.step()
  const { membership } = world.node(name)
  membership.onChange(() => {
    for (const [shard, { learning }] of membership.table.rows.entries())
      for (const node of learning) copies?.add(`shard ${shard} on ${node}`)
  })
}

const advance = (seconds) => world.clock.advance(seconds * 1000)
const status = (name = world.nodes[0].name) => clusterStatus('h', world.node(name).membership, undefined)
const statusOf = (name, seenBy?) => status(seenBy).nodes.find((node) => node.name === name)
const shardsOf = (name) => status().shards.flatMap(({ ready }, shard) => (ready.includes(name) ? [shard] : []))
const drain = (name) => world.run(world.nodes[0].membership.drain(statusOf(name).number))

describe('a node that is down', () => {
  it('gives up its work and leadership, and after nine minutes returns without any copy', async () => {
    await start(['a', 'b', 'c'], { work: 'rules' })
    const shards = shardsOf('c')
    world.crash('c')
    await advance(10)
    expect(statusOf('c').workPercent).toBe(0)
    await advance(60)
    expect(status().shards.map(({ ready }) => ready[0])).not.toContain('c')

    await advance(470)
    expect(status().settled).toBe(false)
    expect(statusOf('c').replaceInSeconds).toBeCloseTo(60, -1)
    await boot('c')
    await advance(30)
    expect([status().settled, shardsOf('c'), [...copies]]).toEqual([true, shards, []])
    expect(statusOf('c').replaceInSeconds).toBeUndefined()
  })

  it('has no share of the work in the status, even while the table cannot be changed', async () => {
    await start(['a', 'b'], { work: 'rules' })
    world.nats.setCutOff('a', true)
    world.crash('b')
    await advance(90)
    expect(world.node('a').membership.table.work).toContain(statusOf('b').number)
    expect(status().nodes.map(({ workPercent }) => workPercent)).toEqual([100, 0])
  })

  it('is replaced after ten minutes, which the status announces', async () => {
    await start(['a', 'b', 'c'])
    world.crash('c')
    await advance(130)
    const lines = printStatus({ ...status(), recordsKept: 0, natsFull: null, warnings: [] })
    expect(lines.join('\n')).toContain('the replicas of c are replaced in 8 min unless it returns')

    await advance(465)
    expect([...copies]).toEqual([])
    await advance(35)
    expect([status().settled, shardsOf('c')]).toEqual([true, []])
  })

  it('catches up from the log also if no node could replace it, and no replacement is announced', async () => {
    await start(['a', 'b'])
    world.crash('b')
    await advance(300)
    expect(statusOf('b').replaceInSeconds).toBeUndefined()
    await boot('b')
    await advance(30)
    expect([status().settled, [...copies]]).toEqual([true, []])
  })

  it('holds back the log no longer than the wait', async () => {
    await start(['a', 'b'], { shards: 1, replaceAfterMs: 3 * minuteMs })
    const end = world.nats.stream(0).last
    world.crash('b')
    await advance(170)
    expect(world.nats.stream(0).first).toBeLessThanOrEqual(end + 1)
    await advance(30)
    expect(world.nats.stream(0).first).toBeGreaterThan(end + 1)
  })

  it('does not fill a log, and is copied if it returns after that log was trimmed', async () => {
    await start(['a', 'b'], { shards: 1 })
    const stream = world.nats.stream(0)
    world.crash('b')
    await advance(65)
    const bytesMax = 3 * stream.bytes
    world.nats.limit(0, bytesMax)

    for (let second = 0; second < 400; second++) {
      await advance(1)
      expect(stream.bytes).toBeLessThan(0.7 * bytesMax)
    }
    await boot('b')
    await advance(60)
    expect([status().settled, [...copies]]).toEqual([true, ['shard 0 on 2']])
  })
})

describe('a drain does not wait', () => {
  it('for the node that is down', async () => {
    await start(['a', 'b', 'c'])
    world.crash('c')
    await advance(70)
    await drain('c')
    await advance(30)
    expect([status().settled, shardsOf('c')]).toEqual([true, []])
  })

  it('for another node that is down', async () => {
    await start(['a', 'b', 'c', 'd'], { shards: 1, replicas: 2 })
    const [drained, down] = status().shards[0].ready
    world.crash(down)
    await advance(70)
    await drain(drained)
    await advance(30)
    expect(statusOf(drained).state).toBe('left')
  })
})

describe('a second failure', () => {
  it('ends the wait of a shard that then lacks two replicas', async () => {
    await start(['a', 'b', 'c', 'd', 'e'], { shards: 1, replicas: 3 })
    const [survivor, first, second] = status().shards[0].ready
    world.crash(first)
    await advance(120)
    world.crash(second)
    await advance(90)
    const { ready } = status().shards[0]
    expect([ready.length, ready.filter((name) => [survivor, first, second].includes(name))]).toEqual([3, [survivor]])
  })

  it('gets a partial replica within seconds, and the first node still catches up from the log', async () => {
    await start(['a', 'b', 'c'], { shards: 1 })
    const [first, second] = status().shards[0].ready
    world.crash(first)
    await advance(120)
    world.crash(second)
    await advance(10)
    expect(world.nodes[0].membership.table.rows[0].partial).toHaveLength(1)

    await boot(first)
    await advance(30)
    expect([...copies]).toEqual([])
    expect(world.node(first).storage.workers.losses.uncovered).toEqual([])
  })
})

describe('the wait', () => {
  it('continues when the planner restarts, and pauses while NATS is down', async () => {
    await start(['a', 'b', 'c'], { replaceAfterMs: 4 * minuteMs })
    world.crash('c')
    await advance(100)
    await world.run(world.stopNode('a'))
    await boot('a')
    await advance(20)
    const remaining = statusOf('c', 'a').replaceInSeconds
    expect(remaining).toBeLessThan(130)

    world.nats.setDown(true)
    await advance(60)
    world.nats.setDown(false)
    await advance(remaining - 20)
    expect([...copies]).toEqual([])
    await advance(60)
    expect(shardsOf('c')).toEqual([])
  })

  it('is that of the planner, on all nodes', async () => {
    await start(['a', 'b', 'c', 'd'], { replaceAfterMs: (name) => (name === 'a' ? 3 * minuteMs : lostMs) })
    world.crash('d')
    await advance(120)
    expect(statusOf('d', 'b').replaceInSeconds).toBeCloseTo(60, -1)
    expect([...copies]).toEqual([])

    world.crash('a')
    await advance(10)
    expect(copies.size).toBeGreaterThan(0)
  })
})
