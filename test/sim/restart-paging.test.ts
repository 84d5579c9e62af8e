// Restarts, renames, restores and clock steps must not change what the pager gets. Each case also runs without its
// event, as a control. All flags have their defaults, and intervals are 15 s unless a case says otherwise.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { brokenRule, inOneGroup, notifiedWithin, paged, restart, started } from '../support/paging/cases.ts'
import { defaultGroupIntervalMs, heartbeatRule } from '../support/paging/site.ts'

const shapes = [
  { shape: 'a lone server', isHive: false },
  { shape: 'a hive', isHive: true },
]
const withAndWithout = (event: string) => [
  { how: `with ${event}`, hasEvent: true },
  { how: `without ${event} (control)`, hasEvent: false },
]

describe.each(shapes)('$shape', ({ isHive }) => {
  it.each(withAndWithout('a restart'))(
    'an alert that ends for 45 s is resolved and pages again, $how',
    async ({ hasEvent }) => {
      const { site, host } = await paged({ isHive })
      await restart(site, 5, hasEvent)
      // Long enough for the alert to be seen after the start
      expect(await site.pagesWithin(45)).toEqual([])
      host.broken = 0
      const pages = await site.pagesWithin(45)
      const listed = await site.query('ALERTS')
      host.broken = 1
      expect([...pages, ...(await site.pagesWithin(200))]).toEqual(['Broken h0 resolved', 'Broken h0 firing'])
      expect(listed).toEqual([])
    },
  )

  it.each(withAndWithout('a restart'))(
    'an alert that ended is resolved within two scrapes and two evaluations, $how',
    async ({ hasEvent }) => {
      const { site, host } = await paged({ isHive })
      host.broken = 0
      const pages = await restart(site, 20, hasEvent)
      expect([...pages, ...(await site.pagesWithin(2 * 15 + 2 * 15 + defaultGroupIntervalMs / 1000))]).toEqual([
        'Broken h0 resolved',
      ])
    },
  )

  it.each(withAndWithout('a restart'))(
    'alerts that ended do not count against the limit, $how',
    async ({ hasEvent }) => {
      let broken = [1, 1, 0]
      const site = started({
        isHive,
        hosts: { h0: () => broken.map((value, disk) => `broken{disk="d${disk}"} ${value}`).join('\n') },
        rules: { '/rules.yml': [{ name: 'g', limit: 2, rules: [brokenRule] }] },
      })
      expect(await site.pagesWithin(200)).toEqual(['Broken d0 h0 firing', 'Broken d1 h0 firing'])
      broken = [0, 0, 1]
      const pages = [
        ...(await restart(site, 20, hasEvent)),
        ...(await site.pagesWithin(2 * 15 + 2 * 15 + defaultGroupIntervalMs / 1000)),
      ]
      expect(pages.sort()).toEqual(['Broken d0 h0 resolved', 'Broken d1 h0 resolved', 'Broken d2 h0 firing'])
      expect(await site.pagesWithin(300)).toEqual([])
    },
  )

  it.each(withAndWithout('a downtime of 35 s'))(
    'a healthy exporter does not page as absent, $how',
    async ({ hasEvent }) => {
      // Each group has other slots, and in a hive another owner
      const groups = ['g0', 'g1', 'g2', 'g3'].map((name) => ({
        name,
        labels: { group: name },
        rules: [
          { record: 'recorded', expr: 'alive' },
          { alert: 'Gone', expr: 'absent_over_time(alive[10s])', for: '20s' },
        ],
      }))
      const site = started({
        isHive,
        intervalMs: 5_000,
        hosts: { h0: () => 'alive 1' },
        rules: { '/rules.yml': groups },
      })
      expect(await site.pagesWithin(120)).toEqual([])
      await restart(site, 35, hasEvent)
      expect(await site.pagesWithin(180)).toEqual([])
    },
  )

  it.each(withAndWithout('a restart'))(
    'an alert that reads a slower recording group keeps firing, $how',
    async ({ hasEvent }) => {
      // Queries look back five minutes, so the recorded series disappears if one slot is skipped
      const slow = { name: 'slow', interval: '4m', rules: [{ record: 'slow:broken', expr: 'broken' }] }
      const quick = { name: 'quick', rules: [{ alert: 'Broken', expr: 'slow:broken == 1' }] }
      const site = started({ isHive, hosts: { h0: () => 'broken 1' }, rules: { '/rules.yml': [slow, quick] } })
      expect(await site.pagesWithin(520)).toEqual(['Broken h0 firing'])
      const [{ value }] = await site.query('time() - timestamp(slow:broken)')
      await site.pagesWithin((480 - Number(value[1]) - 10) % 240)
      await restart(site, 20, hasEvent)
      expect(await site.pagesWithin(500)).toEqual([])
    },
  )

  describe.each([
    { renamed: 'a renamed group', file: '/rules.yml', name: 'other' },
    { renamed: 'a renamed file', file: '/other.yml', name: 'g' },
    { renamed: 'the same names (control)', file: '/rules.yml', name: 'g' },
  ])('with $renamed', ({ file, name }) => {
    it.each(['a reload', 'a restart', 'a downtime of two hours'])(
      'an alert keeps firing through %s, and is resolved when it ends',
      async (event) => {
        // Longer than the four resend delays after which the Alertmanager lets an alert expire
        const rules = [{ ...brokenRule, for: '5m' }]
        const host = { broken: 1 }
        const site = started({ isHive, hosts: { h0: () => `broken ${host.broken}` }, rules: inOneGroup(...rules) })
        expect(await site.pagesWithin(380)).toEqual(['Broken h0 firing'])
        if (event !== 'a reload') await site.stop()
        if (event === 'a downtime of two hours') await site.pagesWithin(7_200)
        site.install({ [file]: [{ name, rules }] })
        site.start()
        expect(await site.pagesWithin(400)).toEqual([])
        expect(await site.query('ALERTS')).toMatchObject([{ metric: { alertstate: 'firing' } }])
        host.broken = 0
        expect(await site.pagesWithin(notifiedWithin)).toEqual(['Broken h0 resolved'])
      },
    )
  })

  describe.each([
    { step: 'set back ten minutes', byMs: -600_000 },
    { step: 'set ahead ten minutes', byMs: 600_000 },
    { step: 'left alone (control)', byMs: 0 },
  ])('with the clock $step', ({ byMs }) => {
    async function stepped() {
      const broken = { h0: 0, h1: 0, h2: 0 }
      const hosts = Object.fromEntries(Object.keys(broken).map((host) => [host, () => `broken ${broken[host]}`]))
      const gone = { alert: 'Gone', expr: 'absent(broken)', for: '1m' }
      const site = started({ isHive, hosts, rules: inOneGroup({ ...brokenRule, for: '30s' }, gone) })
      // Ten minutes before the step, the samples say something else than at the step
      broken.h2 = 1
      expect(await site.pagesWithin(300)).toEqual(['Broken h2 firing'])
      Object.assign(broken, { h0: 1, h2: 0 })
      expect(await site.pagesWithin(400)).toEqual(['Broken h0 firing', 'Broken h2 resolved'])
      site.world.clock.jumpWall(byMs)
      return { site, broken }
    }

    it('nothing pages or is resolved while the hosts stay as they are', async () => {
      const { site } = await stepped()
      expect(await site.pagesWithin(720)).toEqual([])
    })

    it('a new outage pages, and one that ends is resolved', async () => {
      const { site, broken } = await stepped()
      Object.assign(broken, { h0: 0, h1: 1 })
      // After a step back, alerts end only when every target has been scraped again
      const waitSeconds = byMs < 0 ? 2 * 15 + 10 : 0
      expect(await site.pagesWithin(waitSeconds + 2 * 15 + 30 + notifiedWithin)).toEqual([
        'Broken h0 resolved',
        'Broken h1 firing',
      ])
      expect(await site.pagesWithin(660)).toEqual([])
    })
  })
})

describe.each([
  { copy: 'a backup', hasAlerts: false, healthySeconds: 600 },
  { copy: 'a copy of the whole disk', hasAlerts: true, healthySeconds: 90 },
])('$copy in which an alert fires', ({ hasAlerts, healthySeconds }) => {
  it.each(withAndWithout('a restore two hours later'))(
    'does not swallow the next page of that alert, $how',
    async ({ hasEvent }) => {
      const { site, host } = await paged({ isHive: false })
      const copy = site.world.disk('a').copy(seededRng(1))
      // Backups have the notification log, but not the Alertmanager's alerts
      if (!hasAlerts) copy.remove('/alertmanager/alerts')
      host.broken = 0
      expect(await site.pagesWithin(60)).toEqual(['Broken h0 resolved'])
      await site.stop()
      await site.pagesWithin(7_200)
      if (hasEvent) site.world.replaceDisk('a', copy)
      site.start()
      // The copy does not know that the resolution was sent
      expect(hasEvent ? [[], ['Broken h0 resolved']] : [[]]).toContainEqual(await site.pagesWithin(healthySeconds))
      host.broken = 1
      expect(await site.pagesWithin(notifiedWithin)).toEqual(['Broken h0 firing'])
    },
  )
})

it.each([
  { names: 'the same record name', records: { prod: 'env:broken', stage: 'env:broken' } },
  { names: 'different record names (control)', records: { prod: 'prod:broken', stage: 'stage:broken' } },
])(
  "groups of one name in two folders do not end each other's series at joins and restarts, with $names",
  async ({ records }) => {
    // Both groups have the same slots. One has a chain of rules to evaluate first, so it writes its result later
    const chain = [1, 2, 3, 4, 5].map((i) => ({ record: `chain:step${i}`, expr: `chain:step${i - 1} or vector(0)` }))
    const groupsOf = (env: string) => [
      { name: 'g', rules: [...(env === 'stage' ? chain : []), { record: records[env], expr: `broken{env="${env}"}` }] },
      { name: 'alerts', interval: '5s', rules: [{ alert: 'Broken', expr: `${records[env]}{env="${env}"} == 1` }] },
    ]
    const site = started({
      isHive: true,
      hosts: { h0: () => 'broken{env="prod"} 1\nbroken{env="stage"} 1' },
      rules: { '/prod/rules.yml': groupsOf('prod'), '/stage/rules.yml': groupsOf('stage') },
    })
    const pages = await site.pagesWithin(200)
    site.start(['d'])
    for (const name of site.names) {
      pages.push(...(await site.pagesWithin(60)))
      await site.stop([name])
      site.start([name])
    }
    pages.push(...(await site.pagesWithin(200)))
    // A staleness marker hides a series from the steps that follow it
    const hidden = await site.query('count_over_time({__name__=~".+:broken"}[6m:1s]) < 360')
    expect({ pages, hidden }).toEqual({ pages: ['Broken prod h0 firing', 'Broken stage h0 firing'], hidden: [] })
  },
)

describe.each(['a', 'b', 'c'])('a hive of which only %s is left', (survivor) => {
  it.each(withAndWithout('NATS dead too'))(
    'pages for a new outage or stops its heartbeat, $how',
    async ({ hasEvent }) => {
      const hosts = ['h0', 'h1', 'h2']
      let broken = 0
      const site = started({
        isHive: true,
        hosts: Object.fromEntries(hosts.map((host) => [host, () => `broken ${broken}`])),
        rules: {
          '/rules.yml': [
            { name: 'heartbeat', rules: [heartbeatRule] },
            { name: 'hosts', rules: [brokenRule] },
          ],
        },
      })
      expect(await site.pagesWithin(200)).toEqual([])
      expect(site.heartbeatsMs.length).toBeGreaterThan(2)
      if (hasEvent) site.world.nats.setDown(true)
      for (const name of site.names.filter((one) => one !== survivor)) {
        site.kill([name])
        // With NATS, the others replace the replicas of a dead node
        if (!hasEvent) await site.pagesWithin(90)
      }
      await site.pagesWithin(30)
      broken = 1
      const outageMs = site.nowMs
      const pages = await site.pagesWithin(600)
      const lateHeartbeats = site.heartbeatsMs.filter((atMs) => atMs > outageMs + 300_000).length
      if (!hasEvent) expect(lateHeartbeats).toBeGreaterThan(0)
      if (lateHeartbeats > 0) expect(pages).toEqual(hosts.map((host) => `Broken ${host} firing`))
    },
  )
})
