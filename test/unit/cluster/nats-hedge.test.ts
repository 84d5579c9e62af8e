import { expect, it, vi } from 'vitest'
import { Feed } from '../../../cluster/nats/feed.ts'
import { hedge } from '../../../cluster/nats/hedge.ts'
import { Semaphore } from '../../../src/core/base/semaphore.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

it.each([
  { end: 'resolve', outcome: { status: 'fulfilled', value: 'first' } },
  { end: 'reject', outcome: { status: 'rejected', reason: 'first' } },
])('starts no more attempts after a late $end', async ({ end, outcome }) => {
  const clock = simulatedClock(0)
  const attempts = []
  const result = hedge(clock, 700, () => new Promise((resolve, reject) => attempts.push({ resolve, reject })))

  await clock.advance(4_000)
  attempts[0][end]('first')
  attempts[1].reject('timeout')
  expect(await Promise.allSettled([result])).toEqual([outcome])

  await clock.advance(10_000)
  expect(attempts).toHaveLength(3)
})

it('a cancelled feed asks for no more consumers or records', async () => {
  const clock = simulatedClock(0)
  const add = vi.fn(() => new Promise(() => {}))
  const getMessage = vi.fn(async () => null)
  const link = {
    options: { clock },
    connected: true,
    pollPermits: new Semaphore(1),
    connection: { rtt: async () => 1 },
    manager: { streams: { getMessage } },
    unreadableStreams: new Map(),
    onConnectionChange: () => () => {},
    hedgedRequest: (request) => hedge(clock, 700, async () => request({ consumers: { add } })),
  }
  const feed = new Feed({ link, stream: 'log', from: 1, fetchEnds: async () => ({ first: 1, end: 1 }) })

  await clock.advance(1_000)
  expect(getMessage).toHaveBeenCalled()
  getMessage.mockClear()
  feed.cancel()
  await clock.advance(10_000)

  expect(add).toHaveBeenCalledTimes(2)
  expect(getMessage).not.toHaveBeenCalled()
})
