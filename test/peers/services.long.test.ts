// A real nginx, HAProxy and machine at ordinary work fire no alert, and fill their dashboards. The faults are in
// service-faults.long.test.ts.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { startMonitor, type Monitor } from '../support/services/monitor.ts'
import {
  machinePrograms,
  missingForSandbox,
  start,
  startMachine,
  startWebServers,
  webPrograms,
} from '../support/services/programs.ts'
import { startSandbox, type Sandbox } from '../support/services/sandbox.ts'

const missing = missingForSandbox(...webPrograms, ...machinePrograms)
const ports = { nginx: 9113, haproxy: 8404 }

describe.skipIf(missing)(`real services ${missing}`, { timeout: 30 * minuteMs }, () => {
  let sandbox: Sandbox
  let monitor: Monitor

  const listedGroups = async () => (await monitor.api('rules')).groups.map(({ name }) => name)

  beforeAll(async () => {
    sandbox = await startSandbox()
    await startWebServers(sandbox)
    await startMachine(sandbox)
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

  it('fire nothing in 16 minutes of ordinary work', async () => {
    await sleep(5 * minuteMs)
    await sandbox.run('kill -HUP $(cat nginx.pid)')
    await sandbox.stop('haproxy')
    await start(sandbox, 'haproxy')
    await sleep(11 * minuteMs)

    expect(monitor.notified()).toEqual([])
    // An alert that is still pending would fire after the end of the test
    const { result } = await monitor.api('query', {
      query: 'last_over_time(ALERTS{alertstate="firing"}[1h]) or ALERTS',
    })
    expect(result.filter(({ metric }) => !monitor.ignored.includes(metric.alertname))).toEqual([])
  })

  it.each(Object.entries(ports))('leave no panel of %s empty', async (service, port) => {
    expect(await monitor.emptyPanels(service, `web1:${port}`)).toEqual([])
  })
})
