// The other side of the scenario, on loopback: a target, and whatever receives notifications, samples and traces.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { buffer, text } from 'node:stream/consumers'
import { SMTPServer } from 'smtp-server'
import { uncompress } from 'snappyjs'
import { startMockProvider } from '../access/mock-provider.ts'
import { serverCertificate, serverKey } from '../certificates.ts'

export type Services = Awaited<ReturnType<typeof startServices>>

/** Each has its own port, so that connecting to each is a place. */
export async function startServices() {
  const received = { webhook: '', mail: '', write: '', traces: '' }
  const keeping =
    (name, decode = (body) => body) =>
    (request, response) =>
      void buffer(request).then(
        (body) => {
          received[name] += decode(body).toString('latin1')
          response.end()
        },
        () => {}, // the server has ended
      )
  const tls = { cert: serverCertificate, key: serverKey }
  const smtp = new SMTPServer({
    disabledCommands: ['STARTTLS', 'AUTH'],
    disableReverseLookup: true,
    closeTimeout: 1,
    onData: (stream, _, done) =>
      void text(stream).then(
        (mail) => ((received.mail += mail), done()),
        () => {},
      ),
  }).on('error', () => {})
  const servers = {
    target: createTlsServer(tls, ({ headers }, response) =>
      response
        .setHeader('content-type', 'text/plain')
        .end(headers.authorization === 'Bearer token' ? 'scraped 1\n' : ''),
    ),
    discovery: createServer((_, response) =>
      response
        .setHeader('content-type', 'application/json')
        .end(JSON.stringify([{ targets: [`127.0.0.1:${ports.target}`] }])),
    ),
    webhook: createTlsServer(tls, keeping('webhook')),
    write: createServer(keeping('write', uncompress)),
    traces: createServer(keeping('traces')),
    mail: smtp.server,
  }
  await Promise.all(Object.values(servers).map((server) => once(server.listen(0, '127.0.0.1'), 'listening')))
  const provider = await startMockProvider({ id: { email: 'kim@example.org', email_verified: true, groups: [] } })
  const ports = Object.fromEntries(Object.entries(servers).map(([name, server]) => [name, server.address().port]))
  ports.provider = Number(new URL(provider.issuer).port)
  return {
    ports,
    provider,
    received,
    async stop() {
      for (const server of Object.values(servers)) server.close().closeAllConnections?.()
      await provider.stop()
    },
  }
}
