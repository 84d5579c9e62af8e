// Checks under systemd: a ping with the rights of the service, and checks between a migration and its way back.
// Alone: npm run test:debian -- checks
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { bootMachine } from './debian-machine.ts'
import { soon, startSite } from './migration-site.ts'

const isSkipped = process.env['DEBIAN_MACHINES'] === undefined

describe.skipIf(isSkipped)('checks (skipped unless run by npm run test:debian)', { timeout: 600_000 }, () => {
  it('a ping is tried with the rights of the service, and not with those of root', async () => {
    // This machine shares the test's own network, whose settings only the test may change
    const { shell, powerOff } = await bootMachine('monitor')
    onTestFinished(powerOff)
    const allowPings = (groups: string): void => writeFileSync('/proc/sys/net/ipv4/ping_group_range', groups)
    await shell('apt-get install ./promhive_*.deb')
    await shell('promhive init --service --yes --no-notifications --no-password --interval=3s --down-after=1s')
    const add = 'umask 077; promhive add ping://shop'

    await expect(shell(add)).rejects.toThrow('ping is not installed')
    allowPings('1 0')
    await shell('apt-get install iputils-ping; ping -c 1 shop')
    await expect(shell(add)).rejects.toThrow('no permission to ping')
    allowPings('0 2147483647')
    expect(await shell(add)).toMatch(/Added ping:\/\/shop \(.* replies/)
    await soon('the ping passes', async () => (await shell('promhive status')).includes('Checks: 1 of 1 up'))

    await shell('promhive add --force ping://spare')
    await soon('the alert', async () => /PingFailed ping:\/\/spare is down: \w/.test(await shell('promhive status')))

    // With D-Bus, systemd itself runs the trial, and applies further settings of the unit
    await shell('apt-get install dbus; systemctl start dbus')
    expect(await shell('promhive add ping://monitor')).toContain('replies')
    allowPings('1 0')
    await expect(shell('promhive add ping://chat')).rejects.toThrow('no permission to ping')
    allowPings('0 2147483647')
    await shell('mkdir -p /run/systemd/system/promhive.service.d')
    const settings = '[Service]\nRestrictAddressFamilies=AF_UNIX\n'
    await shell('cat > /run/systemd/system/promhive.service.d/test.conf; systemctl daemon-reload', settings)
    await expect(shell('promhive add ping://chat')).rejects.toThrow('the server cannot run this check')
  })

  it('a migrated service gets checks with their alerts, which end quietly on the way back', async () => {
    const site = await startSite('packaged')
    onTestFinished(() => site.close())
    const { shell, pages } = site
    site.write('/etc/default/prometheus-alertmanager', 'ARGS="--cluster.listen-address="\n')
    const rules = [
      { alert: 'Broken', expr: 'shop_broken == 1' },
      { alert: 'InstanceDown', expr: 'up == 0', labels: { part: 'instance' } },
    ]
    site.write('/etc/prometheus/rules.yml', JSON.stringify({ groups: [{ name: 'own', rules }] }))
    await shell('systemctl start prometheus prometheus-alertmanager')
    await site.outage('lasting')
    await shell('promhive migrate --yes')

    expect(await shell('umask 077; promhive add tcp://shop:8000')).toMatch(/job_name: checks[^]*Reloaded the service/)
    const [report] = /(?<=YOUR-COMMAND; ).*/.exec(await shell('umask 077; promhive add cron://backup --every=1d'))!
    await soon('the report is accepted', () => shell(`false || ${report}; echo accepted`))
    await soon('the page', () => JSON.stringify(pages).includes('cron://backup has failed: exit code 1'))
    await shell(`true; ${report}`)
    await soon('the checks pass', async () => (await shell('promhive status')).includes('Checks: 2 of 2 up'))
    await soon('its resolution', () => pages.at(-1)!.status === 'resolved')

    const pagesBefore = pages.length
    expect(await shell('promhive migrate --back --yes')).toMatch(
      /These will end.*\n +cron:\/\/backup\n +tcp:\/\/shop:8000/,
    )
    await site.outage('afterwards')
    await sleep(15_000)
    expect(pages.slice(pagesBefore).map(({ commonLabels }) => commonLabels.part)).toEqual(['afterwards'])
    const { activeTargets, droppedTargets } = await site.api<Record<string, object[]>>('targets')
    expect([activeTargets!.length, droppedTargets!.length]).toEqual([2, 2])
  })
})
