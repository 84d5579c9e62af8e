// The bytes for a sample on disk, with the index, beside the programs in BENCH_PEERS. It scrapes a real node exporter
// for two hours, and writes these samples for ten machines, with regular timestamps. Only with BENCH=1.
//
//   INTERVAL  real seconds between the 480 scrapes (15). With fewer, values change less, so that they take less space
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, mergeVictoria, startCompared } from '../support/bench/compared-servers.ts'
import { samplesIn, scrapeNodeExporter } from '../support/bench/node-exporter.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const { BENCH, INTERVAL = 15 } = process.env
const scrapes = 480
const machines = 10
const intervalMs = 15_000
const blockMs = scrapes * intervalMs
const scrapesPerRequest = 60

/** The requests of all machines for successive scrapes. */
function requestsOf(texts, startMs) {
  const samples = texts.flatMap((text, i) =>
    Array.from(samplesIn(text), (sample) => ({ ...sample, timeMs: startMs + i * intervalMs })),
  )
  const bySeries = Map.groupBy(samples, ({ labels }) => JSON.stringify(labels))
  return Array.from({ length: machines }, (_, machine) => {
    const series = Array.from(bySeries.values(), (own) => ({
      labels: Object.entries({ ...own[0].labels, job: 'node', instance: `m${machine}` }).sort(([a], [b]) =>
        a < b ? -1 : 1,
      ),
      samples: own.map(({ value, timeMs }) => [value, timeMs]),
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
    return bytesIn(join(server.data, 'data')) + bytesIn(join(server.data, 'indexdb'))
  }
  const { status, body } = await server.send('/api/v1/admin/tsdb/snapshot', new Uint8Array())
  expect(status, String(body)).toBe(200)
  return bytesIn(join(server.data, 'snapshots'))
}

it.skipIf(BENCH !== '1')('bytes for a sample (needs BENCH=1)', { timeout: 2 * blockMs }, async () => {
  const texts = await scrapeNodeExporter(scrapes, INTERVAL * 1_000)
  const count = machines * texts.reduce((sum, text) => sum + [...samplesIn(text)].length, 0)
  const startMs = (Math.floor(Date.now() / blockMs) - 1) * blockMs
  const requests = []
  for (let at = 0; at < scrapes; at += scrapesPerRequest)
    requests.push(...requestsOf(texts.slice(at, at + scrapesPerRequest), startMs + at * intervalMs))

  const lines = []
  for (const program of comparedServers) {
    const server = await startCompared(program, {}, { flags: program.isVictoria ? [] : ['--web.enable-admin-api'] })
    onTestFinished(() => server.stop())
    for (const request of requests) await server.write(request)
    const bytes = await lastingBytes(server, program.isVictoria)
    expect(await server.value('sum(count_over_time(node_load1[5h]))'), program.name).toBe(machines * scrapes)
    lines.push({ name: program.name, samples: count, 'bytes for a sample': (bytes / count).toFixed(2) })
  }
  console.table(lines)
})
