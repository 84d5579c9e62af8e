// The pictures of docs/web.md, taken of a small shop with its troubles. Only with UPDATE=1: what the pages do is tested elsewhere.
// That of a dashboard is taken by dashboards.test.ts.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { node, program, root, ServerHome, type Server } from '../support/server.ts'

const isWanted = process.env['UPDATE'] === '1' && missingPrograms('chromium') === '' && !natsMissing

const hour = 3_600
const now = Math.floor(Date.now() / 1000)
/** Since then a disk is too full. */
const began = now - 40 * 60
const hosts = ['host-00.shop.example', 'host-01.shop.example']
const disk = (host: number): string => `device="/dev/nvme0n1p4",instance="${hosts[host]!}",job="machines",mountpoint="/var"`

/** A family of metrics: what it is, and its series at a time. */
type Family = Readonly<{ name: string; type: string; help: string; series: (time: number) => readonly (readonly [string, number])[] }>

/** How many there were since the beginning, where their rate is a wave. */
const counted = (rate: number, wave: number, shift: number, time: number): number => {
  const seconds = time - now + 7 * hour
  const turns = (2 * Math.PI) / (4 * hour)
  return Math.round(rate * seconds - (wave / turns) * Math.cos(turns * seconds + shift) + wave / turns)
}
const codes = [['200', 200], ['404', 5], ['500', 1]] as const // prettier-ignore
const families: Family[] = [
  {
    name: 'http_requests',
    type: 'counter',
    help: 'Requests that were answered, by status and host.',
    series: (time) =>
      codes.flatMap(
        ([code, rate], i) =>
        ['api-1', 'api-2'].map((host, j) => [`_total{code="${code}",host="${host}",instance="${host}:80",job="web"}`, counted(rate, rate / 2, i + 2 * j, time)] as const), // prettier-ignore
      ),
  },
  {
    name: 'http_request_duration_seconds',
    type: 'histogram',
    help: 'How long requests took.',
    series: (time) => {
      const all = counted(200, 100, 0, time)
      const buckets = [['0.1', 0.6], ['0.25', 0.9], ['1', 0.99], ['+Inf', 1]] as const // prettier-ignore
      const labels = 'instance="api-1:80",job="web"'
      return [
        ...buckets.map(([le, share]) => [`_bucket{${labels},le="${le}"}`, Math.round(all * share)] as const),
        [`_sum{${labels}}`, all * 0.14],
        [`_count{${labels}}`, all],
      ]
    },
  },
  {
    name: 'node_filesystem_used_ratio',
    type: 'gauge',
    help: 'How full a file system is.',
    series: (time) => [0, 1].map((host) => [`{${disk(host)}}`, 0.9 + 0.01 * host + (0.045 * (time - began)) / hour] as const),
  },
  {
    name: 'certificate_expiry_timestamp_seconds',
    type: 'gauge',
    help: 'When a certificate ends.',
    series: () => [['{domain="shop.example",instance="api-1:80",job="web"}', now + 47 * hour]],
  },
]
const web = 'instance="api-1:80",job="web"'
const waved = (value: number, share: number, minutes: number, time: number): number =>
  value * (1 + share * Math.sin((2 * Math.PI * time) / (minutes * 60)))
for (const [name, type, help, value, share, minutes] of [
  ['http_requests_in_flight', 'gauge', 'Requests that are being answered.', 24, 0.4, 25],
  ['process_resident_memory_bytes', 'gauge', 'Resident memory size in bytes.', 3.1e8, 0.1, 90],
  ['orders', 'counter', 'Orders that were paid.', 2, 1, 0],
  ['cart_items', 'gauge', 'Goods that lie in carts.', 340, 0.2, 40],
  ['http_response_size_bytes', 'counter', 'Bytes that were sent.', 4e6, 2e6, 0],
] as const)
  families.push({
    name,
    type,
    help,
    series: (time) =>
      type === 'counter'
        ? [[`_total{${web}}`, counted(value, share, 1, time)]]
        : [[`{${web}}`, Math.round(waved(value, share, minutes, time))]],
  })
const written = (family: Family, lines: readonly string[]): string =>
  [`# HELP ${family.name} ${family.help}`, `# TYPE ${family.name} ${family.type}`, ...lines, ''].join('\n')

/** Six hours before the server starts, and when the disk was full in the last weeks. */
function history(): string {
  const times = Array.from({ length: 360 }, (_, i) => now - 6 * hour + i * 60)
  const texts = families.map((family) => {
    const series = times.map((time) => family.series(time))
    return written(family, series[0]!.flatMap(([labels], i) => times.map((time, at) => `${family.name}${labels} ${series[at]![i]![1]} ${time}`))) // prettier-ignore
  })
  const fired = [20, 12, 11, 3, 1].flatMap((day) => Array.from({ length: 45 }, (_, i) => now - day * 24 * hour + i * 60))
  const fires = times.filter((time) => time > began)
  const labels = `${disk(0)},severity="critical"`
  const lines = [
    '# TYPE ALERTS gauge',
    ...[...fired, ...fires].map((time) => `ALERTS{alertname="DiskFull",alertstate="firing",${labels}} 1 ${time}`),
    '# TYPE ALERTS_FOR_STATE gauge',
    ...fires.map((time) => `ALERTS_FOR_STATE{alertname="DiskFull",${labels}} ${began} ${time}`),
  ]
  return `${texts.join('')}${lines.join('\n')}\n# EOF\n`
}

const rule = (alert: string, expr: string, severity: string, summary: string, description = ''): object => ({
  alert,
  expr,
  labels: { severity },
  annotations: { summary, ...(description !== '' && { description, runbook_url: 'https://runbooks.example/disk' }) },
})
const rules = [
  rule('DiskFull', 'node_filesystem_used_ratio > 0.9', 'critical', '{{ $labels.mountpoint }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} full', 'Free space, or the database stops when nothing is left.'), // prettier-ignore
  rule('CertificateExpires', 'certificate_expiry_timestamp_seconds - time() < 3 * 86400', 'warning', 'The certificate of {{ $labels.domain }} ends in {{ $value | humanizeDuration }}'), // prettier-ignore
  rule('TargetDown', 'up == 0', 'warning', '{{ $labels.instance }} of {{ $labels.job }} does not answer'),
  rule('Watchdog', 'vector(1)', 'none', 'Alerts arrive'),
]

describe.skipIf(!isWanted)('pictures', () => {
  let browser: Browser
  const ends: (() => unknown)[] = []
  beforeAll(async () => {
    await buildUiIfStale()
    browser = await startBrowser()
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    for (const end of ends.toReversed()) await end()
  }, 120_000)

  /** @param seen what the page must show before. */
  const take = async (url: string, name: string, seen: string, colorScheme: 'light' | 'dark' = 'light', heightPx = 700): Promise<void> => {
    const page: Page = await browser.newPage({ viewport: { width: 1200, height: heightPx }, colorScheme })
    page.setDefaultTimeout(120_000)
    await page.goto(url)
    await page.locator('main').getByText(seen).first().waitFor()
    // units and small graphs come after the first sight
    await page.waitForTimeout(5_000)
    await page.screenshot({ path: join(root, 'docs/images', name) })
    await page.close()
  }

  it('of alerts, their stories, notifications, queries and metrics', { timeout: 600_000 }, async () => {
    const exporter = await Exporter.start((request, response) => {
      if (request.url === '/down') return response.writeHead(503).end()
      const time = Date.now() / 1000
      const texts = families.map((family) => {
        const name = family.type === 'counter' ? `${family.name}_total` : family.name
        const lines = family.series(time).map(([labels, value]) => `${family.name}${labels} ${value}`)
        return written({ ...family, name }, lines)
      })
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(texts.join(''))
    })
    const webhook = await Exporter.start((request, response) =>
      response.writeHead(request.url === '/old' ? 404 : 200).end('no such channel'),
    )
    ends.push(() => exporter.stop(), () => webhook.stop()) // prettier-ignore
    const receiver = (name: string, path: string): object => ({ name, webhook_configs: [{ url: `http://${webhook.address}/${path}` }] })
    const route = {
      receiver: 'chat',
      group_by: ['alertname'],
      group_wait: '1s',
      group_interval: '20s',
      routes: [{ matchers: ['severity="critical"'], receiver: 'pager' }, { matchers: ['alertname="CertificateExpires"'], receiver: 'old-channel' }], // prettier-ignore
    }
    const port = await freePort()
    const home = new ServerHome({
      config: JSON.stringify({
        global: { scrape_interval: '5s', evaluation_interval: '5s' },
        rule_files: ['rules.yml'],
        scrape_configs: [
          { job_name: 'shop', honor_labels: true, static_configs: [{ targets: [exporter.address] }] },
          {
            job_name: 'payments',
            metrics_path: '/down',
            static_configs: [1, 2, 3, 4, 5].map((i) => ({ targets: [exporter.address], labels: { instance: `payments-${i}:8080` } })),
          },
        ],
      }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'shop', rules }] }),
        'am.yml': JSON.stringify({ route, receivers: [receiver('chat', ''), receiver('pager', ''), receiver('old-channel', 'old')] }),
        'history.txt': history(),
      },
      flags: ['--storage.workers=1', '--web.enable-admin-api', `--alertmanager.web.listen-address=127.0.0.1:${port}`],
    })
    ends.push(() => home.remove())
    execFileSync(node, [program, 'tool', 'tsdb', 'create-blocks-from', 'openmetrics', join(home.path, 'history.txt'), home.dataDirectory])
    const server = await home.start(`--alertmanager.config.file=${join(home.path, 'am.yml')}`)
    ends.push(() => server.stop())
    const matchers = [{ name: 'instance', value: hosts[1]!, isRegex: false, isEqual: true }]
    const silence = { matchers, startsAt: new Date().toISOString(), endsAt: new Date(Date.now() + 7.2e6).toISOString(), createdBy: 'kim', comment: 'migration of the database, see the plan' } // prettier-ignore
    const alertmanager = `http://127.0.0.1:${port}`
    const { ok } = await fetch(`${alertmanager}/api/v2/silences`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(silence) }) // prettier-ignore
    expect(ok).toBe(true)
    await until('its alerts', async () => ((await (await fetch(`${alertmanager}/api/v2/alerts`)).json()) as unknown[]).length >= 9, 120_000)
    await take(`${server.url}/alerts`, 'web-alerts.png', 'not reached')
    const alert = new URLSearchParams({ alertname: 'DiskFull', device: '/dev/nvme0n1p4', instance: hosts[0]!, job: 'machines', mountpoint: '/var', severity: 'critical' }) // prettier-ignore
    await take(`${server.url}/alert?${alert.toString()}`, 'web-alert.png', 'fires where it is', 'light', 1000)
    await take(`${server.url}/notifications?silenced=true`, 'web-notifications.png', 'migration of the database', 'dark', 760)
    const query = new URLSearchParams({ 'g0.expr': 'sum by (code, host) (rate(http_requests_total[5m]))', 'g0.tab': 'graph', 'g0.range_input': '5h', 'g0.compare': '1h' }) // prettier-ignore
    await take(`${server.url}/query?${query.toString()}`, 'web-query.png', '1 h ago', 'dark', 800)
    await take(`${server.url}/explore?job=web`, 'web-explore.png', 'How long requests took')
  })

  it('of a hive in which one node is silent', { timeout: 600_000 }, async () => {
    const nats = await startNats()
    ends.push(() => nats.close())
    const nodes: Server[] = []
    for (const number of [1, 2, 3]) {
      const home = new ServerHome({
        config: '{}',
        listen: `127.0.0.1:${await freePort()}`,
        flags: [`--cluster.nats=${nats.url}`, `--cluster.name=node-${number}`, '--cluster.shards=8', '--storage.workers=1'],
      })
      const started = await home.start()
      nodes.push(started)
      ends.push(() => home.remove(), () => started.stop('SIGKILL')) // prettier-ignore
    }
    await until('the hive has settled', async () => (await nodes[0]!.api<{ settled: boolean }>('cluster')).settled || null, 300_000, 500)
    await nodes[2]!.stop('SIGKILL')
    await take(`${nodes[0]!.url}/cluster`, 'web-hive.png', 'No response from')
  })
})
