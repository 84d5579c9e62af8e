// Who tells writers that their records are applied: one node a shard, and the next one while that is unresponsive.
import { expect, it } from 'vitest'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { RecordAcks } from '../../../src/replication/writing/record-acks.ts'
import { superseded } from '../../../src/storage/shards/shared/refusals.ts'
import { publisherEpochs } from '../../../src/storage/shards/shared/publishers.ts'
import { embeddedBus } from '../../../cluster/embedded/bus.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'

const unfenced = { fence: null, noteEpoch: () => {} }
const answering = { sinceFailureMs: Infinity }

it('the leader of a shard tells its writers', async () => {
  const clock = simulatedClock(1.7e12)
  const dead = new Set()
  const told = []
  const nodes = [1, 2, 3].map((number) => {
    const bus = { publish: (subject) => told.push(`${number} tells ${subject}`), subscribe: () => () => {} }
    const table = { rows: [{ ready: [1, 2], learning: [3] }] }
    return new RecordAcks(
      bus,
      { number, table, isAlive: (node) => !dead.has(node), ...unfenced, isClaimed: () => false },
      clock,
      answering,
    )
  })
  const applied = async (offset) => {
    for (const node of nodes) node.applied(0, offset, null, 3 * publisherEpochs + 1)
    await Promise.resolve()
    return told.splice(0)
  }
  expect(await applied(1)).toEqual(['1 tells hive.applied.3'])
  dead.add(1)
  expect(await applied(2)).toEqual(['1 tells hive.applied.3', '2 tells hive.applied.3'])
  // it comes back, and has to catch up
  dead.delete(1)
  await clock.advance(5_000)
  expect(await applied(3)).toEqual(['1 tells hive.applied.3', '2 tells hive.applied.3'])
  await clock.advance(5_000)
  expect(await applied(4)).toEqual(['1 tells hive.applied.3'])
})

it('a writer learns that an ack is that of a partial replica', async () => {
  const clock = simulatedClock(1.7e12)
  const listeners = new Map()
  const bus = {
    publish: (subject, message) => listeners.get(subject)(message),
    subscribe: (subject, hear) => listeners.set(subject, hear),
  }
  const table = {
    rows: [
      { ready: [1], learning: [], partial: [2] },
      { ready: [2], learning: [] },
    ],
  }
  const [holder, writer] = [2, 3].map(
    (number) =>
      new RecordAcks(
        bus,
        { number, table, isAlive: (node) => node !== 1, ...unfenced, isClaimed: () => false },
        clock,
        answering,
      ),
  )
  const told = []
  writer.onAck((shard, _offset, _refusals, isPartial) => told.push({ shard, isPartial }))
  for (const shard of [1, 0]) holder.applied(shard, 1, null, 3 * publisherEpochs + 1)
  await clock.advance(1)
  expect(told).toEqual([
    { shard: 1, isPartial: false },
    { shard: 0, isPartial: true },
  ])
})

it.each([
  ['until the previous one has given up its place', 1_000, 1_000],
  ['for some seconds at most', Infinity, 6_000],
])('a new leader waits %s', async (_, claimedMs, waitMs) => {
  const clock = simulatedClock(1.7e12)
  const told = []
  const bus = { publish: (subject) => told.push(subject), subscribe: () => () => {} }
  const table = { rows: [{ ready: [1, 2], learning: [] }] }
  const acks = new RecordAcks(
    bus,
    { number: 1, table, isAlive: () => true, ...unfenced, isClaimed: () => clock.monotonicMs() < claimedMs },
    clock,
    answering,
  )
  acks.applied(0, 1, null, 3 * publisherEpochs + 1)
  await clock.advance(waitMs - 50)
  expect(told).toEqual([])
  await clock.advance(100)
  expect(told).toEqual(['hive.applied.3'])
})

it.each([
  {
    name: 'a stand-in waits until the servers have answered for some seconds',
    number: 2,
    waitMs: 5_000,
    sureMs: Infinity,
  },
  { name: 'the first node of the table does not, if the outage was short', number: 1, waitMs: 0, sureMs: Infinity },
  {
    name: 'it does if the outage was long enough for a stand-in, which is silent now',
    number: 1,
    waitMs: 5_000,
    sureMs: 0,
  },
])('after an outage, $name', async ({ number, waitMs, sureMs }) => {
  const clock = simulatedClock(1.7e12)
  const toldMs = []
  const bus = { publish: () => toldMs.push(clock.monotonicMs()), subscribe: () => () => {} }
  const membership = {
    number,
    table: { rows: [{ ready: [1, 2] }] },
    isAlive: (node) => node === number,
    ...unfenced,
    isClaimed: () => false,
  }
  const log = {
    sureMs,
    get sinceFailureMs() {
      return clock.monotonicMs()
    },
  }
  new RecordAcks(bus, membership, clock, log).applied(0, 1, null, 3 * publisherEpochs + 1)
  await clock.settle()
  await clock.advance(10_000)
  expect(toldMs).toEqual([waitMs])
})

it('reports records in order, also those that have waited', async () => {
  const clock = simulatedClock(1.7e12)
  const bus = { publish: () => {}, subscribe: () => () => {} }
  const membership = {
    number: 1,
    table: { rows: [{ ready: [1, 2] }] },
    isAlive: () => true,
    ...unfenced,
    isClaimed: () => clock.monotonicMs() < 5,
  }
  const acks = new RecordAcks(bus, membership, clock, answering)
  const told = []
  acks.onAck((_, offset) => told.push(offset))
  acks.applied(0, 1, null, publisherEpochs + 1)
  await clock.advance(10)
  acks.applied(0, 2, null, publisherEpochs + 1)
  await clock.advance(100)
  expect(told).toEqual([1, 2])
})

// The writer has epoch 5. Acks are cumulative, so one for a newer process would also cover the writer's refused
// records.
it.each([
  { name: 'its own record is applied', epoch: 5, refusals: null, isAcked: true },
  {
    name: 'a record from before its restart is refused because of itself',
    epoch: 4,
    refusals: Uint32Array.of(5, superseded),
    isAcked: true,
  },
  { name: 'its own record is refused', epoch: 5, refusals: Uint32Array.of(6, superseded), isAcked: false },
  { name: 'a record of a newer process is applied', epoch: 6, refusals: null, isAcked: false },
])('a writer gets an ack or is fenced when $name', async ({ epoch, refusals, isAcked }) => {
  for (const leader of [1, 2]) {
    const clock = simulatedClock(1.7e12)
    const listeners = new Map()
    const bus = {
      publish: (subject, message) => listeners.get(subject)(message),
      subscribe: (subject, hear) => listeners.set(subject, hear),
    }
    const members = [1, 2].map((number) => ({
      number,
      table: { rows: [{ ready: [leader], learning: [] }] },
      isAlive: () => true,
      isClaimed: () => false,
      fence: null,
      noteEpoch(seen) {
        if (seen > 5) this.fence = { kind: 'superseded' }
      },
    }))
    const acks = members.map((member) => new RecordAcks(bus, member, clock, answering))
    const offsets = []
    acks[1].onAck((_shard, offset) => offsets.push(offset))
    acks[leader - 1].applied(0, 7, refusals, 2 * publisherEpochs + epoch)
    await clock.advance(1)
    expect([offsets, members[1].fence === null]).toEqual([isAcked ? [7] : [], isAcked])
  }
})

it('no ack overtakes one of its shard that waits for the disk', async () => {
  const clock = simulatedClock(1.7e12)
  const table = { rows: [{ ready: [1] }, { ready: [1] }] }
  const membership = { number: 1, table, isAlive: () => true, ...unfenced, isClaimed: () => false }
  const acks = new RecordAcks({ subscribe: () => () => {} }, membership, clock, answering)
  const offsets = []
  acks.onAck((_shard, offset) => offsets.push(offset))
  const apply = (shard, offset, written?) => acks.applied(shard, offset, null, publisherEpochs + 1, 1, written)
  apply(0, 1, clock.sleep(20))
  apply(0, 2)
  apply(1, 100)
  await clock.advance(30)
  apply(0, 3)
  expect(offsets).toEqual([100, 1, 2, 3])
})

/**
 * Node 1 has the replicas of `rows`, and node 2 writes. `acks` has what node 2 gets, and `messages` the bytes of
 * rejections in each.
 */
function leaderAndWriter(rows = [{ ready: [1, 2] }], log = answering) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const bus = embeddedBus(clock)
  const acks = []
  const messages = []
  bus.subscribe('hive.applied.*', ({ body }) =>
    messages.push(body.refusals.reduce((sum, [, { byteLength }]) => sum + byteLength, 0)),
  )
  const membership = {
    number: 1,
    table: { rows },
    isAlive: () => true,
    isClaimed: () => false,
    isPartitioned: false,
    ...unfenced,
  }
  const writing = {
    ...membership,
    number: 2,
    noteEpoch: (epoch) => epoch > 1 && (writing.fence = { kind: 'superseded' }),
  }
  const [leader, writer] = [membership, writing].map((one) => new RecordAcks(bus, one, clock, log))
  writer.onAck((shard, offset, refusals, isPartial, modulus) =>
    acks.push({ shard, offset, refusals, isPartial, modulus, atMs: clock.monotonicMs() }),
  )
  const apply = (
    offset,
    { shard = 0, refusals = null, publisher = 2 * publisherEpochs + 1, modulus = 1, written } = {},
  ) => leader.applied(shard, offset, refusals, publisher, modulus, written)
  const times = () => acks.map(({ offset, atMs }) => `${offset} at ${atMs}`)
  return { clock, membership, leader, writer, acks, messages, apply, times }
}

it('sends no ack once it is fenced, not even one that was waiting', async () => {
  const { clock, membership, apply, times } = leaderAndWriter()
  apply(1)
  apply(2, { written: clock.sleep(20) })
  await clock.advance(10)
  membership.fence = { kind: 'displaced' }
  await clock.advance(20)
  apply(3)
  await clock.advance(10_000)
  expect(times()).toEqual(['1 at 0'])
})

it('sends the acks for a writer in one message, each with its own rejections and modulus', async () => {
  const { clock, acks, messages, apply } = leaderAndWriter([{ ready: [1] }, { ready: [1] }, { ready: [1] }])
  const sent = [
    { shard: 2, offset: 7, refusals: null, modulus: 1 },
    { shard: 0, offset: 8, refusals: Uint32Array.of(3, 1), modulus: 4 },
    { shard: 1, offset: 9, refusals: null, modulus: 2 },
  ]
  for (const ack of sent) apply(ack.offset, ack)
  await clock.settle()
  expect([acks, messages]).toMatchObject([sent, [8]])
})

it('fences a writer if any ack of a message is for a newer process', async () => {
  const { clock, acks, apply } = leaderAndWriter([{ ready: [1] }, { ready: [1] }])
  apply(1, { publisher: 2 * publisherEpochs + 2 })
  apply(1, { shard: 1 })
  await clock.settle()
  expect(acks).toEqual([])
})

// prettier-ignore
it.each([
  [[128, 128], [256]],
  [[128, 64, 65], [192, 65]],
  [[0, 300], [300]],
  [[300, 0], [300, 0]],
])('sends rejections of %j KiB in messages of %j KiB', async (sizes, expected) => {
  const { clock, acks, messages, apply } = leaderAndWriter()
  for (const [i, size] of sizes.entries()) apply(i + 1, { refusals: size === 0 ? null : new Uint32Array(size * 256) })
  await clock.settle()
  expect([messages.map((bytes) => bytes / 1024), acks.length]).toEqual([expected, sizes.length])
})

it('sends no ack for a record that no node has written, and takes none after it has stopped', async () => {
  const { clock, writer, acks, messages, apply } = leaderAndWriter()
  apply(1, { publisher: 1 })
  await clock.settle()
  expect(messages).toEqual([])
  writer.stop()
  apply(2)
  await clock.settle()
  expect([messages, acks]).toEqual([[0], []])
})

it.each([
  [7_999, true],
  [8_000, false],
])('%i ms after its last ack as the leader, a node still sends acks without delay: %s', async (waitMs, isAcked) => {
  const rows = [{ ready: [1, 2] }]
  const { clock, membership, leader, apply, times } = leaderAndWriter(rows)
  await clock.advance(10_000)
  expect(leader.acknowledges(0)).toBe(true)
  apply(1)
  rows[0] = { ready: [2, 1] }
  membership.isClaimed = () => true
  await clock.advance(waitMs)
  expect(leader.acknowledges(0)).toBe(isAcked)
  apply(2)
  await clock.advance(10_000)
  expect(times().slice(1)).toEqual(isAcked ? ['2 at 17999'] : [])
})

it('holds acks in order for a heartbeat if it applies a record while it is partitioned', async () => {
  const { clock, membership, apply, times } = leaderAndWriter()
  membership.isPartitioned = true
  apply(1)
  await clock.advance(1_000)
  membership.isPartitioned = false
  apply(2)
  await clock.advance(500)
  apply(3)
  membership.isPartitioned = true
  apply(4)
  await clock.advance(2_000)
  expect(times()).toEqual(['1 at 1100', '2 at 1100', '3 at 1500', '4 at 2600'])
})

it('holds each ack for six seconds while another node claims the shard, and none afterwards', async () => {
  const { clock, membership, apply, times } = leaderAndWriter()
  membership.isClaimed = () => clock.monotonicMs() < 8_000
  for (const [offset, waitMs] of [1_000, 7_005, 0].entries()) {
    apply(offset)
    await clock.advance(waitMs)
  }
  expect(times()).toEqual(['0 at 6000', '1 at 7000', '2 at 8005'])
})

it.each([
  { name: 'waits if it is alone and unsure of NATS', sureMs: 4_999, alive: [1], isAcked: false },
  { name: 'acks once it is sure of NATS', sureMs: 5_000, alive: [1], isAcked: true },
  { name: 'acks at once if all nodes are alive', sureMs: 0, alive: [1, 2], isAcked: true },
  { name: "needs only the other node's heartbeat", sureMs: 0, alive: [2], isAcked: true },
])('the preferred leader $name', async ({ sureMs, alive, isAcked }) => {
  const { clock, membership, acks, apply } = leaderAndWriter(undefined, { sinceFailureMs: 0, sureMs })
  membership.isAlive = (node) => alive.includes(node)
  apply(1)
  await clock.settle()
  expect(acks).toHaveLength(isAcked ? 1 : 0)
})

it('no ack overtakes the second of two that wait for the disk', async () => {
  const { clock, apply, times } = leaderAndWriter()
  apply(1, { written: clock.sleep(20) })
  apply(2, { written: clock.sleep(40) })
  await clock.advance(30)
  apply(3)
  await clock.advance(30)
  expect(times()).toEqual(['1 at 20', '2 at 40', '3 at 40'])
})
