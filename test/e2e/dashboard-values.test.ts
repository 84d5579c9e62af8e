// What panels show for settings that change their values, in a real browser. SCREENSHOTS=‹directory› saves a picture.
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const series = (label, values) =>
  Object.entries(values)
    .map(([name, value]) => `label_replace(vector(${value}), "${label}", "${name}", "", "")`)
    .join(' or ')
const stat = (expr, more = {}, query = {}) => ({ type: 'stat', targets: [{ expr, instant: true, ...query }], ...more })
const table = (more) => stat(series('disk', { data: 99, root: 11 }), { type: 'table', ...more }, { format: 'table' })
const withDefaults = (defaults) => ({ fieldConfig: { defaults } })
const downIfEmpty = withDefaults({
  mappings: [{ type: 'special', options: { match: 'null', result: { text: 'DOWN', color: 'red' } } }],
})
const below = {
  id: 'filterByValue',
  options: { filters: [{ fieldName: 'Value', config: { id: 'lower', options: { value: '$most' } } }] },
}
const sites = Object.fromEntries(Array.from({ length: 26 }, (_, i) => [`s${i + 10}`, i < 25 ? 1 : 404]))

/** The range ends on 1 April at 05:00 in Tokyo, when it is still March in UTC. */
const cases = [
  ['the month in the zone of the file', stat('vector(${__to:date:M})'), /^4$/],
  ['the end of yesterday', stat('time() * 1000', { timeShift: '1d/d', ...withDefaults({ unit: 'dateTimeAsIso' }) }), /^−1d\/d 2026-03-31 23:59:59$/],
  ['daily steps at local midnight', stat('hour()', { interval: '1d' }, { instant: false }), /^15$/],
  ['the last sample of an ended series', stat('day_of_month() < 31', { options: { reduceOptions: { calcs: ['last'] }, showPercentChange: true } }, { instant: false }), /^30 \+3.45%$/],
  ['a mapping of no data', stat('gone', downIfEmpty), /^DOWN$/],
  ['no mapping of a failed query', stat('gone{', downIfEmpty), /^(?!.*DOWN).*parse error/],
  ['more than 25 values', stat(series('site', sites)), /s35 404 Scroll for all 26 values$/],
  ['buckets as bars', stat(series('le', { '+Inf': 12, 10: 9, 2: 4 }), { type: 'bargauge' }, { format: 'heatmap' }), /^2 4 10 5 \+Inf 3$/],
  ['a variable in a transformation', table({ transformations: [below] }), /Value 2026-04-01 05:00:00 root 11$/],
  ['a footer of a column', table(withDefaults({ custom: { footer: { reducers: ['sum'] } } })), /Total 110$/],
  ['one source', stat('vector(1)', { datasource: 'prod' }), /^not shown: the data source prod/],
  ['another source', stat('vector(1)', { datasource: 'staging' }), /^not shown: the data source staging/],
] as const // prettier-ignore

const dashboard = {
  timezone: 'Asia/Tokyo',
  time: { from: '2026-03-29T20:00:00Z', to: '2026-03-31T20:00:00Z' },
  templating: { list: [{ name: 'most', type: 'custom', query: '50,100' }] },
  panels: cases.map(([title, panel], i) => ({ ...panel, title, gridPos: { x: (i % 3) * 8, y: i, w: 8, h: 6 } })),
}

describe.skipIf(missing !== '')(`values in dashboards${missing === '' ? '' : ` (${missing})`}`, () => {
  let home, server, browser, page

  beforeAll(async () => {
    home = new ServerHome({
      config: '{}',
      files: { 'boards/values.json': JSON.stringify(dashboard) },
      flags: ['--storage.workers=1'],
    })
    server = await home.start(`--web.dashboards=${join(home.path, 'boards')}`)
    browser = await startBrowser()
    page = await browser.newPage({ viewport: { width: 1400, height: 1100 } })
    await page.goto(`${server.url}/d/values`)
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop('SIGKILL')
    home?.remove()
  })

  const textOf = async (title) =>
    (await page.getByRole('region', { name: title, exact: true }).innerText())
      .replace(title, '')
      .replace(/\s+/g, ' ')
      .trim()

  it.each(cases)('%s', (title, _, expected) => eventually(() => textOf(title)).toMatch(expected))

  it('follows the zone and the variables of the address', async () => {
    await page.getByText('Times are in Tokyo').waitFor()
    await screenshot(page, 'dashboard-values')
    await page.goto(`${server.url}/d/values?timezone=utc&var-most=100`)
    await panelsSettled(page)
    await eventually(() => textOf('a variable in a transformation')).toContain('2026-03-31 20:00:00 data 99')
    expect(await textOf('the month in the zone of the file')).toBe('3')
  })
})
