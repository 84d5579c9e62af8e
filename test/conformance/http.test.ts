import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import { createSecureServer } from 'node:http2'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { nodeHttp } from '../../src/core/ports/node/http/http.ts'
import { simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedNetwork } from '../../src/core/ports/simulated/http.ts'
import { caCertificate, serverCertificate, serverKey } from '../support/certificates.ts'
import { httpConformance } from './http.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-conformance-'))
const authorities = join(directory, 'ca.pem')
writeFileSync(authorities, caCertificate)
afterAll(() => rmSync(directory, { recursive: true }))

/** Joins repeated headers. For some names, `request.headers` would keep only the first. */
function headersOf(raw: readonly string[]): Record<string, string> {
  const headers = {}
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i].toLowerCase()
    headers[name] = name in headers ? `${headers[name]}, ${raw[i + 1]}` : raw[i + 1]
  }
  return headers
}

const certificate = { cert: serverCertificate, key: serverKey }
const over: [name: string, scheme: 'http' | 'https', create: (listener: RequestListener) => Server][] = [
  ['node', 'http', (listener) => createServer(listener)],
  ['node over TLS', 'https', (listener) => createTlsServer(certificate, listener) as unknown as Server],
  [
    'node over HTTP/2',
    'https',
    (listener) =>
      createSecureServer(
        { ...certificate, strictSingleValueFields: false },
        listener as unknown as Parameters<typeof createSecureServer>[1],
      ) as unknown as Server,
  ],
]

for (const [name, scheme, create] of over)
  httpConformance(name, async () => {
    const servers: Server[] = []
    const sockets = new Set<Socket>()
    return {
      http: nodeHttp({
        environment: { SSL_CERT_FILE: authorities, SSL_CERT_DIR: '/no/such/directory' },
        userAgent: 'test',
        lookup: async () => ['127.0.0.1'],
      }),
      async serve(handler) {
        const server = create((request, response) => {
          const chunks: Buffer[] = []
          request.on('data', (chunk: Buffer) => chunks.push(chunk))
          request.on('end', () => {
            const headers = headersOf(request.rawHeaders)
            const reply = handler({
              method: request.method!,
              path: request.url!,
              headers,
              body: Buffer.concat(chunks).toString(),
            })
            if (reply !== null) response.writeHead(reply.status ?? 200, reply.headers).end(reply.body)
          })
        })
        servers.push(server)
        server.on('connection', (socket: Socket) => sockets.add(socket))
        // A second host must have another name.
        const host = servers.length % 2 === 1 ? '127.0.0.1' : 'promhive.test'
        await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
        return `${scheme}://${host}:${(server.address() as AddressInfo).port}`
      },
      deadOrigin: `${scheme}://127.0.0.1:1`,
      run: (promise) => promise,
      async close() {
        for (const socket of sockets) socket.destroy()
        for (const server of servers) await new Promise((resolve) => server.close(resolve))
      },
    }
  })

httpConformance('simulated', async () => {
  const clock = simulatedClock()
  const network = simulatedNetwork(clock, seededRng(1))
  network.faults.latencyMs = [1, 5]
  let hosts = 0
  return {
    http: network.http('me'),
    async serve(handler) {
      const host = `host-${hosts++}:9100`
      network.serve(host, ({ method, url, headers, body }) => {
        const reply = handler({
          method,
          path: url.pathname + url.search,
          headers,
          body: Buffer.from(body ?? []).toString(),
        })
        if (reply === null) return new Promise(() => {})
        return { status: reply.status ?? 200, headers: reply.headers ?? {}, body: Buffer.from(reply.body ?? '') }
      })
      return `http://${host}`
    },
    deadOrigin: 'http://nobody:1',
    async run(promise) {
      let pending = true
      const done = promise.finally(() => (pending = false))
      done.catch(() => {})
      while (pending) await clock.advance(1)
      return done
    },
    close: async () => {},
  }
})
