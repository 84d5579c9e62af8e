// The CPU time of the checks of selectors, as a share of a server's. The server runs the chart's rules on a made-up
// cluster, in virtual time and in this process. Then it stops scraping and evaluating, and the checks run alone on its
// samples. Only with BENCH=1.
//
//   SERIES  of the cluster (10000)          NODES  more than one are a hive (1)
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { SelectorChecks } from '../../actors/rule-group/selector-checks.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { selectorReads } from '../../src/storage/query/selector-reads.ts'
import { shardsQueryable } from '../../src/storage/query/shards-queryable.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { root } from '../support/server.ts'

const { BENCH, SERIES = 10_000, NODES = 1 } = process.env
const intervalMs = 30_000

it.runIf(BENCH)('checks of selectors take at most 2 % of the CPU time', { timeout: 600_000 }, async () => {
  const targets = clusterTargets(Number(SERIES))
  const directory = join(root, 'charts/promhive/rules')
  const files = Object.fromEntries(
    readdirSync(directory).map((name) => [`/${name}`, readFileSync(join(directory, name), 'utf8')]),
  )
  const static_configs = targets.map(({ job, labels }, i) => ({ targets: [`t${i}:80`], labels: { ...labels, job } }))
  const main = {
    global: { scrape_interval: `${intervalMs}ms`, evaluation_interval: `${intervalMs}ms` },
    rule_files: Object.keys(files),
    scrape_configs: [{ job_name: 'cluster', honor_labels: true, static_configs }],
  }
  const configuration = configurationOf({ ...files, '/prometheus.yml': JSON.stringify(main) })
  const names = ['a', 'b', 'c', 'd', 'e'].slice(0, Number(NODES))
  const storage = { samplesPerChunk: 120 }
  const world = new HiveWorld(seededRng(1), {
    shards: names.length === 1 ? 1 : 4,
    chunkRangeMs: 7_200_000,
    storage,
    isLone: names.length === 1,
    configuration,
  })
  const { clock } = world
  calm(world)
  for (const [i, { lines }] of targets.entries()) {
    // The page does not change, so that making it does not count as the server's work
    const body = Buffer.from(lines.map(({ series, value }) => `${series}${value}\n`).join(''))
    world.network.serve(`t${i}`, () => ({ status: 200, headers: { 'content-type': 'text/plain' }, body }))
  }
  const cpuMsPerMinute = async (minutes: number, pass = (ms: number) => clock.advance(ms)): Promise<number> => {
    const before = process.cpuUsage()
    await pass(minutes * 60_000)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1000 / minutes
  }
  names.forEach((name, i) => clock.after(i * 2_000, () => world.startNode(name)))
  await cpuMsPerMinute(10)
  const serverMs = await cpuMsPerMinute(10)

  const server = world.server('a')
  const nowMs = clock.nowMs()
  await world.run(Promise.all(names.map((name) => world.server(name).roles.stop())))
  const shards = shardsQueryable(server.storage)
  let requests = 0
  let elapsedMs = 0
  let onTimer = Promise.withResolvers()
  const after = (delayMs, task) => (onTimer.resolve({ delayMs, task }), { cancel() {} })
  const counted =
    (read) =>
    (...request) => (requests++, read(...request))
  const checks = new SelectorChecks({
    reads: (signal) =>
      Object.fromEntries(Object.entries(selectorReads(shards, signal)).map(([name, read]) => [name, counted(read)])),
    lookbackMs: 300_000,
    readsRemote: () => false,
    expectAfterMs: 3_600_000,
    isWaived: () => false,
    // The samples stay current, and the time between rounds is skipped
    clock: { ...clock, nowMs: () => nowMs - (nowMs % 60_000), monotonicMs: () => elapsedMs, after },
    logger: { ...silentLogger, debug: ({ err }) => expect.fail(err) },
    metrics: new MetricsRegistry(),
    features: configuration.settings.promql,
  })
  const { groups } = configuration.loaded
  checks.configure({ groups, intervalMs, queryOffsetMs: 0, externalLabels: [] }, groups)
  checks.start()
  const shares = []
  for (const hour of ['first', 'second', 'third', 'fourth']) {
    requests = 0
    const checksMs = await cpuMsPerMinute(60, async (ms) => {
      for (const endMs = elapsedMs + ms; elapsedMs < endMs;) {
        const { delayMs, task } = await onTimer.promise
        onTimer = Promise.withResolvers()
        elapsedMs += delayMs
        task()
        await world.run(onTimer.promise)
      }
    })
    shares.push(checksMs / serverMs)
    const share = `${((100 * checksMs) / serverMs).toFixed(2)} %`
    console.log(
      `${hour} hour: ${requests} reads, ${checksMs.toFixed(1)} of ${serverMs.toFixed(0)} ms per minute, ${share}`,
    )
  }
  checks.stop()
  world.end()
  expect(requests).toBeGreaterThan(500)
  expect(Math.max(...shares)).toBeLessThan(0.02)
})
