// The bytes for a sample on disk, with the index, beside the programs in BENCH_PEERS. It scrapes a real node exporter
// for two hours, and writes these samples for ten machines, once with regular timestamps and once with timestamps that
// jitter by up to 10 ms. Promhive is measured with plain and with dense blocks. Only with BENCH=1.
//
//   INTERVAL  real seconds between the 480 scrapes (15). With fewer, values change less, so that they take less space
//   SCRAPES   a directory with up to 480 recorded responses of an exporter, in the order of their names, to use instead
import { globSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { comparedServers, mergeVictoria, startCompared } from '../support/bench/compared-servers.ts'
import { untilDense } from '../support/bench/dense.ts'
import { samplesIn, scrapeNodeExporter } from '../support/bench/node-exporter.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const { BENCH, INTERVAL = 15, SCRAPES } = process.env
const scrapes = 480
const machines = 10
const intervalMs = 15_000
const blockMs = scrapes * intervalMs
const scrapesPerRequest = 60

/** The requests of all machines for successive scrapes. */
function requestsOf(texts, startMs, jitterMs) {
  const samples = texts.flatMap((text, i) => Array.from(samplesIn(text), (sample) => ({ ...sample, scrape: i })))
  const bySeries = Map.groupBy(samples, ({ labels }) => JSON.stringify(labels))
  return Array.from({ length: machines }, (_, machine) => {
    const rng = seededRng(startMs + machine)
    const times = texts.map((_, scrape) => startMs + scrape * intervalMs + rng.below(jitterMs + 1))
    const series = Array.from(bySeries.values(), (own) => ({
      labels: Object.entries({ ...own[0].labels, job: 'node', instance: `m${machine}` }).sort(([a], [b]) =>
        a < b ? -1 : 1,
      ),
      samples: own.map(({ value, scrape }) => [value, times[scrape]]),
    }))
    return compressed(encodeV1(series))
  })
}

const bytesIn = (directory) =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, file) => sum + statSync(join(file.parentPath, file.name)).size, 0)

/** The size of what the server keeps for the whole retention, so without logs and caches. */
async function lastingBytes(server, isVictoria) {
  if (isVictoria) {
    await mergeVictoria(server)
    // Newer versions keep the index inside `data`
    return globSync(join(server.data, '{data,indexdb}')).reduce((sum, directory) => sum + bytesIn(directory), 0)
  }
  const { status, body } = await server.send('/api/v1/admin/tsdb/snapshot', new Uint8Array())
  expect(status, String(body)).toBe(200)
  return bytesIn(join(server.data, 'snapshots'))
}

/** Starts another server on the snapshot that `lastingBytes` has made, and lets it convert the blocks. */
async function startDense(program, plain) {
  const [from] = globSync(join(plain.data, 'snapshots/*'))
  const server = await startCompared(program, {}, { from, flags: ['--storage.dense-after=1m'] })
  onTestFinished(() => server.stop())
  await untilDense(server.data)
  return server
}

async function measure(texts, jitterMs) {
  const count = machines * texts.reduce((sum, text) => sum + [...samplesIn(text)].length, 0)
  const startMs = (Math.floor(Date.now() / blockMs) - 2) * blockMs
  const requests = []
  for (let at = 0; at < texts.length; at += scrapesPerRequest)
    requests.push(...requestsOf(texts.slice(at, at + scrapesPerRequest), startMs + at * intervalMs, jitterMs))

  const lines = []
  const report = async (name, server, bytes) => {
    expect(await server.value('sum(count_over_time(node_load1[7h]))'), name).toBe(machines * texts.length)
    lines.push({ name, jitterMs, samples: count, 'bytes for a sample': (bytes / count).toFixed(2) })
  }
  for (const program of comparedServers) {
    const server = await startCompared(program, {}, { flags: program.isVictoria ? [] : ['--web.enable-admin-api'] })
    onTestFinished(() => server.stop())
    for (const request of requests) await server.write(request)
    await report(program.name, server, await lastingBytes(server, program.isVictoria))
    if (program.name !== 'promhive') continue

    const dense = await startDense(program, server)
    const blocks = globSync(join(dense.data, '*/meta.json')).map((file) => bytesIn(join(file, '..')))
    await report(
      'promhive, dense',
      dense,
      blocks.reduce((sum, bytes) => sum + bytes),
    )
  }
  return lines
}

const readScrapes = (directory) =>
  globSync(join(directory, '*'))
    .sort()
    .map((file) => readFileSync(file, 'utf8'))

it.skipIf(BENCH !== '1')('bytes for a sample (needs BENCH=1)', { timeout: 2 * blockMs }, async () => {
  const texts = SCRAPES === undefined ? await scrapeNodeExporter(scrapes, INTERVAL * 1_000) : readScrapes(SCRAPES)
  console.table([...(await measure(texts, 0)), ...(await measure(texts, 10))])
})
