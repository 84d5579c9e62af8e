import { expect, it, vi } from 'vitest'
import { serverOn } from '../../../cluster/placement/plan-nats.ts'
import { currentProtocol } from '../../../protocols/bus/protocol.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { ServerChanges } from '../../../cluster/generations/server-changes.ts'
import { hiveMember } from '../../../actors/membership/managed-member.ts'

const verifying = { ready: [1, 2, 3], learning: [], verified: [1] }

it.each([
  { name: 'waits while the remaining replicas are verified', row: verifying, down: [], moves: 0 },
  { name: 'moves when the drained node has no replica', row: { ready: [1, 2], learning: [] }, down: [], moves: 1 },
  { name: 'does not wait if a server is missing', row: verifying, down: [3], moves: 1 },
])('in a drain, NATS $name', async ({ row, down, moves }) => {
  const nodes = ['a', 'b', 'c'].map((name, i) => ({
    name,
    number: i + 1,
    zone: '',
    state: name === 'c' ? 'draining' : 'member',
    reads: currentProtocol,
  }))
  const generation = { id: 'first', number: 1, servers: nodes.map(serverOn), takeovers: [] }
  const membership = {
    number: 1,
    table: { nodes, rows: [row], work: [1, 2], copies: 3, nats: generation },
    fence: null,
    isAlive: (node) => !down.includes(node),
    sinceHeartbeatMs: () => 0,
    slowPartOf: () => undefined,
    isCatchingUp: () => false,
    diskOf: () => undefined,
    changeServers: vi.fn(),
  }
  const greetings = { latestFrom: (node) => (down.includes(node) ? undefined : { problem: '' }) }
  const member = hiveMember({ membership, storage: { isOpen: true } } as never)
  const deps = { member, greetings, roster: { generation }, random: simulatedRandom(1) }

  await new ServerChanges(deps as never).poll()
  expect(membership.changeServers).toHaveBeenCalledTimes(moves)
})

it('reports a move of NATS until the node has contact through the new servers', async () => {
  const clock = simulatedClock(1.7e12)
  const nodes = [{ name: 'a', number: 1, zone: '', state: 'member' }]
  const next = { id: 'second', number: 2, servers: nodes.map(serverOn), takeovers: [] }
  const roster = { generation: { ...next, id: 'first', number: 1 }, adopt: (one) => (roster.generation = one) }
  const membership = {
    number: 1,
    table: { nodes, rows: [], work: [1], nats: next },
    fence: null,
    isPartitioned: false,
    isAlive: () => true,
    slowPartOf: () => undefined,
    isCatchingUp: () => false,
  }
  const storage = { isOpen: true, saveRecords: async () => {} }
  const greetings = { latestFrom: () => ({ problem: '', preparation: { id: next.id, isSaved: true } }) }
  const member = hiveMember({ membership, storage } as never)
  const changes = new ServerChanges({ member, roster, clock, greetings } as never)
  const progressAfter = async (ms) => {
    await clock.advance(ms)
    await changes.poll()
    return changes.progress
  }

  await changes.poll()
  expect(roster.generation).toBe(next)
  expect(await progressAfter(1_000)).toBe('NATS is starting on a')

  membership.isPartitioned = true
  expect(await progressAfter(30_000)).toBe('NATS is starting on a')

  membership.isPartitioned = false
  expect(await progressAfter(1_000)).toBeNull()
})
