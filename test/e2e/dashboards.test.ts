// Dashboards in a real browser, against a real server.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Browser, Page, Request } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { boxInView, panelsSettled, startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { Exporter } from '../support/exporter.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { expressionsOf } from '../support/dashboards/query-batches.ts'
import { hostileDashboard, sampleDashboard } from '../support/dashboards/samples.ts'
import { ServerHome, type Server } from '../support/server.ts'

const missing = missingPrograms('chromium')

describe.skipIf(missing !== '')(`dashboards${missing === '' ? '' : ` (${missing})`}`, () => {
  let exporter: Exporter
  let home: ServerHome
  let server: Server
  let browser: Browser
  let page: Page
  const complaints: string[] = []
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

  beforeAll(async () => {
    await buildUiIfStale()
    exporter = await Exporter.text(() => 'stock 5\n')
    const rule = { alert: 'LowStock', expr: 'stock < 9' }
    home = new ServerHome({
      config: JSON.stringify({
        global: { scrape_interval: '1s', evaluation_interval: '1s' },
        rule_files: ['rules.yml'],
        scrape_configs: [{ job_name: 'shop', static_configs: [{ targets: [exporter.address] }] }],
      }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }),
        'boards/shop.json': JSON.stringify(sampleDashboard),
        'boards/team/hostile.json': JSON.stringify(hostileDashboard),
        'boards/broken.json': '{',
      },
      flags: ['--storage.workers=1'],
    })
    server = await home.start(`--web.dashboards=${join(home.path, 'boards')}`)
    browser = await startBrowser()
    page = await browser.newPage({ viewport: { width: 1280, height: 900 } })
    page.setDefaultTimeout(20_000)
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()))
    page.on('pageerror', (error) => complaints.push(String(error)))
    await until('its target', async () => (await server.value('up')) === 1, 60_000)
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop()
    await exporter?.stop()
    home?.remove()
  })
  afterEach(() => expect(complaints.splice(0)).toEqual([]))

  const tile = (title: string) => page.getByRole('region', { name: title, exact: true })
  const settled = (): Promise<void> => panelsSettled(page)

  it('draws every kind of panel, and a closed row asks nothing until it is opened', async () => {
    const asked: string[] = []
    page.on('request', (request) => asked.push(...expressionsOf(request)))
    await page.goto(`${server.url}/dashboards`)
    await page.getByText('1 file with problems').waitFor()
    await page.getByRole('link', { name: 'Shop', exact: true }).click()
    await settled()
    for (const [title, inside] of Object.entries({
      'Orders per minute': '[data-value] b',
      Stock: '[data-value] path',
      Queue: '[data-value]',
      Payments: 'path:has(title)',
      'Requests by service': 'canvas',
      Services: 'tbody tr',
      Health: '[data-value] i',
      Sizes: 'canvas',
    }))
      // prettier-ignore
      await tile(title).locator(inside).first().waitFor()
    expect(asked.some((query) => query.includes('4711'))).toBe(false)
    await page.getByRole('button', { name: 'Closed' }).click()
    await tile('Inside').getByText('4711').waitFor()
    expect(asked.some((query) => query.includes('4711'))).toBe(true)
  })

  it('keeps time, variables and the panel that is alone in the address, which may be one of Grafana', async () => {
    await page.goto(`${server.url}/d/shop/any-title?from=now-1h&to=now&var-job=shop`)
    await settled()
    expect(page.url()).toContain('/dashboard?uid=shop&from=now-1h&to=now&var-job=shop')
    const graph = tile('Duration').locator('.u-over')
    const { x, y, width } = await boxInView(graph)
    await page.mouse.move(x + width / 4, y + 30)
    await page
      .getByRole('tooltip')
      .getByText(/^\d{4}-\d\d-\d\d/)
      .waitFor()
    await page.mouse.down()
    await page.mouse.move(x + width / 2, y + 30, { steps: 4 })
    await page.mouse.up()
    await page.waitForURL(/from=\d{13}&to=\d{13}/)
    await page.goBack()
    await page.waitForURL(/from=now-1h/)
    await page.getByRole('button', { name: 'Instance: All' }).click()
    await page.getByRole('checkbox', { name: exporter.address }).check()
    await page.getByRole('button', { name: 'Done' }).click()
    await page.waitForURL(/var-instance=127/)
    await page.getByRole('button', { name: 'Menu of Duration' }).click()
    await page.getByRole('button', { name: 'Maximize' }).click()
    await page.waitForURL(/viewPanel=/)
    expect(await page.locator('[data-panel]').count()).toBe(1)
    await page.getByRole('button', { name: 'Menu of Duration' }).click()
    await page.getByRole('link', { name: 'Open as a query' }).click()
    await page.getByText('3 series').waitFor()
  })

  it('adds filters to everything that is asked, and draws the marks that the file wants', async () => {
    const asked: string[] = []
    const note = (request: Request): void => void asked.push(...expressionsOf(request))
    page.on('request', note)
    await page.goto(`${server.url}/dashboard?uid=shop&var-Filters=job%7C%3D%7Cshop`)
    await settled()
    await page.getByRole('button', { name: 'Remove job = shop' }).waitFor()
    await page.getByRole('button', { name: 'Add a filter to Filters' }).click()
    await page.getByLabel('Label', { exact: true }).fill('instance')
    await page.getByLabel('Comparison').selectOption('!=')
    await page.getByLabel('Value', { exact: true }).fill('a|b')
    await page.getByLabel('Value', { exact: true }).press('Enter')
    await page.waitForURL(/var-Filters=job%7C%3D%7Cshop&var-Filters=instance%7C%21%3D%7Ca__gfp__b/)
    await until('the query with both', () =>
      asked.some((query) => query.includes('stock{job="shop", instance!="a|b"}')),
    )
    await page.getByRole('checkbox', { name: 'Deploys' }).uncheck()
    await page.waitForURL(/mark-Deploys=false/)
    expect(asked.some((query) => query.startsWith('vector(1) and vector(time()'))).toBe(true)
    page.off('request', note)
  })

  it('shows what files say as text, and stops patterns that would never end', { timeout: 120_000 }, async () => {
    await page.goto(`${server.url}/dashboard?uid=hostile`)
    await settled()
    for (const name of ['Slow', 'Columns', 'Histogram', 'Links'])
      await tile(name).locator('canvas, [data-value], td').first().waitFor({ timeout: 60_000 })
    await tile('Logs').getByText('not shown: log lines from Loki').waitFor()
    await tile('Mistake').getByText('parse error').waitFor()
    await page.getByText('onerror').first().waitFor()
    await page.getByText('not shown: the content of <script>, the content of <iframe>, images').waitFor()
    await page.getByText('set online=3, <b> and on').waitFor()
    expect(await page.locator('main img, main iframe, main script, a[href^="javascript"]').count()).toBe(0)
    expect(await page.locator('main a[href="https://example.org/"]').getAttribute('rel')).toBe('noopener noreferrer')
    expect(await page.getByRole('link', { name: 'on', exact: true }).getAttribute('href')).toMatch(
      /^dashboard\?uid=shop&from=/,
    )
    expect(await page.locator('[data-panel=text] h4').allTextContents()).toEqual(['Heading', 'Title'])
    expect(await page.title()).toContain('onerror')
    complaints.splice(0) // the browser itself tells of the answer 400
  })

  it('is read and operated by anybody, on a phone, too', { timeout: 180_000 }, async () => {
    await page.setViewportSize({ width: 320, height: 700 })
    for (const path of ['dashboards', 'dashboard?uid=shop', 'dashboard?uid=hostile']) {
      await page.goto(`${server.url}/${path}`)
      if (path !== 'dashboards') await settled()
      await page.getByRole('heading', { level: 1 }).waitFor()
      await page.evaluate(axe)
      for (const [colorScheme, rules] of [
        ['dark', ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa']],
        // themes differ in their colours alone
        ['light', ['color-contrast']],
      ] as const) {
        await page.emulateMedia({ colorScheme })
        const options = JSON.stringify({ runOnly: rules, resultTypes: ['violations'] })
        // colours of values follow the theme a moment later
        const violations = async (): Promise<unknown> => {
          const found = (await page.evaluate(`axe.run(document, ${options})`)) as {
            violations: { id: string; nodes: { html: string }[] }[]
          }
          return found.violations.map(({ id, nodes }) => [id, nodes[0]!.html])
        }
        await expect.poll(violations, { timeout: 30_000, message: `${path} ${colorScheme}` }).toEqual([])
      }
      expect([path, await page.evaluate('document.documentElement.scrollWidth')]).toEqual([path, 320])
    }
    // In the larger window, the panel with the invalid query could come into view and cause another complaint
    await page.goto('about:blank')
    complaints.splice(0)
    await page.setViewportSize({ width: 1280, height: 900 })
  })

  it('leads from an alert to the dashboards that show its metrics', async () => {
    await page.goto(`${server.url}/alerts`)
    await page.getByRole('link', { name: 'LowStock' }).first().click()
    await page.getByRole('link', { name: 'Job shop' }).click()
    await page.waitForURL(/var-instance=127/)
    await tile('stock').locator('canvas').waitFor()
    await page.goto(`${server.url}/dashboard?uid=promhive-self`)
    await settled()
    await tile('Targets down').getByText('0').waitFor()
  })
})
