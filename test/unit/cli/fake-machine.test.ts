// The tests of the commands that set up services are only as strict as their machine.
import { expect, it } from 'vitest'
import type { Host } from '../../../src/core/ports/host.ts'
import { fakeMachine, killAfter } from '../../support/host/machine.ts'

async function machineWithService() {
  const machine = fakeMachine({ run: () => Promise.reject(new Error('no such program')) })
  machine.write('/etc/systemd/system/a.service', '[Service]\nExecStart=/bin/a\n')
  machine.systemd.programs.set('a.service', () => () => {})
  await machine.systemd.reloadUnits()
  return machine
}

it('applies a drop-in only after a reload', async () => {
  const { systemd, write } = await machineWithService()
  write('/etc/systemd/system/a.service.d/b.conf', '[Unit]\nAssertPathExists=!/etc\n')
  await systemd.start(['a.service'])
  await systemd.reloadUnits()
  await expect(systemd.restart('a.service')).rejects.toThrow('Assertion failed')
  expect(systemd.running).toEqual([])
})

it('does not let a killed command clean up', async () => {
  const { host, systemd } = await machineWithService()
  const command = async (own: Host): Promise<void> => {
    try {
      await own.systemd.start(['a.service'])
      own.disk.remove(`${own.root}/run`)
    } finally {
      await own.systemd.stop('a.service')
    }
  }
  expect(await killAfter(1, host, command)).toBe('remove /run')
  expect(systemd.running).toEqual(['a.service'])
  expect(await killAfter(3, host, command)).toBeNull()
})
