// Which messages an objective for requests sends if it names the check of its service.
import { expect, it, onTestFinished, vi } from 'vitest'
import { parse } from 'yaml'
import { channels } from '../../../protocols/bus/control.ts'
import { listRequestObjectives } from '../../../src/analysis/availability/request-objectives.ts'
import { ruleFileText } from '../../../src/config/built-in-rules/rule-file.ts'
import { builtInRules } from '../../../src/config/built-in-rules/table.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { labelValue } from '../../../src/core/model/labels.ts'
import { formerNamesLabel } from '../../../src/core/model/targets/setting-labels.ts'
import { maintenanceMetricText } from '../../../src/ingest/checks/objective-metrics.ts'
import { printCheckMetrics } from '../../../src/ingest/checks/result.ts'
import { idlePorts } from '../../../src/simulation/idle-ports.ts'
import { isLong } from '../../support/long-tests.ts'
import { watch, type Target } from '../../support/paging/outages.ts'

const fast = 'ErrorBudgetBurnsFast'

/**
 * One character for each minute: with `r` all requests fail, with `c` the check, and with `x` both. `m` is `r` in
 * maintenance.
 */
type Row = { history: string; pages: string[]; labels?: object; targetLabels?: object; disabled?: string[] }

const outage = 'x'.repeat(8)
const table: Record<string, Row> = {
  outage: { history: outage, pages: ['SiteDown'] },
  maintenance: { history: 'mmm', pages: [] },
  'only-requests': { history: 'rrr', pages: [fast] },
  'broken-check': { history: `${'c'.repeat(9)}xxxx`, pages: ['SiteDown', fast] },
  ...(isLong && {
    'requests-recover-first': { history: outage + 'c'.repeat(15), pages: ['SiteDown'] },
    'short-outage': { history: 'xxx', pages: [fast] },
    'goes-on-failing': { history: outage + 'r'.repeat(10), pages: ['SiteDown', fast] },
    'fails-after-maintenance': { history: `mmm${'r'.repeat(10)}`, pages: [fast] },
    'no-check': { history: outage, labels: { check: '' }, pages: [fast, 'SiteDown'] },
    'other-team': { history: outage, targetLabels: { team: 'other' }, pages: [fast, 'SiteDown'] },
    'mere-warning': { history: outage, targetLabels: { __promhive_severity__: 'warning' }, pages: [fast, 'SiteDown'] },
    'turned-off': { history: 'r'.repeat(6), disabled: [fast], pages: ['ErrorBudgetBurnsSlowly'] },
  }),
}

function targetOf({ history, targetLabels }: Row): Target {
  let [total, failed] = [0, 0]
  const respond = (index: number): string => {
    const event = history[Math.floor(index / 4)] ?? '.'
    total += 100
    if ('rxm'.includes(event)) failed += 100
    const state = 'cx'.includes(event) ? 'down' : 'up'
    return (
      printCheckMetrics('http', { state, cause: 'timeout', detail: '', metrics: [['probe_http_status_code', 200]] }) +
      (event === 'm' ? maintenanceMetricText : '') +
      `requests_total ${total}\nfailures_total ${failed}`
    )
  }
  return { respond, labels: { team: 'shop', ...targetLabels } }
}

it.for([{ isHive: false }, ...(isLong ? [{ isHive: true }] : [])])('an outage pages once: %o', async ({ isHive }) => {
  const rows = Object.entries(table)
  const objectives = rows.map(([name, { labels, disabled }]) => ({
    name,
    objective: 99.9,
    total: `requests_total{instance="${name}"}`,
    failed: `failures_total{instance="${name}"}`,
    // The pager sorts its messages by `instance`
    labels: { check: name, instance: name, ...labels },
    disabled,
  }))
  const all = builtInRules({ downAfterMs: 300_000, diskPercent: 90, scrapeIntervalMs: 15_000, jobs: new Set() })
  const { groups } = parse(ruleFileText(all.filter(({ name }) => name === 'SiteDown')))
  const server = watch(Object.fromEntries(rows.map(([name, row]) => [name, targetOf(row)])), { rules: [], isHive })
  server.install(JSON.stringify({ groups: [...groups, { name: 'shop', labels: { team: 'shop' }, objectives }] }))
  await server.begin(120)
  await server.pass((isLong ? 45 : 18) * 60)

  for (const [name, { pages }] of rows) {
    const firing = server.messages[name].filter(({ status }) => status === 'firing')
    const names = firing.map(({ labels }) => labels.alertname)
    expect.soft(names, name).toEqual(pages)
  }
})

/** The check `db` fails from the start, and so do the requests of `shop`. `other` fails once it is in `refusing`. */
async function refusingDatabase() {
  const refusing = new Set(['db'])
  const refusal = { cause: 'connection refused', detail: '' }
  const connect = vi.spyOn(idlePorts.prober, 'connect')
  connect.mockImplementation(async ({ host }) => {
    return { failure: refusing.has(host) ? refusal : null, phasesMs: {}, ip: '', handshakes: [] } as never
  })
  onTestFinished(() => connect.mockRestore())

  const checkOf = (host: string): Target => ({
    respond: () => 500,
    labels: { __check_address__: `tcp://${host}:5432`, __promhive_check__: 'true', team: 'shop', machine: `${host}-1` },
  })
  const targets = { db: checkOf('db'), other: checkOf('other'), shop: targetOf({ history: 'x'.repeat(20), pages: [] }) }
  const labels = { check: 'db', instance: 'shop', team: 'shop' }
  const objectives = [{ name: 'a', objective: 99.9, total: 'requests_total', failed: 'failures_total', labels }]
  const all = builtInRules({ downAfterMs: 60_000, diskPercent: 90, scrapeIntervalMs: 15_000, jobs: new Set() })
  const { groups } = parse(ruleFileText(all.filter(({ name }) => name === 'PortDown')))
  const server = watch(targets, { rules: [], groupBy: ['alertname'] })
  server.install(JSON.stringify({ groups: [...groups, { name: 'shop', objectives }] }))
  await server.begin(20)

  async function silence(silenced: string): Promise<void> {
    const { world } = server
    const matchers = silenced.split(' ').map((matcher) => matcher.split(/(=~?|!=)/))
    const matcherSets = [matchers.map(([name, kind, value]) => ({ name, kind, value }))]
    const times = { startsAtMs: null, endsAtMs: world.clock.nowMs() + 3_600_000 }
    const fields = { id: '', createdBy: 'ann', comment: 'known', annotations: {}, matcherSets, ...times }
    await world.run(world.server('a')!.alertmanager!.alertmanager.silences.set(fields))
  }
  return { server, refusing, silence }
}

it.for([
  { silenced: 'alertname=PortDown', pages: [fast] },
  { silenced: 'job=node', pages: [fast] },
  { silenced: 'team=shop job=node', pages: [fast] },
  { silenced: 'alertname=PortDown instance=~.+', pages: [fast] },
  { silenced: 'alertname=PortDown instance=db', pages: [] },
  { silenced: 'machine=db-1', pages: [] },
  { silenced: 'alertname=PortDown', isAfterPage: true, pages: [] },
])('pages in place of a silenced check: %o', async ({ silenced, isAfterPage = false, pages }) => {
  const { server, silence } = await refusingDatabase()
  const { world } = server
  if (isAfterPage) await server.pass(2 * 60)
  await silence(silenced)
  await server.pass(4 * 60)

  expect(server.messages.db.map(({ status }) => status)).toEqual(isAfterPage ? ['firing'] : [])
  expect(server.messages.shop.map(({ labels }) => labels.alertname)).toEqual(pages)
  const running = await world.run(world.server('a')!.roles.control.request(channels.ruleGroups, null))
  const rules = running.flat().flatMap((group) => group.rules)
  const alertOf = (name: string) => rules.find((rule) => rule.name === name).alerts[0]
  expect(alertOf('PortDown').state).toBe('firing')
  const isHeld = labelValue(alertOf(fast).annotations, 'summary').endsWith('maintenance of the check db')
  expect(isHeld).toBe(pages.length === 0)
})

it('remembers the page of a silenced check when its group notifies again, but not for the next outage', async () => {
  const { server, refusing, silence } = await refusingDatabase()
  await server.pass(2 * 60)
  await silence('alertname=PortDown machine!=other-1')
  refusing.add('other')
  await server.pass(3 * 60)
  expect([server.messages.db.length, server.messages.other.length, server.messages.shop.length]).toEqual([1, 1, 0])

  refusing.delete('db')
  await server.pass(2 * 60)
  expect(server.messages.shop).toEqual([])
  refusing.add('db')
  await server.pass(2 * 60)
  expect(server.messages.shop.map(({ labels }) => labels.alertname)).toEqual([fast])
})

it('pages although its label `instance` is the former name of a target', async () => {
  const targets = { old: targetOf({ history: '...rr', pages: [] }) }
  const objective = { name: 'a', objective: 99.9, total: 'requests_total', failed: 'failures_total' }
  const rules = JSON.stringify({ groups: [{ name: 'shop', labels: { instance: 'old' }, objectives: [objective] }] })
  const server = watch(targets, { rules: [] })
  server.install(rules)
  await server.begin(60)

  const formerNames = [{ job: 'node', instance: 'old', machine: '', untilMs: server.world.clock.nowMs() }]
  Object.assign(targets.old.labels, { instance: 'new', [formerNamesLabel]: JSON.stringify(formerNames) })
  server.install(rules)
  await server.pass(6 * 60)
  expect(server.messages.old.map(({ labels }) => labels.alertname)).toEqual([fast])
})

/** The figure of the only objective, and that of its counters. */
async function successPercents(world: ReturnType<typeof watch>['world']): Promise<[number, number]> {
  const nowMs = Math.floor(world.clock.nowMs())
  const query = (expr: string) => world.server('a')!.roles.queries.ruleQuery(expr, nowMs, new Cancel())
  const period = { startMs: nowMs - 3_600_000, endMs: nowMs, timezone: 'UTC' }
  const [listed] = await world.run(listRequestObjectives(period, { running: [], query, tenantLabel: '', nowMs }))
  const { values } = await world.run(query('100 - 100 * failures_total / requests_total'))
  return [listed.successPercent!, values[0]]
}

it.for([
  ['rrr........', 11],
  ['.......rrrr', 11],
  ['..rr.......', 4.5],
] as const)('counts the newest requests like the others: %s after %d minutes', async ([history, minutes]) => {
  const objective = { name: 'a', objective: 99.9, total: 'requests_total', failed: 'failures_total' }
  const server = watch({ shop: targetOf({ history, pages: [] }) }, { rules: [] })
  server.install(JSON.stringify({ groups: [{ name: 'shop', labels: { instance: 'shop' }, objectives: [objective] }] }))
  await server.begin(30)
  await server.pass(minutes * 60)

  const [figure, ofCounters] = await successPercents(server.world)
  // The rules may be one scrape behind the counters
  expect(Math.abs(figure - ofCounters)).toBeLessThan(100 / (minutes * 4))
})

it('counts the last requests before a long stop only once', async () => {
  const objective = { name: 'a', objective: 99.9, total: 'requests_total', failed: 'failures_total' }
  const server = watch({ shop: targetOf({ history: '........rr', pages: [] }) }, { rules: [] })
  server.install(JSON.stringify({ groups: [{ name: 'shop', labels: { instance: 'shop' }, objectives: [objective] }] }))
  await server.begin(30)
  await server.pass(10 * 60)
  const { world } = server
  await world.run(world.stopNode('a'))
  await server.pass(15 * 60)
  world.startNode('a')
  await server.pass(2 * 60)

  const [figure, ofCounters] = await successPercents(world)
  expect(Math.abs(figure - ofCounters)).toBeLessThan(100 / (12 * 4))
})
