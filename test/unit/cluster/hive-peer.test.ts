import { expect, it, vi } from 'vitest'
import { HivePeer } from '../../../cluster/shared-state/hive-peer.ts'
import { memoryHive, numberSet } from '../../support/hive/state-peers.ts'

/** Each node begins with its own number. */
async function start(count = 2) {
  const world = memoryHive(count)
  const states = world.hives.map((_, i) => numberSet(i + 1))
  const peers = world.hives.map((hive, i) => new HivePeer(`p${i + 1}`, hive, [states[i]], world.clock))
  await world.clock.advance(0)
  world.requests.length = 0
  const pass = async (seconds, polled = peers) => {
    for (let i = 0; i < seconds; i++) {
      await world.clock.advance(1_000)
      for (const peer of polled) peer.poll()
      await world.clock.advance(0)
    }
  }
  return {
    ...world,
    states,
    peers,
    pass,
    contents: () => states.map(({ numbers }) => [...numbers].sort((a, b) => a - b).join()),
  }
}

it('exchanges whole states at the start, and pushes the changes of one turn together', async () => {
  const { states, peers, clock, requests, contents } = await start()
  expect(peers[0].members()).toEqual([1, 2].map((n) => ({ name: `p${n}`, address: `n${n}` })))
  states[0].add(7)
  states[0].add(8)
  expect(peers[0].queued).toBe(2)
  await clock.advance(0)
  expect([requests, peers[0].queued, contents()]).toEqual([['1 to 2: 2 parts, pulls none'], 0, ['1,2,7,8', '1,2,7,8']])
})

it('may miss alerts until the rules of a dead node have moved', async () => {
  const { peers, unreachable, pass } = await start()
  await pass(10)
  expect(peers[0].mayMissAlerts).toBe(false)
  unreachable.add(2)
  await pass(30)
  expect([peers[0].addresses('down'), peers[0].mayMissAlerts]).toEqual([['n2'], true])
  await pass(1)
  expect(peers[0].mayMissAlerts).toBe(false)
})

it.each([
  ['the other node keeps its work', { isTakenOver: () => false }],
  ['this node is isolated', { isIsolated: true }],
  ['this node is fenced', { fence: {} }],
])('may miss alerts for as long as %s', async (_, change) => {
  const { peers, hives, unreachable, pass } = await start()
  unreachable.add(2)
  Object.assign(hives[0].membership, change)
  await pass(40)
  expect(peers[0].mayMissAlerts).toBe(true)
})

it('queues nothing for an unreachable node, and catches up with it at the next poll', async () => {
  const { peers, states, unreachable, pass, contents } = await start()
  unreachable.add(2)
  await pass(1)
  states[0].add(7)
  states[1].add(8)
  expect(peers[0].queued).toBe(0)
  unreachable.clear()
  await pass(1, [peers[0]])
  expect([contents(), peers[1].addresses('up')]).toEqual([['1,2,7,8', '1,2,7,8'], ['n1']])
})

it('probes an idle link every five seconds', async () => {
  const { peers, requests, pass } = await start()
  await pass(10, [peers[0]])
  expect(requests).toEqual(Array(2).fill('1 to 2: 0 parts, pulls none'))
})

it('exchanges recent entries with another node each minute', async () => {
  const { peers, states, clock, pass, contents } = await start(3)
  const encode = vi.spyOn(states[0], 'encode')
  states[0].numbers.add(7)
  await pass(119, [peers[0]])
  expect(contents()).toEqual(['1,2,3,7', '1,2,3', '1,2,3,7'])
  await pass(1, [peers[0]])
  expect(contents()[1]).toBe('1,2,3,7')
  expect(encode).toHaveBeenLastCalledWith(clock.nowMs() - 180_000)
})

it('exchanges all entries after a reconnect', async () => {
  const { peers, states, clock } = await start()
  const encode = vi.spyOn(states[1], 'encode')
  peers[0].reconnect()
  expect(peers[0].hasTriedAll).toBe(false)
  await clock.advance(0)
  expect([peers[0].hasTriedAll, encode.mock.calls]).toEqual([true, [[-Infinity]]])
})

it('a node that has left learns this from the others, and brings nothing back', async () => {
  const { peers, states, hives, setState, pass, contents } = await start()
  setState(2, 'left', [hives[0]])
  states[1].add(7)
  await pass(1)
  expect([peers[1].isMember, peers[0].addresses('up'), states[1].numbers.has(7)]).toEqual([false, [], false])
  states[1].add(8)
  expect(peers[1].queued).toBe(0)
  setState(2, 'member')
  expect(peers[1].isMember).toBe(false)
  await pass(1)
  expect([peers[1].isMember, contents()]).toEqual([true, ['1,2', '1,2']])
})

it('sends its last changes when it closes, and then refuses requests', async () => {
  const { peers, states, pass, contents } = await start()
  states[0].add(7)
  await peers[0].close()
  expect([contents()[1], peers[0].addresses('up')]).toEqual(['1,2,7', []])
  states[1].add(8)
  await pass(1, [])
  expect([contents()[0], peers[1].addresses('down')]).toEqual(['1,2,7', ['n1']])
})

it('waits two seconds for a frozen node when it closes', async () => {
  const { peers, hives, clock } = await start()
  hives[0].request = () => new Promise(() => {})
  const closed = peers[0].close().then(() => clock.nowMs())
  await clock.advance(5_000)
  expect(await closed).toBe(1_002_000)
})

it('divides a large change between its entries, and falls back to the whole state if too much is queued', async () => {
  const { states, clock, requests } = await start()
  // Five entries of 2 MiB, each after its length
  const entryBytes = 4 + (2 << 20)
  const data = new Uint8Array(5 * entryBytes)
  for (let i = 0; i < 5; i++) data.set([0x80, 0x80, 0x80, 1], i * entryBytes)
  const sizes = []
  states[1].merge = ({ length }) => void sizes.push(length / entryBytes)
  for (let i = 0; i < 8; i++) {
    states[0].broadcast(data)
    await clock.advance(0)
    expect([sizes.splice(0), requests.splice(0)]).toEqual([[2, 2, 1], Array(3).fill('1 to 2: 1 parts, pulls none')])
  }
  for (let i = 0; i < 8; i++) states[0].broadcast(data)
  await new Promise(setImmediate)
  expect(requests).toContain('1 to 2: 0 parts, pulls all')
  expect(sizes.filter((size) => size >= 1)).toHaveLength(7 * 3)
})
