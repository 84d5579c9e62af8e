// Scrapes and queries of 30,000 native histograms with up to 40 buckets, beside the Prometheus in BENCH_PEERS. Only
// with BENCH=1.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { encodeFamilies, protoTypes } from '../support/metric-family.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const targets = 60
const perTarget = 500
const buckets = 40
const intervalMs = 5_000
const headers = {
  'content-type': 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited',
  'content-encoding': 'gzip',
}

/** The responses of a program whose routes each get some requests in every interval. */
function* responses() {
  const rng = seededRng(1)
  const routes = Array.from({ length: perTarget }, () => ({
    sum: 0,
    counts: Array.from({ length: buckets }, () => 1 + rng.below(1000)),
  }))
  const metricOf = (route, n) => {
    for (let left = rng.below(50); left >= 0; left--) {
      const bucket = rng.below(buckets / 2) + rng.below(buckets / 2)
      route.counts[bucket]++
      route.sum += 2 ** ((bucket - 50) / 8)
    }
    const { counts, sum } = route
    const positiveDeltas = counts.map((count, i) => count - (counts[i - 1] ?? 0))
    const count = counts.reduce((a, b) => a + b)
    const histogram = {
      count,
      sum,
      schema: 3,
      zeroThreshold: 2 ** -128,
      positiveSpans: [[-50, buckets]],
      positiveDeltas,
    }
    return { labels: { code: String(200 + (n % 5)), route: `/api/items/${Math.floor(n / 5)}` }, histogram }
  }
  for (;;)
    yield gzipSync(
      encodeFamilies([{ name: 'request_seconds', type: protoTypes.histogram, metrics: routes.map(metricOf) }]),
    )
}

async function startExporter() {
  const all = responses()
  let body = all.next().value
  const timer = setInterval(() => (body = all.next().value), intervalMs)
  const server = createServer({ keepAliveTimeout: 300_000 }, (_, response) =>
    response.writeHead(200, headers).end(body),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    clearInterval(timer)
    server.close().closeAllConnections()
  })
  return `127.0.0.1:${server.address().port}`
}

it.skipIf(process.env['BENCH'] !== '1')(
  'native histograms (skipped unless BENCH=1: it takes minutes)',
  { timeout: 900_000 },
  async () => {
    const address = await startExporter()
    const groups = Array.from({ length: targets }, (_, n) => ({ targets: [address], labels: { instance: `web-${n}` } }))
    const job = {
      job_name: 'web',
      scrape_interval: `${intervalMs}ms`,
      scrape_native_histograms: true,
      static_configs: groups,
    }
    const order = comparedServers.toReversed()
    const servers = await Promise.all(order.map((compared) => startCompared(compared, { scrape_configs: [job] })))
    onTestFinished(() => Promise.all(servers.map((server) => server.stop())))
    const table = {}
    const record = (title, values) =>
      (table[title] = Object.fromEntries(
        values.map((value, i) => [order[i].name, `${value.toFixed(1)} (${(value / values[0]).toFixed(2)})`]),
      ))
    const measure = async (title, work) => {
      const before = servers.map(({ pid }) => cpuOf(pid))
      await work()
      record(
        `${title}, CPU s`,
        servers.map(({ pid }, i) => cpuOf(pid) - before[i]),
      )
    }

    await sleep(6 * intervalMs)
    await measure('30 scrapes', () => sleep(30 * intervalMs))
    record(
      'anonymous MiB',
      servers.map(({ pid }) => mebibytesOf(pid, 'RssAnon')),
    )
    const query = 'histogram_quantile(0.9, sum by (code) (rate(request_seconds[1m])))'
    await measure('5 instant queries', async () => {
      for (let i = 0; i < 5; i++) {
        // The servers have scraped at different moments
        const values = await Promise.all(servers.map((server) => server.value(`max(${query})`)))
        for (const value of values) expect(value / values[0]).toBeCloseTo(1, 1)
      }
    })
    const form = new URLSearchParams({
      query,
      start: Date.now() / 1_000 - 120,
      end: Date.now() / 1_000,
      step: 10,
      nocache: 1,
    })
    await measure('2 graphs', async () => {
      for (const server of [...servers, ...servers])
        expect((await server.send(`/api/v1/query_range?${form}`)).status).toBe(200)
    })
    for (const server of servers) expect(await server.value('count(request_seconds)')).toBe(targets * perTarget)
    console.table(table)
  },
)
