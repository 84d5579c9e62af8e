// Which node sends a shard by remote write, and what it leaves to the next one.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { decodeSent, encodeSent, SentPositions } from '../../../src/replication/sending/sent-positions.ts'
import { nextStep, ShardSender } from '../../../src/replication/sending/shard-sender.ts'

const view = { isSending: false, isLost: false, isHeld: true, isLeader: true, isPartitioned: false }

it.each([
  // what differs from a node that is the leader of the shard, hears the servers and does not send
  ['takeOver', {}],
  ['standBy', { isLeader: false }],
  ['forget', { isHeld: false }],
  ['forget', { isHeld: false, isPartitioned: true }],
  ['stay', { isPartitioned: true }],
  ['stay', { isPartitioned: true, isLeader: false }],
  ['stay', { isSending: true }],
  ['handOver', { isSending: true, isLost: true }],
  ['handOver', { isSending: true, isLeader: false }],
  ['handOver', { isSending: true, isHeld: false }],
  ['stay', { isSending: true, isPartitioned: true }],
  ['stay', { isSending: true, isPartitioned: true, isLeader: false }],
  ['handOver', { isSending: true, isPartitioned: true, isLost: true }],
])('%s: %j', (expected, differences) => expect(nextStep({ ...view, ...differences })).toBe(expected))

/**
 * Node 1 with a replica of the only shard. `stored` is the value at the servers, `kept` what the node has written to
 * its disk at its end.
 */
function sender(ready, stored = null) {
  const clock = simulatedClock(1.7e12)
  const at = { stored, version: stored === null ? 0 : 1, kept: null, bases: [] }
  const membership = {
    number: 1,
    isPartitioned: false,
    table: { nodes: [{ number: 1 }, { number: 2 }], rows: [{ ready, learning: [] }] },
    isAlive: () => true,
  }
  const base = { offset: 5, publishers: [] }
  const parts = {
    shard: 0,
    shards: 1,
    membership,
    workers: { holds: () => true, appliedTo: () => 5, requestOwner: async () => base },
    log: { end: () => 5, first: () => 1, refresh: async () => {} },
    hiveLog: { keepFrom: () => {}, listen: () => () => {} },
    value: {
      read: async () => (at.stored === null ? null : { value: at.stored, version: at.version }),
      write: async (value, expected) => {
        if (expected !== at.version) return null
        at.stored = value
        return ++at.version
      },
    },
    file: {
      readSent: () => null,
      writeSent: async (_, bytes) => void (at.kept = bytes),
      bases: () => at.bases,
      writeBase: async (_, { offset }) => void at.bases.push(offset),
      baseTakenMs: () => clock.nowMs(),
      removeBase: (_, offset) => at.bases.splice(at.bases.indexOf(offset), 1),
      readBase: () => base,
    },
    request: async () => null,
    remoteWrite: { clock, logger: silentLogger, metrics: new MetricsRegistry(), flushDeadlineMs: 1_000 },
  }
  return { sender: new ShardSender(parts, { options: [], externalLabels: [] }), clock, at, membership }
}

it('takes over, hands over, and keeps how far it has come', async () => {
  const { sender: one, at, membership } = sender([1, 2])
  await one.poll()
  expect(decodeSent(at.stored).owner).toBe(1)
  membership.table = { ...membership.table, rows: [{ ready: [2, 1], learning: [] }] }
  await one.poll()
  expect(decodeSent(at.stored).owner).toBe(0)
  await one.stop()
  expect(at.kept).toEqual(at.stored)
})

it('waits for a node that still sends, but not for ever', async () => {
  const { sender: one, clock, at } = sender([1, 2], encodeSent({ owner: 2, endpoints: new Map() }))
  await one.poll()
  await clock.advance(29_000)
  await one.poll()
  expect(decodeSent(at.stored).owner).toBe(2)
  await clock.advance(2_000)
  await one.poll()
  expect(decodeSent(at.stored).owner).toBe(1)
  await one.stop()
})

it('stores the end of a request at once, and other progress without a request every 30 s', async () => {
  const clock = simulatedClock(1.7e12)
  let stored = null
  let version = 0
  const value = { write: async (bytes) => ((stored = decodeSent(bytes)), ++version) }
  const positions = await SentPositions.take(
    { shard: 0, node: 1, epoch: 1, value, clock, allows: async () => true },
    null,
  )
  const at = (done, sending = done) => ({ done: [Float64Array.of(done, 0)], sending: [Float64Array.of(sending, 0)] })
  const saved = async (progress) => (
    await positions.write(new Map([['one', progress]]), false),
    stored.endpoints.get('one')
  )
  await positions.note('one', at(1, 5))
  expect(await saved(at(5))).toEqual(at(5))
  await clock.advance(29_000)
  expect(await saved(at(9))).toEqual(at(5))
  await clock.advance(2_000)
  expect(await saved(at(9))).toEqual(at(9))
})
