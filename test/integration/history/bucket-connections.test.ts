// The limits of connections in a bucket's `http_config`, on real sockets.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTcpServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { nodeClock } from '../../../src/core/ports/node/clock.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { bucketOf, testPorts } from '../../support/buckets/objstore.ts'

async function bucketOn(server, settings) {
  const sockets = []
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const yaml = `type: S3\nconfig: { bucket: b, endpoint: "127.0.0.1:${server.address().port}", access_key: a, secret_key: s, ${settings} }`
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  return {
    sockets,
    bucket: bucketOf(
      yaml,
      testPorts(nodeClock(), simulatedDisk(seededRng(1)), nodeHttp({ environment: {}, userAgent: 'test' })),
    ),
  }
}

it.each([
  ['', 3],
  ['idle_conn_timeout: 10ms', 6],
  ['max_idle_conns: 1', 5],
  ['max_idle_conns_per_host: 2', 4],
  ['max_conns_per_host: 1', 1],
])('twice three concurrent requests with { %s } open %i connections', async (settings, connections) => {
  const server = createServer({ keepAliveTimeout: 60_000 }, (_, response) => response.end('1'))
  const { bucket, sockets } = await bucketOn(server, `insecure: true, http_config: { ${settings} }`)
  for (let round = 0; round < 2; round++) {
    await Promise.all(['a', 'b', 'c'].map((key) => bucket.get(key)))
    await sleep(30)
  }
  expect(sockets).toHaveLength(connections)
})

it('tls_handshake_timeout ends a handshake that gets no response', async () => {
  const { bucket } = await bucketOn(createTcpServer(), 'max_retries: 1, http_config: { tls_handshake_timeout: 20ms }')
  await expect(bucket.get('a')).rejects.toThrow('TLS handshake timeout')
})
