// The report of availability for 200 checks at 15 s, beside `avg_over_time` on the same samples in the programs of
// BENCH_PEERS. With BENCH=1 it covers 90 days, which are 104 million results, and checks the goals; otherwise 9 days.
// Each server has the chunks that it would write itself. JITTER=1 moves every tenth check by some milliseconds, so that
// no chunk is steady.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { compareLabels, labelsFromObject } from '../../src/core/model/labels.ts'
import { SampleColumns } from '../../src/core/model/samples.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { newCompaction } from '../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../src/storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../src/storage/tsdb/chunks/encode.ts'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { joined, writeToVictoria } from '../support/bench/everyday-data.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { cpuStopwatch, mebibytesOf } from '../support/usage.ts'

const isLarge = process.env['BENCH'] === '1'
const hasJitter = process.env['JITTER'] === '1'
const days = isLarge ? 90 : 9
const [dayMs, intervalMs] = [86_400_000, 15_000]
/** The longest blocks at this retention, so that no server compacts them. */
const [blockMs, retention] = [162 * 3_600_000, '100d']
const endMs = Math.floor(Date.now() / dayMs) * dayMs
const startMs = endMs - days * dayMs
const { path, remove } = temporaryDirectory()
afterAll(remove)

/** Twenty jobs of ten checks with the same results: about one outage in three days, of up to ten minutes. */
function generateJobs() {
  const rng = seededRng(1)
  return Array.from({ length: 20 }, (_, index) => {
    const count = (days * dayMs) / intervalMs
    const offsetMs = 100 + rng.below(intervalMs - 200)
    const samples = new SampleColumns(count)
    for (let i = 0, downUntil = 0; i < count; i++) {
      if (rng.chance(1 / 17_000)) downUntil = i + 1 + rng.below(40)
      const jitterMs = hasJitter && rng.chance(0.1) ? rng.below(20) : 0
      samples.push(startMs + offsetMs + i * intervalMs + jitterMs, Number(i >= downUntil))
    }
    const instances = Array.from({ length: 10 }, (_, i) => `site-${index}-${i}.example.org`)
    return { job: `checks-${index}`, instances, series: [{ labels: { __name__: 'probe_success' }, samples }] }
  })
}

/** Each check has the series that a report lists or reads. */
function writeBlocks(directory: string, jobs: ReturnType<typeof generateJobs>, pack = (chunks) => chunks): void {
  for (let minTime = Math.floor(startMs / blockMs) * blockMs; minTime < endMs; minTime += blockMs) {
    const maxTime = Math.min(minTime + blockMs, endMs)
    const [from, to] = [Math.max(minTime, startMs), maxTime].map((ms) => (ms - startMs) / intervalMs)
    const rows = jobs.flatMap(({ job, instances, series: [{ samples }] }) => {
      const constant = (value: number) => {
        const columns = new SampleColumns(to - from)
        for (const timeMs of samples.times.subarray(from, to)) columns.push(timeMs, value)
        return pack(encodeChunks(columns))
      }
      const ones = constant(1)
      const metrics = [
        [{ __name__: 'probe_success' }, pack(encodeChunks(samples, from, to))],
        [{ __name__: 'up' }, ones],
        [{ __name__: 'promhive_check_info', kind: 'http' }, ones],
        [{ __name__: 'promhive_target_interval_seconds' }, constant(intervalMs / 1000)],
      ] as const
      return instances.flatMap((instance) =>
        metrics.map(([own, chunks]) => ({ labels: labelsFromObject({ ...own, job, instance }), chunks })),
      )
    })

    const writer = new BlockWriter(nodeDisk(), directory, ulidFrom(minTime, 'availability'))
    for (const { labels, chunks } of rows.sort((a, b) => compareLabels(a.labels, b.labels))) writer.add(labels, chunks)
    writer.finish({ minTime, maxTime, compaction: newCompaction(writer.ulid), shard: null })
  }
}

async function measure(server, route: string) {
  let peakMib = mebibytesOf(server.pid, 'RssAnon')
  const beforeMib = peakMib
  const watch = setInterval(() => (peakMib = Math.max(peakMib, mebibytesOf(server.pid, 'RssAnon'))), 5)
  const stopCpu = cpuStopwatch(server.pid)
  const beganMs = performance.now()
  const { status, body } = await server.send(route).finally(() => clearInterval(watch))
  const figures = { wallMs: performance.now() - beganMs, cpuMs: stopCpu(), addedMib: peakMib - beforeMib }
  expect(status, String(body).slice(0, 500)).toBe(200)
  return { ...figures, data: JSON.parse(String(body)).data }
}

/** The first request, and the median of the next five by CPU time. */
async function measureRepeatedly(server, route: string) {
  const first = await measure(server, route)
  const later: (typeof first)[] = []
  for (let round = 0; round < (isLarge ? 5 : 1); round++) later.push(await measure(server, route))
  return { first, warm: later.sort((a, b) => a.cpuMs - b.cpuMs)[later.length >> 1] }
}

const routeOf = (route: string, parameters) => `${route}?${new URLSearchParams(parameters)}`
const reportOf = (count: number) =>
  routeOf('/api/promhive/availability', { since: (endMs - count * dayMs) / 1000, until: endMs / 1000 })
const end = endMs / 1000
const peerRequests = {
  'one figure': routeOf('/api/v1/query', { query: `avg_over_time(probe_success[${days}d])`, time: end, nocache: 1 }),
  'daily figures': routeOf('/api/v1/query_range', {
    query: 'avg_over_time(probe_success[1d])',
    start: (startMs + dayMs) / 1000,
    end,
    step: '1d',
    nocache: 1,
  }),
}

async function withServer<T>(compared, jobs, work: (server) => Promise<T>): Promise<T> {
  const options = compared.isVictoria
    ? { flags: [`-retentionPeriod=${retention}`, '-search.maxQueryDuration=10m'] }
    : { from: `${path}/${compared.name}`, flags: [`--storage.tsdb.retention.time=${retention}`, '--query.timeout=10m'] }
  const server = await startCompared(compared, {}, options)
  try {
    if (compared.isVictoria) {
      const encoder = await startCompared(compared, {}, options)
      await writeToVictoria(server, encoder, jobs).finally(() => encoder.stop())
      await sleep(3_000)
    }
    return await work(server)
  } finally {
    await server.stop()
  }
}

it('reports on 200 checks', async () => {
  const jobs = generateJobs()
  const [promhive, ...peers] = comparedServers
  writeBlocks(`${path}/${promhive.name}`, jobs, joined)
  for (const { name, isVictoria } of peers) if (!isVictoria) writeBlocks(`${path}/${name}`, jobs)
  const rows: Record<string, object> = {}
  const note = (name: string, { wallMs, cpuMs, addedMib }) =>
    void (rows[name] = {
      'wall, ms': Math.round(wallMs),
      'CPU, ms': Math.round(cpuMs),
      'added memory, MiB': Math.round(addedMib),
    })

  const short = await withServer(promhive, jobs, (server) => measure(server, reportOf(days / 3)))
  const { first, warm } = await withServer(promhive, jobs, (server) => measureRepeatedly(server, reportOf(days)))
  note(`promhive, ${days / 3} days after a start`, short)
  note(`promhive, ${days} days after a start`, first)
  note(`promhive, ${days} days`, warm)

  // At a steady interval, the share of the time is that of the samples
  const shares = new Map(warm.data.targets.map(({ name, total }) => [name, total.upMs / (total.upMs + total.downMs)]))
  expect(shares.size).toBe(200)
  for (const {
    instances,
    series: [{ samples }],
  } of jobs) {
    const mean = samples.values.reduce((sum, value) => sum + value, 0) / samples.length
    for (const instance of instances) expect(shares.get(instance)).toBeCloseTo(mean, 6)
  }

  const peerCpuMs: number[] = []
  for (const peer of peers) {
    await withServer(peer, jobs, async (server) => {
      for (const [name, route] of Object.entries(peerRequests)) {
        const figures = (await measureRepeatedly(server, route)).warm
        note(`${peer.name}, ${name}`, figures)
        peerCpuMs.push(figures.cpuMs)
        expect(figures.data.result).toHaveLength(200)
        for (const { metric, value } of figures.data.result) {
          if (value !== undefined) expect(shares.get(metric.instance)).toBeCloseTo(Number(value[1]), 6)
        }
      }
    })
  }
  console.table(rows)
  if (!isLarge || hasJitter) return

  expect.soft(warm.wallMs, 'a warm report, ms').toBeLessThan(1_000)
  expect.soft(first.wallMs, 'the first report, ms').toBeLessThan(5_000)
  expect.soft(warm.cpuMs, 'CPU, ms').toBeLessThan(Math.min(...peerCpuMs) / 2)
}, 1_800_000)
