// While the log is down, a writer hears that its record is kept when readers see it, and waits for no node that is
// unresponsive.
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { HintSender, addHints } from '../../../src/replication/spooling/hint-sender.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'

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
    logger: silentLogger,
    spool: {
      isApplied: () => world.isApplied || kept.length === 0,
      unapplied: (_, after) => kept.slice(after),
      unappliedRange: () => ({ first: 1, last: kept.length }),
    },
    workers: workersOf(1),
    peers: {
      async request(node, request) {
        world.requests++
        await clock.sleep(node === world.unresponsive ? 5_000 : 20)
        if (node === world.unresponsive) throw new Error('no answer')
        return addHints(workersOf(node), request)
      },
    },
    membership: { number: 1, table: { rows: [{ ready: [1, 2, 3] }] }, isTakenOver: () => false, isAlive: () => true },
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
  const spooled = [1, 2, 3].map((offset) => ({
    offset,
    publisher: 1,
    sequence: offset,
    bytes: new Uint8Array(3 << 20),
  }))
  const seen = []
  const sender = new HintSender({
    clock,
    logger: silentLogger,
    spool: {
      isApplied: () => false,
      unapplied: (_, after) => spooled.slice(after),
      unappliedRange: () => ({ first: 1, last: 3 }),
    },
    workers: {
      requestOwner: async (shard, _, { records }) =>
        shard === 1 && seen.push(...records.map(({ sequence }) => sequence)) >= 0,
    },
    membership: {
      number: 1,
      table: { rows: [{ ready: [1] }, { ready: [1] }] },
      isTakenOver: () => false,
      isAlive: () => true,
    },
  })
  await Promise.all([sender.send(1), clock.advance(100)])
  expect(seen).toEqual([1, 2, 3])
})

/**
 * Node 1 has spooled records of these sizes for each shard. `requests` has those to other nodes, as "time node:
 * shard.sequence …".
 */
function spooler(rows, sizes) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const world = { isAlive: true, isFailing: false, lacking: [], requests: [] }
  const recordsOf = (shard) =>
    sizes[shard].map((length, i) => ({ offset: i + 1, publisher: 1, sequence: i + 1, bytes: { length } }))
  const request = async (node, { records }) => {
    world.requests.push(
      `${clock.monotonicMs()} ${node}:${records.map(({ shard, record }) => ` ${shard}.${record.sequence}`).join('')}`,
    )
    await clock.sleep(10)
    if (world.isFailing) throw new Error('no response')
    return world.lacking.splice(0)
  }
  const spool = {
    isApplied: (shard) => sizes[shard].length === 0,
    unapplied: (shard, after) => recordsOf(shard).slice(after),
    unappliedRange: (shard) => ({ first: 1, last: sizes[shard].length }),
  }
  const membership = { number: 1, table: { rows }, isTakenOver: () => false, isAlive: () => world.isAlive }
  const logger = { ...silentLogger, warn: vi.fn(), info: vi.fn() }
  return { clock, world, logger, sender: new HintSender({ clock, logger, spool, peers: { request }, membership }) }
}

it('sends what an earlier run has spooled to the in-sync and partial replicas of its shard, and then checks once a second', async () => {
  const { clock, world } = spooler([{ ready: [2], partial: [3] }, { ready: [3] }, { ready: [4] }], [[1], [1], []]) // prettier-ignore
  await clock.advance(1_000)
  expect(world.requests).toEqual(['0 2: 0.1', '0 3: 0.1 1.1', '1000 2:', '1000 3:'])
})

it('ends a request after the record that exceeds 4 MiB', async () => {
  const { clock, world } = spooler(
    [{ ready: [2] }, { ready: [2] }],
    [
      [4 << 20, 1, 4 << 20],
      [1, 4 << 20, 1, (4 << 20) - 1, 1],
    ],
  )
  await clock.advance(500)
  expect(world.requests).toEqual(['0 2: 0.1 0.2', '10 2: 0.3 1.1', '20 2: 1.2 1.3', '30 2: 1.4 1.5'])
})

it.each([
  ['four times if the node is alive', true, [0, 110, 220, 330]],
  ['once if it is down', false, [0]],
])('attempts a delivery %s, and sends no records again before the node responds', async (_, isAlive, timesMs) => {
  const { clock, world } = spooler([{ ready: [2] }], [[1]])
  Object.assign(world, { isAlive, isFailing: true })
  await clock.advance(999)
  expect(world.requests).toEqual(timesMs.map((ms) => (ms === 0 ? '0 2: 0.1' : `${ms} 2:`)))
})

it.each([
  ['has responded again', true, 10],
  ['is down', false, 0],
])('waits for a node only while it is alive and responds: it %s', async (_, isAlive, expectedMs) => {
  const { clock, world, sender } = spooler([{ ready: [2] }], [[1]])
  world.isFailing = true
  await clock.advance(50)
  Object.assign(world, { isAlive, isFailing: false })
  await clock.advance(450)
  const sent = sender.send(0).then(() => clock.monotonicMs() - 500)
  await clock.advance(100)
  expect(await sent).toBe(expectedMs)
})

it.each([false, true])('sends nothing and leaves no timer once it has stopped (failing: %s)', async (isFailing) => {
  const { clock, world, sender } = spooler([{ ready: [2] }], [[5 << 20, 1]])
  world.isFailing = isFailing
  await clock.advance(5)
  sender.stop()
  await Promise.all([sender.send(0), clock.advance(200)])
  expect([world.requests, clock.pending]).toEqual([['0 2: 0.1'], 0])
})

it('logs a failure at once and then every minute, and logs the recovery', async () => {
  const { clock, world, logger } = spooler([{ ready: [2] }], [[1]])
  world.isFailing = true
  await clock.advance(50)
  expect(logger.warn.mock.calls).toEqual([[{ node: 2, err: 'no response' }, expect.stringContaining('Cannot send')]])

  await clock.advance(59_000)
  expect(logger.warn).toHaveBeenCalledTimes(1)
  await clock.advance(2_000)
  expect(logger.warn).toHaveBeenCalledTimes(2)
  expect(logger.info).not.toHaveBeenCalled()

  world.isFailing = false
  await clock.advance(5_000)
  expect(logger.info.mock.calls).toEqual([[{ node: 2 }, 'Spooled samples reach a node again']])
})

it('logs a flapping node only once in a minute', async () => {
  const { clock, world, logger } = spooler([{ ready: [2] }], [[1]])
  for (let i = 0; i < 10; i++) {
    world.isFailing = !world.isFailing
    await clock.advance(2_000)
  }

  expect(logger.warn).toHaveBeenCalledTimes(1)
  expect(logger.info).toHaveBeenCalledTimes(1)
})

it('starts over at once if a node has lost its hints', async () => {
  const { clock, world } = spooler([{ ready: [2] }], [[1]])
  await clock.advance(500)
  world.lacking = [0]
  await clock.advance(1_000)
  expect(world.requests).toEqual(['0 2: 0.1', '1000 2:', '1010 2: 0.1'])
})

it('has no timer while nothing is spooled', async () => {
  const { clock, sender } = spooler([{ ready: [2] }], [[]])
  expect(clock.pending).toBe(0)
  sender.stop()
  await sender.send(0)
  expect(clock.pending).toBe(0)
})

it('passes each shard its own hints, and returns the shards that refuse them', async () => {
  const got = []
  const workers = { requestOwner: async (shard, _, hints) => got.push(hints) > 0 && shard === 0 }
  const after = [{ shard: 1, publisher: 1, sequence: 4 }]
  expect(await addHints(workers, { records: [{ shard: 0, record: 'a' }], after })).toEqual([1])
  expect(got).toEqual([
    { shard: 0, after: [], records: ['a'] },
    { shard: 1, after, records: [] },
  ])
})

it.each([0, 50, 700, 999])(
  'sends a restarted node little more than it lacks, if it has kept %i of 1,000 records',
  async (count) => {
    const { clock, world, send } = hive()
    for (let i = 0; i < 1_000; i++) void send()
    await clock.advance(2_000)
    world.seen[2].length = count
    await clock.advance(2_000)
    expect([...new Set(world.seen[2])]).toEqual(world.seen[1])
    expect(world.seen[2].length).toBeLessThanOrEqual(1_100)
  },
)
