// While the log is down, a writer hears that its record is kept when readers see it, and waits for no node that is unresponsive.
import { expect, it } from 'vitest'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { HintSender, addHints } from '../../../src/replication/spooling/hint-sender.ts'

/** Node 1 writes, and all three nodes have the shard. */
function hive(recordBytes = 10) {
  const clock = simulatedClock(1.7e12)
  const world = { seen: { 1: [], 2: [], 3: [] }, requests: 0, unresponsive: 0, shownMs: [], isApplied: false }
  const kept = []
  const workersOf = (node) => ({
    async requestOwner(_, __, { after, records }) {
      const seen = world.seen[node]
      if (seen === null || !after.every(({ sequence }) => seen.includes(sequence))) return false
      seen.push(...records.map(({ sequence }) => sequence))
      return true
    },
  })
  const sender = new HintSender({
    clock,
    spool: { isSettled: () => world.isApplied || kept.length === 0, unapplied: (_, after) => kept.slice(after) },
    workers: workersOf(1),
    peers: {
      async request(node, request) {
        world.requests++
        await clock.sleep(node === world.unresponsive ? 5_000 : 20)
        if (node === world.unresponsive) throw new Error('no answer')
        return addHints(workersOf(node), request)
      },
    },
    membership: { number: 1, table: { rows: [{ ready: [1, 2, 3] }] }, isAlive: () => true },
  })
  const send = async () => {
    const fromMs = clock.nowMs()
    kept.push({ offset: kept.length + 1, publisher: 1, sequence: kept.length + 1, bytes: new Uint8Array(recordBytes) })
    await sender.send(0)
    world.shownMs.push(clock.nowMs() - fromMs)
  }
  return { clock, world, send }
}

it('shows records in their order, many at a time, and waits for those who answer', async () => {
  const { clock, world, send } = hive()
  const { seen, shownMs } = world
  for (let i = 0; i < 10; i++) void send()
  await clock.advance(100)
  expect(seen).toEqual({ 1: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10], 2: seen[1], 3: seen[1] })
  expect(world.requests).toBe(4)
  expect(shownMs).toEqual([20, ...new Array(9).fill(40)])
  world.unresponsive = 3
  void send()
  await clock.advance(6_000)
  void send()
  await clock.advance(100)
  expect(shownMs.slice(10)).toEqual([1_000, 20])
  await clock.advance(300_000)
  world.unresponsive = 0
  await clock.advance(10_000)
  expect(seen[3]).toEqual(seen[1])
})

it.each([10, 3 << 20])(
  'gives a node that has lost records of %i bytes all of them again, until replicas have applied them',
  async (bytes) => {
    const { clock, world, send } = hive(bytes)
    for (let i = 0; i < 5; i++) void send()
    await clock.advance(500)
    // the node has no replica for a while
    world.seen[2] = null
    world.requests = 0
    await clock.advance(10_000)
    expect(world.requests).toBeLessThan(25)
    world.seen[2] = []
    await clock.advance(1_500)
    expect(world.seen[2]).toEqual([1, 2, 3, 4, 5])
    world.isApplied = true
    world.requests = 0
    await clock.advance(10_000)
    expect(world.requests).toBe(0)
  },
)

it('sends the records of other shards although a node has no replica yet of one with many records', async () => {
  const clock = simulatedClock(1.7e12)
  const spooled = [1, 2, 3].map((offset) => ({ offset, publisher: 1, sequence: offset, bytes: new Uint8Array(3 << 20) }))
  const seen = []
  const sender = new HintSender({
    clock,
    spool: { isSettled: () => false, unapplied: (_, after) => spooled.slice(after) },
    workers: { requestOwner: async (shard, _, { records }) => shard === 1 && seen.push(...records.map(({ sequence }) => sequence)) >= 0 },
    membership: { number: 1, table: { rows: [{ ready: [1] }, { ready: [1] }] }, isAlive: () => true },
  })
  await Promise.all([sender.send(1), clock.advance(100)])
  expect(seen).toEqual([1, 2, 3])
})
