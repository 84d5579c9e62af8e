// `promhive status` against a server that only returns fixed responses.
import { expect, it, onTestFinished } from 'vitest'
import { printStatus } from '../../../src/cli/status/status.ts'
import { Exporter } from '../../support/exporter.ts'

async function statusLines(ownResponses) {
  const responses = {
    '/api/v1/targets': { data: { activeTargets: [] } },
    '/api/v1/query': { data: { result: [] } },
    '/api/v1/notifications': { data: [] },
    '/api/v1/status/runtimeinfo': { data: {} },
    '/api/promhive/incidents': { data: { total: 0, incidents: [] } },
    '/api/promhive/blind-spots': { data: [], omitted: 0 },
    '/api/promhive/changed_targets': { data: { removed: [], renames: [] } },
    ...ownResponses,
  }
  const server = await Exporter.start((request, response) => {
    const { pathname, searchParams } = new URL(request.url, 'http://server')
    const body = responses[pathname]
    response.end(JSON.stringify({ status: 'success', ...(typeof body === 'function' ? body(searchParams) : body) }))
  })
  onTestFinished(() => server.stop())

  const lines = []
  await printStatus({ url: `http://${server.address}`, 'http.config.file': '' }, { print: (line) => lines.push(line) })
  return lines
}

it('says that targets have not been scraped yet', async () => {
  const activeTargets = ['up', 'unknown', 'unknown'].map((health) => ({ health, labels: {} }))
  const lines = await statusLines({ '/api/v1/targets': { data: { activeTargets } } })
  expect(lines).toContain('Targets: 1 of 3 up, 2 not scraped yet')
})

it('leaves out the last result of a removed check', async () => {
  const result = ['gone', 'shop'].map((instance) => ({ metric: { job: 'sites', instance }, value: [0, '0'] }))
  const lines = await statusLines({
    '/api/v1/query': (parameters) => ({
      data: {
        result: parameters.get('query').includes('unless on (job, instance) promhive_check_error') ? result : [],
      },
    }),
    '/api/promhive/changed_targets': { data: { removed: ['gone'], renames: [] } },
  })
  expect(lines).toEqual(expect.arrayContaining(['Sites: 0 of 1 up', '  shop is down']))
})

it.each([
  [1_000, 'Sites: 1 of 1 up'],
  [985, 'Sites: 1 of 1 up'],
  [970, 'Sites and checks: unknown while new samples are not stored. See the alerts.'],
])('after a check at 1000 s, with the last stored result at %d s: %s', async (storedSeconds, line) => {
  const metric = { job: 'sites', instance: 'shop' }
  const target = { labels: metric, health: 'up', lastScrape: new Date(1e6).toISOString(), scrapeInterval: '15s' }
  const resultOf = (query: string) => {
    if (query.includes('timestamp(probe_success)')) return [{ metric, value: [0, String(storedSeconds)] }]
    return query.includes('unless on (job, instance) promhive_check_error') ? [{ metric, value: [0, '1'] }] : []
  }
  const lines = await statusLines({
    '/api/v1/targets': { data: { activeTargets: [target] } },
    '/api/v1/query': (parameters) => ({ data: { result: resultOf(parameters.get('query')) } }),
  })
  expect(lines).toContain(line)
})

it("shows an alert's current summary, not that of the time when it fired", async () => {
  const alert = (instance: string, summary: string) => ({
    labels: { alertname: 'Disk', instance },
    annotations: { summary },
  })
  const rules = [{ type: 'alerting', alerts: [alert('b', 'b is 50% full'), alert('a', 'a is 95% full')] }]
  const lines = await statusLines({
    '/api/promhive/incidents': { data: { total: 1, incidents: [{ ...alert('a', 'a is 90% full'), source: 'rule' }] } },
    '/api/v1/rules': { data: { groups: [{ rules }] } },
  })
  expect(lines).toContain('  Disk a is 95% full')
})

it('shows every kind of blind spot, although one job has hundreds', async () => {
  const entry = (kind: string, id: string) => ({ kind, id, labels: {}, message: `about ${kind}` })
  const senders = Array.from({ length: 100 }, (_, i) => entry('silent-sender', `s${i}`))
  const data = [...senders, entry('dead-rule', 'd'), entry('failing-receiver', 'f')]
  const lines = await statusLines({ '/api/promhive/blind-spots': { data, omitted: 200 } })
  expect(lines.slice(lines.indexOf('Blind spots: 302') + 1, lines.indexOf('  and 292 more'))).toEqual([
    '  s0 about silent-sender',
    '  d about dead-rule',
    '  f about failing-receiver',
    ...senders.slice(1, 8).map(({ id }) => `  ${id} about silent-sender`),
  ])
})

/** The sites `a` and `b` were up when the fault began. The `outdated` ones have no later result. */
function duringFault(kind: string, cause: string, outdated: string[]) {
  const data = [{ id: '1', kind, labels: { cause }, since: '1970-01-01T00:01:40Z', message: 'It fails.' }]
  const instancesFor = (query: string): string[] => {
    if (query.includes('timestamp(probe_success) > 100')) return outdated
    return query.startsWith('probe_success unless on') ? ['a', 'b'] : []
  }
  return statusLines({
    '/api/promhive/blind-spots': { data, omitted: 0 },
    '/api/v1/query': (parameters) => ({
      data: {
        result: instancesFor(parameters.get('query')).map((instance) => ({ metric: { instance }, value: [0, '1'] })),
      },
    }),
  })
}

it.each([
  { kind: 'failing-disk', cause: 'disk-full', outdated: ['a', 'b'] },
  { kind: 'wrong-clock', cause: 'clock', outdated: [] },
])('leads with $cause, and does not show the last stored state of sites as the present one', async (row) => {
  const lines = await duringFault(row.kind, row.cause, row.outdated)
  expect(lines.slice(1, 3)).toEqual(['Blind spots: 1', '  1 It fails.'])
  expect(lines.filter((line) => line.startsWith('Sites'))).toEqual([
    expect.stringMatching(/^Sites and checks: unknown/),
  ])
})

it('shows the sites whose results other nodes still store', async () => {
  expect(await duringFault('failing-disk', 'disk-full', [])).toContain('Sites: 2 of 2 up')
  const lines = await duringFault('failing-disk', 'disk-full', ['b'])
  expect(lines.join('\n')).toMatch(/Sites: 1 of 1 up\n1 more: unknown.*\n {2}b\n/)
})
