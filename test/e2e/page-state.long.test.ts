// Pages in a real browser must show and save what their controls say, also after edits and as time passes.
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { eventually, startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { incidentRecord, writeRecord } from '../support/paging/incident-records.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const missing = missingPrograms('chromium')
const hourMs = 3_600_000

describe.skipIf(missing !== '')(`state of pages${missing === '' ? '' : ` (${missing})`}`, { timeout: 90_000 }, () => {
  let home: ServerHome
  let server: Server
  let alertmanager = ''
  let browser: Browser
  let page: Page

  beforeAll(async () => {
    await buildUiIfStale()
    const address = `127.0.0.1:${await freePort()}`
    alertmanager = `http://${address}`
    const rules = [
      { alert: 'Always', expr: 'vector(1)' },
      // The labels of an alert that no rule has now
      { record: 'ALERTS', expr: 'vector(1)', labels: { alertname: 'Past', alertstate: 'firing' } },
      ...['a', 'b'].map((job, i) => ({ record: 'level', expr: `vector(${i - 1})`, labels: { job } })),
    ]
    home = new ServerHome({
      config: JSON.stringify({ global: { evaluation_interval: '2s' }, rule_files: ['rules.yml'] }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules }] }),
        'am.yml': JSON.stringify({ route: { receiver: 'nobody' }, receivers: [{ name: 'nobody' }] }),
      },
      flags: ['--storage.workers=1', `--alertmanager.web.listen-address=${address}`],
    })
    writeRecord(home.dataDirectory, 0, [
      incidentRecord({ alertname: 'Past' }, Date.now() - 2 * hourMs, Date.now() - hourMs),
    ])
    browser = await startBrowser()
    server = await home.start(`--alertmanager.config.file=${join(home.path, 'am.yml')}`)
    await until('the alert', async () => (await server.api('alerts')).alerts.length === 1 || null)
  }, 180_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop()
    home?.remove()
  })
  beforeEach(async () => {
    page = await browser.newPage({ timezoneId: 'UTC' })
    page.setDefaultTimeout(20_000)
  })
  afterEach(() => page.close())

  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
  const parameter = (url: string, name: string) => new URL(url).searchParams.get(name)

  it('extends the graph of a new alert, and does not query its causes in a loop', async () => {
    const urls: string[] = []
    page.on('request', (request) => urls.push(request.url()))
    await page.clock.install()
    // The Date header of any response would set the page's clock back to the server's, which does not jump
    await page.addInitScript(`{ const { get } = Headers.prototype
      Headers.prototype.get = function (name) { return name === 'date' ? null : get.call(this, name) } }`)
    await page.goto(`${server.url}/alert?alertname=Always`)
    await page.getByText('It fired once').waitFor()
    await page.getByRole('term').getByText('Receiver').waitFor()
    expect.soft(urls.filter((url) => url.includes('process_start_time')).length).toBeLessThan(5)
    const isGraph = (url: string) => url.includes('query_range?')
    await until('the graph', () => urls.some(isGraph) || null)
    const end = Number(parameter(urls.findLast(isGraph), 'end'))
    const next = page.waitForRequest(
      (request) => isGraph(request.url()) && Number(parameter(request.url(), 'end')) > end,
    )
    await Promise.all([next, page.clock.fastForward(30_000)])
  })

  it.each([
    ['an active', 0],
    ['a scheduled', 72],
  ])('changes only the comment of %s silence', async (value, hours) => {
    const [startsAt, endsAt] = [hours, hours + 2].map((count) => new Date(Date.now() + count * hourMs))
    const matchers = [{ name: 'a', value, isRegex: false }]
    const body = JSON.stringify({
      matchers,
      startsAt,
      endsAt,
      createdBy: 'kim',
      comment: 'old',
      annotations: { ticket: '7' },
    })
    const created = await fetch(`${alertmanager}/api/v2/silences`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body,
    })
    const { silenceID } = await created.json()
    const read = async () => (await fetch(`${alertmanager}/api/v2/silence/${silenceID}`)).json()
    const before = await read()
    await page.goto(`${alertmanager}/silences?new=1&id=${silenceID}`)
    await page.getByLabel('Comment').fill('new')
    await page.keyboard.press('Enter')
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    expect(await read()).toEqual({ ...before, comment: 'new', updatedAt: expect.any(String) })
  })

  it('backtests and exports the rule in the form', async () => {
    await page.goto(`${server.url}/draft?expr=level>5&last=1m`)
    await page.getByText('expr: level>5').waitFor()
    await page.getByLabel('Threshold').fill('6')
    expect.soft(await page.innerText('main')).not.toContain('expr: level>5')
    await button(/^Time range/).click()
    await button('Last hour').click()
    expect(parameter(page.url(), 'expr')).toBe('level > 6')
    await page.getByText('expr: level > 6').waitFor()
  })

  it('warns of a label that contains the value', async () => {
    await page.goto(`${server.url}/draft?expr=level>5&last=1m&for=&label.age={{ $value }}`)
    expect(await page.getByText('Warning: ').innerText()).toContain('the label "age" contains the value')
  })

  it('shows a response that takes longer than the refresh interval', async () => {
    await page.clock.install()
    const held = []
    await page.route('**/api/v1/rules', (route) => void held.push(route))
    await page.goto(`${server.url}/rules`)
    await until('the request', async () => held.length > 0 || null)
    await page.clock.fastForward(16_000)
    await held[0].continue()
    await page.getByText('Always').waitFor()
  })

  it('removes the first panel, and leaves no query running behind another tab', async () => {
    await page.route('**/api/v1/query_range?**', () => {})
    await page.goto(`${server.url}/query?g0.expr=1&g1.expr=2`)
    await button('More actions').first().click()
    await button('Remove panel').click()
    const explain = page.getByRole('tab', { name: 'Explain' })
    expect.soft(await explain.count()).toBe(1)
    await explain.last().click()
    await button('Cancel').last().waitFor({ state: 'detached' })
  })

  it('sorts a legend with zeros, and keeps the selected series when others go', async () => {
    await page.goto(`${server.url}/query?g0.expr=level`)
    await button('Mean').click()
    expect.soft(await button(/job=/).first().innerText()).toContain('job="a"')
    await button('Last').click()
    expect.soft(await button(/job=/).first().innerText()).toContain('job="b"')
    await button(/job="b"/).click()
    await page.evaluate(`history.pushState(null, '', 'query?g0.expr=level==0'); dispatchEvent(new Event('popstate'))`)
    await button(/job="a"/).waitFor({ state: 'detached' })
    expect(await button(/job=/).getAttribute('aria-pressed')).toBe('true')
  })

  it('sorts a table by its labels, unless the expression has an order', async () => {
    const expectJobs = (...jobs: string[]) =>
      eventually(() => page.getByRole('cell', { name: /^[ab]$/ }).allInnerTexts()).toEqual(jobs)
    await page.goto(`${server.url}/query?g0.tab=table&g0.expr=sort_desc(level)`)
    await expectJobs('b', 'a')
    await button('job').click()
    await expectJobs('a', 'b')
    await button('job').click()
    await expectJobs('b', 'a')
    await page.goto(`${server.url}/query?g0.tab=table&g0.expr=level{job="b"} or level`)
    await expectJobs('a', 'b')
  })

  it('says why the result of unless is empty', async () => {
    await page.goto(`${server.url}/query?g0.tab=table&g0.expr=level unless level`)
    expect(await page.getByText('on the left').locator('..').innerText()).toMatch(/^No data\s+Every series on the left/)
  })

  it('finds the history of a resolved alert whose link has external labels', async () => {
    await page.goto(`${server.url}/alert?alertname=Past&region=north`)
    await page.getByText('It fired once').waitFor()
  })

  it('explores only the chosen job', async () => {
    const graph = page.waitForRequest(/query_range/)
    await page.goto(`${server.url}/explore?job=a`)
    expect(parameter((await graph).url(), 'query')).toBe('avg (level{job="a"})')
    await page.getByRole('list', { name: 'Metrics' }).getByRole('link').click()
    await page.getByText('avg (level{job="a"})').waitFor()
  })

  it('explores only the chosen value of a label', async () => {
    await page.goto(`${server.url}/explore`)
    await page.getByLabel('Label', { exact: true }).selectOption('alertstate')
    const graph = page.waitForRequest(/query_range.*ALERTS%7Balertstate/)
    await page.getByLabel('Value of alertstate').selectOption('firing')
    expect(parameter((await graph).url(), 'query')).toBe('avg (ALERTS{alertstate="firing"})')
    await eventually(() => page.getByRole('list', { name: 'Metrics' }).getByRole('link').allInnerTexts()).toEqual([
      'ALERTS',
    ])
  })

  it('switches off a filter that is on by default', async () => {
    await page.goto(`${alertmanager}/notifications?view=history`)
    await button('Notified').click()
    expect(parameter(page.url(), 'decision')).toBe('failed')
  })

  it('acknowledges an alert, shows the note as text, and withdraws it', async () => {
    await page.goto(`${alertmanager}/notifications?silenced=true`)
    await button('Acknowledge').click()
    await page.getByLabel('Your name').fill('ann')
    await page.getByLabel('Note').fill('<b>on it</b>')
    await page.keyboard.press('Enter')
    expect(await page.getByText('acknowledged until').textContent()).toContain('by ann: <b>on it</b>')
    await button('Withdraw').click()
    await button('Acknowledge').waitFor()
  })
})
