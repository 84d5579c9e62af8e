// Scenarios of `promhive chaos` in which one program is slow but alive. The status of the hive must name that program,
// and clients of the other nodes must soon be served quickly again.
//
// `whole` is the full installation: three nodes, three nats-servers and two Alertmanagers. `missing` returns the reason
// why this machine cannot run a scenario, if there is one.
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, clientMetric } from './client.ts'
import type { Installation } from './installation.ts'
import { leaderOf } from './nats-scenarios.ts'
import { clusterStatus, values } from './node-api.ts'
import { whole } from './node-scenarios.ts'
import type { Scenario } from './scenario.ts'
import { slowDisk, whyNoSlowDisk } from './slow-disk.ts'

/** The delay of each message to or from a distant node. */
const distanceMs = 400
/** The delay of each sync on a slow disk. */
const syncMs = 4_000
const measureMs = 10_000
/** The median latency may grow by this factor. Latencies below `noiseMs` vary too much to be compared. */
const slowerMax = 3
const noiseMs = 50

type SlowProgram = Readonly<{ name: string; repair: () => Promise<void> }>

const median = (all: readonly number[]): number =>
  Math.round(all.toSorted((a, b) => a - b)[all.length >> 1] ?? Infinity)

/** The median latencies of a client of one node, in milliseconds. */
async function measure(url: string): Promise<Readonly<Record<'write' | 'query', number>>> {
  const client = new Client('latency', () => [url])
  const queries: number[] = []

  client.start()
  for (const endMs = performance.now() + measureMs; performance.now() < endMs; await sleep(200)) {
    const startMs = performance.now()
    queries.push(
      await values(url, `count(${clientMetric})`).then(
        () => performance.now() - startMs,
        () => Infinity,
      ),
    )
  }
  await client.stop()

  return { write: median(client.written.map(({ timeMs, ackedMs }) => ackedMs - timeMs)), query: median(queries) }
}

/** A scenario that compares the latencies of a healthy node before and after `begin` has slowed a program down. */
function slow(name: string, about: string, begin: (installation: Installation) => Promise<SlowProgram>): Scenario {
  return {
    name,
    about,
    needs: whole,
    seconds: 30,
    async run({ installation, timeline, wait, report }) {
      const healthy = installation.nodes[0]!
      const before = await measure(healthy.url)

      const program = await begin(installation)
      const endEvent = timeline.begin(program.name, 'is slow')
      await wait()
      const after = await measure(healthy.url)

      const { warnings = [] } = await clusterStatus(healthy.url)
      if (!warnings.some((text) => text.includes(program.name) && text.includes('slow')))
        report(`the status does not name ${program.name}`)
      for (const kind of ['write', 'query'] as const) {
        const text = `takes ${after[kind]} ms for a ${kind}, and took ${before[kind]} ms before`
        timeline.emit(healthy.name, text)
        if (after[kind] > slowerMax * Math.max(before[kind], noiseMs)) report(`${healthy.name} ${text}`)
      }

      await program.repair()
      endEvent()
    },
  }
}

export const slowScenarios: readonly Scenario[] = [
  slow('node-far', `one node is ${distanceMs} ms away from all other programs`, async ({ network, programs }) => {
    const setDelay = (delayMs: number): void => programs.forEach(({ name }) => network.slowDown(['n3', name], delayMs))
    setDelay(distanceMs)
    return { name: 'n3', repair: async () => setDelay(0) }
  }),
  {
    ...slow('node-slow-disk', `the syncs of one node take ${syncMs / 1000} s`, async ({ nodes, directory }) => ({
      name: nodes[2]!.name,
      repair: slowDisk(nodes[2]!, syncMs, directory),
    })),
    missing: whyNoSlowDisk,
  },
  {
    ...slow(
      'nats-slow-disk',
      `the syncs of the nats-server that leads most streams take ${syncMs / 1000} s`,
      async ({ natsServers, directory }) => {
        const server = await leaderOf(natsServers)
        return { name: server.name, repair: slowDisk(server, syncMs, directory) }
      },
    ),
    needs: { ...whole, syncsAlways: true },
    missing: whyNoSlowDisk,
  },
]
