// One outage is one page, and no outage is hidden behind another.
import { describe, expect, it } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { settingLabels } from '../../src/core/model/targets/setting-labels.ts'
import { Network, type NetworkOptions, type Targets } from '../support/paging/network.ts'

const behind = (name: string) => ({ [settingLabels.behind]: name })
const machine = (name: string, labels = {}): Targets => ({
  [name]: { machine: name, ...labels },
  [`${name}-pg`]: { machine: name, job: 'postgres', ...labels },
  [`${name}-www`]: { machine: name, job: 'site', ...labels },
})
const db = machine('db')
const onDb = Object.keys(db)
const dbIsDown = 'db is down: no reply. This affects node, postgres, site'

const office = { router: { job: 'site' }, ...machine('db', behind('router')), nas: behind('router') }
const inOffice = Object.keys(office)
const routerIsDown = 'router is down: no reply. This affects db, nas'

const pair = (router = {}, nas = {}): Targets => ({
  router: { job: 'site', ...router },
  nas: { ...behind('router'), ...nas },
})
const both = ['router', 'nas']
const routerWithNas = 'router is down: no reply. This affects nas'
const nasAlone = 'nas is down: no reply'

async function started(targets: Targets, options?: NetworkOptions): Promise<Network> {
  const network = new Network(targets, options)
  expect(await network.messages(1)).toEqual([])
  return network
}

describe('a machine', () => {
  it.each([[['alertname']], [['alertname', 'instance', 'severity']]])('pages once, grouped by %s', async (group_by) => {
    const network = await started(db, { route: { group_by } })
    expect(await network.messages(8, onDb)).toEqual([dbIsDown])
    expect(network.bodies[0].alerts[0].annotations.description).toBe(
      'Affected:\n- db (node)\n- db-pg (postgres)\n- db-www (site)',
    )
    const { fingerprint } = network.alertOf('db').identity
    expect(network.alertmanager.suppressionOf(network.alertOf('db-www')).inhibitedBy).toEqual([fingerprint])

    // Its programs start one after the other
    expect(await network.messages(1, ['db-pg'])).toEqual([])
    expect(await network.messages(20, [])).toEqual([`resolved: ${dbIsDown}`])
  })

  it('is the host of targets without the label', async () => {
    const network = await started({ a: { address: 'db:1' }, b: { address: 'db:2', job: 'site' } })
    expect(await network.messages(8, ['a', 'b'])).toEqual(['db is down: no reply. This affects node, site'])
  })

  it('is alive while one target works, and its death is news', async () => {
    const network = await started(db)
    expect(await network.messages(8, ['db'])).toEqual(['db is down: no reply'])
    await network.acknowledge('db')
    expect(await network.messages(0.5, onDb)).toEqual([])
    expect(await network.messages(3, ['db'])).toEqual([])
    expect(await network.messages(8, onDb)).toEqual(['db is down: no reply. This affects postgres, site'])
  })

  it.each(['db', 'db-www'])('pages for %s if that stays down after the acknowledged outage', async (name) => {
    const network = await started(db)
    await network.messages(8, onDb)
    await network.acknowledge('db')
    const others = name === 'db' ? [] : [`resolved: ${dbIsDown}`]
    expect(await network.messages(4, [name])).toEqual([`${name} is down: no reply`, ...others])
    expect(await network.messages(10)).toEqual([])
  })

  it.each(['acknowledged', 'silenced'])('sends no reminder once it is %s', async (how) => {
    const network = await started(db, { route: { repeat_interval: '4m' } })
    expect(await network.messages(7, onDb)).toEqual([dbIsDown])
    await (how === 'silenced' ? network.silence('instance', 'db') : network.acknowledge('db'))
    expect(await network.messages(10)).toEqual([])
  })

  it('is not hidden by an earlier silence of one exporter', async () => {
    const network = await started(db)
    await network.silence('instance', 'db')
    expect(await network.messages(8, onDb)).toEqual(['db-pg is down: no reply', 'db-www is down: no reply'])
  })

  it('stays one outage when a target is added or removed', async () => {
    const network = await started(db)
    await network.messages(8, onDb)
    await network.acknowledge('db')
    const { 'db-pg': _, ...others } = db
    network.configure({ ...others, late: { machine: 'db' } })
    expect(await network.messages(8, [...onDb, 'late'])).toEqual(['late is down: no reply'])
  })
})

describe('targets behind a router', () => {
  it.each([false, true])('page once for all levels, through restarts (hive: %s)', async (isHive) => {
    const network = await started(office, { isHive })
    expect(await network.messages(8, inOffice)).toEqual([routerIsDown])
    for (const downMinutes of [0, 10]) {
      network.site.kill()
      await network.messages(downMinutes)
      network.site.start()
      expect(await network.messages(4)).toEqual([])
    }
    expect(await network.messages(6, [])).toEqual([`resolved: ${routerIsDown}`])
  })

  it('stay inhibited if their rule is on another node than that of the router, and that node dies', async () => {
    const network = await started(office, { isHive: true })
    const { site } = network
    expect(await network.messages(7, inOffice)).toEqual([routerIsDown])

    const { nodes } = site.world
    const requests = nodes.map(({ roles }) => roles.control.request(channels.ruleGroups, null))
    const groupNames = (await site.world.run(Promise.all(requests))).map((groups) => groups.map(({ name }) => name))
    const owner = groupNames.findIndex((names) => names.includes('SiteDown'))
    expect(groupNames[owner]).toEqual(['SiteDown'])
    site.kill([nodes[owner].name])
    expect(await network.messages(5)).toEqual([])
    expect(await network.messages(5, onDb)).toEqual([dbIsDown, `resolved: ${routerIsDown}`])
  })

  it('page if they fail later than the acknowledged router', async () => {
    const network = await started(office)
    expect(await network.messages(8, ['router'])).toEqual(['router is down: no reply'])
    await network.acknowledge('router')
    expect(await network.messages(8, ['router', ...onDb])).toEqual([dbIsDown])
  })

  it('page if they still fail after it has recovered', async () => {
    const network = await started(office)
    await network.messages(8, inOffice)
    await network.acknowledge('router')
    expect(await network.messages(4, onDb)).toEqual([dbIsDown, `resolved: ${routerIsDown}`])
  })

  it('page if it is removed', async () => {
    const network = await started(pair())
    await network.messages(8, both)
    network.configure({ nas: behind('router') })
    expect(await network.messages(3)).toContain(nasAlone)
  })

  it('wait for a router that notices the failure later, and say so', async () => {
    const network = await started(pair())
    await network.messages(0.5, ['nas'])
    expect(await network.messages(8, both)).toEqual([routerWithNas])
    const decisions = network.alertmanager.decisions.ofGroup('{}:{alertname="TargetDown"}')
    expect(decisions.map(({ kind }) => kind)).toEqual(['joined', 'held', 'inhibited'])
  })

  it('stop waiting for a router that recovers', async () => {
    const network = await started(pair())
    await network.messages(0.5, ['nas'])
    await network.messages(4.6, both)
    expect(await network.messages(1, ['nas'])).toEqual([nasAlone])
  })

  it('do not wait for a router that may be down for longer, and get their resolution', async () => {
    const network = await started(pair({}, { after: '1m' }))
    expect(await network.messages(1.7, both)).toEqual([nasAlone])
    expect(await network.messages(6)).toEqual([routerWithNas])
    expect(await network.messages(5, [])).toEqual([`resolved: ${nasAlone}`, `resolved: ${routerWithNas}`])
  })

  it('have the time of their own interval to fail and to recover', async () => {
    const network = await started(pair({}, { __scrape_interval__: '4m' }))
    await network.messages(4)
    expect(await network.messages(12, both)).toEqual([routerWithNas])
    expect(await network.messages(10, [])).toEqual([`resolved: ${routerWithNas}`])
  })

  it('are covered by an earlier silence that names the router', async () => {
    const network = await started(office)
    await network.silence('instance', 'router')
    expect(await network.messages(8, inOffice)).toEqual([])
  })

  it('neither page again nor lose their resolution when the rules are upgraded', async () => {
    const network = await started(pair(), { marksRules: false })
    expect(await network.messages(8, both)).toEqual([nasAlone, 'router is down: no reply'])
    network.configure(pair())
    expect(await network.messages(4)).toEqual([])
    expect(await network.messages(5, [])).toEqual([`resolved: ${nasAlone}`, `resolved: ${routerWithNas}`])
  })

  const ofRouter = (settings: object) => ({ route: { routes: [{ matchers: ['instance=router'], ...settings }] } })
  const always = { time_intervals: [{ name: 'always', time_intervals: [{ years: ['2000:2100'] }] }] }
  const rule = { source_matchers: ['instance=nas'], target_matchers: ['instance=router'] }
  it.each([
    ['has another receiver', pair(), ofRouter({ receiver: 'other' }), [`to other: ${routerWithNas}`]],
    ['is muted by time', pair(), { ...ofRouter({ mute_time_intervals: ['always'] }), alertmanager: always }, []],
    ['has a slower route', pair(), ofRouter({ group_wait: '1h' }), []],
    ['is inhibited', pair(), { alertmanager: { inhibit_rules: [rule] } }, []],
    ['is less severe', pair({ urgency: 'warning' }), {}, [routerWithNas]],
    ['is behind them', pair(behind('nas')), {}, ['router is down: no reply']],
  ])('page if the router %s', async (_, targets, options, others) => {
    const network = await started(targets, options)
    expect(await network.messages(8, both)).toEqual([nasAlone, ...others])
  })

  it.each([
    ['only they', 'instance=nas', 'team', [routerWithNas]],
    ['they and the router', 'instance=~.+', 'other', [nasAlone, `to other: ${routerWithNas}`]],
  ])('are shown as held only if they are, when %s also reach an empty receiver', async (_, matcher, receiver, sent) => {
    const routes = [
      { matchers: [matcher], receiver: 'nobody', continue: true },
      { matchers: ['instance=router'], receiver },
      { receiver: 'team' },
    ]
    const channels = ['team', 'other'].map((name) => ({ name, webhook_configs: [{ url: 'http://hook/' }] }))
    const alertmanager = { receivers: [...channels, { name: 'nobody' }] }
    const network = await started(pair(), { route: { routes }, alertmanager })
    expect(await network.messages(8, both)).toEqual(sent)

    const { store } = network.site.world.server('a').incidents
    const events = [...store.index.entries()].flatMap((entry) => store.read(entry).events)
    const isHeld = !sent.includes(nasAlone)
    expect(events.some(({ kind }) => kind === 'inhibited')).toBe(isHeld)
    expect(network.alertmanager.suppressionOf(network.alertOf('nas')).inhibitedBy.length > 0).toBe(isHeld)
  })
})

describe('with the built-in rule, a target that fails again while it starts', () => {
  /** Returns the statuses of the messages after an outage of all targets. */
  async function recovery(targets: Targets, name: string, failsForMinutes: number): Promise<string[]> {
    const network = await started(targets, { isBuiltIn: true })
    expect(await network.messages(7, Object.keys(targets))).toHaveLength(1)
    await network.messages(0.75, [])
    await network.messages(failsForMinutes, [name])
    await network.messages(6, [])
    return network.bodies.slice(1).flatMap(({ alerts }) => alerts.map(({ status }) => status))
  }

  it.each([
    ['nas', pair()],
    ['db', db],
  ])('does not page once it is well: %s', async (name, targets) => {
    expect(await recovery(targets, name, 0.25)).toEqual(['resolved'])
  })

  it('pages if it goes on failing', async () => {
    expect(await recovery(pair(), 'nas', 3)).toContain('firing')
  })
})

describe('with the built-in rule, an acknowledged router that loses every fourth request', () => {
  async function summaries(isStillDown: (step: number) => boolean): Promise<string[]> {
    const network = await started(office, { isBuiltIn: true })
    expect(await network.messages(7, inOffice)).toHaveLength(1)
    await network.acknowledge('router')
    const messages: string[] = []
    for (let step = 0; step < 24; step++) {
      const down = [...(step % 4 === 0 ? ['router'] : []), ...(isStillDown(step) ? onDb : [])]
      messages.push(...(await network.messages(0.25, down)))
    }
    return messages
  }

  it('does not hide a machine that stays down', async () => {
    expect(await summaries(() => true)).toEqual([expect.stringMatching(/^db is down.* node, postgres, site$/)])
  })

  it('covers a machine that loses other requests', async () => {
    expect(await summaries((step) => step % 2 === 1)).toEqual([])
  })
})
