// The alerts and the dashboard for containers, with a real Docker and cAdvisor and the default settings.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { minuteMs } from '../../src/core/base/time/units.ts'
import { startMonitor } from '../support/services/monitor.ts'
import {
  containerPrograms,
  machinePrograms,
  missingForSandbox,
  start,
  startContainers,
  startMachine,
} from '../support/services/programs.ts'
import { startSandbox } from '../support/services/sandbox.ts'

const missing = missingForSandbox(...containerPrograms, ...machinePrograms)

it.skipIf(missing)(`only faulty containers page ${missing}`, { timeout: 30 * minuteMs }, async ({ onTestFinished }) => {
  const sandbox = await startSandbox()
  onTestFinished(() => sandbox.close(), minuteMs)
  const runContainer = (name: string, options: string, script: string) =>
    sandbox.run(`docker run --detach --name ${name} --restart always ${options} busybox sh -c '${script}'`)

  await startMachine(sandbox)
  await startContainers(sandbox)
  const work = 'while :; do dd if=/bin/busybox of=/data/copy conv=fsync; sleep 9; done'
  // Version 1 of control groups counts writes only to a disk with a limit
  const disk = '--volume /run/disks/data:/data --device-write-bps $(findmnt -no SOURCE /run/disks/data):10mb'
  await runContainer('worker', `--memory 64m --cpus 0.5 --health-cmd true ${disk}`, work)
  await runContainer('retired', '', 'sleep 9999')
  const monitor = await startMonitor(sandbox)
  await monitor.promhive('add 127.0.0.1 --name=web1')

  const alerts = ['ContainerKilledForMemory hog', 'ContainerRestarting crasher']
  const overrunsOnce = '[ -e /killed ] && exec sleep 9999; touch /killed; sleep 70; exec tail /dev/zero'
  await runContainer('hog', '--memory 16m --memory-swap 16m', overrunsOnce)
  await runContainer('crasher', '', 'sleep 12; false')
  await monitor.notifies('firing', alerts, 6)

  await sandbox.run('docker stop --time 1 crasher retired')
  for (let i = 0; i < 5; i++) {
    await sandbox.run('docker restart --time 1 worker')
    await sleep(minuteMs)
  }
  await sandbox.stop('cadvisor')
  await sleep(100_000)
  await start(sandbox, 'cadvisor')

  await monitor.resolvesExactly(alerts, 15)
  expect(await monitor.emptyPanels('cadvisor', 'web1:8080')).toEqual([])
})
