// Twenty clients open dashboards while 100,000 series are scraped: how long a dashboard and a query take, beside the
// programs in BENCH_PEERS. Each client opens a dashboard at fixed times, so every server gets the same requests however
// slow it is. Only with BENCH=1.
//
//   SERIES  number of series (100,000)        BENCH_SECONDS  length of the measurement (30)
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { cpuOf } from '../support/usage.ts'
import { Exporter } from '../support/exporter.ts'
import { panelQueries, scrapedSeries } from '../support/kubernetes/cluster-load.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { root } from '../support/server.ts'

const seconds = Number(process.env['BENCH_SECONDS'] ?? 30)
const clients = 20
const openEveryMs = 10_000
/** As in a browser. */
const connectionsOfClient = 6
const scrapeSeconds = 10
/** Graphs show half an hour, which is sent by remote write first. */
const graphSeconds = 1_800
const stepSeconds = 15
const pastIntervalSeconds = 30
const names =
  'k8s-resources-cluster k8s-resources-namespace k8s-resources-pod cluster-total namespace-by-pod pod-total nodes kubelet'

/** Panels that need recording rules are left out, because VictoriaMetrics evaluates none. */
const dashboards = names
  .split(' ')
  .map((name) => panelQueries(join(root, `charts/promhive/dashboards/${name}.json`)))
  .map((queries) => queries.filter(({ query }) => !/:[a-z]\w*:\w/.test(query)))

const valueAt = ({ value, growth }, timeMs: number): number => value + growth * (Math.floor(timeMs / 1_000) % 1e8)
const quantile = (numbers: number[], q: number): number =>
  Math.round(numbers.toSorted((a, b) => a - b)[Math.ceil(q * numbers.length) - 1])

async function writePast(server, series): Promise<void> {
  const endMs = Date.now()
  const times = Array.from(
    { length: graphSeconds / pastIntervalSeconds },
    (_, i) => endMs - (graphSeconds - i * pastIntervalSeconds) * 1e3,
  )
  for (let from = 0; from < series.length; from += 500) {
    const part = series
      .slice(from, from + 500)
      .map((one) => ({ labels: one.labels, samples: times.map((ms) => [valueAt(one, ms), ms]) }))
    await server.write(compressed(encodeV1(part)))
  }
  await server.flush()
}

/** Returns the responses with their durations in ms. */
async function openDashboard(server, queries) {
  // Grafana aligns the range to the step
  const end = Math.floor(Date.now() / 1_000 / stepSeconds) * stepSeconds
  const range = { start: end - graphSeconds, end, step: stepSeconds }
  const left = queries.values()
  const responses = []
  const connection = async (): Promise<void> => {
    for (const { query, instant } of left) {
      const path = instant
        ? `query?${new URLSearchParams({ query })}`
        : `query_range?${new URLSearchParams({ query, ...range, nocache: 1 })}`
      const startMs = performance.now()
      const response = await server.send(`/api/v1/${path}`)
      responses.push({ ...response, ms: performance.now() - startMs })
    }
  }
  await Promise.all(Array.from({ length: connectionsOfClient }, connection))
  return responses
}

async function measure(server) {
  const dashboardMs = []
  const queryMs = []
  let failed = 0
  const open = async (i: number): Promise<void> => {
    await sleep((i * openEveryMs) / clients)
    const startMs = performance.now()
    for (const { status, ms } of await openDashboard(server, dashboards[i % dashboards.length])) {
      queryMs.push(ms)
      if (status !== 200) failed++
    }
    dashboardMs.push(performance.now() - startMs)
  }
  const cpuBefore = cpuOf(server.pid)
  await Promise.all(Array.from({ length: (clients * seconds * 1_000) / openEveryMs }, (_, i) => open(i)))
  return {
    'dashboard p50': quantile(dashboardMs, 0.5),
    'dashboard p99': quantile(dashboardMs, 0.99),
    'query p50': quantile(queryMs, 0.5),
    'query p99': quantile(queryMs, 0.99),
    'CPU s': Number((cpuOf(server.pid) - cpuBefore).toFixed(1)),
    queries: queryMs.length,
    failed,
  }
}

it.skipIf(process.env['BENCH'] !== '1')(
  'twenty clients open dashboards while series are scraped (skipped unless BENCH=1: it takes a minute for each server)',
  { timeout: 1_200_000 },
  async () => {
    const targets = clusterTargets(Number(process.env['SERIES'] ?? 100_000))
    const series = scrapedSeries(targets)
    /**
     * The targets that have been scraped; null while the past is written, which newer samples would make out of order.
     */
    let scraped: Set<number> | null = null
    const exporter = await Exporter.start(({ url }, response) => {
      const number = Number(url.split('=')[1])
      const nowMs = Date.now()
      scraped?.add(number)
      const lines =
        scraped === null ? [] : targets[number].lines.map((line) => `${line.series}${valueAt(line, nowMs)}\n`)
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(lines.join(''))
    })
    onTestFinished(() => exporter.stop())
    const groups = targets.map(({ job, labels }, i) => ({
      targets: [exporter.address],
      labels: { job, ...labels, __param_target: `${i}` },
    }))
    const interval = `${scrapeSeconds}s`
    const job = {
      job_name: 'cluster',
      honor_labels: true,
      scrape_interval: interval,
      scrape_timeout: interval,
      static_configs: groups,
    }

    const table = {}
    for (const compared of comparedServers) {
      scraped = null
      const server = await startCompared(compared, { scrape_configs: [job] })
      onTestFinished(() => server.stop())
      await writePast(server, series)
      scraped = new Set()
      let shown = 0
      for (const queries of dashboards)
        for (const { body } of await openDashboard(server, queries))
          shown += JSON.parse(String(body)).data?.result.length ?? 0
      await until('all targets have been scraped', () => scraped.size === targets.length, 120_000)
      table[compared.name] = { ...(await measure(server)), 'series shown': shown }
      expect(await server.value('sum(scrape_samples_scraped)')).toBe(series.length)
      await server.stop()
    }
    console.log(`${series.length} series of ${targets.length} targets; durations in ms`)
    console.table(table)
    expect(table['promhive'].failed).toBe(0)
    expect(table['promhive']['series shown']).toBeGreaterThan(0)
  },
)
