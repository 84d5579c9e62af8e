// Soaks of discovery. A round is one refresh, or for Kubernetes one pod that comes and goes.
import { setTimeout as sleep } from 'node:timers/promises'
import { parse } from 'yaml'
import { apiExamples } from '../discovery/apis/all.ts'
import { dnsServer } from '../discovery/dns-server.ts'
import type { Example } from '../discovery/examples.ts'
import { KubernetesApi } from '../kubernetes/api.ts'
import { serveKubernetes } from '../kubernetes/http.ts'
import { until } from '../processes.ts'
import { rate, repeat, type Site, type Soak } from './site.ts'

/** It is also the timeout of a refresh. */
const intervalSeconds = 2
const groups = [{ targets: ['127.0.0.1:1'] }]
const json = (value: unknown, headers = {}) => ({
  status: 200,
  headers: { 'content-type': 'application/json', ...headers },
  text: typeof value === 'string' ? value : JSON.stringify(value),
})

/** The job drops all targets, so that none is scraped. */
async function discover(site: Site, key: string, entries: readonly object[], environment = {}): Promise<void> {
  const job = { job_name: 'soak', [key]: entries, relabel_configs: [{ action: 'drop' }] }
  await site.startServer({ scrape_configs: [job] }, [], { AWS_EC2_METADATA_DISABLED: 'true', ...environment })
  await until('a target is found', async () => (await site.metric('prometheus_sd_discovered_targets')) > 0, 120_000)
}

/** The intervals differ, because equal sections would be merged. */
const refreshing = (entry: object) =>
  Array.from({ length: rate * intervalSeconds }, (_, i) => ({
    ...entry,
    refresh_interval: `${intervalSeconds * 1000 + i}ms`,
  }))

const countRefreshes = (site: Site) => async () =>
  (await site.metric('prometheus_sd_refresh_duration_seconds_count')) -
  (await site.metric('prometheus_sd_refresh_failures_total'))

const exampleSoak =
  ({
    section,
    answers,
    headers,
    environment,
  }: Pick<Example, 'section' | 'answers' | 'headers' | 'environment'>): Soak =>
  async (site) => {
    const urls = Object.keys(answers).map((url) => new URL(url))
    site.addHosts([...new Set(urls.map(({ hostname }) => hostname))])
    for (const [port, protocol] of new Map(urls.map(({ port, protocol }) => [Number(port || 443), protocol]))) {
      await site.serve(protocol === 'http:' ? 'http' : 'https', port, (request) => {
        const { url, body } = request
        const found = answers[url.href] ?? answers[url.origin + url.pathname]
        const answer: unknown = typeof found === 'function' ? found(body, request) : found
        return answer === undefined ? { status: 404 } : json(answer, headers)
      })
    }

    const [key, [entry]] = Object.entries<object[]>(parse(section))[0]!
    await discover(site, key, refreshing(entry!), environment)
    return countRefreshes(site)
  }

export const discoverySoaks: Readonly<Record<string, Soak>> = {
  ...Object.fromEntries(apiExamples.map((example) => [example.name, exampleSoak(example)])),

  http: exampleSoak({ section: 'http_sd_configs: [{url: "https://sd/"}]', answers: { 'https://sd/': groups } }),

  async file(site) {
    await discover(site, 'file_sd_configs', refreshing({ files: [site.write('targets.json', groups)] }))
    return () => site.metric('prometheus_sd_file_scan_duration_seconds_count')
  },

  /** The response over UDP is truncated, so the query is repeated over TCP. */
  async dns(site) {
    const { address } = await dnsServer(() => ({
      kind: 'truncated',
      records: [{ type: 'SRV', target: 'localhost', port: 1 }],
    }))
    site.write('resolv.conf', `nameserver ${address}\n`)
    await discover(site, 'dns_sd_configs', refreshing({ names: ['_metrics._tcp.soak.test.'] }))
    return countRefreshes(site)
  },

  async consul(site) {
    let changes = 0
    await site.serve('https', 8501, ({ url }) => {
      if (url.pathname === '/v1/catalog/services') return json({ web: [] }, { 'x-consul-index': String(changes + 1) })
      changes++
      const instance = { Node: { Address: '127.0.0.1' }, Service: { Service: 'web', Port: changes }, Checks: [] }
      return json([instance], { 'x-consul-index': String(changes) })
    })
    await discover(
      site,
      'consul_sd_configs',
      refreshing({ server: 'localhost:8501', scheme: 'https', datacenter: 'dc' }),
    )
    return () => changes
  },

  async kubernetes(site) {
    const api = new KubernetesApi()
    let pods = 0
    const addPod = () => {
      pods++
      const spec = { containers: [{ name: 'web', ports: [{ containerPort: 1 }] }] }
      api.put('pods', { metadata: { name: `pod-${pods}`, namespace: 'shop' }, spec, status: { podIP: '127.0.0.1' } })
    }
    addPod()
    const { url } = await serveKubernetes(api)
    await discover(site, 'kubernetes_sd_configs', [{ role: 'pod', api_server: url }])

    repeat(async () => {
      api.remove('pods', `shop/pod-${pods}`)
      addPod()
      await sleep(5)
    }, 1)
    return () => site.metric('prometheus_sd_kubernetes_events_total{role="pod",event="delete"')
  },
}
