// The overview's machines and the hints for targets, in a real browser. One tenant has five real node exporters, and
// another one sends 500 machines by remote write. SCREENSHOTS=‹directory› saves pictures.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { isLong } from '../support/long-tests.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const missing = !isLong
  ? 'skipped unless LONG=1: a browser and five exporters'
  : missingPrograms('chromium', 'prometheus-node-exporter')
const collectors = ['disable-defaults', 'cpu', 'meminfo', 'filesystem', 'stat', 'uname'].map(
  (name) => `--collector.${name}`,
)

/** Samples at intervals of 15 s. */
function series(name, labels, value, { count = 2, ageMs = 0 } = {}) {
  const endMs = Date.now() - ageMs
  return {
    labels: Object.entries({ __name__: name, job: 'fleet', ...labels }).sort(([a], [b]) => (a < b ? -1 : 1)),
    samples: Array.from({ length: count }, (_, i) => [
      typeof value === 'number' ? value : value(15 * i),
      endMs - 15_000 * (count - 1 - i),
    ]),
  }
}

const machine = (instance, diskPercent, times = {}) =>
  [
    ['up', {}, 1],
    ['node_boot_time_seconds', {}, 1],
    ['node_cpu_seconds_total', { cpu: '0', mode: 'idle' }, (seconds) => 1000 + seconds],
    ['node_cpu_seconds_total', { cpu: '1', mode: 'idle' }, (seconds) => 1000 + seconds / 2],
    ['node_memory_MemAvailable_bytes', {}, 60],
    ['node_memory_MemTotal_bytes', {}, 100],
    ...Object.entries({ '/': 5, '/var/lib/postgresql': diskPercent, '/run': 100 }).flatMap(([mountpoint, percent]) => [
      ['node_filesystem_avail_bytes', { mountpoint }, 100 - percent],
      ['node_filesystem_size_bytes', { mountpoint }, 100],
    ]),
  ].map(([name, labels, value]) => series(name, Object.assign({ instance }, labels), value, times))

describe.skipIf(missing !== '')(`machines${missing === '' ? '' : ` (${missing})`}`, { timeout: 180_000 }, () => {
  let guarded, browser, site
  const addresses = []
  const exporters = []
  const hasSeries = (query, count) =>
    until(
      query,
      async () =>
        (await guarded.nodes[0].process.api('query', { query }, { headers: bearer('admin') })).result.length === count,
      60_000,
      500,
    )

  beforeAll(async () => {
    browser = await startBrowser()
    for (let i = 0; i < 5; i++) {
      addresses[i] = `127.0.0.1:${await freePort()}`
      exporters[i] = new Process('prometheus-node-exporter', [`--web.listen-address=${addresses[i]}`, ...collectors])
    }
    site = await Exporter.start((request, response) =>
      response
        .writeHead(request.headers.host === 'db-1.test' ? 404 : 200, { 'Content-Type': 'text/html' })
        .end('<!doctype html>\n<p>Shop\n'),
    )
    const job = (job_name, targets, team, more = {}) => ({
      job_name,
      static_configs: [{ targets, labels: { team } }],
      ...more,
    })
    const teams = ['small', 'large', 'web']
    const rules = [{ alert: 'TargetDown', expr: 'up{job="servers"} == 0', labels: { severity: 'critical' } }]
    guarded = await startGuarded({
      access: {
        scope_label: 'team',
        tokens: teams.map(tokenLine),
        grants: teams.map((team) => ({ tokens: [team], may: ['read', 'write'], scope: [team] })),
      },
      config: JSON.stringify({
        global: { scrape_interval: '3s', evaluation_interval: '3s' },
        rule_files: ['rules.yml'],
        scrape_configs: [
          job('servers', addresses, 'small'),
          job('site', [site.address], 'web'),
          job('site with a fallback', [site.address], 'web', { fallback_scrape_protocol: 'PrometheusText0.0.4' }),
          job('without a port', ['db-1.test'], 'web', { proxy_url: `http://${site.address}` }),
        ],
      }),
      files: { 'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules }] }) },
    })
    await hasSeries('count_over_time(node_uname_info[1m]) > 1', 5)
    await exporters[3].stop()
    await hasSeries(`ALERTS{instance="${addresses[3]}"}`, 1)
  }, 180_000)
  afterAll(() => Promise.all([browser?.close(), guarded?.stop(), site?.stop(), ...exporters.map((one) => one.stop())]))

  async function open(token, path) {
    const page = await browser.newPage({ extraHTTPHeaders: bearer(token) })
    await page.goto(`${guarded.nodes[0].server}/${path}`)
    return page
  }
  const machinesOn = (page) => page.getByRole('region', { name: 'Machines' })
  const rowsOf = (page) =>
    machinesOn(page)
      .locator('tbody tr')
      .evaluateAll((rows) =>
        rows.map((row) => Array.from(row.cells, (cell) => cell.textContent.replace(/\s+/g, ' ').trim())),
      )
  async function expectUsable(page, name) {
    for (const width of [320, 1440]) {
      await page.setViewportSize({ width, height: 800 })
      await screenshot(page, `${name}-${width}`, { fullPage: true })
      expect(await page.getByRole('main').evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0)
      await expectAccessible(page)
    }
  }

  it('shows the worst of 500, and finds the others', async () => {
    const all = [
      ...Array.from({ length: 496 }, (_, i) =>
        machine(`web-${i}.example.org:9100`, i === 77 ? 97 : 10 + (i % 60)),
      ).flat(),
      ...machine(addresses[3], 85),
      ...machine('dead-sender', 99, { count: 200, ageMs: 120_000 }),
      series('up', { instance: 'never-seen' }, 0),
      // Of a job with other exporters, only the target on the node exporter's port is a machine
      ...Object.entries({ 'app:80': 1, 'app:81': 0, 'app:9100': 0 }).map(([instance, up]) =>
        series('up', { job: 'node', instance }, up),
      ),
    ]
    const headers = { ...bearer('large'), 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    const written = await fetch(`${guarded.nodes[0].server}/api/v1/write`, {
      method: 'POST',
      headers,
      body: compressed(encodeV1(all)),
    })
    expect(written.status).toBe(204)
    const page = await open('large', 'overview')
    await eventually(() => rowsOf(page)).toHaveLength(10)
    expect((await rowsOf(page)).slice(0, 5)).toEqual([
      ['app:9100', 'Down'],
      ['never-seen', 'Down'],
      ['web-77.example.org:9100', '25%', '40%', '97% /var/lib/postgresql'],
      ['dead-sender', 'No data'],
      [addresses[3], '25%', '40%', '85% /var/lib/postgresql'],
    ])
    const marks = machinesOn(page).locator('td [data-state]')
    expect(await marks.evaluateAll((all) => all.map(({ dataset }) => dataset.state))).toEqual([
      'bad',
      'bad',
      'bad',
      'off',
      'warning',
    ])
    await eventually(() => page.getByRole('main').getByRole('status').innerText()).toBe(
      '3 targets down, 1 machine without data',
    )
    await expectUsable(page, 'machines-500')
    const trends = page.waitForResponse(
      (one) => one.url().endsWith('query_range') && one.request().postData().includes('node_cpu'),
    )
    await page.getByRole('button', { name: 'Show 490 more' }).click()
    // Only the first rows have sparklines
    expect(new Set((await (await trends).json()).data.result.map(({ metric }) => metric.instance)).size).toBe(28)
    await eventually(() => rowsOf(page)).toHaveLength(500)
    await page.getByLabel('Filter machines').fill('web-49')
    await page.getByLabel('Sort by').selectOption('name')
    await eventually(async () => (await rowsOf(page)).map(([name]) => parseInt(name.slice(4)))).toEqual([
      49, 490, 491, 492, 493, 494, 495,
    ])
    await page.close()
  })

  it('keeps the machines of two tenants with one address apart', async () => {
    const page = await open('admin', `overview?search=${addresses[3]}`)
    await eventually(async () =>
      (await rowsOf(page)).map((cells) => [/team=\w+/.exec(cells[0])[0], cells[1], cells[0].endsWith('TargetDown')]),
    ).toEqual([
      ['team=small', 'Down', true],
      ['team=large', '25%', false],
    ])
    await machinesOn(page).getByRole('link', { name: addresses[3] }).first().click()
    await page.getByRole('region', { name: 'Memory', exact: true }).getByText('No data', { exact: true }).waitFor()
    await page.goBack()
    await machinesOn(page).getByRole('link', { name: addresses[3] }).last().click()
    await page.getByRole('region', { name: 'Memory', exact: true }).getByText('40').waitFor()
    await page.close()
  })

  it('shows no old values of a stopped machine, nor does its dashboard', async () => {
    const page = await open('small', 'overview')
    const percent = expect.stringMatching(/\d%/)
    // A container may have no disk but its overlay
    const running = [expect.any(String), percent, percent, expect.stringMatching(/\d%|–/)]
    await eventually(() => rowsOf(page)).toEqual([
      [`${addresses[3]} TargetDown`, 'Down'],
      running,
      running,
      running,
      running,
    ])
    await expectUsable(page, 'machines-5')
    for (const [address, count] of [
      [addresses[0], 1],
      [addresses[3], 0],
    ]) {
      await machinesOn(page).getByRole('link', { name: address }).click()
      await panelsSettled(page)
      const tile = page.getByRole('region', { name: 'CPU', exact: true })
      await tile
        .locator('[data-value]')
        .or(tile.getByText('No data', { exact: true }))
        .waitFor()
      expect(await tile.locator('[data-value]').count()).toBe(count)
      await page.goBack()
    }
    await page.close()
  })

  it('has hints for a web site and for an address without a port', async () => {
    const page = await open('admin', 'targets?health=down')
    const forSite = `promhive add http://${site.address}/`
    await eventually(() => page.locator('main li code', { hasText: 'promhive' }).allTextContents()).toEqual([
      forSite,
      forSite,
      'promhive add http://db-1.test/',
    ])
    await page.getByText('A node exporter listens on db-1.test:9100').waitFor()
    await expectUsable(page, 'targets')
    await page.close()
  })
})
