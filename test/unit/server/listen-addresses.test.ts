import { expect, it } from 'vitest'
import { listenAddresses } from '../../../src/server/listen-addresses.ts'

const address = { 'web.listen-address': [':9093'] }

it('sockets of systemd replace the addresses where that is asked for, if they are for this process', () => {
  const passed = { LISTEN_PID: '7', LISTEN_FDS: '2' }
  expect(listenAddresses({ ...address, 'web.systemd-socket': false }, passed, 7)).toEqual([':9093'])
  const flags = { ...address, 'web.systemd-socket': true }
  expect(listenAddresses(flags, passed, 7)).toEqual(['fd:3', 'fd:4'])
  for (const [environment, pid] of [[passed, 8], [{}, 7], [{ LISTEN_PID: '7' }, 7]] as const)
    expect(() => listenAddresses(flags, environment, pid)).toThrow('no socket activation file descriptors found') // prettier-ignore
})
