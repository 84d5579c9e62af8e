// `promhive serve` with an Alertmanager inside: its own rules page through it, and a reload reaches its configuration.
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { isLong } from '../support/long-tests.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

type Notice = Readonly<{
  receiver: string
  status: string
  alerts: readonly Readonly<{ annotations: Record<string, string> }>[]
}>
const notices: Notice[] = []
let webhook: Exporter
let home: ServerHome
let server: Server
let url = ''

const config = (receiver: string): string =>
  JSON.stringify({
    route: { receiver, group_by: ['alertname'], group_wait: '100ms', group_interval: '1s' },
    receivers: [{ name: receiver, webhook_configs: [{ url: `http://${webhook.address}/` }] }],
  })

beforeAll(async () => {
  webhook = await Exporter.start((request, response) => {
    let body = ''
    request.on('data', (chunk: Buffer) => (body += chunk.toString()))
    request.on('end', () => {
      notices.push(JSON.parse(body) as Notice)
      response.end()
    })
  })
  const rule = { alert: 'Always', expr: 'vector(3)', annotations: { summary: 'it is {{ $value }}' } }
  home = new ServerHome({
    config: 'global: { evaluation_interval: 500ms }\nrule_files: [rules.yml]\n',
    files: { 'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }), 'am.yml': config('first') },
    flags: ['--storage.workers=1', '--rules.alert.resend-delay=1s'],
  })
  const port = await freePort()
  url = `http://127.0.0.1:${port}`
  server = await home.start(
    `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
    `--alertmanager.web.listen-address=127.0.0.1:${port}`,
  )
}, 30_000)
afterAll(async () => {
  await server.stop()
  await webhook.stop()
  home.remove()
})

it('pages for the rules of its own server', { timeout: 30_000 }, async () => {
  const notice = await until('the page', () => notices.find(({ receiver }) => receiver === 'first'), 20_000)
  expect(notice.status).toBe('firing')
  expect(notice.alerts.map(({ annotations }) => annotations)).toEqual([{ summary: 'it is 3' }])
  const alerts = (await (await fetch(`${url}/api/v2/alerts`)).json()) as { labels: Record<string, string> }[]
  expect(alerts.map(({ labels }) => labels)).toEqual([{ alertname: 'Always' }])
})

it(
  'takes its new configuration with a reload, and keeps the old one where the new one is wrong',
  { timeout: 30_000 },
  async () => {
    home.write('am.yml', config('second'))
    server.process.signal('SIGHUP')
    await until('the page of the new receiver', () => notices.find(({ receiver }) => receiver === 'second'), 20_000)

    home.write('am.yml', 'route: { receiver: nobody }\n')
    server.process.signal('SIGHUP')
    await until('it says so', () => /undefined receiver/.test(server.log), 20_000)
    const status = (await (await fetch(`${url}/api/v2/status`)).json()) as {
      config: { original: string }
      versionInfo: { version: string }
    }
    // clients such as karma refuse versions that they do not know
    expect(status.versionInfo.version).toMatch(/^0\.35\./)
    expect(status.config.original).toContain('second')
  },
)

it('notices changes of its file and of its templates with --config.auto-reload', { timeout: 120_000 }, async () => {
  const withTemplates = (receiver: string) => JSON.stringify({ ...JSON.parse(config(receiver)), templates: ['*.tmpl'] })
  const own = new ServerHome({ config: '', files: { 'am.yml': withTemplates('first'), 'a.tmpl': '' } })
  const address = `127.0.0.1:${await freePort()}`
  const watching = await own.start(
    '--storage.workers=1',
    '--config.auto-reload',
    '--config.auto-reload-interval=1s',
    `--alertmanager.config.file=${join(own.path, 'am.yml')}`,
    `--alertmanager.web.listen-address=${address}`,
  )
  onTestFinished(async () => {
    await watching.stop('SIGKILL')
    own.remove()
  })

  own.write('am.yml', withTemplates('edited'))
  const isLoaded = async () => (await (await fetch(`http://${address}/api/v2/receivers`)).text()).includes('edited')
  await until('the file is loaded', isLoaded, 30_000)

  own.write('a.tmpl', '{{ end }}')
  await until('the template is read', () => watching.log.includes('cannot load the template file'), 30_000)
})

it.skipIf(!isLong || natsMissing)(
  'does not show the NATS password in its command line',
  { timeout: 60_000 },
  async () => {
    const nats = await startNats()
    onTestFinished(() => nats.close())
    const nodeHome = new ServerHome({
      config: '{}',
      files: { 'am.yml': config('a') },
      flags: ['--storage.workers=1', '--cluster.shards=1'],
    })
    onTestFinished(() => nodeHome.remove())
    const address = `127.0.0.1:${await freePort()}`
    const node = await nodeHome.start(
      `--cluster.nats=${nats.url.replace('://', '://user:hunter2@')}`,
      `--alertmanager.config.file=${join(nodeHome.path, 'am.yml')}`,
      `--alertmanager.web.listen-address=${address}`,
    )
    onTestFinished(() => node.stop('SIGKILL'))
    const shown = await (await fetch(`http://${address}/debug/pprof/cmdline`)).text()
    expect(shown).toContain('--cluster.nats=nats://xxxxx@')
    expect(shown).not.toContain('hunter2')
  },
)
