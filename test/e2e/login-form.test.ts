// The login form and its sessions at a real server, by HTTP and in a browser. With LONG=1, also in a hive.
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import bcrypt from 'bcryptjs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { basic, password, shapes, startGuarded, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { eventually, expectAccessible, screenshot, startBrowser } from '../support/browser.ts'
import { missingPrograms, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const grants = [
  { users: ['alice', 'bob', 'carol', 'kim@example.org'], may: ['read', 'silence'] },
  { tokens: ['screen'], may: ['read'] },
]
const access = { tokens: [tokenLine('screen')], grants }
const hashed = bcrypt.hashSync(password, 4)
const users = { alice: hashed, bob: hashed, carol: hashed, 'Kim@example.org': hashed, admin: hashed }
const webConfig = (changes = {}) => JSON.stringify({ basic_auth_users: { ...users, ...changes } })

const get = (url, headers = {}) => fetch(url, { headers, redirect: 'manual' })
const post = (url, fields, headers = {}) =>
  fetch(url, { method: 'POST', body: new URLSearchParams(fields), headers, redirect: 'manual' })
const cookieOf = (response) => ({ Cookie: response.headers.getSetCookie().at(-1).split(';')[0] })
const signIn = async (url, username, secret = password) =>
  cookieOf(await post(`${url}/login`, { username, password: secret }))
const callerAt = async (url, headers) => {
  const response = await get(`${url}/api/promhive/caller`, headers)
  return response.ok ? (await response.json()).data : response.status
}

describe.each(shapes)('%s', { timeout: 120_000 }, (_, count) => {
  let guarded, url
  const writeUsers = (changes = {}) => guarded.nodes.forEach((node) => node.write('web.yml', webConfig(changes)))
  const logged = (pattern) => until(`the log has ${pattern}`, () => pattern.exec(guarded.nodes[0].process.log))

  beforeAll(async () => {
    guarded = await startGuarded({ access, nodes: count })
    url = guarded.nodes[0].server
    writeUsers()
  }, 180_000)
  afterAll(() => guarded?.stop())

  it.each([
    ['curl', '/query', {}, 'Basic'],
    ['a script that asks an API for HTML', '/api/v1/labels', { Accept: 'text/html' }, 'Basic'],
    ['Java 8', '/federate', { Accept: 'text/html, image/gif', 'User-Agent': 'Java/1.8.0' }, 'Basic'],
    ['a program with a wrong password', '/query', { Accept: 'text/html', ...basic('nobody', 'x') }, 'Basic'],
    ['a browser that asks for its dialog', '/login?with=basic', { Accept: 'text/html' }, 'Basic'],
    ['a page over HTTPS', '/api/v1/labels', { 'Sec-Fetch-Site': 'same-origin' }, 'Bearer'],
    ['a page over HTTP', '/api/v1/labels', { Referer: 'http://host/query' }, 'Bearer'],
    ['a page without a referrer', '/api/v1/labels', { 'X-Promhive-Page': '1' }, 'Bearer'],
  ])('challenges %s', async (_, path, headers, scheme) => {
    const response = await get(url + path, headers)
    expect([response.status, response.headers.get('www-authenticate').split(' ')[0]]).toEqual([401, scheme])
  })

  it('leads a browser to the form from any depth', async () => {
    const response = await get(`${url}/api/v1/query?query=up`, {
      Accept: 'text/html',
      'Upgrade-Insecure-Requests': '1',
    })
    expect(response.headers.get('location')).toBe('../../login?to=%2Fapi%2Fv1%2Fquery%3Fquery%3Dup')
  })

  it.each([
    ['/query?g0.expr=a/../b', './query?g0.expr=a/../b'],
    ...['https://other.test', '//other.test', '/\\other.test', '/../other', '/%2e%2E/other', '/\r\nX: y', ''].map(
      (to) => [to, './'],
    ),
  ])('returns from %j to %s', async (to, location) => {
    const response = await post(`${url}/login?${new URLSearchParams({ to })}`, { username: 'alice', password })
    expect([response.status, response.headers.get('location')]).toEqual([303, location])
  })

  it('makes a cookie secure if the browser uses HTTPS', async () => {
    const cookieFor = async (scheme) => {
      const headers = { Origin: `${scheme}://${new URL(url).host}` }
      return (await post(`${url}/login`, { username: 'alice', password }, headers)).headers.get('set-cookie')
    }
    expect(await cookieFor('http')).toMatch(/; HttpOnly; SameSite=Lax$/)
    expect(await cookieFor('https')).toMatch(/; HttpOnly; SameSite=Lax; Secure$/)
  })

  it('gives a session the rights of its password or token, and no others', async () => {
    const rightsOf = async (...login) => (await callerAt(url, await signIn(url, ...login))).rights
    expect(await rightsOf('alice')).toEqual(['read', 'silence'])
    expect(await rightsOf('screen', tokenOf('screen'))).toEqual(['read'])
    // Grants name a token `admin`, and this address in lower case
    expect([await rightsOf('admin'), await rightsOf('Kim@example.org')]).toEqual([[], []])
    await logged(/msg=Audit .*user=alice credential=session client=127.0.0.1 outcome="signed in"/)
  })

  it('lets no other site sign in, sign out or use a session', async () => {
    const form = await get(`${url}/login`)
    const [, token] = /name="token" value="(.*?)"/.exec(await form.text())
    const status = async (fields, headers) =>
      (await post(`${url}/login`, { username: 'alice', password, ...fields }, headers)).status
    const foreign = { Origin: 'http://other.test' }
    expect(await status({}, foreign)).toBe(403)
    expect(await status({ token }, foreign)).toBe(403)
    expect(await status({ token: 'other' }, { ...foreign, ...cookieOf(form) })).toBe(403)
    expect(await status({ token }, { ...foreign, ...cookieOf(form), 'Sec-Fetch-Site': 'same-site' })).toBe(403)
    // Behind a proxy that replaces Host
    expect(await status({ token }, { ...foreign, ...cookieOf(form) })).toBe(303)

    const session = await signIn(url, 'alice')
    for (const path of ['/logout', '/alertmanager/api/v2/silences'])
      expect((await post(url + path, {}, { ...foreign, ...session })).status).toBe(403)
    expect((await callerAt(url, session)).name).toBe('alice')
  })

  it('takes a password only from a small body', async () => {
    expect((await post(`${url}/login?${new URLSearchParams({ username: 'alice', password })}`, {})).status).toBe(401)
    expect((await post(`${url}/login`, { username: 'x'.repeat(10_000) })).status).toBe(413)
  })

  it('counts wrong passwords together with those of basic authentication', async () => {
    for (let i = 0; i < 5; i++) {
      expect(await callerAt(url, basic('carol', `basic ${i}`))).toBe(401)
      const response = await post(`${url}/login`, { username: 'carol', password: `form ${i}` })
      expect([response.status, response.headers.get('www-authenticate')]).toEqual([401, 'Bearer realm="Promhive"'])
    }
    const blocked = await post(`${url}/login`, { username: 'carol', password })
    expect([blocked.status, await blocked.text()]).toEqual([429, expect.stringContaining('Too many logins')])
    await logged(/msg="Login failed" .*user=carol/)
    expect(guarded.nodes[0].process.log).not.toMatch(/form \d|correct horse|promhive_password/)
  })

  it('ends sessions, and their streams, with the password, the user or the token', async () => {
    onTestFinished(() => writeUsers())
    const sessions = await Promise.all([
      signIn(url, 'alice'),
      signIn(url, 'bob'),
      signIn(url, 'screen', tokenOf('screen')),
      signIn(url, 'admin'),
    ])
    const stream = await get(`${url}/api/v1/notifications/live`, sessions[0])
    expect(stream.status).toBe(200)

    writeUsers({ alice: bcrypt.hashSync('new', 4), bob: undefined })
    guarded.rewrite({ grants })
    const names = () => Promise.all(sessions.map(async (session) => (await callerAt(url, session)).name ?? 'ended'))
    await eventually(names).toEqual(['ended', 'ended', 'ended', 'admin'])
    await expect(stream.text()).rejects.toThrow('terminated')
  })

  it('ends only the session that signs out, at every port and node, also after a restart', async () => {
    const [ended, other] = [await signIn(url, 'alice'), await signIn(url, 'alice')]
    const statuses = (session) => {
      const urls = guarded.nodes.flatMap((node) => [`${node.server}/metrics`, `${node.alertmanager}/metrics`])
      return Promise.all(urls.map(async (one) => (await get(one, session)).status)).then((all) => [...new Set(all)])
    }
    expect(await statuses(ended)).toEqual([200])

    await post(`${url}/logout`, {}, ended)
    await eventually(() => statuses(ended)).toEqual([401])
    await logged(/msg=Audit .*user=alice credential=session client=127.0.0.1 outcome="signed out"/)

    // In a hive, the last node is down meanwhile
    const endedLater = await signIn(url, 'alice')
    if (count > 1) await guarded.nodes.at(-1).process.stop()
    await post(`${url}/logout`, {}, endedLater)
    await guarded.restart(0)
    if (count > 1) await guarded.restart(count - 1)
    expect([await statuses(ended), await statuses(other)]).toEqual([[401], [200]])
    await eventually(() => statuses(endedLater)).toEqual([401])
  })
})

describe.skipIf(missingPrograms('chromium') !== '')('in a browser', { timeout: 120_000 }, () => {
  let guarded, browser, home, prefixed
  /** Over plain HTTP to such a name, browsers send no Sec-Fetch-*. */
  const onLan = (url) => url.replace('127.0.0.1', 'promhive.test')

  /** Fails the test if any response would have opened the browser's own dialog. */
  async function newPage(options = {}) {
    const page = await browser.newPage(options)
    page.setDefaultTimeout(60_000)
    const challenges = []
    page.on('response', (response) => challenges.push(response.headers()['www-authenticate'] ?? ''))
    onTestFinished(async () => {
      await page.close()
      expect(challenges.filter((challenge) => challenge.startsWith('Basic'))).toEqual([])
    })
    return page
  }
  async function fillIn(page, user, secret = password) {
    await page.getByLabel('User', { exact: true }).fill(user)
    await page.getByLabel('Password', { exact: true }).fill(secret)
    await page.keyboard.press('Enter')
  }
  const signedInAs = (page, user) => page.getByRole('link', { name: user }).waitFor()

  /** A reverse proxy that replaces Host, and the beginning of the path. */
  async function startProxy(target, from, to) {
    const { host, port } = new URL(target)
    const proxy = createServer((incoming, response) => {
      if (!incoming.url.startsWith(from)) return void response.writeHead(404).end()
      const path = to + incoming.url.slice(from.length)
      const options = { host: '127.0.0.1', port, path, method: incoming.method, headers: { ...incoming.headers, host } }
      const forwarded = request(options, (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
      incoming.pipe(forwarded.on('error', () => response.destroy()))
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => proxy.close().closeAllConnections())
    return `http://promhive.test:${proxy.address().port}`
  }

  beforeAll(async () => {
    browser = await startBrowser(
      '--no-proxy-server',
      '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    )
    guarded = await startGuarded({ access })
    home = new ServerHome({ config: '{}', web: webConfig(), files: { 'access.yml': JSON.stringify(access) } })
    prefixed = await home.start(
      `--web.access.file=${home.path}/access.yml`,
      '--web.external-url=https://example.test/prom',
    )
  }, 240_000)
  afterAll(async () => {
    await Promise.all([browser?.close(), guarded?.stop(), prefixed?.stop()])
    home?.remove()
  })

  it('signs in, returns to the page, sets a silence at the other port, and signs out', async () => {
    const { server, alertmanager } = guarded.nodes[0]
    const page = await newPage()
    await page.goto(`${onLan(server)}/rules#disk`)
    expect(await page.getByLabel('User').getAttribute('autocomplete')).toBe('username')
    expect(await page.getByLabel('Password').getAttribute('autocomplete')).toBe('current-password')
    await screenshot(page, 'login-desktop')
    await fillIn(page, '"><b>alice', 'wrong')
    await page.getByRole('alert').getByText('The user or the password is wrong.').waitFor()
    expect(await page.getByLabel('User').inputValue()).toBe('"><b>alice')
    await expectAccessible(page)

    await fillIn(page, 'alice')
    await signedInAs(page, 'alice')
    // The page has turned the fragment into its search
    expect(page.url()).toBe(`${onLan(server)}/rules?search=disk`)

    await page.goto(`${onLan(alertmanager)}/silences`)
    await page.getByRole('button', { name: 'New silence' }).click()
    await page.getByLabel('Matchers').fill('alertname="Down"')
    await page.getByLabel('Comment').fill('release')
    await page.getByRole('button', { name: 'Silence for' }).click()
    await page.getByText('by alice').waitFor()

    await page.getByRole('button', { name: 'Sign out' }).click()
    await fillIn(page, 'bob')
    await signedInAs(page, 'bob')
    expect(page.url()).toBe(`${onLan(alertmanager)}/silences`)
  })

  it('fits a phone, and asks again when the password of an open page changes', async () => {
    const node = guarded.nodes[0]
    const phone = { viewport: { width: 360, height: 640 }, isMobile: true, hasTouch: true, colorScheme: 'dark' }
    const page = await newPage(phone)
    await page.goto(`${node.server}/alerts`)
    await fillIn(page, 'carol', 'wrong')
    await page.getByRole('alert').waitFor()
    await screenshot(page, 'login-phone')
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360)
    await fillIn(page, 'carol')
    await page.getByRole('heading', { name: 'Alerts' }).waitFor()
    await screenshot(page, 'login-phone-signed-in')

    node.write('web.yml', webConfig({ carol: bcrypt.hashSync('new', 4) }))
    await page.getByLabel('Password', { exact: true }).waitFor({ timeout: 60_000 })
    await fillIn(page, 'carol', 'new')
    await page.waitForURL(`${node.server}/alerts`)
  })

  it('keeps the sessions of two servers on one host, behind proxies that keep or strip a prefix', async () => {
    const page = await newPage()
    const keeping = await startProxy(prefixed.url, '/prom/', '/prom/')
    const stripping = await startProxy(guarded.nodes[0].server, '/tools/metrics/', '/')
    const pages = { alice: `${keeping}/prom/targets`, bob: `${stripping}/tools/metrics/targets` }
    for (const [user, url] of Object.entries(pages)) {
      await page.goto(url)
      await fillIn(page, user)
      await signedInAs(page, user)
      expect(page.url()).toBe(url)
    }
    await page.goto(pages.alice)
    await signedInAs(page, 'alice')
  })
})
