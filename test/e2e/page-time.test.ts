// The time picker in a real browser: the times that each way of choosing a range requests, and how a range goes along
// and is undone.
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { eventually, followSidebarLink, expectAccessible, startBrowser } from '../support/browser.ts'
import { missingPrograms } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const missing = missingPrograms('chromium')
/** The day after the clocks of Berlin were set forward. */
const now = '2026-03-30T10:00:00Z'

describe.skipIf(missing !== '')(`time picker${missing === '' ? '' : ` (${missing})`}`, { timeout: 90_000 }, () => {
  let home: ServerHome
  let server: Server
  let browser: Browser
  let page: Page
  let requests: URL[]

  beforeAll(async () => {
    home = new ServerHome({ config: '{}', flags: ['--storage.workers=1'] })
    browser = await startBrowser()
    server = await home.start()
  }, 180_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop()
    home?.remove()
  })
  beforeEach(async () => {
    page = await browser.newPage({ timezoneId: 'UTC' })
    page.setDefaultTimeout(20_000)
    requests = []
    page.on('request', (request) => requests.push(new URL(request.url())))
    // The Date header of any response would set the page's clock to the server's
    await page.addInitScript(`{ Date.now = () => ${Date.parse(now)}; const { get } = Headers.prototype
      Headers.prototype.get = function (name) { return name === 'date' ? null : get.call(this, name) } }`)
  })
  afterEach(() => page.close())

  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
  const picker = () => button(/^Time range:/)
  const expectShown = (...texts: string[]) => eventually(() => picker().allInnerTexts()).toEqual(texts)
  const choose = async (preset: string) => (await picker().first().click(), button(preset).click())
  const parameter = (name: string) => new URL(page.url()).searchParams.get(name)
  const focused = () => page.evaluate('document.activeElement.ariaLabel')
  const open = (more = '') => page.goto(`${server.url}/query?g0.expr=vector(1)${more}`)

  /** A time of the latest request, in UTC and without the year. */
  const requested = (path: string, name: string) => {
    const url = requests.findLast(({ pathname }) => pathname.endsWith(path))
    return url && new Date(Number(url.searchParams.get(name)) * 1000).toISOString().slice(5, 19)
  }
  /** The points of a graph are counted from its end, so the first is less than a step after the start. */
  const expectGraph = async (start: string, end: string) => {
    const isWithinStep = () => {
      const step = Number(requests.findLast(({ searchParams }) => searchParams.has('step'))?.searchParams.get('step'))
      const late = (Date.parse(`2026-${requested('query_range', 'start')}Z`) - Date.parse(`2026-${start}Z`)) / 1000
      return late >= 0 && late < step
    }
    await eventually(() => [
      isWithinStep() ? start : requested('query_range', 'start'),
      requested('query_range', 'end'),
    ]).toEqual([start, end])
  }

  it('requests the times of presets in a named zone, and evaluates a table at their end', async () => {
    await open('&timezone=Europe/Berlin')
    await choose('Last 6 hours')
    await expectGraph('03-30T04:00:00', '03-30T10:00:00')
    expect([parameter('g0.range_input'), parameter('g0.end_input')]).toEqual(['6h', null])
    await choose('Today')
    await expectGraph('03-29T22:00:00', '03-30T10:00:00')
    await choose('Yesterday')
    await expectGraph('03-28T23:00:00', '03-29T21:59:59')
    await page.reload()
    await expectShown('Yesterday')
    await page.getByRole('tab', { name: 'Table' }).click()
    await page.getByText('Evaluated at 2026-03-29 23:59:59').waitFor()
    expect(requested('v1/query', 'time')).toBe('03-29T21:59:59')
  })

  it('chooses the evaluation time of a table, and keeps the length of the range', async () => {
    await open('&g0.tab=table&g0.range_input=6h')
    await button('Evaluation time: now').click()
    await button('1 hour ago').click()
    await eventually(() => requested('v1/query', 'time')).toBe('03-30T09:00:00')
    await button('Evaluation time: 2026-03-30 09:00:00').click()
    await page.getByLabel('Time', { exact: true }).fill('soon')
    await button('Apply').click()
    await page.getByRole('alert').getByText('Type a time such as').waitFor()
    await page.getByLabel('Time', { exact: true }).fill('8:30')
    for (const day of ['3 March 2026', '5 March 2026']) await button(day).click()
    await button('Apply').click()
    await eventually(() => requested('v1/query', 'time')).toBe('03-05T08:30:00')
    await button(/^Evaluation time/).click()
    await button('Now').click()
    await page.getByRole('tab', { name: 'Graph' }).click()
    await expectShown('Last 6 hours')
  })

  it('is a sheet on a phone, and a tap outside only closes it', async () => {
    await page.setViewportSize({ width: 390, height: 844 })
    await open()
    await picker().click()
    await eventually(() =>
      button('Apply')
        .boundingBox()
        .then(({ y, height }) => y > 700 && y + height < 844),
    ).toBe(true)
    const { x, y } = await button('Copy link').boundingBox()
    await page.evaluate(`clicked = ''; addEventListener('click', ({ target }) => (clicked = target.textContent), true)`)
    await page.mouse.click(x + 5, y + 5)
    await button('Apply').waitFor({ state: 'detached' })
    expect(await page.evaluate('clicked')).toBe('')
  })

  it('selects days with two clicks in the calendar, in either order', async () => {
    await page.setViewportSize({ width: 320, height: 700 })
    await open('&timezone=Asia/Tokyo')
    await picker().click()
    await page.getByText('Times are in Tokyo').waitFor()
    await button('3 March 2026').click()
    await button('Previous month').click()
    await button('27 February 2026').click()
    await expectAccessible(page)
    await button('Apply').click()
    await expectShown('2026-02-27 00:00 – 2026-03-03 23:59')
    await expectGraph('02-26T15:00:00', '03-03T14:59:59')
    // The rest of today has no samples yet
    await picker().click()
    await button('30 March 2026').click()
    await button('Apply').click()
    await expectShown('00:00 – now')
  })

  it('reads typed ranges and steps, and says what is wrong with them', async () => {
    await open()
    await picker().click()
    const type = async (from: string, until: string) => {
      await page.getByLabel('From').fill(from)
      await page.getByLabel('Until').fill(until)
      await page.keyboard.press('Enter')
    }
    await type('soon', 'now')
    await page.getByRole('alert').getByText('Type a time such as').waitFor()
    expect(await page.locator('[aria-invalid=true]').inputValue()).toBe('soon')
    await type('9:00', '8:00')
    await page.getByRole('alert').getByText('The start must be before the end.').waitFor()
    expect(parameter('g0.range_input')).toBeNull()
    await type('8:00', 'now-30m')
    await expectGraph('03-30T08:00:00', '03-30T09:30:00')
    await button('Graph options').click()
    for (const step of ['often', '5m']) {
      await page.getByLabel('Step').fill(step)
      await page.keyboard.press('Enter')
      await page.getByText(step === '5m' ? 'step 5 min' : 'Type a duration').waitFor()
    }
    expect(parameter('g0.res_step')).toBe('300')
  })

  it('can be used by keys alone', async () => {
    const press = async (...keys: string[]) => {
      for (const key of keys) await page.keyboard.press(key)
    }
    const openByKey = async () => {
      await press('Enter')
      await page.locator(':focus', { has: button('Today') }).waitFor()
    }
    await open()
    await picker().focus()
    await openByKey()
    await press('ArrowDown', 'ArrowDown', 'Enter')
    await expectShown('Last 15 minutes')
    await openByKey()
    await press('End', 'Tab', 'Tab', 'Tab', 'ArrowUp')
    await eventually(focused).toBe('23 March 2026')
    await press('Enter', 'ArrowRight')
    await eventually(focused).toBe('24 March 2026')
    await press('Enter', 'Tab', 'Enter')
    await expectGraph('03-23T00:00:00', '03-24T23:59:59')
    await openByKey()
    await press('Escape')
    await eventually(focused).toMatch(/^Time range:/)
    await press('Shift+Tab', 'Shift+Tab', 'Enter')
    await expectShown('Last 15 minutes')
    await press('Enter')
    await expectShown('Last hour')
    await eventually(focused).toBe('Time range: Last hour')
  })

  it('zooms by dragging, and goes back by its button and by the browser', async () => {
    const zoom = async () => {
      await page.getByText('step 15 s').waitFor()
      await page.locator('.u-over').hover()
      const { x, y, width, height } = await page.locator('.u-over').boundingBox()
      await page.mouse.move(x + width * 0.26, y + height / 2)
      await page.mouse.down()
      await page.mouse.move(x + width * 0.51, y + height / 2, { steps: 3 })
      await page.mouse.up()
      await expectShown('09:15 – 09:30')
      await page.getByText('step 4 s').waitFor()
    }
    await open()
    await zoom()
    await page.goBack()
    await expectShown('Last hour')
    // The undone range must not return with the next change of the address
    await page.getByRole('tab', { name: 'Graph' }).click()
    await zoom()
    await button('Back to the previous range').click()
    await expectShown('Last hour')
    await expectGraph('03-30T09:00:00', '03-30T10:00:00')
  })

  it('takes a chosen range to other pages, unless their link has one', async () => {
    await open()
    await choose('Last 3 hours')
    await page.getByRole('link', { name: 'Draft an alert' }).click()
    await page.waitForURL(/draft.*from=now-3h/)
    await choose('Yesterday')
    await followSidebarLink(page, 'Query')
    await page.waitForURL(/g0\.from=now-1d/)
    await page.getByRole('tab', { name: 'Graph' }).click()
    await expectShown('Yesterday')
    await page.goto(`${server.url}/draft?expr=vector(1)>0&last=30m&end=${Date.parse('2026-03-30T08:00Z') / 1000}`)
    await expectShown('07:30 – 08:00')
    await eventually(() => ['start', 'end'].map((name) => requested('/backtest', name))).toEqual([
      '03-30T07:30:00',
      '03-30T08:00:00',
    ])
    await open()
    await expectShown('Yesterday')
  })

  it('changes the range of one panel only', async () => {
    await open('&g1.expr=vector(2)')
    await choose('Last 2 days')
    await expectShown('Last 2 days', 'Last hour')
    // The range that the other panel has kept was not chosen
    await page.getByText('step 15 s').waitFor()
    await followSidebarLink(page, 'Explore')
    await page.waitForURL(/explore\?from=now-2d/)
  })

  it('says which time an empty table is about, since its range may have come from another page', async () => {
    await open()
    await choose('Yesterday')
    await page.goto(`${server.url}/query?g0.expr=nothing&g0.tab=table`)
    await page.getByText('at 2026-03-29 23:59:59').waitFor()
  })
})
