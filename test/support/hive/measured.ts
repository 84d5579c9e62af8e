// A lone node or a hive of real processes, and the CPU time and memory that each node uses above idle. Needs Linux.
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { cpuByThread, cpuOf, mebibytesOf } from '../usage.ts'
import { startNats } from '../nats/server.ts'
import { freePort, temporaryDirectory, until } from '../processes.ts'
import { ServerHome, type Server } from '../server.ts'

/** The numbers of nodes to compare; 1 is a lone node without NATS. */
export const nodeCounts = (process.env['NODES'] ?? '1,3,8').split(',').map(Number)

const idleSeconds = 15
const megabytesOf = ({ process: { pid } }: Server): number => mebibytesOf(pid, 'VmRSS')

export class MeasuredNodes {
  readonly nodes: Server[] = []
  readonly #homes: ServerHome[] = []
  #nats: Awaited<ReturnType<typeof startNats>> | null = null
  #discovered: ReturnType<typeof temporaryDirectory> | null = null
  #idleCpu: number[] = []
  #idleMegabytes: number[] = []

  /**
   * Starts the nodes without any work, each with one storage worker. `LAUNCHER` names the program of another built
   * checkout.
   */
  async start(count: number): Promise<void> {
    this.#discovered = temporaryDirectory()
    const nats = (this.#nats = count > 1 ? await startNats() : null)
    for (let i = 0; i < count; i++) {
      const hive = nats === null ? [] : [`--cluster.nats=${nats.url}`, `--cluster.name=n${i}`]
      const flags = ['--storage.workers=1', '--web.enable-lifecycle', '--web.enable-admin-api', ...hive]
      const listen = `127.0.0.1:${await freePort()}`
      this.#homes.push(new ServerHome({ config: 'global: {}', listen, flags, launcher: process.env['LAUNCHER'] }))
      this.nodes.push(await this.#homes[i].start())
    }
    if (nats !== null)
      await until('the hive has settled', async () => (await this.nodes[0].api('cluster')).settled, 240_000, 500)
    // A node that has just started or received replicas is not idle yet
    await sleep(20_000)
    const before = this.#cpu()
    await sleep(idleSeconds * 1_000)
    this.#idleCpu = this.#cpu().map((seconds, i) => (seconds - before[i]) / idleSeconds)
    this.#idleMegabytes = this.nodes.map(megabytesOf)
  }

  /** The directory of the files 0.json, 1.json, … that `discover` writes. */
  get discovered(): string {
    return this.#discovered.path
  }

  /**
   * Adds targets by file discovery, to all nodes at once. With a reload, the first node would scrape them all for a
   * while.
   */
  discover(files: readonly string[]): void {
    for (const [i, text] of files.entries()) writeFileSync(join(this.discovered, `${i}.next`), text)
    for (const i of files.keys()) renameSync(join(this.discovered, `${i}.next`), join(this.discovered, `${i}.json`))
  }

  /** Returns when the nodes have had time to see that they have the same configuration. */
  async configure(config: object): Promise<void> {
    for (const home of this.#homes) home.write('prometheus.yml', JSON.stringify(config))
    const responses = await Promise.all(this.nodes.map(({ url }) => fetch(`${url}/-/reload`, { method: 'POST' })))
    for (const response of responses) if (!response.ok) throw new Error(await response.text())
    await sleep(6_000)
  }

  /** For each node, the CPU seconds above idle while the work runs; those of NATS; and those of all nodes by thread. */
  async measure(work: () => Promise<unknown>) {
    const before = this.#cpu()
    const natsBefore = this.#natsCpu()
    const threadsBefore = this.#threads()
    const startMs = performance.now()
    await work()
    const seconds = (performance.now() - startMs) / 1_000
    const threads = [...this.#threads()].map(([name, used]) => [name, used - (threadsBefore.get(name) ?? 0)])
    return {
      seconds,
      cpu: this.#cpu().map((used, i) => Math.max(0, used - before[i] - this.#idleCpu[i] * seconds)),
      nats: this.#natsCpu() - natsBefore,
      threads: threads.flatMap(([name, used]) => (used < 0.1 ? [] : `${name} ${used.toFixed(1)}`)).join(', '),
    }
  }

  /** Resident memory of each node above idle. */
  megabytes(): number[] {
    return this.nodes.map((node, i) => megabytesOf(node) - this.#idleMegabytes[i])
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.splice(0).map(({ process }) => process.stop('SIGKILL')))
    for (const home of this.#homes.splice(0)) home.remove()
    await this.#nats?.close()
    this.#discovered?.remove()
    this.#nats = this.#discovered = null
  }

  #cpu(): number[] {
    return this.nodes.map(({ process }) => cpuOf(process.pid))
  }

  #natsCpu(): number {
    return (this.#nats?.pids() ?? []).reduce((sum, pid) => sum + cpuOf(pid), 0)
  }

  #threads(): Map<string, number> {
    const all = new Map<string, number>()
    for (const { process } of this.nodes)
      for (const [name, used] of cpuByThread(process.pid)) all.set(name, (all.get(name) ?? 0) + used)
    return all
  }
}
