// A real server that has all of Promhive's own paths: a hive of one node, with a bucket, an Alertmanager, tenants and
// a resource of prometheus-operator. Its only target makes an alert fire. A trial runs beside it.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { stringify } from 'yaml'
import { KubernetesApi } from '../support/kubernetes/api.ts'
import { serveKubernetes } from '../support/kubernetes/http.ts'
import { startNats } from '../support/nats/server.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

export type ExampleServer = Readonly<{
  url: string
  alertmanagerUrl: string
  /** Serves metrics on all paths. */
  exporterAddress: string
  /** Resolves to the trial's URL. */
  startTrial: () => Promise<string>
  /** Texts that are specific to this run, and what the manual shows instead. */
  aliases: Readonly<Record<string, string>>
}>

/** It reads a range, so that a scrape that times out on a busy machine does not resolve the alert. */
export const exampleRule = {
  alert: 'QueueLong',
  expr: 'max_over_time(shop_queue_length[5m]) > 100',
  labels: { severity: 'warning' },
}

function filesFor(shop: string, directory: string): Record<string, unknown> {
  return {
    'prometheus.yml': {
      global: { scrape_interval: '1s', evaluation_interval: '1s', external_labels: { site: 'berlin' } },
      rule_files: ['rules.yml'],
      scrape_configs: [
        { job_name: 'shop', static_configs: [{ targets: [shop] }] },
        { job_name: 'machines', file_sd_configs: [{ files: ['targets/machines/*.yml'] }] },
      ],
    },
    'rules.yml': { groups: [{ name: 'shop', rules: [exampleRule] }] },
    'alertmanager.yml': {
      route: {
        receiver: 'pager',
        group_by: ['alertname'],
        group_wait: '0s',
        routes: [{ matchers: ['severity=info'], receiver: 'tickets' }],
      },
      receivers: [
        { name: 'pager', webhook_configs: [{ url: `http://${shop}/pager` }] },
        { name: 'tickets', webhook_configs: [{ url: `http://${shop}/expired` }] },
      ],
    },
    'access.yml': { scope_label: 'team', grants: [{ everyone: true, may: ['admin'] }] },
    'bucket.yml': { type: 'FILESYSTEM', config: { directory: `${directory}/bucket` } },
  }
}

function exampleKubernetes(): KubernetesApi {
  const api = new KubernetesApi()
  api.put('prometheusrules', {
    metadata: { namespace: 'shop', name: 'totals' },
    spec: { groups: [{ name: 'totals', rules: [{ record: 'job:up:sum', expr: 'sum by (job) (up)' }] }] },
  })
  return api
}

export async function withExampleServer<T>(use: (server: ExampleServer) => Promise<T>): Promise<T> {
  const home = new ServerHome({ config: '', listen: `127.0.0.1:${await freePort()}` })
  const cleanups: (() => unknown)[] = [() => home.remove()]
  try {
    const nats = await startNats({})
    cleanups.push(() => nats.close())
    const kubernetes = await serveKubernetes(exampleKubernetes())
    cleanups.push(kubernetes.close)

    const shop = createServer(({ url }, response) =>
      response
        .writeHead(url === '/expired' ? 401 : 200, { 'Content-Type': 'text/plain' })
        .end('shop_queue_length 140\n'),
    )
    await once(shop.listen(0, '127.0.0.1'), 'listening')
    cleanups.push(() => shop.close())
    const shopAddress = `127.0.0.1:${(shop.address() as AddressInfo).port}`

    for (const [name, content] of Object.entries(filesFor(shopAddress, home.path))) home.write(name, stringify(content))
    home.write('kubeconfig', kubernetes.kubeconfig)
    home.write('bucket/.keep', '')
    home.write('targets/machines/.keep', '')

    const alertmanagerAddress = `127.0.0.1:${await freePort()}`
    const server = await home.start(
      `--cluster.nats=${nats.url}`,
      '--cluster.name=node-1',
      '--cluster.shards=1',
      '--cluster.replicas=1',
      `--alertmanager.config.file=${home.path}/alertmanager.yml`,
      `--alertmanager.web.listen-address=${alertmanagerAddress}`,
      `--objstore.config-file=${home.path}/bucket.yml`,
      '--kubernetes.monitors',
      `--kubernetes.monitors.kubeconfig-file=${home.path}/kubeconfig`,
      `--web.access.file=${home.path}/access.yml`,
      '--web.external-url=http://localhost:9090',
      '--web.enable-admin-api',
      '--web.enable-config-api',
      '--web.enable-dashboard-editing',
      '--web.enable-target-editing',
      '--scrape.discovery-reload-interval=100ms',
    )
    cleanups.push(() => server.stop('SIGKILL'))

    return await use({
      url: server.url,
      alertmanagerUrl: `http://${alertmanagerAddress}`,
      exporterAddress: shopAddress,
      aliases: {
        [home.path]: '/srv/promhive',
        [server.address]: 'localhost:9090',
        [shopAddress]: 'shop-1:8080',
        [shopAddress.replace('127.0.0.1', 'localhost')]: 'shop-1:8080',
      },
      async startTrial() {
        const address = `127.0.0.1:${await freePort()}`
        const trial = new Process(node, [program, 'try', server.url, `--web.listen-address=${address}`])
        cleanups.push(() => trial.stop('SIGTERM'))
        return until('the trial prints its URL', () => /Open (\S+)\/trial/.exec(trial.log)?.[1] ?? null, 60_000)
      },
    })
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}
