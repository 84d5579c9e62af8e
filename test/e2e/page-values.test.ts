// What pages show for samples with known values, in a real browser. SCREENSHOTS=‹directory› saves pictures.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { edit } from '../support/dashboards/edits.ts'
import { expectLegibleTooltip, textFaults } from '../support/dashboards/legibility.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, program, ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium', 'prometheus-node-exporter')

/**
 * Half an hour of samples, which go on for five minutes into the future.
 * @param value a number, or a function of the seconds.
 */
function series(name, labels, value, nowMs) {
  const all = { __name__: name, job: 'shop', instance: 'web1.example.org:8080', ...labels }
  const sampleAt = (i) => [typeof value === 'number' ? value : value(15 * i), nowMs + 15_000 * (i - 120)]
  return {
    labels: Object.entries(all).sort(([a], [b]) => (a < b ? -1 : 1)),
    samples: Array.from({ length: 140 }, (_, i) => sampleAt(i)),
  }
}
const perSecond = (rate) => (seconds) => rate * seconds
const shop = [
  ['up', {}, 1],
  ['healthy', { check: 'cache' }, 0],
  ['healthy', { check: 'db' }, 1],
  ['pool_connections', { state: 'busy' }, 450],
  ['pool_connections', { state: 'idle' }, 150],
  ['session_seconds', {}, 300],
  ...Array.from({ length: 14 }, (_, i) => ['attempts', { result: `kind-${i}` }, i]),
  ['backup_timestamp_seconds', {}, Date.UTC(2026, 0, 2, 3, 4, 5) / 1000],
  ['http_requests_total', { code: '200' }, perSecond(95)],
  ['http_requests_total', { code: '500' }, perSecond(5)],
  ['http_request_duration_seconds_count', {}, perSecond(100)],
  ['http_request_duration_seconds_sum', {}, perSecond(20)],
  ...Object.entries({ 0.05: 50, 0.5: 90, 2.5: 100, '+Inf': 100 }).map(([le, rate]) => [
    'http_request_duration_seconds_bucket',
    { le },
    perSecond(rate),
  ]),
]

const panels = {
  timeseries: ['session_seconds', 's'],
  heatmap: ['sum by (le) (rate(http_request_duration_seconds_bucket[1m]))', ''],
  stat: ['pool_connections', ''],
  gauge: ['pool_connections', ''],
  bargauge: ['pool_connections', ''],
  piechart: ['pool_connections', ''],
  table: ['sum by (code) (rate(http_requests_total[1m]))', 'reqps'],
  'state-timeline': ['healthy', ''],
}
const built = edit(
  '',
  { kind: 'dashboard', uid: 'built' },
  ...Object.entries(panels).map(([type, [expr, unit]]) => ({ kind: 'add', title: type, type, unit, exprs: [expr] })),
)

/** Runs in the page: keeps the labels of the last drawing on each canvas. */
function recordCanvasTexts() {
  const { prototype } = CanvasRenderingContext2D
  const { fillText, clearRect } = prototype
  prototype.clearRect = function (...all) {
    this.canvas.texts = []
    clearRect.apply(this, all)
  }
  prototype.fillText = function (...all) {
    this.canvas.texts?.push(all[0])
    fillText.apply(this, all)
  }
}

describe.skipIf(missing !== '')(`values on pages ${missing}`, () => {
  let exporter, machine, app, home, server, browser, page
  beforeAll(async () => {
    machine = `127.0.0.1:${await freePort()}`
    app = `127.0.0.1:${await freePort()}`
    const collectors = ['disable-defaults', 'cpu', 'meminfo', 'filesystem', 'stat', 'uname'].map(
      (name) => `--collector.${name}`,
    )
    exporter = new Process('prometheus-node-exporter', [`--web.listen-address=${machine}`, ...collectors])
    // As `promhive add` writes them: the scrape job has another name than the labels
    const static_configs = Object.entries({ node: machine, app }).map(([job, address]) => ({
      targets: [address],
      labels: { job },
    }))
    home = new ServerHome({
      config: JSON.stringify({
        global: { scrape_interval: '15s', evaluation_interval: '1s' },
        rule_files: ['rules.yml'],
        scrape_configs: [{ job_name: 'machines', scrape_interval: '2s', static_configs }],
      }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [{ alert: 'TargetDown', expr: 'up == 0' }] }] }),
        'boards/built.json': built,
      },
      flags: ['--storage.workers=1', '--web.enable-remote-write-receiver', '--web.enable-admin-api'],
    })
    browser = await startBrowser()
    server = await home.start(`--web.dashboards=${join(home.path, 'boards')}`)
    const nowMs = Date.now()
    const body = compressed(encodeV1(shop.map((one) => series(...one, nowMs))))
    const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
    expect((await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
    page = await browser.newPage({ viewport: { width: 1280, height: 1450 }, timezoneId: 'UTC' })
    page.setDefaultTimeout(20_000)
    await page.addInitScript(recordCanvasTexts)
    const isReady = 'count(node_boot_time_seconds) and count(ALERTS{job="app"}) unless count(ALERTS{job="node"})'
    await until('the machine is up, and its application down', async () => (await server.value(isReady)) === 1, 60_000)
  }, 120_000)
  afterAll(async () => {
    await Promise.all([browser?.close(), server?.stop('SIGKILL'), exporter?.stop()])
    home?.remove()
  })

  const tile = (title) => page.getByRole('region', { name: title, exact: true })
  const open = async (uid) => {
    await page.goto(`${server.url}/dashboard?uid=${uid}&from=now-20m&refresh=`)
    await panelsSettled(page)
  }
  const texts = async (locator) => (await locator.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim())
  /** Without the labels of times. */
  const axisOf = (graph) =>
    graph.locator('canvas').evaluate(({ texts: all }) => all.filter((text) => !/^\d\d:|^\d{4}-/.test(text)))

  it('shows the right values in each kind of panel that the editor creates', async () => {
    await open('built')
    await eventually(() => axisOf(tile('timeseries'))).toEqual([
      '0 s',
      '1 min',
      '2 min',
      '3 min',
      '4 min',
      '5 min',
      '6 min',
    ])
    await eventually(() => axisOf(tile('heatmap'))).toEqual(['50 ms', '500 ms', '2.5 s', '+Inf'])
    await screenshot(page, 'kinds')
    expect(await texts(tile('heatmap').locator('p:has(i)'))).toEqual(['0 50'])
    await eventually(() => texts(tile('stat').locator('[data-value]'))).toEqual(['busy 450', 'idle 150'])
    await eventually(() => texts(tile('gauge').locator('[data-value]'))).toEqual(['450 busy', '150 idle'])
    const arcs = await tile('gauge')
      .locator('[data-value] path:nth-child(2)')
      .evaluateAll((all) => all.map((path) => path.getTotalLength()))
    expect(arcs[1] / arcs[0]).toBeCloseTo(1 / 3)
    await eventually(() => texts(tile('bargauge').locator('[data-value]'))).toEqual(['busy 450', 'idle 150'])
    await eventually(() => texts(tile('piechart').locator('li'))).toEqual(['busy 450 75%', 'idle 150 25%'])
    await eventually(async () => (await texts(tile('table').locator('tbody tr'))).sort()).toEqual([
      '200 95 req/s',
      '500 5 req/s',
    ])
    await eventually(() => texts(tile('state-timeline').locator('[data-value]'))).toEqual(['cache 0', 'db 1'])
    const colors = await tile('state-timeline')
      .locator('[data-value] i')
      .evaluateAll((all) => all.map(({ style }) => style.background))
    expect(new Set(colors).size).toBe(2)
    for (const type of Object.keys(panels)) expect(await textFaults(tile(type)), type).toEqual([])
  })

  it('begins the dashboard of a job with its requests, splits by small labels, and has legible tooltips', async () => {
    await open('job:shop')
    expect((await texts(page.locator('[data-panel] h3'))).slice(0, 3)).toEqual(['Rate', 'Errors', 'Duration'])
    const pointAt = async (title, xShare) =>
      (await expectLegibleTooltip(tile(title), page.getByRole('tooltip'), xShare)).slice(20)
    expect(await pointAt('Rate')).toBe('200 95 req/s 500 5 req/s')
    expect(await pointAt('Errors', 0.1)).toBe('failed requests 5%')
    expect(await pointAt('Duration', 0.9)).toMatch(/^99th percentile 2.3 s 90th percentile 500 ms median 50 ms/)
    expect(await pointAt('pool_connections', 0.45)).toBe(
      'busy web1.example.org:8080 450 idle web1.example.org:8080 150',
    )
    // Higher than its panel
    expect(await pointAt('attempts')).toMatch(/ 2 more$/)
    await screenshot(page, 'job')
    await page.setViewportSize({ width: 320, height: 700 })
    await open('job:shop')
    await tile('pool_connections').scrollIntoViewIfNeeded()
    for (const xShare of [0.05, 0.5]) await pointAt('pool_connections', xShare)
    await screenshot(page, 'job-phone')
    await page.setViewportSize({ width: 1280, height: 900 })
  })

  it('shows times and durations in Explore', async () => {
    await page.goto(`${server.url}/explore?job=shop&search=seconds`)
    const card = (name) => page.getByRole('listitem').filter({ hasText: name }).getByRole('figure')
    await eventually(() => card('backup').innerText()).toBe('2026-01-02 03:04:05 avg')
    await eventually(() => card('session').innerText()).toBe('5 min avg')
    await page.getByRole('link', { name: 'session' }).click()
    const graph = page.locator('[data-plot]')
    await eventually(() => axisOf(graph)).toEqual(expect.arrayContaining(['1 min', '3 min']))
    expect(await expectLegibleTooltip(graph, page.getByRole('tooltip'), 0.9)).toMatch(/^[\d-]+ [\d:]+ .* 5 min$/)
  })

  it("shows an application's alert beside its machine", async () => {
    await page.goto(`${server.url}/overview`)
    await eventually(() => texts(tile('Machines').getByRole('list', { name: 'Alerts' }))).toEqual([
      expect.stringMatching(/TargetDown in app$/),
    ])
    await screenshot(page, 'overview')
  })

  it('tells the label `job` from the scrape job', async () => {
    await page.goto(`${server.url}/tsdb-status?job=node&metric=node_forks_total`)
    await page.getByText('Add it to the scrape job machines.').waitFor()
    expect(await page.locator('main pre').innerText()).toContain(
      '[job, __name__]\n    regex: "node;(node_forks_total)"',
    )
    await page.goto(`${server.url}/tsdb-status?job=shop&metric=healthy`)
    await page.getByText('Add it to the scrape jobs that collect these series').waitFor()
    const url = `http://${machine}/metrics`
    const { stdout } = await promisify(execFile)(node, [
      program,
      'cluster',
      `--url=${server.url}`,
      'pause-target',
      'node',
      url,
    ])
    expect(stdout).toMatch(`${url}: paused`)
    const { activeTargets } = await server.api('targets')
    expect(activeTargets.filter((one) => 'pausedUntil' in one).map(({ labels }) => labels.job)).toEqual(['node'])
  })
})
