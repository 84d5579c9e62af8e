// What reaches the pager when a failing target is renamed or removed, on whole servers in virtual time.
import { describe, expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { targetDownAnnotation } from '../../src/core/model/alerts/outage.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { formerNamesLabel, settingLabels } from '../../src/core/model/targets/setting-labels.ts'
import { fileNameFor } from '../../src/server/targets/file-name.ts'
import { alertmanagerConfigurationOf, configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const summary = '{{ $labels.instance }} is down'
const down = { alert: 'Down', expr: 'broken == 1', for: '30s', annotations: { summary } }
const mainFile = {
  global: { scrape_interval: '10s', evaluation_interval: '10s' },
  rule_files: ['/rules.yml'],
  scrape_configs: [{ job_name: 'node', http_sd_configs: [{ url: 'http://sd/', refresh_interval: '2s' }] }],
}
const routes = {
  route: { receiver: 'pager', group_by: ['...'], group_wait: '1s', group_interval: '5s', repeat_interval: '100h' },
  receivers: [{ name: 'pager', webhook_configs: [{ url: 'http://pager/' }] }],
}
const respond = (type: string, text: string) => ({
  status: 200,
  headers: { 'content-type': type },
  body: Buffer.from(text),
})

/** A server or hive whose only target, the host `h1` under the name `old`, is broken. */
function startWorld(
  rules: object[],
  {
    isHive = false,
    isSaved = false,
    route = {},
    builtInRules = {},
    serviceMetrics = (_isBroken: boolean): string => 'nginx_up 0\n',
  } = {},
) {
  const configurationWith = (groups: object[], section = builtInRules) => {
    const main = JSON.stringify({ ...mainFile, built_in_rules: section })
    const files = { '/prometheus.yml': main, '/rules.yml': JSON.stringify({ groups }) }
    const { settings, loaded } = configurationOf(files, isHive ? ['--cluster.nats=nats://simulated'] : [])
    const saved = isSaved ? { saved: { namespace: 'team', name: 'own' } } : {}
    return { settings, loaded: { ...loaded, groups: loaded.groups.map((group) => ({ ...group, ...saved })) } }
  }
  const configurations = [configurationWith([{ name: 'own', rules }])]
  const world = new HiveWorld(seededRng(1), {
    shards: 1,
    chunkRangeMs: 7_200_000,
    storage: { samplesPerChunk: 120 },
    isLone: !isHive,
    isEmbedded: true,
    configuration: (version) => configurations[version]!,
    alertmanagerConfiguration: () =>
      alertmanagerConfigurationOf(JSON.stringify({ ...routes, route: { ...routes.route, ...route } }), [
        '--web.external-url=http://hive',
        '--cluster.listen-address=',
      ]),
  })
  calm(world)
  onTestFinished(() => world.end())

  const nodes = isHive ? ['a', 'b', 'c'] : ['a']
  const targets: Record<string, Record<string, string>> = { h1: { instance: 'old' } }
  const broken = new Set(['h1'])
  const messages: string[] = []
  world.network.serve('sd', () => {
    const groups = Object.entries(targets).map(([host, labels]) => ({ targets: [`${host}:80`], labels }))
    return respond('application/json', JSON.stringify(groups))
  })
  for (const host of ['h1', 'h2'])
    world.network.serve(host, () => {
      const severity = targets[host]?.[settingLabels.severity] ?? 'critical'
      const service = 'services' in builtInRules ? serviceMetrics(broken.has(host)) : ''
      return respond('text/plain', `broken ${Number(broken.has(host))}\nlevel{severity="${severity}"} 1\n${service}`)
    })
  world.network.serve('pager', ({ body }) => {
    for (const { status, labels, annotations } of JSON.parse(Buffer.from(body!).toString()).alerts)
      messages.push(`${status} ${labels.instance}${labels.team ? ` of ${labels.team}` : ''}: ${annotations.summary}`)
    return { status: 200 }
  })

  const setTombstone = (instance: string, exists: boolean): void => {
    const path = `/targets/machines/${fileNameFor(instance)}.removed`
    for (const disk of nodes.map((node) => world.disk(node)!)) {
      disk.makeDirectory('/targets/machines')
      if (exists) disk.write(path, new Uint8Array(0))
      else if (disk.exists(path)) disk.remove(path)
    }
  }
  const start = (): void => nodes.forEach((node, i) => world.clock.after(i * 500, () => world.startNode(node)))
  // A tombstone needs a disk with a clock, and only a known node can be given one
  for (const [i, node] of nodes.entries()) {
    world.startNode(node)
    world.crash(node)
    world.replaceDisk(
      node,
      simulatedDisk(seededRng(i), () => world.clock.nowMs()),
    )
  }
  start()

  return {
    targets,
    broken,
    messages,
    start,
    crash: () => nodes.forEach((node) => world.crash(node)),
    pass: (seconds: number) => world.clock.advance(seconds * 1000),
    /** As `promhive add` does it. */
    rename(changes: Record<string, string>) {
      const { instance, job = 'node', machine = '', team = '', [formerNamesLabel]: names = '[]' } = targets.h1
      const former = { job, instance, machine, ...('team' in changes && { team }) }
      const formerNames = [...JSON.parse(names), { ...former, untilMs: Math.round(world.clock.nowMs()) }]
      targets.h1 = { ...targets.h1, ...changes, [formerNamesLabel]: JSON.stringify(formerNames) }
      setTombstone(instance, true)
      setTombstone(targets.h1.instance, false)
    },
    add(host: string, instance: string) {
      targets[host] = { instance }
      setTombstone(instance, false)
    },
    remove() {
      setTombstone(targets.h1.instance, true)
      delete targets.h1
    },
    reload(groups: object[], section = builtInRules) {
      world.newestVersion = configurations.push(configurationWith(groups, section)) - 1
      for (const node of nodes) world.reload(node, world.newestVersion)
    },
    silence(instance: string) {
      const silence = { id: '', createdBy: 'ann', comment: 'known', annotations: {} }
      const times = { startsAtMs: null, endsAtMs: world.clock.nowMs() + 3_600_000 }
      const matcherSets = [[{ name: 'instance', kind: '=', value: instance } as const]]
      return world.run(
        world.server('a')!.alertmanager!.alertmanager.silences.set({ ...silence, ...times, matcherSets }),
      )
    },
    /** How each incident has ended. */
    incidents() {
      const { store } = world.server('a')!.incidents
      return [...store.index.entries()].map((entry) => store.read(entry)!.dataEnd?.cause ?? entry.traits.endReason)
    },
  }
}

type World = ReturnType<typeof startWorld>
const paged = 'firing old: old is down'

describe('a renamed target', { timeout: 120_000 }, () => {
  async function expectOneOutage(world: World, change: (world: World) => unknown, name = 'new'): Promise<void> {
    await world.pass(120)
    await change(world)
    await world.pass(180)
    expect(world.messages).toEqual([paged])

    world.broken.clear()
    await world.pass(90)
    expect(world.messages).toEqual([paged, `resolved old: ${name} is down`])
    expect(world.incidents()).toEqual(['resolved'])
  }

  const renameTwice = (instance: string) => async (world: World) => {
    world.rename({ instance: 'other' })
    await world.pass(25)
    world.rename({ instance })
  }
  const changes: Record<string, readonly [(world: World) => unknown, string]> = {
    'another name': [(world) => world.rename({ instance: 'new' }), 'new'],
    'another job': [(world) => world.rename({ job: 'db' }), 'old'],
    'a machine': [(world) => world.rename({ machine: 'rack' }), 'old'],
    'a team': [(world) => world.rename({ team: 'shop' }), 'old'],
    'two names in a row': [renameTwice('new'), 'new'],
    'its old name again': [renameTwice('old'), 'old'],
    'another name just before a crash': [
      async (world) => {
        world.rename({ instance: 'new' })
        await world.pass(18)
        world.crash()
        await world.pass(100)
        world.start()
      },
      'new',
    ],
    'another name while the server is stopped': [
      async (world) => {
        world.crash()
        world.rename({ instance: 'new' })
        await world.pass(30)
        world.start()
      },
      'new',
    ],
  }

  it.each(Object.keys(changes))('keeps its outage with %s', (name) =>
    expectOneOutage(startWorld([down]), ...changes[name]),
  )

  it('keeps its outage in a hive', () => expectOneOutage(startWorld([down], { isHive: true }), renameTwice('new')))

  it.each(['max_over_time(broken[1m]) == 1', 'sum_over_time(broken[90s]) > 7', 'max by (instance) (broken) == 1'])(
    'keeps the alert of %s',
    (expr) => expectOneOutage(startWorld([{ ...down, expr }]), ...changes['another name']),
  )

  it('keeps its outage with another severity', () => {
    const world = startWorld([{ ...down, expr: 'level and on (instance) broken == 1' }])
    return expectOneOutage(world, () => (world.targets.h1[settingLabels.severity] = 'warning'), 'old')
  })

  // Like the built-in rules
  const bridging = {
    ...down,
    expr: 'broken == 1 or broken and changes(broken[10m]) > 2',
    keep_firing_for: '1m',
    annotations: { summary, [targetDownAnnotation]: 'true' },
  }

  it('resolves within four minutes if it was also repaired, although the rule has ranges', async () => {
    const world = startWorld([bridging])
    await world.pass(120)
    world.rename({ instance: 'new' })
    await world.pass(12)
    world.broken.clear()
    await world.pass(228)
    expect(world.messages.map((message) => message.split(' ')[0])).toEqual(['firing', 'resolved'])
  })

  it('keeps the outage of a flapping target that is renamed at the start of a pause', async () => {
    const world = startWorld([{ ...bridging, for: '4m' }])
    for (let cycle = 0; cycle < 6; cycle++) {
      world.broken.add('h1')
      await world.pass(150)
      if (cycle === 3) world.rename({ instance: 'new' })
      world.broken.clear()
      await world.pass(cycle === 3 ? 150 : 50)
    }
    expect(world.messages).toEqual([paged])
  })

  it('keeps the outage of a flapping target, although the new series have no history', async () => {
    const world = startWorld([{ ...bridging, for: '4m' }])
    for (let cycle = 0; cycle < 7; cycle++) {
      if (cycle === 4) world.rename({ instance: 'new' })
      world.broken.add('h1')
      await world.pass(80)
      world.broken.clear()
      await world.pass(90)
    }
    expect(world.messages).toEqual([paged])
  })

  it.each([
    ['old', []],
    ['new', []],
    ['other', ['firing old: new is down']],
  ])('is muted by a silence of either name, also after a restart (%s)', async (instance, messages) => {
    const world = startWorld([{ ...down, for: '3m' }])
    await world.pass(120)
    world.rename({ instance: 'new' })
    await world.silence(instance)
    await world.pass(150)
    world.crash()
    world.start()
    await world.pass(60)
    expect(world.messages).toEqual(messages)
  })

  it('does not repeat its resolution in the message about its next outage', async () => {
    const world = startWorld([down], { route: { group_by: ['alertname'], group_interval: '2m' } })
    await world.pass(120)
    world.rename({ instance: 'new' })
    await world.pass(90)
    // Another alert keeps the group, to which the rule sends the resolution again
    world.add('h2', 'other')
    world.broken.add('h2')
    await world.pass(90)
    world.broken.delete('h1')
    await world.pass(300)
    expect(world.messages.splice(0)).toContain('resolved old: new is down')

    world.broken.add('h1')
    await world.pass(180)
    expect(world.messages.toSorted()).toEqual(['firing new: new is down', 'firing other: other is down'])
  })

  it('does not begin `for` again', async () => {
    const world = startWorld([{ ...down, for: '5m' }])
    await world.pass(240)
    world.rename({ instance: 'new' })
    await world.pass(130)
    expect(world.messages).toEqual(['firing old: new is down'])
  })

  it('resolves if it was also repaired, and does not page for the old series after a stop', async () => {
    const world = startWorld([down, { ...down, alert: 'Slow', for: '3m' }])
    await world.pass(120)
    world.crash()
    world.rename({ instance: 'new' })
    world.broken.clear()
    world.start()
    await world.pass(420)
    expect(world.messages).toEqual([paged, 'resolved old: old is down'])
  })

  it('does not hide the outage of a target that takes its old name', async () => {
    const world = startWorld([down])
    await world.pass(120)
    world.rename({ instance: 'new' })
    world.add('h2', 'old')
    await world.pass(120)
    expect(world.messages).toEqual([paged])

    world.broken.add('h2')
    await world.pass(70)
    world.broken.delete('h1')
    await world.pass(60)
    expect(world.messages).toEqual([paged, paged, 'resolved old: new is down'])
  })
})

describe('a target that gets another team', { timeout: 120_000 }, () => {
  it.each([
    ['ops', {}, false],
    ['', {}, false],
    ['ops', { instance: 'new' }, true],
  ])('keeps its outage with the old team, and the next one is for "%s" (%j)', async (team, changes, isHive) => {
    const world = startWorld([down], { isHive })
    world.targets.h1.team = 'shop'
    await world.pass(120)
    world.rename({ team, ...changes })
    await world.pass(120)
    expect(world.messages.splice(0)).toEqual(['firing old of shop: old is down'])

    world.broken.clear()
    await world.pass(60)
    world.broken.add('h1')
    await world.pass(70)
    const { instance } = world.targets.h1
    expect(world.messages).toEqual([
      `resolved old of shop: ${instance} is down`,
      `firing ${instance}${team && ` of ${team}`}: ${instance} is down`,
    ])
  })

  it('pages once for an outage that only the last old samples show at first', async () => {
    const world = startWorld([{ ...down, expr: 'max_over_time(broken[1m]) == 1', for: '0s' }])
    world.broken.clear()
    world.targets.h1.team = 'shop'
    await world.pass(120)
    world.rename({ team: 'ops' })
    // Discovery is late
    world.targets.h1.team = 'shop'
    world.broken.add('h1')
    await world.pass(22)
    world.targets.h1.team = 'ops'
    await world.pass(180)
    expect(world.messages).toEqual(['firing old of shop: old is down'])
  })

  it('keeps the alerts apart whose teams are set by their rule', async () => {
    const forTeam = (team: string) => `label_replace(broken == 1, "team", "${team}", "", "")`
    const world = startWorld([{ ...down, expr: `${forTeam('db')} or ${forTeam('web')} and on () up{team="ops"}` }])
    await world.pass(120)
    world.rename({ team: 'ops' })
    await world.pass(120)
    expect(world.messages).toEqual(['firing old of db: old is down', 'firing old of web: old is down'])
  })
})

describe('a removal', { timeout: 120_000 }, () => {
  const lasting = { ...down, keep_firing_for: '10m' }

  it.each([false, true])('ends the alert of a target at once, and says so (hive: %s)', async (isHive) => {
    const world = startWorld([{ ...lasting, expr: 'max_over_time(broken[3m]) == 1' }], { isHive })
    await world.pass(120)
    world.remove()
    await world.pass(35)
    const expected = [paged, 'resolved old: old was removed while this alert was firing: old is down']
    expect([world.messages, world.incidents()]).toEqual([expected, ['removed']])
    await world.pass(240)
    expect(world.messages).toEqual(expected)
  })

  it.each([false, true])('keeps a pending alert from paging (restart: %s)', async (restarts) => {
    const world = startWorld([{ ...down, for: '2m' }])
    await world.pass(115)
    if (restarts) world.crash()
    world.remove()
    if (restarts) world.start()
    await world.pass(360)
    expect([world.messages, world.incidents()]).toEqual([[], ['resolved']])
  })

  it('does not hide the outage of a target that is added again', async () => {
    const world = startWorld([down])
    await world.pass(120)
    world.remove()
    await world.pass(40)
    world.add('h1', 'old')
    await world.pass(70)
    expect(world.messages.map((message) => message.split(' ')[0])).toEqual(['firing', 'resolved', 'firing'])
  })

  it('is not assumed for a target that vanishes from discovery', async () => {
    const world = startWorld([down])
    await world.pass(120)
    delete world.targets.h1
    await world.pass(90)
    expect(world.messages).toEqual([paged, 'resolved old: old is down'])
  })

  it.each([false, true])('ends the alert of a saved rule, unless it has moved (hive: %s)', async (isHive) => {
    const world = startWorld([lasting], { isHive, isSaved: true })
    await world.pass(120)
    world.reload([{ name: 'moved', rules: [lasting] }])
    await world.pass(60)
    expect(world.messages).toEqual([paged])

    world.reload([])
    await world.pass(10)
    expect(world.messages).toEqual([
      paged,
      'resolved old: The rule Down was removed while this alert was firing: old is down',
    ])
    expect(world.incidents()).toEqual(['rule-removed'])
  })
})

describe('a firing built-in rule', { timeout: 120_000 }, () => {
  const builtInRules = { services: ['nginx'], down_after: '2m' }
  const text = 'nginx is not responding, or refuses its exporter at old'
  const turnedOff = { ...builtInRules, disabled: ['NginxDown'] }

  it.each([
    ['its name', false, turnedOff],
    ['its name, in a hive', true, turnedOff],
    ['its service', false, { services: [] }],
  ])('says that it was removed if it is turned off by %s', async (_, isHive, section) => {
    const world = startWorld([], { isHive, builtInRules })
    await world.pass(200)
    world.reload([], section)
    await world.pass(10)
    expect(world.messages).toEqual([
      `firing old: ${text}`,
      `resolved old: The rule NginxDown was removed while this alert was firing: ${text}`,
    ])
    expect(world.incidents()).toEqual(['rule-removed'])
  })

  it('keeps its alert if the section is missing for a moment', async () => {
    const world = startWorld([], { builtInRules })
    await world.pass(200)
    world.reload([], {})
    await world.pass(20)
    world.reload([])
    await world.pass(300)
    expect(world.messages).toEqual([`firing old: ${text}`])
  })
})

it.each([
  ['has turned read-only', (fault: number) => `node_filesystem_readonly{mountpoint="/"} ${fault}`],
  ['is no longer synchronized', (fault: number) => `node_timex_sync_status ${1 - fault}`],
  [
    'has failed',
    (fault: number) =>
      `node_systemd_units{state="failed"} ${fault}\nnode_systemd_unit_state{name="a",state="failed"} ${fault}`,
  ],
])('a rename does not resolve an alert that compares with the past: %s', { timeout: 60_000 }, async (text, metrics) => {
  const world = startWorld([], {
    builtInRules: { services: ['node'] },
    serviceMetrics: (isBroken) => `node_uname_info 1\nnode_cpu_seconds_total 1\n${metrics(Number(isBroken))}\n`,
  })
  const statuses = () => world.messages.filter((message) => message.includes(text)).map((one) => one.split(':')[0])
  world.broken.clear()
  await world.pass(600)
  world.broken.add('h1')
  await world.pass(2_000)
  expect(statuses()).toEqual(['firing old'])

  world.rename({ instance: 'new' })
  await world.pass(900)
  expect(statuses()).toEqual(['firing old'])

  world.broken.clear()
  await world.pass(300)
  expect(statuses()).toEqual(['firing old', 'resolved old'])
})
