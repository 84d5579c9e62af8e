// Which messages a check with an objective sends for generated histories. LONG=1 runs all of them.
import { expect, it } from 'vitest'
import { formerNamesLabel } from '../../../src/core/model/targets/setting-labels.ts'
import { printObjectiveMetrics } from '../../../src/ingest/checks/objective-metrics.ts'
import { printCheckMetrics } from '../../../src/ingest/checks/result.ts'
import { isLong } from '../../support/long-tests.ts'
import { watch, type Target } from '../../support/paging/outages.ts'

const fast = 'DowntimeBudgetBurnsFast'
const slow = 'DowntimeBudgetBurnsSlowly'
const outageRules = ['TargetDown', 'SiteDown', 'PortDown', 'PingFailed']

/** A history has one character for each check of 15 s: `x` fails, `?` cannot run. It is well before and afterwards. */
const down = (minutes: number): string => 'x'.repeat(minutes * 4)
const well = (minutes: number): string => '.'.repeat(minutes * 4)

type Row = {
  history: string
  /** The alerts that notify, in order. */
  pages: string[]
  /** The earliest and latest second of the first one. */
  firstAt?: [number, number]
  kind?: 'http' | 'tcp' | 'ping'
  objective?: string
  /** The index of the check from which on it has the objective. */
  since?: number
  intervalMs?: number
  labels?: Record<string, string>
}

function targetOf(name: string, row: Row): Target {
  const { history, kind = 'http', objective = '99.9', since = -1, intervalMs = 15_000, labels } = row
  const respond = (index: number): string => {
    const state = { x: 'down', '?': 'error' }[history[index]] ?? 'up'
    const metrics = kind === 'http' ? [['probe_http_status_code', state === 'up' ? 200 : 502]] : []
    const objectiveText = printObjectiveMetrics(index >= since ? objective : '', state === 'down' ? intervalMs : 0)
    return printCheckMetrics(kind, { state, cause: 'timeout', detail: '', metrics }) + objectiveText
  }
  // Rows are in teams of their own, because outages of one team that begin together count as one
  return { respond, labels: { team: name, __scrape_interval__: `${intervalMs}ms`, ...labels } }
}

async function check(
  table: Record<string, Row>,
  options: { rules: string[]; minutes: number; isHive?: boolean },
  restartsAt: number[] = [],
) {
  const rows = Object.entries(table)
  const server = watch(Object.fromEntries(rows.map(([name, row]) => [name, targetOf(name, row)])), options)
  await server.begin()
  let passed = 0
  for (const seconds of restartsAt) {
    await server.pass(seconds - passed)
    await server.restart()
    passed = seconds + 20
  }
  await server.pass(options.minutes * 60 - passed)

  for (const [name, { pages, firstAt }] of rows) {
    const firing = server.messages[name].filter(({ status }) => status === 'firing')
    expect
      .soft(
        firing.map(({ labels }) => labels.alertname),
        name,
      )
      .toEqual(pages)
    if (firstAt === undefined || restartsAt.length > 0) continue
    expect.soft(firing[0]?.seconds, name).toBeGreaterThanOrEqual(firstAt[0])
    expect.soft(firing[0]?.seconds, name).toBeLessThanOrEqual(firstAt[1])
  }
  return server.messages
}

const twice = down(3) + well(12) + down(3)
const table: Record<string, Row> = {
  outage: { history: down(10), pages: ['SiteDown'], firstAt: [300, 340] },
  'just-long-enough': { history: down(5.75), pages: ['SiteDown'] },
  port: { history: down(10), kind: 'tcp', pages: ['PortDown'] },
  ping: { history: down(10), kind: 'ping', pages: ['PingFailed'] },
  'strict-objective': { history: down(10), objective: '99.999', pages: ['SiteDown'] },
  'pages-late': { history: down(25), labels: { __promhive_down_after__: '20m' }, pages: ['SiteDown'] },
  flapping: { history: 'x.'.repeat(30), pages: ['SiteDown'] },
  'outage-then-one-failure': { history: `${down(10)}${well(8)}x`, pages: ['SiteDown'] },
  'one-failure-then-outage': { history: `x${well(8)}${down(10)}`, pages: ['SiteDown'] },
  'two-outages': { history: down(7) + well(15) + down(7), pages: ['SiteDown', 'SiteDown'] },
  'one-reboot': { history: down(2), pages: [] },
  'one-long-reboot': { history: down(4.75), pages: [slow] },
  'two-reboots': { history: twice, pages: [fast], firstAt: [1080, 1130] },
  // The fourth failure makes it 60 s
  'short-failures': { history: `x${well(3)}`.repeat(12), pages: [fast], firstAt: [600, 650] },
  'short-failures-after-outage': {
    history: down(7) + well(12) + `x${well(3)}`.repeat(5),
    pages: ['SiteDown', fast],
  },
  'within-the-budget': { history: `x${well(3)}`.repeat(12), objective: '99', pages: [] },
  'no-objective': { history: twice, objective: '', pages: [] },
  young: { history: `${twice}${well(2)}x${well(3)}x`, since: twice.length + 7, pages: [] },
  unknown: { history: `x${'?'.repeat(40)}${well(3)}x${'?'.repeat(40)}`, pages: [] },
  minutely: { history: 'x..........x', intervalMs: 60_000, pages: [fast] },
  // The router pages after a minute, and the site behind it is back before its own alert would
  router: {
    history: twice,
    kind: 'ping',
    labels: { team: 'office', __promhive_down_after__: '1m' },
    pages: ['PingFailed', 'PingFailed'],
  },
  'behind-router': { history: twice, labels: { team: 'office', __promhive_behind__: 'router' }, pages: [] },
  // An old outage of another target hides nothing
  dead: { history: down(60), labels: { team: 'shop' }, pages: ['SiteDown'] },
  'beside-dead': { history: well(10) + twice, labels: { team: 'shop' }, pages: [fast] },
  'low-severity': { history: twice, labels: { __promhive_severity__: 'warning' }, pages: [fast] },
}

it.runIf(isLong).for([
  { event: 'undisturbed', restartsAt: [] },
  { event: 'with restarts', restartsAt: [100, 700] },
])('an outage pages once, and repeated short failures page for the budget: $event', async ({ restartsAt }) => {
  // A restart makes a history last longer, so these two would change their meaning
  const { 'one-long-reboot': _, unknown: __, ...unaffected } = table
  const options = { rules: [...outageRules, fast, slow], minutes: 50 }
  const messages = await check(restartsAt.length === 0 ? table : unaffected, options, restartsAt)

  expect(messages['short-failures'][0]).toMatchObject({
    summary: 'short-failures keeps failing, and spends its error budget 16.7 times as fast as its objective allows',
  })
  expect(messages['short-failures'][0].labels).toEqual({
    alertname: fast,
    instance: 'short-failures',
    job: 'node',
    team: 'short-failures',
    severity: 'critical',
  })
  expect(messages['low-severity'][0].labels.severity).toBe('warning')
})

it.for([{ isHive: false }, ...(isLong ? [{ isHive: true }] : [])])(
  'an outage and two reboots page once each: %o',
  async ({ isHive }) => {
    const { outage, 'two-reboots': reboots } = table
    await check({ outage, reboots }, { rules: ['SiteDown', fast, slow], minutes: 22, isHive })
  },
)

it.runIf(isLong)('the budget pages for a long outage if no other rule does, and resolves afterwards', async () => {
  const outage = { history: down(10), pages: [fast], firstAt: [300, 350] }
  const messages = await check({ outage }, { rules: [fast, slow], minutes: 60 })
  expect(messages.outage.map(({ status }) => status)).toEqual(['firing', 'resolved'])
})

it('a new name or team during an outage does not page for the budget, but later failures do', async () => {
  const changes = { renamed: { instance: 'new' }, moved: { team: 'other' } }
  const history = down(14) + well(3) + `x${well(1.75)}`.repeat(4)
  const targets = { new: targetOf('unused', { history: '', pages: [], labels: { instance: 'unused' } }) }
  for (const name in changes) targets[name] = targetOf(name, { history, pages: [] })
  const server = watch(targets, { rules: ['SiteDown', fast, slow] })
  await server.begin(60)
  await server.pass(7 * 60)

  for (const [name, change] of Object.entries(changes)) {
    const formerNames = [{ job: 'node', instance: name, machine: '', team: name, untilMs: server.world.clock.nowMs() }]
    Object.assign(targets[name].labels, change, { [formerNamesLabel]: JSON.stringify(formerNames) })
  }
  server.install()
  const pagesOf = (name: string) =>
    server.messages[name].filter(({ status }) => status === 'firing').map(({ labels }) => labels.alertname)
  await server.pass(13 * 60)
  expect(['renamed', 'new', 'moved'].map(pagesOf)).toEqual([['SiteDown'], [], ['SiteDown']])
  await server.pass(5 * 60)
  expect(['new', 'moved'].map(pagesOf)).toEqual([[fast], ['SiteDown', fast]])
})
