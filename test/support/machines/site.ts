// A hive and a real pair of Prometheus and Alertmanager with the same targets and rules, each with its own pager.
// The pair runs on the first two machines of the hive, so that it suffers the same faults.
import { createWriteStream, writeFileSync, type WriteStream } from 'node:fs'
import { join } from 'node:path'
import { node, root } from '../server.ts'
import { installPair, ports, type Deployment } from './deployment.ts'
import { Lan } from './lan.ts'
import type { Machine } from './machine.ts'
import { Pager } from './pager.ts'
import { Sender } from './sender.ts'
import {
  alertmanagerFile,
  alertsOf,
  heartbeat,
  localPort,
  prometheusFile,
  ruleFile,
  Targets,
  type Outage,
} from './workload.ts'

export type SiteOptions = Readonly<{
  machines: number
  deployment: Deployment
  hasSender?: boolean
  hasLocalTarget?: boolean
}>

const launcher = process.env['TWIN_LAUNCHER'] ?? join(root, 'src/cli/promhive.js')

export class Site {
  readonly lan: Lan
  readonly deployment: Deployment
  readonly targets = new Targets()
  readonly pagers = {
    hive: new Pager((line) => this.note(`hive: ${line}`)),
    pair: new Pager((line) => this.note(`pair: ${line}`)),
  }
  targetsAddress = ''
  sender: Sender | null = null
  /** A synchronous write to a busy disk would hold up the targets and pagers, which run in this process. */
  readonly #timeline: WriteStream

  private constructor(lan: Lan, deployment: Deployment) {
    this.lan = lan
    this.deployment = deployment
    this.#timeline = createWriteStream(join(lan.directory, 'timeline.log'))
  }

  static async open(options: SiteOptions): Promise<Site> {
    const site = new Site(await Lan.open(), options.deployment)
    try {
      await site.#install(options)
      return site
    } catch (cause) {
      await site.close({ keepsLogs: true })
      throw new Error(`cannot start the machines; logs are in ${site.lan.directory}`, { cause })
    }
  }

  get machines(): readonly Machine[] {
    return this.lan.machines
  }

  alertsOf(outage: Outage): string[] {
    return alertsOf(outage, this.sender !== null)
  }

  /** The alerts that should be firing now. */
  realAlerts(): Set<string> {
    return new Set([heartbeat, ...this.targets.outages.values().flatMap((outage) => this.alertsOf(outage))])
  }

  /** The command of a node, without the flags of a hive. */
  readonly serve = (machine: Machine): string[] => [
    node,
    launcher,
    'serve',
    `--config.file=${join(this.lan.directory, 'hive.yml')}`,
    `--alertmanager.config.file=${join(this.lan.directory, 'hive-routes.yml')}`,
    `--storage.tsdb.path=${join(machine.disk, 'node')}`,
    '--web.enable-remote-write-receiver',
    '--web.enable-admin-api',
  ]

  /** Adds a line to `timeline.log`, which is kept with the logs of the programs. */
  note(text: string): void {
    if (this.#timeline.writable) this.#timeline.write(`${new Date().toISOString()} ${text}\n`)
  }

  async close({ keepsLogs = false } = {}): Promise<void> {
    this.sender?.close()
    await new Promise((resolve) => this.#timeline.end(resolve))
    await this.lan.close({ keepsLogs })
  }

  async #install({ machines, hasSender = false, hasLocalTarget = false }: SiteOptions): Promise<void> {
    const { lan, pagers, targets } = this
    for (let i = 0; i < machines; i++) await lan.addMachine()
    this.targetsAddress = await lan.serve(targets.listener)
    if (hasSender) this.sender = new Sender(targets, this.machines)

    const common = prometheusFile(this.targetsAddress, { hasLocalTarget })
    this.#write('rules.yml', ruleFile(hasSender, hasLocalTarget))

    for (const [i, machine] of hasLocalTarget ? this.machines.entries() : [])
      await lan.serveLocally(machine, localPort, targets.localListener({ isFirst: i === 0 }))

    const pair = this.machines.slice(0, 2)
    const alertmanagers = [
      { static_configs: [{ targets: pair.map(({ address }) => `${address}:${ports.alertmanager}`) }] },
    ]
    installPair(pair, {
      prometheus: this.#write('pair.yml', { ...common, alerting: { alertmanagers } }),
      alertmanager: this.#write('pair-routes.yml', alertmanagerFile(await lan.serve(pagers.pair.listener))),
    })

    this.#write('hive.yml', common)
    this.#write('hive-routes.yml', alertmanagerFile(await lan.serve(pagers.hive.listener)))
    await this.deployment.install(this.machines, this.serve)
  }

  #write(name: string, content: object): string {
    const path = join(this.lan.directory, name)
    writeFileSync(path, JSON.stringify(content, null, 2))
    return path
  }
}
