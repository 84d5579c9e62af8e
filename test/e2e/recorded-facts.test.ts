// What pages and tools read from the server instead of guessing it: deployments, notifications, marks, and why a result
// is empty. SCREENSHOTS=‹directory› saves pictures.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { eventually, screenshot, startBrowser } from '../support/browser.ts'
import { incidentRecord, pageEvent, writeRecord } from '../support/paging/incident-records.ts'
import { freePort, missingPrograms, Process } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')
const nowMs = Math.floor(Date.now() / 1_000) * 1_000
const at = (minute) => nowMs + minute * 60_000
const ofShop = { job: 'shop', instance: 'web:80', team: 'shop' }

/** A sample in each minute from -50 to 8 for which `valueAt` has a value. */
function series(name, valueAt, labels = {}) {
  const all = Object.entries({ __name__: name, ...ofShop, ...labels })
  const samples = Array.from({ length: 59 }, (_, i) => [valueAt(i - 50), at(i - 50)]).filter(
    ([value]) => value !== false,
  )
  return { labels: all.sort(([a], [b]) => (a < b ? -1 : 1)), samples }
}
const isNew = (minute) => minute >= -20 && minute < -10
const samples = [
  series('process_start_time_seconds', (minute) => at(minute < -20 ? -20_000 : isNew(minute) ? -20.5 : -10.5) / 1_000),
  series('shop_build_info', (minute) => !isNew(minute) && 1, { version: '1.41' }),
  series('shop_build_info', (minute) => isNew(minute) && 1, { version: '1.42' }),
  series('bank_build_info', (minute) => minute < -25 && 1, {
    version: '7',
    team: 'bank',
    job: 'bank',
    instance: 'old:80',
  }),
  series('bank_build_info', (minute) => minute >= -27 && 1, {
    version: '8',
    team: 'bank',
    job: 'bank',
    instance: 'new:80',
  }),
  // Only the first has an incident
  ...['Errors', 'Remote'].map((alertname) =>
    series('ALERTS', (minute) => minute === -17 && 1, { alertname, alertstate: 'firing' }),
  ),
  series('node_load1', () => 2),
  series('node_load15', () => 3),
  series('requests_total', (minute) => 100 + minute, { code: '500' }),
  series('batch_running', (minute) => minute <= -40 && 1),
]
/** Two alerts share each of 18 notifications. */
const events = Array.from({ length: 18 }, (_, i) => pageEvent(at(-18) + i * 1_000, { alerts: 2 }))
const incidents = [
  incidentRecord({ alertname: 'Errors', ...ofShop }, at(-18), at(-16), { events }),
  incidentRecord({ alertname: 'Errors', instance: 'db:80' }, at(-19), at(-16), { events }),
]
const panels = [
  'vector(1) or node_load1{job="shop"}',
  'node_load1{job="node-exporter", instance="", cluster=~".*"}',
].map((expr, i) => ({
  type: 'timeseries',
  gridPos: { x: 12 * i, y: 0, w: 12, h: 8 },
  targets: [{ expr }],
}))

describe.skipIf(missing !== '')(`facts from the server ${missing}`, { timeout: 120_000 }, () => {
  let home, server, browser, page
  const start = async () => {
    const alertmanager = [
      `--alertmanager.config.file=${home.path}/am.yml`,
      `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
    ]
    server = await home.start(
      ...alertmanager,
      `--web.access.file=${home.path}/access.yml`,
      `--web.dashboards=${home.path}/boards`,
    )
  }
  const post = async (path, body, headers = {}) =>
    expect(
      (await fetch(`${server.url}/${path}`, { method: 'POST', body, headers: { ...bearer('admin'), ...headers } })).ok,
    ).toBe(true)
  const get = async (path, parameters = {}, user = 'admin') =>
    (
      await (
        await fetch(`${server.url}/api/promhive/${path}?${new URLSearchParams(parameters)}`, { headers: bearer(user) })
      ).json()
    ).data
  async function amtool(...words) {
    const flags = [`--http.config.file=${home.path}/client.yml`, `--alertmanager.url=${server.url}`]
    const tool = new Process(node, [program, 'amtool', ...flags, ...words])
    expect(await tool.exited, tool.log).toBe(0)
    return tool.log
  }

  beforeAll(async () => {
    const grants = [
      { tokens: ['admin'], may: ['admin'] },
      { tokens: ['bank'], may: ['read'], scope: ['bank'] },
    ]
    home = new ServerHome({
      config: '{}',
      flags: ['--web.enable-remote-write-receiver', '--web.enable-admin-api', '--storage.workers=1'],
      files: {
        'am.yml': '{ route: { receiver: none }, receivers: [{ name: none }] }',
        'access.yml': JSON.stringify({ scope_label: 'team', tokens: ['admin', 'bank'].map(tokenLine), grants }),
        'client.yml': `authorization: { credentials: ${tokenOf('admin')} }`,
        'boards/shop.json': JSON.stringify({ panels }),
      },
    })
    writeRecord(home.dataDirectory, at(-20_000), incidents)
    browser = await startBrowser()
    await start()
    await post('api/v1/write', compressed(encodeV1(samples)), {
      'Content-Encoding': 'snappy',
      'Content-Type': 'application/x-protobuf',
    })
    page = await browser.newPage({ extraHTTPHeaders: bearer('admin') })
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop('SIGKILL')
    home?.remove()
  })

  it.each([
    ['node_load1', /^$/],
    ['sum(rate(request_total[5m])) > 1', /^selector: request_total is unknown.* Did you mean requests_total\?$/],
    ['batch_running', /^selector: batch_running has ended\.$/],
    ['node_load1 offset 1d', /^selector: node_load1 has no sample at this time, but has later ones/],
    ['rate(requests_total[10s])', /^range: requests_total\[10s\] has too few samples/],
    ['requests_total / node_load1 > 0', /^join: Both sides of \/ have series, but no two with the same labels/],
    ['node_load1 > node_load15', /^filter: .* the comparison holds for none/],
    ['(nothing or node_load1) > 5', /^filter: .* has 1 series, and none passes > 5: the value is 2/],
    ['absent(node_load1)', /^filter: All its selectors have series/],
  ])('explains the result of %s', async (query, expected) => {
    const found = await get('diagnosis', { query, time: nowMs / 1_000 })
    expect(found === null ? '' : `${found.cause}: ${found.message}`).toMatch(expected)
  })

  it("names no other tenant's metric in a diagnosis", async () => {
    const { message } = await get('diagnosis', { query: 'node_load1' }, 'bank')
    expect(message).toBe('node_load1 is unknown: the local storage has no sample of it.')
  })

  it("counts no other tenant's notifications", async () => {
    const counts = ['admin', 'bank'].map(
      async (user) => (await get('incidents/notifications', { start: at(-60) / 1_000 }, user)).count,
    )
    expect(await Promise.all(counts)).toEqual([18, 0])
  })

  it('gives panels and backtests the same diagnosis', async () => {
    const diagnosis = 'job="node-exporter" excludes every series of node_load1. Their label job is "shop"'
    await page.goto(`${server.url}/d/shop`)
    await page.getByText(diagnosis).waitFor()
    const rules = [panels[1].targets[0].expr, 'requests_total / node_load1', 'node_load1 > 5'].map((expr, i) => ({
      alert: `A${i}`,
      expr,
    }))
    const { warnings } = await get('backtest', {
      rules: JSON.stringify({ groups: [{ name: 'g', rules }] }),
      start: at(-30) / 1_000,
    })
    expect(warnings).toEqual([expect.stringContaining(diagnosis), expect.stringContaining('A1: Both sides of /')])
  })

  it('marks a short outage, a deployment and its rollback in six days', async () => {
    await page.goto(`${server.url}/d/shop?from=${at(-6 * 1_440)}&to=${nowMs}`)
    const graph = page.locator('.u-over')
    const notes = async () => {
      await graph.hover({ position: { x: (await graph.boundingBox()).width - 2, y: 50 } })
      return page.getByRole('tooltip').locator('p').allTextContents()
    }
    const expected = ['shop web:80: version 1.42', 'shop web:80: version 1.41', 'Errors fires', 'Remote fires']
    await eventually(notes).toEqual(expected)
    await screenshot(page, 'marks-of-six-days')
    await page.route('**/api/promhive/incidents?*', (route) =>
      route.fulfill({ status: 500, contentType: 'text/plain', body: 'The disk has failed.' }),
    )
    await page.reload()
    await page.getByText(/graphs may lack alerts.*The disk has failed/).waitFor()
    await eventually(notes).toEqual(expected)
    await page.unrouteAll()
  })

  it('counts the notifications that a silence would have suppressed', async () => {
    await page.goto(
      `${server.url}/#/silences/new?filter=${encodeURIComponent('{alertname="Errors", service.name=""}')}`,
    )
    await page.getByText(/^18 notifications were sent for such alerts/).waitFor()
    await screenshot(page, 'silence-notifications')
  })

  it('counts a rule whose metric has vanished as failing', async () => {
    // A metric counts as vanished only after many minutes
    const emptySelectors = [
      { selector: 'a', reason: 'ended', message: 'a has ended.', vanished: { metric: 'a', ...ofShop } },
    ]
    const evaluated = { evaluationTime: 0, lastEvaluation: new Date().toISOString() }
    const rules = [{ type: 'recording', name: 'b', query: 'a', labels: {}, health: 'ok', emptySelectors, ...evaluated }]
    const data = { groups: [{ name: 'g', file: 'rules.yml', interval: 15, rules, ...evaluated }] }
    await page.route('**/api/v1/rules', (route) => route.fulfill({ json: { status: 'success', data } }))
    await page.goto(`${server.url}/rules?health=err`)
    await eventually(() => page.innerText('main')).toMatch(/Failing\s*1[^]*1 failing/i)
    await page.unrouteAll()
  })

  it("acknowledges by amtool at the server's address", async () => {
    await post('alertmanager/api/v2/alerts', JSON.stringify([{ labels: { alertname: 'Posted' } }]), {
      'Content-Type': 'application/json',
    })
    expect(await amtool('acknowledge', 'Posted')).toContain('is acknowledged by')
  })

  it('keeps deployments with an incident when their samples are gone', async () => {
    const [own, other] = (await get('incidents', { 'match[]': '{alertname="Errors"}' })).incidents
    const shown = await amtool('incident', 'show', own.id)
    expect(shown).toMatch(/deployed: 1\.41 → 1\.42[^]*Firing/)
    expect(shown).not.toContain('bank')
    expect(await get(`incidents/${other.id}/markdown`)).toMatch(/Elsewhere[^]*new:80 \(bank\) was deployed: 7 → 8/)
    const deploymentsOnPage = () => page.getByText('(shop) was deployed').allTextContents()
    await page.goto(`${server.url}/incident?id=${own.id}`)
    // The other alert appears together with the deployments from samples
    await page.getByText('started firing').waitFor()
    expect(await deploymentsOnPage()).toEqual(['web:80 (shop) was deployed: 1.41 → 1.42'])
    await post('api/v1/admin/tsdb/delete_series', new URLSearchParams({ 'match[]': '{job!=""}' }))
    await server.stop()
    await start()
    expect((await get(`incidents/${own.id}`)).deployments).toMatchObject([{ atMs: at(-20.5), isRelated: true }])
    await page.goto(`${server.url}/incident?id=${own.id}`)
    await eventually(deploymentsOnPage).toEqual(['web:80 (shop) was deployed: 1.41 → 1.42'])
    await screenshot(page, 'recorded-deployment')
  })
})
