// What a sample costs in a hive of three nodes with two replicas, as CPU time of all processes, three NATS servers with
// three replicas included: beside a lone server, and beside the hive of another version. Both scrape the same targets
// at the same time, because what else the machine does changes such figures by a tenth. Large sizes only: BENCH=1.
// NATS_SERVERS=1 takes one server. BESIDE=…/src/cli/promhive.ts is the program of a built checkout of the other
// version.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { cpuByThread, cpuOf } from '../support/usage.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { ServerHome, type Server, type ServerOptions } from '../support/server.ts'

const targets = 50
const lines = 2_000
/** Second replicas are applied every ten seconds or so. */
const seconds = Number(process.env['BENCH_SECONDS'] ?? 36)
const servers = Number(process.env['NATS_SERVERS'] ?? 3)
const beside = process.env['BESIDE']
const isSmall = process.env['BENCH'] !== '1' || natsMissing

/** What scrapes an exporter, and which processes that takes. */
type System = Readonly<{ name: string; exporter: Exporter; nodes: readonly Server[]; nats: readonly number[] }>

let turn = 0
const names = Array.from({ length: lines }, (_, i) => `m${i % 40}{a="${i}",b="some label"}`)
const body = (): string => {
  turn++
  return names.map((name, i) => `${name} ${i % 5 === 0 ? turn * i : i}\n`).join('')
}

async function startNode(exporter: Exporter, options: Omit<ServerOptions, 'config'> = {}): Promise<Server> {
  const jobs = Array.from(
    { length: targets },
    (_, n) => `- {job_name: j${n}, static_configs: [{targets: ['${exporter.address}']}]}\n`,
  )
  const home = new ServerHome({
    config: `global: {scrape_interval: 1s}\nscrape_configs:\n${jobs.join('')}`,
    ...options,
  })
  onTestFinished(() => home.remove())
  const node = await home.start()
  onTestFinished(async () => void (await node.process.stop('SIGKILL')))
  return node
}

async function startExporter(): Promise<Exporter> {
  const exporter = await Exporter.text(body)
  onTestFinished(() => exporter.stop())
  return exporter
}

async function startLone(): Promise<System> {
  const exporter = await startExporter()
  return { name: 'a lone server', exporter, nodes: [await startNode(exporter)], nats: [] }
}

async function startHive(name: string, launcher?: string): Promise<System> {
  const exporter = await startExporter()
  const nats = await startNats({ servers })
  onTestFinished(() => nats.close())
  const nodes: Server[] = []
  for (let number = 1; number <= 3; number++) {
    const flags = [`--cluster.nats=${nats.addresses.join(',')}`, `--cluster.name=n${number}`]
    nodes.push(
      await startNode(exporter, {
        listen: `127.0.0.1:${await freePort()}`,
        flags,
        ...(launcher === undefined ? {} : { launcher }),
      }),
    )
  }
  const settled = async (): Promise<boolean> => (await nodes[0]!.api<{ settled: boolean }>('cluster')).settled
  await until('the hive has settled', settled, 60_000)
  return { name, exporter, nodes, nats: nats.pids() }
}

/** @returns a function that prints and returns the µs a sample since this call. */
function meter({ name, exporter, nodes, nats }: System): () => number {
  const pids = nodes.map(({ process }) => process.pid)
  const cpuOfNats = (): number => nats.reduce((sum, pid) => sum + cpuOf(pid), 0)
  const before = pids.map(cpuByThread)
  const natsBefore = cpuOfNats()
  const { scrapes } = exporter
  return () => {
    const samples = (exporter.scrapes - scrapes) * lines
    const parts = new Map(nats.length === 0 ? [] : [['nats-servers', cpuOfNats() - natsBefore]])
    pids.forEach((pid, i) => {
      for (const [thread, used] of cpuByThread(pid))
        parts.set(thread, (parts.get(thread) ?? 0) + used - (before[i]!.get(thread) ?? 0))
    })
    const all = ([...parts.values()].reduce((sum, one) => sum + one, 0) / samples) * 1e6
    const shown = [...parts]
      .filter(([, used]) => used > 0.05)
      .map(([thread, used]) => `${thread} ${((used / samples) * 1e6).toFixed(3)}`)
    console.log(
      `${name}: ${(samples / seconds).toFixed(0)} samples/s, ${all.toFixed(3)} µs of CPU each: ${shown.join(', ')}`,
    )
    return all
  }
}

/** How many times as much a sample costs in the second system. */
async function compare(first: System, second: System): Promise<number> {
  // the code that runs often is compiled by then
  await sleep(60_000)
  const meters = [meter(first), meter(second)] as const
  await sleep(seconds * 1_000)
  return meters[1]() / meters[0]()
}

it.skipIf(isSmall)(
  'a sample costs a few times as much in a hive (skipped unless BENCH=1: it takes two minutes)',
  async () => expect(await compare(await startLone(), await startHive('a hive of three'))).toBeLessThan(6),
  240_000,
)

it.skipIf(isSmall || beside === undefined)(
  'a sample costs no more than in a hive of another version (skipped unless BENCH=1 and BESIDE name that version)',
  async () =>
    expect(await compare(await startHive('the other version', beside), await startHive('this version'))).toBeLessThan(
      1.03,
    ),
  240_000 + seconds * 1_000,
)
