// The pages of incidents in a real browser, with a real node exporter and the notifications that `init` configures.
// SCREENSHOTS=‹directory› saves pictures.
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { alertmanagerFile } from '../../src/cli/init/alertmanager-file.ts'
import { destinationsOf } from '../../src/cli/init/destinations.ts'
import { bearer, tokenLine } from '../support/access/guarded.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { Exporter } from '../support/exporter.ts'
import { incidentRecord, pageEvent, writeRecord } from '../support/paging/incident-records.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const missing = missingPrograms('chromium', 'prometheus-node-exporter')
const minuteMs = 60_000
const hourMs = 3_600_000
/** The browser is in Tokyo, which has no summer time. */
const shown = (time) => new Date(new Date(time).getTime() + 9 * hourMs).toISOString().slice(0, 19).replace('T', ' ')
const freeAddress = async () => `127.0.0.1:${await freePort()}`

describe.skipIf(missing !== '')(`pages of incidents ${missing}`, { timeout: 280_000 }, () => {
  let browser, page, errors
  beforeAll(async () => void (browser = await startBrowser()))
  afterAll(() => browser?.close())
  beforeEach(async () => {
    const permissions = ['clipboard-read', 'clipboard-write']
    page = await browser.newPage({ timezoneId: 'Asia/Tokyo', viewport: { width: 1440, height: 900 }, permissions })
    page.setDefaultTimeout(30_000)
    errors = []
    page.on('pageerror', (error) => errors.push(error))
  })
  afterEach(async () => {
    await page.close()
    expect(errors).toEqual([])
  })

  const text = () => page.innerText('main')
  const button = (name) => page.getByRole('button', { name, exact: true })
  const rows = () => page.getByRole('group', { name: 'Incidents' }).getByRole('listitem').allInnerTexts()
  async function inspect(name) {
    await eventually(() => page.textContent('main')).not.toContain('Loading …')
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
    for (const width of [390, 1440]) {
      await page.setViewportSize({ width, height: 900 })
      // The style sheet clips what is wider, so the page itself would not scroll
      await eventually(() => page.locator('main').evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0)
      if (width === 390) await expectAccessible(page)
      await page.emulateMedia({ colorScheme: width === 390 ? 'dark' : 'light' })
      await screenshot(page, `${name}-${width}`, { fullPage: true })
    }
  }

  /** Drags over the last fifth of the graph, and returns the range in the address. */
  async function zoomIntoEnd(prefix) {
    await page.locator('.u-over').waitFor()
    await page.waitForLoadState('networkidle')
    // A graph has no box while a refresh replaces it
    const { x, y, width } = await until('the graph', () => page.locator('.u-over').boundingBox(), 30_000)
    await page.mouse.move(x + 0.8 * width, y + 50)
    await page.mouse.down()
    await page.mouse.move(x + width - 2, y + 50, { steps: 3 })
    await page.mouse.up()
    await page.waitForURL(new RegExp(`&${prefix}from=\\d+&${prefix}to=\\d+`))
    const [from, to] = ['from', 'to'].map((name) => Number(new URL(page.url()).searchParams.get(prefix + name)))
    return { from, to }
  }

  async function startSite() {
    const machine = await freeAddress()
    const listen = await freeAddress()
    const received = { slack: [], webhook: [] }
    const pager = await Exporter.start(async (request, response) => {
      received[request.url.slice(1)].push(await json(request))
      response.end('ok')
    })
    const destinations = destinationsOf({
      slack: `http://${pager.address}/slack`,
      webhook: `http://${pager.address}/webhook`,
    })
    const annotations = {
      summary: '{{ $labels.instance }} is down',
      description: 'See the wiki (http://127.0.0.1:1/wiki/Down_(host)). <b>Not</b> javascript:alert(1)',
      runbook_url: 'http://127.0.0.1:1/runbook',
    }
    const rule = { alert: 'TargetDown', expr: 'up == 0', for: '2s', labels: { severity: 'critical' }, annotations }
    const home = new ServerHome({
      listen,
      config: JSON.stringify({
        global: { scrape_interval: '1s', evaluation_interval: '1s', external_labels: { region: 'eu' } },
        rule_files: ['rules.yml'],
        scrape_configs: [{ job_name: 'node', static_configs: [{ targets: [machine] }] }],
      }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }),
        'am.yml': alertmanagerFile(destinations).replace(/(group_wait|group_interval): \w+/g, '$1: 1s'),
      },
    })
    const flags = [
      ...['web', 'alertmanager.web'].map((part) => `--${part}.external-url=http://${listen}`),
      `--alertmanager.config.file=${home.path}/am.yml`,
      `--alertmanager.web.listen-address=${await freeAddress()}`,
      '--web.enable-silences',
      '--storage.workers=1',
    ]
    let server, exporter
    onTestFinished(async () => {
      await Promise.all([server?.stop('SIGKILL'), exporter?.stop(), pager.stop()])
      home.remove()
    })
    const deploy = (version) => {
      home.write('texts/shop.prom', `shop_build_info{version="${version}"} 1\n`)
      const collectors = ['disable-defaults', 'textfile', `textfile.directory=${home.path}/texts`].map(
        (one) => `--collector.${one}`,
      )
      exporter = new Process('prometheus-node-exporter', [`--web.listen-address=${machine}`, ...collectors])
    }
    const restart = async () => {
      await server?.stop()
      server = await home.start(...flags)
    }
    deploy('1.41')
    await restart()
    await until(
      'a scrape',
      async () => (await server.api('query', { query: 'shop_build_info' })).result[0],
      60_000,
      250,
    )
    const notification = (index) =>
      until(`notification ${index}`, () => received.slack[index] && received.webhook[index], 60_000)
    return { url: server.url, machine, received, notification, deploy, restart, fail: () => exporter.stop() }
  }

  it('lead from a notification to its incident, which keeps its exact times over a second outage and a restart', async () => {
    const site = await startSite()
    await site.fail()
    const [paged] = (await site.notification(0)).alerts
    await page.goto(paged.generatorURL)
    await page.getByRole('link', { name: 'TargetDown' }).click()
    await eventually(text).toMatch(/Firing for[^]*went down[^]*Notified team \(webhook\) that it is firing/)
    const address = page.url()
    await page.locator('canvas').waitFor()
    await inspect('incident-firing')
    await button('Acknowledge').press('Enter')
    await page.getByLabel('Your name').fill('kim')
    await page.getByLabel('Note').fill('rolling out a fix')
    await page.keyboard.press('Enter')
    await page.getByText('Acknowledged by kim: rolling out a fix', { exact: true }).waitFor()
    await button('Withdraw').waitFor()
    await screenshot(page, 'incident-acknowledged')
    site.deploy('1.42')
    const [first] = (await site.notification(1)).alerts
    await page.getByText('Resolved after').waitFor()
    expect(await button('Withdraw').count()).toBe(0)

    await sleep(3_000)
    await site.fail()
    await site.notification(2)
    site.deploy('1.42')
    const [second] = (await site.notification(3)).alerts
    await site.restart()

    await page.goto(site.received.slack[0].attachments[0].title_link)
    await page.waitForURL(address)
    await eventually(text).toMatch(
      /Pending\n[^]*Firing\n[^]*was deployed: 1\.41 → 1\.42[^]*Resolved\n[^]*Afterwards[^]*TargetDown started firing/,
    )
    const figure = (time) => shown(time).split(' ').toReversed().join('\n')
    expect(await text()).toContain(`Fired\n${figure(first.startsAt)}\nResolved\n${figure(first.endsAt)}\nValue\n0\n`)
    expect(await page.locator('main code').innerText()).toBe('up == 0')
    expect(await text()).toContain('<b>Not</b> javascript:alert(1)')
    expect(await page.getByRole('region', { name: 'Summary' }).getByRole('link').allInnerTexts()).toEqual([
      'http://127.0.0.1:1/wiki/Down_(host)',
    ])
    expect(await page.getByRole('link', { name: 'Runbook' }).getAttribute('href')).toBe('http://127.0.0.1:1/runbook')
    await button('Copy as Markdown').click()
    await page.getByText('Copied').waitFor()
    const markdown = await page.evaluate('navigator.clipboard.readText()')
    for (const part of [
      `| ${shown(first.startsAt)} | Firing |`,
      'Acknowledged by kim',
      '1.41 → 1.42 |',
      `<${address}>`,
      'Asia/Tokyo',
    ])
      expect(markdown).toContain(part)
    expect(markdown.match(/^\| \d/gm)).toHaveLength(await page.locator('main ol > li').count())
    const zoomed = await zoomIntoEnd('')
    expect(zoomed.to - zoomed.from).toBeLessThan(3 * minuteMs)
    expect(zoomed.from).toBeLessThan(Date.parse(first.startsAt))
    await button('Back to the previous range').click()
    await button('Show the time of the incident').waitFor({ state: 'detached' })
    await inspect('incident-resolved')

    const both = [second, first].map(({ startsAt, endsAt }) =>
      expect.stringContaining(`${shown(startsAt).slice(11)} – ${shown(endsAt).slice(11)}`),
    )
    await page.goto(paged.generatorURL)
    await eventually(rows).toEqual(both)
    await screenshot(page, 'query')
    await page.goto(`${site.url}/alert?${new URLSearchParams(paged.labels)}`)
    await eventually(rows).toEqual(both)
    await eventually(text).toMatch(
      /is down[^]*that it is firing[^]*that it is resolved[^]*Shortly before[^]*1\.41 → 1\.42[^]*It fired 2 times/,
    )
    await page.getByRole('link', { name: 'Runbook', exact: true }).waitFor()
    await inspect('alert-resolved')
    // The range is not taken for labels of the alert
    await page.goto(`${site.url}/alert?${new URLSearchParams({ ...paged.labels, __from: 'now-15m', __to: 'now' })}`)
    await zoomIntoEnd('__')
    expect(await text()).not.toContain('from=')
    await eventually(rows).toEqual(both)
    await page.goBack()
    await button('Time range: Last 15 minutes').waitFor()
    await page.getByRole('link', { name: 'Incidents', exact: true }).click()
    await eventually(rows).toEqual(both)
    expect((await rows())[1]).toMatch(/Notified team\s+Acknowledged by kim/)
    await page.getByRole('link', { name: 'Backtest TargetDown' }).click()
    await page.getByText('It would have fired').waitFor()
  })

  it('list the incidents of a night by labels and receiver, and show a tenant only its own', async () => {
    const access = {
      scope_label: 'team',
      tokens: ['admin', 'shop'].map(tokenLine),
      grants: [
        { tokens: ['admin'], may: ['admin'] },
        { tokens: ['shop'], may: ['read'], scope: ['shop'] },
      ],
    }
    const home = new ServerHome({
      config: '{}',
      files: { 'access.yml': JSON.stringify(access) },
      flags: ['--storage.workers=1'],
    })
    const midnightMs = Date.parse(`${shown(Date.now()).slice(0, 10)}T00:00+09:00`)
    const record = (alertname, team, hours, minutes, receiver, i = 0) => {
      const startMs = midnightMs + hours * hourMs + i * minuteMs
      const instance = `db${i}.example.org:9100`
      const details = {
        rank: 0,
        annotations: ['summary', `${instance} needs attention`],
        generatorUrl: 'javascript:alert(1)',
        rule: null,
      }
      const events = [pageEvent(startMs + 10_000, { receiver })]
      return incidentRecord({ alertname, instance, team }, startMs, startMs + minutes * minuteMs, { details, events })
    }
    writeRecord(home.dataDirectory, 0, [
      ...Array.from({ length: 101 }, (_, i) => record('Flapping', 'bank', -36, 1, 'chat', i)),
      ...[0, 1].map((i) => record('DiskFull', 'shop', -1.5, 20, 'pager', i)),
      record('Slow', 'bank', -1, 2, 'chat'),
    ])
    const server = await home.start(`--web.access.file=${home.path}/access.yml`)
    onTestFinished(() => server.stop().then(() => home.remove()))
    const count = async () => (await rows()).length
    const ranking = () =>
      page.getByRole('table', { name: 'Incidents by rule' }).getByRole('rowgroup').getByRole('row').allInnerTexts()

    await page.setExtraHTTPHeaders(bearer('admin'))
    await page.goto(`${server.url}/incidents?last=7d`)
    await eventually(ranking).toEqual(
      [/Flapping\s+101\s+101\s+0\s+101/, /DiskFull\s+2\s+2\s+2\s+0/, /Slow\s+1\s+1\s+1\s+1/].map((row) =>
        expect.stringMatching(row),
      ),
    )
    await button('At night').click()
    await eventually(async () => (await ranking())[0]).toContain('DiskFull')
    await button('Older').click()
    await eventually(count).toBe(4)
    await button('Last night').click()
    await eventually(count).toBe(3)
    expect([...new URL(page.url()).searchParams.keys()]).toEqual(['order', 'from', 'to'])
    await inspect('list')
    const filter = page.getByLabel('Filter by name')
    for (const [search, expected] of Object.entries({
      disk: 2,
      'db1.': 1,
      'team!=shop': 1,
      'team="shop" x': 0,
      '{team=~"s.*"}': 2,
    })) {
      await filter.fill(search)
      await page.waitForURL(({ searchParams }) => searchParams.get('search') === search)
      await eventually(count).toBe(expected)
      await eventually(() => page.getByRole('alert').count()).toBe(Number(expected === 0))
    }
    await page.reload()
    await eventually(count).toBe(2)
    await page.goto(`${server.url}/incidents?last=7d&search=db0.`)
    await page.getByLabel('Receiver').selectOption('chat')
    await page.waitForURL(/receiver=chat/)
    await eventually(count).toBe(2)
    await page.getByRole('listitem').getByRole('link', { name: 'Slow' }).click()
    await eventually(text).toMatch(
      /Sent by\s+another server[^]*DiskFull.* started firing[^]*Elsewhere at that time[^]*db1/,
    )
    expect(await page.locator('a[href^="javascript"]').count()).toBe(0)
    await inspect('incident-posted')

    await page.setExtraHTTPHeaders(bearer('shop'))
    await page.reload()
    await page.getByText('there is no incident').waitFor()
    await page.goto(`${server.url}/incidents?last=7d`)
    await eventually(count).toBe(2)
    await page.getByRole('listitem').getByRole('link').first().click()
    await eventually(text).toMatch(/Elsewhere at that time[^]*DiskFull/)
    expect(await text()).not.toContain('Slow')
    expect(await page.getByRole('alert').count()).toBe(0)
  })
})
