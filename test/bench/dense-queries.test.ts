// The CPU time of queries over dense blocks, as a ratio to plain blocks with the same samples. Two servers answer in
// turn, and their responses must be equal. Nine days of 2,000 series, of which 60 % change in nearly every sample. Only
// with BENCH=1.
import { expect, it, onTestFinished } from 'vitest'
import { joinChunks } from '../../src/storage/tsdb/chunks/join.ts'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { untilDense } from '../support/bench/dense.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { blockMs, writeWeeks } from '../support/tsdb/weeks.ts'
import { cpuStopwatch } from '../support/usage.ts'

const endMs = (Math.floor(Date.now() / blockMs) - 1) * blockMs
const day = 86_400
const warmUpRounds = 12
const measuredRounds = 12

/** Each round is an hour earlier, so that instants fall on all parts of a chunk. */
const timeOf = (round) => endMs / 1000 - 1_234 - round * 3_600
const range = (query, seconds, step) => (round) =>
  `query_range?${new URLSearchParams({ query, start: timeOf(round) - seconds, end: timeOf(round), step, nocache: 1 })}`
const instant = (query) => (round) => `query?${new URLSearchParams({ query, time: timeOf(round) })}`
/** As a rule, it is evaluated once a minute. */
const rule = (query) => (round) => `query?${new URLSearchParams({ query, time: timeOf(0) + round * 60 })}`

const requests = {
  'rates over a week': range('sum by (mode) (rate(node_cpu_seconds_total[30m]))', 7 * day, 1_800),
  'buckets over a week': range('sum by (le) (rate(http_request_duration_seconds_bucket[30m]))', 7 * day, 1_800),
  'gauges over a week': range('sum({__name__=~"node_memory_.*"})', 7 * day, 1_800),
  'constants over a week': range('count({__name__=~"kube_pod_status_.*"})', 7 * day, 1_800),
  'a window of a week': instant('sum(avg_over_time(container_memory_working_set_bytes[7d]))'),
  'an old hour': range('sum by (mode) (rate(node_cpu_seconds_total[5m]))', 3_600, 15),
  'an old instant, all series': instant('sum by (instance) ({job="bench"})'),
  'an old instant, counters': instant('sum by (le) (rate(http_request_duration_seconds_bucket[5m]))'),
  'a burn rate': rule('sum by (le) (rate(http_request_duration_seconds_bucket[7d]))'),
}

it.skipIf(process.env['BENCH'] !== '1')(
  'queries over dense blocks (needs BENCH=1)',
  { timeout: 1_200_000 },
  async () => {
    const { path: from, remove } = temporaryDirectory()
    onTestFinished(remove)
    writeWeeks(from, { nodes: 4, blocks: 4, endMs, pack: (chunks) => joinChunks(chunks, 'pack all') })

    const start = async (...flags) => {
      const options = { from, flags: ['--storage.tsdb.retention.time=60d', ...flags] }
      const server = await startCompared(comparedServers[0], {}, options)
      onTestFinished(() => server.stop())
      return server
    }
    const servers = { plain: await start(), dense: await start('--storage.dense-after=1d') }
    await untilDense(servers.dense.data)

    const lines = []
    for (const [name, pathOf] of Object.entries(requests)) {
      const ms = { plain: 0, dense: 0 }
      for (let round = 0; round < warmUpRounds + measuredRounds; round++) {
        const results = {}
        for (const [kind, server] of Object.entries(servers)) {
          const stopCpu = cpuStopwatch(server.pid)
          results[kind] = JSON.parse((await server.send(`/api/v1/${pathOf(round)}`)).body).data.result
          if (round >= warmUpRounds) ms[kind] += stopCpu() / measuredRounds
        }
        expect(results.plain, name).not.toEqual([])
        expect(results.dense, name).toEqual(results.plain)
      }
      const [plainMs, denseMs, ratio] = [ms.plain, ms.dense, ms.dense / ms.plain].map((figure) => figure.toFixed(2))
      lines.push({ name, plainMs, denseMs, ratio })
    }
    console.table(lines)
  },
)
