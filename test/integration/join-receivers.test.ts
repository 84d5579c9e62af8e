import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { unreachedReceivers, unreachedTargets } from '../../src/cli/join/target-check.ts'
import { nodeRouteTester } from '../../src/core/ports/node/http/route-tester.ts'

const tester = nodeRouteTester({})

it('join connects to a receiver without sending anything, and names one that is missing', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  const endpoints = [{ kind: 'receiver', host: '127.0.0.1', port }]

  const received = once(server, 'connection').then(([socket]) => socket.toArray())
  expect([await unreachedReceivers(endpoints, [], tester), await received]).toEqual([null, []])

  await once(server.close(), 'close')
  expect(await unreachedReceivers(endpoints, [], tester)).toMatch(
    `cannot reach 127.0.0.1:${port}, where the hive sends`,
  )
  expect(await unreachedReceivers(endpoints, [port], tester), 'the port of its own Alertmanager').toBeNull()
})

it.each([
  { name: 'opens a tunnel', isHttps: true, status: 200, isReached: true },
  { name: 'refuses this machine', isHttps: true, status: 403, isReached: false },
  { name: 'forwards plain HTTP', isHttps: false, status: 403, isReached: true },
])('join tests a target through a proxy that $name', async ({ isHttps, status, isReached }) => {
  const requests = []
  const proxy = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', (head) => {
        requests.push(String(head))
        socket.end(`HTTP/1.1 ${status} \r\n\r\n`)
      }),
  ).listen(0, '127.0.0.1')
  onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  const address = `127.0.0.1:${proxy.address().port}`

  // Nothing listens at the target's address, so a direct connection would fail
  const route = {
    server: { host: '127.0.0.1', port: 1 },
    isHttps,
    proxy: { proxyUrl: `http://user:secret@${address}` },
  }
  const problem = await unreachedTargets([{ kind: 'remote', ...route.server, route }], tester)

  const refusal = expect.stringContaining(`cannot reach 127.0.0.1:1 through the proxy ${address}, which`)
  expect(problem).toEqual(isReached ? null : refusal)
  expect(requests).toEqual(isHttps ? [expect.stringMatching(/^CONNECT 127\.0\.0\.1:1 .*Proxy-Authorization/s)] : [])
})
