// When an embedded Alertmanager trusts its alerts, and when its turn comes.
import { expect, it, vi } from 'vitest'
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import { EmbeddedPeer } from '../../../actors/alertmanager/embedded-peer.ts'
import { confirmationMsMax } from '../../../src/alerting/alertmanager/notifying/unconfirmed.ts'
import { lonePeer } from '../../../src/alerting/alertmanager/shared-state.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { memoryHive, numberSet } from '../../support/hive/state-peers.ts'
import { metricValues } from '../../support/observed.ts'

function start({ clock, hives }, index, more = {}) {
  const alerts = Object.assign(numberSet(), {
    renew: vi.fn(),
    endExpired: vi.fn(),
    close: vi.fn(() => clock.sleep(100)),
  })
  const notices = { add: vi.fn(), remove: vi.fn() }
  const ports = { clock, random: simulatedRandom(index), logger: silentLogger, metrics: new MetricsRegistry(), notices }
  const peer = new EmbeddedPeer({ gossip: lonePeer, hive: hives[index] ?? null, lacksAlerts: false, ...ports, ...more })
  peer.start(alerts, [])
  /** How long a notification would wait now; null if longer than the 30 seconds that this lets pass. */
  const waitMs = async () => {
    const startMs = clock.monotonicMs()
    let waitedMs = null
    void peer.settled.then(() => (waitedMs = clock.monotonicMs() - startMs))
    await clock.advance(30_000)
    return waitedMs
  }
  return { peer, alerts, notices, waitMs }
}

function suspend(clock, ms) {
  const nowMs = clock.nowMs.bind(clock)
  clock.nowMs = () => nowMs() + ms
}

it('renews alerts until the rules run, and after a stall instead of ending them', async () => {
  const world = memoryHive(0)
  const { peer, alerts, waitMs } = start(world, 0)
  const calls = () => [alerts.renew, alerts.endExpired].map(({ mock }) => mock.calls.splice(0).length)
  expect([await waitMs(), calls()]).toEqual([1_000, [30, 30]])
  peer.rulesStarted(5_000)
  expect([await waitMs(), calls()]).toEqual([0, [1, 31]])
  suspend(world.clock, 3_001)
  await peer.settled
  expect(calls()).toEqual([1, 0])
  expect([peer.name, peer.status(), peer.standing().hasAllNodes, peer.sharesAlerts]).toEqual([
    '',
    lonePeer.status(),
    true,
    false,
  ])
})

it('without stored alerts, notifies only after the rules have had time to find them', async () => {
  const { peer, waitMs } = start(memoryHive(0), 0, { lacksAlerts: true })
  expect(await waitMs()).toBeNull()
  peer.rulesStarted(5_000)
  expect(await waitMs()).toBe(20_000)
})

it('says why a running node does not send its state, until it does', async () => {
  const world = memoryHive(2)
  world.unreachable.add(2)
  const { notices, waitMs } = start(world, 0)
  // A node without heartbeats is reported by the hive
  await waitMs()
  // One that returns sends heartbeats a little before it responds
  Object.assign(world.hives[0].membership, { sinceHeartbeatMs: () => 0 })
  await world.clock.advance(10_000)
  expect(notices.add).not.toHaveBeenCalled()

  await waitMs()
  const notice = expect.stringContaining('Cannot get the Alertmanager state')
  expect(notices.add.mock.calls).toEqual([
    [notice, [expect.stringMatching(/^n2: \w/)], manualTopics.alertmanagerInHive],
  ])

  start(world, 1)
  world.unreachable.clear()
  await waitMs()
  expect(notices.remove.mock.calls).toEqual([[notice]])
})

it('waits 15 seconds for an unreachable node, after the start and after one stall in a minute', async () => {
  const world = memoryHive(2)
  world.unreachable.add(2)
  const { peer, alerts, waitMs } = start(world, 0)
  peer.rulesStarted(5_000)
  expect([peer.status(), await waitMs(), peer.status(), peer.missing()]).toEqual(['settling', 15_000, 'ready', ['n2']])
  expect(alerts.renew).toHaveBeenCalledTimes(31)
  start(world, 1)
  for (const expected of [15_000, 0, 15_000]) {
    world.unreachable.clear()
    await world.clock.advance(2_000)
    world.unreachable.add(2)
    suspend(world.clock, 5_000)
    expect(await waitMs()).toBe(expected)
  }
})

it.each([
  { stallMs: 5_000, expectedMs: 0 },
  { stallMs: 61_000, expectedMs: 15_000 },
])(
  'waits $expectedMs ms for a node that was unreachable before a stall of $stallMs ms',
  async ({ stallMs, expectedMs }) => {
    const world = memoryHive(2)
    world.unreachable.add(2)
    const { waitMs } = start(world, 0)
    await waitMs()
    suspend(world.clock, stallMs)
    expect(await waitMs()).toBe(expectedMs)
  },
)

it('fetches the state of the others after a stall', async () => {
  const world = memoryHive(2)
  const first = start(world, 0)
  const second = start(world, 1)
  expect(await first.waitMs()).toBe(1_000)
  second.alerts.numbers.add(7)
  suspend(world.clock, 5_000)
  const known = first.peer.settled.then(() => [...first.alerts.numbers])
  await world.clock.advance(1_000)
  expect(await known).toEqual([7])
})

it('does not notify while it is drained, and waits for the others when it is restored', async () => {
  const world = memoryHive(2)
  const [{ waitMs, notices }] = [start(world, 0), start(world, 1)]
  const notice = expect.stringContaining('has left its hive')
  await waitMs()
  expect(notices.add).not.toHaveBeenCalled()
  world.setState(1, 'left')
  expect(await waitMs()).toBeNull()
  expect(notices.add.mock.calls).toEqual([[notice, expect.any(Array), manualTopics.alertmanagerInHive]])
  world.unreachable.add(2)
  world.setState(1, 'member')
  expect(await waitMs()).toBe(15_000)
  expect(notices.remove).toHaveBeenCalledWith(notice)
})

const returned = { lastHold: { startMs: 1 } }
const waiting = { minority: { isWaiting: true } }
const leaving = { leavingNodes: { has: () => true } }

it.each([
  ['connected', {}, {}, 'ready', undefined],
  ['cut off', { isCutOff: true }, {}, 'ready', undefined],
  ['back from a partition', returned, {}, 'hold', 'silences'],
  ['waiting in a minority', {}, waiting, 'hold', 'fewer than half'],
  ['leaving', {}, leaving, 'leave-to-others', 'no longer in service'],
  ['fenced', {}, { fence: {} }, 'leave-to-others', 'no longer in service'],
  ['leaving during a hold', returned, { ...waiting, ...leaving }, 'leave-to-others', 'no longer in service'],
])('the standing of a node that is %s', (_, rejoin, membership, kind, reason) => {
  const world = memoryHive(2)
  const { peer } = start(world, 0)
  world.hives[0].rejoin = rejoin
  Object.assign(world.hives[0].membership, membership)
  const standing = peer.standing()
  expect([standing.kind, standing.reason]).toEqual([kind, reason && expect.stringContaining(reason)])
})

it('names the nodes without an Alertmanager once, until they have one', async () => {
  const world = memoryHive(2)
  const { notices, waitMs } = start(world, 0)
  expect(await waitMs()).toBe(1_000)
  start(world, 1)
  await waitMs()
  expect(notices.add.mock.calls).toEqual([
    [expect.stringContaining('--alertmanager.config.file'), ['n2'], manualTopics.alertmanagerInHive],
  ])
  expect(notices.remove.mock.calls).toEqual([[notices.add.mock.calls[0][0]]])
})

it.each([
  ['share one turn after the third', [], [0, 1, 2, 2.5, 3]],
  ['take whole turns if an outside peer lacks their alerts', [{ name: 'z', address: 'z' }], [0, 1, 2, 3, 4]],
])('peers %s', async (_, outside, turns) => {
  const world = memoryHive(5)
  const peers = world.hives.map(
    (_, i) => start(world, i, { gossip: { ...lonePeer, name: `p${i}`, members: () => outside } }).peer,
  )
  await world.clock.advance(1_000)
  expect(peers.map((peer) => peer.turns())).toEqual(turns)
})

it('closes the links, then the alerts, and stops polling', async () => {
  const world = memoryHive(2)
  const { peer, alerts } = start(world, 0)
  start(world, 1)
  await world.clock.advance(0)
  world.hives[0].request = () => new Promise(() => {})
  const closed = peer.close().then(() => world.clock.nowMs())
  await world.clock.advance(10_000)
  peer.rulesStarted(5_000)
  expect([await closed, alerts.endExpired.mock.calls.length]).toEqual([1_002_100, 1])
})

it.each([
  [60_000, false],
  [60_001, true],
])('stored alerts await confirmation after the start, and after a stall of %i ms: %s', async (stallMs, awaits) => {
  const world = memoryHive(0)
  const { peer } = start(world, 0)
  peer.rulesStarted(5_000)
  expect(peer.standing().resumedMs).toBe(world.clock.nowMs())
  await world.clock.advance(confirmationMsMax)
  expect(peer.standing().resumedMs).toBeUndefined()
  suspend(world.clock, stallMs)
  await peer.settled
  expect(peer.standing().resumedMs).toBe(awaits ? world.clock.nowMs() : undefined)
})

it.each([
  { name: 'present in a hive', nodes: 1, gossip: lonePeer, members: 1 },
  { name: 'absent without a hive', nodes: 0, gossip: lonePeer, members: undefined },
  { name: 'left to gossip', nodes: 1, gossip: { ...lonePeer }, members: undefined },
])('the metrics of a cluster are $name', async ({ nodes, gossip, members }) => {
  const metrics = new MetricsRegistry()
  start(memoryHive(nodes), 0, { gossip, metrics })
  expect((await metricValues(metrics)).alertmanager_cluster_members).toBe(members)
})
