// What the servers took just before they went away comes to no replica until they are back: readers see it before,
// and wait for it no longer.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { HiveLog } from '../../../src/replication/writing/hive-log.ts'
import { Spool } from '../../../src/replication/spooling/spool.ts'
import { recentMs } from '../../../actors/membership/timers.ts'

it('shows what no replica has applied', async () => {
  const clock = simulatedClock(1.7e12)
  const log = await openEmbeddedLog({ disk: simulatedDisk(seededRng(1)), directory: '/kept', pause: () => Promise.resolve() })
  let isAway = false
  let offset = 0
  const hiveLog = new HiveLog({ append: async () => (isAway ? { kind: 'unavailable', why: '' } : { kind: 'ok', offset: ++offset }) }, clock)
  const shown = []
  const show = async () => void shown.splice(0, Infinity, ...(await Array.fromAsync(log.read(0, 1), ({ sequence }) => sequence)))
  hiveLog.keepIn(
    new Spool({
      log,
      bytes: () => 0,
      bytesMax: 1e9,
      shards: 1,
      show,
      clock,
      logger: silentLogger,
      send: (...given) => hiveLog.send(...given),
    }),
  )
  const append = (sequence) => hiveLog.append(0, new Uint8Array(100), { publisher: 1, sequence })
  await append(1)
  hiveLog.applied(0, 1)
  await clock.advance(10_000)
  expect([shown, hiveLog.written(0)]).toEqual([[], 1])
  await append(2)
  await append(3)
  isAway = true
  await clock.advance(1_000)
  expect([shown, hiveLog.written(0)]).toEqual([[], 3])
  await clock.advance(3_000)
  expect([shown, hiveLog.written(0)]).toEqual([[4, 6], 1])
})

it.each([
  ['slow', 0],
  ['full', Infinity],
])('sends what the servers have lost before anything newer, also where the disk is %s', async (_, fullMs) => {
  const clock = simulatedClock(1.7e12)
  const kept = await openEmbeddedLog({ disk: simulatedDisk(seededRng(1)), directory: '/kept', pause: () => Promise.resolve() })
  const append = async (...record) => {
    await clock.sleep(500)
    return clock.nowMs() < 1.7e12 + fullMs ? { kind: 'full', why: '' } : kept.append(...record)
  }
  const taken = []
  const servers = { append: async (_, bytes) => ({ kind: 'ok', offset: taken.push(bytes[0]) }), expect: () => {} }
  const hiveLog = new HiveLog(servers, clock)
  const log = { append, end: () => kept.end(0), first: () => kept.first(0), read: (...span) => kept.read(...span), trim: async () => {} }
  const send = (...given) => hiveLog.send(...given)
  const parts = { log, bytes: () => 0, bytesMax: 1e9, shards: 1, show: async () => {}, clock, logger: silentLogger, send }
  hiveLog.keepIn(new Spool(parts))
  hiveLog.use(0, 1)
  const write = (sequence) => hiveLog.append(0, new Uint8Array(100).fill(sequence), { publisher: 1, sequence })
  await write(1)
  hiveLog.applied(0, 1)
  await write(2)
  taken.length = 0
  hiveLog.use(0, 2 ** 32)
  await clock.advance(fullMs === 0 ? 100 : 600)
  const newer = write(3)
  await clock.advance(5_000)
  expect((await newer).kind).toBe(fullMs === 0 ? 'spooled' : 'ok')
  expect(taken).toEqual([1, 2, 3])
  // Queries have a warning until a replica has applied the resent records
  expect(hiveLog.hasResent(0, 2 ** 32)).toBe(false)
  hiveLog.applied(0, 3)
  expect(hiveLog.hasResent(0, 2 ** 32)).toBe(true)
})

// A: acked at once. S: spooled during an outage, and acked afterwards. W: waits in the spool when the log is lost.
it.each(['AW', 'AAWW', 'S', 'SW', 'ASAW', 'SASAS'])('gives a new log all recent records in order: %s', async (history) => {
  const clock = simulatedClock(1.7e12)
  const log = await openEmbeddedLog({ disk: simulatedDisk(seededRng(1)), directory: '/kept', pause: () => Promise.resolve() })
  let [isDown, offset, lastSequence] = [false, 0, 0]
  let applied = []
  const append = async (_, bytes, { sequence }) => {
    if (isDown) return { kind: 'unavailable', why: '' }
    if (sequence > lastSequence) applied.push(bytes[99])
    lastSequence = Math.max(lastSequence, sequence)
    const at = ++offset
    clock.after(1, () => hiveLog.applied(0, at))
    return { kind: 'ok', offset: at }
  }
  const hiveLog = new HiveLog({ append, expect: () => {} }, clock)
  const send = (...given) => hiveLog.send(...given)
  hiveLog.keepIn(new Spool({ log, bytes: () => 0, bytesMax: 1e9, shards: 1, show: async () => {}, clock, logger: silentLogger, send }))
  hiveLog.use(0, 1)
  for (const [i, kind] of Array.from(history).entries()) {
    isDown = kind !== 'A'
    void hiveLog.append(0, new Uint8Array(100).fill(i + 1, 99), { publisher: 1, sequence: i + 1 })
    await clock.advance(kind === 'A' ? 10 : 1_000)
    isDown = kind === 'W'
    await clock.advance(600)
  }
  ;[isDown, offset, lastSequence, applied] = [false, 2 ** 32, 0, []]
  hiveLog.use(0, 2 ** 32)
  await clock.advance(15_000)
  expect(applied).toEqual(Array.from(history, (_, i) => i + 1))
  expect(log.first(0)).toBe(log.end(0) + 1)
})

it.each([
  [recentMs - 1, [1]],
  [recentMs + 1, []],
])('a spooled record was applied %i ms before its log is lost: sent again are %j', async (afterMs, expected) => {
  const clock = simulatedClock(1.7e12)
  const log = await openEmbeddedLog({ disk: simulatedDisk(seededRng(1)), directory: '/kept', pause: () => Promise.resolve() })
  const sent = []
  const send = async (_shard, _bytes, { sequence }) => ({ kind: 'ok', offset: sent.push(sequence) })
  const spool = new Spool({ log, bytes: () => 0, bytesMax: 1e9, shards: 1, show: async () => {}, clock, logger: silentLogger, send })
  await spool.keep(0, new Uint8Array(100), { publisher: 1, sequence: 1 })
  await clock.advance(1)
  spool.applied(0, 1)
  await clock.advance(afterMs)
  expect(sent.splice(0)).toEqual([1])
  spool.unapply(0)
  spool.again(0)
  await clock.advance(2 * recentMs)
  expect(sent).toEqual(expected)
  // A record that was sent again stays until the new log's replicas have applied it
  expect(spool.isTrimmed(0)).toBe(expected.length === 0)
})
