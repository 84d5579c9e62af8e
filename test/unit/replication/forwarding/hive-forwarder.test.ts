// Behind a load balancer, one node decodes all requests of a sender, and no request fails because of that.
import { expect, it } from 'vitest'
import { embeddedBus } from '../../../../cluster/embedded/bus.ts'
import { receivedIdleMs } from '../../../../protocols/remote/series-cache.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { Scope } from '../../../../src/core/model/scope.ts'
import { afterPromises } from '../../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import {
  claimingSeriesMin,
  failingMsMax,
  HiveForwarder,
} from '../../../../src/replication/forwarding/hive-forwarder.ts'

const stored = { status: 204, message: '', retryAfterSeconds: 0, written: null }

/** A request's body is the list of its common labels, and the nodes note which senders they have decoded. */
async function hive(count = 3, { cachedSeries = claimingSeriesMin } = {}) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const bus = embeddedBus(clock)
  const table = { nodes: [], rows: [{ ready: [1], learning: [] }] }
  const nodes = new Map()
  const none = { has: () => false }

  const start = async (number, settings = 'usual') => {
    if (!nodes.has(number)) table.nodes.push({ number, state: 'member' })
    const node = { state: 'up', isAlive: true, overloadMs: -Infinity, decoded: [], scopes: [] }
    const membership = {
      number,
      table,
      isAlive: (other) => nodes.get(other)?.isAlive ?? true,
      isPartitioned: false,
      fullNodes: { has: (other) => nodes.get(other)?.state === 'full' },
      backloggedNodes: none,
      slowPartOf: (other) => (nodes.get(other)?.state === 'slow' ? 'network' : undefined),
      clocks: { isWrong: () => false },
    }
    const request = async (to, forwarded) => {
      const { state, forwarder } = nodes.get(to)
      if (state === 'frozen') await clock.sleep(4_000)
      if (state === 'frozen' || state === 'ended') throw new Error('no response')
      return state === 'refusing' ? { ...stored, status: 503 } : forwarder.respond(forwarded)
    }
    node.receive = async ({ body, scope }) => (node.decoded.push(body.join()), node.scopes.push(scope?.text), stored)
    const lastOverloadMs = () => node.overloadMs
    node.forwarder = new HiveForwarder({ bus, membership, clock, request, lastOverloadMs, logger: silentLogger })
    nodes.set(number, node)
    const commonLabels = ({ body }) => [...body]
    node.forwarder.start({ settings, cachedSeries: () => cachedSeries, commonLabels, receive: node.receive })
    await clock.advance(5_000)
  }
  for (let number = 1; number <= count; number++) await start(number)

  /** Returns the number of the node that has decoded the request, or the status if none has. */
  const write = async (to, labels, { client = 'balancer', scope = null } = {}) => {
    const request = { message: 'prometheus.WriteRequest', body: Uint8Array.from(labels), scope }
    const before = new Map([...nodes].map(([number, { decoded }]) => [number, decoded.length]))
    const { forwarder, receive } = nodes.get(to)
    let outcome
    void forwarder.forward(request, client).then(async (result) => (outcome = result ?? (await receive(request))))
    for (await clock.advance(1); outcome === undefined;) await clock.advance(100)
    return [...nodes].find(([number, { decoded }]) => decoded.length > before.get(number))?.[0] ?? outcome.status
  }
  const writeToEach = async (labels, options) => {
    const decoders = []
    for (const number of nodes.keys()) decoders.push(await write(number, labels, options))
    return decoders
  }
  return { clock, table, nodes, start, write, writeToEach }
}

it('the first node that gets a sender keeps it', async () => {
  const { write, writeToEach } = await hive()
  expect([await write(2, [1, 2]), await write(3, [1, 3])]).toEqual([2, 3])
  expect([await writeToEach([1, 2]), await writeToEach([1, 3])]).toEqual([[2, 2, 2], [3, 3, 3]]) // prettier-ignore
})

it('small nodes decode what reaches them', async () => {
  const { writeToEach } = await hive(3, { cachedSeries: claimingSeriesMin - 1 })
  expect(await writeToEach([1])).toEqual([1, 2, 3])
})

it('a request of one target belongs to the sender with the fewest labels', async () => {
  const { write, writeToEach } = await hive()
  expect([await write(1, [1, 50, 51]), await write(2, [1])]).toEqual([1, 2])
  expect([await writeToEach([1, 50, 51]), await writeToEach([60, 1])]).toEqual([[2, 2, 2], [2, 2, 2]]) // prettier-ignore
})

it('a sender without common labels takes no other sender with it', async () => {
  const { write } = await hive()
  expect([await write(1, []), await write(2, [1]), await write(3, [])]).toEqual([1, 2, 1])
})

it('senders with equal labels stay apart if their addresses or tenants differ, and keep their scope', async () => {
  const { write, nodes } = await hive()
  const scope = new Scope([{ name: 'team', kind: '=', value: 'a' }])
  expect([await write(1, [1]), await write(2, [1], { client: 'other' }), await write(3, [1], { scope })]).toEqual([
    1, 2, 3,
  ])
  expect(await write(1, [1], { scope })).toBe(3)
  expect(nodes.get(3).scopes).toEqual([scope.text, scope.text])
})

it('nodes that claim a sender at the same time agree on one', async () => {
  const { write, writeToEach } = await hive()
  await Promise.all([write(3, [1]), write(2, [1])])
  expect(await writeToEach([1])).toEqual([2, 2, 2])
})

it('a node with other settings or an older release gets no requests', async () => {
  const { start, table, write } = await hive(2)
  await start(3, 'other')
  table.nodes.push({ number: 4, state: 'member' })
  expect([await write(3, [1]), await write(1, [1]), await write(3, [1])]).toEqual([3, 1, 3])
})

it.each([
  ['has ended', (node) => (node.state = 'ended')],
  ['has no heartbeats', (node) => Object.assign(node, { state: 'frozen', isAlive: false })],
  ['is stopping', (node) => node.forwarder.stop()],
  ['has a full disk', (node) => (node.state = 'full')],
  ['is slow', (node) => (node.state = 'slow')],
  ['is being drained', (_, table) => (table.nodes[0].state = 'draining')],
])('if the owner %s, one other node takes over without a failed request', async (_, event) => {
  const { write, nodes, table } = await hive()
  await write(1, [1])
  event(nodes.get(1), table)
  expect([await write(3, [1]), await write(2, [1])]).toEqual([3, 3])
})

it.each(['frozen', 'refusing'])('a live owner that is %s keeps its senders for a while', async (state) => {
  const { clock, write, nodes } = await hive()
  await write(1, [1])
  nodes.get(1).state = state
  const startMs = clock.monotonicMs()
  while ((await write(2, [1])) === 503) await clock.advance(500)
  expect(clock.monotonicMs() - startMs).toBeGreaterThanOrEqual(failingMsMax)
  expect(clock.monotonicMs() - startMs).toBeLessThan(failingMsMax + 5_000)
  expect(await write(3, [1])).toBe(2)
})

it('no sender moves while the whole hive is overloaded', async () => {
  const { clock, write, nodes } = await hive()
  await write(1, [1])
  nodes.get(1).state = 'refusing'
  for (let i = 0; i < 60; i++) {
    nodes.get(2).overloadMs = clock.monotonicMs()
    expect(await write(2, [1])).toBe(503)
    await clock.advance(2_000)
  }
  nodes.get(1).state = 'up'
  expect(await write(2, [1])).toBe(1)
})

it('a node that has just started knows the owners', async () => {
  const { start, write } = await hive()
  await write(2, [1])
  await start(4)
  expect(await write(4, [1])).toBe(2)
})

it('forgets a sender that has stopped', async () => {
  const { clock, write } = await hive()
  await write(1, [1])
  await clock.advance(2 * receivedIdleMs + 10_000)
  expect(await write(2, [1])).toBe(2)
})

it('a new node slowly gets its share of the spread senders, and none of those that use one node', async () => {
  const { clock, start, write } = await hive(2)
  const rng = seededRng(1)
  const senders = Array.from({ length: 24 }, (_, i) => i)
  const isPinned = (sender) => sender < 4
  const owners = []
  let moves = 0
  const round = async (nodeCount) => {
    for (const sender of senders) {
      const owner = await write(isPinned(sender) ? 1 : 1 + rng.below(nodeCount), [sender])
      if (owner !== (owners[sender] ??= owner)) moves++
      owners[sender] = owner
    }
    await clock.advance(15_000)
  }
  for (let i = 0; i < 60; i++) await round(2)
  await start(3)

  moves = 0
  for (let i = 0; i < 4; i++) await round(3)
  expect(moves).toBeLessThanOrEqual(5)
  for (let i = 0; i < 60; i++) await round(3)
  const counts = [1, 2, 3].map((node) => owners.filter((owner) => owner === node).length)
  expect(Math.max(...counts)).toBeLessThanOrEqual(9)
  expect(moves).toBe(counts[2])
  expect(owners.slice(0, 4)).toEqual([1, 1, 1, 1])
})
