// A server with every page, which monitors real exporters: two machines, two sites, a Pushgateway and a program that
// uses prom-client.
import { join } from 'node:path'
import { collectDefaultMetrics, Registry } from 'prom-client'
import { Exporter } from '../exporter.ts'
import { natsMissing, startNats } from '../nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../processes.ts'
import { ServerHome } from '../server.ts'

export const siteMissing =
  natsMissing +
  missingPrograms('chromium', 'prometheus-node-exporter', 'prometheus-blackbox-exporter', 'prometheus-pushgateway')

const collectors = [
  'disable-defaults',
  'cpu',
  'meminfo',
  'filesystem',
  'stat',
  'uname',
  'loadavg',
  'netdev',
  'diskstats',
]
const freeAddress = async () => `127.0.0.1:${await freePort()}`

/**
 * The second machine and the second site are down, and the program has failed once.
 * @param ends receives what must be stopped.
 */
export async function startSmallSite(ends) {
  const run = async (program, ...flags) => {
    const address = await freeAddress()
    const child = new Process(`prometheus-${program}`, [`--web.listen-address=${address}`, ...flags])
    ends.push(() => child.stop())
    return { address, child }
  }
  const nats = await startNats()
  const home = new ServerHome({
    config: '{}',
    listen: await freeAddress(),
    files: {
      'bucket/.keep': '',
      'blackbox.yml': JSON.stringify({ modules: { http_2xx: { prober: 'http' } } }),
      'am.yml': JSON.stringify({ route: { receiver: 'team', group_wait: '0s' }, receivers: [{ name: 'team' }] }),
      'rules.yml': JSON.stringify({
        groups: [{ name: 'g', rules: [{ alert: 'TargetDown', expr: 'up == 0', labels: { severity: 'critical' } }] }],
      }),
    },
  })
  const register = new Registry()
  collectDefaultMetrics({ register, eventLoopMonitoringPrecision: 1_000 })
  let status = 200
  const app = await Exporter.start(async (request, response) =>
    request.url === '/metrics'
      ? response.writeHead(status, { 'Content-Type': register.contentType }).end(await register.metrics())
      : response.writeHead(request.url === '/shop' ? 200 : 503).end(),
  )
  ends.push(
    () => home.remove(),
    () => nats.close(),
    () => app.stop(),
  )
  const machine = () => run('node-exporter', ...collectors.map((name) => `--collector.${name}`))
  const machines = [await machine(), await machine()]
  const blackbox = await run('blackbox-exporter', `--config.file=${join(home.path, 'blackbox.yml')}`)
  const gateway = await run('pushgateway', '--persistence.file=')
  const job = (job_name, targets, more = {}) => ({
    job_name,
    static_configs: [{ targets, labels: { zone: 'north' } }],
    ...more,
  })
  const relabel_configs = [
    ...['__param_target', 'instance'].map((target_label) => ({ source_labels: ['__address__'], target_label })),
    { target_label: '__address__', replacement: blackbox.address },
  ]
  const addresses = machines.map(({ address }) => address)
  const scrape_configs = [
    job('node', addresses),
    job('app', [app.address]),
    job('gateway', [gateway.address]),
    job('sites', [`http://${app.address}/shop`, `http://${app.address}/blog`], {
      metrics_path: '/probe',
      relabel_configs,
    }),
  ]
  const global = { scrape_interval: '3s', evaluation_interval: '2s', external_labels: { site: 'test' } }
  home.write('prometheus.yml', JSON.stringify({ global, rule_files: ['rules.yml'], scrape_configs }))
  const alertmanager = await freeAddress()
  const server = await home.start(
    '--storage.workers=1',
    `--cluster.nats=${nats.url}`,
    '--cluster.name=node-1',
    '--cluster.shards=2',
    `--objstore.config={type: FILESYSTEM, config: {directory: '${join(home.path, 'bucket')}'}}`,
    `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
    `--alertmanager.web.listen-address=${alertmanager}`,
    ...['admin-api', 'config-api', 'dashboard-editing'].map((name) => `--web.enable-${name}`),
  )
  ends.push(() => server.stop('SIGKILL'))
  const has = (query) =>
    until(query, async () => (await server.api('query', { query })).result.length > 0 || null, 90_000, 500)
  await has('count(sum_over_time(up[1m]) > 1) == 6')
  status = 500
  await has('ALERTS{job="app"}')
  status = 200
  await machines[1].child.stop()
  await has(`ALERTS{instance="${addresses[1]}"} unless on () ALERTS{job="app"}`)
  return { server, alertmanager: `http://${alertmanager}`, machines: addresses }
}
