// A NATS server that has not caught up with the others says that it is there, and brings no records: another consumer
// is made until one is at a server that has them.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { Feed } from '../../../cluster/nats/feed.ts'
import { encodeRecord } from '../../../cluster/nats/record.ts'

it('leaves a server that stays behind', async () => {
  const clock = simulatedClock(1.7e12)
  const seen = []
  let consumers = 0
  let hear = () => {}
  const heartbeat = { headers: { code: 100, description: 'Idle Heartbeat' } }
  const record = { reply: '$JS.ACK.log.c.1.1.1.1700000000.0', data: encodeRecord(new Uint8Array(3), 1, 1) }
  const link = {
    options: { clock, logger: silentLogger },
    connected: true,
    unreadableStreams: new Map(),
    batchRecordsMax: 256,
    payloadBytesMax: 1 << 20,
    onConnectionChange: () => () => {},
    hedgedRequest: async () => ({ name: `c${++consumers}`, num_pending: 1 }),
    connection: {
      subscribe: (_, { callback }) => ((hear = callback), { unsubscribe: () => {}, getSubject: () => 'inbox' }),
      publish: () => consumers === 5 && queueMicrotask(() => hear(null, record)),
    },
  }
  const fetchEnds = async () => ({ first: 1, end: 1 })
  const feed = new Feed({
    link,
    stream: 'log',
    from: 1,
    inbox: 'i',
    fetchEnds,
    end: () => 1,
    handler: ({ offset }) => seen.push(offset),
    failed: expect.fail,
  })
  for (let second = 0; second < 40; second++) {
    await clock.advance(1_000)
    hear(null, heartbeat)
  }
  expect([seen, consumers]).toEqual([[1], 5])
  feed.cancel()
})
