// The nodes of a hive under load, n1, n2 and so on, as real processes that run NATS themselves. Unlike those of
// `ManagedHive`, they have the default storage workers and fixed ports, and may take minutes to start and to stop.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { freePeerPort, natsPidIn } from '../hive/managed-hive.ts'
import { Process, temporaryDirectory, until } from '../processes.ts'
import { node as runtime, ServerHome, type ServerOptions } from '../server.ts'
import type { Observe } from './observations.ts'

export type HiveSettings = Readonly<{
  /** Options of all nodes. */
  server: ServerOptions & Readonly<{ launcher: string }>
  /** Flags of n1, which creates the hive. */
  founderFlags: readonly string[]
  /** The deadline of each wait. */
  waitMs: number
}>

const probeEveryMs = 1_000
const probeMsMax = 10_000

export class HiveNode {
  readonly name: string
  readonly url: string
  readonly home: ServerHome
  /** One process for each start. */
  readonly runs: Process[] = []
  /** Since when the plan expects the node to serve; null from the moment when it is stopped, killed or drained. */
  upSinceMs: number | null = null
  /** Whether a load balancer would use the node. */
  isReady = false

  constructor(name: string, address: string, options: ServerOptions) {
    this.name = name
    this.url = `http://${address}`
    this.home = new ServerHome({ ...options, listen: address })
  }

  get process(): Process {
    return this.runs.at(-1)!
  }

  get log(): string {
    return this.runs.map(({ log }) => log).join('')
  }

  get natsPid(): number | null {
    return natsPidIn(this.home.dataDirectory)
  }

  probe(): Promise<boolean> {
    return fetch(`${this.url}/-/ready`, { signal: AbortSignal.timeout(probeMsMax) }).then(
      async (response) => (await response.text(), response.ok),
      () => false,
    )
  }

  withdraw(): void {
    this.upSinceMs = null
    this.isReady = false
  }
}

export class Nodes {
  readonly all: HiveNode[] = []
  readonly #settings: HiveSettings
  readonly #observe: Observe
  readonly #secretDirectory = temporaryDirectory()
  /** The first of three ports each. */
  readonly #ports: number[] = []
  #founderAddress = ''

  constructor(settings: HiveSettings, observe: Observe) {
    this.#settings = settings
    this.#observe = observe
  }

  get up(): HiveNode[] {
    return this.all.filter(({ upSinceMs }) => upSinceMs !== null)
  }

  /** Returns a function that takes the ready nodes in turn, as a load balancer does. */
  roundRobin(): () => HiveNode {
    let turn = 0
    return () => {
      const ready = this.all.filter(({ isReady }) => isReady)
      const candidates = ready.length > 0 ? ready : this.all
      return candidates[turn++ % candidates.length]
    }
  }

  async add(): Promise<void> {
    const { server, founderFlags } = this.#settings
    const name = `n${this.all.length + 1}`
    const peerAddress = await this.#freeAddress()
    const isFounder = this.all.length === 0
    if (isFounder) this.#founderAddress = peerAddress

    const flags = [
      ...(server.flags ?? []),
      `--cluster.name=${name}`,
      `--cluster.secret-file=${join(this.#secretDirectory.path, 'secret')}`,
      `--cluster.listen-address=${peerAddress}`,
      ...(isFounder ? ['--cluster.init', ...founderFlags] : [`--cluster.join=${this.#founderAddress}`]),
    ]
    const node = new HiveNode(name, await this.#freeAddress(), { ...server, flags })
    this.all.push(node)
    await this.start(node)
  }

  async start(node: HiveNode): Promise<void> {
    const run = node.home.spawn()
    node.runs.push(run)
    await until(`${node.name} is ready`, async () => run.ended || (await node.probe()), this.#settings.waitMs, 250)
    if (run.ended) throw new Error(`${node.name} ended with ${await run.exited}:\n${run.log.slice(-2_000)}`)

    node.upSinceMs = Date.now()
    node.isReady = true
    void this.#watch(node, run)
  }

  async stop(node: HiveNode, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    node.withdraw()
    const code = await node.process.stop(signal, this.#settings.waitMs)
    if (signal === 'SIGTERM' && code !== 0) this.#observe().problem(`${node.name} stopped with ${code}`)
  }

  /** Runs `promhive cluster`. */
  async command(...words: string[]): Promise<void> {
    const { server, waitMs } = this.#settings
    const child = new Process(runtime, [server.launcher, 'cluster', `--url=${this.up[0].url}`, ...words])
    const deadline = setTimeout(() => child.signal('SIGKILL'), waitMs)
    const code = await child.exited
    clearTimeout(deadline)
    if (code !== 0) throw new Error(`cluster ${words.join(' ')} ended with ${code}:\n${child.log}`)
  }

  async status({ url }: HiveNode = this.up[0]): Promise<ClusterStatus> {
    const response = await fetch(`${url}/api/v1/cluster`, { signal: AbortSignal.timeout(probeMsMax) })
    return (await response.json()).data
  }

  /** Waits until each running node sees all the others, and every replica in its place. */
  async settle(): Promise<void> {
    const check = async (): Promise<true> => {
      for (const node of this.up) {
        const status = await this.status(node)
        const aliveCount = currentNodes(status).filter(({ alive }) => alive).length
        if (!status.settled || status.cutOff || aliveCount < this.up.length)
          throw new Error(`${node.name} sees ${aliveCount} nodes alive: ${status.underWay.join(', ')}`)
      }
      return true
    }
    await until('the hive has settled', check, this.#settings.waitMs, probeEveryMs)
  }

  /** Returns the directory with the logs of all nodes. */
  saveLogs(): string {
    const { path } = temporaryDirectory()
    for (const { name, log } of this.all) writeFileSync(join(path, `${name}.log`), log)
    return path
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((node) => this.stop(node, 'SIGKILL')))
    await until('all NATS servers have ended', () => this.all.every(({ natsPid }) => natsPid === null))
    for (const { home } of this.all) home.remove()
    this.#secretDirectory.remove()
  }

  /** The health check of the load balancer, for one run of a node. */
  async #watch(node: HiveNode, run: Process): Promise<void> {
    for (;;) {
      await sleep(probeEveryMs)
      const isReady = await node.probe()
      if (node.upSinceMs === null || node.process !== run) return
      if (run.ended) {
        this.#observe().problem(`${node.name} ended by itself with ${await run.exited}`)
        return node.withdraw()
      }
      if (!isReady) this.#observe().note(`${node.name} failed a health check`)
      node.isReady = isReady
    }
  }

  async #freeAddress(): Promise<string> {
    const port = await freePeerPort(this.#ports)
    this.#ports.push(port)
    return `127.0.0.1:${port}`
  }
}
