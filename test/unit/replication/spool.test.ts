// The spool never drops a record, and knows when replicas have applied all of them.
import { expect, it, vi } from 'vitest'
import { recentMs } from '../../../actors/membership/timers.ts'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { BatchColumns, decodeWriteBatch, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { Spool } from '../../../src/replication/spooling/spool.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { openHiveLog } from '../../support/hive/writer.ts'

/** A writer whose NATS takes records of up to 1,000 bytes. `accepted` has the sizes of those that it has taken. */
async function writer(options = {}) {
  const clock = simulatedClock(1.7e12)
  const nats = {
    isDown: false,
    recordBytesMax: 1_000,
    accepted: [],
    beforeResponse: () => {},
    expect: () => {},
    async append(_, { length }) {
      if (nats.isDown) return { kind: 'unavailable', why: 'NATS is down' }
      if (length > nats.recordBytesMax) return { kind: 'tooBig', bytesMax: nats.recordBytesMax }
      const offset = nats.accepted.push(length)
      nats.beforeResponse(offset)
      return { kind: 'ok', offset }
    },
  }
  const logger = { ...silentLogger, info: () => {}, warn: vi.fn() }
  const { hiveLog } = await openHiveLog({ log: nats, clock, logger, ...options })
  const { spool } = hiveLog
  let sequence = 0
  const write = async (bytes) => {
    const outcome = hiveLog.append(0, new Uint8Array(bytes), { publisher: 1, sequence: ++sequence })
    await clock.advance(1_500)
    return (await outcome).kind
  }
  return { clock, nats, hiveLog, spool, logger, write }
}

it('keeps a record that has become too large for NATS, and says what to change', async () => {
  const { clock, nats, logger, write } = await writer()
  nats.isDown = true
  expect([await write(900), await write(100)]).toEqual(['spooled', 'spooled'])
  Object.assign(nats, { isDown: false, recordBytesMax: 500 })
  await clock.advance(15_000)
  expect(nats.accepted).toEqual([])
  expect(logger.warn.mock.calls[0][0].why).toMatch(/900 bytes.*500.*max_payload/)
  nats.recordBytesMax = 1_000
  await clock.advance(1_000)
  expect(nats.accepted).toEqual([900, 100])
})

it('resends an acked record that is too large for a new log as soon as the limit is raised', async () => {
  const { clock, nats, hiveLog, write } = await writer()
  await write(900)
  hiveLog.writer(0).ack(1)
  Object.assign(nats, { accepted: [], recordBytesMax: 500 })
  hiveLog.writer(0).setLogStart(2 ** 32)
  expect(await write(100)).toBe('spooled')
  nats.recordBytesMax = 1_000
  await clock.advance(1_000)
  expect(nats.accepted).toEqual([900, 100])
})

it.each([
  [1_000, 'spooled'],
  [1_001, 'tooBig'],
])('a record of %i bytes is %s while NATS is down', async (bytes, kind) => {
  const { nats, write } = await writer()
  nats.isDown = true
  expect(await write(bytes)).toBe(kind)
})

it('is settled by an ack that overtakes the response of NATS', async () => {
  const { clock, nats, hiveLog, spool, write } = await writer()
  nats.isDown = true
  await write(100)
  expect(spool.isApplied(0)).toBe(false)
  Object.assign(nats, { isDown: false, beforeResponse: (offset) => hiveLog.writer(0).ack(offset) })
  await clock.advance(1_000)
  expect(spool.isApplied(0)).toBe(true)
})

it('is settled by an ack that arrives while its record is written to disk', async () => {
  const { hiveLog, spool, write } = await writer()
  await write(100)
  const spooled = hiveLog.writer(0).spoolUnacked()
  hiveLog.writer(0).ack(1)
  await spooled
  expect(spool.isApplied(0)).toBe(true)
})

it.each([
  [recentMs - 1, [1]],
  [recentMs + 1, []],
])('a spooled record was applied %i ms before its log is lost: sent again are %j', async (afterMs, expected) => {
  const clock = simulatedClock(1.7e12)
  const log = await openEmbeddedLog({
    disk: simulatedDisk(seededRng(1)),
    directory: '/kept',
    pause: () => Promise.resolve(),
  })
  const sent = []
  const send = async (_shard, _bytes, { sequence }) => ({ kind: 'ok', offset: sent.push(sequence) })
  const spool = new Spool({
    log,
    bytes: () => 0,
    bytesMax: 1e9,
    shards: 1,
    show: async () => {},
    clock,
    logger: silentLogger,
    send,
  })
  await spool.append(0, new Uint8Array(100), { publisher: 1, sequence: 1 })
  await clock.advance(1)
  spool.ack(0, 1)
  await clock.advance(afterMs)
  expect(sent.splice(0)).toEqual([1])
  spool.unapply(0)
  spool.resend(0)
  await clock.advance(2 * recentMs)
  expect(sent).toEqual(expected)
  // A record that was sent again stays until the new log's replicas have applied it
  expect(spool.isTrimmed(0)).toBe(expected.length === 0)
})

it.each([
  { name: 'as fast as replicas apply it', isAcked: true, sent: 200 },
  { name: 'slowly while no replica applies it', isAcked: false, sent: 16 },
])('sends a backlog $name', async ({ isAcked, sent }) => {
  const { clock, nats, hiveLog, write } = await writer()
  nats.isDown = true
  for (let i = 0; i < 200; i++) await write(10)
  nats.isDown = false
  if (isAcked) nats.beforeResponse = (offset) => hiveLog.writer(0).ack(offset)
  await clock.advance(900)
  expect(nats.accepted).toHaveLength(sent)
  await clock.advance(25_000)
  expect(nats.accepted).toHaveLength(200)
})

it.each([
  { name: 'has applied what was sent', behind: 0, sent: 120 },
  { name: 'lacks one record', behind: 1, sent: 16 },
  { name: 'is just near enough to be read', behind: 200, sent: 16 },
  { name: 'is too far behind to be read', behind: 201, sent: 120 },
])("sends $sent records of a backlog at once if this node's follower $name", async ({ behind, sent }) => {
  const { clock, nats, hiveLog, write } = await writer({ appliedHere: () => nats.accepted.length - behind })
  nats.isDown = true
  for (let i = 0; i < 120; i++) await write(10)

  nats.isDown = false
  nats.beforeResponse = (offset) => hiveLog.writer(0).ack(offset)
  await clock.advance(900)
  expect(nats.accepted).toHaveLength(sent)

  await clock.advance(11_000)
  expect(nats.accepted).toHaveLength(120)
})

it('does not run ahead of a slow leader, but sends more than arrives', async () => {
  const { clock, nats, hiveLog, write } = await writer()
  nats.isDown = true
  for (let i = 0; i < 300; i++) await write(10)

  nats.isDown = false
  for (let second = 1; second <= 35; second++) {
    await clock.advance(1_000)
    hiveLog.writer(0).ack(second)
  }
  expect(nats.accepted).toHaveLength(4 * 16)

  const unsent = hiveLog.spool.unsentCount
  for (let i = 0; i < 50; i++) await write(10)
  await clock.advance(10_000)
  expect(hiveLog.spool.unsentCount).toBeLessThan(unsent)
})

it.each([
  { waitedDays: 1, windowDays: 7 },
  { waitedDays: 30, windowDays: 31 },
])(
  'lets a record that has waited for $waitedDays days be $windowDays days late',
  async ({ waitedDays, windowDays }) => {
    const dayMs = 86_400_000
    const { clock, nats, hiveLog } = await writer()
    const append = vi.spyOn(nats, 'append')
    nats.isDown = true
    void hiveLog.append(0, new WriteBatchBuilder().encode(clock.nowMs() - waitedDays * dayMs), {
      publisher: 1,
      sequence: 1,
    })
    await clock.advance(2_000)
    const { outOfOrderWindowMs } = decodeWriteBatch(append.mock.lastCall[1], new BatchColumns())
    expect(outOfOrderWindowMs / dayMs).toBeCloseTo(windowDays)
  },
)
