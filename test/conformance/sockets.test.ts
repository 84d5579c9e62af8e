import * as tls from 'node:tls'
import * as net from 'node:net'
import { networkInterfaces } from 'node:os'
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import type { TlsOptions } from '../../src/core/model/http-options.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeSockets } from '../../src/core/ports/node/sockets.ts'
import { simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedWire } from '../../src/core/ports/simulated/sockets.ts'
import type { Stream } from '../../src/core/ports/sockets.ts'
import { caCertificate, clientCertificate, clientKey, serverCertificate, serverKey } from '../support/certificates.ts'
import { socketsConformance } from './sockets.ts'

const host = '127.0.0.1'
socketsConformance('node', () => ({
  sockets: nodeSockets(),
  host,
  deadPort: 1,
  clock: nodeClock(),
  run: (promise) => promise,
}))

/** Lets virtual time pass until the promise settles. */
async function runIn<T>(clock: ReturnType<typeof simulatedClock>, promise: Promise<T>): Promise<T> {
  let pending = true
  const done = promise.finally(() => (pending = false))
  done.catch(() => {})
  await clock.settle()
  while (pending) if (!(await clock.step())) throw new Error('nothing more happens')
  return done
}

socketsConformance('simulated', () => {
  const clock = simulatedClock()
  const wire = simulatedWire(clock, seededRng(1))
  wire.faults.delayMs = [1, 5]
  wire.names.set('localhost', [host])
  return { sockets: wire.sockets(host), host, deadPort: 1, clock, run: (promise) => runIn(clock, promise) }
})

const trusting: TlsOptions = {
  ca: caCertificate, caFile: '', cert: '', certFile: '', key: '', keyFile: '', serverName: '', insecureSkipVerify: false, minVersion: '', maxVersion: '',
} // prettier-ignore
const known: TlsOptions = { ...trusting, cert: clientCertificate, key: clientKey }

it('node: TLS, with a client that has to show who it is', async () => {
  const sockets = nodeSockets()
  const serving = {
    cert: serverCertificate,
    key: serverKey,
    ca: caCertificate,
    requestCert: true,
    rejectUnauthorized: true,
  }
  const listener = await sockets.listen(
    { host, port: 0 },
    (stream) => void stream.read().then((bytes) => bytes && stream.write(bytes)),
    () => serving,
  )
  const stream = await sockets.connect({ ...listener.address, timeoutMs: 2000, tls: known })
  expect(stream.secure).toBe(true)
  await stream.write(Buffer.from('hello'))
  expect(Buffer.from((await stream.read())!).toString()).toBe('hello')
  stream.close()
  const stranger = await sockets.connect({ ...listener.address, timeoutMs: 2000, tls: trusting })
  await expect(stranger.read()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  await expect(sockets.connect({ ...listener.address, timeoutMs: 2000, tls: { ...trusting, ca: '' } })).rejects.toThrow(
    'tls: failed to verify certificate: x509: certificate signed by unknown authority',
  )
  await listener.close()
})

const hasV6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === '::1'))
it.skipIf(!hasV6)('node: a socket on all interfaces of IPv6 reaches and hears IPv4', async () => {
  const sockets = nodeSockets()
  const heard = new Promise<string>((resolve) => {
    void sockets
      .datagrams({ host: '::', port: 0 }, (packet, from) =>
        resolve(`${Buffer.from(packet).toString()} from ${from.host}`),
      )
      .then(async (all) => {
        const one = await sockets.datagrams({ host, port: 0 }, (packet, from) => one.send(packet, from))
        all.send(Buffer.from('there and back'), one.address)
      })
  })
  expect(await heard).toBe(`there and back from ${host}`)
})

it('node: a stream turns into TLS on the way, as mail does', async () => {
  const server = net.createServer((socket) => {
    socket.write('ready')
    socket.once('data', () => {
      socket.write('go ahead')
      const secure = new tls.TLSSocket(socket, { isServer: true, cert: serverCertificate, key: serverKey })
      secure.on('data', (bytes: Buffer) => secure.end(`secret ${bytes.toString()}`))
    })
  })
  await new Promise<void>((resolve) => server.listen(0, host, resolve))
  const plain = await nodeSockets().connect({ host, port: (server.address() as net.AddressInfo).port, timeoutMs: 2000 })
  const text = async (stream: Stream): Promise<string> => Buffer.from((await stream.read())!).toString()
  expect(await text(plain)).toBe('ready')
  await plain.write(Buffer.from('STARTTLS'))
  expect(await text(plain)).toBe('go ahead')
  const secure = await plain.startTls(trusting, 'localhost')
  expect([secure.secure, secure.remote]).toEqual([true, plain.remote])
  await secure.write(Buffer.from('word'))
  expect(await text(secure)).toBe('secret word')
  expect(await secure.read()).toBe(null)
  secure.close()
  server.close()
})

it('simulated: a cut line swallows packets and holds streams back until it is mended, one way at a time', async () => {
  const clock = simulatedClock()
  const wire = simulatedWire(clock, seededRng(2))
  const heard: string[] = []
  const hear = (who: string) => (packet: Uint8Array) =>
    void heard.push(`${who} hears ${Buffer.from(packet).toString()}`)
  const a = await wire.sockets('a').datagrams({ host: 'a', port: 1 }, hear('a'))
  const b = await wire.sockets('b').datagrams({ host: 'b', port: 1 }, hear('b'))
  await wire
    .sockets('b')
    .listen({ host: 'b', port: 2 }, (stream) => void stream.read().then((bytes) => hear('b')(bytes!)))
  wire.names.set('b', ['b'])
  const stream = await runIn(clock, wire.sockets('a').connect({ host: 'b', port: 2, timeoutMs: 1000 }))
  wire.setPartitioned('a', 'b', true)
  a.send(Buffer.from('lost'), b.address)
  b.send(Buffer.from('packet'), a.address)
  await stream.write(Buffer.from('stream'))
  await clock.advance(10_000)
  expect(heard).toEqual(['a hears packet'])
  await expect(runIn(clock, wire.sockets('a').connect({ host: 'b', port: 2, timeoutMs: 1000 }))).rejects.toMatchObject({
    code: 'QUERY_TIMEOUT',
  })
  wire.setPartitioned('a', 'b', false)
  await clock.advance(1000)
  expect(heard).toEqual(['a hears packet', 'b hears stream'])
  wire.crash('b')
  a.send(Buffer.from('nobody'), b.address)
  await expect(runIn(clock, wire.sockets('a').connect({ host: 'b', port: 2, timeoutMs: 1000 }))).rejects.toThrow(
    'connection refused',
  )
  await stream.write(Buffer.from('lost too'))
  await expect(runIn(clock, stream.read())).rejects.toThrow('connection reset by peer')
})
