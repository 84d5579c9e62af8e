// What typical installations cost with default flags, beside the programs in BENCH_PEERS, of which the first must be a
// Prometheus 3. All servers run at the same time. VictoriaMetrics takes part where there are no rules. Only with
// BENCH=1.
//
//   ROWS    comma-separated: itself, 5 machines, 80 machines, 400 machines, hive (all)
//   CORES   the numbers of cores that Promhive is made to see (2,8,64). A hive has the second, and is compared with
//           that lone node
//   HIVES   their sizes as NODES/REPLICAS/SHARDS, comma-separated (3/3/1/joined,3/2/16). They have one external NATS
//           server, unless /joined follows. /NAME runs the hive with that program of OTHERS
//   OTHERS  more programs that take Promhive's flags, such as an earlier release: NAME=LAUNCHER, comma-separated
//   WARM_UP, MEASURED  in seconds (270, 300)          ALERTMANAGER  the program that runs beside Prometheus
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { comparedServers, otherBuilds } from '../support/bench/compared-servers.ts'
import { installations, startMachines, stoppedAtEnd } from '../support/bench/installations.ts'
import { freePeerPort, natsPidIn } from '../support/hive/managed-hive.ts'
import { startNats } from '../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { root } from '../support/server.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const { BENCH, CORES = '2,8,64', WARM_UP = 270, MEASURED = 300, ALERTMANAGER = 'prometheus-alertmanager' } = process.env
const rows = process.env['ROWS']?.split(',') ?? [...Object.keys(installations), 'hive']
const hives = (process.env['HIVES'] ?? '3/3/1/joined,3/2/16').split(',').map((size) => size.split('/'))
const [own, ...peers] = comparedServers
const sum = (numbers) => numbers.reduce((total, number) => total + number, 0)
const localAddress = async () => `127.0.0.1:${await freePort()}`

const withCores = (name, command, cores) => ({
  name: `${name}, ${cores} cores`,
  command,
  isOwn: true,
  env: { PRETENDED_CORES: cores, NODE_OPTIONS: `--require ${join(root, 'test/support/bench/pretended-cores.cjs')}` },
})
const ownPrograms = CORES.split(',').map((cores) => withCores('promhive', own.command, cores))
const usualCores = CORES.split(',')[1] ?? CORES
const otherPrograms = otherBuilds.map(({ name, command }) => withCores(name, command, usualCores))

/** Returns null if the program cannot run this configuration. */
async function startServer({ name, command: [file, ...args], isVictoria, isOwn, env }, configOf, more = []) {
  const { path: directory, remove } = temporaryDirectory()
  onTestFinished(remove)
  const address = await localAddress()
  const alertmanager = await localAddress()
  // Each release runs the rules of its own `init`
  const launcher = args.find((arg) => arg.endsWith('promhive.js'))
  const config = configOf({ directory, address, alertmanager, launcher, isPeer: !isOwn })
  if (isVictoria && config.rule_files !== undefined) return null
  const [configFile, alertmanagerFile, data] = ['prometheus.yml', 'alertmanager.yml', 'data'].map((one) =>
    join(directory, one),
  )
  const flags = isVictoria
    ? [`-promscrape.config=${configFile}`, `-storageDataPath=${data}`, `-httpListenAddr=${address}`]
    : [`--config.file=${configFile}`, `--storage.tsdb.path=${data}`, `--web.listen-address=${address}`, ...more]
  const processes = []
  if (existsSync(alertmanagerFile) && isOwn) {
    flags.push(
      '--config.auto-reload',
      `--alertmanager.config.file=${alertmanagerFile}`,
      `--alertmanager.web.listen-address=${alertmanager}`,
    )
  } else if (existsSync(alertmanagerFile)) {
    const own = [
      `--config.file=${alertmanagerFile}`,
      `--storage.path=${directory}/alerts`,
      `--web.listen-address=${alertmanager}`,
    ]
    processes.push(new Process(ALERTMANAGER, [...own, '--cluster.listen-address=']))
    config.alerting = { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] }
  }
  writeFileSync(configFile, JSON.stringify(config))
  processes.push(new Process(file, [...args, ...flags], env))
  await Promise.all(processes.map(stoppedAtEnd))
  await until(
    `${name} is ready`,
    async () => (await fetch(`http://${address}${isVictoria ? '/health' : '/-/ready'}`)).ok,
    120_000,
    200,
  )
  return { url: `http://${address}`, data, pids: processes.map(({ pid }) => pid) }
}

/** Both kinds of NATS give the flags of the next node, and later the processes of NATS. */
async function externalNats() {
  const nats = await startNats()
  onTestFinished(() => nats.close())
  return { nextFlags: async () => [`--cluster.nats=${nats.url}`], pids: () => nats.pids() }
}

function managedNats() {
  const directory = temporaryDirectory()
  onTestFinished(directory.remove)
  const ports = []
  return {
    async nextFlags() {
      ports.push(await freePeerPort(ports))
      return [
        `--cluster.secret-file=${directory.path}/secret`,
        `--cluster.listen-address=127.0.0.1:${ports.at(-1)}`,
        ports.length === 1 ? '--cluster.init' : `--cluster.join=127.0.0.1:${ports[0]}`,
      ]
    },
    pids: (servers) => servers.flatMap(({ data }) => natsPidIn(data) ?? []),
  }
}

async function startHive(configOf, size) {
  const [nodes, replicas, shards, variant] = size
  const nats = variant === 'joined' ? managedNats() : await externalNats()
  const build = otherBuilds.find(({ name }) => name === variant) ?? own
  const program = withCores(build.name, build.command, usualCores)

  const servers = []
  while (servers.length < Number(nodes)) {
    const flags = [`--cluster.replicas=${replicas}`, `--cluster.shards=${shards}`, `--cluster.name=n${servers.length}`]
    servers.push(await startServer(program, configOf, [...flags, ...(await nats.nextFlags())]))
  }
  const isSettled = async ({ url }) => (await (await fetch(`${url}/api/v1/cluster`)).json()).data.settled
  await until(
    'the hive has settled',
    async () => !(await Promise.all(servers.map(isSettled))).includes(false),
    240_000,
    500,
  )

  const pids = [...servers.flatMap((server) => server.pids), ...nats.pids(servers)]
  return { row: 'hive', name: size.join('/'), programName: program.name, servers, pids, isOwn: true }
}

async function startSystems() {
  const machines = await startMachines()
  const systems = []
  for (const [row, prepare] of Object.entries(installations)) {
    const hasHive = row === '80 machines' && rows.includes('hive')
    if (!rows.includes(row) && !hasHive) continue
    const configOf = await prepare(machines)
    for (const size of hasHive ? hives : []) systems.push(await startHive(configOf, size))
    for (const program of [...peers, ...ownPrograms, ...otherPrograms]) {
      const server = await startServer(program, configOf)
      if (server !== null) systems.push({ ...program, row, servers: [server], pids: server.pids })
    }
  }
  return systems
}

const valueOf = async ({ url }, query) =>
  Number((await (await fetch(`${url}/api/v1/query?${new URLSearchParams({ query })}`)).json()).data.result[0]?.value[1])

async function metricOf({ servers }, name) {
  const pages = await Promise.all(servers.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()))
  return sum(
    Array.from(pages.join('\n').matchAll(new RegExp(`^${name}\\b.* (\\S+)$`, 'gm')), ([, value]) => Number(value)),
  )
}

/** Adds to each system the CPU seconds of its processes, and their mean anonymous and resident memory. */
async function measure(systems) {
  const before = systems.map(({ pids }) => pids.map(cpuOf))
  const samples = []
  const totalOf = (pids, field) => sum(pids.map((pid) => mebibytesOf(pid, field)))
  for (const endMs = Date.now() + MEASURED * 1_000; Date.now() < endMs; await sleep(1_000))
    samples.push(systems.map(({ pids }) => ({ anonymous: totalOf(pids, 'RssAnon'), resident: totalOf(pids, 'VmRSS') })))
  return systems.map((system, i) => ({
    ...system,
    seconds: system.pids.map((pid, k) => cpuOf(pid) - before[i][k]),
    anonymous: sum(samples.map((sample) => sample[i].anonymous)) / samples.length,
    resident: sum(samples.map((sample) => sample[i].resident)) / samples.length,
  }))
}

it.skipIf(BENCH !== '1')(
  'the cost of default flags (skipped unless BENCH=1: it takes minutes)',
  { timeout: 3_600_000 },
  async () => {
    expect(peers.length, 'BENCH_PEERS must name a Prometheus').toBeGreaterThan(0)
    expect(isBuilt(root), 'run `npm run build` first: from its sources, a server takes more memory').toBe(true)
    const started = await startSystems()
    await sleep(WARM_UP * 1_000)
    const systems = await measure(started)
    const lines = []
    for (const system of systems) {
      const { row, name, servers, seconds, anonymous, resident, isOwn } = system
      const isBase = (other) =>
        row === 'hive' ? other.row === '80 machines' && other.name === system.programName : other.row === row
      const base = systems.find(isBase)
      const cell = (value, of, digits) => `${value.toFixed(digits)} (${(value / of).toFixed(2)})`
      lines.push({
        row,
        name,
        series: await valueOf(servers[0], 'sum(scrape_samples_scraped)'),
        'CPU, s': cell(sum(seconds), sum(base.seconds), 2),
        'anonymous MiB': cell(anonymous, base.anonymous, 0),
        'resident MiB': cell(resident, base.resident, 0),
        workers: await metricOf(system, 'promhive_storage_workers'),
        ...(row === 'hive' && { processes: seconds.map((one) => (one / sum(base.seconds)).toFixed(2)).join(' ') }),
      })
      if (!isOwn) continue
      expect
        .soft(await valueOf(servers[0], `min(min_over_time(up[${MEASURED}s]))`), `${row}, ${name}: all scrapes succeed`)
        .toBe(1)
      expect
        .soft(await valueOf(servers[0], 'count(up)'), `${row}, ${name}: targets`)
        .toBe(await valueOf(base.servers[0], 'count(up)'))
      for (const metric of [
        'prometheus_rule_group_iterations_missed_total',
        'prometheus_rule_evaluation_failures_total',
      ])
        expect.soft(await metricOf(system, metric), `${row}, ${name}: ${metric}`).toBe(0)
    }
    console.table(lines)
  },
)
