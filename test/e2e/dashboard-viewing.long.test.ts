// Options of panels, parameters of the URL, and outages, in a real browser. SCREENSHOTS=‹directory› saves pictures.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { chartsDashboard, exemplarsDashboard, exemplarsPage } from '../support/dashboards/charts.ts'
import { detailedDashboard } from '../support/dashboards/samples.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

const hostsDashboard = {
  templating: {
    list: ['name', 'address'].map((name) => ({ name, type: 'query', query: `label_values(host_info, ${name})` })),
  },
  panels: [{ type: 'text', title: 'Host $name' }],
}

describe.skipIf(missing !== '')(
  `viewing dashboards${missing === '' ? '' : ` (${missing})`}`,
  { timeout: 120_000 },
  () => {
    let exporter, home, server, browser, page
    let exposed = ''
    const errors = []
    const start = async () => (server = await home.start(`--web.dashboards=${join(home.path, 'boards')}`))

    beforeAll(async () => {
      exporter = await Exporter.text(
        () => `${exemplarsPage}stock 5\n${exposed}# EOF\n`,
        'application/openmetrics-text; version=1.0.0',
      )
      const listen = `127.0.0.1:${await freePort()}`
      const jobs = Object.entries({ shop: exporter.address, self: listen })
      home = new ServerHome({
        listen,
        config: JSON.stringify({
          global: { scrape_interval: '2s', evaluation_interval: '2s' },
          rule_files: ['rules.yml'],
          scrape_configs: jobs.map(([job_name, target]) => ({ job_name, static_configs: [{ targets: [target] }] })),
        }),
        files: {
          'rules.yml':
            'groups: [{ name: g, rules: [{ alert: LowStock, expr: stock < 9, labels: { severity: warning } }] }]',
          'boards/hosts.json': JSON.stringify(hostsDashboard),
          'boards/charts.json': JSON.stringify(chartsDashboard),
          'boards/exemplars.json': JSON.stringify(exemplarsDashboard),
          'boards/details.json': JSON.stringify(detailedDashboard),
        },
        flags: ['--storage.workers=1', '--enable-feature=exemplar-storage'],
      })
      await start()
      browser = await startBrowser()
      page = await browser.newPage({
        viewport: { width: 1280, height: 900 },
        permissions: ['clipboard-read', 'clipboard-write'],
      })
      page.setDefaultTimeout(30_000)
      page.on('pageerror', (error) => errors.push(String(error)))
      await until('both targets', async () => (await server.value('sum(up)')) === 2, 60_000)
    }, 120_000)
    afterAll(async () => {
      await browser?.close()
      await server?.stop('SIGKILL')
      await exporter?.stop()
      home?.remove()
    })
    beforeEach(() => page.setViewportSize({ width: 1280, height: 900 }))
    afterEach(() => expect(errors.splice(0)).toEqual([]))

    const tile = (title) => page.getByRole('region', { name: title, exact: true })
    const open = async (path = 'd/details') => {
      await page.goto(`${server.url}/${path}`)
      await panelsSettled(page)
    }
    const isInView = async (element) => {
      const { y } = await element.boundingBox()
      return y >= 0 && y < 200
    }

    it('draws a bar for each day, row or series, and sorts legends', async () => {
      await open('d/charts?timezone=utc')
      const barsOf = async (title) =>
        (await tile(title).getByRole('img', { name: 'Bar chart' }).getAttribute('aria-label')).split('. ')[1]
      expect(await barsOf('By day')).toBe('2026-03-10: 71; 2026-03-11: 78; 2026-03-12: 85')
      expect(await barsOf('Stacked')).toBe('2026-03-10: 30, 20, 10; 2026-03-11: 30, 20, 11; 2026-03-12: 30, 20, 12')
      expect(await barsOf('Rows')).toBe('a: 12; b: 30; c: 20')
      expect(await barsOf('Old series')).toBe('a: 33; b: 90; c: 60')
      await eventually(() => tile('Horizontal').locator('[data-value] b').allTextContents()).toEqual(['71', '78', '85'])
      const namesIn = (title) => tile(title).locator('[aria-pressed]').allTextContents()
      await eventually(() => namesIn('Sorted')).toEqual(['b', 'c', 'a'])
      await eventually(() => namesIn('Old sorted')).toEqual(['a', 'c', 'b'])
      await tile('Sorted').getByRole('button', { name: 'Last' }).click()
      await eventually(() => namesIn('Sorted')).toEqual(['a', 'c', 'b'])
      await tile('Grouped').locator('.u-over').hover()
      expect(await page.getByRole('tooltip').textContent()).toBe('2026-03-11b30c20a11')
      await screenshot(page, 'bar-charts')
    })

    it('shows exemplars with their labels and links, where a query asks for them', async () => {
      await until(
        'a sample before the last step',
        async () => (await server.value('count(wait_bucket offset 3s)')) === 3,
        60_000,
      )
      await open('d/exemplars')
      await tile('Buckets').getByRole('button', { name: 'Exemplar: 0.75' }).first().waitFor()
      await tile('Latency').getByRole('button', { name: 'Exemplar: 750 ms' }).first().click()
      expect(await page.getByRole('link', { name: 'Trace' }).getAttribute('href')).toBe('https://example.org/4bf92f35')
      expect(await tile('Without').getByRole('button', { name: 'Exemplar' }).count()).toBe(0)
      await screenshot(page, 'exemplars')
    })

    it('follows data links, filters tables, and searches a long variable', async () => {
      await open()
      expect(await tile('Orders of pod-0').getByRole('link').getAttribute('href')).toBe(
        'dashboard?uid=shop&var-service=orders',
      )
      // The dark end of the scheme Oranges
      await eventually(() => tile('Sizes').locator('p i').getAttribute('style')).toContain('rgb(127, 39, 4)')
      // The panel's unit is not for its times
      expect(await tile('Services').locator('td').first().textContent()).toMatch(/^\d{4}-/)
      await tile('Services').getByLabel('Filter service').fill('car')
      await eventually(() => tile('Services').locator('tbody tr').count()).toBe(1)
      await tile('Services').getByRole('button', { name: 'cart' }).click()
      expect(await page.getByRole('link', { name: 'Search', exact: true }).getAttribute('href')).toBe(
        'https://example.org/?q=cart',
      )
      await page.keyboard.press('Escape')
      const { x, y, width, height } = await tile('Load').locator('.u-over').boundingBox()
      for (let part = 0.95; part > 0 && !(await page.getByRole('group', { name: 'Links' }).isVisible()); part -= 0.1)
        await page.mouse.click(x + width / 2, y + height * part)
      expect(await page.getByRole('link', { name: /^Shop of (cart|search|checkout)/ }).getAttribute('href')).toMatch(
        /var-service=\w+$/,
      )
      await page.getByRole('button', { name: 'pod: pod-0' }).click()
      await page.getByLabel('Find or type a value of pod').fill('3999')
      await page.keyboard.press('Enter')
      await tile('Orders of pod-3999').waitFor()
      expect(await page.getByRole('group', { name: 'pod' }).count()).toBe(0)
    })

    it('confirms a copy and keeps the focus without the clipboard API, which needs TLS', async () => {
      await open()
      await page.evaluate('navigator.clipboard.writeText = undefined')
      await page.getByRole('button', { name: 'More actions' }).click()
      await page.getByRole('button', { name: 'Copy link' }).press('Enter')
      await page.locator('button:focus', { hasText: 'Copied' }).waitFor()
      expect(await page.evaluate('navigator.clipboard.readText()')).toContain('uid=details&from=')
    })

    it('copies a link with absolute times, and downloads CSV', async () => {
      await open()
      await page.getByRole('button', { name: 'More actions' }).click()
      await page.getByRole('button', { name: 'Copy link' }).click()
      await page.getByText('Copied').waitFor()
      expect(await page.evaluate('navigator.clipboard.readText()')).toMatch(
        /uid=details&from=\d{13}&to=\d{13}&var-pod=pod-0$/,
      )
      await page.getByRole('button', { name: 'Menu of Load' }).click()
      const [file] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('button', { name: 'Download CSV' }).click(),
      ])
      expect(readFileSync(await file.path(), 'utf8')).toMatch(
        /^\uFEFF"Time","cart","checkout","search"\r\n"\d{4}-\d\d-\d\d [\d:]+","[-\d.]+",/,
      )
    })

    it('has one line of controls on a phone, and small panels side by side', async () => {
      await page.setViewportSize({ width: 320, height: 700 })
      await open('d/promhive-self')
      const linesOf = async (all) =>
        new Set(await Promise.all(all.map(async (one) => (await one.boundingBox()).y))).size
      const controls = [/^Variables/, /^Time range/, /^Refresh/, /^Auto refresh/].map((name) =>
        page.getByRole('button', { name }),
      )
      await eventually(async () => [
        await linesOf(controls),
        await linesOf([tile('Series'), tile('Samples per second')]),
      ]).toEqual([1, 1])
      await controls[0].click()
      await page.getByRole('button', { name: 'Server: All' }).waitFor()
    })

    it('sets the refresh and kiosk mode from menus, and does not return to a range that the user has left', async () => {
      await open()
      await page.getByRole('button', { name: 'Zoom out' }).click()
      await page.waitForURL(/from=now-6h/)
      await page.goBack()
      await page.getByRole('button', { name: 'Time range: Last 3 hours' }).waitFor()
      await page.getByRole('button', { name: 'Auto refresh: off' }).click()
      await page.getByRole('button', { name: 'Every 1m' }).click()
      await page.getByRole('button', { name: 'More actions' }).click()
      await page.getByRole('button', { name: 'Kiosk mode' }).click()
      await page.locator('body > header').waitFor({ state: 'hidden' })
      await page.getByRole('button', { name: 'Exit kiosk mode' }).click()
      await page.getByRole('button', { name: 'Auto refresh: 1m' }).waitFor()
      expect(new URL(page.url()).search).toBe('?uid=details&refresh=1m')
    })

    it('drafts an alert from a panel', async () => {
      await open('d/details?viewPanel=16')
      await page.getByRole('button', { name: 'Menu of Stock' }).click()
      await page.getByRole('link', { name: 'Draft an alert' }).click()
      await page.waitForURL(/\/draft\?/)
      await page.getByText('stock{job="shop"}').first().waitFor()
    })

    it.each([320, 1280, 2560])('cuts off nothing at %i px', async (width) => {
      await page.setViewportSize({ width, height: width === 320 ? 1800 : 1000 })
      await open()
      await tile('Narrow').getByRole('group', { name: 'Legend' }).waitFor()
      await screenshot(page, `details-${width}`)
      const measured = await page.evaluate(`(() => {
      const all = (selector) => [...document.querySelectorAll(selector)]
      const box = (selector) => all(selector)[0].getBoundingClientRect()
      return {
        page: document.documentElement.scrollWidth,
        unused: innerWidth - box('[data-grid]').right > 30 || box('[data-grid]').left > 260,
        crossed: box('[data-panel=stat] [data-value] > svg').top < box('[data-panel=stat] b').bottom - 1,
        broken: all('[data-panel=table] td').some((cell) => cell.clientHeight > 35),
        figures: all('[aria-label=Legend] > :first-child').slice(0, 2).map((head) => head.querySelectorAll('b').length || head.children.length - 1),
        scrolled: all('[aria-label=Legend]').some((legend) => legend.scrollWidth > legend.clientWidth),
      }
    })()`)
      expect(measured).toEqual({
        page: width,
        unused: false,
        crossed: false,
        broken: false,
        figures: [5, 5],
        scrolled: false,
      })
      if (width < 2560) await expectAccessible(page)
    })

    it('obeys kiosk, theme and timezone, and shows a single panel at /d-solo', async () => {
      await open('d/details?kiosk&theme=dark')
      expect(await page.evaluate('getComputedStyle(document.body).backgroundColor')).toBe('rgb(18, 17, 16)')
      expect([
        await page.locator('body > header').isVisible(),
        await page.getByRole('group', { name: 'Time' }).count(),
      ]).toEqual([false, 0])
      await page.keyboard.press('Escape')
      await page.locator('body > header').waitFor()
      await open('d/details?timezone=Asia/Tokyo&from=1700000000000&to=1700003600000')
      await page.getByRole('button', { name: 'Time range' }).click()
      expect(await page.getByLabel('From').inputValue()).toBe('2023-11-15 07:13:20')
      await open('d-solo/details/title?orgId=1&panelId=8')
      expect([await page.locator('[data-panel]').count(), await tile('Load').boundingBox()]).toEqual([
        1,
        { x: 0, y: 0, width: 1280, height: 900 },
      ])
    })

    it('marks a warning with an orange strip, which can be switched off', async () => {
      await open('d/details?viewPanel=16&from=now-1m&refresh=5s')
      /** The number of rows of pixels that have some orange. */
      const orangeRows = () =>
        page.evaluate(`(() => {
        const canvas = document.querySelector('canvas')
        const { data, width } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
        const rows = new Set()
        for (let i = 0; i < data.length; i += 4) if (data[i] > 180 && data[i + 1] > 100 && data[i + 2] < 60) rows.add(Math.floor(i / 4 / width))
        return rows.size
      })()`)
      await expect.poll(orangeRows, { timeout: 40_000, interval: 1_000 }).toBe(4)
      await screenshot(page, 'strip')
      await page.getByRole('button', { name: 'More actions' }).click()
      await page.getByRole('button', { name: 'Hide alerts, restarts and deployments' }).click()
      await eventually(orangeRows).toBe(0)
    })

    it('has numbers in its own dashboards, and no series of alerts in those of jobs', async () => {
      await page.setViewportSize({ width: 1280, height: 2200 })
      await open('d/promhive-self?from=now-5m')
      await tile('Duration of scrapes').locator('canvas').waitFor()
      await screenshot(page, 'promhive')
      expect(await page.getByText('No numbers').count()).toBe(0)
      await open('d/job:shop')
      expect(await page.locator('[data-panel] h3').first().textContent()).toBe('stock')
    })

    it("finds new options of variables, and the name of an alert's host", async () => {
      exposed = 'host_info{name="b",address="2"} 1\n'
      await until('one host', async () => (await server.value('count(host_info)')) === 1, 60_000)
      const wall = await browser.newPage()
      // With the header Date, the page would correct the clock that is set below
      await wall.route('**/api/**', async (route) => {
        const response = await route.fetch()
        await route.fulfill({ response, headers: { 'content-type': 'application/json' } })
      })
      await wall.goto(`${server.url}/d/hosts`)
      await wall.getByRole('heading', { name: 'Host b' }).waitFor()
      exposed += 'host_info{name="a",address="1"} 1\n'
      await until('two hosts', async () => (await server.value('count(host_info)')) === 2, 60_000)
      await wall.clock.setFixedTime(Date.now() + 70_000)
      await wall.getByRole('button', { name: 'Refresh', exact: true }).click()
      await wall.getByRole('button', { name: 'name: b' }).click()
      const options = wall.getByRole('group', { name: 'name', exact: true })
      await eventually(() => options.getByRole('button').allTextContents()).toEqual(['a', 'b'])
      expect(await options.locator('[aria-current]').textContent()).toBe('b')
      await wall.unrouteAll({ behavior: 'ignoreErrors' })
      await wall.close()
      await open('dashboard?uid=hosts&label-address=2')
      await tile('Host b').waitFor()
    })

    it('shows no present values of a machine whose series have ended', async () => {
      exposed = 'node_uname_info 1\nnode_filesystem_avail_bytes 1\nnode_filesystem_size_bytes 4\n'
      await until('the machine', async () => (await server.value('node_uname_info')) === 1, 60_000)
      await open('d/promhive-machine?from=now-5m&refresh=1s')
      await tile('Fullest disk').getByText('75%').waitFor()
      await tile('Disk full in').getByText('never').waitFor()
      exposed = ''
      for (const title of ['Fullest disk', 'Disk full in'])
        await tile(title).getByText('No data', { exact: true }).waitFor()
      await screenshot(page, 'machine-down')
    })

    it('explains a pasted $__rate_interval', async () => {
      await page.goto(
        `${server.url}/query?${new URLSearchParams({ 'g0.expr': 'rate(stock{job!="$x"}[$__rate_interval])', 'g0.tab': 'table' })}`,
      )
      await page.getByRole('button', { name: 'Replace $__rate_interval with 5m' }).click()
      await page.getByText('1 series').first().waitFor()
      expect(new URL(page.url()).searchParams.get('g0.expr')).toBe('rate(stock{job!="$x"}[5m])')
    })

    it('notices a changed file', async () => {
      await open()
      const panels = detailedDashboard.panels.map((one, i) =>
        i === 0 ? { ...one, type: 'gauge', title: 'Changed' } : one,
      )
      home.write('boards/details.json', JSON.stringify({ ...detailedDashboard, panels }))
      await tile('Changed').locator('[data-value] path').first().waitFor()
    })

    it.each(['hangs', 'is down'])('shows on a scrolled page that the server %s', async (fault) => {
      await open()
      await page.mouse.wheel(0, 600)
      await tile('Stock').locator('canvas').waitFor()
      if (fault === 'hangs') server.process.signal('SIGSTOP')
      else await server.stop('SIGKILL')
      const banner = page.getByRole('alert').filter({ hasText: 'cannot be reached' })
      await page.locator('main [data-outage]').waitFor({ timeout: 40_000 })
      await tile('Stock').getByText('data of').waitFor()
      await screenshot(page, 'outage')
      expect([
        await banner.count(),
        await isInView(banner),
        await isInView(page.getByRole('button', { name: 'Time range' })),
      ]).toEqual([1, true, true])
      if (fault === 'hangs') server.process.signal('SIGCONT')
      else await start()
      await page.locator('[data-panel][data-stale], [data-outage]').first().waitFor({ state: 'detached' })
    })
  },
)
