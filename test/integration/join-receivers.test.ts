import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, it } from 'vitest'
import { unreachedReceivers } from '../../src/cli/join/target-check.ts'

it('join connects to a receiver without sending anything, and names one that is missing', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  const endpoints = [{ kind: 'receiver', host: '127.0.0.1', port }]

  const received = once(server, 'connection').then(([socket]) => socket.toArray())
  expect([await unreachedReceivers(endpoints, []), await received]).toEqual([null, []])

  await once(server.close(), 'close')
  expect(await unreachedReceivers(endpoints, [])).toMatch(`cannot reach 127.0.0.1:${port}, where the hive sends`)
  expect(await unreachedReceivers(endpoints, [port]), 'the port of its own Alertmanager').toBeNull()
})
