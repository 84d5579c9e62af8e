// The spool sends its records in order, and removes each only when replicas have had time to write it to their disks.
import { expect, it } from 'vitest'
import { logAfterMs, recentMs } from '../../../actors/membership/timers.ts'
import { WriteBatchBuilder, wasSpooled } from '../../../protocols/bus/write-batch.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { Spool } from '../../../src/replication/spooling/spool.ts'
import { recordingLogger } from '../../support/hive/recorded-lines.ts'
import { slowLog } from '../../support/hive/slow-log.ts'

const record = new WriteBatchBuilder().encode(0)
const idOf = (sequence) => ({ publisher: 1, sequence })

/** A spool for two shards. NATS responds after 100 ms, and gives the nth record that it accepts the offset 100 + n. */
async function spooler(isDown = false) {
  const clock = simulatedClock(1.7e12, afterPromises)
  const logger = recordingLogger()
  const log = await slowLog(clock)
  const world = { isDown, attempts: 0, accepted: [], bytes: 0, shown: 0, showMs: 10 }
  const send = async (_, bytes, { sequence }) => {
    world.attempts++
    await clock.sleep(100)
    if (world.isDown) return { kind: 'unavailable', why: 'no quorum' }
    return { kind: 'ok', offset: 100 + world.accepted.push(wasSpooled(bytes) ? sequence : 'unmarked') }
  }
  const show = () => clock.sleep(world.showMs).then(() => world.shown++)
  const open = () => new Spool({ log, bytes: () => world.bytes, bytesMax: 1_000, shards: 2, send, show, clock, logger })
  const spool = open()
  const finish = async (work) => (await Promise.all([work, clock.advance(20)]))[0]
  const keep = (sequence, taken?) => finish(spool.append(0, record.slice(), idOf(sequence), taken))
  const unapplied = async (after = 0) =>
    (await Array.fromAsync(spool.unapplied(0, after))).map(({ sequence }) => sequence)
  return { clock, logger, log, world, open, spool, finish, keep, unapplied }
}

it('holds a record from the start of its write until NATS has it, and resolves when queries see it', async () => {
  const { clock, world, spool } = await spooler()
  const state = () => [spool.isSpooling(0), spool.unsentCount, spool.isAllSent, spool.newest(0)]
  expect(state()).toEqual([false, 0, true, null])
  const kept = spool.append(0, record.slice(), idOf(1)).then(({ kind }) => [kind, world.shown])
  expect(state()).toEqual([true, 0, true, null])
  await clock.advance(20)
  expect([await kept, state(), spool.isSpooling(1)]).toEqual([['ok', 1], [true, 1, false, idOf(1)], false])
  await clock.advance(100)
  expect(state()).toEqual([false, 0, true, idOf(1)])
  spool.ack(0, 101)
  expect(state()).toEqual([false, 0, true, null])
})

it('names its last record as the newest, even if an earlier one waits longer for a replica', async () => {
  const { clock, world, spool, keep } = await spooler(true)
  world.showMs = 1_000
  void spool.append(0, record.slice(), idOf(1))
  await clock.advance(20)
  world.showMs = 10
  await keep(2)
  await clock.advance(1_000)
  expect(spool.newest(0)).toEqual(idOf(2))
})

it('retries twice a second while NATS is down, and then sends each record once, in order', async () => {
  const { clock, world, keep } = await spooler(true)
  for (const sequence of [1, 2, 3]) await keep(sequence)
  await clock.advance(1_500)
  expect(world.attempts).toBe(3)
  world.isDown = false
  await clock.advance(1_000)
  expect(world.accepted).toEqual([1, 2, 3])
})

it('refuses records above its size limit, except the copies for a child', async () => {
  const { clock, world, spool, finish, keep } = await spooler()
  world.bytes = 1_000
  expect((await keep(1)).kind).toBe('ok')
  world.bytes++
  expect((await keep(2)).kind).toBe('full')
  expect((await finish(spool.appendCopy(2, { bytes: record, ...idOf(3) }))).kind).toBe('ok')
  await clock.advance(200)
  expect([world.accepted, spool.newest(2), wasSpooled(record)]).toEqual([[1, 3], idOf(3), false])
})

it('passes on a failure of its disk, and does not count the record', async () => {
  const { log, spool, finish, keep } = await spooler()
  await keep(1, 101)
  log.refusal = { kind: 'full', why: 'disk full' }
  expect([await keep(2), await finish(spool.appendCopy(0, { bytes: record, ...idOf(3) }))]).toEqual([
    log.refusal,
    log.refusal,
  ])
  expect([spool.isSpooling(0), spool.newest(0)]).toEqual([false, idOf(1)])
})

it('removes a record ten seconds after its ack, and keeps the record after the acked offset', async () => {
  const { clock, log, spool, keep, unapplied } = await spooler()
  for (const sequence of [1, 2, 3]) await keep(sequence)
  await clock.advance(1_000)
  spool.ack(0, 100)
  expect([await unapplied(), await unapplied(1)]).toEqual([
    [1, 2, 3],
    [2, 3],
  ])
  spool.ack(0, 102)
  expect(await unapplied(1)).toEqual([3])
  await clock.advance(recentMs + 19)
  expect(log.first(0)).toBe(1)
  await clock.advance(1)
  expect([log.first(0), spool.isApplied(0), spool.isTrimmed(0)]).toEqual([3, false, false])
  spool.ack(0, 103)
  await clock.advance(recentMs + 20)
  expect([log.first(0), spool.isApplied(0), spool.isTrimmed(0)]).toEqual([4, true, true])
})

it.each([
  ['the unacked records', false, [2]],
  ['the acked records too after the loss of a log', true, [1, 2]],
])('resends %s, and removes none by an earlier ack', async (_, isLost, resent) => {
  const { clock, log, world, spool, keep, unapplied } = await spooler()
  for (const sequence of [1, 2]) await keep(sequence)
  await clock.advance(1_000)
  spool.ack(0, 101)
  world.accepted = []
  if (isLost) spool.unapply(0)
  spool.resend(0)
  await clock.advance(2 * recentMs)
  expect([world.accepted, await unapplied(), log.first(0)]).toEqual([resent, resent, 1])
  spool.ack(0, 101)
  expect(await unapplied()).toEqual(resent.slice(1))
})

it.each([false, true])(
  'starts over if the log is replaced while it sends a record (NATS is down: %s)',
  async (isDown) => {
    const { clock, world, spool, keep } = await spooler()
    for (const sequence of [1, 2]) await keep(sequence)
    await clock.advance(100)
    world.isDown = isDown
    spool.resend(0)
    await clock.advance(100)
    world.isDown = false
    await clock.advance(1_000)
    expect(world.accepted).toEqual(isDown ? [1, 1, 2] : [1, 2, 1, 2])
  },
)

it('does not send the backup of a record that NATS has, unless an earlier record is waiting', async () => {
  const { clock, world, spool, keep } = await spooler()
  const kept = spool.append(0, record.slice(), idOf(1), 50)
  expect(spool.isSpooling(0)).toBe(false)
  await Promise.all([kept, clock.advance(1_000)])
  const second = keep(2)
  expect([world.accepted, spool.isSpooling(0)]).toEqual([[], true])
  await second
  await keep(3, 51)
  expect(spool.unsentCount).toBe(2)
  await clock.advance(1_000)
  expect(world.accepted).toEqual([2, 3])
})

it('sends a backup if the log is replaced while it is written', async () => {
  const { clock, world, spool, keep } = await spooler()
  const kept = keep(1, 50)
  spool.resend(0)
  await kept
  await clock.advance(100)
  expect(world.accepted).toEqual([1])
})

it('removes applied records before it closes, and leaves the others to the next run', async () => {
  const { clock, log, world, open, spool, keep } = await spooler(true)
  await keep(1, 50)
  for (const sequence of [2, 3]) await keep(sequence)
  spool.ack(0, 50)
  const closed = spool.close().then(() => [log.first(0), log.isClosed])
  await clock.advance(100)
  expect(await closed).toEqual([2, true])
  world.isDown = false
  await clock.advance(1_000)
  expect(world.accepted).toEqual([])
  const next = open()
  await clock.advance(1_000)
  expect([world.accepted, next.newest(0)]).toEqual([[2, 3], idOf(3)])
})

it('warns once for each outage that lasts ten seconds, and reports its end when all shards are sent', async () => {
  const { clock, logger, world, spool, finish, keep } = await spooler()
  const after = async (waitMs) => (await clock.advance(waitMs), logger.lines.splice(0))
  await keep(1)
  expect(await after(logAfterMs)).toEqual([])
  for (const sequence of [2, 4]) {
    world.isDown = true
    await keep(sequence)
    expect([await after(logAfterMs - 11), await after(1)]).toEqual([[], [{ level: 'warn', why: 'no quorum' }]])
    await finish(spool.append(1, record.slice(), idOf(sequence + 1)))
    expect(await after(logAfterMs)).toEqual([])
    world.isDown = false
    while (!spool.isAllSent) {
      expect(logger.lines).toEqual([])
      await clock.step()
    }
    expect(await after(1_000)).toEqual([{ level: 'info' }])
  }
  world.isDown = true
  await keep(6)
  void spool.close()
  expect(await after(logAfterMs)).toEqual([])
})

it('never takes a record that it has removed for an unapplied one', async () => {
  const { clock, spool, keep } = await spooler()
  await keep(1, 50)
  await keep(2, 51)
  spool.ack(0, 50)
  spool.ack(0, 51)
  await clock.advance(recentMs)
  spool.unapply(0)
  expect(spool.isApplied(0)).toBe(true)
})
