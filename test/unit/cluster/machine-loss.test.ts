import { expect, it } from 'vitest'
import { ServerHealth } from '../../../cluster/nats/server-health.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { machineLoss } from '../../../src/replication/status/machine-loss.ts'

/** Watches a stream that n0 leads and that grows by 100 records between polls. `follower` describes n2. */
async function watched({
  follower = {},
  replicas = 3,
  addresses = ['a:4222', 'b:4222', 'c:4222'],
  responses = Infinity,
  seconds = 25,
}) {
  const clock = simulatedClock(1.7e12)
  const healthy = { current: true, active: 1e8 }
  const followers = Array.from({ length: replicas - 1 }, (_, i) => ({
    name: `n${i + 1}`,
    ...healthy,
    ...(i === 1 && follower),
  }))
  const cluster = { leader: 'n0', replicas: followers }
  let polls = 0
  const info = async () =>
    polls++ < responses ? { config: { num_replicas: replicas }, state: { last_seq: 100 * polls }, cluster } : null
  const health = new ServerHealth({
    streams: () => ['log'],
    info,
    addresses: () => addresses,
    clock,
    logger: silentLogger,
  })
  await clock.advance(seconds * 1000)
  return health
}

it.each([
  { name: 'three healthy servers', state: 'current', redundancy: 'redundant' },
  { name: 'a single server', replicas: 1, redundancy: 'too-few-replicas' },
  { name: 'an offline server', follower: { offline: true }, state: 'missing', redundancy: 'server-lost' },
  { name: 'one of five offline', replicas: 5, follower: { offline: true }, state: 'missing', redundancy: 'redundant' },
  { name: 'a short silence', follower: { active: 14e9 }, state: 'current', redundancy: 'redundant' },
  { name: 'a long silence', follower: { active: 16e9 }, state: 'missing', redundancy: 'server-lost' },
  {
    name: 'a new leader',
    follower: { current: false, active: 0 },
    seconds: 5,
    state: 'current',
    redundancy: 'redundant',
  },
  {
    name: 'a server that was never heard',
    follower: { current: false, active: 0 },
    state: 'missing',
    redundancy: 'server-lost',
  },
  { name: 'a busy follower', follower: { current: false, lag: 100 }, state: 'current', redundancy: 'redundant' },
  { name: 'a lagging follower', follower: { current: false, lag: 101 }, state: 'behind', redundancy: 'server-lost' },
  {
    name: 'a quorum that was lost later',
    follower: { offline: true },
    responses: 1,
    state: 'missing',
    redundancy: 'unknown',
  },
  {
    name: 'two servers on one host',
    addresses: ['a:4222', 'a:4223', 'b:4222'],
    state: 'current',
    redundancy: 'shared-machine',
  },
])('NATS with $name', async (row) => {
  const { servers, redundancy } = await watched(row)
  expect([servers.find(({ name }) => name === 'n2')?.state, redundancy]).toEqual([row.state, row.redundancy])
})

it.each([
  { name: 'a single server', replicas: 1, lagging: [] },
  { name: 'a busy follower', follower: { current: false, lag: 3 }, lagging: [] },
  { name: 'a short silence', follower: { active: 4e9 }, lagging: ['n2'] },
  { name: 'a follower that catches up', follower: { current: false, lag: 100 }, lagging: ['n2'] },
  { name: 'a follower that was never heard', follower: { current: false, active: 0 }, lagging: ['n2'] },
  { name: 'a lost quorum', responses: 1, lagging: null },
])('before a stop, NATS with $name', async (row) => {
  expect(await (await watched(row)).laggingNow()).toEqual(row.lagging)
})

it.each([
  { name: 'two machines and a NATS cluster', survives: 'yes', text: 'machine: yes' },
  { name: 'one NATS server', nats: 'too-few-replicas', survives: 'degraded', text: 'fewer than three servers' },
  { name: 'a lost NATS server', nats: 'server-lost', survives: 'degraded', text: 'no server to spare' },
  { name: 'no report of NATS', nats: 'unknown', survives: 'unknown', text: 'has not reported' },
  { name: 'no contact', cutOff: true, survives: 'unknown', text: 'no contact' },
  { name: 'a dead node', b: { alive: false }, survives: 'no', text: 'Only a is running' },
  { name: 'one machine', b: { address: 'http://a:9091' }, survives: 'no', text: 'on one machine' },
  { name: 'one replica', ready: ['b'], survives: 'no', text: 'Without b, 1 of 1 shards' },
  {
    name: 'a node that cannot scrape',
    b: { scrapes: 'handed-over' },
    survives: 'no',
    text: 'Without a, no node would reach',
  },
  { name: 'pods in one zone', isInPods: true, survives: 'unknown', text: 'Pods of one zone' },
])(
  'the loss of a machine in a hive with $name',
  ({ b, ready = ['a', 'b'], nats = 'redundant', cutOff, isInPods, survives, text }) => {
    const node = (name) => ({ name, address: `http://${name}:9090`, zone: '', state: 'member', alive: true })
    const hive = { nodes: [node('a'), { ...node('b'), ...b }], shards: [{ ready }], cutOff }
    expect(machineLoss(hive, nats, isInPods)).toEqual({ survives, text: expect.stringContaining(text) })
  },
)
