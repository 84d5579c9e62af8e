// The alerts and dashboards for nginx, HAProxy, containers and machines, with the real programs and the default
// settings. It takes 45 minutes and needs root. The kernel counts kills for memory for the whole machine, so no other
// test may cause one meanwhile.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { serviceFile } from '../../src/config/built-in-rules/service-files.ts'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { missingPrograms } from '../support/processes.ts'
import { startMonitor } from '../support/services/monitor.ts'
import { start, startContainers, startMachine, startWebServers } from '../support/services/programs.ts'
import { startSandbox, type Sandbox } from '../support/services/sandbox.ts'

const programs =
  'nginx prometheus-nginx-exporter haproxy prometheus-node-exporter cadvisor dockerd docker containerd busybox ' +
  'systemctl mkfs.ext4 curl'
const missing = process.getuid?.() === 0 ? missingPrograms(...programs.split(' ')) : 'skipped: it needs root'
const ports = { nginx: 9113, haproxy: 8404, cadvisor: 8080 }

describe.skipIf(missing !== '')(`real services ${missing}`, { timeout: 30 * minuteMs }, () => {
  let sandbox: Sandbox
  let monitor: Awaited<ReturnType<typeof startMonitor>>

  const runContainer = (name: string, options: string, script: string) =>
    sandbox.run(`docker run --detach --name ${name} ${options} busybox sh -c '${script}'`)
  const listedGroups = async () => (await monitor.api('rules')).groups.map(({ name }) => name)
  const notifies = (status: string, alerts: readonly string[], minutes: number) =>
    expect
      .poll(() => monitor.notified(), { timeout: minutes * minuteMs, interval: 5_000 })
      .toEqual(expect.arrayContaining(alerts.map((alert) => `${status} ${alert}`)))

  beforeAll(async () => {
    sandbox = await startSandbox()
    await startWebServers(sandbox)
    await startMachine(sandbox)
    await startContainers(sandbox)
    const work = 'while :; do dd if=/bin/busybox of=/data/copy conv=fsync; sleep 9; done'
    // Version 1 of control groups counts writes only to a disk with a limit
    const disk = '--volume /run/disks/data:/data --device-write-bps $(findmnt -no SOURCE /run/disks/data):10mb'
    await runContainer('worker', `--restart always --memory 64m --cpus 0.5 --health-cmd true ${disk}`, work)
    await runContainer('retired', '--restart always', 'sleep 9999')
    monitor = await startMonitor(sandbox)
  }, 5 * minuteMs)
  afterAll(() => sandbox.close(), minuteMs)

  it('have their rules only once they are added', async () => {
    await sleep(20_000)
    expect(await listedGroups()).not.toContain('nginx')

    await monitor.promhive('add 127.0.0.1 --name=web1')
    await expect
      .poll(listedGroups, { timeout: 2 * minuteMs, interval: 2_000 })
      .toEqual(expect.arrayContaining(['node', ...Object.keys(ports)]))
    expect(await listedGroups()).not.toContain('postgres')
    expect(
      await monitor.api('query', { query: 'prometheus_rule_evaluations_total{rule_group=~".*;postgres"} > 0' }),
    ).toMatchObject({ result: [] })
  })

  it('fire nothing in 20 minutes of ordinary work', async () => {
    await sleep(5 * minuteMs)
    await sandbox.run('docker stop --time 1 retired && kill -HUP $(cat nginx.pid)')
    await sandbox.stop('haproxy')
    await start(sandbox, 'haproxy')
    for (let i = 0; i < 5; i++) {
      await sandbox.run('docker restart --time 1 worker')
      await sleep(minuteMs)
    }
    await sleep(10 * minuteMs)

    expect(monitor.notified()).toEqual([])
    const fired = await monitor.api('query', { query: 'max_over_time(ALERTS{alertstate="firing"}[1h])' })
    expect(fired.result).toEqual([])
  })

  it.each(Object.entries(ports))('leave no panel of %s empty', async (service, port) => {
    const values = { instance: `web1:${port}`, __rate_interval: '1m', __range_s: '3600', __range: '1h' }
    for (const { title, queries } of serviceFile(service, 'dashboard.yml').rows.flatMap(({ panels }) => panels)) {
      const query = Object.values(queries)[0].replaceAll(/\$(\w+)/g, (_, name) => values[name])
      expect.soft((await monitor.api('query', { query })).result, title).not.toEqual([])
    }
  })

  const lasting = [
    'InodesAlmostGone /run/disks/data',
    'FileSystemReadOnly /run/disks/mail',
    'SystemdUnitFailed backup.service',
    'HaproxyBackendErrors api',
    'HaproxyConnectionsAlmostUsedUp admin',
    'NginxDroppingConnections',
  ]
  const passing = ['ProcessKilledForMemory', 'ContainerKilledForMemory hog', 'ContainerRestarting crasher']
  const outage = ['NginxDown', 'HaproxyBackendDown shop']

  it('page for each fault', async () => {
    await sandbox.run('for i in $(seq 240); do touch /run/disks/data/$i; done; mount -o remount,ro /run/disks/mail')
    await sandbox.run('touch backup-fails broken; systemctl start backup || true')
    await start(sandbox, 'idlers')
    await start(sandbox, 'bursts')
    await runContainer('crasher', '--restart always', 'sleep 12; false')
    // It ends before cAdvisor has counted the kill, so only the machine reports it
    await runContainer('brief', '--memory 16m --memory-swap 16m', 'tail /dev/zero')
    await notifies('firing', ['ProcessKilledForMemory', 'ContainerRestarting crasher'], 6)

    await sandbox.run('docker stop --time 1 crasher')
    const overrunsOnce = '[ -e /killed ] && exec sleep 9999; touch /killed; sleep 70; exec tail /dev/zero'
    await runContainer('hog', '--restart always --memory 16m --memory-swap 16m', overrunsOnce)
    await notifies('firing', [...lasting, ...passing], 8)
  })

  it('keep their alerts while the exporters and the server restart', async () => {
    const exporters = ['node-exporter', 'nginx-exporter', 'haproxy', 'cadvisor'] as const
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
    expect(monitor.notified().filter((change) => lasting.includes(change.replace('resolved ', '')))).toEqual([])
  })

  it('page for a dead nginx, and resolve every alert after the repairs', async () => {
    await sandbox.run('rm /run/disks/data/[0-9]* backup-fails broken; mount -o remount,rw /run/disks/mail')
    await sandbox.run('systemctl start backup')
    for (const name of ['idlers', 'bursts', 'nginx']) await sandbox.stop(name)
    await notifies('firing', outage, 6)

    await start(sandbox, 'nginx')
    const all = [...lasting, ...passing, ...outage]
    await notifies('resolved', all, 20)
    expect(monitor.notified().sort()).toEqual(all.flatMap((alert) => [`firing ${alert}`, `resolved ${alert}`]).sort())
  })
})
