// --config.expand-env with real processes: values reach the target and the pager, and secrets nothing else.
import { spawnSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const authorization = { credentials: '${env:PEER_TOKEN}' }
const home = new ServerHome({
  config: JSON.stringify({
    global: { scrape_interval: '${env:PEER_INTERVAL:-1s}', evaluation_interval: '1s' },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'a', authorization, static_configs: [{ targets: ['${env:PEER}'] }] }],
  }),
  files: {
    'rules.yml': JSON.stringify({
      groups: [{ name: 'g', rules: [{ alert: 'A', expr: 'vector(1)', labels: authorization }] }],
    }),
    'am.yml': JSON.stringify({
      route: { receiver: 'pager', group_wait: '0s' },
      receivers: [
        { name: 'pager', webhook_configs: [{ url: 'http://${env:PEER}/page', http_config: { authorization } }] },
      ],
    }),
  },
})
afterAll(() => home.remove())

it('scrapes and pages with a token from the environment, and shows it nowhere', { timeout: 120_000 }, async () => {
  const token = 'hunter2: "#$1'
  const received = {}
  const peer = await Exporter.start((request, response) => {
    received[request.url] = request.headers.authorization
    response.end()
  })
  onTestFinished(() => peer.stop())

  const alertmanager = `127.0.0.1:${await freePort()}`
  home.wrap = ['env', `PEER=${peer.address}`, `PEER_TOKEN=${token}`]
  const server = await home.start(
    '--config.expand-env',
    '--web.enable-lifecycle',
    `--config.fallback-path=${join(home.path, 'fallback')}`,
    `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
    `--alertmanager.web.listen-address=${alertmanager}`,
  )
  onTestFinished(() => server.stop('SIGKILL'))

  expect((await fetch(`${server.url}/-/reload`, { method: 'POST' })).status).toBe(200)
  await expect
    .poll(() => received, { timeout: 40_000 })
    .toEqual({ '/metrics': `Bearer ${token}`, '/page': `Bearer ${token}` })

  for (const url of [
    `${server.url}/api/v1/status/config`,
    `${server.url}/api/v1/alerts`,
    `http://${alertmanager}/api/v2/status`,
  ]) {
    const text = await (await fetch(url)).text()
    expect(text).toContain('credentials')
    expect(text).not.toContain('hunter2')
  }
  expect(server.log).not.toContain('hunter2')
  expect(server.log).not.toContain('is not replaced')
  expect(server.log).toContain('rules.yml: ${env:PEER_TOKEN} is used as written')

  // grep fails if the server renames a file meanwhile
  await server.stop('SIGKILL')
  const { stdout } = spawnSync('grep', ['-rl', 'hunter2', home.path], { encoding: 'utf8' })
  const copies = ['alertmanager.json', 'prometheus.json'].map((name) => join(home.path, 'fallback', name))
  expect(stdout.trim().split('\n').sort()).toEqual(copies)
  for (const copy of copies) expect(statSync(copy).mode & 0o077).toBe(0)
})

it('warns of each file if the flag is left out', { timeout: 120_000 }, async () => {
  const webhook = { url: 'http://127.0.0.1:1/', http_config: { authorization } }
  const other = new ServerHome({
    config: JSON.stringify({ scrape_configs: [{ job_name: 'a', authorization }] }),
    files: {
      'am.yml': JSON.stringify({
        route: { receiver: 'pager' },
        receivers: [{ name: 'pager', webhook_configs: [webhook] }],
      }),
    },
  })
  onTestFinished(() => other.remove())

  const server = await other.start(
    `--alertmanager.config.file=${join(other.path, 'am.yml')}`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
  )
  await server.stop()
  for (const file of ['prometheus.yml', 'am.yml'])
    expect(server.log).toContain(`${file}: \${env:PEER_TOKEN} is not replaced without --config.expand-env`)
})

it.each([
  'tool check config prometheus.yml',
  'tool check service-discovery prometheus.yml a',
  'amtool check-config am.yml',
  'amtool config routes --config.file=am.yml',
])('%s names the variable that is not set', { timeout: 60_000 }, (command) => {
  const options = { cwd: home.path, env: { ...process.env, PEER: '127.0.0.1:1' }, encoding: 'utf8' }
  const { status, stdout, stderr } = spawnSync(node, [program, ...command.split(' '), '--config.expand-env'], options)

  expect(status).toBe(1)
  expect((stdout + stderr).match(/\w+ is not set/g)).toEqual(['PEER_TOKEN is not set'])
})

it("a reload of the service reports the server's result, and outdated variables", { timeout: 120_000 }, async () => {
  const routes = (key) =>
    JSON.stringify({
      route: { receiver: 'pager' },
      receivers: [{ name: 'pager', webhook_configs: [{ url: `http://127.0.0.1:1/\${env:${key}}` }] }],
    })
  const other = new ServerHome({ config: '{}', files: { 'am.yml': routes('OLD_KEY') } })
  onTestFinished(() => other.remove())
  const socket = join(other.path, 'reload.sock')
  const flags = [
    '--config.expand-env',
    `--config.reload-socket=${socket}`,
    `--alertmanager.config.file=${join(other.path, 'am.yml')}`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
  ]
  other.wrap = ['env', 'ARGS=', 'OLD_KEY=a']
  const server = await other.start(...flags)
  onTestFinished(() => server.stop('SIGKILL'))
  await expect.poll(() => statSync(socket).mode & 0o777, { timeout: 30_000 }).toBe(0o600)

  // As under systemd, the tools get newer variables than the server has
  const env = { ...process.env, MAINPID: String(server.process.pid), OLD_KEY: 'b', NEW_KEY: 'c' }
  const tool = (...words) => {
    const { status, stderr } = spawnSync(node, [program, 'tool', ...words], { cwd: other.path, env, encoding: 'utf8' })
    return `${status} ${stderr}`
  }

  expect(tool('reload', 'absent.sock', '--pid', env.MAINPID)).toMatch(/^0 .*Sent SIGHUP/)
  await expect.poll(() => server.log, { timeout: 30_000 }).toMatch(/Completed loading.*totalDuration/)
  expect(tool('reload', socket)).toBe('0 ')
  expect(tool('check', 'service', '--', ...flags)).toMatch(/^1 [^]*current value of OLD_KEY,/)

  other.write('am.yml', routes('NEW_KEY'))
  expect(tool('reload', socket)).toMatch(/^1 [^]*NEW_KEY is not set[^]*restart the server/)
})
