// What the client exposes, read by Debian's Prometheus and promtool: all formats, native histograms included.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, describe, expect, it } from 'vitest'
import { Registry } from '../../src/library/client.ts'
import { collectDefaultMetrics, metricsHandler } from '../../src/library/exporter.ts'
import type { Format } from '../../src/library/client/registry.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'

const missing = missingPrograms('prometheus', 'promtool')

describe.skipIf(missing !== '')(`the client's expositions${missing === '' ? '' : ` (${missing})`}`, () => {
  const registry = new Registry({
    trace: { getActiveSpan: () => ({ spanContext: () => ({ traceId: 'abc', spanId: 'def', traceFlags: 1 }) }) },
  })
  const stopMetrics = collectDefaultMetrics(registry)
  registry.counter({ name: 'jobs', help: 'Jobs.', labels: ['name'] }).inc({ name: 'a "b"\n\\' }, 3)
  const both = registry.histogram({
    name: 'both_seconds',
    help: 'Both.',
    unit: 'seconds',
    native: true,
    buckets: [0.1, 1],
  })
  const native = registry.histogram({ name: 'native_seconds', help: 'Native.', unit: 'seconds', native: true })
  for (let i = 1; i <= 100; i++) for (const histogram of [both, native]) histogram.observe(i / 50)
  registry.summary({ name: 'sizes', help: 'Sizes.', objectives: { 0.5: 0.05 } }).observe(4)
  registry.info({ name: 'build', help: 'Build.', labels: ['version'] }).set({ version: '1' })
  registry.stateSet({ name: 'mode', help: 'Mode.', states: ['on', 'off'] }).set('on')
  afterAll(stopMetrics)

  it('promtool finds no fault', async () => {
    const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], {
      input: await registry.text(),
      encoding: 'utf8',
    })
    expect([status, stdout, stderr]).toEqual([0, '', ''])
  })

  it('a stock Prometheus scrapes each format', async () => {
    const formats: Readonly<Record<string, readonly Format[]>> = {
      text: [],
      openmetrics: ['openmetrics'],
      protobuf: ['protobuf'],
    }
    const sent = new Map<string, string>()
    const server = createServer((request, response) => {
      const path = request.url!.slice(1)
      const writeHead = response.writeHead.bind(response) as (
        status: number,
        headers: Record<string, string>,
      ) => typeof response
      response.writeHead = ((status: number, headers: Record<string, string>) => {
        // whoever else asks has the port from a server that was here before
        if (path in formats) sent.set(path, headers['Content-Type']!.split(';')[0]!)
        return writeHead(status, headers)
      }) as typeof response.writeHead
      void metricsHandler(registry, { formats: formats[path]! })(request, response)
    }).listen(0, '127.0.0.1')
    await new Promise((resolve) => server.once('listening', resolve))
    const target = `127.0.0.1:${(server.address() as AddressInfo).port}`
    const directory = temporaryDirectory()
    const port = await freePort()
    const jobs = Object.keys(formats).map(
      (path) => `{job_name: ${path}, metrics_path: /${path}, static_configs: [{targets: ['${target}']}]}`,
    )
    writeFileSync(
      `${directory.path}/prometheus.yml`,
      `global: {scrape_interval: 1s}\nscrape_configs: [${jobs.join(', ')}]\n`,
    )
    const flags = [
      `--config.file=${directory.path}/prometheus.yml`,
      `--storage.tsdb.path=${directory.path}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    const prometheus = new Process('prometheus', [...flags, '--enable-feature=native-histograms,exemplar-storage'])
    const query = async (text: string): Promise<Record<string, string>> => {
      const answer = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(text)}`)
      const { data } = (await answer.json()) as {
        data: { result: { metric: { job: string }; value: [number, string] }[] }
      }
      return Object.fromEntries(data.result.map(({ metric, value }) => [metric.job, value[1]]))
    }
    try {
      await until(
        'all formats are scraped',
        async () => (await query('sum by (job) (up) == 1').then(Object.keys, () => [])).length === 3,
        30_000,
      )
      expect(Object.fromEntries(sent)).toEqual({
        text: 'text/plain',
        openmetrics: 'application/openmetrics-text',
        protobuf: 'application/vnd.google.protobuf',
      })
      const everywhere = (value: string): Record<string, string> => ({
        text: value,
        openmetrics: value,
        protobuf: value,
      })
      expect(await query('jobs_total{name="a \\"b\\"\\n\\\\"}')).toEqual(everywhere('3'))
      expect(await query('sizes{quantile="0.5"}')).toEqual(everywhere('4'))
      expect(await query('build_info{version="1"}')).toEqual(everywhere('1'))
      expect(await query('mode{mode="on"}')).toEqual(everywhere('1'))
      // the stock one takes the native part of a histogram where it has one
      expect(await query('both_seconds_bucket{le=~"1|1.0"}')).toEqual({ text: '50', openmetrics: '50' })
      for (const name of ['both_seconds', 'native_seconds']) {
        expect(await query(`histogram_count(${name})`)).toEqual({ protobuf: '100' })
        expect(Number((await query(`histogram_quantile(0.5, ${name})`))['protobuf'])).toBeCloseTo(1, 1)
      }
    } finally {
      await prometheus.stop('SIGKILL')
      server.closeAllConnections()
      server.close()
      directory.remove()
    }
  })
})
