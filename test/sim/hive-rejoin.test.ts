// The cable of a machine is pulled, and plugged in again. The machine `a` has the target on loopback. Flags have their
// defaults, and intervals are 15 s.
import { expect, it, onTestFinished, vi } from 'vitest'
import { acknowledgementDraft } from '../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { Peers } from '../../src/replication/peers/peers.ts'
import { notifiedWithin, started } from '../support/paging/cases.ts'
import { setCut } from '../support/paging/partitions.ts'
import { separateAlertmanager, type Site, type SiteOptions } from '../support/paging/site.ts'

vi.setConfig({ testTimeout: 120_000 })

const remoteHosts = ['h0', 'h1', 'h2', 'h3']
const groups = [
  { name: 'down', rules: [{ alert: 'Down', expr: 'up{instance!="localhost:80"} == 0', for: '10s' }] },
  { name: 'errors', rules: [{ alert: 'Errors', expr: 'errors > 0', for: '10s' }] },
  { name: 'absent', rules: [{ alert: 'Gone', expr: 'absent(errors{instance="h3:80"})' }] },
  {
    name: 'recorded',
    rules: [
      { record: 'job:up:sum', expr: 'sum(up)' },
      { alert: 'Few', expr: 'job:up:sum < 2' },
    ],
  },
]

/** A hive in which `Errors h0` has paged. The other hosts report errors or are down as the test says. */
async function hive(options: Partial<SiteOptions> = {}) {
  const states: Record<string, 'errors' | 'down'> = { h0: 'errors' }
  const expose = (host) => () => (states[host] === 'down' ? null : `errors ${Number(states[host] === 'errors')}`)
  const site = started({
    isHive: true,
    hosts: Object.fromEntries([...remoteHosts, 'localhost'].map((host) => [host, expose(host)])),
    rules: { '/rules.yml': groups },
    ...options,
    world: { replicas: options.names?.length ?? 3, ...options.world },
  })
  expect(await site.pagesWithin(90)).toEqual(['Errors h0 firing'])
  return { site, states }
}

const outside = [...remoteHosts, 'pager', `${separateAlertmanager}:9093`]

/** @returns a function that plugs the cable in. NATS reconnects later than HTTP. */
function unplug(site: Site, reached: readonly string[] = []) {
  const { world } = site
  const others = [...site.names.slice(1), ...outside].filter((host) => !reached.includes(host))
  setCut(site, others, true)
  world.nats.setCutOff('a', true)
  return (natsDelayMs = 3_000) => {
    setCut(site, others, false)
    world.clock.after(natsDelayMs, () => world.nats.setCutOff('a', false))
  }
}

const alertmanagerOf = ({ world }: Site, name: string) => world.node(name).alertmanager.alertmanager
function openAtPager({ pages }: Site) {
  const last = new Map(pages.map(({ alert, status }) => [alert, status]))
  return [...last.keys()].filter((alert) => last.get(alert) === 'firing').sort()
}
const unique = (pages: readonly string[]) => [...new Set(pages)]

it.each([
  { name: 'after 45 s', seconds: 45 },
  { name: 'after 52 s', seconds: 52, natsDelayMs: 0 },
  { name: 'after 200 s, long before NATS', seconds: 200, natsDelayMs: 40_000 },
  { name: 'while an attempt has waited for minutes', seconds: 120, options: { groupIntervalMs: 300_000 } },
  { name: 'with a separate Alertmanager', seconds: 100, options: { isSeparate: true } },
  { name: 'in a hive of two machines', seconds: 60, options: { names: ['a', 'b'] } },
])(
  'pages the real outages when a cable returns $name, and ends the false alerts',
  async ({ seconds, natsDelayMs, options }) => {
    const { site, states } = await hive(options)
    const plugIn = unplug(site)
    Object.assign(states, { h1: 'errors', h2: 'down', localhost: 'errors' })
    const pages = await site.pagesWithin(seconds)

    plugIn(natsDelayMs)
    pages.push(...(await site.pagesWithin(15)))
    expect(pages).toContain('Errors localhost firing')
    pages.push(...(await site.pagesWithin(100 + (options?.groupIntervalMs ?? 0) / 1000)))
    expect(pages).not.toContain('Errors localhost resolved')
    expect(openAtPager(site)).toEqual(['Down h2', 'Errors h0', 'Errors h1', 'Errors localhost'])

    // No incident of a false alert stays open
    for (const name of site.names)
      expect(
        site.world
          .node(name)
          .incidents.store.index.active.values()
          .reduce((sum, { size }) => sum + size, 0),
      ).toBe(4)
  },
)

it('leaves no page open for an outage that has ended during the partition', async () => {
  const { site, states } = await hive()
  states['h1'] = 'down'
  expect(await site.pagesWithin(60)).toEqual(['Down h1 firing'])

  const plugIn = unplug(site)
  delete states['h1']
  expect(await site.pagesWithin(100)).toEqual(['Down h1 resolved'])
  plugIn()
  await site.pagesWithin(120)
  expect(openAtPager(site)).toEqual(['Errors h0'])
})

it.each([
  { name: 'is being retried', overS: 60 },
  { name: 'has begun to wait for a connection', overS: 1 },
])('pages and then resolves an event on loopback that is over at the return, if it $name', async ({ overS }) => {
  const { site, states } = await hive({ groupIntervalMs: 300_000 })
  const plugIn = unplug(site)
  states['localhost'] = 'errors'
  await site.pagesWithin(60)
  delete states['localhost']
  await site.pagesWithin(30 + overS)

  plugIn()
  const ofEvent = (pages: string[]) => unique(pages.filter((page) => page.startsWith('Errors localhost')))
  expect(ofEvent(await site.pagesWithin(90))).toEqual(['Errors localhost firing'])
  expect(ofEvent(await site.pagesWithin(330))).toEqual(['Errors localhost resolved'])
})

it('resolves no alert of the majority that only `keep_firing_for` keeps', async () => {
  const kept = { name: 'kept', rules: [{ alert: 'Kept', expr: 'up == 0', keep_firing_for: '10m' }] }
  const { site, states } = await hive({ rules: { '/rules.yml': [groups[1], kept] } })
  const plugIn = unplug(site)
  await site.pagesWithin(10)
  states['h1'] = 'down'
  expect(await site.pagesWithin(45)).toContain('Kept h1 firing')
  delete states['h1']
  await site.pagesWithin(30)

  plugIn()
  expect(await site.pagesWithin(500)).not.toContain('Kept h1 resolved')
})

it('holds a first attempt that is due just after the return, and obeys a silence from the other side', async () => {
  const { site, states } = await hive()
  const plugIn = unplug(site)
  states['localhost'] = 'errors'
  await site.world.run(
    alertmanagerOf(site, 'b').silences.set({
      id: '',
      matcherSets: [[equals('instance', 'localhost:80')]],
      startsAtMs: null,
      endsAtMs: site.world.clock.nowMs() + 3_600_000,
      createdBy: 'test',
      comment: 'maintenance',
      annotations: [],
    }),
  )

  const { decisions } = alertmanagerOf(site, 'a')
  const groupOf = (alert: string) =>
    alertmanagerOf(site, 'a')
      .groups()
      .find(({ key }) => key.includes(alert))
  while (groupOf('localhost') === undefined) expect(await site.pagesWithin(0.5)).toEqual([])
  const group = groupOf('localhost')
  await site.pagesWithin((alertmanagerOf(site, 'a').untilDueMs(group) - 10) / 1000)
  plugIn()
  expect(await site.pagesWithin(120)).not.toContain('Errors localhost firing')
  expect(decisions.ofGroup(group.key).map(({ kind }) => kind)).toContain('silenced')
})

it('pages for its own outage behind a recorded sum, without waiting for `for` again', async () => {
  const rules = [
    { record: 'some:errors:sum', expr: 'sum(errors{instance!="h0:80"})' },
    { alert: 'Summed', expr: 'some:errors:sum > 0', for: '1m' },
  ]
  const { site, states } = await hive({ rules: { '/rules.yml': [...groups, { name: 'summed', rules }] } })
  const plugIn = unplug(site)
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(130)).toEqual([])

  plugIn()
  expect(await site.pagesWithin(35)).toEqual(expect.arrayContaining(['Errors localhost firing', 'Summed firing']))
  expect(await site.pagesWithin(60)).not.toContain('Summed resolved')
})

it('pages within 15 s if no node sends its state, and shows the hold', async () => {
  const { site, states } = await hive()
  const plugIn = unplug(site)
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(60)).toEqual([])

  const { request } = Peers.prototype
  const hanging = vi.spyOn(Peers.prototype, 'request').mockImplementation(function (node, message, ...rest) {
    return message.kind === 'gossip' ? new Promise(() => {}) : request.call(this, node, message, ...rest)
  })
  onTestFinished(() => hanging.mockRestore())
  plugIn()
  expect(await site.pagesWithin(8)).toEqual([])
  const { peer, decisions } = alertmanagerOf(site, 'a')
  expect(peer.status()).toBe('settling')
  const reasons = [...decisions.groups()].flatMap(([, all]) => all.filter(({ kind }) => kind === 'held'))
  expect(reasons.at(0)?.why).toContain('was cut off')

  expect(await site.pagesWithin(7)).toContain('Errors localhost firing')
  expect(peer.status()).toBe('ready')
})

it('pages at once while it reaches the pager but no node, and that page is not resolved at its return', async () => {
  const { site, states } = await hive()
  const plugIn = unplug(site, outside)
  await site.pagesWithin(20)
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(notifiedWithin + 15)).toEqual(['Errors localhost firing'])
  const { wallMs, startsAtMs } = site.pages.at(-1)
  // `group_wait` is 2 s
  expect(wallMs - startsAtMs).toBeLessThan(2_500)

  plugIn(20_000)
  expect(await site.pagesWithin(120)).toEqual([])
})

it('pages its own outage if the one of two machines that has NATS is unplugged', async () => {
  const { site, states } = await hive({ names: ['a', 'b'], intervalMs: 5_000 })
  setCut(site, ['b', ...outside], true)
  site.world.nats.setCutOff('b', true)
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(50)).toEqual([])

  setCut(site, ['b', ...outside], false)
  site.world.nats.setCutOff('b', false)
  expect(await site.pagesWithin(15)).toContain('Errors localhost firing')
  await site.pagesWithin(120)
  expect(openAtPager(site)).toEqual(['Errors h0', 'Errors localhost'])
})

it('pages without any other node after the pager was down, although its timeout is short', async () => {
  const { site, states } = await hive({ names: ['a', 'b'], pagerTimeoutMs: 2_000 })
  unplug(site, remoteHosts)
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(60)).toEqual([])

  setCut(site, ['pager'], false)
  expect(await site.pagesWithin(20)).toEqual(['Errors localhost firing'])
})

async function acknowledgeLoopback(site: Site, node: string) {
  const { world } = site
  const alertmanager = alertmanagerOf(site, node)
  const alert = [...alertmanager.alerts()].find(({ identity }) => identity.labels.includes('localhost:80'))
  const details = { name: 'Ada', note: '', endsAtMs: world.clock.nowMs() + 86_400_000 }
  await world.run(alertmanager.silences.set(acknowledgementDraft(alert, details)))
}

it.each([45, 80])('pages for an acknowledged alert that fired again %i s before the return', async (beforeS) => {
  const { site, states } = await hive({ groupIntervalMs: 120_000 })
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(90)).toContain('Errors localhost firing')
  await acknowledgeLoopback(site, 'b')
  await site.pagesWithin(20)

  // The other nodes still see the last sample of the first outage
  const plugIn = unplug(site, remoteHosts)
  await site.pagesWithin(30)
  delete states['localhost']
  await site.pagesWithin(40)
  states['localhost'] = 'errors'
  await site.pagesWithin(beforeS)
  plugIn()
  expect(await site.pagesWithin(300)).toEqual(['Errors localhost firing'])

  // A node that has missed the resolution can acknowledge the new incident for all
  await acknowledgeLoopback(site, 'c')
  expect(await site.pagesWithin(150)).toEqual([])
  for (const name of site.names) {
    const alertmanager = alertmanagerOf(site, name)
    const alert = [...alertmanager.alerts()].find(({ identity }) => identity.labels.includes('localhost:80'))
    expect(alertmanager.suppressionOf(alert).silencedBy, name).toHaveLength(1)
  }
})

it('does not take a step of the clock for a new incident of an acknowledged alert', async () => {
  const { site, states } = await hive()
  states['localhost'] = 'errors'
  expect(await site.pagesWithin(90)).toContain('Errors localhost firing')
  await acknowledgeLoopback(site, 'b')
  site.world.clock.jumpWall(600_000)
  expect(await site.pagesWithin(240)).toEqual([])
})
