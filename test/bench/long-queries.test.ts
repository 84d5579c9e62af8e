// CPU time and peak memory of long queries over a bucket, and of Thanos' store gateway and querier if they are
// installed (THANOS=… names the program). Each query gets new processes, so caches are cold. Answers are compared with
// the formula of the generated samples. With BENCH=1 30 days of 10,000 series at 60 s, otherwise of 12. BENCH_BUCKET
// names a directory that has these samples, compacted.
import { once } from 'node:events'
import { get } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { History } from '../../src/storage/bucket/history.ts'
import { labelsFromObject } from '../../src/core/model/labels.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import * as generated from '../support/buckets/generated.ts'
import { startThanos } from '../support/buckets/thanos.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'
import { installed, temporaryDirectory, type Process } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const { generateBucket, generatedExternalLabels, generatedStartMs, generatedStepMs, generatedTimeMs, generatedValue } =
  generated
const isLarge = process.env['BENCH'] === '1'
const series = isLarge ? 10_000 : 12
const compares = isLarge && installed(process.env['THANOS'] ?? 'thanos')
const minute = 60_000
const hour = 3_600_000
const day = 86_400_000
const { path, remove } = temporaryDirectory()
const buckets = { month: process.env['BENCH_BUCKET'] ?? join(path, 'month'), pair: join(path, 'pair') }
afterAll(remove)

beforeAll(async () => {
  if (process.env['BENCH_BUCKET'] !== undefined) return
  await generateBucket(buckets.month, { days: 30, series, blockHours: 48 })
  const identity = { externalLabels: labelsFromObject(generatedExternalLabels), replicaLabels: [] }
  const options = {
    directory: join(path, 'compacting'),
    cacheBytes: 1e9,
    listEveryMs: 1e9,
    identity,
    maintenance: { compacts: 'on' },
  }
  const disk = nodeDisk()
  const clock = nodeClock()
  const history = new History(options, {
    bucket: new DirectoryBucket(disk, buckets.month),
    disk,
    clock,
    logger: silentLogger,
  })
  await history.list()
  while (await history.compact());
  await history.close()
}, 3_600_000)

/** The number of the last sample of a series at or before a time. */
const sampleAt = (i: number, timeMs: number): number => Math.floor((timeMs - generatedTimeMs(i, 0)) / generatedStepMs)

/** The growth of a series in (endMs − rangeMs, endMs], extrapolated from its first and last sample there. */
function increase(i: number, endMs: number, rangeMs: number): number {
  const first = Math.max(0, sampleAt(i, endMs - rangeMs) + 1)
  const last = sampleAt(i, endMs)
  let growth = generatedValue(i, last) - generatedValue(i, first)
  if (i % 11 === 0)
    for (let k = first; k < last; k++)
      if (generatedValue(i, k + 1) < generatedValue(i, k)) growth += generatedValue(i, k)
  return (growth * rangeMs) / ((last - first) * generatedStepMs)
}

const end = 30 * day - 1_000
const rate = (rangeMs: number) => (i: number, timeMs: number) => (increase(i, timeMs, rangeMs) * 1000) / rangeMs
/**
 * `truth`: a series' part of the sum at a time. `tolerance`: downsampled points do not tell when in their window a
 * counter grew.
 */
const cases = [
  { query: 'sum by (job) (rate(x[1h]))', times: [hour, end, hour], truth: rate(hour), tolerance: 0.03 },
  {
    query: 'sum(increase(x[30d]))',
    times: [end, end, 0],
    truth: (i, timeMs) => increase(i, timeMs, 30 * day),
    tolerance: 1e-4,
  },
  { query: 'sum by (job) (rate(x[6h]))', times: [6 * hour, end, 6 * hour], truth: rate(6 * hour), tolerance: 0.01 },
  {
    query: 'sum(x)',
    times: [10 * minute, 2 * day - minute, 10 * minute],
    truth: (i, ms) => generatedValue(i, sampleAt(i, ms)),
    tolerance: 1e-9,
    isPair: true,
  },
]

/** Runs the query. Returns its cost, and the largest relative error of its answer; Infinity if it lacks a point. */
async function measure(url: string, processes: readonly Process[], { query, times, truth, isPair = false }) {
  const startMs = generatedStartMs + times[0]
  const endMs = generatedStartMs + times[1]
  const stepMs = times[2]
  const range = { start: String(startMs / 1000), end: String(endMs / 1000), step: String(stepMs / 1000) }
  const parameters = new URLSearchParams({ query, nocache: '1', ...(stepMs === 0 ? { time: range.start } : range) })
  const cpu = (): number => processes.reduce((sum, { pid }) => sum + cpuOf(pid), 0)
  const before = cpu()
  // `fetch` would give up after five minutes
  const [body] = await once(get(`${url}/api/v1/${stepMs === 0 ? 'query' : 'query_range'}?${parameters}`), 'response')
  const response = await json(body)
  const seconds = cpu() - before
  const peakOf = ({ pid }: Process): number => mebibytesOf(pid, 'VmHWM')
  const mib = processes.reduce((sum, one) => sum + peakOf(one), 0)
  expect(response.error).toBeUndefined()
  // Thanos lists notes on the metric's name among its warnings
  expect((response.warnings ?? []).filter((text) => !text.startsWith('PromQL info'))).toEqual([])
  const members = Array.from({ length: isPair ? series / 4 : series }, (_, i) => i)
  const steps = stepMs === 0 ? 1 : Math.floor((endMs - startMs) / stepMs) + 1
  let error = response.data.result.length === (query.includes('job') ? 10 : 1) ? 0 : Infinity
  for (const { metric, value, values = [value] } of response.data.result) {
    const group = members.filter((i) => metric.job === undefined || metric.job === generated.generatedLabels(i).job)
    if (values.length !== steps) error = Infinity
    for (const [time, text] of values)
      error = Math.max(error, Math.abs(text / group.reduce((sum, i) => sum + truth(i, time * 1000), 0) - 1))
  }
  return { seconds, mib, error }
}

it.each(cases)('$query', { timeout: 3_600_000 }, async (one) => {
  if (one.isPair)
    for (const replica of ['a', 'b'])
      await generateBucket(buckets.pair, { days: 2, series: series / 4, blockHours: 2 }, replica)
  const home = new ServerHome({ config: 'global: { external_labels: { cluster: eu } }' })
  home.write('bucket.yml', `type: FILESYSTEM\nconfig: { directory: ${one.isPair ? buckets.pair : buckets.month} }\n`)
  const config = join(home.path, 'bucket.yml')
  const flags = ['--query.replica-label=replica', '--query.timeout=30m']
  const text = ({ seconds, mib, error }): string =>
    `${seconds.toFixed(1)} s CPU, ${mib.toFixed()} MiB, largest error ${error.toExponential(1)}`
  try {
    const server = await home.start(`--objstore.config-file=${config}`, '--history.compact=off', ...flags)
    const own = await measure(server.url, [server.process], one)
    await server.stop('SIGKILL')
    if (isLarge) console.log(`${one.query}\n  Promhive: ${text(own)}`)
    expect(own.error).toBeLessThan(one.tolerance)
    if (!compares) return
    const thanos = await startThanos(config, join(home.path, 'store'), ...flags)
    const theirs = await measure(thanos.url, thanos.processes, one)
    await thanos.close()
    console.log(
      `  Thanos: ${text(theirs)}\n  ratios: CPU ${(own.seconds / theirs.seconds).toFixed(2)}, memory ${(own.mib / theirs.mib).toFixed(2)}`,
    )
  } finally {
    home.remove()
  }
})
