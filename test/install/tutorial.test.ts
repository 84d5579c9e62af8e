// Follows docs/getting-started.md on Debian machines, and then the steps for the service in backups.md and
// upgrades.md. Only intervals and thresholds differ.
import { execFileSync } from 'node:child_process'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { until } from '../support/processes.ts'
import { bootMachine } from './debian-machine.ts'

const work = process.env['DEBIAN_MACHINES']
const url = 'http://127.0.0.1:9090'
const chatUrl = 'https://chat.example.org'
const password = 'a "long" pass:word $1 ü'
const downAfterSeconds = 20
const quickly = `--interval=3s --down-after=${downAfterSeconds}s --disk-threshold=99.9`
const typo = 'echo "groups: [{name: a, rules: [{alert: A, expr: up ==}]}]" > /etc/promhive/rules/typo.yml'

const pageOf = (name) => readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8')
const stepsOf = (text) => Array.from(text.matchAll(/^```sh\n([^]*?)\n```\n(?:\n```text\n([^]*?)\n```)?/gm))
const sectionOf = (name, heading) => pageOf(name).split(`# ${heading}\n`)[1].split('\n## ')[0]

const [setUp, changes] = pageOf('getting-started').split('## 7. Change a rule')
const tutorial = stepsOf(setUp)
const secondDay = [
  changes,
  sectionOf('backups', 'Back up the service'),
  sectionOf('backups', 'Restore on a new machine'),
  sectionOf('upgrades', 'A single server'),
].flatMap(stepsOf)

/** Runs the next block of a page, with the strict umask of a hardened machine. */
async function nextStep(steps, machine, adapt = (commands) => commands, input = '') {
  const [, commands, expected = ''] = steps.shift()
  const output = await machine.shell(`umask 077; ${adapt(commands)}`, input)
  for (const part of expected.split('…')) expect(output).toContain(part)
  return output
}

const soon = (what, check) => until(what, check, 150_000, 1_000)
const get = (machine, address) => machine.shell(`curl -sS --fail-with-body --user 'admin:${password}' '${address}'`)
const api = async (machine, path) => JSON.parse(await get(machine, `${url}/api/v1/${path}`)).data
const query = async (machine, text, more = {}) =>
  (await api(machine, `query?${new URLSearchParams({ query: text, ...more })}`)).result
const silences = async (machine) =>
  JSON.parse(await get(machine, 'http://127.0.0.1:9093/api/v2/silences')).map(({ id }) => id)
const ready = (machine) => soon('the server is ready', () => get(machine, `${url}/-/ready`))
const untilCount = (machine, text, count) => soon(text, async () => (await query(machine, text)).length === count)
const copyBackup = (from, to) => execFileSync('cp', ['-a', from.path('/srv/backup'), to.path('/srv')])

/** Returns a check that a machine has the samples and silences which this one has now. */
async function dataOf(source) {
  const time = String(Math.floor(Date.now() / 1000) - 10)
  const read = async (machine) => [new Set(await query(machine, 'up[1h]', { time })), await silences(machine)]
  const before = await read(source)
  expect([before[0].size > 0, before[1].length]).toEqual([true, 1])
  return async (machine) => {
    await ready(machine)
    expect(await read(machine)).toEqual(before)
  }
}

describe.skipIf(work === undefined)(
  'the manual (skipped unless run by npm run test:debian)',
  { timeout: 600_000 },
  () => {
    const requests = []
    const received = (path) => requests.filter((one) => one.path === path)
    const machines = []
    let monitor, web1, web2, sites
    let isShopUp = true

    async function boot(name) {
      const machine = await bootMachine(name)
      appendFileSync(machine.path('/etc/ssl/certs/ca-certificates.crt'), readFileSync(`${work}/sites.crt`))
      machines.push(machine)
      return machine
    }

    function startSites() {
      const names = '-subj /CN=shop -addext subjectAltName=DNS:shop.example.org,DNS:chat.example.org'
      execFileSync('openssl', `req -x509 -nodes -days 60 ${names} -keyout sites.key -out sites.crt`.split(' '), {
        cwd: work,
        stdio: 'ignore',
      })
      return createServer(
        { key: readFileSync(`${work}/sites.key`), cert: readFileSync(`${work}/sites.crt`) },
        (request, response) => {
          if (request.method === 'GET') return void (isShopUp ? response.end('shop') : response.destroy())
          if (request.url === '/typo') return void response.writeHead(404).end()
          void json(request).then((body) => {
            requests.push({ path: request.url, ...(body.attachments?.[0] ?? body) })
            response.end('ok')
          })
        },
      ).listen(443, '192.0.2.1')
    }

    afterEach(async ({ task }) => {
      if (task.result.state !== 'fail') return
      for (const machine of machines)
        console.log(await machine.shell('journalctl --quiet --unit promhive --lines 20').catch(() => ''))
    })
    afterAll(async () => {
      sites?.close().closeAllConnections()
      await Promise.all(machines.map((machine) => machine.powerOff()))
    })

    it('installs the package on a machine without Node', async () => {
      sites = startSites()
      monitor = await boot('monitor')
      expect(await nextStep(tutorial, monitor)).toContain('sudo promhive init --service')
      expect(await monitor.shell('command -v node nodejs || echo none')).toBe('none\n')
    })

    it('sets up a protected service', async () => {
      const { shell } = monitor
      await expect(shell('runuser -u nobody -- promhive init --service')).rejects.toThrow('with sudo')
      await expect(shell('promhive init --service --no-notifications --no-password', '\n\nno\n')).rejects.toThrow(
        /Write them[^]*Nothing was written/,
      )
      const [wrong, hook, heartbeat] = ['typo', 'hook', 'heartbeat'].map((path) => `${chatUrl}/${path}`)
      const answers = ['', 'slack', wrong, '', hook, wrong, heartbeat, '6m', '', password, password, '', '']
      const onTerminal = (command) => `script -qec '${command} ${quickly}' /dev/null`
      // sudo would start a second terminal, and discard the answers that were typed ahead
      await shell('sed -i /use_pty/d /etc/sudoers')
      const output = await nextStep(tutorial, monitor, onTerminal, answers.join('\n'))
      expect(output).toMatch(
        /Disks with alerts.* \/home[^]*(FAILED[^]*: sent[^]*){2}at least a day[^]*\/etc\/promhive\/web.yml[^]*Write them/,
      )
      expect(requests.splice(0, 2).map(({ path }) => path)).toEqual(['/hook', '/heartbeat'])
      expect(await shell('systemd-analyze verify promhive.service')).toBe('')
      expect(
        await shell('cd /etc/promhive; stat -c "%U:%G %a" alertmanager.yml web.yml promhive.password | uniq'),
      ).toBe('root:promhive 640\n')
      await ready(monitor)
      for (const port of [9090, 9093]) expect((await fetch(`http://127.0.0.1:${port}/metrics`)).status).toBe(401)
      expect((await api(monitor, 'status/runtimeinfo')).storageRetention).toBe('90d')
      await shell(`promhive tool check ready --url=${url} --http.config.file=/etc/promhive/client.yml`)
      await shell('promhive tool query instant http://localhost:9090 up')
      await expect(shell('runuser -u nobody -- promhive cluster backup /tmp/backup')).rejects.toThrow('use sudo')
    })

    it('adds two machines, a disk below /mnt and a web site', async () => {
      web1 = await boot('web1')
      web2 = await boot('web2')
      const exports = (machine) => soon('the exporter listens', () => get(machine, 'http://127.0.0.1:9100'))
      for (const machine of [web1, web2])
        await machine.shell('apt-get install prometheus-node-exporter').then(() => exports(machine))
      await expect(monitor.shell('runuser -u nobody -- promhive add web1.example.org')).rejects.toThrow('with sudo')
      const output = await nextStep(tutorial, monitor)
      expect(output).toContain('Disks with alerts on web1.example.org:9100: /home\n')
      await web1.shell(
        'cat > /etc/default/prometheus-node-exporter; systemctl restart prometheus-node-exporter',
        /ARGS=.*/.exec(output)[0],
      )
      await exports(web1)
      expect(await monitor.shell('promhive add web1.example.org')).toMatch(/: \/home, \/mnt\/data\n$/)
      await nextStep(tutorial, monitor)
      expect(tutorial).toEqual([])
      await untilCount(monitor, 'up == 1 unless probe_success == 0', 6)
      // A listener on all addresses would accept these
      for (const port of [9090, 9093]) await expect(fetch(`http://127.0.0.2:${port}`)).rejects.toThrow()
    })

    it('names the machine and the site that fail, and repeats its heartbeat', async () => {
      await web2.shell('systemctl stop prometheus-node-exporter')
      isShopUp = false
      await soon(
        'two notifications and heartbeats',
        () => received('/hook').length >= 2 && received('/heartbeat').length >= 2,
      )
      expect(
        received('/hook')
          .map(({ title }) => String(title))
          .sort(),
      ).toEqual([
        '[FIRING] https://shop.example.org is down: connection closed',
        /^\[FIRING.*/m.exec(pageOf('getting-started'))[0],
      ])
      // Nothing else is pending either, apart from what may be true of the machine that runs this test
      expect(await query(monitor, 'ALERTS{alertname!~"Watchdog|CpuBusy|MemoryAlmostFull|DiskFullSoon"}')).toHaveLength(
        2,
      )
    })

    it('leads from a notification to a silence through one port', async () => {
      const browser = await startBrowser()
      onTestFinished(() => browser.close())
      const page = await browser.newPage()
      const origins = new Set()
      page.on('request', (request) => origins.add(new URL(request.url()).origin))
      await page.goto(url)
      await page.getByLabel('User').fill('admin')
      await page.getByLabel('Password').fill(password)
      await page.getByRole('button', { name: 'Sign in' }).click()
      await page.getByRole('navigation').first().waitFor()
      for (const width of [320, 1440]) {
        await page.setViewportSize({ width, height: 1200 })
        await page.goto(url)
        await page.getByRole('link', { name: 'Web sites' }).waitFor()
        await screenshot(page, `tutorial-overview-${width}`)
        await page.goto(`${url}/dashboard?uid=promhive-sites&from=now-3m`)
        await panelsSettled(page)
        await screenshot(page, `tutorial-sites-${width}`)
        expect(await page.locator('[data-panel]', { hasText: 'Checks down' }).innerText()).toMatch(/\b1\b/)
      }
      for (const [host, name] of [
        ['web2', 'TargetDown'],
        ['shop', 'SiteDown'],
      ]) {
        await page.goto(received('/hook').find(({ title }) => title.includes(host)).title_link)
        await page.getByRole('heading', { name, level: 1 }).waitFor()
        await page.getByText('Firing for').first().waitFor()
      }
      await page
        .getByRole('button', { name: /^Silence/ })
        .first()
        .click()
      await page.getByLabel('Comment').fill('planned')
      await page.getByRole('button', { name: /^Silence for/ }).click()
      await soon('the silence is set', async () => (await silences(monitor)).length === 1)
      expect([...origins]).toEqual([url])
    })

    it('changes a rule and a receiver', async () => {
      expect(await nextStep(secondDay, monitor)).toMatch(/TargetDown +1 [^]*team +slack/)
      await soon('the new rule', async () =>
        JSON.stringify(await api(monitor, 'rules')).includes('MemTotal_bytes > 0.8'),
      )
      expect(await nextStep(secondDay, monitor)).toContain('instance="web2.example.org:9100"')
      await monitor.shell(
        'echo "groups: [{name: a, rules: [{alert: Mine, expr: vector(1)}]}]" > /etc/promhive/rules/mine.yaml',
      )
      await soon('the new receiver is notified', () => received('/new').some(({ title }) => title.includes('Mine')))
    })

    it('keeps monitoring with a typo, also after a restart', async () => {
      const { shell } = monitor
      await expect(shell(`${typo}; systemctl reload promhive`)).rejects.toThrow('Job for promhive.service failed')
      await expect(shell('promhive tool check service')).rejects.toThrow('typo.yml:1')
      await shell('systemctl restart promhive')
      await untilCount(
        monitor,
        `timestamp(ALERTS{alertname=~"ConfigReloadFailed|TargetDown"}) > ${Date.now() / 1000 + 10}`,
        2,
      )
      await expect(
        shell('install -m 600 /dev/null /etc/promhive/rules/typo.yml; promhive tool check service'),
      ).rejects.toThrow('EACCES')
      await shell('rm /etc/promhive/rules/typo.yml; systemctl reload promhive')
      await untilCount(monitor, 'ALERTS{alertname="ConfigReloadFailed"}', 0)
      // The two outages, and the alert Mine
      expect(received('/hook')).toHaveLength(3)
    })

    it('restores a backup on a new machine', async () => {
      const expectData = await dataOf(monitor)
      await nextStep(secondDay, monitor)
      await monitor.shell('systemctl stop promhive')
      onTestFinished(() => monitor.shell('systemctl start promhive'))
      const spare = await boot('spare')
      copyBackup(monitor, spare)
      await nextStep(secondDay, spare)
      await expectData(spare)
      await untilCount(spare, `up == 1 and timestamp(up) > ${Date.now() / 1000}`, 5)
      await spare.powerOff()
    })

    it('upgrades a service of 0.3.0 with its files and data, and notifies nobody', async () => {
      const old = await boot('old')
      const { shell } = old
      await shell('apt-get install ./0.3.0/*.deb')
      await shell(
        `cat > password; promhive init --service --yes --no-test --slack=${chatUrl}/old --password-file=password ${quickly}`,
        password,
      )
      await soon('the missing node exporter is reported', () => received('/old').length === 1)
      await shell(
        'promhive amtool silence add A -c planned --alertmanager.url=http://127.0.0.1:9093 --http.config.file=/etc/promhive/client.yml',
      )
      await shell(
        'echo "groups: [{name: a, rules: [{record: mine, expr: vector(1)}]}]" > /etc/promhive/rules/mine.yaml',
      )
      const files = () => shell('find /etc/promhive -type f -printf "%u:%g %m " -exec md5sum {} \\; | sort')
      const processId = () => shell('systemctl show --property=MainPID promhive')
      const expectData = await dataOf(old)
      const filesBefore = await files()
      const idBefore = await processId()
      await shell(typo)
      expect(await nextStep(secondDay, old)).toMatch(/typo.yml:1[^]*NOT restarted/)
      await expectData(old)
      expect(await processId()).toBe(idBefore)
      expect(await shell('rm /etc/promhive/rules/typo.yml; dpkg --install promhive_*.deb')).toContain(
        'mine.yaml is ignored',
      )
      await expectData(old)
      expect(await files()).toBe(filesBefore)
      expect((await api(old, 'status/flags'))['config.fallback-path']).toBe('/var/cache/promhive')
      await shell('promhive backup backup-without-admin-api')
      expect(secondDay).toEqual([])
      await sleep(2 * downAfterSeconds * 1000)
      expect(received('/old')).toHaveLength(1)
      expect(await shell('journalctl --unit promhive | grep -v typo.yml')).not.toMatch(/level=error/i)
      expect(await shell('dpkg --verify promhive')).toBe('')

      // A purge keeps only the data, and a service from the tarball opens it
      await shell('apt-get purge promhive')
      expect(await shell('find /etc /usr /var/cache -name "promhive*"')).toBe('')
      await shell(/^sudo mkdir[^`]*/m.exec(pageOf('install'))[0].replace('dist-packages/', ''))
      await shell('promhive init --service --yes --no-notifications --password-file=password')
      expect(await shell('systemd-analyze verify promhive.service; systemctl reload promhive')).toBe('')
      await expectData(old)
      await old.powerOff()
    })

    it("runs beside Debian's Prometheus", async () => {
      const debian = await boot('debian')
      const { shell } = debian
      await shell('apt-get install prometheus prometheus-alertmanager')
      writeFileSync(debian.path('/etc/prometheus/alertmanager.yml'), '{route: {receiver: a}, receivers: [{name: a}]}')
      writeFileSync(debian.path('/etc/default/prometheus-alertmanager'), 'ARGS="--cluster.listen-address="\n')
      await shell(
        'systemctl reset-failed; systemctl restart prometheus prometheus-alertmanager; apt-get install ./promhive_*.deb',
      )
      await shell('promhive init --service --yes --no-notifications --no-password')
      const backtest = /sudo promhive tool backtest/.exec(debian.read('/etc/promhive/rules/machines.yml'))[0]
      await shell('sudo promhive rules > /tmp/built-in.yml')
      expect(await shell(`${backtest} /tmp/built-in.yml --last=1h --format=json`)).toContain(
        'the embedded Alertmanager',
      )
    })
  },
)
