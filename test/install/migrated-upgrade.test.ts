// The package of release 0.7.0 migrates a machine, and is then upgraded. Alone: npm run test:debian -- migrated-upgrade
import { describe, expect, it, onTestFinished } from 'vitest'
import { soon, startSite, type Site } from './migration-site.ts'

async function upgradedSite(name: string): Promise<Site> {
  const site = await startSite(name, undefined, './0.7.0')
  onTestFinished(() => site.close())
  site.write('/etc/default/prometheus-alertmanager', 'ARGS="--cluster.listen-address="\n')
  await site.shell('systemctl start prometheus prometheus-alertmanager')
  await site.outage('lasting')

  expect(await site.shell('promhive migrate --help')).not.toContain('--finish')
  await site.shell('promhive migrate --yes')
  await site.silencedOutage('planned')
  await site.outage('migrated')
  const times = await site.upTimes()

  await site.shell('apt-get install ./promhive_*.deb')
  await site.outage('upgraded')
  expect(await site.upTimes()).toEqual(expect.arrayContaining(times))
  return site
}

const untilLogged = (site: Site, text: string): Promise<boolean> =>
  soon(text, async () => (await site.shell('journalctl --unit=promhive')).includes(text))

async function expectWayBack(site: Site): Promise<void> {
  const times = await site.upTimes()
  await site.shell('promhive migrate --back --yes')
  await site.outage('returned')

  expect(await site.shell('systemctl is-active prometheus promhive')).toBe('active\ninactive\n')
  expect(await site.upTimes()).toEqual(expect.arrayContaining(times))
  expect(await site.upTimes('old')).toHaveLength(60)
  expect(site.pagesOf('lasting')).toEqual(['firing'])
  expect(site.pagesOf('planned')).toEqual([])
}

describe.skipIf(process.env['DEBIAN_MACHINES'] === undefined)(
  'a service that 0.7.0 has migrated (skipped unless run by npm run test:debian)',
  { timeout: 600_000 },
  () => {
    it('goes back', async () => {
      await expectWayBack(await upgradedSite('returning'))
    })

    it('blocks the old units without a restart, finishes, and can still go back from dense blocks', async () => {
      const site = await upgradedSite('finishing')
      const mainPid = () => site.shell('systemctl show -p MainPID promhive')
      const before = await mainPid()
      await site.shell('promhive migrate --yes')
      await expect(site.shell('systemctl start prometheus')).rejects.toThrow('Assertion failed')
      expect(await mainPid()).toBe(before)

      const flags = '--storage.dense-after=1h --storage.tsdb.block-reload-interval=2s'
      await site.shell(`sed -i 's/^ARGS="/&${flags} /' /etc/promhive/promhive.env; systemctl restart promhive`)
      await untilLogged(site, 'reason=links')

      expect(await site.shell('promhive migrate --finish --yes')).toContain('is finished')
      expect(await site.shell('ls /var/lib/prometheus/metrics2')).not.toMatch(/^(0|wal)/m)
      await untilLogged(site, 'is converted to a dense one')
      await expectWayBack(site)
    })
  },
)
