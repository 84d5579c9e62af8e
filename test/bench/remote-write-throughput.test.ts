// How many samples a second a server takes by remote write from four connections, beside the programs in BENCH_PEERS.
// The sender shares the machine. The CPU time of Promhive's busiest thread bounds what more cores could give. Only with
// BENCH=1.
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { cpuByThread } from '../support/usage.ts'
import { scrapedSeries } from '../support/kubernetes/cluster-load.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const connections = 4
const rounds = 3
/** All samples lie within an hour, so that no connection can be so far ahead that those of another are too old. */
const intervalMs = 5_000
const shapes = [
  { name: 'live', seriesOfRequest: 2_000, samplesOfSeries: 1, steps: 200 },
  { name: 'backfill', seriesOfRequest: 250, samplesOfSeries: 20, steps: 600 },
]

/** For each connection its requests. A series always takes the same connection. */
function requestsOf(series, { seriesOfRequest, samplesOfSeries, steps }): Uint8Array[][] {
  const startMs = Date.now() - steps * intervalMs
  const requests = Array.from({ length: connections }, () => [])
  for (let step = 0; step < steps; step += samplesOfSeries) {
    const times = Array.from({ length: samplesOfSeries }, (_, i) => step + i)
    const samplesOf = ({ value, growth }) =>
      times.map((at) => [value + growth * (at + Math.sin(at) / 2), startMs + at * intervalMs])
    for (let part = 0; part * seriesOfRequest < series.length; part++) {
      const own = series.slice(part * seriesOfRequest, (part + 1) * seriesOfRequest)
      requests[part % connections].push(
        compressed(encodeV1(own.map((one) => ({ labels: one.labels, samples: samplesOf(one) })))),
      )
    }
  }
  return requests
}

async function measure(compared, requests: Uint8Array[][], samples: number): Promise<Record<string, number>> {
  const server = await startCompared(compared, {})
  onTestFinished(() => server.stop())
  const before = cpuByThread(server.pid)
  const startMs = performance.now()
  await Promise.all(
    requests.map(async (own) => {
      for (const body of own) await server.write(body)
    }),
  )
  const seconds = (performance.now() - startMs) / 1_000
  const threads = [...cpuByThread(server.pid)].map(([name, used]) => [name, used - (before.get(name) ?? 0)])
  const cpu = threads.reduce((sum, [, used]) => sum + used, 0)
  const figures = { 'million/s': samples / seconds / 1e6, 'cores busy': cpu / seconds, 'CPU µs': (cpu / samples) * 1e6 }
  if (compared.name === 'promhive') {
    for (const [name, used] of threads) if (used > cpu / 50) figures[name] = (used / samples) * 1e6
    const metrics = String((await server.send('/metrics')).body)
    expect(Number(/head_samples_appended_total{type="float"} (.*)/.exec(metrics)[1])).toBe(samples)
  }
  await server.stop()
  return figures
}

const median = (numbers: number[]): number => Number(numbers.toSorted((a, b) => a - b)[numbers.length >> 1]?.toFixed(2))

it.skipIf(process.env['BENCH'] !== '1').each(shapes)(
  'throughput of remote write, $name (skipped unless BENCH=1)',
  { timeout: 1_200_000 },
  async (shape) => {
    const series = scrapedSeries(clusterTargets(10_000)).slice(0, 8_000)
    const requests = requestsOf(series, shape)
    const runs = new Map(comparedServers.map(({ name }) => [name, []]))
    for (let round = 0; round < rounds; round++)
      for (const compared of comparedServers)
        runs.get(compared.name).push(await measure(compared, requests, series.length * shape.steps))
    const mediansOf = (all) =>
      Object.fromEntries(Object.keys(all[0]).map((key) => [key, median(all.map((one) => one[key] ?? 0))]))
    console.table(Object.fromEntries(Array.from(runs, ([name, all]) => [name, mediansOf(all)])))
  },
)
