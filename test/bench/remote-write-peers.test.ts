// A whole server that scrapes 100 targets and sends every sample by remote write: CPU time a sample, beside other
// programs with Prometheus' flags, one after the other: BENCH=1 BENCH_PEERS=/usr/bin/prometheus.
// Each runs with and without the sending, so that its cost can be told from the rest.
import { writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { cpuOf } from '../support/usage.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const peers = (process.env['BENCH_PEERS'] ?? '').split(',').filter((path) => path !== '')
const targets = 100
const series = 1_000
const runSeconds = Number(process.env['BENCH_SECONDS'] ?? 20)

const { path: root, remove } = temporaryDirectory()
let turn = 0
const exporter = createServer((_, response) => {
  turn++
  const lines: string[] = []
  for (let i = 0; i < series; i++)
    lines.push(
      `bench_${i % 50}{path="/api/v1/resource/${i % 97}",code="${200 + (i % 5)}",item="${i}"} ${i % 3 === 0 ? i * turn : i}`,
    )
  response.setHeader('Content-Type', 'text/plain; version=0.0.4')
  response.end(`${lines.join('\n')}\n`)
})
let receivedBytes = 0
const receiver = createServer((request, response) => {
  request.on('data', (piece: Buffer) => (receivedBytes += piece.length))
  request.once('end', () => response.writeHead(204).end())
})
const addressOf = (server: Server): string => `127.0.0.1:${(server.address() as AddressInfo).port}`
beforeAll(async () => {
  for (const server of [exporter, receiver])
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
})
afterAll(() => {
  for (const server of [exporter, receiver]) {
    server.closeAllConnections()
    server.close()
  }
  remove()
})

/** CPU time a sample over some scrapes, µs, and bytes that were sent. */
async function run(command: readonly string[], sends: boolean): Promise<{ cpu: number; bytes: number }> {
  const config = join(root, 'prometheus.yml')
  const list = Array.from(
    { length: targets },
    (_, i) => `{targets: ['${addressOf(exporter)}'], labels: {instance: 'node-${i}'}}`,
  )
  const sending = `remote_write: [{url: 'http://${addressOf(receiver)}/'}]\n`
  writeFileSync(
    config,
    `global: {scrape_interval: 2s}\nscrape_configs: [{job_name: bench, static_configs: [${list.join(', ')}]}]\n${sends ? sending : ''}`,
  )
  const address = `127.0.0.1:${await freePort()}`
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${root}/${turn}`, `--web.listen-address=${address}`]
  const server = new Process(command[0]!, [...command.slice(1), ...flags])
  const count = async (): Promise<number> => {
    const name = sends ? 'prometheus_remote_storage_samples_total' : 'prometheus_tsdb_head_samples_appended_total'
    const text = await (await fetch(`http://${address}/metrics`)).text()
    return Array.from(text.matchAll(new RegExp(`^${name}(?:{[^}]*})? (\\S+)$`, 'gm')), ([, value]) =>
      Number(value),
    ).reduce((a, b) => a + b, 0)
  }
  try {
    await until('each series has come some times', async () => (await count()) > 5 * targets * series, 120_000, 200)
    const samples = await count()
    const cpu = cpuOf(server.pid)
    const bytes = receivedBytes
    await sleep(runSeconds * 1_000)
    const usedCpu = cpuOf(server.pid) - cpu
    const sentBytes = receivedBytes - bytes
    const more = (await count()) - samples
    return { cpu: (usedCpu / more) * 1e6, bytes: sentBytes / more }
  } finally {
    await server.stop('SIGKILL')
  }
}

it.skipIf(process.env['BENCH'] !== '1' || peers.length === 0)(
  'scraping and sending cost less than half of what they cost others (skipped unless BENCH=1 and BENCH_PEERS name them)',
  { timeout: 600_000 },
  async () => {
    const figures: Record<string, { all: number; sending: number; bytes: number }> = {}
    for (const command of [[node, program], ...peers.map((path) => [path])]) {
      const flags = command.length > 1 ? ['serve'] : []
      const alone = await run([...command, ...flags], false)
      const all = await run([...command, ...flags], true)
      figures[command.at(-1)!] = {
        all: Number(all.cpu.toFixed(2)),
        sending: Number((all.cpu - alone.cpu).toFixed(2)),
        bytes: Math.round(all.bytes),
      }
    }
    console.table(figures)
    const [own, ...others] = Object.values(figures)
    for (const other of others) expect(own!.all).toBeLessThanOrEqual(other.all / 2)
  },
)
