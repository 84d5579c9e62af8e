// A trial beside a real Prometheus 2, with a target or rule for the changes of version 3, first without and then with
// their remedies.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { protoFile } from '../../protocols/proto-file.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const isVersion2 = () => spawnSync('prometheus', ['--version']).output.join('').includes('prometheus, version 2.')
const skipped = missingPrograms('prometheus') || (isVersion2() ? '' : '(needs version 2)')
const data = async (url) => (await (await fetch(url)).json()).data

const family = protoFile(`
  message Family { string name = 1; int32 type = 3; repeated Metric metric = 4; }
  message Metric { Histogram histogram = 7; }
  message Histogram { uint64 count = 1; double sum = 2; double zero_threshold = 6; uint64 zero_count = 7; }
`)('Family').encode({
  name: 'latency',
  type: 4,
  metric: [{ histogram: { count: 2, sum: 1, zeroThreshold: 1, zeroCount: 2 } }],
})
const protobufType = 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited'

/** By job, given the Accept header. */
const pages = {
  plain: () => 'plain 1\nnote{text="a\\nb"} 1\nnote{text="ab"} 1\n',
  dots: (accept) =>
    accept.includes('allow-utf-8')
      ? '{"queue.length"} 3\ncalls{"http.method"="GET"} 1\n'
      : 'queue_length 3\ncalls{http_method="GET"} 1\n',
  honored: (accept) =>
    accept.includes('allow-utf-8')
      ? '{"last.run",job="batch",instance=""} 1\n'
      : 'last_run{job="batch",instance=""} 1\n',
  bounds: () => '# TYPE size histogram\nsize_bucket{le="1"} 1\nsize_bucket{le="+Inf"} 2\nsize_sum 3\nsize_count 2\n',
  native: () => '# TYPE latency histogram\nlatency_bucket{le="+Inf"} 2\nlatency_sum 1\nlatency_count 2\n',
  untyped: () => 'untyped 1\n',
  resetting: () => 'since_last_scrape 1\n',
}

const rules = (bound) => [
  { alert: 'Plain', expr: 'plain > 9' },
  { record: 'plain:sum', expr: 'sum(plain)' },
  // The range is the group's interval, so version 2 finds two samples, and version 3 one
  { alert: 'Edge', expr: 'delta(plain:sum[1s]) > 9' },
  // The same, but both versions return 0 as long as the value does not change
  { alert: 'Failover', expr: 'changes(plain:sum[1s]) > 0' },
  { alert: 'LongEnough', expr: 'changes(plain:sum[3s]) > 0' },
  // These have a single sample in both versions
  { alert: 'ShortScrape', expr: 'changes(plain[1s]) > 0' },
  { alert: 'ShortStep', expr: 'changes(plain[1s:5s]) > 0' },
  { alert: 'Name', expr: 'queue_length > 9' },
  { alert: 'Label', expr: 'sum by (http_method) (calls) > 9' },
  { alert: 'EmptyUntilOutage', expr: '(queue_length{state="stuck"} or vector(0)) > 9' },
  { record: 'queue:max', expr: 'max(max_over_time(queue_length[1h]))' },
  { alert: 'Recorded', expr: 'queue:max > 9' },
  { alert: 'Bound', expr: `size_bucket{${bound}} > 9` },
  { alert: 'EmptyBound', expr: `(size_bucket{${bound},code="500"} or vector(0)) > 9` },
  { alert: 'Quantile', expr: 'histogram_quantile(0.4, size_bucket) > 9' },
  { alert: 'Native', expr: 'histogram_count(latency) > 9' },
  { alert: 'Untyped', expr: 'untyped > 9' },
  { alert: 'LineBreak', expr: 'note{text=~"a.?b"} > 9' },
  { alert: 'Skipped', expr: 'since_last_scrape > 9' },
  { alert: 'Link', expr: 'vector(1)', labels: { source: '{{ $externalURL }}/alerts' } },
]

describe.skipIf(skipped !== '')(`a trial beside Prometheus 2 ${skipped}`, { timeout: 180_000 }, () => {
  let home, exporter, prometheus, theirUrl
  const resettingAgents = new Set()

  function respond({ url, headers }, response) {
    const job = url.slice(1)
    if (job === 'resetting') resettingAgents.add(headers['user-agent'])
    if (job === 'native' && headers.accept.startsWith('application/vnd.google.protobuf'))
      return response.setHeader('content-type', protobufType).end(Uint8Array.of(family.length, ...family))
    if (job !== 'untyped') response.setHeader('content-type', 'text/plain')
    response.end(pages[job](headers.accept))
  }

  const writeRules = (all) =>
    writeFileSync(`${home.path}/rules.yml`, JSON.stringify({ groups: [{ name: 'g', rules: all }] }))

  function writeConfig(name, { global = {}, job = {} } = {}) {
    const static_configs = [{ targets: [exporter.address] }]
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s', ...global },
      rule_files: ['rules.yml'],
      scrape_configs: Object.keys(pages).map((one) => ({
        job_name: one,
        metrics_path: `/${one}`,
        honor_labels: true,
        static_configs,
        ...job,
      })),
    }
    writeFileSync(`${home.path}/${name}`, JSON.stringify(config))
    return `--config.file=${home.path}/${name}`
  }

  function launch(...flags) {
    const child = new Process(node, [program, 'try', theirUrl, writeConfig('copy.yml'), ...flags], {
      TMPDIR: home.path,
    })
    onTestFinished(() => child.stop('SIGKILL'))
    return child
  }

  beforeAll(async () => {
    home = temporaryDirectory()
    exporter = await Exporter.start(respond)
    writeRules(rules('le="1"'))

    const address = `127.0.0.1:${await freePort()}`
    theirUrl = `http://${address}`
    const flags = [`--storage.tsdb.path=${home.path}/data`, `--web.listen-address=${address}`, '--web.enable-lifecycle']
    prometheus = new Process('prometheus', [
      writeConfig('prometheus.yml'),
      '--enable-feature=native-histograms',
      ...flags,
    ])
    await until(
      'it has samples',
      async () => (await data(`${theirUrl}/api/v1/query?query=queue:max offset 5s`)).result.length > 0,
      60_000,
      300,
    )
  }, 70_000)

  afterAll(async () => {
    await Promise.all([prometheus.stop(), exporter.stop()])
    home.remove()
  })

  it('names each rule that would lose its series, with a remedy that works', async () => {
    const child = launch(`--web.listen-address=127.0.0.1:${await freePort()}`, '--skip-job=resetting')
    const [, url] = await until('it prints its URL', () => /Open (\S+)\/trial/.exec(child.log), 90_000)
    const comparisons = async () => {
      const report = await data(`${url}/api/promhive/trial`)
      return Object.fromEntries(
        report.comparisons.map((one) => [`${one.subject} ${one.name.replace(/^g › | › 127.*/, '')}`, one]),
      )
    }
    const eventually = (read) => expect.poll(read, { timeout: 75_000, interval: 300 })
    const equal = { verdict: 'equal', atMs: expect.any(Number), series: expect.any(Number) }
    const changed = (remedy) => ({ verdict: 'version', remedy: expect.stringContaining(remedy) })
    const renamed = changed('metric_name_escaping_scheme: underscores')
    const affected = {
      'rule Name': renamed,
      'rule Label': renamed,
      'rule EmptyUntilOutage': renamed,
      'rule Recorded': renamed,
      'rule Bound': changed('le=~"1(\\\\.0)?"'),
      'rule EmptyBound': changed('le=~"1(\\\\.0)?"'),
      'rule Native': changed('scrape_native_histograms: true'),
      'rule Untyped': changed('fallback_scrape_protocol: PrometheusText0.0.4'),
      'stored dots': renamed,
      'stored batch › no instance': renamed,
      'stored native': changed('scrape_native_histograms: true'),
    }

    await eventually(comparisons).toMatchObject({
      ...affected,
      'rule Edge': { verdict: 'version', detail: expect.stringContaining('range') },
      'rule Failover': { verdict: 'version', detail: expect.stringContaining('recorded every 1s') },
      'rule LongEnough': equal,
      'rule LineBreak': changed('[^\\n]'),
      'target untyped': changed('fallback_scrape_protocol'),
      'rule Plain': equal,
      'rule Quantile': equal,
      'stored plain': { ...equal, series: 8 },
      'alert Link {}': equal,
      'rule Skipped': { verdict: 'unknown', detail: expect.stringContaining('--skip-job') },
    })
    await eventually(() => child.log).toContain('Remedy: To keep the old names')
    await eventually(async () => (await data(`${url}/api/promhive/trial`)).shortRanges.map(({ name }) => name)).toEqual(
      ['g › Edge', 'g › Failover', 'g › ShortScrape', 'g › ShortStep'],
    )

    // Only Prometheus is reloaded, and the trial follows
    writeRules(rules('le=~"1(\\\\.0)?"'))
    writeConfig('copy.yml', {
      global: { metric_name_escaping_scheme: 'underscores', scrape_native_histograms: true },
      job: { fallback_scrape_protocol: 'PrometheusText0.0.4' },
    })
    await fetch(`${theirUrl}/-/reload`, { method: 'POST' })

    await eventually(comparisons).toMatchObject(Object.fromEntries(Object.keys(affected).map((name) => [name, equal])))
    expect([...resettingAgents]).toEqual([expect.stringContaining('Prometheus/2.')])
  })

  it('refuses to skip a job that does not exist', async () => {
    const child = launch('--skip-job=reseting')
    expect(await child.exited).toBe(2)
    expect(child.log).toContain('cannot skip the job "reseting"')
  })

  it('prints the remedy for a file that only version 2 loads', async () => {
    writeRules([{ record: 'smooth', expr: 'holt_winters(plain[1m], 0.5, 0.5)' }])
    await fetch(`${theirUrl}/-/reload`, { method: 'POST' })

    const child = launch()
    expect(await child.exited).toBe(2)
    expect(child.log).toContain('g › smooth: Since Prometheus 3.0, holt_winters is named double_exponential_smoothing')
  })
})
