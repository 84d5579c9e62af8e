import { expect, it } from 'vitest'
import { encodePushPull } from '../../../protocols/memberlist/streams.ts'
import { notification, draft, hourMs } from '../../support/alertmanager/shared-state.ts'
import { GossipWorld, type SimulatedPeer } from '../../support/alertmanager/gossip-world.ts'

const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const
const all = hosts.join(' ')
const { receiver } = notification('')

async function three(
  options: Parameters<GossipWorld['start']>[2] = {},
): Promise<{ world: GossipWorld; peers: [SimulatedPeer, SimulatedPeer, SimulatedPeer] }> {
  const world = new GossipWorld()
  const peers = await Promise.all(hosts.map((host) => world.start(host, hosts, options)))
  await world.clock.advance(2000)
  return { world, peers: peers as [SimulatedPeer, SimulatedPeer, SimulatedPeer] }
}
const metric = async ({ metrics }: SimulatedPeer, name: string): Promise<number | undefined> =>
  (await metrics.gather()).find((family) => family.name === name)?.samples[0]?.value

it('peers find each other, settle, and agree on their places', async () => {
  const { world, peers } = await three()
  expect(world.seen(...peers)).toEqual([all, all, all])
  expect(peers.map(({ peer }) => peer.status())).toEqual(['settling', 'settling', 'settling'])
  await world.clock.advance(10_000)
  expect(peers.map(({ peer }) => peer.status())).toEqual(['ready', 'ready', 'ready'])
  expect(peers.map(({ peer }) => peer.position()).sort((a, b) => a - b)).toEqual([0, 1, 2])
  const names = peers[0].peer.members().map(({ name }) => name)
  for (const { peer } of peers) expect(names[peer.position()]).toBe(peer.name)
  expect(await metric(peers[0], 'alertmanager_cluster_members')).toBe(3)
})

it('changes are everywhere at once, also those too large for a packet', async () => {
  const { world, peers } = await three()
  const [a, b, c] = peers
  const small = await a.silences.set(draft(world.clock))
  const large = await b.silences.set(draft(world.clock, { comment: 'x'.repeat(5000) }))
  for (let i = 0; i < 200; i++) void c.log.record(notification(`group ${i}`, [1n, 2n, 3n]), hourMs)
  await world.clock.advance(1000)
  for (const { silences, log } of peers) {
    expect([silences.get(small)?.id, silences.get(large)?.id]).toEqual([small, large])
    expect(log.lookUp('group 199', receiver)?.firing).toEqual(BigUint64Array.of(1n, 2n, 3n))
  }
  // what was heard is not told for ever
  await world.clock.advance(5000)
  expect(await Promise.all(peers.map((peer) => metric(peer, 'alertmanager_cluster_messages_queued')))).toEqual([
    0, 0, 0,
  ])
})

it('one that is partitioned is noticed, and has all it missed when it is back', async () => {
  const { world, peers } = await three()
  const [a, b, c] = peers
  const cut = (is: boolean): void => {
    for (const other of [b.host, c.host]) {
      world.wire.setPartitioned(a.host, other, is)
      world.wire.setPartitioned(other, a.host, is)
    }
  }
  cut(true)
  const missed = await b.silences.set(draft(world.clock))
  await world.clock.advance(30_000)
  expect(world.seen(a, b, c)).toEqual([hosts[0], `${hosts[1]} ${hosts[2]}`, `${hosts[1]} ${hosts[2]}`])
  expect([a.peer.position(), a.silences.get(missed)]).toEqual([0, null])
  expect(b.peer.missing()).toEqual([`${hosts[0]}:9094`])
  cut(false)
  await world.clock.advance(15_000)
  expect(world.seen(a, b, c)).toEqual([all, all, all])
  expect(a.silences.get(missed)?.id).toBe(missed)
  expect(b.peer.missing()).toEqual([])
})

it('packets that are lost do no harm', async () => {
  const { world, peers } = await three()
  world.wire.faults.lost = 0.3
  world.wire.faults.twice = 0.2
  for (let i = 0; i < 20; i++) {
    await peers[i % 3]!.log.record(notification(`group ${i}`), hourMs)
    await world.clock.advance(5000)
  }
  expect(world.seen(...peers)).toEqual([all, all, all])
  await world.clock.advance(130_000)
  for (const { log } of peers)
    for (let i = 0; i < 20; i++) expect(log.lookUp(`group ${i}`, receiver), `group ${i}`).not.toBe(null)
})

it('one that leaves is gone at once; one that crashes soon', async () => {
  const { world, peers } = await three()
  const [a, b, c] = peers
  const left = a.peer.close()
  await world.clock.advance(1000)
  await left
  expect(world.seen(b, c)).toEqual([`${hosts[1]} ${hosts[2]}`, `${hosts[1]} ${hosts[2]}`])
  world.wire.crash(b.host)
  await world.clock.advance(10_000)
  expect(world.seen(c)).toEqual([hosts[2]])
  // a new start has a new name and needs only one that is there
  const again = await world.start(a.host, [c.host])
  await again.log.record(notification('back'), hourMs)
  await world.clock.advance(1000)
  expect(world.seen(c, again)).toEqual([`${hosts[0]} ${hosts[2]}`, `${hosts[0]} ${hosts[2]}`])
  expect(c.log.lookUp('back', receiver)).not.toBe(null)
})

it('a name keeps its place over a restart, also on another machine', async () => {
  const { world, peers } = await three()
  const named = await world.start('10.0.0.9', hosts, { peerName: 'fixed' })
  await world.clock.advance(1000)
  world.wire.crash('10.0.0.9')
  const moved = await world.start('10.0.0.8', hosts, { peerName: 'fixed' })
  await world.clock.advance(30_000)
  expect(world.seen(peers[0], moved)).toEqual([`${all} 10.0.0.8`, `${all} 10.0.0.8`])
  expect(named.peer.name).toBe(moved.peer.name)
})

it('names of peers are looked up anew at every attempt', async () => {
  const world = new GossipWorld()
  const early = await world.start(hosts[0], ['alertmanager'])
  await world.clock.advance(60_000)
  expect(early.peer.missing()).toEqual(['alertmanager:9094'])
  const late = await world.start(hosts[1], [])
  world.wire.names.set('alertmanager', [hosts[0], hosts[1]])
  await world.clock.advance(11_000)
  expect(world.seen(early, late)).toEqual([`${hosts[0]} ${hosts[1]}`, `${hosts[0]} ${hosts[1]}`])
})

it('the address of a peer that is gone may be somebody else’s: two clusters stay apart', async () => {
  const world = new GossipWorld()
  const a = await world.start(hosts[0], [hosts[1]])
  const b = await world.start(hosts[1], [])
  await world.clock.advance(1000)
  expect(world.seen(b)).toEqual([`${hosts[0]} ${hosts[1]}`])
  world.wire.crash(a.host)
  const stranger = await world.start(a.host, [])
  await world.clock.advance(120_000)
  expect(world.seen(b, stranger)).toEqual([hosts[1], hosts[0]])
  expect(b.peer.missing()).toEqual([])
})

it('peers with another label are not heard', async () => {
  const world = new GossipWorld()
  const blue = await world.start(hosts[0], hosts, { label: 'blue' })
  const green = await world.start(hosts[1], hosts, { label: 'green' })
  const none = await world.start(hosts[2], hosts)
  const friend = await world.start('10.0.0.4', hosts, { label: 'blue' })
  await world.clock.advance(30_000)
  expect(world.seen(blue, green, none, friend)).toEqual([
    `${hosts[0]} 10.0.0.4`,
    hosts[1],
    hosts[2],
    `${hosts[0]} 10.0.0.4`,
  ])
})

it('addresses that make no sense are refused', async () => {
  const world = new GossipWorld()
  await expect(world.start(hosts[0], [], { listenAddress: 'nonsense' })).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
  })
  await expect(world.start(hosts[0], [], { peers: ['10.0.0.1'] })).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  await world.start(hosts[1], [])
  await expect(world.start(hosts[1], [])).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringContaining('address already in use') as string,
  })
})

const stateMissing = 'promhive_alertmanager_cluster_state_missing'

async function withSilences(world: GossipWorld, others: readonly string[] = []): Promise<SimulatedPeer> {
  const large = await world.start(hosts[0], others)
  for (let i = 0; i < 20; i++) await large.silences.set(draft(world.clock, { comment: 'x'.repeat(1000) }))
  return large
}

it('a peer that cannot read the state says why and is not ready, but notifies', async () => {
  const world = new GossipWorld()
  const large = await withSilences(world)
  // The state of another new peer must not hide the problem
  await world.start(hosts[2], [], { stateBytesMax: 10_000 })
  const small = await world.start(hosts[1], [hosts[0], hosts[2]], { stateBytesMax: 10_000 })
  await world.clock.advance(10 * 60_000)

  await small.peer.settled
  expect([small.peer.status(), await metric(small, stateMissing)]).toEqual(['settling', 1])
  expect([...small.notices.values()].flat()).toContainEqual(
    expect.stringMatching(/^10.0.0.1:9094: user state length \(\d+\) exceeds the limit of 10000$/),
  )

  void large.peer.close()
  await world.clock.advance(4 * 60_000)
  expect([small.peer.status(), await metric(small, stateMissing), small.notices.size]).toEqual(['ready', 0, 0])
})

it('a peer without configured peers says that it has refused the state of one that joins it', async () => {
  const world = new GossipWorld()
  await withSilences(world, [hosts[1]])
  const small = await world.start(hosts[1], [], { stateBytesMax: 10_000 })
  await world.clock.advance(30_000)
  expect([small.peer.status(), await metric(small, stateMissing)]).toEqual(['settling', 1])
})

it('the first peer of a cluster is ready, and says that it has no state until another one starts', async () => {
  const world = new GossipWorld()
  const first = await world.start(hosts[0], [...hosts, 'unknown'])
  await world.clock.advance(10 * 60_000)
  expect([first.peer.status(), await metric(first, stateMissing)]).toEqual(['ready', 1])
  expect([...first.notices.values()].flat()).toEqual(
    expect.arrayContaining([
      'unknown:9094: cannot resolve its name',
      expect.stringMatching(/^10.0.0.2:9094: .*refused/),
    ]),
  )

  await world.start(hosts[1], hosts)
  await world.clock.advance(30_000)
  expect([await metric(first, stateMissing), first.notices.size]).toEqual([0, 0])
})

it('large streams share a bound, beside which small ones go on', async () => {
  const world = new GossipWorld()
  const stateBytesMax = 4 << 20
  const a = await world.start(hosts[0], [], { stateBytesMax })
  const pushPull = encodePushPull({ join: true, nodes: [], state: new Uint8Array(stateBytesMax) }, '')
  const closed: number[] = []
  for (let i = 0; i < 5; i++) {
    const connecting = world.wire.sockets(hosts[2]).connect({ host: hosts[0], port: 9094, timeoutMs: 1000 })
    await world.clock.advance(100)
    const stream = await connecting
    void stream.write(pushPull.subarray(0, -1)).catch(() => {})
    const noteClosed = (): number => closed.push(i)
    void stream.read().then(noteClosed, noteClosed)
    await world.clock.advance(100)
  }
  const b = await world.start(hosts[1], [hosts[0]])
  await world.clock.advance(1000)
  expect(closed).toEqual([2, 3, 4])
  expect(world.seen(a, b)).toEqual([`${hosts[0]} ${hosts[1]}`, `${hosts[0]} ${hosts[1]}`])
})
