// What scraping and queries over recent samples cost, beside the programs in BENCH_PEERS. Answers must equal those of a
// Prometheus 3 among them. Only with BENCH=1.
//
//   SERIES  number of scraped series (100,000)        SCRAPE_SECONDS  scrape interval (5)
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelsToObject } from '../../src/core/model/labels.ts'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { Exporter } from '../support/exporter.ts'
import { until } from '../support/processes.ts'
import { difference } from '../support/query-responses.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { seriesOf, seriesOfNode } from '../support/tsdb/weeks.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const benchmark = it.skipIf(process.env['BENCH'] !== '1')
const timeout = 1_200_000
const rounded = (figures) =>
  Object.fromEntries(Object.entries(figures).map(([name, value]) => [name, Number(value.toPrecision(3))]))

/** Returns a function that gives the node's next page of metrics. */
function pagesOf(node, rng) {
  const lines = Array.from(seriesOf(node, 0), ({ labels, next }) => {
    const { __name__: name, job: _job, instance: _instance, ...others } = labelsToObject(labels)
    return { start: `${name}{${Object.entries(others).map(([label, text]) => `${label}="${text}"`)}} `, next, value: 0 }
  })
  return () => lines.map((line) => `${line.start}${(line.value = line.next(line.value, rng))}\n`).join('')
}

async function measureScraping(compared, nodes, seconds) {
  const rng = seededRng(1)
  const pages = Array.from({ length: nodes }, (_, node) => pagesOf(node, rng))
  const scraped = new Set()
  const exporter = await Exporter.start(({ url }, response) => {
    scraped.add(url)
    response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(pages[url.slice(1)]())
  })
  onTestFinished(() => exporter.stop())
  const groups = pages.map((_, node) => ({
    targets: [exporter.address],
    labels: { __metrics_path__: `/${node}`, instance: `node-${node}` },
  }))
  const job = {
    job_name: 'bench',
    scrape_interval: `${seconds}s`,
    scrape_timeout: `${seconds}s`,
    static_configs: groups,
  }
  const server = await startCompared(compared, { scrape_configs: [job] })
  onTestFinished(() => server.stop())

  await until('all targets have been scraped', () => scraped.size === nodes, 4_000 * seconds + 30_000)
  const firstCpu = cpuOf(server.pid)
  const firstScrapes = exporter.scrapes
  await sleep(Math.max(60, 2 * seconds) * 1_000)
  const figures = {
    'CPU until all series exist, s': firstCpu,
    'CPU for a million samples, s':
      (cpuOf(server.pid) - firstCpu) / (((exporter.scrapes - firstScrapes) * seriesOfNode) / 1e6),
    'peak memory, MiB': mebibytesOf(server.pid, 'VmHWM'),
    'data directory, bytes a sample': server.storedBytes() / (exporter.scrapes * seriesOfNode),
  }
  await server.flush()
  expect(await server.value('sum(scrape_samples_scraped)')).toBe(nodes * seriesOfNode)
  await server.stop()
  return rounded(figures)
}

benchmark('scraping (skipped unless BENCH=1: it takes a minute or two for each server)', { timeout }, async () => {
  const nodes = Math.ceil(Number(process.env['SERIES'] ?? 100_000) / seriesOfNode)
  const table = {}
  for (const compared of comparedServers)
    table[compared.name] = await measureScraping(compared, nodes, Number(process.env['SCRAPE_SECONDS'] ?? 5))
  console.table(table)
})

/** Two hours of 10,000 series at 15 s, in requests with 20 samples of each series of a node. */
function backfill(endMs) {
  const rng = seededRng(1)
  const nodes = Array.from({ length: 20 }, (_, node) =>
    Array.from(seriesOf(node, 0), (series) => ({ ...series, value: 0 })),
  )
  return Array.from({ length: 24 }).flatMap((_, part) => {
    const times = Array.from({ length: 20 }, (_none, i) => endMs - 7_200_000 + (20 * part + i + 1) * 15_000)
    const samplesOf = (series) => times.map((timeMs) => [(series.value = series.next(series.value, rng)), timeMs])
    const encoded = (series) => ({ labels: Object.entries(labelsToObject(series.labels)), samples: samplesOf(series) })
    return nodes.map((all) => compressed(encodeV1(all.map(encoded))))
  })
}

const queries = {
  'sum of rates': 'sum by (instance, mode) (rate(node_cpu_seconds_total[5m]))',
  histogram_quantile: 'histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket[5m])))',
  topk: 'topk(5, sum by (pod) (rate(container_cpu_usage_seconds_total[5m])))',
  join: 'sum by (node) (container_memory_working_set_bytes * on (namespace, pod) group_left (node) kube_pod_info)',
  'increase over 1h': 'sum by (le) (increase(http_request_duration_seconds_bucket[1h]))',
  'all series': '{job="bench"}',
}

/** Each query is a graph of the last hour. Returns the responses, and the median duration of nine repetitions. */
async function measureQueries(compared, requests, endMs) {
  const server = await startCompared(compared, {})
  onTestFinished(() => server.stop())
  for (const body of requests) await server.write(body)
  await server.flush()
  const responses = {}
  const figures = {}
  for (const [name, query] of Object.entries(queries)) {
    const form = new URLSearchParams({ query, start: endMs / 1_000 - 3_600, end: endMs / 1_000, step: 60, nocache: 1 })
    const send = () => server.send(`/api/v1/query_range?${form}`)
    responses[name] = JSON.parse(String((await send()).body))
    const durations = []
    for (let round = 0; round < 9; round++) {
      const startMs = performance.now()
      await send()
      durations.push(performance.now() - startMs)
    }
    figures[`${name}, ms`] = durations.sort((a, b) => a - b)[4]
  }
  figures['peak memory, MiB'] = mebibytesOf(server.pid, 'VmHWM')
  const { body } = await server.send('/api/v1/status/buildinfo')
  await server.stop()
  return { responses, figures: rounded(figures), isPrometheus3: String(body).includes('"version":"3.') }
}

benchmark('queries over recent samples (skipped unless BENCH=1)', { timeout }, async () => {
  const endMs = Math.floor(Date.now() / 60_000) * 60_000
  const requests = backfill(endMs)
  const runs = []
  for (const compared of comparedServers)
    runs.push({ name: compared.name, ...(await measureQueries(compared, requests, endMs)) })
  console.table(Object.fromEntries(runs.map(({ name, figures }) => [name, figures])))
  const [own, ...peers] = runs
  for (const [name, response] of Object.entries(own.responses)) {
    expect(response.data.result.length, name).toBeGreaterThan(0)
    for (const { responses } of peers.filter((peer) => peer.isPrometheus3))
      expect(difference(responses[name], response), name).toBeNull()
  }
})
