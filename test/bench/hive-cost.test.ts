// What a hive costs. All systems run side by side, scrape the same node exporters and made-up API servers, and evaluate
// the chart's rules. Their CPU time is printed relative to the first system. Only with BENCH=1.
//
//   SERIES   about how many are scraped (76,000)        WARM_UP, MEASURED  in seconds (120 each)
//   SYSTEMS  comma-separated (1@release,1,3,3+sync). A number of nodes; `@release` runs release 0.3.0, and `+sync`
//            three NATS servers with `sync_interval: always`. `/4` sets the number of shards. `peer` is the first
//            program in BENCH_PEERS
//   RULES=both  runs each system a second time without rules, and prints what the rules alone cost
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { comparedServers, startCompared } from '../support/bench/compared-servers.ts'
import { startRelay } from '../support/bench/exporter-relay.ts'
import { Exporter } from '../support/exporter.ts'
import { clusterTargets } from '../support/kubernetes/cluster-metrics.ts'
import { startNats } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { node, root } from '../support/server.ts'
import { cpuOf } from '../support/usage.ts'

const { BENCH, SERIES = 76_000, MEASURED = 120, WARM_UP = 120, SYSTEMS = '1@release,1,3,3+sync', RULES } = process.env
const intervalMs = 15_000
const sum = (numbers) => numbers.reduce((total, number) => total + number, 0)

async function stoppedAtEnd(starting) {
  const started = await starting
  onTestFinished(() => started.stop())
  return started
}

/** A third of the series are those of API servers, whose rules are the most expensive ones. */
async function startJobs() {
  const address = `127.0.0.1:${await freePort()}`
  const url = `http://${address}/metrics`
  await stoppedAtEnd(new Process('prometheus-node-exporter', [`--web.listen-address=${address}`]))
  const page = await (await until('the node exporter responds', () => fetch(url))).text()
  const relay = await stoppedAtEnd(startRelay({ url, intervalMs }))
  const { lines } = clusterTargets(620_000).at(-1)
  const pages = new Map()
  const respond = (_, response) => {
    const turn = Math.floor(performance.now() / intervalMs)
    if (!pages.has(turn))
      pages.set(turn, gzipSync(lines.map(({ series, growth }) => `${series}${growth * turn}\n`).join('')))
    response
      .writeHead(200, { 'Content-Type': 'text/plain; version=0.0.4', 'Content-Encoding': 'gzip' })
      .end(pages.get(turn))
  }
  const job = (name, { address }, count) => ({
    job_name: name,
    static_configs: Array.from({ length: Math.round(count) }, (_, n) => ({
      targets: [address],
      labels: { instance: `${name}-${n}` },
    })),
  })
  return [
    job('node-exporter', relay, (SERIES * 2) / 3 / page.match(/^\w/gm).length),
    job('apiserver', await stoppedAtEnd(Exporter.start(respond)), SERIES / 3 / lines.length),
  ]
}

function programOf(name) {
  if (!name.includes('@release')) return comparedServers[name === 'peer' ? 1 : 0]
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  return { name, command: [node, launcherOf('69c792d5', path), 'serve'] }
}

async function startSystem(name, hasRules) {
  const count = parseInt(name) || 1
  const nats = count > 1 ? await startNats(name.includes('+sync') ? { servers: 3, syncsAlways: true } : {}) : null
  onTestFinished(() => nats?.close())
  const program = programOf(name)
  const shards = `--cluster.shards=${name.split('/')[1] ?? 16}`
  const servers = []
  for (let i = 0; i < count; i++) {
    const hive =
      nats === null
        ? []
        : [`--cluster.nats=nats://${nats.addresses[i % nats.addresses.length]}`, `--cluster.name=n${i}`, shards]
    servers.push(await stoppedAtEnd(startCompared(program, {}, { flags: ['--web.enable-lifecycle', ...hive] })))
  }
  const isSettled = async () => JSON.parse(String((await servers[0].send('/api/v1/cluster')).body)).data.settled
  if (nats !== null) await until('the hive has settled', isSettled, 240_000, 500)
  return { name, hasRules, servers, nats }
}

/** Each counter is a list, with a number for each process. */
async function countersOf({ servers, nats }) {
  const cpu = { nodes: servers.map(({ pid }) => cpuOf(pid)), nats: nats?.pids().map(cpuOf) ?? [] }
  const pages = await Promise.all(servers.map(async ({ send }) => String((await send('/metrics')).body)))
  const metric = (name) =>
    pages.map((page) => sum(Array.from(page.matchAll(new RegExp(`^${name}.* (\\S+)$`, 'gm')), ([, value]) => +value)))
  return {
    ...cpu,
    rules: metric('prometheus_rule_group_rules'),
    problems: metric('prometheus_rule_(?:evaluation_failures|group_iterations_missed)_total'),
  }
}

it.skipIf(BENCH !== '1')(
  'the cost of a hive (skipped unless BENCH=1: it takes minutes)',
  { timeout: 3_600_000 },
  async () => {
    const jobs = await startJobs()
    const names = SYSTEMS.split(',')
    const systems = await Promise.all(
      (RULES === 'both' ? [true, false] : [true]).flatMap((has) => names.map((name) => startSystem(name, has))),
    )
    for (const { servers, hasRules } of systems) {
      const global = { scrape_interval: `${intervalMs}ms`, evaluation_interval: '30s' }
      const config = {
        global,
        scrape_configs: jobs,
        rule_files: hasRules ? [join(root, 'charts/promhive/rules/*.yaml')] : [],
      }
      for (const { configFile } of servers) writeFileSync(configFile, JSON.stringify(config))
      for (const { status } of await Promise.all(servers.map(({ send }) => send('/-/reload', new Uint8Array()))))
        expect(status).toBe(200)
    }
    console.log(`all systems run after ${Math.round(process.uptime())} s`)
    await sleep(WARM_UP * 1_000)
    const before = await Promise.all(systems.map(countersOf))
    await sleep(MEASURED * 1_000)
    const after = await Promise.all(systems.map(countersOf))

    const used = (i, counter) => after[i][counter].map((value, k) => value - before[i][counter][k])
    const total = (i) => sum([...used(i, 'nodes'), ...used(i, 'nats')])
    const ofRules = (i) => total(i) - total(i + names.length)
    const rounded = (number) => Number(number.toFixed(2))
    const rows = names.map((system, i) => ({
      system,
      'CPU, s': rounded(total(i)),
      all: rounded(total(i) / total(0)),
      nodes: used(i, 'nodes')
        .map((seconds) => rounded(seconds / total(0)))
        .join(' '),
      NATS: rounded(sum(used(i, 'nats')) / total(0)),
      rules: after[i].rules.join(' '),
      ...(RULES === 'both' && {
        'rules alone, s': rounded(ofRules(i)),
        'rules alone': rounded(ofRules(i) / ofRules(0)),
      }),
    }))
    console.table(rows)
    const series = await Promise.all(systems.map(({ servers }) => servers[0].value('sum(scrape_samples_scraped)')))
    console.log(`${series[0]} series`)
    for (const [i, { name, servers }] of systems.entries()) {
      const failures = servers.flatMap(({ log }) => log().match(/Evaluating rule failed.*/g) ?? []).slice(-5)
      expect.soft(series[i] / series[0], name).toBeCloseTo(1, 1)
      expect
        .soft(Math.max(0, ...used(i, 'problems')), `${name}: failed and missed evaluations\n${failures.join('\n')}`)
        .toBe(0)
    }
  },
)
