// NATS 2.10 and newer follow the last record of a full batch with the status "409 Batch Completed".
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { Semaphore } from '../../../src/core/base/semaphore.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { Feed } from '../../../cluster/nats/feed.ts'
import { encodeRecord } from '../../../cluster/nats/record.ts'

const end = 5_000
const data = encodeRecord(new Uint8Array(3), 1, 1)

function server(clock) {
  const subscriptions = []
  const link = {
    options: { clock, logger: silentLogger },
    connected: true,
    unreadableStreams: new Map(),
    batchRecordsMax: Infinity,
    payloadBytesMax: 1 << 20,
    backlogPermits: new Semaphore(8),
    onConnectionChange: () => () => {},
    hedgedRequest: async () => ({ name: 'c', num_pending: end }),
    connection: {
      subscribe(_, { callback }) {
        const number = subscriptions.push({ hear: (message) => callback(null, message), offset: 0 }) - 1
        return { unsubscribe: () => {}, getSubject: () => number }
      },
      publish: (_, request, { reply }) => clock.after(1, () => serve(subscriptions[reply], JSON.parse(request).batch)),
    },
  }
  const serve = (to, batch) => {
    for (; batch > 0 && to.offset < end; batch--)
      to.hear({ reply: `$JS.ACK.log.c.1.${++to.offset}.1.1.${end - to.offset}`, data })
    if (batch === 0) to.hear({ headers: { code: 409, description: 'Batch Completed' } })
  }
  return link
}

it('reads a backlog at once while feeds that have caught up wait for new records', async () => {
  const clock = simulatedClock(1.7e12)
  const link = server(clock)
  for (let backlog = 0; backlog < 3; backlog++) {
    let last = 0
    const feed = new Feed({
      link,
      stream: 'log',
      from: 1,
      inbox: 'i',
      fetchEnds: async () => ({ first: 1, end }),
      end: () => end,
      handler: ({ offset }) => (last = offset),
      failed: expect.fail,
    })
    await clock.advance(1_000)
    onTestFinished(() => feed.cancel())
    expect(last).toBe(end)
  }
})
