// Promhive and the Prometheus 3 in $PROMETHEUS scrape the same seeded native histograms. Every bucket must be equal: in
// queries, at a receiver of remote write, after kill -9, and in the last release when it reads the same log.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { encodeFamilies, protoTypes } from '../support/metric-family.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { Server, ServerHome } from '../support/server.ts'

const prometheus = process.env['PROMETHEUS']
const steps = 90
const endMs = Math.floor(Date.now() / 1000) * 1000 - 1000
const kinds = ['integer', 'large', 'float', 'gauge', 'custom', 'late']
const total = (counts) => counts.reduce((a, b) => a + b, 0)
const deltasOf = (counts) => counts.map((count, i) => count - (counts[i - 1] ?? 0))

function messageOf(kind, counts, schema) {
  const count = total(counts)
  const sum = count / 7
  if (kind === 'custom')
    return { count, sum, buckets: counts.map((_, i) => ({ upperBound: i / 4, count: total(counts.slice(0, i + 1)) })) }
  const shape = { sum, schema, zeroThreshold: 2 ** -128, positiveSpans: [[-5, counts.length]] }
  if (kind === 'float') return { ...shape, countFloat: count / 4, positiveCounts: counts.map((one) => one / 4) }
  const negative = { negativeSpans: [[70, 1]], negativeDeltas: [counts[0]] }
  return {
    ...shape,
    ...negative,
    count: count + counts[0] + counts[1],
    zeroCount: counts[1],
    positiveDeltas: deltasOf(counts),
  }
}

/** Buckets appear and grow. Now and then, the counter is reset and gets another schema. */
function seriesOf(kind, n) {
  const rng = seededRng(n + 1)
  const counts = new Array(3 + n * 12).fill(0)
  let schema = 3
  return Array.from({ length: steps }, (_, step) => {
    if (rng.below(60) === 0) {
      counts.fill(0)
      schema = 2 + rng.below(2)
    }
    for (let left = 15; left > 0; left--) {
      const i = rng.below(counts.length)
      counts[i] = (kind === 'gauge' ? 0 : counts[i]) + rng.below(100) * (kind === 'large' ? 2 ** 25 + 1 : 1)
    }
    const timeMs = endMs - (steps - step) * 1000 - (kind === 'late' && step % 7 === 3 ? 2500 : 0)
    return { labels: { n: String(n) }, timeMs, histogram: messageOf(kind, counts, schema) }
  })
}

/** Each path gets all steps in turn, and then the last one for ever. */
async function startExporter() {
  const series = kinds.map((kind) => Array.from({ length: 6 }, (_, n) => seriesOf(kind, n)))
  const served = {}
  const server = createServer(({ url }, response) => {
    const step = (served[url] = Math.min(steps - 1, (served[url] ?? -1) + 1))
    const typeOf = (name) => (name === 'gauge' ? protoTypes.gaugehistogram : protoTypes.histogram)
    response.setHeader(
      'content-type',
      'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited',
    )
    response.end(
      encodeFamilies(
        kinds.map((name, i) => ({ name, type: typeOf(name), metrics: series[i].map((one) => one[step]) })),
      ),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `127.0.0.1:${server.address().port}`
}

const storage = 'storage: { tsdb: { out_of_order_time_window: 10m } }\n'
const scraping = (address, job) => `${storage}
scrape_configs:
- job_name: ${job}
  metrics_path: /${job}
  scrape_interval: 1s
  scrape_native_histograms: true
  convert_classic_histograms_to_nhcb: true
  static_configs: [{ targets: ['${address}'] }]
`

async function resultsOf(server, job) {
  const results = {}
  for (const kind of kinds) {
    for (const func of ['', 'increase', 'resets']) {
      const { result } = await server.api('query', {
        query: `${func}(${kind}{job="${job}"}[5m])`,
        time: String(endMs / 1000),
      })
      expect(result).toHaveLength(6)
      for (const { metric, ...samples } of result) results[`${func} ${kind} ${metric.n}`] = JSON.stringify(samples)
    }
  }
  return results
}

it.skipIf(prometheus === undefined)('equal histograms (skipped without PROMETHEUS)', { timeout: 400_000 }, async () => {
  const address = await startExporter()
  const listen = `127.0.0.1:${await freePort()}`
  const sending = `remote_write:
- { url: 'http://${listen}/api/v1/write', protobuf_message: io.prometheus.write.v2.Request, send_native_histograms: true }
`
  const files = { 'theirs.yml': scraping(address, 'theirs') }
  const home = new ServerHome({ config: scraping(address, 'ours') + sending, files, flags: ['--storage.workers=2'] })
  onTestFinished(() => home.remove())
  const stoppedAtEnd = (server) => {
    onTestFinished(() => server.process.ended || server.stop('SIGKILL'))
    return server
  }
  const flags = [
    `--config.file=${home.path}/theirs.yml`,
    `--storage.tsdb.path=${home.path}/theirs`,
    `--web.listen-address=${listen}`,
  ]
  const theirs = stoppedAtEnd(
    new Server(new Process(prometheus, [...flags, '--web.enable-remote-write-receiver']), `http://${listen}`),
  )
  const ours = stoppedAtEnd(await home.start())
  const ended = `count(last_over_time({n!=""}[1500ms]))`
  await until(
    'all steps were scraped and sent',
    async () => (await theirs.value(ended, endMs)) === kinds.length * 12,
    200_000,
    1000,
  )
  const expected = await resultsOf(theirs, 'theirs')
  expect(await resultsOf(ours, 'ours')).toEqual(expected)
  expect(await resultsOf(theirs, 'ours')).toEqual(expected)
  await ours.stop('SIGKILL')

  // From the log, then from snapshots
  for (let starts = 0; starts < 2; starts++) {
    const server = stoppedAtEnd(await home.start())
    expect(await resultsOf(server, 'ours')).toEqual(expected)
    expect(await server.stop()).toBe(0)
  }
})
