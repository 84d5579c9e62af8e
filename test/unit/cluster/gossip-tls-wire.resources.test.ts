// The connections that carry gossip packets over TLS.
import { queryObjects } from 'node:v8'
import { expect, it } from 'vitest'
import { openTlsWire } from '../../../cluster/gossip/tls-wire.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'

/** A connection that the other side closes at once. */
class EndedStream {
  read = async () => null
  write = async () => {}
  close = () => {}
}

it('releases connections that have ended, and connects again for the next packet', async () => {
  const at = { host: 'self', port: 9094 }
  let connects = 0
  const sockets = {
    listen: async () => ({ address: at, close: async () => {} }),
    connect: async () => (connects++, new EndedStream()),
  }
  const options = { tls: {} as never, tcpTimeoutMs: 1000 }
  const events = { packet() {}, stream() {} }
  const wire = await openTlsWire(sockets as never, at, options, events, silentLogger, new MetricsRegistry())
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 50; i++) wire.send(Uint8Array.of(1), { host: `peer-${i}`, port: 9094 })
    await new Promise((resolve) => setImmediate(resolve))
  }
  expect([connects, queryObjects(EndedStream, { format: 'count' })]).toEqual([100, 0])
  await wire.close()
})
