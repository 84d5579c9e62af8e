// A small installation with real exporters, set up by `promhive init` and `promhive add` as the manual says. Everything
// is on loopback. Its directory can be used again, so that the samples of several runs add up.
//
//   node test/support/showcase/site.ts DIRECTORY [PORT]     runs it until it is interrupted
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { parse, stringify } from 'yaml'
import { Process, until } from '../processes.ts'
import { node, program } from '../server.ts'
import { Shop, visit } from './shop.ts'

const minuteMs = 60_000

const shopRules = `groups:
  - name: shop
    rules:
      - record: job:http_requests:rate5m
        expr: sum by (job) (rate(http_requests_total[5m]))
      - alert: ShopErrors
        expr: sum by (job, instance) (rate(http_requests_total{code=~"5.."}[2m])) / sum by (job, instance) (rate(http_requests_total[2m])) > 0.05
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail'
          description: Customers cannot pay. Check the payment provider first.
          runbook_url: https://runbooks.example.org/shop-errors
      - alert: ShopSlow
        expr: histogram_quantile(0.9, sum by (job, instance, le) (rate(http_request_duration_seconds_bucket[2m]))) > 0.75
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'A tenth of the requests to {{ $labels.instance }} take over {{ $value | humanizeDuration }}'
`

/**
 * Offsets from the server's port. They are fixed, because a directory that is used again has the addresses in its
 * files.
 */
const offsets = {
  alertmanager: 1,
  webhook: 2,
  blackbox: 3,
  'web-1': 4,
  'web-2': 5,
  'db-1': 6,
  'shop-1': 7,
  'shop-2': 8,
  backup: 9,
}

export async function startSite(directory: string, port: number) {
  const at = (name: keyof typeof offsets): string => `127.0.0.1:${port + offsets[name]}`
  const url = `http://127.0.0.1:${port}`
  const machines = ['web-1', 'web-2', 'db-1'] as const
  const processes = machines.map(
    (name) => new Process('prometheus-node-exporter', [`--web.listen-address=${at(name)}`]),
  )
  const shops = [new Shop(port + offsets['shop-1']), new Shop(port + offsets['shop-2'])]
  const webhook = createServer((request, response) => request.resume().on('end', () => response.end()))
  webhook.listen(port + offsets.webhook, '127.0.0.1')
  for (const name of machines) await until(`${name} responds`, () => fetch(`http://${at(name)}/metrics`), 60_000)

  const promhive = (...parameters: string[]) => promisify(execFile)(node, [program, ...parameters])
  const listening = [
    `--web.listen-address=127.0.0.1:${port}`,
    `--alertmanager.web.listen-address=${at('alertmanager')}`,
  ]
  const file = (name: string): string => join(directory, name)
  if (!existsSync(file('prometheus.yml'))) {
    const answers = [
      `--webhook=http://${at('webhook')}/`,
      `--heartbeat=http://${at('webhook')}/`,
      `--blackbox=${at('blackbox')}`,
      `--ports=${port + offsets['web-1']}`,
    ]
    await promhive('init', directory, '--yes', '--no-test', ...answers, ...listening)
    // The machines are added below, with names
    const config = parse(readFileSync(file('prometheus.yml'), 'utf8'))
    config.scrape_configs = config.scrape_configs.filter((job) => job.job_name !== 'node')
    writeFileSync(file('prometheus.yml'), stringify(config))
    const add = (...parameters: string[]) => promhive('add', `--directory=${directory}`, '--force', ...parameters)
    // All have the same host, so they would otherwise count as one machine
    const named = (name: string): string[] => [`--name=${name}`, `--machine=${name}`]
    for (const name of machines) await add(at(name), ...named(name))
    await add(at('shop-1'), ...named('web-1'), '--job=shop')
    await add(at('shop-2'), ...named('web-2'), '--job=shop')
    // Nothing listens there
    await add(at('backup'), ...named('backup-1'), '--job=backup')
    await add(`http://${at('shop-1')}/`, '--name=shop.example.org', '--machine=web-1')
    await add(`http://${at('shop-2')}/cart`, '--name=pay.example.org', '--machine=web-2')
    writeFileSync(file('rules/shop.yml'), shopRules)
    const receivers = ['team', 'pager', 'heartbeat'].map((name) => ({
      name,
      webhook_configs: [{ url: `http://${at('webhook')}/` }],
    }))
    const routes = [
      { matchers: ['alertname=Watchdog'], receiver: 'heartbeat', repeat_interval: '1m' },
      { matchers: ['severity=critical'], receiver: 'pager' },
    ]
    const route = { receiver: 'team', group_by: ['alertname'], group_wait: '10s', group_interval: '1m', routes }
    writeFileSync(file('alertmanager.yml'), stringify({ route, receivers }))
    writeFileSync(file('blackbox.yml'), 'modules: { http_2xx: { prober: http, http: { preferred_ip_protocol: ip4 } } }')
  }
  const server = new Process(node, [
    program,
    'serve',
    `--config.file=${file('prometheus.yml')}`,
    `--storage.tsdb.path=${file('data')}`,
    `--alertmanager.config.file=${file('alertmanager.yml')}`,
    ...listening,
    ...['silences', 'admin-api', 'config-api', 'dashboard-editing'].map((name) => `--web.enable-${name}`),
  ])
  const blackbox = [`--config.file=${file('blackbox.yml')}`, `--web.listen-address=${at('blackbox')}`]
  processes.push(server, new Process('prometheus-blackbox-exporter', blackbox))
  await until('the server is ready', async () => (await fetch(`${url}/-/ready`)).ok, 120_000)

  const customers = new AbortController()
  void visit([`http://${at('shop-1')}`, `http://${at('shop-2')}`], customers.signal)
  // Payments on the second machine fail during 9 of every 25 minutes
  const outages = setInterval(() => (shops[1]!.isFailing = Date.now() % (25 * minuteMs) < 9 * minuteMs), 1_000)
  return {
    url,
    async [Symbol.asyncDispose]() {
      customers.abort()
      clearInterval(outages)
      for (const shop of shops) shop.close()
      webhook.close().closeAllConnections()
      await Promise.all(processes.map((one) => one.stop()))
    },
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await using site = await startSite(process.argv[2]!, Number(process.argv[3] ?? 19090))
  console.log(site.url)
  await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve))
}
