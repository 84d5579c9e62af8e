// Each fault of a real nginx, HAProxy and machine pages once with the default settings, and resolves after its repair.
// The kernel counts kills for memory for the whole machine, so one in another test delays the end of that alert.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { startMonitor } from '../support/services/monitor.ts'
import {
  machinePrograms,
  missingForSandbox,
  overrunMemory,
  start,
  startMachine,
  startWebServers,
  webPrograms,
} from '../support/services/programs.ts'
import { startSandbox } from '../support/services/sandbox.ts'

const missing = missingForSandbox(...webPrograms, ...machinePrograms)

describe.skipIf(missing)(`faults ${missing}`, { concurrent: true, timeout: 30 * minuteMs }, () => {
  it('page, outlast a restart of the exporters and the server, and resolve', async ({ onTestFinished }) => {
    const sandbox = await startSandbox()
    onTestFinished(() => sandbox.close(), minuteMs)
    await startWebServers(sandbox)
    await startMachine(sandbox)
    const monitor = await startMonitor(sandbox, { reportsKills: true })
    await monitor.promhive('add 127.0.0.1 --name=web1')
    // Some states are a fault only if they are new
    await sleep(minuteMs)

    const lasting = [
      'InodesAlmostGone /run/disks/data',
      'FileSystemReadOnly /run/disks/mail',
      'SystemdUnitFailed backup.service',
      'HaproxyBackendErrors api',
      'HaproxyConnectionsAlmostUsedUp admin',
      'NginxDroppingConnections',
    ]
    const all = [...lasting, 'ProcessKilledForMemory']
    await overrunMemory(sandbox)
    await sandbox.run('for i in $(seq 240); do touch /run/disks/data/$i; done; mount -o remount,ro /run/disks/mail')
    await sandbox.run('touch backup-fails broken; systemctl start backup || true')
    await start(sandbox, 'idlers')
    await start(sandbox, 'bursts')
    await monitor.notifies('firing', all, 9)

    const exporters = ['node-exporter', 'nginx-exporter', 'haproxy'] as const
    for (const name of exporters) await sandbox.stop(name)
    await sleep(100_000)
    await sandbox.stop('promhive', 'KILL')
    await monitor.start()
    await sleep(20_000)
    for (const name of exporters) await start(sandbox, name)
    await sleep(90_000)
    const { alerts } = await monitor.api('alerts')
    const firing = alerts.filter(({ state }) => state === 'firing').map(({ labels }) => labels.alertname)
    expect(firing).toEqual(expect.arrayContaining(lasting.map((alert) => alert.split(' ')[0])))
    expect(monitor.notified().filter((change) => change.startsWith('resolved'))).toEqual([])

    await sandbox.run('rm /run/disks/data/[0-9]* backup-fails broken; mount -o remount,rw /run/disks/mail')
    await sandbox.run('systemctl start backup')
    for (const name of ['idlers', 'bursts']) await sandbox.stop(name)
    await monitor.resolvesExactly(all, 10)
  })

  it('a dead nginx pages, and so does the backend of HAProxy that has no other server', async ({ onTestFinished }) => {
    const sandbox = await startSandbox()
    onTestFinished(() => sandbox.close(), minuteMs)
    await startWebServers(sandbox)
    await startMachine(sandbox)
    const monitor = await startMonitor(sandbox)
    await monitor.promhive('add 127.0.0.1 --name=web1')
    await sleep(2 * minuteMs)

    const outage = ['NginxDown', 'HaproxyBackendDown shop']
    await sandbox.stop('nginx')
    await monitor.notifies('firing', outage, 7)
    await start(sandbox, 'nginx')
    await monitor.resolvesExactly(outage, 7)
  })
})
