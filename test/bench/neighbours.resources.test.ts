// One heavy thing after the other, beside a target that is scraped every second and a health probe every 100 ms:
// neither may notice. Small in every run; BENCH=1: half a million lines and a hundred thousand rules; times are only
// checked then. BENCH_WRAP='prlimit --…' starts the server through another command.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { get } from 'node:http'
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { Exporter } from '../support/exporter.ts'
import { until } from '../support/processes.ts'
import { node, ServerHome, type Server } from '../support/server.ts'
import { mebibytesOf } from '../support/usage.ts'

const large = process.env['BENCH'] === '1'
const size = large
  ? { lines: 500_000, rules: 100_000, written: 100_000, silent: 2_000, readers: 25 }
  : { lines: 20_000, rules: 2_000, written: 5_000, silent: 600, readers: 3 }
const wrap = (process.env['BENCH_WRAP'] ?? '').split(' ').filter((word) => word !== '')
/** No answer may be later, on a machine that answers an idle thread's requests so soon. */
const lateMsMax = 300
const quietMsMax = 100
/** CPU time that the main thread may spend in one piece: holds on a machine that is busy with other things, too. */
const pieceSecondsMax = 0.2

let probe: ChildProcess
let exporter: Exporter
let home: ServerHome
let server: Server
const seen: [atMs: number, server: number, idle: number][] = []
const table: string[] = []
let body = gzipSync('heavy_up 1\n')

beforeAll(async () => {
  exporter = await Exporter.start((_, response) => {
    response.setHeader('Content-Type', 'text/plain; version=0.0.4').setHeader('Content-Encoding', 'gzip').end(body)
  })
  probe = spawn(node, [new URL('../support/probe.ts', import.meta.url).pathname], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  let rest = ''
  const port = await new Promise<string>((resolve) => {
    probe.stdout!.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop()!
      for (const line of lines) {
        if (line.startsWith('[')) seen.push(JSON.parse(line) as [number, number, number])
        else resolve(line)
      }
    })
  })
  home = new ServerHome({
    config: `global: {scrape_interval: 1s, scrape_timeout: 1s}
rule_files: ['rules-*.yml']
scrape_configs:
- {job_name: steady, static_configs: [{targets: ['127.0.0.1:${port}']}]}
- {job_name: heavy, scrape_interval: ${large ? 10 : 3}s, scrape_timeout: ${large ? 10 : 3}s, static_configs: [{targets: ['${exporter.address}']}]}
`,
    flags: ['--web.enable-remote-write-receiver', '--web.enable-lifecycle', '--query.max-concurrency=30'],
    ...(wrap.length > 0 && { wrap: () => wrap }),
  })
  server = await home.start()
  probe.stdin!.write(`${server.url}\n`)
  await until(
    'the steady target is up',
    async () => (await server.value('count_over_time(up{job="steady"}[1m])'))! >= 3,
    30_000,
    200,
  )
}, 120_000)

afterAll(async () => {
  console.log(
    [
      '| what | latest answer | of an idle thread | scrapes missed | peak memory |',
      '| --- | --- | --- | --- | --- |',
      ...table,
    ].join('\n'),
  )
  probe?.kill()
  await server?.stop()
  await exporter?.stop()
  home?.remove()
})

/** Does the heavy thing, and looks at what the probe and the steady target have noticed. */
async function beside(what: string, heavy: () => Promise<void>): Promise<void> {
  const fromMs = Date.now()
  await heavy()
  await sleep(large ? 1_500 : 800)
  const probesSince = () => seen.filter(([atMs]) => atMs >= fromMs)
  await expect.poll(() => probesSince().length, { timeout: 30_000 }).toBeGreaterThan(5)
  const probes = probesSince()
  const latest = Math.max(...probes.map(([, ms]) => ms))
  const idle = Math.max(...probes.map(([, , ms]) => ms))
  const [steady] = await server.samples(`up{job="steady"}[${Math.ceil((Date.now() - fromMs) / 1000) + 1}s]`)
  const times = steady!.values.filter(([, up]) => up === 1).map(([timeMs]) => timeMs)
  const missed = times.slice(1).reduce((sum, timeMs, i) => sum + Math.round((timeMs - times[i]!) / 1000) - 1, 0)
  const peakMiB = mebibytesOf(server.process.pid, 'VmHWM')
  table.push(`| ${what} | ${latest.toFixed(0)} ms | ${idle.toFixed(0)} ms | ${missed} | ${peakMiB.toFixed(0)} MiB |`)
  // every probe was let in
  expect(latest).toBeLessThan(60_000)
  if (!large || idle > quietMsMax) return
  expect(latest).toBeLessThan(lateMsMax)
  expect(missed).toBe(0)
}

const answered = async (response: Response): Promise<void> => {
  const text = await response.text()
  if (!response.ok) throw new Error(`${response.status}: ${text.slice(0, 300)}`)
}

it('reloads with many rules', async () => {
  const rules = Array.from(
    { length: size.rules },
    (_, i) => `  - {record: 'r:${i}', expr: 'sum(rate(steady{a="${i}"}[5m])) > ${i}'}\n`,
  )
  for (let i = 0; i < 10; i++) {
    const part = rules.slice((i * rules.length) / 10, ((i + 1) * rules.length) / 10)
    home.write(`rules-${i}.yml`, `groups:\n- name: g${i}\n  interval: 1h\n  rules:\n${part.join('')}`)
  }
  const reload = async (): Promise<void> => answered(await fetch(`${server.url}/-/reload`, { method: 'POST' }))
  await beside(`reload that brings ${size.rules} rules`, reload)
  await beside('the next reload, in which nothing has changed', reload)
}, 300_000)

it(
  'a first scrape of many lines',
  () =>
    beside(`first scrape of ${size.lines} lines, gzip`, async () => {
      body = gzipSync(
        Array.from(
          { length: size.lines },
          (_, i) => `heavy{path="/api/v1/resource/${i % 97}",item="item-${i}"} ${i}\n`,
        ).join(''),
        { level: 1 },
      )
      await until('it is there', async () => (await server.value('count(heavy)')) === size.lines, 120_000, 500)
    }),
  180_000,
)

it(
  'a remote write of many series',
  () =>
    beside(`remote write of ${size.written} new series in one request`, async () => {
      const series = Array.from({ length: size.written }, (_, i) => ({
        labels: [
          ['__name__', 'written'],
          ['item', `item-${i}`],
          ['path', `/api/v1/resource/${i % 97}`],
        ] as [string, string][],
        samples: [[i, Date.now()]] as [number, number][],
      }))
      const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
      await answered(
        await fetch(`${server.url}/api/v1/write`, {
          method: 'POST',
          headers,
          body: compressed(encodeV1(series)) as Uint8Array<ArrayBuffer>,
        }),
      )
    }),
  120_000,
)

it.each(['status/tsdb?limit=10', 'series?match[]=heavy', 'label/item/values', 'label/item/values?limit=10'])(
  '%s',
  (path) => beside(`\`/api/v1/${path}\``, async () => answered(await fetch(`${server.url}/api/v1/${path}`))),
  120_000,
)

it('connections that say nothing', async () => {
  const sockets: Socket[] = []
  await beside(`${size.silent} connections that say nothing`, async () => {
    const { hostname, port } = new URL(server.url)
    for (let i = 0; i < size.silent; i++) {
      const socket = connect(Number(port), hostname).on('error', () => {})
      sockets.push(socket)
      if (i % 50 === 0) await once(socket, 'connect')
    }
  })
  for (const socket of sockets) socket.destroy()
}, 120_000)

it('slow readers', async () => {
  const requests = Array.from({ length: size.readers }, () =>
    get(`${server.url}/api/v1/series?match[]=heavy`, { agent: false }),
  )
  await beside(`${size.readers} readers of long answers that do not read`, async () => {
    for (const request of requests)
      request.on('error', () => {}).on('response', (response) => response.on('error', () => {}).pause())
    await sleep(large ? 20_000 : 1_000)
  })
  for (const request of requests) request.destroy()
}, 120_000)

it('no work has taken the main thread for long', async () => {
  const metrics = await (await fetch(`${server.url}/metrics`)).text()
  const pieces = Array.from(
    metrics.matchAll(/^promhive_loop_held_longest_cpu_seconds\{work="(.*)"\} (\S+)$/gm),
    ([, work, seconds]) => [work!, Number(seconds)] as const,
  )
  console.log('longest pieces of CPU time, s:', Object.fromEntries(pieces))
  expect(pieces.length).toBeGreaterThan(0)
  expect(pieces.filter(([, seconds]) => seconds > pieceSecondsMax)).toEqual([])
})
