// A downtime must not hide or delay the page of a real outage. All flags have their defaults, and intervals are 15 s.
import { describe, expect, it } from 'vitest'
import { acknowledgementDraft } from '../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { draft } from '../support/alertmanager/shared-state.ts'
import { brokenRule, inOneGroup, notifiedWithin, paged, restart, started } from '../support/paging/cases.ts'
import { chartRules, recordingsOf } from '../support/paging/shipped-rules.ts'

const slowJob = { printer: { interval: '5m', expose: () => 'pages_total 1' } }
const alertmanagerOf = (site) => site.world.server('a').alertmanager.alertmanager

/** A lone server whose host exposes a function of the seconds since the start, and since `fail` was called. */
function failing(expose, rules) {
  let failedMs = Infinity
  const app = { interval: '15s', expose: () => expose(site.nowMs / 1000, Math.max(0, site.nowMs - failedMs) / 1000) }
  const site = started({ isHive: false, hosts: {}, jobs: { app, ...slowJob }, rules: inOneGroup(...rules) })
  return { site, fail: () => (failedMs = site.nowMs) }
}

describe('an outage pages in time', () => {
  it("by the chart's burn rates, after a downtime of two hours", async () => {
    const burn = chartRules.find(({ alert }) => alert === 'KubeAPIErrorBudgetBurn')
    const expose = (seconds, failed) =>
      [
        `apiserver_request_total{job="apiserver",verb="POST",code="200"} ${Math.round(seconds - failed)}`,
        `apiserver_request_total{job="apiserver",verb="POST",code="500"} ${failed}`,
        `apiserver_request_sli_duration_seconds_count{job="apiserver",verb="POST"} ${seconds}`,
        `apiserver_request_sli_duration_seconds_bucket{job="apiserver",verb="POST",le="1.0"} ${seconds}`,
      ].join('\n')
    const { site, fail } = failing(expose, [...recordingsOf([burn]), burn])
    await site.pagesWithin(100)
    await restart(site, 7_200)
    fail()
    expect(await site.pagesWithin(15 + 120 + notifiedWithin)).toEqual(['KubeAPIErrorBudgetBurn firing'])
  })

  it('by a rule with an offset, at the first start on the samples of another program', async () => {
    const rule = { alert: 'Surge', expr: 'rate(e[5m]) > 3 * rate(e[5m] offset 10m)' }
    const { site, fail } = failing((seconds, failed) => `e ${seconds + 1_000 * failed}`, [])
    await site.pagesWithin(1_000)
    await site.stop()
    // Like Prometheus, a server without rules leaves no record of its uptime
    site.install(inOneGroup(rule))
    site.start()
    await site.pagesWithin(60)
    fail()
    expect(await site.pagesWithin(notifiedWithin)).toEqual(['Surge app firing'])
  })

  it.each([
    { expr: 'broken == 1 and changes(version[10m]) == 0', forSeconds: 180 },
    { expr: 'time() - seen_seconds > 20', forSeconds: 30 },
  ])('by $expr, after a downtime of 70 s', async ({ expr, forSeconds }) => {
    const expose = (seconds, failed) =>
      `broken ${Number(failed > 0)}\nversion 1\nseen_seconds ${firstSeconds + seconds - failed}`
    const { site, fail } = failing(expose, [{ alert: 'Broken', expr, for: `${forSeconds}s` }])
    const firstSeconds = site.world.clock.nowMs() / 1000
    await site.pagesWithin(200)
    await restart(site, 70)
    expect(await site.pagesWithin(20)).toEqual([])
    fail()
    expect(await site.pagesWithin(20 + forSeconds + notifiedWithin)).toEqual(['Broken app firing'])
  })

  it.each([120_000, -120_000])("in all groups of a hive, after one node's clock was %i ms ahead", async (skewMs) => {
    let broken = 0
    const groups = Array.from('012345', (name) => ({ name, rules: [{ ...brokenRule, alert: `Broken${name}` }] }))
    const site = started({ isHive: true, hosts: { h0: () => `broken ${broken}` }, rules: { '/rules.yml': groups } })
    await site.pagesWithin(60)
    site.world.machine('b').skewMs = skewMs
    await site.pagesWithin(100)
    site.world.machine('b').skewMs = 0
    expect(await site.pagesWithin(25)).toEqual([])
    broken = 1
    expect(await site.pagesWithin(notifiedWithin)).toEqual(groups.map(({ name }) => `Broken${name} h0 firing`))
  })
})

describe('beside a job of five minutes', () => {
  const rule = { alert: 'Broken', expr: 'broken == 1 and rate(broken[5m]) >= 0' }

  it('an acknowledged outage that ends at a restart does not swallow the next one', async () => {
    const { site, host } = await paged({ isHive: false, jobs: slowJob, rules: inOneGroup(rule) })
    const { store, silences } = alertmanagerOf(site)
    const acknowledgement = { name: 'ann', note: '', endsAtMs: site.world.clock.nowMs() + 86_400_000 }
    await site.world.run(silences.set(acknowledgementDraft([...store.all()][0], acknowledgement)))
    await restart(site, 1)
    host.broken = 0
    expect(await site.pagesWithin(75)).toEqual(['Broken h0 resolved'])
    host.broken = 1
    expect(await site.pagesWithin(notifiedWithin)).toEqual(['Broken h0 firing'])
  })

  it('two failures of 45 s after a freeze do not add up to a minute', async () => {
    let broken = 0
    const site = started({
      isHive: false,
      hosts: { h0: () => `broken ${broken}` },
      jobs: slowJob,
      rules: inOneGroup({ ...rule, for: '1m' }),
    })
    await site.pagesWithin(200)
    site.world.machine('a').pause()
    await site.pagesWithin(10)
    site.world.machine('a').resume()
    for (broken of [1, 0, 1, 0]) expect(await site.pagesWithin(45)).toEqual([])
  })
})

it('an alert on a slow recording group keeps firing after a downtime of an hour, and a step of the clock', async () => {
  const slow = { name: 'slow', interval: '4m', rules: [{ record: 'slow:broken', expr: 'broken' }] }
  const quick = { name: 'quick', rules: [{ alert: 'Broken', expr: 'slow:broken == 1' }] }
  const site = started({ isHive: false, hosts: { h0: () => 'broken 1' }, rules: { '/rules.yml': [slow, quick] } })
  expect(await site.pagesWithin(520)).toEqual(['Broken h0 firing'])
  // Each start has another distance from the group's next slot
  for (let i = 0; i < 4; i++) expect([...(await restart(site, 3_600)), ...(await site.pagesWithin(300))]).toEqual([])
  site.world.clock.jumpWall(-1_800_000)
  expect(await site.pagesWithin(300)).toEqual([])
})

it('an alert on a recorded rate keeps firing if the recording group runs before the second scrape', async () => {
  const rules = [
    { record: 'slow:up', expr: 'up' },
    { record: 'slow:errors', expr: 'rate(errors[5m])' },
  ]
  const groups = [
    { name: 'r', interval: '1m', rules },
    { name: 'g', rules: [{ alert: 'Broken', expr: 'slow:errors > 0' }] },
  ]
  const site = started({ isHive: false, hosts: { h0: () => `errors ${site.nowMs}` }, rules: { '/rules.yml': groups } })
  expect(await site.pagesWithin(200)).toEqual(['Broken h0 firing'])
  for (let i = 0; i < 6; i++) expect([...(await restart(site, 610)), ...(await site.pagesWithin(120))]).toEqual([])
})

describe('a stored alert that nobody was notified of', () => {
  /** An alert fires under a silence, which expires while the server is down. */
  async function silenced(isBroken, { rules = inOneGroup(brokenRule), downSeconds = 600 } = {}) {
    let broken = 0
    const site = started({
      isHive: false,
      groupIntervalMs: 300_000,
      hosts: { h0: () => `broken ${broken}` },
      rules: inOneGroup(brokenRule),
    })
    const { clock } = site.world
    await site.pagesWithin(10)
    const silence = draft(clock, { matcherSets: [[equals('alertname', 'Broken')]], endsAtMs: clock.nowMs() + 300_000 })
    await site.world.run(alertmanagerOf(site).silences.set(silence))
    broken = 1
    expect(await site.pagesWithin(100)).toEqual([])
    await site.stop()
    broken = Number(isBroken)
    await site.pagesWithin(downSeconds)
    site.install(rules)
    site.start()
    return site
  }

  it('does not page if it has ended under its silence', async () => {
    expect(await (await silenced(false)).pagesWithin(700)).toEqual([])
  })

  it('pages as soon as its rule confirms it', async () => {
    expect(await (await silenced(true)).pagesWithin(notifiedWithin)).toEqual(['Broken h0 firing'])
  })

  // The first evaluation comes before the first scrape in one of these, and after it in the other
  it.each([215, 219])('is confirmed only by new samples after a downtime of %i s', async (downSeconds) => {
    expect(await (await silenced(false, { downSeconds })).pagesWithin(100)).toEqual([])
    expect(await (await silenced(true, { downSeconds })).pagesWithin(3 * 15 + 2)).toEqual(['Broken h0 firing'])
  })

  it('pages after 200 s if its rule is not evaluated', async () => {
    const site = await silenced(true, { rules: { '/rules.yml': [{ name: 'g', interval: '1d', rules: [brokenRule] }] } })
    expect([await site.pagesWithin(195), await site.pagesWithin(10)]).toEqual([[], ['Broken h0 firing']])
  })

  it('pages at once if a crash has interrupted its page', async () => {
    const site = started({ isHive: false, hosts: { h0: () => 'broken 1' }, rules: inOneGroup(brokenRule) })
    site.pager.isRefusing = true
    await site.pagesWithin(60)
    site.kill()
    site.pager.isRefusing = false
    await site.pagesWithin(600)
    site.start()
    expect(await site.pagesWithin(3)).toEqual(['Broken h0 firing'])
  })
})
