// prom-client's documentation with the import changed: every example that runs there runs here.
import { readFileSync } from 'node:fs'
import http from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import * as own from '../../../src/library/prom-client.ts'

const require = createRequire(import.meta.url)
const theirs = require('prom-client') as typeof own
const readme = readFileSync(require.resolve('prom-client/README.md'), 'utf8')
/** Those that push do so to a server of this test, below. */
const examples = Array.from(readme.matchAll(/^```js\n([\s\S]*?)^```/gm), ([, code]) => code!).filter(
  (code) => !code.includes('://'),
)

/** Runs an example as it stands, with what its reader is expected to have. @returns what it threw, or null. */
async function run(code: string, client: typeof own): Promise<string | null> {
  client.register.clear()
  const labelled = { help: 'h', labelNames: ['method', 'statusCode'], registers: [] }
  const histogram = new client.Histogram({ name: 'h', ...labelled })
  const around: Record<string, unknown> = {
    require: (name: string) => (name === 'prom-client' ? client : require(name)),
    client,
    register: new client.AggregatorRegistry(),
    // declared by the examples themselves where they need another one
    ...(!/const gauge\b/.test(code) && { gauge: new client.Gauge({ name: 'g', help: 'h', registers: [] }) }),
    ...(!/const histogram\b/.test(code) && { histogram }),
    ...(!/const summary\b/.test(code) && { summary: new client.Summary({ name: 's', help: 'h', registers: [] }) }),
    startTimer: histogram.startTimer.bind(histogram),
    xhrRequest: (done: (error: unknown) => void) => done(null),
    somethingAsync: async () => 3,
    http: { Agent: http.Agent, get: (_url: string, done: () => void) => done() },
    url: '',
    registry1: new client.Registry(),
    registry2: new client.Registry(),
    registry: new client.Registry(),
  }
  const names = Object.keys(around).filter((name) => !new RegExp(`^(?:const|let) ${name}\\b`, 'm').test(code))
  try {
    const AsyncFunction = (async () => {}).constructor as new (
      ...text: string[]
    ) => (...values: unknown[]) => Promise<void>
    await new AsyncFunction(...names, code)(...names.map((name) => around[name]))
    await client.register.metrics()
    return null
  } catch (thrown) {
    return String(thrown)
  }
}

beforeEach(() => {
  own.register.clear()
  own.register.setContentType(own.Registry.PROMETHEUS_CONTENT_TYPE)
})

it('runs the examples of the documentation', async () => {
  const results = []
  for (const code of examples) results.push({ code, theirs: await run(code, theirs), own: await run(code, own) })
  const good = results.filter((result) => result.theirs === null)
  expect(good.length).toBeGreaterThan(18)
  expect(good.filter((result) => result.own !== null)).toEqual([])
})

it('pushes as the documentation has it', async () => {
  const seen: string[] = []
  const server = http.createServer((request, response) => {
    seen.push(`${request.method} ${request.url}`)
    request.resume().on('end', () => response.writeHead(request.url!.endsWith('refused') ? 400 : 202).end('why'))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  for (const client of [theirs, own]) {
    const gateway = new client.Pushgateway(url, { timeout: 5_000, agent: new http.Agent({ keepAlive: false }) })
    const { resp, body } = await gateway.pushAdd({ jobName: 'test', groupings: { key: 'a b' } })
    expect([resp.statusCode, body]).toEqual([202, 'why'])
    await gateway.push({ jobName: 'test' })
    await gateway.delete({ jobName: 'test' })
    await new client.Pushgateway(url, { requireJobName: false }).pushAdd()
    await expect(gateway.push({ jobName: 'refused' })).rejects.toThrow('push failed with status 400, why')
  }
  server.close()
  expect(seen.slice(0, 5)).toEqual(seen.slice(5))
})

it('shows the same series', async () => {
  const shown = async (client: typeof own): Promise<string[]> => {
    const register = new client.Registry()
    const registers = [register]
    const counter = new client.Counter({ name: 'c', help: 'C.', labelNames: ['a', 'b'] as const, registers })
    counter.inc({ a: 1 })
    counter.inc({ a: 'x', b: 'y"\n' }, 2)
    counter.labels('x', 'z').inc(3)
    counter.remove({ a: 1 })
    const gauge = new client.Gauge({
      name: 'g',
      help: 'G.',
      registers,
      async collect() {
        this.set(await Promise.resolve(7))
      },
    })
    gauge.dec(2)
    const histogram = new client.Histogram({
      name: 'h',
      help: 'H.',
      buckets: client.linearBuckets(1, 2, 3),
      labelNames: ['a'],
      registers,
    })
    histogram.observe({ a: 'b' }, 4)
    histogram.zero({ a: 'c' })
    new client.Summary({ name: 's', help: 'S.', percentiles: [0.5], registers }).observe(3)
    register.setDefaultLabels({ service: 'api', a: 'none' })
    // the order of labels means nothing
    const sorted = (line: string): string =>
      line.replace(
        /\{(.*)\}/,
        (_, labels: string) =>
          `{${labels
            .split(/,(?=\w+=)/)
            .sort((a, b) => (a < b ? -1 : 1))
            .join()}}`,
      )
    const json = await register.getMetricsAsJSON()
    const added = await client.AggregatorRegistry.aggregate([json, json] as never).metrics()
    return `${await register.metrics()}${added}`
      .split('\n')
      .filter((line) => line !== '')
      .map(sorted)
      .sort()
  }
  expect(await shown(own)).toEqual(await shown(theirs))
})

it('says what is wrong as prom-client does', () => {
  const make = (config: object) => () => new own.Counter(config as never)
  expect(make({ name: 'a' })).toThrow('Missing mandatory help parameter')
  expect(make({ help: 'a' })).toThrow('Missing mandatory name parameter')
  make({ name: 'a', help: 'a' })()
  expect(make({ name: 'a', help: 'a' })).toThrow('A metric with the name a has already been registered.')
  expect(make({ name: 'b', help: 'a', enableExemplars: true })).toThrow(
    'Exemplars are supported only on OpenMetrics registries',
  )
  own.collectDefaultMetrics({ prefix: 'my_', labels: { zone: 1 } })
  expect(own.register.getSingleMetric('my_process_cpu_seconds_total')).toBeDefined()
  expect(() => own.collectDefaultMetrics({ prefix: 'my_' })).toThrow('has already been registered')
})

it('refuses labels that a metric does not have, as often as they come', () => {
  const counter = new own.Counter({ name: 'a', help: 'A.', labelNames: ['code'] })
  const misspelt = { cod: 1 } as never
  for (let i = 0; i < 2; i++) {
    expect(() => counter.inc(misspelt)).toThrow('a has no label "cod": its labels are code')
    expect(() => counter.labels(misspelt)).toThrow('no label "cod"')
    expect(() => counter.remove(misspelt)).toThrow('no label "cod"')
    counter.inc() // a series without the label, whose row a misspelt one must not be given
    counter.inc({ code: 1 })
  }
})

it('takes metrics of prom-client, and gives its own to a registry of that', async () => {
  const registers: [] = []
  const metricsOf = (client: typeof own) => {
    const counter = new client.Counter({ name: 'c', help: 'C.', labelNames: ['a'], registers })
    counter.inc({ a: 'x' }, 3)
    const histogram = new client.Histogram({ name: 'h', help: 'H.', buckets: [1], registers })
    histogram.observe(2)
    return [
      counter,
      histogram,
      new client.Gauge({
        name: 'g',
        help: 'G.',
        registers,
        collect() {
          this.set(7)
        },
      }),
    ]
  }
  const shown = async (client: typeof own, from: typeof own) => {
    const registry = new client.Registry()
    registry.setDefaultLabels({ zone: 'z' })
    for (const metric of metricsOf(from)) registry.registerMetric(metric)
    expect((await registry.getMetricsAsJSON()).map(({ values }) => values.length)).toEqual([1, 4, 1])
    return (await registry.metrics())
      .split('\n')
      .filter((line) => /^[a-z]/.test(line))
      .map((line) => line.replace(/\{(.*)\}/, (_, labels: string) => labels.split(',').sort().join()))
      .sort()
  }
  const lines = await shown(theirs, theirs)
  expect(lines).toHaveLength(6)
  expect(await shown(own, theirs)).toEqual(lines)
  expect(await shown(theirs, own)).toEqual(lines)
})

it('calls collect() of a subclass', async () => {
  class Queue extends own.Gauge {
    collect(): void {
      this.set(5)
    }
  }
  new Queue({ name: 'queue', help: 'Q.' })
  expect(await own.register.metrics()).toContain('\nqueue 5\n')
})

it('aggregates the default metrics of a cluster like prom-client', () => {
  const [ours, original] = [own, theirs].map((client) => {
    const register = new client.Registry()
    client.collectDefaultMetrics({ register, prefix: 'app_' })
    return register
  })
  for (const { name, aggregator } of ours!.getMetricsAsArray())
    expect(aggregator, name).toBe(original!.getSingleMetric(name)?.aggregator ?? 'sum')
})

const clients = [
  ['promhive', own],
  ['prom-client', theirs],
] as const

it.each(clients)('%s: the percentiles 0 and 1 are the minimum and maximum', async (_, client) => {
  const summary = new client.Summary({ name: 's', help: 'h', percentiles: [0, 0.5, 1], registers: [] })
  for (let i = 0; i < 2000; i++) summary.observe(((i * 7919) % 2000) + 1)
  const { values } = await summary.get()
  expect([values[0]!.value, values[2]!.value]).toEqual([1, 2000])
})

it.each(clients)('%s: pruneAgedBuckets removes idle series', async (_, client) => {
  const now = vi.spyOn(Date, 'now').mockReturnValue(1e12)
  onTestFinished(() => now.mockRestore())
  const summary = new client.Summary({
    name: 's',
    help: 'h',
    labelNames: ['a'],
    maxAgeSeconds: 10,
    ageBuckets: 2,
    pruneAgedBuckets: true,
    registers: [],
  })
  const series = summary.labels('x')
  series.observe(1)
  now.mockReturnValue(1e12 + 60_000)
  expect((await summary.get()).values).toEqual([])
  series.observe(2)
  expect((await summary.get()).values.find(({ metricName }) => metricName === 's_sum')?.value).toBe(2)
})

it.each(clients)('%s: the methods of a series can be passed as callbacks', async (_, client) => {
  const config = { name: 'm', help: 'h', labelNames: ['a'], registers: [] }
  const counter = new client.Counter(config)
  const sizes = [2, 3]
  sizes.forEach(counter.labels('x').inc)
  expect((await counter.get()).values[0]!.value).toBe(5)
  for (const metric of [new client.Histogram(config), new client.Summary(config)]) {
    sizes.forEach(metric.labels('x').observe)
    expect((await metric.get()).values.find(({ metricName }) => metricName === 'm_sum')?.value).toBe(5)
  }
})

it.each(clients)('%s: the options of a Pushgateway may be null', (_, client) => {
  expect(() => new client.Pushgateway('http://127.0.0.1', null, new client.Registry())).not.toThrow()
})
