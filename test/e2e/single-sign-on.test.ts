// A real browser signs in at a real OpenID provider, for a lone node and with LONG=1 for a hive.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { bearer, shapes, startGuarded } from '../support/access/guarded.ts'
import { eventually, startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { clientSecret, startProvider } from '../support/access/oidc-provider.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const users = {
  dora: { email: 'dora@example.org', email_verified: true, groups: ['staff', 'shop'] },
  guest: { email: 'guest@example.org', groups: [] },
  mallory: { email: 'dora@example.org', email_verified: false },
}

describe.skipIf(missingPrograms('chromium') !== '').each(shapes)('%s', { timeout: 240_000 }, (_, count) => {
  let guarded, provider, providerPort, browser, first, last
  const newPage = async () => {
    const page = await (await browser.newContext()).newPage()
    page.setDefaultTimeout(60_000)
    return page
  }
  const signIn = async (page, user) => {
    await page.locator('[name=user]').fill(user)
    await page.getByRole('button', { name: 'Continue' }).click()
  }

  beforeAll(async () => {
    await buildUiIfStale()
    providerPort = await freePort()
    const access = {
      scope_label: 'team',
      oidc: { issuer: `http://127.0.0.1:${providerPort}`, client_id: 'promhive', client_secret_file: 'oidc-secret' },
      grants: [{ groups: ['shop'], may: ['read', 'silence'], scope: ['shop'] }],
    }
    guarded = await startGuarded({
      access,
      nodes: count,
      files: { 'oidc-secret': `${clientSecret}\r\n` },
      flags: ['--web.enable-admin-api'],
    })
    ;[first, last] = [guarded.nodes[0].server, guarded.nodes.at(-1).server]
    const series = ['shop', 'bank'].map((team) => ({
      labels: [
        ['__name__', 'orders'],
        ['team', team],
      ],
      samples: [[1, Date.now()]],
    }))
    await fetch(`${first}/api/v1/write`, {
      method: 'POST',
      headers: bearer('admin'),
      body: compressed(encodeV1(series)),
    })
    browser = await startBrowser('--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1')
  }, 240_000)
  afterAll(() => Promise.all([browser?.close(), guarded?.stop(), provider?.stop()]))

  it('says that the provider is down, and recovers when it is up', async () => {
    const response = await fetch(`${first}/login`, { redirect: 'manual' })
    expect([response.status, await response.text()]).toEqual([503, expect.stringContaining('connection refused')])
    provider = await startProvider(providerPort, [`${first}/login/callback`], users)
    const location = (await fetch(`${first}/login`, { redirect: 'manual' })).headers.get('location')
    expect(new URL(location).searchParams.get('code_challenge_method')).toBe('S256')
  })

  it('never redirects calls of the API', async () => {
    for (const path of ['/api/v1/labels', '/api/promhive/queries', '/alertmanager/api/v2/alerts']) {
      const response = await fetch(first + path, { redirect: 'manual', headers: { Accept: 'text/html' } })
      expect([response.status, response.headers.get('www-authenticate')]).toEqual([401, 'Bearer realm="Promhive"'])
    }
  })

  it('signs in, shows one team, sets a silence, refuses a deletion, and signs out', async () => {
    const page = await newPage()
    await page.goto(`${first}/graph?g0.expr=orders&g0.tab=1`)
    await signIn(page, 'dora')
    await page.locator('header').getByText('dora@example.org').waitFor()
    await page.locator('main').getByText('shop').first().waitFor()
    expect(await page.locator('body').innerText()).not.toContain('bank')
    await page.getByRole('button', { name: 'More', exact: true }).click()
    const linksOf = (name) =>
      page.getByRole('navigation').getByRole('group', { name }).getByRole('link').allInnerTexts()
    // Some links appear only when the server's flags have been loaded
    const pages = () => Promise.all(['Alerting', 'Scraping', 'Server'].map(linksOf))
    await eventually(async () => (await pages()).map((names) => names.map((name) => name.trim()))).toEqual([
      ['Notifications', 'Rules', 'Backtest'],
      ['Discovery'],
      ['Storage', 'Alertmanagers', 'Manual'],
    ])

    // the session outlasts a restart, and is valid on another node and at the Alertmanager's own address
    if (count === 1) await guarded.restart(0)
    await page.goto(`${last}/silences`)
    await page.getByRole('button', { name: 'New silence' }).click()
    await page.getByLabel('Matchers').fill('alertname="Down"')
    await page.getByLabel('Comment').fill('release')
    await page.getByRole('button', { name: 'Silence for' }).click()
    await page.getByText('by dora@example.org').waitFor()
    await page.goto(`${guarded.nodes.at(-1).alertmanager}/silences`)
    await page
      .getByRole('listitem')
      .filter({ hasText: /alertname=Down\s*team=shop/ })
      .waitFor()

    await page.goto(`${first}/query`)
    expect(
      await page.evaluate(
        "fetch('api/v1/admin/tsdb/delete_series?match[]=orders', { method: 'POST' }).then((r) => r.status)",
      ),
    ).toBe(403)
    await until('the refusal is logged', () =>
      /user=dora@example.org credential=session .*outcome=refused/.exec(guarded.nodes[0].process.log),
    )

    await page.getByRole('button', { name: 'Sign out' }).click()
    await page.getByText('You are signed out.').waitFor()
    expect((await page.request.get(`${last}/api/v1/labels`)).status()).toBe(401)
    // the provider asks again, although it still has a session
    await page.getByRole('link', { name: 'Sign in' }).click()
    await page.locator('[name=user]').waitFor()
    expect(guarded.nodes[0].process.log).not.toMatch(/secret-of|promhive_session|code=/)
  })

  it.each([
    ['guest', 'You are signed in as guest@example.org, but may not read here.'],
    ['mallory', 'The login failed: the provider has not verified the address'],
    ['nobody', 'The login failed: the provider refused it: access_denied'],
  ])('explains why %s sees nothing', async (user, message) => {
    const page = await newPage()
    await page.goto(first)
    await signIn(page, user)
    await page.getByText(message).waitFor()
    expect((await page.request.get(`${first}/api/v1/labels`)).status()).toBe(user === 'guest' ? 403 : 401)
  })
})
