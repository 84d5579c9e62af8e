// Which messages the built-in rules send for generated histories. docs/reference/checks.md has the same table.
import { channels } from '../../../protocols/bus/control.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { describe, expect, it } from 'vitest'
import { watch, type Target } from '../../support/paging/outages.ts'
import { instantQuery } from '../../support/paging/site.ts'

/** One character for each check: `x` fails. The target is well before and afterwards. */
type History = string
const failures = (count: number): History => 'x'.repeat(count)
const inRuns = (failed: number, well: number, length = 80): History =>
  ''.padEnd(length, failures(failed) + '.'.repeat(well))
function atRandom(share: number, seed: number, length = 80): History {
  const rng = seededRng(seed)
  return Array.from({ length }, () => (rng.chance(share) ? 'x' : '.')).join('')
}

const check = (kind: string) => (hasFailed: boolean, cause: string) =>
  [
    `probe_success ${Number(!hasFailed)}`,
    `promhive_check_info{kind="${kind}"} 1`,
    ...(kind === 'http' ? [`probe_http_status_code ${hasFailed ? 502 : 200}`] : []),
    ...(hasFailed ? [`promhive_check_cause{cause="${cause}"} 1`] : []),
  ].join('\n')

/** By alert: what its target responds, and the summary. */
const kinds = {
  TargetDown: [
    (hasFailed) => (hasFailed ? 502 : 'ok 1'),
    'NAME is down: its node metrics cannot be scraped (status 502)',
  ],
  SiteDown: [check('http'), 'NAME is down: status 502'],
  PortDown: [check('tcp'), 'NAME is down: status 502'],
  PingFailed: [check('ping'), 'NAME is down: status 502'],
  ProbeFailed: [(hasFailed) => `probe_success ${Number(!hasFailed)}`, 'NAME is down: its node probe fails'],
  CheckCannotRun: [
    (hasFailed) =>
      `promhive_check_error ${Number(hasFailed)}\n${hasFailed ? 'promhive_check_cause{cause="no ping"} 1' : ''}`,
    'Promhive cannot check NAME: no ping',
  ],
  PostgresDown: [
    (hasFailed) => `pg_up ${Number(!hasFailed)}`,
    'PostgreSQL is not responding, or refuses its exporter at NAME',
  ],
} as const
type Kind = keyof typeof kinds

const following = (history: History, kind: Kind = 'TargetDown', labels = {}): Target => ({
  respond: (index) => kinds[kind][0](history[index] === 'x', 'status 502'),
  labels,
})

/** In seconds: `page` has the earliest and latest time after the first failure, `end` the latest after the last. */
type Row = { history: History; page?: [number, number]; end?: number; labels?: Record<string, string>; kind?: Kind }
const every = (interval: string) => ({ __scrape_interval__: interval })
const downAfter = (duration: string) => ({ __promhive_down_after__: duration })

const table: Record<string, Row> = {
  clean: { history: failures(40), page: [300, 320], end: 100 },
  'just-too-short': { history: failures(20) },
  'one-in-forty': { history: inRuns(1, 39, 121) },
  'two-short-outages': { history: `${failures(8)}${'.'.repeat(20)}${failures(8)}` },
  'two-reboots': { history: `${failures(4)}${'.'.repeat(16)}${failures(12)}` },
  'two-reboots-minutely': { history: 'xxx......xxx', labels: every('1m') },
  'short-outage-after-a-failure': { history: `x${'.'.repeat(120)}${failures(6)}`, labels: downAfter('2m') },
  'two-single-failures': { history: 'x.x' },
  alternating: { history: inRuns(1, 1), page: [300, 480], end: 170 },
  'nine-in-ten': { history: inRuns(9, 1), page: [300, 480], end: 170 },
  'nineteen-in-twenty': { history: inRuns(19, 1), page: [300, 620], end: 170 },
  'lucky-successes': { history: inRuns(27, 1), page: [300, 320], end: 170 },
  ...Object.fromEntries(
    [3, 5, 6, 8, 10].map((run) => [`runs-of-${run}`, { history: inRuns(run, run), page: [300, 620], end: 250 }]),
  ),
  ...Object.fromEntries(
    [1, 2, 3, 4, 5, 6].flatMap((seed) => [
      // By chance, its last minutes may look like those of a target that fails sporadically
      [`random-half-${seed}`, { history: atRandom(0.5, seed), page: [300, 1000], end: 800 }],
      [`random-few-${seed}`, { history: atRandom(1 / 40, seed) }],
    ]),
  ),
  ...Object.fromEntries(
    (['SiteDown', 'PortDown', 'PingFailed', 'ProbeFailed', 'CheckCannotRun'] as const).flatMap((kind) => [
      [`${kind}-clean`.toLowerCase(), { kind, history: failures(30), page: [300, 320], end: 100 }],
      [`${kind}-alternating`.toLowerCase(), { kind, history: inRuns(1, 1), page: [300, 480], end: 170 }],
      [`${kind}-short`.toLowerCase(), { kind, history: failures(20) }],
    ]),
  ),
  'service-clean': { kind: 'PostgresDown', history: failures(30), page: [120, 140], end: 100 },
  'service-alternating': { kind: 'PostgresDown', history: inRuns(1, 1), page: [120, 300], end: 170 },
  'pages-early': { history: failures(10), labels: downAfter('1m'), page: [60, 80], end: 100 },
  'pages-early-one-in-forty': { history: inRuns(1, 39, 121), labels: downAfter('1m') },
  'pages-late': { history: failures(70), labels: downAfter('15m'), page: [900, 920], end: 100 },
  'pages-late-just-too-short': { history: failures(60), labels: downAfter('15m') },
  'pages-late-long-runs': { history: inRuns(45, 1, 120), labels: downAfter('15m'), page: [900, 1620], end: 170 },
  'minutely-clean': { history: failures(10), labels: every('1m'), page: [300, 320], end: 150 },
  'minutely-alternating': { history: inRuns(1, 1, 30), labels: every('1m'), page: [300, 800], end: 360 },
  'rare-clean': { history: failures(3), labels: every('4m45s'), page: [300, 320], end: 620 },
  'rare-single-failure': { history: 'x', labels: every('4m45s') },
  'rare-lucky-success': { history: 'xxx.xx', labels: every('4m45s'), page: [300, 320], end: 1140 },
  'rare-alternating': { history: inRuns(1, 1, 7), labels: every('4m45s'), page: [300, 1500], end: 1140 },
}

describe.for([
  { event: 'undisturbed', restartsAt: [] },
  // Before the pages, and during them
  { event: 'with restarts', restartsAt: [100, 1000] },
])('$event', ({ restartsAt }) => {
  it('each outage gets one page and one resolution, and nothing else gets a message', async () => {
    const rows = Object.entries(table)
    const targets = rows.map(([name, { history, kind, labels }]) => [name, following(history, kind, labels)])
    const server = watch(Object.fromEntries(targets), { rules: Object.keys(kinds) })
    await server.begin(900)
    let passed = 0
    for (const seconds of restartsAt) {
      await server.pass(seconds - passed)
      await server.restart()
      passed = seconds + 20
    }
    await server.pass(3300 - passed)

    // A downtime does not count towards `for`, and alerts do not end during the warm-up after it
    const slack = restartsAt.length * 45
    for (const [name, { history, page, end, kind = 'TargetDown' }] of rows) {
      const messages = server.messages[name]
      // Scrapes that the downtime has prevented make these outages last longer
      if (restartsAt.length > 0 && page === undefined && history.startsWith(failures(20))) continue
      expect
        .soft(
          messages.map(({ status }) => status),
          name,
        )
        .toEqual(page ? ['firing', 'resolved'] : [])
      if (page === undefined || messages.length !== 2) continue

      const [firing, resolved] = messages
      const pagedAfter = firing.seconds - server.scrapes[name][history.indexOf('x')]
      const resolvedAfter = resolved.seconds - server.scrapes[name][history.lastIndexOf('x')]
      expect.soft(pagedAfter, name).toBeGreaterThanOrEqual(page[0])
      expect.soft(pagedAfter, name).toBeLessThanOrEqual(page[1] + slack)
      expect.soft(resolvedAfter, name).toBeGreaterThanOrEqual(60)
      expect.soft(resolvedAfter, name).toBeLessThanOrEqual(end + slack)
      for (const { labels, summary } of messages) {
        expect.soft(labels).toEqual({ alertname: kind, instance: name, job: 'node', severity: 'critical' })
        expect.soft(summary).toBe(kinds[kind][1].replace('NAME', name))
      }
    }
  })
})

it('a target that fails a fifth to a third of its checks rarely pages twice', async () => {
  const histories = [0.2, 0.25, 0.33].flatMap((share) => [1, 3].map((seed) => atRandom(share, seed, 300)))
  const targets = Object.fromEntries(histories.map((history, i) => [`t${i}`, following(history)]))
  const server = watch(targets, { rules: ['TargetDown'] })
  await server.begin(900)
  await server.pass(5400)

  for (const [i, history] of histories.entries()) {
    const messages = server.messages[`t${i}`]
    expect(messages.at(-1).status).toBe('resolved')
    expect(messages.at(-1).seconds - server.scrapes[`t${i}`][history.lastIndexOf('x')]).toBeLessThanOrEqual(
      13 * 60 + 15,
    )
  }
  // A long pause can still follow many failures
  const pages = Object.values(server.messages).flatMap((sent) => sent.filter(({ status }) => status === 'firing'))
  expect(pages.length).toBeLessThanOrEqual(histories.length + 1)
})

const sporadic = 'x.x..'.repeat(7) + '......x..x......x.x.......x..x.......x.x.......x'

it('a complete outage pages again while the alert for sporadic failures is held', async () => {
  const pauses = { soon: '.'.repeat(8), late: '.'.repeat(32), blips: `${'.'.repeat(15)}x`.repeat(3) }
  const targets = Object.entries(pauses).map(([name, pause]) => [name, following(sporadic + pause + failures(40))])
  const server = watch({ ...Object.fromEntries(targets), control: following(sporadic) }, { rules: ['TargetDown'] })
  await server.begin(600)
  await server.pass(2800)

  expect(server.messages.control.map(({ status }) => status)).toEqual(['firing', 'resolved'])
  for (const [name, pause] of Object.entries(pauses)) {
    const messages = server.messages[name]
    expect(messages.map(({ status }) => status)).toEqual(['firing', 'firing', 'resolved'])
    expect(messages[1].seconds - server.scrapes[name][sporadic.length + pause.length]).toBeLessThanOrEqual(320)
  }
})

it('a held alert pages for an outage that reaches five minutes while the server is down', async () => {
  const server = watch({ db: following(sporadic + '.'.repeat(20) + failures(60)) }, { rules: ['TargetDown'] })
  await server.begin(600)
  await server.pass((sporadic.length + 20) * 15 + 200)
  server.world.crash('a')
  await server.pass(120)
  server.world.startNode('a')
  await server.pass(120)
  expect(server.messages.db.map(({ status }) => status)).toEqual(['firing', 'firing'])
})

const texts = (messages) => messages.map(({ status, summary }) => `${status}: ${summary}`)

async function seriesNames(server, selector: string, node = 'a'): Promise<string[]> {
  const { world } = server
  const request = instantQuery(selector, world.clock.nowMs())
  const { data } = await world.run(world.server(node).roles.queries.instant(request, new Cancel()))
  return JSON.parse(Buffer.concat(data).toString())
    .result.map(({ metric }) => [metric.__name__, metric.instance, metric.cause].filter(Boolean).join(' '))
    .sort()
}
const ownSeries = '{__name__=~"promhive_(scrape|target)_.+"}'

it('a changing cause, or two at once, do not delay the page', async () => {
  const site = (index) => kinds.SiteDown[0](index >= 0, index < 18 ? `status ${500 + (index % 3)}` : 'timed out')
  const both = (index) => `${site(index)}\n${index >= 0 ? 'promhive_check_cause{cause="unreachable"} 1' : ''}`
  const server = watch({ shop: { respond: site }, twice: { respond: both } }, { rules: ['SiteDown'] })
  await server.begin(60)
  await server.pass(340)
  expect(texts(server.messages.shop)).toEqual(['firing: shop is down: timed out'])
  expect(texts(server.messages.twice)).toEqual([
    expect.stringMatching(/^firing: twice is down: (timed out|unreachable)$/),
  ])
})

it("a blackbox exporter's probes keep their causes through lucky successes", async () => {
  const probe = (status: number, regex = 0): Target => ({
    respond: (index) =>
      index >= 0 && index % 2 === 0 && index < 60
        ? `probe_success 0\nprobe_http_status_code ${status}\nprobe_failed_due_to_regex ${regex}`
        : 'probe_success 1\nprobe_http_status_code 200\nprobe_failed_due_to_regex 0',
  })
  const server = watch({ a1: probe(503), a2: probe(0), a3: probe(200, 1) }, { rules: ['SiteDown'] })
  await server.begin(60)
  await server.pass(1200)
  const causes = { a1: 'HTTP status 503', a2: 'no response, or an invalid certificate', a3: 'unexpected text' }
  for (const [name, cause] of Object.entries(causes))
    expect(texts(server.messages[name])).toEqual([
      `firing: ${name} is down: ${cause}`,
      `resolved: ${name} is down: ${cause}`,
    ])
})

it("an alert keeps its target's own label `cause`", async () => {
  const db = following(failures(80), 'TargetDown', { cause: 'billing' })
  const server = watch({ db }, { rules: ['TargetDown'] })
  await server.begin(60)
  await server.pass(340)
  expect(texts(server.messages.db)).toEqual(['firing: db is down: its node metrics cannot be scraped (status 502)'])
  expect(server.messages.db[0].labels.cause).toBe('billing')
})

it('the settings of a target do not apply to another with the same job and instance', async () => {
  const lab = following('', 'TargetDown', { site: 'lab', ...downAfter('1d'), __promhive_severity__: 'info' })
  const shop = following(failures(80), 'TargetDown', { site: 'shop', instance: 'lab' })
  const server = watch({ lab, shop }, { rules: ['TargetDown'] })
  await server.begin(60)
  await server.pass(340)
  expect(server.messages.lab).toMatchObject([{ status: 'firing', labels: { site: 'shop', severity: 'critical' } }])
})

it('pages although series have labels for their type', async () => {
  const typed = (history: History): Target => ({
    respond: (index) =>
      kinds.SiteDown[0](history[index] === 'x', 'timed out').replaceAll(/^\w+/gm, '# TYPE $& gauge\n$&'),
  })
  const targets = { clean: typed(failures(80)), partial: typed(inRuns(1, 1)) }
  const server = watch(targets, { rules: ['SiteDown'], flags: ['--enable-feature=type-and-unit-labels'] })
  await server.begin(60)
  await server.pass(600)
  for (const name of Object.keys(targets))
    expect(texts(server.messages[name])).toEqual([`firing: ${name} is down: timed out`])
})

it('an alert of a rule without settings continues when the built-in rule replaces it', async () => {
  const server = watch({ db: following(failures(200)) }, { rules: ['TargetDown'] })
  const older = { alert: 'TargetDown', expr: 'up == 0', for: '5m', labels: { severity: 'critical' } }
  server.install(JSON.stringify({ groups: [{ name: 'services', rules: [older] }] }))
  await server.begin(60)
  await server.pass(400)
  expect(await seriesNames(server, ownSeries)).toEqual([])

  await server.restart(() => server.install())
  await server.pass(900)
  expect(server.messages.db.map(({ status }) => status)).toEqual(['firing'])
  expect(await seriesNames(server, ownSeries)).toEqual([
    'promhive_scrape_cause db status 502',
    'promhive_target_interval_seconds db',
  ])
})

it('changed settings leave a firing alert alone, and a new severity applies to the next outage', async () => {
  const db = following(`${failures(70)}${'.'.repeat(50)}${failures(50)}`, 'TargetDown', {
    __promhive_severity__: 'warning',
  })
  const server = watch({ db }, { rules: ['TargetDown'] })
  const sent = () => server.messages.db.splice(0).map(({ status, labels }) => `${status} ${labels.severity}`)
  await server.begin(60)
  await server.pass(340)
  expect(sent()).toEqual(['firing warning'])

  db.labels = { ...db.labels, ...downAfter('1h'), ...every('30s') }
  server.install()
  await server.pass(400)
  expect(sent()).toEqual([])

  db.labels = {}
  server.install()
  await server.pass(400)
  expect(sent()).toEqual([])
  await server.pass(1300)
  expect(sent()).toEqual(['resolved warning', 'firing critical'])
  expect(await seriesNames(server, ownSeries)).toEqual([
    'promhive_scrape_cause db status 502',
    'promhive_target_interval_seconds db',
  ])
})

it('a target that was repaired during a pause resolves within minutes', async () => {
  const server = watch({ db: following(failures(23)) }, { rules: ['TargetDown'] })
  await server.begin(60)
  await server.pass(340)
  const { world } = server
  const orderedMs = world.clock.nowMs()
  const order = { kind: 'target', of: 'node', one: '', orderedMs, untilMs: orderedMs + 600_000 } as const
  await world.run(world.server('a').roles.control.request(channels.pauseTargets, order))

  await server.pass(600)
  expect(server.messages.db.map(({ status }) => status)).toEqual(['firing'])
  await server.pass(480)
  expect(server.messages.db.map(({ status }) => status)).toEqual(['firing', 'resolved'])
})

it('in a hive, nodes die during outages whose cause changes', async () => {
  const names = ['h1', 'h2', 'h3', 'h4', 'h5', 'h6']
  let status = 502
  const target = {
    respond: (index) => (index < 0 || status === 200 ? 'ok 1' : status),
    labels: { __promhive_severity__: 'warning' },
  }
  const server = watch(Object.fromEntries(names.map((name) => [name, target])), { rules: ['TargetDown'], isHive: true })
  await server.begin(60)
  await server.pass(150)
  server.world.crash('c')
  status = 503
  await server.pass(300)
  status = 200
  await server.pass(150)

  for (const name of names) {
    const summary = `${name} is down: its node metrics cannot be scraped (status 503)`
    expect(texts(server.messages[name])).toEqual([`firing: ${summary}`, `resolved: ${summary}`])
    expect(server.messages[name][0].labels.severity).toBe('warning')
  }
  expect(await seriesNames(server, 'promhive_scrape_cause')).toEqual([])
})

it('thresholds are those of the target, and a machine near one notifies once', async () => {
  const machine = (percentAt: (index: number) => number, labels = {}): Target => {
    let [busy, idle] = [0, 0]
    return {
      labels,
      respond(index) {
        const percent = index < 0 ? 10 : percentAt(index)
        busy += percent
        idle += 100 - percent
        return `node_memory_MemTotal_bytes 100\nnode_memory_MemAvailable_bytes ${100 - percent}
node_cpu_seconds_total{cpu="0",mode="idle"} ${idle}\nnode_cpu_seconds_total{cpu="0",mode="user"} ${busy}
node_filesystem_size_bytes 100\nnode_filesystem_avail_bytes ${100 - percent}\nnode_filesystem_readonly 0`
      },
    }
  }
  const all = (percent: string) => ({
    __promhive_disk_percent__: percent,
    __promhive_memory_percent__: percent,
    __promhive_cpu_percent__: percent,
  })
  const targets = {
    usual: machine(() => 80),
    strict: machine(() => 80, all('70')),
    lenient: machine(() => 95, all('97')),
    rare: machine(() => 95, every('4m')),
    wavering: machine((index) => (index > 160 && index % 40 < 8 ? 70 : 92)),
  }
  const rules = ['CpuBusy', 'DiskAlmostFull', 'MemoryAlmostFull']
  const server = watch(targets, { rules: [...rules, 'TargetDown'] })
  await server.begin(60)
  await server.pass(4200)

  for (const name of Object.keys(targets)) {
    const expected = name === 'usual' || name === 'lenient' ? [] : rules
    const sent = server.messages[name].map(({ status, labels }) => ({ status, ...labels }))
    expect(sent.toSorted((a, b) => a.alertname.localeCompare(b.alertname))).toEqual(
      expected.map((alertname) => ({ status: 'firing', alertname, instance: name, job: 'node', severity: 'warning' })),
    )
  }
})

it('a response is slow only above the limit of its target', async () => {
  const site = (history: History, labels = {}, success = 0): Target => ({
    labels,
    respond: (index) =>
      history[index] === 'x'
        ? `probe_success ${success}\nprobe_duration_seconds 2`
        : 'probe_success 1\nprobe_duration_seconds 0.1',
  })
  const limit = { __promhive_slow_above__: '500ms' }
  const targets = {
    slow: site(failures(60), limit, 1),
    half: site(inRuns(1, 1, 60), limit, 1),
    rare: site(failures(4), { ...limit, ...every('4m') }, 1),
    seldom: site(inRuns(1, 39), limit, 1),
    unlimited: site(failures(60), {}, 1),
    down: site(failures(60), limit),
  }
  const server = watch(targets, { rules: ['ResponseSlow'] })
  await server.begin(300)
  await server.pass(1600)
  for (const name of ['slow', 'half', 'rare'])
    expect(texts(server.messages[name])).toEqual([
      `firing: ${name} is slow: it takes 2s to respond`,
      expect.stringMatching(/^resolved/),
    ])
  for (const name of ['seldom', 'unlimited', 'down']) expect(server.messages[name]).toEqual([])
})

it('a certificate warns when its renewal is overdue, also on one of two servers', async () => {
  const day = 86_400
  /** Each certificate is its days left and its lifetime in days; none for a blackbox exporter. */
  const site = (certificateAt: (index: number) => [number, number?]): Target => ({
    respond(index) {
      const [left, lifetime] = certificateAt(index)
      const lines = [
        `probe_ssl_last_chain_expiry_timestamp_seconds ${startSeconds + left * day}`,
        // A spare certificate that the chain does not use
        `probe_ssl_earliest_cert_expiry ${startSeconds - day}`,
        lifetime === undefined ? '' : `promhive_check_certificate_lifetime_seconds ${lifetime * day}`,
      ]
      return lines.join('\n')
    },
  })
  const targets = {
    usual: site(() => [80, 90]),
    short: site(() => [6, 6.6]),
    hours: site(() => [0.4, 0.5]),
    switched: site((index) => (index < 10 ? [30, 90] : [6, 6.6])),
    blackbox: site(() => [80]),
    overdue: site(() => [5.5, 90]),
    'short-overdue': site(() => [1, 6.6]),
    'blackbox-overdue': site(() => [13.5]),
    forgotten: site((index) => (index >= 0 && index < 80 && index % 2 === 0 ? [3.5, 90] : [89, 90])),
  }
  const server = watch(targets, { rules: ['CertificateExpiresSoon'] })
  const startSeconds = server.world.clock.nowMs() / 1000
  await server.begin(60)
  await server.pass(1560)

  expect(Object.values(server.messages).flatMap(texts)).toEqual([
    'firing: The certificate of overdue expires in 5 days',
    'firing: The certificate of short-overdue expires within two days',
    'firing: The certificate of blackbox-overdue expires in 13 days',
    'firing: The certificate of forgotten expires in 3 days',
    'resolved: The certificate of forgotten expires in 3 days',
  ])
})
