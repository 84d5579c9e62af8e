// Two real Prometheus servers scrape a Kubernetes cluster whose pods are replaced and relabelled. They send to a lone
// node and to a hive, and their blocks go to a bucket. First all are healthy; then either server, and the stores, are
// stopped in turn. Runs with TWIN=1. RULES=‹directory› adds rule files, such as those of kube-prometheus.
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { Server, ServerHome } from '../support/server.ts'
import { referenceMissing } from './reference.ts'

const { env } = process
const stepMs = 5_000
const targets = clusterTargets(1)
const pods = 30
const join = 'kube_pod_created * on (namespace, pod) group_left (version) kube_pod_info'
const perPod = [`count(${join})`, 'count(kube_pod_owner)', 'count(container_memory_rss{container="main"})']

/** Each pod gets a new version every 17 s and a new name every 61 s, at its own times. */
function page(index: number): string {
  const nowMs = performance.now()
  const lines = targets[index].lines.map(({ series, value, growth }) => {
    const renamed = series.replace(/pod="(app-[^"]*-(\d+))"/, (_, name, number) => {
      const turn = (everyMs: number) => Math.floor(nowMs / everyMs + number / pods)
      return `pod="${name}-${turn(61_000)}"${series.startsWith('kube_pod_info') ? `,version="${turn(17_000)}"` : ''}`
    })
    return `${renamed}${value + growth * Math.round(nowMs)}\n`
  })
  return lines.join('')
}

async function sender(replica: string, exporter: string, stores: readonly Server[]) {
  const { path, remove } = temporaryDirectory()
  const address = `127.0.0.1:${await freePort()}`
  const labels = { cluster: 'eu', replica }
  const static_configs = targets.map((one, i) => ({
    targets: [exporter],
    labels: { ...one.labels, job: one.job, __metrics_path__: `/${i}` },
  }))
  // A scrape that is divided between two requests can fail a join with a single sender too
  const queue_config = { batch_send_deadline: '1s', max_samples_per_send: 10_000, max_shards: 1 }
  const config = {
    global: { scrape_interval: `${stepMs}ms`, external_labels: labels },
    scrape_configs: [{ job_name: 'all', honor_labels: true, static_configs }],
    remote_write: stores.map(({ url }) => ({ url: `${url}/api/v1/write`, queue_config })),
  }
  writeFileSync(`${path}/prometheus.yml`, JSON.stringify(config))
  const flags = [
    `--config.file=${path}/prometheus.yml`,
    `--storage.tsdb.path=${path}/data`,
    `--web.listen-address=${address}`,
  ]
  const own = {
    server: null as Server,
    async start() {
      own.server = new Server(
        new Process(env['PROMETHEUS'] ?? 'prometheus', [...flags, '--web.enable-admin-api']),
        `http://${address}`,
      )
      const startMs = Date.now()
      await until(`${replica} scrapes`, () => hasAllAfter(own.server, startMs), 120_000, 500)
    },
    kill: () => own.server.process.stop('SIGKILL'),
    /** Does what Thanos' sidecar does with a finished block. */
    async upload(bucket: string) {
      const snapshot = `${path}/data/snapshots/${(await own.server.api('admin/tsdb/snapshot', {}, { method: 'POST' })).name}`
      cpSync(snapshot, bucket, { recursive: true })
      for (const file of readdirSync(snapshot).map((block) => `${bucket}/${block}/meta.json`)) {
        const thanos = { labels, downsample: { resolution: 0 }, source: 'sidecar' }
        writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), thanos }))
      }
    },
  }
  onTestFinished(() => own.kill().then(remove))
  await own.start()
  return own
}

const hasAllAfter = async (server: Server, timeMs: number) =>
  (await server.value(`count(timestamp(up) > ${timeMs / 1000})`)) === targets.length

async function range(server: Server, query: string, fromMs: number, toMs: number, step = '1') {
  const { result } = await server.api('query_range', { query, start: `${fromMs / 1000}`, end: `${toMs / 1000}`, step })
  return Object.fromEntries(result.map(({ metric, values }) => [JSON.stringify(metric), values]))
}

/** The ports stay the same over restarts. */
async function store(flags: (listen: string) => string[], hasRules = true) {
  const listen = `127.0.0.1:${await freePort()}`
  const rule_files = hasRules ? ['join.yml', ...(env['RULES'] ? [resolve(env['RULES'], '*.yaml')] : [])] : []
  const files = {
    'join.yml': JSON.stringify({
      groups: [{ name: 'join', interval: '2s', rules: [{ record: 'pods', expr: perPod[0] }] }],
    }),
  }
  const home = new ServerHome({
    config: JSON.stringify({
      global: { evaluation_interval: '15s', external_labels: { cluster: 'store' } },
      rule_files,
    }),
    files,
    listen,
    flags: flags(listen),
  })
  const own = { home, server: await home.start() }
  onTestFinished(() => own.server.process.stop('SIGKILL').then(() => home.remove()))
  return own
}

async function total({ url }: Server, name: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n').filter((line) => line.startsWith(name))
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}

it.skipIf(env['TWIN'] !== '1' || referenceMissing || natsMissing)(
  'a pair is as good as one server',
  { timeout: 900_000 },
  async () => {
    const nats = await startNats()
    const bucket = temporaryDirectory()
    const exporter = await Exporter.start(({ url }, response) =>
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(page(Number(url.slice(1)))),
    )
    onTestFinished(() => Promise.all([exporter.stop(), nats.close()]).then(bucket.remove))
    const receiving = ['--web.enable-remote-write-receiver', '--web.remote-write-receiver.replica-label=replica']
    const stores = [await store(() => [...receiving, '--storage.workers=2'])]
    for (const name of ['n1', 'n2'])
      stores.push(
        await store((listen) => [
          ...receiving,
          `--cluster.nats=${nats.addresses[0]}`,
          `--cluster.name=${name}`,
          `--cluster.address=http://${listen}`,
        ]),
      )
    const [a, b] = await Promise.all(
      ['a', 'b'].map((name, i) => sender(name, exporter.address, [stores[0].server, stores[1 + i].server])),
    )
    /** Waits for some scrapes, and returns a time up to which all stores have samples. */
    const pass = async (steps: number) => {
      await sleep(steps * stepMs)
      const nowMs = Date.now()
      for (const { server } of stores) await until('samples arrive', () => hasAllAfter(server, nowMs), 120_000, 500)
      return nowMs
    }
    const ruleTotals = (name: string) =>
      Promise.all(stores.map(({ server }) => total(server, `prometheus_rule_${name}_total`)))

    const startMs = await pass(3)
    const failuresAtStart = await ruleTotals('evaluation_failures')
    const healthyMs = await pass(10)
    for (const one of [a, b]) {
      await one.kill()
      await pass(3)
      await one.start()
      await pass(2)
    }
    await pass(0)
    console.log(
      'rule evaluations:',
      await ruleTotals('evaluations'),
      'failures:',
      await ruleTotals('evaluation_failures'),
    )
    const logged = stores.flatMap(({ server }) =>
      server.log
        .split('\n')
        .filter((line) => /rule.*err=/.test(line))
        .slice(-8),
    )
    expect.soft(await ruleTotals('evaluation_failures'), logged.join('\n')).toEqual(failuresAtStart)

    // A server that restarts while the stores are down has no backlog
    await Promise.all(stores.map(({ server }) => server.process.stop('SIGKILL')))
    await sleep(4 * stepMs)
    await b.kill()
    await b.start()
    await Promise.all(stores.map(async (one) => (one.server = await one.home.start())))
    const endMs = await pass(4)

    for (const one of [a, b]) await one.upload(`${bucket.path}/blocks`)
    writeFileSync(`${bucket.path}/bucket.yml`, `{ type: FILESYSTEM, config: { directory: ${bucket.path}/blocks } }`)
    const reader = await store(
      () => [`--objstore.config-file=${bucket.path}/bucket.yml`, '--query.replica-label=replica'],
      false,
    )
    await until('the bucket is listed', () => reader.server.value('count(up)', endMs), 60_000, 500)
    for (const { query } of (await stores[0].server.api('rules')).groups.flatMap(({ rules }) => rules))
      await range(reader.server, query, startMs, endMs, '3')

    for (const [i, { server }] of [...stores, reader].entries()) {
      const check = (value, what: string) => expect.soft(value, `${['lone node', 'n1', 'n2', 'bucket'][i]}: ${what}`)
      for (const query of [
        `count by (version) (${join})`,
        'sum by (le) (http_request_duration_seconds_bucket)',
        'sum(container_cpu_usage_seconds_total)',
      ])
        check(await range(server, query, startMs, healthyMs), query).toEqual(
          await range(a.server, query, startMs, healthyMs),
        )
      for (const query of perPod)
        check(await range(server, `(${query} or vector(0)) != ${pods}`, startMs, endMs), query).toEqual({})
      const counters = await server.samples(
        `{__name__=~"http_request_duration_seconds_count|node_cpu_seconds_total"}[${endMs - startMs}ms]`,
        endMs,
      )
      const changes = counters.flatMap(({ values }) =>
        values.slice(1).map(([timeMs, value], k) => [timeMs - values[k][0], value - values[k][1]]),
      )
      const gapMs = changes.reduce((most, [ms]) => Math.max(most, ms), 0)
      console.log(`store ${i}: ${changes.length} samples, at most ${gapMs} ms apart`)
      check(counters, 'counters').toHaveLength(218)
      check(
        changes.filter(([, growth]) => growth < 0),
        'resets',
      ).toEqual([])
      check(gapMs, 'gap').toBeLessThanOrEqual(3 * stepMs)
    }
  },
)
