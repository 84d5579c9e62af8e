// The overview and Explore in a real browser, for samples with known values. SCREENSHOTS=‹directory› saves pictures.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium')

/**
 * An hour of samples, which go on for five minutes into the future. A value is a number, or a function of the minutes
 * since now.
 */
function samplesOf(nowMs) {
  const of = (job, instance, rows) =>
    rows.map(([__name__, labels, value]) => ({
      labels: Object.entries({ __name__, job, instance, ...labels }).sort(([a], [b]) => (a < b ? -1 : 1)),
      samples: Array.from({ length: 260 }, (_, i) => (i - 240) / 4)
        .map((minutes) => [typeof value === 'number' ? value : value(minutes), nowMs + 60_000 * minutes])
        .filter(([one]) => one !== null),
    }))
  const perSecond = (rate) => (minutes) => rate * 60 * (minutes + 60)
  const buckets = Object.entries({ 0.05: 50, 0.5: 90, '+Inf': 100 })
  return [
    ...of('shop $1', 'web-1:80', [
      ['up', {}, 1],
      ['scrape_samples_post_metric_relabeling', {}, 1_234],
      ['shop_build_info', { version: '1.41' }, (minutes) => (minutes < -20 ? 1 : null)],
      ['shop_build_info', { version: '1.42' }, (minutes) => (minutes < -20 ? null : 1)],
      ['http_requests_total', { code: '200' }, perSecond(92)],
      ['http_requests_total', { code: '500' }, perSecond(8)],
      ['http_request_duration_seconds_count', {}, perSecond(100)],
      ...buckets.map(([le, rate]) => ['http_request_duration_seconds_bucket', { le }, perSecond(rate)]),
    ]),
    ...of('node', 'web-1:9100', [
      ['up', {}, 1],
      ['node_boot_time_seconds', {}, 1],
      ['node_cpu_seconds_total', { cpu: '0', mode: 'idle' }, perSecond(0.75)],
      ['node_memory_MemAvailable_bytes', {}, (minutes) => (minutes < -30 ? 90 : 60)],
      ['node_memory_MemTotal_bytes', {}, 100],
      ['node_filesystem_avail_bytes', { mountpoint: '/data' }, 15],
      // 60 bytes are reserved for root
      ['node_filesystem_free_bytes', { mountpoint: '/data' }, 75],
      ['node_filesystem_size_bytes', { mountpoint: '/data' }, 160],
    ]),
    ...of('backup', 'db-1:81', [['up', {}, (minutes) => Number(minutes < -10)]]),
    ...of('sites', 'shop.example.org', [
      // It counts as a site, and not also as a target
      ['up', {}, 1],
      ['probe_success', {}, 1],
      ['probe_duration_seconds', {}, (minutes) => (minutes < -30 ? 2 : 0.125)],
    ]),
  ]
}

async function write(server, series) {
  const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
  expect(
    (await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body: compressed(encodeV1(series)) })).status,
  ).toBe(204)
}

/** Runs in the page, which restores its scroll position for only three seconds. A busy machine loads for longer. */
function prolongScrollRestoration() {
  const original = window.setTimeout.bind(window)
  window.setTimeout = (act, ms) => original(act, ms === 3_000 ? 30_000 : ms)
}

describe.skipIf(missing !== '')(`the overview ${missing}`, () => {
  let home, server, browser, page
  const region = (name) => page.getByRole('region', { name, exact: true })
  const texts = async (locator) => (await locator.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim())
  const headline = () => region('Summary').getByRole('status').innerText()
  const sparklineIn = (locator) => locator.locator('svg[preserveAspectRatio]')
  async function pointAt(sparkline, share) {
    const { width } = await sparkline.boundingBox()
    await sparkline.hover({ position: { x: share * width, y: 5 } })
  }
  async function valueAt(locator, share) {
    await pointAt(sparklineIn(locator), share)
    // Does not wait for the value: if a late section has moved the sparkline, the caller must point again
    return (await texts(sparklineIn(locator).locator('+ span b'))).join()
  }

  beforeAll(async () => {
    home = new ServerHome({
      config: JSON.stringify({ global: { evaluation_interval: '1s' }, rule_files: ['rules.yml'] }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [{ alert: 'TargetDown', expr: 'up == 0' }] }] }),
      },
      flags: ['--storage.workers=1', '--web.enable-remote-write-receiver'],
    })
    ;[browser, server] = await Promise.all([startBrowser(), home.start()])
    page = await browser.newPage({ viewport: { width: 1440, height: 1000 }, timezoneId: 'UTC' })
    page.setDefaultTimeout(20_000)
  })
  afterAll(async () => {
    await Promise.all([browser?.close(), server?.stop('SIGKILL')])
    home?.remove()
  })

  it('has a next step on an empty server, and no good news while data is missing', async () => {
    await page.goto(`${server.url}/overview`)
    await page.getByRole('heading', { name: 'Next step: monitor something' }).waitFor()
    await eventually(headline).toBe('No targets, and no alerts firing')
    await screenshot(page, 'overview-empty')
    await page.route(/targets\/overview/, (route) =>
      route.fulfill({ status: 500, contentType: 'text/plain', body: 'The disk has failed.' }),
    )
    await page.reload()
    await eventually(headline).toMatch('The state is unknown')
    expect(await texts(region('Summary').getByRole('link', { name: 'Targets down' }))).toEqual(['Targets down ?'])
    expect(await region('Summary').innerText()).not.toContain('Numbers are current')
    await page.unroute(/targets\/overview/)
  })

  it('shows current values, earlier ones in sparklines, and what has changed', async () => {
    await write(server, samplesOf(Date.now()))
    await until('the alert', async () => (await server.api('query', { query: 'ALERTS' })).result.length === 1)
    await page.goto(`${server.url}/overview`)
    await eventually(headline).toBe('1 alert firing, 1 target down')
    const tiles = region('Summary').getByRole('link')
    await eventually(() => texts(tiles)).toEqual([
      'Alerts firing 1',
      'Targets down 1 of 3',
      'Sites down 0 of 1',
      'Series scraped 1,234',
    ])
    await eventually(() => texts(region('Services').locator('tbody tr'))).toEqual(['shop $1 100/s 8% 500 ms'])
    await eventually(() => texts(region('Machines').locator('tbody tr'))).toEqual(['web-1:9100 25% 40% 85% /data'])
    await eventually(() => texts(region('Sites').getByRole('listitem'))).toEqual(['Up shop.example.org 125 ms'])
    await eventually(() => texts(region('Recent changes').getByRole('listitem'))).toEqual([
      expect.stringMatching(/^TargetDown started firing db-1:81 /),
      expect.stringMatching(/^db-1:81 .* backup /),
      expect.stringMatching(/^web-1:80 .*1\.41 → 1\.42 shop \$1 /),
    ])
    const cell = (name, index) => region(name).getByRole('cell').nth(index)
    const direct = async (query) =>
      (await server.api('query', { query, time: String(Date.now() / 1000 - 45 * 60) })).result[0].value[1]
    for (const [place, share, value] of [
      [tiles.nth(1), 0.5, '0'],
      [tiles.nth(1), 0.9, '1'],
      [cell('Services', 0), 0.25, `${Math.round(await direct('sum(rate(http_requests_total[5m]))'))}/s`],
      [cell('Services', 1), 0.25, '8%'],
      [cell('Services', 2), 0.25, '500 ms'],
      [cell('Machines', 1), 0.25, `${100 - (await direct('node_memory_MemAvailable_bytes'))}%`],
      [cell('Machines', 1), 0.75, '40%'],
      [region('Sites'), 0.25, `${await direct('probe_duration_seconds')} s`],
    ])
      await eventually(() => valueAt(place, share)).toBe(value)
    await eventually(async () => (await texts(region('Dashboards').getByRole('link')))[1]).toBe('Job backup')
    await screenshot(page, 'overview-values')
    await expectAccessible(page)
  })

  it('leads from the number of targets that are down to those of other senders', async () => {
    await page.goto(`${server.url}/overview`)
    await region('Summary').getByRole('link', { name: 'Targets down 1' }).click()
    await page.getByRole('row', { name: 'db-1:81' }).waitFor()
    await page.goto(`${server.url}/targets`)
    await page.getByText('The server has samples of 4 targets. This page leaves out 4').waitFor()
  })

  it('moves the focus to the next page, and returns to the scroll position of the link', async () => {
    const size = page.viewportSize()
    await page.setViewportSize({ ...size, height: 300 })
    await page.goto(`${server.url}/overview`)
    await region('Services').locator('tbody tr').waitFor()
    const link = region('Machines').getByRole('link', { name: 'web-1:9100' })
    // A section that arrived later would move the link away from the saved position
    await eventually(() => page.locator('main .late').count()).toBe(0)
    await link.focus()
    expect(await page.evaluate('scrollY')).toBeGreaterThan(300)
    await link.press('Enter')
    await page.getByRole('heading', { name: 'Machine', exact: true }).waitFor()
    expect(await page.evaluate('[document.activeElement.tagName, scrollY]')).toEqual(['MAIN', 0])
    await page.evaluate(prolongScrollRestoration)
    await page.goBack()
    await eventually(async () => (await link.boundingBox()).y).toSatisfy((y) => y >= 0 && y < 300)
    await page.setViewportSize(size)
  })

  it('reads the range of old links to Explore, zooms by dragging, and takes the range along', async () => {
    const picker = page.getByRole('button', { name: /^Time range/ })
    await page.goto(`${server.url}/explore?search=MemAvailable&range=6h`)
    await eventually(() => picker.innerText()).toBe('Last 6 hours')
    const graph = page.getByRole('figure')
    await eventually(() => texts(graph)).toEqual(['60 B avg 60 B – 90 B'])
    // From 72 to 42 minutes ago
    await pointAt(sparklineIn(graph), 48 / 60)
    await page.mouse.down()
    await pointAt(sparklineIn(graph), 53 / 60)
    await page.mouse.up()
    await page.mouse.move(0, 0)
    await eventually(() => texts(graph)).toEqual(['90 B avg'])
    const { from, to } = Object.fromEntries(new URL(page.url()).searchParams)
    expect(to - from).toBe(30 * 60_000)
    const chosen = await picker.innerText()
    await page.getByRole('link', { name: 'MemAvailable' }).click()
    await eventually(() => page.getByRole('link', { name: 'Open in Query' }).getAttribute('href')).toMatch(
      'range_input=30m&g0.end_input=2',
    )
    await page.getByRole('link', { name: 'Overview' }).click()
    await page.getByText('No changes in this time range').waitFor()
    expect(await picker.innerText()).toBe(chosen)
    await eventually(headline).toBe('1 alert firing, 1 target down')
  })

  it('is not green with a blind spot or without their list, and dismisses an entry', async () => {
    const heartbeat = { alert: 'Watchdog', expr: 'vector(1)', labels: { severity: 'none' } }
    const otherHome = new ServerHome({
      config: JSON.stringify({ global: { evaluation_interval: '1s' }, rule_files: ['rules.yml'] }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [heartbeat] }] }),
        'am.yml': JSON.stringify({
          route: { receiver: 'team', group_wait: '0s', group_interval: '1h' },
          receivers: [{ name: 'team', webhook_configs: [{ url: `${server.url}/no-such-hook` }] }],
        }),
      },
      flags: ['--storage.workers=1'],
    })
    const other = await otherHome.start(
      `--alertmanager.config.file=${otherHome.path}/am.yml`,
      '--alertmanager.web.listen-address=127.0.0.1:0',
      '--query.lookback-delta=10s',
      // The alert BlindSpot outlasts its entry, and would be in the headline too
      '--no-blind-spots.notify',
      '--web.enable-silences',
    )
    onTestFinished(() => other.stop('SIGKILL').then(() => otherHome.remove()))
    const listed = async () => (await (await fetch(`${other.url}/api/promhive/blind-spots`)).json()).data
    await until('the entry', async () => (await listed()).length === 1, 120_000)

    await page.goto(`${other.url}/overview`)
    await eventually(headline).toBe('1 blind spot')
    const list = region('Blind spots')
    expect(await list.innerText()).toMatch(/Failing receiver[^]*Notifications to .*team/)
    await expectAccessible(page)
    await screenshot(page, 'overview-blind-spot')
    const viewport = page.viewportSize()
    await page.setViewportSize({ width: 390, height: 900 })
    await eventually(() => page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(390)
    await screenshot(page, 'overview-blind-spot-phone', { fullPage: true })
    await page.setViewportSize(viewport)

    await page.goto(`${other.url}/notifications?view=receivers`)
    await page.getByText('Labels of the test').click()
    await page.getByLabel('Labels of the test of team').fill('email_to=db@example.org\nteam=a b')
    const [test] = await Promise.all([
      page.waitForRequest(/receivers\/test/),
      page.getByRole('button', { name: 'Send a test' }).click(),
    ])
    expect(new URL(test.url()).searchParams.getAll('label')).toEqual(['email_to=db@example.org', 'team=a b'])
    await page.getByText(/The test has failed.*404/).waitFor()
    await expectAccessible(page)
    await screenshot(page, 'receiver-test')

    const note = {
      kind: 'silent-sender',
      labels: {},
      since: new Date().toISOString(),
      message: '<b>It</b> has stopped.',
    }
    await page.route(/api\/promhive\/blind-spots$/, async (route) =>
      route.fulfill({ json: { ...(await (await route.fetch()).json()), notes: [note] } }),
    )
    await page.goto(`${other.url}/overview`)
    await list.getByText(note.message).waitFor()
    await screenshot(page, 'overview-blind-spot-note')
    await list.getByRole('button', { name: 'Dismiss' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Dismiss' }).click()
    await eventually(headline).toBe('No targets, and no alerts firing')
    expect(await listed()).toEqual([])

    await page.route(/api\/promhive\/blind-spots/, (route) => route.fulfill({ status: 500, body: '' }))
    await page.reload()
    await eventually(headline).toMatch('The state is unknown')
    await page.unrouteAll()
  }, 240_000)

  it('does not count sites and targets without a result as up', async () => {
    const scrape = {
      job_name: 'rare',
      scrape_interval: '1000d',
      static_configs: [{ targets: [new URL(server.url).host] }],
    }
    const otherHome = new ServerHome({
      config: JSON.stringify({ scrape_configs: [scrape] }),
      flags: ['--storage.workers=1', '--web.enable-remote-write-receiver'],
    })
    const other = await otherHome.start()
    onTestFinished(() => other.stop('SIGKILL').then(() => otherHome.remove()))
    const probed = async (instance, agoMs) => {
      await write(other, [
        { labels: Object.entries({ __name__: 'probe_success', instance }), samples: [[1, Date.now() - agoMs]] },
      ])
      await page.goto(`${other.url}/overview`)
    }
    const tiles = () => texts(region('Summary').getByRole('link', { name: /(Targets|Sites) down/ }))
    await until('the target', async () => (await other.api('targets')).activeTargets.length === 1)
    await probed('blog.example.org', 600_000)
    await eventually(tiles).toEqual(['Targets down ? (1 not scraped yet)', 'Sites down ? (1 without data)'])
    await probed('shop.example.org', 0)
    await eventually(tiles).toEqual(['Targets down ? (1 not scraped yet)', 'Sites down 0 of 1 (+1 without data)'])
    await screenshot(page, 'overview-unchecked')
  })

  it('filters the overview and the alerts by team, and names the problems without one', async () => {
    const choice = page.getByRole('combobox', { name: 'Team' })
    await page.goto(`${server.url}/overview`)
    await eventually(headline).toMatch('1 target down')
    expect(await choice.count()).toBe(0)

    const sample = (__name__, instance, team, value) => ({
      labels: Object.entries({ __name__, instance, job: 'teams', team }),
      samples: [[value, Date.now()]],
    })
    await write(server, [
      sample('up', 'cart:80', 'shop', 1),
      sample('probe_success', 'cart.example.org', 'shop', 1),
      sample('up', 'list:80', 'shopping', 0),
      sample('probe_success', 'list.example.org', 'shopping', 0),
    ])
    await until('the alert', async () => (await server.api('alerts')).alerts.length === 2)
    await page.reload()
    await choice.selectOption('shop')
    await eventually(headline).toBe(
      'Team shop: No alerts firing, all targets and sites up. Without a team: 1 alert firing, 1 target down',
    )
    expect(await texts(region('Sites').getByRole('list').getByRole('link'))).toEqual(['cart.example.org'])
    await eventually(() => page.locator('main').innerText()).not.toMatch(/list|db-1|web-1/)
    await screenshot(page, 'overview-team')

    await choice.selectOption('shopping')
    await eventually(headline).toMatch('Team shopping: 1 alert firing, 1 target down, 1 site down.')
    await region('Alerts').getByRole('link', { name: 'All alerts' }).click()
    await page.getByText('One alert without a team is firing.').waitFor()
    await page.getByRole('button', { name: 'Firing 1' }).waitFor()
    expect(await page.locator('main').innerText()).toMatch('list:80')
    expect(await page.locator('main').innerText()).not.toMatch('db-1')
  })
})
