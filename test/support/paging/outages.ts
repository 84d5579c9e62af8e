// A server with the built-in rules in virtual time, whose targets fail as their histories say.
import { onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { ruleFileText } from '../../../src/config/built-in-rules/rule-file.ts'
import { builtInRules } from '../../../src/config/built-in-rules/table.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { alertmanagerConfigurationOf, configurationOf } from '../../../src/simulation/configuration.ts'
import { calm } from '../../../src/simulation/faults.ts'
import { HiveWorld } from '../../../src/simulation/hive-world.ts'

export type Target = {
  /** The exposition, or the status of a failure. `index` counts the scrapes since `begin`, and is −1 before. */
  respond: (index: number) => string | number
  labels?: Record<string, string>
}
/** `seconds` since `begin`. */
export type Message = { status: string; seconds: number; summary: string; labels: Record<string, string> }
type Options = {
  rules: readonly string[]
  services?: readonly string[]
  downAfterMs?: number
  isHive?: boolean
  flags?: readonly string[]
  groupBy?: readonly string[]
}

const alertmanagerText = (groupBy: readonly string[]): string =>
  JSON.stringify({
    route: {
      receiver: 'pager',
      group_by: groupBy,
      group_wait: '1s',
      group_interval: '5s',
      repeat_interval: '4d',
      routes: [{ matchers: ['alertname=BlindSpot'], receiver: 'nobody' }],
    },
    receivers: [{ name: 'nobody' }, { name: 'pager', webhook_configs: [{ url: 'http://pager/' }] }],
  })

export function watch(targets: Record<string, Target>, options: Options) {
  const { rules, downAfterMs = 300_000, isHive = false, flags = [], groupBy = ['...'] } = options
  const all = builtInRules({ downAfterMs, diskPercent: 90, scrapeIntervalMs: 15_000, jobs: new Set() })
  const builtInText = ruleFileText(all.filter(({ name }) => rules.includes(name)))
  // A rule file cannot have them
  function withPreconditions(configuration) {
    const restore = (rule) => ({ ...rule, precondition: all.find(({ name }) => name === rule.name).precondition })
    const groups = configuration.loaded.groups.map((group) => ({ ...group, rules: group.rules.map(restore) }))
    return { ...configuration, loaded: { ...configuration.loaded, groups } }
  }
  const load = (ruleText = builtInText) => {
    const static_configs = Object.entries(targets).map(([name, { labels }]) => ({
      targets: [`${name}:80`],
      labels: { instance: name, ...labels },
    }))
    // A static target cannot have the address of a check
    const relabel_configs = [{ source_labels: ['__check_address__'], regex: '(.+)', target_label: '__address__' }]
    const main = {
      global: { scrape_interval: '15s', scrape_timeout: '2s', evaluation_interval: '15s' },
      rule_files: ['/rules.yml'],
      built_in_rules: { services: options.services },
      scrape_configs: [{ job_name: 'node', static_configs, relabel_configs }],
    }
    const files = { '/prometheus.yml': JSON.stringify(main), '/rules.yml': JSON.stringify(parse(ruleText)) }
    const configuration = configurationOf(files, [...flags, ...(isHive ? ['--cluster.nats=nats://simulated'] : [])])
    return ruleText === builtInText ? withPreconditions(configuration) : configuration
  }
  const configurations = [load()]

  const world = new HiveWorld(seededRng(1), {
    shards: 2,
    chunkRangeMs: 7_200_000,
    storage: { samplesPerChunk: 120 },
    isLone: !isHive,
    isEmbedded: true,
    configuration: (version) => configurations[version],
    alertmanagerConfiguration: (host) =>
      alertmanagerConfigurationOf(alertmanagerText(groupBy), [
        `--web.external-url=http://${host}`,
        '--cluster.listen-address=',
      ]),
  })
  onTestFinished(() => world.end())
  calm(world)

  let beganMs: number | null = null
  const now = (): number => (world.clock.monotonicMs() - (beganMs ?? 0)) / 1000
  /** The times of each target's scrapes since `begin`. */
  const scrapes: Record<string, number[]> = {}
  const messages: Record<string, Message[]> = {}
  for (const [name, target] of Object.entries(targets)) {
    scrapes[name] = []
    messages[name] = []
    world.network.serve(name, () => {
      const response = target.respond(beganMs === null ? -1 : scrapes[name].push(now()) - 1)
      if (typeof response === 'number') return { status: response }
      return { status: 200, headers: { 'content-type': 'text/plain' }, body: Buffer.from(`${response}\n`) }
    })
  }
  world.network.serve('pager', ({ body }) => {
    for (const { status, labels, annotations } of JSON.parse(Buffer.from(body).toString()).alerts)
      messages[labels.instance].push({ status, seconds: now(), summary: annotations.summary, labels })
    return { status: 200 }
  })

  const names = isHive ? ['a', 'b', 'c'] : ['a']
  const pass = (seconds: number) => world.clock.advance(seconds * 1000)
  const start = (): void => names.forEach((name, i) => world.clock.after(i * 1_500, () => world.startNode(name)))
  /** Takes the present `labels` of the targets. Running servers reload. */
  function install(ruleText = builtInText): void {
    world.newestVersion = configurations.push(load(ruleText)) - 1
    for (const name of world.names) world.reload(name, world.newestVersion)
  }

  return {
    world,
    scrapes,
    messages,
    pass,
    install,
    /** Starts the servers. The histories begin after a healthy time. */
    async begin(healthySeconds = 600): Promise<void> {
      start()
      await pass(healthySeconds)
      beganMs = world.clock.monotonicMs()
    },
    async restart(whileDown = (): void => {}): Promise<void> {
      await world.run(Promise.all(names.map((name) => world.stopNode(name))))
      whileDown()
      await pass(20)
      start()
    },
  }
}
