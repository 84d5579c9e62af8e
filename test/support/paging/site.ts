// An installation in virtual time as its operator sees it: a lone server or a hive, with default flags, its files, and
// a pager. Tests that use it judge only what reaches the pager and what queries return.
import { Cancel } from '../../../src/core/base/cancel.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { alertmanagerConfigurationOf, configurationOf } from '../../../src/simulation/configuration.ts'
import { calm } from '../../../src/simulation/faults.ts'
import { HiveWorld } from '../../../src/simulation/hive-world.ts'
import type { HiveWorldOptions } from '../../../src/simulation/world-options.ts'

export const separateAlertmanager = '10.0.1.1'
export const groupWaitMs = 2_000
export const defaultGroupIntervalMs = 5_000
export const heartbeatRepeatMs = 30_000
/** Alerts with these labels page nobody. */
export const unroutedLabels = { unrouted: 'yes' }
export const heartbeatRule = { alert: 'Heartbeat', expr: 'vector(1)' }

/** Each alert is a group of its own, so that a notification is about one alert. */
const alertmanagerText = (groupIntervalMs: number, pagerTimeoutMs = 0) =>
  JSON.stringify({
    route: {
      receiver: 'pager',
      group_by: ['...'],
      group_wait: `${groupWaitMs}ms`,
      group_interval: `${groupIntervalMs}ms`,
      repeat_interval: '4d',
      routes: [
        { match: unroutedLabels, receiver: 'nobody' },
        // The pager shows what the rules send. blind-spots.test.ts covers the server's own reports
        { matchers: ['alertname=BlindSpot'], receiver: 'nobody' },
        { matchers: ['alertname=Heartbeat'], receiver: 'watchdog', repeat_interval: `${heartbeatRepeatMs}ms` },
      ],
    },
    receivers: [
      { name: 'nobody' },
      { name: 'pager', webhook_configs: [{ url: 'http://pager/', timeout: `${pagerTimeoutMs}ms` }] },
      { name: 'watchdog', webhook_configs: [{ url: 'http://watchdog/', send_resolved: false }] },
    ],
  })

/** Rule groups by the path of their file. */
export type RuleFiles = Record<string, object[]>
export type Job = { interval: string; expose: () => string }
export type SiteOptions = {
  isHive: boolean
  /** Default: the embedded Alertmanager. */
  isSeparate?: boolean
  /** Of scrapes and evaluations. Default: 15 s. */
  intervalMs?: number
  groupIntervalMs?: number
  /** Of each attempt to notify. Default: none. */
  pagerTimeoutMs?: number
  /** The exposition of each host at the moment of a scrape; null while the host is down. */
  hosts: Record<string, () => string | null>
  /** Further jobs, each with one host of its name. */
  jobs?: Record<string, Job>
  /** Further entries of `scrape_configs`, as they are. */
  scrapeConfigs?: object[]
  rules: RuleFiles
  seed?: number
  /** Replaces settings of the hive, such as its numbers of shards and replicas. */
  world?: Partial<HiveWorldOptions>
  /** Default: three machines for a hive. */
  names?: string[]
}
/** `atMs` is monotonic, and the other times are wall times of the sender. The pager responds after `delayMs`. */
export type Page = {
  atMs: number
  alert: string
  status: 'firing' | 'resolved'
  from: string
  wallMs: number
  delayMs: number
  startsAtMs: number
  endsAtMs: number
}

/** The name of an alert, followed by the values of the labels that tell its instances apart, such as `Full d0 h4`. */
export function alertOf({ alertname, disk, env, instance }: Record<string, string>): string {
  return [alertname, disk, env, instance?.replace(':80', '')].filter(Boolean).join(' ')
}

export function instantQuery(query: string, timeMs: number) {
  const origin = { clientIp: '', method: 'GET', path: '/api/v1/query' }
  return {
    query,
    timeMs,
    origin,
    timeoutMs: null,
    limit: 0,
    lookbackMs: null,
    stats: 'none',
    useStartTimestamps: null,
    cost: null,
  } as const
}

export class Site {
  readonly world: HiveWorld
  readonly pages: Page[] = []
  readonly heartbeatsMs: number[] = []
  /** A slow pager records a notification at once and responds late. One that refuses records nothing. */
  readonly pager = { delayMs: 0, isRefusing: false }
  /** The machines that should run a server. */
  names: string[]
  readonly #options: SiteOptions
  readonly #configurations = []
  #pagesSeen = 0

  constructor(options: SiteOptions) {
    const { isHive, isSeparate = false, hosts, rules, seed = 1, groupIntervalMs = defaultGroupIntervalMs } = options
    this.#options = options
    this.names = options.names ?? (isHive ? ['a', 'b', 'c'] : ['a'])
    this.#configurations.push(this.#configurationOf(rules))
    const world = (this.world = new HiveWorld(seededRng(seed), {
      shards: 2,
      chunkRangeMs: 7_200_000,
      storage: { samplesPerChunk: 120 },
      isLone: !isHive,
      isEmbedded: !isSeparate,
      configuration: (version) => this.#configurations[version],
      alertmanagerConfiguration: (host) =>
        alertmanagerConfigurationOf(alertmanagerText(groupIntervalMs, options.pagerTimeoutMs), [
          `--web.external-url=http://${host}`,
          '--cluster.listen-address=',
        ]),
      ...options.world,
    }))
    calm(world)
    for (const [host, expose] of [
      ...Object.entries(hosts),
      ...Object.entries(options.jobs ?? {}).map(([name, job]) => [name, job.expose]),
    ])
      world.network.serve(host, () => {
        const text = expose()
        return text === null
          ? { status: 503 }
          : { status: 200, headers: { 'content-type': 'text/plain' }, body: Buffer.from(`${text}\n`) }
      })
    world.network.serve('pager', ({ body, from }) => this.#page(JSON.parse(Buffer.from(body).toString()).alerts, from))
    world.network.serve('watchdog', () => (this.heartbeatsMs.push(this.nowMs), { status: 200 }))
    if (isSeparate) world.startAlertmanager(separateAlertmanager)
  }

  get nowMs(): number {
    return this.world.clock.monotonicMs()
  }

  #configurationOf(rules: RuleFiles) {
    const { isHive, isSeparate, hosts, jobs = {}, scrapeConfigs = [], intervalMs = 15_000 } = this.#options
    const main = {
      global: { scrape_interval: `${intervalMs}ms`, scrape_timeout: '2s', evaluation_interval: `${intervalMs}ms` },
      rule_files: Object.keys(rules),
      scrape_configs: [
        { job_name: 'hosts', static_configs: [{ targets: Object.keys(hosts).map((host) => `${host}:80`) }] },
        ...Object.entries(jobs).map(([name, { interval }]) => ({
          job_name: name,
          scrape_interval: interval,
          honor_labels: true,
          static_configs: [{ targets: [`${name}:80`] }],
        })),
        ...scrapeConfigs,
      ],
      ...(isSeparate && {
        alerting: { alertmanagers: [{ static_configs: [{ targets: [`${separateAlertmanager}:9093`] }] }] },
      }),
    }
    const files = Object.fromEntries(Object.entries(rules).map(([path, groups]) => [path, JSON.stringify({ groups })]))
    return configurationOf(
      { ...files, '/prometheus.yml': JSON.stringify(main) },
      isHive ? ['--cluster.nats=nats://simulated'] : [],
    )
  }

  async #page(alerts, from: string) {
    if (this.pager.isRefusing) return { status: 503 }
    for (const { labels, status, startsAt, endsAt } of alerts) {
      const alert = alertOf(labels)
      const times = {
        wallMs: this.world.clock.nowMs() + (this.world.machine(from)?.skewMs ?? 0),
        startsAtMs: Date.parse(startsAt),
        endsAtMs: Date.parse(endsAt),
      }
      this.pages.push({ atMs: this.nowMs, alert, status, from, delayMs: this.pager.delayMs, ...times })
      this.world.addToLog(`pager: ${alert} ${status}, from ${from}`)
    }
    if (this.pager.delayMs > 0) await this.world.clock.sleep(this.pager.delayMs)
    return { status: 200 }
  }

  /** Starts servers 1.5 s apart, as time passes. */
  start(names = this.names): void {
    names.forEach((name, i) => this.world.clock.after(i * 1_500, () => this.world.startNode(name)))
  }

  /** Shuts servers down in order. */
  async stop(names = this.names): Promise<void> {
    await this.world.run(Promise.all(names.map((name) => this.world.stopNode(name))))
  }

  kill(names = this.names): void {
    for (const name of names) this.world.crash(name)
  }

  /** Puts other rule files on all machines. Running servers reload, and the others read the files at their start. */
  install(rules: RuleFiles): void {
    const { world } = this
    world.newestVersion = this.#configurations.push(this.#configurationOf(rules)) - 1
    for (const name of world.names) world.reload(name, world.newestVersion)
  }

  /** Lets time pass. Returns the notifications since the last call, sorted, such as `Down h0 firing`. */
  async pagesWithin(seconds: number): Promise<string[]> {
    await this.world.clock.advance(seconds * 1000)
    const pages = this.pages.slice(this.#pagesSeen)
    this.#pagesSeen = this.pages.length
    return pages.map(({ alert, status }) => `${alert} ${status}`).sort()
  }

  /** The `result` of an instant query at the first running server. */
  async query(query: string, timeMs = this.world.clock.nowMs()) {
    const { roles } = this.names.map((name) => this.world.server(name)).find((server) => server !== null)
    const { data } = await this.world.run(roles.queries.instant(instantQuery(query, timeMs), new Cancel()))
    return JSON.parse(Buffer.concat(data).toString()).result
  }
}
