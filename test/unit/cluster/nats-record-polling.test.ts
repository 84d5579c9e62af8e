// A feed whose consumer is late, and a stream leader that responds to requests for single records.
import { JetStreamApiError } from '@nats-io/jetstream'
import { expect, it, onTestFinished } from 'vitest'
import { Feed } from '../../../cluster/nats/feed.ts'
import { encodeRecord } from '../../../cluster/nats/record.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { Semaphore } from '../../../src/core/base/semaphore.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

const data = encodeRecord(new Uint8Array(3), 1, 1)

/** `stream.seconds` has the time at which each record was stored; null while there is no leader. */
function follow(stream, options = {}) {
  const clock = simulatedClock(0)
  const consumer = Promise.withResolvers()
  const seen = []
  const readTimes = []
  let hear

  const getMessage = async (_, { seq }) => {
    readTimes.push(clock.monotonicMs())
    await stream.response
    if (stream.seconds === null) throw new Error('timeout')
    return seq > stream.seconds.length ? null : { seq, data, timestamp: `1970-01-01T00:00:${stream.seconds[seq - 1]}Z` }
  }
  const link = {
    options: { clock, logger: silentLogger },
    connected: true,
    unreadableStreams: new Map(),
    pollPermits: new Semaphore(1),
    batchRecordsMax: Infinity,
    onConnectionChange: () => () => {},
    hedgedRequest: () => consumer.promise,
    manager: { streams: { getMessage } },
    connection: {
      subscribe: (_, { callback }) => ((hear = callback), { unsubscribe: () => {}, getSubject: () => 'inbox' }),
      rtt: async () => stream.roundTripMs ?? 1,
      publish: () => {},
    },
  }
  const feed = new Feed({
    link,
    from: 1,
    fetchEnds: async () => ({ first: 1, end: 2 }),
    end: () => 2,
    handler: ({ offset }) => seen.push(offset),
    failed: ({ kind }) => seen.push(kind),
    ...options,
  })
  onTestFinished(() => feed.cancel())

  async function consume(nanoseconds) {
    consumer.resolve({ name: 'c', num_pending: nanoseconds.length })
    await clock.advance(1)
    for (const [i, time] of nanoseconds.entries()) hear(null, { reply: `$JS.ACK.log.c.1.${i + 1}.1.${time}.0`, data })
  }
  return { clock, link, feed, seen, readTimes, consume }
}

it.each([
  { polled: '11', consumed: 11e9, next: 3 },
  { polled: '11.05', consumed: 11.05e9, next: 3 },
  { polled: '11.999999999', consumed: 11_999_999_999, next: 3 },
  { polled: '11', consumed: 11e9 + 1, next: 'regressed' },
])('a consumer has the record of $polled s at $consumed ns: $next', async ({ polled, consumed, next }) => {
  const { clock, seen, consume } = follow({ seconds: [10, polled] })
  await clock.advance(1_000)
  expect(seen).toEqual([1, 2])

  await consume([10e9, consumed, 13e9])
  expect(seen).toEqual([1, 2, next])
})

it.each([
  { name: 'continues with a new leader', seconds: [10, 11, 21], next: 3 },
  { name: 'notices that a new leader has reused an offset', seconds: [10, 20, 21], next: 'regressed' },
])('polling $name', async ({ seconds, next }) => {
  const stream = {}
  const { clock, seen } = follow(stream)
  for (stream.seconds of [[10, 11], null, seconds]) await clock.advance(1_000)
  expect(seen).toEqual([1, 2, next])
})

it('polling notices that offsets were reused between two requests', async () => {
  const stream = { seconds: [10, 11] }
  const { clock, seen } = follow(stream)
  await clock.advance(1_000)

  stream.seconds = [20, 21, 22]
  await clock.advance(5_000)
  expect(seen).toEqual([1, 2, 'regressed'])
})

it.each([
  { roundTripMs: 250, delivered: [1, 2] },
  { roundTripMs: 251, delivered: [] },
])('polling delivers $delivered with round trips of $roundTripMs ms', async ({ roundTripMs, delivered }) => {
  const { clock, seen } = follow({ seconds: [10, 11], roundTripMs })
  await clock.advance(5_000)
  expect(seen).toEqual(delivered)
})

it('polling waits until the reader has room', async () => {
  const room = Promise.withResolvers()
  const { clock, seen } = follow({ seconds: [10, 11] }, { room: () => room.promise })
  await clock.advance(1_000)
  expect(seen).toEqual([])

  room.resolve()
  await clock.advance(1)
  expect(seen).toEqual([1, 2])
})

it('a cluster that creates the consumer quickly is not polled', async () => {
  const { clock, readTimes, consume } = follow({ seconds: [10, 11] })
  await clock.advance(100)
  await consume([10e9, 11e9])
  await clock.advance(2_000)
  expect(readTimes).toEqual([])
})

it('polling reads a backlog at once, then pauses between requests, and ends with the consumer', async () => {
  const { clock, seen, readTimes, consume } = follow({ seconds: [10, 11] })
  await clock.advance(300)
  expect(seen).toEqual([1, 2])

  await clock.advance(500)
  await consume([10e9, 11e9])
  await clock.advance(2_000)
  expect(readTimes.filter((ms) => ms > 300)).toEqual([500, 750])
})

it('polling pauses for several round trips on a congested connection', async () => {
  const stream = { seconds: [10, 11], roundTripMs: 500 }
  const { clock, readTimes } = follow(stream)
  await clock.advance(1_000)

  stream.roundTripMs = 1
  await clock.advance(5_000)
  expect(readTimes[0]).toBe(4_500)
})

it('polling drops a response that arrives after the feed was cancelled', async () => {
  const response = Promise.withResolvers()
  const { clock, feed, seen, readTimes } = follow({ seconds: [10, 11], response: response.promise })
  await clock.advance(1_000)

  feed.cancel()
  response.resolve()
  await clock.advance(1_000)
  expect({ seen, reads: readTimes.length }).toEqual({ seen: [], reads: 1 })
})

it.each([
  { description: 'stream not found', err_code: 10059, refusals: 0 },
  { description: 'maximum consumers limit reached', err_code: 10026, refusals: 1 },
])('a consumer that fails with $description counts as $refusals refusals', async ({ refusals, ...error }) => {
  const { clock, link } = follow({ seconds: [] })
  link.hedgedRequest = () => Promise.reject(new JetStreamApiError({ code: 400, ...error }))
  await clock.advance(100)
  expect(link.unreadableStreams.size).toBe(refusals)
})
