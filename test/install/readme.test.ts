// Follows the README from a trial to a hive on Debian machines, and then the way back in docs/hive-settings.md. An
// outage must page at every step. Alone: npm run test:debian -- readme. ROWS is a pattern that selects setups by title.
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { until } from '../support/processes.ts'
import { bootMachine } from './debian-machine.ts'
import { soon, type Site } from './migration-site.ts'
import { ansibleSite, stockSite } from './readme-sites.ts'

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
const readme = read('README.md').split('## Move from Prometheus')[1]
const trial = `promhive ${/ -- (try .*)/.exec(readme)![1]}`
const [migrate, invite, join] = readme.match(/sudo promhive .*/g)!
const wayBack = read('docs/hive-settings.md').split('## Back to one server')[1]
const [backUp, stop, restore, toPrometheus] = Array.from(wayBack.matchAll(/^```sh\n([^]*?)\n```/gm), ([, text]) => text)

const timeout = 600_000
const setups = [
  {
    title: "Debian's stock configuration",
    start: stockSite,
    names: ['stock1', 'stock2', 'stock3'],
    oldUnit: 'prometheus-alertmanager',
    login: '',
    data: '/var/lib/promhive',
  },
  {
    title: "Ansible's units and a data disk",
    start: ansibleSite,
    names: ['roles1', 'roles2'],
    oldUnit: 'alertmanager',
    login: '--http.config.file=/srv/client.yml',
    data: '/mnt/data/promhive',
  },
].filter(({ title }) => new RegExp(process.env['ROWS'] ?? '').test(title))

describe.skipIf(process.env['DEBIAN_MACHINES'] === undefined).each(setups)(
  '$title (skipped unless run by npm run test:debian)',
  { timeout },
  ({ start, names, oldUnit, login, data }) => {
    let site: Site
    const others: Site['machine'][] = []
    let filesBefore = ''
    let secret = ''

    const configuration = () => site.shell('find /etc/{prometheus,alertmanager} -type f -exec md5sum {} + | sort')
    const api = async (machine: Site['machine'], path: string) =>
      JSON.parse(await machine.shell(`curl -sSf --user admin:secret '127.0.0.1:9090/api/v1/${path}'`)).data
    const query = async (machine: Site['machine'], text: string) =>
      (await api(machine, `query?query=${encodeURIComponent(text)}`)).result
    const hasSettled = (machine: Site['machine']) =>
      until('the hive has settled', async () => (await api(machine, 'cluster')).settled, 240_000, 2_000)
    const expectHistory = (machine: Site['machine']) =>
      soon('the old samples are there', async () => (await query(machine, 'up{job="old"}[1d]'))[0].values.length === 60)

    /** Runs commands with the strict umask of a hardened machine. */
    async function follow(commands: string, input = '', machine = site.machine): Promise<string> {
      const output = await machine.shell(`umask 077; ${commands}`, input)
      console.log(`$ ${commands}\n${output}`)
      return output
    }

    async function expectDiskAsBefore(): Promise<void> {
      if (!data.startsWith('/mnt/data')) return
      const percent = parseInt(await site.shell('df --output=pcent /mnt/data | tail -1'))
      expect(percent).toBeGreaterThanOrEqual(60)
      expect(percent).toBeLessThan(70)
    }

    beforeAll(async () => {
      site = await start(names[0])
      await site.outage('lasting')
      await site.silencedOutage('planned')
      filesBefore = await configuration()
      await expectDiskAsBefore()
    }, timeout)
    afterAll(() => Promise.all([site?.close(), ...others.map((machine) => machine.powerOff())]))

    it('tries', async () => {
      // The trial compares past results
      await soon('Prometheus has a past', async () => (await query(site.machine, 'shop_broken offset 70s')).length > 0)
      await follow(`systemd-run --unit=trial ${trial} ${login} --web.listen-address=127.0.0.1:9099`)
      await site.untilTrialCompares()
      await site.outage('trial')
      await site.shell('systemctl stop trial')
    })

    it('migrates', async () => {
      await follow(`${migrate} ${login}`, 'yes\n')
      await site.outage('migrate')
    })

    it('invites', async () => {
      const invitation = await follow(invite)
      expect(invitation).toContain('This ends `promhive migrate --back`')
      secret = /[\da-f]{64}/.exec(invitation)![0]
      await site.outage('invite')
      expect((await api(site.machine, 'cluster')).shards).toHaveLength(1)
      await expectHistory(site.machine)
    })

    it.each(names.slice(1))('joins %s', async (name) => {
      const machine = await bootMachine(name)
      others.push(machine)
      await machine.shell('apt-get install ./promhive_*.deb')
      expect(await follow(join.replace('first', names[0]), secret, machine)).toContain(`${name} has joined`)
      await site.outage(`join of ${name}`)
      await expectHistory(machine)
    })

    it('has the metrics of all nodes, which agree on the unedited configuration', async () => {
      const agreeing = 'promhive_cluster_configurations{job="promhive-self-monitoring"} == 1'
      await soon('all nodes agree', async () => (await query(others[0], agreeing)).length === names.length)
      expect(await configuration()).toBe(filesBefore)
    })

    it('keeps its ports when an old unit is restarted', async () => {
      await follow(`systemctl restart ${oldUnit} || true; systemctl restart promhive`)
      await site.outage('old unit')
      await hasSettled(site.machine)
      await site.shell(`! systemctl is-active ${oldUnit}`)
    })

    it.each(names)('reboots %s', async (name) => {
      const machine = [site.machine, ...others][names.indexOf(name)]
      await machine.reboot()
      await site.outage(`reboot of ${name}`)
      await hasSettled(machine)
      await expectDiskAsBefore()
    })

    it('pages for the death of the first machine, and without it', async () => {
      const deaths = () => site.pages.filter(({ commonLabels }) => commonLabels.alertname === 'HiveNodeDown')
      expect(deaths()).toEqual([])
      await site.machine.powerOff()
      await site.outage('death')
      await until('the page for the death', () => deaths().length > 0, 300_000, 1_000)

      expect(deaths()[0].commonLabels.member).toBe(names[0])
      await expectHistory(others[0])
      expect(site.pagesOf('lasting')).toEqual(['firing'])
      expect(site.pagesOf('planned')).toEqual([])
    })

    it('returns to one server, and to Prometheus', async () => {
      await site.machine.reboot()
      await hasSettled(site.machine)
      // A node reports the state of the hive before it serves queries
      await soon('it serves queries', () => site.api('query?query=1'))
      await follow('sudo promhive migrate --finish --yes')
      const times = await site.upTimes()

      await follow(backUp)
      for (const machine of others) await follow(stop, '', machine)
      await follow(restore.replaceAll('/var/lib/promhive', data))
      await site.outage('one server')
      expect(await site.upTimes()).toEqual(expect.arrayContaining(times))

      await follow(toPrometheus, 'yes\n')
      await site.outage('Prometheus')
      expect(await site.shell('systemctl is-active prometheus promhive || true')).toBe('active\ninactive\n')
      expect(await site.upTimes()).toEqual(expect.arrayContaining(times))
      await expectHistory(site.machine)
      expect(site.pagesOf('planned')).toEqual([])
    })
  },
)
