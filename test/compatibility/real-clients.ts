// What ordinary clients do with a server that embeds an Alertmanager and a Pushgateway. Each function returns what its
// user sees. `urls` has the three ports, with a user and a password where the port needs them.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { OTLPMetricExporter as JsonExporter } from '@opentelemetry/exporter-metrics-otlp-http'
import { OTLPMetricExporter as ProtobufExporter } from '@opentelemetry/exporter-metrics-otlp-proto'
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics'
import client from 'prom-client'
import { freePort, Process, until } from '../support/processes.ts'

const times = (length, make) => Array.from({ length }, (_, i) => make(i))
const run = async (command, ...args) => (await promisify(execFile)(command, args)).stdout
const wait = (what, check) => until(what, check, 60_000, 250)

function withLogin(text) {
  const { username, password, origin, pathname, search } = new URL(text)
  return {
    url: origin + pathname + search,
    headers: username === '' ? {} : { authorization: `Basic ${btoa(`${username}:${password}`)}` },
  }
}

async function request(address, init = {}) {
  const { url, headers } = withLogin(address)
  const response = await fetch(url, { ...init, headers: { ...headers, ...init.headers } })
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`)
  return response.text()
}

const api = async (url, path, form) =>
  JSON.parse(await request(`${url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(form) })).data
const valueOf = (url, query) => wait(query, async () => (await api(url, 'query', { query })).result[0]?.value[1])

/** The Collector sends batches of 8,192 points by default. */
async function sendOtlp(url, Exporter, name) {
  const exporter = new Exporter({ ...withLogin(`${url}/api/v1/otlp/v1/metrics`), timeoutMillis: 30_000 })
  const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 3_600_000 })
  const provider = new MeterProvider({ readers: [reader] })
  const counters = times(8, (i) => provider.getMeter('shop').createCounter(`${name}_${i}`))
  for (const counter of counters) times(1024, (i) => counter.add(1, { pod: `checkout-${i}`, route: '/cart' }))
  await provider.shutdown()
  const { result } = await api(url, 'query', { query: `count({__name__=~"${name}_.*"})` })
  if (result.length === 0) throw new Error('the batch was refused')
  return result[0].value[1]
}

/** Later clients read what earlier ones have written. */
export const realClients = {
  'a node exporter is scraped': ({ urls }) => valueOf(urls.server, 'count(node_memory_MemTotal_bytes)'),

  'a rule pages': async ({ pager }) =>
    (await wait('a page', () => pager.at('/').find((one) => one.groupLabels.alertname === 'Own'))).commonLabels,

  'OpenTelemetry sends protobuf': ({ urls }) => sendOtlp(urls.server, ProtobufExporter, 'orders'),
  'OpenTelemetry sends JSON': ({ urls }) => sendOtlp(urls.server, JsonExporter, 'refunds'),

  async 'prom-client pushes 40,000 series'({ urls }) {
    const registry = new client.Registry()
    const gauge = new client.Gauge({ name: 'rows', help: 'Rows.', labelNames: ['table'], registers: [registry] })
    times(40_000, (i) => gauge.set({ table: `t${i}` }, i))
    await new client.Pushgateway(urls.pushgateway, { timeout: 60_000 }, registry).push({ jobName: 'backup' })
    return (await request(`${urls.pushgateway}/metrics`)).match(/^rows\{/gm).length
  },

  async 'Prometheus federates, writes, reads and sends alerts'({ urls, home, pager }) {
    const target = (url) => {
      const { host, username, password } = new URL(url)
      return { static_configs: [{ targets: [host] }], ...(username !== '' && { basic_auth: { username, password } }) }
    }
    const params = { 'match[]': ['node_memory_MemTotal_bytes{job="node"}'] }
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'federated', metrics_path: '/federate', params, ...target(urls.server) }],
      alerting: { alertmanagers: [target(urls.alertmanager)] },
      remote_write: [{ url: `${urls.server}/api/v1/write`, queue_config: { batch_send_deadline: '1s' } }],
      remote_read: [{ url: `${urls.server}/api/v1/read`, read_recent: true }],
    }
    home.write('peer/prometheus.yml', JSON.stringify(config))
    home.write(
      'peer/rules.yml',
      'groups: [{ name: g, rules: [{ alert: Sent, expr: \'count(up{job="federated"})\' }] }]',
    )
    const address = `127.0.0.1:${await freePort()}`
    const paths = [`--config.file=${home.path}/peer/prometheus.yml`, `--storage.tsdb.path=${home.path}/peer/data`]
    const prometheus = new Process('prometheus', [...paths, `--web.listen-address=${address}`])
    try {
      return [
        await valueOf(urls.server, 'count(node_memory_MemTotal_bytes{job="federated"})'),
        await valueOf(`http://${address}`, 'count(up{job="node"})'),
        (await wait('a page', () => pager.at('/').find((one) => one.groupLabels.alertname === 'Sent'))).status,
      ]
    } finally {
      await prometheus.stop('SIGKILL')
    }
  },

  'promtool lists series': async ({ urls }) =>
    (await run('promtool', 'query', 'series', '--match=up{job="node"}', urls.server)).trim(),

  async 'amtool sets a silence'({ urls }) {
    const amtool = (...args) =>
      run('amtool', `--alertmanager.url=${urls.alertmanager}`, '--output=json', 'silence', ...args)
    await amtool('add', '--author=ann', '--comment=new disks', `instance=~"${times(200, (i) => `db-${i}`).join('|')}"`)
    return JSON.parse(await amtool('query')).map(({ matchers, status }) => [matchers, status])
  },

  async 'eight panels have a variable with 1,000 values'({ urls }) {
    const pods = times(1000, (i) => `checkout-${i}`).join('|')
    const end = Date.now() / 1000
    const panel = (i) =>
      api(urls.server, 'query_range', {
        query: `orders_${i}_total{pod=~"(${pods})"}`,
        start: end - 3600,
        end,
        step: 15,
      })
    return (await Promise.all(times(8, panel))).map(({ result }) => result.length)
  },

  async 'the incident of a rule is listed'({ urls }) {
    const { data } = JSON.parse(await request(`${urls.server}/api/promhive/incidents?match[]={alertname="Own"}`))
    return data.incidents.map(({ labels, state }) => [labels, state])
  },
}
