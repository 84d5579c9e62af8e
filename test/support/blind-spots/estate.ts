// Whole servers in virtual time, with scraped jobs, agents, rules and an Alertmanager.
// Tests change what the hosts and agents send, and look at the list and at what reaches the pager.
import type { BlindSpot } from '../../../protocols/http/blind-spots.ts'
import type { Channel, WriteClient } from '../../../protocols/remote/write-client.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { hourMs } from '../../../src/core/base/time/units.ts'
import { printLabels } from '../../../src/core/model/labels.ts'
import type { Scope } from '../../../src/core/model/scope.ts'
import { WriteReceiver } from '../../../src/ingest/receiver/remote-write.ts'
import { ReceiverAppender } from '../../../src/server/prometheus/receiving/receiver-appender.ts'
import { alertmanagerConfigurationOf, configurationOf } from '../../../src/simulation/configuration.ts'
import { calm } from '../../../src/simulation/faults.ts'
import { HiveWorld } from '../../../src/simulation/hive-world.ts'
import { Agent, type SentLabels } from './agent.ts'

export type EstateOptions = Readonly<{
  isHive: boolean
  /** All other times are in proportion to it. The default of a server is five minutes. */
  lookbackMs: number
  /** In lookbacks. The default of a server is 12. */
  expectAfter: number
  /** Scrapes, evaluations and requests of each agent in a lookback. The default is 5, as on a server. */
  intervalsPerLookback?: number
  retentionMs?: number
  /** Whether the rule files have the alert `BlindSpot`, as `init` of release 0.11 wrote it. */
  hasRule?: boolean
  flags?: readonly string[]
  /** The integrations of the receiver `chat`. The default is a webhook. */
  chat?: object
}>

export class Estate {
  readonly world: HiveWorld
  readonly names: string[]
  readonly options: EstateOptions
  /** By job: the hosts that its service discovery returns. A new job needs `reload`, as do the next two. */
  readonly jobs: Record<string, string[]> = {}
  /** Expressions by the name of their rule. A name with a colon is recorded. */
  rules: Record<string, string> = {}
  exempt: string[] = []
  agentLabels: string[] | undefined
  /** For each notification with firing alerts, their summaries. */
  readonly notifications: string[][] = []
  /** What the last notification said is firing. */
  firing: string[] = []
  /** The response of the receiver `chat`, which gets all alerts but `BlindSpot`. */
  chatStatus = 200
  readonly #pages = new Map<string, string>()
  readonly #configurations: ReturnType<typeof configurationOf>[] = []
  readonly #receivers = new WeakMap<object, WriteReceiver>()
  /** By channel: the number of its first request. */
  readonly #turns = new Map<Channel, number>()
  #requests = 0

  constructor(options: EstateOptions) {
    this.options = options
    this.names = options.isHive ? ['a', 'b', 'c'] : ['a']
    this.world = new HiveWorld(seededRng(1), {
      shards: options.isHive ? 2 : 1,
      chunkRangeMs: 7_200_000,
      storage: { samplesPerChunk: 120 },
      retentionMs: options.retentionMs,
      isLone: !options.isHive,
      isEmbedded: true,
      configuration: (version) => this.#configurations[version]!,
      alertmanagerConfiguration: () => this.#alertmanagerConfiguration(),
    })
    calm(this.world)

    const { network } = this.world
    network.serve('self', () => textResponse(this.#ownMetrics()))
    network.serve('chat', () => ({ status: this.chatStatus }))
    network.serve('pager', ({ body }) => {
      const { alerts } = JSON.parse(Buffer.from(body!).toString())
      this.firing = alerts.filter(({ status }) => status === 'firing').map(({ annotations }) => annotations.summary)
      if (this.firing.length > 0) this.notifications.push(this.firing)
      return { status: 200 }
    })
  }

  get intervalMs(): number {
    return this.options.lookbackMs / (this.options.intervalsPerLookback ?? 5)
  }

  setPage(host: string, text: string): void {
    if (!this.#pages.has(host)) this.world.network.serve(host, () => textResponse(this.#pages.get(host)!))
    this.#pages.set(host, text)
  }

  addAgent(series: SentLabels[]): Agent {
    return new Agent(series, this.world.clock, this.intervalMs, (body, client) => this.#write(body, client))
  }

  /** Writes the configuration, which running servers load. */
  reload(): void {
    const { lookbackMs, expectAfter } = this.options
    const interval = `${this.intervalMs}ms`
    const discovered = Object.keys(this.jobs).map((job) => {
      this.world.network.serve(`sd-${job}`, () => ({
        status: 200,
        headers: { 'content-type': 'application/json' },
        body: Buffer.from(JSON.stringify([{ targets: (this.jobs[job] ?? []).map((host) => `${host}:80`) }])),
      }))
      return { job_name: job, http_sd_configs: [{ url: `http://sd-${job}/`, refresh_interval: interval }] }
    })
    const main = {
      // The groups have their own interval. This one decides how often their selectors are checked
      global: { scrape_interval: interval, evaluation_interval: `${lookbackMs / 5}ms` },
      rule_files: ['/rules.yml'],
      scrape_configs: [{ job_name: 'promhive', static_configs: [{ targets: ['self:80'] }] }, ...discovered],
      blind_spots: { exempt: this.exempt, agent_labels: this.agentLabels },
    }

    const blindSpotRule = {
      alert: 'BlindSpot',
      expr: 'max by (kind, subject, since) (promhive_blind_spot)',
      for: `${lookbackMs}ms`,
      keep_firing_for: `${2 * lookbackMs}ms`,
      labels: { severity: 'warning' },
      annotations: { summary: 'the rule reports {{ $labels.subject }}' },
    }
    const groups = [{ name: 'blind-spots', rules: this.options.hasRule ? [blindSpotRule] : [] }]
    const rules = Object.entries(this.rules).map(([name, expr]) => ({
      [name.includes(':') ? 'record' : 'alert']: name,
      expr,
    }))
    groups.push({ name: 'own', rules })
    for (const group of groups) group.interval = interval

    const files = { '/prometheus.yml': JSON.stringify(main), '/rules.yml': JSON.stringify({ groups }) }
    const flags = [
      ...(this.options.isHive ? ['--cluster.nats=nats://simulated'] : []),
      `--query.lookback-delta=${lookbackMs}ms`,
      ...(expectAfter * lookbackMs === hourMs ? [] : [`--blind-spots.expect-after=${expectAfter * lookbackMs}ms`]),
      ...(this.options.flags ?? []),
    ]
    this.world.newestVersion = this.#configurations.push(configurationOf(files, flags)) - 1
    for (const name of this.names) this.world.reload(name, this.world.newestVersion)
  }

  start(): void {
    if (this.#configurations.length === 0) this.reload()
    this.names.forEach((name, i) => this.world.clock.after(i * 2_000, () => this.world.startNode(name)))
  }

  /** Crashes all servers, and starts them after so many lookbacks. */
  async restart(downtime = 0): Promise<void> {
    for (const name of this.names) this.world.crash(name)
    await this.pass(downtime)
    this.start()
  }

  /** Lets so many lookbacks pass. Returns the messages of all entries that any server has listed meanwhile. */
  async pass(lookbacks: number): Promise<string[]> {
    const messages = new Set<string>()
    for (let step = 0; step < lookbacks * 5; step++) {
      await this.world.clock.advance(this.options.lookbackMs / 5)
      for (const { message } of this.lists().flat()) messages.add(message)
    }
    // A month would otherwise fill the memory
    this.world.log.splice(0, this.world.log.length - 1_000)
    return [...messages]
  }

  get servers() {
    return this.names.flatMap((name) => this.world.server(name) ?? [])
  }

  /** The list of each running server. */
  lists(scope: Scope | null = null): (readonly BlindSpot[])[] {
    return this.servers.map(({ roles }) => roles.blindSpots.list(scope).data)
  }

  /** The messages of the first server's notes, except the one that it has no heartbeat. */
  notes(scope: Scope | null = null): string[] {
    const { notes } = this.servers[0].roles.blindSpots.list(scope)
    return notes.filter(({ kind }) => kind !== 'no-heartbeat').map(({ message }) => message)
  }

  /** The receivers for which the metric that the heartbeat reads is 1. */
  failingReceivers(): string[] {
    const [{ samples }] = this.servers[0].alertmanager.alertmanager.deliveries.metrics()
    return samples.filter(({ value }) => value === 1).map(({ labels }) => labels.at(-1))
  }

  async dismissAll(): Promise<void> {
    const { blindSpots } = this.servers.at(-1)!.roles
    while (blindSpots.list(null).data.length > 0)
      await this.world.run(Promise.all(blindSpots.list(null).data.map(({ id }) => blindSpots.dismiss(id, null))))
  }

  #ownMetrics(): string {
    const families = this.servers[0]?.roles.blindSpots.metrics() ?? []
    return families
      .flatMap(({ name, samples }) => samples.map(({ labels, value }) => `${name}${printLabels(labels)} ${value}`))
      .join('\n')
  }

  /**
   * Gives new connections to the running servers in turn, like a load balancer. In a hive, any one decodes the request.
   * Resolves to false if the sender has to retry.
   */
  async #write(body: Uint8Array, client: WriteClient): Promise<boolean> {
    const { servers, world } = this
    const turn = this.#requests++
    const reached = servers[this.#turns.getOrInsert(client.channel, turn) % servers.length]
    const server = servers[this.#requests % servers.length]
    if (server === undefined) return false
    if (!this.#receivers.has(server))
      this.#receivers.set(
        server,
        receiverOf(server, () => world.clock.nowMs()),
      )

    const outcome = this.#receivers.get(server)!.receive('prometheus.WriteRequest', body)
    // A request to a crashed server gets no response. With a short lookback, 30 s without samples would be a real fault
    const timeout = world.clock.sleep(Math.min(30_000, this.options.lookbackMs / 2)).then(() => ({ status: 504 }))
    const { status, targetIds } = await Promise.race([outcome, timeout])
    if (this.servers.includes(reached)) reached.roles.blindSpots.noteSource(client, targetIds ?? [], status === 204)
    return status < 500
  }

  #alertmanagerConfiguration() {
    const config = {
      route: {
        receiver: 'chat',
        group_by: ['alertname'],
        group_wait: '10s',
        group_interval: `${this.options.lookbackMs}ms`,
        repeat_interval: '100h',
        routes: [{ matchers: ['alertname=BlindSpot'], receiver: 'pager' }],
      },
      receivers: [
        { name: 'pager', webhook_configs: [{ url: 'http://pager/' }] },
        { name: 'chat', ...(this.options.chat ?? { webhook_configs: [{ url: 'http://chat/' }] }) },
      ],
    }
    return alertmanagerConfigurationOf(JSON.stringify(config), [
      '--web.external-url=http://hive',
      '--cluster.listen-address=',
    ])
  }
}

const textResponse = (text: string) => ({
  status: 200,
  headers: { 'content-type': 'text/plain' },
  body: Buffer.from(`${text}\n`),
})

/** Connects a receiver of remote write as src/server/prometheus/server.ts does. */
export function receiverOf({ storage, roles }: Estate['servers'][number], nowMs: () => number): WriteReceiver {
  const appender = new ReceiverAppender()
  appender.connect(storage.appender.receiving())
  appender.onSamples = () => roles.ruleStore.noteReceived()
  appender.onSeries = (labels) => roles.blindSpotChecks!.noteReceived(labels)
  return new WriteReceiver({
    appender,
    nowMs,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    accepted: ['prometheus.WriteRequest'],
    typeAndUnitLabels: false,
    startTimestampZeros: false,
    seed: 1,
  })
}
