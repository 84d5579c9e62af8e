// Installations of the previous release's `init` keep their senders and users when this version starts on them. Each
// has an agent of that release that writes through nginx, and a cron job that pushes to the embedded Pushgateway.
import { execFile } from 'node:child_process'
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { node, program, root } from '../support/server.ts'

const top = temporaryDirectory()
afterAll(top.remove)
const released = launcherOf(releases.at(-1), top.path)
const missing = released === '' ? '(skipped: this checkout lacks the release)' : missingPrograms('nginx')
const waitMs = 120_000
const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`

function spawnIn(directory: string, ...command: string[]): Process {
  const started = new Process('sh', ['-c', 'cd "$0" && exec "$@"', directory, ...command])
  onTestFinished(async () => void (await started.stop('SIGKILL')))
  return started
}

async function serve(listener: RequestListener): Promise<string> {
  const port = await freePort()
  const server = createServer(listener).listen(port, '127.0.0.1')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${port}`
}

function startNginx(directory: string, address: string, upstream: string): void {
  const location = /```nginx\n([^`]*)```/.exec(readFileSync(join(root, 'docs/network.md'), 'utf8'))[1]
  const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  const paths = kinds.map((kind) => `${kind}_temp_path ${directory}/${kind};`).join(' ')
  const site = `server { listen ${address}; ${location.replace('127.0.0.1:9090', upstream)} }`
  const config = `daemon off; master_process off; pid ${directory}/nginx.pid; events {} http { access_log off; ${paths} ${site} }`
  writeFileSync(join(directory, 'nginx.conf'), config)
  spawnIn(directory, 'nginx', '-e', 'stderr', '-c', join(directory, 'nginx.conf'))
}

/** Its one series counts its scrapes, so that a lost sample shows. Returns a function for their number. */
async function startAgent(directory: string, url: string, login: string): Promise<() => number> {
  let scrapes = 0
  const target = await serve((_, response) =>
    response.setHeader('Content-Type', 'text/plain').end(`scrapes ${++scrapes}\n`),
  )
  const [username, password] = login.split(':')
  const config = {
    global: { scrape_interval: '2s' },
    scrape_configs: [{ job_name: 'counted', static_configs: [{ targets: [target] }] }],
    remote_write: [{ url: `${url}/api/v1/write`, ...(login !== '' && { basic_auth: { username, password } }) }],
  }
  mkdirSync(directory)
  writeFileSync(join(directory, 'prometheus.yml'), JSON.stringify(config))
  spawnIn(directory, node, released, 'serve', '--agent', `--web.listen-address=${await freeAddress()}`)
  return () => scrapes
}

it.skipIf(missing !== '').each([
  { name: 'no password', init: '', add: '', reader: '', sender: '' },
  { name: 'a password', init: '--password-file=secret', add: '', reader: 'admin:secret', sender: 'admin:secret' },
  { name: 'a first user', init: '', add: '--role=admin', reader: 'ann:secret', sender: '' },
  {
    name: 'a password and a viewer',
    init: '--password-file=secret',
    add: '--role=viewer',
    reader: 'ann:secret',
    sender: 'admin:secret',
  },
])(`with $name ${missing}`, { timeout: 5 * waitMs }, async ({ name, init, add, reader, sender }) => {
  const home = join(top.path, name.replaceAll(' ', '-'))
  mkdirSync(home)
  writeFileSync(join(home, 'secret'), 'secret')
  const run = async (launcher: string, commandLine: string): Promise<string> =>
    (await promisify(execFile)(node, [launcher, ...commandLine.split(' ').filter(Boolean)], { cwd: home })).stdout
  const request = (url: string, login: string, body?: string): Promise<Response> =>
    fetch(url, {
      headers: { 'Content-Type': 'application/json', ...(login !== '' && { Authorization: `Basic ${btoa(login)}` }) },
      ...(body !== undefined && { method: 'POST', body }),
    })

  let pages = ''
  const receiver = await serve((incoming, response) => {
    void text(incoming).then((body) => ((pages += body), response.end()))
  })
  const [server, alertmanager] = [await freeAddress(), await freeAddress()]
  const [gateway, proxy] = [await freeAddress(), await freeAddress()]
  const url = `http://${proxy}/prom`
  const addresses = `--web.listen-address=${server} --alertmanager.web.listen-address=${alertmanager} --web.external-url=${url}`
  await run(released, `init --webhook=http://${receiver}/ --no-test --ports= --interval=2s ${addresses} ${init}`)
  const edit = (file: string, from: string | RegExp, to: string): void =>
    writeFileSync(join(home, file), readFileSync(join(home, file), 'utf8').replace(from, to))
  const gatewayJob = `  - { job_name: pushed, honor_labels: true, static_configs: [{ targets: ['${gateway}'] }] }`
  edit(
    'prometheus.yml',
    '127.0.0.1:9100',
    await serve((_, response) => response.setHeader('Content-Type', 'text/plain').end()),
  )
  edit('prometheus.yml', 'scrape_configs:\n', `scrape_configs:\n${gatewayJob}\n`)
  edit('alertmanager.yml', /group_wait: \w+/, 'group_wait: 1s')
  const receivingFlags = `--web.enable-remote-write-receiver\n--pushgateway.web.listen-address=${gateway}\n`
  appendFileSync(join(home, 'promhive.flags'), receivingFlags)
  writeFileSync(
    join(home, 'rules/test.yml'),
    'groups: [{ name: test, rules: [{ alert: PushedTwo, expr: "backup_run == 2" }] }]',
  )
  if (add !== '') await run(released, `user add ann ${add} --password-file=secret`)

  const holds = (query: string) =>
    until(
      query,
      async () => {
        const response = await request(`${url}/api/v1/query?query=${encodeURIComponent(query)}`, reader)
        return (await response.json()).data.result.length > 0
      },
      waitMs,
    )
  const push = async (runNumber: number): Promise<void> => {
    const accepts = async () =>
      (await request(`http://${gateway}/metrics/job/backup`, '', `backup_run ${runNumber}\n`)).ok
    await until('the push', accepts, waitMs)
    await holds(`backup_run == ${runNumber}`)
  }

  const before = spawnIn(home, node, released, 'start')
  startNginx(home, proxy, server)
  const scrapes = await startAgent(join(home, 'agent'), url, sender)
  await push(1)
  await holds('scrapes')
  await before.stop('SIGTERM', waitMs)

  spawnIn(home, node, program, 'start')
  await push(2)
  const alert = '[{"labels":{"alertname":"FromElsewhere"}}]'
  expect((await request(`http://${alertmanager}/prom/api/v2/alerts`, sender, alert)).status).toBe(200)
  await until('both pages', () => pages.includes('PushedTwo') && pages.includes('FromElsewhere'), waitMs)
  const hasOpenGateway = (await run(program, 'status')).includes('Pushgateway has no password')
  expect(hasOpenGateway).toBe(reader !== '')

  // Without a password, this is the first user, and the reader needs a login from now on
  await run(program, 'user add bob --role=admin --password-file=secret --no-anonymous-alerts')
  reader = 'bob:secret'
  await run(program, 'user add agent --role=sender --password-file=secret')
  await push(3)
  await holds(`scrapes > ${scrapes()}`)
  await holds('count_over_time(scrapes[1h]) == max_over_time(scrapes[1h])')
  await holds('count(up{job=~"promhive|alertmanager|pushed"} == 1) == 3')
})
