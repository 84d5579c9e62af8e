// Routes that tenants save at a real server, with the requests of mimirtool and Grafana. With LONG=1, also in a hive
// and in a browser.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { bearer, shapes, silenceOf, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { startWebhooks } from '../support/access/webhooks.ts'
import { startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { isLong } from '../support/long-tests.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const may = ['read', 'write', 'silence', 'configure']
const access = {
  scope_label: 'team',
  tokens: ['shop', 'bank', 'both', 'reader'].map(tokenLine),
  grants: [
    { tokens: ['shop', 'both'], may, scope: ['shop'] },
    { tokens: ['bank'], may, scope: ['bank'] },
    { tokens: ['both'], may, scope: ['café'] },
    { tokens: ['reader'], may: ['read'], scope: ['shop'] },
  ],
}
const configPath = '/mimir/api/v1/alerts'
const hasBrowser = isLong && missingPrograms('chromium') === ''

describe.each(shapes)('%s', { timeout: 120_000 }, (_, count) => {
  let guarded, hooks
  const ask = async (token, method, path, body, headers, base = guarded.nodes.at(-1).server) => {
    const response = await fetch(base + path, {
      method,
      body,
      headers: { 'Content-Type': 'application/json', ...bearer(token), ...headers },
    })
    return { status: response.status, text: await response.text(), etag: response.headers.get('etag') }
  }
  const fire = (token, alertname) =>
    ask(token, 'POST', '/mimir/alertmanager/api/v2/alerts', JSON.stringify([{ labels: { alertname } }]))

  beforeAll(async () => {
    if (hasBrowser) await buildUiIfStale()
    hooks = await startWebhooks()
    guarded = await startGuarded({
      access,
      nodes: count,
      flags: ['--web.enable-config-api', `--alertmanager.allowed-destination=${hooks.url}`],
    })
  }, 240_000)
  afterAll(() => Promise.all([guarded?.stop(), hooks?.stop()]))

  it("notifies a tenant's receiver of its own alerts, on every node and after a restart", async () => {
    expect(await ask('shop', 'GET', configPath)).toMatchObject({
      status: 404,
      text: 'alertmanager storage object not found\n',
    })
    const { status, etag } = await ask(
      'shop',
      'POST',
      configPath,
      hooks.document('/hidden'),
      {},
      guarded.nodes[0].server,
    )
    expect(status).toBe(201)
    await until('the last node has it', async () => (await ask('shop', 'GET', configPath)).etag === etag || null)
    expect(parse((await ask('shop', 'GET', configPath)).text).alertmanager_config).toBe(hooks.config('/hidden'))
    await fire('bank', 'OfBank')
    await fire('shop', 'First')
    await until('the first notification', () => hooks.at('/hidden')[0] ?? null)
    await guarded.restart(count - 1)
    await fire('shop', 'Second')
    await until('the second notification', () => hooks.at('/hidden')[1] ?? null)
    expect(hooks.at('/hidden').map(({ commonLabels }) => commonLabels.alertname)).toEqual(['First', 'Second'])
    const groups = JSON.parse((await ask('admin', 'GET', '/alertmanager/api/promhive/groups')).text)
    // All three alerts have outlived the restart, and the file's route has each of them too
    expect(groups.map(({ owner }) => owner)).toEqual([
      { team: 'shop' },
      { team: 'shop' },
      undefined,
      undefined,
      undefined,
    ])
  })

  it('shows its secrets only to those who may configure that tenant', async () => {
    const paths = [
      configPath,
      ...['/alertmanager', '/mimir/alertmanager'].flatMap((base) =>
        ['v1/alerts', 'promhive/config', 'v2/status'].map((path) => `${base}/api/${path}`),
      ),
    ]
    for (const token of ['reader', 'bank'])
      for (const path of paths) expect((await ask(token, 'GET', path)).text).not.toContain('hidden')
    expect((await ask('admin', 'GET', configPath, undefined, { 'X-Scope-OrgID': 'shop' })).text).toContain('hidden')
  })

  it('lets a tenant test its own receiver and see its deliveries, but not those of others', async () => {
    const base = '/alertmanager/api/promhive'
    const savedOf = async (token) =>
      JSON.parse((await ask(token, 'GET', `${base}/deliveries`)).text).integrations.filter(({ owner }) => owner)
    const [{ receiver }] = await savedOf('shop')
    const test = async (token, path) => (await ask(token, 'POST', `${base}/${path}/test?receiver=${receiver}`)).status

    expect([await test('reader', 'config'), await test('shop', 'receivers')]).toEqual([403, 403])
    expect([await test('bank', 'config'), await test('shop', 'config')]).toEqual([404, 200])
    expect(hooks.at('/hidden').at(-1).commonLabels.alertname).toBe('TestNotification')
    expect(await savedOf('reader')).toMatchObject([{ owner: { team: 'shop' }, lastSuccess: { isTest: true } }])
    expect(await savedOf('bank')).toEqual([])
  })

  it('refuses changes that are ambiguous, outdated, invalid or too large', async () => {
    const status = async (token, body, headers) => (await ask(token, 'POST', configPath, body, headers)).status
    const next = hooks.document('/next')
    expect([
      await status('reader', next),
      await status('both', next),
      await status('shop', next, { 'If-Match': '"0"' }),
    ]).toEqual([403, 400, 412])
    expect([await status('shop', ''), await status('shop', hooks.config('/next'))]).toEqual([400, 400])
    expect([await status('bank', next.padEnd(256 << 10)), await status('bank', next.padEnd((256 << 10) + 1))]).toEqual([
      201, 413,
    ])
    for (let i = 0; i < 2; i++) expect((await ask('bank', 'DELETE', configPath)).status).toBe(200)
    expect((await ask('bank', 'GET', configPath)).status).toBe(404)
  })

  it("has the paths of both kinds of Grafana's data source, each at its own base URL", async () => {
    const { server, alertmanager } = guarded.nodes.at(-1)
    for (const [base, prefix, otherPrefix] of [
      [server, '/alertmanager', ''],
      [`${server}/mimir`, '/alertmanager', ''],
      [alertmanager, '', '/alertmanager'],
    ]) {
      const call = (method, path, body, token = 'shop') =>
        ask(token, method, `${prefix}/api/v2/${path}`, body, {}, base)
      // The health check fails if the other kind's path responds too.
      expect((await ask('shop', 'GET', `${otherPrefix}/api/v2/status`, undefined, {}, base)).status).toBe(404)
      const receiverOf = async (token) =>
        parse(JSON.parse((await call('GET', 'status', undefined, token)).text).config.original).route.receiver
      expect([await receiverOf('shop'), await receiverOf('bank'), await receiverOf('admin')]).toEqual([
        'team',
        'default',
        'nobody',
      ])
      const silence = `silence/${JSON.parse((await call('POST', 'silences', silenceOf([['a', 'b']]))).text).silenceID}`
      for (const path of ['alerts', 'alerts/groups', 'receivers', 'silences', silence])
        expect((await call('GET', path)).status).toBe(200)
      expect((await call('DELETE', silence)).status).toBe(200)
    }
  })

  it('backtests with the saved routes', async () => {
    const rules = JSON.stringify({
      groups: [{ name: 'g', rules: [{ alert: 'A', expr: 'vector(1)', labels: { team: 'shop' } }] }],
    })
    const { text } = await ask(
      'shop',
      'GET',
      `/api/promhive/backtest?${new URLSearchParams({ rules, start: Date.now() / 1000 - 600 })}`,
    )
    expect(JSON.parse(text).data.notifications.receivers).toMatchObject([
      { name: 'nobody' },
      { name: 'team', integrations: [{ notifications: 1 }] },
    ])
  })

  it.runIf(hasBrowser && count === 1)('edits them in a browser', async () => {
    const browser = await startBrowser('--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1')
    onTestFinished(() => browser.close())
    const page = await browser.newPage({ extraHTTPHeaders: bearer('both') })
    const click = (name) => page.getByRole('button', { name, exact: true }).click()
    const editor = page.getByLabel('Configuration')
    await page.goto(`${guarded.nodes[0].server}/routes`)
    await page.getByLabel('Tenant').selectOption('café')
    await page.getByText('An example').waitFor()
    const example = await editor.inputValue()
    await editor.fill(example.replace('group_by', 'groupby'))
    await page.reload()
    await click('Save')
    await page.getByText(/Line 3: .*did you mean group_by/).waitFor()
    await editor.fill(example)
    await click('Save')
    await page.getByText('Saved.').waitFor()
    await click('Delete')
    await click('Delete the routes')
    await page.getByText('Deleted.').waitFor()
    await click('Load into the editor')
    await page.getByText('not in use yet').waitFor()
    await ask('admin', 'POST', `${configPath}?extra_label=team=café`, hooks.document('/other'))
    await click('Save')
    await page.getByText('cannot save').waitFor()
    await click('Discard changes')
    await expect.poll(() => editor.inputValue(), { timeout: 30_000 }).toContain('/other')
    await page.getByRole('link', { name: /^both/ }).click()
    await page.getByRole('row', { name: /token both.*café/ }).waitFor()
  })
})

it("has Mimir's own paths with the route prefix /prometheus, also without tenants", { timeout: 60_000 }, async () => {
  const config = '{route: {receiver: a}, receivers: [{name: a}]}'
  const home = new ServerHome({
    config: '{}',
    files: { 'am.yml': config },
    flags: ['--web.enable-config-api', '--web.route-prefix=/prometheus'],
  })
  onTestFinished(() => home.remove())
  const server = await home.start(
    `--alertmanager.config.file=${home.path}/am.yml`,
    '--alertmanager.web.listen-address=127.0.0.1:0',
  )
  onTestFinished(() => server.stop())
  const ask = (path, options) => fetch(new URL(path, server.url), options)
  expect((await ask('/api/v1/alerts', { method: 'POST', body: `alertmanager_config: '${config}'` })).status).toBe(201)
  expect(parse(await (await ask('/api/v1/alerts')).text()).alertmanager_config).toBe(config)
  expect((await (await ask('/prometheus/api/v1/alerts')).json()).data).toEqual({ alerts: [] })
  expect(await (await ask('/alertmanager/api/v2/receivers')).json()).toHaveLength(2)
})
