// Calls for which Node throws synchronously. In a callback of an adapter, that would end the process.
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import os from 'node:os'
import { expect, it, onTestFinished, vi } from 'vitest'
import { race } from '../../../src/core/ports/node/net/dial.ts'
import { nodeSockets } from '../../../src/core/ports/node/sockets.ts'

it.each(['localhost', '127.0.0.1'])('connecting to an invalid port of %s is an expected error', async (host) => {
  await expect(nodeSockets().connect({ host, port: 99_999, timeoutMs: 30_000 })).rejects.toMatchObject({
    code: 'UNAVAILABLE',
  })
})

it.each([0, 99_999])('a datagram to port %i is dropped', async (port) => {
  const datagrams = await nodeSockets().datagrams({ host: '127.0.0.1', port: 0 }, () => {})
  onTestFinished(() => datagrams.close())
  expect(() => datagrams.send(Uint8Array.of(1), { host: '127.0.0.1', port })).not.toThrow()
})

it('IPv4 comes first if the network interfaces cannot be listed', () => {
  const listing = vi.spyOn(os, 'networkInterfaces').mockImplementation(() => {
    throw new Error('uv_interface_addresses returned EMFILE')
  })
  syncBuiltinESMExports()
  onTestFinished(() => (listing.mockRestore(), syncBuiltinESMExports()))
  const connect = vi.fn((_address: string) => new Socket())
  const cancel = race(['2001:db8::1', '127.0.0.1'], connect, performance.now() + 30_000, () => {})
  cancel()
  expect(connect.mock.calls).toEqual([['127.0.0.1']])
})
