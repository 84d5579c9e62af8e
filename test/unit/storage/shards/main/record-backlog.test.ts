// How a query gets time in a storage worker that has a backlog of records.
import { expect, it } from 'vitest'
import { simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { RecordBacklog, unappliedBytesMax } from '../../../../../src/storage/shards/main/record-backlog.ts'

/** A query has arrived behind records of this size, and a reader wants to send more. */
function behindRecords(bytes) {
  const clock = simulatedClock()
  const backlog = new RecordBacklog(clock)
  backlog.sent(bytes)
  const endQuery = backlog.beginRequest()

  let hasRoom = false
  void backlog.waitForRoom().then(() => (hasRoom = true))
  const hasRoomAfter = async (ms) => {
    await clock.advance(ms)
    return hasRoom
  }
  return { backlog, endQuery, hasRoomAfter }
}

it('does not hold up readers for a query while the records are within their limit', async () => {
  expect(await behindRecords(unappliedBytesMax).hasRoomAfter(1)).toBe(true)
})

it('lets readers continue as soon as the query has ended', async () => {
  const { backlog, endQuery, hasRoomAfter } = behindRecords(unappliedBytesMax + 1)
  backlog.applied(1)
  expect(await hasRoomAfter(60_000)).toBe(false)

  endQuery()
  expect(await hasRoomAfter(1)).toBe(true)
})

it.each([
  { name: 'half of the time that the records took', recordsMs: 1_000, queryMs: 500 },
  { name: 'two seconds at most', recordsMs: 60_000, queryMs: 2_000 },
])('leaves a long query $name, even if new records arrive', async ({ recordsMs, queryMs }) => {
  const { backlog, hasRoomAfter } = behindRecords(unappliedBytesMax + 1)
  await hasRoomAfter(recordsMs)
  backlog.sent(100)
  backlog.applied(unappliedBytesMax + 1)

  expect(await hasRoomAfter(queryMs - 1)).toBe(false)
  expect(await hasRoomAfter(1)).toBe(true)
})

it.each([
  { name: 'a quick worker keeps the full limit', recordsMs: 900, bytesMax: unappliedBytesMax },
  { name: 'a slow worker gets the records of half a second', recordsMs: 8_000, bytesMax: 1 << 20 },
  { name: 'a worker that was frozen still gets some records', recordsMs: 600_000, bytesMax: 256 << 10 },
])('$name', async ({ recordsMs, bytesMax }) => {
  const { backlog, hasRoomAfter } = behindRecords(16 << 20)
  await hasRoomAfter(recordsMs)
  backlog.applied(16 << 20)
  expect(backlog.bytesMax).toBeCloseTo(bytesMax)
})
