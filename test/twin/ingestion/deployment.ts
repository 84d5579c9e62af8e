// The processes of one run: Prometheus or Promhive, a Pushgateway of the same make, and a real Prometheus that receives
// remote write.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startNats } from '../../support/nats/server.ts'
import { freePort, Process, temporaryDirectory, until } from '../../support/processes.ts'
import { node, program, Server } from '../../support/server.ts'
import { isVersion3, referenceProgram } from '../reference.ts'
import { post } from '../shapes.ts'
import { ifVersion3, type Settings } from './draws.ts'
import { times } from './facts.ts'

export type Make = 'prometheus' | 'promhive' | 'hive'

const promhive = [node, process.env['TWIN_LAUNCHER'] ?? program, 'serve']
const prometheus = [referenceProgram, ...(isVersion3 ? [] : ['--enable-feature=native-histograms'])]
const waitMs = 120_000

export class Deployment {
  nodes: Server[] = []
  receiver: Server
  pushgateway = ''
  readonly #make: Make
  readonly #settings: Settings
  readonly #directory = temporaryDirectory()
  readonly #processes: Process[] = []
  #nats = null

  constructor(make: Make, settings: Settings) {
    this.#make = make
    this.#settings = settings
  }

  async start(): Promise<void> {
    const { features, isAgent, windowMinutes, seed } = this.#settings
    // An agent sends samples of any age
    this.#write('receiver', windowOf(isAgent ? 100 * 365 * 24 * 60 : windowMinutes))
    this.receiver = await this.#serve([...prometheus, '--enable-feature=exemplar-storage'], 'receiver', false)
    this.#writeConfig([], 1000)
    const flags = [
      `--enable-feature=${features.join()}`,
      '--scrape.discovery-reload-interval=100ms',
      ...ifVersion3('--web.enable-otlp-receiver'),
    ]
    const { isReference } = this
    if (isAgent) flags.push('--agent')
    this.pushgateway = `127.0.0.1:${await freePort()}`
    if (isReference) {
      if (!isAgent)
        this.#processes.push(
          new Process('prometheus-pushgateway', [`--web.listen-address=${this.pushgateway}`, '--persistence.file=']),
        )
      this.nodes.push(await this.#serve([...prometheus, ...flags], 'server', isAgent))
    } else {
      if (this.#make === 'hive') this.#nats = await startNats()
      if (!isAgent) flags.push(`--storage.workers=${1 + (seed % 2)}`)
      for (const name of times(this.#nats === null ? 1 : 3, (i) => `node-${i}`)) {
        const own =
          this.#nats === null
            ? []
            : [`--cluster.nats=${this.#nats.url}`, `--cluster.name=${name}`, '--cluster.shards=4']
        if (this.nodes.length === 0 && !isAgent) own.push(`--pushgateway.web.listen-address=${this.pushgateway}`)
        this.nodes.push(await this.#serve([...promhive, ...flags, ...own], 'server', isAgent))
      }
    }
    if (!isAgent)
      await until(
        'the Pushgateway is ready',
        async () => (await fetch(`http://${this.pushgateway}/-/ready`)).ok,
        waitMs,
      )
    for (const server of this.#nats === null ? [] : this.nodes) {
      const isSettled = ({ settled, nodes }): boolean => settled && nodes.length === this.nodes.length
      await until('the hive has settled', async () => isSettled(await server.api('cluster')), waitMs, 250)
    }
  }

  get isReference(): boolean {
    return this.#make === 'prometheus'
  }

  async reload(jobs: readonly object[], intervalMs: number): Promise<void> {
    this.#writeConfig(jobs, intervalMs)
    await Promise.all(this.nodes.map((server) => post(server, '/-/reload')))
  }

  get log(): string {
    return this.#processes.map(({ log }) => log).join('\n')
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((child) => child.stop('SIGKILL')))
    await this.#nats?.close()
    this.#directory.remove()
  }

  #writeConfig(jobs: readonly object[], intervalMs: number): void {
    const { windowMinutes, forwarding, otlp, isAgent } = this.#settings
    const remote = {
      url: `${this.receiver.url}/api/v1/write`,
      send_exemplars: true,
      send_native_histograms: true,
      // A receiver notices a conflict of two samples only if they are in different requests. A Prometheus agent sends
      // such conflicts
      queue_config: { max_samples_per_send: isAgent ? 2000 : 60, max_shards: 1, batch_send_deadline: '500ms' },
      ...(forwarding === 2 && { protobuf_message: 'io.prometheus.write.v2.Request' }),
    }
    this.#write('server', {
      global: {
        scrape_interval: `${intervalMs}ms`,
        ...((isVersion3 || !this.isReference) && { scrape_native_histograms: true }),
      },
      ...windowOf(windowMinutes),
      ...(isVersion3 && { otlp }),
      remote_write: [remote],
      scrape_configs: jobs,
    })
  }

  #write(name: string, config: object): void {
    writeFileSync(join(this.#directory.path, `${name}.yml`), JSON.stringify(config))
  }

  async #serve([command, ...flags]: readonly string[], config: string, isAgent: boolean): Promise<Server> {
    const address = `127.0.0.1:${await freePort()}`
    const child = new Process(command, [
      ...flags,
      `--config.file=${join(this.#directory.path, `${config}.yml`)}`,
      `--storage.${isAgent ? 'agent' : 'tsdb'}.path=${join(this.#directory.path, String(this.#processes.length))}`,
      `--web.listen-address=${address}`,
      '--web.enable-lifecycle',
      '--web.enable-remote-write-receiver',
      ...ifVersion3('prometheus.WriteRequest', 'io.prometheus.write.v2.Request').map(
        (name) => `--web.remote-write-receiver.accepted-protobuf-messages=${name}`,
      ),
    ])
    this.#processes.push(child)
    await until('the server is ready', async () => child.ended || (await fetch(`http://${address}/-/ready`)).ok, waitMs)
    if (child.ended) throw new Error(child.log)
    return new Server(child, `http://${address}`)
  }
}

const windowOf = (minutes: number) => ({ storage: { tsdb: { out_of_order_time_window: `${minutes}m` } } })
