// Editing dashboards in a real browser, on a hive of real nodes. SCREENSHOTS=‹directory› saves pictures.
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { eventually, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { sampleDashboard } from '../support/dashboards/samples.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium') || natsMissing

describe.skipIf(missing !== '')(
  `editing dashboards${missing === '' ? '' : ` (${missing})`}`,
  { timeout: 180_000 },
  () => {
    let exporter, nats, browser, context, page, uid
    const homes = []
    const nodes = []
    const errors = []
    const start = async (n) => (nodes[n] = await homes[n].start(`--web.dashboards=${join(homes[n].path, 'boards')}`))

    beforeAll(async () => {
      exporter = await Exporter.text(
        () => `stock ${5 + Math.sin(Date.now() / 5000)}\nqueue_bytes 1500000\norders_total ${Date.now() / 100}\n`,
      )
      nats = await startNats()
      for (const n of [0, 1, 2]) {
        homes[n] = new ServerHome({
          listen: `127.0.0.1:${await freePort()}`,
          config: JSON.stringify({
            global: { scrape_interval: '2s' },
            scrape_configs: [{ job_name: 'shop', static_configs: [{ targets: [exporter.address] }] }],
          }),
          files: { 'boards/team/shop.json': JSON.stringify(sampleDashboard, null, 2) },
          // The last node only shows dashboards
          flags: [
            `--cluster.nats=${nats.url}`,
            `--cluster.name=n${n}`,
            '--cluster.shards=1',
            '--storage.workers=1',
            ...(n < 2 ? ['--web.enable-dashboard-editing'] : []),
          ],
        })
        await start(n)
      }
      browser = await startBrowser()
      context = await browser.newContext({ viewport: { width: 1400, height: 900 } })
      context.setDefaultTimeout(20_000)
      context.on('weberror', (error) => errors.push(String(error.error())))
      page = await context.newPage()
      page.on('dialog', (dialog) => void dialog.accept())
      await until('the target is scraped', async () => (await nodes[0].value('up')) === 1, 60_000)
    }, 180_000)
    afterAll(async () => {
      await browser?.close()
      await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
      await Promise.all([nats?.close(), exporter?.stop()])
      for (const home of homes) home.remove()
    })
    afterEach(() => expect(errors.splice(0)).toEqual([]))

    const button = (name, on = page) => on.getByRole('button', { name, exact: true })
    const tile = (title, on = page) => on.getByRole('region', { name: title, exact: true })
    const field = (label, on = page) => on.locator('[data-sheet]').getByRole('textbox', { name: label, exact: true })
    const unfold = async (title) => {
      const group = page.locator('[data-sheet] details', {
        has: page.locator('summary b').getByText(title, { exact: true }),
      })
      if ((await group.getAttribute('open')) === null) await group.locator('summary').click()
    }
    const open = async (n, search, on = page) => {
      await on.goto(`${nodes[n].url}/dashboard?${search}`)
      await panelsSettled(on)
    }
    const save = async (on = page) => {
      await button('Save', on).click()
      await button('Edit', on).waitFor()
    }
    const source = async (n, of = uid) =>
      (await fetch(`${nodes[n].url}/api/promhive/dashboard/source?uid=${of}`)).text()
    const places = async () =>
      JSON.parse(await source(2)).panels.map(({ title, gridPos: { x, y, w, h } }) => [title, x, y, w, h].join(' '))

    it('builds a dashboard from three queries, which other nodes show', async () => {
      for (const [title, expr] of Object.entries({
        Stock: 'stock',
        Queue: 'queue_bytes',
        Orders: 'rate(orders_total[$__rate_interval])',
      })) {
        await page.goto(`${nodes[0].url}/query?${new URLSearchParams({ 'g0.expr': expr })}`)
        await button('Add to dashboard').click()
        if (title === 'Stock') await page.getByLabel('Title of the dashboard').fill('Büro / Shop')
        await page.getByLabel('Title of the panel').fill(title)
        if (title === 'Stock') await screenshot(page, 'add')
        if (title === 'Stock') await expectAccessible(page)
        await button('Add').click()
        await page.getByText('The panel is saved.').waitFor()
      }
      await button('Open the dashboard').click()
      await page.waitForURL(/uid=buro-shop-/)
      uid = new URL(page.url()).searchParams.get('uid')
      await open(2, `uid=${uid}&from=now-2m`)
      for (const title of ['Stock', 'Queue', 'Orders']) await tile(title).locator('canvas').waitFor()
      expect(await button('Edit').count()).toBe(0)
      const refused = await fetch(`${nodes[2].url}/api/promhive/dashboard/source?uid=x`, { method: 'PUT', body: '{}' })
      expect([refused.status, await refused.text()]).toEqual([
        403,
        expect.stringContaining('--web.enable-dashboard-editing'),
      ])
    })

    it('previews edits of a panel, and keeps them over a reload', async () => {
      await open(1, `uid=${uid}&from=now-2m`)
      await button('Edit').click()
      await button('Edit Queue').click()
      await field('Title').fill('Waiting')
      await button('Stat').click()
      await unfold('Values')
      await page.getByRole('combobox', { name: 'Unit' }).selectOption('decbytes')
      await tile('Waiting').getByText('1.5 MB').waitFor()
      await page.locator('[data-sheet] .cm-content').fill('queue_bytes * 2')
      await tile('Waiting').getByText('3 MB').waitFor()
      await button('Undo').click()
      await tile('Waiting').getByText('1.5 MB').waitFor()
      await eventually(() => page.locator('[data-sheet] .cm-content').textContent()).toBe('queue_bytes')
      await button('Edit Stock').click()
      await eventually(() => field('Title').inputValue()).toBe('Stock')
      await field('Legend').fill('in {{job}}')
      await unfold('Thresholds')
      await button('Add a threshold').click()
      await field('Threshold 1').fill('5,5')
      await tile('Stock').getByText('in shop').waitFor()
      await button('JSON').click()
      await eventually(() => page.locator('[data-sheet] textarea').inputValue()).toContain('"value": 5.5')
      const json = await page.locator('[data-sheet] textarea').inputValue()
      // The browser refuses the first text, and the server the second
      for (const [invalid, reason] of [
        [`${json},`, /after JSON/],
        ['[]', /must be an object/],
      ]) {
        await page.locator('[data-sheet] textarea').fill(invalid)
        await page.getByText(reason).waitFor()
        await button('Save').click()
        await page.locator('[data-sheet] textarea:focus').waitFor()
        expect(await page.locator('[data-sheet] textarea').inputValue()).toBe(invalid)
      }
      await page.locator('[data-sheet] textarea').fill(json.replace('"Stock"', '"Items"'))
      await tile('Items').waitFor()
      await page.reload()
      await tile('Items').waitFor()
      expect(await source(0)).not.toContain('Items')
      await save()
      expect(await source(0)).toContain('Items')
    })

    it('moves, resizes, duplicates and deletes panels, and adds a variable', async () => {
      await button('Edit').click()
      const drag = async (name, right, down) => {
        const { x, y } = await button(name).boundingBox()
        await page.mouse.move(x + 10, y + 10)
        await page.mouse.down()
        await page.mouse.move(x + 10 + right, y + 10 + down, { steps: 3 })
        await screenshot(page, 'drag')
        await Promise.all([page.waitForResponse(/draft/), page.mouse.up()])
      }
      const sixColumns = (await page.locator('[data-grid]').boundingBox()).width / 4
      await drag('Resize Waiting', -sixColumns, -152)
      await eventually(async () => (await tile('Waiting').boundingBox()).height).toBe(144)
      await button('Move Orders').press('ArrowUp')
      await eventually(() => page.locator('[data-panel] h3').allTextContents()).toEqual(['Orders', 'Waiting', 'Items'])
      expect(await page.evaluate('document.activeElement.ariaLabel')).toBe('Move Orders')
      await drag('Move Waiting', sixColumns, 0)
      await button('Edit Items').click()
      await button('Duplicate').click()
      await eventually(() => tile('Items').count()).toBe(2)
      await button('Delete the panel').click()
      await eventually(() => tile('Items').count()).toBe(1)
      await button('Settings').click()
      await page.getByRole('combobox', { name: 'Label', exact: true }).fill('instance')
      await button('Add the variable').click()
      await button('instance: All').click()
      await page.getByRole('checkbox', { name: exporter.address }).waitFor()
      await page.keyboard.press('Escape')
      await save()
      expect(await places()).toEqual(['Items 0 8 12 8', 'Waiting 18 0 6 4', 'Orders 0 0 12 8'])
    })

    it('meets a conflict from a second tab on another node', async () => {
      const second = await context.newPage()
      for (const [n, tab] of [page, second].entries()) {
        await open(n, `uid=${uid}&edit=1`, tab)
        await button('Settings', tab).click()
        await field('Title', tab).fill(`From tab ${n}`)
      }
      await save(second)
      await button('Save').click()
      await page.getByText('somebody has changed it in the meantime').waitFor()
      await screenshot(page, 'conflict')
      await expectAccessible(page)
      expect(JSON.parse(await source(0)).title).toBe('From tab 1')
      await button('Replace theirs').click()
      await second.getByRole('heading', { name: 'From tab 0' }).waitFor()
      await second.close()
      await button('Edit').click()
      await button('Settings').click()
      await button('Versions').click()
      await page
        .getByRole('button', { name: /^Load the version/ })
        .first()
        .click()
      await page.getByRole('heading', { name: 'From tab 1' }).waitFor()
      await screenshot(page, 'versions')
      await button('Cancel').click()
      await button('Discard').click()
      await page.getByRole('heading', { name: 'From tab 0' }).waitFor()
    })

    it.each([320, 2560])('is accessible at %i px', async (width) => {
      await page.setViewportSize({ width, height: width === 320 ? 700 : 1300 })
      await open(0, 'uid=shop&edit=1')
      await screenshot(page, `editor-${width}`)
      await button('Edit Duration').click()
      await page.locator('[data-sheet] .cm-content').waitFor()
      await panelsSettled(page)
      await screenshot(page, `sheet-${width}`)
      await expectAccessible(page)
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width)
      await page.setViewportSize({ width: 1400, height: 900 })
    })

    it('saves over a file that each node has, until that is deleted; imports, and copies a built-in dashboard', async () => {
      const original = await source(0, 'shop')
      await open(0, 'uid=shop&edit=1')
      await button('Edit Duration').click()
      await field('Title').fill('Latency')
      await save()
      expect(await source(2, 'shop')).toBe(original.replace('"Duration"', '"Latency"'))
      expect(readFileSync(join(homes[0].path, 'boards/team/shop.json'), 'utf8')).toBe(original)
      await button('Edit').click()
      await button('Settings').click()
      await button('Delete the dashboard').click()
      await button('Delete').click()
      await button('Import').click()
      expect(await source(2, 'shop')).toBe(original)
      await page.getByLabel('JSON, as Grafana exports it').fill(original.replace('"Shop"', '"Pasted"'))
      await page.getByRole('dialog').getByRole('button', { name: 'Import' }).click()
      await button('Import as a copy').click()
      await page.getByRole('heading', { name: 'Pasted (copy)' }).waitFor()
      await open(0, 'uid=promhive-self')
      await button('Save a copy').click()
      await button('Save').click()
      await page.getByRole('heading', { name: 'Promhive (copy)' }).waitFor()
      await button('Add a panel').click()
      await eventually(() => field('Title').inputValue()).toBe('New panel')
    })

    it('imports a file, drags a new panel into a row, and sets its scale', async () => {
      const panel = (title, type, x, y, w, h) => ({
        title,
        type,
        description: 'About',
        gridPos: { x, y, w, h },
        targets: [{ expr: 'stock' }],
      })
      const row = (title, y, more) => ({ title, type: 'row', gridPos: { x: 0, y, w: 24, h: 1 }, ...more })
      const panels = [
        row('Now', 0),
        panel('Uptime', 'stat', 0, 1, 2, 2),
        panel('In stock', 'gauge', 2, 1, 3, 4),
        row('History', 5),
        panel('Tall', 'timeseries', 0, 6, 24, 24),
        row('Details', 30, { collapsed: true, panels: [panel('Hidden', 'stat', 0, 31, 6, 4)] }),
      ]
      const text = JSON.stringify({ uid: 'rows', title: 'Rows', panels }, null, 1)
      await page.setViewportSize({ width: 320, height: 700 })
      await page.goto(`${nodes[0].url}/dashboards`)
      await button('Import').click()
      await page
        .getByLabel('File')
        .setInputFiles({ name: 'rows.json', mimeType: 'application/json', buffer: Buffer.from(text) })
      await eventually(() => page.locator('dialog textarea').inputValue()).toBe(text)
      await screenshot(page, 'import-320')
      await button('Import', page.getByRole('dialog')).click()
      await page.setViewportSize({ width: 1440, height: 900 })
      await button('Edit').click()
      await button('Edit Uptime').click()
      await unfold('Values')
      await field('Minimum').click()
      expect(
        await page
          .locator('[data-panel] h3')
          .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).length),
      ).toBe(0)
      await save()
      expect(await source(0, 'rows')).toBe(text)

      await button('Edit').click()
      await button('Add a panel').click()
      await page.locator('[data-sheet] .cm-content').fill('rate(orders_total[$__rate_interval])')
      await tile('New panel').locator('canvas').waitFor()
      await button('Move New panel').hover()
      await page.mouse.down()
      await page.mouse.move(900, 20, { steps: 3 })
      await page.waitForFunction(() => scrollY === 0)
      await page.mouse.move(900, (await tile('Uptime').boundingBox()).y + 10)
      await page.getByText('Into Now').waitFor()
      await screenshot(page, 'into-row-1440')
      await page.mouse.up()
      await tile('New panel', page.locator('[data-title="Now"]')).waitFor()
      await field('Minimum').fill('-0,5')
      await field('Maximum').fill('20 GB')
      await page.getByText('"20 GB" was not applied').waitFor()
      await field('Maximum').fill('20')
      await unfold('Graph')
      await button('Stacked').click()
      await panelsSettled(page)
      await screenshot(page, 'scale-1440')
      await page.setViewportSize({ width: 320, height: 700 })
      await unfold('Position')
      await page.getByRole('combobox', { name: /^Row/ }).selectOption('Details')
      await tile('New panel', page.locator('[data-title="Details"]')).waitFor()
      await field('Minimum').scrollIntoViewIfNeeded()
      await screenshot(page, 'scale-320')
      await save()
      expect(JSON.parse(await source(2, 'rows')).panels.at(-1).panels).toMatchObject([
        { title: 'Hidden' },
        {
          title: 'New panel',
          fieldConfig: { defaults: { min: -0.5, max: 20, custom: { stacking: { mode: 'normal' } } } },
        },
      ])
    })

    it("keeps it through the loss of a node's disk and of NATS' storage, and a restart of all", async () => {
      await page.close()
      const before = await source(0)
      await Promise.all(nodes.map((node) => node.stop('SIGKILL')))
      const port = Number(new URL(nats.url).port)
      await nats.close()
      nats = await startNats({ port })
      rmSync(join(homes[1].dataDirectory, 'dashboards'), { recursive: true })
      // The node that made the last save stays down
      await Promise.all([1, 2].map(start))
      await until('the node has fetched it', async () => (await source(1)) === before, 60_000, 250)
      const put = async () => {
        const url = `${nodes[1].url}/api/promhive/dashboard/source?uid=${uid}`
        return (
          await fetch(url, {
            method: 'PUT',
            headers: { 'If-Match': (await fetch(url)).headers.get('etag') },
            body: before.replace('tab 0', 'later'),
          })
        ).ok
      }
      await until('it can be saved', put, 60_000, 500)
      await start(0)
      await until('the returned node has the save', async () => (await source(0)).includes('From later'), 60_000, 250)
    })
  },
)
