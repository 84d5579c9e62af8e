// Access to the server, its Alertmanager and its Pushgateway from a real browser. All host names lead to loopback, and
// everything is plain HTTP, over which browsers send no Sec-Fetch-Site.
import { createServer, request, type RequestListener, type Server as HttpServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import bcrypt from 'bcryptjs'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startBrowser } from '../support/browser.ts'
import { buildUiIfStale } from '../support/build.ts'
import { freePort, missingPrograms, until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const missing = missingPrograms('chromium')

describe.skipIf(missing !== '')(`access from a browser${missing === '' ? '' : ` (${missing})`}`, () => {
  const friend = 'http://friend\\.test:\\d+'
  const ports = { server: 0, alertmanager: 0, pushgateway: 0, site: 0 }
  const listeners: HttpServer[] = []
  let home: ServerHome
  let server: Server
  let browser: Browser
  let page: Page

  const listen = async (listener: RequestListener): Promise<number> => {
    const created = createServer(listener)
    listeners.push(created)
    await new Promise<void>((resolve) => created.listen(0, '127.0.0.1', resolve))
    return (created.address() as AddressInfo).port
  }
  /** A reverse proxy like nginx without `proxy_set_header`: it replaces Host and adds no header. */
  const proxyTo = (port: number): Promise<number> =>
    listen((incoming, response) => {
      const headers = { ...incoming.headers, host: `127.0.0.1:${port}` }
      const forwarded = request(
        { host: '127.0.0.1', port, method: incoming.method, path: incoming.url, headers },
        (answer) => {
          answer.pipe(response.writeHead(answer.statusCode!, answer.headers))
        },
      )
      incoming.pipe(forwarded.on('error', () => response.destroy()))
    })
  const direct = (port: number, path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${port}${path}`, init)
  const pushed = async () => (await (await direct(ports.pushgateway, '/metrics')).text()).match(/^from_\w+/gm) ?? []
  const silences = async () => (await (await direct(ports.alertmanager, '/api/v2/silences')).json()) as unknown[]

  /**
   * Sends a request from the open page, and returns the status that the browser received, even if the page may not see
   * it.
   */
  const send = async (url: string, init: RequestInit = {}): Promise<number> => {
    const options = JSON.stringify({ method: 'POST', mode: 'no-cors', ...init })
    const [response] = await Promise.all([
      page.waitForResponse((one) => one.url() === url && one.request().method() !== 'OPTIONS'),
      page.evaluate(`fetch(${JSON.stringify(url)}, ${options}).then(() => {})`),
    ])
    return response.status()
  }
  const at = (port: number, path: string) => `http://promhive.test:${port}${path}`
  const otlp = (name: string) => {
    const metrics = [{ name, gauge: { dataPoints: [{ timeUnixNano: `${Date.now()}000000`, asDouble: 1 }] } }]
    return {
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }),
    }
  }
  const silence = () =>
    JSON.stringify({
      matchers: [{ name: 'alertname', value: '.+', isRegex: true }],
      startsAt: new Date().toISOString(),
      endsAt: new Date(Date.now() + 3_600_000).toISOString(),
      createdBy: 'page',
      comment: 'test',
    })

  beforeAll(async () => {
    await buildUiIfStale()
    ports.alertmanager = await freePort()
    ports.pushgateway = await freePort()
    ports.site = await listen((_, response) =>
      response.writeHead(200, { 'Content-Type': 'text/html' }).end('<title>Another site</title>'),
    )
    home = new ServerHome({
      config: '{}',
      web: '{}',
      files: { 'am.yml': JSON.stringify({ route: { receiver: 'nobody' }, receivers: [{ name: 'nobody' }] }) },
      flags: [
        '--storage.workers=1',
        '--web.enable-admin-api',
        '--web.enable-lifecycle',
        '--web.enable-otlp-receiver',
        '--web.enable-remote-write-receiver',
        `--alertmanager.web.listen-address=127.0.0.1:${ports.alertmanager}`,
        `--alertmanager.web.cors.origin=${friend}`,
        `--pushgateway.web.listen-address=127.0.0.1:${ports.pushgateway}`,
        `--pushgateway.web.cors.origin=${friend}`,
        '--pushgateway.web.enable-admin-api',
      ],
    })
    server = await home.start(`--alertmanager.config.file=${join(home.path, 'am.yml')}`)
    ports.server = Number(new URL(server.url).port)
    browser = await startBrowser(
      '--no-proxy-server',
      '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    )
    page = await browser.newPage({ httpCredentials: { username: 'alice', password: 'secret' } })
    page.setDefaultTimeout(20_000)
    page.on('dialog', (dialog) => void dialog.accept())
    await until('the Pushgateway listens', async () => (await direct(ports.pushgateway, '/-/ready')).ok)
    expect((await direct(ports.server, '/api/v1/otlp/v1/metrics', { method: 'POST', ...otlp('kept') })).status).toBe(
      200,
    )
  }, 120_000)
  afterAll(async () => {
    await browser?.close()
    for (const listener of listeners) listener.close().closeAllConnections()
    await server?.stop()
    home?.remove()
  })

  it.each([
    ['another host', 'other.test', 'promhive.test'],
    ['another port', 'promhive.test', 'promhive.test'],
    ['another port of loopback, which sends Sec-Fetch-Site: same-site', '127.0.0.1', '127.0.0.1'],
  ])('a page of %s changes nothing', async (_, pageHost, serverHost) => {
    await page.goto(`http://${pageHost}:${ports.site}/`)
    const url = (port: number, path: string) => `http://${serverHost}:${port}${path}`
    expect.soft(await send(url(ports.server, '/api/v1/admin/tsdb/delete_series?match[]=kept'))).toBe(403)
    expect(await server.value('kept')).toBe(1)
    const changes: [number, string, RequestInit?][] = [
      [ports.server, '/api/v1/admin/tsdb/snapshot'],
      [ports.server, '/api/v1/admin/tsdb/clean_tombstones'],
      [ports.server, '/api/v1/write'],
      // By default the server grants preflight requests, so that other pages can query it.
      [ports.server, '/api/v1/otlp/v1/metrics', { mode: 'cors', ...otlp('forged') }],
      [ports.server, '/api/promhive/queries/stop?id=1'],
      [ports.server, '/alertmanager/api/v2/silences', { body: silence() }],
      [ports.server, '/-/reload'],
      [ports.server, '/-/quit'],
      [ports.alertmanager, '/api/v2/silences', { body: silence() }],
      [ports.alertmanager, '/api/v2/alerts', { body: '[{"labels":{"alertname":"Forged"}}]' }],
      [ports.alertmanager, '/api/promhive/groups/flush'],
      [ports.alertmanager, '/-/reload'],
      [ports.pushgateway, '/metrics/job/forged', { body: 'from_other 1\n' }],
    ]
    for (const [port, path, init] of changes) expect.soft(await send(url(port, path), init), path).toBe(403)
    expect([await server.value('forged'), await silences(), await pushed()]).toEqual([null, [], []])
  })

  it('a page of another host may query by POST', async () => {
    await page.goto(`http://other.test:${ports.site}/`)
    for (const path of ['query?query=kept', 'series?match[]=kept', 'labels', 'format_query?query=kept'])
      expect(await send(at(ports.server, `/api/v1/${path}`), { mode: 'cors' }), path).toBe(200)
  })

  it('a page of another host cannot pose as the web application or as a proxy', async () => {
    await page.goto(`http://other.test:${ports.site}/`)
    const urls = [
      at(ports.server, '/api/v1/admin/tsdb/delete_series?match[]=kept'),
      at(ports.alertmanager, '/api/v2/alerts'),
      at(ports.pushgateway, '/metrics/job/forged'),
    ]
    for (const url of urls) {
      for (const name of ['x-promhive-page', 'x-forwarded-host']) {
        const init = JSON.stringify({ method: 'POST', headers: { [name]: `other.test:${ports.site}` } })
        expect(
          await page.evaluate(`fetch(${JSON.stringify(url)}, ${init}).then(() => 'sent', () => 'blocked')`),
          url,
        ).toBe('blocked')
      }
    }
    expect(await server.value('kept')).toBe(1)
  })

  it('a page of an origin that --web.cors.origin names may write', async () => {
    await page.goto(`http://friend.test:${ports.site}/`)
    const json = { mode: 'cors', headers: { 'Content-Type': 'application/json' } } as const
    expect(await send(at(ports.alertmanager, '/api/v2/silences'), { ...json, body: silence() })).toBe(200)
    expect(
      await send(at(ports.pushgateway, '/metrics/job/a'), { mode: 'cors', method: 'PUT', body: 'from_friend 1\n' }),
    ).toBe(200)
    expect(await pushed()).toEqual(['from_friend'])
  })

  it('a page of the server itself may write', async () => {
    await page.goto(at(ports.server, '/-/ready'))
    expect(await send(at(ports.server, '/-/reload'))).toBe(200)
  })

  it('the own pages work behind a proxy that replaces Host', async () => {
    const before = (await silences()).length
    await page.goto(
      `http://proxy.test:${await proxyTo(ports.alertmanager)}/#/silences/new?filter=%7Balertname%3D%22A%22%7D`,
    )
    await page.getByLabel('Your name').fill('me')
    await page.getByLabel('Comment').fill('maintenance')
    await page.getByRole('button', { name: 'Silence for 2 h' }).click()
    await page.getByText('The silence is set').waitFor()
    expect(await silences()).toHaveLength(before + 1)

    await direct(ports.pushgateway, '/metrics/job/a', { method: 'PUT', body: 'from_program 1\n' })
    await page.goto(`http://proxy.test:${await proxyTo(ports.pushgateway)}/`)
    await page.locator('summary').click()
    await page.getByRole('button', { name: 'Delete this group' }).click()
    await page.getByText('Nothing has been pushed yet').waitFor()
  })

  it('warns of embedded programs that are configured without a password, and keeps their pages', async () => {
    expect(server.log).not.toContain('has no password')
    await server.stop()
    home.write('web.yml', `basic_auth_users: { alice: ${bcrypt.hashSync('secret', 4)} }`)
    server = await home.start(
      `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
      '--alertmanager.web.config.file=',
      '--pushgateway.web.config.file=',
    )
    await page.goto(`http://promhive.test:${new URL(server.url).port}/status`)
    for (const [name, flag] of [
      ['Alertmanager', '--alertmanager.web.config.file'],
      ['Pushgateway', '--pushgateway.web.config.file'],
    ]) {
      const warning = `The embedded ${name} has no password.*${flag}=`
      expect(server.log).toMatch(new RegExp(`level=WARN .*${warning}`))
      await page.getByText(new RegExp(warning)).waitFor()
    }
    await page.getByRole('button', { name: 'More', exact: true }).click()
    await page.getByRole('link', { name: 'Notifications' }).waitFor()
    await page.getByRole('link', { name: 'Silences' }).click()
    await page.getByText('maintenance').waitFor()
  })

  it('links to an Alertmanager that has its own users, and does not pass on its data', async () => {
    await server.stop()
    home.write('am-web.yml', `basic_auth_users: { bob: ${bcrypt.hashSync('other', 4)} }`)
    server = await home.start(
      `--alertmanager.config.file=${join(home.path, 'am.yml')}`,
      `--alertmanager.web.config.file=${join(home.path, 'am-web.yml')}`,
    )
    const port = Number(new URL(server.url).port)
    await page.goto(at(port, '/status'))
    await page.getByRole('link', { name: 'Silences' }).click()
    expect(await page.getByRole('link', { name: 'Open Silences there' }).getAttribute('href')).toBe(
      at(ports.alertmanager, '/silences'),
    )
    expect(await send(at(port, '/alertmanager/api/v2/silences'), { method: 'GET' })).toBe(404)
    expect(server.log).not.toContain('Alertmanager has no password')
  })
})
