// The page Availability and the dashboard of checks in a real browser, for a history with known outages.
// SCREENSHOTS=‹directory› saves pictures.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { backfillTargets } from '../support/checks/backfilled-history.ts'
import { textFaults } from '../support/dashboards/legibility.ts'
import { missingPrograms } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000]
const intervalMs = 5 * minuteMs
/** The history has ten whole days in UTC, which end before yesterday. */
const endMs = (Math.floor(Date.now() / dayMs) - 1) * dayMs
const startMs = endMs - 10 * dayMs
const dateOf = (ms) => new Date(ms).toISOString().slice(0, 10)
const period = { since: dateOf(startMs), until: dateOf(endMs - 1), timezone: 'UTC' }
const span = (fromMs, lengthMs) => ({ startMs: startMs + fromMs, endMs: startMs + fromMs + lengthMs })

const shop = 'shop.example.org'
const history = [
  {
    labels: { job: 'sites', instance: `https://${shop}`, team: 'shop' },
    kind: 'http',
    // 5 of 14,400 minutes, so 99.9652… %
    outages: [{ ...span(9 * dayMs + 3 * hourMs, 5 * minuteMs), cause: 'HTTP 503' }],
    metrics: { promhive_check_objective_ratio: () => 0.999 },
  },
  { labels: { job: 'checks', instance: '=<b>mail</b>' }, kind: 'tcp', gaps: [span(2 * dayMs, 6 * hourMs)] },
  { labels: { job: 'node', instance: 'db-1', team: 'db' }, outages: [{ ...span(dayMs, dayMs), cause: 'timeout' }] },
].map((target) => ({ startMs, endMs, ...target }))

describe.skipIf(missing !== '')(`availability in the browser ${missing}`, () => {
  let home, server, browser, page
  const textOf = async (locator) => (await locator.innerText()).replace(/\s+/g, ' ').trim()
  const button = (name) => page.getByRole('button', { name, exact: true })
  const rowOf = (name) => page.getByRole('row').filter({ has: button(name) })
  const open = (parameters = {}) =>
    page.goto(`${server.url}/availability?${new URLSearchParams({ ...period, ...parameters })}`)

  beforeAll(async () => {
    home = new ServerHome({ config: '{}', flags: ['--storage.workers=1', '--web.enable-silences'] })
    backfillTargets(home, history, intervalMs)
    ;[browser, server] = await Promise.all([startBrowser(), home.start()])
    page = await browser.newPage({ viewport: { width: 1280, height: 900 }, timezoneId: 'Asia/Tokyo' })
    page.setDefaultTimeout(20_000)
  }, 120_000)
  afterAll(async () => {
    await Promise.all([browser?.close(), server?.stop('SIGKILL')])
    home?.remove()
  })

  it('shows the figures rounded down, with what they leave out, and filters by team', async () => {
    await open()
    await eventually(() => textOf(rowOf(shop))).toMatch(/99\.965 % 5 min 1 outage 88\.\d % left objective 99\.9 %$/)
    expect(await textOf(rowOf('=<b>mail</b>'))).toMatch('5 h 55 min unknown 100 % No outages')
    expect(await textOf(rowOf('db-1'))).toMatch('90 % 1 d 1 outage')
    expect(await page.getByText('The data begins').count()).toBe(0)

    await page.getByRole('combobox', { name: 'Team' }).selectOption('db')
    await eventually(() => page.getByRole('rowheader').getByRole('button').allInnerTexts()).toEqual(['db-1'])
    await page.getByRole('combobox', { name: 'Period' }).selectOption('Last 90 days')
    await page.getByText(`The data begins at ${period.since} 00:00.`).waitFor()
    await page.getByRole('combobox', { name: 'Time zone' }).selectOption('Asia/Tokyo')
    await page.getByText(`The data begins at ${period.since} 09:00.`).waitFor()
  })

  it('downloads the CSV of the command', async () => {
    await open()
    await rowOf(shop).waitFor()
    const [download] = await Promise.all([page.waitForEvent('download'), button('CSV').click()])
    const flags = Object.entries({ ...period, url: server.url, output: 'csv' }).map((pair) => `--${pair.join('=')}`)
    const printed = execFileSync(node, [program, 'report', ...flags], { encoding: 'utf8', stdio: 'pipe' })
    expect(printed).toContain('99.965')
    expect(readFileSync(await download.path(), 'utf8')).toBe(`\uFEFF${printed}`)
  })

  it('has the same figure on the dashboard', async () => {
    await page.goto(`${server.url}/dashboard?uid=promhive-sites&from=${startMs}&to=${endMs}`)
    const panel = page.getByRole('region', { name: 'Availability' })
    await eventually(() => textOf(panel)).toMatch('shop.example.org 99.965 % =<b>mail</b> 5 h 55 min unknown 100 %')
    await panel.getByRole('link', { name: 'shop.example.org' }).click()
    await eventually(() => textOf(page.locator('main'))).toMatch(/99\.965 %.*HTTP 503/)
  })

  it("draws the outage on the dashboard when it is in the range's last step", async () => {
    // Over 400 days, a step is 12 hours, and the last one begins three hours before the outage
    const toMs = history[0].outages[0].endMs + 12 * minuteMs
    await page.goto(`${server.url}/dashboard?uid=promhive-sites&timezone=UTC&from=${toMs - 400 * dayMs}&to=${toMs}`)
    await panelsSettled(page)
    await eventually(() => textOf(page.getByRole('region', { name: 'Causes of failures' }))).toMatch('HTTP 503')
  })

  it('reads the days, marks an outage as maintenance and unmarks it, by keyboard', async () => {
    const press = async (...keys) => {
      for (const key of keys) await page.keyboard.press(key)
    }
    await open()
    await button(shop).focus()
    await press('Enter', 'Tab', 'ArrowLeft', 'ArrowRight')
    expect(await textOf(page.getByRole('tooltip'))).toBe(`${period.until}: 99.652 % Down 5 min Up 23 h 55 min`)
    const outages = page.getByRole('list', { name: `Outages of https://${shop}` })
    await eventually(() => textOf(outages)).toMatch(`${period.until} 03:00:00 – 03:05:00 5 min HTTP 503`)

    await press('Tab', 'Enter')
    await page.getByLabel('Reason').fill('new <disks>')
    await page.getByLabel('Your name').fill('kim')
    await press('Enter')
    await eventually(() => textOf(rowOf(shop))).toMatch('5 min maintenance (99.965 % with it) 100 % No outages')
    await eventually(() => textOf(outages)).toMatch('Maintenance by kim: new <disks>')

    await page.setViewportSize({ width: 390, height: 900 })
    expect(await textFaults(page.locator('body'))).toEqual([])
    await expectAccessible(page)
    await screenshot(page, 'availability-phone', { fullPage: true })

    await button('Unmark').press('Enter')
    await page.getByLabel('Reason').fill('it was not planned')
    await press('Enter')
    await eventually(() => textOf(rowOf(shop))).toMatch('99.965 % 5 min 1 outage')
  })

  it('prints the report and its period, without navigation and controls', async () => {
    await page.emulateMedia({ media: 'print' })
    expect(await page.getByRole('navigation').or(page.getByRole('combobox')).or(button('CSV')).count()).toBe(0)
    expect(await textOf(page.locator('main'))).toMatch(
      new RegExp(`${period.since} 00:00 to .*UTC.*99\\.965 %.*HTTP 503`),
    )
  })
})
