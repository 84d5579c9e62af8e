// Scenarios of `promhive chaos` in which one program is slow but alive. The status of the hive must name that program,
// and clients of the other nodes must soon be served quickly again.
//
// The full installation has three nodes, three nats-servers and two Alertmanagers. `missing` returns the reason
// why this machine cannot run a scenario, if there is one.
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, clientMetric } from './client.ts'
import type { Installation } from './installation.ts'
import { findBusiestLeader } from './nats-scenarios.ts'
import { clusterStatus, values } from './node-api.ts'
import { fullInstallation } from './node-scenarios.ts'
import type { Scenario } from './scenario.ts'
import { slowDisk, whyNoSlowDisk } from './slow-disk.ts'

/** The delay of each message to or from a distant node. */
const distanceMs = 400
/** The delay of each sync on a slow disk. */
const syncMs = 4_000
const measureMs = 10_000
const queryEveryMs = 200
/** The median latency may grow by this factor. Latencies below `noiseMs` vary too much to be compared. */
const slowdownFactorMax = 3
const noiseMs = 50

type SlowProgram = Readonly<{ name: string; repair: () => Promise<void> }>

/** Rounded; Infinity for an empty list. */
function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b)
  return Math.round(sorted[Math.floor(sorted.length / 2)] ?? Infinity)
}

/** The median latencies of a client of one node, in milliseconds. */
async function measure(url: string): Promise<Readonly<Record<'write' | 'query', number>>> {
  const client = new Client('latency', () => [url])
  const queryLatenciesMs: number[] = []

  client.start()
  const endMs = performance.now() + measureMs
  while (performance.now() < endMs) {
    const startMs = performance.now()
    // A query that fails counts as infinitely slow
    const latencyMs = await values(url, `count(${clientMetric})`).then(
      () => performance.now() - startMs,
      () => Infinity,
    )
    queryLatenciesMs.push(latencyMs)
    await sleep(queryEveryMs)
  }
  await client.stop()

  return {
    write: median(client.written.map(({ timeMs, ackedMs }) => ackedMs - timeMs)),
    query: median(queryLatenciesMs),
  }
}

/** A scenario that compares the latencies of a healthy node before and after `slowDown` has slowed a program down. */
function slowProgramScenario(
  name: string,
  about: string,
  slowDown: (installation: Installation) => Promise<SlowProgram>,
): Scenario {
  return {
    name,
    about,
    needs: fullInstallation,
    seconds: 30,
    async run({ installation, timeline, wait, report }) {
      const healthy = installation.nodes[0]!
      const before = await measure(healthy.url)

      const program = await slowDown(installation)
      const endEvent = timeline.begin(program.name, 'is slow')
      await wait()
      const after = await measure(healthy.url)

      const { warnings = [] } = await clusterStatus(healthy.url)
      if (!warnings.some((text) => text.includes(program.name) && text.includes('slow')))
        report(`the status does not name ${program.name}`)
      for (const kind of ['write', 'query'] as const) {
        const text = `takes ${after[kind]} ms for a ${kind}, and took ${before[kind]} ms before`
        timeline.emit(healthy.name, text)
        if (after[kind] > slowdownFactorMax * Math.max(before[kind], noiseMs)) report(`${healthy.name} ${text}`)
      }

      await program.repair()
      endEvent()
    },
  }
}

export const slowScenarios: readonly Scenario[] = [
  slowProgramScenario(
    'node-far',
    `one node is ${distanceMs} ms away from all other programs`,
    async ({ network, programs }) => {
      const setDelay = (delayMs: number): void =>
        programs.forEach(({ name }) => network.slowDown(['n3', name], delayMs))
      setDelay(distanceMs)
      return { name: 'n3', repair: async () => setDelay(0) }
    },
  ),
  {
    ...slowProgramScenario(
      'node-slow-disk',
      `the syncs of one node take ${syncMs / 1000} s`,
      async ({ nodes, directory }) => ({
        name: nodes[2]!.name,
        repair: slowDisk(nodes[2]!, syncMs, directory),
      }),
    ),
    missing: whyNoSlowDisk,
  },
  {
    ...slowProgramScenario(
      'nats-slow-disk',
      `the syncs of the nats-server that leads most streams take ${syncMs / 1000} s`,
      async ({ natsServers, directory }) => {
        const server = await findBusiestLeader(natsServers)
        return { name: server.name, repair: slowDisk(server, syncMs, directory) }
      },
    ),
    needs: { ...fullInstallation, syncsAlways: true },
    missing: whyNoSlowDisk,
  },
]
