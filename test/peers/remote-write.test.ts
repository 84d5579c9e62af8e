// Remote write to a real Prometheus: through an outage of the receiver, a kill -9 and an end in order, it has in the
// end what we have.
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { Server, ServerHome } from '../support/server.ts'

const missing = missingPrograms('prometheus')
const missingVictoria = missingPrograms('victoria-metrics')

describe.skipIf(missing !== '')(`remote write to a real Prometheus${missing === '' ? '' : ` (${missing})`}`, () => {
  const directory = temporaryDirectory()
  let exporter
  let receiver = null
  let home
  let port
  const started = []
  const start = async (of) => {
    const server = await of.start()
    started.push(server)
    return server
  }

  const startReceiver = async () => {
    receiver = new Process('prometheus', [
      `--config.file=${join(home.path, 'receiver.yml')}`, `--storage.tsdb.path=${directory.path}/data`, '--web.enable-remote-write-receiver',
      `--web.listen-address=127.0.0.1:${port}`, '--log.level=warn', '--enable-feature=native-histograms',
    ]) // prettier-ignore
    const url = `http://127.0.0.1:${port}`
    await until('Prometheus is ready', async () => (await fetch(`${url}/-/ready`)).ok, 20_000)
    return new Server(receiver, url)
  }

  beforeAll(async () => {
    let scrapes = 0
    exporter = await Exporter.text(() => `hits_total{path="/a\\"b"} ${++scrapes}\nodd NaN\nunwanted 1\n`)
    port = await freePort()
    const config = `
global: { scrape_interval: 250ms, scrape_timeout: 200ms, evaluation_interval: 500ms, external_labels: { site: here } }
scrape_configs: [{ job_name: app, static_configs: [{ targets: ['${exporter.address}'] }] }]
rule_files: [rules.yml]
remote_write:
- url: http://127.0.0.1:${port}/api/v1/write
  queue_config: { batch_send_deadline: 100ms, max_samples_per_send: 7, min_shards: 2 }
  write_relabel_configs: [{ source_labels: [__name__], regex: unwanted, action: drop }]
`
    const rules = 'groups: [{ name: g, rules: [{ record: hits, expr: sum(hits_total) }] }]\n'
    home = new ServerHome({ config, files: { 'receiver.yml': 'global: {}\n', 'rules.yml': rules } })
  })
  afterAll(async () => {
    for (const { process } of started) if (!process.ended) await process.stop('SIGKILL')
    if (receiver !== null && !receiver.ended) await receiver.stop('SIGKILL')
    await exporter.stop()
    home.remove()
    directory.remove()
  })

  it('loses nothing through an outage, a kill -9 and a restart', async () => {
    let theirs = await startReceiver()
    let ours = await start(home)
    const hits = 'sum(count_over_time(hits_total[10m]))'
    await until('samples have come', async () => ((await theirs.value(hits)) ?? 0) > 4, 20_000)
    await receiver.stop('SIGKILL')
    const before = await ours.value(hits)
    await until('we go on', async () => ((await ours.value(hits)) ?? 0) > before + 4, 20_000)
    await ours.stop('SIGKILL')
    ours = await start(home)
    await until('and on', async () => ((await ours.value(hits)) ?? 0) > before + 8, 20_000)
    theirs = await startReceiver()
    await until('they catch up', async () => ((await theirs.value(hits)) ?? 0) > before + 8, 20_000)
    expect(await ours.stop()).toBe(0)
    const time = Date.now() // what comes from now on is on its way while they are compared
    ours = await start(home)
    const lines = async (server, query) =>
      (await server.samples(query, time))
        .map(
          ({ metric, values }) =>
            `${JSON.stringify({ ...metric, site: '' })} ${values.map((pair) => pair.join('@')).join(' ')}`,
        )
        .sort()
    const expected = await lines(ours, '{__name__=~".+",__name__!="unwanted"}[10m]')
    expect(expected.length).toBe(8)
    await until(
      'all of it has come',
      async () => (await lines(theirs, '{site="here"}[10m]')).join('\n').length >= expected.join('\n').length,
      20_000,
    )
    expect(await lines(theirs, '{site="here"}[10m]')).toEqual(expected)
    expect(await lines(theirs, 'unwanted[10m]')).toEqual([])
    // one that has nothing of its own reads all of it back
    const reading = new ServerHome({
      config: `remote_read: [{ url: 'http://127.0.0.1:${port}/api/v1/read', read_recent: true }]\n`,
    })
    const reader = await start(reading)
    expect(await lines(reader, '{site="here"}[10m]')).toEqual(expected)
    expect(await reader.value('count(hits_total)', time)).toBe(1)
    expect(await reader.api('series', { 'match[]': '{site="here"}' })).toHaveLength(8)
    await reader.stop()
    reading.remove()
    expect(await ours.stop()).toBe(0)
  }, 90_000)
})

describe.skipIf(missingVictoria !== '')(
  `remote write to VictoriaMetrics${missingVictoria === '' ? '' : ` (${missingVictoria})`}`,
  () => {
    it('has what we have', async () => {
      const directory = temporaryDirectory()
      const port = await freePort()
      const exporter = await Exporter.text(() => 'load{host="a"} 1.5\n')
      const receiver = new Process('victoria-metrics', [
        `-storageDataPath=${directory.path}/data`,
        `-httpListenAddr=127.0.0.1:${port}`,
      ])
      const theirs = new Server(receiver, `http://127.0.0.1:${port}`)
      const home = new ServerHome({
        config: `
global: { scrape_interval: 250ms, scrape_timeout: 200ms }
scrape_configs:
- { job_name: app, static_configs: [{ targets: ['${exporter.address}'] }] }
# VictoriaMetrics answers no remote reads
- { job_name: back, honor_labels: true, metrics_path: /federate, params: { 'match[]': [load] }, static_configs: [{ targets: ['${theirs.address}'] }], metric_relabel_configs: [{ target_label: from, replacement: victoria }] }
remote_write:
- url: '${theirs.url}/api/v1/write'
  queue_config: { batch_send_deadline: 100ms }
  write_relabel_configs: [{ source_labels: [from], regex: victoria, action: drop }]
`,
      })
      try {
        await until('it listens', async () => (await fetch(`${theirs.url}/health`)).ok, 20_000)
        const ours = await home.start()
        await until(
          'samples have come',
          async () => {
            const found = await fetch(`${theirs.url}/api/v1/export?match[]=load`)
            const text = await found.text()
            return text !== '' && (JSON.parse(text.split('\n')[0]!) as { values: number[] }).values.length > 4
          },
          20_000,
        )
        const text = await (await fetch(`${theirs.url}/api/v1/export?match[]=load`)).text()
        const { metric, values, timestamps } = JSON.parse(text.split('\n')[0]!) as {
          metric: object
          values: number[]
          timestamps: number[]
        }
        const [own] = await ours.samples('load{from=""}[1m]')
        expect(metric).toEqual(own!.metric)
        expect(timestamps.map((time, i) => [time, values[i]])).toEqual(own!.values.slice(0, values.length))
        const back = await until('it is read back', async () => (await ours.query('load{from="victoria"}'))[0], 20_000)
        expect(back).toMatchObject({ metric: { ...own!.metric, from: 'victoria' }, value: 1.5 })
        await ours.stop()
      } finally {
        await receiver.stop('SIGKILL')
        await exporter.stop()
        home.remove()
        directory.remove()
      }
    }, 60_000)
  },
)
