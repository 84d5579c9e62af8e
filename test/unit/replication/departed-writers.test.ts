// Series of a node that has left the hive for good go from memory, by the log, so that all replicas let go of them
// alike.
import { expect, it } from 'vitest'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { decodeWriteBatch } from '../../../protocols/bus/write-batch.ts'
import { releaseDepartedWriters } from '../../../src/replication/writing/departed-writers.ts'
import { publisherEpochs } from '../../../src/storage/shards/shared/publishers.ts'

it('ends the lives of nodes that have left and are unresponsive for hours', async () => {
  const startMs = 1.7e12
  const clock = simulatedClock(startMs)
  const alive = new Set([1, 3])
  const nodes = [
    { number: 1, state: 'member' },
    { number: 2, state: 'left' },
    { number: 3, state: 'left' },
    { number: 4, state: 'member' },
  ]
  const sinceHeartbeatMs = (node) => (alive.has(node) ? 0 : clock.nowMs() - startMs)
  const membership = {
    number: 1,
    table: { nodes, rows: [{}, {}] },
    isAlive: (node) => alive.has(node),
    sinceHeartbeatMs,
  }
  const sent = []
  let answer = 'unavailable'
  const append = async (shard, record, id) => {
    sent.push({ shard, samples: decodeWriteBatch(record).length, ...id })
    return { kind: answer }
  }
  const stop = releaseDepartedWriters({ membership, log: { append }, clock })
  await clock.advance(6 * 3_600_000 - 1)
  expect(sent).toEqual([])
  await clock.advance(1)
  expect(sent.splice(0)).toHaveLength(2)
  answer = 'ok'
  await clock.advance(3_600_000)
  const publisher = 2 * publisherEpochs + startMs / 1000 + 3 * 3_600 + 600
  expect(sent).toEqual([0, 1].map((shard) => ({ shard, samples: 0, publisher, sequence: 1 })))
  stop()
})

it.each([
  ['the planner ends each departure once', 1, 2],
  ['another node ends none', 3, 0],
])('%s of a node that leaves twice', async (_, number, records) => {
  const clock = simulatedClock(1.7e12)
  const nodes = [{ number: 1, state: 'member' }, { number: 2, state: 'left' }, { number: 3, state: 'member' }] // prettier-ignore
  const membership = {
    number,
    table: { nodes, rows: [{}] },
    isAlive: (node) => node !== 2,
    sinceHeartbeatMs: () => Infinity,
  }
  let offset = 0
  releaseDepartedWriters({ membership, log: { append: async () => ({ kind: 'ok', offset: ++offset }) }, clock })
  for (const state of ['left', 'member', 'left']) {
    nodes[1].state = state
    await clock.advance(1_200_000)
  }
  expect(offset).toBe(records)
})
