// Ages Promhive and the Prometheus in BENCH_PEERS at the same time: samples at 15 s, a tenth of the pods replaced every
// hour, through block cuts and, from 12 hours on, compaction and retention. A dashboard is queried every hour, and all
// servers must agree. Only with BENCH=1.
//
//   SERIES  active series (100,000)      HOURS  hours of samples (12); the first cut follows hour 3
//   LIMIT_MIB  GOMEMLIMIT (none)         WORKERS  comma-separated; one Promhive for each number (1,7)
//   INTERVAL  seconds between samples: 15, or 30 for half the work
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { until } from '../support/processes.ts'
import { difference } from '../support/query-responses.ts'
import { AgingTarget, hourMs, sliceMs } from '../support/tsdb/aging.ts'
import { seriesOf, seriesOfNode } from '../support/tsdb/weeks.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const { BENCH, SERIES = 100_000, HOURS = 12, LIMIT_MIB, WORKERS = '1,7' } = process.env
const retentionHours = 7

/** Hours, and the query. */
const dashboard = [
  [1, 'sum by (mode) (rate(node_cpu_seconds_total[5m]))'],
  [1, 'histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket{namespace="team-1"}[5m])))'],
  [1, 'sum by (node) (container_memory_working_set_bytes * on (namespace, pod) group_left (node) kube_pod_info)'],
  [3, 'sum by (namespace) (rate(container_cpu_usage_seconds_total[5m]))'],
  [3, '{instance="node-1:9100"}'],
]

async function startAll() {
  const [own, ...peers] = comparedServers
  const common = [`--storage.tsdb.retention.time=${retentionHours}h`, '--storage.tsdb.max-block-duration=6h']
  const env = LIMIT_MIB === undefined ? {} : { GOMEMLIMIT: `${LIMIT_MIB}MiB` }
  const variants = WORKERS.split(',').map((n) => ({
    ...own,
    name: `promhive, ${n} workers`,
    flags: [`--storage.workers=${n}`],
  }))
  const servers = []
  for (const { flags = [], ...compared } of [...peers, ...variants]) {
    const server = await startCompared(compared, {}, { flags: [...common, ...flags], env })
    onTestFinished(() => server.stop())
    servers.push({ ...server, name: compared.name, figures: {} })
  }
  return servers
}

/** Adds the CPU time of each server during some work to one of its figures. */
async function measure(servers, figure, work) {
  const before = servers.map(({ pid }) => cpuOf(pid))
  await work()
  for (const [i, { pid, figures }] of servers.entries())
    figures[figure] = (figures[figure] ?? 0) + cpuOf(pid) - before[i]
}

async function untilIdle({ pid }) {
  for (let before = -Infinity; cpuOf(pid) - before > 0.035; await sleep(1_000)) before = cpuOf(pid)
}

const blocksOf = ({ data }) =>
  readdirSync(data).flatMap((name) =>
    /^[0-9A-Z]{26}$/.test(name) ? JSON.parse(readFileSync(join(data, name, 'meta.json'), 'utf8')) : [],
  )

async function untilCut(server, endMs) {
  const headStartMs = async () =>
    Number(/^prometheus_tsdb_head_min_time (.*)/m.exec(String((await server.send('/metrics')).body))[1])
  await until(`${server.name} has cut a block`, async () => (await headStartMs()) >= endMs, 600_000, 1_000)
  await untilIdle(server)
}

async function compareDashboard(servers, endMs) {
  for (const [hours, query] of dashboard) {
    const form = new URLSearchParams({
      query,
      start: (endMs - hours * hourMs) / 1_000,
      end: endMs / 1_000,
      step: 30 * hours,
      nocache: 1,
    })
    const responses = await Promise.all(
      servers.map(async ({ send }) => JSON.parse(String((await send(`/api/v1/query_range?${form}`)).body))),
    )
    expect(responses[0].data?.result.length, responses[0].error).toBeGreaterThan(0)
    for (const [i, response] of responses.entries())
      expect(difference(responses[0], response), `${servers[i].name}: ${query}`).toBeNull()
  }
}

it.skipIf(BENCH !== '1')(
  'an aging server (skipped unless BENCH=1: it takes minutes)',
  { timeout: 3_600_000 },
  async () => {
    const servers = await startAll()
    const peak = 'peak anonymous memory, MiB'
    const sampler = setInterval(() => {
      for (const { pid, figures } of servers) figures[peak] = Math.max(figures[peak] ?? 0, mebibytesOf(pid, 'RssAnon'))
    }, 100)
    onTestFinished(() => clearInterval(sampler))
    const targets = Array.from({ length: Math.ceil(SERIES / seriesOfNode) }, (_, node) => new AgingTarget(node))
    const write = async (some, timeMs) => {
      const queue = some.values()
      const sender = async () => {
        for (const target of queue) {
          const body = target.request(timeMs)
          await Promise.all(servers.map((server) => server.write(body)))
        }
      }
      await Promise.all(Array.from({ length: 4 }, sender))
    }
    const settle = () => measure(servers, 'writes, CPU s', () => Promise.all(servers.map(untilIdle)))

    // The first block ends a range of compaction and is deleted after hour 11, when the next three are merged
    const startMs = Math.floor((Date.now() - HOURS * hourMs - sliceMs) / (6 * hourMs)) * 6 * hourMs - 2 * hourMs
    let compactionLevel = 0
    for (let timeMs = startMs; timeMs <= startMs + HOURS * hourMs; timeMs += sliceMs) {
      const hour = (timeMs - startMs) / hourMs
      if (Number.isInteger(hour)) {
        for (const [node, target] of targets.entries()) target.expose(seriesOf(node, hour))
        await settle()
        if (hour > 0) await measure(servers, 'graphs, CPU s', () => compareDashboard(servers, timeMs))
        compactionLevel = Math.max(
          compactionLevel,
          ...blocksOf(servers.at(-1)).map(({ compaction }) => compaction.level),
        )
        console.log(`hour ${hour}: ${servers.map(({ pid }) => mebibytesOf(pid, 'RssAnon').toFixed(0)).join(', ')} MiB`)
      }
      // The first target alone starts the cut, so that its cost can be told from that of the writes
      const isCut = hour >= 3 && hour % 2 === 1
      if (isCut) {
        await measure(servers, 'cuts and compactions, CPU s', async () => {
          await write(targets.slice(0, 1), timeMs)
          await Promise.all(servers.map((server) => untilCut(server, timeMs - hourMs)))
        })
      }
      await measure(servers, 'writes, CPU s', () => write(targets.slice(Number(isCut)), timeMs))
    }
    await settle()
    await measure(servers, 'graphs, CPU s', () => compareDashboard(servers, startMs + HOURS * hourMs + sliceMs))

    const withRatio = ([figure, value]) => [
      figure,
      `${value.toFixed(1)} (${(value / servers[0].figures[figure]).toFixed(2)})`,
    ]
    console.table(
      Object.fromEntries(
        servers.map(({ name, figures }) => [name, Object.fromEntries(Object.entries(figures).map(withRatio))]),
      ),
    )
    if (HOURS < 12) return
    expect(compactionLevel).toBeGreaterThan(1)
    for (const server of servers)
      await until(
        `${server.name} has applied the retention`,
        () => blocksOf(server).every(({ minTime }) => minTime > startMs),
        120_000,
        1_000,
      )
    // Fewer series may not fill a segment
    if (SERIES < 50_000) return
    expect(
      Number.parseInt(readdirSync(join(servers.at(-1).data, 'promhive/log')).sort()[0]),
      'the first log segment',
    ).toBeGreaterThan(1)
  },
)
