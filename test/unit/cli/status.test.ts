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
    ...ownResponses,
  }
  const server = await Exporter.start((request, response) =>
    response.end(JSON.stringify({ status: 'success', ...responses[request.url.split('?')[0]] })),
  )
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

it('leads with a full disk, and does not show the last stored state of sites as the present one', async () => {
  const data = [{ id: '1', kind: 'failing-disk', labels: { cause: 'disk-full' }, message: 'The disk is full.' }]
  const lines = await statusLines({
    '/api/promhive/blind-spots': { data, omitted: 0 },
  })
  expect(lines.slice(1, 3)).toEqual(['Blind spots: 1', '  1 The disk is full.'])
  expect(lines).toContainEqual(expect.stringMatching(/^Sites and checks: unknown/))
})
