// Query, Explore, Status, Configuration and Storage say to which time, text and user their data belongs, and follow the
// server. In a real browser; SCREENSHOTS=‹directory› saves pictures.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { basic, bearer, password, startGuarded } from '../support/access/guarded.ts'
import { eventually, screenshot, startBrowser } from '../support/browser.ts'
import { freePort, missingPrograms } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')
const minuteMs = 60_000

/** A sample every 15 s, from 40 minutes ago. */
const seriesOf = (name, labels, minutes, valueAt, nowMs) => ({
  labels: Object.entries({ __name__: name, ...labels }),
  samples: Array.from({ length: 4 * minutes }, (_, i) => [valueAt(i), nowMs - 40 * minuteMs + 15_000 * i]),
})

describe.skipIf(missing !== '')(`the data on pages ${missing}`, { timeout: 60_000 }, () => {
  let browser, guarded, url, page
  const admin = bearer('admin')

  beforeAll(async () => {
    browser = await startBrowser()
    guarded = await startGuarded({
      access: { grants: [{ users: ['alice', 'bob'], may: ['read'] }] },
      flags: ['--web.enable-admin-api', '--web.enable-lifecycle'],
    })
    url = guarded.nodes[0].server
    const nowMs = Date.now()
    const body = encodeV1([
      seriesOf('queue_length', { job: 'shop', pod: 'new' }, 45, () => 1, nowMs),
      seriesOf('queue_length', { job: 'shop', pod: 'old' }, 10, () => 2, nowMs),
      ...Array.from({ length: 50 }, (_, i) => seriesOf('noise', { id: `${i}` }, 40, (at) => Math.sin(i + at), nowMs)),
    ])
    const headers = { ...admin, 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    expect((await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body: compressed(body) })).status).toBe(204)
    page = await browser.newPage({ extraHTTPHeaders: admin, permissions: ['clipboard-read', 'clipboard-write'] })
    page.setDefaultTimeout(20_000)
  }, 120_000)
  afterAll(() => Promise.all([browser?.close(), guarded?.stop()]))

  const button = (name, on = page) => on.getByRole('button', { name, exact: true })
  const text = () => page.innerText('main')
  async function copyLinkLater() {
    await page.waitForTimeout(1_100)
    await button('Copy link').click()
    await button('Copied').waitFor()
    return page.evaluate('navigator.clipboard.readText()')
  }

  it("copies a link to the time of a table's result", async () => {
    await page.goto(`${url}/query?g0.expr=time()&g0.tab=table`)
    const result = page.getByText(/^\d{10}(\.\d+)?$/)
    const shown = await result.innerText()
    await page.goto(await copyLinkLater())
    expect(await result.innerText()).toBe(shown)
  })

  it("copies a link to the range of a graph's result", async () => {
    const nextRange = async (address) => {
      const [request] = await Promise.all([page.waitForRequest(/query_range/), page.goto(address)])
      return new URL(request.url()).search
    }
    const shown = await nextRange(`${url}/query?g0.expr=queue_length&g0.tab=graph`)
    await page.getByText('2 series in').waitFor()
    expect(await nextRange(await copyLinkLater())).toBe(shown)
  })

  it('marks the results while the expression differs from theirs', async () => {
    await page.goto(`${url}/query?g0.expr=queue_length&g0.tab=table`)
    const notice = page.getByText("Still showing the previous expression's results")
    await page.locator('.cm-content').click()
    expect(await notice.count()).toBe(0)
    await page.keyboard.press('End')
    await page.keyboard.type(' * 42')
    await notice.waitFor()
    await page.waitForTimeout(1_000)
    await screenshot(page, 'query-edited')
    await button('Run').click()
    await page.getByRole('cell', { name: '42', exact: true }).waitFor()
    expect(await notice.count()).toBe(0)
  })

  it('lists the label values of series that have ended within the range', async () => {
    const labels = () => page.getByRole('region', { name: 'Labels' }).innerText()
    await page.goto(`${url}/explore?metric=queue_length&from=now-1h&to=now`)
    await eventually(labels).toMatch(/pod\s+2 values[^]*new\s+\(1 series\)\s+old\s+\(ended\)/)
    await screenshot(page, 'explore-ended', { fullPage: true })
    await page.goto(`${url}/explore?metric=queue_length&from=now-15m&to=now`)
    await eventually(labels).toMatch(/pod\s+1 value\s+new/)
  })

  it('says who has sent a slow query, and links to its range', async () => {
    const end = Math.floor(Date.now() / 1000) - 60
    const query = 'count(max_over_time(rate(noise[5m])[30m:1s]))'
    const range = { start: `${end - 7200}`, end: `${end}`, step: '20' }
    for (const user of ['alice', 'bob']) {
      const parameters = new URLSearchParams({ query, ...range })
      expect((await fetch(`${url}/api/v1/query_range?${parameters}`, { headers: basic(user, password) })).status).toBe(
        200,
      )
    }
    await page.goto(`${url}/status`)
    const entryOf = (user) =>
      page
        .getByRole('listitem')
        .filter({ hasText: query })
        .filter({ hasText: `${user} 127.0.0.1` })
    await entryOf('bob').waitFor()
    await screenshot(page, 'status-queries', { fullPage: true })
    const [request] = await Promise.all([
      page.waitForRequest(/query_range/),
      entryOf('alice').getByRole('link').click(),
    ])
    expect(Object.fromEntries(new URL(request.url()).searchParams)).toMatchObject({ query, ...range })
  })

  it('shows a configuration that is loaded while the page is open', async () => {
    await page.goto(`${url}/config`)
    await eventually(text).toContain('scrape_interval: 1m')
    guarded.nodes[0].write('prometheus.yml', 'global: { scrape_interval: 17s }')
    expect((await fetch(`${url}/-/reload`, { method: 'POST', headers: admin })).status).toBe(200)
    await eventually(text).toContain('scrape_interval: 17s')
  })

  it('follows the flags of a server that restarts while pages are open', async () => {
    const home = new ServerHome({
      config: '{}',
      flags: ['--storage.workers=1'],
      listen: `127.0.0.1:${await freePort()}`,
    })
    let server = await home.start()
    const context = await browser.newContext()
    onTestFinished(async () => {
      await Promise.all([context.close(), server.stop('SIGKILL')])
      home.remove()
    })
    await context.clock.install()
    const [rules, flags] = [await context.newPage(), await context.newPage()]
    await rules.goto(`${server.url}/rules`)
    await flags.goto(`${server.url}/flags?search=enable-config-api`)
    await rules.getByText('Saving rules is off').waitFor()
    await flags.getByRole('cell', { name: 'false' }).waitFor()

    await server.stop('SIGKILL')
    server = await home.start('--web.enable-config-api')
    await context.clock.fastForward(30_000)
    await rules.getByRole('link', { name: 'New group' }).waitFor()
    await flags.getByRole('cell', { name: 'true' }).waitFor()
  })

  it('lists the largest metrics of a server without blocks, and drops one that is deleted', async () => {
    const rowsOf = (title) =>
      page
        .locator('section', { has: page.getByRole('heading', { name: title }) })
        .last()
        .locator('tbody tr')
        .allInnerTexts()
    await page.goto(`${url}/tsdb-status`)
    // Each of the 8,000 random samples takes about 8 bytes
    await eventually(() => rowsOf('Metrics with the most bytes')).toEqual([
      expect.stringMatching(/^noise\s+[5-8]\d KB/),
      expect.stringMatching(/^queue_length\s+\d+ B/),
    ])
    expect(await rowsOf('Jobs with the most bytes')).toEqual([
      expect.stringMatching(/^\(none\)/),
      expect.stringMatching(/^shop/),
    ])
    await screenshot(page, 'storage-head', { fullPage: true })

    await page.getByRole('textbox', { name: 'Series' }).fill('noise')
    await button('Delete …').click()
    await button('Delete the samples').click()
    await eventually(() => rowsOf('Metrics with the most bytes')).toEqual([expect.stringMatching(/^queue_length/)])
  })
})
