// Random queries over random series, native histograms among them, answered by Promhive and by a real Prometheus 3 over
// HTTP. Prometheus 2 has other range selectors (closed at their start), so that its answers are no measure.
// PROMETHEUS names the program; BENCH=1 asks 20,000 queries.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { dataMinutes, dataStartMs, randomQuery, randomSeries } from '../support/promql/cases.ts'
import { randomHistogramQuery, randomHistograms } from '../support/promql/histogram-cases.ts'
import { apiRequests } from '../support/api-requests.ts'
import { difference, numbersOf, type QueryResponse } from '../support/query-responses.ts'
import { compressed, encodeV1, withStaleMarkers, type WireSeries } from '../support/remote-write.ts'
import { Server, ServerHome } from '../support/server.ts'

const isBench = process.env['BENCH'] === '1'
const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const features =
  '--enable-feature=promql-experimental-functions,promql-binop-fill-modifiers,promql-unquoted-utf8-names,query-cost'

function whyNot(): string {
  const missing = missingPrograms(prometheus)
  if (missing !== '') return missing
  const said = (flag: string): string =>
    execFileSync(prometheus, [flag], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
  const version = /version (\d+)\.\d+/.exec(said('--version'))
  // a build that does not know its version has a flag that came with 3
  const isNew = version === null ? /--(\[no-\])?auto-gomaxprocs/.test(said('--help')) : Number(version[1]) >= 3
  return isNew
    ? ''
    : `skipped: the Prometheus installed is ${version?.[0] ?? 'of no known version'}, 3 or newer is wanted`
}
const reason = whyNot()
/** A feature that came with 3.16. */
const isNewest =
  reason === '' &&
  execFileSync(prometheus, ['--help'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).includes('query-cost')

describe.skipIf(reason !== '')(`answers like a real Prometheus${reason === '' ? '' : ` (${reason})`}`, () => {
  const directory = temporaryDirectory()
  const home = new ServerHome({
    config: 'global: {}\n',
    flags: ['--web.enable-remote-write-receiver', '--storage.tsdb.retention.time=100y', features],
  })
  let ours: Server
  let theirs: Server

  /** All series, in the order of time: nothing comes late. */
  async function write(server: Server, all: readonly WireSeries[]): Promise<void> {
    for (let fromMs = dataStartMs; fromMs < dataStartMs + dataMinutes * 60_000; fromMs += 300_000) {
      const within = <T>(list: readonly T[] | undefined, timeOf: (item: T) => number): T[] =>
        (list ?? []).filter((item) => timeOf(item) >= fromMs && timeOf(item) < fromMs + 300_000)
      const part = all.map(({ labels, samples, histograms }) => ({
        labels,
        samples: within(samples, ([, timeMs]) => timeMs),
        histograms: within(histograms, ({ timeMs }) => timeMs),
      }))
      const response = await fetch(`${server.url}/api/v1/write`, {
        method: 'POST',
        headers: {
          'Content-Type': 'application/x-protobuf',
          'Content-Encoding': 'snappy',
          'X-Prometheus-Remote-Write-Version': '0.1.0',
        },
        body: compressed(withStaleMarkers(encodeV1(part))) as Uint8Array<ArrayBuffer>,
      })
      if (!response.ok) throw new Error(`${server.url}: ${response.status} ${await response.text()}`)
    }
  }

  beforeAll(async () => {
    const rng = seededRng(1)
    const floats = randomSeries(rng).map(({ labels, samples }): WireSeries => ({
      labels: Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)),
      samples: samples.map(({ timeMs, value, stale }) => [stale === true ? staleNaN : value, timeMs] as const),
    }))
    const all = [...floats, ...randomHistograms(rng)]
    const port = await freePort()
    const child = new Process(prometheus, [
      `--config.file=${join(home.path, 'prometheus.yml')}`,
      `--web.listen-address=127.0.0.1:${port}`,
      `--storage.tsdb.path=${directory.path}`,
      '--storage.tsdb.retention.time=100y',
      '--web.enable-remote-write-receiver',
      features,
    ])
    theirs = new Server(child, `http://127.0.0.1:${port}`)
    ours = await home.start()
    await until('Prometheus is ready', async () => (await fetch(`${theirs.url}/-/ready`)).ok, 20_000)
    await write(theirs, all)
    await write(ours, all)
  })
  afterAll(async () => {
    await theirs.stop('SIGKILL')
    await ours.stop()
    home.remove()
    directory.remove()
  })

  const ask = async (server: Server, path: string, form: Readonly<Record<string, string>>): Promise<QueryResponse> =>
    (await (
      await fetch(`${server.url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(form) })
    ).json()) as QueryResponse

  /** An answer with its status, members in order, without what differs from run to run. */
  async function whole(server: Server, path: string, form?: Readonly<Record<string, string>>): Promise<unknown> {
    const answer = await fetch(
      `${server.url}/api/v1/${path}`,
      form === undefined ? {} : { method: 'POST', body: new URLSearchParams(form) },
    )
    const withoutTimes = (name: string, value: unknown): unknown => (name === 'timings' ? undefined : value)
    return [answer.status, JSON.parse(await answer.text(), withoutTimes) as unknown]
  }

  it('queries are read, printed and refused alike', async () => {
    const rng = seededRng(3)
    for (let i = 0; i < 200; i++) {
      let query = (rng.chance(0.5) ? randomQuery : randomHistogramQuery)(rng)
      // a piece that is missing makes most of them wrong
      if (rng.chance(0.5)) query = query.slice(0, rng.below(query.length)) + query.slice(rng.below(query.length))
      for (const path of ['format_query', 'parse_query']) {
        const [wanted, got] = await Promise.all([whole(theirs, path, { query }), whole(ours, path, { query })])
        expect([query, path, got]).toEqual([query, path, wanted])
      }
    }
  }, 600_000)

  // older versions lack some of these parameters, and say some things otherwise
  it.skipIf(!isNewest)(
    'the API answers alike',
    async () => {
      for (const path of apiRequests) {
        const [wanted, got] = await Promise.all([whole(theirs, path), whole(ours, path)])
        expect([path, got]).toEqual([path, wanted])
      }
    },
    600_000,
  )

  it.each([
    ['floats', randomQuery],
    ['native histograms', randomHistogramQuery],
  ] as const)(
    '%s',
    async (_name, make) => {
      const rng = seededRng(2)
      let answered = 0
      for (let i = 0; i < (isBench ? 10_000 : 250); i++) {
        const query = make(rng)
        const isInstant = rng.chance(0.3)
        const start = dataStartMs / 1000 + rng.below(3600)
        const step = [15, 60, 73, 300][rng.below(4)]!
        const form: Record<string, string> = isInstant
          ? { query, time: String(start) }
          : { query, start: String(start), end: String(start + step * rng.below(12)), step: String(step) }
        const path = isInstant ? 'query' : 'query_range'
        const [wanted, got] = await Promise.all([ask(theirs, path, form), ask(ours, path, form)])
        const where = `${i}: ${JSON.stringify(form)}`
        expect([where, difference(wanted, got)]).toEqual([where, null])
        if (wanted.status === 'success' && numbersOf(wanted).size > 0) answered++
      }
      expect(answered).toBeGreaterThan(isBench ? 5_000 : 125)
    },
    isBench ? 3_600_000 : 600_000,
  )
})
