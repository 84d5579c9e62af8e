// On no page does text overlap, get clipped or make the page scroll sideways: as loaded, with the pointer on a graph,
// and with each of its menus and dialogs open. LONG=1 adds two widths and axe. SCREENSHOTS=‹directory› saves a picture
// of every state in both themes. SITE=‹URL› tries a running server, such as test/support/showcase/site.ts, instead of
// starting one.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { pagesOfAlertmanager, pagesOfPrometheus } from '../../protocols/http/pages.ts'
import { boxInView, expectAccessible, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { textFaults } from '../support/dashboards/legibility.ts'
import { siteMissing, startSmallSite } from '../support/dashboards/small-site.ts'
import { isLong } from '../support/long-tests.ts'

const { SITE, SCREENSHOTS } = process.env

/** Pages that need parameters, or have several views. Words in capitals stand for something that the server has. */
const views = {
  alert: ['?ALERT'],
  incident: ['?id=INCIDENT'],
  query: [
    '?g0.expr=rate(node_cpu_seconds_total[1m])&g0.tab=graph&g0.range_input=RANGE',
    '?g0.expr=up&g0.tab=table',
    '?g0.expr=sum(up)&g0.tab=explain',
  ],
  explore: ['', '?metric=node_cpu_seconds_total&from=now-RANGE&to=now'],
  changes: ['?from=now-RANGE&to=now'],
  dashboard: ['?uid=promhive-machine&var-instance=MACHINE&from=now-RANGE&to=now', '?uid=layout&from=now-RANGE&to=now'],
  notifications: ['', '?view=history', '?view=receivers', '?view=route'],
  'tsdb-status': ['', '?view=series'],
  silences: ['', '?new=1&filter=job="node"'],
  draft: ['?expr=up==0&last=RANGE'],
  'rule-group': ['?namespace=layout&name=saved'],
  manual: ['?page=upgrades', '?search=backup'],
}
const paths = [
  ...Object.keys(pagesOfPrometheus).flatMap((name) => (views[name] ?? ['']).map((view) => name + view)),
  ...(SITE === undefined ? Object.keys(pagesOfAlertmanager).map((name) => `am/${name}`) : []),
]
/** Buttons that open a dialog or an editor, and change nothing. Those that open a menu are found by `aria-expanded`. */
const openers = /^(Acknowledge|Silence( …)?|New dashboard|Import|Save a copy)$/

const panel = (type, x, expr) => ({
  id: x + 1,
  type,
  title: type,
  gridPos: { x, y: 0, w: 8, h: 8 },
  targets: [{ refId: 'A', expr }],
})
const ownDashboard = {
  uid: 'layout',
  title: 'A dashboard with a title that is too long for a phone',
  panels: [panel('timeseries', 0, 'scrape_duration_seconds'), panel('stat', 8, 'up'), panel('table', 16, 'up')],
}

describe.skipIf(siteMissing !== '')(`the layout of all pages ${siteMissing}`, { timeout: 300_000 }, () => {
  const ends = []
  let url, alertmanager, browser, values

  beforeAll(async () => {
    browser = await startBrowser()
    const site = SITE === undefined ? await startSmallSite(ends) : { server: { url: SITE } }
    url = site.server.url
    alertmanager = site.alertmanager
    const data = async (path) => (await (await fetch(`${url}/api/${path}`)).json().catch(() => ({}))).data
    values = {
      RANGE: SITE === undefined ? '1m' : '1h',
      ALERT: new URLSearchParams((await data('v1/alerts')).alerts[0]?.labels).toString(),
      INCIDENT: (await data('promhive/incidents'))?.incidents[0].id,
      // The second machine has recent samples too, but it has been stopped
      MACHINE: site.machines?.[0] ?? (await data('v1/query?query=node_load1')).result[0].metric.instance,
    }
    const create = async (method, path, body) => {
      await fetch(url + path, { method, headers: { 'If-None-Match': '*' }, body: JSON.stringify(body) })
      ends.push(async () =>
        fetch(url + path, { method: 'DELETE', headers: { 'If-Match': (await fetch(url + path)).headers.get('ETag') } }),
      )
    }
    await create('POST', '/config/v1/rules/layout', { name: 'saved', rules: [{ record: 'one', expr: '1' }] })
    await create('PUT', '/api/promhive/dashboard/source?uid=layout', ownDashboard)
  }, 300_000)
  afterAll(async () => {
    await browser?.close()
    for (const end of ends.toReversed()) await end()
  }, 60_000)

  /** Opens a page, and returns functions that try its states. */
  async function visit(path, width) {
    const page = await browser.newPage({ timezoneId: 'UTC', viewport: { width, height: 900 } })
    page.setDefaultTimeout(20_000)
    const pending = new Set()
    page.on('pageerror', (error) => expect.soft(error, path).toBeUndefined())
    page.on('request', (request) => pending.add(request))
    for (const event of ['requestfinished', 'requestfailed']) page.on(event, (request) => pending.delete(request))
    const settled = async () => {
      for (let i = 0, quiet = 0; i < 400 && quiet < 3; i++) {
        await sleep(40)
        await page.evaluate(() => document.fonts.ready.then(() => new Promise(requestAnimationFrame)))
        // The hint "Loading …" floats above the page on purpose, also in the pause between two requests
        const hints = await page.locator('main > .late').count()
        quiet = pending.size === 0 && hints === 0 ? quiet + 1 : 0
      }
    }
    /**
     * @param part what lies above the page on purpose, and is therefore checked by itself. Default: a dialog or
     * popover, if open.
     */
    const check = async (state, part) => {
      await settled()
      const layer = page.locator('dialog[open], :popover-open').last()
      part ??= (await layer.count()) > 0 ? layer : page.locator('body')
      const name = `${paths.indexOf(path)}-${path.split('?')[0]}-${state}-${width}`.replace(/\W+/g, '-')
      expect.soft(await textFaults(part), name).toEqual([])
      expect.soft(await page.evaluate(() => document.documentElement.scrollWidth), name).toBeLessThanOrEqual(width)
      if (SCREENSHOTS === undefined) return
      for (const colorScheme of ['dark', 'light']) {
        // A change of theme draws graphs anew, which removes their tooltips
        if (state !== 'pointer') await page.emulateMedia({ colorScheme }).then(settled)
        if (state !== 'pointer' || colorScheme === 'light') await screenshot(page, `${name}-${colorScheme}`)
      }
    }
    const filled = path.replace(/ALERT|INCIDENT|MACHINE|RANGE/g, (word) => values[word])
    await page.goto(path.startsWith('am/') ? alertmanager + path.slice(2) : `${url}/${filled}`)
    await page.locator('main *').first().waitFor({ state: 'attached' })
    const open = async (button, state) => {
      await button.click()
      await settled()
      const isLayer = (await page.locator('dialog[open], :popover-open').count()) > 0
      if (!isLayer) await page.evaluate(() => scrollTo(0, 0))
      await check(state)
      if (isLayer) await page.keyboard.press('Escape')
    }
    return { page, check, open, settled, [Symbol.asyncDispose]: () => page.close() }
  }

  /** Moves the pointer down the first graph, and checks each tooltip that appears. */
  async function pointAtGraph({ page, check, settled }) {
    const graph = page.locator('.u-over').first()
    if ((await graph.count()) === 0) return
    await graph.evaluate((element) => element.scrollIntoView({ block: 'center' }))
    await settled()
    const { x, y, width, height } = await boxInView(graph)
    await page.evaluate(() => (window.known = new WeakSet(document.querySelectorAll('*'))))
    const findTooltip = () =>
      [...document.querySelectorAll('body *')].find(
        (one) => !window.known.has(one) && one.innerText && getComputedStyle(one).pointerEvents === 'none',
      )
    const faults = []
    let last = null
    for (let down = height - 3; down > 0; down -= 15) {
      await page.mouse.move(x + width - 25, y + down)
      await page.evaluate(() => new Promise(requestAnimationFrame))
      const tooltip = (await page.evaluateHandle(findTooltip)).asElement()
      if (tooltip === null) continue
      faults.push(...(await textFaults(tooltip)))
      last = down
    }
    expect.soft([...new Set(faults)], 'tooltip').toEqual([])
    if (last === null) return false
    await page.mouse.move(x + width - 25, y + last)
    await check('pointer', (await page.evaluateHandle(findTooltip)).asElement())
    await page.mouse.move(0, 0)
    return true
  }

  describe.each(isLong ? [320, 390, 1024, 1440] : [390, 1440])('at %i px', (width) => {
    it.each(paths)('%s', async (path) => {
      await using visited = await visit(path, width)
      const { page, check, open } = visited
      const hasGraph = /promhive-machine|tab=graph/.test(path)
      // On a busy machine, the pause between two requests can look like the end of loading
      if (path.startsWith('dashboard?')) await panelsSettled(page)
      if (hasGraph) await page.locator('.u-over').first().waitFor()
      await check('loaded')
      if (isLong && width === 390) await expectAccessible(page)
      const hasTooltip = await pointAtGraph(visited)
      if (hasGraph) expect.soft(hasTooltip, 'a tooltip appears').toBe(true)
      const main = page.locator('main')
      const buttons = main
        .locator('button[aria-expanded=false]')
        .or(main.getByRole('button', { name: openers }))
        .filter({ visible: true })
      // Rows and panels repeat their buttons
      const tried = new Set()
      for (const button of await buttons.elementHandles()) {
        const name = await button.evaluate((one) => (one.ariaLabel ?? one.innerText).trim().split(/[ :]/)[0])
        if (tried.has(name) || tried.size >= 6 || !(await button.isVisible())) continue
        tried.add(name)
        await open(button, name)
      }
    })

    it('the navigation, its dialogs and the focus', async () => {
      await using visited = await visit('targets', width)
      const { page, check, open } = visited
      const button = (name) => page.locator('body > header').getByRole('button', { name })
      await open(button('Go to'), 'palette')
      await open(button(width < 960 ? 'Menu' : 'Collapse the sidebar'), 'navigation')
      await open(button('Preferences'), 'preferences')
      await page.locator('main').focus()
      for (const key of ['Tab', 'Tab']) await page.keyboard.press(key)
      await check('focus')
    })

    it('the editor of dashboards', async () => {
      await using visited = await visit(`dashboard${views.dashboard[1]}`, width)
      const { page, check, open } = visited
      const sheet = page.locator('[data-sheet]')
      const button = (name, on = page) => on.getByRole('button', { name, exact: true })
      /** The sheet covers the page on purpose. Each of its groups is opened and scrolled into view. */
      const checkSheet = async (state) => {
        await sheet.waitFor()
        await check(state, sheet)
        for (const group of await sheet.locator('details').all()) {
          if ((await group.getAttribute('open')) === null) await group.locator('summary').click()
          await group.scrollIntoViewIfNeeded()
          await check(`${state}-${await group.locator('summary b').innerText()}`, group)
        }
      }
      await button('Edit').click()
      await check('editing')

      await button('Edit timeseries').click()
      await sheet.locator('.cm-content').waitFor()
      await sheet
        .locator('.cm-content')
        .fill('sum by (job) (scrape_duration_seconds{instance=~"a-long-name.example.org:9100|.+"})')
      await checkSheet('graph')
      await open(button('scrape_duration_seconds', sheet), 'metrics')
      await open(sheet.getByRole('button', { name: /^instance=~/ }), 'filter')
      await open(button('Add a filter', sheet), 'new-filter')
      await open(sheet.getByRole('button', { name: /^Colour of/ }).first(), 'colours')
      await button('Table', sheet.getByRole('group', { name: 'Visualization' })).click()
      await sheet.locator('summary').getByText('Columns').waitFor()
      await button('Add a threshold').click()
      await checkSheet('table')
      await open(button('Add a mapping'), 'mappings')

      await button('Add a row').click()
      await button('Move up').waitFor()
      await checkSheet('row')
      await button('Settings').click()
      await button('Add the variable').waitFor()
      await checkSheet('settings')
      await open(button('Delete the dashboard'), 'delete')
      await button('Versions').click()
      await checkSheet('versions')
      await open(button('Cancel'), 'discard')
    })
  })
})
