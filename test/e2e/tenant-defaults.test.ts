// What an access file with tenants restricts by itself, on real servers that read resources of prometheus-operator.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { KubernetesApi } from '../support/kubernetes/api.ts'
import { serveKubernetes } from '../support/kubernetes/http.ts'
import { freePort, Process, temporaryDirectory } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 120_000, interval: 500 })

async function listening(respond: RequestListener): Promise<string> {
  const server = createServer(respond)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Starts a server in a directory with `config.yml`, `access.yml` and `kubeconfig`. */
async function start(args: readonly string[], config: object, api: KubernetesApi) {
  const { path, remove } = temporaryDirectory()
  const kubernetes = await serveKubernetes(api)
  writeFileSync(join(path, 'kubeconfig'), kubernetes.kubeconfig)
  writeFileSync(join(path, 'config.yml'), JSON.stringify(config))
  writeFileSync(join(path, 'access.yml'), 'scope_label: team\ngrants: [{ everyone: true, may: [admin] }]\n')

  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=config.yml', '--web.access.file=access.yml', `--web.listen-address=${address}`]
  const server = new Process('sh', ['-c', 'cd "$0" && exec "$@"', path, node, program, ...args, ...flags])
  onTestFinished(async () => {
    await server.stop('SIGKILL')
    await kubernetes.close()
    remove()
  })
  const url = `http://${address}`
  const get = (route: string) => fetch(`${url}/${route}`).then((response) => response.text(), String)
  return { server, url, get }
}

it('confines targets, PrometheusRules and files', { timeout: 300_000 }, async () => {
  const target = await listening((_, response) =>
    response.writeHead(200, { 'content-type': 'text/plain' }).end('orders{team="bank"} 1\n'),
  )
  const api = new KubernetesApi()
  const metadata = { namespace: 'shop', name: 'a' }
  api.put('prometheusrules', {
    metadata,
    spec: { groups: [{ name: 'g', rules: [{ record: 'r', expr: 'vector(1)' }] }] },
  })
  api.put('servicemonitors', {
    metadata,
    spec: { selector: {}, endpoints: [{ port: 'a', bearerTokenFile: 'config.yml' }] },
  })
  const job = { job_name: 'a', honor_labels: true, static_configs: [{ targets: [target], labels: { team: 'shop' } }] }
  const config = { global: { scrape_interval: '1s', evaluation_interval: '1s' }, scrape_configs: [job] }
  const args = ['serve', '--kubernetes.monitors', '--kubernetes.monitors.kubeconfig-file=kubeconfig']
  const { server, get } = await start(args, config, api)

  await eventually(() => get('api/v1/query?query=orders and on () r')).toContain('"value"')
  expect.soft(await get('api/v1/query?query=orders')).toMatch(/"exported_team":"bank".*"team":"shop"/)
  expect.soft(await get('api/v1/query?query=r')).toContain('"team":"shop"')
  expect.soft(await get('api/v1/notifications')).toContain('PrometheusRules are restricted')
  expect.soft(server.log).toContain('resources in namespace shop may not name files')
})

it('separates notifications, and keeps the credentials in global from teams', { timeout: 300_000 }, async () => {
  const received = new Set<string>()
  const hook = await listening((request, response) => {
    void json(request).then(({ alerts }) => {
      const teams = alerts.map(({ labels }) => labels.team).join()
      received.add(`${request.url} ${teams} ${request.headers.authorization}`)
      response.end()
    })
  })
  const api = new KubernetesApi()
  api.put('alertmanagerconfigs', {
    metadata: { namespace: 'shop', name: 'a' },
    spec: { route: { receiver: 'r' }, receivers: [{ name: 'r', webhookConfigs: [{ url: `http://${hook}/team` }] }] },
  })
  const config = {
    global: { http_config: { authorization: { credentials: 'of-global' } } },
    route: { receiver: 'r', group_wait: '1s', routes: [{}] },
    receivers: [{ name: 'r', webhook_configs: [{ url: `http://${hook}/file` }] }],
  }
  const args = ['alertmanager', '--cluster.listen-address=', '--kubernetes.configs', '--kubernetes.configs.kubeconfig-file=kubeconfig'] // prettier-ignore
  const { url, get } = await start(args, config, api)

  await eventually(() => get('api/v2/receivers')).toContain('shop/a/r')
  const alerts = ['shop', 'bank'].map((team) => ({ labels: { alertname: 'A', team, namespace: team } }))
  const headers = { 'content-type': 'application/json' }
  await fetch(`${url}/api/v2/alerts`, { method: 'POST', headers, body: JSON.stringify(alerts) })
  await eventually(() => [...received].join()).toMatch(/^(?=.*\/team shop)(?=.*\/file \S*shop)(?=.*\/file \S*bank)/)
  expect([...received].sort()).toEqual([
    '/file bank Bearer of-global',
    '/file shop Bearer of-global',
    '/team shop undefined',
  ])
})
