// Each target that any node knows is scraped by a node for which it means the same machine, or has `up` 0.
import { expect, it, onTestFinished, vi } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { clusterMetrics } from '../../src/replication/status/hive-metrics.ts'

vi.setConfig({ testTimeout: 120_000 })
const local = 'localhost:9100'
const apps = Array.from({ length: 20 }, (_, i) => `app${i}:9100`)

/** @param discovered each node's targets, which a test may change. */
async function hiveOf(discovered, flags = []) {
  const job = {
    job_name: 'j',
    scrape_interval: '10s',
    http_sd_configs: [{ url: 'http://sd/', refresh_interval: '5s' }],
  }
  const files = { '/prometheus.yml': JSON.stringify({ scrape_configs: [job] }) }
  const configuration = configurationOf(files, ['--cluster.nats=nats://simulated', ...flags])
  const world = new HiveWorld(seededRng(1), { shards: 1, replicas: 3, chunkRangeMs: 7_200_000, configuration })
  onTestFinished(() => world.end())
  calm(world)

  const response = (type, text) => ({ status: 200, headers: { 'content-type': type }, body: utf8Bytes(text) })
  const labels = {}
  world.network.serve('sd', ({ from }) =>
    response('application/json', JSON.stringify([{ targets: discovered[from], labels: labels[from] }])),
  )
  const requests = []
  for (const target of [local, ...apps])
    world.network.serve(target, ({ from }) => {
      requests.push({ target, from })
      return response('text/plain', `works 1\nmachine{name="${from}"} 1\n`)
    })

  const wait = (seconds) => world.clock.advance(seconds * 1000)
  for (const name of Object.keys(discovered)) {
    world.startNode(name)
    await wait(2)
  }
  await wait(30)

  const query = (text) => world.run(world.node('b').roles.queries.ruleQuery(text, world.clock.nowMs(), new Cancel()))
  return {
    world,
    wait,
    assign: (name, instance) =>
      world.run(world.node('b').membership.assign(world.node(name).membership.number, [instance])),
    /** By node: the labels of its targets. */
    labels,
    valueOf: async (text) => (await query(text)).values[0],
    clientsOf: (target) => [...new Set(requests.filter((one) => one.target === target).map(({ from }) => from))],
    targetsOf: (name) => world.run(world.node(name).roles.control.request(channels.activeTargets, null)),
  }
}

it('a restart leaves the series of a loopback target as they are', async () => {
  const { world, wait, valueOf, clientsOf } = await hiveOf({ a: [local], b: [local] })
  await world.run(world.stopNode('a'))
  await wait(45)
  expect(await valueOf('works')).toBe(1)

  world.startNode('a')
  await wait(40)
  expect([await valueOf('min_over_time(up[5m])'), clientsOf(local)]).toEqual([1, ['a']])
})

it.each([
  { why: 'does not respond', idle: 'down', begin: (world) => world.crash('a'), end: (world) => world.startNode('a') },
  {
    why: 'has a wrong clock',
    idle: 'wrong-clock',
    begin: (world) => (world.machine('a').skewMs = -3_600_000),
    end: (world) => (world.machine('a').skewMs = 0),
  },
  {
    why: 'was drained',
    begin: (world) => world.run(world.node('b').membership.drain(1)),
    end: (world) => world.run(world.node('b').membership.restore(1)),
  },
])('a loopback target is down while its node $why', async ({ why, idle, begin, end }) => {
  const { world, wait, valueOf, clientsOf, targetsOf } = await hiveOf({ a: [local], b: [local], c: [local] })
  await begin(world)
  await wait(80)
  expect(await valueOf('up')).toBe(0)
  expect(await targetsOf('b')).toMatchObject([{ lastError: expect.stringContaining(`machine of a, which ${why}`) }])

  const { samples } = clusterMetrics(world.node('b').membership).find(({ name }) => name.endsWith('idle_node'))
  expect(samples.map(({ labels }) => labels)).toEqual(idle ? [['member', 'a', 'reason', idle]] : [])

  await end(world)
  await wait(50)
  expect([await valueOf('up'), clientsOf(local)]).toEqual([1, ['a']])
})

it('a loopback target ends when its node removes it, although a restarted node still has it', async () => {
  const discovered = { a: [local], b: [local] }
  const { world, wait, valueOf, clientsOf } = await hiveOf(discovered)
  await world.run(world.stopNode('b'))
  discovered.a = []
  world.startNode('b')
  await wait(80)
  expect([await valueOf('up'), await valueOf('min_over_time(up[5m])'), clientsOf(local)]).toEqual([undefined, 1, ['a']])
})

it('a loopback target does not stay down if its node returns without it', async () => {
  const discovered = { a: [local], b: [local] }
  const { world, wait, valueOf } = await hiveOf(discovered)
  world.crash('a')
  await wait(80)
  expect(await valueOf('up')).toBe(0)

  discovered.a = []
  world.startNode('a')
  await wait(50)
  expect(await valueOf('up')).toBeUndefined()
})

it('a loopback target that the second node gets first waits for the first node, visibly', async () => {
  const discovered = { a: [], b: [local] }
  const { world, wait, valueOf, clientsOf, targetsOf } = await hiveOf(discovered)
  await wait(40)
  expect(await valueOf('count_over_time(up[5m])')).toBeUndefined()
  expect(world.node('b').membership.unscrapedTargets).toMatchObject([
    { job: 'j', instance: local, isRecordedDown: false },
  ])
  const advice = /machine of a, which does not have this target.* label __promhive_node__: "b"/
  expect(await targetsOf('b')).toMatchObject([{ health: 'down', lastError: expect.stringMatching(advice) }])

  discovered.a = [local]
  await wait(30)
  expect([await valueOf('min_over_time(up[5m])'), clientsOf(local)]).toEqual([1, ['a']])
})

it('the second node keeps an assigned target over a rename, and over a restart while the first is dead', async () => {
  const { world, wait, assign, labels, valueOf, clientsOf } = await hiveOf({ a: [], b: [local] })
  await assign('b', local)
  await wait(20)
  labels.b = { job: 'renamed' }
  await wait(20)
  world.crash('a')
  await world.run(world.stopNode('b'))
  world.startNode('b')
  await wait(90)
  expect([await valueOf('min_over_time(up{job="renamed"}[1m])'), clientsOf(local)]).toEqual([1, ['b']])
})

it('an assignment before a drain moves a loopback target without a gap', async () => {
  const { world, wait, assign, valueOf } = await hiveOf({ a: [local], b: [local], c: [local] })
  await assign('c', local)
  await world.run(world.node('b').membership.drain(1))
  await wait(80)
  expect(await valueOf('sum_over_time(up[100s:1s])')).toBe(100)
  expect([await valueOf('count(machine)'), await valueOf('machine{name="c"}')]).toEqual([1, 1])
  await expect(assign('a', local)).rejects.toThrow('it is drained')
  await expect(assign('c', 'b:9100')).rejects.toThrow('names its node')
})

it.each([
  { node: 'a', edit: { team: 'new' } },
  { node: 'b', edit: { team: 'new' } },
  { node: 'a', edit: { job: 'renamed' } },
  { node: 'b', edit: { job: 'renamed' } },
])('a loopback target stays up on its machine if $node gets $edit first', async ({ node, edit }) => {
  const { wait, labels, valueOf, clientsOf } = await hiveOf({ a: [local], b: [local] })
  labels[node] = edit
  await wait(80)
  expect([await valueOf('sum(up)'), await valueOf('min(min_over_time(up[5m]))'), clientsOf(local)]).toEqual([
    1,
    1,
    ['a'],
  ])
})

it('the second machine does not scrape another path into the series of the first', async () => {
  const { wait, labels, clientsOf } = await hiveOf({ a: [local], b: [local] })
  labels.b = { __metrics_path__: '/new' }
  await wait(80)
  expect(clientsOf(local)).toEqual(['a'])
})

it('a node counts the targets that only it knows, until it is drained', async () => {
  const { world, wait } = await hiveOf({ a: apps, b: apps.slice(5) })
  const counts = () => world.nodes.map(({ membership }) => membership.soleTargetCount)
  await wait(30)
  expect(counts()).toEqual([5, 0])

  await world.run(world.node('b').membership.drain(1))
  await wait(30)
  expect(counts()).toEqual([undefined, 0])
})

it('another node scrapes the embedded Pushgateway on loopback', async () => {
  const { world, wait, valueOf, clientsOf } = await hiveOf({ a: [local], b: [local] }, [
    '--pushgateway.web.listen-address=:9100',
  ])
  world.crash('a')
  await wait(30)
  expect(await valueOf('last_over_time(up[15s])')).toBe(1)
  expect(clientsOf(local)).toContain('b')
})

it('scrapes the targets that only one node knows, and says why it has them', async () => {
  const { wait, assign, valueOf, targetsOf } = await hiveOf({ a: [], b: [local, ...apps] })
  await assign('b', local)
  await wait(30)
  expect(await valueOf('sum(up)')).toBe(21)
  expect(new Set((await targetsOf('b')).map(({ ownerReason }) => ownerReason))).toEqual(
    new Set([undefined, 'On the machine of b', 'Node b stands in for a, which does not know this target']),
  )
})

it('a node that learns of a removal late does not take the targets over', async () => {
  const discovered = { a: apps, b: apps }
  const { wait, valueOf, targetsOf } = await hiveOf(discovered)
  const { length } = await targetsOf('b')
  discovered.a = []
  await wait(25)
  discovered.b = []
  for (let second = 0; second < 50; second++) {
    expect((await targetsOf('b')).length).toBeLessThanOrEqual(length)
    await wait(1)
  }
  expect(await valueOf('count(up)')).toBeUndefined()
})

it('a slow node does not stand in while a healthy one can', async () => {
  const { world, wait, targetsOf } = await hiveOf({ a: apps, b: apps, c: apps })
  world.machine('c').syncMs = 4_000
  await wait(90)
  for (const target of apps) world.network.setPartitioned('a', target, true)
  await wait(70)
  expect([(await targetsOf('b')).length, (await targetsOf('c')).length]).toEqual([20, 0])
})

it('the label moves a target although only its new node has it, and the target stays there without it', async () => {
  const { world, wait, labels, valueOf } = await hiveOf({ a: [local], b: [local] })
  labels.b = { __promhive_node__: 'b' }
  await wait(40)
  expect(await valueOf('count(last_over_time(machine[15s]))')).toBe(1)
  expect(await valueOf('last_over_time(machine{name="b"}[15s])')).toBe(1)

  labels.b = {}
  await wait(40)
  expect(await valueOf('count(last_over_time(machine[15s]))')).toBe(1)
  expect(await valueOf('last_over_time(machine{name="b"}[15s])')).toBe(1)
  expect(world.nodes.flatMap(({ membership }) => membership.unscrapedTargets)).toEqual([])
})

it('two nodes that each name themselves do not keep rewriting the table', async () => {
  const { world, wait, labels } = await hiveOf({ a: [local], b: [local] })
  for (const node of ['a', 'b']) labels[node] = { __promhive_node__: node }
  await wait(60)
  const { revision } = world.node('a').membership.table
  await wait(40)
  expect(world.node('a').membership.table.revision).toBe(revision)
})

it('a target whose label names no node is down, until that node joins', async () => {
  const discovered = { a: [], b: [] }
  const { world, wait, labels, valueOf, clientsOf, targetsOf } = await hiveOf(discovered)
  for (const node of ['a', 'b', 'c']) {
    discovered[node] = [local]
    labels[node] = { __promhive_node__: 'c' }
  }
  await wait(30)
  expect([await valueOf('up'), clientsOf(local)]).toEqual([0, []])
  expect((await targetsOf('a'))[0].lastError).toMatch(/names c, which is no node of this hive.* a member \(a, b\)/)
  expect(world.node('b').membership.unscrapedTargets).toMatchObject([{ instance: local, isRecordedDown: true }])

  world.startNode('c')
  await wait(40)
  expect([await valueOf('up'), clientsOf(local)]).toEqual([1, ['c']])
})

it.each(['a', 'b'])('an assignment on %s leaves another job at the same address on its machine', async (asked) => {
  const discovered = { a: [], b: [] }
  const { world, wait, labels, valueOf } = await hiveOf(discovered)
  Object.assign(discovered, { a: [local], b: [local] })
  Object.assign(labels, { a: { job: 'shop' }, b: { job: 'wiki' } })
  await wait(20)
  expect(await world.run(world.node(asked).membership.assign(2, [local]))).toMatchObject([
    { outcome: 'assigned', node: 'b' },
    { outcome: 'not-configured', node: 'a' },
  ])

  labels.a = { job: 'shop', team: 'new' }
  await wait(40)
  expect(await valueOf('machine{job="shop", team="new", name="a"}')).toBe(1)
  expect(await valueOf('machine{job="wiki", name="b"}')).toBe(1)
  expect(await valueOf('count(machine)')).toBe(2)
})

it.each([
  { why: 'is down', begin: (world) => world.crash('a'), repair: 'its return' },
  { why: 'is down', begin: (world) => world.crash('a'), repair: 'a dismissal' },
  { why: 'was drained', begin: (world) => world.run(world.node('b').membership.drain(1)), repair: 'another node' },
])('the targets of a node that $why are a blind spot until $repair', async ({ begin, repair }) => {
  const [shared, ...sole] = apps.slice(0, 3)
  const discovered = { a: [shared, ...sole], b: [shared], c: [shared] }
  const { world, wait } = await hiveOf(discovered, ['--query.lookback-delta=60s'])
  const entriesOf = (name) => world.node(name).roles.blindSpots.list(null).data
  const listed = () =>
    ['b', 'c'].map((name) =>
      entriesOf(name)
        .map(({ labels }) => labels.instance)
        .sort(),
    )
  await wait(120)

  await world.run(world.stopNode('a'))
  await wait(30)
  expect(listed()).toEqual([[], []])
  world.startNode('a')
  await wait(20)

  await begin(world)
  await wait(100)
  expect(listed()).toEqual([sole, sole])
  const entries = entriesOf('b')
  await world.run(world.stopNode('b'))
  world.startNode('b')
  await wait(300)
  expect(entriesOf('b')).toEqual(entries)

  if (repair === 'its return') world.startNode('a')
  else if (repair === 'another node') discovered.c = discovered.a
  else for (const { id } of entries) await world.run(world.node('c').roles.blindSpots.dismiss(id, null))
  await wait(60)
  expect(listed()).toEqual([[], []])
  await wait(120)
  expect(listed()).toEqual([[], []])
})
