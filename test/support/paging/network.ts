// Machines and routers in virtual time, watched by a server or a hive with the timing of `promhive init`.
import { onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { acknowledgementDraft } from '../../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { serviceRules } from '../../../src/config/built-in-rules/machines.ts'
import { ruleFileText } from '../../../src/config/built-in-rules/rule-file.ts'
import { labelValue } from '../../../src/core/model/labels.ts'
import { alertmanagerConfigurationOf, configurationOf } from '../../../src/simulation/configuration.ts'
import { Site } from './site.ts'

/** Labels by the target's name, which is its host and its `instance`. The default job is `node`. */
export type Targets = Record<string, Record<string, string>>
export type NetworkOptions = {
  isHive?: boolean
  /** Added to the top route. */
  route?: object
  /** Added to the Alertmanager's configuration. */
  alertmanager?: object
  /** False for the rules of release 0.11. */
  marksRules?: boolean
  /** The built-in `TargetDown` watches all targets, in place of two simple rules. */
  isBuiltIn?: boolean
}

/** The job `site` has a rule in another group, which a hive may evaluate on another node. */
const downRule = (alert: string, matcher: string, isMarked: boolean) => ({
  name: alert,
  rules: [
    {
      alert,
      expr: `up{${matcher}} == 0`,
      for: '5m',
      keep_firing_for: '1m',
      labels: { severity: '{{ or $labels.urgency "critical" }}' },
      annotations: {
        summary: '{{ $labels.instance }} is down: no reply',
        promhive_for: '{{ $labels.after }}',
        ...(isMarked && { promhive_target_down: 'true' }),
      },
    },
  ],
})

function builtInGroups() {
  const rules = serviceRules({ downAfterMs: 300_000, diskPercent: 90, scrapeIntervalMs: 15_000, jobs: new Set() })
  return parse(ruleFileText(rules.filter(({ name }) => name === 'TargetDown'))).groups
}

export class Network {
  readonly site: Site
  /** The names of the targets that fail. */
  down = new Set<string>()
  /** The bodies of all notifications. */
  readonly bodies = []
  readonly #isHive: boolean
  readonly #isBuiltIn: boolean
  readonly #configurations = []
  #bodiesSeen = 0

  constructor(targets: Targets, options: NetworkOptions = {}) {
    const { isHive = false, route, alertmanager, marksRules = true, isBuiltIn = false } = options
    const timing = { group_wait: '10s', group_interval: '45s', repeat_interval: '12h' }
    const text = JSON.stringify({
      route: { receiver: 'team', group_by: ['alertname'], ...timing, ...route },
      receivers: ['team', 'other'].map((name) => ({ name, webhook_configs: [{ url: 'http://hook/' }] })),
      ...alertmanager,
    })
    const flags = ['--web.external-url=http://promhive', '--cluster.listen-address=']
    this.#isHive = isHive
    this.#isBuiltIn = isBuiltIn
    this.site = new Site({
      isHive,
      hosts: {},
      rules: {},
      world: {
        configuration: (version) => this.#configurations[version],
        alertmanagerConfiguration: () => alertmanagerConfigurationOf(text, flags),
      },
    })
    onTestFinished(() => this.site.world.end())
    this.site.world.network.serve('hook', ({ body }) => {
      this.bodies.push(JSON.parse(Buffer.from(body!).toString()))
      return { status: 200 }
    })
    this.configure(targets, marksRules)
    this.site.start()
  }

  /** Replaces the targets. Running servers reload. */
  configure(targets: Targets, marksRules = true): void {
    const { world } = this.site
    const groups = Object.entries(targets).map(([instance, { address = `${instance}:80`, ...labels }]) => {
      const path = `/${instance}/metrics`
      world.network.serve(new URL(`http://${address}`).host, ({ url }) =>
        this.down.has(url.pathname.split('/')[1])
          ? { status: 503 }
          : { status: 200, headers: { 'content-type': 'text/plain' }, body: Buffer.from('works 1\n') },
      )
      return { targets: [address], labels: { job: 'node', instance, __metrics_path__: path, ...labels } }
    })
    const rules = [downRule('TargetDown', 'job!="site"', marksRules), downRule('SiteDown', 'job="site"', marksRules)]
    const files = {
      '/rules.yml': JSON.stringify({ groups: this.#isBuiltIn ? builtInGroups() : rules }),
      '/prometheus.yml': JSON.stringify({
        global: { scrape_interval: '15s', evaluation_interval: '15s' },
        rule_files: ['/rules.yml'],
        scrape_configs: [{ job_name: 'all', static_configs: groups }],
      }),
    }
    const loaded = configurationOf(files, this.#isHive ? ['--cluster.nats=nats://simulated'] : [])
    world.newestVersion = this.#configurations.push(loaded) - 1
    for (const name of world.names) world.reload(name, world.newestVersion)
  }

  /** Sets the targets that fail, and lets time pass. Returns a line for each notification meanwhile, sorted. */
  async messages(minutes: number, down: Iterable<string> = this.down): Promise<string[]> {
    this.down = new Set(down)
    await this.site.world.clock.advance(minutes * 60_000)
    const bodies = this.bodies.slice(this.#bodiesSeen)
    this.#bodiesSeen = this.bodies.length
    const line = ({ status, annotations }) => `${status === 'firing' ? '' : 'resolved: '}${annotations.summary}`
    return bodies
      .map(({ receiver, alerts }) => `${receiver === 'team' ? '' : `to ${receiver}: `}${alerts.map(line).join(' + ')}`)
      .sort()
  }

  get alertmanager() {
    return this.site.world.server('a').alertmanager.alertmanager
  }

  alertOf(instance: string) {
    return this.alertmanager.alerts().find(({ identity }) => labelValue(identity.labels, 'instance') === instance)
  }

  async acknowledge(instance: string): Promise<void> {
    const fields = { name: 'ann', note: '', endsAtMs: this.alertmanager.nowMs() + 86_400_000 }
    await this.site.world.run(this.alertmanager.silences.set(acknowledgementDraft(this.alertOf(instance), fields)))
  }

  async silence(name: string, value: string): Promise<void> {
    const times = { startsAtMs: null, endsAtMs: this.alertmanager.nowMs() + 86_400_000 }
    const texts = { id: '', createdBy: 'ann', comment: 'work', annotations: {} }
    await this.site.world.run(
      this.alertmanager.silences.set({ matcherSets: [[{ name, kind: '=', value }]], ...times, ...texts }),
    )
  }
}
