// Which records go to a storage worker in one message, and when.
import { expect, it } from 'vitest'
import { unappliedBytesMax } from '../../../../src/storage/shards/main/record-backlog.ts'
import { WorkerOutbox } from '../../../../src/storage/shards/main/worker-outbox.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

function outbox() {
  const clock = simulatedClock()
  const sent = []
  const box = new WorkerOutbox(clock, (records) =>
    sent.push(records.map(({ shard, offset }) => `${shard}:${offset}`).join(' ')),
  )
  const record = (shard, offset, bytes = 8) => ({ shard, offset, bytes: new Uint8Array(bytes) })
  return { box, clock, sent, record }
}

it('sends the records of a moment together, and in a replay 256 KiB at a time', async () => {
  const { box, clock, sent, record } = outbox()
  box.add(record(0, 1), false)
  box.add(record(1, 1), false)
  await clock.settle()
  for (const offset of [2, 3, 4]) box.add(record(0, offset, 100 << 10), true)
  await clock.settle()
  box.add(record(0, 5), true)
  box.add(record(0, 6), false)
  await clock.settle()
  expect(sent).toEqual(['0:1 1:1', '0:2 0:3 0:4', '0:5 0:6'])
})

it('lets records that nobody needs wait for ten seconds, or until somebody needs their shard', async () => {
  const { box, clock, sent, record } = outbox()
  box.defer(record(0, 1))
  box.defer(record(1, 1))
  await clock.advance(9_000)
  expect([sent, box.newestDeferred(1)]).toEqual([[], 1])
  box.sendDeferred([1])
  box.sendDeferred([2])
  expect(sent).toEqual(['1:1'])
  await clock.advance(1_000)
  expect(sent).toEqual(['1:1', '0:1'])
})

it('keeps the order of a shard, and sends early where much waits', async () => {
  const { box, clock, sent, record } = outbox()
  box.defer(record(0, 1))
  box.defer(record(1, 1))
  box.add(record(0, 2), false)
  await clock.settle()
  expect(sent).toEqual(['0:1 0:2'])
  box.forget(1)
  for (const offset of [3, 4, 5]) box.defer(record(0, offset, 2 << 20))
  expect(sent).toEqual(['0:1 0:2', '0:3 0:4 0:5'])
  await clock.advance(10_000)
  expect(sent).toHaveLength(2)
})

it.each([
  ['has applied some', (box) => box.backlog.applied(1)],
  ['has ended', (box) => box.clear()],
])('has no room beyond its limit of unapplied records, until the worker %s', async (_, makeRoom) => {
  const { box, clock, record } = outbox()
  box.add(record(0, 1, unappliedBytesMax), false)
  box.flush()
  await box.backlog.waitForRoom()
  box.add(record(0, 2, 1), false)
  box.flush()
  let woken = 0
  for (let reader = 0; reader < 2; reader++) void box.backlog.waitForRoom().then(() => woken++)
  await clock.settle()
  expect(woken).toBe(0)
  makeRoom(box)
  await clock.settle()
  expect(woken).toBe(2)
})
