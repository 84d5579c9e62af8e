// The Kafka producer where there is no working broker: every attempt ends, and names its cause.
import { once } from 'node:events'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { nodeKafkaProducer } from '../../../src/core/ports/node/kafka.ts'
import { freePort } from '../../support/processes.ts'

function producerOf(brokers: string[], timeoutMs?: number) {
  const producer = nodeKafkaProducer(
    { brokers, topic: 't', clientId: 'am', acks: 'leader', compression: 'zstd', tls: null },
    timeoutMs,
  )
  onTestFinished(() => producer.close())
  return {
    close: () => producer.close(),
    send: () => producer.send(Uint8Array.of(1), [{ timeMs: 1, value: Uint8Array.of(2) }]),
  }
}

async function listen(accept: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => accept(socket.on('error', () => {}).resume())).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

it('a broker that is down, followed by one with an invalid port', { timeout: 30_000 }, async () => {
  const { send } = producerOf([`127.0.0.1:${await freePort()}`, '127.0.0.1:99999'])
  expect(await send()).toEqual({
    kind: 'network',
    message: expect.stringContaining('ECONNREFUSED'),
    isPermanent: false,
  })
  expect(await producerOf(['127.0.0.1:x']).send()).toMatchObject({ message: 'no broker has a valid port: 127.0.0.1:x' })
})

it.each([
  ['says nothing', () => {}, 'timeout'],
  ['speaks HTTP', (socket: Socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'), expect.any(String)],
  ['sends an empty response', (socket: Socket) => socket.once('data', () => socket.write(Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 1))), expect.any(String)],
])('a server that %s', { timeout: 30_000 }, async (_, accept, kind) => {
  expect(await producerOf([await listen(accept)], 200).send()).toMatchObject({ kind, isPermanent: false })
}) // prettier-ignore

it('closing ends a running attempt and its connection', { timeout: 30_000 }, async () => {
  const accepted = Promise.withResolvers<Socket>()
  const { send, close } = producerOf([await listen(accepted.resolve)], 3_600_000)
  const sending = send()
  const closed = once(await accepted.promise, 'close')
  close()
  expect([await sending, await send()]).toMatchObject([
    { message: 'the producer is closed' },
    { message: 'the producer is closed' },
  ])
  await closed
})
