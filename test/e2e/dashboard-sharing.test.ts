// What leaves a dashboard is what its screen showed: CSV, the address, and saved values of variables. Also a dashboard
// on a phone, and the return of a deleted one. In a real browser; SCREENSHOTS=‹directory› saves pictures.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const series = (label, values) =>
  Object.entries(values)
    .map(([name, value]) => `label_replace(vector(${value}), "${label}", "${name}", "", "")`)
    .join(' or ')
const disks = series('disk', { 'größe-a': 0, 'größe-b': 2048, root: 4096 })
const defaults = {
  unit: 'bytes',
  custom: { filterable: true },
  mappings: [{ type: 'value', options: { 0: { text: 'Empty' } } }],
}
const panels = ['table', 'stat', 'timeseries', 'text'].map((type, i) => ({
  type,
  title: type,
  gridPos: { x: (i % 2) * 12, y: i * 10, w: 12, h: 10 },
  targets: [{ expr: disks, legendFormat: type === 'table' ? '' : '{{disk}}' }],
  fieldConfig: { defaults },
}))
const dashboard = {
  uid: 'disks',
  title: 'The disks of all regions',
  timezone: 'Asia/Tokyo',
  time: { from: '2026-03-31T19:00:00Z', to: '2026-03-31T20:00:00Z' },
  templating: {
    list: [
      { name: 'region', type: 'custom', query: 'eu,us' },
      {
        name: 'host',
        type: 'query',
        query: `query_result(${series('host', { '$region-1': 1, '$region-2': 1 })})`,
        regex: '/host="(.*)"/',
      },
    ],
  },
  panels,
}

describe.skipIf(missing !== '')(`sharing a dashboard ${missing}`, { timeout: 60_000 }, () => {
  let home, server, browser, page

  beforeAll(async () => {
    home = new ServerHome({
      config: '{}',
      files: { 'boards/Storage team/disks.json': JSON.stringify(dashboard) },
      flags: ['--storage.workers=1', '--web.enable-dashboard-editing'],
    })
    server = await home.start(`--web.dashboards=${join(home.path, 'boards')}`)
    browser = await startBrowser()
    page = await browser.newPage()
    page.setDefaultTimeout(20_000)
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop('SIGKILL')
    home?.remove()
  })

  const button = (name, on = page) => on.getByRole('button', { name, exact: true })
  const panel = (title) => page.getByRole('region', { name: title, exact: true })
  async function open(parameters = '', width = 1280) {
    await page.setViewportSize({ width, height: width < 640 ? 600 : 1000 })
    await page.goto(`${server.url}/dashboard?uid=disks${parameters}`)
    await panelsSettled(page)
  }
  async function csvOf(title) {
    await button(`Menu of ${title}`).click()
    const [file] = await Promise.all([page.waitForEvent('download'), button('Download CSV').click()])
    return readFileSync(await file.path(), 'utf8')
      .split('\r\n')
      .slice(0, -1)
  }
  async function choose(variable, value) {
    await page.getByRole('button', { name: new RegExp(`^${variable}: `) }).click()
    await page.getByRole('group', { name: variable, exact: true }).getByText(value, { exact: true }).click()
    await button(`${variable}: ${value}`).waitFor()
  }

  it('downloads what a table, a stat and a graph show', async () => {
    await open()
    await panel('table').getByLabel('Filter disk').fill('größe')
    await button('Value', panel('table')).click()
    expect(await csvOf('table')).toEqual([
      '\uFEFF"disk","Value","Value (exact)"',
      '"größe-b","2 KiB","2048"',
      '"größe-a","Empty","0"',
    ])
    expect((await csvOf('stat')).slice(1)).toEqual([
      '"größe-a","Empty","0"',
      '"größe-b","2 KiB","2048"',
      '"root","4 KiB","4096"',
    ])

    await button('root', panel('timeseries')).click()
    const lines = await csvOf('timeseries')
    expect([lines[0], lines.at(-1)]).toEqual(['\uFEFF"Time","root"', '"2026-04-01 05:00:00","4096"'])
  })

  it('has the new value of a dependent variable in the address, and the old one after going back', async () => {
    await open('&var-host=eu-2')
    await choose('region', 'us')
    await button('host: us-1').waitFor()
    await eventually(() => new URL(page.url()).searchParams.getAll('var-host')).toEqual(['us-1'])
    await page.goBack()
    await button('host: eu-2').waitFor()
  })

  it('saves the chosen values of variables only on request', async () => {
    await open('&edit=1')
    await button('host: eu-1').waitFor()
    expect(await button('Use as defaults').count()).toBe(0)
    await choose('region', 'us')
    await choose('host', 'us-2')
    await screenshot(page, 'dashboard-defaults')
    await button('Use as defaults').click()
    await button('Use as defaults').waitFor({ state: 'detached' })
    await button('Save').click()
    await button('Edit').waitFor()
    await open()
    await button('region: us').waitFor()
    await button('host: us-2').waitFor()
  })

  it('shows the variables, the zone and the whole range on a phone, also after scrolling', async () => {
    await open('', 390)
    const isWhole = (locator) =>
      locator.evaluate((one) => one.scrollWidth <= one.clientWidth && one.getBoundingClientRect().right <= innerWidth)
    expect(await isWhole(page.getByText('Tokyo'))).toBe(true)
    expect(await isWhole(page.getByRole('button', { name: /^Time range/ }).locator('span'))).toBe(true)
    await screenshot(page, 'dashboard-phone')

    await page.evaluate(() => scrollTo(0, 500))
    await page.getByRole('button', { name: /^Variables/ }).click()
    const isOnTop = (one) => {
      const { x, y, width, height } = one.getBoundingClientRect()
      return one.contains(document.elementFromPoint(x + width / 2, y + height / 2))
    }
    await eventually(() => button('region: us').evaluate(isOnTop)).toBe(true)
    await screenshot(page, 'dashboard-phone-variables')
    await choose('region', 'eu')
  })

  it('restores a deleted dashboard in its folder', async () => {
    await open('&edit=1')
    await button('Settings').click()
    await button('Delete the dashboard').click()
    await button('Delete', page.getByRole('dialog')).click()
    await button('Deleted').click()
    const restore = button(`Restore ${dashboard.title}`)
    await restore.waitFor()
    await expectAccessible(page)
    await screenshot(page, 'dashboards-deleted')
    await restore.click()
    await button('host: us-2').waitFor()

    await page.goto(`${server.url}/dashboards`)
    await page.locator('section', { hasText: 'Storage team' }).getByRole('link', { name: dashboard.title }).waitFor()
    await button('Deleted').click()
    await page.getByText('There is no dashboard to restore.').waitFor()
  })
})
