// Times every GET route that the server and its Alertmanager list, and the common POSTs. The usual size has 50 machines
// with the metrics of a real node exporter, and 200 rules. For each size, a row has the CPU time of one request, summed
// over all nodes, and the longest hold of a main thread. Both include the scrapes and rules that run meanwhile, which
// the row "no request" shows. A route that needs parameters fails until it has them in route-requests.ts.
// Only with BENCH=1; needs the node exporter, and NATS for a hive.
//
//   ONLY      a regular expression for the rows
//   SIZES     factors of the usual size (1,10)
//   NODES     numbers of nodes; 1 is a single server (1,3)
//   LAUNCHER  the program of another built checkout
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startMachines } from '../support/bench/installations.ts'
import { holdWatchOption, longestHoldMs } from '../support/bench/longest-hold.ts'
import { RouteClient } from '../support/bench/route-client.ts'
import { flags, installationFiles, times } from '../support/bench/route-installation.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { freePort } from '../support/processes.ts'
import { program, ServerHome } from '../support/server.ts'
import { cpuStopwatch } from '../support/usage.ts'

const { BENCH, ONLY = '', SIZES = '1,10', NODES = '1,3', LAUNCHER = program } = process.env
const sizes = SIZES.split(',').map(Number)
const routeProbe = new URL('../support/access/route-probe.js', import.meta.url).href
/** A request is repeated for this long in each round, but at most `callsMax` times. */
const roundMs = 100
const callsMax = 10
/** A row shows the lowest figures of its rounds, which are the least disturbed by other work. */
const rounds = 3

/** Resolves with the nodes, and the URLs of the first one. */
async function start(nodeCount: number, files: Record<string, string>) {
  const options = { config: files['prometheus.yml'], files, flags, launcher: LAUNCHER }
  const ports = await Promise.all(times(nodeCount, () => freePort()))
  const alertmanagerFlags = (home: ServerHome, n: number) => [
    `--alertmanager.config.file=${join(home.path, 'alertmanager.yml')}`,
    `--alertmanager.web.listen-address=127.0.0.1:${ports[n]}`,
  ]

  const nodes = []
  if (nodeCount === 1) {
    // ManagedHive has this flag already
    const home = new ServerHome({ ...options, flags: [...flags, '--web.enable-remote-write-receiver'] })
    onTestFinished(async () => {
      await nodes[0]?.stop('SIGKILL')
      home.remove()
    })
    nodes.push(await home.start(...alertmanagerFlags(home, 0)))
  } else {
    const hive = new ManagedHive(options)
    const names = times(nodeCount, (n) => `node-${n}`)
    for (const [n, name] of names.entries()) {
      const role = n === 0 ? '--cluster.init' : hive.joinFlag(names[0])
      nodes.push(await hive.start(name, role, ...alertmanagerFlags(hive.home(name), n)))
    }
    await hive.settled(...names)
  }
  return { nodes, urls: { server: nodes[0].url, alertmanager: `http://127.0.0.1:${ports[0]}` } }
}

async function measure(nodes, call: () => Promise<unknown>) {
  const longestHold = async () =>
    Math.max(...(await Promise.all(nodes.map((node) => longestHoldMs({ pid: node.process.pid, log: () => node.log })))))
  const lowest = { cpuMs: Infinity, holdMs: Infinity }
  await longestHold()
  for (let round = 0; round < rounds; round++) {
    const stopwatches = nodes.map((node) => cpuStopwatch(node.process.pid))
    const endMs = performance.now() + roundMs
    let calls = 0
    do await call()
    while (++calls < callsMax && performance.now() < endMs)
    lowest.cpuMs = Math.min(lowest.cpuMs, stopwatches.reduce((sum, elapsedMs) => sum + elapsedMs(), 0) / calls)
    lowest.holdMs = Math.min(lowest.holdMs, await longestHold())
  }
  return lowest
}

/** Resolves with the figures of each row, and the requests that have failed. */
async function measureAll(nodeCount: number, size: number, exporter: string) {
  const { nodes, urls } = await start(nodeCount, installationFiles(size, exporter))
  const client = new RouteClient(urls)
  const requests = await client.setUp(size)

  const figures = new Map([['no request', await measure(nodes, () => sleep(roundMs / callsMax))]])
  const failures = new Map<string, string>()
  for (const request of requests) {
    const title = request.port === 'server' ? request.title : `Alertmanager: ${request.title}`
    if (!new RegExp(ONLY).test(title)) continue
    const call = async () => {
      const { status, body } = await client.send(request)
      if (status >= 400) failures.set(title, `${title}: ${status} ${body.subarray(0, 200)}`)
    }
    figures.set(title, await measure(nodes, call))
  }
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
  return { figures, failures: [...failures.values()] }
}

it.runIf(BENCH === '1').each(NODES.split(',').map(Number))(
  'routes of %d nodes',
  { timeout: 3_600_000 },
  async (nodeCount) => {
    const [{ targets }] = (await startMachines()).groups(1)
    vi.stubEnv('NODE_OPTIONS', `${holdWatchOption} --import=${routeProbe}`)
    onTestFinished(() => vi.unstubAllEnvs())
    const results = []
    for (const size of sizes) results.push(await measureAll(nodeCount, size, targets[0]))

    const rows = Array.from(results[0].figures.keys(), (title) => ({
      title,
      bySize: results.map(({ figures }) => figures.get(title)),
    }))
    rows.sort((a, b) => b.bySize.at(-1).cpuMs - a.bySize.at(-1).cpuMs)
    const cellsOf = (bySize) => ({
      'CPU, ms': bySize.map(({ cpuMs }) => cpuMs.toFixed(1)).join(' / '),
      growth: Number((bySize.at(-1).cpuMs / bySize[0].cpuMs).toFixed(1)),
      'longest hold, ms': bySize.map(({ holdMs }) => holdMs).join(' / '),
    })
    console.table(Object.fromEntries(rows.map(({ title, bySize }) => [title, cellsOf(bySize)])))
    expect(results.flatMap(({ failures }) => failures)).toEqual([])
  },
)
