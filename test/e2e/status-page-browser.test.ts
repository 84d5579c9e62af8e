// The published page in a browser: how it looks, and how it ages. SCREENSHOTS=‹directory› saves pictures.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { pageFiles } from '../../src/analysis/status-page/files/page-files.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms } from '../support/processes.ts'
import { brokenStatus, healthyStatus } from '../support/availability/status-page.ts'

const missing = missingPrograms('chromium')
const minuteMs = 60_000
const healthyWords = /operational/i

describe.skipIf(missing !== '')(`the published status page ${missing}`, { timeout: 90_000 }, () => {
  let browser, url, status
  let isUp = true
  // Stands for a bucket or a web server, which goes on serving the last files
  const host = createServer((request, response) => {
    const name = request.url!.slice(1) || 'index.html'
    const file = isUp && pageFiles(status).find((one) => one.name === name)
    if (file) response.writeHead(200, { 'content-type': file.contentType }).end(file.text)
    else response.destroy()
  })
  beforeAll(async () => {
    await once(host.listen(0, '127.0.0.1'), 'listening')
    url = `http://127.0.0.1:${host.address().port}/`
    browser = await startBrowser()
  }, 300_000)
  afterAll(async () => {
    await browser?.close()
    host.close().closeAllConnections()
  })

  async function open(shown, { browserMs = 0, ...options } = {}) {
    status = shown
    isUp = true
    const page = await browser.newPage(options)
    const errors = []
    page.on('console', (message) => /Content.Security.Policy/i.test(message.text()) && errors.push(message.text()))
    page.on('pageerror', (error) => errors.push(error.message))
    onTestFinished(() => page.close().then(() => expect(errors).toEqual([])))
    if (browserMs > 0) await page.clock.install({ time: browserMs })
    await page.goto(url)
    return { page, text: () => page.locator('main').innerText() }
  }

  it.each([
    ['healthy', healthyStatus, 'All services are operational'],
    ['broken', brokenStatus, 'Outage affecting Shop'],
  ])('%s, it fits both widths and is accessible', async (name, statusAt, headline) => {
    const { page, text } = await open(statusAt(Date.now()))
    expect(await text()).toContain(headline)
    expect(await text()).not.toContain('No current status')
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 800 })
      expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(width)
      for (const colorScheme of ['light', 'dark']) {
        await page.emulateMedia({ colorScheme })
        await screenshot(page, `status-${name}-${width}-${colorScheme}`, { fullPage: true })
      }
    }
    await expectAccessible(page)
  })

  it('an old file has no current status, even for a visitor whose clock is behind', async () => {
    const { page, text } = await open(healthyStatus(Date.now() - 5.5 * minuteMs), {
      browserMs: Date.now() - 60 * minuteMs,
    })
    await eventually(text).toMatch(/^No current status\s+Last checked/)
    expect(await text()).not.toMatch(healthyWords)
    await screenshot(page, 'status-expired', { fullPage: true })
  })

  it('an open tab follows changes, expires while it gets none, and recovers', async () => {
    const { page, text } = await open(healthyStatus(Date.now()), { browserMs: Date.now() })
    await page.getByText('1 day with downtime').click()
    status = brokenStatus(Date.now())
    await page.clock.fastForward(30_000)
    await eventually(text).toContain('Outage affecting Shop')
    expect(await page.locator('details[open]').count()).toBe(1)

    isUp = false
    await page.clock.fastForward(4 * minuteMs)
    expect(await text()).toMatch(healthyWords)
    await page.clock.fastForward(1.5 * minuteMs)
    expect(await text()).not.toMatch(healthyWords)

    isUp = true
    await page.clock.fastForward(30_000)
    await eventually(text).toContain('Outage affecting Shop')
  })

  it('a badge that may run its script follows changes, and expires', async () => {
    const { page } = await open(healthyStatus(Date.now()), { browserMs: Date.now() })
    await page.goto(`${url}shop.svg`)
    const shown = () => page.locator('text:visible').allTextContents()
    await page.clock.fastForward(4 * minuteMs)
    expect(await shown()).toContain('operational')

    status = brokenStatus(Date.now() + 10 * minuteMs)
    await page.clock.fastForward(6.1 * minuteMs)
    await eventually(() => shown().catch(String)).toContain('outage')

    isUp = false
    await page.clock.fastForward(11 * minuteMs)
    expect(await shown()).toEqual(['Shop', 'no current status'])
  })

  it('a badge that may not run its script shows no present state and no green', async () => {
    const { page } = await open(healthyStatus(Date.now()), { javaScriptEnabled: false })
    await page.goto(`${url}shop.svg`)
    const texts = await page.locator('text:visible').allTextContents()
    expect(texts).toEqual(['Shop', expect.stringMatching(/^was operational on \d+ /)])
    expect(await page.locator('g rect:visible').last().getAttribute('fill')).toBe('#59626f')
  })

  it('without scripts, it is complete, and expires five minutes after it was loaded', async () => {
    const { page, text } = await open(healthyStatus(Date.now()), { javaScriptEnabled: false })
    expect(await text()).toMatch(/^All services are operational[^]*out of date[^]*Payments/)
    await screenshot(page, 'status-without-scripts', { fullPage: true })
    await page.evaluate((ms) => document.getAnimations().forEach((one) => (one.currentTime = ms)), 5.1 * minuteMs)
    expect(await text()).toMatch(/^No current status/)
    expect(await text()).not.toMatch(healthyWords)
  })
})
