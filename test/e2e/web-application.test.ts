// The web application in a real browser, against a real server with an Alertmanager inside. One browser and one server
// for all tests.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { eventually, screenshot, startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const missing = missingPrograms('chromium')

describe.skipIf(missing !== '')(`web application${missing === '' ? '' : ` (${missing})`}`, () => {
  const markup = '<img src=x onerror="document.title=1"><script>document.title=2</script>'
  const turned = '\u202egnp.exe'
  /** A label of the second series. */
  let other = 'plain'
  let exporter: Exporter
  let home: ServerHome
  let server: Server
  let alertmanager = ''
  let pushgateway = ''
  let browser: Browser
  let page: Page
  const complaints: string[] = []
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

  beforeAll(async () => {
    await buildUiIfStale()
    exporter = await Exporter.start((_, response) => {
      response.setHeader('Content-Type', 'text/plain')
      // Samples with their own time do not become stale when a scrape times out, so the alerts fire only once on a busy
      // machine too
      const nowMs = Date.now()
      response.end(
        `hostile{a=${JSON.stringify(markup)},b="${turned}"} 7 ${nowMs}\nhostile{a="${other}",b="other"} 8 ${nowMs}\n`,
      )
    })
    const rule = {
      alert: 'Hostile',
      expr: 'hostile',
      labels: { severity: 'page' },
      annotations: { summary: markup, runbook_url: 'javascript:alert(1)' },
    }
    const scrape = {
      job_name: 'app',
      static_configs: [{ targets: [exporter.address, 'unwanted:9'] }],
      relabel_configs: [{ source_labels: ['__address__'], regex: '.*:9', action: 'drop' }],
    }
    const port = await freePort()
    const pushes = await freePort()
    alertmanager = `http://127.0.0.1:${port}`
    pushgateway = `http://127.0.0.1:${pushes}`
    home = new ServerHome({
      config: JSON.stringify({
        global: { scrape_interval: '1s', evaluation_interval: '1s', external_labels: { region: 'north' } },
        rule_files: ['rules.yml'],
        scrape_configs: [scrape],
      }),
      files: {
        'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }),
        'am.yml': JSON.stringify({
          route: { receiver: 'nobody', group_by: ['alertname'] },
          receivers: [{ name: 'nobody' }],
        }),
      },
      flags: [
        '--storage.workers=1',
        '--web.enable-otlp-receiver',
        '--web.enable-admin-api',
        `--alertmanager.web.listen-address=127.0.0.1:${port}`,
        `--pushgateway.web.listen-address=127.0.0.1:${pushes}`,
      ],
    })
    server = await home.start(`--alertmanager.config.file=${join(home.path, 'am.yml')}`)
    browser = await startBrowser()
    page = await browser.newPage({ viewport: { width: 320, height: 700 } })
    page.setDefaultTimeout(20_000)
    // violations of the policy are reported on the console, too
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()))
    page.on('pageerror', (error) => complaints.push(String(error)))
    await until(
      'its alerts',
      async () => ((await (await fetch(`${alertmanager}/api/v2/alerts`)).json()) as unknown[]).length === 2,
      60_000,
    )
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    await server?.stop()
    await exporter?.stop()
    home?.remove()
  })
  afterEach(() => expect(complaints.splice(0)).toEqual([]))

  /** In place of what is there, into the plain field or the editor, as keys do it. */
  const write = async (expression: string): Promise<void> => {
    await page.getByRole('textbox', { name: 'Expression' }).press('Control+a')
    await page.keyboard.insertText(expression)
  }
  const type = async (expression: string): Promise<void> => {
    await write(expression)
    await page.keyboard.press('Escape')
    await page.keyboard.press('Enter')
  }
  /** On a phone, all actions of a query are in its menu. */
  const choose = async (role: 'button' | 'link', name: string): Promise<void> => {
    await page.getByRole('button', { name: 'More actions' }).click()
    await page.getByRole(role, { name }).click()
  }
  const text = (): Promise<string> => page.innerText('main')

  /** In both themes, as wide as a phone. axe must be there. */
  const inspect = async (path: string): Promise<void> => {
    for (const [colorScheme, rules] of [
      ['dark', ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa']],
      // themes differ in their colours alone
      ['light', ['color-contrast']],
    ] as const) {
      await page.emulateMedia({ colorScheme })
      const options = JSON.stringify({ runOnly: rules, resultTypes: ['violations'] })
      const violations = async (): Promise<unknown> => {
        const found = (await page.evaluate(`axe.run(document, ${options})`)) as {
          violations: { id: string; nodes: { html: string }[] }[]
        }
        return found.violations.map(({ id, nodes }) => [id, nodes[0]!.html])
      }
      // Colours of values follow the theme a moment later, and previous data is dimmed while the next is loading
      await expect.poll(violations, { timeout: 60_000, message: `${path} ${colorScheme}` }).toEqual([])
    }
    const widths = (await page.evaluate('[document.documentElement.scrollWidth, innerWidth]')) as number[]
    expect([path, ...widths]).toEqual([path, 320, 320])
  }

  /** As by a link of the application: it is not loaded again. */
  const show = (path: string): Promise<unknown> =>
    page.evaluate(`history.pushState(null, '', ${JSON.stringify(path)}); dispatchEvent(new PopStateEvent('popstate'))`)

  /** Each page with a text that it has alone: the application goes there without being loaded again. */
  const checkPages = async (
    address: string,
    pages: readonly (readonly [path: string, has: string])[],
  ): Promise<void> => {
    await page.goto(`${address}/${pages[0]![0]}`)
    await page.evaluate(axe)
    for (const [path, has] of pages) {
      await show(path)
      await page.locator('main').getByText(has).first().waitFor()
      await inspect(path)
    }
  }

  // a busy machine needs a multiple of the six seconds
  const patient = { timeout: 180_000 }
  it('has the files that browsers ask for by name', async () => {
    const types = await Promise.all(
      ['favicon.ico', 'favicon.svg', 'manifest.json'].map(async (name) =>
        (await fetch(`${server.url}/${name}`)).headers.get('content-type'),
      ),
    )
    expect(types).toEqual(['image/x-icon', 'image/svg+xml', 'application/json'])
  })

  it('has pages that are never wider than a phone, nor hard to read or to operate', patient, async () => {
    // what a cluster with resources of prometheus-operator would answer
    const resource = {
      kind: 'ServiceMonitor',
      namespace: 'a-team-of-its-own',
      name: 'x'.repeat(80),
      reason: '',
      scrapePools: [],
      targets: 0,
      ruleGroups: 0,
    }
    const resources = [
      { ...resource, state: 'rejected', reason: `endpoints[0]: relabelings: ${markup}` },
      { ...resource, state: 'used', kind: 'PodMonitor', scrapePools: ['podMonitor/a/b/0'], targets: 3, ruleGroups: 1 },
      { ...resource, state: 'used', reason: '4 discovered, none kept', scrapePools: ['serviceMonitor/a/b/0'] },
    ]
    await page.route('**/api/promhive/monitors', (route) =>
      route.fulfill({ json: { status: 'success', data: { problems: [], resources } } }),
    )
    await checkPages(server.url, [
      ['query', 'Type an expression'],
      ['overview', 'Next step: get notified'],
      ['query?g0.expr=hostile&g0.tab=graph', '2 series'],
      ['explore', 'metrics'],
      ['explore?metric=hostile', 'avg (hostile)'],
      ['alerts', 'firing'],
      ['alert?alertname=Hostile', 'Who was notified'],
      ['incidents', 'Backtest'],
      ['notifications', 'Why was somebody notified'],
      ['notifications?view=route', 'Routing tree'],
      ['silences', 'No silences'],
      ['rules', 'every 1 s'],
      ['draft?expr=hostile>7&for=0s&last=5m', 'It would have fired once'],
      ['targets', '1 of 1 up'],
      ['cluster', 'This server is not part of a hive'],
      ['history', 'This server has no bucket'],
      ['monitors', 'No targets'],
      ['service-discovery', 'Why was it dropped?'],
      ['alertmanager-discovery', 'embedded in this server'],
      ['status', 'Running queries'],
      ['tsdb-status?view=series', 'Metrics with the most series'],
      ['tsdb-status?metric=hostile', 'How to drop it'],
      ['flags', 'Changed from the default'],
      ['config', 'scrape_configs:'],
    ])
  })

  it('has such pages for an Alertmanager and a Pushgateway, too', patient, async () => {
    await fetch(`${pushgateway}/metrics/job/backup/host@base64/${Buffer.from(markup).toString('base64url')}`, {
      method: 'POST',
      body: 'took_seconds 3\n',
    })
    await page.goto(pushgateway)
    await page.locator('summary', { hasText: 'onerror' }).click()
    await page.getByText('took_seconds').first().waitFor()
    await page.evaluate(axe)
    await inspect('pushgateway')
    await checkPages(alertmanager, [
      ['notifications', 'Why was somebody notified'],
      ['notifications?view=history', 'already notified'],
      ['notifications?view=route&labels=a%3Db', 'every alert'],
      ['silences', 'No silences'],
      ['silences?new=1', 'Matchers'],
      ['status', 'Clustering is disabled'],
    ])
  })

  it('runs a query that is typed, and says why another finds nothing', async () => {
    await page.goto(`${server.url}/query`)
    await type('vector(41) + 1')
    await page.getByRole('cell', { name: '42', exact: true }).waitFor()
    expect(page.url()).toContain('g0.expr=vector')
    // The result may arrive before the editor's code
    await page.locator('.cm-content').waitFor()
    expect(await page.evaluate('document.activeElement.shadowRoot.activeElement.ariaLabel')).toBe('Expression')
    await choose('button', 'Saved queries')
    await page.getByLabel('Name for this query').fill('The answer')
    await page.keyboard.press('Enter')
    await page.getByText('is saved in this browser').waitFor()
    await page.keyboard.press('Escape')
    // The dialog gives the focus back when it is removed, which is a moment after it has closed
    await page.locator('dialog').waitFor({ state: 'detached' })
    await type('hostile{b="none"}')
    await page.getByText('excludes every series of').waitFor()
    await type('hostle')
    await page.getByText('Did you mean hostile?').waitFor()
    await type('sum(')
    await page.getByRole('alert').waitFor()
    complaints.splice(0) // the browser itself tells of the answer 400
  })

  it('shows labels as text, whatever they hold', async () => {
    await page.goto(`${server.url}/query?g0.expr=hostile&g0.tab=1`)
    await page.getByText('onerror').first().waitFor()
    expect(await text()).toContain('\\u202egnp.exe')
    await page.goto(`${server.url}/alerts`)
    await page.getByText('onerror').first().waitFor()
    expect(await text()).toContain(markup)
    expect(await page.locator('a[href^="javascript"]').count()).toBe(0)
    await page.goto(alertmanager)
    await page.getByText('onerror').first().waitFor()
    expect(await page.locator('img, a[href^="javascript"]').count()).toBe(0)
    expect(await page.title()).toBe('Notifications – Promhive')
  })

  it('knows the addresses of Prometheus and Alertmanager', patient, async () => {
    const rows: readonly (readonly [from: string, to: string, shows: string])[] = [
      [`${server.url}/graph?g0.expr=hostile&g0.tab=1&other=1`, '/query?g0.expr=hostile&g0.tab=1&other=1', 'onerror'],
      [
        `${server.url}/classic/graph?g0.range_input=1h&g0.expr=hostile&g0.tab=1`,
        '/query?g0.range_input=1h&g0.expr=hostile&g0.tab=1',
        'onerror',
      ],
      [
        `${server.url}/query?g0.expr=hostile&g0.show_tree=1&g0.tab=graph&g0.range_input=15m&g0.res_type=auto&g0.res_density=medium&g0.display_mode=lines&g0.y_axis_min=0&g0.show_exemplars=0`,
        '/query?g0.expr=hostile&g0.show_tree=1',
        'Query tree',
      ],
      [
        `${server.url}/alerts?state=firing&state=pending&search=hostile`,
        '/alerts?state=firing&state=pending&search=hostile',
        'Hostile',
      ],
      [`${server.url}/alerts?state=inactive`, '/rules', 'every 1 s'],
      [`${server.url}/rules?health=ok&search=hostile`, '/rules?health=ok&search=hostile', 'alerting'],
      [`${server.url}/targets?scrapePool=app&search=`, '/targets?search=&pool=app', 'app'],
      [
        `${server.url}/service-discovery?pool=app&state=dropped&search=unwanted`,
        '/service-discovery?pool=app',
        'unwanted:9',
      ],
      [`${server.url}/targets?pool=app&health=up`, '/targets?pool=app&health=up', 'app'],
      [`${server.url}/#/alerts?receiver=nobody`, '/notifications?receiver=nobody', 'Hostile'],
      [`${server.url}/#/silences?filter=%7Ba%3D%22b%22%7D`, '/silences?filter=', 'No silence'],
      [`${server.url}/#/status`, '/alertmanager-discovery?link=', 'Open it there'],
      [`${alertmanager}/#/alerts?receiver=nobody`, '/notifications?receiver=nobody', 'Hostile'],
      [
        `${alertmanager}/#/alerts?customGrouping=true&group=severity`,
        '/notifications?customGrouping=true',
        'severity=page',
      ],
      [
        `${alertmanager}/#/alerts?filter=%7Balertname%3D%22Other%22%7D`,
        '/notifications?filter=',
        'No alerts that match',
      ],
      [
        `${alertmanager}/#/silences/new?filter=%7Balertname%3D%22Hostile%22%7D`,
        '/silences?filter=',
        'It matches 2 alerts now',
      ],
      [`${alertmanager}/#/silences?filter=%7Ba%3D%22b%22%7D`, '/silences?filter=', 'No silence'],
      [`${alertmanager}/#/settings`, '/notifications', 'Hostile'],
      [`${alertmanager}/#/status`, '/status', 'Configuration'],
    ]
    for (const [from, to, shows] of rows) {
      const { origin, hash } = new URL(from)
      // what neither the server nor the first script has to translate needs no other document
      if (!page.url().startsWith(`${origin}/`) || (hash === '' && !from.includes(to))) await page.goto(from)
      else if (hash !== '') await page.evaluate(`location.hash = ${JSON.stringify(hash)}`)
      else await show(from)
      await page.locator('main').getByText(shows).first().waitFor()
      // The previous page may have the same text
      await eventually(() => new URL(page.url()).pathname + new URL(page.url()).search).toContain(to)
    }
  })

  it('silences alerts, ends the silence, and takes that back', async () => {
    await page.goto(`${alertmanager}/#/silences/new?filter=%7Balertname%3D%22Hostile%22%7D`)
    await page.getByLabel('Your name').fill('kim')
    await page.getByLabel('Comment').fill('migration')
    await page.getByRole('button', { name: 'Silence for 2 h' }).click()
    await page.getByText('Silences 2 alerts').waitFor()
    await page.getByRole('button', { name: 'Expire', exact: true }).click()
    await page.getByText('The silence has expired').waitFor()
    await page.getByRole('button', { name: 'Undo' }).evaluate((button) => {
      button.click()
      button.click()
    })
    // Until then, the list may still show the first silence
    await page.getByText('The silence has expired').waitFor({ state: 'detached' })
    await page.getByText('Silences 2 alerts').waitFor()
    const silences = await (await page.request.get(`${alertmanager}/api/v2/silences`)).json()
    expect(silences.filter(({ comment, status }) => comment === 'migration' && status.state === 'active')).toHaveLength(
      1,
    )
    await page.goto(`${alertmanager}/notifications?silenced=true`)
    await page.getByRole('link', { name: 'by kim: migration' }).first().waitFor()
  })

  it('keeps the dialog of an alert open while a refresh moves its row', async () => {
    const own = await browser.newPage()
    let isReversed = false
    await own.route('**/api/v2/alerts/groups*', async (route) => {
      const groups = await (await route.fetch()).json()
      await route.fulfill({
        json: groups.map((one) => ({ ...one, alerts: isReversed ? one.alerts.toReversed() : one.alerts })),
      })
    })
    await own.clock.install()
    await own.goto(`${alertmanager}/notifications?silenced=true`)
    for (const row of [0, 1]) {
      await own.getByRole('button', { name: 'Acknowledge' }).nth(row).click()
      await own.getByRole('dialog').waitFor()
      const first = () => own.locator('main li').first().innerText()
      const before = await first()
      isReversed = !isReversed
      // Only once, because further jumps would make the page give up its request. The clock keeps running
      await own.clock.fastForward(10_000)
      await until('the refresh', async () => (await first()).includes('b=other') !== before.includes('b=other'))
      expect(await own.locator('dialog:modal').count()).toBe(1)
      await own.getByRole('button', { name: 'Cancel' }).click()
    }
    // A handler that still waits in `route.fetch` throws when its page closes
    await own.unrouteAll({ behavior: 'ignoreErrors' })
    await own.close()
  })

  it('shows values where the graph is pointed at, by mouse or keys, beside those of a time before, and expressions in order', async () => {
    await page.goto(`${server.url}/query?g0.expr=vector(%20time()%20)&g0.range_input=15m&g0.compare=1h&other=1`)
    await page.getByText('1 h ago').waitFor()
    const graph = page.getByRole('slider')
    // one press is enough, though the unit and the hour before may come after it
    await graph.press('ArrowLeft')
    await until('the values with their unit', async () =>
      (await graph.getAttribute('aria-valuetext'))?.includes('{} 20'),
    )
    expect(await graph.getAttribute('aria-valuetext')).toMatch(
      /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d: \{\} \d{4}-\d\d-\d\d \d\d:\d\d/,
    )
    await choose('button', 'Format')
    await page.getByText('vector(time())').first().waitFor()
    await page.getByRole('button', { name: 'Time range' }).click()
    await page.getByLabel('From').fill('2026-01-02 02:49')
    await page.getByLabel('Until').fill('2026-01-02 03:04')
    await page.getByLabel('Until').press('Enter')
    await page.waitForURL(/g0\.end_input=2026-01-02\+\d\d%3A04%3A00/)
    expect(page.url()).toContain('other=1')
    // The range would go along to the pages of the next tests
    await page.evaluate('sessionStorage.clear()')
  })

  it('draws native histograms as a heat map', async () => {
    const point = (at: number, count: number): object => ({
      timeUnixNano: `${at}000000`,
      startTimeUnixNano: '1000000',
      count,
      sum: count,
      scale: 0,
      zeroCount: 0,
      positive: { offset: 0, bucketCounts: [count, 0] },
    })
    const metric = {
      name: 'took',
      exponentialHistogram: {
        aggregationTemporality: 2,
        dataPoints: [point(Date.now() - 5000, 2), point(Date.now(), 4)],
      },
    }
    const { status } = await fetch(`${server.url}/api/v1/otlp/v1/metrics`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics: [metric] }] }] }),
    })
    expect(status).toBe(200)
    await page.goto(`${server.url}/query?g0.expr=took&g0.range_input=5m`)
    await page.getByText('half of the observations are below 2').waitFor()
    await page.getByRole('tab', { name: 'Table' }).click()
    await page.getByText('(1, 2]').waitFor()
  })

  it('says that the server cannot be reached, keeps what was typed, and goes on when it is back', async () => {
    await page.goto(`${server.url}/query?g0.expr=hostile&g0.tab=1`)
    await page.getByText('onerror').first().waitFor()
    await page.route('**/api/**', (route) => route.abort())
    await type('vector(40) + 3')
    await page.getByRole('alert').getByText('cannot be reached').waitFor()
    await page.unroute('**/api/**')
    await page.getByRole('cell', { name: '43', exact: true }).waitFor()
    // one that takes long is given up, and one that was typed meanwhile stays
    await page.route('**/api/v1/query?**', () => {})
    await type('vector(40) + 4')
    await write('vector(40) + 5')
    await page.getByRole('button', { name: 'Cancel' }).click()
    await page.getByRole('button', { name: 'Run' }).waitFor()
    await page.unroute('**/api/v1/query?**')
    await page.reload()
    await page.getByText('vector(40) + 5').waitFor()
    await page.getByRole('button', { name: 'Run' }).click()
    await page.getByRole('cell', { name: '45', exact: true }).waitFor()
    complaints.splice(0) // the browser itself tells of failed requests
  })

  it('shows which node of a hive is down, and which shards lack replicas', async () => {
    const other = await browser.newPage()
    const respond = (path: string, data: unknown) =>
      other.route(`**/api/${path}*`, (route) => route.fulfill({ json: { status: 'success', data } }))
    const node = { zone: '', address: '', state: 'member', silentSeconds: 90, shards: 2, copying: 0, workPercent: 50 }
    const nodes = ['a', 'b', 'c'].map((name, number) => ({ ...node, name, number, alive: name !== 'c' }))
    Object.assign(nodes[2], { replaceInSeconds: 510 })
    const shards = [['a', 'b'], ['b', 'c'], ['c']].map((ready) => ({ ready, copying: [] }))
    await respond('v1/status/flags', { 'cluster.nats': 'nats://127.0.0.1' })
    const status = { hive: 'h', node: 'a', copies: 2, natsFull: null, settled: true, shardsWanted: 3, nodes, shards }
    const reports = [{ node: 1, shard: 1, behind: 700 }]
    await respond('v1/cluster', status)
    await respond('promhive/copies', reports)
    await other.goto(`${server.url}/cluster`)
    await other.getByText('700 behind').waitFor()
    expect(await other.getByRole('alert').innerText()).toMatch(
      /^No response from c\. 1 shard has no live replica.* 1 more has fewer.*\. The replicas of c are replaced in 9 min/,
    )
    expect(await other.innerText('main')).toMatch(/Down for 1 min\s+Shards\s+2\s+Lag\s+–\s+Work\s+–/)
    await other.getByRole('button', { name: 'Under-replicated' }).click()
    await other.getByText('Shard 0').waitFor({ state: 'detached' })
    expect(await other.getByRole('list', { name: 'Shards' }).innerText()).toMatch(
      /^Shard 1\s+1 of 2 live\s+b\s+700 behind\s+c\s+down$/,
    )

    // Once all shards have a live replica, and the others do its work
    shards[2].ready.push('a')
    Object.assign(nodes[2], { workPercent: 0 })
    Object.assign(nodes[0], { disk: { usedBytes: 0, capacityBytes: 18e9, hasRoom: true } })
    await eventually(() => other.innerText('main')).toMatch(
      /No response from c\. Monitoring continues[^]*Available shards\s+3\s*of 3[^]*Disk\s+18 GB left/,
    )
    await screenshot(other, 'hive-node-down')

    // A dead node copies nothing, and a replica that is being copied is not in sync
    Object.assign(nodes[2], { copying: 1, disk: { usedBytes: 0, capacityBytes: 7e9, hasRoom: true } })
    shards[0].copying.push('c')
    shards[1].copying.push('a')
    reports.push({ node: 0, shard: 1, behind: 0 })
    await other.getByRole('row', { name: '0 c the node is down' }).waitFor()
    expect(await other.innerText('main')).not.toMatch(/7 GB left|copying 1 more|Lag\s+in sync/)

    Object.assign(status, { cutOff: true })
    await other.getByText('This node has no contact with NATS').waitFor()
    expect(await other.innerText('main')).not.toContain('Monitoring continues')
    // A shard that moves has more replicas than the replication factor
    Object.assign(nodes[2], { alive: true })
    shards[0].ready.push('c')
    await other.getByRole('button', { name: 'Under-replicated' }).click()
    await other.getByText('3 of 3 live').waitFor()
    await other.close()
  })

  it('says which rule dropped a target', async () => {
    await page.goto(`${server.url}/service-discovery?state=dropped`)
    await page.getByText('Why was it dropped?').click()
    await page.getByText('dropped here').waitFor()
  })

  it('tells the story of an alert: what it measured, who was notified, and how often it fired', async () => {
    await page.goto(`${server.url}/alerts`)
    await page.getByRole('link', { name: '2 firing alerts' }).click()
    await page.waitForURL(/alerts\?state=firing$/)
    await page.getByRole('link', { name: 'Hostile' }).first().click()
    for (const text of ['firing since', 'by kim: migration', 'Shortly before', 'It fired once'])
      await page.getByText(text).first().waitFor()
    await page.getByRole('button', { name: 'Silence' }).click()
    await page.getByRole('dialog').getByText('It matches one alert now').waitFor()
    await page.getByRole('button', { name: 'Remove alertname="Hostile"' }).click()
    await page.getByRole('button', { name: 'Edit or add' }).click()
    expect(await page.getByLabel('Matchers').inputValue()).toMatch(/^(?!.*alertname).*severity="page"/s)
    await page.getByLabel('Your name').fill('kim')
    await page.getByLabel('Comment').fill('known')
    await page.getByRole('button', { name: 'Silence for 2 h' }).click()
    await page.getByText('The silence is set').waitFor()
    await page.getByRole('button', { name: 'Undo' }).click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    // as messages lead there
    await page.goto(`${server.url}/graph?g0.expr=hostile&g0.tab=1`)
    await page.getByRole('link', { name: 'Hostile' }).first().click()
    await page.getByText('Silenced by kim').first().waitFor()
    expect(await text()).toContain(markup)
    expect(await page.locator('main img, a[href^="javascript"]').count()).toBe(0)
    await page.goto(`${alertmanager}/#/alerts?silenced=true`)
    const source = new URL((await page.getByRole('link', { name: 'Hostile' }).first().getAttribute('href')) ?? '')
    expect(source.hash).toContain('region=north')
    await page.goto(server.url + source.pathname + source.search + source.hash)
    await page.getByText('firing since').waitFor()
    await page.waitForURL(({ pathname, searchParams }) => pathname === '/alert' && !searchParams.has('region'))
  })

  it('starts browsers on the overview, and shows why a reload has failed until one succeeds', async () => {
    expect((await fetch(server.url, { redirect: 'manual' })).headers.get('location')).toBe('/query')
    const files = Object.fromEntries(
      ['rules.yml', 'am.yml'].map((name) => [name, readFileSync(join(home.path, name), 'utf8')]),
    )
    const reload = async (texts, failures) => {
      for (const [name, content] of Object.entries(texts)) home.write(name, content)
      server.process.signal('SIGHUP')
      await until('the reload', async () => (await server.api('notifications')).length === failures || null)
    }
    await reload({ 'rules.yml': 'groups:\n  - name: g\n    rulez: []', 'am.yml': 'global:\n  http_config: hunter2' }, 2)
    await page.goto(server.url)
    await page.getByText(/rules\.yml:3:5: .*rulez/).waitFor()
    await page.getByText(/am\.yml:2:16: .*cannot unmarshal !!str into/).waitFor()
    expect(new URL(page.url()).pathname).toBe('/overview')
    await reload(files, 0)
  })

  it('drafts an alert from a query, and offers it with a unit test', async () => {
    await page.goto(`${server.url}/query?g0.expr=hostile`)
    await choose('link', 'Draft an alert')
    await page.getByLabel('Threshold').fill('7.5')
    await page.getByRole('textbox', { name: 'For', exact: true }).fill('1s')
    await page.getByRole('button', { name: 'Time range' }).click()
    await page.getByRole('button', { name: 'Last hour', exact: true }).click()
    await page.getByRole('button', { name: 'Backtest', exact: true }).click()
    await page.getByText('The value is 8').first().waitFor()
    expect(await text()).toMatch(/nobody without integrations[^]*expr: hostile > 7.5\n +for: 1s/)
    await page.getByRole('button', { name: 'Unit test' }).click()
    await page.getByText('alert_rule_test').waitFor()
    await page.getByLabel('Threshold').fill('9')
    await page.keyboard.press('Enter')
    await page.getByText('It would not have fired').waitFor()
    expect(await page.evaluate('document.activeElement.labels[0].textContent')).toBe('Threshold')
    await page.goBack()
    await page.getByText('The value is 8').first().waitFor()
    expect(await page.getByLabel('Threshold').inputValue()).toBe('7.5')
  })

  it('explains an expression part by part, and finds metrics without one', async () => {
    await page.goto(
      `${server.url}/query?g0.expr=${encodeURIComponent('sum(hostile) / sum(absent_one)')}&g0.tab=explain`,
    )
    await page.getByText('2 series').first().waitFor()
    await page.getByText('No series').nth(1).waitFor()
    await page.getByText('a refresh evaluates only the steps that are new').waitFor()
    await page.goto(`${server.url}/explore?search=hostile`)
    await page.getByRole('link', { name: 'hostile' }).click()
    await page.getByText('avg (hostile)').waitFor()
    await page.getByRole('button', { name: 'Average' }).waitFor()
    await page
      .getByRole('img', { name: /^Graph by / })
      .first()
      .waitFor()
    await page.getByRole('button', { name: 'Group by' }).first().click()
    await page.getByText(/avg by \(\w+\) \(hostile\)/).waitFor()
  })

  it('can be used by keys alone', async () => {
    await page.goto(`${server.url}/query`)
    await page.getByRole('textbox', { name: 'Expression' }).waitFor()
    await page.keyboard.press('Tab')
    expect(await page.evaluate('document.activeElement.textContent')).toBe('Skip to the content')
    await page.keyboard.press('/')
    await page.keyboard.type('vector(6) * 7')
    await page.keyboard.press('Escape')
    await page.keyboard.press('Enter')
    await page.getByRole('cell', { name: '42', exact: true }).waitFor()
    await page.keyboard.press('Control+k')
    await page.getByRole('combobox', { name: 'Page, query' }).waitFor()
    await page.keyboard.type('alert hostile')
    // The alert's silence matches too, and may be listed before the alerts have arrived
    await page.getByRole('option', { name: /^Hostile/, selected: true }).waitFor()
    await page.keyboard.press('Enter')
    await page.waitForURL(/alert\?/)
    // a page that comes late does not take the place of the one that was asked for after it
    let release = (): void => {}
    const held = new Promise<void>((resolve) => (release = resolve))
    await page.route('**/assets/explore-*.js', async (route) => {
      await held
      await route.continue()
    })
    for (const key of ['g', 'e', 'g', 'r']) await page.keyboard.press(key)
    await page.getByRole('heading', { name: 'Rules' }).waitFor()
    const late = page.waitForResponse('**/assets/explore-*.js')
    release()
    await (await late).finished()
    await page.evaluate(
      'import(performance.getEntriesByType("resource").findLast(({ name }) => name.includes("/explore-")).name).then(() => null)',
    )
    await page.getByRole('heading', { name: 'Rules' }).waitFor()
    await page.keyboard.press('?')
    await page.getByRole('dialog').waitFor()
    await page.keyboard.press('Escape')
    await page.getByRole('dialog').waitFor({ state: 'detached' })
  })

  it('says that an answer was cut off, and that the clock is wrong, and shows what the server has now', async () => {
    const other = await browser.newPage()
    await other.addInitScript('{ const now = Date.now; Date.now = () => now() - 3_600_000 }')
    await other.goto(`${server.url}/query?g0.expr=hostile&g0.range_input=1m`)
    await other.getByText('clock of this computer is 1 h').waitFor()
    await other.getByText('2 series').waitFor()
    await other.route('**/api/v1/query_range**', (route) =>
      route.fulfill({ body: '{"status":"success","data":{"resul' }),
    )
    await other.getByRole('button', { name: 'Run' }).click()
    await other.getByRole('alert').getByText('cut off').waitFor()
    await other.close()
  })

  // Late, because every other page would have the label too
  it('shows a label of 64 KB', async () => {
    other = 'x'.repeat(64 << 10)
    await until('it was scraped', async () => (await server.value('count(hostile{a=~"x{9}.*"})')) === 1)
    for (const path of ['query?g0.expr=hostile&g0.tab=1', 'explore?metric=hostile']) {
      await page.goto(`${server.url}/${path}`)
      await page.getByText('xxxxxxxxx').first().waitFor()
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320)
    }
    await page.goto(`${server.url}/alerts`)
    const more = page.getByRole('button', { name: '65,456 more' })
    await more.click()
    await more.waitFor({ state: 'detached' })
    expect(await text()).toContain(other)
  })

  // Last, because a pause may resolve the alerts that other cases count
  it.each([
    ['targets', /^Actions for 127/, 'Scrape now'],
    ['rules', /^Actions for the group/, 'Evaluate now'],
  ])('pauses, resumes and runs one of the %s by its menu', async (path, menu, run) => {
    await page.goto(`${server.url}/${path}`)
    const choose = async (name: string): Promise<void> => {
      const response = page.waitForResponse(
        (one) => one.request().method() === 'POST' && one.url().includes(`promhive/${path}/`),
      )
      await page.getByRole('button', { name: menu }).first().click()
      await page.getByRole('button', { name }).click()
      expect((await response).ok()).toBe(true)
    }
    await choose('Pause for an hour')
    await page.getByText('paused until').waitFor()
    await choose('Resume')
    await page.getByText('paused until').waitFor({ state: 'detached' })
    await choose(run)
  })
})
