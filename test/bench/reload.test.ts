// Reloads of a configuration with many jobs, as the Prometheus Operator writes them, beside the Prometheus in BENCH_PEERS.
// Only with BENCH=1. JOBS: comma-separated numbers of jobs (200,600).
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { manyJobs } from '../support/bench/many-jobs.ts'
import { cpuOf } from '../support/usage.ts'

const { BENCH, JOBS = '200,600' } = process.env
/** Discovery passes on its targets after five seconds. */
const settleMs = 7_000

it.runIf(BENCH === '1').each(JOBS.split(',').map(Number))('reloads of %d jobs', { timeout: 300_000 }, async (jobs) => {
  const order = comparedServers.toReversed()
  const servers = await Promise.all(order.map((compared) => startCompared(compared, {}, { flags: ['--web.enable-lifecycle'] })))
  onTestFinished(() => Promise.all(servers.map((server) => server.stop())))
  const reload = async ({ pid, configFile, send }, count) => {
    writeFileSync(configFile, manyJobs(count))
    const before = cpuOf(pid)
    expect((await send('/-/reload', new Uint8Array())).status).toBe(200)
    await sleep(settleMs)
    const seconds = cpuOf(pid) - before
    expect(JSON.parse(String((await send('/api/v1/scrape_pools')).body)).data.scrapePools).toHaveLength(count)
    return seconds
  }
  const table = {}
  for (const [title, count] of Object.entries({ 'all are new': jobs, 'one is added': jobs + 1, 'one is removed': jobs })) {
    const used = await Promise.all(servers.map((server) => reload(server, count)))
    table[`${title}, CPU s`] = Object.fromEntries(used.map((s, i) => [order[i].name, `${s.toFixed(2)} (${(s / used[0]).toFixed(1)})`]))
  }
  console.table(table)
})
