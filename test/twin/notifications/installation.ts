// Promhive with its embedded Alertmanager, as one server or as a hive. Nodes differ only in their names, ports and
// directories.
import { startNats, type NatsServers } from '../../support/nats/server.ts'
import { freePort, until } from '../../support/processes.ts'
import { ServerHome, type Server } from '../../support/server.ts'
import { post, type Files } from '../shapes.ts'
import { AlertmanagerApi } from './alertmanager-api.ts'

export const waitMs = 120_000

export type Node = Readonly<{
  name: string
  home: ServerHome
  alertmanager: AlertmanagerApi
  flags: string[]
  runs: Server[]
}>
export const serverOf = (node: Node): Server => node.runs.at(-1)

export class Installation {
  readonly nodes: Node[] = []
  nats: NatsServers | null = null
  /** The program and the files of the next start. */
  launcher: string
  files: Files
  readonly #flags: readonly string[]
  #requests = 0

  constructor(launcher: string, files: Files, flags: readonly string[]) {
    this.launcher = launcher
    this.files = files
    this.#flags = ['--web.enable-lifecycle', '--web.enable-admin-api', ...flags]
  }

  get running(): Node[] {
    return this.nodes.filter((node) => serverOf(node)?.process.ended === false)
  }

  get log(): string {
    return this.nodes
      .flatMap(({ name, alertmanager, runs }) => runs.map(({ log }) => `---- ${name} ${alertmanager.url}\n${log}`))
      .join('')
  }

  /** The running nodes in turn, as behind a load balancer. */
  next(): Node {
    return this.running[this.#requests++ % this.running.length]
  }

  /** The running node that has sent a notification. */
  senderOf({ sender }: Readonly<{ sender: string }>): Node | undefined {
    return this.running.find(({ alertmanager }) => new URL(alertmanager.url).port === new URL(sender).port)
  }

  /** Creates the nodes without starting them. Several nodes are a hive. */
  async prepare(count: number): Promise<void> {
    if (count > 1) this.nats = await startNats()
    while (this.nodes.length < count) await this.addNode()
  }

  async addNode(): Promise<Node> {
    const name = `node-${this.nodes.length + 1}`
    const home = new ServerHome({ config: '', listen: `127.0.0.1:${await freePort()}`, flags: this.#flags })
    const port = await freePort()
    const flags = [
      `--alertmanager.config.file=${home.path}/alertmanager.yml`,
      `--alertmanager.web.listen-address=127.0.0.1:${port}`,
    ]
    if (this.nats !== null)
      flags.push(`--cluster.nats=${this.nats.url}`, `--cluster.name=${name}`, '--cluster.shards=2')
    const node = { name, home, alertmanager: new AlertmanagerApi(port), flags, runs: [] }
    this.nodes.push(node)
    return node
  }

  async start(nodes: readonly Node[]): Promise<void> {
    const startOne = async (node: Node): Promise<void> => {
      this.#writeFiles(node)
      node.home.launcher = this.launcher
      node.runs.push(await node.home.start(...node.flags))
    }
    // If one start fails, the others must finish, so that `close` finds their processes
    for (const result of await Promise.allSettled(nodes.map(startOne)))
      if (result.status === 'rejected') throw result.reason
    if (this.nats === null) return
    for (const node of this.running)
      await until('the hive has settled', async () => (await serverOf(node).api('cluster')).settled, waitMs, 500)
  }

  async stop(nodes: readonly Node[], signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const codes = await Promise.all(nodes.map((node) => serverOf(node).stop(signal, waitMs)))
    if (signal === 'SIGTERM' && codes.some((code) => code !== 0))
      throw new Error(`the servers ended with ${codes.join()}`)
  }

  async reload(): Promise<void> {
    for (const node of this.running) {
      this.#writeFiles(node)
      await post(serverOf(node), '/-/reload')
      await post(node.alertmanager, '/-/reload')
    }
  }

  async drain(node: Node): Promise<void> {
    await post(serverOf(this.next()), '/api/v1/cluster/drain', { node: node.name })
    const hasLeft = async (): Promise<boolean> =>
      (await serverOf(node).api('cluster')).nodes.every(({ name, state }) => name !== node.name || state === 'left')
    await until('the node has left', hasLeft, waitMs, 500)
    await this.stop([node], 'SIGTERM')
  }

  /** Waits until each Alertmanager has as many peers as there are running nodes. */
  async untilClustered(): Promise<void> {
    for (const { name, alertmanager } of this.running) {
      const hasPeers = async (): Promise<boolean> =>
        (await alertmanager.request('v2/status')).cluster.peers.length === this.running.length
      await until(`${name} lists ${this.running.length} peers`, hasPeers, waitMs, 500)
    }
  }

  async close(): Promise<void> {
    await this.stop(this.running, 'SIGKILL')
    await this.nats?.close()
    for (const { home } of this.nodes) home.remove()
  }

  #writeFiles({ home }: Node): void {
    for (const [name, text] of Object.entries(this.files)) home.write(name, text)
  }
}
