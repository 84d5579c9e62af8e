// A request that was given up must not arrive later. Only a reset makes the kernel discard the bytes that are still to
// be sent.
import { once } from 'node:events'
import * as net from 'node:net'
import { setImmediate } from 'node:timers/promises'
import * as tls from 'node:tls'
import { expect, it, onTestFinished } from 'vitest'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../../src/core/model/http-options.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { caCertificate, serverCertificate, serverKey } from '../../support/certificates.ts'

it.each([
  { scheme: 'http', event: 'connection', open: () => net.createServer() },
  {
    scheme: 'https',
    event: 'secureConnection',
    open: () => tls.createServer({ cert: serverCertificate, key: serverKey }),
  },
])('resets the connection of an abandoned POST by $scheme', async ({ scheme, event, open }) => {
  const server = open().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')

  const options = { ...defaultHttpClientOptions, tls: { ...defaultTlsOptions, ca: caCertificate } }
  const client = nodeHttp({ environment: {}, userAgent: 'test' }).client(options)
  const url = `${scheme}://127.0.0.1:${(server.address() as net.AddressInfo).port}/`
  const cancel = new AbortController()
  const response = client.request({
    method: 'POST',
    url,
    body: Buffer.from('firing'),
    timeoutMs: 60_000,
    bodyBytesMax: 0,
    signal: cancel.signal,
  })
  const [socket] = await once(server, event)
  await once(socket, 'data')
  // The server has yet to write its session tickets, and that write would take the error
  await setImmediate()

  const ended = once(socket, 'end')
  cancel.abort()
  await expect(response).rejects.toThrow('context canceled')
  await expect(ended).rejects.toMatchObject({ code: 'ECONNRESET' })
})
