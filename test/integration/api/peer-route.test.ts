import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { peerSecretHeader } from '../../../protocols/bus/peer-message.ts'
import { servePeer } from '../../../src/server/hive/peer-route.ts'

it.each([
  ['right', 2, 200],
  ['right', (64 << 20) + 1, 413],
  ['wrong', 64 << 20, 403],
  ['', 64 << 20, 403],
])('responds to the secret %j after 2 of %i bytes with %i', async (secret, bytes, status) => {
  const echo = { respond: async (_secret, body) => ({ status: 200, body }) }
  const deps = { membership: { table: { secret: 'right' } } }
  const server = createServer((incoming, response) => void servePeer(echo, deps, incoming, response))
  onTestFinished(() => server[Symbol.asyncDispose]())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const headers = { [peerSecretHeader]: secret, 'content-length': bytes }
  const sent = request({ host: '127.0.0.1', port: server.address().port, method: 'POST', headers })
  sent.write('ab')
  const [response] = await once(sent, 'response')
  sent.destroy()
  expect(response.statusCode).toBe(status)
})
