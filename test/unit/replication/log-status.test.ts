import { expect, it } from 'vitest'
import { partitionedMs, unresponsiveMs } from '../../../actors/membership/timers.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { LogStatus } from '../../../src/replication/writing/log-status.ts'

async function node() {
  const clock = simulatedClock(1.7e12)
  await clock.advance(60_000)
  const nats = {
    isDown: false,
    refresh: () => (nats.isDown ? Promise.reject(new Error('down')) : Promise.resolve({ first: 1, end: 5 })),
  }
  const status = new LogStatus(nats, clock)
  return { clock, nats, status, append: (kind) => status.noteAppend({ kind }, clock.monotonicMs()) }
}

it.each([
  {
    name: 'stays sure after a short silence',
    quietMs: partitionedMs,
    sureMs: partitionedMs,
    sureAfterResponseMs: partitionedMs + 10,
  },
  { name: 'starts over after a longer silence', quietMs: partitionedMs + 1, sureMs: 0, sureAfterResponseMs: 10 },
])('a node $name', async ({ quietMs, sureMs, sureAfterResponseMs }) => {
  const { clock, status } = await node()
  await clock.advance(quietMs)
  expect([status.unsureMs, status.sureMs]).toEqual([quietMs, sureMs])
  await status.refresh(0)
  await clock.advance(10)
  expect([status.unsureMs, status.sureMs, status.sinceFailureMs]).toEqual([10, sureAfterResponseMs, Infinity])
})

it('does not trust the end of a log from the first failed append until an append succeeds', async () => {
  const { clock, status, append } = await node()
  const failedMs = clock.monotonicMs()
  status.confirmed.receive(0, 5)
  append('ambiguous')
  await clock.advance(100)
  append('unavailable')
  await expect(status.endOf(0)).rejects.toThrow('NATS accepts no records')
  expect([status.unsureMs, status.confirmed.completeMs(0)]).toEqual([100, failedMs])
  append('ok')
  expect([await status.endOf(0), status.unsureMs, status.confirmed.completeMs(0)]).toEqual([5, 0, failedMs + 100])
})

it('calls NATS unresponsive only if a request has failed, and none has succeeded for some seconds', async () => {
  const { clock, nats, status, append } = await node()
  append('unavailable')
  append('ok')
  await clock.advance(2 * unresponsiveMs)
  expect(status.isUnresponsive).toBe(false)
  append('ok')
  await clock.advance(unresponsiveMs)
  nats.isDown = true
  await expect(status.refresh(0)).rejects.toThrow('down')
  expect(status.isUnresponsive).toBe(false)
  await clock.advance(1)
  expect([status.isUnresponsive, status.sinceFailureMs]).toEqual([true, 1])
})

it('takes a full log for a response, and remembers it for 30 seconds', async () => {
  const { clock, status, append } = await node()
  append('ok')
  expect(status.isFull).toBe(false)
  append('full')
  await clock.advance(29_999)
  expect([status.isFull, status.sinceFailureMs]).toEqual([true, Infinity])
  await clock.advance(1)
  expect(status.isFull).toBe(false)
})

it('takes a record that is too big for neither a failure nor a response', async () => {
  const { clock, status, append } = await node()
  append('tooBig')
  await clock.advance(partitionedMs + 1)
  expect([status.isDown, await status.endOf(0)]).toEqual([false, 5])

  append('unavailable')
  append('tooBig')
  await clock.advance(partitionedMs + 1)
  expect(status.isDown).toBe(true)
})
