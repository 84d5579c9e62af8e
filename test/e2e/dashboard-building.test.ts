// Builds a dashboard in a real browser without JSON and without PromQL, from samples with known values.
// SCREENSHOTS=‹directory› saves pictures.
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

/** With their growth per second. */
const counters = [
  ['http_requests_total', { code: '200', route: '/' }, 60],
  ['http_requests_total', { code: '200', route: '/cart' }, 32],
  ['http_requests_total', { code: '404', route: '/' }, 3],
  ['http_requests_total', { code: '500', route: '/cart' }, 4],
  ['http_requests_total', { code: '503', route: '/cart' }, 1],
  ...Object.entries({ 0.05: 50, 0.5: 90, 2.5: 100, '+Inf': 100 }).map(([le, rate]) => [
    'http_request_duration_seconds_bucket',
    { le },
    rate,
  ]),
]
const gauges = [
  ['queue_bytes', { queue: 'mail' }, 2048],
  ['queue_bytes', { queue: 'orders' }, 0],
  // With so many metrics, the list groups them
  ...Array.from({ length: 20 }, (_, i) => [`other_${i}`, {}, i]),
]

/** Samples from 70 minutes ago up to five minutes into the future. */
function seriesOf(name, labels, valueAt, nowMs) {
  const sorted = Object.entries({ __name__: name, job: 'shop', ...labels }).sort(([a], [b]) => (a < b ? -1 : 1))
  return {
    labels: sorted,
    samples: Array.from({ length: 300 }, (_, i) => [valueAt(15 * i), nowMs + 15_000 * (i - 280)]),
  }
}

describe.skipIf(missing !== '')(
  `building a dashboard${missing === '' ? '' : ` (${missing})`}`,
  { timeout: 120_000 },
  () => {
    let home, server, browser, page
    const errors = []

    beforeAll(async () => {
      home = new ServerHome({
        config: '{}',
        flags: ['--web.enable-dashboard-editing', '--web.enable-remote-write-receiver', '--storage.workers=1'],
      })
      browser = await startBrowser()
      server = await home.start()
      const nowMs = Date.now()
      const body = encodeV1([
        ...counters.map(([name, labels, rate]) => seriesOf(name, labels, (seconds) => rate * seconds, nowMs)),
        ...gauges.map(([name, labels, value]) => seriesOf(name, labels, () => value, nowMs)),
      ])
      const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
      expect(
        (await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body: compressed(body) })).status,
      ).toBe(204)
      page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
      page.setDefaultTimeout(20_000)
      page.on('pageerror', (error) => errors.push(String(error)))
    })
    afterAll(async () => {
      await browser?.close()
      await server?.stop('SIGKILL')
      home?.remove()
    })
    afterEach(() => expect(errors.splice(0)).toEqual([]))

    const button = (name, on = page) => on.getByRole('button', { name, exact: true })
    const panel = (title) => page.getByRole('region', { name: title, exact: true })
    const group = (name) => page.locator('[data-sheet]').getByRole('group', { name, exact: true })
    const field = (name) => page.locator('[data-sheet]').getByRole('textbox', { name, exact: true })
    const select = (name, label) => page.getByRole('combobox', { name, exact: true }).selectOption({ label })
    const unfold = (title) => page.locator('[data-sheet] summary b').getByText(title, { exact: true }).click()
    const textOf = async (locator) => (await locator.innerText()).replace(/\s+/g, ' ').trim()
    const rowsOf = (title) =>
      panel(title)
        .locator('tr')
        .evaluateAll((rows) => rows.map((row) => [...row.cells].map((cell) => cell.textContent.trim()).join(' | ')))
    const addPanel = async (...metricPath) => {
      await button('Add a panel to Row 1').click()
      await panel('New panel').waitFor()
      await button('Choose a metric').click()
      for (const name of metricPath) {
        await screenshot(page, `building-${name}`)
        await group('Metrics').getByRole('button', { name }).click()
      }
    }
    const saved = async () => {
      await button('Save').click()
      await button('Edit').waitFor()
      await page.reload()
      await panelsSettled(page)
      const uid = new URL(page.url()).searchParams.get('uid')
      return (await fetch(`${server.url}/api/promhive/dashboard/source?uid=${uid}`)).json()
    }
    const rate = 'HTTP requests per second by route'
    const failures = 'HTTP error rate'
    const heat = 'HTTP request duration'
    const table = 'Queue size'

    it('makes a row with a rate, errors, a heat map and a table by mouse alone', async () => {
      await page.goto(`${server.url}/dashboards`)
      await button('New dashboard').first().click()
      await button('Create').click()
      await button('Add a row').click()

      await addPanel('http_…', 'http_requests_total')
      await button('route', group('Group by')).click()
      await unfold('Graph')
      await button('Area').click()
      await button('Stacked').click()
      await unfold('Legend')
      await button('Table', group('Mode')).click()
      await unfold('Colours')
      await button('Colour of /cart: Automatic').click()
      await screenshot(page, 'building-colours')
      await button('purple').click()

      await addPanel('http_…', 'http_requests_total')
      await button('Add a filter', group('Filters')).click()
      await button('code', group('New filter')).click()
      await screenshot(page, 'building-filter')
      await button('5xx (server errors)').click()
      await eventually(() => page.locator('[data-sheet] .cm-content').textContent()).toBe(
        'sum(rate(http_requests_total{code=~"5.."}[$__rate_interval]))',
      )
      await select('Show', 'Share of all')
      await button('Stat').click()
      await panel(failures).getByText('5%').waitFor()
      await screenshot(page, 'building-query')
      await expectAccessible(page)

      await addPanel('http_…', 'http_request_duration_seconds')
      await panel(`${heat}, p90`).getByText(`${heat}, p90`).last().waitFor()
      await button('Heat map').click()

      await addPanel('queue_bytes')
      await button('queue', group('Group by')).click()
      await button('Table', group('Visualization')).click()

      const file = await saved()
      await screenshot(page, 'building-saved')
      await page.getByRole('heading', { name: 'Row 1' }).waitFor()
      await eventually(() => textOf(panel(rate))).toMatch(/\/ 63 req\/s \/cart 37 req\/s/)
      expect(await textOf(panel(failures))).toBe(`${failures} 5%`)
      await panel(heat).getByRole('img', { name: 'Heat map with 4 rows' }).waitFor()
      // Half of the 100 requests a second are in the fullest bucket
      expect(await textOf(panel(heat))).toBe(`${heat} 0 50`)
      await eventually(() => rowsOf(table)).toEqual(['queue | Value', 'mail | 2 KiB', 'orders | 0 B'])

      const requests = (filter) => `sum(rate(http_requests_total${filter}[$__rate_interval]))`
      const datasource = { type: 'prometheus', uid: '${datasource}' }
      const common = (id, type, title, x, y) => ({ id, type, title, datasource, gridPos: { h: 8, w: 12, x, y } })
      expect(file.panels).toEqual([
        { id: 1, type: 'row', title: 'Row 1', collapsed: false, gridPos: { h: 1, w: 24, x: 0, y: 0 }, panels: [] },
        {
          ...common(2, 'timeseries', rate, 0, 1),
          targets: [
            {
              refId: 'A',
              expr: 'sum by (route) (rate(http_requests_total[$__rate_interval]))',
              legendFormat: '{{route}}',
            },
          ],
          fieldConfig: {
            defaults: { unit: 'reqps', custom: { drawStyle: 'line', fillOpacity: 25, stacking: { mode: 'normal' } } },
            overrides: [
              {
                matcher: { id: 'byName', options: '/cart' },
                properties: [{ id: 'color', value: { mode: 'fixed', fixedColor: 'purple' } }],
              },
            ],
          },
          options: { legend: { calcs: ['lastNotNull'], displayMode: 'table', placement: 'bottom', showLegend: true } },
        },
        {
          ...common(3, 'stat', failures, 12, 1),
          targets: [
            {
              refId: 'A',
              expr: `(${requests('{code=~"5.."}')} or 0 * ${requests('')}) / ${requests('')}`,
              legendFormat: failures,
            },
          ],
          fieldConfig: {
            defaults: {
              unit: 'percentunit',
              thresholds: { mode: 'absolute', steps: [{ color: 'text', value: null }] },
            },
            overrides: [],
          },
        },
        {
          ...common(4, 'heatmap', heat, 0, 9),
          targets: [
            {
              refId: 'A',
              expr: 'sum by (le) (rate(http_request_duration_seconds_bucket[$__rate_interval]))',
              legendFormat: '{{le}}',
              format: 'heatmap',
            },
          ],
          fieldConfig: { defaults: { unit: 's' }, overrides: [] },
          options: { calculate: false, yAxis: { unit: 's' } },
        },
        {
          ...common(5, 'table', table, 12, 9),
          targets: [
            {
              refId: 'A',
              expr: 'sum by (queue) (queue_bytes)',
              legendFormat: '{{queue}}',
              format: 'table',
              instant: true,
              range: false,
            },
          ],
          fieldConfig: { defaults: { unit: 'bytes' }, overrides: [] },
          transformations: [
            {
              id: 'organize',
              options: {
                excludeByName: { Time: true, __name__: true },
                includeByName: {},
                indexByName: {},
                renameByName: {},
              },
            },
          ],
        },
      ])
    })

    it('shows renamed columns, decimals, mappings and thresholds, and undoes them', async () => {
      await button('Edit').click()
      await button(`Edit ${table}`).click()
      await field('Rename Value').fill('Size')
      await unfold('Values')
      await field('Decimals').fill('1')
      await unfold('Value mappings')
      await button('Add a mapping').click()
      await button('Value', group('Kinds of mappings')).click()
      await field('Text').fill('Empty')
      await eventually(() => rowsOf(table)).toEqual(['queue | Size', 'mail | 2.0 KiB', 'orders | Empty'])
      await unfold('Thresholds')
      await button('Add a threshold').click()
      const colorOfMail = () =>
        panel(table)
          .getByRole('cell', { name: '2.0 KiB' })
          .evaluate((cell) => getComputedStyle(cell).color)
      const plain = await colorOfMail()
      await button('Show them').click()
      await eventually(colorOfMail).not.toBe(plain)
      const [red, green] = (await colorOfMail()).match(/\d+/g).map(Number)
      expect(red).toBeGreaterThan(2 * green)
      await screenshot(page, 'building-table')
      await page.setViewportSize({ width: 390, height: 844 })
      await button('Close the settings').click()
      await button(`Edit ${table}`).click()
      await field('Decimals').waitFor()
      await expectAccessible(page)
      await screenshot(page, 'building-phone')
      const [bar, title] = await Promise.all(
        [page.getByRole('group', { name: 'Editing' }), panel(table).getByRole('heading')].map((one) =>
          one.boundingBox(),
        ),
      )
      expect(title.y).toBeGreaterThan(bar.y + bar.height)
      const [preview, sheet] = await Promise.all(
        [panel(table).getByText('Empty'), page.locator('[data-sheet]')].map((one) => one.boundingBox()),
      )
      expect([
        preview.y > 0,
        preview.y + preview.height < sheet.y,
        await page.evaluate('document.documentElement.scrollWidth'),
      ]).toEqual([true, true, 390])
      await page.setViewportSize({ width: 1440, height: 900 })
      await button('Undo').click()
      await eventually(colorOfMail).toBe(plain)
    })

    it('adds a text in a second row, and moves, collapses and deletes rows', async () => {
      const titles = () => page.locator('[data-row]').evaluateAll((rows) => rows.map((row) => row.dataset.title))
      await page.emulateMedia({ colorScheme: 'dark' })
      await button('Add a row').click()
      await eventually(() => field('Title').inputValue()).toBe('Row 2')
      await field('Title').fill('Notes')
      await button('Move up').click()
      await eventually(titles).toEqual(['Notes', 'Row 1'])
      await button('Add a panel to Notes').click()
      await button('Text', group('Visualization')).click()
      await field('Content').fill('Call **the shop team**')
      await panel('Notes').locator('strong, b').getByText('the shop team').waitFor()
      await button('Edit the row Notes').click()
      await screenshot(page, 'building-row')
      await button('Delete with its panel').click()
      await eventually(titles).toEqual(['Row 1'])
      await button('Undo').click()
      await eventually(titles).toEqual(['Notes', 'Row 1'])
      await button('Edit the row Row 1').click()
      await eventually(() => field('Title').inputValue()).toBe('Row 1')
      await page.getByRole('checkbox', { name: 'Collapsed by default' }).click()
      const { panels } = await saved()
      expect(panels).toMatchObject([
        { title: 'Notes', gridPos: { y: 0 } },
        { type: 'text', gridPos: { y: 1 }, options: { mode: 'markdown', content: 'Call **the shop team**' } },
        {
          title: 'Row 1',
          collapsed: true,
          gridPos: { y: 9 },
          panels: [rate, failures, heat, table].map((title) => ({ title })),
        },
      ])
      expect(await page.locator('[data-panel]').count()).toBe(1)
    })

    it.each([
      { name: 'too many decimals', change: { decimals: 21 }, reason: 'more than 20' },
      { name: 'an unknown style', change: { style: 'constructor' }, reason: 'one of lines, area, bars, points' },
      {
        name: 'too many thresholds',
        change: { thresholds: Array(1001).fill({ color: 'red', value: 1 }) },
        reason: 'more than 1000 items',
      },
    ])('refuses $name', async ({ change, reason }) => {
      const body = JSON.stringify({ text: '', edits: [{ kind: 'panel', path: 'panels/0', ...change }] })
      const headers = { 'Content-Type': 'application/json' }
      const response = await fetch(`${server.url}/api/promhive/dashboard/draft`, { method: 'POST', headers, body })
      expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(reason)])
    })

    it('sets variables, a second axis, repeats, the folder and the time range', async () => {
      await page.setViewportSize({ width: 1440, height: 900 })
      await page.goto(`${server.url}/dashboards`)
      await button('Import').click()
      const targets = [
        { refId: 'A', expr: 'queue_bytes{queue="$queue"}' },
        { refId: 'B', expr: 'sum(rate(http_requests_total[$window]))' },
      ]
      const file = {
        uid: 'queues',
        title: 'Queues',
        panels: [{ type: 'timeseries', title: '$queue $window $note', targets }],
      }
      await page.getByLabel('JSON, as Grafana exports it').fill(JSON.stringify(file))
      await button('Import', page.getByRole('dialog')).click()
      await button('Edit').click()
      await button('Settings').click()
      await page.getByLabel('Folder', { exact: true }).fill('Team shop')
      await select('Opens with', 'Last 15 minutes')
      for (const [kind, name, content] of [
        ['Custom list', 'queue', 'mail, orders'],
        ['Interval', 'window', '5m, 1h'],
        ['Text', 'note', 'today'],
      ]) {
        await select('Kind', kind)
        await group('New variable').getByLabel('Name').fill(name)
        await group('New variable').getByRole('textbox').fill(content)
        await button('Add the variable').click()
        await group(`Variable $${name}`).waitFor()
      }
      await screenshot(page, 'building-variables')
      await page.locator('[data-panel]').getByRole('button', { name: /^Edit/ }).click()
      await unfold('Right axis')
      await page.getByLabel('Draw query A on the right axis').check()
      await page.getByLabel('Unit of A').selectOption('bytes')
      await unfold('Repeat')
      await select('Repeat for', '$queue')
      await select('Per line', '2')
      await screenshot(page, 'building-axis')
      const { time, panels } = await saved()
      expect(time).toEqual({ from: 'now-15m', to: 'now' })
      expect(panels[0].fieldConfig.overrides[0].properties.map(({ value }) => value)).toEqual(['right', 'bytes'])
      await eventually(() => page.locator('[data-panel] h3').allTextContents()).toEqual([
        'mail 5m today',
        'orders 5m today',
      ])
      await page.goto(`${server.url}/dashboards`)
      await page.locator('section', { hasText: 'Team shop' }).getByRole('link', { name: 'Queues' }).waitFor()
    })
  },
)
