// Small and untitled panels, as public dashboards have them, in a real browser. SCREENSHOTS=‹directory› saves a
// picture.
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const named = (...names) => names.map((legendFormat) => ({ refId: legendFormat, expr: 'vector(1)', legendFormat }))
const oneMeans = (text, color = 'green') => ({
  defaults: { mappings: [{ type: 'value', options: { 1: { text, color } } }] },
})
const health = {
  type: 'stat',
  fieldConfig: oneMeans('Healthy'),
  options: { colorMode: 'background', graphMode: 'none' },
}

const cases = [
  { name: 'an untitled stat', w: 1, h: 2, ...health, targets: named('WAL'), shows: ['WAL', 'Healthy'] },
  { name: 'three values', w: 4, h: 2, ...health, targets: named('CPU', 'Memory', 'Disk'), shows: ['Disk', 'Healthy'] },
  {
    name: 'a long title',
    w: 2,
    h: 3,
    ...health,
    title: 'Memory utilisation',
    targets: named('a'),
    shows: ['Memory utilisation'],
  },
  { name: 'an empty stat', w: 2, h: 2, type: 'stat', title: 'Lag', targets: [{ expr: 'gone' }], shows: ['No data'] },
  {
    name: 'words in a gauge',
    w: 2,
    h: 4,
    type: 'gauge',
    targets: named('a'),
    fieldConfig: oneMeans('Missing request'),
    shows: ['Missing request'],
  },
  {
    name: 'a narrow pie',
    w: 4,
    h: 6,
    type: 'piechart',
    targets: named('forwarded', 'cached'),
    shows: ['forwarded', '50%'],
  },
  {
    name: 'a range of its own',
    w: 4,
    h: 3,
    ...health,
    title: 'Requests',
    timeFrom: '24h',
    targets: named('a'),
    shows: ['24h'],
  },
  {
    name: 'a timeline',
    w: 8,
    h: 6,
    type: 'state-timeline',
    title: 'Throttling',
    targets: named(...'abcdefg'.split('')),
    fieldConfig: oneMeans('off', 'transparent'),
    shows: [/\d\d:\d\d/],
  },
  { name: 'a low graph', w: 4, h: 3, type: 'timeseries', targets: named('sessions'), shows: ['sessions'] },
  {
    name: 'a falling gauge',
    w: 4,
    h: 4,
    type: 'gauge',
    targets: [{ expr: '${__to:date:seconds} - time() + 500', legendFormat: 'speed' }],
    shows: ['speed'],
  },
  {
    name: 'a count of alerts',
    w: 2,
    h: 2,
    type: 'alertlist',
    options: { viewMode: 'stat', alertInstanceLabelFilter: 'team=db' },
    shows: ['2'],
  },
  {
    name: 'groups of alerts',
    w: 6,
    h: 4,
    type: 'alertlist',
    options: { groupMode: 'custom', groupBy: ['site'], maxItems: 1 },
    shows: ['site=', '2 more'],
  },
]
const panels = cases.map(({ w, h, ...panel }, i) => ({
  ...panel,
  id: i + 1,
  gridPos: { x: (i % 3) * 8, y: 6 * Math.floor(i / 3), w, h },
}))
const rules = Object.entries({ A: 'db', B: 'db', C: 'web' }).map(([alert, team]) => ({
  alert,
  expr: 'vector(1)',
  labels: { team },
}))

/** Runs in the page. Whether no part of an element's text is cut off, replaced by an ellipsis, or scrolled away. */
function isWhole(element) {
  const range = document.createRange()
  range.selectNodeContents(element)
  const text = range.getBoundingClientRect()

  for (let outer = element; !outer.matches('[data-panel]'); outer = outer.parentElement) {
    const { right, top, bottom } = outer.getBoundingClientRect()
    const isCut = text.right > right + 1 || text.bottom > bottom + 2 || text.top < top - 2
    if (isCut && getComputedStyle(outer).overflow !== 'visible') return false
  }
  return true
}

describe.skipIf(missing !== '')(`small panels${missing === '' ? '' : ` (${missing})`}`, { timeout: 60_000 }, () => {
  let home, server, browser, page

  beforeAll(async () => {
    const files = {
      'boards/small.json': JSON.stringify({ panels }),
      'rules.yml': JSON.stringify({ groups: [{ name: 'g', interval: '1s', rules }] }),
    }
    home = new ServerHome({ config: 'rule_files: [rules.yml]', files, flags: ['--storage.workers=1'] })
    browser = await startBrowser()
    server = await home.start(`--web.dashboards=${join(home.path, 'boards')}`)
    await until('the alerts fire', async () => (await server.query('ALERTS'))[2] ?? null, 60_000, 200)

    page = await browser.newPage({ viewport: { width: 1440, height: 1000 } })
    await page.goto(`${server.url}/d/small`)
  }, 180_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop('SIGKILL')
    home?.remove()
  })

  /** Untitled panels have no name, and move up on the page, so they are found by their column and size. */
  function panelOf(name) {
    const { x, w, h } = panels.find((one) => one.name === name).gridPos
    return page.locator(`[data-panel][style*="--x: ${x + 1};"][style*="--w: ${w}; --h: ${h};"]`)
  }

  it.each(cases)('$name shows $shows in full', async ({ name, shows }) => {
    await panelsSettled(page)
    for (const text of shows)
      await eventually(() => panelOf(name).getByText(text, { exact: true }).last().evaluate(isWhole)).toBe(true)
  })

  it('keeps the legend of a low graph off its axis', async () => {
    await screenshot(page, 'small-panels')
    const plot = await panelOf('a low graph').locator('canvas').boundingBox()
    const legend = await panelOf('a low graph').getByLabel('Legend').boundingBox()

    expect(plot.y + plot.height).toBeLessThanOrEqual(legend.y + 1)
  })

  it('does not paint a transparent state', async () => {
    const state = panelOf('a timeline').getByText('off').first()
    expect(await state.evaluate((element) => element.style.background)).toBe('transparent')
  })

  it('does not fill a gauge whose value was higher before', async () => {
    const [scale, value] = await panelOf('a falling gauge').locator('[data-value] path').all()
    expect((await value.boundingBox()).width).toBeLessThan((await scale.boundingBox()).width / 2)
  })
})
