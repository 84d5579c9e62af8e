// Pages in a real browser never present missing or old data as current, and forms survive a reload.
// LONG=1 tries the requests of all pages instead of the overview's. SCREENSHOTS=‹directory› saves pictures.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { pagesOfAlertmanager, pagesOfPrometheus } from '../../protocols/http/pages.ts'
import { bearer, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { eventually, panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { isLong, variants } from '../support/long-tests.ts'
import { until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'
import { siteMissing, startSmallSite } from '../support/dashboards/small-site.ts'

/**
 * Pages that need parameters, or have several views. DOWN stands for the machine that is down, UP for the other one.
 */
const views = {
  alert: ['?alertname=TargetDown&instance=DOWN&job=node&severity=critical&zone=north'],
  incident: ['?id=INCIDENT'],
  query: ['?g0.expr=node_load1&g0.show_exemplars=1', '?g0.expr=up&g0.tab=explain'],
  explore: ['?search=node_load5', '?metric=node_load1'],
  dashboard: ['?uid=promhive-machine&var-instance=UP&from=now-5m'],
  notifications: ['', '?view=history', '?view=receivers', '?view=route'],
  silences: ['', '?new=1&filter=job="node"'],
  draft: ['?expr=up==0&last=5m'],
  'rule-group': ['?namespace=alerts&name=saved'],
  manual: ['?page=upgrades', '?search=backup'],
}
const paths = [
  ...Object.keys(pagesOfPrometheus).flatMap((name) => (views[name] ?? ['']).map((view) => name + view)),
  ...Object.keys(pagesOfAlertmanager).map((name) => `am/${name}`),
]
const alertPath = `alert${views.alert[0]}`
const api = /\/(api|manual)\//
const ofHeader = /v1\/notifications|promhive\/notices|alert_counts|status\/flags/
/** A request without its times and ranges, and without the list of metrics that have grown. */
const idOf = (request) => request.url().replace(/\d{10,}(\.\d+)?|%5B\d+s%5D|step=\d+|(?<=cardinality\/use).*/g, '')
const refuse = (route, status) => route.fulfill({ status, contentType: 'text/plain', body: 'The disk has failed.' })
const signs = {
  hang: /Loading …|running …|slow to respond/i,
  500: /The disk has failed/,
  401: /no longer accepts your login/,
}

describe.skipIf(siteMissing !== '')(`pages with failing requests ${siteMissing}`, { timeout: 600_000 }, () => {
  const ends = []
  const pending = new Set()
  let site, incident, browser, page, errors

  beforeAll(async () => {
    browser = await startBrowser()
    site = await startSmallSite(ends)
    incident = (await (await fetch(`${site.server.url}/api/promhive/incidents?state=firing`)).json()).data.incidents[0]
      .id
    const body = 'name: saved\nrules: [{record: one, expr: "1"}]'
    expect((await fetch(`${site.server.url}/config/v1/rules/alerts`, { method: 'POST', body })).status).toBe(202)
    const dashboard = {
      method: 'PUT',
      headers: { 'If-None-Match': '*' },
      body: '{"uid":"own","title":"Own","panels":[]}',
    }
    expect((await fetch(`${site.server.url}/api/promhive/dashboard/source?uid=own`, dashboard)).ok).toBe(true)
  }, 300_000)
  afterAll(async () => {
    await browser?.close()
    for (const end of ends.toReversed()) await end()
  }, 60_000)
  beforeEach(async () => {
    page = await browser.newPage({ timezoneId: 'UTC', viewport: { width: 1440, height: 900 } })
    page.setDefaultTimeout(20_000)
    errors = []
    page.on('pageerror', (error) => errors.push(error))
    page.on('dialog', (dialog) => dialog.accept())
    page.on('request', (request) => (request.isNavigationRequest() ? pending.clear() : pending.add(request)))
    for (const event of ['requestfinished', 'requestfailed']) page.on(event, (request) => pending.delete(request))
  })
  afterEach(async () => {
    // A handler that still waits in `route.fetch` throws when its page closes
    await page.unrouteAll({ behavior: 'ignoreErrors' })
    await page.close()
    expect(errors).toEqual([])
  })

  const open = (path) =>
    page.goto(
      path.startsWith('am/')
        ? site.alertmanager + path.slice(2)
        : `${site.server.url}/${path.replace('UP', site.machines[0]).replace('DOWN', site.machines[1]).replace('INCIDENT', incident)}`,
    )
  const text = () => page.innerText('body')
  const section = (name) => page.locator('section', { has: page.getByRole('heading', { name, exact: true }) })
  const click = (name) => page.getByRole('button', { name }).first().click()
  /** Waits until no request has been pending for a moment, but no longer than five seconds. */
  async function settled() {
    for (let i = 0, quiet = 0; i < 100 && quiet < 5; i++) {
      await sleep(50)
      quiet = pending.size === 0 ? quiet + 1 : 0
    }
  }
  async function loaded() {
    await settled()
    await eventually(() => page.textContent('main')).not.toMatch(signs.hang)
  }
  /** The page's text, five seconds of its clock later. */
  async function later() {
    await page.clock.fastForward(5_000)
    await sleep(300)
    return text()
  }
  async function pictures(name) {
    if (process.env['SCREENSHOTS'] === undefined) return
    for (const width of [360, 1440]) {
      await page.setViewportSize({ width, height: 900 })
      await sleep(450)
      await screenshot(page, `${name.replace(/\W+/g, '-')}-${width}`)
    }
  }

  it.each(variants(paths))('%s shows each request that hangs or fails', async (path) => {
    const name = `${paths.indexOf(path)}-${path.split('?')[0]}`
    const seen = new Set()
    let broken = ''
    let fault = ''
    let held = []
    await page.route(api, (route) => {
      const id = idOf(route.request())
      if (!ofHeader.test(id) || (/^(overview|flags)/.test(path) && id.includes('flags'))) seen.add(id)
      if (id !== broken) return route.continue()
      pending.delete(route.request())
      return fault === 'hang' ? held.push(route) : refuse(route, fault)
    })
    await open(path)
    await loaded()
    if (path.startsWith('dashboard?')) await eventually(() => [...seen].join()).toContain('promhive/incidents')
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
    const ids = [...seen]
    expect(ids.length > 0).toBe(!path.endsWith('account'))
    await pictures(name)
    for (broken of ids) {
      const expectSign = async () => {
        await expect.poll(text, { timeout: 20_000, message: `${fault} of ${broken}` }).toMatch(signs[fault])
        if (broken === (fault === 'hang' ? ids[0] : fault === 500 && ids.at(-1)))
          await pictures(`${name}-${ids.indexOf(broken)}-${fault}`)
      }
      fault = 'hang'
      held = []
      await open(path)
      await expect.poll(() => held.length, { timeout: 20_000, message: broken }).toBeGreaterThan(0)
      // The sign must not be that of another request
      await settled()
      await expectSign()
      fault = 500
      await Promise.all(held.map((route) => refuse(route, 500)))
      await expectSign()
      fault = 401
      await open(path)
      await expectSign()
    }
  })

  it.each(
    variants([
      'overview',
      alertPath,
      'alerts',
      'notifications',
      'silences',
      'rules',
      'targets',
      'cluster',
      'status',
      'history',
    ]),
  )('%s marks its data while refreshes hang or fail, and recovers', async (path) => {
    await page.clock.install()
    await open(path)
    await loaded()
    const held = []
    await page.route(api, (route) => (ofHeader.test(route.request().url()) ? route.continue() : held.push(route)))
    await eventually(later).toMatch(/Outdated: data of [\d: -]+\. The server is slow/)
    await Promise.all(held.map((route) => refuse(route, 500)))
    await eventually(text).toMatch(/Outdated: data of .*The disk has failed/)
    await pictures(`outdated-${path.split('?')[0]}`)
    await page.unroute(api)
    // The slowest refresh is due after a minute, which takes twelve steps
    await expect.poll(() => settled().then(later), { timeout: 90_000 }).not.toContain('Outdated')
  })

  it.each(['hang', 500, 401])('shows in the header that its requests fail: %s', async (fault) => {
    await page.clock.install()
    await open('config')
    await page.getByRole('link', { name: '1 firing alert' }).waitFor()
    await page.route(ofHeader, (route) => fault === 'hang' || refuse(route, fault))
    await eventually(later).toMatch(fault === 'hang' ? /cannot be reached/ : signs[fault])
    await eventually(later).toMatch(/Alerts\s+\?/)
  })

  it('has one banner while the server does not respond', async () => {
    await page.clock.install()
    await open('overview')
    await loaded()
    await page.route(api, () => {})
    await eventually(later).toMatch(/cannot be reached.*Outdated: it last responded at[^]*missing or outdated/)
    await later()
    expect((await text()).match(/Outdated/g)).toHaveLength(1)
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
    await eventually(() =>
      section('Machines')
        .getByRole('table')
        .evaluate((table) => table.closest('section > *').computedStyleMap().get('opacity').value),
    ).toBeCloseTo(0.55)
    await pictures('outage')
  })

  it('begins with a range that a new server can fill', async () => {
    for (const path of ['overview', 'dashboard?uid=promhive-machine']) {
      await open(path)
      await eventually(() => page.getByRole('button', { name: /^Time range/ }).innerText()).toMatch(/Last \d+ minutes/)
    }
  })

  it('withdraws good news when it cannot be confirmed, and refreshes while a word is selected', async () => {
    await page.clock.install()
    let isFailing = false
    await page.route(/v1\/rules/, (route) =>
      isFailing ? refuse(route, 500) : route.continue({ url: `${route.request().url()}&exclude_alerts=true` }),
    )
    await open('overview')
    await page.getByText('Nothing is firing').waitFor()
    // Until the machines have been loaded, a placeholder has the same heading. It is no region
    await page.getByRole('region', { name: 'Machines' }).getByRole('heading').selectText()
    isFailing = true
    await page.clock.fastForward(10_000)
    await page.getByText('Nothing is firing').waitFor({ state: 'detached' })
    await page.unroute(/v1\/rules/)
    await page.clock.fastForward(10_000)
    await section('Alerts').getByText('TargetDown').waitFor()
  })

  it('does not call a hive complete that has fewer nodes than replicas', async () => {
    await open('cluster')
    await eventually(text).toMatch(/Replicas are missing[^]*Warning: A FILESYSTEM bucket/)
  })

  it.each([
    ['none', 1],
    ['warning', 0],
  ])('has good news only beside informational alerts: severity %s', async (severity, count) => {
    await page.route(/v1\/rules/, async (route) =>
      route.fulfill({ body: (await (await route.fetch()).text()).replaceAll('critical', severity) }),
    )
    await open('overview')
    await section('Alerts').getByText('TargetDown').waitFor()
    expect(await section('Alerts').locator('[data-state=good]').count()).toBe(count)
  })

  it('lists sites, and does not count a dead one as up', async () => {
    await open('overview')
    await eventually(() => section('Sites').innerText()).toMatch(/Down\s+\S+blog\s+HTTP 503\s+Up\s+\S+shop/)
    await eventually(() => page.getByRole('region', { name: 'Summary' }).innerText()).toMatch(
      /1 site down[^]*Sites down\s+1 of 2/,
    )
    await open('targets')
    await eventually(text).toMatch(/Sites\s+Down\s+\S+blog[^]*1 of 2 up\s+Site down\s+\S+blog/)
    expect(await text()).toMatch(/Sites down\s+1\s+of 2/)
    expect(await page.getByText('site down').count()).toBe(1)
    await pictures('dead-site')
  })

  it('tells what happened before an alert, or that this is unknown, and links to its machine', async () => {
    await open(alertPath)
    // Further events are folded, and their number depends on when the targets have started
    const unfoldedEvents = async () => {
      const showAll = section('Shortly before').getByRole('button', { name: /^Show all/ })
      if (await showAll.isVisible()) await showAll.click()
      return section('Shortly before').innerText()
    }
    for (const event of [/\(node\) went down/, /\(app\) went down/, /TargetDown .*job="app"/])
      await eventually(unfoldedEvents).toMatch(event)
    await eventually(() => page.locator('a[href^="dashboard?"]').allInnerTexts()).toEqual(['Machine', 'Job node'])
    await page.getByRole('link', { name: 'Machine' }).click()
    await page.getByRole('button', { name: `Machine: ${site.machines[1]}`, exact: true }).waitFor()
    await page.route(/v1\/query\?/, (route) => refuse(route, 500))
    await open(alertPath)
    await section('Shortly before').getByRole('alert').waitFor()
    expect(await text()).not.toContain('No restart')
  })

  it("names the machine on a phone, and shows no values under another machine's name", async () => {
    await page.setViewportSize({ width: 360, height: 900 })
    // The other machine stopped when this file began, and must still be within the range
    await open(`dashboard${views.dashboard[0].replace('now-5m', 'now-15m')}`)
    const memory = () => page.getByRole('region', { name: 'Memory' }).first().innerText()
    await eventually(memory).toMatch(/\d/)
    await screenshot(page, 'machine-phone')
    await page.getByRole('button', { name: 'Variables' }).getByText(site.machines[0]).click()
    await page.route(/v1\/query|query_batch/, () => {})
    await page.getByRole('button', { name: /^Machine:/ }).click()
    await page.getByRole('button', { name: site.machines[1], exact: true }).click()
    await eventually(memory).toMatch(/^\D*Loading …$/)
  })

  it.each([
    { job: 'app', metric: 'nodejs_active_handles_total', least: 1, most: 1_000 },
    { job: 'sites', metric: 'probe_dns_lookup_time_seconds', least: 0, most: 3 },
    { job: 'gateway', metric: 'process_start_time_seconds', least: 1, most: 7_200 },
    { job: 'node', metric: 'node_memory_Active_bytes', least: 1, most: 1e13 },
  ])('plots the job $job by its types: $metric', async ({ job, metric, least, most }) => {
    const { data } = await (await fetch(`${site.server.url}/api/promhive/dashboard?uid=job:${job}`)).json()
    const { queries } = data.panels.flatMap((one) => [one, ...(one.panels ?? [])]).find(({ title }) => title === metric)
    const query = queries
      .map(({ expr }) => expr.replace('$instance', '.*').replace('$__rate_interval', '1m'))
      .join(' or ')
    // A scrape that times out leaves no value until the next one
    const sample = await until(query, async () => (await site.server.api('query', { query })).result[0])
    const value = Number(sample.value[1])
    expect(value).toBeGreaterThanOrEqual(least)
    expect(value).toBeLessThan(most)
    if (!isLong) return
    await open(`dashboard?uid=job:${job}&from=now-5m`)
    await page.setViewportSize({ width: 1440, height: 2000 })
    await panelsSettled(page)
    await loaded()
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
    await screenshot(page, `job-${job}`)
  })

  it.each(
    variants(
      [
        ['silences?new=1', 'form'],
        ['draft?expr=up==0&last=5m', '#draft'],
        ['draft?expr=up==0&last=5m', 'section form'],
        ['am/silences?new=1', 'form'],
        [alertPath, 'dialog', 'Silence'],
        ['rule-group', 'form'],
        ['routes', '.form'],
        ['tsdb-status', 'form'],
        ['notifications?view=route', '.bar'],
        ['query?g0.expr=up', 'form'],
        ['query?g0.expr=up', 'dialog form', 'Saved queries'],
        ['query?g0.expr=up', 'dialog', 'Add to dashboard'],
        ['dashboards', 'dialog', 'New dashboard'],
        ['dashboards', 'dialog', 'Import'],
        ['dashboard?uid=promhive-machine', 'dialog', 'Save a copy'],
        ['dashboard?uid=promhive-machine', 'form', 'Add a filter'],
        ['dashboard?uid=own&edit=1', '[data-sheet]', 'Settings'],
      ].map(([path, form, button = '']) => [path, form, button]),
      2,
    ),
  )('keeps all fields over a reload: %s %s %s', async (path, form, button) => {
    const fields = page
      .locator(`main ${form}`)
      .locator(':is(input:not([type=file], [aria-hidden]), textarea, select, [contenteditable]):visible')
    const values = () =>
      fields.evaluateAll((all) =>
        all.map((one) => (one.type === 'checkbox' ? one.checked : (one.value ?? one.innerText))),
      )
    const show = async () => {
      if (button !== '') await click(button)
      await fields.first().waitFor()
      if (/^(query|draft)/.test(path)) await page.locator('[contenteditable]').waitFor()
      await loaded()
    }
    await open(path)
    await show()
    for (let i = 0; i < (await fields.count()); i++) {
      const field = fields.nth(i)
      const type = await field.evaluate((one) => one.type)
      if (type === 'select-one') await field.selectOption({ index: 1 })
      else if (type === 'checkbox') await field.check()
      else await field.fill(`${30 + i}m`)
    }
    const typed = await values()
    expect(typed.join()).toMatch(/3\dm/)
    // The editor of dashboards keeps what the server has applied, after a pause in typing
    if (form === '[data-sheet]')
      await page
        .getByRole('heading', { name: typed[0] })
        .waitFor()
        .then(() => sleep(1_000))
        .then(settled)
    await page.reload()
    await show()
    await eventually(values).toEqual(typed)
  })

  it('names the alert and the machine in the summary of a draft', async () => {
    await open('draft?expr=up==0&last=1h')
    await page.getByLabel('Name', { exact: true }).fill('Gone')
    await page.getByRole('textbox', { name: 'For', exact: true }).fill('')
    await page.keyboard.press('Enter')
    await eventually(text).toContain(`Gone on ${site.machines[1]}: the value is 0`)
  })

  /** A request for something that this server or user does not have would show as a failure. */
  async function expectNoFailures(url, ...hidden) {
    await page.goto(`${url}/targets`)
    await loaded()
    for (const more of await page.getByRole('button', { name: 'More', exact: true, expanded: false }).all())
      await more.click()
    const links = await page
      .locator('nav a:not([data-state])')
      .evaluateAll((all) => all.map((one) => one.getAttribute('href')))
    for (const link of [...links, ...hidden]) {
      await page.goto(`${url}/${link}`)
      await loaded()
      expect
        .soft(await page.locator('[role=alert], [data-outage], nav [data-state=off]').allInnerTexts(), link)
        .toEqual([])
    }
    await click('Go to')
    await settled()
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
  }

  it.runIf(isLong)('shows no failure without optional parts, and names the flags for editing (LONG=1)', async () => {
    const home = new ServerHome({ config: '{}', flags: ['--storage.workers=1'] })
    const server = await home.start()
    onTestFinished(() => server.stop().then(() => home.remove()))
    await expectNoFailures(server.url, 'alert?alertname=A')
    for (const path of ['dashboards', 'dashboard?uid=promhive-machine', 'rules', 'rule-group', 'draft?expr=up==0']) {
      await page.goto(`${server.url}/${path}`)
      await page
        .getByText(path.startsWith('dashboard') ? '--web.enable-dashboard-editing' : '--web.enable-config-api')
        .waitFor()
      await pictures(`off-${path.split('?')[0]}`)
    }
  })

  it.runIf(isLong)('shows no failure on an agent (LONG=1)', async () => {
    const home = new ServerHome({ config: '{}' })
    const agent = home.spawnBare(
      '--agent',
      `--config.file=${home.path}/prometheus.yml`,
      `--storage.agent.path=${home.dataDirectory}`,
    )
    onTestFinished(() => agent.stop().then(() => home.remove()))
    const ready = /Server is ready.*? address=(\S+)/
    await eventually(() => agent.log).toMatch(ready)
    await expectNoFailures(`http://${ready.exec(agent.log)[1]}`)
  })

  it.runIf(isLong).each([
    ['a tenant', { scope: ['shop'] }],
    ['a reader', {}],
  ])('shows no failure to %s (LONG=1)', async (_, scope) => {
    const access = {
      scope_label: 'team',
      tokens: [tokenLine('user')],
      grants: [{ tokens: ['user'], may: ['read'], ...scope }],
    }
    const guarded = await startGuarded({ access })
    onTestFinished(() => guarded.stop())
    await page.setExtraHTTPHeaders(bearer('user'))
    await expectNoFailures(
      guarded.nodes[0].server,
      'alert?alertname=A',
      'dashboard?uid=promhive-machine',
      'draft?expr=up==0',
    )
  })
})
