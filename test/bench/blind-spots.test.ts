// The CPU time of the checks for blind spots, as a share of a server's. The server runs the chart's rules on a made-up
// cluster, and receives 10,000 targets by remote write, in virtual time and in this process. Then the checks run alone
// on its samples. HTTP is not simulated, so a real server's own time is higher. selector-checks.test.ts measures the
// checks of selectors. Only with BENCH=1.
//
//   SERIES  scraped and received together (145000)
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { DeadRules } from '../../src/alerting/blind-spots/dead-rules.ts'
import { SilentSenders } from '../../src/alerting/blind-spots/silent-senders.ts'
import { joinPeriodMs, JoinWatch } from '../../src/alerting/rules/selectors/join-watch.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { receiverOf } from '../support/blind-spots/estate.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { root } from '../support/server.ts'

const { BENCH, SERIES = 145_000 } = process.env
const intervalMs = 30_000
const pushedTargets = 10_000
const pushedNames = ['up', 'scrape_duration_seconds', 'scrape_samples_scraped', 'device_temperature_celsius']
const targetsPerRequest = 500
const repetitions = 20

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

function requestsAt(timeMs: number): Uint8Array[] {
  return Array.from({ length: pushedTargets / targetsPerRequest }, (_, site) => {
    const series = Array.from({ length: targetsPerRequest }, (_, i) => i).flatMap((i) =>
      pushedNames.map((name) => ({
        labels: Object.entries({ __name__: name, instance: `device-${i}:9100`, job: 'edge', site: `site-${site}` }),
        samples: [[1, timeMs] as const],
      })),
    )
    return compressed(encodeV1(series))
  })
}

function startServer(): HiveWorld {
  const targets = clusterTargets(Number(SERIES) - pushedTargets * pushedNames.length)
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
  const configuration = configurationOf({ ...files, '/prometheus.yml': JSON.stringify(main) }, [
    '--blind-spots.expect-after=2m',
  ])
  const options = { shards: 1, chunkRangeMs: 7_200_000, storage: { samplesPerChunk: 120 }, isLone: true, configuration }
  const world = new HiveWorld(seededRng(1), options)
  calm(world)
  for (const [i, { lines }] of targets.entries()) {
    // The page does not change, so that making it does not count as the server's work
    const body = Buffer.from(lines.map(({ series, value }) => `${series}${value}\n`).join(''))
    world.network.serve(`t${i}`, () => ({ status: 200, headers: { 'content-type': 'text/plain' }, body }))
  }
  world.startNode('a')
  return world
}

it.runIf(BENCH)('checks for blind spots take at most 2 % of the CPU time', { timeout: 1_800_000 }, async () => {
  const spies = [SilentSenders, DeadRules].map(({ prototype }) => vi.spyOn(prototype, 'check'))
  const world = startServer()
  onTestFinished(() => (world.end(), void vi.restoreAllMocks()))
  await world.clock.advance(5_000)
  const server = world.server('a')
  const receiver = receiverOf(server, () => world.clock.nowMs())

  const cpuMsPerMinute = async (minutes: number): Promise<number> => {
    let cpuMs = 0
    for (let ms = 0; ms < minutes * 60_000; ms += intervalMs) {
      const requests = requestsAt(Math.floor(world.clock.nowMs()))
      cpuMs += await cpuMsOf(async () => {
        for (const body of requests) await world.run(receiver.receive('prometheus.WriteRequest', body))
        await world.clock.advance(intervalMs)
      })
    }
    return cpuMs / minutes
  }
  await cpuMsPerMinute(7)
  const serverMs = await cpuMsPerMinute(5)
  const { records } = server.roles.blindSpots.store
  expect(records.subjects('silent-sender').filter(({ state }) => state === 'expected')).toHaveLength(pushedTargets)
  expect(records.listed()).toEqual([])

  // Both checks run once a minute. Joins are due only once in their period, here for the default flags
  const repeated = async ({ mock }, times: number, change = (request, _) => request): Promise<number> => {
    const check = mock.contexts.at(-1)
    const request = mock.lastCall
    const cpuMs = await cpuMsOf(async () => {
      for (let i = 0; i < times; i++) await world.run(check.check(...change(request, i)))
    })
    return cpuMs / times
  }
  const requests = vi.spyOn(server.storage.holders, 'requestAll')
  const sendersMs = await repeated(spies[0], repetitions, ([round], i) => [
    // Every fourth check reads all senders. Time alternates instead of passing, so that their samples stay current
    { ...round, nowMs: round.nowMs + (i % 8 < 4 ? 240_000 : 0) },
  ])
  // One read for `up`, and one for `target_info`
  expect(requests).toHaveBeenCalledTimes((repetitions / 4) * 2)
  const rulesMs = await repeated(spies[1], repetitions)
  vi.spyOn(JoinWatch.prototype, 'isDue').mockReturnValue(true)
  const joinsMs = (await repeated(spies[1], 3)) / (joinPeriodMs(spies[1].mock.lastCall[0].periodMs, 3_600_000) / 60_000)

  const share = (sendersMs + rulesMs + joinsMs) / serverMs
  const parts = Object.entries({ senders: sendersMs, rules: rulesMs, joins: joinsMs, server: serverMs })
  console.log(
    `${parts.map(([name, ms]) => `${name} ${ms.toFixed(1)}`).join(', ')} ms per minute: ${(100 * share).toFixed(2)} %`,
  )
  expect(share).toBeLessThan(0.02)
})
