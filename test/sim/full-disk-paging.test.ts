// While no sample can be stored, outages must page and resolve as on a healthy server. Intervals are 15 s.
import { describe, expect, it } from 'vitest'
import { variants } from '../support/long-tests.ts'
import { brokenRule, inOneGroup, notifiedWithin, restart, started } from '../support/paging/cases.ts'
import type { Site } from '../support/paging/site.ts'

const setFree = (site: Site, bytes: number) => {
  for (const name of site.names) site.world.disk(name).setFree(bytes)
  // NATS shares these disks
  if (site.names.length > 1) for (const shard of [0, 1]) site.world.nats.limit(shard, bytes)
}
const fill = (site: Site) => setFree(site, 0)
const makeRoom = (site: Site) => setFree(site, 2 ** 40)

/** The gauges of a server that are 1. */
async function raised(site: Site, server = site.names[0]): Promise<string[]> {
  const families = await site.world.server(server).metrics.gather()
  return families
    .filter(({ name }) => name === 'promhive_storage_failing' || name === 'promhive_rules_lack_samples')
    .flatMap(({ name, samples }) => samples.filter(({ value }) => value === 1).map(({ labels }) => labels[1] ?? name))
}

async function ruleFailures(site: Site): Promise<number> {
  const families = await Promise.all(site.names.map((name) => site.world.server(name).metrics.gather()))
  const counters = families.flat().filter(({ name }) => name === 'prometheus_rule_evaluation_failures_total')
  expect(counters).not.toEqual([])
  return counters.flatMap(({ samples }) => samples).reduce((sum, { value }) => sum + value, 0)
}

/** Each outage has another path to its alert. `Gone` and `Stalled` must stay quiet while the hosts are as they are. */
async function watching(isHive: boolean) {
  const state = { broken: 0, hasSeries: false, errors: 0, isErring: false, requests: 0 }
  const hosts = {
    h0: () => `broken ${state.broken}`,
    h1: () => (state.hasSeries ? 'appears 1' : 'other 1'),
    h2: () => `errors ${(state.errors += Number(state.isErring))}\nrequests ${state.requests++}`,
  }
  const recording = { name: 'recording', rules: [{ record: 'errors:rate', expr: 'rate(errors[1m])' }] }
  const alerting = {
    name: 'alerting',
    rules: [
      { ...brokenRule, for: '30s' },
      { alert: 'Appeared', expr: 'appears' },
      { alert: 'Erring', expr: 'errors:rate > 0' },
      { alert: 'Gone', expr: 'absent(broken)', for: '1m' },
      { alert: 'Stalled', expr: 'increase(requests[6m]) < 15 and on () requests > 30' },
    ],
  }
  const site = started({ isHive, hosts, rules: { '/rules.yml': [recording, alerting] } })
  expect(await site.pagesWithin(120)).toEqual([])

  const setOutage = async (isOn: boolean): Promise<void> => {
    Object.assign(state, { broken: Number(isOn), hasSeries: isOn, isErring: isOn })
    const pages = await site.pagesWithin(notifiedWithin + 90)
    const status = isOn ? 'firing' : 'resolved'
    expect(pages.sort()).toEqual([`Appeared h1 ${status}`, `Broken h0 ${status}`, `Erring h2 ${status}`])
  }
  return { site, setOutage }
}

/** An agent that sends its targets' `up` and a counter in order, and repeats a request until it is accepted. */
function startAgent(site: Site, dbInstance = 'db') {
  const { clock } = site.world
  const agent = { isPaused: false, isDbUp: false }
  const series = [
    ['__name__', 'up', 'instance', dbInstance, 'job', 'agent'],
    ['__name__', 'up', 'instance', 'web', 'job', 'agent'],
    ['__name__', 'requests', 'instance', 'web', 'job', 'agent'],
  ]
  const backlog: { timeMs: number; values: Float64Array }[] = []
  const scrape = (): void => {
    backlog.push({ timeMs: clock.nowMs(), values: Float64Array.of(Number(agent.isDbUp), 1, site.nowMs / 1000) })
    clock.after(15_000, scrape)
  }
  const send = async (): Promise<void> => {
    const appender = site.world.server('a')?.storage.appender.receiving()
    if (appender !== undefined && backlog.length > 0 && !agent.isPaused) {
      site.world.server('a').roles.ruleStore.noteReceived()
      const handles = Uint32Array.from(series, (labels) => appender.open(labels))
      await appender.append({ length: 3, handles, times: null, ...backlog[0] }).then(
        () => backlog.shift(),
        () => {},
      )
      for (const handle of handles) appender.release(handle)
    }
    clock.after(2_000, () => void send())
  }
  scrape()
  void send()
  return agent
}

/** The agent's `Down db` has paged. Its other target and the scraped host are healthy. */
async function watchingAgent(isHive: boolean) {
  const host = { isUp: true, requests: 0, step: 15 }
  const hosts = { h0: () => (host.isUp ? `requests ${(host.requests += host.step)}\nlocal 1` : null) }
  const rules = inOneGroup(
    // With `unless`, a result that lacks any other samples would begin no alert
    { alert: 'Down', expr: 'up == 0 unless on (instance) maintenance', for: '30s' },
    { alert: 'Slow', expr: 'rate(requests[2m]) < 0.5', for: '90s' },
    { alert: 'WebGone', expr: 'absent(up{instance="web"})', for: '1m' },
    // The samples of a refused sender leave the two sides at different times
    { alert: 'NoRequests', expr: 'up{instance="web"} unless on (instance) last_over_time(requests[2m])', for: '30s' },
    { alert: 'Left', expr: 'up{job="agent"} offset 3m unless up' },
    { alert: 'LocalGone', expr: 'absent(local)', for: '1m' },
  )
  const site = started({ isHive, hosts, rules })
  await site.pagesWithin(20)
  const agent = startAgent(site)
  expect(await site.pagesWithin(200)).toEqual(['Down db firing'])
  return { site, host, agent }
}

describe.each([
  { shape: 'a lone server', isHive: false },
  { shape: 'a hive', isHive: true },
])('$shape', ({ isHive }) => {
  /** A hive is much slower to simulate. */
  const rowsOf = <T>(rows: readonly T[]): readonly T[] => (isHive ? variants(rows) : rows)

  it.each(
    rowsOf([
      { how: 'on a full disk', fail: fill },
      { how: 'with room (control)', fail: makeRoom },
    ]),
  )('pages and resolves $how, and is quiet when room returns', async ({ fail }) => {
    const { site, setOutage } = await watching(isHive)
    fail(site)
    await setOutage(true)
    expect(await site.pagesWithin(400)).toEqual([])
    await setOutage(false)
    expect(await raised(site)).toEqual(fail === fill ? ['disk-full'] : [])

    await setOutage(true)
    makeRoom(site)
    expect(await site.pagesWithin(400)).toEqual([])
    expect(await raised(site)).toEqual([])
    expect(await site.query('broken')).toMatchObject([{ value: [expect.anything(), '1'] }])
    await setOutage(false)
  })

  it('does not report that the rules lack samples when the disk fills', async () => {
    const { site } = await watching(isHive)
    fill(site)
    await site.pagesWithin(45)
    for (const name of site.names) expect(await raised(site, name)).not.toContain('promhive_rules_lack_samples')
  })

  it('resolves what fired before the disk was full', async () => {
    const { site, setOutage } = await watching(isHive)
    await setOutage(true)
    fill(site)
    expect(await site.pagesWithin(400)).toEqual([])
    await setOutage(false)
  })

  it('keeps the alerts of a refused sender as they are until it has caught up, and pages for scrapes', async () => {
    const { site, host, agent } = await watchingAgent(isHive)
    fill(site)
    expect(await site.pagesWithin(420)).toEqual([])
    expect(await ruleFailures(site)).toBe(0)
    host.step = 0
    expect(await site.pagesWithin(210)).toEqual(['Slow h0 firing'])
    host.isUp = false
    // A host that is down has no rate
    expect(await site.pagesWithin(360)).toEqual(['Down h0 firing', 'LocalGone firing', 'Slow h0 resolved'])

    agent.isPaused = true
    makeRoom(site)
    expect(await site.pagesWithin(90)).toEqual([])
    Object.assign(agent, { isPaused: false, isDbUp: true })
    expect(await site.pagesWithin(300)).toEqual(['Down db resolved'])
  })

  it('ends the pending and firing alerts of scrapes while a sender is refused', async () => {
    const { site, host } = await watchingAgent(isHive)
    fill(site)
    expect(await site.pagesWithin(150)).toEqual([])
    for (let dip = 1; dip <= 3; dip++) {
      host.step = 0
      const pages = await site.pagesWithin(75)
      host.step = 15
      expect([...pages, ...(await site.pagesWithin(135))], `dip ${dip}`).toEqual([])
    }
    host.isUp = false
    expect(await site.pagesWithin(75)).toContain('Down h0 firing')
    host.isUp = true
    expect(await site.pagesWithin(notifiedWithin)).toContain('Down h0 resolved')
  })

  it('pages while the disk is full every other moment', async () => {
    const { site, setOutage } = await watching(isHive)
    let isFull = false
    const toggle = (): void => {
      isFull = !isFull
      setFree(site, isFull ? 0 : 2 ** 40)
      site.world.clock.after(isFull ? 7_000 : 23_000, toggle)
    }
    toggle()
    await setOutage(true)
    expect(await site.pagesWithin(400)).toEqual([])
    await setOutage(false)
  })

  it.each(
    rowsOf([
      { when: 'while it runs', isStopped: false },
      { when: 'while it is stopped', isStopped: true },
    ]),
  )('pages and resolves after the clock was set back $when, and replays nothing', async ({ isStopped }) => {
    const { site, setOutage } = await watching(isHive)
    await site.pagesWithin(240)
    await setOutage(true)
    await setOutage(false)
    await site.pagesWithin(60)

    if (isStopped) await site.stop()
    site.world.clock.jumpWall(-660_000)
    site.start()
    expect(await site.pagesWithin(60)).toEqual([])
    expect(await raised(site)).toEqual(['clock'])
    await setOutage(true)
    await setOutage(false)
    // The stored outage comes again meanwhile
    expect(await site.pagesWithin(400)).toEqual([])
    expect(await raised(site)).toEqual([])
    await setOutage(true)
  })
})

it('resolves the alerts of scrapes, but not of a refused sender, in a hive with one full node', async () => {
  const { site, host } = await watchingAgent(true)
  // A node refuses samples only if NATS does too
  fill(site)
  for (const name of ['b', 'c']) site.world.disk(name).setFree(2 ** 40)
  expect(await site.pagesWithin(360)).toEqual([])
  expect(await raised(site, 'a')).toContain('disk-full')
  expect(await raised(site, 'b')).not.toContain('disk-full')
  host.isUp = false
  expect(await site.pagesWithin(75)).toContain('Down h0 firing')
  host.isUp = true
  const pages = await site.pagesWithin(90)
  expect(pages.filter((page) => page.startsWith('Down'))).toEqual(['Down h0 resolved'])
})

describe('a lone server', () => {
  it.each(['an orderly stop', 'a crash'])('pages after %s on a full disk', async (event) => {
    const { site, setOutage } = await watching(false)
    fill(site)
    await site.pagesWithin(60)
    if (event === 'a crash') site.kill()
    else await site.stop()
    site.start()
    expect(await site.pagesWithin(60)).toEqual([])
    await setOutage(true)
    await setOutage(false)

    makeRoom(site)
    expect([...(await site.pagesWithin(360)), ...(await restart(site, 5)), ...(await site.pagesWithin(20))]).toEqual([])
    expect(await site.query('{__name__=~"broken|errors:rate"}')).toHaveLength(2)
  })

  it.each(['an orderly stop', 'a crash'])('remembers through %s what changed on a full disk', async (event) => {
    const host = { returns: 1, ends: 1, lasts: 0, waits: 0 }
    const hosts = { h0: () => Object.entries(host).map((entry) => entry.join(' ')).join('\n') } // prettier-ignore
    const rules = inOneGroup(
      { alert: 'Returns', expr: 'returns == 1' },
      { alert: 'Ends', expr: 'ends == 1' },
      { alert: 'Lasts', expr: 'lasts == 1', for: '10m' },
      { alert: 'Waits', expr: 'waits == 1', for: '20m' },
    )
    const site = started({ isHive: false, hosts, rules })
    expect((await site.pagesWithin(120)).sort()).toEqual(['Ends h0 firing', 'Returns h0 firing'])
    fill(site)
    Object.assign(host, { returns: 0, ends: 0, lasts: 1, waits: 1 })
    expect((await site.pagesWithin(720)).sort()).toEqual(['Ends h0 resolved', 'Lasts h0 firing', 'Returns h0 resolved'])

    if (event === 'a crash') site.kill()
    else await site.stop()
    host.returns = 1
    site.start()
    expect(await site.pagesWithin(420)).toEqual(['Returns h0 firing'])
    expect(await site.pagesWithin(210)).toEqual(['Waits h0 firing'])
  })

  // After one of these downtimes, the rule is evaluated before the first scrape
  it.each([3, 8, 13])('does not page again for the last stored samples after a crash of %i s', async (downSeconds) => {
    const host = { broken: 1 }
    const hosts = { h0: () => `broken ${host.broken}` }
    const site = started({ isHive: false, hosts, rules: inOneGroup(brokenRule) })
    expect(await site.pagesWithin(120)).toEqual(['Broken h0 firing'])
    fill(site)
    await site.pagesWithin(30)
    host.broken = 0
    expect(await site.pagesWithin(60)).toEqual(['Broken h0 resolved'])

    site.kill()
    await site.pagesWithin(downSeconds)
    site.start()
    expect(await site.pagesWithin(45)).toEqual([])
    host.broken = 1
    expect(await site.pagesWithin(60)).toEqual(['Broken h0 firing'])
  })

  it.each([
    { failure: 'is read-only', kind: 'unavailable' },
    { failure: 'cannot even undo a failed write', kind: 'ambiguous' },
  ])('pages and resolves while its disk $failure', async ({ kind }) => {
    const { site, setOutage } = await watching(false)
    const { storage } = site.world.server('a')
    Object.assign(storage.logFiles, { append: async () => ({ kind, why: 'a test' }) })
    await setOutage(true)
    await setOutage(false)
    expect(await raised(site)).toEqual(['disk-error'])
  })

  it('counts the time in which scrapes were only in memory as downtime, but only after a restart', async () => {
    const { site } = await watching(false)
    const downSeconds = (): number => {
      const nowMs = site.world.clock.nowMs()
      return site.world.server('a').roles.ruleStore.uptime.downMs(nowMs - 330_000, nowMs) / 1000
    }
    // The file of the uptime can still be written
    Object.assign(site.world.server('a').storage.logFiles, { append: async () => ({ kind: 'full', why: 'a test' }) })
    await site.pagesWithin(300)
    expect(downSeconds()).toBe(0)
    site.kill()
    site.start()
    await site.pagesWithin(20)
    expect(downSeconds()).toBeGreaterThan(280)
  })

  it('refuses received samples on a full disk, and says that the rules lack them', async () => {
    const { site } = await watching(false)
    fill(site)
    await site.pagesWithin(30)
    const appender = site.world.server('a').storage.appender.receiving()
    const handles = Uint32Array.of(appender.open(['__name__', 'received']))
    const batch = { length: 1, handles, values: Float64Array.of(1), times: null, timeMs: site.world.clock.nowMs() }
    const outcome = await site.world.run(appender.append(batch).catch(({ code }) => code))
    expect([outcome, await raised(site)]).toEqual(['STORAGE_FULL', ['promhive_rules_lack_samples', 'disk-full']])
  })

  it('pages for a sender that does not return after the disk was full', async () => {
    const { site, agent } = await watchingAgent(false)
    fill(site)
    await site.pagesWithin(420)
    agent.isPaused = true
    makeRoom(site)
    expect(await site.pagesWithin(330)).toEqual(['Down db resolved', 'WebGone web firing'])
  })

  it('keeps the alerts of a refused sender after each crash on a full disk', async () => {
    const { site } = await watchingAgent(false)
    fill(site)
    await site.pagesWithin(720)
    for (let crash = 1; crash <= 3; crash++) {
      site.kill()
      await site.pagesWithin(10)
      site.start()
      expect(await site.pagesWithin(420), `crash ${crash}`).toEqual([])
    }
  })

  it('keeps the alerts of a refused sender that have the instance of a scraped target, or none', async () => {
    const rules = inOneGroup(
      { alert: 'Down', expr: 'up == 0' },
      { alert: 'Summed', expr: 'min by (instance) (up) == 0' },
      { alert: 'Any', expr: 'min(up) == 0' },
      { alert: 'Labelled', expr: 'up == 0', labels: { instance: 'h1:80' } },
      { alert: 'Renamed', expr: 'label_replace(up == 0, "instance", "h1:80", "", "")' },
    )
    const site = started({ isHive: false, hosts: { h0: () => 'local 1', h1: () => 'local 1' }, rules })
    await site.pagesWithin(20)
    startAgent(site, 'h0:80')
    const firing = ['Any', 'Down h0', 'Labelled h1', 'Renamed h1', 'Summed h0'].map((alert) => `${alert} firing`)
    expect((await site.pagesWithin(120)).sort()).toEqual(firing)
    fill(site)
    expect(await site.pagesWithin(480)).toEqual([])
    site.kill()
    site.start()
    expect(await site.pagesWithin(480)).toEqual([])
  })

  it.each(['nothing else', 'a sender', 'a crash', 'a late crash'])(
    'computes no rate across the end of a repeated time, with %s',
    async (event) => {
      const host = { perSecond: 1, requests: 0 }
      const hosts = { h0: () => `served ${(host.requests += 15 * host.perSecond)}` }
      const rules = inOneGroup(
        { record: 'served:rate1m', expr: 'rate(served[1m])' },
        { record: 'served:rate10m', expr: 'rate(served[10m])' },
        { alert: 'Busy', expr: 'rate(served[1m]) > 2' },
      )
      const site = started({ isHive: false, hosts, rules })
      await site.pagesWithin(20)
      if (event === 'a sender') startAgent(site)
      await site.pagesWithin(700)
      site.world.clock.jumpWall(-180_000)
      const pages = await site.pagesWithin(event === 'a late crash' ? 200 : 150)
      if (event.endsWith('crash')) {
        site.kill()
        site.start()
      }
      expect([...pages, ...(await site.pagesWithin(750))]).toEqual([])
      for (const metric of ['served:rate1m', 'served:rate10m']) {
        const [{ value }] = await site.query(`max_over_time(${metric}[1h]) and ${metric}`)
        expect(Number(value[1])).toBeCloseTo(1, 1)
      }

      host.perSecond = 5
      expect(await site.pagesWithin(90)).toEqual(['Busy h0 firing'])
    },
  )

  it('takes no more memory as the hours pass, although its series keep changing', async () => {
    const host = { broken: 0, scrapes: 0 }
    const hosts = { h0: () => `broken ${host.broken}\npod{name="${host.scrapes++}"} 1` }
    const site = started({ isHive: false, intervalMs: 60_000, hosts, rules: inOneGroup(brokenRule) })
    await site.pagesWithin(120)
    fill(site)
    const bytesAfter = async (hours: number): Promise<number> => {
      expect(await site.pagesWithin(hours * 3_600)).toEqual([])
      const families = await site.world.server(site.names[0]).metrics.gather()
      return families.find(({ name }) => name === 'promhive_rules_unstored_bytes').samples[0].value
    }
    const earlyBytes = await bytesAfter(2.5)
    expect(await bytesAfter(3)).toBeLessThan(earlyBytes * 1.1)
    host.broken = 1
    expect(await site.pagesWithin(200)).toEqual(['Broken h0 firing'])
  })
})
