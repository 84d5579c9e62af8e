// What senders and operators see of the series limits of a real server.
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { attributes, nanos, requestOf } from '../support/otlp.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1, encodeV2 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const lines = (count) => Array.from({ length: count }, (_, i) => `req_total{code="200",user="${i}"} 1\n`).join('')
const piece = Buffer.from(lines(10_000))
let home, server, exporters

beforeAll(async () => {
  const packed = Buffer.concat(Array(200).fill(gzipSync(piece)))
  const endless = (_, response) => {
    const more = () => response.write(piece, (error) => error || setImmediate(more))
    response.setHeader('content-type', 'text/plain')
    more()
  }
  const gzip = (_, response) =>
    response.writeHead(200, { 'content-type': 'text/plain', 'content-encoding': 'gzip' }).end(packed)
  exporters = [await Exporter.text(() => lines(20)), await Exporter.start(endless), await Exporter.start(gzip)]
  const job = (job_name, i, more) => ({ job_name, static_configs: [{ targets: [exporters[i].address] }], ...more })
  const jobs = [
    job('shop', 0, { scrape_interval: '500ms' }),
    job('limited', 1, { sample_limit: 100 }),
    job('endless', 1),
    job('gzip', 2),
  ]
  home = new ServerHome({
    config: JSON.stringify({ global: { scrape_interval: '2s' }, scrape_configs: jobs }),
    files: { 'limits.yml': 'limits:\n  - { by: job, max_series: 3, except: { shop: 10 } }\n' },
    wrap: () => ['env', 'GOMEMLIMIT=200MiB'],
    flags: [
      '--storage.shards=1',
      '--web.enable-remote-write-receiver',
      '--web.enable-otlp-receiver',
      '--web.enable-lifecycle',
    ],
  })
  server = await home.start(`--storage.limits.file=${home.path}/limits.yml`, '--scrape.discovery-reload-interval=100ms')
})
afterAll(async () => {
  await server?.stop('SIGKILL')
  for (const exporter of exporters) await exporter.stop()
  home.remove()
})

/** Under load, a scrape may time out first. */
const errorOf = (job) =>
  until(
    job,
    async () => /.*limit.*/.exec((await server.api('targets', { scrapePool: job })).activeTargets[0].lastError)?.[0],
    30_000,
  )
const reload = (limits) => {
  home.write('limits.yml', limits)
  return fetch(`${server.url}/-/reload`, { method: 'POST' })
}

it('a target stays up, and its row names the limit, the metric and the label', async () => {
  expect(await errorOf('shop')).toBe(
    'new series are refused, because job="shop" is at its limit of 10 series; about 100 % of them are req_total, whose label user has the most values',
  )
  expect([
    await server.value('max_over_time(up{job="shop"}[1m])'),
    await server.value('count(last_over_time(req_total[1m]))'),
  ]).toEqual([1, 10])
  expect(await server.metric('promhive_series_limit{by="job",value="shop"}')).toBe(10)
  expect(await server.metric('promhive_series_limit_used{by="job",value="shop"}')).toBe(15)
  expect(
    await server.metric('promhive_series_limit_refused_samples_total{by="job",value="shop"}'),
  ).toBeGreaterThanOrEqual(10)
})

it('a scrape stops reading at the sample limit, and at the memory limit', async () => {
  expect(await errorOf('limited')).toBe('sample limit exceeded')
  for (const job of ['endless', 'gzip'])
    expect(await errorOf(job)).toMatch(
      /^the response is too large for the memory limit: stopped after \d MiB .* req_total, whose label user/,
    )
})

it.each([
  ['1', encodeV1, 'application/x-protobuf', null],
  ['2', encodeV2, 'application/x-protobuf;proto=io.prometheus.write.v2.Request', '3'],
])(
  'remote write %s gets a 400 that names the limit and a series, and the rest is stored',
  async (job, encode, type, written) => {
    // The second time, the receiver remembers the refusal
    for (const value of [1, 2]) {
      const series = ['0', '1', '2', '3', '4'].map((i) => ({
        labels: Object.entries({ __name__: 'm', i, job }),
        samples: [[value, Date.now() - 9 + value]],
      }))
      const response = await fetch(`${server.url}/api/v1/write`, {
        method: 'POST',
        headers: { 'content-type': type },
        body: compressed(encode(series)),
      })
      expect([response.status, response.headers.get('x-prometheus-remote-write-samples-written')]).toEqual([
        400,
        written,
      ])
      expect(await response.text()).toBe(
        `series limit: new series were refused, because job="${job}" is at its limit of 3 series; the first is {__name__="m", i="3", job="${job}"}\n`,
      )
      expect(await server.value(`sum(m{job="${job}"})`)).toBe(3 * value)
    }
  },
)

it('OTLP gets a partial success', async () => {
  const dataPoints = [0, 1, 2, 3, 4].map((i) => ({
    attributes: attributes({ i }),
    timeUnixNano: nanos(Date.now()),
    asDouble: 1,
  }))
  const body = requestOf({ 'service.name': 'otel' }, [{ name: 'g', gauge: { dataPoints } }])
  const response = await fetch(`${server.url}/api/v1/otlp/v1/metrics`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  })
  expect([response.status, (await response.json()).partialSuccess]).toEqual([
    200,
    {
      rejectedDataPoints: '2',
      errorMessage: 'series limit: new series were refused, because job="otel" is at its limit of 3 series',
    },
  ])
})

it('a reload takes a valid file, and names the problem of another', async () => {
  expect(await (await reload('limits:\n  - { by: job, max_serie: 3 }\n')).text()).toMatch(
    /limits\.yml:2:\d+.*max_serie/,
  )
  expect((await reload('\ufeffmax_series: 1_000\r\n')).status).toBe(200)
  const { limits, memory } = (await (await fetch(`${server.url}/api/promhive/limits`)).json()).data
  expect(limits.map(({ by }) => by)).toEqual(['__total__', '__memory__'])
  expect([limits[0].limit, memory.limitBytes]).toEqual([1000, 200 << 20])
  expect(server.log).not.toContain('BUG')
})
