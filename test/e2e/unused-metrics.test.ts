// The advice on unused metrics, on real servers. A week of observation is added to the record of a stopped server.
import { readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { writeState } from '../../src/core/ports/state-file.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { realHive, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const weekMs = 7 * 86_400_000
const missing = natsMissing + missingPrograms('chromium')

function addWeek({ dataDirectory }) {
  const path = `${dataDirectory}/promhive/metric-use.json`
  const { metrics } = JSON.parse(readFileSync(path, 'utf8'))
  writeState(nodeDisk(), path, {}, { metrics: metrics.map((row) => ({ ...row, observedMs: row.observedMs + weekMs })) })
}

const report = async ({ url }) => (await fetch(`${url}/api/promhive/cardinality/unused`)).json()
const unusedOn = async (server) => (await report(server)).data.metrics.map(({ name }) => name).sort()

describe.skipIf(missing)(`unused metrics ${missing}`, { timeout: 240_000 }, () => {
  it('the page advises nothing at first, and later a short retention and a rule that drops', async () => {
    const names = ['queried', 'federated', 'variable', 'idle', 'wait_bucket{le="+Inf"}', 'wait_sum', 'wait_count']
    const exporter = await Exporter.text(() => names.map((name) => `${name} 1\n`).join(''))
    const config = (rule = '') => `
global: { scrape_interval: 1s }
remote_write: [{ url: 'http://127.0.0.1:1', name: central }]
scrape_configs:
  - job_name: app
    static_configs: [{ targets: ['${exporter.address}'] }]
${rule.replace(/^/gm, '    ')}`
    const home = new ServerHome({ config: config(), flags: ['--storage.remote.flush-deadline=1s'] })
    let server = await home.start()
    const browser = await startBrowser()
    onTestFinished(async () => {
      await Promise.all([browser.close(), server.stop('SIGKILL'), exporter.stop()])
      home.remove()
    })
    const page = await browser.newPage({ viewport: { width: 1366, height: 900 } })
    const text = () => page.innerText('main')

    await until('it has scraped', async () => (await server.value('queried')) === 1, 60_000)
    await (await fetch(`${server.url}/federate?match[]=federated`)).text()
    await server.api('label/job/values', { 'match[]': 'variable' })
    await page.goto(`${server.url}/tsdb-status`)
    await eventually(text).toMatch(/It is too early to say/)

    await server.stop()
    addWeek(home)
    server = await home.start()
    expect(await unusedOn(server)).toEqual(['idle', 'wait'])
    await page.goto(`${server.url}/tsdb-status`)
    await page.getByLabel('Select wait').check()
    await eventually(text).toMatch(
      /Keep them for a short time[^]*wait_bucket\|wait_count\|wait_sum[^]*time: 3d[^]*Or drop them[^]*on to central/,
    )
    await expectAccessible(page)
    await screenshot(page, 'unused-metrics', { fullPage: true })

    home.write('prometheus.yml', config(await page.locator('pre', { hasText: 'action: drop' }).innerText()))
    await server.stop()
    server = await home.start('--query.lookback-delta=3s')
    await until('it is dropped', async () => (await server.value('wait_sum')) === null, 60_000)
    await page.goto(`${server.url}/tsdb-status?metric=wait_sum`)
    await eventually(text).toMatch(/No samples of this metric arrive any more/)
  })

  it('every node of a hive knows the reads on the others, also after they have stopped', async () => {
    const hive = await realHive(['--cluster.shards=1'])
    const [a, b] = [await hive.start('a'), await hive.start('b')]
    await hive.settled()
    const series = ['on_a', 'on_b', 'idle'].map((name) => ({
      labels: [['__name__', name]],
      samples: [[1, Date.now()]],
    }))
    await until('a write is accepted', async () => (await write(a, series)) === 204, 60_000)
    await until('both are read', async () => (await a.value('on_a')) + (await b.value('on_b')) === 2, 60_000)

    await a.stop()
    addWeek(hive.homes.a)
    await hive.start('a')
    await eventually(() => unusedOn(b)).toEqual(['idle'])
    await hive.servers.a.stop()
    expect(await report(b)).toMatchObject({
      data: { metrics: [{ name: 'idle' }] },
      warnings: [expect.stringMatching(/the node a has not responded/)],
    })
  })

  it('warns instead of failing while a shard has no live replica', async () => {
    const hive = await realHive(['--cluster.shards=4', '--cluster.replicas=1'])
    const [a, b] = [await hive.start('a'), await hive.start('b')]
    await until('both nodes are members', async () => (await hive.status()).nodes.length === 2)
    await hive.settled()
    await a.value('backfilled')

    await b.stop('SIGKILL')
    const use = async () => (await fetch(`${a.url}/api/promhive/cardinality/use?metric=backfilled`)).json()
    await expect.poll(use, { timeout: 60_000 }).toMatchObject({
      data: { metrics: [{ queriedMs: expect.any(Number) }] },
      warnings: [expect.stringMatching(/the node b has not responded/)],
    })
  })
})
