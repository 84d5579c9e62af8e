// Follows docs/getting-started.md in the Debian root and the namespaces that debian-root.sh has made. Only intervals and thresholds differ.
// systemd does not run there, so the test starts the command of each unit as its user. The other hosts are addresses of loopback.
import { execFile } from 'node:child_process'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { Process, until } from '../support/processes.ts'

const root = process.env['DEBIAN_ROOT']
const tutorial = readFileSync(new URL('../../docs/getting-started.md', import.meta.url), 'utf8')
const steps = Array.from(tutorial.matchAll(/^```sh\n([^]*?)\n```\n(?:\n```text\n([^]*?)\n```)?/gm))
const url = 'http://127.0.0.1:9090'
const password = 'a "long" pass:word $1 ü'
const headers = { authorization: `Basic ${Buffer.from(`admin:${password}`).toString('base64')}` }
const downAfterSeconds = 20

const read = (path) => readFileSync(join(root, path), 'utf8')
const soon = (what, check) => until(what, check, 90_000, 500)
const api = async (path) => (await fetch(url + path, { headers })).json()
const query = async (text, more = {}) => (await api(`/api/v1/query?${new URLSearchParams({ query: text, ...more })}`)).data.result
const inRoot = (commands) => [root, '/usr/bin/env', '-i', 'PATH=/usr/sbin:/usr/bin', 'bash', '-ec', `cd /srv; exec 2>&1; ${commands}`]

async function shell(commands, input = '') {
  const running = promisify(execFile)('chroot', inRoot(commands))
  running.child.stdin.end(input)
  return (await running.catch(({ stdout }) => Promise.reject(new Error(`${commands}\n${stdout}`)))).stdout
}

/** Runs the next block of the tutorial, with the strict umask of a hardened machine. */
async function nextStep(flags = '', input = '') {
  const [, commands, expected = ''] = steps.shift()
  const output = await shell(`umask 077; ${commands} ${flags}`, input)
  for (const part of expected.split('…')) expect(output).toContain(part)
  return output
}

async function startUnit(name, address, flags = '') {
  const files = [`usr/lib/systemd/system/${name}.service`, `etc/systemd/system/${name}.service`, `etc/systemd/system/${name}.service.d/*`]
  const lines = files.flatMap((pattern) => globSync(pattern, { cwd: root })).flatMap((path) => read(path).split('\n'))
  const [user, environment, command] = ['User=', 'EnvironmentFile=', 'ExecStart='].map((key) =>
    lines.findLast((line) => line.startsWith(key)).slice(key.length),
  )
  const started = new Process(
    'chroot',
    inRoot(`. ${environment}; exec setpriv --reuid=${user} --regid=${user} --init-groups --no-new-privs ${command} ${flags}`),
  )
  await soon(name, async () => started.ended || (await fetch(`http://${address}/-/ready`, { headers })).status !== 503)
  expect(started.ended, started.log).toBe(false)
  return started
}
const startNodeExporter = (host) => startUnit('prometheus-node-exporter', `${host}:9100`, `--web.listen-address=${host}:9100`)
const startServer = () => startUnit('promhive', '127.0.0.1:9090')

describe.skipIf(root === undefined)('the tutorial (skipped unless run by npm run test:debian)', { timeout: 300_000 }, () => {
  const notifications = []
  const slack = createServer((request, response) => {
    if (request.url !== '/hook') return void response.writeHead(404).end()
    void json(request).then(({ attachments }) => {
      notifications.push(attachments[0])
      response.end('ok')
    })
  })
  let server, web2, site
  afterAll(() => void slack.close())

  it('installs the package on a machine without Node', async () => {
    const hosts = ['localhost monitor', 'web1.example.org', 'web2.example.org', 'shop.example.org']
    writeFileSync(join(root, 'etc/hosts'), hosts.map((names, i) => `127.0.0.${i + 1} ${names}\n`).join(''))
    expect(await nextStep()).toContain('sudo promhive init --service')
    expect(await shell('command -v node nodejs || echo none')).toBe('none\n')
    await startNodeExporter('127.0.0.1')
  })

  it('sets up a protected service', async () => {
    slack.listen(5001, '127.0.0.1')
    await expect(shell('runuser -u nobody -- promhive init --service')).rejects.toThrow('with sudo')
    await expect(shell('promhive init --service --no-notifications --no-password', '\n\nno\n')).rejects.toThrow('Nothing was written')
    const answers = ['', 'slack', 'http://127.0.0.1:5001/typo', '', 'http://127.0.0.1:5001/hook', '6m', '', password, password, '', '']
    const output = await nextStep(`--interval=3s --down-after=${downAfterSeconds}s --disk-threshold=99.9`, answers.join('\n'))
    expect(output).toMatch(/FAILED[^]*: sent[^]*at least a day[^]*\/etc\/promhive\/web.yml[^]*Write them/)
    expect(notifications.splice(0)).toHaveLength(1)
    expect(await shell('systemd-analyze verify promhive.service')).toBe('')
    expect(await shell('cd /etc/promhive; stat -c "%U:%G %a" alertmanager.yml web.yml promhive.password | uniq')).toBe(
      'root:promhive 640\n',
    )
    server = await startServer()
    for (const port of [9090, 9093]) expect((await fetch(`http://127.0.0.1:${port}/metrics`)).status).toBe(401)
    expect((await api('/api/v1/status/runtimeinfo')).data.storageRetention).toBe('90d')
    await shell(`promhive tool check ready --url=${url} --http.config.file=/etc/promhive/client.yml`)
  })

  it('adds two machines and a web site', async () => {
    await startNodeExporter('127.0.0.2')
    web2 = await startNodeExporter('127.0.0.3')
    await expect(shell('runuser -u nobody -- promhive add web1.example.org')).rejects.toThrow('with sudo')
    await nextStep()
    const certificate = '/usr/local/share/ca-certificates/shop.crt'
    await shell(
      `openssl req -x509 -nodes -days 60 -subj /CN=shop -addext subjectAltName=DNS:shop.example.org -keyout shop.key -out ${certificate}`,
    )
    await shell('update-ca-certificates')
    site = createTlsServer({ key: read('srv/shop.key'), cert: read(certificate) }, (_, response) => response.end('shop')).listen(
      443,
      '127.0.0.4',
    )
    await nextStep()
    expect(await shell('systemd-analyze verify --man=no prometheus-blackbox-exporter.service')).toBe('')
    await startUnit('prometheus-blackbox-exporter', '127.0.0.1:9115')
    await nextStep()
    expect(steps).toEqual([])
    await soon('all targets are up', async () => (await query('up == 1 unless probe_success == 0')).length === 6)
    // A listener on all addresses would accept these
    for (const port of [9090, 9093, 9115]) await expect(fetch(`http://127.0.0.2:${port}`)).rejects.toThrow()
  })

  it('names the machine and the site that fail', async () => {
    await sleep(downAfterSeconds * 1000)
    await web2.stop()
    site.close().closeAllConnections()
    await soon('two notifications', () => notifications.length >= 2)
    expect(notifications.map(({ title }) => String(title)).sort()).toEqual([
      '[FIRING] https://shop.example.org is down: no response, or an invalid certificate',
      /^\[FIRING.*/m.exec(tutorial)[0],
    ])
    // Nothing else is pending either, apart from what may be true of the machine that runs this test
    expect(await query('ALERTS{alertname!~"CpuBusy|MemoryAlmostFull|DiskFullSoon"}')).toHaveLength(2)
  })

  it('leads from a notification to a silence through one port', async () => {
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await browser.newPage({ httpCredentials: { username: 'admin', password } })
    const origins = new Set()
    page.on('request', (request) => origins.add(new URL(request.url()).origin))
    for (const width of [320, 1440]) {
      await page.setViewportSize({ width, height: 1200 })
      await page.goto(url)
      await page.getByRole('link', { name: 'Web sites' }).waitFor()
      await screenshot(page, `tutorial-overview-${width}`)
      await page.goto(`${url}/dashboard?uid=promhive-sites&from=now-3m`)
      await panelsSettled(page)
      await screenshot(page, `tutorial-sites-${width}`)
      expect(await page.locator('.tile', { hasText: 'Sites down' }).innerText()).toMatch(/\b1\b/)
    }
    await page.goto(notifications[0].title_link)
    await page.getByRole('link', { name: 'Silence', exact: true }).first().click()
    await page.getByLabel('Your name').fill('Kim')
    await page.getByLabel('Why').fill('planned')
    await page.getByRole('button', { name: /^Silence for/ }).click()
    await page.getByText('The silence is set.').waitFor()
    expect([...origins]).toEqual([url])
  })

  it('keeps configuration and data in an upgrade, and notifies nobody', async () => {
    const time = String(Date.now() / 1000 - 10)
    const state = async () => [
      await shell('find /etc/promhive -type f -printf "%u:%g %m " -exec md5sum {} \\; | sort'),
      await query('up[1h]', { time }),
      await api('/alertmanager/api/v2/silences'),
    ]
    const before = await state()
    expect(before[1]).toHaveLength(6)
    await shell('dpkg-deb -R promhive_*.deb next; sed -i "s/^Version: .*/&+1/" next/DEBIAN/control; dpkg-deb -Znone -b next next.deb')
    expect(await shell('apt-get install ./next.deb')).toContain('1 upgraded')
    expect(await server.stop()).toBe(0)
    server = await startServer()
    expect(await state()).toEqual(before)
    await sleep(2 * downAfterSeconds * 1000)
    expect(notifications).toHaveLength(2)
    expect(server.log).not.toMatch(/level=error/i)
    expect(await shell('dpkg --verify promhive')).toBe('')
  })

  it('keeps only the data in a purge, and a service from the tarball opens it', async () => {
    await server.stop()
    await shell('apt-get purge promhive')
    expect(await shell('find /etc /usr -name "promhive*"')).toBe('')
    const page = readFileSync(new URL('../../docs/install.md', import.meta.url), 'utf8')
    await shell(/^sudo mkdir[^`]*/m.exec(page)[0].replace('dist-packages/', ''))
    await shell('cat > password; promhive init --service --yes --no-notifications --password-file=password', password)
    expect(await shell('systemd-analyze verify promhive.service')).toBe('')
    server = await startServer()
    expect(await query('count_over_time(probe_success[1h])')).toHaveLength(1)
    await server.stop()
  })
})
