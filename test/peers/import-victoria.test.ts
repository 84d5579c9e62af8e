// `tsdb create-blocks-from url` reads a real VictoriaMetrics. LAUNCHER selects another program for the import.
import { describe, expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelPairs, labelsFromObject } from '../../src/core/model/labels.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { samplesIn, scrapeNodeExporter } from '../support/bench/node-exporter.ts'
import { launcher, write } from '../support/hive/real-hive.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, Server, ServerHome } from '../support/server.ts'
import { storedSamples } from '../support/tsdb/stored-samples.ts'

const missing = missingPrograms('victoria-metrics', 'prometheus-node-exporter', 'prometheus')
const stepMs = 300_000
const stepsPerDay = 288
const stepCount = 30 * stepsPerDay
const nowMs = Math.floor(Date.now() / stepMs) * stepMs
const timeAt = (step: number) => nowMs - (stepCount - step) * stepMs

async function startSource(directory: string, ...flags: string[]): Promise<Server> {
  const address = `127.0.0.1:${await freePort()}`
  const common = [`-storageDataPath=${directory}`, `-httpListenAddr=${address}`, '-memory.allowedBytes=200MB']
  const source = new Server(
    new Process('victoria-metrics', [...common, '-retentionPeriod=1y', ...flags]),
    `http://${address}`,
  )
  onTestFinished(async () => void (await source.process.stop('SIGKILL')))
  await until('VictoriaMetrics is ready', async () => (await fetch(`${source.url}/health`)).ok, 60_000)
  return source
}

function temporaryPath(): string {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  return path
}

/** Waits until the source has stored so many samples. */
async function flush(source: Server, samples: number): Promise<void> {
  const hasAll = async () => {
    await fetch(`${source.url}/internal/force_flush`)
    const text = await (await fetch(`${source.url}/metrics`)).text()
    return Number(/^vm_rows_added_to_storage_total (\d+)/m.exec(text)[1]) >= samples
  }
  await until('the source has all samples', hasAll, 60_000, 500)
  await fetch(`${source.url}/internal/force_flush`)
}

async function importFrom(source: Server, directory: string, startMs: number, ...flags: string[]): Promise<string> {
  const words = ['tool', 'tsdb', 'create-blocks-from', 'url', source.url, directory, `--start=${startMs / 1000}`]
  const command = new Process(node, [launcher, ...words, ...flags])
  expect(await command.exited, command.log).toBe(0)
  return command.log
}

/** The counters and sums of a node exporter and a Prometheus that are not zero. Those with fractions come first. */
async function scrapeCounters(count: number) {
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=/dev/null', `--storage.tsdb.path=${temporaryPath()}`, `--web.listen-address=${address}`]
  const prometheus = new Process('prometheus', flags)
  onTestFinished(async () => void (await prometheus.stop('SIGKILL')))
  await until('Prometheus is ready', async () => (await fetch(`http://${address}/-/ready`)).ok, 60_000)
  for (const path of ['query?query=1', 'labels', 'rules', 'targets', 'metadata', 'status/tsdb', 'status/flags'])
    for (let i = 0; i < 5; i++) await (await fetch(`http://${address}/api/v1/${path}`)).text()

  const texts = [await (await fetch(`http://${address}/metrics`)).text(), ...(await scrapeNodeExporter())]
  return texts
    .flatMap((text, job) => Array.from(samplesIn(text), ({ labels, value }) => ({ labels: { ...labels, job }, value })))
    .filter(({ labels, value }) => /_(total|sum|count)$/.test(labels.__name__) && value > 0)
    .toSorted((a, b) => Number(Number.isInteger(a.value)) - Number(Number.isInteger(b.value)))
    .slice(0, count)
}

/** A month in which a counter grows by multiples of its scraped value, stands still for up to weeks, and restarts. */
function monthOf(scraped: number, seed: number): number[] {
  const rng = seededRng(seed)
  const changeChance = [0.5, 0.01, 0.001, 0.0001][seed % 4]
  const values = [scraped]
  for (let step = 1; step <= stepCount; step++) {
    let value = values[step - 1]
    if (rng.chance(changeChance)) value += scraped * Math.ceil(10 ** (rng.next() * 4))
    values.push(rng.chance(0.0002) ? scraped : value)
  }
  return values
}

describe.skipIf(missing)(`an import from VictoriaMetrics ${missing}`, { timeout: 300_000 }, () => {
  it('leaves a month of real counters only their true resets', async () => {
    const counters = (await scrapeCounters(120)).map(({ labels, value }, id) => ({
      labels: [...labelPairs(labelsFromObject({ ...labels, job: String(labels.job), id: String(id) }))],
      values: monthOf(value, id),
    }))
    const source = await startSource(temporaryPath())
    const flags = ['--web.enable-remote-write-receiver', '--web.enable-admin-api']
    const home = new ServerHome({ config: 'storage: { tsdb: { retention: { time: 1y } } }', flags })
    const server = await home.start('--storage.tsdb.block-reload-interval=1s')
    onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))

    // Every third series is scraped by both servers, and so at different times
    const send = async (to: Server, from: number, steps: number) => {
      const series = counters.map(({ labels, values }, id) => {
        const offsetMs = to === server && id % 3 === 0 ? 1000 : 0
        const samples = values.slice(from, from + steps).map((value, i) => [value, timeAt(from + i) - offsetMs])
        return { labels, samples }
      })
      expect(await write(to, series)).toBe(204)
    }
    // The source misses the last sample, and both servers have the six hours before
    for (let step = 0; step < stepCount; step += stepsPerDay) await send(source, step, stepsPerDay)
    for (let step = stepCount - 72; step <= stepCount; step += 6) await send(server, step, 6)
    await flush(source, counters.length * stepCount)

    const log = await importFrom(source, home.dataDirectory, timeAt(0))
    const byId = async (name: string) => {
      const samples = await server.query(`${name}({id!=""}[31d])`, nowMs)
      return samples.toSorted((a, b) => Number(a.metric.id) - Number(b.metric.id)).map(({ value }) => value)
    }
    const hasMonth = async () => (await byId('count_over_time')).every((count) => count > stepCount)
    await until('the server has the month', hasMonth, 60_000, 500)

    const trueResets = counters.map(({ values }) => values.filter((value, step) => value < values[step - 1]).length)
    expect(await byId('resets'), log).toEqual(trueResets)
    expect(log).toMatch(/^Changed [\d,]+ values/m)

    // No value is further from the exact one than the source's rounding
    for (const [id, { values }] of counters.entries()) {
      const [stored] = await server.samples(`{id="${id}"}[31d]`, nowMs)
      const exactAt = (ms: number) => values[Math.round((ms - timeAt(0)) / stepMs)]
      expect(stored.values.filter(([ms, value]) => Math.abs(value / exactAt(ms) - 1) > 1.01e-12)).toEqual([])
    }
  })

  it('has series without a name, and completes if the source deduplicates', async () => {
    const storage = temporaryPath()
    const timestamps = Array.from({ length: 720 }, (_, i) => nowMs - (720 - i) * 10_000)
    const lines = [{ __name__: 'a' }, { job: 'nameless' }].map((metric) =>
      JSON.stringify({ metric, timestamps, values: timestamps.map(() => 20) }),
    )
    const first = await startSource(storage)
    await fetch(`${first.url}/api/v1/import`, { method: 'POST', body: lines.join('\n') })
    await flush(first, lines.length * timestamps.length)
    await first.process.stop()

    const data = temporaryPath()
    const log = await importFrom(
      await startSource(storage, '-dedup.minScrapeInterval=5m'),
      data,
      timestamps[0],
      '--force',
    )
    expect(log).not.toContain('trying again')
    const stored = await storedSamples(nodeDisk(), data)
    expect(Object.keys(stored)).toEqual(['{__name__="a"}', '{job="nameless"}'])
    const kept = timestamps.filter((ms) => ms % stepMs === 0).map((ms) => `${ms}=20`)
    expect(stored['{job="nameless"}']).toEqual(expect.arrayContaining(kept))
  })
})
